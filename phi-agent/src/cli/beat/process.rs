//! A service that is up while a child process runs.

use std::ffi::OsString;
use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::ExitStatus;
use std::task::Poll;

use nix::sys::prctl;
use nix::sys::signal::Signal::{self, SIGHUP, SIGINT, SIGKILL, SIGQUIT, SIGTERM};
use nix::sys::signal::kill;
use nix::unistd::{Pid, getpid, getppid};
use tokio::process::Command;
use tokio::signal::unix::{self, SignalKind};

use super::BeatArgs;
use super::reporter::Reporter;
use super::watchdog::Watchdog;
use crate::cli::exit::{Exit, warn};
use crate::cli::limited;
use crate::services::ServiceReason;

const FORWARDED: [Signal; 8] = [
    SIGTERM,
    SIGINT,
    SIGHUP,
    SIGQUIT,
    Signal::SIGUSR1,
    Signal::SIGUSR2,
    Signal::SIGALRM,
    Signal::SIGWINCH,
];

/// Runs the program, and returns its exit status as a shell would.
pub(super) async fn run(args: &BeatArgs, reporter: Reporter) -> Result<Exit, Exit> {
    let (status, was_asked) = match supervise(args, &reporter).await {
        Ok(end) => end,
        Err(error) => {
            reporter.finish(ServiceReason::Failed, 0).await;
            return Err(Exit::Failed(format!("cannot run the program: {error}")));
        }
    };
    let signal = status.signal();
    let code =
        signal.or_else(|| status.code()).and_then(|it| it.try_into().ok()).unwrap_or(u8::MAX);
    let is_asked_for = signal.is_some_and(|it| matches!(it.try_into(), Ok(SIGTERM | SIGINT)));
    match signal {
        _ if status.success() || was_asked || is_asked_for => {
            reporter.finish(ServiceReason::Ended, 0)
        }
        Some(_) => reporter.finish(ServiceReason::Killed, code),
        None => reporter.finish(ServiceReason::Exited, code),
    }
    .await;
    Ok(Exit::Status(if signal.is_some() { code.saturating_add(128) } else { code }))
}

/// Returns how the program ended, and whether it had been asked to.
async fn supervise(args: &BeatArgs, reporter: &Reporter) -> io::Result<(ExitStatus, bool)> {
    let catch = |signal| Ok((signal, unix::signal(SignalKind::from_raw(signal as i32))?));
    let forwarded = FORWARDED.into_iter().filter(|signal| !is_ignored(*signal));
    let mut signals = forwarded.map(catch).collect::<io::Result<Vec<_>>>()?;
    let mut command = Command::new("/proc/self/exe");
    command.args(["beat", "child", "--child-of", &getpid().to_string(), "--"]).args(&args.program);
    let watchdog = args.watchdog.then(|| Watchdog::offer(&mut command, reporter.every));
    let watchdog = watchdog.transpose()?;
    let mut child = command.spawn()?;
    let pid = limited::pid(&child).ok_or(io::ErrorKind::NotFound)?;
    // What to report at each tick. `None` while the program sends its own heartbeats.
    let mut usual =
        Some(if args.watchdog { ServiceReason::Starting } else { ServiceReason::Alive });
    let (mut ticks, mut was_asked) = (reporter.ticks(), false);
    loop {
        let heartbeat = tokio::select! {
            biased;
            signal = next(&mut signals) => {
                was_asked |= matches!(signal, SIGTERM | SIGINT);
                let _has_ended = kill(pid, signal);
                None
            }
            status = child.wait() => return Ok((status?, was_asked)),
            _ = ticks.tick() => usual.filter(|_| !is_stopped(pid)),
            Some(said) = async { watchdog.as_ref()?.next().await } => {
                usual = None;
                Some(said)
            }
        };
        if let Some(reason) = heartbeat {
            reporter.send(reason, 0);
        }
    }
}

async fn next(signals: &mut [(Signal, unix::Signal)]) -> Signal {
    std::future::poll_fn(|cx| {
        let caught =
            signals.iter_mut().find_map(|it| it.1.poll_recv(cx).is_ready().then_some(it.0));
        caught.map_or(Poll::Pending, Poll::Ready)
    })
    .await
}

/// Returns whether this process ignores a signal, as under `nohup`. The program inherits that,
/// unless the signal is caught here.
fn is_ignored(signal: Signal) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|digits| u64::from_str_radix(digits.trim(), 16).ok());
    mask.is_some_and(|mask| mask >> (signal as u32 - 1) & 1 == 1)
}

/// Returns whether a signal has stopped the process.
fn is_stopped(pid: Pid) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(") ").is_some_and(|(_name, rest)| rest.starts_with('T'))
}

/// Replaces this process with the program. It dies with its parent, which cannot forward SIGKILL.
/// Otherwise a service that is reported as down would still run.
pub(super) fn become_program(parent: i32, words: &[OsString]) -> Exit {
    let is_tied = prctl::set_pdeathsig(SIGKILL).is_ok() && getppid().as_raw() == parent;
    let Some((program, args)) = words.split_first().filter(|_| is_tied) else {
        return Exit::Failed("cannot tie the program to `phi beat`".to_owned());
    };
    let error = std::process::Command::new(program).args(args).exec();
    warn(&format!("cannot run {}: {error}", program.display()));
    Exit::Status(if error.kind() == io::ErrorKind::NotFound { 127 } else { 126 })
}
