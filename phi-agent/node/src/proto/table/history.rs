//! Records since when a member is in its state, and what its host has done since it went down.
//!
//! `web3` joins, and learns that `db1` was declared down two days ago. If `web3` dated this
//! *verdict* by the time of the news, it would show a wrong age, and each restart would put off the
//! day on which `db1` stops counting against the majority. So members pass the age on. It can come
//! from several members, and can be older than the clock of `web3`. The types here hold such an age
//! and its origin.

use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::Incarnation;

/// How a member came into its state.
#[derive(Clone, Debug)]
pub(crate) struct History {
    /// Its incarnation when it entered the state.
    pub(crate) entered_in: Incarnation,
    /// How this node knows since when the member is in the state.
    pub(super) age_source: AgeSource,
    /// The start number of its process, and how long that process has been running.
    pub(super) launch: Option<(u64, Age)>,
    /// Whether it has announced its stop, also if it is overdue by now.
    pub(super) has_announced_leave: bool,
    /// Whether it has been down for so long that it no longer counts.
    pub(super) has_expired: bool,
}

/// What this node has observed since a member is down. It can correct the cause.
#[derive(Clone, Debug)]
pub(crate) struct SinceVerdict {
    /// The probes since its host last refused one, or answered the host check.
    pub(crate) unrefused: u8,
    /// The next probe adds to `unrefused` only from this time on.
    pub(super) refusable_from: Timestamp,
    /// The start in which its host refused the question that this node asks before any verdict.
    pub(super) refused_in: Option<u64>,
    /// When it was first heard again.
    pub(super) heard_again: Option<Timestamp>,
}

/// How this node knows since when a member is in its state, in rising order of trust.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum AgeSource {
    Unknown,
    /// Another member has reported the age.
    Others,
    /// This node has seen the change.
    Own,
}

/// The age of something that may be older than this host's clock, which starts at boot.
#[derive(Clone, Copy, Debug)]
pub(super) struct Age {
    pub(super) was: Duration,
    pub(super) then: Timestamp,
}

impl Age {
    pub(super) fn at(self, now: Timestamp) -> Duration {
        self.was.saturating_add(now - self.then)
    }
}
