//! Remembers since when this node has held the majority without a break.
//!
//! `web1` holds the *majority* while it reaches more than half of the members. It may drop a dead
//! `db3` only if that has lasted for a while, because `db3` may be the first member that it misses
//! in a partition. It must also emit an event when it gains or loses the majority. A single count
//! of the members shows neither, so this keeps the result of the last one. How many accusations
//! make a member down is another matter, in `table::votes`.

use phi_core::Timestamp;

#[derive(Debug, Default)]
pub(crate) struct Quorum {
    state: QuorumState,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum QuorumState {
    /// The first count waits for the first beat, because members are still joining.
    #[default]
    Uncounted,
    Lacking,
    Held {
        since: Timestamp,
    },
}

impl Quorum {
    pub(crate) fn is_counted(&self) -> bool {
        self.state != QuorumState::Uncounted
    }

    /// Returns since when each count has shown a majority.
    pub(crate) const fn held_since(&self) -> Option<Timestamp> {
        match self.state {
            QuorumState::Held { since } => Some(since),
            QuorumState::Uncounted | QuorumState::Lacking => None,
        }
    }

    /// Records a count. Returns whether the majority was gained or lost with it.
    pub(crate) fn record(&mut self, is_held: bool, now: Timestamp) -> bool {
        let before = self.state;
        let since = self.held_since().unwrap_or(now);
        self.state = if is_held { QuorumState::Held { since } } else { QuorumState::Lacking };
        before != QuorumState::Uncounted && before != self.state
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_count_is_no_change_and_a_loss_restarts_the_time() {
        let at = Timestamp::from_nanos;
        let mut quorum = Quorum::default();
        let counts = [(true, 1), (false, 2), (false, 3), (true, 4), (true, 5)];
        let changes = counts.map(|(is_held, now)| quorum.record(is_held, at(now)));
        assert_eq!(changes, [false, true, false, true, false]);
        assert_eq!(quorum.held_since(), Some(at(4)));
    }
}
