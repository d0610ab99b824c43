//! The state of a service, and the reason for it.

use serde::{Deserialize, Serialize};

use crate::ident::Name;

/// The most services on one host.
pub const SERVICES_MAX: usize = 64;

/// Whether a service works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ServiceState {
    /// Its heartbeats arrive at its agent.
    Up,
    /// It failed, or its host is unreachable. It is not fenced.
    Down,
    /// It ended as planned.
    Ended,
    /// It may or may not work.
    #[serde(other)]
    Unknown,
}

/// Why a service is in its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ServiceReason {
    /// Its heartbeats arrive.
    Alive,
    /// It ended as planned.
    Ended,
    /// It has not shown yet whether it works.
    Starting,
    /// It reported a failure.
    Failed,
    /// Its process exited with an error.
    Exited,
    /// A signal killed its process.
    Killed,
    /// Its check exited with an error.
    CheckFailed,
    /// Its check did not finish in time.
    CheckTimeout,
    /// Its heartbeats stopped.
    Silent,
    /// Its agent has restarted, and waits for the next heartbeat.
    AgentRestarted,
    /// Its agent is absent, and the host check fails although it worked before.
    HostUnreachable,
    /// Its agent is down or away, but its host may work.
    AgentAbsent,
    /// Its agent has left the cluster.
    AgentLeft,
    /// Its agent is suspect.
    Suspect,
    /// The local agent is cut off.
    CutOff,
    /// It is not listed any more.
    Removed,
    /// The local agent has no current record that it understands.
    #[serde(other)]
    Outdated,
}

/// A service as its own agent judges it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Service {
    pub(crate) name: Name,
    pub(crate) reason: ServiceReason,
    /// The exit status or the signal, or 0.
    pub(crate) code: u8,
    /// Counts changes of the state, so that others notice those that the rate limit hid.
    pub(crate) changes: u8,
}

impl ServiceState {
    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Up => "up",
            Self::Down => "down",
            Self::Ended => "ended",
            Self::Unknown => "unknown",
        }
    }
}

impl ServiceReason {
    /// The reasons in records. The index is the number on the wire, so only append.
    pub(super) const NUMBERED: [Self; 10] = [
        Self::Alive,
        Self::Ended,
        Self::Starting,
        Self::Failed,
        Self::Exited,
        Self::Killed,
        Self::CheckFailed,
        Self::CheckTimeout,
        Self::Silent,
        Self::AgentRestarted,
    ];

    /// Returns the state that follows from this reason.
    #[must_use]
    pub const fn state(self) -> ServiceState {
        match self {
            Self::Alive => ServiceState::Up,
            Self::Ended => ServiceState::Ended,
            Self::Failed
            | Self::Exited
            | Self::Killed
            | Self::CheckFailed
            | Self::CheckTimeout
            | Self::Silent
            | Self::HostUnreachable => ServiceState::Down,
            Self::Starting
            | Self::AgentRestarted
            | Self::AgentAbsent
            | Self::AgentLeft
            | Self::Suspect
            | Self::CutOff
            | Self::Removed
            | Self::Outdated => ServiceState::Unknown,
        }
    }

    /// Returns whether a service can say this about itself.
    pub(crate) fn is_reportable(self) -> bool {
        Self::NUMBERED.contains(&self) && !matches!(self, Self::Silent | Self::AgentRestarted)
    }
}
