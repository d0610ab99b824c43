//! Members that were forgotten. Late gossip must not bring them back.

use std::collections::BTreeMap;

use phi_core::Timestamp;

use crate::ident::{Incarnation, NodeId};
use crate::proto::config::MembersMax;

/// The most members at a time. It is that of the largest table.
const FORGOTTEN_MAX: usize = MembersMax::MAX;

/// The last incarnation of each forgotten member, and when it was forgotten.
#[derive(Debug, Default)]
pub(super) struct Forgotten {
    by_id: BTreeMap<NodeId, (Incarnation, Timestamp)>,
}

impl Forgotten {
    /// Remembers that `id` was forgotten in `incarnation`. The oldest one makes room.
    pub(super) fn add(&mut self, id: NodeId, incarnation: Incarnation, now: Timestamp) {
        if self.by_id.len() >= FORGOTTEN_MAX {
            let oldest = self.by_id.iter().min_by_key(|(_, (_, at))| *at).map(|(id, _)| *id);
            oldest.and_then(|id| self.by_id.remove(&id));
        }
        self.by_id.insert(id, (incarnation, now));
    }

    /// Returns the last known incarnation of `id`, if it was forgotten.
    pub(super) fn incarnation(&self, id: NodeId) -> Option<Incarnation> {
        self.by_id.get(&id).map(|(incarnation, _)| *incarnation)
    }

    /// Returns those that were forgotten last, the newest first.
    pub(super) fn newest(&self) -> Vec<(NodeId, Incarnation)> {
        let mut all: Vec<_> = self.by_id.iter().collect();
        all.sort_by_key(|(_, (_, at))| std::cmp::Reverse(*at));
        all.into_iter().map(|(id, (incarnation, _))| (*id, *incarnation)).collect()
    }

    /// Records that `id` is known again.
    pub(super) fn remove(&mut self, id: NodeId) {
        self.by_id.remove(&id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the newest are remembered, in bounded memory.
    #[test]
    fn the_oldest_makes_room() {
        let mut forgotten = Forgotten::default();
        let id = |number| NodeId::from_bits(number);
        let last = u32::try_from(FORGOTTEN_MAX).unwrap() + 9;
        for number in 0..=last {
            let now = Timestamp::from_nanos(number.into());
            forgotten.add(id(number.into()), Incarnation::of_start(1), now);
        }
        assert_eq!(forgotten.by_id.len(), FORGOTTEN_MAX);
        assert_eq!(forgotten.incarnation(id(0)), None);
        assert_eq!(forgotten.incarnation(id(last.into())), Some(Incarnation::of_start(1)));
        forgotten.remove(id(last.into()));
        assert_eq!(forgotten.incarnation(id(last.into())), None);
    }
}
