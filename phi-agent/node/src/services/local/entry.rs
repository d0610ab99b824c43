//! One service of this host: its owner, its maintenance, and what the members know of it.

use std::time::Duration;

use phi_core::{Phi, Timestamp};

use super::check::Declared;
use super::interruptions::Interruptions;
use super::job::DeclaredJob;
use super::maintenance::{Maintenance, Remembered};
use super::reminder::may_be_up;
use super::report::ServiceError;
use super::saved::{Calendar, Saved};
use super::sources::{Reports, Watch};
use crate::ident::Name;
use crate::services::failure;
use crate::wire::service::ServiceReason::{self, AgentRestarted, Alive, Silent};
use crate::wire::service::{Awaits, Service, ServiceState};

#[derive(Debug)]
pub(super) struct Entry {
    pub(super) uid: u32,
    pub(super) watch: Watch,
    maintenance: Maintenance,
    /// What the members know.
    published: Service,
    first_alarm: FirstAlarm,
}

/// After a boot, a service may be in a maintenance that only the neighbours know of. Its first
/// check can fail before their reminder arrives, so that result must wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FirstAlarm {
    /// Nothing is known about the service since the start.
    MayCome,
    /// The service is down, and is published as unknown.
    HeldBack,
    /// Its state is published as it is.
    Past,
}

impl FirstAlarm {
    fn next(self, reason: ServiceReason, awaits_reminder: bool) -> Self {
        match reason.state() {
            _ if self == Self::Past || !awaits_reminder => Self::Past,
            ServiceState::Down => Self::HeldBack,
            // That is an alarm too, and may come from a disk that has missed the recovery.
            ServiceState::Unknown if reason == ServiceReason::Unreported => Self::HeldBack,
            ServiceState::Unknown => Self::MayCome,
            ServiceState::Up | ServiceState::Ended => Self::Past,
        }
    }
}

impl Entry {
    pub(super) fn new(
        name: Name,
        uid: u32,
        every: Duration,
        now: Timestamp,
    ) -> Result<Self, ServiceError> {
        let watch = Watch::new(every, now)?;
        Ok(Self {
            uid,
            watch,
            maintenance: Maintenance::new(now),
            published: Service::new(name, AgentRestarted),
            first_alarm: FirstAlarm::MayCome,
        })
    }

    /// Restores a service of an earlier process, unless its interval is illegal.
    pub(super) fn restore(saved: &Saved, calendar: Calendar) -> Option<Self> {
        let had_maintenance = saved.back_by_ms.is_some() || saved.reboot.is_some();
        let had_alarm = saved.reason.is_some() && !had_maintenance;
        Some(Self {
            first_alarm: if had_alarm { FirstAlarm::Past } else { FirstAlarm::MayCome },
            uid: saved.uid,
            watch: Watch::restore(saved, calendar)?,
            maintenance: Maintenance::restore(saved, calendar),
            published: Service {
                was_up: saved.may_still_be_up(),
                ..Service::new(saved.name.clone(), AgentRestarted)
            },
        })
    }

    pub(super) fn save(&self, calendar: Calendar) -> Saved {
        let mut saved = Saved::new(self.published.name.clone(), self.uid);
        self.watch.save(&mut saved, calendar);
        saved.message = Some(self.published.message.clone()).filter(|it| !it.is_empty());
        self.maintenance.save(&mut saved, calendar);
        saved
    }

    /// Converts all deadlines from the disk with this wall clock.
    pub(super) fn on_clock_set(&mut self, calendar: Calendar) {
        self.watch.on_clock_set(calendar);
        self.maintenance.convert(self.watch.grace(), calendar);
    }

    /// Records what a neighbour remembers. Returns whether that moves the end of a maintenance.
    pub(super) fn remind(&mut self, remembered: Remembered, calendar: Calendar) -> bool {
        let before = self.maintenance_ends();
        self.maintenance.remind(remembered, calendar.now);
        self.maintenance.convert(self.watch.grace(), calendar);
        self.maintenance_ends() != before
    }

    /// Returns whether the next process of the agent must wait for the service.
    pub(super) fn is_announced(&self) -> bool {
        self.maintenance.is_announced()
    }

    /// Lets the agent check the service from now on, in the name of the user `uid`.
    pub(super) fn declare(&mut self, declared: &Declared, uid: u32, now: Timestamp) {
        self.watch.declare(declared, now);
        self.uid = uid;
    }

    /// Waits for the runs of `job` from now on.
    pub(super) fn declare_job(&mut self, job: &DeclaredJob, calendar: Calendar) {
        self.watch.declare_job(job, calendar);
        self.uid = job.uid;
    }

    /// Begins maintenance, or ends it.
    pub(super) fn maintain(&mut self, back_within: Duration, now: Timestamp) {
        // The server may have been started a moment ago, after the last check had failed.
        let is_ended_early = back_within.is_zero() && self.maintenance_ends().is_some();
        if is_ended_early && self.watch.last_report().is_failed_check() {
            self.maintenance.end_after_next_check(now);
        } else {
            self.maintenance.begin(back_within, now);
        }
    }

    /// Lets the next process of the agent wait for the service, unless it is down or has ended.
    pub(super) fn announce_reboot(&mut self, back_within: Duration, now: Timestamp) {
        if may_be_up(self.watch.reason()) || self.maintenance.is_awaited() {
            self.maintenance.announce_reboot(back_within, now);
        } else {
            self.maintenance.forget_earlier_reboot();
        }
    }

    /// Draws the conclusions from all silence until `then`.
    pub(super) fn judge(&mut self, then: Timestamp, now: Timestamp) {
        self.maintenance.expire(self.watch.grace(), now);
        let is_published_silent = self.published.reason == Silent;
        self.watch.judge(then, now, is_published_silent);
    }

    /// Brings what the members know up to date, except for a message that changes alone. Returns
    /// whether that or what to save has changed.
    pub(super) fn publish(
        &mut self,
        blames_silence: bool,
        interruptions: &Interruptions,
        now: Timestamp,
    ) -> bool {
        let is_back = self.watch.is_seen_up() && self.maintenance.on_up();
        let own = self.watch.reason();
        let in_maintenance = self.maintenance_ends().is_some();
        if !in_maintenance && self.published.reason == ServiceReason::Maintenance {
            self.watch.on_maintenance_end(now);
        }
        // The members may have the alarm of a job already, and only a success may clear it.
        let holds_back = interruptions.awaits_reminder(now) && !self.is_job();
        self.first_alarm = self.first_alarm.next(own, holds_back);
        let reason = match self.first_alarm {
            _ if in_maintenance => ServiceReason::Maintenance,
            FirstAlarm::HeldBack => AgentRestarted,
            FirstAlarm::MayCome | FirstAlarm::Past => own,
        };
        let planned = Some(own).filter(|own| in_maintenance && failure::has_ended(*own));
        let code = self.watch.last_report().code_of(reason);
        let evidence = self.watch.evidence(blames_silence, interruptions);
        let failed = failure::of_service(reason, evidence);
        // A declared service is starting until its first check has ended.
        let is_unchecked = own == ServiceReason::Starting && self.is_checked();
        let has_no_news = !in_maintenance && (own == AgentRestarted || is_unchecked);
        // The disk does not know of a server that stopped after the agent.
        let may_have_stopped = self.watch.reports().is_some_and(Reports::has_last_connect_failed);
        let was_up = self.published.was_up && has_no_news && !may_have_stopped;
        let new = Service {
            was_up,
            reason,
            code,
            failed,
            planned,
            awaits: self.awaits(reason),
            port: self.watch.port(),
            listen_address: self.watch.listen_address(),
            is_declared: self.is_declared(),
            refuses_check: !in_maintenance && self.watch.refuses_check(),
            is_fallback: !in_maintenance && self.watch.is_fallback(),
            is_port_closed: (reason == Alive || was_up) && self.watch.is_port_closed(),
            ..self.published.clone()
        };
        let has_first_message = new.message.is_empty() && !self.message(reason).is_empty();
        let is_news = new != self.published || has_first_message;
        if is_news {
            let (from, to) = (self.published.reason.state(), reason.state());
            let is_counted = from != to && (from.ends_outage() || to.ends_outage());
            let changes = new.changes.wrapping_add(is_counted.into());
            self.published = Service { changes, message: self.message(reason).to_owned(), ..new };
        }
        is_news || is_back
    }

    pub(super) const fn reset_changes(&mut self) {
        self.published.changes = 0;
    }

    /// Publishes a message that has changed alone. Returns whether there was one.
    pub(super) fn publish_message(&mut self) -> bool {
        let is_news = self.has_new_message();
        if is_news {
            self.published.message = self.message(self.published.reason).to_owned();
        }
        is_news
    }

    fn awaits(&self, reason: ServiceReason) -> Awaits {
        let ordered_until = self.maintenance.ordered_until();
        if ordered_until.is_some() && ordered_until == self.maintenance_ends() {
            Awaits::EndOfOrder
        } else if reason == ServiceReason::Ended && self.watch.grace().is_some() {
            Awaits::NextRun
        } else {
            Awaits::Nothing
        }
    }

    fn has_new_message(&self) -> bool {
        self.published.message != self.message(self.published.reason)
    }

    /// Returns the message that goes with `reason`. Only a service that is down has one.
    fn message(&self, reason: ServiceReason) -> &str {
        if reason.state() == ServiceState::Down { &self.watch.last_report().message } else { "" }
    }

    pub(super) fn maintenance_ends(&self) -> Option<Timestamp> {
        self.maintenance.ends_at(self.watch.is_missing(), self.watch.grace())
    }

    /// Returns the rest of its maintenance (s), or 0.
    pub(super) fn maintenance_s(&self, now: Timestamp) -> u32 {
        // Rounded up, so that other members never end the maintenance before this agent does.
        let left = self.maintenance_ends().map(|at| (at - now).as_secs() + 1);
        left.map_or(0, |left| left.try_into().unwrap_or(u32::MAX))
    }

    pub(super) fn service(&self, now: Timestamp) -> Service {
        Service { maintenance_s: self.maintenance_s(now), ..self.published.clone() }
    }

    /// Returns φ, if the service sends heartbeats, and is up or silent.
    pub(super) fn level(&self, now: Timestamp) -> Option<Phi> {
        let reports = self.watch.reports()?;
        matches!(self.published.reason, Alive | Silent).then(|| reports.phi(now))
    }

    /// Returns when its next heartbeat is overdue, if it is a job, on time, and not in maintenance.
    pub(super) fn due_at(&self) -> Option<Timestamp> {
        self.watch.due_at().filter(|_| self.published.reason == self.watch.reason())
    }

    /// Returns whether time alone can change anything.
    pub(super) fn is_waiting(&self) -> bool {
        self.first_alarm == FirstAlarm::HeldBack
            || self.maintenance.is_pending()
            || self.has_new_message()
            || self.watch.is_waiting()
    }

    /// Returns whether the settings declare it, as a server or as a job.
    pub(super) const fn is_declared(&self) -> bool {
        self.is_checked() || self.is_job()
    }

    /// Returns whether the agent checks it.
    const fn is_checked(&self) -> bool {
        matches!(self.watch, Watch::Declared(_))
    }

    /// Returns whether the settings declare it as a job.
    pub(super) const fn is_job(&self) -> bool {
        matches!(self.watch, Watch::Job(_))
    }

    /// Returns whether it has ended, and is not expected back.
    pub(super) fn is_dispensable(&self) -> bool {
        !self.maintenance.is_pending()
            && self.watch.reports().is_some_and(Reports::has_ended_for_good)
    }

    /// Returns when its last report came, if it gets reports.
    pub(super) fn heard(&self) -> Option<Timestamp> {
        Some(self.watch.reports()?.heard())
    }
}
