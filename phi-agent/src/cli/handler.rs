//! `--exec`: runs the user's handler for one document after the other, until a signal ends that.

use std::cell::Cell;
use std::io;
use std::path::Path;
use std::process::ExitStatus;
use std::time::Duration;

use nix::sys::signal::Signal;
use tokio::process::Command;
use tokio::time::sleep;

use super::exit::Exit;
use super::limited;
use super::signal::Signals;
use super::stderr::{self, warn};
use crate::api::ask_error::AskError;

/// Between two attempts to reach the agent, or to start the handler.
const RETRY: Duration = Duration::from_millis(250);

/// A handler that has never started gets so many attempts. Its path is probably wrong.
const FIRST_ATTEMPTS: u32 = 8;

pub(super) struct Handler<'a> {
    pub(super) program: &'a Path,
    limit: Duration,
    has_started: Cell<bool>,
    is_running: Cell<bool>,
    is_last: Cell<bool>,
}

/// What one run of a handler gets.
pub(super) struct Call<'a> {
    /// The name of the event, for `PHI_EVENT` and for warnings.
    pub(super) event: &'a str,
    /// Further variables, without their prefix `PHI_EVENT_`.
    pub(super) variables: Vec<(String, String)>,
    /// The line for standard input.
    pub(super) input: String,
}

impl<'a> Handler<'a> {
    pub(super) const fn new(program: &'a Path, limit: Duration) -> Self {
        Self {
            program,
            limit,
            has_started: Cell::new(false),
            is_running: Cell::new(false),
            is_last: Cell::new(false),
        }
    }

    /// Does `work`, which calls this handler. A first signal lets a running handler finish; a
    /// second kills it.
    pub(super) async fn until_signal(
        &self,
        work: impl Future<Output = Result<(), Exit>>,
    ) -> Result<(), Exit> {
        let mut signals = Signals::catch()?;
        // The handler shares standard error, and may fill a pipe that has no reader.
        let _stderr = stderr::start();
        let stop = async {
            until_stop(&mut signals).await;
            if self.is_running.get() {
                self.is_last.set(true);
                warn("waiting for the handler to finish; a second signal kills it");
                until_stop(&mut signals).await;
            }
        };
        tokio::select! {
            biased;
            () = stop => Ok(()),
            ended = work => ended,
        }
    }

    /// Runs the handler. Returns whether it has succeeded, or [`Exit::Done`] after its last run.
    pub(super) async fn call(&self, call: &Call<'_>) -> Result<bool, Exit> {
        let (event, shown) = (call.event, self.program.display());
        let status = self.run_when_possible(call).await?;
        match status {
            Some(status) if status.success() => {}
            Some(status) => warn(&format!("{shown} failed for the event {event}: {status}")),
            None => warn(&format!("{shown} exceeded --limit for the event {event}: killed")),
        }
        if self.is_last.get() {
            return Err(Exit::Done);
        }
        Ok(status.is_some_and(|status| status.success()))
    }

    /// A file that is being replaced can be busy, missing or not executable. The event waits.
    async fn run_when_possible(&self, call: &Call<'_>) -> Result<Option<ExitStatus>, Exit> {
        let mut attempts = 0_u32;
        loop {
            let error = match self.run_once(call).await {
                Ok(status) => {
                    self.has_started.set(true);
                    return Ok(status);
                }
                Err(error) => format!("cannot run {}: {error}", self.program.display()),
            };
            attempts = attempts.saturating_add(1);
            if !self.has_started.get() && attempts == FIRST_ATTEMPTS {
                return Err(Exit::Failed(error));
            }
            if self.has_started.get() && attempts == 1 {
                warn(&format!("{error}; the events wait until it can run"));
            }
            sleep(RETRY).await;
        }
    }

    async fn run_once(&self, call: &Call<'_>) -> io::Result<Option<ExitStatus>> {
        let mut command = Command::new(self.program);
        command.env("PHI_EVENT", call.event);
        for (name, value) in &call.variables {
            command.env(format!("PHI_EVENT_{name}"), value);
        }
        let input = format!("{}\n", call.input);
        let group = limited::Group::start(&mut command)?;
        self.is_running.set(true);
        let ended = Box::pin(group.finish(input.as_bytes(), self.limit)).await;
        self.is_running.set(false);
        ended
    }
}

/// Service managers and logrotate send SIGHUP for a reload, and there is nothing to reload.
async fn until_stop(signals: &mut Signals) {
    while signals.next().await == Signal::SIGHUP {}
}

/// Opens a stream for the first time. It waits for an agent that may just not be ready; other
/// errors need the user.
pub(super) async fn open<T>(open: impl AsyncFn() -> Result<T, AskError>) -> Result<T, AskError> {
    match open().await {
        Err(error) if error.is_absence() || matches!(error, AskError::TimedOut { .. }) => {
            Ok(reopen(open).await)
        }
        opened => opened,
    }
}

/// Tries to open a stream until the agent is back.
pub(super) async fn reopen<T>(open: impl AsyncFn() -> Result<T, AskError>) -> T {
    let mut said = String::new();
    loop {
        sleep(RETRY).await;
        match open().await.map_err(|error| error.to_string()) {
            Ok(opened) => return opened,
            Err(why) if why != said => {
                warn(&format!("waiting for the agent: {why}"));
                said = why;
            }
            Err(_as_before) => {}
        }
    }
}
