//! Goal: the snapshots and the import paths of earlier releases still work.
//!
//! Method: the code of each release wrote the files in `data/COMMIT`, after the same 488
//! heartbeats. The expected figures are what that code computed. Never write these files again.
#![cfg(feature = "serde")]
#![expect(clippy::expect_used, reason = "a file that does not open must stop the test")]

use core::time::Duration;
use std::fs;

use bincode::config::standard;
use bincode::serde::BorrowedSerdeDecoder;
// These are the paths of 0e5c395.
use phi_core::{
    CAPACITY_MAX, Calibrated, Detector, Exponential, ExponentialConfig, INTERVAL_MAX, Learnt,
    Model, Nanos, Normal, NormalConfig, RobustScore, Sample, Storage, Threshold, Timestamp,
    Unlearnable, Window, tail,
};

const SECOND: Duration = Duration::from_secs(1);

/// The time from the last heartbeat to the question, in the run that wrote the files.
const SILENCE: Nanos = Nanos::new(3_081_000_000);

fn assert_opens<M: Learnt + Clone>(name: &str, model: &M, phi: f64) {
    for release in ["0e5c395", "b5d95de"] {
        let path = format!("{}/tests/data/{release}/{name}", env!("CARGO_MANIFEST_DIR"));
        let [json, binary] =
            ["json", "bincode"].map(|format| fs::read(format!("{path}.{format}")).expect("a file"));
        let (_, numbers): (String, Vec<u64>) = serde_json::from_slice(&json).expect("a pair");
        let mut json = serde_json::Deserializer::from_slice(&json);
        let mut binary = BorrowedSerdeDecoder::from_slice(&binary, standard(), ());
        let now = Timestamp::ORIGIN;
        for detector in [
            Detector::restore(model.clone(), now, &mut json).expect("opens"),
            Detector::restore(model.clone(), now, binary.as_deserializer()).expect("opens"),
        ] {
            assert!(detector.model().numbers().collect::<Vec<_>>().starts_with(&numbers), "{path}");
            let found = Model::phi(detector.model(), SILENCE).value();
            assert!((found - phi).abs() < 1e-8, "{path}: {found}");
        }
    }
}

#[test]
fn snapshots_of_releases_open_whole() {
    assert_opens("calibrated", &Calibrated::new(SECOND).expect("legal"), 2.036_224_781);
    assert_opens("calibrated", &phi_core::Responsive::new(SECOND).expect("legal"), 2.036_224_781);
    assert_opens("robust", &RobustScore::new(SECOND).expect("legal"), 3.365_478_549);
    let config = NormalConfig::for_interval(SECOND).expect("legal");
    assert_opens("normal", &Normal::new([0_u64; 32], config).expect("legal"), 8.170_348_538);
    let config = ExponentialConfig::for_interval(SECOND).expect("legal");
    let model = Exponential::new([0_u64; 32], config).expect("legal");
    assert_opens("exponential", &model, 1.260_835_146);
}

#[test]
#[expect(deprecated, unused_qualifications, reason = "the old names are under test")]
fn moved_names_are_the_same_items() {
    use phi_core::{model, ported};

    fn window<T: Sample>(sample: T) -> ported::Window<[T; 4]>
    where
        [T; 4]: Storage,
    {
        Window::new([sample; 4]).expect("legal")
    }
    assert_eq!(window(0_u32).capacity(), 4);
    assert_eq!((CAPACITY_MAX, INTERVAL_MAX), (ported::CAPACITY_MAX, model::INTERVAL_MAX));
    assert_eq!(Threshold::from_logistic(8.0), ported::from_logistic(8.0));
    assert_eq!(tail::normal_phi(3.0).to_bits(), ported::tail::normal_phi(3.0).to_bits());
    assert_eq!(Unlearnable::from(1), model::Unlearnable::Unreadable(1));
}
