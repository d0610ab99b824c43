//! The real agent: its process, what its events say, and how fast it answers.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use serde::Deserialize;
use tempfile::TempDir;

use crate::child::{OutputFile, Running};
use crate::{system, tool};

/// Each command runs so often. The median counts.
const RUNS: usize = 5;

pub(crate) struct Agent {
    process: Running,
    program: PathBuf,
    folder: TempDir,
    events: OutputFile,
    /// The state of each mock.
    states: BTreeMap<String, String>,
    /// The mocks that have ever been down.
    pub(crate) downs: BTreeSet<String>,
}

#[derive(Deserialize)]
struct Line {
    event: Option<String>,
    state: Option<String>,
    #[serde(default)]
    name: String,
    #[serde(default)]
    members: Vec<Self>,
}

impl Agent {
    pub(crate) fn start(program: &Path, keys: &Path, seeds: &[SocketAddr]) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let file = |name| folder.path().join(name);
        let mut command = tool::tied_to_parent();
        command.arg(program).args("run --config /dev/null --name real --events -".split(' '));
        command.args(["--bind", "127.0.0.1:0"]).args(seeds.iter().map(|it| format!("--seed={it}")));
        command.arg("--keys").arg(keys).arg("--state-dir").arg(file("state"));
        command.arg("--socket").arg(file("phi.sock")).stdin(Stdio::null());
        Ok(Self {
            events: OutputFile::of(&mut command, &file("events"))?,
            process: Running::start(&mut command, file("log"))?,
            program: program.to_owned(),
            folder,
            states: BTreeMap::new(),
            downs: BTreeSet::new(),
        })
    }

    /// Reads the new events. Returns an error if the agent has ended.
    pub(crate) fn read(&mut self) -> Result<()> {
        self.process.check("the agent")?;
        while let Some(line) = self.events.next_line()? {
            let mut line: Line = serde_json::from_slice(&line)?;
            for member in std::mem::take(&mut line.members).into_iter().chain([line]) {
                self.note(member);
            }
        }
        Ok(())
    }

    fn note(&mut self, member: Line) {
        let state = member.state.or(member.event).unwrap_or_default();
        if member.name != "real" && ["up", "suspect", "down"].contains(&&*state) {
            self.downs.extend((state == "down").then(|| member.name.clone()));
            self.states.insert(member.name, state);
        }
    }

    pub(crate) fn socket(&self) -> PathBuf {
        self.folder.path().join("phi.sock")
    }

    pub(crate) fn listed(&self) -> usize {
        self.states.len()
    }

    pub(crate) fn is_down(&self, name: &str) -> bool {
        self.states.get(name).is_some_and(|state| state == "down")
    }

    pub(crate) fn cpu_s(&self) -> Result<f64> {
        Ok(system::cpu_time(self.process.child.id())?.as_secs_f64())
    }

    /// Returns a line of `/proc/PID/status`, such as `VmRSS:`.
    pub(crate) fn mib(&self, name: &str) -> Result<f64> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.process.child.id()))?;
        let line = status.lines().find_map(|line| line.strip_prefix(name));
        let kib = line.and_then(|line| line.split_whitespace().next()).context("no memory")?;
        Ok(kib.parse::<f64>()? / 1_024.0)
    }

    /// Returns how long `phi SUBCOMMAND` takes (s). It must end with `code`.
    pub(crate) fn answer_s(&self, subcommand: &str, code: i32) -> Result<f64> {
        let run = |_| {
            let began = Instant::now();
            let output = self.command(subcommand).output()?;
            let said = String::from_utf8_lossy_owned([output.stderr, output.stdout].concat());
            ensure!(output.status.code() == Some(code), "phi {subcommand}: {said:.600}");
            Ok(began.elapsed().as_secs_f64())
        };
        let mut times = (0..RUNS).map(run).collect::<Result<Vec<_>>>()?;
        times.sort_by(f64::total_cmp);
        times.get(RUNS / 2).copied().context("no runs")
    }

    /// Returns how long `browser` says that the page takes to show all members (s).
    pub(crate) fn page_s(&self, browser: &str) -> Result<f64> {
        let mut command = self.command("web");
        let mut web = Running::start(command.stdout(Stdio::piped()), "/dev/null".into())?;
        let mut url = String::new();
        BufReader::new(web.child.stdout.take().context("no pipe")?).read_line(&mut url)?;
        let (script, tiles) = (format!(r#"{browser} "$@""#), (self.listed() + 1).to_string());
        let said = tool::run("sh", &["-c", &script, "sh", url.trim(), &tiles], "")?;
        let ms = said.lines().find_map(|line| line.strip_suffix(" ms")?.parse::<f64>().ok());
        Ok(ms.with_context(|| format!("{browser} printed no time: {said}"))? / 1e3)
    }

    fn command(&self, subcommand: &str) -> Command {
        let mut command = tool::tied_to_parent();
        command.arg(&self.program).args([subcommand, "--socket"]);
        command.arg(self.socket());
        command
    }
}
