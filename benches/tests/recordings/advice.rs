//! The advice of `whatif` for networks with known faults.

use std::error::Error;
use std::fs;
use std::time::Duration;

use phi_agent::settings::{Sources, Surroundings};
use phi_core::{Change, Clock, Config, Peers, Timestamp};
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
    let agent = &advice(|n| (100..107).contains(&(n % 300)))["agent"];
    assert_eq!(agent["false_verdicts_without_learning"], 2, "{agent}");
    assert_eq!(agent["defaults"]["false_verdicts"], 2, "{agent}");
    let figure = |key: &str| agent["advised"][key].as_f64().expect("a figure");
    assert!((7.0..=10.0).contains(&figure("tolerate_pause_s")), "{agent}");
    assert!((figure("detection_mean_s") - figure("patience_s")).abs() < 2.0, "{agent}");
}

/// Returns a ping log with a blackout of 6 s in the middle of each `period` (s).
fn with_blackouts(period: u64, count: u64) -> String {
    let line = |n| format!("[{n}.02] 64 bytes from 192.0.2.1: icmp_seq={n} ttl=57 time=20 ms\n");
    let is_lost = |n: &u64| (period / 2..period / 2 + 6).contains(&(n % period));
    (1..period * count).filter(|n| !is_lost(n)).map(line).collect()
}

/// Method: the death comes in the middle of the recording, over 120 s after its third blackout.
#[test]
fn frequent_blackouts_are_learnt_and_delay_the_verdict() {
    let (_, said, _) = run_on(with_blackouts(280, 6), "whatif in");
    assert!(said.starts_with("The agent learns this link."), "{said}");
    assert!(said.contains("2 times in") && said.contains("keep the defaults"), "{said}");
    // The settings and the routing are those of the defaults. One sentence names the alternative.
    assert!(said.contains("\n    tolerate-pause = \"2s\"\n"), "{said}");
    assert!(said.contains("No --below avoids") && !said.contains("--below 8"), "{said}");
    assert!(
        said.contains("set tolerate-pause = \"6s\" in /etc/phi/phi.toml on all hosts"),
        "{said}"
    );
    assert!(said.contains("simulating the agent with tolerate-pause 2s: the whole"), "{said}");

    let advice = json_of(with_blackouts(280, 6), "whatif in");
    let agent = &advice["agent"];
    assert!(agent["defaults"]["detection_max_s"].as_f64() > Some(8.0), "{agent}");
    assert_eq!(
        json!([advice["settings"], agent["advised"], agent["alternative_pause_s"]]),
        json!(["interval = \"1s\"\ntolerate-pause = \"2s\"\n", null, 6.0])
    );
}

/// Method: the worst parts alone would put these blackouts five minutes apart.
#[test]
#[ignore = "long: .ci/run"]
fn long_hourly_blackouts_are_not_learnt() {
    let (_, said, _) = run_on(with_blackouts(3_000, 4), "whatif in");
    assert!(said.starts_with("A change is needed.") && said.contains("4 times in"), "{said}");
}

#[test]
fn an_outage_is_listed_and_not_tolerated() {
    let (advice, flawless) = (advice(|n| (201..320).contains(&n)), advice(|n| n > 480));
    assert_eq!(
        advice["outages"],
        json!([{"recording": "in", "start_s": 199.0, "length_s": 120.0}])
    );
    for key in ["settings", "phi"] {
        assert_eq!(advice[key], flawless[key]);
    }
    assert_eq!(json!([advice["timeout_s"], advice["outages_missed"]]), json!([11.0, 0]));
}

/// Returns how often the real `Peers` reports the peer of `advice` as down.
fn downs(config: Config, is_lost: impl Fn(u64) -> bool) -> u64 {
    let (mut peers, clock) = (Peers::with_config(config), Clock::new());
    let mut downs = 0;
    for number in (1..600).filter(|number| !is_lost(*number)) {
        let arrival = clock.instant(Timestamp::from_nanos(number * 1_000_000_000));
        while let Some(now) = peers.next_deadline().filter(|at| *at < arrival) {
            let changes = std::iter::from_fn(|| peers.poll(now));
            downs += changes.filter(|change| *change == Change::Down(())).count() as u64;
        }
        peers.heartbeat_at((), Some(number), arrival);
    }
    downs
}

/// Goal: the figures are those of the real `Peers`, and the advised one raises no false alarm.
#[test]
fn the_advised_preset_raises_no_false_alarm() -> Result<(), Box<dyn Error>> {
    let second = Duration::from_secs(1);
    let (quick, patient) = (Config::responsive(second)?, Config::for_interval(second)?);
    let waiting = quick.with_silence(Duration::from_secs(10), Duration::from_secs(30))?;
    for (lost, advised, code) in [
        (0..0, quick, "Peers::responsive(Duration::from_secs(1))"),
        (20..27, patient, "Peers::new(Duration::from_secs(1))"),
        (590..597, waiting, "with_silence(Duration::from_secs(10), Duration::from_secs(30))"),
    ] {
        let is_lost = |number| lost.contains(&number);
        let peers = &advice(is_lost)["peers"];
        for (index, config) in [quick, patient].into_iter().enumerate() {
            assert_eq!(peers["presets"][index]["false_alarms"], downs(config, is_lost), "{peers}");
        }
        assert!(peers["rust"].as_str().expect("code").contains(code), "{peers}");
        assert_eq!(downs(advised, is_lost), 0);
    }
    Ok(())
}

/// Goal: the real `Peers` does what its documents say about outages of less than 30 intervals.
#[test]
fn presets_that_learn_outages_miss_repeated_ones_unless_the_longest_silence_is_shorter()
-> Result<(), Box<dyn Error>> {
    let second = Duration::from_secs(1);
    for lost in 11..28 {
        // Six outages, with ten heartbeats between them.
        let cycle = lost + 10;
        let is_lost = |number| (1..=6).contains(&(number / cycle)) && number % cycle < lost;
        assert_eq!(downs(Config::responsive(second)?, is_lost), 6);
        for preset in [Config::responsive(second)?, Config::for_interval(second)?] {
            let preset = preset.with_outage_learning(true);
            assert!(downs(preset, is_lost) <= 2, "{lost}");
            assert_eq!(downs(preset.with_silence(3 * second, 10 * second)?, is_lost), 6);
        }
    }
    Ok(())
}

#[test]
fn no_rate_is_promised_that_the_library_refuses() {
    // 100 times this recording would be 100,000 heartbeats.
    let rows = (0..1_000).map(|n| format!("{n},{n}\n"));
    let table: String = ["seq,time_ms\n".to_owned()].into_iter().chain(rows).collect();
    let config = Config::for_interval(Duration::from_millis(1)).expect("legal");
    for (flags, promised) in [("", "1m"), ("--alarms-per 90s", "1m"), ("--alarms-per 20s", "20s")] {
        let time = humantime::parse_duration(promised).expect("a time");
        assert!(config.with_one_false_alarm_in(time, 1).is_ok());
        let said = run_on(&table, &format!("whatif in {flags}")).1;
        let promise = said.find(&format!("one false alarm in {promised} ")).expect(&said);
        assert!(said.find("Library: take Peers::responsive").expect(&said) < promise);
        assert_eq!(said.contains("One in 1m 30s cannot be promised"), flags.ends_with("90s"));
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
