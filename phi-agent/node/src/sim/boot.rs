//! What can be wrong with the wall clock and the disk of one process. Only services depend on them.

use std::fmt;
use std::time::Duration;

use phi_core::Timestamp;

use super::rng::SimRng;

/// The chance of each trouble, for each process.
const TROUBLE: f64 = 0.25;
/// The largest error of the wall clock, and the longest time until it is corrected.
const ERROR_MAX: Duration = Duration::from_hours(2);
const WRONG_MAX: Duration = Duration::from_mins(1);
/// A disk that fills up does so within this time.
const FULL_WITHIN: Duration = Duration::from_mins(2);

/// All times are on the monotonic clock of the host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Boot {
    clock: Option<WrongClock>,
    /// From when the disk refuses all changes of the services.
    full_from: Option<Timestamp>,
    /// Whether the disk is too slow for what the process writes while it leaves.
    loses_last_writes: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct WrongClock {
    /// What it shows at the origin of the monotonic clock. The right time is `ERROR_MAX`.
    origin: Duration,
    until: Timestamp,
}

impl Boot {
    /// Draws from the `seed` of the process, and so leaves all other draws of a world as they are.
    pub(super) fn draw(seed: &[u8; 32], now: Timestamp) -> Self {
        let mut rng = SimRng::new(seed.first_chunk().copied().map_or(0, u64::from_le_bytes), 0);
        let origin = rng.between(Duration::ZERO, 2 * ERROR_MAX);
        let until = now + rng.between(Duration::ZERO, WRONG_MAX);
        let full_from = now + rng.between(Duration::ZERO, FULL_WITHIN);
        Self {
            clock: rng.chance(TROUBLE).then_some(WrongClock { origin, until }),
            full_from: rng.chance(TROUBLE).then_some(full_from),
            loses_last_writes: rng.chance(TROUBLE),
        }
    }

    /// Returns what the wall clock shows.
    pub(super) fn unix(self, now: Timestamp) -> Duration {
        let wrong = self.clock.filter(|clock| now < clock.until);
        wrong.map_or(ERROR_MAX, |clock| clock.origin) + Duration::from_nanos(now.as_nanos())
    }

    pub(super) fn is_disk_full(self, now: Timestamp) -> bool {
        self.full_from.is_some_and(|from| now >= from)
    }

    pub(super) fn loses_write(self, is_leaving: bool, now: Timestamp) -> bool {
        self.is_disk_full(now) || is_leaving && self.loses_last_writes
    }
}

impl fmt::Display for Boot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_ahead = self.clock.map(|clock| clock.origin > ERROR_MAX);
        let troubles = [
            is_ahead.map(|is| if is { "a clock that is ahead" } else { "a clock that is behind" }),
            self.full_from.map(|_| "a disk that will fill up"),
            self.loses_last_writes.then_some("a disk that loses the last writes"),
        ];
        f.write_str(&troubles.into_iter().flatten().collect::<Vec<_>>().join(", and "))
    }
}
