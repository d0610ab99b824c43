//! A periodic job that the settings declare, and what a report says about one of its runs.

use std::time::Duration;

use super::report::{Beat, ProgramEnd, ServiceError, Source};
use crate::ident::Name;
use crate::wire::service::ServiceReason::{Alive, Detached, Ended, Exited, Killed};
use crate::wire::service::ServiceState;

/// The shortest interval of a declared job. Each success costs a write to the disk.
pub const JOB_EVERY_MIN: Duration = Duration::from_secs(10);

/// A table `[services.NAME]` with a `user`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeclaredJob {
    pub name: Name,
    /// Only this user and root may report it.
    pub uid: u32,
    pub every: Duration,
    pub grace: Duration,
}

/// What the agent has taken a report for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "only the program uses it")]
pub enum TakenAs {
    Service,
    /// The settings declare the name as a job, so only the result of a run counts.
    Job,
}

impl Beat {
    /// Returns this report as the result of a run: `Alive` for a success, or else a reason that
    /// means down. Returns `None` while the run goes on.
    pub(super) fn run_result(&self) -> Result<Option<Self>, ServiceError> {
        let result = |reason, code, is_evidence| {
            Ok(Some(Self { reason, code, is_evidence, ..self.clone() }))
        };
        match (self.program_end, self.source, self.reason) {
            (Some(ProgramEnd::Status(0)), ..) | (None, Source::Own, Alive | Ended) => {
                result(Alive, 0, false)
            }
            (Some(ProgramEnd::Status(status)), ..) => result(Exited, status, true),
            (Some(ProgramEnd::Signal(signal)), ..) => result(Killed, signal.get(), true),
            (None, Source::Own, reason) if reason.state() == ServiceState::Down => {
                Ok(Some(self.clone()))
            }
            // A reporter that omits the status still names a crash. But its planned end may be a
            // success or a SIGTERM.
            (None, _, Exited | Killed) => Ok(Some(self.clone())),
            (None, Source::Reporter(_), Ended | Detached) => Err(ServiceError::NoResult),
            (None, Source::Own | Source::Reporter(_), _) => Ok(None),
        }
    }
}
