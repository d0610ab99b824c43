//! Points in time and lengths of time, as integer nanoseconds that saturate.
//!
//! This module reads no clock. The caller passes the current time, from any monotonic clock.

use core::fmt;
use core::ops::{Add, Sub};
use core::time::Duration;

/// A point in time, in nanoseconds since an origin that the caller chooses (ns, 0 to 2⁶⁴ − 1, which
/// is 584 years).
///
/// Compare only timestamps of the same clock. This type cannot check that.
///
/// The operators never panic. They stop at both ends of time, and a negative difference is zero:
///
/// ```
/// # use core::time::Duration;
/// # use phi_core::Timestamp;
/// let second = Duration::from_secs(1);
/// let later = Timestamp::ORIGIN + second;
/// assert_eq!(later - Timestamp::ORIGIN, second);
/// assert_eq!(Timestamp::ORIGIN - later, Duration::ZERO);
/// assert_eq!(later - 5 * second, Timestamp::ORIGIN);
/// assert_eq!(later + Duration::MAX, Timestamp::MAX);
/// ```
///
/// # Ticks that wrap
///
/// The clock must never wrap, or a [`Detector`](crate::Detector) would reject all later heartbeats,
/// and never suspect the peer again. [`TickClock`](crate::TickClock) converts a 32-bit counter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Timestamp(u64);

impl Timestamp {
    /// The origin of the caller's clock.
    pub const ORIGIN: Self = Self(0);

    /// The last point in time. Sums that would exceed it become this value.
    pub const MAX: Self = Self(u64::MAX);

    /// Returns the timestamp `nanos` nanoseconds after the origin.
    #[must_use]
    pub const fn from_nanos(nanos: u64) -> Self {
        Self(nanos)
    }

    /// Returns the nanoseconds since the origin (ns).
    #[must_use]
    pub const fn as_nanos(self) -> u64 {
        self.0
    }

    /// Returns the point `length` later, at most [`Timestamp::MAX`].
    #[must_use]
    #[inline]
    pub fn saturating_add(self, length: impl Into<Nanos>) -> Self {
        Self(self.0.saturating_add(length.into().0))
    }

    /// Returns the point `length` earlier, at least [`Timestamp::ORIGIN`].
    #[must_use]
    pub fn saturating_sub(self, length: impl Into<Nanos>) -> Self {
        Self(self.0.saturating_sub(length.into().0))
    }

    /// Returns the time from `earlier` to this point, or zero if `earlier` is later.
    #[must_use]
    pub const fn saturating_since(self, earlier: Self) -> Nanos {
        Nanos(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Duration> for Timestamp {
    type Output = Self;

    /// Returns the point `length` later, at most [`Timestamp::MAX`].
    #[inline]
    fn add(self, length: Duration) -> Self {
        self.saturating_add(length)
    }
}

impl Sub<Duration> for Timestamp {
    type Output = Self;

    /// Returns the point `length` earlier, at least [`Timestamp::ORIGIN`].
    #[inline]
    fn sub(self, length: Duration) -> Self {
        self.saturating_sub(length)
    }
}

impl Sub for Timestamp {
    type Output = Duration;

    /// Returns the time from `earlier` to this point, or zero if `earlier` is later.
    #[inline]
    fn sub(self, earlier: Self) -> Duration {
        self.saturating_since(earlier).into()
    }
}

/// Writes the seconds since the origin, such as `12.345000000s`.
impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SECOND: u64 = 1_000_000_000;
        write!(f, "{}.{:09}s", self.0 / SECOND, self.0 % SECOND)
    }
}

/// The longest interval between heartbeats that models learn: 2⁵⁰ ns, which is 13 days. A longer
/// interval counts as this one.
pub const INTERVAL_MAX: Nanos = Nanos::new(1 << 50);

/// The highest number of intervals in a window.
///
/// With this limit and [`INTERVAL_MAX`] no sum overflows: Σx ≤ 2⁶³, n·Σx² ≤ 2¹²⁶.
pub const CAPACITY_MAX: usize = 8_192;

/// A length of time in nanoseconds (ns, 0 to 2⁶⁴ − 1).
///
/// Models use it instead of [`Duration`], because it needs no conversion for calculations. Longer
/// durations saturate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Nanos(u64);

impl Nanos {
    /// No time at all.
    pub const ZERO: Self = Self(0);

    /// The longest possible length.
    pub const MAX: Self = Self(u64::MAX);

    /// Returns a length of `nanos` nanoseconds.
    #[must_use]
    pub const fn new(nanos: u64) -> Self {
        Self(nanos)
    }

    /// Returns the number of nanoseconds (ns).
    #[must_use]
    pub const fn get(self) -> u64 {
        self.0
    }

    /// Returns this length multiplied by `to / from`, rounded down and saturating. If `from` or
    /// `to` is zero, the length does not change.
    #[must_use]
    pub fn scaled(self, from: Self, to: Self) -> Self {
        if from.0 == 0 || to.0 == 0 {
            return self;
        }
        let scaled = u128::from(self.0) * u128::from(to.0) / u128::from(from.0);
        Self(u64::try_from(scaled).unwrap_or(u64::MAX))
    }
}

impl From<Duration> for Nanos {
    #[inline]
    fn from(length: Duration) -> Self {
        // Below 2³⁴ s, 64 bits cannot overflow. They take half as many instructions as 128.
        if length.as_secs() < 1 << 34 {
            return Self(length.as_secs() * 1_000_000_000 + u64::from(length.subsec_nanos()));
        }
        Self(u64::try_from(length.as_nanos()).unwrap_or(u64::MAX))
    }
}

impl From<Nanos> for Duration {
    fn from(length: Nanos) -> Self {
        Self::from_nanos(length.0)
    }
}

/// Converts x < 2⁵² to a float, exactly: stores x in the lower bits of 2⁵², then subtracts 2⁵².
///
/// The built-in conversion needs one instruction less. But on x86 it waits for the old value of its
/// register, which is often the φ of an earlier heartbeat.
#[inline]
pub(crate) const fn small_to_f64(x: u64) -> f64 {
    const SHIFT: f64 = 4_503_599_627_370_496.0; // 2⁵²
    f64::from_bits(SHIFT.to_bits() | x) - SHIFT
}

/// Rounds to the nearest length of time. Negative numbers and NaN become zero.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the cast must saturate at both ends"
)]
pub(crate) fn to_nanos(nanos: f64) -> Nanos {
    Nanos::new(libm::round(nanos) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: additions and subtractions stop at both ends of time.
    #[test]
    fn sums_and_differences_saturate() {
        let late = Timestamp::from_nanos(u64::MAX - 1);
        assert_eq!(late.saturating_add(Duration::MAX), Timestamp::MAX);
        assert_eq!(Timestamp::from_nanos(5).saturating_sub(Duration::MAX), Timestamp::ORIGIN);
        assert_eq!(Timestamp::from_nanos(3).saturating_since(late), Nanos::ZERO);
        assert_eq!(late.saturating_since(Timestamp::from_nanos(7)).get(), u64::MAX - 8);
    }

    /// Goal: a timestamp is easy to read, down to the nanosecond.
    #[test]
    fn timestamps_are_written_in_seconds() {
        assert_eq!(std::format!("{}", Timestamp::from_nanos(12_000_000_345)), "12.000000345s");
    }

    /// Goal: small numbers convert to floats without loss, up to the largest one.
    #[test]
    fn small_numbers_convert_exactly() {
        for (x, float) in [(0, 0.0), (1, 1.0), (1 << 50, 2.0_f64.powi(50))] {
            assert_eq!(small_to_f64(x).to_bits(), float.to_bits());
        }
        assert_eq!(small_to_f64((1 << 52) - 1).to_bits(), 4_503_599_627_370_495.0_f64.to_bits());
    }

    /// Goal: durations below 584 years convert without loss, and longer ones saturate.
    #[test]
    fn durations_convert_and_saturate() {
        let odd = Duration::new(3, 141_592_653);
        assert_eq!(Duration::from(Nanos::from(odd)), odd);
        assert_eq!(Nanos::from(Duration::MAX), Nanos::MAX);
    }
}
