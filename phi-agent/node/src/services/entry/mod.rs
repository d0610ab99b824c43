//! One service of this host: its state and the evidence, from its reports and their absence.

mod disk;

use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::{Calibrated, Detector, Phi, Threshold, Timestamp};

use super::port::Port;
use super::report::{Beat, EVERY, Reporter, ServiceError, Source};
use crate::ident::Name;
use crate::wire::service::ServiceReason::{
    self, AgentRestarted, Alive, Detached, Ended, Maintenance, Overdue, Silent, Starting,
    Unreported,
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
/// The longest that a silent reporter keeps its name if the agent cannot see its process.
const HOLD_UNSEEN_MAX: Duration = Duration::from_secs(60);

#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct Entry {
    pub(super) uid: u32,
    every: Duration,
    grace: Option<Duration>,
    port: Option<Port>,
    source: Source,
    /// The last report, and whether that was evidence of a failure.
    said: (ServiceReason, u8, bool),
    message: String,
    /// It gets the heartbeats.
    detector: Detector,
    /// When the last report came. One of a program that hangs is no heartbeat.
    heard: Timestamp,
    /// Until when the reporter keeps the name without a new report.
    held_until: Option<Timestamp>,
    /// Whether more reports of the reporter are expected.
    is_followed: bool,
    /// Whether the reporter says that the program hangs.
    is_hung: bool,
    /// Whether the heartbeats have stopped, …
    is_silent: bool,
    /// … and whether all reports have.
    is_unreported: bool,
    /// When a service that is starting or has ended is down.
    overdue_at: Option<Timestamp>,
    is_overdue: bool,
    back_by: Option<Timestamp>,
    restored: Option<Restored>,
    /// What the members know.
    published: Service,
}

/// A service that has not reported to this process.
#[derive(Clone, Copy, Debug)]
struct Restored {
    /// Nothing changes before then.
    waits_until: Timestamp,
    /// Whether its state is unknown until then.
    is_in_doubt: bool,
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
            said: (Starting, 0, false),
            message: String::new(),
            detector: detector(every, now)?,
            heard: now,
            held_until: None,
            is_followed: false,
            is_hung: false,
            is_silent: false,
            is_unreported: false,
            overdue_at: None,
            is_overdue: false,
            back_by: None,
            restored: None,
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
        let before = (self.every, self.grace, self.source, self.overdue_at, self.is_followed);
        if let Some(every) = beat.every.filter(|every| *every != self.every) {
            (self.detector, self.every) = (detector(every, now)?, every);
        }
        let is_reporter = matches!(beat.source, Source::Reporter(_));
        let is_new = std::mem::replace(&mut self.source, beat.source) != beat.source;
        self.grace = beat.grace.or_else(|| self.grace.filter(|_| !is_reporter));
        self.port = match (beat.port, self.port) {
            (Some(new), Some(old)) if new == old.number && !is_new => Some(old),
            (None, old) if !is_reporter => old,
            (new, _) => new.map(Port::new),
        };
        self.is_followed = is_reporter && !beat.is_last;
        let hold = self.silence().saturating_add(2 * self.every);
        let is_seen = self.reporter().is_some_and(|it| it.pid.is_some());
        let hold = if is_seen { hold } else { hold.min(HOLD_UNSEEN_MAX) };
        self.held_until = self.is_followed.then(|| now.saturating_add(hold));
        (self.heard, self.is_unreported, self.is_hung) = (now, false, beat.reason == Silent);
        self.message = plain_text(&beat.message);
        if self.is_hung {
            self.said = (Alive, 0, beat.is_evidence);
        } else {
            // Each run of a job ends anew. A reporter only repeats itself.
            let is_again = beat.reason == Ended && (is_new || !is_reporter);
            let is_anew = is_again || beat.reason != self.said.0 || self.grace != before.1;
            self.on_heartbeat(beat, is_anew, now);
        }
        let after = (self.every, self.grace, self.source, self.overdue_at, self.is_followed);
        Ok(self.is_job() || before != after)
    }

    fn on_heartbeat(&mut self, beat: &Beat, is_anew: bool, now: Timestamp) {
        if self.own_reason() != Alive || self.restored.is_some() {
            self.detector.resume(now); // an outage says nothing about the rhythm
        }
        self.detector.heartbeat(now);
        if is_anew {
            let is_idle = matches!(beat.reason, Starting | Ended | Detached);
            let grace = self.grace.filter(|_| is_idle);
            self.overdue_at = grace.map(|grace| now.saturating_add(self.every + grace));
            self.is_overdue = false;
        }
        self.said = (beat.reason, beat.code, beat.is_evidence);
        (self.is_silent, self.restored) = (false, None);
    }

    /// Begins maintenance, or ends it.
    pub(super) fn maintain(&mut self, back_within: Duration, now: Timestamp) {
        self.back_by = (!back_within.is_zero()).then(|| now.saturating_add(back_within));
    }

    /// Draws the conclusions from all silence until `then`.
    pub(super) fn judge(&mut self, then: Timestamp, now: Timestamp) {
        self.back_by.take_if(|at| now >= *at);
        if self.restored.is_some_and(|it| then < it.waits_until) {
            return;
        }
        let is_restored = self.restored.as_mut().map(|it| it.is_in_doubt = false).is_some();
        self.is_overdue |= self.overdue_at.is_some_and(|at| then >= at);
        self.is_silent |=
            matches!(self.said.0, Alive | Starting) && (is_restored || self.is_late(then));
        let is_lost = self.is_followed && then >= self.heard.saturating_add(self.limit());
        if is_lost
            && !std::mem::replace(&mut self.is_unreported, true)
            && self.published.reason != Silent
        {
            self.port.iter_mut().for_each(Port::start_again);
        }
    }

    /// Takes a stall of the agent off the silence.
    pub(super) fn credit(&mut self, stall: Duration, now: Timestamp) {
        self.detector.pause(stall, now);
        self.heard = self.heard.saturating_add(stall).min(now);
        let restored = self.restored.as_mut().map(|it| &mut it.waits_until);
        for until in self.held_until.iter_mut().chain(restored) {
            *until = until.saturating_add(stall);
        }
    }

    /// Returns the port to connect to now.
    pub(super) fn take_connect(&mut self, now: Timestamp) -> Option<NonZeroU16> {
        let is_wanted = self.is_followed && (self.said.0 == Alive || self.needs_port());
        let port = self.port.as_mut().filter(|_| is_wanted)?;
        port.take_turn(self.is_unreported, now).then_some(port.number)
    }

    pub(super) fn on_connected(&mut self, number: NonZeroU16) {
        self.port.iter_mut().filter(|port| port.number == number).for_each(Port::on_connected);
    }

    /// Brings what the members know up to date. Returns whether that has changed.
    pub(super) fn publish(&mut self, blames_silence: bool) -> bool {
        let reason = if self.back_by.is_some() { Maintenance } else { self.own_reason() };
        let code = if reason == self.said.0 { self.said.1 } else { 0 };
        let is_down = reason.state() == ServiceState::Down;
        let failed = self.evidence(blames_silence).map(|it| it && is_down);
        let (it, port) = (&mut self.published, self.port.map(|port| port.number));
        // A message that changes all the time must not flood the cluster.
        let is_news = (it.reason, it.code, it.failed, it.port) != (reason, code, failed, port)
            || is_down && it.message.is_empty() && !self.message.is_empty();
        if is_news {
            it.changes = it.changes.wrapping_add((it.reason.state() != reason.state()).into());
            (it.reason, it.code, it.failed, it.port) = (reason, code, failed, port);
            it.message = if is_down { self.message.clone() } else { String::new() };
        }
        is_news
    }

    pub(super) fn service(&self, now: Timestamp) -> Service {
        let left = self.back_by.map(|at| Duration::from(at.saturating_since(now)).as_secs() + 1);
        let maintenance_s = left.map_or(0, |left| left.try_into().unwrap_or(u32::MAX));
        Service { maintenance_s, ..self.published.clone() }
    }

    /// Returns φ, if the service is up or silent.
    pub(super) fn level(&self, now: Timestamp) -> Option<Phi> {
        matches!(self.published.reason, Alive | Silent).then(|| self.detector.phi(now))
    }

    /// Returns whether time alone can change anything.
    pub(super) fn is_waiting(&self) -> bool {
        self.is_followed && (!self.is_unreported || self.port.is_some())
            || self.back_by.is_some()
            || self.overdue_at.is_some() && !self.is_overdue
            || matches!(self.own_reason(), Alive | Starting | AgentRestarted)
    }

    /// Returns whether it has ended, and nobody expects it back.
    pub(super) fn is_dispensable(&self) -> bool {
        self.said.0 == Ended && self.grace.is_none() && self.back_by.is_none()
    }

    pub(super) const fn heard(&self) -> Timestamp {
        self.heard
    }

    /// Returns the reason, were there no maintenance.
    fn own_reason(&self) -> ServiceReason {
        let may_work =
            self.is_followed && !self.is_hung && self.port.is_some_and(Port::may_be_open);
        let said = self.said.0;
        match said.state() {
            ServiceState::Down => said,
            _ if self.is_silent && may_work => Unreported,
            _ if self.is_silent => Silent,
            _ if self.is_overdue => Overdue,
            _ if self.restored.is_some_and(|it| it.is_in_doubt) => AgentRestarted,
            ServiceState::Up | ServiceState::Ended | ServiceState::Unknown => said,
        }
    }

    /// Returns whether there is evidence, should the service be down.
    fn evidence(&self, blames_silence: bool) -> Option<bool> {
        let is_claimed = self.said.2 && (self.is_hung || self.said.0.state() == ServiceState::Down);
        Some(match self.source {
            _ if self.is_unreported && !blames_silence => {
                self.needs_port() && self.port.is_some_and(Port::has_closed)
            }
            Source::Reporter(_) => is_claimed || self.is_unreported,
            _ if self.restored.is_some() => false,
            Source::Own => is_claimed || self.is_silent,
            Source::Unknown => return None,
        })
    }

    /// Returns whether only the port can show now whether the service works.
    fn needs_port(&self) -> bool {
        self.is_unreported && !matches!(self.said.0, Ended | Detached)
    }

    const fn reporter(&self) -> Option<Reporter> {
        match self.source {
            Source::Reporter(reporter) => Some(reporter),
            Source::Own | Source::Unknown => None,
        }
    }

    /// Returns whether its heartbeats are so rare that each is saved.
    fn is_job(&self) -> bool {
        self.every >= RECONNECT && !self.is_followed
    }

    /// Returns the shortest silence that φ may count.
    fn silence(&self) -> Duration {
        (self.every * 13 / 4).max(SILENCE_MIN)
    }

    /// Returns the shortest silence that counts. Grace never delays what a reporter watches.
    fn limit(&self) -> Duration {
        match self.grace.map(|grace| (self.every + grace).max(SILENCE_MIN)) {
            Some(limit) if self.is_followed => limit.min(self.silence()),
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
