//! Which members count towards a majority that this node does not hold yet.
//!
//! The table can list members as up that this node cannot reach. It may be old, because this node
//! was cut off or stalled, or has just read it from such a host. And across a cut in one direction,
//! a member can come back by merely being heard. So only answers bring a majority back.

use std::collections::BTreeSet;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::io::Majority;

#[derive(Debug)]
pub(super) struct RollCall {
    /// The members that are up, and count. The majority is counted for each input, which must be
    /// cheap.
    counted: BTreeSet<NodeId>,
    /// The members that were up when the majority was lost, and have not answered since. They are
    /// shown as present, but cannot bring the majority back: their verdicts may only be late. They
    /// get no probe until that matters.
    presumed: BTreeSet<NodeId>,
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
    /// Begins a roll call in which no member has answered yet.
    pub(super) fn new(presumed: impl IntoIterator<Item = NodeId>, now: Timestamp) -> Self {
        Self {
            counted: BTreeSet::new(),
            presumed: presumed.into_iter().collect(),
            returning: BTreeSet::new(),
            unasked: Vec::new(),
            probes_left: 0,
            began: now,
            doubted_at: now,
        }
    }

    pub(super) fn on_answer(&mut self, id: NodeId, is_up: bool) {
        if is_up {
            self.presumed.remove(&id);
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
            self.on_doubt(id);
        } else if has_answered {
            self.on_answer(id, true);
        } else if !self.counts(id) && !self.presumes(id) {
            self.unasked.push(id);
        }
    }

    /// Records that `id` must answer again.
    pub(super) fn on_doubt(&mut self, id: NodeId) {
        self.counted.remove(&id);
        self.presumed.remove(&id);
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

    pub(super) fn presumed_count(&self) -> usize {
        self.presumed.len()
    }

    pub(super) fn presumes(&self, id: NodeId) -> bool {
        self.presumed.contains(&id)
    }

    /// Returns whether the presumed members would complete a majority of so many `known` ones.
    pub(super) fn depends_on_presumed(&self, known: usize) -> bool {
        let present = 1 + self.counted.len() + self.presumed.len();
        !self.presumed.is_empty() && Majority { present, known }.is_held()
    }

    /// Returns how many other members are present, of so many `known` ones.
    pub(super) fn present(&self, known: usize) -> usize {
        let presumed = if self.depends_on_presumed(known) { 0 } else { self.presumed.len() };
        self.counted.len() + presumed
    }

    /// Has the presumed members answer like all others.
    pub(super) fn ask_presumed(&mut self, now: Timestamp) {
        self.unasked.extend(std::mem::take(&mut self.presumed));
        self.began = now;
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

    #[test]
    fn a_presumed_member_is_present_until_the_majority_depends_on_it() {
        let mut call = RollCall::new([id(1)], NOW);
        assert_eq!(call.present(5), 1);
        call.on_answer(id(2), true);
        assert_eq!((call.present(5), call.present(7)), (1, 2));
        call.ask_presumed(NOW);
        assert_eq!(call.take_unasked(), [id(1)]);
        call.on_answer(id(1), true);
        assert_eq!(call.present(5), 2);
    }
}
