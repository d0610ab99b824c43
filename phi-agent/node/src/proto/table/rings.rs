//! Decides who watches whom: on each of several rings, neighbours watch each other.
//!
//! If each member watched all others, its traffic would grow with the cluster. So `db1` gets only a
//! few *observers*: the members next to it on each *ring*, a circular order of all members. `web1`
//! must know which ones, to count their accusations, without asking any member. Below, `a` to `f`
//! are six members:
//!
//! ```text
//!            ring 0                      ring 1
//!        ┌─ a ─ d ─ f ─┐             ┌─ c ─ a ─ e ─┐
//!        │             │             │             │      watched by a: c, d and b, e
//!        └─ c ─ b ─ e ─┘             └─ f ─ d ─ b ─┘
//! ```
//!
//! A hash over ring and id gives the order on each ring. It is the same everywhere, so members with
//! the same table agree about the observers of each member.
//!
//! Source: several rings as an expander graph, \[Rapid18\]. Mutual watching is added here.

use std::collections::BTreeSet;

use crate::ident::NodeId;
use crate::proto::config::Observers;
use crate::proto::rng::Rng;

/// The members on the rings.
#[derive(Clone, Debug)]
pub(crate) struct Rings {
    /// Each one is sorted.
    rings: Vec<Vec<RingPosition>>,
}

/// The position of a member on a ring: its hash, and its id to break ties.
type RingPosition = (u64, NodeId);

/// The direction of a walk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Direction {
    Up,
    Down,
}

impl Rings {
    /// Returns empty rings on which each member picks `observers` others.
    pub(crate) fn new(observers: Observers) -> Self {
        Self { rings: vec![Vec::new(); observers.get() / 2] }
    }

    /// Returns the number of members on the rings.
    pub(crate) fn len(&self) -> usize {
        self.rings.first().map_or(0, Vec::len)
    }

    pub(crate) fn insert(&mut self, id: NodeId) {
        for (number, ring) in (0..).zip(&mut self.rings) {
            let mut position = (hash(number, id), id);
            if let Err(index) = ring.binary_search(&position) {
                // This is `Vec::insert` without `memmove`. That of musl, which the package uses,
                // copies backwards byte by byte.
                ring.iter_mut().skip(index).for_each(|next| std::mem::swap(next, &mut position));
                ring.push(position);
            }
        }
    }

    pub(crate) fn remove(&mut self, id: NodeId) {
        for (number, ring) in (0..).zip(&mut self.rings) {
            if let Ok(index) = ring.binary_search(&(hash(number, id), id)) {
                ring.remove(index);
            }
        }
    }

    /// Returns all members, from the index `first` of one ring on.
    pub(crate) fn round(&self, first: usize) -> impl Iterator<Item = NodeId> + Clone {
        let halves = self.rings.first().and_then(|ring| ring.split_at_checked(first));
        let (before, after) = halves.unwrap_or_default();
        after.iter().chain(before).map(|(_, id)| *id)
    }

    /// Returns the observers of `subject`: the members that it picks, and those that pick it.
    /// Members for which `left_out` is true are skipped, except for the subject itself.
    pub(crate) fn observers(
        &self,
        subject: NodeId,
        left_out: &impl Fn(NodeId) -> bool,
    ) -> BTreeSet<NodeId> {
        let picked_max = 2 * self.rings.len();
        let out = |id: NodeId| id != subject && left_out(id);
        let others = self.round(0).filter(|&id| id != subject && !out(id));
        if others.clone().nth(picked_max).is_none() {
            return others.collect(); // in a small cluster, each member watches all others
        }
        // Picking is not mutual by itself, so members that pick the subject are added.
        let mut observers = self.pick(subject, &out);
        for candidate in self.near(subject, &out) {
            if !observers.contains(&candidate) && self.pick(candidate, &out).contains(&subject) {
                observers.push(candidate);
            }
        }
        observers.into_iter().collect()
    }

    /// Returns each member with each of its observers, sorted. That is a tenth of the work of
    /// asking for the observers of all members.
    pub(crate) fn links(&self) -> Vec<(NodeId, NodeId)> {
        let picks = |id| self.pick(id, &|_| false).into_iter().map(move |other| (id, other));
        let mut links: Vec<_> =
            self.round(0).flat_map(picks).flat_map(|(a, b)| [(a, b), (b, a)]).collect();
        links.sort_unstable();
        links.dedup();
        links
    }

    /// Returns the members that `observer` might watch if those left out were skipped: all between
    /// it and the members that it reaches then.
    pub(crate) fn candidates(
        &self,
        observer: NodeId,
        left_out: &impl Fn(NodeId) -> bool,
    ) -> BTreeSet<NodeId> {
        let reach = self.rings.len() + 1;
        let mut found = BTreeSet::new();
        for (number, direction) in self.walks() {
            let walk = || self.walk(number, direction, observer);
            let reached = walk().filter(|id| !left_out(*id)).nth(reach - 1);
            let before = walk().take_while(|id| Some(*id) != reached);
            found.extend(before.chain(reached));
        }
        found
    }

    /// Picks on each ring the nearest member above and the nearest one below, each member once.
    fn pick(&self, id: NodeId, out: &impl Fn(NodeId) -> bool) -> Vec<NodeId> {
        let mut picked = Vec::with_capacity(2 * self.rings.len());
        for (number, direction) in self.walks() {
            let nearest = self
                .walk(number, direction, id)
                .find(|candidate| !picked.contains(candidate) && !out(*candidate));
            picked.extend(nearest);
        }
        picked
    }

    /// Returns the members that could pick `id`. On each walk, a member skips at most those that it
    /// has picked on the walks before.
    fn near(&self, id: NodeId, out: &impl Fn(NodeId) -> bool) -> impl Iterator<Item = NodeId> {
        self.walks().zip(1..).flat_map(move |((number, direction), reach)| {
            let back = if direction == Direction::Up { Direction::Down } else { Direction::Up };
            self.walk(number, back, id).filter(move |candidate| !out(*candidate)).take(reach)
        })
    }

    fn walks(&self) -> impl Iterator<Item = (u64, Direction)> {
        let numbers = (0..).take(self.rings.len());
        numbers.flat_map(|number| [(number, Direction::Up), (number, Direction::Down)])
    }

    /// Walks once around a ring from `start`, without `start` itself.
    fn walk(
        &self,
        number: u64,
        direction: Direction,
        start: NodeId,
    ) -> impl Iterator<Item = NodeId> + '_ {
        let position = (hash(number, start), start);
        let ring = usize::try_from(number).ok().and_then(|number| self.rings.get(number));
        let ring = ring.map_or_default(Vec::as_slice);
        let (before, after) = ring.split_at(ring.partition_point(|other| *other < position));
        // The ring is closed: after its end, the walk goes on at its beginning.
        let mut round = after.iter().chain(before);
        let step =
            move || if direction == Direction::Up { round.next() } else { round.next_back() };
        std::iter::from_fn(step).map(|(_, id)| *id).filter(move |id| *id != start)
    }
}

/// Returns the position of `id` on a ring. It is the same on every host and in every version.
pub(crate) fn hash(ring: u64, id: NodeId) -> u64 {
    let bits = id.to_bits();
    #[expect(clippy::cast_possible_truncation, reason = "both halves go in")]
    let (high, low) = ((bits >> 64) as u64, bits as u64);
    // Each ring mixes the id differently, so neighbours differ from ring to ring.
    let mut rng = Rng::new(ring.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ high);
    Rng::new(rng.next() ^ low).next()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(number: u32) -> NodeId {
        NodeId::from_bits(u128::from(number) << 64 | 7)
    }

    fn rings(members: u32) -> Rings {
        let mut rings = Rings::new(Observers::default());
        (0..members).for_each(|number| rings.insert(id(number)));
        rings
    }

    /// Goal: watching is mutual, and each member has K observers or a few more.
    #[test]
    fn watching_is_mutual_and_degrees_are_bounded() {
        let sizes = [2, 3, 5, 6, 8, 32, 200].into_iter();
        for (members, left_out) in sizes.flat_map(|n| [(n, 0), (n, n / 3)]) {
            let rings = rings(members);
            let out = |id: NodeId| (id.to_bits() >> 64) < u128::from(left_out);
            let most = (members - left_out - 1) as usize;
            for a in (left_out..members).map(id) {
                let observers = rings.observers(a, &out);
                assert!(!observers.contains(&a) && observers.iter().all(|b| !out(*b)));
                let mutual = |b: &NodeId| rings.observers(*b, &out).contains(&a);
                assert!(observers.iter().all(mutual), "{a}: {observers:?}");
                let range = most.min(4)..=most.min(9);
                assert!(range.contains(&observers.len()), "{a}: {observers:?}");
            }
        }
    }

    #[test]
    fn the_links_are_those_to_the_observers() {
        for members in (0..12).chain([200]) {
            let rings = rings(members);
            let of = |a| rings.observers(a, &|_| false).into_iter().map(move |b| (a, b));
            assert_eq!(rings.links(), (0..members).map(id).flat_map(of).collect::<Vec<_>>());
        }
    }

    /// Goal: a member that takes over for suspects finds its subjects among its candidates.
    #[test]
    fn candidates_hold_all_that_may_be_taken_over() {
        let rings = rings(40);
        let suspected = |id: NodeId| (id.to_bits() >> 64).is_multiple_of(2);
        for subject in (0..40).map(id) {
            for observer in rings.observers(subject, &suspected) {
                let candidates = rings.candidates(observer, &suspected);
                assert!(candidates.contains(&subject), "{observer} watches {subject}");
            }
        }
    }

    /// Goal: the order on the rings never changes, because it is a part of the protocol.
    #[test]
    fn the_order_is_fixed() {
        assert_eq!(hash(0, id(1)), 0x7716_da39_cba2_75b2);
    }
}
