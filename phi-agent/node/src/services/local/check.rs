//! A service that is declared in the settings: when the agent checks it, and what a result means.

use std::net::IpAddr;
use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;
use sha2::{Digest as _, Sha256};

use super::address::{AgentAddress, Freedom, Search};
use super::check_result::CheckResult;
use super::http::HttpCheck;
use super::interruptions::{Interruptions, Stamp};
use super::listeners::Listeners;
use super::plan::Sighting;
use super::streak::{CHECK_REPEAT, FailedChecks};
use crate::ident::Name;
use crate::wire::service::ServiceReason::{self, Alive, CheckFailed, CheckTimeout};

/// A service that the agent checks itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Declared {
    pub name: Name,
    pub port: NonZeroU16,
    /// The address of this host at which it listens. Without one, the checks find that out.
    pub address: Option<IpAddr>,
    /// Without a request, the port must accept.
    pub http: Option<Arc<HttpCheck>>,
    pub every: Duration,
    /// A check that takes longer fails.
    pub limit: Duration,
    pub grace: Option<Duration>,
}

/// One check of a port on this host, for the driver to make.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OwnCheck {
    pub(crate) id: CheckId,
    pub(crate) port: NonZeroU16,
    pub(crate) search: Search,
    pub(crate) http: Option<Arc<HttpCheck>>,
    pub(crate) limit: Duration,
    pub(crate) trigger: Trigger,
}

/// When the driver makes a check. One that it skips gets no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Trigger {
    Always,
    /// Only if the sockets that listen at the port are no longer these.
    OtherListeners(Listeners),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CheckId {
    pub(crate) service: Name,
    /// It differs for all checks of this process.
    pub(super) number: u64,
}

/// All that one check has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Checked {
    pub(crate) id: CheckId,
    pub(crate) port: NonZeroU16,
    pub(crate) result: CheckResult,
    /// Where the port has accepted, if it has.
    pub(crate) sighting: Option<Sighting>,
    pub(crate) agent: Option<AgentAddress>,
    /// The sockets at the port before a bare connect.
    pub(crate) listeners: Listeners,
    /// Whether a UDP socket has the port, if a bare connect has failed.
    pub(crate) has_udp_socket: bool,
}

/// What a result says about the service.
#[derive(Debug)]
pub(super) struct Conclusion<'a> {
    pub(super) reason: ServiceReason,
    pub(super) message: &'a str,
    pub(super) blame: Blame,
    pub(super) is_evidence: bool,
}

/// Who is at fault for the result of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Blame {
    NoFault,
    Service,
    Declaration,
    Agent,
    /// The service or the declaration.
    Unknown,
}

/// The checks of one service. Only one runs at a time.
#[derive(Debug)]
pub(super) struct Checker {
    pub(super) declared: Declared,
    state: CheckState,
    failures: FailedChecks,
    last_blame: Blame,
    /// A check that began earlier is no evidence.
    pub(super) counts_from: Timestamp,
    /// Whether a check of this declaration has ever passed, also in an earlier process.
    pub(super) has_passed: bool,
}

#[derive(Clone, Copy, Debug)]
enum CheckState {
    Due(Timestamp),
    /// The check with this number is under way. If it `is_hurried`, the next one follows at once.
    Runs {
        number: u64,
        began: Timestamp,
        stamp: Stamp,
        is_hurried: bool,
    },
}

impl Declared {
    pub(super) fn freedom(&self) -> Freedom {
        match (self.address, &self.http) {
            (Some(ip), _) => Freedom::Only(ip),
            (None, Some(http)) if !http.headers.is_empty() => Freedom::Stays,
            (None, _) => Freedom::FollowsMoves,
        }
    }

    /// Returns a hash, by which the next process recognises this declaration.
    pub(super) fn digest(&self) -> u64 {
        let Self { name: _, port, address, http, every, limit, grace } = self;
        let mut hash = Sha256::new();
        let mut add = |part: &[u8]| {
            hash.update((part.len() as u64).to_le_bytes());
            hash.update(part);
        };
        add(&port.get().to_le_bytes());
        add(address.map_or_default(|ip| ip.to_string()).as_bytes());
        for time in [Some(every), Some(limit), grace.as_ref()] {
            add(&time.map_or(u128::MAX, Duration::as_nanos).to_le_bytes());
        }
        if let Some(http) = http {
            add(http.canonical_request().as_bytes());
            if let Some(server) = &http.server {
                add(&[server.is_tls.into()]);
                add(server.authority.as_bytes());
            }
            http.statuses.iter().for_each(|status| add(&status.to_le_bytes()));
        }
        hash.finalize().first_chunk().copied().map_or(0, u64::from_le_bytes)
    }
}

impl Trigger {
    pub(crate) fn fires(&self, listeners: impl FnOnce() -> Listeners) -> bool {
        match self {
            Self::Always => true,
            Self::OtherListeners(known) => *known != listeners(),
        }
    }
}

impl Checked {
    /// Returns whether the port is closed. A timeout may only mean that a server's queue is full.
    pub(super) const fn is_refused(&self) -> bool {
        self.sighting.is_none() && matches!(self.result, CheckResult::Failed(_))
    }
}

#[cfg(any(test, feature = "sim"))]
impl OwnCheck {
    /// Makes a bare check without a network: `probe` says how each address answers.
    pub(crate) fn answer(
        &self,
        host: &super::address::HostAddresses,
        probe: impl Fn(IpAddr) -> super::plan::ConnectProbe,
    ) -> Checked {
        use super::plan::Choice;
        let accepts = |ip: &IpAddr| probe(*ip) == super::plan::ConnectProbe::Accepted;
        let listeners = Listeners(host.all.iter().copied().filter(accepts).collect());
        let mut sighting = None;
        let result = self.search.plan(host, &Listeners::default()).map_or_else(
            CheckResult::OwnError,
            |plan| {
                let probes: Vec<_> = plan.addresses().map(probe).collect();
                match plan.choose(&probes, false) {
                    Choice::At(ip) => {
                        sighting = Some(plan.sighting(ip, &probes));
                        CheckResult::Passed
                    }
                    Choice::Wait => CheckResult::TimedOut,
                    Choice::AllRefuse => CheckResult::Failed(String::new()),
                    Choice::OwnError(why) => CheckResult::OwnError(why),
                }
            },
        );
        Checked {
            id: self.id.clone(),
            port: self.port,
            result,
            sighting,
            agent: host.agent,
            listeners,
            has_udp_socket: false,
        }
    }
}

impl Checker {
    pub(super) fn new(declared: Declared, has_passed: bool, now: Timestamp) -> Self {
        let failures = FailedChecks::default();
        Self {
            declared,
            state: CheckState::Due(now),
            failures,
            last_blame: Blame::NoFault,
            counts_from: now,
            has_passed,
        }
    }

    /// Returns when the next check begins, unless one is under way.
    pub(super) const fn due_at(&self) -> Option<Timestamp> {
        if let CheckState::Due(at) = self.state { Some(at) } else { None }
    }

    /// Begins the check with this number if one is due. Returns whether it is.
    pub(super) fn take_turn(&mut self, number: u64, stamp: Stamp, now: Timestamp) -> bool {
        let is_due = self.due_at().is_some_and(|at| now >= at);
        if is_due {
            self.state = CheckState::Runs { number, began: now, stamp, is_hurried: false };
        }
        is_due
    }

    /// Lets the next check begin as soon as possible.
    pub(super) fn hurry(&mut self, now: Timestamp) {
        match &mut self.state {
            CheckState::Due(at) => *at = now.min(*at),
            CheckState::Runs { is_hurried, .. } => *is_hurried = true,
        }
    }

    /// Returns whether the check with this number is under way. One from before a reload is not.
    pub(super) const fn awaits(&self, of: u64) -> bool {
        matches!(self.state, CheckState::Runs { number, .. } if number == of)
    }

    /// Records the result of the check that is under way. Returns what it says, if anything.
    pub(super) fn on_result<'a>(
        &mut self,
        result: &'a CheckResult,
        interruptions: &Interruptions,
        now: Timestamp,
    ) -> Option<Conclusion<'a>> {
        let CheckState::Runs { began, stamp, is_hurried, .. } = self.state else { return None };
        let (reason, message, blame) = match result {
            CheckResult::Passed => (Alive, "", Blame::NoFault),
            CheckResult::Failed(why) => (CheckFailed, why.as_str(), Blame::Service),
            // This very request has worked before, so it is the server that has changed.
            CheckResult::Misfit(why) | CheckResult::NoReply(why) if self.has_passed => {
                (CheckFailed, why.as_str(), Blame::Service)
            }
            CheckResult::Misfit(why) | CheckResult::Denied(why) => {
                (CheckFailed, why.as_str(), Blame::Declaration)
            }
            CheckResult::NoReply(why) => (CheckFailed, why.as_str(), Blame::Unknown),
            CheckResult::TimedOut if interruptions.is_timeout_fair(stamp, self.declared.limit) => {
                (CheckTimeout, "", Blame::Service)
            }
            CheckResult::TimedOut => (CheckTimeout, "", Blame::Agent),
            CheckResult::OwnError(why) => (CheckFailed, why.as_str(), Blame::Agent),
        };
        self.has_passed |= reason == Alive;
        self.failures.record(blame == Blame::Service);
        let pause = match blame {
            Blame::Agent => Some(CHECK_REPEAT),
            Blame::NoFault if is_hurried => Some(Duration::ZERO),
            Blame::NoFault | Blame::Service | Blame::Declaration | Blame::Unknown => {
                self.failures.pause(self.declared.every)
            }
        };
        self.state = CheckState::Due(match pause {
            Some(pause) => now + pause,
            None => began + self.declared.every,
        });
        // One fault of the agent changes nothing. After two, it cannot vouch for the service.
        let is_excused = blame == Blame::Agent && self.last_blame != Blame::Agent;
        self.last_blame = blame;
        let is_evidence = self.failures.are_evidence() && began >= self.counts_from;
        (!is_excused).then_some(Conclusion { reason, message, blame, is_evidence })
    }
}
