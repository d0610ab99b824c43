//! Lost datagrams between nodes: rules of nftables on the bridge.
//!
//! There is one set of rules at a time. A transaction replaces it, so both directions of a cut
//! begin at the same time.

use anyhow::Result;

use crate::names::node_name;
use crate::net::Network;
use crate::tool;

/// Which datagrams are lost.
pub(crate) enum Filter<'a> {
    /// Each packet is lost with this probability (in thousandths).
    Loss { per_mille: u32 },
    /// Everything to this node.
    Deaf(u8),
    /// Everything from this node.
    Mute(u8),
    /// Everything from one node to another.
    OneWay { from: u8, to: u8 },
    /// Everything between these nodes and all others.
    Island(&'a [u8]),
    /// Everything to and from each of these nodes.
    Unplugged(&'a [u8]),
}

/// Removes existing rules. It also works without any.
const NONE: &str = "table bridge phi\ndelete table bridge phi\n";

/// Active rules. They are removed when this is dropped.
#[must_use]
pub(crate) struct Active<'a>(&'a Network);

impl Filter<'_> {
    /// Replaces all rules by this filter.
    pub(crate) fn apply<'a>(&self, network: &'a Network) -> Result<Active<'a>> {
        let active = Active(network);
        active.replace(self)?;
        Ok(active)
    }

    fn table(&self) -> String {
        let rules = match self {
            Self::Loss { per_mille } => format!("numgen random mod 1000 < {per_mille} drop"),
            Self::Deaf(node) => format!("oifname \"{}\" drop", node_name(*node)),
            Self::Mute(node) => format!("iifname \"{}\" drop", node_name(*node)),
            Self::OneWay { from, to } => {
                format!("iifname \"{}\" oifname \"{}\" drop", node_name(*from), node_name(*to))
            }
            Self::Unplugged(nodes) => {
                let names = nodes.iter().map(|node| node_name(*node));
                let rules =
                    names.map(|name| format!("iifname \"{name}\" drop\noifname \"{name}\" drop"));
                rules.collect::<Vec<_>>().join("\n")
            }
            Self::Island(nodes) => {
                let names: Vec<_> =
                    nodes.iter().map(|node| format!("\"{}\"", node_name(*node))).collect();
                let island = format!("{{ {} }}", names.join(", "));
                format!(
                    "iifname {island} oifname != {island} drop\n\
                     iifname != {island} oifname {island} drop"
                )
            }
        };
        format!(
            "table bridge phi {{\nchain forward {{\n\
             type filter hook forward priority 0\n{rules}\n}}\n}}\n"
        )
    }
}

impl Active<'_> {
    /// Replaces the rules. No packet slips through between the old ones and the new.
    pub(crate) fn replace(&self, filter: &Filter<'_>) -> Result<()> {
        nft(self.0, &format!("{NONE}{}", filter.table()))
    }
}

impl Drop for Active<'_> {
    fn drop(&mut self) {
        // If this fails, the network is unusable. It is deleted at the end of the run.
        nft(self.0, NONE).ok();
    }
}

fn nft(network: &Network, rules: &str) -> Result<()> {
    let arguments = ["netns", "exec", network.hub(), "nft", "-f", "-"];
    tool::run("ip", &arguments, rules).map(|_| ())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an island is cut off in both directions, and a one-way fault in one.
    #[test]
    fn rules_name_ports_by_direction() {
        let island = Filter::Island(&[1, 12]).table();
        assert!(island.contains(r#"iifname { "n1", "n12" } oifname != { "n1", "n12" } drop"#));
        assert!(island.contains(r#"iifname != { "n1", "n12" } oifname { "n1", "n12" } drop"#));
        let one_way = Filter::OneWay { from: 3, to: 4 }.table();
        assert!(one_way.contains(r#"iifname "n3" oifname "n4" drop"#), "{one_way}");
        assert!(Filter::Deaf(3).table().contains(r#"oifname "n3" drop"#));
        assert!(Filter::Mute(3).table().contains(r#"iifname "n3" drop"#));
    }
}
