//! The state of a service, and the reason for it.

use std::net::IpAddr;
use std::num::NonZeroU16;

use serde::{Deserialize, Serialize};

use crate::ident::Name;

/// The most services on one host.
pub const SERVICES_MAX: usize = 64;
/// The longest message of a service.
pub(crate) const MESSAGE_BYTES_MAX: usize = 120;

/// Whether a service works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ServiceState {
    /// Its heartbeats arrive at its agent.
    Up,
    /// It failed, or its host is unreachable. It is not fenced.
    Down,
    /// It has ended without an error.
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
    /// It has ended without an error.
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
    /// It was announced to be back within some time.
    Maintenance = 17,
    /// Its program has ended, and has left processes that nobody follows.
    Detached,
    /// Its `phi beat` is silent, but its port may still answer.
    Unreported,
    /// It is still starting or ended after its interval and its grace period.
    Overdue,
    /// Its agent is absent, and its port takes no connections although it did before.
    PortClosed,
    /// Its agent has restarted without knowing when its next heartbeat is due.
    DeadlineLost,
    /// Its agent has been down for so long that its host has expired. The service may still run.
    HostExpired,
    /// The local agent has no current record that it understands.
    #[serde(other)]
    Outdated = 16,
}

/// A service as its own agent judges it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(crate) struct Service {
    pub(crate) name: Name,
    pub(crate) reason: ServiceReason,
    /// The exit status or the signal, or 0.
    pub(crate) code: u8,
    /// Counts the changes to and from up or ended, so that others notice a recovery that the rate
    /// limit hid.
    pub(crate) changes: u8,
    /// Whether there is evidence that it has failed. It is `None` if its agent cannot tell.
    pub(crate) failed: Option<bool>,
    /// Its TCP port.
    pub(crate) port: Option<NonZeroU16>,
    pub(crate) listen_address: ListenAddress,
    /// Whether the settings of its agent declare it.
    pub(crate) is_declared: bool,
    /// Whether the server has refused its declared check, and so has shown that it runs.
    pub(crate) refuses_check: bool,
    /// Whether it was up under the last process of its agent, and the new one cannot tell yet.
    pub(crate) was_up: bool,
    /// Whether it has been up, and now fails its check while its port still accepts.
    pub(crate) is_fallback: bool,
    /// Whether it is up, but has closed its port.
    pub(crate) is_port_closed: bool,
    /// How long its maintenance lasts from the writing of the record on (s), or 0.
    pub(crate) maintenance_s: u32,
    /// What it waits for, as far as its reason does not say. Only its own next agent needs that.
    pub(crate) awaits: Awaits,
    /// `Ended` or `Overdue`, if that would be its reason without the maintenance. Others need that
    /// if the maintenance ends while its agent is absent.
    pub(crate) planned: Option<ServiceReason>,
    /// What it or its check said last, as [`plain_text`].
    pub(crate) message: String,
}

/// What a restarted agent must know about a service, next to its reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Awaits {
    Nothing,
    /// It has ended, and has a deadline for its next run.
    NextRun,
    /// A user has begun its maintenance, which so goes on even if the service is up.
    EndOfOrder,
}

/// Where on its host a service listens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ListenAddress {
    /// At the address of its member, or nothing else is known.
    Member,
    /// Only on loopback.
    Loopback,
    /// At another address of the host. It is not named if no member could use it.
    Elsewhere(Option<IpAddr>),
}

impl ListenAddress {
    /// Returns the address that clients must use in place of the member's.
    pub(crate) const fn ip(self) -> Option<IpAddr> {
        if let Self::Elsewhere(ip) = self { ip } else { None }
    }
}

impl Service {
    /// Returns a service of which only the reason is known.
    pub(crate) const fn new(name: Name, reason: ServiceReason) -> Self {
        Self {
            name,
            reason,
            code: 0,
            changes: 0,
            failed: None,
            port: None,
            listen_address: ListenAddress::Member,
            is_declared: false,
            refuses_check: false,
            was_up: false,
            is_fallback: false,
            is_port_closed: false,
            maintenance_s: 0,
            awaits: Awaits::Nothing,
            planned: None,
            message: String::new(),
        }
    }

    /// Returns whether the settings declare it as a job. Each declared server has a port.
    pub(crate) const fn is_job(&self) -> bool {
        self.is_declared && self.port.is_none()
    }

    /// Returns whether it is a job whose run has failed or is overdue.
    pub(crate) const fn has_job_alarm(&self) -> bool {
        self.is_job() && matches!(self.reason.state(), ServiceState::Down)
    }

    /// Returns whether it served at the last news, so that a list may have it.
    pub(crate) const fn has_served(&self) -> bool {
        matches!(self.reason, ServiceReason::Alive) || self.is_fallback || self.was_up
    }

    /// Returns the port that witnesses try. They connect only to the member's address, where
    /// another server may have the port of a service that listens elsewhere.
    pub(crate) fn witnessed_port(&self) -> Option<NonZeroU16> {
        self.port.filter(|_| self.listen_address == ListenAddress::Member)
    }
}

/// Returns `text` as one short line, without anything that controls a terminal or reorders text.
pub(crate) fn plain_text(text: &str) -> String {
    let is_invisible = |it: char| {
        it.is_control()
            || matches!(it, '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}')
            || matches!(it, '\u{2060}'..='\u{2069}' | '\u{feff}')
    };
    let text = text.replace(is_invisible, " ");
    let mut line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    if line.len() > MESSAGE_BYTES_MAX {
        while line.len() > MESSAGE_BYTES_MAX - '…'.len_utf8() {
            line.pop();
        }
        line.push('…');
    }
    line
}

impl ServiceState {
    pub(crate) const fn ends_outage(self) -> bool {
        matches!(self, Self::Up | Self::Ended)
    }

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
    /// Returns the reason in words. `code` is its exit status or signal.
    #[must_use]
    #[doc(hidden)]
    pub fn why(self, code: Option<u8>) -> String {
        let text = match self {
            Self::Alive => "it is healthy",
            Self::Ended => "it has ended without an error",
            Self::Starting => "it is starting or stopping",
            Self::Failed => "it reported a failure",
            Self::Exited => "its process exited",
            Self::Killed => "its process was killed",
            Self::CheckFailed => "its check failed",
            Self::CheckTimeout => "its check did not finish in time",
            Self::Silent => "its heartbeats stopped",
            Self::AgentRestarted => "its agent has restarted, and waits for a heartbeat",
            Self::HostUnreachable => "its host does not answer any more",
            Self::HostExpired => "its host has expired, so phi no longer checks or lists it",
            Self::AgentAbsent => "its agent is absent, but its host may still work",
            Self::AgentLeft => "its agent has left the cluster",
            Self::Suspect => "its agent is suspect",
            Self::CutOff => "this host is cut off",
            Self::Removed => "it was removed from the list",
            Self::Maintenance => "it is in maintenance",
            Self::Detached => "its program has ended, and has left processes behind",
            Self::Unreported => "its `phi beat` is silent, but its port may still answer",
            Self::Overdue => "it has not come up in time",
            Self::PortClosed => "its agent is absent, and its port has closed",
            Self::DeadlineLost => "its agent's disk has lost when its next heartbeat is due",
            Self::Outdated => "its agent has not confirmed its state yet",
        };
        let unit = if self == Self::Killed { "by signal" } else { "with status" };
        code.map_or_else(|| text.to_owned(), |code| format!("{text} {unit} {code}"))
    }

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

    /// The reasons of field 5, each with the nearest numbered one, which goes into field 3. The
    /// index plus one is the number on the wire, so only append.
    pub(super) const FINER: [(Self, Self); 5] = [
        (Self::Maintenance, Self::Starting),
        (Self::Detached, Self::Starting),
        (Self::Unreported, Self::Starting),
        (Self::Overdue, Self::Silent),
        (Self::DeadlineLost, Self::AgentRestarted),
    ];

    /// The values of [`Service::planned`]. The index is the number on the wire, so only append.
    pub(crate) const PLANNED: [Option<Self>; 3] = [None, Some(Self::Ended), Some(Self::Overdue)];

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
            | Self::Overdue
            | Self::PortClosed
            | Self::HostExpired
            | Self::HostUnreachable => ServiceState::Down,
            Self::Starting
            | Self::AgentRestarted
            | Self::AgentAbsent
            | Self::AgentLeft
            | Self::Suspect
            | Self::CutOff
            | Self::Removed
            | Self::Maintenance
            | Self::Detached
            | Self::Unreported
            | Self::DeadlineLost
            | Self::Outdated => ServiceState::Unknown,
        }
    }

    /// Returns whether a service can say this about itself.
    #[must_use]
    #[doc(hidden)]
    pub fn is_reportable(self) -> bool {
        self == Self::Detached
            || Self::NUMBERED.contains(&self)
                && !matches!(self, Self::Silent | Self::AgentRestarted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_one_short_line_of_plain_text() {
        let text = " \x1bno\x1b\tanswer\r\n\u{202e}<b>\x07\u{9b}";
        assert_eq!(plain_text(text), "no answer <b>");
        let long = plain_text(&"ä".repeat(100));
        assert_eq!((long.chars().count(), long.ends_with('…')), (59, true));
        assert_eq!(plain_text(&long), long);
    }
}
