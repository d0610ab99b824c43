//! Goal: `--watchdog` understands what `sd_notify(3)` describes.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixDatagram;

use nix::sys::signal::Signal::{SIGCONT, SIGKILL, SIGSTOP, SIGTERM};
use nix::sys::signal::killpg;

use super::host::{Host, Run, send};
use crate::needs::Need;

/// Runs each line of its input as Python, and feeds the watchdog in between.
const PROGRAM: &str = "
import os, select, socket, sys, time
def notify(text):
    name = os.environ['NOTIFY_SOCKET'].replace('@', '\\0')
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as it: it.sendto(text.encode(), name)
feeds = False
# A line may arrive in pieces. Without a buffer, `select` also sees each line that is not read yet.
lines = open(0, 'rb', buffering=0)
while True:
    if select.select([0], [], [], 0.1)[0]:
        exec(lines.readline() or 'sys.exit()')
        print('done', flush=True)
    if feeds: notify('WATCHDOG=1')
";
const WORDS: &str = "beat job --watchdog --every 100ms -- python3 -c";

fn start(host: &Host) -> Run {
    let mut beat = Run::start(host.phi(WORDS).arg(PROGRAM));
    run(&mut beat, "feeds = True");
    host.until("up");
    beat
}

fn run(beat: &mut Run, code: &str) {
    beat.say(code);
    assert_eq!(beat.line(), "done");
}

#[test]
fn a_hang_is_a_failure_and_shows_the_status() {
    if Need::Python3.is_missing() {
        return;
    }
    let host = Host::start();
    let mut beat = start(&host);
    run(&mut beat, "feeds = False; notify('STATUS=waiting for ' + 'ü' * 999)");
    host.until("failed");
    assert!(host.job().to_string().contains("waiting for ü"), "{}", host.job());
    run(&mut beat, "feeds = True");
    host.until("up");
}

#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn a_program_that_drops_root_can_still_feed() {
    if Need::Python3.is_missing() || Need::Root.is_missing() {
        return;
    }
    for mode in [0o755, 0o700] {
        let host = Host::start();
        fs::set_permissions(&host.dir, PermissionsExt::from_mode(mode)).expect("its own");
        let mut beat = Run::start(host.phi(WORDS).arg(PROGRAM));
        run(&mut beat, "os.setgid(65534); os.setuid(65534); feeds = True");
        host.until("up");
        host.stays("up");
        run(&mut beat, "feeds = False");
        host.until("failed");
    }
}

#[test]
fn another_user_cannot_notify() {
    if Need::Python3.is_missing() || Need::Root.is_missing() {
        return;
    }
    let host = Host::start();
    let mut beat = start(&host);
    beat.say("print(os.environ['NOTIFY_SOCKET'], flush=True)");
    let mut other = host.command("python3");
    let mut other = Run::start(other.args(["-c", PROGRAM]).env("NOTIFY_SOCKET", beat.line()));
    // With the fallbacks, the directory keeps other users out.
    run(&mut other, "os.setuid(65534)");
    run(&mut other, "os.path.exists(os.environ['NOTIFY_SOCKET']) and notify('WATCHDOG=trigger')");
    host.stays("up");
}

#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn the_watchdog_needs_no_temporary_directory() {
    if Need::Python3.is_missing() {
        return;
    }
    let host = Host::start();
    let mut beat = Run::start(host.phi(WORDS).arg(PROGRAM).env("TMPDIR", "/proc"));
    run(&mut beat, "notify('READY=1'); feeds = True");
    host.until("up");
}

#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn a_service_that_is_stopping_has_not_ended() {
    if Need::Python3.is_missing() {
        return;
    }
    let host = Host::start();
    let mut beat = start(&host);
    run(&mut beat, "os.wait() if os.fork() else (notify('STOPPING=1'), os._exit(0))");
    host.stays("up");
    run(&mut beat, "notify('STOPPING=1')");
    host.until("unknown");
    host.stays("unknown");
    run(&mut beat, "feeds = False");
    host.stays("unknown");
    beat.say("sys.exit()");
    assert!(beat.end().success());
    assert_eq!(host.history(), ["up", "ended"]);
}

#[test]
fn under_a_service_manager_one_heartbeat_does_not_end_the_start() {
    if Need::Python3.is_missing() {
        return;
    }
    for next in ["READY=1", "WATCHDOG=1"] {
        let host = Host::start();
        let path = host.dir.path().join("manager");
        let _manager = UnixDatagram::bind(&path).expect("a free path");
        let mut beat = Run::start(host.phi(WORDS).arg(PROGRAM).env("NOTIFY_SOCKET", path));
        run(&mut beat, "notify('WATCHDOG=1')");
        host.until("unknown");
        host.stays("unknown");
        assert_eq!(host.history(), [""; 0]);
        run(&mut beat, &format!("notify('{next}')"));
        host.until("failed");
        assert_eq!(host.history(), ["up", "down"]);
    }
}

#[test]
fn a_slow_stop_is_no_failure() {
    if Need::Python3.is_missing() {
        return;
    }
    let host = Host::start();
    let mut beat = start(&host);
    run(&mut beat, "import signal; signal.signal(15, lambda *_: globals().update(feeds=False))");
    send(beat.pid(), SIGTERM);
    host.until("unknown");
    host.stays("unknown");
    beat.say("sys.exit(1)");
    host.until("ended");
}

#[test]
fn a_heartbeat_does_not_undo_a_trigger() {
    if Need::Python3.is_missing() {
        return;
    }
    let host = Host::start();
    let mut beat = start(&host);
    run(&mut beat, "notify('WATCHDOG=trigger')");
    host.until("failed");
    host.stays("failed");
}

#[test]
fn a_program_can_ask_for_more_time() {
    if Need::Python3.is_missing() {
        return;
    }
    for (more, less) in [("EXTEND_TIMEOUT_USEC=8000000", ""), ("WATCHDOG_USEC=99000000", "1")] {
        let host = Host::start();
        let mut beat = start(&host);
        run(&mut beat, &format!("feeds = False; notify('{more}')"));
        host.stays("up");
        run(&mut beat, &format!("notify('WATCHDOG_USEC={less}')"));
        host.until("failed");
    }
}

#[test]
#[cfg_attr(any(not(target_os = "linux"), phi_portable), ignore = "needs Linux")]
fn mainpid_names_the_process_that_counts() {
    if Need::Python3.is_missing() {
        return;
    }
    let host = Host::start();
    let mut beat = start(&host);
    run(&mut beat, "notify('MAINPID=1')"); // not a process of the program
    beat.say("pid = os.fork(); pid and (notify(f'MAINPID={pid}'), os._exit(0))");
    assert_eq!(beat.line(), "done");
    host.stays("up");
    beat.say("print(os.getpid(), flush=True)");
    send(beat.printed_pid(), SIGKILL);
    host.until("failed");
}

#[test]
fn the_heartbeats_of_a_child_count() {
    if Need::Python3.is_missing() {
        return;
    }
    let host = Host::start();
    let mut beat = Run::start(host.phi(WORDS).arg(PROGRAM));
    run(&mut beat, "os.wait() if os.fork() else None; feeds = True");
    host.until("up");
    host.stays("up");
}

/// Method: stop both for longer than the watchdog allows, as a paused container does.
#[test]
fn time_in_which_phi_beat_did_not_run_is_no_evidence() {
    if Need::Python3.is_missing() {
        return;
    }
    let host = Host::start();
    let beat = start(&host);
    let mut failed = Run::start(&mut host.phi("wait db/job failed --timeout 6s"));
    killpg(beat.pid(), SIGSTOP).expect("it runs");
    host.until("down");
    host.stays("down");
    killpg(beat.pid(), SIGCONT).expect("it runs");
    host.until("up");
    assert_eq!(failed.end().code(), Some(1));
}
