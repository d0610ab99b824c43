//! Goal: `AkkaDetector` gives the answers of Akka's detector.
//!
//! Method: compare with the formula of Akka's documentation and source, on a plain list of
//! intervals. Tokio's time is paused, and advances in whole milliseconds.
#![cfg(feature = "tokio")]
#![expect(clippy::cast_precision_loss, reason = "the numbers are small")]

use std::assert_matches;
use std::time::Duration;

use phi_core::{AkkaDetector, ConfigError};
use proptest::prelude::*;
use tokio::time::{Instant, advance};

const SECOND: Duration = Duration::from_secs(1);

/// Times are in ms.
#[derive(Clone, Copy, Debug)]
struct Settings {
    threshold: f64,
    samples: usize,
    deviation: u64,
    pause: u64,
    estimate: u64,
}

impl Settings {
    const fn of_cluster(estimate: u64) -> Self {
        Self { threshold: 8.0, samples: 1_000, deviation: 100, pause: 3_000, estimate }
    }

    fn detector(self) -> Result<AkkaDetector, ConfigError> {
        AkkaDetector::new(SECOND)
            .with_max_sample_size(self.samples)?
            .with_min_std_deviation(Duration::from_millis(self.deviation))?
            .with_acceptable_heartbeat_pause(Duration::from_millis(self.pause))?
            .with_threshold(self.threshold)?
            .with_first_heartbeat_estimate(Duration::from_millis(self.estimate))
    }

    /// Returns Akka's φ after these `intervals` and a `silence`.
    fn phi(self, intervals: &[u64], silence: u64) -> f64 {
        let window = || intervals.iter().rev().take(self.samples).map(|it| *it as f64);
        let count = window().count() as f64;
        let mean = window().sum::<f64>() / count;
        let variance = window().map(|it| (it - mean).powi(2)).sum::<f64>() / count;
        let deviation = variance.sqrt().max(self.deviation as f64);
        let y = (silence as f64 - mean - self.pause as f64) / deviation;
        let odds = (y * (1.5976 + 0.070_566 * y * y)).exp();
        odds.ln_1p() / std::f64::consts::LN_10
    }
}

#[tokio::main(flavor = "current_thread", start_paused = true)]
async fn compare(mut detector: AkkaDetector, settings: Settings, silences: &[u64]) {
    let mut intervals = vec![settings.estimate / 4 * 3, settings.estimate / 4 * 5];
    detector.heartbeat();
    for silence in silences {
        advance(Duration::from_millis(*silence)).await;
        let (phi, wanted) = (detector.phi(), settings.phi(&intervals, *silence));
        if wanted.is_finite() {
            assert!((phi - wanted).abs() <= 1e-9 * wanted.max(1.0), "{phi}, not {wanted}");
        } else {
            assert!(phi.is_finite() && phi > 308.0, "{phi}");
        }
        let is_available = wanted < settings.threshold;
        assert_eq!(detector.is_available(), is_available);
        intervals.extend(is_available.then_some(*silence));
        detector.heartbeat();
    }
}

fn silences(count_max: usize) -> impl Strategy<Value = Vec<u64>> {
    let silence = prop_oneof![20 => 800..1_300_u64, 4 => 0..8_000_u64, 1 => 0..1_000_000_u64];
    prop::collection::vec(silence, 1..count_max)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn the_defaults_are_those_of_akka_cluster(
        quarter in 1..2_000_u64,
        silences in silences(1_500),
    ) {
        let detector = AkkaDetector::new(Duration::from_millis(4 * quarter));
        compare(detector, Settings::of_cluster(4 * quarter), &silences);
    }

    #[test]
    fn each_setting_has_akkas_meaning(
        (threshold, samples) in (0.5..20.0, 1..50_usize),
        (deviation, pause, quarter) in (1..500_u64, 0..5_000_u64, 1..2_000_u64),
        silences in silences(200),
    ) {
        let settings = Settings { threshold, samples, deviation, pause, estimate: 4 * quarter };
        compare(settings.detector()?, settings, &silences);
    }
}

#[tokio::test(start_paused = true)]
async fn a_peer_is_available_until_its_first_heartbeat() {
    let mut peer = AkkaDetector::new(SECOND);
    advance(SECOND * 3_600).await;
    assert_eq!((peer.is_available(), peer.phi()), (true, 0.0));
    peer.heartbeat_at(Instant::now() - SECOND * 7_200);
    assert!(!peer.is_available(), "a saved time counts");
    peer.heartbeat();
    peer.heartbeat_at(Instant::now() - SECOND * 60);
    assert!(peer.is_available(), "an older time is ignored");
}

#[tokio::test(start_paused = true)]
async fn the_examples_print_what_they_say() {
    let peer = AkkaDetector::new(SECOND).with_acceptable_heartbeat_pause(Duration::ZERO);
    let mut peer = peer.expect("valid");
    peer.heartbeat();
    let phi = |quarters| format!("{:.1}", peer.phi_at(Instant::now() + SECOND / 4 * quarters));
    assert_eq!([4, 5, 6, 7, 8, 9].map(phi), ["0.3", "0.8", "1.6", "2.9", "4.7", "7.3"]);
}

#[test]
fn settings_out_of_range_are_errors() {
    let peer = || AkkaDetector::new(SECOND);
    for threshold in [0.0, -1.0, f64::NAN, f64::INFINITY] {
        assert_matches!(peer().with_threshold(threshold), Err(ConfigError::LogisticLevel { .. }));
    }
    for capacity in [0, 8_193, usize::MAX] {
        let error = peer().with_max_sample_size(capacity).err();
        assert_eq!(error, Some(ConfigError::WindowCapacity { capacity }));
    }
    assert!(peer().with_min_std_deviation(Duration::ZERO).is_err());
    assert!(peer().with_acceptable_heartbeat_pause(Duration::MAX).is_err());
    assert!(peer().with_first_heartbeat_estimate(Duration::ZERO).is_err());
    for interval in [Duration::ZERO, Duration::MAX] {
        let mut peer = AkkaDetector::new(interval);
        peer.heartbeat();
        assert!(peer.phi_at(Instant::now() + SECOND * u32::MAX).is_finite());
    }
}

#[test]
fn phi_is_exactly_zero_for_as_long_as_akka_rounds_it_to_that() {
    let (mut detector, start) = (AkkaDetector::new(SECOND), Instant::now());
    detector.heartbeat_at(start);
    for millis in (0..4_000).step_by(50) {
        let y = (millis as f64 - 4_000.0) / 250.0;
        let e = (-y * (1.5976 + 0.070_566 * y * y)).exp();
        let akka = -(1.0 - 1.0 / (1.0 + e)).log10();
        let phi = detector.phi_at(start + Duration::from_millis(millis));
        assert_eq!(phi > 0.0, akka > 0.0, "{phi} after {millis} ms");
    }
}
