//! What a service or its `phi beat` tells the agent, and why the agent may reject it.

use std::num::{NonZeroU8, NonZeroU16};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::ident::Name;
use crate::wire::service::{SERVICES_MAX, ServiceReason};

/// The longest interval, grace period and maintenance. A monthly job fits.
pub const TIME_MAX: Duration = Duration::from_hours(32 * 24);
/// The time between two heartbeats of a service that names none.
pub(super) const EVERY_USUAL: Duration = Duration::from_secs(1);
/// The legal times between two heartbeats.
pub const EVERY: RangeInclusive<Duration> = Duration::from_millis(10)..=TIME_MAX;

/// One report about a service.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub struct Beat {
    pub name: Name,
    pub uid: u32,
    pub source: Source,
    /// The promised time until the next heartbeat. `None` keeps the last promise, or means 1 s.
    pub every: Option<Duration>,
    /// `None` keeps the last value, unless a reporter says so. The same holds for the port.
    pub grace: Option<Duration>,
    pub port: Option<NonZeroU16>,
    pub reason: ServiceReason,
    pub code: u8,
    pub message: String,
    /// Whether a reason that means down is evidence of a failure.
    pub is_evidence: bool,
    /// How long ago the check began whose failure it reports. Zero if the reporter does not say.
    pub check_age: Duration,
    /// How long its reporter has been running. Zero if it does not say.
    pub running_for: Duration,
    /// Whether the shutdown of the host may have stopped it, so that the next boot must start it.
    pub is_in_shutdown: bool,
    /// Whether its reporter ends with this report.
    pub is_last: bool,
    /// How the program of its reporter has ended, if it has. Only a declared job needs that.
    pub program_end: Option<ProgramEnd>,
}

/// Who reports a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "only the program uses it")]
pub enum Source {
    /// The service itself, so silence is evidence about it.
    Own,
    /// A `phi beat` that stays. It can fail while the service works.
    Reporter(Reporter),
}

/// One process of `phi beat`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reporter {
    /// The random number that it chose.
    pub token: u32,
    /// Its process id, if the agent can see it.
    pub pid: Option<i32>,
}

/// How the program of a `phi beat` has ended, whether it was asked to stop or not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "only the program uses it")]
pub enum ProgramEnd {
    Status(u8),
    Signal(NonZeroU8),
}

/// Why an agent rejects a request about a service. Nothing was changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
#[warn(missing_docs, reason = "it is public")]
pub enum ServiceError {
    /// The host has [`SERVICES_MAX`] services, and none of them has ended.
    #[error(
        "this host has {SERVICES_MAX} services; remove one that is not declared with `phi \
     beat NAME --forget`"
    )]
    TooMany,
    /// The user with this id registered the service.
    #[error("the service belongs to user {0}; use another name, or run this as that user")]
    NotOwner(u32),
    /// No service of this host has the name.
    #[error("this host has no such service; list them with `phi services`")]
    Unknown,
    /// The interval is out of range.
    #[error("the time between heartbeats must be 10 ms to 32 days")]
    Interval,
    /// The agent has ended.
    #[error("the agent has ended")]
    Stopped,
    /// A `phi beat` that still runs reports the service.
    #[error("another `phi beat` reports this service; end that one, or use another name")]
    Reported,
    /// The agent checks the service itself, or the request would remove a declared job.
    #[error("the agent's settings declare this service; use another name, or remove it there")]
    Declared,
    /// The settings declare the service as a job, and the report does not say how its run ended.
    #[error(
        "the agent's settings declare this job, and this report does not say whether the run \
         succeeded; upgrade `phi beat`"
    )]
    NoResult,
}

impl Beat {
    /// Returns what a service says about itself.
    #[must_use]
    pub const fn own(name: Name, uid: u32, reason: ServiceReason) -> Self {
        Self {
            name,
            uid,
            source: Source::Own,
            every: None,
            grace: None,
            port: None,
            reason,
            code: 0,
            message: String::new(),
            is_evidence: true,
            check_age: Duration::ZERO,
            running_for: Duration::ZERO,
            is_in_shutdown: false,
            is_last: false,
            program_end: None,
        }
    }
}
