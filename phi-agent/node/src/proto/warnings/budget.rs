//! Limits the bytes that this node spends on warnings.
//!
//! A *warning* says that a member has gone silent, seconds before it is declared down, and an
//! *all-clear* takes that back. Each such *note* is flooded to all members. Among 1,000 members
//! with heavy loss, some member always seems silent, so the floods would never end. If `web1` has
//! no budget left for a warning about `db7`, it drops the warning. That only means that the others
//! hear nothing until `db7` is declared down.
//!
//! The budget is a token bucket, and the *debt* is the time that it needs to fill up again.

use std::time::Duration;

use phi_core::Timestamp;

use crate::bucket::{Bucket, Rate};

/// Bytes per second, and in one burst. Each member passes each note on, so the rate allows about
/// two warnings a second in the whole cluster. The burst covers many members that fall silent
/// together, as when a rack fails.
const BYTES_RATE: Rate = Rate::per_second(2_000, 64_000);
/// About what a datagram costs on the wire without its notes. If only the notes were charged, many
/// small datagrams would use several times the budget.
const DATAGRAM_BYTES: usize = 100;
/// About what each note adds to its datagram, so that a full datagram is charged more.
const NOTE_BYTES: usize = 25;
/// The time between two *batches*, or sends of the queued notes, while there is no debt. Notes that
/// arrive within it share a datagram, which saves budget. But each hop of a flood can take that
/// much longer.
const BATCH_SPACING_MIN: Duration = Duration::from_millis(20);
/// The debt divided by this is added to the time between two batches: 0.25 s when the budget is
/// empty. So warnings come later as the budget runs out, but more of them share a datagram.
const DEBT_DIVISOR: u32 = 128;

#[derive(Debug, Default)]
pub(super) struct Budget {
    bytes: Bucket,
}

impl Budget {
    /// Pays for a datagram with so many `notes`, if there is any budget left.
    pub(super) fn take(&mut self, notes: usize, now: Timestamp) -> bool {
        let bytes = u32::try_from(DATAGRAM_BYTES + NOTE_BYTES * notes).unwrap_or(u32::MAX);
        self.bytes.take(bytes, BYTES_RATE, now)
    }

    /// Returns whether half of the budget is used up. The other half is kept for all-clears.
    pub(super) fn is_low(&self, now: Timestamp) -> bool {
        self.debt(now) > BYTES_RATE.refill * BYTES_RATE.burst / 2
    }

    /// Returns how long the next batch must wait.
    pub(super) fn spacing(&self, now: Timestamp) -> Duration {
        BATCH_SPACING_MIN + self.debt(now) / DEBT_DIVISOR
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
