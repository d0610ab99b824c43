//! Finds out whether a signal went to more processes than `phi beat`.
//!
//! The kernel does not say whether a signal was sent to a process, to its group or to its whole
//! control group. So an idle process stands next to the program, and blocks all signals. What is
//! pending there has reached the program too. It is `cat`, because a second `phi` would also get
//! the signals of `killall phi`.

use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use nix::unistd::Pid;

use super::system;

#[derive(Debug)]
pub(super) struct Sentinel {
    child: Child,
    /// Whether it has its own process group, for a program that has left ours.
    pub(super) is_apart: bool,
}

impl Sentinel {
    /// The sentinel inherits the blocked signals. It ends with its input, if `phi beat` is killed.
    pub(super) fn start(is_apart: bool) -> Option<Self> {
        let mut cat = Command::new("/bin/cat");
        cat.env_clear().stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        if is_apart {
            cat.process_group(0);
        }
        Some(Self { child: cat.spawn().ok()?, is_apart })
    }

    /// Returns the signals that it has got, or `None` if it has ended.
    pub(super) fn signals(&mut self) -> Option<Vec<i32>> {
        let pid = Pid::from_raw(self.child.id().cast_signed());
        self.is_running().then(|| system::pending_signals(pid))
    }

    fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }
}

impl Drop for Sentinel {
    fn drop(&mut self) {
        if self.is_running() {
            let _has_ended = self.child.kill().and_then(|()| self.child.wait());
        }
    }
}
