//! Timestamps from the clock of `std`, for callers without a clock of their own.
//!
//! No other part of the crate reads a clock, and no other part needs this one.

use core::time::Duration;
use std::time::Instant;

use crate::time::Timestamp;

/// The farthest instant that a timestamp becomes. Some systems have no later ones.
const FAR_AWAY: Duration = Duration::from_hours(30 * 365 * 24);

/// How far [`Clock::with_past`] reaches back, at most: 2²⁷ s are over four years.
const PAST: Duration = Duration::from_secs(1 << 27);

/// A monotonic clock that starts when it is created.
///
/// All timestamps for one detector must come from the same clock. So create one clock and pass it
/// on.
///
/// ```
/// use phi_core::Clock;
///
/// let clock = Clock::new();
/// let before = clock.now();
/// assert!(clock.now() >= before);
/// // Convert an `Instant` from another source, such as a socket.
/// let arrived = clock.at(std::time::Instant::now());
/// assert!(arrived >= before);
/// // And back, for a timer.
/// let timer: std::time::Instant = clock.instant(arrived);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clock {
    origin: Instant,
}

impl Clock {
    /// Creates a clock that starts now, at [`Timestamp::ORIGIN`].
    #[must_use]
    pub fn new() -> Self {
        Self::from_origin(now())
    }

    /// Creates a clock whose [`Timestamp::ORIGIN`] is at `origin`.
    #[must_use]
    pub const fn from_origin(origin: Instant) -> Self {
        Self { origin }
    }

    /// Creates a clock that also has timestamps for the years before `start`.
    pub(crate) fn with_past(start: Instant) -> Self {
        // Some systems have no instants before their boot. Halved steps get as close as possible.
        let (mut origin, mut step) = (start, PAST / 2);
        while !step.is_zero() {
            origin = origin.checked_sub(step).unwrap_or(origin);
            step /= 2;
        }
        Self { origin }
    }

    /// Returns the current time.
    #[must_use]
    pub fn now(&self) -> Timestamp {
        self.at(now())
    }

    /// Returns the timestamp of `instant`, which can also be an `Instant` of tokio. An instant
    /// before the origin becomes [`Timestamp::ORIGIN`].
    #[must_use]
    #[inline]
    pub fn at(&self, instant: impl Into<Instant>) -> Timestamp {
        Timestamp::ORIGIN.saturating_add(instant.into().saturating_duration_since(self.origin))
    }

    /// Returns the instant of a timestamp, at most 30 years after the origin.
    #[must_use]
    pub fn instant(&self, timestamp: Timestamp) -> Instant {
        let length = Duration::from(timestamp.saturating_since(Timestamp::ORIGIN));
        self.origin.checked_add(length.min(FAR_AWAY)).unwrap_or(self.origin)
    }
}

impl Default for Clock {
    fn default() -> Self {
        Self::new()
    }
}

/// Reads the clock.
///
/// With tokio, this is the clock of its timers. It shows the same time, but tests can stop it.
pub(crate) fn now() -> Instant {
    #[cfg(feature = "tokio")]
    return tokio::time::Instant::now().into_std();
    #[cfg(not(feature = "tokio"))]
    Instant::now()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: timestamps are as far apart as their instants, and instants before the origin do no
    /// harm.
    #[test]
    fn instants_become_timestamps() {
        let clock = Clock::new();
        let later = clock.origin + Duration::from_micros(7);
        assert_eq!(clock.at(later), Timestamp::from_nanos(7_000));
        assert_eq!(Clock::from_origin(later).at(clock.origin), Timestamp::ORIGIN);
        assert_eq!(clock.instant(clock.at(later)), later);
        assert_eq!(clock.instant(Timestamp::MAX), clock.origin + FAR_AWAY);
    }
}
