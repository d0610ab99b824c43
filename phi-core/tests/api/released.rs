//! Goal: the snapshots of earlier releases still open.
//!
//! Method: the code of each release wrote the files in `data/COMMIT`, after 488 heartbeats.
//! The expected figures are what that code computed. Never write these files again.
#![cfg(feature = "serde")]
#![expect(clippy::expect_used, reason = "a file that does not open must stop the test")]

use core::time::Duration;
use std::fs;

use bincode::config::standard;
use bincode::serde::BorrowedSerdeDecoder;
use phi_core::model::{Learnt, Model, Nanos, RobustScore};
use phi_core::ported::{Exponential, ExponentialConfig, Normal, NormalConfig};
use phi_core::{Calibrated, Detector, Timestamp};

const SECOND: Duration = Duration::from_secs(1);

/// The time from the last heartbeat to the question, in the run that wrote the files.
const SILENCE: Nanos = Nanos::new(3_081_000_000);

/// The first two releases had the same heartbeats, and so they share one figure.
fn assert_opens<M: Learnt + Clone>(name: &str, model: &M, [first, second, third]: [f64; 3]) {
    let releases =
        [("0e5c395", first), ("b5d95de", first), ("4bf7314", second), ("d2b94f3", third)];
    for (release, phi) in releases {
        assert_file_opens(&format!("{release}/{name}"), model, SILENCE, phi);
    }
}

/// Opens a snapshot in both formats. It must give this φ after this silence.
fn assert_file_opens<M: Learnt + Clone>(file: &str, model: &M, silence: Nanos, phi: f64) {
    let path = format!("{}/tests/data/{file}", env!("CARGO_MANIFEST_DIR"));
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
        let found = Model::phi(detector.model(), silence).value();
        assert!((found - phi).abs() < 1e-8, "{path}: {found}");
    }
}

#[test]
fn snapshots_of_releases_open_whole() {
    const CALIBRATED: [f64; 3] = [2.036_224_781, 2.386_187_299, 3.170_608_852];
    assert_opens("calibrated", &Calibrated::new(SECOND).expect("legal"), CALIBRATED);
    assert_opens("calibrated", &phi_core::Responsive::new(SECOND).expect("legal"), CALIBRATED);
    assert_opens(
        "robust",
        &RobustScore::new(SECOND).expect("legal"),
        [3.365_478_549, 3.316_412_007, 3.423_455_018],
    );
    let config = NormalConfig::for_interval(SECOND).expect("legal");
    assert_opens(
        "normal",
        &Normal::new([0_u64; 32], config).expect("legal"),
        [8.170_348_538, 5.547_963_599, 45.412_555_593],
    );
    let config = ExponentialConfig::for_interval(SECOND).expect("legal");
    let model = Exponential::new([0_u64; 32], config).expect("legal");
    assert_opens("exponential", &model, [1.260_835_146, 1.241_136_310, 1.265_416_879]);
}

/// Method: the peer was late twice. Without that knowledge, φ would be at its maximum after 6 s.
#[test]
fn responsive_snapshots_of_releases_keep_their_limit() {
    let model = phi_core::Responsive::new(SECOND).expect("legal");
    for (release, phi) in [("4bf7314", 3.222_792_966), ("d2b94f3", 2.696_076_673)] {
        assert_file_opens(&format!("{release}/responsive"), &model, Nanos::new(6_000_000_000), phi);
    }
}
