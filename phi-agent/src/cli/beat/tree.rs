//! The processes of a program. `phi beat` adopts their orphans, so none of them can escape it.

use std::collections::BTreeSet;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use nix::errno::Errno;
use nix::libc::SIGKILL;
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getpgid, getpgrp, getpid, getsid};
use rustix::process::{WaitId, WaitIdOptions, WaitOptions, waitid};

use super::system::{self, Process};

#[derive(Debug, Default)]
pub(super) struct Tree {
    /// The main processes, each with its session. They get the signals, and the program ends with
    /// the last of them. There is one, unless `--forking` has found several.
    mains: Vec<(Pid, Pid)>,
    /// The sessions of the main process that ended last.
    sessions: Vec<Pid>,
    /// Children that `phi beat` had before the program, as after `logger & exec phi beat`.
    unrelated: Vec<Pid>,
    /// The main processes that have stopped, for a system that has no table of processes.
    stopped: BTreeSet<Pid>,
    /// The exit status of the last child.
    pub(super) last: ExitStatus,
}

/// What has happened to a main process.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    Stopped(i32),
    Continued,
    /// It stays a main process until [`Tree::forget`].
    Ended(Pid, ExitStatus),
    /// It was the child of another process, which has its exit status.
    Vanished,
}

impl Tree {
    /// Call this before the program starts.
    pub(super) fn new() -> Self {
        let mut tree = Self::default();
        if has_children() {
            tree.unrelated = tree.children().map(|it| it.pid).collect();
        }
        tree
    }

    pub(super) fn mains(&self) -> Vec<Pid> {
        self.mains.iter().map(|(pid, _session)| *pid).collect()
    }

    pub(super) fn follow(&mut self, pids: impl IntoIterator<Item = Pid>) {
        let with_session = |pid| (pid, getsid(Some(pid)).unwrap_or(pid));
        self.mains = pids.into_iter().map(with_session).collect();
    }

    /// Makes all children main processes.
    pub(super) fn follow_children(&mut self) {
        let children: Vec<Pid> = self.children().map(|it| it.pid).collect();
        self.follow(children);
    }

    /// Reaps children, up to the next change of a main process.
    pub(super) fn next_change(&mut self) -> Option<Change> {
        while let Some((pid, status)) = wait() {
            let change = match status.stopped_signal() {
                Some(signal) => Change::Stopped(signal),
                None if status.continued() => Change::Continued,
                None => Change::Ended(pid, status),
            };
            if matches!(change, Change::Ended(..)) {
                self.last = status;
                self.unrelated.retain(|it| *it != pid);
            }
            self.stopped.remove(&pid);
            if self.mains().contains(&pid) {
                self.stopped.extend(status.stopped_signal().map(|_| pid));
                return Some(change);
            }
        }
        let gone = self.mains().into_iter().find(|pid| kill(*pid, None) == Err(Errno::ESRCH))?;
        self.forget(gone);
        Some(Change::Vanished)
    }

    /// Returns whether a signal has stopped all main processes.
    pub(super) fn is_held(&self) -> bool {
        let is_stopped = |pid| system::process(pid).map(|it| it.is_stopped);
        self.mains
            .iter()
            .all(|(pid, _)| is_stopped(*pid).unwrap_or_else(|| self.stopped.contains(pid)))
    }

    /// Returns whether SIGKILL may be what ends a main process. The signal stays pending until the
    /// process is reaped. After that, only its exit status can tell.
    pub(super) fn may_be_killed(&self) -> bool {
        self.mains.iter().any(|(pid, _)| {
            system::pending_signals(*pid).contains(&SIGKILL)
                || kill(*pid, None) == Err(Errno::ESRCH)
        })
    }

    /// Returns whether all main processes have left the process group of `phi beat`.
    pub(super) fn is_apart(&self) -> bool {
        self.mains.iter().all(|(pid, _)| getpgid(Some(*pid)).is_ok_and(|it| it != getpgrp()))
    }

    /// Returns whether no process is left. Each process has an ancestor among the children, and a
    /// child stays listed until it is reaped. So a process that forks cannot be missed.
    pub(super) fn is_empty(&self) -> bool {
        !has_children() || !self.unrelated.is_empty() && self.children().next().is_none()
    }

    /// Returns all processes, each after its parent.
    pub(super) fn processes(&self) -> Vec<Process> {
        let mut rest = system::processes();
        rest.retain(|it| !self.unrelated.contains(&it.pid));
        let (mut found, mut parents) = (Vec::new(), BTreeSet::from([getpid()]));
        while !parents.is_empty() {
            let next: Vec<_> = rest.extract_if(.., |it| parents.contains(&it.parent)).collect();
            parents = next.iter().map(|it| it.pid).collect();
            found.extend(next);
        }
        found
    }

    /// Sends SIGTERM to what is left in the program's session. A process in another session was
    /// meant to outlive the program.
    pub(super) fn terminate(&self, has_it_already: impl Fn(Pid) -> bool) {
        let is_inside = |session| self.sessions.contains(&session) || getsid(None) == Ok(session);
        for it in self.processes() {
            if is_inside(it.session) && !has_it_already(it.pid) {
                let _has_ended = kill(it.pid, Signal::SIGTERM);
            }
        }
    }

    fn children(&self) -> impl Iterator<Item = Process> {
        let own = getpid();
        self.processes().into_iter().filter(move |it| it.parent == own)
    }

    /// Records the end of a main process.
    pub(super) fn forget(&mut self, pid: Pid) {
        for (_, session) in self.mains.extract_if(.., |it| it.0 == pid) {
            self.sessions = vec![session, pid]; // it may have started its own since
        }
    }
}

pub(super) fn is_in_own_group(pid: Pid) -> bool {
    getpgid(Some(pid)) == Ok(getpgrp())
}

/// Returns the next child that has ended, stopped or continued. Does not wait.
pub(super) fn wait() -> Option<(Pid, ExitStatus)> {
    let options = WaitOptions::NOHANG | WaitOptions::UNTRACED | WaitOptions::CONTINUED;
    let (pid, status) = rustix::process::wait(options).ok()??;
    Some((Pid::from_raw(pid.as_raw_pid()), ExitStatus::from_raw(status.as_raw())))
}

fn has_children() -> bool {
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    waitid(WaitId::All, options).err() != Some(rustix::io::Errno::CHILD)
}
