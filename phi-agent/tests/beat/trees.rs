//! Goal: a service has ended or failed only when all its processes are gone.

use std::os::unix::process::ExitStatusExt;

use nix::sys::signal::Signal::{SIGCONT, SIGINT, SIGIO, SIGKILL, SIGSTOP, SIGTERM, SIGURG};

use super::host::{Host, Run, SEES_ALL, is_running, send, until};
use crate::launcher::PHI;
use crate::needs::Need;

const SH: &str = "--every 100ms -- sh -c";
/// Starts a master with a worker in a new session, as nginx does, and prints their ids.
const DAEMON: &str = "setsid sh -c 'echo $$; sleep 99 & echo $!; exec sleep 99' &";

#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn a_program_that_puts_itself_in_the_background_is_unknown() {
    let host = Host::start();
    let mut beat = host.beat(SH, DAEMON);
    let pids = [beat.printed_pid(), beat.printed_pid()];
    assert!(beat.end().success());
    beat.warning("--forking");
    host.stays("unknown");
    assert!(pids.into_iter().all(is_running));
}

#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn forking_follows_a_daemon_to_its_crash_or_its_stop() {
    for end in ["failed", "ended"] {
        let host = Host::start();
        let mut beat = host.beat(&format!("--forking {SH}"), DAEMON);
        let (master, worker) = (beat.printed_pid(), beat.printed_pid());
        host.until("up");
        host.stays("up");
        let (pid, signal) = if end == "failed" { (master, SIGKILL) } else { (beat.pid(), SIGTERM) };
        send(pid, signal);
        assert_eq!(beat.end().signal(), Some(signal as i32));
        assert_eq!(host.state(), end);
        assert!(!is_running(master) && !is_running(worker));
    }
}

#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn forking_outlives_a_helper_that_fails() {
    let host = Host::start();
    let mut beat =
        host.beat(&format!("--forking {SH}"), "(sleep 0.5; exit 1) & sleep 99 & echo $!");
    let server = beat.printed_pid();
    host.until("up");
    host.stays("up");
    send(server, SIGKILL);
    host.until("failed");
}

#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn a_stop_reaches_the_server_behind_a_script() {
    let host = Host::start();
    let mut beat = host.beat(SH, "sh -c 'echo $$; exec sleep 99'; echo done");
    let server = beat.printed_pid();
    send(beat.pid(), SIGTERM);
    assert_eq!(beat.end().signal(), Some(15));
    assert!(!is_running(server));
    assert_eq!(host.state(), "ended");
}

#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn a_process_that_remains_gets_one_sigterm_and_prevents_any_verdict() {
    let script = "echo $$; sh -c 'trap \"echo term\" TERM; echo $$; while :; do sleep 1; done'; :";
    for (signal, state) in [(SIGKILL, "down"), (SIGTERM, "unknown")] {
        let host = Host::start();
        let mut beat = host.beat(SH, script);
        let (main, worker) = (beat.printed_pid(), beat.printed_pid());
        send(main, signal);
        assert_eq!(beat.line(), "term");
        host.until(state);
        assert!(is_running(beat.pid()), "the report does not wait for the worker");
        beat.end();
        assert!(beat.warning("neither ended nor failed").contains(&worker.to_string()));
        host.stays(state);
        assert!(is_running(worker));
        assert_eq!(beat.unread(), [""; 0]);
    }
}

#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn a_crash_spares_a_process_in_another_session() {
    let host = Host::start();
    let mut beat = host.beat(SH, "setsid sh -c 'echo $$; exec sleep 99' & read _; exit 3");
    let other = beat.printed_pid();
    beat.say("");
    assert_eq!(beat.end().code(), Some(3));
    assert!(is_running(other));
    assert_eq!(host.state(), "down");
}

#[cfg(any(not(target_os = "linux"), phi_portable))]
#[test]
fn forking_is_refused_where_a_daemon_cannot_be_followed() {
    assert_eq!(Host::start().code("beat job --forking -- true"), 1);
}

#[test]
fn older_children_are_not_part_of_the_program() {
    let host = Host::start();
    let script = "sleep 99 & echo $!; exec \"$0\" beat job -- false";
    let mut beat = Run::start(host.command("sh").args(["-c", script, PHI]));
    let older = beat.printed_pid();
    assert_eq!(beat.end().code(), Some(1));
    assert!(is_running(older));
    assert_eq!(host.state(), if SEES_ALL { "failed" } else { "down" });
}

#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn orphans_are_reaped() {
    let host = Host::start();
    let mut beat = host.beat(SH, "(sleep 0.2 & echo $!); exec sleep 99");
    let orphan = format!("/proc/{}", beat.printed_pid());
    until("it is reaped", || !std::path::Path::new(&orphan).exists());
    host.until("up");
}

#[test]
fn the_loss_of_phi_beat_is_no_failure() {
    let host = Host::start();
    let mut beat = host.beat(SH, "sleep 99 & echo $!; echo $$; wait");
    let (worker, main) = (beat.printed_pid(), beat.printed_pid());
    host.until("up");
    send(beat.pid(), SIGKILL);
    host.until("down");
    host.stays("down");
    assert!(is_running(worker));
    assert_eq!(is_running(main), !SEES_ALL);
}

#[test]
fn a_crash_after_a_handled_sigint_is_a_failure() {
    if Need::Python3.is_missing() {
        return;
    }
    let host = Host::start();
    // A background job inherits an ignored SIGINT, and a shell cannot trap that.
    let reset = "import os, signal, sys\n\
        signal.signal(signal.SIGINT, signal.SIG_DFL); os.execv(sys.argv[1], sys.argv[1:])";
    let mut python = host.command("python3");
    python.args(["-c", reset, PHI, "beat", "job", "--", "sh", "-c"]);
    let mut beat = Run::start(python.arg("trap 'echo int' INT; echo $$; while :; do read _; done"));
    let main = beat.printed_pid();
    send(beat.pid(), SIGINT);
    assert_eq!(beat.line(), "int");
    host.until("up");
    send(main, SIGKILL);
    host.until("failed");
}

#[test]
fn signals_that_are_ignored_by_default_reach_the_program() {
    let host = Host::start();
    let traps = "trap 'echo SIGURG' URG; trap 'echo SIGIO' IO";
    let mut beat = host.beat(SH, &format!("{traps}; echo $$; while :; do sleep 0.1; done"));
    beat.printed_pid();
    for signal in [SIGURG, SIGIO] {
        send(beat.pid(), signal);
        assert_eq!(beat.line(), signal.as_str());
    }
}

#[test]
fn a_stopped_program_has_failed_until_it_continues() {
    let host = Host::start();
    let mut beat = host.beat(SH, "echo $$; exec sleep 99");
    let main = beat.printed_pid();
    send(main, SIGSTOP);
    host.until("failed");
    host.stays("failed");
    send(main, SIGCONT);
    host.until("up");
}

#[test]
fn a_missing_program_is_never_up() {
    let host = Host::start();
    for _ in 0..15 {
        assert_eq!(host.code("beat job -- /nonexistent"), 127);
    }
    assert_eq!(host.history(), ["down"]);
}
