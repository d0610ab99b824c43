//! Decides what the end of a program means. Reads no clock and does no IO.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::Duration;

use nix::libc::{SIGINT, SIGKILL, SIGTERM};
use phi_core::Timestamp;

use super::report::Report;
use crate::services::ServiceReason;

/// For so long after SIGTERM, the program is stopping. systemd waits as long by default.
const AFTER_TERM: Duration = Duration::from_secs(90);
/// The same for SIGINT. It is short, because many programs only cancel a task and run on.
const AFTER_INT: Duration = Duration::from_secs(5);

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
    int: Option<Timestamp>,
}

impl Requests {
    pub(super) const fn record(&mut self, signal: i32, now: Timestamp) {
        match signal {
            SIGTERM => self.term = Some(now),
            SIGINT => self.int = Some(now),
            _ => {}
        }
    }

    pub(super) fn is_stopping(self, now: Timestamp) -> bool {
        is_within(self.term, AFTER_TERM, now) || is_within(self.int, AFTER_INT, now)
    }

    pub(super) fn judge(self, status: ExitStatus, now: Timestamp) -> Ending {
        let crashed = |reason, code: i32| Ending::Crashed(reason, code.try_into().unwrap_or(0));
        match (status.signal(), status.code().unwrap_or(0)) {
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

fn is_within(since: Option<Timestamp>, limit: Duration, now: Timestamp) -> bool {
    since.is_some_and(|since| now < since.saturating_add(limit))
}

#[cfg(test)]
mod tests {
    use nix::libc::{SIGHUP, SIGSEGV};

    use super::Ending::{Crashed, Finished, Stopped};
    use super::ServiceReason::{Exited, Killed};
    use super::*;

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
            requests.record(request, Timestamp::ORIGIN);
            let now = Timestamp::from_nanos(seconds * 1_000_000_000);
            let ending = requests.judge(ExitStatus::from_raw(status), now);
            assert_eq!(ending, expected, "status {status}, {seconds} s after signal {request}");
        }
    }
}
