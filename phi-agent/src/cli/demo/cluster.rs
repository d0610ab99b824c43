//! The agents of the demo, as child processes with a temporary directory.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::net::UdpSocket;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use phi_core::Timestamp;
use phi_node::internal::driver::clock;
use tempfile::TempDir;
use thiserror::Error;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, ChildStdout, Command};
use tokio::sync::mpsc;

use super::reactions::{Seen, name};
use super::{SERVICE, SERVICE_HOST, SERVICE_NAME};
use crate::api::client::ApiClient;
use crate::settings::HumanDuration;

/// The maximum number of events in the queue.
const EVENTS_MAX: usize = 1_024;
/// The maximum time from the start of an agent to its first answer.
const START_MAX: Duration = Duration::from_secs(10);
/// The maximum time for an agent to end after SIGTERM.
const END_MAX: Duration = Duration::from_secs(2);

/// All agents, and the events that they have reported.
#[derive(Debug)]
pub(super) struct Stage {
    dir: TempDir,
    interval: HumanDuration,
    agents: Vec<Running>,
    /// The last address of each agent.
    addrs: BTreeMap<usize, String>,
    reports: mpsc::Receiver<Seen>,
    reporter: mpsc::Sender<Seen>,
    pub(super) seen: Vec<Seen>,
}

/// A running agent, or the service.
#[derive(Debug)]
struct Running {
    index: usize,
    child: Child,
}

/// Why the demo stopped early.
#[derive(Debug, Error)]
pub(super) enum StageError {
    #[error("the demo failed: {0}")]
    Io(#[from] io::Error),
    #[error("{name} did not start: {log}")]
    NotStarted { name: String, log: String },
    #[error("{name} ended unexpectedly")]
    Gone { name: String },
    #[error("the demo did not end within a minute; try it again when this machine is less busy")]
    TooSlow,
}

impl Stage {
    pub(super) fn new(interval: HumanDuration) -> io::Result<Self> {
        let dir = tempfile::Builder::new().prefix("phi-demo-").tempdir()?;
        let (reporter, reports) = mpsc::channel(EVENTS_MAX);
        let (agents, addrs, seen) = (Vec::new(), BTreeMap::new(), Vec::new());
        Ok(Self { dir, interval, agents, addrs, reports, reporter, seen })
    }

    /// Starts process `index`.
    pub(super) async fn start(&mut self, index: usize) -> Result<(), StageError> {
        if index != SERVICE {
            return self.start_agent(index).await;
        }
        // `cat` ends with its input, even if the demo is killed.
        let child = program()?
            .args(["beat", SERVICE_NAME, "--every", &self.interval.to_string(), "--socket"])
            .arg(self.path(SERVICE_HOST, "sock"))
            .args(["--", "cat"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()?;
        self.agents.push(Running { index, child });
        Ok(())
    }

    /// Starts agent `index` as a child process and waits until it answers.
    async fn start_agent(&mut self, index: usize) -> Result<(), StageError> {
        // An agent keeps its port over a restart, unless another program has taken it.
        let old = self.addrs.get(&index).filter(|addr| UdpSocket::bind(addr).is_ok());
        let bind = old.map_or("127.0.0.1:0", String::as_str);
        let (socket, log) = (self.path(index, "sock"), self.path(index, "log"));
        let mut command = program()?;
        command
            .args(["run", "--bind", bind, "--events", "-", "--exit-with-parent"])
            .args(["--config", "/dev/null"]) // not the settings of this host's own agent
            .args(["--name", &name(index), "--cluster", "demo"])
            .args(["--interval", &self.interval.to_string()])
            .args(["--label", if index < 3 { "rack=a" } else { "rack=b" }])
            .arg("--keys")
            .arg(self.path(index, "keys")) // there are none, so nothing leaves this host
            .arg("--state-dir")
            .arg(self.path(index, "state"))
            .arg("--socket")
            .arg(&socket)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(File::create(&log)?);
        if let Some(seed) = self.addrs.get(&0) {
            command.args(["--seed", seed]);
        }
        let mut child = command.spawn()?;
        if let Some(stdout) = child.stdout.take() {
            tokio::spawn(report(index, stdout, self.reporter.clone()));
        }
        let client = self.client(index);
        let addr = first_answer(&client, &mut child).await;
        self.agents.push(Running { index, child });
        let Some(addr) = addr else {
            let log = std::fs::read_to_string(log)?;
            let log = log.lines().last().unwrap_or("its log is empty").to_owned();
            return Err(StageError::NotStarted { name: name(index), log });
        };
        self.addrs.insert(index, addr);
        Ok(())
    }

    pub(super) fn client(&self, index: usize) -> ApiClient {
        ApiClient::new(self.path(index, "sock"))
    }

    /// Drops all further events, for a demo that runs without an end.
    pub(super) fn ignore_events(&mut self) {
        self.reports.close();
    }

    /// Kills agent `index` with SIGKILL, and returns the time.
    pub(super) async fn kill(&mut self, index: usize) -> Result<Timestamp, StageError> {
        let place = self.agents.iter().position(|agent| agent.index == index);
        let place = place.ok_or_else(|| StageError::Gone { name: name(index) })?;
        let mut agent = self.agents.remove(place);
        let now = clock::now();
        agent.child.kill().await?;
        Ok(now)
    }

    /// Pauses agent `index` with SIGSTOP, and returns the time.
    pub(super) fn pause(&self, index: usize) -> Result<Timestamp, StageError> {
        let now = clock::now();
        self.signal(index, Signal::SIGSTOP).map(|()| now)
    }

    pub(super) fn resume(&self, index: usize) -> Result<(), StageError> {
        self.signal(index, Signal::SIGCONT)
    }

    fn signal(&self, index: usize, signal: Signal) -> Result<(), StageError> {
        let agent = self.agents.iter().find(|agent| agent.index == index);
        let pid = agent.and_then(|agent| agent.child.id()).and_then(|pid| i32::try_from(pid).ok());
        let pid = pid.ok_or_else(|| StageError::Gone { name: name(index) })?;
        kill(Pid::from_raw(pid), signal).map_err(|error| StageError::Io(error.into()))
    }

    /// Records events until `done` returns true, for at most `limit`.
    pub(super) async fn watch_until(&mut self, limit: Duration, done: impl Fn(&[Seen]) -> bool) {
        let end = clock::now() + limit;
        while !done(&self.seen) && clock::now() < end {
            tokio::select! {
                Some(seen) = self.reports.recv() => self.seen.push(seen),
                () = clock::sleep_until(end) => {}
            }
        }
    }

    /// Records events for `length`.
    pub(super) async fn watch_for(&mut self, length: Duration) {
        self.watch_until(length, |_| false).await;
    }

    /// Ends all agents and removes all files.
    pub(super) async fn clear(&mut self) -> Result<(), StageError> {
        for agent in &self.agents {
            let _ended_already = self.signal(agent.index, Signal::SIGCONT);
            let _ended_already = self.signal(agent.index, Signal::SIGTERM);
        }
        for agent in &mut self.agents {
            if tokio::time::timeout(END_MAX, agent.child.wait()).await.is_err() {
                agent.child.kill().await?;
            }
        }
        self.agents.clear();
        std::fs::remove_dir_all(self.dir.path())?;
        Ok(())
    }

    fn path(&self, index: usize, extension: &str) -> PathBuf {
        self.dir.path().join(name(index)).with_extension(extension)
    }
}

/// Returns a command that runs this program.
fn program() -> io::Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command
            .process_group(0) // Ctrl-C reaches only the demo, which ends its agents
            .kill_on_drop(true);
    for (key, _value) in std::env::vars_os() {
        if key.to_string_lossy().starts_with("PHI_") {
            command.env_remove(key); // a setting of the user's own agent
        }
    }
    Ok(command)
}

/// Forwards the events of one agent until it ends.
async fn report(observer: usize, stdout: ChildStdout, reporter: mpsc::Sender<Seen>) {
    let mut lines = BufReader::new(stdout).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        let Ok(event) = serde_json::from_str(&line) else { continue };
        let _ignored = reporter.send(Seen { observer, event }).await;
    }
}

/// Returns the address of an agent when it answers, or `None` if it ends or does not answer in
/// time.
async fn first_answer(client: &ApiClient, child: &mut Child) -> Option<String> {
    let end = clock::now() + START_MAX;
    while clock::now() < end && matches!(child.try_wait(), Ok(None)) {
        if let Ok(own) = client.own().await {
            return Some(own.addr.to_string());
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    None
}
