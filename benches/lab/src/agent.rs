//! One running agent: starts it in its namespace, sends signals and ends it.
//!
//! Its standard output goes to the log of events, its standard error to a file.

use std::fs;
use std::io::BufReader;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::thread;

use anyhow::{Context as _, Result};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::child::Running;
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
    process: Running,
    folder: PathBuf,
    /// Whether a trial killed it on purpose.
    killed: bool,
}

impl Agent {
    /// Starts the agent of `node`. From then on, its reports go to the log.
    pub(crate) fn start(setup: &Setup<'_>, node: u8) -> Result<Self> {
        let name = node_name(node);
        let folder = setup.folder.join(&name);
        fs::create_dir(&folder).with_context(|| folder.display().to_string())?;
        let mut command = command(setup, node, &folder);
        command.stdin(Stdio::null()).stdout(Stdio::piped());
        let mut process = Running::start(&mut command, setup.folder.join(format!("{name}.log")))?;
        let lines = BufReader::new(process.child.stdout.take().context("no standard output")?);
        let (log, parse) = (Arc::clone(setup.log), setup.program.parse);
        // The thread ends with the agent's output. After an error in it, reports are missing.
        thread::Builder::new().spawn(move || log.follow(node, parse, lines))?;
        Ok(Self { node, process, folder, killed: false })
    }

    /// Sends `signal`.
    ///
    /// # Errors
    ///
    /// When the agent has ended. Another process could have its process id by now.
    pub(crate) fn signal(&mut self, signal: Signal) -> Result<()> {
        self.process.check(&format!("agent {}", node_name(self.node)))?;
        kill(Pid::from_raw(self.pid().cast_signed()), signal)?;
        self.killed |= signal == Signal::SIGKILL;
        Ok(())
    }

    /// Returns an error if the agent ended although no trial killed it.
    pub(crate) fn check(&mut self) -> Result<()> {
        let running = self.process.check(&format!("agent {}", node_name(self.node)));
        if self.killed { Ok(()) } else { running }
    }

    /// Returns how it ended, or `None` while it runs.
    pub(crate) fn status(&mut self) -> Result<Option<ExitStatus>> {
        Ok(self.process.child.try_wait()?)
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
        self.process.child.id()
    }

    /// Returns the folder that only this agent uses.
    pub(crate) fn folder(&self) -> &Path {
        &self.folder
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
