//! The agent's connects to the port of a service on its own host, in case `phi beat` is lost.

use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;

/// So many connects in a row must fail.
const MISSES: u8 = 8;
/// Between two connects while the result is open, …
const QUICK: Duration = Duration::from_millis(250);
/// … and otherwise while the reporter is lost.
const STEADY: Duration = Duration::from_secs(1);
/// Until the first connect has worked, the pause doubles up to this.
const RARE: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug)]
pub(super) struct Port {
    pub(super) number: NonZeroU16,
    has_worked: bool,
    /// The connects since the last answer. The last one may still be answered.
    unanswered: u8,
    last: Option<Timestamp>,
}

impl Port {
    pub(super) const fn new(number: NonZeroU16) -> Self {
        Self { number, has_worked: false, unanswered: 0, last: None }
    }

    /// Returns a port that counts as closed until a connect works.
    pub(super) const fn closed(number: NonZeroU16) -> Self {
        Self { unanswered: u8::MAX, ..Self::new(number) }
    }

    pub(super) const fn on_connected(&mut self) {
        (self.has_worked, self.unanswered) = (true, 0);
    }

    /// Discards the failures so far.
    pub(super) const fn start_again(&mut self) {
        (self.unanswered, self.last) = (0, None);
    }

    /// Returns whether a connect is due, and counts it. While the reporter works, one must succeed.
    pub(super) fn take_turn(&mut self, is_unreported: bool, now: Timestamp) -> bool {
        let pause = match (is_unreported, self.unanswered) {
            (true, 1..=MISSES) => QUICK,
            (true, _) => STEADY,
            (false, _) if self.has_worked => return false,
            (false, misses) => (QUICK * (1 << misses.min(8))).min(RARE),
        };
        let is_due = self.last.is_none_or(|last| now >= last.saturating_add(pause));
        if is_due {
            (self.last, self.unanswered) = (Some(now), self.unanswered.saturating_add(1));
        }
        is_due
    }

    pub(super) const fn may_be_open(self) -> bool {
        self.unanswered <= MISSES
    }

    pub(super) const fn has_closed(self) -> bool {
        self.has_worked && !self.may_be_open()
    }
}
