//! Since when this node holds a majority, and who counts towards it after an isolation.

use std::collections::BTreeSet;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::io::Standing;

#[derive(Debug, Default)]
pub(crate) struct Quorum {
    state: State,
    basis: Option<Basis>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    /// The first count waits for the first beat, because members are still joining.
    #[default]
    Uncounted,
    Lacking,
    Held {
        since: Timestamp,
    },
}

/// What a count depends on. If any of it changes, the next count does not wait for a beat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Basis {
    pub(super) standing: Standing,
    pub(super) present: usize,
    /// The members that have answered the roll call.
    pub(super) answered: usize,
}

impl Quorum {
    /// Records `basis`, and returns whether it calls for a new count.
    pub(super) fn is_outdated_by(&mut self, basis: Basis) -> bool {
        let before = self.basis.replace(basis);
        self.state != State::Uncounted && before.is_some_and(|before| before != basis)
    }

    /// Returns since when each count has shown a majority.
    pub(crate) const fn held_since(&self) -> Option<Timestamp> {
        match self.state {
            State::Held { since } => Some(since),
            State::Uncounted | State::Lacking => None,
        }
    }

    /// Records a count. Returns whether the majority was gained or lost with it.
    pub(super) fn record(&mut self, is_held: bool, now: Timestamp) -> bool {
        let before = self.state;
        let since = self.held_since().unwrap_or(now);
        self.state = if is_held { State::Held { since } } else { State::Lacking };
        before != State::Uncounted && before != self.state
    }
}

/// A node that is not connected accuses no member, so its table still shows them all as up. When it
/// is connected again, it counts only those that answer it, until they are a majority or the table
/// is up to date.
#[derive(Debug, Default)]
pub(super) struct RollCall {
    answered: BTreeSet<NodeId>,
    /// Those of them that are up. The majority is counted for each answer, which must be cheap.
    up: BTreeSet<NodeId>,
    /// When a neighbour was last suspect. More verdicts may follow.
    pub(super) suspected_at: Timestamp,
}

impl RollCall {
    pub(super) fn on_answer(&mut self, id: NodeId) {
        self.answered.insert(id);
    }

    /// Records that `id` has a new state, or has left the table.
    pub(super) fn on_state(&mut self, id: NodeId, is_up: bool) {
        if is_up && self.answered.contains(&id) {
            self.up.insert(id);
        } else {
            self.up.remove(&id);
        }
    }

    pub(super) const fn answered(&self) -> &BTreeSet<NodeId> {
        &self.answered
    }

    pub(super) fn up_count(&self) -> usize {
        self.up.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::id;

    #[test]
    fn the_first_count_is_no_change_and_a_loss_restarts_the_time() {
        let at = Timestamp::from_nanos;
        let mut quorum = Quorum::default();
        let counts = [(true, 1), (false, 2), (false, 3), (true, 4), (true, 5)];
        let changes = counts.map(|(is_held, now)| quorum.record(is_held, at(now)));
        assert_eq!(changes, [false, true, false, true, false]);
        assert_eq!(quorum.held_since(), Some(at(4)));
    }

    #[test]
    fn a_roll_call_counts_those_that_have_answered_while_they_are_up() {
        let mut call = RollCall::default();
        call.on_answer(id(1));
        call.on_state(id(2), true);
        assert_eq!(call.up_count(), 0);
        call.on_state(id(1), true);
        assert_eq!(call.up_count(), 1);
        call.on_state(id(1), false);
        assert_eq!(call.up_count(), 0);
    }
}
