//! The stalls and the restart of this agent, which outdate what it knows about its own services.

use std::time::Duration;

use phi_core::Timestamp;

use crate::readiness::STALL_LONG;

/// An agent that is so late has stalled.
const STALL_SHORT: Duration = Duration::from_millis(50);
/// How long a restarted agent that does not catch up keeps a service from going down.
const REMINDER_WAIT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, Default)]
pub(in crate::services) struct Interruptions {
    /// When the agent has restarted, if its neighbours may still remind it of a maintenance.
    pub(super) joining_since: Option<Timestamp>,
    stalls: Stamp,
}

/// The stalls of the agent up to some moment. Evidence keeps the stamp of its own moment.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Stamp {
    total: Duration,
    long_ones: u64,
}

/// A time in which the agent did not run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stall {
    pub(super) length: Duration,
    /// Whether it has outdated the results of all checks.
    pub(super) is_long: bool,
}

impl Interruptions {
    /// Returns whether the result of a check or a connect that has `ended` then still counts.
    pub(super) const fn is_result_current(&self, ended: Stamp) -> bool {
        ended.long_ones == self.stalls.long_ones
    }

    /// Returns whether the service is to blame that a check which `began` then has reached its
    /// `limit`. A short stall cannot have cost it that, and any busy host has those.
    pub(super) fn is_timeout_fair(&self, began: Stamp, limit: Duration) -> bool {
        self.stalls.total.saturating_sub(began.total) <= limit / 10
    }

    /// Returns whether a reminder of a maintenance is still likely to come.
    pub(in crate::services) fn awaits_reminder(&self, now: Timestamp) -> bool {
        self.joining_since.is_some_and(|since| now < since + REMINDER_WAIT)
    }

    /// Returns the stamp for evidence that is gathered now.
    pub(super) const fn stamp(&self) -> Stamp {
        self.stalls
    }

    /// Records that the agent looks at its services `now`, and should have when that was `due`.
    /// Returns the stall that this shows.
    pub(super) fn on_look(&mut self, due: Timestamp, now: Timestamp) -> Option<Stall> {
        let length = now - due;
        if length < STALL_SHORT {
            return None;
        }
        let is_long = length >= STALL_LONG;
        self.stalls.total = self.stalls.total.saturating_add(length);
        self.stalls.long_ones += u64::from(is_long);
        Some(Stall { length, is_long })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_stalls_add_up_against_a_timeout_but_only_a_long_one_outdates_a_result() {
        let mut interruptions = Interruptions::default();
        let stamp = interruptions.stamp();
        for (late, expected) in
            [(49, [true, true]), (500, [true, true]), (50, [false, true]), (1_000, [false, false])]
        {
            let due = Timestamp::ORIGIN;
            interruptions.on_look(due, due + Duration::from_millis(late));
            let is_fair = interruptions.is_timeout_fair(stamp, Duration::from_secs(5));
            assert_eq!([is_fair, interruptions.is_result_current(stamp)], expected);
        }
    }
}
