//! A service that is up while a shell command succeeds.

use std::cell::Cell;
use std::io;
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use phi_node::internal::driver::clock;
use phi_node::internal::services::{ServiceReason, ServiceState};
use tokio::process::Command;
use tokio::signal::unix::{self, SignalKind};
use tokio::time::{Interval, sleep};

use super::output::Output;
use super::report::Report;
use super::reporter::Reporter;
use super::streak::{Outcome, Streak};
use super::{BeatArgs, shutdown, system, tree};
use crate::cli::exit::Exit;
use crate::cli::limited::{self, Group};
use crate::cli::signal::Signals;
use crate::cli::stderr::warn;

/// The time between two looks for the processes of a killed check.
const LOOK_AGAIN: Duration = Duration::from_millis(100);

/// Repeats the check until SIGTERM or SIGINT.
pub(super) async fn run(command: &str, args: &BeatArgs, reporter: Reporter) -> Result<(), Exit> {
    let mut signals = Signals::catch()?;
    let mut children = unix::signal(SignalKind::child())
        .map_err(|error| Exit::Failed(format!("cannot catch signals: {error}")))?;
    if finds_itself(command) {
        warn(
            "`pgrep -f` also finds this `phi beat`, so the check cannot fail; use `pgrep -x NAME`, \
             or a pattern such as '[w]orker'",
        );
    }
    // In a container, process 1 may never reap. A killed check would then seem to exist forever.
    let _left_to_process_one = system::adopt_orphans(true);
    let (mut checks, mut beats) = (reporter.ticks(), reporter.ticks());
    let last = Cell::new(Report::of(ServiceReason::Starting));
    let checking = async {
        let mut streak = Streak::new(args.ended_on);
        let mut check = Check { command, limit: args.limit, killed: None };
        loop {
            reap_during(next_check(&streak, &mut checks), &mut children).await;
            let began = clock::now();
            let (outcome, line) = check.run().await.unwrap_or_else(|error| {
                let line = format!("cannot start the check: {error}");
                warn(&line);
                (Outcome::NotStarted, line)
            });
            let mut report = streak.record(outcome);
            report.check_began = report.is_evidence.then_some(began);
            let is_down = report.reason.state() == ServiceState::Down;
            reporter.set_message(if is_down { &line } else { "" });
            if last.replace(report) != report || is_down {
                reporter.send(report);
            }
        }
    };
    // Heartbeats go on during a slow check, because only its limit may fail it.
    let beating = async {
        loop {
            beats.tick().await;
            reporter.send(last.get());
        }
    };
    let stopped = async { while signals.next().await == Signal::SIGHUP {} };
    tokio::select! {
        biased; // a stop of the whole control group also kills the check
        () = stopped => {}
        () = checking => {}
        () = beating => {}
    }
    reporter.set_message("");
    let report = shutdown::classify(Report::of(ServiceReason::Ended)).await;
    reporter.finish(report, async {}).await;
    Ok(())
}

async fn next_check(streak: &Streak, checks: &mut Interval) {
    if let Some(pause) = streak.pause(checks.period()) {
        sleep(pause).await;
        checks.reset();
    } else {
        checks.tick().await;
    }
}

/// A shell command that never runs twice at the same time.
struct Check<'a> {
    command: &'a str,
    limit: Duration,
    /// The process group of the last run, if that was killed. On a hung disk, it outlives SIGKILL.
    killed: Option<Pid>,
}

impl Check<'_> {
    /// Returns the outcome, and a line that explains it.
    async fn run(&mut self) -> io::Result<(Outcome, String)> {
        if let Some(group) = self.killed
            && limited::within(self.limit, until_gone(group)).await.is_none()
        {
            let line = format!("the last check (process group {group}) still hangs after SIGKILL");
            return Ok((Outcome::TimedOut, line));
        }
        self.killed = None;
        let mut shell = Command::new("/bin/sh");
        let output = Output::capture(shell.args(["-c", self.command]))?;
        let group = Group::start(&mut shell)?;
        let id = group.id();
        let (status, line) = output.during(group.finish(&[], self.limit)).await;
        let Some(status) = status? else {
            self.killed = id;
            return Ok((Outcome::TimedOut, line));
        };
        let code = status.code().and_then(|code| code.try_into().ok());
        Ok((code.map_or(Outcome::Killed, Outcome::Status), line))
    }
}

async fn until_gone(group: Pid) {
    loop {
        while tree::wait().is_some() {}
        // Processes of another user, as under `sudo`, count as gone. They got no SIGKILL, so they
        // may hang long after the service has recovered.
        if killpg(group, None).is_err() {
            return;
        }
        sleep(LOOK_AGAIN).await;
    }
}

/// Reaps the orphans that this process inherits. During a check, that would take its exit status.
async fn reap_during(pause: impl Future<Output = ()>, children: &mut unix::Signal) {
    tokio::pin!(pause);
    loop {
        while tree::wait().is_some() {}
        tokio::select! {
            biased;
            () = &mut pause => return,
            _ = children.recv() => {}
        }
    }
}

/// Returns whether the check searches all command lines for a text that its own contains.
fn finds_itself(command: &str) -> bool {
    let is_full = |word: &str| {
        word == "--full" || word.starts_with('-') && !word.starts_with("--") && word.contains('f')
    };
    command.split([';', '&', '|']).any(|part| {
        let mut words = part.split_whitespace().skip_while(|word| !word.ends_with("pgrep"));
        !part.contains(['[', '^']) && words.any(is_full)
    })
}
