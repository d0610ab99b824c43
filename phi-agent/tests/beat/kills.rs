//! Goal: the stop with which systemd answers a kill for lack of memory is no planned stop.
#![cfg(all(target_os = "linux", not(phi_portable)))]

use std::fs;

use nix::sys::signal::Signal::{SIGCONT, SIGINT, SIGKILL, SIGQUIT, SIGSTOP, SIGTERM};

use super::host::{Host, Run, is_running, send, until};
use crate::launcher::PHI;
use crate::needs::Need;

const SH: &str = "--every 100ms -- sh -c";

/// Method: `phi beat` is paused, so that it sees SIGTERM before it can reap the victim.
#[test]
fn a_kill_before_sigterm_is_a_failure() {
    let host = Host::start();
    let mut beat = host.beat(SH, "echo $$; exec sleep 99");
    let main = beat.printed_pid();
    host.until("up");
    send(beat.pid(), SIGSTOP);
    let stat = format!("/proc/{}/stat", beat.pid());
    until("it is paused", || fs::read_to_string(&stat).expect("it runs").contains(") T "));
    send(main, SIGKILL);
    until("it is dead", || !is_running(main));
    send(beat.pid(), SIGTERM);
    send(beat.pid(), SIGCONT);
    beat.end();
    assert_eq!(host.state(), "failed");
}

/// The worker is never reaped, so its SIGKILL stays pending.
#[test]
fn an_older_kill_of_a_worker_and_a_kill_after_sigterm_are_none() {
    if Need::Python3.is_missing() {
        return;
    }
    let program = "
import os, signal, time
signal.signal(15, lambda *_: print('term', flush=True))
print(os.getpid(), os.fork() or time.sleep(99), sep='\\n', flush=True)
time.sleep(99)";
    let host = Host::start();
    let mut beat = host.beat("--every 100ms -- python3 -c", program);
    let (main, worker) = (beat.printed_pid(), beat.printed_pid());
    send(worker, SIGKILL);
    until("it is dead", || !is_running(worker));
    send(beat.pid(), SIGTERM);
    assert_eq!(beat.line(), "term");
    send(main, SIGKILL);
    beat.end();
    assert_eq!(host.state(), "ended");
}

/// Returns the files that could count the kills in this control group, below `/sys/fs/cgroup`.
fn counters() -> Vec<String> {
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let file = |line: &str| {
        let old =
            line.split_once(":memory:").map(|it| format!("memory{}/memory.oom_control", it.1));
        old.or_else(|| Some(format!(".{}/memory.events", line.strip_prefix("0::")?)))
    };
    groups.lines().filter_map(file).collect()
}

/// Method: in a mount namespace, a plain directory stands in for the control groups. The program
/// exits with 0 at each signal. As `ExecStop=` does, the test also stops it unseen by `phi beat`.
#[test]
fn a_stop_just_after_the_counter_of_kills_rose_is_a_failure() {
    if Need::Python3.is_missing() || Need::UserNamespaces.is_missing() {
        return;
    }
    let cases = [
        (Kill::Never, Some(SIGTERM), "ended"),
        (Kill::Old, Some(SIGTERM), "ended"),
        (Kill::Recent, Some(SIGTERM), "failed"),
        (Kill::Recent, Some(SIGINT), "failed"),
        (Kill::Recent, Some(SIGQUIT), "failed"),
        (Kill::Recent, None, "failed"),
        (Kill::Never, None, "ended"),
    ];
    let program = "
import os, signal, time
for number in (2, 3, 15): signal.signal(number, lambda *_: os._exit(0))
print(os.getpid(), flush=True)
time.sleep(99)";
    for (file, (kill, signal, state)) in counters().iter().flat_map(|f| cases.map(|it| (f, it))) {
        let host = Host::start();
        let file = host.dir.path().join("groups").join(file);
        fs::create_dir_all(file.parent().expect("a folder")).expect("writable");
        let set = |count| fs::write(&file, format!("oom_kill_disable 0\noom_kill {count}\n"));
        set(7).expect("writable");
        let script =
            "mount --bind groups /sys/fs/cgroup && exec \"$0\" beat job -- python3 -c \"$1\"";
        let words = ["-rm", "sh", "-c", script, PHI, program];
        let mut beat = Run::start(host.command("unshare").args(words));
        let main = beat.printed_pid();
        host.until("up");
        if kill != Kill::Never {
            set(8).expect("writable");
        }
        if kill == Kill::Old {
            host.stays("up");
            host.stays("up");
        }
        match signal {
            Some(signal) => send(beat.pid(), signal),
            None => send(main, SIGTERM),
        }
        beat.end();
        assert_eq!(host.state(), state, "{kill:?}, {signal:?}, {}", file.display());
        assert_eq!(host.job().to_string().contains("out of memory"), state == "failed");
    }
}

/// When the counter of kills rises.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kill {
    Never,
    Old,
    Recent,
}
