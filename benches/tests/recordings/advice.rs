//! The advice of `whatif` for networks with known faults.

use std::error::Error;
use std::fs;

use phi_agent::settings::{Sources, Surroundings};
use serde_json::{Value, json};

use crate::{json_of, run_on, sample};

/// Returns the advice for ten minutes of ping, after checking that the agent accepts it.
fn advice(mut is_lost: impl FnMut(u64) -> bool) -> Value {
    let line = |n| format!("[{n}.02] 64 bytes from 192.0.2.1: icmp_seq={n} ttl=57 time=20 ms\n");
    let log: String = (1..600).filter(|n| !is_lost(*n)).map(line).collect();
    let advice = json_of(log, "whatif --trace in");
    let folder = tempfile::tempdir().expect("a folder for the test");
    let (file, mut here) = (folder.path().join("phi.toml"), Surroundings::default());
    (here.hostname, here.state_dir) = ("a".into(), Some(folder.path().into()));
    fs::write(&file, advice.get("settings").and_then(Value::as_str).expect("text")).expect("free");
    Sources::default().over_file(&file).expect("legal").resolve(&here).expect("legal");
    advice
}

#[test]
fn a_flawless_network_needs_no_change() {
    for (file, time) in [("ping-clean.log", "2h"), ("ping-5ms.log", "20s")] {
        let (_, said, _) = run_on(sample(file), &format!("whatif --trace in --alarms-per {time}"));
        assert!(said.starts_with("No change is needed."), "{said}");
        for part in ["(3.25 s) covers", "interval = \"1s\"", "pause = \"2s\"", "read as a ping log"]
        {
            assert!(said.contains(part), "{part}: {said}");
        }
    }
}

#[test]
fn probes_and_quorum_bridge_random_losses() {
    let mut random = fastrand::Rng::with_seed(1);
    let advice = advice(|_| random.u8(..4) == 0);
    assert!(advice["longest_silence_s"].as_f64() > Some(3.25), "{advice}");
    assert_eq!(advice["agent"]["defaults"]["false_verdicts"], 0, "{advice}");
}

#[test]
fn blackouts_need_a_longer_pause_and_slow_down_detection() {
    let agent = &advice(|n| (100..107).contains(&(n % 200)))["agent"];
    assert_eq!(agent["defaults"]["false_verdicts"], 3, "{agent}");
    let figure = |key: &str| agent["advised"][key].as_f64().expect("a figure");
    assert!((7.0..=10.0).contains(&figure("tolerate_pause_s")), "{agent}");
    assert!((figure("detection_mean_s") - figure("patience_s")).abs() < 2.0, "{agent}");
}

#[test]
fn an_outage_is_listed_and_not_tolerated() {
    let (advice, flawless) = (advice(|n| (201..320).contains(&n)), advice(|n| n > 480));
    assert_eq!(
        advice["outages"],
        json!([{"recording": "in", "start_s": 199.0, "length_s": 120.0}])
    );
    for key in ["settings", "phi", "timeout_s"] {
        assert_eq!(advice[key], flawless[key]);
    }
}

/// Method: this test contains the advised code, so the code compiles.
#[test]
#[rustfmt::skip]
fn the_advised_code_has_the_stated_timeout() -> Result<(), Box<dyn Error>> {
    use phi_core::{Calibrated, Detector, Threshold, Timestamp};
    use std::time::Duration;
    let model = Calibrated::new(Duration::from_secs(1))?.with_longest_silence(Duration::MAX)?;
    let mut detector = Detector::new(model, Timestamp::ORIGIN);
    let threshold = Threshold::new(4.77)?; // for detector.deadline(threshold)

    let advice = advice(|_| false);
    let code = advice["rust"].as_str().expect("code").trim().replace('\n', "\n    ");
    assert!(include_str!("advice.rs").contains(&code), "{code}");
    for number in 0..599 {
        detector.heartbeat_seq(number, Timestamp::from_nanos(number * 1_000_000_000));
    }
    let timeout = Duration::from(detector.deadline(threshold).saturating_since(detector.last()));
    assert!((timeout.as_secs_f64() - advice["timeout_s"].as_f64().expect("a figure")).abs() < 1e-3);
    Ok(())
}
