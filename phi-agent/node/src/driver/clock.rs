//! Reads the clock. No other file of the agent does so.
//!
//! All times are monotonic: nanoseconds since the start of the host, or on Windows since the first
//! reading in this process.

use std::time::{Duration, SystemTime};

use phi_core::Timestamp;

use super::system;

/// Returns the current time. Except on Windows, all processes of a host share this clock.
#[must_use]
pub fn now() -> Timestamp {
    Timestamp::ORIGIN + system::monotonic()
}

/// Returns the wall-clock time of `then`, for people. It is off by every change of the wall clock
/// since `then`, so it must never be computed with.
#[must_use]
pub fn wall_time(then: Timestamp) -> SystemTime {
    let ago = now() - then;
    SystemTime::UNIX_EPOCH + wall().saturating_sub(ago)
}

/// Waits until `deadline`, and never returns earlier.
pub async fn sleep_until(deadline: Timestamp) {
    let left = deadline - now();
    tokio::time::sleep(left).await;
}

/// Converts the kernel's receive times from wall-clock time to monotonic time.
///
/// ```text
/// arrived = now − clamp(wall − stamp, 0, now − last drain)
/// ```
///
/// Each batch of datagrams gets a new converter. If someone sets the wall clock, only the arrival
/// times of one batch can be wrong.
#[derive(Clone, Copy, Debug)]
pub(super) struct StampConverter {
    now: Timestamp,
    wall: Duration,
    longest_wait: Duration,
}

impl StampConverter {
    /// Returns a converter for datagrams that arrived between `last_drain` and now.
    pub(super) fn new(last_drain: Timestamp) -> Self {
        let now = now();
        let wall = wall();
        Self { now, wall, longest_wait: now - last_drain }
    }

    /// Returns when this converter was created.
    pub(super) const fn now(&self) -> Timestamp {
        self.now
    }

    /// Returns the arrival time of a datagram. Without a `stamp` of the kernel, that is now.
    pub(super) fn arrived(&self, stamp: Option<Duration>) -> Timestamp {
        let waited = stamp.map_or(Duration::ZERO, |stamp| self.wall.saturating_sub(stamp));
        self.now - waited.min(self.longest_wait)
    }
}

/// Notices that the host was suspended: the wall clock has then gained on the monotonic one.
///
/// A wall clock that is set forward looks the same. That is intended, because it is all that some
/// virtual machines see of a pause.
#[derive(Clone, Copy, Debug)]
pub(super) struct SuspendWatch {
    now: Timestamp,
    wall: Duration,
}

impl SuspendWatch {
    /// A shorter suspend hides no more than a delay in the network does.
    const GAIN_MIN: Duration = Duration::from_secs(1);

    pub(super) fn new() -> Self {
        Self { now: now(), wall: wall() }
    }

    /// Returns for how long the host may have been suspended since the last call.
    pub(super) fn take_suspend(&mut self) -> Option<Duration> {
        let last = std::mem::replace(self, Self::new());
        let awake = self.now - last.now;
        let gain = self.wall.saturating_sub(last.wall).saturating_sub(awake);
        (gain >= Self::GAIN_MIN).then_some(gain)
    }
}

/// Returns the Unix time.
#[expect(clippy::disallowed_methods, reason = "this is the clock")]
pub(super) fn wall() -> Duration {
    let time = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    #[cfg(test)]
    let time = time.saturating_sub(WRONG_BY.get().0) + WRONG_BY.get().1;
    time
}

#[cfg(test)]
thread_local! {
    /// By how much the wall clock of this thread is late, and by how much it is early.
    pub(super) static WRONG_BY: std::cell::Cell<(Duration, Duration)> =
        const { std::cell::Cell::new((Duration::ZERO, Duration::ZERO)) };
}

#[cfg(test)]
mod tests {
    use super::*;

    fn converter() -> StampConverter {
        StampConverter {
            now: Timestamp::from_nanos(5_000_000_000),
            wall: Duration::from_secs(1_000),
            longest_wait: Duration::from_secs(2),
        }
    }

    /// Goal: a plausible stamp is converted exactly. Without a stamp, the time is now.
    #[test]
    fn stamps_become_monotonic_times() {
        let arrived = converter().arrived(Some(Duration::from_millis(999_500)));
        assert_eq!(arrived, Timestamp::from_nanos(4_500_000_000));
        assert_eq!(converter().arrived(None), converter().now);
    }

    /// Goal: a change of the wall clock never moves an arrival before the last drain or after now.
    #[test]
    fn steps_of_the_wall_clock_are_clamped() {
        let forward = converter().arrived(Some(Duration::from_secs(1)));
        assert_eq!(forward, Timestamp::from_nanos(3_000_000_000));
        let backward = converter().arrived(Some(Duration::from_secs(9_999)));
        assert_eq!(backward, converter().now);
    }

    #[test]
    fn a_wall_clock_that_jumps_ahead_shows_one_suspend() {
        let mut watch = SuspendWatch::new();
        let seen = [0, 20, 20, 0].map(|ahead| {
            WRONG_BY.set((Duration::ZERO, Duration::from_secs(ahead)));
            watch.take_suspend().is_some_and(|slept| slept.as_secs() >= 19)
        });
        assert_eq!(seen, [false, true, false, false]);
    }
}
