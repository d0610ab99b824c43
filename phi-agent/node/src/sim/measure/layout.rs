//! A random cluster for the checker of findings, and all that could fail in it.
//!
//! The checker shares no code with the module `findings`, so it does not share its mistakes.

use std::collections::{BTreeMap, BTreeSet};

use crate::findings::Direction;
use crate::ident::NodeId;
use crate::proto::{Observers, Rings};
use crate::sim::rng::SimRng;
use crate::wire::Labels;

pub(super) type Links = BTreeSet<(usize, usize)>;

#[derive(Debug)]
pub(super) struct Layout {
    pub(super) labels: Vec<Labels>,
    /// The links that carry heartbeats, in each direction.
    pub(super) watched: Links,
    /// All that could fail.
    pub(super) targets: Vec<Target>,
}

/// The links from `these` hosts to `those`, or back, or both.
#[derive(Clone, Debug)]
pub(super) struct Target {
    /// As a finding would name it.
    pub(super) subject: String,
    pub(super) form: Form,
    /// Whether it is about a label that is no place.
    pub(super) is_abstract: bool,
    pub(super) these: Vec<usize>,
    pub(super) those: Vec<usize>,
    pub(super) way: Direction,
}

/// The simpler forms first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Form {
    Host,
    Network,
    /// It is also what is affected if a group has links only to one other.
    Pair,
    Group,
    Uplink,
    Within,
}

impl Layout {
    /// Draws the labels of members with these ids: uneven zones, often racks, and labels that are
    /// no places.
    pub(super) fn draw(ids: &[NodeId], rng: &mut SimRng) -> Self {
        let mut labels = vec![BTreeMap::<&str, String>::new(); ids.len()];
        for (key, values) in [("zone", 1 + rng.below(5)), ("role", 2 + rng.below(2))] {
            let bag: Vec<usize> = (0..values).flat_map(|it| vec![it; 1 + rng.below(4)]).collect();
            for host in &mut labels {
                host.extend(bag.get(rng.below(bag.len())).map(|it| (key, it.to_string())));
            }
        }
        let has_racks = rng.chance(0.4);
        for host in &mut labels {
            let rack = host.get("zone").map(|zone| format!("{zone}-{}", rng.below(2)));
            host.extend(rack.filter(|_| has_racks).map(|it| ("rack", it)));
            host.extend(rng.chance(0.75).then(|| ("os", "debian".to_owned())));
            host.extend(rng.chance(0.2).then(|| ("phi.ephemeral", "true".to_owned())));
        }
        let mut rings = Rings::new(Observers::default());
        for id in ids {
            rings.insert(*id);
        }
        let host = |id| ids.iter().position(|it| *it == id);
        let watched = rings.links().into_iter().filter_map(|(a, b)| host(a).zip(host(b))).collect();
        let parse = |host: &BTreeMap<&str, String>| {
            let all = host.iter().filter_map(|(key, it)| Some((key.parse().ok()?, it.clone())));
            Labels::new(all.collect()).unwrap_or_default()
        };
        Self { targets: targets(&labels), labels: labels.iter().map(parse).collect(), watched }
    }

    /// Returns the watched links that a fault of `target` hits.
    pub(super) fn hit(&self, target: &Target) -> Links {
        self.watched.iter().copied().filter(|it| target.hits(*it)).collect()
    }

    /// Returns whether the watched links tell a fault of `target` from all that are as small.
    pub(super) fn can_tell(&self, target: &Target) -> bool {
        let (hit, size) = (self.hit(target), |it: &Target| (it.is_abstract, it.form));
        let mut others = self.targets.iter().filter(|it| it.subject != target.subject);
        let has_twin = others.any(|it| size(it) <= size(target) && self.hit(it) == hit);
        if target.form == Form::Host {
            return !has_twin;
        }
        let hosts = || 0..self.labels.len();
        let is_at_one_host = hosts().any(|it| hit.iter().all(|(a, b)| *a == it || *b == it));
        // Two hosts are as small a fault as a group, unless they are that group.
        let two_hosts = hosts().flat_map(|a| (0..a).map(move |b| vec![b, a]));
        let is_of_two = two_hosts.filter(|it| *it != target.these).any(|these| {
            let twin = Target { these, those: hosts().collect(), ..target.clone() };
            let ways = [Direction::Out, Direction::In, Direction::Both];
            ways.into_iter().any(|way| self.hit(&Target { way, ..twin.clone() }) == hit)
        });
        !has_twin && !is_at_one_host && !is_of_two
    }
}

impl Target {
    pub(super) fn hits(&self, (from, to): (usize, usize)) -> bool {
        let goes = |from, to| self.these.contains(&from) && self.those.contains(&to);
        self.way != Direction::In && goes(from, to) || self.way != Direction::Out && goes(to, from)
    }

    /// Returns the hosts that a finding may blame for a fault of this target.
    pub(super) fn culprits(&self) -> impl Iterator<Item = usize> {
        let those = self.those.iter().filter(|_| self.form == Form::Pair);
        self.these.iter().chain(those).copied()
    }
}

fn targets(labels: &[BTreeMap<&str, String>]) -> Vec<Target> {
    let hosts: Vec<usize> = (0..labels.len()).collect();
    let mut groups = BTreeMap::<(&str, &str), Vec<usize>>::new();
    for (host, labels) in labels.iter().enumerate() {
        for (key, value) in labels.iter().filter(|it| !it.0.starts_with("phi.")) {
            groups.entry((key, value)).or_default().push(host);
        }
    }
    groups.retain(|_, it| (2..hosts.len()).contains(&it.len()));
    let mut all = Vec::new();
    let mut add = |(form, key), subject: String, these: &[usize], those: &[usize]| {
        let ways: &[_] = match form {
            Form::Network => &[Direction::Both],
            Form::Within => &[Direction::Within],
            Form::Host | Form::Group | Form::Pair | Form::Uplink => {
                &[Direction::Both, Direction::Out, Direction::In]
            }
        };
        let (is_abstract, these, those) =
            (["role", "os"].contains(&key), these.into(), those.into());
        let it = Target { subject, form, is_abstract, these, those, way: Direction::Both };
        all.extend(ways.iter().map(|way| Target { way: *way, ..it.clone() }));
    };
    add((Form::Network, ""), "the network".to_owned(), &hosts, &hosts);
    for host in &hosts {
        add((Form::Host, ""), format!("n{host}"), &[*host], &hosts);
    }
    for (&(key, value), members) in &groups {
        let rest: Vec<usize> = hosts.iter().copied().filter(|it| !members.contains(it)).collect();
        for (form, those) in [(Form::Group, &hosts), (Form::Uplink, &rest), (Form::Within, members)]
        {
            add((form, key), format!("{key}={value}"), members, those);
        }
        for ((_, other), those) in groups.iter().filter(|it| it.0.0 == key && it.0.1 > value) {
            add((Form::Pair, key), format!("{key}={value} and {key}={other}"), members, those);
        }
    }
    all
}
