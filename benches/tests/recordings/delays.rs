//! The delays that `whatif` gives to its simulated link.

use std::fmt::Write as _;

use serde_json::Value;

use crate::{json_of, run_on, sample};

fn figure(advice: &Value, key: &str) -> f64 {
    advice.get(key).and_then(Value::as_f64).expect("a figure")
}

/// Returns a log of `ping -D` with these round trips (s). `None` is a lost probe.
fn ping(count: u32, mut round_trip: impl FnMut(u32) -> Option<f64>) -> String {
    let reply = |n: u32| round_trip(n).map(|rtt| (f64::from(n) + rtt, n, rtt * 1e3));
    let mut replies: Vec<(f64, u32, f64)> = (1..=count).filter_map(reply).collect();
    replies.sort_by(|a, b| a.0.total_cmp(&b.0));
    let mut log = String::new();
    for (at, n, ms) in replies {
        writeln!(log, "[{at:.6}] 64 bytes from 192.0.2.1: icmp_seq={n} ttl=57 time={ms:.1} ms")
            .ok();
    }
    log
}

/// Returns the table of a script that probes again `rest_s` after each reply.
fn waiting_script(count: u32, rest_s: f64, mut round_trip: impl FnMut(u32) -> f64) -> String {
    let (mut table, mut sent) = ("sent,rtt_ms\n".to_owned(), 1.7e9);
    for n in 0..count {
        let rtt = round_trip(n);
        writeln!(table, "{sent:.3},{:.0}", rtt * 1e3).ok();
        sent += rtt + rest_s;
    }
    table
}

#[test]
fn a_script_that_waits_for_each_reply_gets_no_delay_that_its_file_lacks() {
    let mut random = fastrand::Rng::with_seed(1);
    // Slow and fast phases look like a queue that fills and drains.
    let table = waiting_script(600, 0.0, |n| match n / 20 % 3 {
        0 => 1.5 + 0.8 * random.f64(),
        1 => 0.8,
        _ => 0.1,
    });
    let advice = json_of(table, "whatif in");
    assert!((2.0..=2.3).contains(&figure(&advice, "longest_delay_s")), "{advice}");
    assert_eq!(advice["agent"]["defaults"]["false_verdicts"], 0, "{advice}");
}

#[test]
fn a_stall_that_only_one_late_reply_shows_still_takes_the_host_down() {
    let table = waiting_script(400, 1.0, |n| if n == 200 { 7.0 } else { 0.02 });
    let advice = json_of(table, "whatif in");
    assert_eq!(advice["agent"]["defaults"]["false_verdicts"], 1, "{advice}");
}

#[test]
fn a_sender_that_sleeps_for_varying_times_needs_no_change() {
    for (seed, count, spread) in [(1, 3_600, 1.0), (2, 300, 1.0), (3, 600, 0.5)] {
        let mut random = fastrand::Rng::with_seed(seed);
        let (mut log, mut at) = ("seq,arrival\n".to_owned(), 1.7e9);
        for n in 0..count {
            at += 1.0 + spread * (random.f64() - 0.5);
            writeln!(log, "{n},{at:.3}").ok();
        }
        let advice = json_of(log, "whatif in");
        assert!(figure(&advice, "longest_delay_s") == 0.0, "{advice}");
        assert_eq!(advice["agent"]["defaults"]["false_verdicts"], 0, "{advice}");
    }
}

#[test]
fn a_late_heartbeat_of_a_steady_sender_is_a_delay() {
    let mut log = "seq,arrival\n".to_owned();
    for n in 0..300_u32 {
        let at = if (150..152).contains(&n) { 151.9 + f64::from(n) / 1e4 } else { n.into() };
        writeln!(log, "{n},{:.4}", 1.7e9 + at).ok();
    }
    let advice = json_of(log, "whatif in");
    assert!((1.8..2.0).contains(&figure(&advice, "longest_delay_s")), "{advice}");
}

#[test]
fn a_queue_that_stays_full_gives_the_link_its_delay() {
    let mut random = fastrand::Rng::with_seed(1);
    let log = ping(900, |n| {
        let filled = (f64::from(n.min(660).saturating_sub(300)) / 10.0).min(1.0);
        let drained = (f64::from(n.saturating_sub(660)) / 10.0).min(1.0);
        let queue = filled - drained;
        (random.f64() >= queue / 4.0).then_some(0.04 + 3.96 * queue)
    });
    let advice = json_of(&log, "whatif in");
    assert!((3.9..=4.0).contains(&figure(&advice, "longest_delay_s")), "{advice}");
    assert_ne!(advice["agent"]["defaults"]["false_warnings"], 0, "{advice}");
}

/// Goal: the link has the file's round trip, and not twice that, which would give false verdicts.
#[test]
fn a_queue_that_fills_slowly_takes_no_host_down() {
    let advice = json_of(sample("queue.log"), "whatif in");
    assert!((30.0..30.1).contains(&figure(&advice, "longest_delay_s")), "{advice}");
    assert_eq!(advice["agent"]["defaults"]["false_verdicts"], 0, "{advice}");
}

#[test]
fn the_offset_between_two_clocks_is_no_delay() {
    let mut table = "seq,sent,arrival\n".to_owned();
    for n in 0..300 {
        let sent = 1.7e9 + f64::from(n);
        writeln!(table, "{n},{sent:.3},{:.3}", sent + 40.0 + f64::from(n) / 100.0).ok();
    }
    let advice = json_of(table, "whatif in");
    assert!(figure(&advice, "longest_delay_s") < 0.1, "{advice}");
}

/// Method: the agent would learn blackouts that came within an hour. These are three hours apart.
#[test]
#[ignore = "long: .ci/run"]
fn long_blackouts_with_calm_hours_between_them_each_give_a_verdict() {
    let log = ping(45_000, |n| (!(5_000..5_006).contains(&(n % 10_800))).then_some(0.02));
    let advice = json_of(&log, "whatif in");
    assert_eq!(advice["agent"]["defaults"]["false_verdicts"], 4, "{advice}");
    let (_, levels, _) = run_on(&log, "levels in");
    assert!(levels.contains("12.5") && levels.contains("s / 0.3"), "{levels}");
}

#[test]
fn the_page_of_two_logs_points_to_whatif() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    for (name, rtt) in [("lan.log", 0.001), ("wifi.log", 0.03)] {
        let log = ping(300, |n| Some(rtt * f64::from(1 + n % 3)));
        std::fs::write(folder.path().join(name), log).expect("writable");
    }
    let arguments = ["report", "--trace", "lan.log", "wifi.log", "--out", "page.html"];
    crate::text(&crate::phi_bench(folder.path(), &arguments).expect("runs"));
    let page = std::fs::read_to_string(folder.path().join("page.html")).expect("written");
    assert!(page.contains("Run <code>phi-bench whatif FILE</code>"));
}
