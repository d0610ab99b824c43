//! One agent on loopback. Its process waits for a signal to start, so that hundreds start at once.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use anyhow::{Result, bail};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::agent::last_line;
use crate::programs::{Place, Program};
use crate::tool;

/// An agent. It is killed when this is dropped.
pub(super) struct Process {
    command: Command,
    child: Child,
    /// A file, because a full pipe would make the agent wait for the laboratory.
    events: BufReader<File>,
    line: Vec<u8>,
    log: PathBuf,
}

impl Process {
    /// Creates the process. It becomes the agent after [`Self::start`].
    pub(super) fn prepare(program: &Program, place: &Place<'_>) -> Result<Self> {
        fs::create_dir(place.folder)?;
        let [events, log] = ["events", "log"].map(|kind| place.folder.with_extension(kind));
        let mut command = tool::tied_to_parent();
        command.args(["sh", "-c", r#"read -r _; exec "$@""#, "sh"]).args(program.command(place));
        command.stdin(Stdio::piped()).stdout(File::create(&events)?).stderr(File::create(&log)?);
        let events = BufReader::new(File::open(events)?);
        Ok(Self { child: command.spawn()?, command, events, line: Vec::new(), log })
    }

    /// Asks the agent to end.
    pub(super) fn stop(&mut self) -> Result<()> {
        self.check()?;
        Ok(kill(Pid::from_raw(self.pid().cast_signed()), Signal::SIGTERM)?)
    }

    pub(super) fn has_ended(&mut self) -> Result<bool> {
        Ok(self.child.try_wait()?.is_some())
    }

    /// Creates the successor of an agent that has ended. It continues the same files.
    pub(super) fn prepare_again(&mut self) -> Result<()> {
        self.child = self.command.spawn()?;
        Ok(())
    }

    pub(super) fn start(&mut self) {
        self.child.stdin = None;
    }

    /// Calls `each` with the complete lines that the agent has written since the last call.
    pub(super) fn read(&mut self, mut each: impl FnMut(&[u8])) -> Result<()> {
        while self.events.read_until(b'\n', &mut self.line)? > 0 && self.line.ends_with(b"\n") {
            each(&self.line);
            self.line.clear();
        }
        Ok(())
    }

    /// Returns an error if the agent has ended.
    pub(super) fn check(&mut self) -> Result<()> {
        if let Some(status) = self.child.try_wait()? {
            bail!("an agent ended: {status}: {}", last_line(&self.log).unwrap_or_default());
        }
        Ok(())
    }

    pub(super) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Kills the agent, and does not wait for its end.
    pub(super) fn kill(&mut self) {
        self.child.kill().ok();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        self.child.wait().ok();
    }
}
