//! Parameters of the normal model. A configuration that exists is valid.

use core::num::NonZeroU64;
use core::time::Duration;

use super::sample::Sample;
use crate::error::ConfigError;
use crate::phi::{Phi, Threshold};
use crate::time::{INTERVAL_MAX, Nanos, small_to_f64};

/// Parameters of the model [`Normal`](super::Normal), with the names that \[Akka\] uses.
///
/// ```
/// use core::time::Duration;
/// use phi_core::ported::NormalConfig;
///
/// let config = NormalConfig::for_interval(Duration::from_secs(1))?
///     .with_acceptable_pause(Duration::from_secs(3))?;
/// assert_eq!(config.min_std_dev(), Duration::from_millis(100));
/// # Ok::<(), phi_core::ConfigError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NormalConfig {
    first_interval: Nanos,
    min_std_dev: Nanos,
    acceptable_pause: Nanos,
    /// The bits of the φ from which on intervals are not learnt. It is above 0.
    trusted_below: Option<NonZeroU64>,
}

impl NormalConfig {
    /// Creates parameters for a peer that sends a heartbeat every `interval` (1 ns to 2⁵⁰ ns).
    ///
    /// | parameter | value |
    /// |---|---|
    /// | first interval | `interval` |
    /// | minimum standard deviation | a tenth of `interval`, as in \[Akka\] (100 ms at 1 s) |
    /// | acceptable pause | none |
    /// | intervals to learn | all |
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::FirstInterval`] if `interval` is out of range.
    pub fn for_interval(interval: Duration) -> Result<Self, ConfigError> {
        let first_interval = first_interval(interval)?;
        let min_std_dev = Nanos::new((first_interval.get() / 10).max(1));
        Ok(Self { first_interval, min_std_dev, acceptable_pause: Nanos::ZERO, trusted_below: None })
    }

    /// Returns the parameters of the \[Akka\] and Pekko clusters, for their heartbeat interval of 1
    /// s.
    ///
    /// The minimum standard deviation is 100 ms and the acceptable pause is 3 s. To behave like
    /// those clusters, also use:
    ///
    /// - A window of 1,000 intervals.
    /// - Their threshold of 8, which is [`from_logistic(8.0)`](super::from_logistic), or 7.06.
    /// - [`with_trusted_below`](Self::with_trusted_below) the same threshold, because they do not
    ///   learn an interval that ends a suspicion.
    ///
    /// ```
    /// # use phi_core::{Detector, Timestamp};
    /// # use phi_core::ported::{Normal, NormalConfig, from_logistic};
    /// let threshold = from_logistic(8.0)?;
    /// let config = NormalConfig::akka().with_trusted_below(threshold);
    /// let mut detector = Detector::new(Normal::new([0_u64; 1_000], config)?, Timestamp::ORIGIN);
    /// for number in 0..=1_000 {
    ///     detector.heartbeat(Timestamp::from_nanos(number * 1_000_000_000));
    /// }
    /// // The interval of 1 s, the pause of 3 s, and 5.2 standard deviations of 100 ms.
    /// let deadline = detector.deadline(threshold);
    /// assert_eq!(deadline.as_nanos() / 1_000_000, 1_004_522);
    /// # Ok::<(), phi_core::ConfigError>(())
    /// ```
    #[must_use]
    pub const fn akka() -> Self {
        Self {
            first_interval: Nanos::new(1_000_000_000),
            min_std_dev: Nanos::new(100_000_000),
            acceptable_pause: Nanos::new(3_000_000_000),
            trusted_below: None,
        }
    }

    /// Sets the interval that the model expects before it has seen any.
    #[cfg(feature = "std")]
    pub(crate) fn with_first_interval(self, interval: Duration) -> Result<Self, ConfigError> {
        Ok(Self { first_interval: first_interval(interval)?, ..self })
    }

    /// Sets the minimum standard deviation (1 ns to 2⁵⁰ ns).
    ///
    /// φ is computed as if intervals varied at least this much. Otherwise the first late heartbeat
    /// of a very regular peer would raise an alarm.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::MinStdDev`] if `min_std_dev` is out of range.
    pub fn with_min_std_dev(self, min_std_dev: Duration) -> Result<Self, ConfigError> {
        within(Nanos::new(1), min_std_dev)
            .map(|min_std_dev| Self { min_std_dev, ..self })
            .ok_or(ConfigError::MinStdDev { value: min_std_dev })
    }

    /// Sets the acceptable pause (0 to 2⁵⁰ ns). φ rises later by this length, as if the mean
    /// interval were longer.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::AcceptablePause`] if `acceptable_pause` is out of range.
    pub fn with_acceptable_pause(self, acceptable_pause: Duration) -> Result<Self, ConfigError> {
        within(Nanos::ZERO, acceptable_pause)
            .map(|acceptable_pause| Self { acceptable_pause, ..self })
            .ok_or(ConfigError::AcceptablePause { value: acceptable_pause })
    }

    /// Learns only intervals in which φ stays below `threshold`. Others ended a suspicion, so they
    /// are treated as outages.
    ///
    /// Set a first interval that is long enough. Otherwise a peer that is always slower than the
    /// model expects is suspected forever.
    #[must_use]
    pub const fn with_trusted_below(self, threshold: Threshold) -> Self {
        Self { trusted_below: NonZeroU64::new(threshold.value().to_bits()), ..self }
    }

    /// Returns true if an interval that ended at this φ is not learnt.
    #[inline]
    pub(super) fn excludes(&self, phi: impl FnOnce() -> Phi) -> bool {
        self.trusted_below.is_some_and(|bits| phi().value() >= f64::from_bits(bits.get()))
    }

    /// Scales all parameters for a peer whose interval changed from `from` to `to`, and keeps
    /// them in their ranges.
    pub(crate) fn rescaled(self, from: Nanos, to: Nanos) -> Self {
        let scaled = |length: Nanos, least| length.scaled(from, to).clamp(least, INTERVAL_MAX);
        Self {
            first_interval: scaled(self.first_interval, Nanos::new(1)),
            min_std_dev: scaled(self.min_std_dev, Nanos::new(1)),
            acceptable_pause: scaled(self.acceptable_pause, Nanos::ZERO),
            trusted_below: self.trusted_below,
        }
    }

    /// Returns the minimum standard deviation (ns).
    #[inline]
    pub(crate) const fn float_least(&self) -> f64 {
        small_to_f64(self.min_std_dev.get())
    }

    /// Returns the acceptable pause (ns).
    #[inline]
    pub(crate) const fn float_pause(&self) -> f64 {
        small_to_f64(self.acceptable_pause.get())
    }

    /// Returns the interval that the model expects before it has seen any.
    #[must_use]
    pub fn first_interval(&self) -> Duration {
        self.first_interval.into()
    }

    /// Returns the minimum standard deviation for the computation of φ.
    #[must_use]
    pub fn min_std_dev(&self) -> Duration {
        self.min_std_dev.into()
    }

    /// Returns the acceptable pause, by which φ rises later.
    #[must_use]
    pub fn acceptable_pause(&self) -> Duration {
        self.acceptable_pause.into()
    }
}

/// Returns `length` in nanoseconds if it is from `least` to [`INTERVAL_MAX`].
fn within(least: Nanos, length: Duration) -> Option<Nanos> {
    let nanos = Nanos::from(length);
    (nanos >= least && nanos <= INTERVAL_MAX).then_some(nanos)
}

/// Checks a first interval against the range of all samples, 1 ns to [`INTERVAL_MAX`].
pub(crate) fn first_interval(interval: Duration) -> Result<Nanos, ConfigError> {
    storable::<u64>(interval)
}

/// Checks that samples of the type `T` can hold a first interval.
pub(crate) fn storable<T: Sample>(interval: Duration) -> Result<Nanos, ConfigError> {
    let nanos = Nanos::from(interval);
    if (T::LEAST..=T::LONGEST).contains(&nanos) {
        return Ok(nanos);
    }
    let (least, longest) = (T::LEAST.into(), T::LONGEST.into());
    Err(ConfigError::FirstInterval { value: interval, least, longest })
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOO_LONG: Duration = Duration::from_nanos((1 << 50) + 1);

    /// Goal: both ends of the range of each parameter are checked.
    #[test]
    fn parameters_out_of_range_are_refused() {
        assert!(NormalConfig::for_interval(Duration::ZERO).is_err());
        assert!(NormalConfig::for_interval(TOO_LONG).is_err());
        let config = NormalConfig::for_interval(Duration::from_nanos(1)).expect("legal");
        assert!(config.with_min_std_dev(Duration::ZERO).is_err());
        assert!(config.with_min_std_dev(TOO_LONG).is_err());
        assert!(config.with_acceptable_pause(TOO_LONG).is_err());
        assert!(config.with_acceptable_pause(Duration::ZERO).is_ok());
        assert_eq!(config.min_std_dev(), Duration::from_nanos(1), "never zero");
    }
}
