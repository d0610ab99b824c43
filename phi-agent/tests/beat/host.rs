//! An agent in its own process, and the commands of its host.

use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::Receiver;
use std::thread;
use std::time::Duration;

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;
use serde_json::Value;
use tempfile::TempDir;

use crate::launcher::{self, LIMIT, PHI, lines_of};

/// Waits until `is_so`.
#[track_caller]
pub(crate) fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    let step = Duration::from_millis(100);
    let mut attempts = 0..LIMIT.as_millis() / step.as_millis();
    while !is_so() {
        assert!(attempts.next().is_some(), "not in time: {what}");
        thread::sleep(step);
    }
}

/// Whether `phi beat` sees all processes of a program.
pub(crate) const SEES_ALL: bool = cfg!(all(target_os = "linux", not(phi_portable)));

pub(crate) fn is_running(pid: Pid) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"));
    stat.map_or_else(|_no_procfs| kill(pid, None).is_ok(), |stat| !stat.contains(") Z "))
}

pub(crate) fn send(pid: Pid, signal: Signal) {
    kill(pid, signal).expect("it runs");
}

pub(crate) struct Host {
    pub(crate) agent: Run,
    pub(crate) dir: TempDir,
}

impl Host {
    pub(crate) fn start() -> Self {
        Self::with_settings("")
    }

    /// Starts an agent whose config file is `phi.toml` in its directory.
    pub(crate) fn with_settings(text: &str) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        std::fs::write(dir.path().join("phi.toml"), text).expect("writable");
        let host = Self { agent: Self::launch(dir.path()), dir };
        host.until_it_answers();
        host
    }

    /// Starts a new agent, after the last one has ended.
    pub(crate) fn start_again(&mut self) {
        self.agent = Self::launch(self.dir.path());
        self.until_it_answers();
    }

    fn launch(dir: &Path) -> Run {
        let mut agent = launcher::agent("db", dir);
        Run::start(agent.arg("--interval=100ms").env("PHI_CONFIG", dir.join("phi.toml")))
    }

    fn until_it_answers(&self) {
        until("the agent answers", || self.code("wait --majority --timeout 0s") == 0);
    }

    pub(crate) fn socket(&self) -> PathBuf {
        self.dir.path().join("phi.sock")
    }

    /// Returns a command that finds this agent, and no service manager.
    pub(crate) fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.env("PHI_SOCKET", self.socket()).env("TMPDIR", self.dir.path());
        command.env_remove("NOTIFY_SOCKET").env_remove("INVOCATION_ID");
        command.current_dir(self.dir.path());
        command
    }

    pub(crate) fn phi(&self, words: &str) -> Command {
        let mut command = self.command(PHI);
        command.args(words.split_whitespace());
        command
    }

    pub(crate) fn code(&self, words: &str) -> i32 {
        self.phi(words).output().expect("it runs").status.code().expect("no signal")
    }

    /// Starts `phi beat job`. `last` is one argument.
    pub(crate) fn beat(&self, words: &str, last: &str) -> Run {
        Run::start(self.phi(&format!("beat job {words}")).arg(last))
    }

    /// Returns what the agent says about `job`.
    pub(crate) fn job(&self) -> Value {
        let json = self.phi("services --json").output().expect("it runs").stdout;
        let all: Value = serde_json::from_slice(&json).expect("JSON");
        let mut all = all.get("services").and_then(Value::as_array).into_iter().flatten();
        all.find(|it| it.get("service") == Some(&"job".into())).cloned().unwrap_or_default()
    }

    /// Returns the state of `job`, or `failed`.
    pub(crate) fn state(&self) -> String {
        let job = self.job();
        match job.get("state").and_then(Value::as_str).unwrap_or("absent") {
            "down" if self.code("wait db/job failed --timeout 0s") == 0 => "failed".to_owned(),
            state => state.to_owned(),
        }
    }

    #[track_caller]
    pub(crate) fn until(&self, state: &str) {
        until(state, || self.state() == state);
    }

    /// Checks the state for two seconds. At `--every 100ms`, that is twice the longest silence.
    #[track_caller]
    pub(crate) fn stays(&self, state: &str) {
        for _ in 0..10 {
            assert_eq!(self.state(), state, "{}", self.job());
            thread::sleep(Duration::from_millis(200));
        }
    }

    /// Returns the body of the agent's answer to a request for `path`.
    pub(crate) fn get(&self, path: &str) -> String {
        let mut stream = std::os::unix::net::UnixStream::connect(self.socket()).expect("it runs");
        stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).expect("it reads");
        let answer = std::io::read_to_string(stream).expect("text");
        answer.split_once("\r\n\r\n").expect("a body").1.to_owned()
    }

    /// Returns the states that `job` has had, without `unknown`.
    pub(crate) fn history(&self) -> Vec<String> {
        let all: Value =
            serde_json::from_str(&self.get("/v1/services?history=true")).expect("JSON");
        let events = all.get("events").and_then(Value::as_array).expect("a list").iter();
        let states = events.filter_map(|it| it.get("state")?.as_str().map(str::to_owned));
        let mut states: Vec<_> = states.filter(|state| state != "unknown").collect();
        states.dedup();
        states
    }
}

/// A process in its own group, which ends with the test.
pub(crate) struct Run {
    child: Child,
    stdout: Receiver<String>,
    stderr: Receiver<String>,
    /// Processes of the program that may have left the group.
    others: Vec<Pid>,
}

impl Run {
    pub(crate) fn start(command: &mut Command) -> Self {
        command.process_group(0).stdin(Stdio::piped());
        let mut child =
            command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
        let stdout = lines_of(child.stdout.take().expect("piped"));
        let stderr = lines_of(child.stderr.take().expect("piped"));
        Self { child, stdout, stderr, others: Vec::new() }
    }

    pub(crate) fn pid(&self) -> Pid {
        Pid::from_raw(self.child.id().cast_signed())
    }

    pub(crate) fn say(&mut self, line: &str) {
        // `writeln!` would write twice, and a program that ends at its first input can close the
        // pipe in between.
        let whole_line = format!("{line}\n");
        let stdin = self.child.stdin.as_mut().expect("piped");
        stdin.write_all(whole_line.as_bytes()).expect("it reads");
    }

    #[track_caller]
    pub(crate) fn line(&self) -> String {
        self.stdout.recv_timeout(LIMIT).expect("a line in time")
    }

    /// Returns the process id that the program prints next.
    #[track_caller]
    pub(crate) fn printed_pid(&mut self) -> Pid {
        let pid = Pid::from_raw(self.line().parse().expect("a process id"));
        self.others.push(pid);
        pid
    }

    /// Returns the next line on standard error that contains `text`.
    #[track_caller]
    pub(crate) fn warning(&self, text: &str) -> String {
        let mut lines = std::iter::from_fn(|| self.stderr.recv_timeout(LIMIT).ok());
        lines.find(|line| line.contains(text)).expect(text)
    }

    /// Returns the lines on standard output that have arrived and were not read yet.
    pub(crate) fn unread(&self) -> Vec<String> {
        self.stdout.try_iter().collect()
    }

    /// Returns the lines on standard error that have arrived and were not read yet.
    pub(crate) fn warnings(&self) -> Vec<String> {
        self.stderr.try_iter().collect()
    }

    /// Returns the remaining lines on standard error, once no process has it open.
    pub(crate) fn all_warnings(&self) -> Vec<String> {
        std::iter::from_fn(|| self.stderr.recv_timeout(LIMIT).ok()).collect()
    }

    #[track_caller]
    pub(crate) fn end(&mut self) -> ExitStatus {
        until("it ends", || self.child.try_wait().expect("a child").is_some());
        self.child.wait().expect("it has ended")
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        let _ended_already = killpg(self.pid(), Signal::SIGKILL);
        for pid in self.others.iter().filter(|pid| is_running(**pid)) {
            let _ended_already = kill(*pid, Signal::SIGKILL);
        }
        let _status = self.child.wait();
    }
}
