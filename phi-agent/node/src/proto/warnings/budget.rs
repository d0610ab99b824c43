//! Limits the traffic of warnings. A large cluster with heavy loss would otherwise flood all the
//! time. A warning that is dropped only means that the verdict is the first news.

use std::time::Duration;

use phi_core::Timestamp;

use crate::bucket::{Bucket, Rate};

const BYTES: Rate = Rate::per_second(2_000, 64_000);
/// About what a datagram and a note take on the wire (bytes).
const DATAGRAM_BYTES: usize = 100;
const NOTE_BYTES: usize = 25;
/// The time between two batches without any debt.
const SPACING_MIN: Duration = Duration::from_millis(20);
/// This part of the debt is added to that time, so that batches get fuller as the budget runs out.
const SPACING_PART: u32 = 128;

#[derive(Debug, Default)]
pub(super) struct Budget {
    bytes: Bucket,
}

impl Budget {
    /// Pays for a datagram with so many `notes`, if there is any budget left.
    pub(super) fn take(&mut self, notes: usize, now: Timestamp) -> bool {
        let bytes = u32::try_from(DATAGRAM_BYTES + NOTE_BYTES * notes).unwrap_or(u32::MAX);
        self.bytes.take(bytes, BYTES, now)
    }

    /// Returns whether only the half is left that is kept for all-clears.
    pub(super) fn is_low(&self, now: Timestamp) -> bool {
        self.debt(now) > BYTES.refill * BYTES.burst / 2
    }

    /// Returns how long the next batch must wait.
    pub(super) fn spacing(&self, now: Timestamp) -> Duration {
        SPACING_MIN + self.debt(now) / SPACING_PART
    }

    fn debt(&self, now: Timestamp) -> Duration {
        self.bytes.time_to_fill(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_of_64_kb_is_followed_by_2_kb_a_second() {
        let mut budget = Budget::default();
        let mut kilobytes = |seconds| {
            let now = Timestamp::ORIGIN + Duration::from_secs(seconds);
            std::iter::repeat_with(|| budget.take(4, now)).take_while(|it| *it).count() / 5
        };
        assert_eq!([0, 0, 1, 11, 1_000].map(&mut kilobytes), [64, 0, 2, 20, 64]);
    }
}
