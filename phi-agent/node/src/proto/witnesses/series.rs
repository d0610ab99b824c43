//! Counts the repeated connects to one address: to a host, or to the port of a service.
//!
//! `web1` opens connections to `db1`, to learn whether that host still runs if its agent is absent.
//! One unanswered connect proves nothing, because it may be lost. Many prove nothing either, if a
//! firewall has always blocked them. So a series counts the failures in a row, and remembers
//! whether such connects have ever worked. If they fail while the agent of `db1` is up, the address
//! is *blocked*, and later failures are no evidence.

use std::time::Duration;

use phi_core::Timestamp;

use super::reach::Streak;
use crate::wire::trial::Outcome;

/// Connects in a row that must fail before the outcome is final. With 30 % loss, one series in 800
/// does so by chance. With fewer, a lossy link would make a running host look lost, and more would
/// delay each failover.
const MISSES_UNTIL_SETTLED: u8 = 10;
/// Connects that must fail for a first, provisional outcome, `Tried`. An address that answers at
/// all has most likely done so by then. Other members thus hear of the failure before it is final,
/// and have time to contradict it.
const MISSES_UNTIL_TRIED: u8 = 3;

/// The pauses between two connects.
#[derive(Clone, Copy, Debug)]
pub(super) struct Spacing {
    /// While the outcome is open.
    pub(super) open: Duration,
    /// After an answer.
    pub(super) answered: Duration,
    /// After all connects have failed.
    pub(super) settled: Duration,
    /// Whether members hear this node. If none does, failures say nothing about the address.
    pub(super) is_heard: bool,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Series {
    has_worked: bool,
    /// Whether all connects failed while the agent was up.
    is_blocked: bool,
    /// The connects since the last answer. The last one may still be answered.
    unanswered: u8,
    last: Option<Timestamp>,
    pub(super) streak: Streak,
}

impl Series {
    pub(super) const fn has_worked(self) -> bool {
        self.has_worked
    }

    /// Returns whether the last connect was answered, or none is expected to be.
    pub(super) const fn is_settled(self) -> bool {
        self.unanswered == 0 || self.is_blocked
    }

    /// Records an answer. Returns whether a connect was open.
    pub(super) fn on_answer(&mut self) -> bool {
        self.streak = Streak::default();
        (self.has_worked, self.is_blocked) = (true, false);
        std::mem::replace(&mut self.unanswered, 0) > 0
    }

    /// Returns how many connects have failed since an answer, without the one that is under way.
    pub(super) const fn misses(self) -> u8 {
        if self.has_worked { self.streak.unanswered().saturating_sub(1) } else { 0 }
    }

    /// Returns when the last connect was, if it has been answered.
    pub(super) fn answered_at(self) -> Option<Timestamp> {
        self.last.filter(|_| self.unanswered == 0)
    }

    /// Returns whether such connects have worked here, or `elsewhere` and no firewall is known.
    pub(super) const fn should_work(self, elsewhere: bool) -> bool {
        self.has_worked || elsewhere && !self.is_blocked
    }

    /// Ends the pause after an answer.
    pub(super) const fn hurry(&mut self) {
        if self.unanswered == 0 {
            self.last = None;
        }
    }

    /// Discards the failures, because something else explains them.
    pub(super) fn excuse(&mut self) {
        if !self.is_blocked {
            self.unanswered = self.unanswered.min(1); // the last one may still be answered
        }
    }

    /// Makes the outcome depend on one more connect.
    pub(super) fn reopen(&mut self) {
        if !self.is_blocked {
            self.unanswered = self.unanswered.min(MISSES_UNTIL_SETTLED - 1);
        }
    }

    /// Returns whether a connect is due, and counts it. If the agent is up, a whole series of
    /// failures means a firewall.
    pub(super) fn take_turn(
        &mut self,
        spacing: Spacing,
        is_agent_up: bool,
        now: Timestamp,
    ) -> bool {
        let is_due = self.due_at(spacing) <= now;
        if is_due {
            self.streak.on_connect(now);
            let counts = spacing.is_heard || self.unanswered == 0;
            (self.last, self.unanswered) =
                (Some(now), self.unanswered.saturating_add(counts.into()));
            self.is_blocked |= is_agent_up && self.unanswered > MISSES_UNTIL_SETTLED;
            self.has_worked &= !self.is_blocked;
        }
        is_due
    }

    pub(super) fn due_at(self, spacing: Spacing) -> Timestamp {
        let pause = match self.unanswered {
            0 => spacing.answered,
            1..=MISSES_UNTIL_SETTLED => spacing.open,
            _ => spacing.settled,
        };
        self.last.map_or(Timestamp::ORIGIN, |last| last + pause)
    }

    /// Returns the outcome. It may be known from others that such connects `can_work`.
    pub(super) const fn outcome(self, can_work: bool) -> Outcome {
        match self.unanswered {
            // A few lost connects do not take back an answer.
            misses if self.has_worked && misses < MISSES_UNTIL_SETTLED / 2 => Outcome::Answers,
            0..=MISSES_UNTIL_TRIED => Outcome::Open,
            misses if misses <= MISSES_UNTIL_SETTLED => Outcome::Tried,
            _ if self.should_work(can_work) => Outcome::Lost,
            _ => Outcome::Exhausted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_count_only_while_members_hear_this_node() {
        let mut series = Series::default();
        series.on_answer();
        let mut fail = |times, is_heard| {
            let spacing = Spacing {
                open: Duration::ZERO,
                answered: Duration::ZERO,
                settled: Duration::ZERO,
                is_heard,
            };
            (0..times).for_each(|_| assert!(series.take_turn(spacing, false, Timestamp::ORIGIN)));
            series.outcome(false)
        };
        assert_eq!(fail(MISSES_UNTIL_SETTLED, true), Outcome::Tried);
        assert_eq!(fail(100, false), Outcome::Tried);
        assert_eq!(fail(1, true), Outcome::Lost);
    }
}
