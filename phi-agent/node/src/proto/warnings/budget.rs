//! Limits the traffic of warnings. A large cluster with heavy loss would otherwise flood all the
//! time. A warning that is dropped only means that the verdict is the first news.

use std::time::Duration;

use phi_core::Timestamp;

/// One byte takes this time to pay for, which makes 2 kB/s, …
const BYTE: Duration = Duration::from_micros(500);
/// … and a member can be so far in debt, which makes 64 kB.
const BURST: Duration = Duration::from_secs(32);
/// About what a datagram and a note take on the wire (bytes).
const DATAGRAM_BYTES: usize = 100;
const NOTE_BYTES: usize = 25;
/// The time between two batches without any debt.
const SPACING_MIN: Duration = Duration::from_millis(20);
/// This part of the debt is added to that time, so that batches get fuller as the budget runs out.
const SPACING_PART: u32 = 128;

#[derive(Debug, Default)]
pub(super) struct Budget {
    /// When all bytes that were sent are paid for.
    paid_at: Timestamp,
}

impl Budget {
    /// Pays for a datagram with so many `notes`, if there is any budget left.
    pub(super) fn take(&mut self, notes: usize, now: Timestamp) -> bool {
        if self.debt(now) > BURST {
            return false;
        }
        let bytes = u32::try_from(DATAGRAM_BYTES + NOTE_BYTES * notes).unwrap_or(u32::MAX);
        self.paid_at = self.paid_at.max(now).saturating_add(BYTE * bytes);
        true
    }

    /// Returns whether only the half is left that is kept for all-clears.
    pub(super) fn is_low(&self, now: Timestamp) -> bool {
        self.debt(now) > BURST / 2
    }

    /// Returns how long the next batch must wait.
    pub(super) fn spacing(&self, now: Timestamp) -> Duration {
        SPACING_MIN + self.debt(now) / SPACING_PART
    }

    fn debt(&self, now: Timestamp) -> Duration {
        self.paid_at.saturating_since(now).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_of_64_kb_is_followed_by_2_kb_a_second() {
        let mut budget = Budget::default();
        let mut kilobytes = |seconds| {
            let now = Timestamp::ORIGIN.saturating_add(Duration::from_secs(seconds));
            std::iter::repeat_with(|| budget.take(4, now)).take_while(|it| *it).count() / 5
        };
        assert_eq!([0, 0, 1, 11, 1_000].map(&mut kilobytes), [64, 0, 2, 20, 64]);
    }
}
