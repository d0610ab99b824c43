//! Goal: this crate does not have the known defects of other φ detectors. There is one test for
//! each.
//!
//! Method: the expected numbers were computed with 60 digits from the formulas of the models, by a
//! program that shares no code with this crate.
#![expect(clippy::expect_used, reason = "parameters of the tests are legal")]

use core::f64::consts::{LOG10_2, LOG10_E};
use core::time::Duration;

use phi_core::model::{Model, Nanos, RobustScore};
use phi_core::ported::{Exponential, ExponentialConfig, Normal, NormalConfig, Window};
use phi_core::{Calibrated, Detector, Heartbeat, Threshold, Timestamp};

const MICRO: u64 = 1_000;
const MILLI: u64 = 1_000_000;
const SECOND: u64 = 1_000_000_000;

/// The number of intervals in a window.
const WINDOW: usize = 100;

/// The allowed difference of two floats. The calibrated model rounds probabilities to 24 bits.
const TOLERANCE: f64 = 1e-7;

/// A detector with any model.
trait Subject {
    fn beat(&mut self, at: u64) -> Heartbeat;
    fn beat_seq(&mut self, seq: u64, at: u64) -> Heartbeat;
    fn phi(&self, at: u64) -> f64;
    fn deadline(&self, level: f64) -> u64;
    /// Returns everything that was learnt: mean, deviation, number of intervals and last heartbeat.
    fn learnt(&self) -> (Duration, Duration, usize, Timestamp);
}

impl<M: Model> Subject for Detector<M> {
    fn beat(&mut self, at: u64) -> Heartbeat {
        self.heartbeat(Timestamp::from_nanos(at))
    }

    fn beat_seq(&mut self, seq: u64, at: u64) -> Heartbeat {
        self.heartbeat_seq(seq, Timestamp::from_nanos(at))
    }

    fn phi(&self, at: u64) -> f64 {
        self.phi(Timestamp::from_nanos(at)).value()
    }

    fn deadline(&self, level: f64) -> u64 {
        self.deadline(Threshold::new(level).expect("legal")).as_nanos()
    }

    fn learnt(&self) -> (Duration, Duration, usize, Timestamp) {
        (self.mean(), self.std_dev(), self.samples(), self.last())
    }
}

type Subjects = [(&'static str, Box<dyn Subject>); 4];

/// Returns one detector of each model, for heartbeats promised every `interval` (ns).
fn subjects(interval: u64) -> Subjects {
    [
        ("normal", Box::new(normal(interval))),
        ("exponential", Box::new(exponential(interval))),
        ("robust", Box::new(robust(interval))),
        ("calibrated", Box::new(calibrated(interval))),
    ]
}

fn normal(interval: u64) -> Detector<Normal<[u64; WINDOW]>> {
    let config = NormalConfig::for_interval(Duration::from_nanos(interval)).expect("legal");
    Detector::new(Normal::new([0_u64; WINDOW], config).expect("legal"), Timestamp::ORIGIN)
}

fn exponential(interval: u64) -> Detector<Exponential<[u64; WINDOW]>> {
    let config = ExponentialConfig::for_interval(Duration::from_nanos(interval)).expect("legal");
    Detector::new(Exponential::new([0_u64; WINDOW], config).expect("legal"), Timestamp::ORIGIN)
}

fn robust(interval: u64) -> Detector<RobustScore> {
    let model = RobustScore::new(Duration::from_nanos(interval)).expect("legal");
    Detector::new(model.with_longest_silence(Duration::MAX).expect("legal"), Timestamp::ORIGIN)
}

fn calibrated(interval: u64) -> Detector<Calibrated> {
    let model = Calibrated::new(Duration::from_nanos(interval)).expect("legal");
    Detector::new(model.with_longest_silence(Duration::MAX).expect("legal"), Timestamp::ORIGIN)
}

/// Returns the arrival times (ns) of a first heartbeat at `start` and one after each of
/// `intervals`.
fn times(start: u64, intervals: impl IntoIterator<Item = u64>) -> Vec<u64> {
    let mut now = start;
    let later = intervals.into_iter().map(|interval| {
        now += interval;
        now
    });
    [start].into_iter().chain(later).collect()
}

/// Returns `count` intervals that are alternately shorter and longer than `mean` by `deviation`
/// (ns). So `deviation` is their standard deviation.
fn alternating(mean: u64, deviation: u64, count: usize) -> impl Iterator<Item = u64> {
    [mean - deviation, mean + deviation].into_iter().cycle().take(count)
}

/// Records heartbeats at `times` in `subject`, and returns the last time.
fn hear(subject: &mut dyn Subject, times: &[u64]) -> u64 {
    for &now in times {
        let _ = subject.beat(now);
    }
    times.last().copied().expect("some heartbeats")
}

/// Records heartbeats at `times` in each of the subjects, and returns the last time.
fn feed(subjects: &mut Subjects, times: &[u64]) -> u64 {
    let each = subjects.iter_mut().map(|(_, subject)| hear(subject.as_mut(), times));
    each.max().expect("four models")
}

/// Returns all models after 400 intervals of 1 s ± 0.1 s, and the time of the last heartbeat.
fn after_irregular_seconds() -> (Subjects, u64) {
    let mut all = subjects(SECOND);
    let last = feed(&mut all, &times(7 * SECOND, alternating(SECOND, SECOND / 10, 400)));
    (all, last)
}

/// The expected φ after that rhythm, 1.5 s and 60 s after the last heartbeat.
const AT_1500_MS: [f64; 4] =
    [6.542_645_672_390_65, 0.651_441_722_854_88, 0.891_162_956_027_04, 2.207_479_176];
const AT_60_S: [f64; 4] =
    [75_592.124_518_454_4, 26.057_668_914_195_1, 107.661_694_204_745, 5.343_940_308];

#[track_caller]
fn assert_close(name: &str, actual: f64, expected: f64) {
    let difference = (actual - expected).abs();
    assert!(difference <= TOLERANCE * expected.max(1.0), "{name}: {actual}, not {expected}");
}

#[track_caller]
fn assert_levels(subjects: &Subjects, at: u64, expected: [f64; 4]) {
    for ((name, subject), expected) in subjects.iter().zip(expected) {
        assert_close(name, subject.phi(at), expected);
    }
}

/// Defect: before the first heartbeat, φ is −0 or 0 forever. So a subject that never starts is
/// never suspected.
#[test]
fn a_subject_that_never_speaks_is_suspected() {
    for (name, subject) in subjects(SECOND) {
        assert!(subject.phi(0).is_sign_positive() && subject.phi(0) < 1e-4, "{name}");
        assert!(subject.phi(60 * SECOND) > 3.0, "{name}");
        assert!(subject.deadline(3.0) < 60 * SECOND, "{name}");
    }
}

/// Defect: after only one heartbeat, φ is NaN or 0 forever, because there is no interval to divide
/// by. Or φ is infinite or an error, because an exponential underflows.
#[test]
fn one_heartbeat_and_silence_is_suspected() {
    let mut all = subjects(SECOND);
    let last = feed(&mut all, &[3 * SECOND]);
    let expected = [106.841_669_949_965_7, 2.822_914_132_371, 8.198_915_917_499, 2.971_918_662];
    assert_levels(&all, last + 6_500 * MILLI, expected);
    let expected = [283.378_551_168_048_3, 4.342_944_819_032, 13.416_407_864_999, 3.278_508_965];
    assert_levels(&all, last + 10 * SECOND, expected);
}

/// Defect: if all intervals are equal, the scale is zero. So φ jumps from 0 to infinity, or stays 0
/// forever.
#[test]
fn a_rhythm_without_variance_has_a_scale() {
    let mut all = subjects(100 * MILLI);
    let last = feed(&mut all, &times(SECOND, [100 * MILLI; 200]));
    assert_levels(&all, last + 100 * MILLI, [LOG10_2, LOG10_E, 0.0, 0.0]);
    let expected = [6.542_645_672_391, 0.651_441_722_855, 1.118_032_256_585, 2.155_475_500];
    assert_levels(&all, last + 150 * MILLI, expected);
    let expected = [212_829.405_582_260, 43.429_448_190_325, 221.370_386_803_781, 5.588_656_191];
    assert_levels(&all, last + 10 * SECOND, expected);
}

/// Defect: a query before the last heartbeat subtracts times without a check. One build panics, and
/// the other returns infinity.
#[test]
fn a_query_before_the_last_heartbeat_is_one_at_it() {
    let (all, last) = after_irregular_seconds();
    for (name, subject) in &all {
        for at in [0, last - SECOND, last - 1] {
            assert_eq!(subject.phi(at).to_bits(), subject.phi(last).to_bits(), "{name}");
        }
    }
    let [(_, normal), ..] = &all;
    assert!(
        (normal.phi(0) / 3.309_260_121_306_722e-24 - 1.0).abs() < 1e-12,
        "ten deviations early"
    );
}

/// Defect: a heartbeat from the past creates a negative interval. This throws an exception, or
/// stays in the window as 0 or as a number near 2⁶⁴.
#[test]
fn a_heartbeat_from_the_past_leaves_no_interval() {
    let (mut all, last) = after_irregular_seconds();
    for (name, subject) in &mut all {
        let before = subject.learnt();
        assert_eq!(subject.beat(last - 5 * SECOND), Heartbeat::Backwards, "{name}");
        assert_eq!(subject.learnt(), before, "{name}");
    }
    assert_levels(&all, last + 1_500 * MILLI, AT_1500_MS);
}

/// Defect: φ is infinite after a minute of silence, so all dead subjects look alike.
#[test]
fn phi_is_finite_after_a_minute_of_silence() {
    let (all, last) = after_irregular_seconds();
    assert_levels(&all, last + 60 * SECOND, AT_60_S);
}

/// Defect: times are in whole milliseconds, so intervals of 10 µs become 0. A subject that is dead
/// for 100,000 intervals is never suspected, or was suspected from the start.
#[test]
fn intervals_of_ten_microseconds_are_not_zero() {
    let mut all = subjects(10 * MICRO);
    let last = feed(&mut all, &times(SECOND, [10 * MICRO; 200]));
    assert_levels(&all, last + 10 * MICRO, [LOG10_2, LOG10_E, 0.0, 0.0]);
    let expected = [217_142_898_034.92, 43_429.448_190_325, 223_604.215_252_437, 10.098_251_25];
    assert_levels(&all, last + SECOND, expected);
}

/// Defect: times are in whole milliseconds, so intervals of 400 and 600 µs become 0 and 1 ms.
#[test]
fn parts_of_a_millisecond_are_not_rounded_away() {
    let mut peer = normal(500 * MICRO);
    let arrivals = times(SECOND, alternating(500 * MICRO, 100 * MICRO, 200));
    let last = hear(&mut peer, &arrivals);
    assert_eq!(peer.mean(), Duration::from_micros(500));
    assert_eq!(peer.std_dev(), Duration::from_micros(100));
    assert_close("two deviations", Subject::phi(&peer, last + 700 * MICRO), 1.643_016_080_140_937);
}

/// Defect: the mean is the sum of a full window divided by the number of all intervals ever seen.
/// So the mean approaches zero, and φ grows with the age of the process.
#[test]
fn a_full_window_keeps_its_mean() {
    for count in [102, 150, 200, 1_000, 10_000] {
        let mut all = subjects(SECOND);
        let last = feed(&mut all, &times(SECOND, alternating(SECOND, SECOND / 10, count)));
        let expected = [1.643_016_080_140_94, 0.521_153_378_283_90];
        for ((name, subject), expected) in all.iter().zip(expected) {
            assert_close(name, subject.phi(last + 1_200 * MILLI), expected);
            assert_eq!(subject.learnt().2, WINDOW, "{name}");
        }
        for (name, subject) in &all {
            let mean = subject.learnt().0;
            let off = mean.abs_diff(Duration::from_secs(1));
            assert!(off < Duration::from_millis(15), "{name} after {count}: {mean:?}");
            assert!(subject.phi(last + 1_100 * MILLI) < 3.0, "{name} after {count}");
        }
    }
}

/// Defect: the effect of the defect above. The time to detect a failure changes although nothing
/// else does, and heartbeats that arrive on time come from suspects.
#[test]
fn the_time_to_detect_does_not_age() {
    let mut all = subjects(SECOND);
    let mut suspected = 0;
    for (name, subject) in &mut all {
        for beat in 0..10_000 {
            suspected += usize::from(subject.phi(beat * SECOND) >= 8.0);
            let _ = subject.beat_seq(beat, beat * SECOND);
            let expected = match *name {
                "normal" => 1_561_200_125,
                "exponential" => 18_420_680_744,
                _ => continue,
            };
            if beat > 101 {
                assert_eq!(subject.deadline(8.0), beat * SECOND + expected, "{name}");
            }
        }
    }
    assert_eq!(suspected, 0);
}

/// Defect: there is no window, so an old rhythm is not forgotten after thousands of heartbeats.
#[test]
fn a_new_rhythm_fills_the_window_and_the_old_one_is_gone() {
    let shift = [SECOND].repeat(1_000).into_iter().chain([100 * MILLI; 101]);
    let arrivals = times(SECOND, shift);
    let config = NormalConfig::for_interval(Duration::from_secs(1))
        .and_then(|config| config.with_min_std_dev(Duration::from_millis(10)))
        .expect("legal");
    let mut peer =
        Detector::new(Normal::new([0_u64; WINDOW], config).expect("legal"), Timestamp::ORIGIN);
    let last = hear(&mut peer, &arrivals);
    assert_close("normal", Subject::phi(&peer, last + 140 * MILLI), 4.499_334_907_556_479);
    let mut peer = exponential(SECOND);
    hear(&mut peer, &arrivals);
    assert_close("exponential", Subject::phi(&peer, last + 140 * MILLI), 0.608_012_274_664_553);
}

/// Defect: a duplicated datagram counts as an interval of 0. So the mean halves, and the deviation
/// becomes as large as the mean.
#[test]
fn a_duplicate_is_no_interval_of_zero() {
    let arrivals = times(7 * SECOND, alternating(SECOND, SECOND / 10, 400));
    let mut twice = subjects(SECOND);
    for (name, subject) in &mut twice {
        for (seq, &now) in (0..).zip(&arrivals) {
            let _ = subject.beat_seq(seq, now);
            assert_eq!(subject.beat_seq(seq, now), Heartbeat::Duplicate, "{name}");
            assert_eq!(subject.beat_seq(seq, now + MILLI), Heartbeat::Duplicate, "{name}");
        }
    }
    let (once, last) = after_irregular_seconds();
    for ((name, twice), (_, once)) in twice.iter().zip(&once) {
        assert_eq!(twice.learnt(), once.learnt(), "{name}");
    }
    assert_levels(&twice, last + 1_500 * MILLI, AT_1500_MS);
}

/// Defect: the first interval is ten times too short, and nothing is learnt during a suspicion. So
/// the subject is suspected forever.
#[test]
fn a_first_interval_that_is_too_short_is_forgotten() {
    let mut all = subjects(SECOND);
    let last = feed(&mut all, &times(0, [10 * SECOND; 500]));
    assert_levels(&all, last + 10 * SECOND, [LOG10_2, LOG10_E, 0.0, 0.0]);
    let expected = [2_173.871_542_869_034, 0.868_588_963_807, 22.360_679_770_896, 3.575_424_966];
    assert_levels(&all, last + 20 * SECOND, expected);
}

/// Defect: φ falls during a silence, or is infinite most of the time. So silent subjects cannot be
/// compared.
#[test]
fn phi_neither_falls_nor_overflows_from_millisecond_to_millisecond() {
    let (all, last) = after_irregular_seconds();
    for (name, subject) in &all {
        let levels: Vec<f64> =
            (0..=20_000).map(|millis| subject.phi(last + millis * MILLI)).collect();
        assert!(levels.is_sorted() && levels.iter().all(|level| level.is_finite()), "{name}");
    }
    let expected = [7_841.693_253_918_312, 8.685_889_638_065, 34.656_202_752_630, 4.593_723_721];
    assert_levels(&all, last + 20 * SECOND, expected);
}

/// Defect: the tail is not that of the normal distribution. There are three variants:
///
/// - The logistic approximation, which is 12 % off at z = 5 and infinite from z = 22 on.
/// - erf without the √2 of the normal distribution.
/// - 1 − F, which is 0 from z = 8.3 on.
#[test]
fn phi_is_the_tail_of_the_normal_at_every_deviation() {
    let mut peer = normal(10 * SECOND);
    let arrivals = times(0, alternating(10 * SECOND, 200 * MILLI, 200));
    // The deviation is below the default minimum for this interval.
    let config = NormalConfig::for_interval(Duration::from_secs(10))
        .and_then(|config| config.with_min_std_dev(Duration::from_millis(1)))
        .expect("legal");
    let mut narrow =
        Detector::new(Normal::new([0_u64; WINDOW], config).expect("legal"), Timestamp::ORIGIN);
    hear(&mut peer, &arrivals);
    let last = hear(&mut narrow, &arrivals);
    for (z, expected) in [
        (-3, 0.000_586_649_313_790_066_7),
        (0, LOG10_2),
        (1, 0.799_545_541_491_970_5),
        (3, 2.869_699_035_929_369),
        (5, 6.542_645_672_390_654),
        (8, 15.206_142_551_017_15),
        (10, 23.118_053_405_486_08),
        (20, 88.560_095_343_075_58),
        (38, 315.539_789_703_962_5),
        (40, 349.437_006_459_345_8),
        (100, 2_173.871_542_869_034),
    ] {
        let silence = (50 + z) * 200 * i64::from(1_000_000);
        let at = last.saturating_add_signed(silence);
        let phi = Subject::phi(&narrow, at);
        assert!((phi / expected - 1.0).abs() < 1e-14, "z = {z}: {phi}, not {expected}");
        assert!(Subject::phi(&peer, at) <= expected.max(0.31), "a wider deviation gives a lower φ");
    }
}

/// Defect: the tail falls too fast, so a threshold of 8 is reached when the true φ is only 7.06.
/// False alarms are nine times as frequent as requested, and at a threshold of 16, 5,000 times.
#[test]
fn a_threshold_is_reached_where_the_normal_reaches_it() {
    let config = NormalConfig::for_interval(Duration::from_secs(10))
        .and_then(|config| config.with_min_std_dev(Duration::from_millis(200)))
        .expect("legal");
    let mut peer =
        Detector::new(Normal::new([0_u64; WINDOW], config).expect("legal"), Timestamp::ORIGIN);
    let arrivals = times(0, alternating(10 * SECOND, 200 * MILLI, 200));
    let last = hear(&mut peer, &arrivals);
    for (level, silence) in [
        (1.0, 10_256_310_314),
        (8.0, 11_122_400_249),
        (12.0, 11_406_896_766),
        (16.0, 11_644_416_444),
    ] {
        assert_eq!(Subject::deadline(&peer, level), last + silence, "φ = {level}");
    }
}

/// Defect: the number of intervals per time is used as the time of an interval, and the deviation
/// is computed from that.
#[test]
fn the_mean_is_a_time_and_the_deviation_is_about_it() {
    let mut all = subjects(250 * MILLI);
    feed(&mut all, &times(SECOND, alternating(500 * MILLI, 250 * MILLI, 200)));
    let [normal, exponential, ..] = all.map(|(_, subject)| subject.learnt());
    assert_eq!((normal.0, normal.1), (Duration::from_millis(500), Duration::from_millis(250)));
    assert_eq!(exponential.0, Duration::from_millis(500));
}

/// Defect: the time of the last heartbeat is overwritten before the check for a suspicion. So an
/// outage of one hour is learnt, and no silence is suspicious for the length of a window.
#[test]
fn an_outage_of_an_hour_is_not_learnt_when_only_trusted_is() {
    let threshold = Threshold::new(5.0).expect("legal");
    let config = NormalConfig::for_interval(Duration::from_secs(1)).expect("legal");
    let model = Normal::new([0_u64; WINDOW], config.with_trusted_below(threshold)).expect("legal");
    let mut peer = Detector::new(model, Timestamp::ORIGIN);
    let last = hear(&mut peer, &times(7 * SECOND, alternating(SECOND, SECOND / 10, 400)));
    let (before, back) = (peer.mean(), last + 3_600 * SECOND);
    hear(&mut peer, &[back]);
    assert_eq!(peer.mean(), before);
    assert_close("normal", Subject::phi(&peer, back + 1_500 * MILLI), AT_1500_MS[0]);
}

/// Defect: a window of n contains n + 1 intervals, and the mean of an empty one is 0/0.
#[test]
fn a_window_of_n_holds_n_and_an_empty_one_has_no_mean() {
    let mut window = Window::new([0_u64; 3]).expect("legal");
    assert_eq!((window.mean(), window.std_dev()), (None, None));
    for interval in [1_000, 1, 2, 6] {
        window.record(Nanos::new(interval));
    }
    assert_eq!((window.len(), window.mean()), (3, Some(Nanos::new(3))));
    window.clear();
    assert_eq!((window.mean(), window.std_dev()), (None, None));
}

/// Defect: a time of 0 means "not given", so the clock is read instead.
#[test]
fn the_origin_of_time_is_an_ordinary_time() {
    let mut all = subjects(SECOND);
    for (name, subject) in &mut all {
        assert_eq!(subject.beat(0), Heartbeat::First, "{name}");
        assert_eq!(subject.learnt().3, Timestamp::ORIGIN, "{name}");
        assert_eq!(subject.beat(0), Heartbeat::Recorded { lost: 0 }, "{name}");
    }
    let (all, last) = after_irregular_seconds();
    for (name, subject) in &all {
        assert_eq!(subject.phi(0).to_bits(), subject.phi(last).to_bits(), "{name}");
    }
}
