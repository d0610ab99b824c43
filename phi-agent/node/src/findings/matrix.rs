//! The links between the groups of each label, with their loss and their round trip.
//!
//! Measurements outlive their links, so a link is shown only while this node hears both its ends.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::evidence::{Evidence, Link};
use super::finding::Kind;
use super::map::Map;
use super::signs::quiet_time;
use crate::ident::{Name, NodeId};
use crate::proto::Node;
use crate::wire::link_report::short_id;

/// The most rows of a matrix.
const GROUPS_MAX: usize = 32;
/// The most labels with a matrix.
const KEYS_MAX: usize = 16;

#[derive(Clone, Debug)]
pub struct Matrix {
    /// `None` if each member is a group of its own.
    pub key: Option<Name>,
    pub groups: Vec<Group>,
    /// By the places of the sending and of the receiving group.
    pub cells: BTreeMap<(usize, usize), Cell>,
}

/// A row and a column of a matrix.
#[derive(Clone, Debug)]
pub struct Group {
    /// The value of the label, or the name of the member.
    pub value: String,
    /// The member, if it is a group of its own.
    pub id: Option<NodeId>,
    pub members: usize,
    /// The members that this node does not hear. No cell counts their links.
    pub unheard: usize,
}

#[derive(Clone, Debug, Default)]
pub struct Cell {
    /// The links that are known: those that are watched, and some that were probed.
    pub links: usize,
    pub cut: usize,
    /// The loss of each link that is not normal, in thousandths.
    pub losses: Vec<u32>,
    /// The round trips of the slow links, and of some of the others.
    pub slow: Vec<Duration>,
    pub round_trips: Vec<Duration>,
}

/// Returns a matrix for each label with a few values, and one of all members if they are few.
pub(super) fn all(evidence: &Evidence, node: &Node) -> Vec<Matrix> {
    let map = &evidence.map;
    let unheard = unheard_hosts(map, node);
    let mut cells = cells(evidence, node);
    cells.retain(|(from, to), _| !unheard.contains(from) && !unheard.contains(to));

    let families = map.groups.chunk_by(|a, b| a.family == b.family);
    let families = families.filter(|it| (2..=GROUPS_MAX).contains(&it.len())).take(KEYS_MAX);
    let by_label = families.filter_map(|groups| {
        let first = groups.first()?;
        let place = |host| Some(map.group_in(host, first.family)? - first.family);
        let groups = groups.iter().enumerate().map(|(number, group)| Group {
            value: group.value.clone(),
            id: None,
            members: group.size,
            unheard: unheard.iter().filter(|host| place(**host) == Some(number)).count(),
        });
        let key = Some(first.key.clone());
        Some(Matrix { key, groups: groups.collect(), cells: merge(&cells, place) })
    });
    by_label.chain(by_host(map, &unheard, &cells)).collect()
}

fn unheard_hosts(map: &Map, node: &Node) -> BTreeSet<usize> {
    // The node itself is not in its table.
    let is_unheard = |id| node.member(id).is_some_and(|member| !node.hears(member));
    let numbered = map.hosts.iter().enumerate();
    numbered.filter(|(_, host)| is_unheard(host.who.id)).map(|(number, _)| number).collect()
}

fn by_host(
    map: &Map,
    unheard: &BTreeSet<usize>,
    cells: &BTreeMap<(usize, usize), Cell>,
) -> Option<Matrix> {
    let groups = map.hosts.iter().enumerate().map(|(number, host)| Group {
        value: host.who.name.to_string(),
        id: Some(host.who.id),
        members: 1,
        unheard: usize::from(unheard.contains(&number)),
    });
    let is_small = (2..=GROUPS_MAX).contains(&map.hosts.len());
    is_small.then(|| Matrix { key: None, groups: groups.collect(), cells: cells.clone() })
}

/// Returns a cell for each link between two members.
fn cells(evidence: &Evidence, node: &Node) -> BTreeMap<(usize, usize), Cell> {
    let one = || Cell { links: 1, ..Cell::default() };
    let mut cells: BTreeMap<_, _> = evidence.watched.iter().map(|ends| (*ends, one())).collect();
    let hosts = evidence.map.hosts.iter().enumerate();
    let by_short_id: BTreeMap<u32, usize> =
        hosts.map(|(host, it)| (short_id(it.who.id), host)).collect();
    for (by, (to, micros)) in node.round_trips() {
        let Some((a, &b)) = evidence.host(by).zip(by_short_id.get(&to)) else { continue };
        // Once two members are no longer neighbours, neither would report a cut between them.
        if !cells.contains_key(&(a, b)) && !cells.contains_key(&(b, a)) {
            continue;
        }
        for ends in [(a, b), (b, a)] {
            cells.entry(ends).or_insert_with(one).round_trips =
                vec![Duration::from_micros(micros.into())];
        }
    }
    let bad = |kind| evidence.links(kind).into_iter().flat_map(current_signs);
    for (ends, amount) in bad(Kind::Lossy) {
        cells.entry(ends).or_insert_with(one).losses = vec![amount];
    }
    for (ends, amount) in bad(Kind::Slow) {
        cells.entry(ends).or_insert_with(one).slow = vec![Duration::from_millis(amount.into())];
    }
    cells.extend(bad(Kind::Cut).map(|(ends, _)| (ends, Cell { cut: 1, ..one() })));
    cells
}

/// Returns the directions in which a link is bad now, each with the amount.
fn current_signs(
    Link { ends: (a, b), is_probed, sign }: Link,
) -> impl Iterator<Item = ((usize, usize), u32)> {
    let amount = sign.filter(|it| it.ages.seen < quiet_time(it.ripe)).map(|it| it.amount);
    [Some((a, b)), is_probed.then_some((b, a))].into_iter().filter_map(move |ends| ends.zip(amount))
}

fn merge(
    cells: &BTreeMap<(usize, usize), Cell>,
    place: impl Fn(usize) -> Option<usize>,
) -> BTreeMap<(usize, usize), Cell> {
    let mut merged: BTreeMap<_, Cell> = BTreeMap::new();
    for (&(from, to), cell) in cells {
        let Some(places) = place(from).zip(place(to)) else { continue };
        let sum = merged.entry(places).or_default();
        (sum.links, sum.cut) = (sum.links + cell.links, sum.cut + cell.cut);
        sum.losses.extend(&cell.losses);
        sum.slow.extend(&cell.slow);
        sum.round_trips.extend(&cell.round_trips);
    }
    merged
}

#[cfg(test)]
mod tests {
    use std::ops::RangeInclusive;

    use super::*;
    use crate::findings::Board;
    use crate::proto::test_network::{Net, id};
    use crate::wire::Labels;

    /// Returns members that have told each other their round trips. The first `in_a` of them are in
    /// zone a, and the others in zone b.
    fn zones(in_a: u16, in_b: u16) -> Net {
        let mut net = Net::agents(0);
        net.detection = net.detection.with_roving_probes(true);
        for number in 1..=in_a + in_b {
            net.start_agent(number, 1);
            let zone = if number <= in_a { "a" } else { "b" };
            let labels = Labels::new([("zone".parse().unwrap(), zone.to_owned())].into()).unwrap();
            let now = net.now;
            net.node_mut(number).set_labels(labels, now);
        }
        net.run_ms(100_000);
        net
    }

    fn separate(net: &mut Net, side: RangeInclusive<u16>) {
        let (inside, outside): (Vec<u16>, Vec<u16>) =
            net.nodes.keys().partition(|n| side.contains(n));
        for a in inside {
            net.cuts.extend(outside.iter().flat_map(|b| [(a, *b), (*b, a)]));
        }
    }

    fn matrices(net: &Net, number: u16) -> Vec<Matrix> {
        Board::default().matrices(net.node(number), net.now)
    }

    /// Returns the unheard members of both zones, and the places of the cells.
    fn by_zone(net: &Net, number: u16) -> ([usize; 2], Vec<(usize, usize)>) {
        let Matrix { groups, cells, .. } = matrices(net, number).remove(0);
        assert!(cells.values().all(|cell| cell.cut == 0), "{cells:?}");
        ([groups[0].unheard, groups[1].unheard], cells.into_keys().collect())
    }

    const ALL_CELLS: [(usize, usize); 4] = [(0, 0), (0, 1), (1, 0), (1, 1)];

    #[test]
    fn zones_that_have_lost_each_other_show_no_link_between_them_until_they_meet_again() {
        for (in_a, in_b) in [(3, 3), (4, 2)] {
            let mut net = zones(in_a, in_b);
            separate(&mut net, 1..=in_a);
            net.run_ms(60_000);
            for number in 1..=in_a {
                assert_eq!(by_zone(&net, number), ([0, in_b.into()], vec![(0, 0)]));
            }
            for number in in_a + 1..=in_a + in_b {
                assert_eq!(by_zone(&net, number), ([in_a.into(), 0], vec![(1, 1)]));
            }
            net.cuts.clear();
            net.run_ms(30_000);
            assert_eq!(by_zone(&net, 1), ([0, 0], ALL_CELLS.to_vec()));
        }
    }

    #[test]
    fn a_dead_host_loses_only_its_own_links() {
        let mut net = zones(3, 3);
        net.nodes.remove(&6);
        net.run_ms(10_000);
        assert_eq!(by_zone(&net, 1), ([0, 1], ALL_CELLS.to_vec()));
        let Matrix { groups, cells, .. } = matrices(&net, 1).remove(1);
        let dead = groups.iter().position(|group| group.unheard > 0).unwrap();
        assert_eq!(groups[dead].value, "n6");
        assert!(cells.keys().all(|(from, to)| *from != dead && *to != dead));
        assert!(cells.values().any(|cell| !cell.round_trips.is_empty()));
    }

    /// Returns the members to which member 1 has a current round trip.
    fn measured(net: &Net) -> Vec<u16> {
        let node = net.node(1);
        let is_measured =
            |n: &u16| node.round_trip(node.member(id(*n)).unwrap(), net.now).is_some();
        (2..=4).filter(is_measured).collect()
    }

    #[test]
    fn a_host_that_is_cut_off_shows_no_link_and_no_round_trip() {
        let mut net = zones(2, 2);
        assert_eq!(measured(&net), [2, 3, 4]);
        separate(&mut net, 1..=1);
        net.run_ms(5_000);
        assert_eq!(by_zone(&net, 1), ([1, 2], vec![]));
        assert_eq!(measured(&net), [0; 0]);
    }

    #[test]
    fn a_link_that_is_cut_in_either_direction_has_no_round_trip_until_it_heals() {
        for cut in [(1, 3), (3, 1)] {
            let mut net = zones(2, 2);
            net.cuts.insert(cut);
            net.run_ms(10_000);
            assert_eq!(measured(&net), [2, 4], "{cut:?}");
            net.cuts.clear();
            net.run_ms(3_000);
            assert_eq!(measured(&net), [2, 3, 4], "{cut:?}");
        }
    }
}
