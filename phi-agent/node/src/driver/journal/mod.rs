//! Writes the events of members and services to the log.
//!
//! Text from a check goes only into a quoted field, so that it cannot pass for a line or a field.

#[cfg(test)]
mod tests;
mod throttle;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use phi_core::{Phi, Timestamp};

use super::clients::dates::Stalls;
use crate::ident::{Name, NodeId};
use crate::proto::{Change, Event, Liveness, Majority, Standing};
use crate::services::{ServiceEvent, ServiceObservation, ServiceReason};
use crate::wire::Reason;
use throttle::{Due, Role, Throttle};

#[derive(Debug, Default)]
pub(super) struct Journal {
    /// Its subjects are members, and their services.
    throttle: Throttle<(NodeId, Option<Name>), Line>,
    /// When each outage of a service began that has not ended. A removal ends it too.
    outages: BTreeMap<(NodeId, Name), Onset>,
    stalls: Stalls,
}

/// When this agent learned of an outage.
#[derive(Clone, Copy, Debug)]
struct Onset {
    at: Timestamp,
    /// Whether it has not seen the outage begin, as after its own restart.
    is_bound: bool,
}

/// An outage that has ended.
#[derive(Clone, Copy, Debug)]
struct Outage {
    length: Duration,
    is_minimum: bool,
}

#[derive(Debug)]
enum Line {
    Member(Arc<Event>),
    Service {
        event: Arc<ServiceEvent>,
        /// The outage that this event ends.
        outage: Option<Outage>,
    },
}

impl Journal {
    /// Logs an event: as a warning if an operator may have to act.
    pub(super) fn on_member(&mut self, event: &Arc<Event>, is_embedded: bool) {
        match event.change {
            Change::Standing(Standing::Connected) => {
                log!(info, "Connected to the other members again");
            }
            Change::Standing(Standing::CutOff) => {
                log!(warn, "Cut off: this agent hears no other member");
            }
            Change::Standing(Standing::NotHeard) => {
                log!(warn, "Cut off: the other members do not hear this agent");
            }
            Change::Majority(seen @ Majority { present, known }) if seen.is_held() => {
                log!(info, present, known, "This agent sees a majority of the members");
            }
            // A `Cluster` warns only if the loss lasts, and then names the way out.
            Change::Majority(Majority { present, known }) if is_embedded => {
                log!(info, present, known, "This agent sees no majority of the members");
            }
            Change::Majority(Majority { present, known }) => {
                log!(warn, present, known, "This agent sees no majority of the members");
            }
            Change::Stalled(length) => {
                self.stalls.add(event.at);
                let length = length.as_secs_f64();
                log!(warn, length, "This agent was stalled");
            }
            Change::State if event.liveness == Liveness::Down => self.offer(event, Role::Alarm),
            Change::State | Change::Forgotten | Change::Replaced => self.offer(event, Role::End),
            Change::Link(_)
            | Change::NameTaken { .. }
            | Change::Reason
            | Change::Restarted
            | Change::Renamed
            | Change::Moved { .. }
            | Change::NewIdentity => self.offer(event, Role::Other),
        }
    }

    /// Logs each outage until its end, and all changes on the `own` host. A start would otherwise
    /// log the whole cluster.
    pub(super) fn on_service(&mut self, event: &Arc<ServiceEvent>, own: NodeId) {
        let service = &event.service;
        let key = (service.id, service.name.clone());
        let is_over = service.state.ends_outage() || service.reason == ServiceReason::Removed;
        let (role, outage) = if service.is_alarm() {
            let is_bound = service.detail.since_is_bound || self.stalls.may_have_delayed(event.at);
            self.outages.entry(key).or_insert(Onset { at: event.at, is_bound });
            (Role::Alarm, None)
        } else if is_over && let Some(onset) = self.outages.remove(&key) {
            (Role::End, Some(Outage { length: event.at - onset.at, is_minimum: onset.is_bound }))
        } else if service.id == own || self.outages.contains_key(&key) {
            (Role::Other, None)
        } else {
            return;
        };
        let subject = (service.id, Some(service.name.clone()));
        let line = Line::Service { event: Arc::clone(event), outage };
        self.throttle.offer(subject, line, role, event.at).iter().for_each(write);
    }

    /// Writes the lines that had to wait, and are due.
    pub(super) fn catch_up(&mut self, now: Timestamp) {
        if self.throttle.is_due(now) {
            self.throttle.take_due(now).iter().for_each(write);
        }
    }

    /// Writes all lines that wait, because the agent stops.
    pub(super) fn flush(&mut self, now: Timestamp) {
        self.throttle.take_all(now).iter().for_each(write);
    }

    fn offer(&mut self, event: &Arc<Event>, role: Role) {
        let line = Line::Member(Arc::clone(event));
        self.throttle.offer((event.id, None), line, role, event.at).iter().for_each(write);
    }
}

fn write(due: &Due<Line>) {
    let skipped = (due.skipped > 0).then_some(due.skipped);
    let delayed_s = (!due.delay.is_zero()).then(|| seconds(due.delay));
    match &due.line {
        Line::Member(event) => write_member(event, skipped, delayed_s),
        Line::Service { event, outage } => {
            write_service(&event.service, *outage, skipped, delayed_s);
        }
    }
}

fn write_member(event: &Event, skipped: Option<u64>, delayed_s: Option<f64>) {
    let Event { name, id, addr, incarnation, .. } = event;
    let phi = event.phi.and_then(finite);
    let cause = event.cause.as_ref();
    // The wire has one value for a missing host and for one that is overdue after a planned stop.
    let reason =
        cause.map(|cause| if cause.is_missing() { "missing" } else { cause.reason.as_str() });
    // After its own start, an agent learns of old deaths again.
    let is_old = event.change == Change::State && event.before >= Duration::from_secs(1);
    let state_age_s = is_old.then(|| seconds(event.before));
    // A refusal is an answer of the host, too.
    let host_answers = cause.map(|cause| cause.host_answers || cause.reason == Reason::Refused);
    let accusers = cause.iter().flat_map(|cause| cause.accusers.as_slice());
    let accusers: Vec<&str> = accusers.map(Name::as_str).collect();
    let accused_by = (!accusers.is_empty()).then(|| accusers.join(","));
    if event.change == Change::State && event.liveness == Liveness::Down {
        let observers = cause.map(|cause| cause.observers);
        let silent = cause.filter(|cause| !cause.is_missing()).and_then(|cause| cause.silent);
        let silent_s = silent.map(|span| seconds(span.get()));
        let confirmed = !event.detail.unconfirmed;
        log!(warn, %name, %id, %addr, %incarnation, reason, phi, host_answers,
            accused_by, observers, confirmed, silent_s, state_age_s, skipped, delayed_s,
            "Member is down");
    } else {
        let (change, state) = (event.change.as_str(), event.liveness.as_str());
        let back_within_s = event.back_within.map(seconds);
        log!(info, %name, %id, %addr, %incarnation, change, state, phi, reason,
            host_answers, accused_by, back_within_s, state_age_s, skipped, delayed_s,
            "Member changed");
    }
}

fn write_service(
    service: &ServiceObservation,
    outage: Option<Outage>,
    skipped: Option<u64>,
    delayed_s: Option<f64>,
) {
    let ServiceObservation { member, name, state, reason, code, failed, port, .. } = service;
    // Serde has the spelling of the API.
    let reason = serde_json::json!(reason);
    let (reason, state) = (reason.as_str().unwrap_or_default(), state.as_str());
    // `tracing` would take a field `message` for the text of the line, and not quote it.
    let detail = service.message.as_deref();
    if service.is_alarm() {
        log!(warn, %member, %name, %reason, code, failed, port, detail, skipped,
            delayed_s, "Service is down");
    } else {
        let maintenance = service.maintenance.then_some(true);
        let outage_s = outage.map(|outage| seconds(outage.length));
        let outage_is_minimum = outage.is_some_and(|outage| outage.is_minimum).then_some(true);
        log!(info, %member, %name, %reason, %state, maintenance, outage_s, outage_is_minimum,
            detail, skipped, delayed_s, "Service changed");
    }
}

/// Rounds to milliseconds.
fn seconds(length: Duration) -> f64 {
    (length.as_secs_f64() * 1e3).round() / 1e3
}

/// Returns the value of φ, or `None` once the silence is longer than the model allows for. φ is
/// `f64::MAX` then, which would only confuse a reader.
#[must_use]
pub fn finite(phi: Phi) -> Option<f64> {
    Some(phi.value()).filter(|phi| *phi < f64::MAX)
}
