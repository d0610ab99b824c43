//! Goal: the knowledge of a detector survives a restart to the last bit, and no input creates a bad
//! detector.
#![cfg(feature = "serde")]
#![expect(clippy::expect_used, clippy::cast_precision_loss, reason = "a test; counts are small")]

use core::time::Duration;

use phi_core::model::{Learnt, Model, Nanos, RobustScore};
use phi_core::ported::{Exponential, ExponentialConfig, Normal, NormalConfig};
use phi_core::{Calibrated, Detector, Responsive, Threshold, Timestamp};
use proptest::prelude::*;

const SECOND: Duration = Duration::from_secs(1);

fn normal() -> Normal<[u64; 50]> {
    let config = NormalConfig::for_interval(SECOND).expect("legal");
    Normal::new([0_u64; 50], config).expect("legal")
}

fn exponential() -> Exponential<[u32; 50]> {
    let config = ExponentialConfig::for_interval(SECOND).expect("legal");
    Exponential::new([0_u32; 50], config).expect("legal")
}

fn robust() -> RobustScore {
    RobustScore::new(SECOND).expect("legal")
}

fn calibrated() -> Calibrated {
    Calibrated::new(SECOND).expect("legal")
}

/// Returns a detector with 500 irregular heartbeats and some losses.
fn experienced<M: Model>(model: M) -> Detector<M> {
    let mut detector = Detector::new(model, Timestamp::ORIGIN);
    let mut now = Timestamp::ORIGIN;
    for beat in 0..500_u64 {
        now = now.saturating_add(Duration::from_micros(900_000 + beat * beat * 7_919 % 400_000));
        let _ = detector.heartbeat_seq(beat + beat / 20, now);
    }
    detector
}

fn json<M: Learnt>(detector: &Detector<M>) -> String {
    serde_json::to_string(&detector.snapshot()).expect("serialisable")
}

fn read<M: Learnt>(model: M, text: &str) -> Result<Detector<M>, serde_json::Error> {
    let mut deserializer = serde_json::Deserializer::from_str(text);
    let detector = Detector::restore(model, Timestamp::ORIGIN, &mut deserializer)?;
    deserializer.end().map(|()| detector)
}

/// Checks that both detectors judge each silence alike, after a resume at the same time.
fn assert_alike<M: Model>(restored: &mut Detector<M>, mut original: Detector<M>) {
    assert_eq!(restored.last(), Timestamp::ORIGIN);
    let now = original.last().saturating_add(SECOND);
    original.resume(now);
    restored.resume(now);
    assert_eq!(restored.samples(), original.samples());
    for millis in (0..20_000).step_by(97) {
        let then = now.saturating_add(Duration::from_millis(millis));
        assert_eq!(restored.phi(then).value(), original.phi(then).value(), "after {millis} ms");
    }
    let threshold = Threshold::new(3.0).expect("legal");
    assert_eq!(restored.deadline(threshold), original.deadline(threshold));
}

fn round_trip<M: Learnt + Clone>(fresh: &M) {
    let original = experienced(fresh.clone());
    let mut restored = read(fresh.clone(), &json(&original)).expect("its own snapshot");
    assert_alike(&mut restored, original.clone());

    let config = bincode::config::standard();
    let bytes = bincode::serde::encode_to_vec(original.snapshot(), config).expect("serialisable");
    let mut decoder = bincode::serde::BorrowedSerdeDecoder::from_slice(&bytes, config, ());
    let now = Timestamp::ORIGIN;
    let restored = Detector::restore(fresh.clone(), now, decoder.as_deserializer());
    let mut restored = restored.expect("its own snapshot");
    assert_alike(&mut restored, original);
}

/// Goal: each model is restored exactly, from a format that describes itself (JSON) and one that
/// does not (bincode).
#[test]
fn knowledge_survives_a_restart() {
    round_trip(&normal());
    round_trip(&exponential());
    round_trip(&robust());
    round_trip(&calibrated());
}

/// Goal: a smaller window with another unit keeps the newest intervals.
#[test]
fn a_window_of_another_size_takes_the_newest() {
    let original = experienced(normal());
    let config = NormalConfig::for_interval(SECOND).expect("legal");
    let small = Normal::new([0_u32; 10], config).expect("legal");
    let restored = read(small, &json(&original)).expect("both models use intervals");
    let newest: Vec<u64> = original.model().window().intervals().map(Nanos::get).skip(40).collect();
    let kept: Vec<u64> = restored.model().window().intervals().map(Nanos::get).collect();
    assert_eq!(kept, newest, "all intervals are whole microseconds");
    assert!(read(exponential(), &json(&original)).is_ok());
}

/// Goal: a model does not learn outages from the snapshot of another model. If no interval is left,
/// that is an error.
#[test]
fn outages_are_not_restored() {
    let config = ExponentialConfig::for_interval(SECOND)
        .and_then(|config| config.with_longest_interval(2 * SECOND))
        .expect("legal");
    let model = || Exponential::new([0_u64; 50], config).expect("legal");
    let text = r#"["intervals", [1000000000, 2000000001, 1500000000, 2000000000]]"#;
    let restored = read(model(), text).expect("three are left");
    assert_eq!((restored.samples(), restored.mean()), (3, Duration::from_millis(1_500)));
    assert!(read(model(), r#"["intervals", [2000000001]]"#).is_err());
}

/// Checks that a restored and rescaled detector equals one that was rescaled without a restart.
fn survives_a_new_interval<M: Learnt + Clone>(fresh: &M) {
    let (original, pace) = (experienced(fresh.clone()), 2 * SECOND);
    let mut restored = read(fresh.clone(), &json(&original)).expect("its own snapshot");
    restored.rescale(SECOND, pace);
    let mut expected = original;
    expected.rescale(SECOND, pace);
    assert_alike(&mut restored, expected);
}

/// Goal: a restored detector can be rescaled to a new interval. No parameter is scaled twice.
#[test]
fn knowledge_survives_a_new_interval() {
    survives_a_new_interval(&normal());
    survives_a_new_interval(&exponential());
    survives_a_new_interval(&robust());
    survives_a_new_interval(&calibrated());
    let original = experienced(normal());
    let mut restored = read(normal(), &json(&original)).expect("its own");
    restored.rescale(SECOND, 2 * SECOND);
    let config = NormalConfig::for_interval(2 * SECOND).expect("legal");
    assert_eq!(restored.model().config(), &config);
}

/// Goal: impossible numbers are rejected, with a text that describes valid ones.
#[test]
fn impossible_numbers_are_rejected() {
    let fresh = || calibrated();
    let good = json(&experienced(fresh()));
    let numbers: Vec<u64> = serde_json::from_str(&good["[\"calibrated\",".len()..good.len() - 1])
        .expect("a list of numbers");
    let changed = |place: usize, value: u64| {
        let mut numbers = numbers.clone();
        numbers[place] = value;
        serde_json::to_string(&("calibrated", numbers)).unwrap()
    };
    assert!(read(fresh(), &changed(90, 0)).is_ok(), "the control");
    for bits in [f64::NAN, f64::INFINITY, -1.0, 1e300].map(f64::to_bits) {
        assert!(read(fresh(), &changed(0, bits)).is_err());
        assert!(read(fresh(), &changed(1, bits)).is_err());
    }
    for (place, value) in [(1, 0), (2, 65_535), (2, 0), (3, 60_000), (90, 400), (50, u64::MAX)] {
        let error = read(fresh(), &changed(place, value)).expect_err("impossible").to_string();
        assert!(error.contains("88 counts of scores in descending order"), "{place}: {error}");
    }
    for text in [
        serde_json::to_string(&("calibrated", &numbers[..90])).unwrap(),
        serde_json::to_string(&("calibrated", [&numbers[..], &[0]].concat())).unwrap(),
        good.replace("calibrated", "intervals"),
        "[]".into(),
        "[\"calibrated\"]".into(),
        "{}".into(),
        "[\"calibrated\",[1.5]]".into(),
        good.replace(']', ""),
    ] {
        assert!(read(fresh(), &text).is_err(), "{text}");
    }
}

/// Goal: input that is not a snapshot is rejected, with a text that describes a snapshot.
#[test]
fn errors_say_what_was_expected() {
    for (text, expected) in [
        ("{}", "expected a snapshot of the form [\"calibrated\", [numbers]]"),
        ("[]", "expected a snapshot of the form [\"calibrated\", [numbers]]"),
        ("[5,[]]", "expected \"calibrated\""),
        ("[\"calibrated\",5]", "expected the numbers of a snapshot of kind \"calibrated\""),
        ("[\"calibrated\"]", "expected a snapshot of the form [kind, [numbers]]"),
        ("[\"intervals\",[1]]", "kind \"intervals\" does not fit a model of kind \"calibrated\""),
    ] {
        let error = read(calibrated(), text).expect_err("no snapshot").to_string();
        assert!(error.contains(expected), "{text}: {error}");
    }
}

/// Goal: snapshots with no interval, too long intervals or too many intervals are rejected.
#[test]
fn impossible_windows_are_rejected() {
    let fresh = || normal();
    let text = |intervals: &[u64]| serde_json::to_string(&("intervals", intervals)).unwrap();
    assert!(read(fresh(), &text(&[])).is_err());
    assert!(read(exponential(), &text(&[])).is_err());
    assert!(read(fresh(), &text(&[1 << 50])).is_ok());
    assert!(read(fresh(), &text(&[(1 << 50) + 1])).is_err());
    assert!(read(fresh(), &text(&vec![1; 8_192])).is_ok());
    assert!(read(fresh(), &text(&vec![1; 8_193])).is_err());
    let with_prior = ExponentialConfig::for_interval(SECOND).expect("legal").with_prior_weight(5);
    let with_prior = Exponential::new([0_u64; 5], with_prior).expect("legal");
    assert!(read(with_prior, &text(&[])).is_ok(), "with a prior, no interval is needed");
}

/// The number of regular heartbeats that correct anything a snapshot can contain: 32 for each
/// interval of the highest location, and some for the scale.
const BEATS: u64 = 132_000;

/// Checks that φ never falls during a silence, and that after [`BEATS`] regular heartbeats a
/// silence of three intervals is suspected.
fn judges_well<M: Model>(mut subject: Detector<M>) -> Result<(), TestCaseError> {
    let beat = |number: u64| Timestamp::from_nanos(number * 1_000_000_000);
    let _ = subject.heartbeat(beat(0));
    let levels = (0..200).map(|step| subject.phi(Timestamp::from_nanos(1 << (step / 4))).value());
    let levels: Vec<_> = levels.collect();
    prop_assert!(levels.is_sorted() && levels.iter().all(|level| level.is_finite()), "{levels:?}");
    for number in 1..=BEATS {
        let _ = subject.heartbeat(beat(number));
    }
    let threshold = Threshold::new(1.0).expect("legal");
    let deadline = subject.deadline(threshold);
    prop_assert!(deadline <= beat(BEATS + 3), "blind until {deadline}");
    Ok(())
}

/// Returns true if `model` accepts a snapshot. Checks that it then judges well.
fn accepts<M: Learnt>(model: M, numbers: &[u64]) -> Result<bool, TestCaseError> {
    let text = serde_json::to_string(&(M::KIND, numbers)).expect("numbers");
    match read(model, &text) {
        Ok(detector) => judges_well(detector).map(|()| true),
        Err(_) => Ok(false),
    }
}

/// Returns a model without a longest silence, which would hide its errors.
fn unlimited() -> Calibrated {
    calibrated().with_longest_silence(Duration::MAX).expect("legal")
}

fn unlimited_robust() -> RobustScore {
    robust().with_longest_silence(Duration::MAX).expect("legal")
}

fn score() -> impl Strategy<Value = [u64; 2]> {
    let location = prop_oneof![0.0..3.0_f64, 0.0..4_096.0_f64, Just(4_096.0)];
    let square = prop_oneof![0.2..10.2_f64, Just(0.2), Just(10.2)];
    (location, square).prop_map(|(m, square)| [m.to_bits(), square.sqrt().to_bits()])
}

prop_compose! {
    /// Valid numbers for a snapshot of the calibrated model.
    fn histogram()(
        score in score(),
        scores in prop_oneof![0..65_535_u64, Just(65_534)],
        mut shares in prop::collection::vec(prop_oneof![0.0..1.0_f64, Just(1.0)], 88),
    ) -> Vec<u64> {
        shares.sort_unstable_by(|a, b| b.total_cmp(a));
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "counts")]
        let beyond = shares.iter().map(|share| (share * scores as f64) as u64);
        score.into_iter().chain([scores]).chain(beyond).collect()
    }
}

/// A replacement for a number: any number, a usual one, or a float of any size.
fn other() -> impl Strategy<Value = u64> {
    prop_oneof![
        any::<u64>(),
        0..70_000_u64,
        any::<f64>().prop_map(f64::to_bits),
        (-20.0..60.0_f64).prop_map(|exponent| exponent.exp2().to_bits()),
    ]
}

/// Goal: the patience that a peer has earned survives a restart, and cannot be forged.
#[test]
fn earned_patience_is_restored() {
    let fresh = Responsive::new(SECOND).expect("legal");
    round_trip(&fresh);
    let mut original = experienced(fresh);
    for _ in 0..2 {
        original.heartbeat(original.last().saturating_add(SECOND * 5));
    }
    let text = json(&original);
    assert_alike(&mut read(fresh, &text).expect("valid"), original);
    let (head, last) = text.rsplit_once(',').expect("numbers");
    let nan = format!(",{}]]", f64::NAN.to_bits());
    for end in ["]]", ",0]]", &nan, &format!(",{},{last}", 1.0_f64.to_bits())] {
        assert!(read(fresh, &format!("{head}{end}")).is_err(), "{end}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    /// Goal: valid numbers are accepted. After a change of one number, the result is an error or a
    /// good detector.
    #[test]
    fn changed_numbers_give_an_error_or_a_good_detector(
        mut histogram in histogram(),
        score in score(),
        samples in any::<u64>(),
        place in prop_oneof![0..3_usize, 0..91_usize],
        other in other(),
    ) {
        let mut score = vec![score[0], score[1], samples];
        prop_assert!(accepts(unlimited(), &histogram)?);
        prop_assert!(accepts(unlimited_robust(), &score)?);
        histogram[place] = other;
        score[place % 3] = other;
        let _ = accepts(unlimited(), &histogram)?;
        let _ = accepts(unlimited_robust(), &score)?;
    }

    /// Goal: the same for windows, whose numbers are intervals.
    #[test]
    fn changed_intervals_give_an_error_or_a_good_detector(
        mut intervals in prop::collection::vec(0..=1_u64 << 50, 1..80),
        place in 0..80_usize,
        other in other(),
    ) {
        prop_assert!(accepts(normal(), &intervals)?);
        prop_assert!(accepts(exponential(), &intervals)?);
        let place = place % intervals.len();
        intervals[place] = other;
        let legal = other <= 1 << 50;
        prop_assert_eq!(accepts(normal(), &intervals)?, legal);
        prop_assert_eq!(accepts(exponential(), &intervals)?, legal);
    }
}
