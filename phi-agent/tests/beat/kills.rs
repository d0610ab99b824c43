//! Goal: the SIGTERM with which systemd answers a kill for lack of memory is no planned stop.
#![cfg(all(target_os = "linux", not(phi_portable)))]

use std::fs;

use nix::sys::signal::Signal::{SIGCONT, SIGKILL, SIGSTOP, SIGTERM};

use crate::host::{Host, PHI, Run, is_running, send, until};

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

/// Method: in a mount namespace, a plain folder stands in for the control groups.
#[test]
fn a_stop_just_after_the_counter_of_kills_rose_is_a_failure() {
    let cases = [(7, false, "ended"), (8, false, "failed"), (8, true, "ended")];
    for (file, (count, is_old, state)) in counters().iter().flat_map(|f| cases.map(|it| (f, it))) {
        let host = Host::start();
        if !host.command("unshare").args(["-rm", "true"]).status().is_ok_and(|it| it.success()) {
            return; // this host allows no namespaces
        }
        let file = host.dir.path().join("groups").join(file);
        fs::create_dir_all(file.parent().expect("a folder")).expect("writable");
        let set = |count| fs::write(&file, format!("oom_kill_disable 0\noom_kill {count}\n"));
        set(7).expect("writable");
        let script = "mount --bind groups /sys/fs/cgroup && exec \"$0\" beat job -- sleep 99";
        let mut beat = Run::start(host.command("unshare").args(["-rm", "sh", "-c", script, PHI]));
        host.until("up");
        set(count).expect("writable");
        if is_old {
            host.stays("up");
            host.stays("up");
        }
        send(beat.pid(), SIGTERM);
        beat.end();
        assert_eq!(host.state(), state, "{}", file.display());
        assert_eq!(host.job().to_string().contains("out of memory"), state == "failed");
    }
}
