//! Goal: `phi beat NAME -- PROGRAM` reports a declared job by the program's own status, and prints
//! nothing unless the result is lost.
#![expect(clippy::indexing_slicing, reason = "a test may fail with a panic")]

use std::process::Output;
use std::time::Duration;
use std::{fs, thread};

use nix::sys::signal::Signal::{SIGCONT, SIGHUP, SIGKILL, SIGSTOP, SIGTERM};
use serde_json::{Value, json};

use super::host::{Host, Run, SEES_ALL, is_running, send, until};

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
fn a_requested_stop_is_never_a_success() {
    let host = daily();
    for (trap, reason, code) in [
        ("-", "killed", Some(15)),
        ("'exit 1'", "exited", Some(1)),
        ("'exit 0'", "killed", Some(15)),
    ] {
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
fn a_signal_ends_the_wait_of_a_result_and_only_a_lost_one_brings_a_warning() {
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
    thread::sleep(Duration::from_secs(4));
    send(first.pid(), SIGTERM);
    assert!(first.end().success());
    let warnings = first.all_warnings();
    assert!(warnings.len() == 1 && warnings[0].contains("job is lost"), "{warnings:?}");

    host.start_again();
    until_result(&host, "starting", None);
    second.say("0");
    assert_eq!((second.end().code(), second.all_warnings()), (Some(0), vec![]));
    until_result(&host, "alive", None);
}

#[test]
fn a_stop_before_any_agent_has_answered_is_a_failure_too() {
    let host = daily();
    send(host.agent.pid(), SIGSTOP);
    let script = "trap 'echo stops; exit 0' TERM; echo runs; while sleep 0.1; do :; done";
    let mut run = host.beat("-- sh -c", script);
    assert_eq!(run.line(), "runs");
    send(run.pid(), SIGTERM);
    assert_eq!(run.line(), "stops");
    send(host.agent.pid(), SIGCONT);
    assert!(run.end().success());
    until_result(&host, "killed", Some(15));
}

#[test]
fn a_result_waits_for_an_agent_that_stalls_or_is_stopped() {
    for stalls in [true, false] {
        let mut host = daily();
        let mut run = start_run(&host);
        host.stays("unknown"); // it knows its job by then
        send(host.agent.pid(), if stalls { SIGSTOP } else { SIGKILL });
        run.say("3");
        thread::sleep(Duration::from_secs(6));
        if stalls {
            send(host.agent.pid(), SIGCONT);
        } else {
            host.start_again();
        }
        assert_eq!((run.end().code(), run.all_warnings()), (Some(3), vec![]));
        until_result(&host, "exited", Some(3));
    }
}

/// Runs a program that leaves a process behind, and then does `end`. Returns whether that survives.
fn spares_leftover(host: &Host, flags: &str, end: &str) -> bool {
    let script = format!("sleep 99 >/dev/null 2>&1 & echo $!; {end}");
    let mut run = host.beat(&format!("{flags} -- sh -c"), &script);
    let leftover = run.printed_pid();
    run.end();
    is_running(leftover)
}

#[test]
fn only_what_is_known_to_be_a_server_is_cleaned_up() {
    let (job, mut server) = (daily(), Host::start());
    for end in ["exit 1", "kill $PPID; wait"] {
        assert!(spares_leftover(&job, "", end), "{end}");
        assert!(spares_leftover(&job, "--port 1", end), "the agent knows better");
        assert_eq!(spares_leftover(&server, "", end), !SEES_ALL, "{end}");
    }
    send(server.agent.pid(), SIGKILL);
    server.agent.end();
    assert!(spares_leftover(&server, "", "exit 1"));
    assert_eq!(spares_leftover(&server, "--port 1", "exit 1"), !SEES_ALL);
}

fn metric(host: &Host) -> f64 {
    let page = host.get("/metrics");
    let name = "phi_job_last_success_timestamp_seconds{member=\"db\",name=\"job\"} ";
    page.lines().find_map(|line| line.strip_prefix(name)).expect(name).parse().expect("a number")
}

#[test]
fn the_last_success_and_a_failure_outlast_a_restart() {
    let mut host = daily();
    assert!(status(&host).contains("Last  success: none yet") && metric(&host) == 0.0);
    assert_eq!(host.code("beat job -- true"), 0);
    until_result(&host, "alive", None);
    let (good, due) = (host.job()["last_success"].clone(), due_s(&host));
    let time: jiff::Timestamp = good.as_str().expect("text").parse().expect("a time");
    assert!(time.duration_until(jiff::Timestamp::now()).as_secs() < 600);

    assert_eq!(host.code("beat job -- false"), 1);
    send(host.agent.pid(), SIGTERM);
    host.agent.end();
    host.start_again();
    host.until("failed");
    assert_eq!(host.job()["last_success"], good);
    assert!(due.abs_diff(due_s(&host)) <= 1);
    assert!((metric(&host) - time.as_duration().as_secs_f64()).abs() < 0.01);
    let text = status(&host);
    assert!(text.contains("Last  success: ") && text.contains("Due   a successful run"), "{text}");
}

/// Method: the write blocks while it opens a named pipe in place of its new file.
#[test]
fn a_stop_waits_for_a_slow_disk_to_take_a_result() {
    let mut host = daily();
    let state = |name| host.dir.path().join(name);
    until("the job is saved", || state("services.json").exists());
    host.stays("unknown");
    let pipe = state("services.new");
    nix::unistd::mkfifo(&pipe, nix::sys::stat::Mode::S_IRWXU).expect("a free path");
    assert_eq!(host.code("beat job -- false"), 1);
    send(host.agent.pid(), SIGTERM);
    thread::sleep(Duration::from_secs(2));
    assert!(is_running(host.agent.pid()), "it has not waited");
    // This ends the write with an error, and the last attempt finds a disk that works.
    let moved = state("pipe");
    fs::rename(&pipe, &moved).expect("writable");
    fs::read(moved).expect("the agent writes");
    assert!(host.agent.end().success());
    host.start_again();
    until_result(&host, "exited", Some(1));
}
