//! Goal: `phi beat NAME -- PROGRAM` reports a declared job by the program's own status, and prints
//! nothing unless the result is lost.
#![expect(clippy::indexing_slicing, reason = "a test may fail with a panic")]

use std::fs;
use std::process::Output;

use nix::sys::signal::Signal::{SIGHUP, SIGKILL, SIGTERM};
use serde_json::{Value, json};

use super::host::{Host, Run, send, until};

const PROGRAM: &str = "echo runs; read code; exit $code";

fn table(every: &str, grace: &str) -> String {
    let user = nix::unistd::geteuid();
    format!("[services.job]\nuser = {user}\nevery = '{every}'\ngrace = '{grace}'\n")
}

fn daily() -> Host {
    Host::with_settings(&table("24h", "2h"))
}

fn reload(host: &Host, settings: &str) {
    fs::write(host.dir.path().join("phi.toml"), settings).expect("writable");
    send(host.agent.pid(), SIGHUP);
}

fn output(host: &Host, words: &str) -> Output {
    host.phi(words).output().expect("it runs")
}

fn status(host: &Host) -> String {
    String::from_utf8(output(host, "status /job").stdout).expect("text")
}

#[track_caller]
fn until_result(host: &Host, reason: &str, code: Option<u8>) {
    until(reason, || {
        let job = host.job();
        (&job["reason"], &job["code"]) == (&json!(reason), &json!(code))
    });
}

/// Starts a run that waits for its exit status.
fn start_run(host: &Host) -> Run {
    let run = host.beat("-- sh -c", PROGRAM);
    assert_eq!(run.line(), "runs");
    run
}

fn due_s(host: &Host) -> i64 {
    let due: jiff::Timestamp = host.job()["due"].as_str().expect("text").parse().expect("a time");
    due.as_second()
}

#[test]
fn a_new_job_is_unknown_and_no_problem() {
    let host = daily();
    let text = status(&host);
    assert!(text.contains("UNKNOWN") && text.contains("it has not run yet"), "{text}");
    assert!(text.contains("Due   a successful run, by "), "{text}");
    assert_eq!(host.code("status"), 0);
}

#[test]
fn the_status_of_the_program_decides() {
    let host = daily();
    for (script, status, reason, code) in [
        ("exit 3", Some(3), "exited", Some(3)),
        ("true", Some(0), "alive", None),
        ("kill $$", None, "killed", Some(15)),
        ("sleep 99 >/dev/null 2>&1 &", Some(0), "alive", None),
        ("exec ./missing 2>/dev/null", Some(127), "exited", Some(127)),
    ] {
        let mut run = host.beat("-- sh -c", script);
        assert_eq!(run.end().code(), status, "{script}");
        until_result(&host, reason, code);
        assert_eq!(run.all_warnings(), [""; 0], "{script}");
    }
    let text = status(&host);
    assert!(text.contains("why it failed") && !text.contains("--forget"), "{text}");
}

#[test]
fn a_requested_stop_is_a_success_only_with_status_0() {
    let host = daily();
    for (trap, reason, code) in
        [("-", "killed", Some(15)), ("'exit 0'", "alive", None), ("'exit 1'", "exited", Some(1))]
    {
        let script = format!("trap {trap} TERM; echo runs; while sleep 0.1; do :; done");
        let mut run = host.beat("-- sh -c", &script);
        assert_eq!(run.line(), "runs");
        send(run.pid(), SIGTERM);
        run.end();
        until_result(&host, reason, code);
    }
}

#[test]
fn a_run_that_hangs_becomes_overdue_and_the_last_one_to_end_decides() {
    let host = Host::with_settings(&table("10s", "0s"));
    let mut hung = start_run(&host);
    until_result(&host, "overdue", None);
    assert_eq!(host.history(), ["down"]);
    assert_eq!(host.code("beat job -- true"), 0);
    until_result(&host, "alive", None);
    hung.say("9");
    assert_eq!((hung.end().code(), hung.all_warnings()), (Some(9), vec![]));
    until_result(&host, "exited", Some(9));
}

#[test]
fn a_heartbeat_is_a_success_and_its_times_are_ignored() {
    let host = daily();
    let due = due_s(&host);
    for words in ["", "--every 100ms --grace 0s", "--every 100ms --grace 0s -- true"] {
        assert_eq!(host.code("beat job -- false"), 1);
        let Output { status, stdout, stderr } = output(&host, &format!("beat job {words}"));
        assert!(status.success() && stdout.is_empty() && stderr.is_empty(), "{words}");
        until_result(&host, "alive", None);
        assert!((due - 1..due + 600).contains(&due_s(&host)), "{words}");
    }
}

#[test]
fn a_job_has_no_check_and_only_the_settings_remove_it() {
    let host = daily();
    for words in ["beat job --forget", "beat job --while true"] {
        let Output { status, stderr, .. } = output(&host, words);
        let why = String::from_utf8(stderr).expect("text");
        assert!(status.code() == Some(1) && why.contains("settings declare"), "{why}");
    }
    reload(&host, "");
    until("it is gone", || host.job() == Value::Null);
}

#[test]
fn a_reload_adopts_a_job_with_its_deadline_even_during_a_run() {
    let host = Host::with_settings("");
    assert_eq!(host.code("beat job --every 1h --grace 1h"), 0);
    until_result(&host, "alive", None);
    let due = due_s(&host);
    reload(&host, &table("2h", "1h"));
    until("it is declared", || host.job()["declared"] == true);
    assert!((due + 3_600).abs_diff(due_s(&host)) <= 1);

    reload(&host, "");
    until("it is gone", || host.job() == Value::Null);
    let mut run = start_run(&host);
    host.until("up");
    reload(&host, &table("2h", "1h"));
    until_result(&host, "starting", None);
    send(run.pid(), SIGTERM);
    run.end();
    until_result(&host, "killed", Some(15));
}

#[test]
fn only_a_lost_result_brings_a_warning() {
    let mut host = daily();
    send(host.agent.pid(), SIGKILL);
    host.agent.end();
    let (mut first, mut second) = (start_run(&host), start_run(&host));
    host.start_again();
    // Both have found the new agent by then.
    host.stays("unknown");

    send(host.agent.pid(), SIGKILL);
    host.agent.end();
    first.say("0");
    assert!(first.end().success());
    let warnings = first.all_warnings();
    assert!(warnings.len() == 1 && warnings[0].contains("job is lost"), "{warnings:?}");

    host.start_again();
    until_result(&host, "starting", None);
    second.say("0");
    assert_eq!((second.end().code(), second.all_warnings()), (Some(0), vec![]));
    until_result(&host, "alive", None);
}
