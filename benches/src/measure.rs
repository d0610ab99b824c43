//! Replays a recording through a detector, for all thresholds at once, and counts false alarms and
//! detection times.
//!
//! [`sweep`](crate::sweep) chooses the thresholds.

use anyhow::{Result, ensure};
#[cfg(test)]
use phi_core::Timestamp;
use phi_core::model::Nanos;

use crate::detector::Running;
use crate::detectors::Entry;
use crate::longest::Longest;
use crate::recording::{Arrival, Trace};
use crate::schedule::delays_ns;

/// The detector learns from this many heartbeats at the start of a recording, but they are not
/// scored.
const WARM_UP_BEATS: u64 = 50;

/// The least number of arrivals in the sample of [`sampled`].
const SAMPLE: usize = 10_000;

/// A recording that is ready to be replayed.
#[derive(Clone)]
pub(crate) struct Course {
    pub(crate) trace: Trace,
    /// How late each arrival is, compared with the sender's schedule (ns).
    pub(crate) delays_ns: Vec<f64>,
    /// The number of scored heartbeats that were sent, even if they were lost.
    pub(crate) beats: u64,
    /// The number of scored silences between two arrivals. Those are the silences after a scored
    /// heartbeat.
    pub(crate) gaps: u64,
}

/// One arrival and the silence after it.
#[derive(Clone, Copy)]
pub(crate) struct Step {
    pub(crate) arrival: Arrival,
    pub(crate) delay_ns: f64,
    /// The silence after it. `None` for the last arrival.
    pub(crate) gap: Option<Nanos>,
    /// The scored heartbeats for which this is the last arrival if the sender crashes just after
    /// sending them. They start with this arrival's number, or with the first scored one, and end
    /// before the next arrival's number.
    pub(crate) crashes: (u64, u64),
}

impl Step {
    /// Returns whether the silence after it is scored.
    pub(crate) const fn is_scored(&self) -> bool {
        self.gap.is_some() && self.arrival.sequence >= WARM_UP_BEATS
    }
}

impl Course {
    /// # Errors
    ///
    /// When the recording is too short to be scored.
    pub(crate) fn new(trace: Trace) -> Result<Self> {
        let ends = trace.arrivals.first().zip(trace.arrivals.last());
        ensure!(
            ends.is_some_and(|(first, last)| first.at < last.at),
            "{}: all heartbeats arrived at the same time",
            trace.name
        );
        let beats = scored_beats(&trace);
        let mut course = Self { delays_ns: delays_ns(&trace), trace, beats, gaps: 0 };
        course.gaps = course.steps().filter(Step::is_scored).count() as u64;
        ensure!(
            course.gaps > 0,
            "{}: too short: the first {WARM_UP_BEATS} heartbeats are not scored. Record more",
            course.trace.name
        );
        Ok(course)
    }

    /// Returns all arrivals in order, even those that are not scored.
    pub(crate) fn steps(&self) -> impl Iterator<Item = Step> + '_ {
        let arrivals = &self.trace.arrivals;
        let nexts = arrivals.iter().skip(1).map(Some).chain([None]);
        arrivals.iter().zip(nexts).zip(&self.delays_ns).map(|((arrival, next), &delay_ns)| Step {
            arrival: *arrival,
            delay_ns,
            gap: next.map(|next| next.at.saturating_since(arrival.at)),
            crashes: (
                arrival.sequence.max(WARM_UP_BEATS),
                next.map_or(arrival.sequence + 1, |next| next.sequence),
            ),
        })
    }

    /// Returns the time from a crash just after heartbeat `sequence` was sent until the suspicion,
    /// which begins `timeout` after the arrival of `step` (ns).
    pub(crate) fn detection_ns(&self, step: &Step, sequence: u64, timeout: Nanos) -> f64 {
        let since = (sequence - step.arrival.sequence) as f64 * self.trace.period.get() as f64;
        (timeout.get() as f64 + step.delay_ns - since).max(0.0)
    }
}

#[cfg(test)]
impl Course {
    /// Returns the first `beats` heartbeats of a synthetic world.
    pub(crate) fn of_world(name: &str, beats: u64) -> Self {
        let world = crate::worlds::World::parse(name).expect("known");
        Self::new(world.trace_of(beats)).expect("long enough")
    }

    /// Returns a heartbeat every 10 ns, numbered from 0 to 149, without those in `lost`.
    pub(crate) fn every_10_ns(lost: &[u64]) -> Self {
        let arrivals = (0..150)
            .filter(|sequence| !lost.contains(sequence))
            .map(|sequence| Arrival { sequence, at: Timestamp::from_nanos(sequence * 10) })
            .collect();
        let (name, kind) = ("t".into(), String::new());
        Self::new(Trace { name, kind, period: Nanos::new(10), arrivals }).expect("long enough")
    }
}

/// Returns the number of scored heartbeats of a recording.
fn scored_beats(trace: &Trace) -> u64 {
    trace.arrivals.last().map_or(0, |last| (last.sequence + 1).saturating_sub(WARM_UP_BEATS))
}

/// The results of a detector at one threshold.
#[derive(Clone, Debug)]
pub(crate) struct Measured {
    /// The number of silences that were longer than the timeout although the sender was alive.
    pub(crate) false_alarms: u64,
    /// `T_D`, the time from a crash to the suspicion (ns). There is one crash after each heartbeat.
    pub(crate) detection_mean_ns: f64,
    pub(crate) detection_p99_ns: f64,
}

/// Replays a recording through a detector. If the detector allows it, one replay serves all
/// `thresholds`.
///
/// # Formula
///
/// ```text
/// false alarm:  t_{k+1} − t_k > L_k
/// T_D(s) = max(0, L_k + delay_k − (s − s_k)·η), for a crash just after heartbeat s was sent
/// where L_k is the timeout after arrival k, k the last arrival with s_k ≤ s,
/// η the nominal period
/// ```
///
/// Source: the metrics for accuracy and speed in \[Chen02\]. Here `T_D` is counted for each
/// heartbeat.
pub(crate) fn measure(entry: &Entry, course: &Course, thresholds: &[f64]) -> Result<Vec<Measured>> {
    replays(entry, course, thresholds, true)
}

/// Measures like [`measure`], but faster: the 99th percentile is left out, and is NaN.
pub(crate) fn means(entry: &Entry, course: &Course, thresholds: &[f64]) -> Result<Vec<Measured>> {
    replays(entry, course, thresholds, false)
}

/// Measures like [`means`] at ascending `thresholds`, but takes the detection times of a long
/// recording from a stratified sample. False alarms are exact.
pub(crate) fn sampled(entry: &Entry, course: &Course, thresholds: &[f64]) -> Result<Vec<Measured>> {
    let stride = course.trace.arrivals.len() / SAMPLE;
    if stride < 2 || entry.learns_from_verdicts {
        return means(entry, course, thresholds);
    }
    let mut tallies: Vec<_> = thresholds.iter().map(|it| Tally::new(*it, course, false)).collect();
    let mut detector = (entry.start)(&course.trace)?;
    for (place, step) in course.steps().enumerate() {
        detector.on_heartbeat(step.arrival, false);
        let exceeded = count_exceeded(&mut *detector, &step, thresholds);
        for tally in tallies.iter_mut().take(exceeded) {
            tally.false_alarms += u64::from(step.is_scored());
        }
        // A fixed place in each stretch could be in step with a rhythm of the recording.
        if place % stride == fastrand::Rng::with_seed((place / stride) as u64).usize(..stride) {
            for tally in &mut tallies {
                tally.on_crashes(course, &step, detector.timeout_at(tally.threshold));
            }
        }
    }
    let scaled = |it: Tally| Tally { detection_sum_ns: it.detection_sum_ns * stride as f64, ..it };
    Ok(tallies.into_iter().map(scaled).map(Tally::close).collect())
}

/// Counts only the false alarms at ascending `thresholds`.
pub(crate) fn false_alarms(entry: &Entry, course: &Course, thresholds: &[f64]) -> Result<Vec<u64>> {
    let mut counts = vec![0; thresholds.len()];
    let at_once = at_once(entry, thresholds);
    for (thresholds, counts) in thresholds.chunks(at_once).zip(counts.chunks_mut(at_once)) {
        let mut detector = (entry.start)(&course.trace)?;
        let mut exceeded = 0;
        for step in course.steps() {
            detector.on_heartbeat(step.arrival, exceeded > 0 && entry.learns_from_verdicts);
            exceeded = count_exceeded(&mut *detector, &step, thresholds);
            counts.iter_mut().take(exceeded).for_each(|it| *it += u64::from(step.is_scored()));
        }
    }
    Ok(counts)
}

/// Returns at how many ascending `thresholds` the silence after `step` is suspected.
///
/// Timeouts never fall as thresholds rise, and most silences exceed only the lowest few.
fn count_exceeded(detector: &mut dyn Running, step: &Step, thresholds: &[f64]) -> usize {
    let mut is_exceeded = |threshold: &f64| step.gap > Some(detector.timeout_at(*threshold));
    let (mut low, mut high) = (0, 0);
    while thresholds.get(high).is_some_and(&mut is_exceeded) {
        (low, high) = (high + 1, (high + 5).min(thresholds.len()));
    }
    low + thresholds.get(low..high).unwrap_or_default().partition_point(is_exceeded)
}

/// Returns how many thresholds one replay can serve.
fn at_once(entry: &Entry, thresholds: &[f64]) -> usize {
    if entry.learns_from_verdicts { 1 } else { thresholds.len().max(1) }
}

fn replays(
    entry: &Entry,
    course: &Course,
    thresholds: &[f64],
    with_p99: bool,
) -> Result<Vec<Measured>> {
    let mut measured = Vec::with_capacity(thresholds.len());
    for thresholds in thresholds.chunks(at_once(entry, thresholds)) {
        let tallies = thresholds.iter().map(|it| Tally::new(*it, course, with_p99));
        measured.extend(replay(entry, course, tallies.collect())?);
    }
    Ok(measured)
}

fn replay(entry: &Entry, course: &Course, mut tallies: Vec<Tally>) -> Result<Vec<Measured>> {
    let mut detector = (entry.start)(&course.trace)?;
    let mut suspects = false;
    for step in course.steps() {
        detector.on_heartbeat(step.arrival, suspects && entry.learns_from_verdicts);
        for tally in &mut tallies {
            let timeout = detector.timeout_at(tally.threshold);
            suspects = step.gap.is_some_and(|gap| gap > timeout);
            tally.false_alarms += u64::from(suspects && step.is_scored());
            tally.on_crashes(course, &step, timeout);
        }
    }
    Ok(tallies.into_iter().map(Tally::close).collect())
}

/// The sums for one threshold.
struct Tally {
    threshold: f64,
    false_alarms: u64,
    crashes: u64,
    detection_sum_ns: f64,
    detection_longest: Option<Longest>,
}

impl Tally {
    fn new(threshold: f64, course: &Course, with_p99: bool) -> Self {
        Self {
            threshold,
            false_alarms: 0,
            crashes: course.beats,
            detection_sum_ns: 0.0,
            detection_longest: with_p99.then(|| Longest::percent(course.beats)),
        }
    }

    /// Records a crash after each heartbeat from this arrival until the next one.
    fn on_crashes(&mut self, course: &Course, step: &Step, timeout: Nanos) {
        for sequence in step.crashes.0..step.crashes.1 {
            let detection_ns = course.detection_ns(step, sequence, timeout);
            if detection_ns == 0.0 {
                break; // later crashes are detected at once as well
            }
            self.detection_sum_ns += detection_ns;
            if let Some(longest) = &mut self.detection_longest {
                longest.record(detection_ns);
            }
        }
    }

    fn close(self) -> Measured {
        Measured {
            false_alarms: self.false_alarms,
            detection_mean_ns: self.detection_sum_ns / self.crashes.max(1) as f64,
            detection_p99_ns: self.detection_longest.map_or(f64::NAN, |longest| longest.least()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::detectors::all;

    fn by_name(name: &str) -> Entry {
        all().into_iter().find(|entry| entry.name == name).expect("on the list")
    }

    fn measured(course: &Course, threshold: f64) -> Measured {
        let measured = measure(&by_name("constant"), course, &[0.1, threshold, 100.0]);
        measured.expect("legal")[1].clone()
    }

    /// Goal: false alarms and detection times are the same as counted by hand. After a lost
    /// heartbeat, a crash is detected one period sooner, because the silence has already begun.
    #[test]
    fn false_alarms_and_detection_times_match_a_manual_count() {
        let course = Course::every_10_ns(&[20, 70, 80, 81]);
        let point = measured(&course, 2.5);
        assert_eq!((course.beats, course.gaps), (100, 96));
        assert_eq!(point.false_alarms, 1, "only 79 to 82 is longer; 20 is warm-up");
        let seen = (97.0 * 25.0 + 2.0 * 15.0 + 5.0) / 100.0;
        assert!((point.detection_mean_ns - seen).abs() < 1e-9, "{point:?}");
        assert_eq!(point.detection_p99_ns, 25.0);
    }

    /// Goal: false alarms and detection time agree with the closed form for independent delays.
    /// Here they are exponential, with a mean of 0.2 periods.
    ///
    /// # Formula
    ///
    /// ```text
    /// false alarms per heartbeat: q·Π_{j=0}^{k} P(D > δ − j·η),  T_D = δ + η
    /// where k = ⌈δ/η⌉, q = P(D < δ + η), D is the delay, δ the mean of D plus the margin
    /// ```
    ///
    /// Source: theorem 5 in \[Chen02\], for NFD-S without losses. Chen's detector with a window of
    /// 1,000 knows the mean arrival almost exactly.
    #[test]
    fn chens_closed_form_is_confirmed() {
        let course = Course::of_world("exponential", 200_000);
        let (margin, mean) = (0.6, 0.2);
        let point = &measure(&by_name("chen-1000"), &course, &[margin]).expect("legal")[0];
        let late = |time: f64| (-time.max(0.0) / mean).exp();
        let delta = margin + mean;
        let rate = (1.0 - late(delta + 1.0)) * late(delta) * late(delta - 1.0);
        let found = point.false_alarms as f64 / course.beats as f64;
        assert!((found / rate - 1.0).abs() < 0.05, "{found} {rate}"); // 3,663 ± 61
        let periods = point.detection_mean_ns / course.trace.period.get() as f64;
        // The measured time leaves out the travel time of the fastest heartbeats.
        assert!((periods / (delta + 1.0) - 1.0).abs() < 0.02, "{periods}");
    }
    /// Goal: a recording in which no time passes is rejected, because rates per second would be
    /// undefined.
    #[test]
    fn a_trace_without_time_is_rejected() {
        let arrivals = (0..150).map(|sequence| Arrival { sequence, at: Timestamp::from_nanos(7) });
        let (name, kind) = ("t".into(), String::new());
        let trace = Trace { name, kind, period: Nanos::new(10), arrivals: arrivals.collect() };
        let error = Course::new(trace).map(|_| ()).expect_err("must be refused");
        assert!(
            error.to_string().contains("t: all heartbeats arrived at the same time"),
            "{error}"
        );
    }

    /// Goal: a silence that is exactly as long as the timeout is no false alarm.
    #[test]
    fn a_silence_as_long_as_the_timeout_is_no_false_alarm() {
        let course = Course::every_10_ns(&[]);
        assert_eq!(measured(&course, 1.0).false_alarms, 0);
        assert_eq!(measured(&course, 0.9).false_alarms, 99);
    }

    #[test]
    fn a_sample_gives_exact_false_alarms_and_detection_times_within_a_percent() {
        let (course, entry) = (Course::of_world("lossburst", 60_000), by_name("tcp"));
        let full = means(&entry, &course, &entry.thresholds).expect("legal");
        let sample = sampled(&entry, &course, &entry.thresholds).expect("legal");
        for (full, sample) in full.iter().zip(&sample) {
            let error = sample.detection_mean_ns / full.detection_mean_ns - 1.0;
            assert_eq!(sample.false_alarms, full.false_alarms);
            assert!(error != 0.0 && error.abs() < 0.01, "{error}");
        }
    }

    #[test]
    fn the_fast_count_of_false_alarms_is_exact_for_all_detectors() {
        let course = Course::of_world("lossburst", 1_500);
        for entry in all() {
            let full = measure(&entry, &course, &entry.thresholds).expect("legal");
            let fast = false_alarms(&entry, &course, &entry.thresholds).expect("legal");
            assert!(full.iter().map(|it| it.false_alarms).eq(fast), "{}", entry.name);
        }
    }
}
