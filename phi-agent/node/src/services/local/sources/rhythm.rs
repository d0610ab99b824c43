//! What has been reported about a service, by itself or by its reporter, and what silence means.

use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::{Calibrated, Detector, Phi, Threshold, Timestamp};

use super::comeback::Comeback;
use super::last_status::LastReport;
use super::listening::Listening;
use super::port::Port;
use super::restored::{RECONNECT, Restored};
use crate::services::failure::Evidence;
use crate::services::local::check::{CheckId, Checked, OwnCheck};
use crate::services::local::interruptions::{Interruptions, Stamp};
use crate::services::local::report::{Beat, EVERY, ServiceError, TIME_MAX};
use crate::services::local::saved::{Awaited, Calendar, Lost, PortState, Saved, Stored};
use crate::wire::service::ServiceReason::{
    self, AgentRestarted, Alive, DeadlineLost, Detached, Ended, Overdue, Silent, Starting,
};
use crate::wire::service::ServiceState;

/// A silent service is down at this φ, but not before 3.25 intervals and not after 30.
const THRESHOLD: f64 = 2.5;
/// The shortest silence for any interval. A busy host delays processes by almost as much.
const SILENCE_MIN: Duration = Duration::from_secs(1);
/// The longest interval whose rhythm is learnt.
const LEARNT_MAX: Duration = Duration::from_hours(13 * 24);
/// The most by which a crash of the agent may delay the alarm for an overdue job.
const CRASH_DELAY_MAX: Duration = Duration::from_mins(1);
/// How long a port may take to accept.
const PORT_WAIT: Duration = Duration::from_secs(3);

#[derive(Clone, Debug)]
pub(in crate::services::local) struct Reports {
    pub(super) last_report: LastReport,
    pub(super) port: Option<Port>,
    schedule: Schedule,
    /// It gets the heartbeats. They also stop while a program hangs.
    detector: Detector,
    has_stopped: bool,
    /// When the last report came. One of a program that hangs is no heartbeat.
    heard: Timestamp,
    restored: Option<Restored>,
    /// When the last report or the last result of a connect came.
    confirmed: Stamp,
    /// A check that began before then is no evidence.
    checks_count_from: Timestamp,
}

/// What is expected of the service, and when. The disk must learn of each change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Schedule {
    every: Duration,
    grace: Option<Duration>,
    /// Until when failed checks are no evidence, unless one passes before.
    warms_up: Option<Timestamp>,
    comeback: Comeback,
}

/// What a report means in the light of its source.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct Terms {
    pub(super) grace: Option<Duration>,
    pub(super) port: Option<NonZeroU16>,
    /// That the port has worked counts only for the same run of the program.
    pub(super) is_new_port: bool,
    /// Whether the program may report before it opens its port.
    pub(super) awaits_port: bool,
    /// Whether it reports the end of another run than the last report did.
    pub(super) is_new_end: bool,
    /// Whether the grace period of a slow start begins with it.
    pub(super) may_warm_up: bool,
}

impl Reports {
    pub(super) fn new(every: Duration, now: Timestamp) -> Result<Self, ServiceError> {
        let comeback = Comeback::NotExpected;
        Ok(Self {
            last_report: LastReport::new(Starting, "", false),
            port: None,
            schedule: Schedule { every, grace: None, warms_up: None, comeback },
            detector: detector(every, now)?,
            has_stopped: false,
            heard: now,
            restored: None,
            confirmed: Stamp::default(),
            checks_count_from: Timestamp::ORIGIN,
        })
    }

    /// Restores a service. An alarm stays, and so does a job that is not due. All else is unknown
    /// at first, because it may have changed in between.
    pub(super) fn restore(saved: &Saved, calendar: Calendar) -> Option<Self> {
        let now = calendar.now;
        let mut it = Self::new(saved.every(), now).ok()?;
        let is_overdue = saved.reason == Some(Overdue);
        it.last_report = LastReport::restore(saved);
        it.has_stopped = saved.reason == Some(Silent);
        it.port = saved.port.map(if it.has_stopped { Port::closed } else { Port::new });
        if let Some(port) = &mut it.port {
            port.was_open = saved.fallback.then_some(true);
            port.listening = Listening::restore(saved.port_state);
        }
        it.schedule.grace = saved.grace.map(|grace| grace.min(TIME_MAX));
        let grace = it.schedule.grace.unwrap_or_default();
        it.schedule.warms_up = saved.warms_up_ms.map(|ms| calendar.at(ms, grace));

        let word = it.last_report.word;
        let stored = saved.deadline_ms.map(|ms| Stored::new(ms, it.limit(), now));
        let deadline = stored.map(|stored| stored.at(calendar));
        it.schedule.comeback = match deadline {
            _ if is_overdue => Comeback::Overdue,
            Some(at) if word != Alive => Comeback::Due(at),
            Some(_) | None => Comeback::since_boot(saved, now).unwrap_or(Comeback::NotExpected),
        };
        if matches!(it.schedule.comeback, Comeback::SinceBoot { .. }) {
            "it has not started since the boot".clone_into(&mut it.last_report.message);
        }
        let wait = if word == Ended {
            // It may have started since. Its first report is worth a short wait.
            it.silence().min(RECONNECT)
        } else if saved.reporter.is_some() {
            // Grace never delays what a reporter watches.
            it.limit().min(it.silence())
        } else {
            it.limit()
        };
        let soonest = now + RECONNECT;
        let job_deadline = deadline.filter(|_| word == Alive);
        // Unlike a reporter, a job does not repeat its word, so no extra time could bring news.
        let is_job = it.is_rare() && saved.reporter.is_none();
        let is_mid_run = is_job && matches!(word, Starting | Detached);
        let waits_until = match deadline.filter(|_| word == Alive || is_mid_run) {
            _ if it.has_stopped || is_overdue => now,
            Some(at) => at.max(soonest),
            None if saved.lost.is_some() => soonest,
            None => soonest + wait,
        };
        let is_in_doubt = word != Detached && job_deadline.is_none_or(|at| at <= now);
        it.restored = Some(Restored {
            since: now,
            waits_until,
            is_in_doubt,
            deadline: stored,
            due_at: deadline,
            is_mid_run,
            lost: saved.lost,
            is_unmonitored: false,
        });
        Some(it)
    }

    /// Converts the deadline from the disk again. That takes back an alarm of a wrong clock.
    pub(super) fn on_clock_set(&mut self, calendar: Calendar) {
        let Some(restored) = &mut self.restored else { return };
        let Some(at) = restored.deadline.map(|stored| stored.at(calendar)) else { return };
        let is_ahead = at > calendar.now;
        restored.due_at = Some(at);
        restored.is_unmonitored &= !is_ahead;
        if self.last_report.word == Alive {
            restored.waits_until = at.max(restored.soonest());
            restored.is_in_doubt &= !is_ahead;
            self.has_stopped &= !is_ahead;
        } else if is_ahead || self.schedule.comeback != Comeback::Overdue {
            self.schedule.comeback = Comeback::Due(at);
            if restored.is_mid_run {
                restored.waits_until = at.max(restored.soonest());
                self.has_stopped &= !is_ahead;
            }
        }
    }

    /// Records that the disk may have missed runs of this job. An alarm stays, unless the job is
    /// known to have recovered.
    pub(super) fn doubt_disk(&mut self, has_recovered: bool) {
        let is_down = self.reason().state() == ServiceState::Down;
        let is_job = self.is_rare();
        let Some(restored) = &mut self.restored else { return };
        if !is_job && restored.deadline.is_none() || is_down && !has_recovered {
            return;
        }
        restored.lost.get_or_insert(Lost::LastRun);
        if is_down {
            self.last_report = LastReport::new(Alive, "", false);
            self.has_stopped = false;
            self.schedule.comeback = Comeback::NotExpected;
            restored.is_in_doubt = true;
            restored.waits_until = restored.soonest();
        }
    }

    /// Writes what the next process needs. `reason` is the present reason of the service.
    pub(super) fn save(
        &self,
        saved: &mut Saved,
        reason: ServiceReason,
        job_deadline: Option<Timestamp>,
        calendar: Calendar,
    ) {
        let deadline = match self.restored {
            _ if reason.state() == ServiceState::Down => None,
            _ if self.last_report.reason() != Alive => match self.schedule.comeback {
                Comeback::NotExpected | Comeback::AfterBoot { .. } | Comeback::SinceBoot { .. } => {
                    None
                }
                Comeback::Due(at) => Some(at),
                Comeback::Overdue => Some(calendar.now),
            },
            Some(it) => (!it.is_in_doubt).then_some(it.waits_until),
            None => job_deadline,
        };
        saved.every = self.schedule.every;
        saved.grace = self.schedule.grace;
        saved.port = self.port_number();
        saved.port_state = self.port_state();
        let converted = deadline.map(|at| calendar.unix_ms(at));
        saved.deadline_ms = self.stored_ms(calendar.now).or(converted);
        saved.lost = self.restored.and_then(|it| it.lost).filter(|_| !self.is_overdue());
        saved.slack = deadline.map_or(Duration::ZERO, |_| self.slack());
        saved.warms_up_ms = self.schedule.warms_up.map(|at| calendar.unix_ms(at));
    }

    /// Returns the deadline from the disk. It goes back unchanged, because the clock may be wrong.
    fn stored_ms(&self, now: Timestamp) -> Option<u64> {
        // That of a frequent job has extra slack, which a second crash must not grant again.
        let stored = self.restored?.deadline.filter(|_| self.limit() > CRASH_DELAY_MAX)?;
        stored.may_be_ahead(now).then_some(stored.unix_ms)
    }

    fn is_overdue(&self) -> bool {
        self.has_stopped || self.schedule.comeback == Comeback::Overdue
    }

    /// Returns by how much the saved deadline may be late, so that it covers further heartbeats.
    fn slack(&self) -> Duration {
        let every = self.schedule.every;
        // A deadline from the disk has had its slack. The next run of a rare job is beyond any.
        if self.restored.is_some() || every > CRASH_DELAY_MAX {
            Duration::ZERO
        } else if self.limit() <= CRASH_DELAY_MAX {
            // The next process limits the delay itself. The last heartbeat may be an interval old.
            CRASH_DELAY_MAX + every
        } else {
            CRASH_DELAY_MAX
        }
    }

    /// Records a report. Returns whether the schedule has changed. An error changes nothing.
    pub(super) fn record(
        &mut self,
        beat: &Beat,
        terms: Terms,
        now: Timestamp,
    ) -> Result<bool, ServiceError> {
        let before = self.schedule;
        if let Some(every) = beat.every.filter(|every| *every != before.every) {
            self.detector = detector(every, now)?;
            self.schedule.every = every;
        }
        self.schedule.grace = terms.grace;
        if terms.may_warm_up {
            self.schedule.warms_up = terms.grace.map(|grace| now + grace);
        }
        if beat.reason == Alive {
            self.schedule.warms_up = None;
        }
        if terms.port != self.port_number() {
            let awaited = terms.port.filter(|_| terms.awaits_port);
            let awaited = awaited.map(|number| Port::awaited(number, beat.running_for, now));
            self.port = awaited.or_else(|| terms.port.map(Port::new));
        } else if terms.is_new_port {
            self.port = self.port.as_ref().map(|port| port.for_next_run(now));
        }
        self.heard = now;
        // A program that hangs sends no heartbeat.
        if beat.reason != Silent {
            self.on_heartbeat(now);
            let is_other_word = beat.reason != self.last_report.reason();
            if is_other_word || terms.is_new_end || terms.grace != before.grace {
                self.expect_comeback(beat, now);
            }
        }
        self.set_said(LastReport::of(beat));
        if now - beat.check_age < self.checks_count_from {
            self.discount_check();
        }
        Ok(self.schedule != before)
    }

    /// Waits for new evidence. A slow server may be back, and the check that shows it under way.
    pub(super) const fn on_maintenance_end(&mut self, now: Timestamp) {
        self.checks_count_from = now;
        self.discount_check();
    }

    const fn discount_check(&mut self) {
        self.last_report.is_evidence &= !self.last_report.is_failed_check();
    }

    fn on_heartbeat(&mut self, now: Timestamp) {
        if self.reason() != Alive || self.restored.is_some() {
            self.detector.resume(now); // an outage says nothing about the rhythm
        }
        self.detector.heartbeat(now);
        self.has_stopped = false;
        self.restored = None;
    }

    fn expect_comeback(&mut self, beat: &Beat, now: Timestamp) {
        let Schedule { every, grace, .. } = self.schedule;
        self.schedule.comeback = match (beat.reason, grace) {
            (Starting | Ended | Detached, Some(grace)) => Comeback::Due(now + every + grace),
            (Ended, None) if beat.is_in_shutdown => Comeback::AfterBoot { stopped: now },
            _ => Comeback::NotExpected,
        };
    }

    fn set_said(&mut self, last_report: LastReport) {
        // The port is tried at once: at a crash, and again when the last process has ended.
        if let Some(port) = &mut self.port
            && last_report.is_crash()
        {
            if !self.last_report.is_crash() {
                port.forget_crash();
                port.start_again();
            } else if self.last_report.is_evidence != last_report.is_evidence {
                port.start_again();
            }
        }
        if let Some(port) = &mut self.port
            && last_report.word == Alive
            && self.last_report.reason() != Alive
        {
            port.search_again();
        }
        self.last_report = last_report;
    }

    /// Draws the conclusions from all silence until `then`. A silence below `limit` never counts.
    pub(super) fn judge(&mut self, limit: Duration, then: Timestamp, now: Timestamp) {
        self.schedule.warms_up.take_if(|at| now >= *at);
        if let Some(port) = &mut self.port {
            port.listening.expire(now);
        }
        if self.has_extra_time(then) {
            return;
        }
        let is_due = self.schedule.comeback.due_at().is_some_and(|at| then >= at);
        let is_expected = matches!(self.last_report.reason(), Alive | Starting);
        if let Some(restored) = &mut self.restored {
            restored.is_in_doubt = false;
            restored.is_unmonitored = (is_due || is_expected) && restored.may_have_run(limit, then);
            if restored.is_unmonitored {
                return;
            }
        }
        if is_due {
            self.schedule.comeback = Comeback::Overdue;
        }
        // A restored service has had its time. Its new detector knows nothing of that.
        if is_expected && (self.restored.is_some() || self.is_late(limit, then)) {
            self.has_stopped = true;
        }
    }

    /// Returns whether the service may still be looking for its restarted agent.
    pub(super) fn has_extra_time(&self, then: Timestamp) -> bool {
        self.restored.is_some_and(|it| then < it.waits_until)
    }

    /// Takes a stall of the agent off the silence.
    pub(super) fn credit(&mut self, stall: Duration, now: Timestamp) {
        self.detector.pause(stall, now);
        self.heard = (self.heard + stall).min(now);
        if let Some(restored) = &mut self.restored {
            restored.waits_until = restored.waits_until + stall;
        }
    }

    /// Returns the reason, if any silence is that of the service itself.
    pub(super) fn reason(&self) -> ServiceReason {
        let last_report = self.last_report.reason();
        match last_report.state() {
            ServiceState::Down => last_report,
            _ if self.has_stopped => Silent,
            _ if self.schedule.comeback == Comeback::Overdue => Overdue,
            _ if self.restored.is_some_and(|it| it.is_unmonitored) => DeadlineLost,
            _ if self.restored.is_some_and(|it| it.is_in_doubt) => AgentRestarted,
            ServiceState::Up | ServiceState::Ended | ServiceState::Unknown => last_report,
        }
    }

    /// Returns the evidence of a crash or a failed check, which is the same from each source.
    pub(super) fn evidence_of_word(&self) -> Option<Evidence<'static>> {
        let says_failed = self.last_report.says_failed();
        if self.last_report.is_crash() {
            return Some(Evidence::Crash {
                is_gone: says_failed,
                has_port_closed: self.port.as_ref().is_some_and(Port::has_closed),
                has_port_reopened: self.port.as_ref().is_some_and(Port::has_reopened),
            });
        }
        let warms_up = self.schedule.warms_up.is_some();
        let check = Evidence::Check { is_confirmed: says_failed, warms_up };
        self.last_report.is_failed_check().then_some(check)
    }

    /// Records that a report or the result of a connect has come.
    pub(super) const fn confirm(&mut self, stamp: Stamp) {
        self.confirmed = stamp;
    }

    /// Returns whether what is known of the port is current.
    pub(super) fn is_port_current(&self, interruptions: &Interruptions) -> bool {
        interruptions.is_result_current(self.confirmed)
    }

    /// Returns whether the last word is only from the disk. The report of a hang is no heartbeat,
    /// but it is a word.
    pub(super) fn is_from_disk(&self) -> bool {
        self.restored.is_some() && self.last_report.word != Silent
    }

    /// Returns whether time alone can change the reason.
    pub(super) fn is_waiting(&self) -> bool {
        self.schedule.warms_up.is_some()
            || self.schedule.comeback.due_at().is_some()
            || matches!(self.reason(), Alive | Starting | AgentRestarted)
            || self.restored.is_some_and(|it| it.is_unmonitored && it.lost == Some(Lost::LastRun))
    }

    /// Returns whether the port can show that a crashed program is back, or that its rest works.
    pub(super) fn needs_port_after_crash(&self) -> bool {
        // Nothing that the port does makes a crash from the disk evidence.
        let is_current_crash = self.last_report.is_crash() && self.restored.is_none();
        is_current_crash && self.port.as_ref().is_some_and(|port| !port.outlives_program())
    }

    /// Returns the connect to make now.
    pub(super) fn take_connect(
        &mut self,
        id: CheckId,
        is_needed: bool,
        now: Timestamp,
    ) -> Option<OwnCheck> {
        let port = self.port.as_mut()?;
        let trigger = port.take_connect(is_needed, now)?;
        Some(OwnCheck {
            id,
            port: port.number,
            search: port.search(now),
            http: None,
            limit: PORT_WAIT,
            trigger,
        })
    }

    pub(super) fn on_connect(&mut self, checked: &Checked, stamp: Stamp, now: Timestamp) {
        if let Some(port) = self.port.as_mut().filter(|it| it.number == checked.port) {
            port.on_result(
                checked,
                self.last_report.is_crash().then_some(self.last_report.is_evidence),
                now,
            );
            self.confirm(stamp);
        }
    }

    pub(in crate::services::local) fn has_last_connect_failed(&self) -> bool {
        self.port.as_ref().is_some_and(Port::has_last_connect_failed)
    }

    pub(super) fn port_number(&self) -> Option<NonZeroU16> {
        self.port.as_ref().map(|port| port.number)
    }

    /// Returns `None` if the port has never accepted.
    pub(super) fn port_state(&self) -> Option<PortState> {
        self.port.as_ref()?.listening.state()
    }

    pub(super) const fn every(&self) -> Duration {
        self.schedule.every
    }

    pub(super) const fn grace(&self) -> Option<Duration> {
        self.schedule.grace
    }

    pub(super) const fn has_stopped(&self) -> bool {
        self.has_stopped
    }

    pub(in crate::services::local) const fn heard(&self) -> Timestamp {
        self.heard
    }

    pub(in crate::services::local) fn phi(&self, now: Timestamp) -> Phi {
        self.detector.phi(now)
    }

    pub(in crate::services::local) fn has_ended_for_good(&self) -> bool {
        let is_awaited =
            matches!(self.schedule.comeback, Comeback::SinceBoot { .. } | Comeback::Overdue);
        self.last_report.word == Ended && self.schedule.grace.is_none() && !is_awaited
    }

    /// See [`Comeback::awaited`].
    pub(in crate::services::local) fn awaited(
        &self,
        back_within: Option<Duration>,
        now: Timestamp,
    ) -> Option<Awaited> {
        self.schedule.comeback.awaited(back_within, now)
    }

    /// Returns whether its heartbeats are so rare that the next process needs their deadline.
    pub(super) fn is_rare(&self) -> bool {
        self.schedule.every >= RECONNECT
    }

    /// Returns when its next heartbeat is overdue, if they are rare.
    pub(super) fn job_deadline(&self) -> Option<Timestamp> {
        self.is_rare().then(|| self.heard + self.limit())
    }

    /// Returns the same, also for a job that has last reported to an earlier process.
    pub(in crate::services::local) fn due_at(&self) -> Option<Timestamp> {
        match self.restored {
            Some(restored) => restored.deadline.map(|_| restored.waits_until),
            None => self.job_deadline(),
        }
    }

    /// Returns when it is down without a new report, at any interval, and without the extra time
    /// after a restart.
    pub(super) fn deadline(&self) -> Option<Timestamp> {
        match (self.schedule.comeback.due_at(), self.restored) {
            (Some(at), _) => Some(at),
            (_, Some(restored)) => restored.due_at,
            (_, None) => {
                // After an end without a grace period, silence does not count.
                let is_expected = matches!(self.last_report.reason(), Alive | Starting);
                is_expected.then(|| self.heard + self.limit())
            }
        }
    }

    pub(super) const fn restored(&self) -> Option<Restored> {
        self.restored
    }

    /// Returns the shortest silence that φ may count: two lost heartbeats, and a late third one.
    pub(super) fn silence(&self) -> Duration {
        (self.schedule.every * 13 / 4).max(SILENCE_MIN)
    }

    /// Returns the shortest silence of the service itself that counts.
    pub(super) fn limit(&self) -> Duration {
        match self.schedule.grace {
            Some(grace) => (self.schedule.every + grace).max(SILENCE_MIN),
            None => self.silence(),
        }
    }

    fn is_late(&self, limit: Duration, now: Timestamp) -> bool {
        let Schedule { every, grace, .. } = self.schedule;
        let elapsed = self.detector.elapsed(now);
        let is_past_grace = grace.is_some_and(|grace| elapsed >= every + grace);
        let reaches = |threshold| self.detector.phi(now).reaches(threshold);
        elapsed >= limit && (is_past_grace || Threshold::new(THRESHOLD).is_ok_and(reaches))
    }
}

fn detector(every: Duration, now: Timestamp) -> Result<Detector, ServiceError> {
    if !EVERY.contains(&every) {
        return Err(ServiceError::Interval);
    }
    // Longer intervals get no more than the shortest silence, because no model takes them.
    let longest = if every <= LEARNT_MAX { every * 30 } else { every };
    let model = Calibrated::new(every.min(LEARNT_MAX));
    let model = model.and_then(|model| model.with_longest_silence(longest));
    Ok(Detector::new(model.ok().ok_or(ServiceError::Interval)?, now))
}
