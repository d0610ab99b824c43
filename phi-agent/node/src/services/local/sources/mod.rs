//! The four sources of knowledge about a service of this host. Each one returns its reason and
//! its evidence.
//!
//! ```text
//! declared     the agent checks the service itself
//! runs         the settings declare a job, and only the results of its runs count
//! beat_command a `phi beat` reports for the service, and can fail while the service works
//! heartbeats   the service reports for itself, so silence is evidence about it
//! rhythm       what the last two share: the last report, its rhythm, and the port
//! comeback     when those two must be up again after their end
//! restored     how long those two wait after a restart of the agent
//! ```

mod beat_command;
mod comeback;
mod declared;
mod heartbeats;
mod last_status;
mod listening;
mod port;
mod restored;
mod rhythm;
mod runs;

use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;

use super::check::{CheckId, Checked, Declared, OwnCheck};
use super::interruptions::{Interruptions, Stall, Stamp};
use super::job::DeclaredJob;
use super::report::{Beat, Reporter, ServiceError, Source};
use super::saved::{Calendar, Saved};
use crate::services::failure::Evidence;
use crate::wire::service::{ListenAddress, ServiceReason};
use beat_command::ByReporter;
use declared::ByCheck;
use heartbeats::ByHeartbeats;
use last_status::LastReport;
use port::Port;
pub(super) use rhythm::Reports;
use runs::ByRuns;

/// How the agent learns the state of a service.
#[derive(Debug)]
pub(super) enum Watch {
    Declared(Box<ByCheck>),
    Job(Box<ByRuns>),
    Reporter(Box<ByReporter>),
    Heartbeats(Box<ByHeartbeats>),
}

impl Watch {
    /// Returns the watch of a new service, before its first report or its declaration.
    pub(super) fn new(every: Duration, now: Timestamp) -> Result<Self, ServiceError> {
        Ok(Self::Heartbeats(Box::new(ByHeartbeats::new(Reports::new(every, now)?))))
    }

    pub(super) fn restore(saved: &Saved, calendar: Calendar) -> Option<Self> {
        if saved.declared {
            return Some(Self::Declared(Box::new(ByCheck::restore(saved))));
        }
        if saved.job {
            return Some(Self::Job(Box::new(ByRuns::restore(saved, calendar))));
        }
        let reports = Reports::restore(saved, calendar)?;
        Some(match saved.reporter {
            Some(who) => {
                Self::Reporter(Box::new(ByReporter::restore(reports, who, saved, calendar.now)))
            }
            None => Self::Heartbeats(Box::new(ByHeartbeats::new(reports))),
        })
    }

    pub(super) fn save(&self, saved: &mut Saved, calendar: Calendar) {
        match self {
            Self::Declared(it) => it.save(saved, calendar),
            Self::Job(it) => it.save(saved, calendar),
            Self::Reporter(it) => it.save(saved, calendar),
            Self::Heartbeats(it) => it.save(saved, calendar),
        }
        self.last_report().save(self.reason(), saved);
        saved.fallback = self.is_fallback();
    }

    /// Converts a deadline from the disk with this wall clock.
    pub(super) fn on_clock_set(&mut self, calendar: Calendar) {
        if let Self::Job(job) = self {
            job.on_clock_set(calendar);
        } else if let Some(reports) = self.reports_mut() {
            reports.on_clock_set(calendar);
        }
    }

    /// Records that the disk may have missed runs of a job. `has_recovered` says that an alarm on
    /// the disk is outdated too. Checks and reporters need no disk: they tell this process.
    pub(super) fn doubt_disk(&mut self, has_recovered: bool) {
        match self {
            Self::Heartbeats(it) => it.reports.doubt_disk(has_recovered),
            Self::Job(job) => job.doubt_disk(),
            Self::Declared(_) | Self::Reporter(_) => {}
        }
    }

    /// Lets the agent check the service from now on. It keeps its state until the first result.
    pub(super) fn declare(&mut self, declared: &Declared, now: Timestamp) {
        let old = if let Self::Declared(it) = &*self { Some(it.as_ref()) } else { None };
        if old.is_some_and(|it| it.is_for(declared)) {
            return;
        }
        let last_report = self.last_report().handed_over(self.reason());
        let mut new = ByCheck::new(declared.clone(), last_report, old, now);
        if self.has_served_at(declared) {
            new.keep_serving(self.is_fallback());
        }
        *self = Self::Declared(Box::new(new));
    }

    /// Returns whether the server that is now `declared` has served since its port last opened. A
    /// new check is no new server, and a mistyped one is what the floor is for.
    fn has_served_at(&self, declared: &Declared) -> bool {
        if let Self::Declared(old) = self {
            return old.has_served_at(declared);
        }
        let serves = self.reason() == ServiceReason::Alive && !self.is_port_closed();
        let is_same_socket = self.port() == Some(declared.port)
            && self.listen_address() == ListenAddress::Member
            && declared.address.is_none();
        is_same_socket && (serves || self.is_fallback())
    }

    /// Waits for the runs of `job` from now on. A deadline or an alarm from its reports stays.
    pub(super) fn declare_job(&mut self, job: &DeclaredJob, calendar: Calendar) {
        let runs = match self {
            Self::Job(runs) => return runs.declare(job, calendar.now),
            // What was known about a server says nothing about the job that takes its name.
            Self::Declared(_) => ByRuns::new(job, calendar),
            Self::Reporter(old) => ByRuns::adopt(job, &old.reports, old.is_followed(), calendar),
            Self::Heartbeats(old) => ByRuns::adopt(job, &old.reports, false, calendar),
        };
        *self = Self::Job(Box::new(runs));
    }

    /// Records a report. Returns whether the disk must learn of it, even in the same state.
    pub(super) fn on_report(
        &mut self,
        beat: &Beat,
        stamp: Stamp,
        calendar: Calendar,
    ) -> Result<bool, ServiceError> {
        let now = calendar.now;
        let must_save = match (&mut *self, beat.source) {
            (Self::Job(it), _) => it.on_report(beat, calendar),
            (Self::Reporter(it), Source::Reporter(who)) => it.on_report(beat, who, now),
            (Self::Heartbeats(it), Source::Own) => it.on_report(beat, now),
            _ => self.hand_over(beat, now).map(|()| true),
        }?;
        if let Some(reports) = self.reports_mut() {
            reports.confirm(stamp);
        }
        Ok(must_save)
    }

    /// Records the first report of another kind of source, which continues the old one's rhythm.
    fn hand_over(&mut self, beat: &Beat, now: Timestamp) -> Result<(), ServiceError> {
        let reports = self.reports().ok_or(ServiceError::Declared)?.clone();
        *self = match beat.source {
            Source::Reporter(who) => {
                Self::Reporter(Box::new(ByReporter::take_over(reports, beat, who, now)?))
            }
            Source::Own => Self::Heartbeats(Box::new(ByHeartbeats::take_over(reports, beat, now)?)),
        };
        Ok(())
    }

    /// Draws the conclusions from all silence until `then`.
    pub(super) fn judge(&mut self, then: Timestamp, now: Timestamp, is_published_silent: bool) {
        match self {
            Self::Declared(it) => it.judge(now),
            Self::Job(it) => it.judge(then),
            Self::Reporter(it) => it.judge(then, now, is_published_silent),
            Self::Heartbeats(it) => it.judge(then, now),
        }
    }

    /// Records that the agent has not run for this time.
    pub(super) fn credit(&mut self, stall: Stall, now: Timestamp) {
        match self {
            Self::Declared(it) => it.credit(stall, now),
            // Its runs go on without the agent, and their results wait in the socket.
            Self::Job(_) => {}
            Self::Reporter(it) => it.credit(stall.length, now),
            Self::Heartbeats(it) => it.reports.credit(stall.length, now),
        }
    }

    /// Returns the reason, were there no maintenance.
    pub(super) fn reason(&self) -> ServiceReason {
        match self {
            Self::Declared(it) => it.reason(),
            Self::Job(it) => it.reason(),
            Self::Reporter(it) => it.reason(),
            Self::Heartbeats(it) => it.reason(),
        }
    }

    /// Returns the best evidence. Only the simulator sets `blames_silence`.
    pub(super) fn evidence(
        &self,
        blames_silence: bool,
        interruptions: &Interruptions,
    ) -> Evidence<'static> {
        // The neighbours may know of a maintenance that the disk has lost.
        let is_joining = interruptions.joining_since.is_some();
        let is_port_current = self.reports().is_some_and(|it| it.is_port_current(interruptions));
        match self {
            // Nothing fails over for a job, so its evidence need not be current.
            Self::Job(it) => it.evidence(),
            _ if is_joining || self.is_port_needed() && !is_port_current => Evidence::Outdated,
            Self::Declared(it) => it.evidence(interruptions),
            Self::Reporter(it) => it.evidence(blames_silence),
            Self::Heartbeats(it) => it.evidence(),
        }
    }

    pub(super) const fn last_report(&self) -> &LastReport {
        match self {
            Self::Declared(it) => &it.last_report,
            Self::Job(it) => &it.last_report,
            Self::Reporter(it) => &it.reports.last_report,
            Self::Heartbeats(it) => &it.reports.last_report,
        }
    }

    pub(super) fn port(&self) -> Option<NonZeroU16> {
        match self {
            Self::Declared(it) => it.port(),
            Self::Job(_) => None,
            Self::Reporter(_) | Self::Heartbeats(_) => self.reports()?.port_number(),
        }
    }

    pub(super) fn listen_address(&self) -> ListenAddress {
        if let Self::Declared(it) = self {
            return it.listen_address();
        }
        self.reports()
            .and_then(|it| it.port.as_ref())
            .map_or(ListenAddress::Member, Port::listen_address)
    }

    /// Returns whether the server has refused the last declared check.
    pub(super) fn refuses_check(&self) -> bool {
        matches!(self, Self::Declared(it) if it.refuses_check)
    }

    /// Returns whether the service has been up, and now fails its check while its port accepts.
    pub(super) fn is_fallback(&self) -> bool {
        match self {
            Self::Declared(source) => source.is_fallback(),
            Self::Reporter(source) => source.is_fallback(),
            // It has no check: a failure is its own word.
            Self::Job(_) | Self::Heartbeats(_) => false,
        }
    }

    /// Returns whether a program under `phi beat` has closed its port, or has yet to open it.
    pub(super) fn is_port_closed(&self) -> bool {
        matches!(self, Self::Reporter(source) if source.is_port_closed())
    }

    /// Records that the agent has met a member, and so knows which of its addresses that uses.
    pub(super) fn on_first_member(&mut self, now: Timestamp) {
        if let Self::Declared(it) = self {
            it.on_first_member(now);
        } else if let Some(port) = self.reports_mut().and_then(|it| it.port.as_mut()) {
            port.on_first_member();
        }
    }

    pub(super) fn on_maintenance_end(&mut self, now: Timestamp) {
        match self {
            Self::Declared(source) => source.on_maintenance_end(now),
            Self::Reporter(source) => source.reports.on_maintenance_end(now),
            // A service that reports its own failure may never repeat that.
            Self::Job(_) | Self::Heartbeats(_) => {}
        }
    }

    pub(super) fn grace(&self) -> Option<Duration> {
        match self {
            Self::Declared(it) => it.grace(),
            Self::Job(it) => Some(it.grace()),
            Self::Reporter(_) | Self::Heartbeats(_) => self.reports()?.grace(),
        }
    }

    /// Returns whether the service is up, and this process of the agent has seen that itself.
    pub(super) fn is_seen_up(&self) -> bool {
        let is_from_disk = match self {
            Self::Declared(_) => false,
            Self::Job(it) => it.is_from_disk(),
            Self::Reporter(it) => it.reports.is_from_disk(),
            Self::Heartbeats(it) => it.reports.is_from_disk(),
        };
        self.reason() == ServiceReason::Alive && !is_from_disk
    }

    /// Returns whether a reboot could explain its state. It explains no failed run of a job.
    pub(super) fn is_missing(&self) -> bool {
        if let Self::Job(job) = self {
            return job.misses_run();
        }
        self.reason() != ServiceReason::Alive
    }

    /// Returns when a job that is on time is overdue.
    pub(super) fn due_at(&self) -> Option<Timestamp> {
        if let Self::Job(job) = self {
            return job.due_at();
        }
        self.reports()?.due_at().filter(|_| !self.is_missing())
    }

    /// Returns whether time alone can change anything.
    pub(super) fn is_waiting(&self) -> bool {
        match self {
            Self::Declared(it) => it.is_waiting(),
            Self::Job(it) => it.is_waiting(),
            Self::Reporter(it) => it.is_waiting(),
            Self::Heartbeats(it) => it.is_waiting(),
        }
    }

    /// Returns whether only the port can show now whether the service works.
    pub(super) fn is_port_needed(&self) -> bool {
        match self {
            Self::Declared(_) | Self::Job(_) => false,
            Self::Reporter(it) => it.is_port_needed(),
            Self::Heartbeats(it) => it.reports.needs_port_after_crash(),
        }
    }

    /// Returns when the next declared check is due.
    pub(super) fn check_at(&self) -> Option<Timestamp> {
        if let Self::Declared(it) = self { it.check_at() } else { None }
    }

    /// Returns the check to make now, if one is due.
    pub(super) fn take_check(
        &mut self,
        id: CheckId,
        stamp: Stamp,
        now: Timestamp,
    ) -> Option<OwnCheck> {
        match self {
            Self::Declared(it) => it.take_check(id, stamp, now),
            Self::Job(_) => None,
            Self::Reporter(it) => it.take_check(id, now),
            Self::Heartbeats(it) => it.take_check(id, now),
        }
    }

    /// Records the result of a check. Returns whether the disk must learn of it.
    pub(super) fn on_checked(
        &mut self,
        checked: &Checked,
        interruptions: &Interruptions,
        now: Timestamp,
    ) -> bool {
        if let Self::Declared(it) = self {
            return it.on_checked(checked, interruptions, now);
        }
        if let Self::Reporter(source) = self
            && checked.is_refused()
        {
            source.on_refusal();
        }
        let Some(reports) = self.reports_mut() else { return false };
        let before = reports.port_state();
        reports.on_connect(checked, interruptions.stamp(), now);
        reports.port_state() != before
    }

    /// Returns the reporter that keeps others from reporting this service.
    pub(super) fn holder(&self, now: Timestamp) -> Option<Reporter> {
        if let Self::Reporter(it) = self { it.holder(now) } else { None }
    }

    /// Frees the name, because the process of its reporter has ended.
    pub(super) const fn release(&mut self) {
        if let Self::Reporter(it) = self {
            it.release();
        }
    }

    /// Returns what has been reported, unless the service is declared.
    pub(super) const fn reports(&self) -> Option<&Reports> {
        match self {
            Self::Declared(_) | Self::Job(_) => None,
            Self::Reporter(it) => Some(&it.reports),
            Self::Heartbeats(it) => Some(&it.reports),
        }
    }

    const fn reports_mut(&mut self) -> Option<&mut Reports> {
        match self {
            Self::Declared(_) | Self::Job(_) => None,
            Self::Reporter(it) => Some(&mut it.reports),
            Self::Heartbeats(it) => Some(&mut it.reports),
        }
    }
}
