//! A service that is up while a shell command succeeds.

use std::cell::Cell;
use std::process::Stdio;

use nix::sys::signal::Signal;
use tokio::process::Command;

use super::BeatArgs;
use super::reporter::Reporter;
use crate::cli::exit::{Exit, warn};
use crate::cli::limited;
use crate::cli::signal::Signals;
use crate::services::ServiceReason;

/// Repeats the check until SIGTERM or SIGINT.
pub(super) async fn run(command: &str, args: &BeatArgs, reporter: Reporter) -> Result<(), Exit> {
    let mut signals = Signals::catch()?;
    let (mut checks, mut beats) = (reporter.ticks(), reporter.ticks());
    let last = Cell::new((ServiceReason::Starting, 0));
    let checking = async {
        loop {
            checks.tick().await;
            let result = check(command, args).await;
            if last.replace(result) != result {
                reporter.send(result.0, result.1);
            }
        }
    };
    // Heartbeats go on during a slow check, because only its limit may fail it.
    let beating = async {
        loop {
            beats.tick().await;
            reporter.send(last.get().0, last.get().1);
        }
    };
    let stopped = async { while signals.next().await == Signal::SIGHUP {} };
    tokio::select! {
        () = checking => {}
        () = beating => {}
        () = stopped => {}
    }
    reporter.finish(ServiceReason::Ended, 0).await;
    Ok(())
}

async fn check(command: &str, args: &BeatArgs) -> (ServiceReason, u8) {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", command]).stdout(Stdio::null());
    match limited::run(&mut shell, &[], args.limit).await {
        Ok(Some(status)) => match status.code().and_then(|code| u8::try_from(code).ok()) {
            Some(0) => (ServiceReason::Alive, 0),
            Some(code) if Some(code) == args.ended_on => (ServiceReason::Ended, 0),
            code => (ServiceReason::CheckFailed, code.unwrap_or(0)),
        },
        Ok(None) => (ServiceReason::CheckTimeout, 0),
        Err(error) => {
            warn(&format!("cannot start the check: {error}"));
            (ServiceReason::Starting, 0) // that says nothing about the service
        }
    }
}
