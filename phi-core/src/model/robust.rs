//! The robust score of lateness, which needs no window (RS2).
//!
//! [`Calibrated`](crate::Calibrated) also learns how often each score occurs.

use core::time::Duration;

use super::Model;
use super::lateness::Lateness;
use super::search::first_reaching;
use crate::error::ConfigError;
use crate::phi::{Phi, Threshold};
use crate::time::Nanos;

/// The robust score: how late a heartbeat is, in units of the usual deviation. It takes 40 bytes
/// and needs no window.
///
/// Here φ is the score u. It is **not a probability**, and nothing says how rare u = 3 is. Compare
/// it with thresholds that were tuned on similar networks, or let [`Calibrated`](crate::Calibrated)
/// learn how rare each score is.
///
/// # Formula
///
/// ```text
/// φ(t) = max((t/η − m)/s, 0) below the longest silence, and Phi::MAX from there on
/// where t is the silence since the last heartbeat, η the promised interval
///
/// at first: m = 1, v = ¼, s = √(0.2 + v)
/// after each interval x (in units of η) in which q heartbeats were sent:
///   e = x − q·m,  g = min(|e| + (q − 1)/10, 10),  w = min(x, 2)
///   v += (g − v)·w/16,  m += clamp(e/q, −1, 1)·w/32,  s = √(0.2 + v)
///   m ≤ 4,096, because a slower peer does not keep its promise at all
/// ```
///
/// A long interval has more weight than a short one. So a burst of queued heartbeats does not erase
/// the memory of the pause before it. Lost heartbeats explain a long interval, so they do not make
/// the peer look slow.
///
/// The constants are empirical. They were chosen on 35 recordings of real and emulated networks,
/// and checked on 38 more.
#[derive(Clone, Copy, Debug)]
pub struct RobustScore {
    lateness: Lateness,
    samples: usize,
}

impl RobustScore {
    /// Creates a model for a peer that promises a heartbeat every `interval` (1 ns to 13 days).
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::PromisedInterval`] if `interval` is out of range.
    pub fn new(interval: Duration) -> Result<Self, ConfigError> {
        Ok(Self { lateness: Lateness::new(interval)?, samples: 0 })
    }

    /// Sets the longest silence, as [`Calibrated::with_longest_silence`] does.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::LongestSilence`] if `longest` is shorter than the promised interval.
    ///
    /// [`Calibrated::with_longest_silence`]: crate::Calibrated::with_longest_silence
    pub fn with_longest_silence(self, longest: Duration) -> Result<Self, ConfigError> {
        Ok(Self { lateness: self.lateness.with_longest_silence(longest)?, ..self })
    }

    #[cfg(feature = "serde")]
    pub(crate) const fn lateness_bits(&self) -> [u64; 2] {
        self.lateness.to_bits()
    }

    /// Replaces the knowledge, or returns `None` if no model can have learnt it.
    #[cfg(feature = "serde")]
    pub(crate) fn with_knowledge(self, lateness: [u64; 2], samples: usize) -> Option<Self> {
        Some(Self { lateness: self.lateness.with_bits(lateness)?, samples })
    }
}

impl Model for RobustScore {
    fn record(&mut self, interval: Nanos, beats: u64) {
        self.lateness.learn(interval, beats);
        self.samples = self.samples.saturating_add(1);
    }

    fn phi(&self, elapsed: Nanos) -> Phi {
        if self.lateness.is_overlong(elapsed) {
            return Phi::MAX;
        }
        Phi::saturating(self.lateness.score(elapsed))
    }

    fn timeout(&self, threshold: Threshold) -> Option<Nanos> {
        let guess = self.lateness.silence(threshold.value());
        first_reaching(guess, |elapsed| self.phi(elapsed).reaches(threshold))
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

    fn samples(&self) -> usize {
        self.samples
    }

    fn rescale(&mut self, from: Nanos, to: Nanos) {
        self.lateness.rescale(from, to);
    }
}
