//! Remembers which members were *forgotten*: removed from the list of members.
//!
//! After `web1` has forgotten `db3`, late news or the table of another member would bring `db3`
//! back. A *tombstone* is a note that blocks all reports up to the *incarnation*, or version of its
//! state, in which `db3` was forgotten. A host that was off also needs it, as evidence that `db3`
//! no longer counts against the majority.

use std::collections::BTreeMap;

use crate::ident::{Incarnation, NodeId};
use crate::proto::config::MembersMax;

/// The most tombstones in memory. All members of the largest table can be forgotten at once, and a
/// cluster that keeps replacing its members still uses bounded memory.
const TOMBSTONES_MAX: usize = MembersMax::MAX;

#[derive(Debug, Default)]
pub(super) struct Tombstones {
    /// The key of each one in `by_age`.
    by_id: BTreeMap<NodeId, u64>,
    by_age: BTreeMap<u64, (NodeId, Incarnation)>,
}

impl Tombstones {
    /// Makes this the newest tombstone. The oldest one makes room.
    pub(super) fn add(&mut self, id: NodeId, incarnation: Incarnation) {
        self.remove(id);
        let key = self.by_age.last_key_value().map_or(0, |(newest, _)| newest + 1);
        self.by_id.insert(id, key);
        self.by_age.insert(key, (id, incarnation));
        if self.by_age.len() > TOMBSTONES_MAX
            && let Some((_, (oldest, _))) = self.by_age.pop_first()
        {
            self.by_id.remove(&oldest);
        }
        debug_assert_eq!(self.by_id.len(), self.by_age.len());
    }

    /// Returns the last known incarnation of `id`, if it was forgotten.
    pub(super) fn incarnation(&self, id: NodeId) -> Option<Incarnation> {
        let (_, incarnation) = self.by_age.get(self.by_id.get(&id)?)?;
        Some(*incarnation)
    }

    pub(super) fn newest_first(&self) -> impl Iterator<Item = (NodeId, Incarnation)> {
        self.by_age.values().rev().copied()
    }

    /// Records that `id` is known again.
    pub(super) fn remove(&mut self, id: NodeId) {
        if let Some(key) = self.by_id.remove(&id) {
            self.by_age.remove(&key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the newest are remembered, in bounded memory.
    #[test]
    fn the_oldest_makes_room() {
        let mut tombstones = Tombstones::default();
        let (id, first) = (NodeId::from_bits, Incarnation::of_start(1));
        let last = TOMBSTONES_MAX as u128 + 9;
        for number in (0..=last).chain([20]) {
            tombstones.add(id(number), first);
        }
        assert_eq!(tombstones.newest_first().count(), TOMBSTONES_MAX);
        assert_eq!(tombstones.newest_first().next(), Some((id(20), first)));
        assert_eq!(tombstones.incarnation(id(0)), None);
        assert_eq!(tombstones.incarnation(id(last)), Some(first));
        tombstones.remove(id(last));
        assert_eq!(tombstones.incarnation(id(last)), None);
    }
}
