//! The links between the groups of each label, with their loss and their round trip.

use std::collections::BTreeMap;
use std::time::Duration;

use super::evidence::{Evidence, Link};
use super::finding::Kind;
use super::map::Map;
use super::signs::quiet_time;
use crate::ident::{Name, NodeId};
use crate::wire::link_report::{RoundTrip, short_id};

/// The most rows of a matrix.
const GROUPS_MAX: usize = 32;
/// The most labels with a matrix.
const KEYS_MAX: usize = 16;

#[derive(Clone, Debug)]
pub struct Matrix {
    /// `None` if each member is a group of its own.
    pub key: Option<Name>,
    /// The name of each group, and its members.
    pub groups: Vec<(String, usize)>,
    /// By the places of the sending and of the receiving group.
    pub cells: BTreeMap<(usize, usize), Cell>,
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
pub(super) fn all(evidence: &Evidence, round_trips: &[(NodeId, RoundTrip)]) -> Vec<Matrix> {
    let (map, cells) = (&evidence.map, cells(evidence, round_trips));
    let families = map.groups.chunk_by(|a, b| a.family == b.family);
    let families = families.filter(|it| (2..=GROUPS_MAX).contains(&it.len())).take(KEYS_MAX);
    let by_label = families.filter_map(|groups| {
        let first = groups.first()?;
        let groups = groups.iter().map(|it| (it.value.clone(), it.size)).collect();
        let place = |host| Some(map.group_in(host, first.family)? - first.family);
        Some(Matrix { key: Some(first.key.clone()), groups, cells: merge(&cells, place) })
    });
    by_label.chain(by_host(map, &cells)).collect()
}

fn by_host(map: &Map, cells: &BTreeMap<(usize, usize), Cell>) -> Option<Matrix> {
    let groups = map.hosts.iter().map(|it| (it.who.name.to_string(), 1));
    let is_small = (2..=GROUPS_MAX).contains(&map.hosts.len());
    is_small.then(|| Matrix { key: None, groups: groups.collect(), cells: cells.clone() })
}

/// Returns a cell for each link between two members.
fn cells(
    evidence: &Evidence,
    round_trips: &[(NodeId, RoundTrip)],
) -> BTreeMap<(usize, usize), Cell> {
    let one = || Cell { links: 1, ..Cell::default() };
    let mut cells: BTreeMap<_, _> = evidence.watched.iter().map(|ends| (*ends, one())).collect();
    let hosts = evidence.map.hosts.iter().enumerate();
    let by_short_id: BTreeMap<u32, usize> =
        hosts.map(|(host, it)| (short_id(it.who.id), host)).collect();
    for &(by, (to, micros)) in round_trips {
        let Some((a, &b)) = evidence.host(by).zip(by_short_id.get(&to)) else { continue };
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
