//! Goal: only a check that ran and failed three times is evidence.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt;

use nix::sys::signal::Signal::{SIGCONT, SIGKILL, SIGSTOP, SIGTERM};

use super::host::{Host, Run, send, until};
use crate::launcher::PHI;
use crate::needs::Need;

#[test]
fn three_failures_are_evidence_at_any_interval_and_show_their_last_line() {
    let host = Host::start();
    // A fourth check would wait, so that it cannot change the count.
    let check = "while [ \"$(wc -l <runs)\" -eq 3 ]; do sleep 0.1; done
        echo >>runs; echo first; echo no route >&2; false";
    fs::write(host.dir.path().join("runs"), "").expect("writable");
    let beat = host.beat("--every 1h --limit 1m --while", check);
    host.until("failed");
    assert_eq!(fs::read(host.dir.path().join("runs")).expect("it ran").len(), 3);
    assert!(host.job().to_string().contains("no route"), "{}", host.job());
    assert_eq!(beat.warning(""), "no route");
}

/// Method: the interval is far longer than the test waits, so only a repeated check can pass.
#[test]
fn a_failure_holds_only_while_checks_confirm_it_also_in_maintenance() {
    let host = Host::start();
    let _beat = host.beat("--every 1h --while", "echo >>runs; [ -e back ]");
    let runs = || fs::read(host.dir.path().join("runs")).expect("it ran").len();
    let maintain = |time| {
        let words = ["beat", "job", "--back-within", time];
        assert!(host.command(PHI).args(words).status().expect("it runs").success());
    };
    host.until("failed");
    until("a fourth check", || runs() > 3);
    maintain("1h");
    let before = runs();
    until("a check in maintenance", || runs() > before);
    fs::write(host.dir.path().join("back"), "").expect("writable");
    maintain("0s");
    host.until("up");
}

#[test]
fn two_failures_are_only_an_alarm() {
    let host = Host::start();
    // The third check waits for the test. A later one must not outlive the directory.
    let check = "echo >>runs; [ $(wc -l <runs) -gt 2 ] &&
        until [ -e go ] || [ ! -e runs ]; do sleep 0.1; done";
    let _beat = host.beat("--every 100ms --limit 1m --while", check);
    until("three runs", || fs::read(host.dir.path().join("runs")).is_ok_and(|it| it.len() == 3));
    host.stays("down");
    fs::write(host.dir.path().join("go"), "").expect("writable");
    host.until("up");
}

#[test]
fn a_check_that_floods_still_has_its_limit() {
    let host = Host::start();
    let _beat = host.beat("--limit 100ms --while", "yes busy");
    host.until("failed");
    assert!(host.job().to_string().contains("check-timeout"), "{}", host.job());
}

/// Starts `phi beat` with a named pipe as its log. Returns the end that nobody reads yet.
fn with_blocked_log(host: &Host, words: &str, last: &str) -> (Run, fs::File) {
    assert!(host.command("mkfifo").arg("log").status().expect("it runs").success());
    let script = format!("exec \"$0\" beat job --every 100ms {words} \"$1\" 2>log");
    let beat = Run::start(host.command("sh").args(["-c", &script, PHI, last]));
    (beat, fs::File::open(host.dir.path().join("log")).expect("a pipe"))
}

#[test]
fn a_blocked_log_delays_and_fails_no_check() {
    let host = Host::start();
    let check = "echo >>runs; yes noise | head -c 500000 >&2; [ ! -e dead ]";
    let (mut beat, log) = with_blocked_log(&host, "--while", check);
    until("nine runs", || fs::read(host.dir.path().join("runs")).is_ok_and(|it| it.len() > 8));
    assert_eq!(host.history(), ["up"]);
    fs::write(host.dir.path().join("dead"), "").expect("writable");
    host.until("failed");
    let mut lines = BufReader::new(&log).lines().map_while(Result::ok).take(500_000);
    assert!(lines.any(|line| line.ends_with("bytes of the log are missing here")));
    send(beat.pid(), SIGTERM);
    assert!(beat.end().success());
}

/// Method: the log is full when `phi beat` warns that its socket is missing.
#[test]
fn a_warning_to_a_blocked_log_holds_up_no_report() {
    for (form, last) in [("--while", "true"), ("-- sleep", "99")] {
        let host = Host::start();
        let link = host.dir.path().join("link");
        symlink(host.socket(), &link).expect("a free path");
        let (_beat, _log) = with_blocked_log(&host, &format!("--socket link {form}"), last);
        let _flood = Run::start(host.command("sh").args(["-c", "exec yes >log"]));
        host.until("up");
        fs::remove_file(&link).expect("its own");
        host.until("down");
        symlink(host.socket(), &link).expect("a free path");
        host.until("up");
    }
}

#[test]
fn a_missing_check_is_an_alarm_but_no_evidence() {
    let host = Host::start();
    let beat = host.beat("--every 100ms --while", "/nonexistent");
    for _ in 0..4 {
        beat.warning("not found");
    }
    host.stays("down");
}

#[test]
fn the_loss_of_the_checker_is_no_failure() {
    let host = Host::start();
    let beat = host.beat("--every 100ms --while", "true");
    for signal in [SIGSTOP, SIGKILL] {
        send(beat.pid(), SIGCONT);
        host.until("up");
        send(beat.pid(), signal);
        host.until("down");
        host.stays("down");
    }
}

#[test]
fn a_check_that_finds_itself_gets_a_warning() {
    let host = Host::start();
    for (check, is_wrong) in [
        ("exec pgrep -f worker", true),
        ("/usr/bin/pgrep -u 0 -af worker", true),
        ("pgrep -f '[w]orker'", false),
        ("pgrep -x worker && test -f pid", false),
    ] {
        let beat = host.beat("--while", &format!("echo checked >&2; exit; {check}"));
        assert_eq!(beat.warning("").contains("finds this `phi beat`"), is_wrong, "{check}");
    }
}

/// Method: each check leaves an orphan when it is killed, and counts the zombies that it finds.
#[test]
fn process_one_reaps_what_a_check_leaves() {
    if Need::PidNamespaces.is_missing() {
        return;
    }
    let host = Host::start();
    let unshare = ["-rpf", "--mount-proc", "--kill-child"];
    let check = "echo zombies $(cat /proc/[0-9]*/stat 2>&1 | grep -c '(sleep) Z') >&2; sleep 99; :";
    let words = [PHI, "beat", "job", "--limit", "1s", "--while", check];
    let beat = Run::start(host.command("unshare").args(unshare).args(words));
    for line in [(); 4].map(|()| beat.warning("zombies")) {
        // A check can start before the orphan of the last one has died.
        assert!(["zombies 0", "zombies 1"].contains(&line.as_str()), "{line}");
    }
}

/// Method: a child of this test joins the process group of a check. It outlives SIGKILL as a
/// zombie, until the test reaps it.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn no_check_starts_while_a_killed_one_exists() {
    let host = Host::start();
    let check = "echo group $$ >&2; [ -e back ] || exec sleep 99";
    let beat = host.beat("--every 100ms --limit 1s --while", check);
    let group = beat.warning("group ").replace("group ", "").parse().expect("a number");
    let mut stuck = host.command("true").process_group(group).spawn().expect("the check runs");
    host.until("failed");
    assert!(host.job().to_string().contains(&format!("group {group})")), "{}", host.job());
    fs::write(host.dir.path().join("back"), "").expect("writable");
    host.stays("failed");
    assert_eq!(beat.warnings(), [""; 0]);
    stuck.wait().expect("a child");
    host.until("up");
}

/// Method: process 1 is `sleep`, as in many containers. Each killed check leaves an orphan.
#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn checks_go_on_after_a_timeout_if_process_one_never_reaps() {
    if Need::PidNamespaces.is_missing() {
        return;
    }
    let host = Host::start();
    let script =
        "\"$0\" beat job --limit 300ms --while '[ -e back ] || sleep 99; :' & exec sleep 99";
    let words = ["-rpf", "--mount-proc", "--kill-child", "sh", "-c", script, PHI];
    let _beat = Run::start(host.command("unshare").args(words));
    host.until("failed");
    fs::write(host.dir.path().join("back"), "").expect("writable");
    host.until("up");
}
