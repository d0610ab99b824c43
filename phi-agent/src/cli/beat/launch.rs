//! Starts the program as if `phi beat` were not there, and ends as the program did.
//!
//! Some steps must run in the new process, and safe Rust has no hook for that. So `phi beat` starts
//! a copy of itself, which takes these steps and then becomes the program.

use std::env;
use std::ffi::{CString, OsString};
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitStatus};

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::libc::SIGPIPE;
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::{Pid, close, dup2_stdin, dup2_stdout, getpid, getppid};
use tokio::net::unix::pipe::Receiver;
use tokio::signal::unix::{self, SignalKind};

use super::system;
use crate::cli::exit::{Exit, warn};

/// Variables in which systemd names the process that it has started.
const PID_VARIABLES: [&str; 3] = ["LISTEN_PID", "WATCHDOG_PID", "SYSTEMD_EXEC_PID"];

/// What `phi beat` tells its copy.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct ChildArgs {
    /// Become the program, and die with this parent
    #[arg(long = "child-of", hide = true)]
    pub(super) parent: Option<i32>,

    /// A pipe that gets a byte if the program cannot start
    #[arg(long = "child-pipe", hide = true)]
    pipe: Option<RawFd>,

    /// A signal that the program starts with blocked
    #[arg(long = "child-blocks", hide = true)]
    blocks: Vec<i32>,

    /// The program starts with SIGPIPE ignored
    #[arg(long = "child-ignores-pipe", hide = true)]
    ignores_pipe: bool,
}

impl ChildArgs {
    /// Records what this process has inherited. Call it before any signal is blocked.
    pub(super) fn inherited() -> Self {
        let blocked = SigSet::thread_get_mask().unwrap_or_else(|_| SigSet::empty());
        let blocks = blocked.iter().map(|signal| signal as i32).collect();
        Self { blocks, ignores_pipe: was_pipe_ignored(), ..Self::default() }
    }

    /// Starts the program. Returns its id, and a pipe that ends without a byte when it runs.
    pub(super) fn spawn(
        &self,
        words: &[OsString],
        variables: Vec<(&str, Option<OsString>)>,
    ) -> io::Result<(Pid, Receiver)> {
        let (reader, writer) = io::pipe()?;
        let reader = Receiver::from_owned_fd(reader.into())?;
        fcntl(&writer, FcntlArg::F_SETFD(FdFlag::empty()))?;
        let mut command = Command::new(system::own_program());
        command.args(["beat", "child", &format!("--child-of={}", getpid())]);
        command.arg(format!("--child-pipe={}", writer.as_raw_fd()));
        command.args(self.blocks.iter().map(|signal| format!("--child-blocks={signal}")));
        command.args(self.ignores_pipe.then_some("--child-ignores-pipe"));
        for (key, value) in variables {
            match value {
                Some(value) => command.env(key, value),
                None => command.env_remove(key),
            };
        }
        let child = command.arg("--").args(words).spawn()?;
        drop(writer);
        close_inherited_files();
        Ok((Pid::from_raw(child.id().cast_signed()), reader))
    }

    /// Replaces this process with the program. It dies with its parent, which cannot forward
    /// SIGKILL. Otherwise a service that is reported as down would still run.
    pub(super) fn become_program(&self, words: &[OsString]) -> Exit {
        // The copy of the pipe closes when the program starts.
        let pipe = self.pipe.and_then(|fd| {
            let copy = system::reopen(fd);
            close(fd).ok()?;
            copy.ok()
        });
        if let Some(parent) = self.parent {
            let _runs_untied = system::die_with_parent();
            if getppid().as_raw() != parent {
                return Exit::Failed("`phi beat` ended before its program started".to_owned());
            }
        }
        if !self.ignores_pipe {
            // The program starts with the default action for each signal that is caught here.
            let _stays_ignored = unix::signal(SignalKind::pipe());
        }
        let blocked = self.blocks.iter().filter_map(|it| Signal::try_from(*it).ok());
        let _cannot_fail = blocked.collect::<SigSet>().thread_set_mask();
        let error = system::execute(&c_strings(words.to_vec()), &c_strings(self.environment()));
        let _parent_has_ended = pipe.map(|mut pipe| pipe.write_all(b"!"));
        let program = words.first().cloned().unwrap_or_default();
        warn(&format!("cannot run {}: {error}", program.display()));
        Exit::Status(if error.kind() == io::ErrorKind::NotFound { 127 } else { 126 })
    }

    fn environment(&self) -> Vec<OsString> {
        let parent = self.parent.map(|pid| OsString::from(pid.to_string()));
        // This one identifies the parent in another way, and is optional.
        let kept = env::vars_os().filter(|(key, _)| parent.is_none() || key != "LISTEN_PIDFDID");
        let entries = kept.map(|(mut key, value)| {
            let is_pid = PID_VARIABLES.iter().any(|it| key == *it);
            let is_parent = is_pid && Some(&value) == parent.as_ref();
            key.push("=");
            key.push(if is_parent { getpid().to_string().into() } else { value });
            key
        });
        entries.collect()
    }
}

fn c_strings(words: Vec<OsString>) -> Vec<CString> {
    words.into_iter().filter_map(|word| CString::new(word.into_vec()).ok()).collect()
}

/// Returns whether a variable of systemd names this process.
pub(super) fn names_this_process(key: &str) -> bool {
    env::var(key).is_ok_and(|pid| pid == getpid().to_string())
}

/// Guesses whether this process was started with SIGPIPE ignored. Rust ignores it before `main`,
/// and keeps no record. systemd ignores it for its services, and their scripts pass that on.
fn was_pipe_ignored() -> bool {
    let is_service = ["INVOCATION_ID", "NOTIFY_SOCKET"].iter().any(|it| env::var_os(it).is_some());
    let in_parent = || system::ignored_signals(getppid()).is_some_and(|it| it.contains(&SIGPIPE));
    names_this_process("SYSTEMD_EXEC_PID") || is_service && in_parent()
}

/// Leaves all files except standard error to the program. When it closes a pipe or a socket, the
/// other side must notice.
fn close_inherited_files() {
    for fd in system::inherited_files().into_iter().filter(|fd| *fd > 2) {
        let _is_closed_anyway = close(fd);
    }
    if let Ok(null) = File::options().read(true).write(true).open("/dev/null") {
        let _stay_open = dup2_stdin(&null).and_then(|()| dup2_stdout(&null));
    }
}

/// Returns the exit status of the program, or dies by its signal. Shells and systemd tell the two
/// apart.
pub(super) fn end_like(status: ExitStatus) -> Exit {
    let code = |number: i32| Exit::Status(number.try_into().unwrap_or(u8::MAX));
    let Some(signal) = status.signal() else { return code(status.code().unwrap_or(-1)) };
    // Process 1 cannot kill itself.
    if getpid().as_raw() != 1 {
        system::forbid_core_dump();
        let others = Signal::iterator().filter(|it| *it as i32 != signal);
        system::send(getpid(), signal);
        let _stays_blocked = others.collect::<SigSet>().thread_set_mask();
        // This process catches or ignores the signal.
        let _is_unknown = signal_hook::low_level::emulate_default_handler(signal);
    }
    code(128 + signal)
}
