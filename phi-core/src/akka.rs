//! The textbook detector for one peer, with Akka's φ. [`crate::ported`] does the arithmetic.

#![expect(clippy::disallowed_types, reason = "this is for programs with `std`")]

use alloc::boxed::Box;
use alloc::vec;
use core::time::Duration;
use std::time::Instant;

use crate::clock::{Clock, now};
use crate::detector::Detector;
use crate::error::ConfigError;
use crate::phi::Threshold;
use crate::ported::{Normal, NormalConfig, from_logistic, to_logistic};
use crate::time::{CAPACITY_MAX, INTERVAL_MAX, Timestamp};

/// The φ accrual detector of the [paper](crate#sources) for one peer, as Akka and Pekko have it.
///
/// Use it if you know that φ and its threshold of 8, or bring settings from Akka. Otherwise, start
/// with [`Peers`](crate::Peers), which also copes with bursts and with pauses of your program.
///
/// ```
/// use std::time::{Duration, Instant};
/// use phi_core::AkkaDetector;
///
/// let mut peer = AkkaDetector::new(Duration::from_secs(1))
///     .with_acceptable_heartbeat_pause(Duration::ZERO)?;
/// peer.heartbeat(); // for each heartbeat
/// assert!(peer.is_available());
///
/// // If the peer stays silent, φ rises: 0.3, 0.8, 1.6, 2.9, 4.7, 7.3.
/// let now = Instant::now();
/// for millis in [1_000, 1_250, 1_500, 1_750, 2_000, 2_250] {
///     println!("φ = {:.1}", peer.phi_at(now + Duration::from_millis(millis)));
/// }
/// assert!(!peer.is_available_at(now + Duration::from_millis(2_500)));
/// # Ok::<(), phi_core::ConfigError>(())
/// ```
///
/// # Settings
///
/// The defaults are those of Akka Cluster. They suit an interval of about 1 s, and do not scale
/// with it. Each `with_` method returns a detector that has not heard its peer yet.
///
/// | setting | default |
/// |---|---|
/// | [`threshold`](Self::with_threshold) | 8 |
/// | [`max-sample-size`](Self::with_max_sample_size) | 1,000 |
/// | [`min-std-deviation`](Self::with_min_std_deviation) | 100 ms |
/// | [`acceptable-heartbeat-pause`](Self::with_acceptable_heartbeat_pause) | 3 s |
/// | [first heartbeat estimate](Self::with_first_heartbeat_estimate) | the interval |
///
/// # Compared with Akka
///
/// As in Akka, a peer is available with φ = 0 until its first heartbeat, and a silence that reached
/// the threshold is not learnt. So a peer that never speaks is never suspected, and one that is
/// always much slower than the interval is suspected before each heartbeat.
///
/// φ is the same as Akka's, with two exceptions. It stays finite where Akka's becomes infinite,
/// above 323. And times are not rounded to milliseconds.
#[derive(Clone, Debug)]
pub struct AkkaDetector {
    clock: Clock,
    settings: Settings,
    detector: Detector<Normal<Box<[u64]>>>,
    is_heard: bool,
}

#[derive(Clone, Copy, Debug)]
struct Settings {
    /// On the scale of [`Normal`], which differs from Akka's.
    threshold: Threshold,
    samples: usize,
    model: NormalConfig,
}

impl AkkaDetector {
    /// Watches a peer that should send a heartbeat every `interval`, with Akka Cluster's defaults.
    ///
    /// An interval of 0 counts as 1 ns, and one above 13 days as 13 days.
    #[must_use]
    #[expect(clippy::expect_used, clippy::missing_panics_doc, reason = "all values are in range")]
    pub fn new(interval: Duration) -> Self {
        let interval = interval.clamp(Duration::from_nanos(1), INTERVAL_MAX.into());
        Self::with_defaults(interval).expect("valid settings")
    }

    /// Sets the φ from which on the peer is unavailable.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::LogisticLevel`] unless `threshold` is above 0 and at most 3·10⁸.
    pub fn with_threshold(self, threshold: f64) -> Result<Self, ConfigError> {
        Self::with_settings(Settings { threshold: from_logistic(threshold)?, ..self.settings })
    }

    /// Sets how many of the last intervals give the mean and the deviation. Each takes 8 bytes.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::WindowCapacity`] unless `samples` is 1 to 8,192.
    pub fn with_max_sample_size(self, samples: usize) -> Result<Self, ConfigError> {
        // The window would refuse it too, but only after the memory is allocated.
        if samples > CAPACITY_MAX {
            return Err(ConfigError::WindowCapacity { capacity: samples });
        }
        Self::with_settings(Settings { samples, ..self.settings })
    }

    /// Sets the least standard deviation to assume, so that a very regular peer may still be late.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::MinStdDev`] unless `deviation` is 1 ns to 13 days.
    pub fn with_min_std_deviation(self, deviation: Duration) -> Result<Self, ConfigError> {
        let model = self.settings.model.with_min_std_dev(deviation)?;
        Self::with_settings(Settings { model, ..self.settings })
    }

    /// Sets by how long φ rises later, so that a few lost heartbeats raise no suspicion.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::AcceptablePause`] if `pause` is longer than 13 days.
    pub fn with_acceptable_heartbeat_pause(self, pause: Duration) -> Result<Self, ConfigError> {
        let model = self.settings.model.with_acceptable_pause(pause)?;
        Self::with_settings(Settings { model, ..self.settings })
    }

    /// Sets the interval to expect before any was measured, instead of the one given to `new`.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::FirstInterval`] unless `estimate` is 1 ns to 13 days.
    pub fn with_first_heartbeat_estimate(self, estimate: Duration) -> Result<Self, ConfigError> {
        let model = self.settings.model.with_first_interval(estimate)?;
        Self::with_settings(Settings { model, ..self.settings })
    }

    /// Records a heartbeat that arrives now.
    ///
    /// Pass only regular heartbeats. Other messages would shorten the mean interval.
    pub fn heartbeat(&mut self) {
        self.heartbeat_at(now());
    }

    /// Records a heartbeat that arrived `at` a known time. Ignores a time before the last one.
    pub fn heartbeat_at(&mut self, at: impl Into<Instant>) {
        self.detector.heartbeat(self.clock.at(at));
        self.is_heard = true;
    }

    /// Returns φ now, on Akka's scale. It is 0 before the first heartbeat, and always finite.
    #[must_use]
    pub fn phi(&self) -> f64 {
        self.phi_at(now())
    }

    /// Returns [φ](Self::phi) at `now`, if no further heartbeat arrives until then.
    #[must_use]
    pub fn phi_at(&self, now: impl Into<Instant>) -> f64 {
        let phi = to_logistic(self.detector.phi(self.clock.at(now)));
        // Akka subtracts a probability from 1, so it rounds any smaller φ to 0.
        let least = f64::EPSILON / 4.0 / core::f64::consts::LN_10;
        if self.is_heard && phi > least { phi } else { 0.0 }
    }

    /// Returns whether φ is below the threshold now.
    #[must_use]
    pub fn is_available(&self) -> bool {
        self.is_available_at(now())
    }

    /// Returns whether φ is below the threshold at `now`.
    #[must_use]
    pub fn is_available_at(&self, now: impl Into<Instant>) -> bool {
        !self.is_heard || !self.detector.phi(self.clock.at(now)).reaches(self.settings.threshold)
    }

    fn with_defaults(interval: Duration) -> Result<Self, ConfigError> {
        let model = NormalConfig::akka().with_first_interval(interval)?;
        Self::with_settings(Settings { threshold: from_logistic(8.0)?, samples: 1_000, model })
    }

    fn with_settings(settings: Settings) -> Result<Self, ConfigError> {
        let window = vec![0; settings.samples].into_boxed_slice();
        let model = Normal::new(window, settings.model.with_trusted_below(settings.threshold))?;
        let detector = Detector::new(model, Timestamp::ORIGIN);
        Ok(Self { clock: Clock::with_past(now()), settings, detector, is_heard: false })
    }
}
