//! Which members count towards a majority that this node does not hold yet.
//!
//! The table can list members as up that this node cannot reach. It may be old, because this node
//! was cut off or stalled, or has just read it from such a host. And across a cut in one direction,
//! a member can come back by merely being heard. So only answers bring a majority back.

use std::collections::BTreeSet;

use phi_core::Timestamp;

use crate::ident::NodeId;

#[derive(Debug)]
pub(super) struct RollCall {
    /// The members that are up, and count. The majority is counted for each input, which must be
    /// cheap.
    counted: BTreeSet<NodeId>,
    /// The members that have answered while they were not up. They are about to refute that.
    returning: BTreeSet<NodeId>,
    /// The members that have come up without an answer during this input.
    unasked: Vec<NodeId>,
    /// The probes that are left for this beat.
    pub(super) probes_left: usize,
    pub(super) began: Timestamp,
    /// When a neighbour was last in doubt. More verdicts may follow.
    pub(super) doubted_at: Timestamp,
}

impl RollCall {
    /// Begins a roll call in which the members that are `counted` need not answer.
    pub(super) fn new(counted: impl IntoIterator<Item = NodeId>, now: Timestamp) -> Self {
        Self {
            counted: counted.into_iter().collect(),
            returning: BTreeSet::new(),
            unasked: Vec::new(),
            probes_left: 0,
            began: now,
            doubted_at: now,
        }
    }

    pub(super) fn on_answer(&mut self, id: NodeId, is_up: bool) {
        if is_up {
            self.counted.insert(id);
        } else {
            self.returning.insert(id);
        }
    }

    /// Records that `id` has a new state, or has left the table. Unless it is up, it must answer
    /// again.
    pub(super) fn on_state(&mut self, id: NodeId, is_up: bool) {
        let has_answered = self.returning.remove(&id);
        if !is_up {
            self.counted.remove(&id);
        } else if has_answered {
            self.counted.insert(id);
        } else if !self.counts(id) {
            self.unasked.push(id);
        }
    }

    /// Returns the members that have just come up, and still have to answer.
    pub(super) fn take_unasked(&mut self) -> Vec<NodeId> {
        let mut unasked = std::mem::take(&mut self.unasked);
        unasked.retain(|id| !self.counts(*id));
        unasked
    }

    pub(super) fn counts(&self, id: NodeId) -> bool {
        self.counted.contains(&id)
    }

    pub(super) fn count(&self) -> usize {
        self.counted.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::{NOW, id};

    #[test]
    fn a_member_counts_from_its_answer_until_it_is_no_longer_up() {
        let mut call = RollCall::new([], NOW);
        call.on_answer(id(1), false);
        call.on_state(id(2), true);
        assert_eq!((call.count(), call.take_unasked()), (0, vec![id(2)]));
        call.on_state(id(1), true);
        assert_eq!(call.count(), 1);
        call.on_state(id(1), false);
        call.on_state(id(1), true);
        assert_eq!(call.count(), 0);
    }
}
