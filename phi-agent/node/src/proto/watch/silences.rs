//! Tells a few bad links from a partition, by the number of members that are silent together.
//!
//! If only `db3` falls silent for five seconds, `web1` should learn that the link of `db3` is
//! unreliable. If half of the cluster does so at once, `web1` is in a partition, which says nothing
//! about `db3`.
//!
//! A *lapse* is a silence of a few seconds that a member survives. Repeated ones earn it a longer
//! timeout. In a partition, a node must learn no [lapse](super::lapses), and must not use what it
//! has learnt. Otherwise a minority would keep its majority for longer, and take the healthy hosts
//! on the other side for unreliable. So the silent members must be *few*, which sets two limits:
//!
//! - No more than the majority can spare. A minority misses more than that, by definition. The
//!   limit follows the table, because half of the cluster may be dead already.
//! - At most [`FEW_MEMBERS_MAX`]. A small minority of a large cluster sees only its own neighbours
//!   fall silent at first, so this limit must not grow with the cluster.
//!
//! A single member is always few. No promise about the majority rests on these limits, because a
//! majority also ends after a fixed time without answers from most members, whatever the lapses.
//! The limits keep a minority from using all of that time.

use phi_core::Timestamp;

use crate::ident::NodeId;

/// The most silent members that count as few. It does not grow with the cluster, because a small
/// minority at first sees only its own neighbours fall silent.
const FEW_MEMBERS_MAX: usize = 4;

/// When members were last silent, deaf, under a warning, suspect or declared down.
#[derive(Debug, Default)]
pub(crate) struct Silences {
    /// The members that were silent last, the newest first. One more than [`FEW_MEMBERS_MAX`] is
    /// enough to answer for any member.
    latest: Vec<Silent>,
    /// When this node last stalled or heard no member. It cannot tell who was silent then.
    own_at: Option<Timestamp>,
    /// How many members this node can lose, and still list a majority.
    spare: usize,
}

#[derive(Debug)]
struct Silent {
    id: NodeId,
    at: Timestamp,
}

impl Silences {
    pub(crate) fn record(&mut self, id: NodeId, now: Timestamp) {
        debug_assert!(self.latest.iter().all(|silent| silent.at <= now));
        self.latest.retain(|silent| silent.id != id);
        self.latest.truncate(FEW_MEMBERS_MAX);
        self.latest.insert(0, Silent { id, at: now });
    }

    /// Records that this node has stalled, or hears no member.
    pub(crate) const fn record_own(&mut self, now: Timestamp) {
        self.own_at = Some(now);
    }

    pub(crate) const fn set_spare(&mut self, spare: usize) {
        self.spare = spare;
    }

    /// Returns whether `id` and the others that have been silent `since` then are few.
    pub(crate) fn is_one_of_few(&self, id: NodeId, since: Timestamp) -> bool {
        self.is_one_of(self.spare.clamp(1, FEW_MEMBERS_MAX), id, since)
    }

    /// Returns whether no member other than `id` has been silent `since` then.
    pub(crate) fn is_only(&self, id: NodeId, since: Timestamp) -> bool {
        self.is_one_of(1, id, since)
    }

    fn is_one_of(&self, most: usize, id: NodeId, since: Timestamp) -> bool {
        let can_tell = self.own_at.is_none_or(|at| at < since);
        let others = self.latest.iter().filter(|silent| silent.id != id && silent.at >= since);
        can_tell && others.count() < most
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn at(seconds: u64) -> Timestamp {
        Timestamp::from_nanos(seconds * 1_000_000_000)
    }

    /// Method: compare with a table that forgets nothing.
    #[test]
    fn few_are_one_member_or_up_to_four_that_the_majority_can_spare() {
        let mut rng = fastrand::Rng::with_seed(1);
        let (mut silences, mut last_silent) = (Silences::default(), BTreeMap::new());
        for second in 10..2_000 {
            let id = NodeId::from_bits(rng.u128(1..9));
            silences.record(id, at(second));
            last_silent.insert(id, second);
            let spare = rng.usize(..7);
            silences.set_spare(spare);

            let (asked, since) = (NodeId::from_bits(rng.u128(1..9)), second + 1 - rng.u64(..10));
            let others = last_silent.iter().filter(|(id, last)| **id != asked && **last >= since);
            let silent = 1 + others.count();
            let are_few = silent == 1 || silent <= 4 && silent <= spare;
            assert_eq!(silences.is_one_of_few(asked, at(since)), are_few);
            assert_eq!(silences.is_only(asked, at(since)), silent == 1);
        }
    }

    #[test]
    fn a_node_that_has_heard_nothing_cannot_tell_how_many_were_silent() {
        let (mut silences, id) = (Silences::default(), NodeId::from_bits(1));
        silences.set_spare(10);
        silences.record_own(at(5));
        assert_eq!([5, 6].map(|since| silences.is_one_of_few(id, at(since))), [false, true]);
    }
}
