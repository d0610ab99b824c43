//! Holds the settings that decide how long a member may be silent before it is accused of failing.
//!
//! The heartbeats of `db1` stop. If `web1` accuses it too soon, a short pause raises a false alarm.
//! If `web1` waits too long, a real death is found late. So it accuses only when two things hold:
//!
//! - The silence timeout, or *patience*, has passed. It follows from the tolerated pause.
//! - φ has reached the threshold. φ says how unusual the silence is. A model computes it from the
//!   earlier heartbeats of `db1`, so that a bad link gets more time.
//!
//! Lengths that are not set are multiples of the interval that the *subject*, here `db1`, promises.

use std::time::Duration;

use phi_core::ported::{CAPACITY_MAX, Normal, NormalConfig};
use phi_core::{Calibrated, ConfigError, Detector, Threshold, Timestamp};

use super::{Arrivals, NodeConfigError};
use crate::proto::timing;
use crate::wire::{INTERVAL_MAX, INTERVAL_MIN, Interval};

/// The packet loss of a link that is not reported as a fault by default, in millionths: 0.1 %. A
/// lower value reports the occasional loss on healthy links, and a higher one hides bad links.
const NORMAL_LOSS_PPM: u32 = 1_000;

/// The most loss that can count as normal, in millionths: 10 %. It also limits what another member
/// can publish as its normal loss, so that no member can hide heavy loss on its links.
const NORMAL_LOSS_PPM_MAX: u32 = 100_000;

/// The φ that an accusation needs with the calibrated model, the default: one gap between
/// heartbeats in a hundred is longer. On a quiet network the silence timeout decides, and on a bad
/// one φ does. A higher value gives fewer false alarms there, but finds deaths later.
const THRESHOLD_CALIBRATED: f64 = 2.0;

/// The φ that an accusation needs with the *normal model*, which fits a normal distribution to the
/// gaps between heartbeats. \[Akka\] recommends 8 for a good network.
const THRESHOLD_NORMAL: f64 = 8.0;

/// The latest gaps that the normal model learns from, as in \[Akka\]. Fewer would make its estimate
/// noisy. More would take memory, and follow a change of the network more slowly.
const WINDOW_INTERVALS: usize = 1_000;

/// The *acceptable pause*, which the normal model adds to the mean gap, in intervals of the
/// subject. So two heartbeats may be lost without suspicion.
const ACCEPTABLE_PAUSE_INTERVALS: u32 = 2;

/// The subject's interval divided by this is the smallest standard deviation of the normal model.
/// Without a minimum, very regular heartbeats would make the slightest delay look like a death.
/// \[Akka\] assumes the same before it has measured anything.
const MIN_STD_DEV_DIVISOR: u32 = 4;

/// The longest pause of a member that is not reported, in its intervals, unless a profile or the
/// operator sets another. A shorter one finds deaths sooner, but reports overloaded hosts. It sets
/// the silence timeout with either model, whereas the acceptable pause above only shifts the φ of
/// the normal model.
const TOLERATED_INTERVALS: u32 = 2;

/// How much longer the silence timeout is than the tolerated pause, in quarters of an interval. A
/// pause can begin one interval after the last heartbeat. The fifth quarter is for normal delays.
const PATIENCE_QUARTERS: u32 = 5;

/// How long after the silence timeout the calibrated model jumps to the highest φ, in quarters of
/// an interval. With the default timeout of 3.25 intervals, that is at the five intervals after
/// which a member is accused however low φ is. With a lower value, a member on a bad link would be
/// accused sooner.
const PHI_WAIT_QUARTERS: u32 = 7;

/// The period for which an operator states the rate of false alarms.
const DAY: Duration = Duration::from_hours(24);

/// The model that computes φ.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "the models that can be named in the settings")]
pub enum ModelKind {
    /// The calibrated model.
    #[default]
    Calibrated,
    /// The normal model over a window.
    Normal,
}

impl ModelKind {
    /// Returns its name in the settings.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Calibrated => "calibrated",
            Self::Normal => "normal",
        }
    }
}

/// How members are watched.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Detection {
    model: ModelKind,
    alarms: Alarms,
    tolerated: Tolerated,
    normal: NormalParameters,
    trusts_refusals: bool,
    normal_loss_ppm: u32,
    has_roving_probes: bool,
}

/// The pause of a member that does not lead to a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Tolerated {
    /// A number of intervals of the subject.
    Intervals(u32),
    /// The same length for all subjects.
    Length(Duration),
}

/// The φ at which silence counts.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Alarms {
    /// The default of the model.
    Default,
    /// This level.
    Threshold(Threshold),
    /// The level that the model expects a live member to reach so many times a day.
    PerDay(f64),
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct NormalParameters {
    window: usize,
    min_std_dev: Option<Duration>,
    acceptable_pause: Option<Duration>,
}

impl Default for Detection {
    fn default() -> Self {
        Self {
            model: ModelKind::Calibrated,
            alarms: Alarms::Default,
            tolerated: Tolerated::Intervals(TOLERATED_INTERVALS),
            normal: NormalParameters {
                window: WINDOW_INTERVALS,
                min_std_dev: None,
                acceptable_pause: None,
            },
            trusts_refusals: true,
            normal_loss_ppm: NORMAL_LOSS_PPM,
            has_roving_probes: true,
        }
    }
}

impl Detection {
    /// Sets the model.
    #[must_use]
    pub const fn with_model(mut self, model: ModelKind) -> Self {
        self.model = model;
        self
    }

    /// Sets the threshold, in place of the model's default.
    #[must_use]
    pub const fn with_threshold(mut self, threshold: Threshold) -> Self {
        self.alarms = Alarms::Threshold(threshold);
        self
    }

    /// Sets the threshold to the φ that the model expects a live member to reach `rate` times a
    /// day. That is no limit on false alarms, because φ holds an accusation back only until five
    /// intervals of silence.
    ///
    /// # Errors
    ///
    /// [`NodeConfigError::FalseAlarms`] unless `rate` is above 0 and below 24. A member with the
    /// longest interval sends 24 heartbeats per day.
    pub fn with_false_alarms_per_day(mut self, rate: f64) -> Result<Self, NodeConfigError> {
        // The longest interval has the fewest heartbeats, so it allows the fewest alarms.
        if threshold_of(rate, INTERVAL_MAX).is_none() {
            return Err(NodeConfigError::FalseAlarms { rate });
        }
        self.alarms = Alarms::PerDay(rate);
        Ok(self)
    }

    /// Sets the tolerated pause, in place of two intervals of the subject. A member that pauses for
    /// no longer is not reported.
    #[must_use]
    pub const fn with_tolerated_pause(mut self, pause: Duration) -> Self {
        self.tolerated = Tolerated::Length(pause);
        self
    }

    /// Sets the tolerated pause to a number of intervals of the subject, in place of two.
    #[must_use]
    pub const fn with_tolerated_intervals(mut self, intervals: u32) -> Self {
        self.tolerated = Tolerated::Intervals(intervals);
        self
    }

    /// Sets the number of intervals in a window of the normal model, 1 to 8,192.
    ///
    /// # Errors
    ///
    /// [`NodeConfigError::Window`] when it is out of range.
    pub fn with_window(mut self, window: usize) -> Result<Self, NodeConfigError> {
        if !(1..=CAPACITY_MAX).contains(&window) {
            return Err(NodeConfigError::Window { window });
        }
        self.normal.window = window;
        Ok(self)
    }

    /// Sets the smallest standard deviation of the normal model, 1 ns to 13 days. The default is a
    /// quarter of the subject's interval.
    ///
    /// # Errors
    ///
    /// [`NodeConfigError::Detector`] when it is out of range.
    pub fn with_min_std_dev(mut self, min_std_dev: Duration) -> Result<Self, NodeConfigError> {
        let _in_range = NormalConfig::for_interval(INTERVAL_MIN)?.with_min_std_dev(min_std_dev)?;
        self.normal.min_std_dev = Some(min_std_dev);
        Ok(self)
    }

    /// Sets the acceptable pause of the normal model, up to 13 days. The default is two intervals
    /// of the subject.
    ///
    /// # Errors
    ///
    /// [`NodeConfigError::Detector`] when it is out of range.
    pub fn with_acceptable_pause(mut self, pause: Duration) -> Result<Self, NodeConfigError> {
        let _in_range = NormalConfig::for_interval(INTERVAL_MIN)?.with_acceptable_pause(pause)?;
        self.normal.acceptable_pause = Some(pause);
        Ok(self)
    }

    /// Sets whether ICMP "port unreachable" is a reason to accuse a member, as it is by default.
    /// Without it, a crash takes as long to detect as the death of a host.
    #[must_use]
    pub const fn with_trusted_refusals(mut self, trusted: bool) -> Self {
        self.trusts_refusals = trusted;
        self
    }

    pub(crate) const fn trusts_refusals(&self) -> bool {
        self.trusts_refusals
    }

    /// Sets the loss of a link that is no finding, in millionths. The default is 1,000: 0.1 %.
    /// Values are limited to the range from 0.01 % to 10 %.
    #[must_use]
    pub fn with_normal_loss_ppm(mut self, ppm: u32) -> Self {
        self.normal_loss_ppm = ppm.clamp(100, NORMAL_LOSS_PPM_MAX);
        self
    }

    /// Returns the loss of a link that is no finding, in millionths.
    #[must_use]
    #[doc(hidden)]
    pub const fn normal_loss_ppm(&self) -> u32 {
        self.normal_loss_ppm
    }

    /// Returns the normal loss if it is above the default. Only then must the neighbours know it.
    pub(crate) fn raised_normal_loss_ppm(&self) -> Option<u32> {
        Some(self.normal_loss_ppm).filter(|ppm| *ppm > NORMAL_LOSS_PPM)
    }

    /// Returns the normal loss on the link to a member that has published `of_peer` as its own.
    pub(crate) fn normal_loss_ppm_with(&self, of_peer: Option<u32>) -> u32 {
        self.normal_loss_ppm.max(of_peer.unwrap_or(0).min(NORMAL_LOSS_PPM_MAX))
    }

    /// Sets whether members that are no neighbours are probed now and then, as they are by default.
    #[must_use]
    pub const fn with_roving_probes(mut self, on: bool) -> Self {
        self.has_roving_probes = on;
        self
    }

    pub(crate) const fn has_roving_probes(&self) -> bool {
        self.has_roving_probes
    }

    /// Returns the model.
    #[must_use]
    #[doc(hidden)]
    pub const fn model(&self) -> ModelKind {
        self.model
    }

    /// Returns the φ at which the silence of a member with this interval counts.
    #[must_use]
    #[doc(hidden)]
    pub fn threshold(&self, interval: Interval) -> Threshold {
        match self.alarms {
            Alarms::Default => self.default_threshold(),
            Alarms::Threshold(threshold) => threshold,
            Alarms::PerDay(rate) => {
                threshold_of(rate, interval.get()).unwrap_or_else(|| self.default_threshold())
            }
        }
    }

    /// Returns the silence that counts however low φ is, for a member that promises `interval`.
    #[must_use]
    #[doc(hidden)]
    pub fn silence_max(&self, interval: Interval) -> Duration {
        self.patience(interval).max(timing::PHI_WAIT.of(interval.get()))
    }

    /// Returns the patience with a member that promises `interval`: the shortest silence that
    /// counts, however high φ is.
    ///
    /// ```text
    /// P = tolerated pause + 1.25 intervals
    /// ```
    #[must_use]
    #[doc(hidden)]
    pub fn patience(&self, interval: Interval) -> Duration {
        let interval = interval.get();
        // A fixed length is the same for all members, a number of intervals follows each of them.
        let tolerated = match self.tolerated {
            Tolerated::Intervals(intervals) => interval.saturating_mul(intervals),
            Tolerated::Length(pause) => pause,
        };
        tolerated.saturating_add(interval * PATIENCE_QUARTERS / 4)
    }

    /// Returns how long an observer remembers the lapses of a member that promises `interval`.
    #[must_use]
    #[doc(hidden)]
    pub fn lapse_memory(interval: Duration) -> Duration {
        timing::LAPSE_MEMORY.of(interval)
    }

    /// Returns the most that stalls and lapses can stretch the patience to.
    pub(crate) fn longest_patience(&self, interval: Interval) -> Duration {
        self.patience(interval).saturating_add(timing::TIMEOUT_EXTENSION_MAX.of(interval.get()))
    }

    #[expect(clippy::expect_used, reason = "both are above 0 and below 10⁶")]
    fn default_threshold(&self) -> Threshold {
        let value = match self.model {
            ModelKind::Calibrated => THRESHOLD_CALIBRATED,
            ModelKind::Normal => THRESHOLD_NORMAL,
        };
        Threshold::new(value).expect("2 and 8 are thresholds")
    }

    /// Returns a detector for a member that promises `interval`.
    #[expect(clippy::expect_used, reason = "each part was checked when it was set, or is in range")]
    pub(crate) fn detector(&self, interval: Interval) -> Detector<Arrivals> {
        let model = match self.model {
            ModelKind::Calibrated => self.calibrated(interval).map(Arrivals::Calibrated),
            ModelKind::Normal => self.normal(interval).map(Arrivals::Normal),
        };
        // The watch tells the detector when it starts.
        Detector::new(model.expect("checked when it was set"), Timestamp::ORIGIN)
    }

    fn calibrated(&self, interval: Interval) -> Result<Calibrated, ConfigError> {
        // The model must be exact for as long as φ can decide.
        let wait = interval.get() * PHI_WAIT_QUARTERS / 4;
        let longest = self.patience(interval).saturating_add(wait);
        Calibrated::new(interval.get())?.with_longest_silence(longest)
    }

    fn normal(&self, interval: Interval) -> Result<Normal<Box<[u32]>>, ConfigError> {
        let NormalParameters { window, min_std_dev, acceptable_pause } = self.normal;
        let interval = interval.get();
        let config = NormalConfig::for_interval(interval)?
            .with_acceptable_pause(
                acceptable_pause.unwrap_or(interval * ACCEPTABLE_PAUSE_INTERVALS),
            )?
            .with_min_std_dev(min_std_dev.unwrap_or(interval / MIN_STD_DEV_DIVISOR))?;
        Normal::new(vec![0; window].into_boxed_slice(), config)
    }
}

/// Converts false alarms per day to a threshold. Returns `None` if that φ is out of range.
///
/// ```text
/// φ = log₁₀(heartbeats per day / false alarms per day)
/// ```
fn threshold_of(rate: f64, interval: Duration) -> Option<Threshold> {
    let heartbeats = DAY.as_secs_f64() / interval.as_secs_f64();
    Threshold::new(heartbeats.log10() - rate.log10()).ok()
}
