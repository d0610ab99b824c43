//! What a restarted agent knows about a service.

use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;
use serde::{Deserialize, Serialize};

use super::address::Whereabouts;
use super::report::{EVERY_USUAL, Reporter, TIME_MAX};
use crate::ident::Name;
use crate::services::job_times::{LastSuccess, millis};
use crate::wire::record::Version;
use crate::wire::service::ServiceReason;

/// One entry of the file of services. Version 0.2.0 wrote only the first four fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(crate) struct Saved {
    pub(super) name: Name,
    pub(super) uid: u32,
    pub(super) every: Duration,
    pub(super) ended: bool,
    /// Versions 0.3.0 to 0.12.0 wrote an interval of more than a day here, and a day in `every`.
    #[serde(skip_serializing)]
    pub(super) long_every: Option<Duration>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) grace: Option<Duration>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) port: Option<NonZeroU16>,
    /// What that port does, if it has ever accepted. A declared check has `passed` instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) port_state: Option<PortState>,
    /// The reason, if it holds without a new report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) reason: Option<ServiceReason>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) code: Option<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) message: Option<String>,
    /// When it is down without a new report, as Unix time (ms).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) deadline_ms: Option<u64>,
    /// What an earlier process has lost of the deadline, if the service has not reported since.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) lost: Option<Lost>,
    /// By how much the deadline on the disk may be later than that.
    #[serde(skip)]
    pub(super) slack: Duration,
    /// When its maintenance ends, as Unix time (ms).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) back_by_ms: Option<u64>,
    /// The whole length of that (s). The rest is never longer, whatever happens to the clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) back_within_s: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) reporter: Option<Reporter>,
    /// Until when its failed checks are no evidence, as Unix time (ms).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) warms_up_ms: Option<u64>,
    /// Whether the settings declared it. It then goes with its declaration.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) declared: bool,
    /// The same for a job.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) job: bool,
    /// Whether the alarm of that job is evidence of a failure. Version 0.12.0 did not save this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) failed: Option<bool>,
    /// The last success of that job. Version 0.12.0 did not save this either.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) last_success: Option<LastSuccess>,
    /// The newest record of this member when that job last succeeded, or was first declared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) cleared_after: Option<Version>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) reboot: Option<SavedReboot>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) awaited: Option<Awaited>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) passed: Option<SavedPass>,
    /// Whether a floor may list it. A restart of its agent must not shorten that list either.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) fallback: bool,
    /// The boot in which it was saved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) boot: Option<BootId>,
    /// Whether that was an earlier boot, so that its server has stopped since.
    #[serde(skip)]
    pub(super) has_rebooted: bool,
}

/// That a shutdown has stopped a service, which must be back after the boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Awaited {
    /// How long it has for that, from the start of the agent.
    pub(super) within: Duration,
    /// Whether that boot has taken place.
    pub(super) has_booted: bool,
}

/// A number that differs for each boot of a host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BootId(pub(crate) u32);

/// What a port does that has accepted connections at some time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum PortState {
    Open,
    /// It has refused a connect, or a new run of the program has not accepted one yet.
    Closed,
}

/// Why a missing report proves nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Lost {
    /// The disk may have missed later runs, so its deadline can be too early.
    LastRun,
    /// Only the neighbours knew the service, and they do not know its interval.
    Schedule,
}

/// That a declared check has passed at least once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SavedPass {
    /// The digest of the declaration. The failed checks of any other one are no evidence at first.
    pub(super) declaration: u64,
    pub(super) at: Whereabouts,
}

/// An announced absence of the agent, after which the service has not been up yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SavedReboot {
    /// When the announced time ends, as Unix time (ms).
    pub(super) back_by_ms: u64,
    /// Its whole length (ms). The rest is never longer, whatever happens to the clock.
    pub(super) announced_ms: u64,
}

/// One instant on both clocks. Deadlines on the disk need the wall clock, which outlasts a reboot.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Calendar {
    pub(crate) now: Timestamp,
    pub(crate) unix: Duration,
}

/// A deadline from the disk. The wall clock is least reliable at a boot, so the deadline keeps its
/// Unix time, and is converted again whenever the clock is set.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stored {
    pub(super) unix_ms: u64,
    /// The deadline is at most so long after the start, whatever the wall clock says.
    pub(super) longest: Duration,
    started: Timestamp,
}

impl Stored {
    pub(super) const fn new(unix_ms: u64, longest: Duration, now: Timestamp) -> Self {
        Self { unix_ms, longest, started: now }
    }

    pub(super) fn at(self, calendar: Calendar) -> Timestamp {
        calendar.at(self.unix_ms, Duration::MAX).min(self.latest())
    }

    /// Returns the deadline that counts from the same moment, with another limit than `longest`.
    pub(super) fn with_limit(self, limit: Duration) -> Self {
        let deadline = Duration::from_millis(self.unix_ms).saturating_add(limit);
        let unix_ms = deadline.saturating_sub(self.longest).as_millis();
        Self { unix_ms: unix_ms.try_into().unwrap_or(u64::MAX), longest: limit, ..self }
    }

    /// Returns whether a correction of the clock could still put it into the future.
    pub(super) fn may_be_ahead(self, now: Timestamp) -> bool {
        now < self.latest()
    }

    fn latest(self) -> Timestamp {
        self.started + self.longest
    }
}

impl Saved {
    /// More than the longest file. No agent reads more than this.
    pub(crate) const FILE_BYTES_MAX: u64 = 64 << 10;

    /// Returns the content of the file.
    pub(crate) fn encode_all(services: &[Self]) -> serde_json::Result<Vec<u8>> {
        let whole = serde_json::to_vec(services)?;
        if u64::try_from(whole.len()).is_ok_and(|len| len < Self::FILE_BYTES_MAX) {
            return Ok(whole);
        }
        // The longest files have no room for these fields. The first two only guard against a wrong
        // clock and an old disk, and only the list to route by needs the others.
        let shorten = |service: &Self| Self {
            back_within_s: None,
            cleared_after: None,
            fallback: false,
            boot: service.boot.filter(|_| service.awaited.is_some()),
            port_state: None,
            ..service.clone()
        };
        serde_json::to_vec(&services.iter().map(shorten).collect::<Vec<_>>())
    }

    pub(super) const fn new(name: Name, uid: u32) -> Self {
        Self {
            name,
            uid,
            every: EVERY_USUAL,
            ended: false,
            long_every: None,
            grace: None,
            port: None,
            port_state: None,
            reason: None,
            code: None,
            message: None,
            deadline_ms: None,
            lost: None,
            slack: Duration::ZERO,
            back_by_ms: None,
            back_within_s: None,
            reporter: None,
            warms_up_ms: None,
            declared: false,
            job: false,
            failed: None,
            last_success: None,
            cleared_after: None,
            reboot: None,
            awaited: None,
            passed: None,
            fallback: false,
            boot: None,
            has_rebooted: false,
        }
    }

    /// Returns what still holds in the `current` boot. If either boot is unknown, all of it does.
    pub(crate) fn in_boot(&self, current: Option<BootId>) -> Self {
        let has_rebooted = self.boot.zip(current).is_some_and(|(saved, current)| saved != current);
        Self { has_rebooted, fallback: self.fallback && !has_rebooted, ..self.clone() }
    }

    /// Returns whether it was up, and may have run ever since.
    pub(super) const fn may_still_be_up(&self) -> bool {
        self.reason.is_none() && !self.ended && !self.has_rebooted
    }

    /// Returns whether it has been up since its port last opened.
    pub(super) const fn has_served(&self) -> bool {
        self.fallback || self.may_still_be_up()
    }

    pub(crate) const fn name(&self) -> &Name {
        &self.name
    }

    pub(super) fn every(&self) -> Duration {
        self.long_every.unwrap_or(self.every)
    }

    /// Returns whether an agent could have written this.
    pub(crate) fn is_legal(&self) -> bool {
        super::report::EVERY.contains(&self.every()) && self.grace.is_none_or(|it| it <= TIME_MAX)
    }
}

impl Calendar {
    /// Returns what both clocks show at `now`, unless the wall clock is set in between.
    pub(super) fn advanced_to(self, now: Timestamp) -> Self {
        Self { now, unix: self.unix.saturating_add(now - self.now) }
    }

    pub(super) fn unix_ms(self, at: Timestamp) -> u64 {
        millis(self.advanced_to(at).unix)
    }

    /// The same for a time that may be past, where [`unix_ms`](Self::unix_ms) gives the present.
    pub(super) fn past_unix_ms(self, at: Timestamp) -> u64 {
        millis(self.unix.saturating_sub(self.now - at))
    }

    /// Returns a saved time, but none before now or after `longest`: the clock may have been set.
    pub(super) fn at(self, unix_ms: u64, longest: Duration) -> Timestamp {
        let left = Duration::from_millis(unix_ms).saturating_sub(self.unix);
        self.now + left.min(longest)
    }
}
