//! One running agent: starts it in its namespace, sends signals and ends it.
//!
//! Its standard output goes to the log of events, its standard error to a file.

use std::fs::{self, File};
use std::io::{BufReader, Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::thread;

use anyhow::{Context as _, Result, anyhow, bail};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::events::EventLog;
use crate::names::{SEEDS, address, node_name};
use crate::net::Network;
use crate::programs::{Place, Program};
use crate::tool;

/// What all agents of a trial share.
pub(crate) struct Setup<'a> {
    pub(crate) program: &'a Program,
    pub(crate) network: &'a Network,
    pub(crate) folder: &'a Path,
    pub(crate) nodes: u8,
    pub(crate) log: &'a Arc<EventLog>,
}

/// A running agent. It is killed when this is dropped.
pub(crate) struct Agent {
    node: u8,
    child: Child,
    folder: PathBuf,
    error_log: PathBuf,
    /// Whether a trial killed it on purpose.
    killed: bool,
}

impl Agent {
    /// Starts the agent of `node`. From then on, its reports go to the log.
    pub(crate) fn start(setup: &Setup<'_>, node: u8) -> Result<Self> {
        let name = node_name(node);
        let folder = setup.folder.join(&name);
        fs::create_dir(&folder).with_context(|| folder.display().to_string())?;
        let error_log = setup.folder.join(format!("{name}.log"));
        let mut command = command(setup, node, &folder);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(File::create(&error_log)?);
        let mut child = command.spawn().with_context(|| format!("agent {name}"))?;
        let lines = child.stdout.take().map(BufReader::new);
        let agent = Self { node, child, folder, error_log, killed: false };
        let (log, lines) =
            (Arc::clone(setup.log), lines.context("the agent has no standard output")?);
        let parse = setup.program.parse;
        // The thread ends with the agent's output. After an error in it, reports are missing.
        thread::Builder::new().spawn(move || log.follow(node, parse, lines))?;
        Ok(agent)
    }

    /// Sends `signal`.
    ///
    /// # Errors
    ///
    /// When the agent has ended. Another process could have its process id by now.
    pub(crate) fn signal(&mut self, signal: Signal) -> Result<()> {
        if let Some(status) = self.child.try_wait()? {
            return Err(self.ended(status));
        }
        kill(Pid::from_raw(self.child.id().cast_signed()), signal)?;
        self.killed |= signal == Signal::SIGKILL;
        Ok(())
    }

    /// Returns an error if the agent ended although no trial killed it.
    pub(crate) fn check(&mut self) -> Result<()> {
        match self.child.try_wait()? {
            Some(status) if !self.killed => Err(self.ended(status)),
            _ => Ok(()),
        }
    }

    /// Returns how it ended, or `None` while it runs.
    pub(crate) fn status(&mut self) -> Result<Option<ExitStatus>> {
        Ok(self.child.try_wait()?)
    }

    /// Returns whether a trial killed it on purpose.
    pub(crate) fn is_killed(&self) -> bool {
        self.killed
    }

    /// Returns its node.
    pub(crate) fn node(&self) -> u8 {
        self.node
    }

    /// Returns its process id. No other process gets this id before the agent is dropped.
    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns the folder that only this agent uses.
    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    fn ended(&self, status: ExitStatus) -> anyhow::Error {
        let name = node_name(self.node);
        match last_line(&self.error_log) {
            Ok(line) if !line.is_empty() => anyhow!("agent {name} ended: {status}: {line}"),
            _ => anyhow!("agent {name} ended: {status}"),
        }
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        // Neither call fails for a child process, even if it has already ended.
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

/// Returns the command. Its programs replace each other in the same process, and the last one is
/// the agent.
fn command(setup: &Setup<'_>, node: u8, folder: &Path) -> Command {
    let seeds: Vec<_> = (1..=SEEDS).map(address).collect();
    let place = Place {
        node: node.into(),
        bind: address(node),
        seeds: &seeds,
        profile: "lan",
        nodes: setup.nodes.into(),
        folder,
    };
    let mut command = tool::tied_to_parent();
    command.args(["ip", "netns", "exec", &setup.network.namespace(node)]);
    command.args(setup.program.command(&place));
    command
}

/// Returns the last line of a file, or its last 1 kB.
pub(crate) fn last_line(path: &Path) -> Result<String> {
    const TAIL_BYTES_MAX: u64 = 1_000;
    let mut file = File::open(path)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(TAIL_BYTES_MAX)))?;
    let mut tail = Vec::new();
    file.take(TAIL_BYTES_MAX).read_to_end(&mut tail)?;
    let tail = String::from_utf8_lossy(&tail);
    let Some(line) = tail.trim_end().lines().last() else { bail!("the file is empty") };
    Ok(line.to_owned())
}
