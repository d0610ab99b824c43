//! The logs of applications, whose lines have `key=value` pairs.

use std::fs;

use fastrand::Rng;
use jiff::Timestamp;
use serde_json::json;

use crate::hints::hint;
use crate::logs::read;
use crate::{phi_bench, run_on, sample, seeds};

/// The lines of an answered probe and of a lost one. `@` is the peer, and `#` the probe's number.
const FORMS: [[&str; 2]; 10] = [
    ["%F %T.%3f INFO heartbeat peer=@ rtt=9ms", "%F %T.%3f WARN heartbeat peer=@ timeout"],
    ["%F %T,%3f [INFO] ok peer=@ took=9ms", "%F %T,%3f [WARN] timed out peer=@ took=900ms"],
    [
        "time=%FT%T.%3fZ level=INFO msg=\"got a pong\" peer=@ rtt=850.5µs",
        "time=%FT%T.%3fZ level=WARN msg=\"no reply\" peer=@ err=\"i/o: deadline (a=1)\"",
    ],
    [
        "%FT%T.%6fZ  INFO probe{peer=@}: app::net: pong seq=# rtt=9ms",
        "%FT%T.%6fZ  WARN probe{peer=@}: app::net: failed seq=#",
    ],
    ["ts=%s.%3f host=@ icmp_seq=# time=9 ms", "ts=%s.%3f host=@ icmp_seq=# time="],
    ["%b %e %T box app[7]: target=@ status=ok", "%b %e %T box app[7]: target=@ status=timeout"],
    ["INFO %F %T.%3f +0100 peer=@, latency_ms=9", "ERROR %F %T.%3f +0100 peer=@, latency_ms=-1"],
    ["%T.%3f lease.keeper.go: ok host=@ ttl=30 took=9ms", "%T.%3f lease.keeper.go: failed host=@"],
    ["%T.%3f reply from 2001:db8::1: peer=@ rtt=9ms", "%T.%3f timeout: peer=@"],
    ["%s.%3f peer=@ ok=true rtt=9ms", "%s.%3f peer=@ ok=false rtt=900ms"],
];

/// Returns a line of probe `number` in the given form. Probes are 1 s apart.
fn line(form: &str, peer: &str, number: i64) -> String {
    let at = Timestamp::from_second(1_772_445_600 + number).expect("in range");
    let line = format!("{}\n", at.strftime(form));
    line.replace('@', peer).replace('#', &number.to_string())
}

#[test]
fn timeouts_with_a_duration_are_losses() {
    assert_eq!(read(sample("took.log"), ""), json!([144, 6, 7, 0]));
    let said = run_on(sample("took.log"), "whatif in").1;
    assert!(said.contains("read as a table") && !said.contains("No change is needed"), "{said}");
}

#[test]
fn two_peers_are_not_merged() {
    let flags = hint(sample("two-peers.log"), "", "like ");
    assert_eq!(flags, "--host peer=db0");
    for flags in [&flags, "--host db1"] {
        assert_eq!(read(sample("two-peers.log"), flags), json!([150, null, 1, 0]));
    }
}

/// Method: one of two peers fails for a while. The other one must stay healthy.
#[test]
fn each_form_gives_the_losses_of_each_peer() {
    for seed in 0..seeds(1, 10) {
        let mut random = Rng::with_seed(seed);
        for [answered, failed] in FORMS {
            let (count, start, lost) = (random.i64(60..120), random.i64(3..30), random.i64(1..20));
            let round = |number: i64| {
                let is_lost = (start..start + lost).contains(&number);
                let form = [answered, failed][usize::from(is_lost)];
                line(form, "db1", number) + &line(answered, "db2", number)
            };
            let log: String = (0..count).map(round).collect();
            let flags = hint(&log, "", "like ");
            assert_eq!(read(&log, &flags), json!([count - lost, lost, lost + 1, 0]), "{log}");
            let healthy = read(&log, "--host db2");
            assert_eq!([&healthy[0], &healthy[2], &healthy[3]], [count, 1, 0], "{log}");
        }
    }
}

#[test]
fn an_outage_without_lines_is_no_clock_step() {
    let mut random = Rng::with_seed(1);
    let without_peer =
        ["%T.%3f pong from 2001:db8::1: rtt=9ms", "%T.%3f 192.0.2.1: ttl=9 took=9ms"];
    for form in FORMS.map(|[answered, _]| answered).into_iter().chain(without_peer) {
        let (start, missing) = (random.i64(20..50), random.i64(11..90));
        let numbers = (0..start).chain(start + missing..200);
        let log: String = numbers.map(|number| line(form, "db1", number)).collect();
        let facts = read(&log, "");
        assert_eq!([&facts[0], &facts[2]], [200 - missing, missing + 1], "{log}");
    }
}

#[test]
fn a_line_without_an_answer_or_a_failure_is_a_doubt() {
    let log = |odd: &str| -> String {
        let form = |number| if (20..26).contains(&number) { odd } else { FORMS[0][0] };
        let probes = (0..60).map(|number| line(form(number), "db1", number));
        std::iter::once("starting version=1.2\n".to_owned()).chain(probes).collect()
    };
    let log = log("%F %T.%3f missed peer=@");
    assert_eq!(read(&log, "--pauses keep"), json!([54, null, 7, 1]));
    let flags = hint(&log, "", "If it is a lost probe, add ");
    assert_eq!(read(&log, &flags), json!([54, 6, 7, 0]));
}

#[test]
fn an_error_about_something_else_is_no_lost_probe() {
    let round = |number| {
        let error = (number == 9).then(|| line("%F %T.%3f ERROR disk full path=/var", "", number));
        line(FORMS[0][0], "db1", number) + &error.unwrap_or_default()
    };
    let log: String = (0..30).chain(90..120).map(round).collect();
    // With a loss, the file would seem to account for every probe, and the outage to be a pause.
    assert_eq!(read(&log, ""), json!([60, null, 61, 2]));
    assert!(run_on(&log, "traces show in").1.contains("line 11 has no `peer`"));
}

#[test]
fn a_key_that_first_comes_late_hides_no_loss() {
    let form = |number| if number == 1_500 { "%T peer=@ code=503" } else { "%T peer=@" };
    let log: String = (0..2_000).map(|number| line(form(number), "db1", number)).collect();
    assert!(run_on(&log, "traces show in").1.contains("column `others` is not used"));
    assert_eq!(read(&log, "--lost others=code=503"), json!([1_999, 1, 2, 0]));
}

#[test]
fn unknown_keys_are_listed_for_the_flags() {
    let log: String = (0..60).map(|number| line("when=%s peer=@", "db1", number)).collect();
    let (is_read, said, _) = run_on(&log, "traces show in");
    assert!(!is_read && said.contains("--arrival or --delay: when, peer"), "{said}");
    assert_eq!(read(&log, "--arrival when"), json!([60, null, 1, 0]));
}

#[test]
fn the_page_says_what_was_left_out_of_a_recording() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let page = |numbers: Vec<i64>| {
        let line = |number| line(FORMS[0][usize::from(number == 9)], "db1", number);
        let log: String = numbers.into_iter().map(line).collect();
        fs::write(folder.path().join("in"), log).expect("writable");
        let arguments = ["report", "--trace", "in", "--detector", "phi", "--out", "page.html"];
        let output = phi_bench(folder.path(), &arguments).expect("runs");
        let page = fs::read_to_string(folder.path().join("page.html")).expect("written");
        (String::from_utf8(output.stderr).expect("text"), page)
    };
    let (said, paused) = page((0..50).chain(980..1_030).collect());
    let warning = said.lines().find_map(|line| line.strip_prefix("phi-bench: warning: "));
    let warning = warning.expect(&said);
    assert!(warning.contains("the prober paused") && paused.contains(warning), "{warning}");
    assert!(!page((0..100).collect()).1.contains("changes to your recordings"));
}
