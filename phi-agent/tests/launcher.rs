//! Starts the program, as an agent or as a command, independent of this host's own settings.
#![expect(clippy::expect_used, clippy::panic, reason = "a test may fail with a panic")]

use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tempfile::TempDir;

pub(crate) const PHI: &str = env!("CARGO_BIN_EXE_phi");

/// The maximum wait for anything. No test needs nearly as long.
pub(crate) const LIMIT: Duration = Duration::from_secs(30);

/// Returns the program with `args`, and without `PHI_` variables of the user.
pub(crate) fn program(args: &[&str]) -> Command {
    let mut command = Command::new(PHI);
    command.args(args).stdin(Stdio::null());
    for (key, _value) in std::env::vars_os() {
        if key.to_string_lossy().starts_with("PHI_") {
            command.env_remove(key);
        }
    }
    // The settings and keys of this host must not matter.
    command.env("PHI_CONFIG", "/dev/null").env("PHI_KEYS", "/nonexistent");
    command
}

/// Returns the command for an agent that keeps its files in `dir`.
pub(crate) fn agent(name: &str, dir: &Path) -> Command {
    let mut command = program(&["run", &format!("--name={name}"), "--bind", "127.0.0.1:0"]);
    command.arg("--state-dir").arg(dir).arg("--socket").arg(dir.join("phi.sock"));
    command
}

pub(crate) fn send(child: &Child, signal: Signal) {
    let pid = i32::try_from(child.id()).expect("a process id");
    kill(Pid::from_raw(pid), signal).expect("it runs");
}

/// Runs the program, and returns its exit code, standard output and standard error.
pub(crate) fn outcome(args: &[&str]) -> (i32, String, String) {
    let Output { status, stdout, stderr } = program(args).output().expect("it runs");
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (status.code().expect("it exits"), text(stdout), text(stderr))
}

/// A running agent with its own directory. It ends with the test.
pub(crate) struct Running {
    pub(crate) child: Child,
    pub(crate) dir: TempDir,
    pub(crate) events: Receiver<String>,
    pub(crate) log: Receiver<String>,
}

/// Returns the lines of `pipe` as they arrive.
pub(crate) fn lines_of(pipe: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let lines = BufReader::new(pipe).lines().map_while(Result::ok);
        lines.for_each(|line| drop(sender.send(line)));
    });
    receiver
}

impl Running {
    pub(crate) fn start(name: &str, args: &[&str]) -> Self {
        Self::start_in(tempfile::tempdir().expect("a directory"), name, args)
    }

    pub(crate) fn start_in(dir: TempDir, name: &str, args: &[&str]) -> Self {
        Self::spawn(agent(name, dir.path()), dir, args)
    }

    pub(crate) fn spawn(mut command: Command, dir: TempDir, args: &[&str]) -> Self {
        command.args(["--interval", "100ms", "--tolerate-pause", "20s", "--events", "-"]);
        Self::of(command.args(args), dir)
    }

    pub(crate) fn of(command: &mut Command, dir: TempDir) -> Self {
        let mut child =
            command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
        let events = lines_of(child.stdout.take().expect("piped"));
        let log = lines_of(child.stderr.take().expect("piped"));
        Self { child, dir, events, log }
    }

    /// Returns the next line of the log that contains all `words`.
    pub(crate) fn logged(&self, words: &[&str]) -> String {
        loop {
            let line = self.log.recv_timeout(LIMIT).expect("the line in time");
            if words.iter().all(|word| line.contains(word)) {
                return line;
            }
        }
    }

    /// Returns the address, which the agent logs after its start.
    pub(crate) fn addr(&self) -> String {
        let line = self.logged(&["Listening"]);
        let addr = line.split("addr=").nth(1).and_then(|rest| rest.split(' ').next());
        addr.expect("the log has the address").to_owned()
    }

    pub(crate) fn socket(&self) -> String {
        self.dir.path().join("phi.sock").display().to_string()
    }

    pub(crate) fn next_event(&self) -> serde_json::Value {
        let line = self.events.recv_timeout(LIMIT).expect("an event in time");
        serde_json::from_str(&line).unwrap_or_else(|error| panic!("{error}: {line:?}"))
    }

    /// Returns what this agent reports about the member `name`.
    pub(crate) fn member(&self, name: &str) -> serde_json::Value {
        let (_, json, _) = outcome(&["members", "--json", "--socket", &self.socket()]);
        let members: serde_json::Value = serde_json::from_str(&json).expect("JSON");
        let members = members.get("members").and_then(|list| list.as_array()).expect("a list");
        let member = members.iter().find(|member| member.get("name") == Some(&name.into()));
        member.expect("it is a member").clone()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ended_already = self.child.kill();
        let _status = self.child.wait();
    }
}
