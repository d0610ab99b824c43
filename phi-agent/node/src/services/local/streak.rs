//! Failed checks in a row: when they are evidence, and how soon the next check must follow. The
//! agent's declared checks and `phi beat --while` share this rule.

use std::time::Duration;

/// So many failed checks in a row are evidence.
const FAILED_CHECKS: u8 = 3;
/// The pause before a check is repeated to confirm a failure.
pub(super) const CHECK_REPEAT: Duration = Duration::from_secs(1);
/// The longest pause while the failure is evidence. It holds only while it is confirmed, so with a
/// long interval, a service that is back would otherwise stay failed.
const CONFIRM_WITHIN: Duration = Duration::from_secs(2);

/// Counts the checks in a row that ran and failed.
#[derive(Clone, Copy, Debug, Default)]
pub struct FailedChecks(u8);

impl FailedChecks {
    /// Records a result. Any other than a failure of the service ends the streak.
    pub const fn record(&mut self, is_failure: bool) {
        self.0 = if is_failure { self.0.saturating_add(1) } else { 0 };
    }

    #[must_use]
    pub const fn are_evidence(self) -> bool {
        self.0 >= FAILED_CHECKS
    }

    /// Returns the pause after the last check, unless the usual interval `every` applies.
    #[must_use]
    pub fn pause(self, every: Duration) -> Option<Duration> {
        match self.0 {
            0 => None,
            1..FAILED_CHECKS => Some(CHECK_REPEAT),
            FAILED_CHECKS.. => (every > CONFIRM_WITHIN).then_some(CONFIRM_WITHIN),
        }
    }
}
