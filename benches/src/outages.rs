//! Tells apart three kinds of silence: random losses, short blackouts, and outages.
//!
//! An outage is a failure that a detector should report. So it is no false alarm, and no advice may
//! tolerate it.

use std::time::Duration;

use crate::output::six_digits;
use crate::recording::Trace;

/// The default of `--outage`, unless the period is long.
pub(crate) const OUTAGE: Duration = Duration::from_secs(10);

/// The default of `--outage` is at least this many periods. No preset reports a shorter silence.
const OUTAGE_PERIODS_MIN: u32 = 3;

/// The rate of random losses is estimated for this many arrivals at a time.
const BLOCK: usize = 100;

/// Losses in a row are a blackout if chance explains them in less than this share of recordings.
const CHANCE_MIN: f64 = 0.05;

/// What the silence after an arrival is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Silence {
    Ordinary,
    /// It is long, and random losses do not explain it.
    Outage,
    /// A queue releases what it has held. That is still a part of the outage.
    Backlog,
}

/// What explains the time between two arrivals.
#[derive(Clone, Copy)]
pub(crate) struct Gap {
    /// The rate of random losses around this time.
    pub(crate) loss: f64,
    /// One period, and one for each heartbeat that was lost at random.
    pub(crate) explained: Duration,
}

/// Returns the length beyond which a blackout is an outage: the `stated` one, or the default.
pub(crate) fn limit(stated: Option<Duration>, trace: &Trace) -> Duration {
    stated.unwrap_or_else(|| OUTAGE.max(Duration::from(trace.period) * OUTAGE_PERIODS_MIN))
}

/// Returns the limits of several recordings in words, such as `10 s` or `10 to 900 s`.
pub(crate) fn limits_in_words(limits_s: impl IntoIterator<Item = f64>) -> String {
    let limits_s: Vec<f64> = limits_s.into_iter().map(six_digits).collect();
    let [low, high] =
        [f64::min, f64::max].map(|pick| limits_s.iter().copied().reduce(pick).unwrap_or_default());
    if low == high { format!("{low} s") } else { format!("{low} to {high} s") }
}

/// Returns the gap after each arrival but the last. Losses in the known `silences` count only if
/// those are ordinary.
///
/// # Formula
///
/// ```text
/// k losses in a row are random if R·p^(k−1) ≥ 0.05
/// where p is the share of nearby arrivals that a loss follows, R their number in the recording
/// ```
pub(crate) fn gaps(trace: &Trace, silences: &[Silence]) -> Vec<Gap> {
    let pairs = trace.arrivals.iter().zip(trace.arrivals.iter().skip(1));
    let mut lost: Vec<u32> = pairs.map(|(a, b)| (b.sequence - a.sequence - 1) as u32).collect();
    for (lost, _) in lost.iter_mut().zip(silences).filter(|(_, it)| **it != Silence::Ordinary) {
        *lost = 0;
    }
    let runs = |lost: &[u32]| lost.iter().filter(|lost| **lost > 0).count() as f64;
    let (all_runs, period) = (runs(&lost), Duration::from(trace.period));
    let blocks = lost.chunks(BLOCK).flat_map(|block| {
        // A few arrivals at the end are no basis for a high rate.
        let share = runs(block) / block.len().max(BLOCK / 2) as f64;
        // If every second heartbeat is lost, the share is 1, but the rate is a half.
        let sum: f64 = block.iter().copied().map(f64::from).sum();
        let loss = share.min(sum / (sum + block.len() as f64));
        block.iter().map(move |&lost| {
            let is_random = lost > 0 && all_runs * loss.powf(f64::from(lost - 1)) >= CHANCE_MIN;
            Gap { loss, explained: period.saturating_mul(if is_random { lost + 1 } else { 1 }) }
        })
    });
    blocks.collect()
}

/// Classifies the silence after each arrival but the last. An outage is longer than `shortest`.
pub(crate) fn silences(trace: &Trace, shortest: Duration) -> Vec<Silence> {
    let pairs = trace.arrivals.iter().zip(trace.arrivals.iter().skip(1));
    let lengths = pairs.map(|(a, b)| Duration::from(b.at.saturating_since(a.at)));
    let (period, mut backlog) = (Duration::from(trace.period), Duration::ZERO);
    let classify = |(length, gap): (Duration, Gap)| {
        if length.saturating_sub(gap.explained) > shortest {
            backlog = length;
            Silence::Outage
        } else if length < period / 2 && !backlog.is_zero() {
            backlog = backlog.saturating_sub(period);
            Silence::Backlog
        } else {
            backlog = Duration::ZERO;
            Silence::Ordinary
        }
    };
    lengths.zip(gaps(trace, &[])).map(classify).collect()
}

/// Parses the value of a flag like `--outage`.
pub(crate) fn parse_time(text: &str) -> Result<Duration, String> {
    let time = humantime::parse_duration(text).map_err(|error| error.to_string())?;
    if time.is_zero() { Err("the time must be longer than 0".to_owned()) } else { Ok(time) }
}
