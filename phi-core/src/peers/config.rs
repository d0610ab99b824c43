//! The settings of [`Peers`](super::Peers). Settings that exist are valid.

use core::time::Duration;

use crate::error::ConfigError;
use crate::model::calibrated::Calibrated;
use crate::model::responsive::{LONGEST_INTERVALS, SHORTEST_INTERVALS};
use crate::phi::Threshold;
use crate::time::{INTERVAL_MAX, Nanos};

/// How many heartbeats the model counts at most. It cannot promise rarer false alarms.
const HEARTBEATS_MAX: u32 = 65_534;

/// The default for the highest number of peers. They take about 44 MB.
const PEERS_MAX: usize = 100_000;

/// The settings of [`Peers`](super::Peers): when a silent peer is down, and when it is up again.
///
/// ```text
///  last heartbeat    shortest silence      longest silence
///  ♥─────────────────┼─────────────────────┼──────────────▶ silence
///    up, however      φ ≥ threshold: down    down, however
///    high φ is        φ < threshold: up      low φ is
/// ```
///
/// ```
/// use std::time::Duration;
/// use phi_core::{Config, Peers, Threshold};
///
/// let config = Config::for_interval(Duration::from_secs(1))?
///     .with_threshold(Threshold::new(3.0)?)
///     .with_silence(Duration::from_secs(2), Duration::from_secs(10))?
///     .with_trust_after(3);
/// let peers: Peers<&str> = Peers::with_config(config);
/// # Ok::<(), phi_core::ConfigError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub struct Config {
    pub(super) interval: Nanos,
    pub(super) shortest: Nanos,
    pub(super) longest: Nanos,
    pub(super) threshold: Threshold,
    pub(super) trust_after: u32,
    pub(super) peers_max: usize,
    pub(super) is_responsive: bool,
    pub(super) learns_outages: bool,
    pub(super) detects_pauses: bool,
}

impl Config {
    /// Creates the settings of [`Peers::responsive`](super::Peers::responsive): those of
    /// [`for_interval`](Self::for_interval), with the model [`Responsive`](crate::Responsive).
    ///
    /// A silent peer is down after 3 to 4.4 intervals, unless it was late repeatedly. A higher
    /// threshold does not raise that limit, but a longer [shortest silence](Self::with_silence)
    /// does.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::PromisedInterval`] unless `interval` is 1 ns to 13 days.
    pub fn responsive(interval: Duration) -> Result<Self, ConfigError> {
        Ok(Self { is_responsive: true, ..Self::for_interval(interval)? })
    }

    /// Creates settings for peers that send a heartbeat every `interval` (1 ns to 13 days).
    ///
    /// | setting | default |
    /// |---|---|
    /// | [threshold](Self::with_threshold) | φ = 4 ([measured false alarms](crate#presets)) |
    /// | [silence](Self::with_silence) | 3 to 30 intervals |
    /// | [trust after](Self::with_trust_after) | 1 heartbeat |
    /// | [highest number of peers](Self::with_max_peers) | 100,000 |
    /// | [outage learning](Self::with_outage_learning) | off |
    /// | [pause detection](Self::with_pause_detection) | on |
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::PromisedInterval`] if `interval` is out of range.
    pub fn for_interval(interval: Duration) -> Result<Self, ConfigError> {
        Calibrated::new(interval)?;
        Ok(Self {
            interval: interval.into(),
            shortest: interval.saturating_mul(SHORTEST_INTERVALS).into(),
            longest: interval.saturating_mul(LONGEST_INTERVALS).into(),
            threshold: Threshold::PRESET,
            trust_after: 1,
            peers_max: PEERS_MAX,
            is_responsive: false,
            learns_outages: false,
            detects_pauses: true,
        })
    }

    /// Creates settings for the valid interval that is closest to `interval`.
    #[expect(clippy::expect_used, reason = "the interval is moved into its range")]
    pub(super) fn for_nearest(interval: Duration) -> Self {
        let interval = interval.clamp(Duration::from_nanos(1), INTERVAL_MAX.into());
        Self::for_interval(interval).expect("a valid interval")
    }

    /// Sets the φ from which on a silent peer is down, between the shortest and the longest
    /// silence. Useful values are 2 to 5.
    ///
    /// **A higher threshold soon stops making a difference**, because the timeout has a limit. For
    /// a punctual peer:
    ///
    /// | settings | limit | reached at φ, after a minute | after a day |
    /// |---|---|---|---|
    /// | [`responsive`](Self::responsive) | 4.4 intervals | 3.1 | 5.6 |
    /// | [`for_interval`](Self::for_interval) | 30 intervals | 4.5 | 7.0 |
    ///
    /// So a threshold of 8 or 12 is a fixed timeout here. To wait longer, raise the [shortest
    /// silence](Self::with_silence). To keep Akka's threshold, use
    /// [`AkkaDetector`](crate::AkkaDetector).
    #[must_use]
    pub const fn with_threshold(self, threshold: Threshold) -> Self {
        Self { threshold, ..self }
    }

    /// Sets the threshold so that `peers` peers together cause at most one false alarm in `time`.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use phi_core::Config;
    /// let config = Config::for_interval(Duration::from_secs(1))?;
    /// let (hour, week) = (Duration::from_hours(1), Duration::from_hours(7 * 24));
    /// let once_an_hour = config.with_one_false_alarm_in(hour, 10)?;
    /// assert!((once_an_hour.threshold().value() - 4.556).abs() < 1e-3);
    /// // Once a week among 50 peers is one in 30 million heartbeats.
    /// assert!(config.with_one_false_alarm_in(week, 50).is_err());
    /// # Ok::<(), phi_core::ConfigError>(())
    /// ```
    ///
    /// This is a promise for networks that stay as they are. The shortest silence makes alarms
    /// rarer on good networks, and the longest silence more frequent on very bad ones. The limit of
    /// [`responsive`](Self::responsive) would break the promise, so this turns it off. For the same
    /// reason, it turns [outage learning](Self::with_outage_learning) on.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::FalseAlarms`] if that would be less than one false alarm in 65,534
    /// heartbeats. [`Calibrated`] remembers no more, so it cannot measure rarer
    /// events. If you need fewer false alarms, set a longer [shortest silence](Self::with_silence).
    pub fn with_one_false_alarm_in(self, time: Duration, peers: u32) -> Result<Self, ConfigError> {
        let interval = Duration::from(self.interval).as_secs_f64();
        let heartbeats = time.as_secs_f64() / interval * f64::from(peers);
        let error = ConfigError::FalseAlarms { heartbeats, most: HEARTBEATS_MAX };
        if heartbeats > f64::from(HEARTBEATS_MAX) {
            return Err(error);
        }
        let threshold = Threshold::new(libm::log10(heartbeats)).map_err(|_| error)?;
        Ok(Self { threshold, is_responsive: false, learns_outages: true, ..self })
    }

    /// Sets the silence after which a peer can be down, and the silence after which it is always
    /// down. φ decides in between. If both are equal, this is a fixed timeout.
    ///
    /// A peer's history never raises the timeout above `longest`. So choose it shorter than the
    /// shortest outage that you must hear of.
    ///
    /// Keep `shortest` at 1.5 intervals or more. Below that, a gap between your calls can be too
    /// short for a [pause](crate::guide#when-your-program-is-slow), and yet take a punctual peer
    /// down.
    ///
    /// # Errors
    ///
    /// Returns [`ConfigError::LongestSilence`] if `longest` is shorter than `shortest` or than the
    /// interval between heartbeats.
    pub fn with_silence(self, shortest: Duration, longest: Duration) -> Result<Self, ConfigError> {
        if longest < shortest.max(self.interval.into()) {
            return Err(ConfigError::LongestSilence { value: longest });
        }
        Ok(Self { shortest: shortest.into(), longest: longest.into(), ..self })
    }

    /// Sets how many heartbeats in a row a peer that was down must send until it is up again.
    ///
    /// With a higher number, a peer with a bad connection changes its state less often. A silence
    /// that is long enough for "down" starts the count again. Messages that are less than half an
    /// interval apart count as one heartbeat per interval, so one burst is not enough.
    #[must_use]
    pub const fn with_trust_after(self, heartbeats: u32) -> Self {
        Self { trust_after: heartbeats, ..self }
    }

    /// Sets the highest number of peers. When it is reached, a new peer replaces the one that has
    /// been down the longest, or a dead one that was never reported. It never replaces an expected
    /// one. If there is no such peer, its heartbeats are counted in
    /// [`Peers::ignored`](super::Peers::ignored).
    ///
    /// Without polls, the others are judged at the new peer's time of arrival. So a time in the
    /// future can replace a live peer.
    #[must_use]
    pub const fn with_max_peers(self, peers: usize) -> Self {
        Self { peers_max: peers, ..self }
    }

    /// Sets whether [outages](crate::guide#outages-and-crash-loops) are learnt like any other
    /// silence. By default, they are not.
    ///
    /// Turn this on if a peer that comes back should never have been down, as behind a radio link
    /// with long blackouts. False alarms get rarer, but a crash loop soon goes unreported.
    #[must_use]
    pub const fn with_outage_learning(self, is_on: bool) -> Self {
        Self { learns_outages: is_on, ..self }
    }

    /// Sets whether a long gap between calls counts as a [pause of your
    /// program](crate::guide#when-your-program-is-slow), once it polls. By default, it does.
    ///
    /// Turn this off [in tests](crate::guide#testing) that advance their clock in large steps. All
    /// time then counts as silence, so a real stall of your program would take every peer down.
    #[must_use]
    pub const fn with_pause_detection(self, is_on: bool) -> Self {
        Self { detects_pauses: is_on, ..self }
    }

    /// Returns the φ from which on a silent peer is down.
    #[must_use]
    pub const fn threshold(&self) -> Threshold {
        self.threshold
    }

    /// Returns the shortest silence for a peer with an interval of its own.
    pub(super) fn shortest_at(&self, interval: Nanos) -> Nanos {
        self.shortest.scaled(self.interval, interval)
    }

    /// Returns the longest silence for a peer with an interval of its own.
    pub(super) fn longest_at(&self, interval: Nanos) -> Nanos {
        self.longest.scaled(self.interval, interval)
    }

    /// Returns how long a question about a peer with this `interval` takes a gap without calls for
    /// a pause. A caller that polls only after heartbeats never ends it once all peers are dead.
    pub(super) fn open_pause_max(&self, interval: Nanos) -> Nanos {
        // The caller must poll at the interval of the settings, so a slower peer gets no more.
        let interval = interval.min(self.interval);
        Nanos::new(interval.get().saturating_mul(LONGEST_INTERVALS.into()))
    }

    /// Returns a model for one peer.
    pub(super) fn model(&self) -> Calibrated {
        Calibrated::of_valid(self.interval, self.longest)
    }
}
