//! A service that a `phi beat` reports. That reporter can fail while the service works, so its
//! silence is no evidence: the port of the service decides then.

use std::time::Duration;

use phi_core::Timestamp;

use super::port::Port;
use super::restored::RECONNECT;
use super::rhythm::{Reports, Terms};
use crate::services::failure::{self, Evidence};
use crate::services::local::check::{CheckId, OwnCheck};
use crate::services::local::report::{Beat, Reporter, ServiceError};
use crate::services::local::saved::{Calendar, Saved};
use crate::wire::service::ServiceReason::{self, Alive, Ended, Silent, Unreported};

/// The longest that a silent reporter keeps its name if the agent cannot see its process.
const HOLD_UNSEEN_MAX: Duration = Duration::from_mins(1);

#[derive(Debug)]
pub(in crate::services::local) struct ByReporter {
    pub(super) reports: Reports,
    who: Reporter,
    contact: Contact,
    /// Until when the reporter keeps the name without a new report.
    held_until: Option<Timestamp>,
    /// Whether this reporter has seen the service up, and no planned end or closed port since.
    has_been_up: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Contact {
    /// Its reports arrive.
    Alive,
    /// It has had its last word.
    Finished,
    /// Its reports have stopped. That says nothing about the service.
    Lost,
}

impl ByReporter {
    /// Continues the `reports` of another source with the first report of `who`.
    pub(super) fn take_over(
        reports: Reports,
        beat: &Beat,
        who: Reporter,
        now: Timestamp,
    ) -> Result<Self, ServiceError> {
        let mut it =
            Self { reports, who, contact: Contact::Alive, held_until: None, has_been_up: false };
        it.record(beat, true, now)?;
        Ok(it)
    }

    /// Waits for a reporter of the agent's last process to find this one.
    pub(super) fn restore(reports: Reports, who: Reporter, saved: &Saved, now: Timestamp) -> Self {
        // No reporter outlives a boot, and another process may have its pid.
        let held_until = (!saved.has_rebooted).then(|| now + RECONNECT);
        Self { reports, who, contact: Contact::Alive, held_until, has_been_up: saved.has_served() }
    }

    pub(super) fn save(&self, saved: &mut Saved, calendar: Calendar) {
        // A reporter that stays repeats its word to the next process, which so needs no deadline.
        let job_deadline = self.reports.job_deadline().filter(|_| !self.is_followed());
        self.reports.save(saved, self.reason(), job_deadline, calendar);
        saved.reporter = self.is_followed().then_some(self.who);
    }

    /// Records a report. Returns whether the disk must learn of it, even in the same state.
    pub(super) fn on_report(
        &mut self,
        beat: &Beat,
        who: Reporter,
        now: Timestamp,
    ) -> Result<bool, ServiceError> {
        let is_new = who != self.who;
        let was_followed = self.is_followed();
        let has_changed = self.record(beat, is_new, now)?;
        if is_new {
            self.who = who;
            self.hold(now); // how long depends on the reporter
        }
        let is_job = self.reports.is_rare() && !self.is_followed();
        Ok(is_new || has_changed || is_job || was_followed != self.is_followed())
    }

    fn record(&mut self, beat: &Beat, is_new: bool, now: Timestamp) -> Result<bool, ServiceError> {
        // A reporter always sends all its flags.
        let terms = Terms {
            grace: beat.grace,
            port: beat.port,
            is_new_port: is_new,
            awaits_port: true,
            // The same reporter only repeats itself.
            is_new_end: beat.reason == Ended && is_new,
            // A new `phi beat` may have been started together with a service that needs its time.
            may_warm_up: is_new,
        };
        let was_ailing = self.is_ailing();
        let has_changed = self.reports.record(beat, terms, now)?;
        let is_same_run = !is_new && beat.reason != Ended;
        self.has_been_up = beat.reason == Alive || self.has_been_up && is_same_run;
        // The port may have closed or opened just now, so the next connect must not wait.
        if was_ailing != self.is_ailing()
            && let Some(port) = &mut self.reports.port
        {
            port.start_again();
        }
        self.contact = if beat.is_last { Contact::Finished } else { Contact::Alive };
        self.hold(now);
        Ok(has_changed)
    }

    /// Keeps the name for the reporter, until two intervals after it would count as lost.
    fn hold(&mut self, now: Timestamp) {
        let hold = self.reports.silence().saturating_add(2 * self.reports.every());
        let hold = if self.who.pid.is_some() { hold } else { hold.min(HOLD_UNSEEN_MAX) };
        self.held_until = self.is_followed().then(|| now + hold);
    }

    pub(super) fn holder(&self, now: Timestamp) -> Option<Reporter> {
        self.held_until.is_some_and(|until| now < until).then_some(self.who)
    }

    pub(super) const fn release(&mut self) {
        self.held_until = None;
    }

    pub(super) fn judge(&mut self, then: Timestamp, now: Timestamp, is_published_silent: bool) {
        let limit = self.limit();
        self.reports.judge(limit, then, now);
        let is_late = then >= self.reports.heard() + limit;
        if self.contact == Contact::Alive && is_late && !self.reports.has_extra_time(then) {
            self.contact = Contact::Lost;
            // The port gets a fresh series of connects, unless that would take back an alarm.
            if let Some(port) = &mut self.reports.port
                && !is_published_silent
            {
                port.start_again();
            }
        }
    }

    pub(super) fn credit(&mut self, stall: Duration, now: Timestamp) {
        self.reports.credit(stall, now);
        self.held_until = self.held_until.map(|until| until + stall);
    }

    pub(super) fn reason(&self) -> ServiceReason {
        // If the silence is the reporter's, the port speaks for the service. A hang is not that.
        let may_work = self.is_followed()
            && self.reports.last_report.word != Silent
            && self.reports.port.as_ref().is_some_and(Port::may_be_open);
        let reason = self.reports.reason();
        if reason == Silent && may_work { Unreported } else { reason }
    }

    pub(super) fn evidence(&self, blames_silence: bool) -> Evidence<'static> {
        let last_report = &self.reports.last_report;
        match self.contact {
            Contact::Lost if blames_silence => Evidence::Reporter { says_failed: true },
            Contact::Lost => Evidence::Port {
                last: last_report.reason(),
                has_closed: self.reports.port.as_ref().is_some_and(Port::has_closed),
            },
            _ if self.reports.is_from_disk() => Evidence::Outdated,
            Contact::Alive | Contact::Finished => {
                let own = Evidence::Reporter { says_failed: last_report.says_failed() };
                self.reports.evidence_of_word().unwrap_or(own)
            }
        }
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.contact == Contact::Alive || self.is_port_needed() || self.reports.is_waiting()
    }

    /// Returns whether only the port can show now whether the service works.
    pub(super) fn is_port_needed(&self) -> bool {
        match self.contact {
            Contact::Lost => {
                self.reports.port.is_some()
                    && failure::should_listen(self.reports.last_report.reason())
            }
            Contact::Alive | Contact::Finished => self.reports.needs_port_after_crash(),
        }
    }

    pub(super) fn take_check(&mut self, id: CheckId, now: Timestamp) -> Option<OwnCheck> {
        let is_needed = self.is_port_needed() || self.is_ailing();
        // While the reporter works, the only aim is to see the port work.
        let is_wanted = self.is_followed() && self.reports.last_report.reason() == Alive;
        if !is_needed && !is_wanted {
            return None;
        }
        self.reports.take_connect(id, is_needed, now)
    }

    /// Records that its port is closed. The next server there must pass a check of its own.
    pub(super) const fn on_refusal(&mut self) {
        self.has_been_up = false;
    }

    /// Returns whether the port is closed, or has yet to open in this run.
    pub(super) fn is_port_closed(&self) -> bool {
        // After a last report, the agent makes no more connects, so nothing could end this.
        self.is_followed()
            && self.reports.port.as_ref().is_some_and(|port| port.listening.is_closed())
    }

    pub(super) fn is_fallback(&self) -> bool {
        self.is_ailing()
            && self.reports.port.as_ref().is_some_and(|port| port.was_open == Some(true))
    }

    /// Returns whether the service has been up, and now fails its check.
    fn is_ailing(&self) -> bool {
        self.has_been_up && self.is_followed() && self.reports.last_report.is_failed_check()
    }

    /// Returns whether the reporter has promised more reports.
    pub(super) fn is_followed(&self) -> bool {
        self.contact != Contact::Finished
    }

    /// Returns the shortest silence that counts. Grace never delays what a reporter watches.
    fn limit(&self) -> Duration {
        let limit = self.reports.limit();
        if self.is_followed() { limit.min(self.reports.silence()) } else { limit }
    }
}
