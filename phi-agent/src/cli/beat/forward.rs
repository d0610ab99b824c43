//! Gives the program each signal once, whether it was sent to `phi beat` or to both of them.

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use nix::libc::{SIGCONT, SIGINT, SIGQUIT, SIGTERM, SIGTSTP, SIGTTIN, SIGTTOU, SIGWINCH};
use nix::sys::signal::{SigSet, Signal, raise};
use nix::unistd::{Pid, getpid};
use phi_core::Timestamp;
use phi_node::internal::driver::clock;

use super::sentinel::Sentinel;
use super::system::{self, Received, SignalReader};
use super::tree::{Tree, is_in_own_group};

/// How long a signal waits for its copy at the sentinel. systemd signals one process after another.
const DELAY: Duration = Duration::from_millis(100);
/// The most signals that wait here. Others wait in the kernel.
const WAITING_MAX: usize = 1_024;
/// A program that stops so soon after a request has obeyed it.
const PAUSE_WITHIN: Duration = Duration::from_secs(1);
/// The signals of job control that stop a process.
const PAUSES: [i32; 3] = [SIGTSTP, SIGTTIN, SIGTTOU];
/// The kernel sends these to the whole process group, for a terminal.
const TERMINAL: [i32; 6] = [SIGINT, SIGQUIT, SIGWINCH, SIGTSTP, SIGTTIN, SIGTTOU];

#[derive(Debug)]
pub(super) struct Forwarder {
    reader: SignalReader,
    sentinel: Option<Sentinel>,
    /// Signals that the sentinel has got, and `phi beat` not yet.
    seen: Vec<(i32, Reach)>,
    waiting: VecDeque<Waiting>,
    /// Who got the last SIGTERM from its sender.
    term: Reach,
    pause_asked_at: Option<Timestamp>,
    /// The signal that has stopped the program, until `phi beat` has stopped too.
    paused_by: Option<i32>,
}

#[derive(Clone, Copy, Debug)]
struct Waiting {
    signal: i32,
    due: Timestamp,
    reach: Reach,
}

/// Who has got a signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reach {
    Own,
    Group,
    All,
}

impl Reach {
    fn includes(self, pid: Pid) -> bool {
        self == Self::All || self == Self::Group && is_in_own_group(pid)
    }
}

impl Forwarder {
    /// Blocks all signals.
    pub(super) fn new() -> io::Result<Self> {
        Ok(Self {
            reader: SignalReader::new()?,
            sentinel: None,
            seen: Vec::new(),
            waiting: VecDeque::new(),
            term: Reach::Own,
            pause_asked_at: None,
            paused_by: None,
        })
    }

    /// Waits until there may be something to receive or to forward.
    pub(super) async fn changed(&self) {
        let due = self.waiting.front().map(|it| it.due);
        tokio::select! {
            () = self.reader.arrival.next() => {}
            Some(()) = async { clock::sleep_until(due?).await; Some(()) } => {}
        }
    }

    /// Forwards the signals that are due. Returns the new ones.
    pub(super) fn forward(&mut self, tree: &Tree, now: Timestamp) -> Vec<i32> {
        let mut new = Vec::new();
        while self.waiting.len() < WAITING_MAX && new.len() < WAITING_MAX {
            let Some(received) = self.reader.try_next() else { break };
            // A write of this process to a closed pipe is not the program's business.
            if received.sender != Some(getpid()) {
                self.receive(received, now);
                new.push(received.signal);
            }
        }
        if !self.waiting.is_empty() {
            self.ask_sentinel(tree);
        }
        while let Some(it) = self.waiting.front().filter(|it| it.due <= now).copied() {
            self.waiting.pop_front();
            let missed = tree.mains().into_iter().filter(|pid| !it.reach.includes(*pid));
            missed.for_each(|pid| system::send(pid, it.signal));
        }
        new
    }

    /// Keeps the sentinel next to the program, and forgets signals that only the sentinel got.
    pub(super) fn look(&mut self, tree: &Tree) {
        self.seen.clear();
        self.ask_sentinel(tree);
    }

    /// Ends the sentinel, so that all children belong to the program.
    pub(super) fn dismiss_sentinel(&mut self) {
        self.replace_sentinel(None);
    }

    /// Returns whether the sender of the last SIGTERM has also reached this process.
    pub(super) fn has_got_term(&self, pid: Pid) -> bool {
        self.term.includes(pid)
    }

    /// Gives the sender of a SIGTERM the time to reach the sentinel.
    pub(super) async fn wait_for_term(&self) {
        if let Some(it) =
            self.waiting.iter().rfind(|it| it.signal == SIGTERM && it.reach == Reach::Own)
        {
            clock::sleep_until(it.due).await;
        }
    }

    /// Records that a signal has stopped the program, or that it runs again.
    pub(super) const fn set_paused(&mut self, signal: Option<i32>) {
        self.paused_by = signal;
    }

    /// Stops this process too if job control has stopped the program, because a shell waits for
    /// that. After other stops, nobody would continue this process.
    pub(super) fn pause_with_program(&mut self, now: Timestamp) {
        let Some(signal) = self.paused_by else { return };
        let is_asked = self.pause_asked_at.is_some_and(|at| now < at + PAUSE_WITHIN);
        let has_terminal = || system::process(getpid()).is_some_and(|it| it.has_terminal);
        let is_job_control = is_asked || PAUSES.contains(&signal) && has_terminal();
        if let (true, Ok(signal)) = (is_job_control, Signal::try_from(signal)) {
            self.paused_by = None;
            let set = SigSet::from(signal);
            let _runs_on =
                raise(signal).and_then(|()| set.thread_unblock()).and_then(|()| set.thread_block());
        }
    }

    fn receive(&mut self, Received { signal, sender }: Received, now: Timestamp) {
        if PAUSES.contains(&signal) {
            self.pause_asked_at = Some(now);
        } else if signal == SIGCONT {
            self.waiting.retain(|it| !PAUSES.contains(&it.signal));
            (self.pause_asked_at, self.paused_by) = (None, None);
        } else if signal == SIGTERM {
            self.term = Reach::Own;
        }
        let is_terminal = sender.is_none() && TERMINAL.contains(&signal);
        let reach = if is_terminal { Reach::Group } else { Reach::Own };
        let due = now + DELAY;
        self.waiting.push_back(Waiting { signal, due, reach });
    }

    fn ask_sentinel(&mut self, tree: &Tree) {
        let is_apart = tree.is_apart();
        // A pending signal cannot be cleared from outside, so a sentinel serves only once.
        let is_fresh = |it: &mut Sentinel| {
            it.is_apart == is_apart && it.signals().is_some_and(|got| got.is_empty())
        };
        if self.sentinel.as_mut().is_some_and(is_fresh) {
            self.match_seen();
        } else {
            self.replace_sentinel(Sentinel::start(is_apart));
        }
    }

    fn replace_sentinel(&mut self, next: Option<Sentinel>) {
        if let Some(mut old) = std::mem::replace(&mut self.sentinel, next) {
            let reach = if old.is_apart { Reach::All } else { Reach::Group };
            self.seen.extend(old.signals().into_iter().flatten().map(|signal| (signal, reach)));
        }
        self.match_seen();
    }

    fn match_seen(&mut self) {
        self.seen.retain(|(signal, reach)| {
            let copies = self.waiting.iter_mut().filter(|it| it.signal == *signal);
            let is_matched = copies.map(|it| it.reach = *reach).count() > 0;
            if is_matched && *signal == SIGTERM {
                self.term = *reach;
            }
            !is_matched
        });
    }
}
