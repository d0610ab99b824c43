//! The targets of a fault: which hosts, or which ways between hosts.

use serde::Deserialize;

use super::Keys;
use crate::sim::network::rule::Ways;
use crate::sim::place::{HOSTS_MAX, Hosts};
use crate::sim::rng::SimRng;

/// Hosts that a scenario names or leaves to the seed.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "RawNodes")]
pub(in crate::sim) enum Targets {
    Named(Vec<usize>),
    /// All members.
    All,
    /// All members, and the hosts with copies of their identities.
    AllHosts,
    /// This many members, drawn by the seed.
    Count(usize),
    /// This part of the members, drawn by the seed.
    Part(f64),
}

/// A list of members, a range like `"0..16"`, or `"all"`.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum RawNodes {
    Named(Vec<usize>),
    Word(String),
}

impl Targets {
    /// Returns the hosts of a world with this number of members.
    pub(in crate::sim) fn resolve(&self, nodes: usize, rng: &mut SimRng) -> Hosts {
        match self {
            Self::Named(named) => Hosts::of(named.iter().copied()),
            Self::All => Hosts::all(nodes),
            Self::AllHosts => Hosts::all(nodes * 2),
            Self::Count(count) => Hosts::of(rng.choose(*count, nodes)),
            Self::Part(part) => Hosts::of(rng.choose(part_of(nodes, *part), nodes)),
        }
    }

    /// Returns the highest member that must exist.
    pub(in crate::sim) fn highest(&self) -> Option<usize> {
        match self {
            Self::Named(named) => named.iter().max().copied(),
            Self::Count(count) => count.checked_sub(1),
            Self::All | Self::AllHosts | Self::Part(_) => None,
        }
    }
}

impl TryFrom<RawNodes> for Targets {
    type Error = String;

    fn try_from(raw: RawNodes) -> Result<Self, Self::Error> {
        match raw {
            RawNodes::Named(named) if named.is_empty() => Err("the list is empty".to_owned()),
            RawNodes::Named(named) => Ok(Self::Named(named)),
            RawNodes::Word(word) if word == "all" => Ok(Self::All),
            RawNodes::Word(word) => {
                let range = word.split_once("..").and_then(|(first, end)| {
                    Some(first.parse::<usize>().ok()?..end.parse::<usize>().ok()?)
                });
                let range = range.filter(|range| !range.is_empty() && range.end <= HOSTS_MAX);
                range.map(|range| Self::Named(range.collect())).ok_or_else(|| {
                    format!(
                        "{word:?} is not \"all\", a range like \"0..16\", or a list like [0, 1]"
                    )
                })
            }
        }
    }
}

impl Keys {
    /// Reads the targets of a fault of hosts.
    pub(super) fn hosts(&mut self) -> Targets {
        self.targets().unwrap_or_else(|| {
            self.lacks("`nodes`, `count` or `part`");
            Targets::All
        })
    }

    /// Reads the ways of a network fault: `from` and `to`, the ways of some members to and from all
    /// others, or all ways.
    pub(super) fn ways(&mut self) -> Ways<Targets> {
        match (self.optional("from"), self.optional("to")) {
            (None, None) => Ways::Both(self.targets().unwrap_or(Targets::All), Targets::AllHosts),
            (from, to) => Ways::OneWay(from.unwrap_or(Targets::All), to.unwrap_or(Targets::All)),
        }
    }

    /// Reads the ways between the groups of a partition.
    pub(super) fn groups(&mut self) -> Ways<Targets> {
        if let Some(targets) = self.targets() {
            return Ways::Between(vec![targets]);
        }
        let groups: Vec<Vec<usize>> = self.optional("groups").unwrap_or_default();
        if groups.is_empty() {
            self.lacks("`groups`, `nodes`, `count` or `part`");
        }
        Ways::Between(groups.into_iter().map(Targets::Named).collect())
    }

    fn targets(&mut self) -> Option<Targets> {
        let named = self.optional("nodes");
        let count = self.optional("count").map(Targets::Count);
        let part = self.has("part").then(|| Targets::Part(self.number("part", 0.0..=1.0)));
        let mut all = [named, count, part].into_iter().flatten();
        let first = all.next();
        if all.next().is_some() {
            self.fail("use only one of `nodes`, `count` and `part`");
        }
        first
    }
}

/// Returns a part of a number, rounded, but at least one.
#[expect(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a part, from 0 to 1, of a few thousand"
)]
fn part_of(nodes: usize, part: f64) -> usize {
    ((nodes as f64 * part).round() as usize).max(1)
}
