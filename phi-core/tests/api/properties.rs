//! Goal: all models follow the same laws, for random sequences of calls.
//!
//! These laws apply to a detector as a whole. Other test files check what is special to one model.
#![expect(
    clippy::expect_used,
    clippy::cast_precision_loss,
    clippy::indexing_slicing,
    reason = "parameters of the tests are legal; the simple computation may round"
)]

use core::time::Duration;

use phi_core::model::{Model, Nanos, RobustScore};
use phi_core::ported::{Exponential, ExponentialConfig, Normal, NormalConfig, Storage, Window};
use phi_core::{Calibrated, Detector, Heartbeat, Responsive, Threshold, Timestamp};
use proptest::prelude::*;

const SECOND: u64 = 1_000_000_000;

fn normal(interval: u64) -> Normal<[u64; 16]> {
    let config = NormalConfig::for_interval(Duration::from_nanos(interval)).expect("legal");
    Normal::new([0_u64; 16], config).expect("legal")
}

/// Returns the nearest interval that 32-bit microseconds can hold.
fn coarse(interval: u64) -> Duration {
    Duration::from_nanos(interval.clamp(1_000, 1_000 * u64::from(u32::MAX)))
}

/// A normal model with an acceptable pause, and a minimum deviation of a twentieth of the interval.
fn patient(interval: u64) -> Normal<[u64; 16]> {
    let config = NormalConfig::for_interval(Duration::from_nanos(interval))
        .and_then(|config| config.with_acceptable_pause(Duration::from_nanos(interval) * 3 / 2))
        .and_then(|config| config.with_min_std_dev(Duration::from_nanos(interval.div_ceil(20))));
    Normal::new([0_u64; 16], config.unwrap_or(NormalConfig::akka())).expect("legal")
}

/// A normal model that does not learn from outages.
fn trusting(interval: u64) -> Normal<[u32; 16]> {
    let threshold = Threshold::new(8.0).expect("legal");
    let config = NormalConfig::for_interval(coarse(interval)).expect("legal");
    Normal::new([0_u32; 16], config.with_trusted_below(threshold)).expect("legal")
}

fn exponential(interval: u64) -> Exponential<[u64; 16]> {
    let config = ExponentialConfig::for_interval(Duration::from_nanos(interval)).expect("legal");
    Exponential::new([0_u64; 16], config).expect("legal")
}

fn robust(interval: u64) -> RobustScore {
    RobustScore::new(Duration::from_nanos(interval)).expect("legal")
}

fn unlimited_robust(interval: u64) -> RobustScore {
    robust(interval).with_longest_silence(Duration::MAX).expect("legal")
}

fn calibrated(interval: u64) -> Calibrated {
    Calibrated::new(Duration::from_nanos(interval)).expect("legal")
}

fn responsive(interval: u64) -> Responsive {
    Responsive::new(Duration::from_nanos(interval)).expect("legal")
}

fn unlimited(interval: u64) -> Calibrated {
    calibrated(interval).with_longest_silence(Duration::MAX).expect("legal")
}

/// Checks `$law(model, …)` for each model, with heartbeats promised every `$interval` ns.
macro_rules! for_each_model {
    ($interval:expr, $law:ident($($argument:expr),*)) => {{
        let interval = $interval;
        $law("normal", normal(interval), $($argument),*)?;
        $law("normal, patient", patient(interval), $($argument),*)?;
        $law("normal, trusting", trusting(interval), $($argument),*)?;
        $law("exponential", exponential(interval), $($argument),*)?;
        $law("robust", robust(interval), $($argument),*)?;
        $law("calibrated", calibrated(interval), $($argument),*)?;
        $law("responsive", responsive(interval), $($argument),*)?;
        $law("robust, unlimited", unlimited_robust(interval), $($argument),*)?;
        $law("calibrated, unlimited", unlimited(interval), $($argument),*)?;
    }};
}

/// One call of a method that changes a detector.
#[derive(Clone, Debug)]
enum Call {
    Heartbeat(u64),
    HeartbeatSeq(u64, u64),
    Resume(u64),
    Restart(u64),
    Pause(u64, u64),
    Rescale(u64, u64),
}

impl Call {
    fn on(&self, subject: &mut Detector<impl Model>) -> Option<Heartbeat> {
        let at = Timestamp::from_nanos;
        match *self {
            Self::Heartbeat(now) => return Some(subject.heartbeat(at(now))),
            Self::HeartbeatSeq(seq, now) => return Some(subject.heartbeat_seq(seq, at(now))),
            Self::Resume(now) => subject.resume(at(now)),
            Self::Restart(now) => subject.restart(at(now)),
            Self::Pause(pause, now) => subject.pause(Duration::from_nanos(pause), at(now)),
            Self::Rescale(from, to) => {
                subject.rescale(Duration::from_nanos(from), Duration::from_nanos(to));
            }
        }
        None
    }
}

/// Numbers of every size, including both ends of the range.
fn number() -> impl Strategy<Value = u64> {
    prop_oneof![
        8 => (any::<u64>(), 0_u32..64).prop_map(|(number, shift)| number >> shift),
        1 => Just(0),
        1 => Just(u64::MAX),
    ]
}

fn call() -> impl Strategy<Value = Call> {
    prop_oneof![
        8 => number().prop_map(Call::Heartbeat),
        8 => (number(), number()).prop_map(|(seq, now)| Call::HeartbeatSeq(seq, now)),
        1 => number().prop_map(Call::Resume),
        1 => number().prop_map(Call::Restart),
        1 => (number(), number()).prop_map(|(pause, now)| Call::Pause(pause, now)),
        1 => (number(), number()).prop_map(|(from, to)| Call::Rescale(from, to)),
    ]
}

fn level() -> impl Strategy<Value = f64> {
    prop_oneof![1e-6..1.0, 1.0..8.0, 8.0..40.0, 40.0..1e6]
}

prop_compose! {
    /// A promised interval, and intervals close to it with a few that are far from it.
    fn rhythm()(base in prop_oneof![1_u64..2_000, SECOND / 1_000..5 * SECOND])(
        intervals in prop::collection::vec(
            prop_oneof![6 => base / 2..=base * 2, 1 => 0..=base * 50], 0..60),
        base in Just(base),
    ) -> (u64, Vec<u64>) {
        (base, intervals)
    }
}

/// Returns a detector with a heartbeat at 1 s and one after each interval, and the time of the last
/// one. One or two heartbeats are lost before every fifth one.
fn heard<M: Model>(model: M, intervals: &[u64]) -> (Detector<M>, Timestamp) {
    let mut subject = Detector::new(model, Timestamp::ORIGIN);
    let mut now = Timestamp::from_nanos(SECOND);
    let _ = subject.heartbeat_seq(0, now);
    for (count, &interval) in (1_u64..).zip(intervals) {
        now = now.saturating_add(Nanos::new(interval));
        let _ = subject.heartbeat_seq(count + count / 5 + count / 10, now);
    }
    (subject, now)
}

/// Checks the laws at one moment: φ is finite and never decreases around `now`, and the deadline is
/// the first time that reaches the threshold.
fn laws_hold<M: Model>(
    name: &str,
    subject: &Detector<M>,
    now: Timestamp,
    threshold: Threshold,
) -> Result<(), TestCaseError> {
    let one = Nanos::new(1);
    let neighbours = [now.saturating_sub(one), now, now.saturating_add(one), Timestamp::MAX];
    let levels = neighbours.map(|at| subject.phi(at).value());
    prop_assert!(levels.is_sorted(), "{}: φ falls: {:?}", name, levels);
    prop_assert!(levels.iter().all(|level| level.is_finite()), "{}: {:?}", name, levels);
    let deadline = subject.deadline(threshold);
    let reached = |at| subject.phi(at).reaches(threshold);
    prop_assert!(deadline == Timestamp::MAX || reached(deadline), "{}: early", name);
    let before = deadline.saturating_sub(one);
    prop_assert!(deadline == subject.last() || !reached(before), "{}: late", name);
    Ok(())
}

fn laws_hold_after_each_call<M: Model>(
    name: &str,
    model: M,
    calls: &[(Call, u64)],
    threshold: Threshold,
) -> Result<(), TestCaseError> {
    let mut subject = Detector::new(model, Timestamp::ORIGIN);
    let knowledge = |subject: &Detector<M>| (subject.mean(), subject.std_dev(), subject.samples());
    for (call, now) in calls {
        let (before, known) = (subject.last(), knowledge(&subject));
        let outcome = call.on(&mut subject);
        prop_assert!(before <= subject.last(), "{}: the last heartbeat went backwards", name);
        if let Some(Heartbeat::Late | Heartbeat::Duplicate | Heartbeat::Backwards) = outcome {
            // With a preset, a number that can be part of a restart begins a new silence.
            let may_restart = name == "responsive" && outcome != Some(Heartbeat::Backwards);
            prop_assert!(may_restart || before == subject.last(), "{}: {:?}", name, outcome);
            prop_assert_eq!(known, knowledge(&subject), "{}: learnt from {:?}", name, outcome);
        }
        laws_hold(name, &subject, Timestamp::from_nanos(*now), threshold)?;
    }
    Ok(())
}

/// Checks φ(d) ≥ t > φ(d − 1 ns) for the deadline d of the detector and for the timeout of the
/// model.
fn the_deadline_leads_back<M: Model>(
    name: &str,
    model: M,
    intervals: &[u64],
    threshold: Threshold,
) -> Result<(), TestCaseError> {
    let (subject, last) = heard(model, intervals);
    let deadline = subject.deadline(threshold);
    let Some(timeout) = subject.model().timeout(threshold) else {
        let ever = subject.model().phi(Nanos::MAX).reaches(threshold);
        prop_assert!(!ever && deadline == Timestamp::MAX, "{}: time enough", name);
        return Ok(());
    };
    prop_assert_eq!(deadline, last.saturating_add(timeout), "{}", name);
    let reached = |elapsed| subject.model().phi(Nanos::new(elapsed)).reaches(threshold);
    prop_assert!(reached(timeout.get()), "{}: early", name);
    let before = timeout.get().checked_sub(1);
    prop_assert!(!before.is_some_and(reached), "{}: late", name);
    // A higher threshold is not reached earlier.
    let higher =
        Threshold::new((threshold.value() * 1.5).min(Threshold::MAX.value())).expect("legal");
    prop_assert!(subject.deadline(higher) >= deadline, "{}: order", name);
    Ok(())
}

fn silence_raises_phi<M: Model>(
    name: &str,
    model: M,
    intervals: &[u64],
    silence: u64,
) -> Result<(), TestCaseError> {
    let (subject, last) = heard(model, intervals);
    let at = |nanos: u64| subject.phi(last.saturating_add(Nanos::new(nanos)));
    let steps = [silence, silence + 1, silence + 2, silence + silence / 7 + 3, silence * 2 + 3];
    let levels = steps.map(at);
    prop_assert!(levels.is_sorted(), "{}: {:?}", name, levels);
    Ok(())
}

/// Returns φ for a stream in which all lengths of time are multiplied by `factor`.
fn scaled<M: Model>(
    model: impl Fn(u64) -> M,
    base: u64,
    intervals: &[u64],
    silence: u64,
    factor: u64,
) -> f64 {
    let intervals: Vec<u64> = intervals.iter().map(|interval| interval * factor).collect();
    let (subject, last) = heard(model(base * factor), &intervals);
    subject.phi(last.saturating_add(Nanos::new(silence * factor))).value()
}

fn has_no_unit<M: Model>(
    name: &str,
    model: impl Fn(u64) -> M,
    (base, intervals): (u64, &[u64]),
    silence: u64,
    (power, factor): (u32, u64),
) -> Result<(), TestCaseError> {
    let phi = |factor| scaled(&model, base, intervals, silence, factor);
    let once = phi(1);
    prop_assert_eq!(once.to_bits(), phi(1 << power).to_bits(), "{}: {}", name, once);
    let other = phi(factor);
    prop_assert!((once - other).abs() <= 1e-9 * once.max(1.0), "{}: {} {}", name, once, other);
    Ok(())
}

/// The mean, the deviation, the number of intervals and the last heartbeat.
type Learnt = (Duration, Duration, usize, Timestamp);

fn learnt(subject: &Detector<impl Model>) -> Learnt {
    (subject.mean(), subject.std_dev(), subject.samples(), subject.last())
}

/// Compares with the same stream without duplicates and late heartbeats. φ and all statistics must
/// be equal.
fn noise_is_not_learnt<M: Model + Clone>(
    name: &str,
    model: M,
    stream: &[(u64, u64)],
) -> Result<(), TestCaseError> {
    let (mut noisy, mut clean) =
        (Detector::new(model.clone(), Timestamp::ORIGIN), Detector::new(model, Timestamp::ORIGIN));
    let mut highest = None;
    for &(seq, now) in stream {
        let at = Timestamp::from_nanos(now);
        let outcome = noisy.heartbeat_seq(seq, at);
        if highest < Some(seq) {
            highest = Some(seq);
            prop_assert_eq!(clean.heartbeat_seq(seq, at), outcome, "{}", name);
        } else {
            let is_old = matches!(outcome, Heartbeat::Late | Heartbeat::Duplicate);
            prop_assert!(is_old, "{}: {:?}", name, outcome);
        }
        prop_assert_eq!(learnt(&noisy), learnt(&clean), "{}", name);
        let later = at.saturating_add(Duration::from_secs(2));
        prop_assert_eq!(noisy.phi(later), clean.phi(later), "{}", name);
    }
    prop_assert!(noisy.lost() <= clean.lost(), "{}: a late heartbeat counts as lost", name);
    Ok(())
}

/// Checks that a pause moves the deadline by its length, within the silence, and that the interval
/// is learnt without the pause.
fn a_pause_is_credited_exactly<M: Model + Clone>(
    name: &str,
    model: M,
    intervals: &[u64],
    (silence, pause): (u64, u64),
    threshold: Threshold,
) -> Result<(), TestCaseError> {
    let (mut paused, last) = heard(model, intervals);
    let steady = paused.clone();
    let now = last.saturating_add(Nanos::new(silence));
    paused.pause(Duration::from_nanos(pause), now);
    let credit = Nanos::new(pause.min(silence));
    let moved = steady.deadline(threshold).saturating_add(credit);
    prop_assert_eq!(paused.deadline(threshold), moved, "{}", name);
    let here = paused.phi(now);
    prop_assert_eq!(here, steady.phi(now.saturating_sub(credit)), "{}", name);
    prop_assert_eq!(paused.heartbeat(now), Heartbeat::Recorded { lost: 0 }, "{}", name);
    Ok(())
}

/// Returns the last `capacity` elements of `intervals`.
fn last_of(intervals: &[u64], capacity: usize) -> &[u64] {
    &intervals[intervals.len().saturating_sub(capacity)..]
}

/// Checks that a window contains exactly these intervals.
fn holds<S: Storage>(window: &Window<S>, held: &[u64]) -> Result<(), TestCaseError> {
    prop_assert_eq!((window.len(), window.is_empty()), (held.len(), held.is_empty()));
    prop_assert_eq!(window.sum().get(), held.iter().sum::<u64>());
    prop_assert!(window.intervals().map(Nanos::get).eq(held.iter().copied()));
    let (Some(mean), Some(std_dev)) = (window.mean(), window.std_dev()) else {
        prop_assert!(held.is_empty(), "no mean of {:?}", held);
        return Ok(());
    };
    let (naive_mean, naive_std_dev) = two_passes(held);
    let close = |found: Nanos, naive: f64| {
        (found.get() as f64 - naive).abs() <= 0.501 + 1e-12 * naive_mean // rounded to 1 ns
    };
    prop_assert!(close(mean, naive_mean), "mean {:?} {}", mean, naive_mean);
    prop_assert!(close(std_dev, naive_std_dev), "deviation {:?} {}", std_dev, naive_std_dev);
    Ok(())
}

/// Returns the mean and the standard deviation, computed in two passes.
fn two_passes(held: &[u64]) -> (f64, f64) {
    let n = held.len() as f64;
    let mean = held.iter().map(|x| *x as f64).sum::<f64>() / n;
    let squares = held.iter().map(|x| (*x as f64 - mean).powi(2)).sum::<f64>();
    (mean, (squares / n).sqrt())
}

/// A stream of (number, arrival) in order of arrival, with duplicates, late heartbeats, losses and
/// a pause.
fn stream() -> impl Strategy<Value = Vec<(u64, u64)>> {
    let arrival = (0_u64..200, 0_u64..5, 0..3 * SECOND);
    prop::collection::vec(arrival, 1..120).prop_map(|arrivals| {
        let (mut now, mut next) = (SECOND, 1_000);
        let numbered = arrivals.into_iter().map(|(back, ahead, wait)| {
            now += wait;
            // Mostly the next numbers. Sometimes an old one, but not one that looks like a restart.
            let seq = if back < 120 { next + ahead } else { next - (back - 120) % 32 };
            next = next.max(seq) + u64::from(back < 120);
            (seq, now)
        });
        numbered.collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    /// Goal: no sequence of calls breaks a law, for any times and numbers.
    #[test]
    fn no_call_sequence_breaks_a_law(
        interval in 1_u64..=1 << 50,
        calls in prop::collection::vec((call(), number()), 0..40),
        threshold in level(),
    ) {
        let threshold = Threshold::new(threshold).expect("legal");
        for_each_model!(interval, laws_hold_after_each_call(&calls, threshold));
    }

    /// Goal: φ never decreases during a silence, not even within one nanosecond.
    #[test]
    fn phi_rises_with_the_silence(
        (base, intervals) in rhythm(),
        silence in 0_u64..1 << 61,
        shift in 0_u32..61,
    ) {
        for_each_model!(base, silence_raises_phi(&intervals, silence >> shift));
    }

    /// Goal: deadlines are exact to the nanosecond in all models.
    #[test]
    fn deadlines_are_exact_to_the_nanosecond((base, intervals) in rhythm(), level in level()) {
        let threshold = Threshold::new(level).expect("legal");
        for_each_model!(base, the_deadline_leads_back(&intervals, threshold));
    }

    /// Goal: φ does not depend on the unit of time. If all lengths are multiplied by a power of
    /// two, φ has the same bits. For any other factor, φ is the same except for rounding.
    #[test]
    fn phi_does_not_depend_on_the_unit(
        (base, intervals) in rhythm(),
        periods in 0.0..120.0,
        power in 1_u32..9,
        factor in 3_u64..1_000,
    ) {
        // A quarter and a tenth of the first interval must be whole numbers.
        let (base, unit) = (base.next_multiple_of(40), (power, factor));
        let silence = Duration::from_nanos(base).mul_f64(periods);
        let silence = Nanos::from(silence).get();
        // No model uses less than a nanosecond.
        let intervals: Vec<u64> = intervals.into_iter().map(|interval| interval.max(1)).collect();
        let stream = (base, intervals.as_slice());
        has_no_unit("normal", normal, stream, silence, unit)?;
        has_no_unit("normal, patient", patient, stream, silence, unit)?;
        has_no_unit("exponential", exponential, stream, silence, unit)?;
        has_no_unit("robust", robust, stream, silence, unit)?;
        has_no_unit("calibrated", calibrated, stream, silence, unit)?;
        has_no_unit("robust, unlimited", unlimited_robust, stream, silence, unit)?;
        has_no_unit("calibrated, unlimited", unlimited, stream, silence, unit)?;
    }

    /// Goal: a window equals a computation in two passes over the intervals that it should contain.
    #[test]
    fn a_window_equals_a_simple_computation(
        base in 1_u64..1 << 40,
        shares in prop::collection::vec(0_u64..2_000, 1..200),
        capacity in 1_usize..40,
        pace in 1_u64..100,
    ) {
        let intervals: Vec<_> = shares.iter().map(|share| base + base * share / 1_000).collect();
        let mut places = vec![7_u64; capacity];
        let mut window = Window::new(&mut places[..]).expect("legal");
        holds(&window, &[])?;
        for (count, interval) in (1..).zip(&intervals) {
            window.record(Nanos::new(*interval));
            holds(&window, last_of(&intervals[..count], capacity))?;
        }
        window.rescale(Nanos::new(7), Nanos::new(pace));
        let scaled: Vec<_> = intervals.iter().map(|interval| interval * pace / 7).collect();
        holds(&window, last_of(&scaled, capacity))?;
        window.clear();
        holds(&window, &[])?;
    }

    /// Goal: storage on the heap works like any other storage.
    #[test]
    fn a_boxed_window_equals_a_simple_computation(
        intervals in prop::collection::vec(1_u64..1 << 40, 1..60),
        capacity in 1_usize..20,
    ) {
        let places: Box<[u64]> = vec![7_u64; capacity].into();
        let mut window = Window::new(places).expect("legal");
        for interval in &intervals {
            window.record(Nanos::new(*interval));
        }
        holds(&window, last_of(&intervals, capacity))?;
    }

    /// Goal: duplicates and late heartbeats change no statistic and no level.
    #[test]
    fn duplicates_and_reordering_are_not_learnt(stream in stream(), interval in 1..4 * SECOND) {
        for_each_model!(interval, noise_is_not_learnt(&stream));
    }

    /// Goal: a pause of the observer does not count as silence, to the nanosecond.
    #[test]
    fn a_pause_moves_the_deadline_by_its_length(
        (base, intervals) in rhythm(),
        silence in 0..1000 * SECOND,
        pause in 0..1000 * SECOND,
        level in level(),
    ) {
        let threshold = Threshold::new(level).expect("legal");
        for_each_model!(
            base,
            a_pause_is_credited_exactly(&intervals, (silence, pause), threshold)
        );
    }
}
