//! Learns the location and the scale of the intervals, relative to the promised interval, in small
//! limited steps.
//!
//! [`Calibrated`](crate::Calibrated) learns how often each score occurs.

use core::time::Duration;

use crate::error::ConfigError;
use crate::time::{INTERVAL_MAX, Nanos, small_to_f64, to_nanos};

/// The default for the longest silence, in promised intervals. It does not matter at φ = 4, which a
/// new [`Calibrated`](crate::Calibrated) model reaches after 28 intervals.
const LONGEST_SILENCE_INTERVALS: u64 = 100;

/// The location m and the scale s of the intervals, in units of the promised one.
///
/// The order of the fields matters for speed: it prevents the compiler from loading m and s
/// together. A processor would have to wait, because it has just stored them separately.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub(super) struct Lateness {
    m: f64,
    /// η, the promised interval (ns, 1 to 2⁵⁰).
    interval: f64,
    s: f64,
    longest_silence: Nanos,
}

impl Lateness {
    /// The first m: the peer keeps its promise.
    const FIRST_M: f64 = 1.0;
    /// The first s: √(0.2 + ¼).
    const FIRST_S: f64 = 0.670_820_393_249_936_9;
    /// Added to v for s². Without it, a regular peer would be suspected at the first jitter.
    const FLOOR: f64 = 0.2;
    /// The deviation that each lost heartbeat adds.
    const PER_LOSS: f64 = 0.1;
    /// The highest deviation that one interval can count for.
    const DEVIATION_MAX: f64 = 10.0;
    /// The highest weight of one interval.
    const WEIGHT_MAX: f64 = 2.0;
    /// How far one promised interval moves v, or m, towards a new value.
    const GAIN_V: f64 = 1.0 / 16.0;
    const GAIN_M: f64 = 1.0 / 32.0;
    /// The highest m. A slower peer does not keep its promise at all. From here, m returns to 1
    /// after 131,072 regular heartbeats.
    const M_MAX: f64 = 4_096.0;

    /// Creates the state for a peer that promises a heartbeat every `interval`.
    pub(super) fn new(interval: Duration) -> Result<Self, ConfigError> {
        let nanos = Nanos::from(interval);
        if nanos == Nanos::ZERO || nanos > INTERVAL_MAX {
            return Err(ConfigError::PromisedInterval { value: interval });
        }
        let longest_silence = nanos.get().saturating_mul(LONGEST_SILENCE_INTERVALS);
        Ok(Self::of_valid(nanos, Nanos::new(longest_silence)))
    }

    pub(super) const fn of_valid(interval: Nanos, longest_silence: Nanos) -> Self {
        let interval = small_to_f64(interval.get());
        Self { m: Self::FIRST_M, interval, s: Self::FIRST_S, longest_silence }
    }

    /// Sets the longest silence. It must be as long as the interval, or longer.
    pub(super) fn with_longest_silence(self, longest: Duration) -> Result<Self, ConfigError> {
        let longest_silence = Nanos::from(longest);
        if to_f64(longest_silence.get()) < self.interval {
            return Err(ConfigError::LongestSilence { value: longest });
        }
        Ok(Self { longest_silence, ..self })
    }

    /// Learns an interval in which `beats` heartbeats were sent (0 counts as 1).
    ///
    /// Stores s instead of s² = 0.2 + v, so queries need no root. This causes no drift, because
    /// √fl(s²) is exactly s.
    #[inline]
    pub(super) fn learn(&mut self, interval: Nanos, beats: u64) {
        let x = to_f64(interval.get()) / self.interval;
        let (error, per_beat, for_losses) = if beats > 1 {
            let q = to_f64(beats);
            let error = x - q * self.m;
            (error, error / q, Self::PER_LOSS * (q - 1.0))
        } else {
            let error = x - self.m;
            (error, error, 0.0)
        };
        let deviation = lesser(error.abs() + for_losses, Self::DEVIATION_MAX);
        let weight = lesser(x, Self::WEIGHT_MAX);
        let square = self.s * self.s;
        let step = (Self::FLOOR + deviation - square) * (weight * Self::GAIN_V);
        self.s = sqrt(square + step);
        let per_beat = lesser(if per_beat > -1.0 { per_beat } else { -1.0 }, 1.0);
        self.m = lesser(self.m + per_beat * (weight * Self::GAIN_M), Self::M_MAX);
    }

    /// Returns u after a silence of `elapsed`.
    ///
    /// u never decreases, because each operation rounds monotonically. It is finite, because s >
    /// 0.4 and η ≥ 1 ns.
    #[inline]
    pub(super) fn score(&self, elapsed: Nanos) -> f64 {
        (to_f64(elapsed.get()) - self.m * self.interval) / (self.s * self.interval)
    }

    /// Returns approximately the silence at which `score` is reached, at most the longest silence.
    pub(super) fn silence(&self, score: f64) -> Nanos {
        to_nanos((self.m + score * self.s) * self.interval).min(self.longest_silence)
    }

    /// Returns true if the longest silence is reached.
    #[inline]
    pub(super) fn is_overlong(&self, elapsed: Nanos) -> bool {
        elapsed >= self.longest_silence
    }

    pub(super) const fn interval_ns(&self) -> f64 {
        self.interval
    }

    pub(super) fn location(&self) -> Nanos {
        to_nanos(self.m * self.interval)
    }

    pub(super) fn scale(&self) -> Nanos {
        to_nanos(self.s * self.interval)
    }

    /// Adapts to another promised interval. The longest silence stays the same number of intervals,
    /// and no limit stays no limit.
    pub(super) fn rescale(&mut self, from: Nanos, to: Nanos) {
        let interval = to_nanos(self.interval).scaled(from, to).clamp(Nanos::new(1), INTERVAL_MAX);
        self.interval = small_to_f64(interval.get());
        if self.longest_silence != Nanos::MAX {
            self.longest_silence = self.longest_silence.scaled(from, to).max(interval);
        }
    }

    /// Returns m and s as bits. This is everything that was learnt.
    #[cfg(feature = "serde")]
    pub(super) const fn to_bits(self) -> [u64; 2] {
        [self.m.to_bits(), self.s.to_bits()]
    }

    /// Restores m and s. Returns `None` unless 0 ≤ m ≤ 4,096 and 0.2 ≤ s² ≤ 10.2 (except for
    /// rounding), because learning leads to no other values.
    #[cfg(feature = "serde")]
    pub(super) fn with_bits(self, [m, s]: [u64; 2]) -> Option<Self> {
        const ROUNDING: f64 = 1e-9;
        let (m, s) = (f64::from_bits(m), f64::from_bits(s));
        let least = Self::FLOOR - ROUNDING;
        let greatest = Self::FLOOR + Self::DEVIATION_MAX + ROUNDING;
        let legal = (0.0..=Self::M_MAX).contains(&m)
            && s.is_sign_positive()
            && (least..=greatest).contains(&(s * s));
        legal.then_some(Self { m, s, ..self })
    }
}

/// Converts x to a float. Numbers above 2⁶³ count as 2⁶³, which is 292 years.
#[inline]
#[expect(
    clippy::cast_precision_loss,
    clippy::cast_possible_wrap,
    reason = "rounding is monotone, and exact below 2⁵³"
)]
pub(super) fn to_f64(x: u64) -> f64 {
    x.min(i64::MAX as u64) as i64 as f64
}

/// Returns the square root. Both ways round correctly, but only that of `std` is inlined without
/// link-time optimisation.
#[inline]
fn sqrt(x: f64) -> f64 {
    #[cfg(feature = "std")]
    return x.sqrt();
    #[cfg(not(feature = "std"))]
    libm::sqrt(x)
}

/// Returns the lesser of two numbers. Neither is NaN, so this is a single instruction.
#[inline]
pub(super) const fn lesser(a: f64, b: f64) -> f64 {
    if a < b { a } else { b }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn fresh() -> Lateness {
        Lateness::new(SECOND).expect("legal")
    }

    /// Goal: the silence for a score has that score, to the nanosecond, and never exceeds the
    /// longest silence.
    #[test]
    fn the_silence_of_a_score_has_that_score() {
        let mut lateness = fresh();
        lateness.learn(Nanos::new(2_500_000_000), 1); // now m and s are not 1 and not equal
        for score in [0.0, 0.015_625, 0.5, 3.0, 100.0] {
            let found = lateness.score(lateness.silence(score));
            assert!((found - score).abs() < 2e-9, "{score}: {found}");
        }
        assert_eq!(lateness.silence(1e6), lateness.longest_silence);
    }

    /// Goal: restored values are valid up to the limits of learning, and not beyond.
    #[cfg(feature = "serde")]
    #[test]
    fn knowledge_is_legal_up_to_its_limits() {
        let legal = |m: f64, square: f64| {
            let bits = [m.to_bits(), square.sqrt().to_bits()];
            fresh().with_bits(bits).is_some_and(|found| found.to_bits() == bits)
        };
        assert!(legal(1.0, 0.2) && legal(1.0, 10.2), "the scale at its limits");
        assert!(!legal(1.0, 0.2 - 1e-6) && !legal(1.0, 10.2 + 1e-6), "beyond the limits");
        assert!(legal(0.0, 1.0) && legal(4_096.0, 1.0), "the location at its limits");
        assert!(!legal(-1e-300, 1.0) && !legal(4_096.000_001, 1.0), "beyond the limits");
        let negative = [1.0_f64.to_bits(), (-1.0_f64).to_bits()];
        assert!(fresh().with_bits(negative).is_none(), "a scale cannot be negative");
    }

    /// Goal: m stops at its limit however slow the peer is, and returns from there in the stated
    /// number of heartbeats.
    #[test]
    fn the_location_stays_where_it_can_return_from() {
        let mut lateness = fresh();
        (0..70_000).for_each(|_| lateness.learn(Nanos::MAX, 1));
        assert_eq!(lateness.m.to_bits(), Lateness::M_MAX.to_bits());
        (0..131_072).for_each(|_| lateness.learn(SECOND.into(), 1));
        assert!(lateness.m < 2.0, "{}", lateness.m);
    }

    /// Goal: the longest silence may be as short as the promised interval, and not shorter.
    #[test]
    fn the_longest_silence_may_be_the_interval() {
        let capped = fresh().with_longest_silence(SECOND).expect("legal");
        assert!(capped.is_overlong(SECOND.into()));
        assert!(fresh().with_longest_silence(Duration::from_nanos(999_999_999)).is_err());
    }
}
