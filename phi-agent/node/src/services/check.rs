//! A service that is declared in the settings: when the agent checks it, and what a result means.

use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::Name;
use crate::wire::service::ServiceReason;

/// So many failed checks in a row are evidence, here and in `phi beat --while`.
#[doc(hidden)]
pub const FAILED_CHECKS: u8 = 3;
/// The pause before a check is repeated to confirm a failure.
#[doc(hidden)]
pub const CHECK_REPEAT: Duration = Duration::from_secs(1);

/// A service that the agent checks itself.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct Declared {
    #[doc(hidden)]
    pub name: Name,
    #[doc(hidden)]
    pub port: NonZeroU16,
    /// The path that must have a status of 2xx. Without one, the port must accept.
    #[doc(hidden)]
    pub http: Option<String>,
    #[doc(hidden)]
    pub every: Duration,
    /// A check that takes longer fails.
    #[doc(hidden)]
    pub limit: Duration,
    #[doc(hidden)]
    pub grace: Option<Duration>,
}

/// One check of a port on this host, for the driver to make.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OwnCheck {
    pub(crate) number: u64,
    pub(crate) port: NonZeroU16,
    pub(crate) http: Option<String>,
    pub(crate) limit: Duration,
}

/// How one check has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CheckResult {
    Passed,
    /// The service has refused, or has given this wrong answer.
    Failed(String),
    TimedOut,
    /// The agent could not make the check, for example without a free file descriptor.
    OwnError(String),
}

/// What a result says about the service.
#[derive(Debug)]
pub(super) struct Conclusion {
    pub(super) reason: ServiceReason,
    pub(super) message: String,
    pub(super) is_evidence: bool,
}

/// The checks of one service. Only one runs at a time.
#[derive(Debug)]
pub(super) struct Checker {
    pub(super) declared: Declared,
    state: State,
    failures: u8,
    /// Whether the last check has ended with a fault of the agent.
    was_excused: bool,
}

#[derive(Clone, Copy, Debug)]
enum State {
    Due(Timestamp),
    /// The check with this number is under way, and the agent has not run for a part of that time.
    Runs {
        number: u64,
        began: Timestamp,
        stalled: Duration,
    },
}

impl Checker {
    pub(super) const fn new(declared: Declared, now: Timestamp) -> Self {
        Self { declared, state: State::Due(now), failures: 0, was_excused: false }
    }

    /// Returns when the next check begins, unless one is under way.
    pub(super) const fn due_at(&self) -> Option<Timestamp> {
        if let State::Due(at) = self.state { Some(at) } else { None }
    }

    /// Begins the check with this number if one is due. Returns whether it is.
    pub(super) fn take_turn(&mut self, number: u64, now: Timestamp) -> bool {
        let is_due = self.due_at().is_some_and(|at| now >= at);
        if is_due {
            self.state = State::Runs { number, began: now, stalled: Duration::ZERO };
        }
        is_due
    }

    /// Records that the agent has not run for this time. The next check may be needed by `latest`.
    pub(super) fn credit(&mut self, stall: Duration, latest: Option<Timestamp>) {
        match &mut self.state {
            State::Runs { stalled, .. } => *stalled = stalled.saturating_add(stall),
            State::Due(at) => *at = latest.unwrap_or(*at).min(*at),
        }
    }

    /// Records the result of the check with this number. Returns what it says, if anything.
    pub(super) fn on_result(
        &mut self,
        of: u64,
        result: &CheckResult,
        now: Timestamp,
    ) -> Option<Conclusion> {
        let State::Runs { number, began, stalled } = self.state else { return None };
        if number != of {
            return None; // it is of another service, or from before a reload
        }
        let (reason, message, counts) = match result {
            CheckResult::Passed => (ServiceReason::Alive, "", false),
            CheckResult::Failed(why) => (ServiceReason::CheckFailed, why.as_str(), true),
            // A short stall cannot have cost the service its limit, and any busy host has those.
            CheckResult::TimedOut => {
                (ServiceReason::CheckTimeout, "", stalled <= self.declared.limit / 10)
            }
            CheckResult::OwnError(why) => (ServiceReason::CheckFailed, why.as_str(), false),
        };
        let is_excused = reason != ServiceReason::Alive && !counts;
        self.failures = if counts { self.failures.saturating_add(1) } else { 0 };
        let is_open = is_excused || (1..FAILED_CHECKS).contains(&self.failures);
        let next = if is_open {
            now.saturating_add(CHECK_REPEAT)
        } else {
            began.saturating_add(self.declared.every)
        };
        self.state = State::Due(next);
        // One fault of the agent changes nothing. After two, it cannot vouch for the service.
        let was_excused = std::mem::replace(&mut self.was_excused, is_excused);
        let is_evidence = self.failures >= FAILED_CHECKS;
        (!is_excused || was_excused).then(|| Conclusion {
            reason,
            message: message.into(),
            is_evidence,
        })
    }
}
