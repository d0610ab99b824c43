//! One agent on loopback. Its process waits for a signal to start, so that hundreds start at once.

use std::fs;
use std::process::{Command, Stdio};

use anyhow::Result;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::child::{OutputFile, Running};
use crate::programs::{Place, Program};
use crate::tool;

/// An agent. It is killed when this is dropped.
pub(super) struct Process {
    command: Command,
    running: Running,
    events: OutputFile,
}

impl Process {
    /// Creates the process. It becomes the agent after [`Self::start`].
    pub(super) fn prepare(program: &Program, place: &Place<'_>) -> Result<Self> {
        fs::create_dir(place.folder)?;
        let [events, log] = ["events", "log"].map(|kind| place.folder.with_extension(kind));
        let mut command = tool::tied_to_parent();
        command.args(["sh", "-c", r#"read -r _; exec "$@""#, "sh"]).args(program.command(place));
        let events = OutputFile::of(command.stdin(Stdio::piped()), &events)?;
        Ok(Self { running: Running::start(&mut command, log)?, command, events })
    }

    /// Asks the agent to end.
    pub(super) fn stop(&mut self) -> Result<()> {
        self.check()?;
        Ok(kill(Pid::from_raw(self.pid().cast_signed()), Signal::SIGTERM)?)
    }

    pub(super) fn has_ended(&mut self) -> Result<bool> {
        Ok(self.running.child.try_wait()?.is_some())
    }

    /// Creates the successor of an agent that has ended. It continues the same files.
    pub(super) fn prepare_again(&mut self) -> Result<()> {
        self.running.child = self.command.spawn()?;
        Ok(())
    }

    pub(super) fn start(&mut self) {
        self.running.child.stdin = None;
    }

    /// Calls `each` with the complete lines that the agent has written since the last call.
    pub(super) fn read(&mut self, mut each: impl FnMut(&[u8])) -> Result<()> {
        while let Some(line) = self.events.next_line()? {
            each(&line);
        }
        Ok(())
    }

    /// Returns an error if the agent has ended.
    pub(super) fn check(&mut self) -> Result<()> {
        self.running.check("an agent")
    }

    pub(super) fn pid(&self) -> u32 {
        self.running.child.id()
    }

    /// Kills the agent, and does not wait for its end.
    pub(super) fn kill(&mut self) {
        self.running.child.kill().ok();
    }
}
