//! For a model of your own: how suspicious a silence is, after the intervals seen so far.
//!
//! A model only knows lengths of time. The [`Detector`](crate::Detector) knows when the last
//! heartbeat arrived.

mod buckets;
pub(crate) mod calibrated;
mod histogram;
mod lateness;
#[cfg(feature = "serde")]
mod learnt;
mod level;
mod prior;
pub(crate) mod responsive;
mod robust;
mod search;

#[cfg(feature = "serde")]
#[doc(hidden)]
pub use learnt::{Learnt, Unlearnable};
#[doc(hidden)] // its φ is a score without a meaning of its own; the benchmark measures it
pub use robust::RobustScore;
pub(crate) use search::first_reaching;

pub use crate::time::{INTERVAL_MAX, Nanos};

use crate::phi::{Phi, Threshold};

/// A model of the intervals between heartbeats.
///
/// Two functions are enough. A detector needs no other, and the rest have defaults. Two rules must
/// hold after any recorded intervals:
///
/// - `phi` never decreases when `elapsed` grows.
/// - If you write `timeout`, it returns the smallest `elapsed` whose `phi` reaches the threshold.
///
/// ```
/// use phi_core::{Detector, Phi, Threshold, Timestamp};
/// use phi_core::model::{Model, Nanos};
///
/// /// A simple timeout: φ = 1 when the silence is as long as the longest interval ever seen.
/// struct Longest(Nanos);
///
/// impl Model for Longest {
///     fn record(&mut self, interval: Nanos, _beats: u64) {
///         self.0 = self.0.max(interval);
///     }
///     fn phi(&self, elapsed: Nanos) -> Phi {
///         Phi::saturating(elapsed.get() as f64 / self.0.get() as f64)
///     }
/// }
///
/// let mut detector = Detector::new(Longest(Nanos::new(1)), Timestamp::ORIGIN);
/// for nanos in [0, 10, 25] {
///     detector.heartbeat(Timestamp::from_nanos(nanos));
/// }
/// assert_eq!(detector.deadline(Threshold::new(2.0)?), Timestamp::from_nanos(55));
/// # Ok::<(), phi_core::ConfigError>(())
/// ```
pub trait Model {
    /// Learns one interval between two heartbeats.
    ///
    /// `beats` is the number of heartbeats that the peer sent in the interval, including the one
    /// that ends it. So it is 1 plus the number of lost heartbeats, or 1 if heartbeats have no
    /// numbers.
    fn record(&mut self, interval: Nanos, beats: u64);

    /// Returns φ after a silence of `elapsed` since the last heartbeat.
    fn phi(&self, elapsed: Nanos) -> Phi;

    /// Returns the shortest silence at which [`phi`](Self::phi) reaches `threshold`, or `None` if
    /// that takes more than 584 years.
    ///
    /// By default, this searches from the mean. It calls [`phi`](Self::phi) a few dozen times.
    fn timeout(&self, threshold: Threshold) -> Option<Nanos> {
        first_reaching(self.mean(), |elapsed| self.phi(elapsed).reaches(threshold))
    }

    /// Adapts to a peer that changes its interval from `from` to `to`: multiplies all lengths of
    /// time by `to / from`. If `from` or `to` is zero, nothing changes.
    ///
    /// By default, the model learns the new interval from new heartbeats only.
    fn rescale(&mut self, from: Nanos, to: Nanos) {
        let _ = (from, to);
    }

    /// Returns the mean interval, for people to read. The default is zero, for "unknown".
    fn mean(&self) -> Nanos {
        Nanos::ZERO
    }

    /// Returns the spread of the intervals, for people to read: the standard deviation, or the
    /// closest measure that the model has. The default is zero, for "unknown".
    fn std_dev(&self) -> Nanos {
        Nanos::ZERO
    }

    /// Returns the number of intervals behind φ, for people to read. The default is 0, for
    /// "unknown".
    fn samples(&self) -> usize {
        0
    }

    /// Returns the promised interval if this model is that of a preset. Only a preset says when a
    /// peer is down, so only its detector can give a live peer the time to prove a restart.
    #[doc(hidden)]
    fn preset_interval(&self) -> Option<Nanos> {
        None
    }
}

/// A model on the heap. With `Box<dyn Model>`, a program can choose the model at run time.
#[cfg(feature = "alloc")]
impl<M: Model + ?Sized> Model for alloc::boxed::Box<M> {
    fn record(&mut self, interval: Nanos, beats: u64) {
        (**self).record(interval, beats);
    }

    fn phi(&self, elapsed: Nanos) -> Phi {
        (**self).phi(elapsed)
    }

    fn timeout(&self, threshold: Threshold) -> Option<Nanos> {
        (**self).timeout(threshold)
    }

    fn mean(&self) -> Nanos {
        (**self).mean()
    }

    fn std_dev(&self) -> Nanos {
        (**self).std_dev()
    }

    fn samples(&self) -> usize {
        (**self).samples()
    }

    fn rescale(&mut self, from: Nanos, to: Nanos) {
        (**self).rescale(from, to);
    }

    fn preset_interval(&self) -> Option<Nanos> {
        (**self).preset_interval()
    }
}
