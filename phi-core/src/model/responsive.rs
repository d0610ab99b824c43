//! The responsive model: the calibrated one, with a limit that only repeated lateness raises.

use core::time::Duration;

use super::Model;
use super::calibrated::Calibrated;
use super::lateness::{lesser, to_f64};
use crate::error::ConfigError;
use crate::phi::{Phi, Threshold};
use crate::time::{Nanos, to_nanos};

/// The shortest silence of both presets, in intervals. One lost heartbeat never matters.
pub(crate) const SHORTEST_INTERVALS: u32 = 3;

/// The longest silence of both presets, in intervals.
pub(crate) const LONGEST_INTERVALS: u32 = 30;

/// A model that notices a crash within 4.4 intervals, unless the peer was late repeatedly.
///
/// [`Calibrated`] waits long for a peer that is new or had an outage, because it cannot rule out
/// another long silence. This model has the same φ up to a limit, and [`Phi::MAX`] from there on.
/// It is the rule of `Peers::responsive`, for a [`Detector`](crate::Detector).
///
/// ```
/// # use core::time::Duration;
/// use phi_core::{Detector, Responsive, Timestamp};
///
/// let model = Responsive::new(Duration::from_secs(1))?;
/// let mut peer = Detector::new(model, Timestamp::ORIGIN);
/// peer.heartbeat(Timestamp::ORIGIN);
/// assert_eq!(peer.down_at(), Timestamp::from_nanos(4_400_000_000));
/// # Ok::<(), phi_core::ConfigError>(())
/// ```
///
/// # Formula
///
/// ```text
/// limit = clamp(2.5·b, 4.4, 30)
/// after each silence x, clamped to 1..30:
///   1/a += 1/500,  1/b += 1/8,000,  b = max(b, min(a, x)),  a = max(a, x)
/// where all lengths are in promised intervals, a is the longest recent silence,
/// and b the longest one that was repeated
/// ```
///
/// Long silences fade fastest, because waiting for them costs most. A silence of 5 intervals counts
/// as repeated only within 100 heartbeats of a longer one. Two outages in a row raise the limit for
/// up to 4,300 heartbeats.
///
/// The constants were tuned on the benchmark's 27 known recordings. Because of the limit, a
/// threshold promises no rate of false alarms here.
#[derive(Clone, Copy, Debug)]
pub struct Responsive {
    calibrated: Calibrated,
    /// 1/a and 1/b. Reciprocals fade by an addition.
    per_longest: f64,
    per_repeated: f64,
}

impl Responsive {
    /// The lowest limit, in intervals: three lost heartbeats, and some jitter.
    const LIMIT_MIN: f64 = 4.4;
    /// The limit, in repeated silences.
    const MARGIN: f64 = 2.5;
    const FADE_LONGEST: f64 = 1.0 / 500.0;
    const FADE_REPEATED: f64 = 1.0 / 8_000.0;
    const RECIPROCAL_MIN: f64 = 1.0 / LONGEST_INTERVALS as f64;

    /// Creates a model for a peer that promises a heartbeat every `interval` (1 ns to 13 days).
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::PromisedInterval`] if `interval` is out of range.
    pub fn new(interval: Duration) -> Result<Self, ConfigError> {
        let longest = interval.saturating_mul(LONGEST_INTERVALS);
        Calibrated::new(interval)?.with_longest_silence(longest).map(Self::around)
    }

    /// Adds the limit of a peer that was never late.
    pub(crate) const fn around(calibrated: Calibrated) -> Self {
        Self { calibrated, per_longest: 1.0, per_repeated: 1.0 }
    }

    /// Returns the model without the limit.
    #[cfg(any(feature = "std", feature = "serde"))]
    pub(crate) const fn calibrated(&self) -> &Calibrated {
        &self.calibrated
    }

    /// Returns the promised interval.
    pub(crate) fn interval(&self) -> Nanos {
        to_nanos(self.calibrated.interval_ns())
    }

    /// Returns 1/a and 1/b as bits.
    #[cfg(feature = "serde")]
    pub(crate) const fn silence_bits(&self) -> [u64; 2] {
        [self.per_longest.to_bits(), self.per_repeated.to_bits()]
    }

    /// Restores 1/a and 1/b, or returns `None` if no model can have learnt them.
    #[cfg(feature = "serde")]
    pub(crate) fn with_silence_bits(self, bits: [u64; 2]) -> Option<Self> {
        let [per_longest, per_repeated] = bits.map(f64::from_bits);
        let valid = Self::RECIPROCAL_MIN..=1.0 + Self::FADE_LONGEST;
        let is_valid = valid.contains(&per_longest) && valid.contains(&per_repeated);
        is_valid.then_some(Self { per_longest, per_repeated, ..self })
    }

    /// Returns the limit. The calibrated model applies the longest silence.
    #[inline]
    fn limit_ns(&self) -> f64 {
        greater(Self::MARGIN / self.per_repeated, Self::LIMIT_MIN) * self.calibrated.interval_ns()
    }

    #[inline]
    fn is_over_limit(&self, elapsed: Nanos) -> bool {
        to_f64(elapsed.get()) >= self.limit_ns() - 0.5 // to the nearest nanosecond
    }
}

impl Model for Responsive {
    #[inline]
    fn record(&mut self, interval: Nanos, beats: u64) {
        let reciprocal = self.calibrated.interval_ns() / to_f64(interval.get());
        let reciprocal = greater(lesser(reciprocal, 1.0), Self::RECIPROCAL_MIN);
        let per_longest = self.per_longest + Self::FADE_LONGEST;
        self.per_repeated =
            lesser(self.per_repeated + Self::FADE_REPEATED, greater(per_longest, reciprocal));
        self.per_longest = lesser(per_longest, reciprocal);
        self.calibrated.record(interval, beats);
    }

    #[inline]
    fn phi(&self, elapsed: Nanos) -> Phi {
        if self.is_over_limit(elapsed) { Phi::MAX } else { self.calibrated.phi(elapsed) }
    }

    fn timeout(&self, threshold: Threshold) -> Option<Nanos> {
        let guess = to_nanos(self.limit_ns());
        let limit = super::first_reaching(guess, |elapsed| self.is_over_limit(elapsed));
        limit.into_iter().chain(self.calibrated.timeout(threshold)).min()
    }

    fn rescale(&mut self, from: Nanos, to: Nanos) {
        self.calibrated.rescale(from, to);
    }

    fn mean(&self) -> Nanos {
        self.calibrated.mean()
    }

    fn std_dev(&self) -> Nanos {
        self.calibrated.std_dev()
    }

    fn samples(&self) -> usize {
        self.calibrated.samples()
    }

    fn preset_interval(&self) -> Option<Nanos> {
        Some(self.interval())
    }
}

/// Returns the greater of two numbers. Neither is NaN, so this is a single instruction.
#[inline]
const fn greater(a: f64, b: f64) -> f64 {
    if a > b { a } else { b }
}
