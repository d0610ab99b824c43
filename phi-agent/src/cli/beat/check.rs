//! A service that is up while a shell command succeeds.

use std::cell::Cell;
use std::io;

use nix::sys::signal::Signal;
use tokio::process::Command;
use tokio::signal::unix::{self, SignalKind};
use tokio::time::{Interval, sleep};

use super::output::Output;
use super::report::Report;
use super::reporter::Reporter;
use super::streak::{Outcome, Streak};
use super::{BeatArgs, tree};
use crate::cli::exit::Exit;
use crate::cli::limited;
use crate::cli::signal::Signals;
use crate::cli::stderr::warn;
use crate::driver::clock;
use crate::services::{ServiceReason, ServiceState};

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
    let (mut checks, mut beats) = (reporter.ticks(), reporter.ticks());
    let last = Cell::new(Report::of(ServiceReason::Starting));
    let checking = async {
        let mut streak = Streak::new(args.ended_on);
        loop {
            reap_during(next_check(&streak, &mut checks), &mut children).await;
            let began = clock::now();
            let (outcome, line) = check(command, args).await.unwrap_or_else(|error| {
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
    reporter.finish(Report::of(ServiceReason::Ended)).await;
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

async fn check(command: &str, args: &BeatArgs) -> io::Result<(Outcome, String)> {
    let mut shell = Command::new("/bin/sh");
    let output = Output::capture(shell.args(["-c", command]))?;
    let (status, line) = output.during(limited::run(&mut shell, &[], args.limit)).await;
    let outcome = status?.map_or(Outcome::TimedOut, |status| {
        status.code().and_then(|code| code.try_into().ok()).map_or(Outcome::Killed, Outcome::Status)
    });
    Ok((outcome, line))
}

/// Reaps the orphans that process 1 inherits. During a check, that would take its exit status.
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
