//! The calibrated model: φ measures how rarely a heartbeat is this late (DP2-φ).
//!
//! The lateness is the score of [`RobustScore`](super::RobustScore).

use core::time::Duration;

use super::Model;
use super::histogram::Histogram;
use super::lateness::Lateness;
use super::level::greatest_share;
use super::search::first_reaching;
use crate::error::ConfigError;
use crate::phi::{Phi, Threshold};
use crate::time::Nanos;

/// The model for most uses: φ says how rarely a heartbeat of this peer is so late. Takes 216 bytes.
///
/// φ = 3 means that 1 silence in 1,000 is longer. The model combines two sources: how late the
/// heartbeats of this peer were, and how late heartbeats are on networks in general (the prior). So
/// φ is useful from the second heartbeat on.
///
/// The constants of this model only change in a major version of this crate. So thresholds keep
/// their meaning.
///
/// # Measurements
///
/// The constants were chosen on 35 recordings of real and emulated networks, and checked on 38
/// more. φ = 3 promises that 1 in 1,000 silences is longer, and on all 73, 0.94 were. On eight
/// networks that were recorded later, this model took 1.16 times as long as a fixed timeout that
/// was chosen for each network in hindsight, at one mistake in 10,000 heartbeats.
///
/// # Formula
///
/// ```text
/// φ(t) = −log₁₀ P(u), P(u) = (N(u) + 100·S₀(u)) / (n + 100) for u ≥ 1/64
/// φ(t) = 0 for u < 1/64, because the heartbeat is not late
/// φ(t) = Phi::MAX from the longest silence on
/// where u = max((t/η − m)/s, 0) is the lateness of a silence t, η the promised interval,
/// m and s location and scale of the intervals in units of η,
/// n the number of intervals so far, each with its lateness,
/// N(u) how many of them were greater, or (g/u)⁴ beyond the greatest one, g,
/// S₀ the tail of the prior
/// ```
///
/// - N comes from a histogram of 88 buckets, four per octave. N and S₀ are linear inside each
///   bucket.
/// - g is the end of the last bucket in use. From there on, N is halved at each edge.
/// - Beyond the last bucket, P falls as u^−1.5.
/// - P is rounded to 24 bits, so that φ never decreases during a silence.
/// - When 65,535 intervals are counted, all counts are halved. So old ones lose weight slowly.
///
/// ```text
/// at first: m = 1, v = ¼, s = √(0.2 + v)
/// after each interval x (in units of η) in which q heartbeats were sent:
///   e = x − q·m,  g = min(|e| + (q − 1)/10, 10),  w = min(x, 2)
///   v += (g − v)·w/16,  m += clamp(e/q, −1, 1)·w/32,  s = √(0.2 + v)
///   m ≤ 4,096, because a slower peer does not keep its promise at all
/// ```
///
/// - A long interval has more weight than a short one. So a burst of queued heartbeats does not
///   erase the memory of the pause before it.
/// - Lost heartbeats explain a long interval, so they do not make the peer look slow.
///
/// # What φ promises
///
/// Assume that the network does not change, so that the scores are exchangeable, and that their
/// distribution is continuous. Then for any distribution, and except for the width of a bucket:
///
/// ```text
/// P(φ > h) ≤ (10^−h·(n + 100) + 1) / (n + 1)
/// ```
///
/// - Use thresholds of 2 to 5. The model cannot have seen rates below 1/n. For those, φ depends on
///   the greatest score and the prior, and the longest silence limits it.
/// - The model counts silences as the observer sees them. That includes silences that are long
///   because heartbeats were lost.
///
/// # Examples
///
/// ```
/// # use core::time::Duration;
/// # use phi_core::{Calibrated, Detector, Threshold, Timestamp};
/// let model = Calibrated::new(Duration::from_secs(1))?;
/// let mut peer = Detector::new(model, Timestamp::ORIGIN);
/// let threshold = Threshold::new(3.0)?; // one mistake in 1,000 heartbeats
///
/// // A new peer gets more time: 6.776 s.
/// assert_eq!(peer.deadline(threshold).as_nanos() / 1_000_000, 6_776);
///
/// // After 10,000 regular heartbeats it gets only 1.19 s.
/// for number in 0..=10_000 {
///     peer.heartbeat_seq(number, Timestamp::from_nanos(number * 1_000_000_000));
/// }
/// assert_eq!(peer.deadline(threshold).as_nanos() / 10_000_000, 1_000_119);
/// # Ok::<(), phi_core::ConfigError>(())
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Calibrated {
    lateness: Lateness,
    histogram: Histogram,
}

impl Calibrated {
    /// Creates a model for a peer that promises a heartbeat every `interval` (1 ns to 13 days).
    ///
    /// The promise must be true. A peer that sends less often is learnt as a slow one, but that
    /// takes time.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::PromisedInterval`] if `interval` is out of range.
    pub fn new(interval: Duration) -> Result<Self, ConfigError> {
        Ok(Self { lateness: Lateness::new(interval)?, histogram: Histogram::EMPTY })
    }

    /// Creates a model from parameters that were checked before.
    #[cfg(feature = "std")]
    pub(crate) const fn of_valid(interval: Nanos, longest_silence: Nanos) -> Self {
        let lateness = Lateness::of_valid(interval, longest_silence);
        Self { lateness, histogram: Histogram::EMPTY }
    }

    /// Sets the longest silence, in place of 100 intervals. From then on φ is
    /// [`Phi::MAX`], so it reaches every threshold. Use 584 years or more for no limit.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::LongestSilence`] if `longest` is shorter than the promised interval.
    pub fn with_longest_silence(self, longest: Duration) -> Result<Self, ConfigError> {
        Ok(Self { lateness: self.lateness.with_longest_silence(longest)?, ..self })
    }

    /// Returns the promised interval.
    #[inline]
    pub(super) const fn interval_ns(&self) -> f64 {
        self.lateness.interval_ns()
    }

    /// Returns what was learnt: location and scale, the number of scores, and how many of them are
    /// beyond the start of each bucket.
    #[cfg(feature = "serde")]
    pub(crate) fn knowledge(&self) -> ([u64; 2], u16, impl Iterator<Item = u16> + use<>) {
        (self.lateness.to_bits(), self.histogram.scores(), self.histogram.beyond())
    }

    /// Replaces the knowledge, or returns `None` if no model can have learnt it. `beyond` returns
    /// the next count.
    #[cfg(feature = "serde")]
    pub(crate) fn with_knowledge<E>(
        self,
        lateness: [u64; 2],
        scores: u64,
        beyond: impl FnMut() -> Result<Option<u64>, E>,
    ) -> Result<Option<Self>, E> {
        let histogram = Histogram::read(scores, beyond)?;
        let known = self.lateness.with_bits(lateness).zip(histogram);
        Ok(known.map(|(lateness, histogram)| Self { lateness, histogram }))
    }
}

impl Model for Calibrated {
    #[inline]
    fn record(&mut self, interval: Nanos, beats: u64) {
        self.histogram.count(self.lateness.score(interval));
        self.lateness.learn(interval, beats);
        self.histogram.limit(); // last, because the call is rare and would cost registers above
    }

    #[inline]
    fn phi(&self, elapsed: Nanos) -> Phi {
        if self.lateness.is_overlong(elapsed) {
            return Phi::MAX;
        }
        self.histogram.phi(self.lateness.score(elapsed))
    }

    fn timeout(&self, threshold: Threshold) -> Option<Nanos> {
        let share = greatest_share(threshold);
        let guess = self.lateness.silence(self.histogram.score_of(share));
        first_reaching(guess, |elapsed| {
            self.lateness.is_overlong(elapsed)
                || self.histogram.share(self.lateness.score(elapsed)) <= share
        })
    }

    /// Returns the robust location, m·η. It is near the mean, but outliers do not move it much.
    fn mean(&self) -> Nanos {
        self.lateness.location()
    }

    /// Returns the robust scale, s·η. It is not a standard deviation, and it is never below
    /// 0.447·η.
    fn std_dev(&self) -> Nanos {
        self.lateness.scale()
    }

    /// Returns the number of scores behind φ, 0 to 65,534. It is halved from time to time.
    fn samples(&self) -> usize {
        usize::from(self.histogram.scores())
    }

    fn rescale(&mut self, from: Nanos, to: Nanos) {
        self.lateness.rescale(from, to);
    }
}
