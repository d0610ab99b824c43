//! Since when this node holds a majority.

use phi_core::Timestamp;

#[derive(Debug, Default)]
pub(crate) struct Quorum {
    state: State,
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

impl Quorum {
    pub(super) fn is_counted(&self) -> bool {
        self.state != State::Uncounted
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
