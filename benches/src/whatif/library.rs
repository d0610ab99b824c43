//! Finds the φ that limits the false alarms of a lone detector on a recorded network.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use phi_core::model::Nanos;
use phi_core::{Calibrated, Config, ConfigError, Detector, Timestamp};
use serde::Serialize;

use super::presets::{Trial, outage_limit, plain_timeout};
use super::words::span;
use super::{duration, seconds};
use crate::course::Course;
use crate::detectors::{Entry, all, presets};
use crate::measure::measure;
use crate::output::six_digits;
use crate::recording::Trace;
use crate::replay::replay;

/// The wanted time is at most this many times as long as the shortest recording.
const BEYOND_MAX: f64 = 100.0;

/// The rule is tested on recordings with at least this many heartbeats.
const TESTED_MIN: usize = 4_000;

/// The threshold for a network, and what follows from it.
#[derive(Serialize)]
pub(super) struct Advice {
    /// The wanted time per false alarm (s).
    pub(super) alarms_per_s: f64,
    /// The same, but at most the time that `Config::with_one_false_alarm_in` accepts (s).
    pub(super) promised_per_s: f64,
    /// The threshold for `calibrated`, the default model of phi-core.
    pub(super) phi: f64,
    /// The silence that reaches the threshold at the end of the recordings (s).
    pub(super) timeout_s: f64,
    /// The mean of that silence, from the first heartbeat on (s).
    pub(super) timeout_mean_s: f64,
    /// The longest silence that the code sets because of outages (s).
    pub(super) limit_s: Option<f64>,
    /// What `timeout_s` would be without that limit, as `report` measures the model (s).
    pub(super) timeout_without_limit_s: f64,
    /// The time from a crash to its suspicion while the detector learns the recordings (s): mean,
    /// and 99th percentile of the slowest recording.
    detection_mean_s: f64,
    detection_p99_s: f64,
    /// How many false alarms this threshold would have raised in the recordings.
    pub(super) false_alarms_recorded: u64,
    pub(super) outages_missed: u64,
    /// The code that creates this detector.
    pub(super) rust: String,
}

impl Advice {
    pub(super) fn find(courses: &[Course], alarms_per: Option<Duration>) -> Result<Self> {
        let periods = || courses.iter().map(|course| course.trace.period);
        let period = periods().max().unwrap_or_default();
        let limit = longest_promise(periods().min().unwrap_or_default())?;
        let alarms_per = alarms_per.unwrap_or_else(|| {
            let seconds = ((BEYOND_MAX * shortest_s(courses)) as u64).min(30 * 86_400);
            // Recordings with very different periods still need a time that suits the slowest.
            rounded(Duration::from_secs(seconds).min(limit.max(Duration::from(period) * 20)))
        });
        let phi = threshold(courses, alarms_per)?;
        let bare = Trial::on("", &calibrated(None)?, phi, courses)?;
        let longest = outage_limit(courses);
        let advised = calibrated(longest)?;
        let trial = Trial::on("", &advised, phi, courses)?;
        let (mut mean_s, mut p99_s) = (0.0, 0.0_f64);
        for course in courses {
            for measured in measure(&advised, course, &[phi])? {
                mean_s += measured.detection_mean_ns / 1e9 / courses.len() as f64;
                p99_s = p99_s.max(measured.detection_p99_ns / 1e9);
            }
        }
        Ok(Self {
            alarms_per_s: alarms_per.as_secs_f64(),
            promised_per_s: if alarms_per > limit { rounded(limit) } else { alarms_per }
                .as_secs_f64(),
            phi,
            timeout_s: trial.timeout_end_s,
            timeout_mean_s: trial.timeout_mean_s,
            limit_s: longest.map(seconds),
            timeout_without_limit_s: bare.timeout_end_s,
            detection_mean_s: six_digits(mean_s),
            detection_p99_s: six_digits(p99_s),
            false_alarms_recorded: trial.false_alarms,
            outages_missed: trial.outages_missed,
            rust: rust(period, phi, longest),
        })
    }
}

/// Returns the detector of the advised code.
fn calibrated(longest: Option<Nanos>) -> Result<Entry> {
    let entry = all().into_iter().find(|entry| entry.name == "calibrated");
    let entry = entry.context("`calibrated` is not on the list of detectors")?;
    Ok(entry.within([Nanos::ZERO, longest.unwrap_or(Nanos::MAX)]))
}

fn rust(period: Nanos, phi: f64, longest: Option<Nanos>) -> String {
    format!(
        "use phi_core::{{Calibrated, Detector, Threshold, Timestamp}};\n\
         use std::time::Duration;\n\
         let model = Calibrated::new({})?\
         .with_longest_silence({})?;\n\
         let mut detector = Detector::new(model, Timestamp::ORIGIN);\n\
         let threshold = Threshold::new({phi:?})?; // for detector.deadline(threshold)\n",
        duration(period),
        longest.map_or_else(|| "Duration::MAX".to_owned(), duration)
    )
}

/// Returns the φ for at most one false alarm in `wanted` about a member like the recorded ones.
///
/// # Formula
///
/// ```text
/// φ = max(log₁₀ N, φ(s)), rounded up to the next hundredth
/// where N is the number of heartbeats in the wanted time, s the longest silence but the outages,
/// φ(s) its level for a detector that knows the whole recording
/// ```
///
/// # Errors
///
/// When the wanted time is too long for these recordings, or too short for a threshold.
fn threshold(courses: &[Course], wanted: Duration) -> Result<f64> {
    let length_s = shortest_s(courses);
    let wanted_s = wanted.as_secs_f64();
    ensure!(
        wanted_s <= BEYOND_MAX * length_s,
        "--alarms-per: {} is more than {BEYOND_MAX} times as long as the recording ({}), so any \
         threshold would be a guess. Record for {} or longer, or allow one alarm per {}",
        span(wanted_s),
        span(length_s),
        span((wanted_s / BEYOND_MAX).ceil()),
        span((BEYOND_MAX * length_s).floor())
    );
    let mut phi = 0.0_f64;
    for course in courses {
        let beats = wanted_s / (course.trace.period.get() as f64 / 1e9);
        ensure!(
            beats >= 10.0,
            "--alarms-per: only {beats:.0} heartbeats arrive in {}",
            span(wanted_s)
        );
        let detector = learnt(course)?;
        let longest = detector.last().saturating_add(course.longest_silence());
        phi = phi.max(beats.log10()).max(detector.phi(longest).value());
    }
    Ok(((phi * 100.0).floor() + 1.0) / 100.0)
}

/// Returns a detector that has received all heartbeats.
fn learnt(course: &Course) -> Result<Detector> {
    let model = Calibrated::new(course.trace.period.into())?.with_longest_silence(Duration::MAX)?;
    let mut detector = Detector::new(model, Timestamp::ORIGIN);
    for arrival in &course.trace.arrivals {
        detector.heartbeat_seq(arrival.sequence, arrival.at);
    }
    Ok(detector)
}

/// Returns the length of the shortest recording. Each member is judged by its own heartbeats, so
/// more recordings do not help.
fn shortest_s(courses: &[Course]) -> f64 {
    courses.iter().map(Course::length_s).reduce(f64::min).unwrap_or_default()
}

/// Returns the longest time for which phi-core promises one false alarm about a peer.
fn longest_promise(period: Nanos) -> Result<Duration> {
    let period = Duration::from(period);
    match Config::for_interval(period)?.with_one_false_alarm_in(Duration::MAX, 1) {
        // One less, so that rounding cannot exceed the limit.
        Err(ConfigError::FalseAlarms { most, .. }) => Ok(period * (most - 1)),
        other => Ok(other.map(|_| Duration::MAX)?),
    }
}

/// Rounds a time down to whole days, hours, minutes or seconds.
fn rounded(time: Duration) -> Duration {
    let unit = [86_400, 3_600, 60, 1].into_iter().find(|unit| time.as_secs() >= *unit);
    unit.map_or(time, |unit| Duration::from_secs(time.as_secs() / unit * unit))
}

/// Tests the advice on a recording: takes it from the first quarter, with the goal of one false
/// alarm in the rest. Returns how many the `Detector` and the plain timeout raise there, or `None`
/// if the recording is too short.
pub(crate) fn false_alarms_after_a_quarter(course: &Course) -> Option<[u64; 2]> {
    let all = &course.trace.arrivals;
    let arrivals = all.get(..all.len() / 4).filter(|_| all.len() >= TESTED_MIN)?.to_vec();
    let last = arrivals.last()?.sequence;
    let (name, kind, period) = (String::new(), String::new(), course.trace.period);
    // `whatif` refuses a quarter that is mostly outages. There is then no advice to test.
    let quarter = [Course::new(Trace { name, kind, period, arrivals }, course.outage).ok()?];
    let wanted = Duration::try_from_secs_f64(course.length_s() - shortest_s(&quarter)).ok()?;
    let phi = threshold(&quarter, wanted).ok()?;
    let alarms = |entry: Entry| {
        let alarms = replay(&entry, phi, course).ok()?.false_alarms;
        Some(alarms.into_iter().filter(|after| *after >= last).count() as u64)
    };
    let [_, _, fixed] = presets();
    let plain = alarms(fixed.within([plain_timeout(&quarter); 2]))?;
    Some([alarms(calibrated(outage_limit(&quarter)).ok()?)?, plain])
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use phi_core::Threshold;

    use super::*;
    use crate::networks::Set;

    /// Goal: a threshold for one false alarm keeps that promise in the rest of the recording: on
    /// average over all recordings, and never with four or more.
    #[test]
    fn a_threshold_keeps_its_promise_in_the_rest_of_a_recording() {
        let traces = Path::new(env!("CARGO_MANIFEST_DIR")).join("traces");
        let files = [traces.clone(), traces.join("fresh")].into_iter().flat_map(|folder| {
            let files = fs::read_dir(folder).expect("readable").map(|file| file.expect("named"));
            files.map(|file| file.path()).filter(|path| path.extension().is_some_and(|e| e == "gz"))
        });
        let set =
            Set::of(files.map(|file| Trace::open(&file).expect("legal")).collect()).expect("legal");
        let alarms = set.courses.iter().filter_map(false_alarms_after_a_quarter);
        let alarms: Vec<u64> = alarms.map(|[count, _]| count).collect();
        assert!(alarms.len() > 10 && alarms.iter().all(|count| *count < 4), "{alarms:?}");
        assert!(alarms.iter().sum::<u64>() <= alarms.len() as u64, "{alarms:?}");
    }

    /// Goal: the threshold tolerates the longest silence that was seen. A guess is refused, and the
    /// error says how long to record.
    #[test]
    fn no_threshold_is_a_guess() {
        let course = Course::of_world("pause", 5_000); // 500 s
        let longest = course.longest_silence();
        let phi =
            threshold(std::slice::from_ref(&course), Duration::from_secs(5)).expect("long enough");
        let detector = learnt(&course).expect("legal");
        let deadline = detector.deadline(Threshold::new(phi).expect("legal"));
        assert!(phi > 50_f64.log10(), "50 heartbeats alone would need less than {phi}");
        assert!(deadline.saturating_since(detector.last()) > longest.into(), "{phi}");
        let month = Duration::from_hours(30 * 24);
        let error =
            threshold(std::slice::from_ref(&course), month).expect_err("far too long").to_string();
        assert!(error.contains("Record for 7h 12m or longer"), "{error}");
        assert!(threshold(std::slice::from_ref(&course), Duration::from_millis(1)).is_err());
    }
}
