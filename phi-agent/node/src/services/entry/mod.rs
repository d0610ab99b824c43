//! One service of this host: its state and the evidence, from its reports and their absence.

mod checks;
mod disk;

use std::time::Duration;

use phi_core::{Calibrated, Detector, Phi, Threshold, Timestamp};

use super::check::Checker;
use super::failure::{self, Evidence};
use super::port::Port;
use super::report::{Beat, EVERY, Reporter, ServiceError, Source};
use crate::ident::Name;
use crate::wire::service::ServiceReason::{
    self, AgentRestarted, Alive, CheckFailed, CheckTimeout, Detached, Ended, Exited, Killed,
    Maintenance, Overdue, Silent, Starting, Unreported,
};
use crate::wire::service::{Service, ServiceState, plain_text};

/// A silent service is down at this φ, but not before 3.25 intervals and not after 30.
const THRESHOLD: f64 = 2.5;
/// The shortest silence for any interval. A busy host delays processes by almost as much.
const SILENCE_MIN: Duration = Duration::from_secs(1);
/// The longest interval whose rhythm is learnt.
const LEARNT_MAX: Duration = Duration::from_secs(13 * 86_400);
/// The extra time for a service to find its restarted agent.
const RECONNECT: Duration = Duration::from_secs(10);
/// In a stall of this length, a service may have come back.
const STALL_LONG: Duration = Duration::from_secs(1);
/// The longest that a silent reporter keeps its name if the agent cannot see its process.
const HOLD_UNSEEN_MAX: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(super) struct Entry {
    pub(super) uid: u32,
    every: Duration,
    grace: Option<Duration>,
    port: Option<Port>,
    source: Source,
    origin: Origin,
    /// Until when failed checks are no evidence, unless one passes before.
    warms_up: Option<Timestamp>,
    said: Said,
    message: String,
    /// It gets the heartbeats.
    detector: Detector,
    /// When the last report came. One of a program that hangs is no heartbeat.
    heard: Timestamp,
    /// Until when the reporter keeps the name without a new report.
    held_until: Option<Timestamp>,
    reports: Reports,
    heartbeats: Heartbeats,
    comeback: Comeback,
    back_by: Option<Timestamp>,
    restored: Option<Restored>,
    /// Whether the agent has stalled since the check or the connect that its verdict rests on.
    is_outdated: bool,
    /// What the members know.
    published: Service,
}

/// Who has registered the service.
#[derive(Debug)]
enum Origin {
    Report,
    /// The settings of the last process. Those of this one are not known yet.
    OldSettings,
    Settings(Box<Checker>),
}

/// The last report, or the result of the agent's last check.
#[derive(Clone, Copy, Debug)]
struct Said {
    /// `Silent` means that the reporter works, but its program hangs.
    word: ServiceReason,
    code: u8,
    /// Whether a word that means down is evidence of a failure.
    is_evidence: bool,
}

/// Whether a `phi beat` keeps reporting the service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reports {
    /// The service has no reporter, or its reporter has had the last word.
    NotExpected,
    Arrive,
    /// The reporter is lost. That says nothing about the service.
    Stopped,
}

/// What the detector says about the heartbeats. They also stop while a program hangs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Heartbeats {
    InTime,
    Stopped,
}

/// When a service that is starting or has ended must be up. Only a grace time sets that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Comeback {
    NotExpected,
    Due(Timestamp),
    Overdue,
}

/// A service that has not reported to this process.
#[derive(Clone, Copy, Debug)]
struct Restored {
    /// Nothing changes before then.
    waits_until: Timestamp,
    /// Whether its state is unknown until then.
    is_in_doubt: bool,
}

impl Said {
    /// Returns the reason that follows from the report alone. The detector decides about a hang,
    /// so that it gets the same time as any other silence.
    const fn reason(self) -> ServiceReason {
        if matches!(self.word, Silent) { Alive } else { self.word }
    }

    const fn is_crash(self) -> bool {
        matches!(self.word, Exited | Killed)
    }
}

impl Entry {
    pub(super) fn new(
        name: Name,
        uid: u32,
        every: Duration,
        now: Timestamp,
    ) -> Result<Self, ServiceError> {
        Ok(Self {
            uid,
            every,
            grace: None,
            port: None,
            source: Source::Unknown,
            origin: Origin::Report,
            warms_up: None,
            said: Said { word: Starting, code: 0, is_evidence: false },
            message: String::new(),
            detector: detector(every, now)?,
            heard: now,
            held_until: None,
            reports: Reports::NotExpected,
            heartbeats: Heartbeats::InTime,
            comeback: Comeback::NotExpected,
            back_by: None,
            restored: None,
            is_outdated: false,
            published: Service::new(name, AgentRestarted),
        })
    }

    /// Returns the reporter that keeps others from reporting this service.
    pub(super) fn holder(&self, now: Timestamp) -> Option<Reporter> {
        self.reporter().filter(|_| self.held_until.is_some_and(|until| now < until))
    }

    pub(super) const fn release(&mut self) {
        self.held_until = None;
    }

    /// Records a report. Returns whether the disk must learn of it, even in the same state.
    pub(super) fn on_report(&mut self, beat: &Beat, now: Timestamp) -> Result<bool, ServiceError> {
        let to_save =
            |it: &Self| (it.every, it.grace, it.source, it.comeback, it.warms_up, it.is_followed());
        let (before, grace) = (to_save(self), self.grace);
        if let Some(every) = beat.every.filter(|every| *every != self.every) {
            (self.detector, self.every) = (detector(every, now)?, every);
        }
        let is_reporter = matches!(beat.source, Source::Reporter(_));
        let is_new = std::mem::replace(&mut self.source, beat.source) != beat.source;
        // A reporter always sends all its flags. A single heartbeat keeps those that it omits.
        self.grace = beat.grace.or_else(|| grace.filter(|_| !is_reporter));
        self.port = match (beat.port, self.port) {
            // That the port has worked counts only for the same run of the program.
            (Some(new), Some(old)) if new == old.number && !is_new => Some(old),
            (None, old) if !is_reporter => old,
            (new, _) => new.map(Port::new),
        };
        // A new `phi beat` may have been started together with a service that needs its time.
        if is_new && is_reporter {
            self.warms_up = self.grace.map(|grace| now.saturating_add(grace));
        }
        self.warms_up.take_if(|_| beat.reason == Alive);
        self.reports =
            if is_reporter && !beat.is_last { Reports::Arrive } else { Reports::NotExpected };
        // The name is free two intervals after the reporter counts as lost.
        let hold = self.silence().saturating_add(2 * self.every);
        let is_seen = self.reporter().is_some_and(|it| it.pid.is_some());
        let hold = if is_seen { hold } else { hold.min(HOLD_UNSEEN_MAX) };
        self.held_until = self.is_followed().then(|| now.saturating_add(hold));
        (self.heard, self.message, self.is_outdated) = (now, plain_text(&beat.message), false);
        if beat.reason != Silent {
            // Each run of a job ends anew. A reporter only repeats itself.
            let is_again = beat.reason == Ended && (is_new || !is_reporter);
            let is_anew = is_again || beat.reason != self.said.reason() || self.grace != grace;
            self.on_heartbeat(beat.reason, is_anew, now);
        }
        let code = if beat.reason == Silent { 0 } else { beat.code };
        let said = Said { word: beat.reason, code, is_evidence: beat.is_evidence };
        let old = std::mem::replace(&mut self.said, said);
        if let Some(port) = self.port.as_mut().filter(|_| said.is_crash()) {
            // The port is tried at once: at the crash, and again when the last process has ended.
            if !old.is_crash() {
                port.forget_crash();
            }
            if !old.is_crash() || old.is_evidence != said.is_evidence {
                port.start_again();
            }
        }
        Ok(self.is_job() || before != to_save(self))
    }

    fn on_heartbeat(&mut self, reason: ServiceReason, is_anew: bool, now: Timestamp) {
        if self.own_reason() != Alive || self.restored.is_some() {
            self.detector.resume(now); // an outage says nothing about the rhythm
        }
        self.detector.heartbeat(now);
        if is_anew {
            let grace = self.grace.filter(|_| matches!(reason, Starting | Ended | Detached));
            let due = |grace| Comeback::Due(now.saturating_add(self.every + grace));
            self.comeback = grace.map_or(Comeback::NotExpected, due);
        }
        (self.heartbeats, self.restored) = (Heartbeats::InTime, None);
    }

    /// Begins maintenance, or ends it.
    pub(super) fn maintain(&mut self, back_within: Duration, now: Timestamp) {
        self.back_by = (!back_within.is_zero()).then(|| now.saturating_add(back_within));
    }

    /// Draws the conclusions from all silence until `then`.
    pub(super) fn judge(&mut self, then: Timestamp, now: Timestamp) {
        self.back_by.take_if(|at| now >= *at);
        self.warms_up.take_if(|at| now >= *at);
        // A declared service has no heartbeats: the limit of its check takes their place.
        if self.checker().is_some() || self.restored.is_some_and(|it| then < it.waits_until) {
            return;
        }
        let is_restored = self.restored.as_mut().map(|it| it.is_in_doubt = false).is_some();
        if matches!(self.comeback, Comeback::Due(at) if then >= at) {
            self.comeback = Comeback::Overdue;
        }
        // A restored service has had its time. Its new detector knows nothing of that.
        if matches!(self.said.reason(), Alive | Starting) && (is_restored || self.is_late(then)) {
            self.heartbeats = Heartbeats::Stopped;
        }
        if self.reports == Reports::Arrive && then >= self.heard.saturating_add(self.limit()) {
            self.reports = Reports::Stopped;
            // The port gets a fresh series of connects, unless that would take back an alarm.
            if self.published.reason != Silent {
                self.port.iter_mut().for_each(Port::start_again);
            }
        }
    }

    /// Takes a stall of the agent off the silence.
    pub(super) fn credit(&mut self, stall: Duration, now: Timestamp) {
        if let Origin::Settings(checker) = &mut self.origin {
            checker.credit(stall, (stall >= STALL_LONG).then_some(now));
        }
        self.is_outdated |=
            stall >= STALL_LONG && (self.checker().is_some() || self.is_port_needed());
        self.detector.pause(stall, now);
        self.heard = self.heard.saturating_add(stall).min(now);
        let restored = self.restored.as_mut().map(|it| &mut it.waits_until);
        for until in self.held_until.iter_mut().chain(restored) {
            *until = until.saturating_add(stall);
        }
    }

    /// Brings what the members know up to date. Returns whether that has changed.
    pub(super) fn publish(&mut self, blames_silence: bool) -> bool {
        let own = self.own_reason();
        let reason = if self.back_by.is_some() { Maintenance } else { own };
        let planned = Some(own).filter(|own| reason == Maintenance && failure::has_ended(*own));
        let code = if reason == self.said.word { self.said.code } else { 0 };
        let is_down = reason.state() == ServiceState::Down;
        let failed = failure::of_service(reason, self.evidence(blames_silence));
        let (it, port) = (&mut self.published, self.port.map(|port| port.number));
        // A message that changes all the time must not flood the cluster.
        let is_news = std::mem::replace(&mut it.planned, planned) != planned
            || (it.reason, it.code, it.failed, it.port) != (reason, code, failed, port)
            || is_down && it.message.is_empty() && !self.message.is_empty();
        if is_news {
            it.changes = it.changes.wrapping_add((it.reason.state() != reason.state()).into());
            (it.reason, it.code, it.failed, it.port) = (reason, code, failed, port);
            it.message = if is_down { self.message.clone() } else { String::new() };
        }
        is_news
    }

    pub(super) fn service(&self, now: Timestamp) -> Service {
        // Rounded up, so that other members never end the maintenance before this agent does.
        let left = self.back_by.map(|at| Duration::from(at.saturating_since(now)).as_secs() + 1);
        let maintenance_s = left.map_or(0, |left| left.try_into().unwrap_or(u32::MAX));
        Service { maintenance_s, ..self.published.clone() }
    }

    /// Returns φ, if the service is up or silent.
    pub(super) fn level(&self, now: Timestamp) -> Option<Phi> {
        (matches!(self.published.reason, Alive | Silent) && self.checker().is_none())
            .then(|| self.detector.phi(now))
    }

    /// Returns whether time alone can change anything.
    pub(super) fn is_waiting(&self) -> bool {
        // Between two checks, a declared service waits only for the next one.
        let is_idle = self.checker().is_some_and(|it| it.due_at().is_some());
        self.reports == Reports::Arrive
            || self.is_port_needed()
            || self.warms_up.is_some()
            || self.back_by.is_some()
            || matches!(self.comeback, Comeback::Due(_))
            || self.checker().is_some() && !is_idle
            || matches!(self.own_reason(), Alive | Starting | AgentRestarted) && !is_idle
    }

    /// Returns whether it has ended, and nobody expects it back.
    pub(super) fn is_dispensable(&self) -> bool {
        self.said.word == Ended && self.grace.is_none() && self.back_by.is_none()
    }

    pub(super) const fn heard(&self) -> Timestamp {
        self.heard
    }

    /// Returns the reason, were there no maintenance.
    fn own_reason(&self) -> ServiceReason {
        let (said, is_silent) = (self.said.reason(), self.heartbeats == Heartbeats::Stopped);
        // If the silence is the reporter's, the port speaks for the service. A hang is not that.
        let may_work = self.is_followed()
            && self.said.word != Silent
            && self.port.is_some_and(Port::may_be_open);
        match said.state() {
            ServiceState::Down => said,
            _ if is_silent && may_work => Unreported,
            _ if is_silent => Silent,
            _ if self.comeback == Comeback::Overdue => Overdue,
            _ if self.restored.is_some_and(|it| it.is_in_doubt) => AgentRestarted,
            ServiceState::Up | ServiceState::Ended | ServiceState::Unknown => said,
        }
    }

    /// Returns the best source of knowledge about the service.
    fn evidence(&self, blames_silence: bool) -> Evidence<'static> {
        let says_failed = self.said.is_evidence && self.said.word.state() == ServiceState::Down;
        match (self.source, self.reports) {
            _ if self.is_outdated => Evidence::Outdated,
            (_, Reports::Stopped) if blames_silence => Evidence::Reporter { says_failed: true },
            (_, Reports::Stopped) => Evidence::Port {
                last: self.said.reason(),
                has_closed: self.port.is_some_and(Port::has_closed),
            },
            // A program that hangs sends no heartbeat, so only its reporter can end this state.
            _ if self.restored.is_some() && self.said.word != Silent => Evidence::Outdated,
            (Source::Unknown, _) => Evidence::Nothing,
            _ if self.said.is_crash() => Evidence::Crash { is_gone: says_failed, port: self.port },
            _ if matches!(self.said.word, CheckFailed | CheckTimeout) => {
                Evidence::Check { is_confirmed: says_failed, warms_up: self.warms_up.is_some() }
            }
            (Source::Reporter(_), _) => Evidence::Reporter { says_failed },
            (Source::Own, _) => {
                let have_stopped = self.heartbeats == Heartbeats::Stopped;
                Evidence::Heartbeats { says_failed, have_stopped }
            }
        }
    }

    /// Returns whether a reporter has promised more reports.
    fn is_followed(&self) -> bool {
        self.reports != Reports::NotExpected
    }

    const fn reporter(&self) -> Option<Reporter> {
        match self.source {
            Source::Reporter(reporter) => Some(reporter),
            Source::Own | Source::Unknown => None,
        }
    }

    /// Returns whether its heartbeats are so rare that each is saved.
    fn is_job(&self) -> bool {
        self.every >= RECONNECT && !self.is_followed() && !self.is_declared()
    }

    /// Returns the shortest silence that φ may count: two lost heartbeats, and a late third one.
    fn silence(&self) -> Duration {
        (self.every * 13 / 4).max(SILENCE_MIN)
    }

    /// Returns the shortest silence that counts. Grace never delays what a reporter watches.
    fn limit(&self) -> Duration {
        match self.grace.map(|grace| (self.every + grace).max(SILENCE_MIN)) {
            Some(limit) if self.is_followed() => limit.min(self.silence()),
            limit => limit.unwrap_or_else(|| self.silence()),
        }
    }

    fn is_late(&self, now: Timestamp) -> bool {
        let elapsed = self.detector.elapsed(now);
        let is_past_grace = self.grace.is_some_and(|grace| elapsed >= self.every + grace);
        let reaches = |threshold| self.detector.phi(now).reaches(threshold);
        elapsed >= self.limit() && (is_past_grace || Threshold::new(THRESHOLD).is_ok_and(reaches))
    }
}

fn detector(every: Duration, now: Timestamp) -> Result<Detector, ServiceError> {
    // Longer intervals get no more than the shortest silence, because no model takes them.
    let (usual, longest) =
        if every <= LEARNT_MAX { (every, every * 30) } else { (LEARNT_MAX, every) };
    let model = Calibrated::new(usual).and_then(|model| model.with_longest_silence(longest));
    Ok(Detector::new(
        model.ok().filter(|_| EVERY.contains(&every)).ok_or(ServiceError::Interval)?,
        now,
    ))
}
