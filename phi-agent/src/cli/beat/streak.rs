//! Decides what the results of a check mean. Reads no clock and does no IO.

use std::time::Duration;

use phi_node::internal::services::{FailedChecks, ServiceReason};

use super::report::Report;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Status(u8),
    Killed,
    TimedOut,
    NotStarted,
}

/// Counts the failures in a row.
#[derive(Debug)]
pub(super) struct Streak {
    ended_on: Option<u8>,
    failures: FailedChecks,
}

impl Streak {
    pub(super) fn new(ended_on: Option<u8>) -> Self {
        Self { ended_on, failures: FailedChecks::default() }
    }

    pub(super) fn record(&mut self, outcome: Outcome) -> Report {
        let (reason, code, has_failed) = match outcome {
            Outcome::Status(0) => (ServiceReason::Alive, 0, false),
            Outcome::Status(code) if Some(code) == self.ended_on => {
                (ServiceReason::Ended, 0, false)
            }
            // The shell could not run the command. That says nothing about the service.
            Outcome::Status(code @ (126 | 127)) => (ServiceReason::CheckFailed, code, false),
            Outcome::NotStarted => (ServiceReason::CheckFailed, 0, false),
            Outcome::Status(code) => (ServiceReason::CheckFailed, code, true),
            Outcome::Killed => (ServiceReason::CheckFailed, 0, true),
            Outcome::TimedOut => (ServiceReason::CheckTimeout, 0, true),
        };
        self.failures.record(has_failed);
        Report { code, is_evidence: self.failures.are_evidence(), ..Report::of(reason) }
    }

    /// Returns the pause before the next check, unless the usual interval `every` applies.
    pub(super) fn pause(&self, every: Duration) -> Option<Duration> {
        self.failures.pause(every)
    }
}

#[cfg(test)]
mod tests {
    use super::Outcome::{Killed, NotStarted, Status, TimedOut};
    use super::*;

    #[test]
    fn evidence_takes_three_checks_in_a_row_that_ran_and_failed() {
        for other in [Status(0), Status(7), Status(126), Status(127), NotStarted] {
            let mut streak = Streak::new(Some(7));
            let outcomes = [Status(1), Status(1), other, Killed, TimedOut, Status(2), Status(2)];
            let seen = outcomes.map(|it| {
                (streak.record(it).is_evidence, streak.pause(Duration::from_secs(1)).is_some())
            });
            let (repeat, calm, failed) = ((false, true), (false, false), (true, false));
            assert_eq!(seen, [repeat, repeat, calm, repeat, repeat, failed, failed], "{other:?}");
        }
    }
}
