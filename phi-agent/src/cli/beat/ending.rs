//! Decides what the end of a program means. Reads no clock and does no IO.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::Duration;

use nix::libc::{SIGINT, SIGKILL, SIGQUIT, SIGTERM};
use phi_core::Timestamp;
use phi_node::internal::services::ServiceReason;

use super::report::Report;

/// For so long after SIGTERM, the program is stopping. systemd waits as long by default.
pub(super) const AFTER_TERM: Duration = Duration::from_secs(90);
/// The same for SIGINT. It is short, because many programs only cancel a task and run on.
const AFTER_INT: Duration = Duration::from_secs(5);
/// A stop so soon after a kill for lack of memory is the service manager's answer to it.
const AFTER_OOM: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    /// The program exited with 0 by itself.
    Finished,
    /// It was asked to stop.
    Stopped,
    Crashed(ServiceReason, u8),
}

impl Ending {
    /// Returns the report, which depends on whether all processes of the program are gone.
    pub(super) const fn report(self, is_gone: bool) -> Report {
        match self {
            Self::Crashed(reason, code) => {
                Report { code, is_evidence: is_gone, ..Report::of(reason) }
            }
            Self::Finished | Self::Stopped if is_gone => Report::of(ServiceReason::Ended),
            Self::Finished | Self::Stopped => Report::of(ServiceReason::Detached),
        }
    }
}

/// When the program was last asked to stop.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Requests {
    term: Option<Timestamp>,
    /// The SIGTERM that took the service out. A repetition does not move it, because the agent's
    /// deadline for `--grace` would not follow.
    drain: Option<Timestamp>,
    int: Option<Timestamp>,
    /// SIGQUIT stops some servers, but it excuses no end: by default, it means a core dump.
    quit: Option<Timestamp>,
    /// Whether the program had got SIGKILL before the SIGTERM that began the stop. systemd stops a
    /// unit while the victim is still dying.
    was_killed: bool,
    /// When the kernel last killed a process of the control group for lack of memory.
    oom: Option<Timestamp>,
    /// The last signal of a stop that began just after such a kill.
    oom_stop: Option<Timestamp>,
}

impl Requests {
    pub(super) fn record_oom(&mut self, now: Timestamp) {
        // A kill during a stop is not the cause of that stop.
        if !self.is_stopping(now) && !is_within(self.quit, AFTER_INT, now) {
            self.oom = Some(now);
        }
    }

    /// `is_killed` says whether the program had got SIGKILL before this signal arrived.
    pub(super) fn record(&mut self, signal: i32, is_killed: bool, now: Timestamp) {
        if signal == SIGTERM && !is_within(self.term, AFTER_TERM, now) {
            self.was_killed = is_killed;
        }
        if signal == SIGTERM && !self.is_draining(now) {
            self.drain = Some(now);
        }
        match signal {
            SIGTERM => self.term = Some(now),
            SIGINT => self.int = Some(now),
            SIGQUIT => self.quit = Some(now),
            _ => return,
        }
        if self.is_out_of_memory(now) {
            self.oom_stop = Some(now);
        }
    }

    /// Returns the end of the program as the result of a job. A trap can turn the stop of an
    /// unfinished run into status 0, so a run that was asked to stop has never succeeded.
    pub(super) fn result_of_run(self, status: ExitStatus) -> ExitStatus {
        let request = self.term.map(|_| SIGTERM).or_else(|| self.int.map(|_| SIGINT));
        request.filter(|_| status.success()).map_or(status, ExitStatus::from_raw)
    }

    pub(super) const fn was_asked_to_stop(self) -> bool {
        self.term.is_some() || self.int.is_some()
    }

    pub(super) fn is_stopping(self, now: Timestamp) -> bool {
        is_within(self.term, AFTER_TERM, now) || is_within(self.int, AFTER_INT, now)
    }

    /// Returns whether the program must get no new requests. After SIGINT, it may well run on.
    pub(super) fn is_draining(self, now: Timestamp) -> bool {
        is_within(self.drain, AFTER_TERM, now)
    }

    /// Returns whether a program that ends now does so because memory ran out.
    ///
    /// `ExecStop=` sends `phi beat` no signal, so the end itself must come soon after the kill.
    pub(super) fn is_out_of_memory(self, now: Timestamp) -> bool {
        is_within(self.oom, AFTER_OOM, now) || is_within(self.oom_stop, AFTER_TERM, now)
    }

    pub(super) fn judge(self, status: ExitStatus, now: Timestamp) -> Ending {
        match self.judge_status(status, now) {
            // A crash keeps its own reason, unless the stop may have caused it.
            crash @ Ending::Crashed(..) if !is_within(self.oom_stop, AFTER_TERM, now) => crash,
            // The victim may be any process, so the status of the main one says nothing.
            _ if self.is_out_of_memory(now) => crashed(ServiceReason::Killed, SIGKILL),
            ending @ (Ending::Finished | Ending::Stopped | Ending::Crashed(..)) => ending,
        }
    }

    /// Returns whether the program has exited with 0 without being asked to stop.
    pub(super) fn has_finished(self, status: ExitStatus, now: Timestamp) -> bool {
        self.judge_status(status, now) == Ending::Finished
            && !is_within(self.oom_stop, AFTER_TERM, now)
    }

    fn judge_status(self, status: ExitStatus, now: Timestamp) -> Ending {
        match (status.signal(), status.code().unwrap_or(0)) {
            (Some(SIGKILL), _) if self.was_killed => crashed(ServiceReason::Killed, SIGKILL),
            (Some(SIGTERM | SIGINT), _) => Ending::Stopped,
            // The stop took too long for the one who asked.
            (Some(SIGKILL), _) if is_within(self.term, AFTER_TERM, now) => Ending::Stopped,
            (Some(signal), _) => crashed(ServiceReason::Killed, signal),
            (None, _) if self.is_stopping(now) => Ending::Stopped,
            (None, 0) => Ending::Finished,
            // Shells and Java name the signal in their exit status, however long they took.
            (None, code) if code == 128 + SIGTERM && self.term.is_some() => Ending::Stopped,
            (None, code) if code == 128 + SIGINT && self.int.is_some() => Ending::Stopped,
            (None, code) => crashed(ServiceReason::Exited, code),
        }
    }
}

fn crashed(reason: ServiceReason, code: i32) -> Ending {
    Ending::Crashed(reason, code.try_into().unwrap_or(0))
}

fn is_within(since: Option<Timestamp>, limit: Duration, now: Timestamp) -> bool {
    since.is_some_and(|since| now < since + limit)
}

#[cfg(test)]
mod tests {
    use nix::libc::{SIGHUP, SIGSEGV};

    use super::Ending::{Crashed, Finished, Stopped};
    use super::ServiceReason::{Exited, Killed};
    use super::*;

    #[test]
    fn a_program_drains_for_90_seconds_after_the_first_sigterm() {
        let mut requests = Requests::default();
        for (second, signal, is_draining) in [
            (0, SIGINT, false),
            (10, SIGTERM, true),
            (99, SIGTERM, true),
            (100, SIGHUP, false),
            (101, SIGTERM, true),
        ] {
            let now = Timestamp::from_nanos(second * 1_000_000_000);
            requests.record(signal, false, now);
            assert_eq!(requests.is_draining(now), is_draining, "second {second}");
        }
    }

    #[test]
    fn a_run_that_was_asked_to_stop_has_failed() {
        for (request, status, result) in
            [(SIGTERM, 0, SIGTERM), (SIGINT, 0, SIGINT), (SIGTERM, 3 << 8, 3 << 8), (SIGHUP, 0, 0)]
        {
            let mut requests = Requests::default();
            requests.record(request, false, Timestamp::ORIGIN);
            assert_eq!(requests.result_of_run(ExitStatus::from_raw(status)).into_raw(), result);
        }
    }

    #[test]
    fn a_request_excuses_only_the_end_that_it_caused() {
        let exit = |code: i32| code << 8;
        for (request, seconds, status, expected) in [
            (SIGHUP, 0, exit(0), Finished),
            (SIGHUP, 0, exit(143), Crashed(Exited, 143)),
            (SIGHUP, 0, SIGTERM, Stopped),
            (SIGINT, 4, exit(1), Stopped),
            (SIGINT, 5, exit(1), Crashed(Exited, 1)),
            (SIGINT, 5, exit(0), Finished),
            (SIGINT, 999, exit(130), Stopped),
            (SIGINT, 0, SIGKILL, Crashed(Killed, 9)),
            (SIGTERM, 0, SIGSEGV, Crashed(Killed, 11)),
            (SIGTERM, 89, exit(1), Stopped),
            (SIGTERM, 89, SIGKILL, Stopped),
            (SIGTERM, 90, exit(1), Crashed(Exited, 1)),
            (SIGTERM, 90, SIGKILL, Crashed(Killed, 9)),
            (SIGTERM, 999, exit(143), Stopped),
        ] {
            let mut requests = Requests::default();
            requests.record(request, false, Timestamp::ORIGIN);
            let now = Timestamp::from_nanos(seconds * 1_000_000_000);
            let ending = requests.judge(ExitStatus::from_raw(status), now);
            assert_eq!(ending, expected, "status {status}, {seconds} s after signal {request}");
        }
    }

    #[test]
    fn a_stop_does_not_excuse_the_kill_that_it_follows() {
        let killed = Crashed(Killed, 9);
        for (script, status, expected) in [
            ("kill term", SIGKILL, killed),
            ("kill term term 999", SIGKILL, killed),
            ("kill term", 1 << 8, Stopped), // it was reaped, and had not been killed
            ("term kill term", SIGKILL, Stopped),
            ("oom 1 term 89", 0, killed),
            ("oom term 9 term", SIGTERM, killed),
            ("oom 2 term", SIGTERM, Stopped),
            ("oom 2 term", SIGKILL, Stopped),
            ("term oom term", SIGKILL, Stopped),
            ("oom term 90 term", SIGKILL, Stopped),
            ("oom 1 int 89", 0, killed),
            ("oom 1 quit 89", 0, killed),
            ("oom quit", SIGQUIT, killed),
            ("oom int 9 term 89", SIGTERM, killed),
            ("quit 5 oom term", 0, killed), // it has only printed its threads
            ("oom 2 int", 0, Stopped),
            ("oom 2 quit", 0, Finished),
            ("int oom", 0, Stopped),
            ("quit oom", 0, Finished),
            ("oom hup 2", 0, Finished),
            ("oom 1", 0, killed),
            ("oom 1", SIGTERM, killed),
            ("oom 1", 3 << 8, Crashed(Exited, 3)),
            ("oom 2", 0, Finished),
        ] {
            let (mut requests, mut now, mut is_killed) =
                (Requests::default(), Timestamp::ORIGIN, false);
            for word in script.split(' ') {
                match word {
                    "kill" => is_killed = true,
                    "oom" => requests.record_oom(now),
                    "term" => requests.record(SIGTERM, is_killed, now),
                    "int" => requests.record(SIGINT, is_killed, now),
                    "quit" => requests.record(SIGQUIT, is_killed, now),
                    "hup" => requests.record(SIGHUP, is_killed, now),
                    _ => now = now + Duration::from_secs(word.parse().unwrap()),
                }
            }
            assert_eq!(requests.judge(ExitStatus::from_raw(status), now), expected, "{script}");
        }
    }
}
