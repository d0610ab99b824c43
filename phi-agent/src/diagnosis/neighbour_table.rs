//! Warns before the members on this host's subnets fill the kernel's neighbour table (ARP or NDP).
//!
//! An agent contacts all members when it joins. While the table is full, no program on the host
//! can reach a new address. Members behind a router share the router's entry.

use std::collections::BTreeSet;
use std::fs;
use std::net::IpAddr;

use nix::ifaddrs::getifaddrs;
use nix::sys::socket::SockaddrStorage;
use phi_node::internal::proto::Liveness;

use super::status::Status;
use crate::views::view::MembersView;

impl Status {
    /// Adds a note for each neighbour table that is too small. Reads the limits and the interfaces
    /// of this host.
    pub(crate) fn with_neighbour_tables(mut self, view: &MembersView) -> Self {
        let tables = ["ipv4", "ipv6"].into_iter().filter_map(Table::read);
        // A host can have thousands of interfaces, so a small cluster does not list them.
        for table in tables.filter(|table| table.is_crowded_by(view.members.len())) {
            self.notes.extend(table.note(view, &Subnet::all()));
        }
        self
    }
}

/// The neighbour table of one address family.
#[derive(Clone, Copy, Debug)]
struct Table {
    /// `ipv4` or `ipv6`, as in the names of the sysctls.
    family: &'static str,
    entries_max: usize,
}

impl Table {
    /// Only Linux has this limit, and shows it only in the host's own network namespace.
    fn read(family: &'static str) -> Option<Self> {
        let text = fs::read_to_string(format!("/proc/sys/net/{family}/neigh/default/gc_thresh3"));
        Some(Self { family, entries_max: text.ok()?.trim().parse().ok()? })
    }

    /// Leaves a quarter of the table to other programs and to containers.
    const fn is_crowded_by(self, entries: usize) -> bool {
        entries >= self.entries_max - self.entries_max / 4
    }

    fn note(self, view: &MembersView, subnets: &[Subnet]) -> Option<String> {
        let Self { family, entries_max } = self;
        let members = view.members.iter().filter(|member| member.state != Liveness::Left);
        let neighbours: BTreeSet<IpAddr> = members
            .map(|member| member.addr.ip().to_canonical())
            .filter(|ip| ip.is_ipv4() == (family == "ipv4") && !ip.is_loopback())
            .filter(|ip| subnets.iter().any(|subnet| subnet.has_neighbour(*ip)))
            .collect();
        let count = neighbours.len();
        self.is_crowded_by(count).then(|| {
            // The kernel starts to evict entries at `gc_thresh2`, by default half of the limit.
            let soft = (2 * count).next_power_of_two();
            let hard = 2 * soft;
            format!(
                "The members on this host's subnets need {count} of the {entries_max} entries in \
                 the kernel's neighbour table. While it is full, no program can reach a new \
                 address. Raise the limits, also in /etc/sysctl.d: `sysctl -w \
                 net.{family}.neigh.default.gc_thresh2={soft} \
                 net.{family}.neigh.default.gc_thresh3={hard}`"
            )
        })
    }
}

/// An address of this host, with its netmask.
#[derive(Clone, Copy, Debug)]
struct Subnet {
    own: IpAddr,
    mask: IpAddr,
}

impl Subnet {
    fn all() -> Vec<Self> {
        let interfaces = getifaddrs().into_iter().flatten();
        let subnets = interfaces.filter_map(|interface| {
            Some(Self { own: ip_of(&interface.address?)?, mask: ip_of(&interface.netmask?)? })
        });
        subnets.collect()
    }

    fn has_neighbour(self, ip: IpAddr) -> bool {
        let is_inside = match (self.own, self.mask, ip) {
            (IpAddr::V4(own), IpAddr::V4(mask), IpAddr::V4(ip)) => own & mask == ip & mask,
            (IpAddr::V6(own), IpAddr::V6(mask), IpAddr::V6(ip)) => own & mask == ip & mask,
            _other_family => false,
        };
        is_inside && ip != self.own
    }
}

fn ip_of(addr: &SockaddrStorage) -> Option<IpAddr> {
    let v4 = addr.as_sockaddr_in().map(|addr| IpAddr::V4(addr.ip()));
    v4.or_else(|| addr.as_sockaddr_in6().map(|addr| IpAddr::V6(addr.ip())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::size::tests::cluster;

    #[tokio::test]
    #[expect(clippy::excessive_nesting, reason = "each family has several cases")]
    async fn only_distinct_addresses_on_own_subnets_fill_the_table() {
        let ip = |text: &str| text.parse::<IpAddr>().unwrap();
        let subnets =
            [("10.1.9.9", "255.255.0.0"), ("fd00::9:9", "ffff::"), ("127.0.0.1", "255.0.0.0")];
        let subnets = subnets.map(|(own, mask)| Subnet { own: ip(own), mask: ip(mask) });
        let (mut view, _) = cluster(768).await;
        for (family, prefix, dot, routed, other_family) in [
            ("ipv4", "10.1.", '.', "10.2.0.1", "fd00::1"),
            ("ipv6", "fd00::", ':', "fd01::1", "10.1.0.1"),
        ] {
            let nth = |n: usize| ip(&format!("{prefix}{}{dot}{}", n / 100, n % 100));
            for (n, member) in view.members.iter_mut().enumerate().skip(1) {
                member.addr.set_ip(nth(n));
            }
            let table = Table { family, entries_max: 1_024 };
            let note = table.note(&view, &subnets).unwrap();
            assert!(note.contains("768 of the 1024"), "{note}");
            assert!(note.contains(&format!("net.{family}.neigh.default.gc_thresh3=4096")));
            assert_eq!(Table { family, entries_max: 4_096 }.note(&view, &subnets), None);

            let mut fewer = view.clone();
            fewer.members[1].state = Liveness::Left;
            assert_eq!(table.note(&fewer, &subnets), None);
            let (shared, own) = (nth(2), nth(909));
            for needs_no_entry in [shared, own, ip(routed), ip(other_family), ip("127.0.0.2")] {
                view.members[1].addr.set_ip(needs_no_entry);
                assert_eq!(table.note(&view, &subnets), None, "{needs_no_entry}");
            }
        }
    }
}
