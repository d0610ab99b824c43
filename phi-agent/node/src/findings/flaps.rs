//! Counts the failures of hosts and services in the last ten minutes.
//!
//! A host fails when it goes down, crashes or has a lapse. One silence can lead to all three, and
//! counts once.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use phi_core::Timestamp;

use super::evidence::Sign;
use super::{Finding, Kind, Subject};
use crate::ident::{Name, NodeId};
use crate::proto::{Absent, Change, Event, Liveness, Majority, Member, MembersMax, Node, Standing};
use crate::services::{ServiceObservation, ServiceReason, ServiceState};
use crate::wire::link_report::Ages;
use crate::wire::{Cause, Reason};

/// So many failures in this time are flapping.
const FLAPS: usize = 3;
pub(super) const WINDOW: Duration = Duration::from_mins(10);
/// So are this many outages of a service, however short. An unannounced deploy causes one.
const OUTAGES: usize = 10;
/// The most failures that are counted for one subject.
const COUNTED_MAX: usize = 200;
/// The most services whose failures are counted.
const SERVICES_MAX: usize = 2 * MembersMax::MAX;
/// A host that loses the majority takes back the failures of so much time before: it may be the
/// one that was cut off.
const DOUBTED: Duration = Duration::from_secs(15);

#[derive(Debug, Default)]
pub(super) struct Flaps {
    hosts: BTreeMap<NodeId, Failures>,
    services: BTreeMap<(NodeId, Name), ServiceFailures>,
    /// The hosts that have shown that they stall. A lapse does not contradict that, because only
    /// observers see its cause.
    stalling: BTreeMap<NodeId, Stalling>,
    /// The start of each suspect. One that returns with another start has crashed.
    suspects: BTreeMap<NodeId, u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stalling {
    Shown,
    /// The host is down, and its kernel is silent too. It may be a paused virtual machine, which
    /// declares its stall only when it is back.
    Questioned,
}

#[derive(Debug, Default)]
struct Failures {
    times: VecDeque<Timestamp>,
    /// Whether an outage goes on that has been counted, or that was planned.
    is_failing: bool,
}

#[derive(Debug, Default)]
struct ServiceFailures {
    /// The outages with the verdict *failed*.
    failed: Failures,
    all: Failures,
}

impl Flaps {
    pub(super) fn on_event(&mut self, event: &Event, node: &Node) {
        let (own, has_majority) = (node.config().identity.id, node.may_judge());
        let is_down = event.change == Change::State && event.liveness == Liveness::Down;
        let is_cut_off = matches!(event.change, Change::Standing(it) if it != Standing::Connected);
        // In a zone that is cut off, the hosts still hear each other, and only lose the majority.
        let is_outvoted =
            matches!(event.change, Change::Majority(it) if is_unplanned_loss(it, node));
        if is_cut_off || is_outvoted {
            let from = event.at - DOUBTED;
            let others = self.hosts.iter_mut().filter(|(id, _)| **id != own);
            others.for_each(|(_, it)| it.times.retain(|at| *at < from));
        }
        if let Change::Stalled(length) = event.change {
            self.excuse_stall(own, event.at - length);
        }
        let start = event.incarnation.start;
        let suspected = if event.liveness == Liveness::Suspect {
            self.suspects.insert(event.id, start)
        } else {
            self.suspects.remove(&event.id)
        };
        let has_crashed =
            event.change == Change::Restarted || suspected.is_some_and(|it| it < start);
        if is_cut_off || is_outvoted || has_majority && (is_down || has_crashed) {
            let failures = self.hosts.entry(event.id).or_default();
            // The silence that ends in this event may have been counted while it was still a lapse.
            let silence = node.warned_silence(event.id, event.at);
            if !silence
                .is_some_and(|last| last.end >= event.at && failures.has_any_since(last.start))
            {
                failures.add(event.at - event.before);
            }
        }
        if let Some(cause) = event.cause.as_ref().filter(|_| is_down) {
            self.on_verdict(event.id, cause);
        }
        let is_up = event.change == Change::State && event.liveness.is_present();
        if is_up && self.stalling.get(&event.id) == Some(&Stalling::Questioned) {
            self.stalling.remove(&event.id);
        }
        // This host's own outage ends when it has both the connection and the majority again.
        let is_back = matches!(event.change, Change::Majority(it) if it.is_held())
            || event.change == Change::Standing(Standing::Connected) && has_majority;
        if is_up || is_back || event.change == Change::Restarted {
            self.hosts.entry(event.id).and_modify(|it| it.is_failing = false);
        }
    }

    /// Records whether the `cause` of a verdict shows a stall, or contradicts one.
    fn on_verdict(&mut self, id: NodeId, cause: &Cause) {
        if cause.reason != Reason::Silent {
            self.stalling.remove(&id);
        } else if cause.host_answers {
            self.stalling.insert(id, Stalling::Shown);
        } else if let Some(stalling) = self.stalling.get_mut(&id) {
            *stalling = Stalling::Questioned;
        }
    }

    /// Forgets that a host stalls, when it has stopped flapping. Its next fault may be another one.
    pub(super) fn on_ended(&mut self, finding: &Finding) {
        if let (Kind::Flapping, Subject::Host(host)) = (finding.kind, &finding.subject) {
            self.stalling.remove(&host.id);
        }
    }

    /// Counts the lapses, because observers that have learnt to expect them give no verdict. Each
    /// counts from the moment of that verdict. Returns until when the latest one has lasted.
    pub(super) fn note_lapses(&mut self, node: &Node, now: Timestamp) -> Option<Timestamp> {
        if !node.may_judge() {
            return None; // as for verdicts, the fault may be that of this host
        }
        let mut latest = None;
        for (member, lapse) in node.warned_lapses(now) {
            let at = lapse.start + node.config().detection.patience(member.interval);
            if at + WINDOW <= now {
                continue; // it has expired here, but warnings are remembered for longer
            }
            let failures = self.hosts.entry(member.id).or_default();
            if !failures.has_any_since(lapse.start) {
                failures.push(at);
            }
            latest = latest.max(Some(lapse.end));
        }
        latest
    }

    /// A long stall costs this host its majority for a moment. That is a stall, and no outage. The
    /// loss can be reported just before the stall or just after it.
    fn excuse_stall(&mut self, own: NodeId, began: Timestamp) {
        let failures = self.hosts.entry(own).or_default();
        failures.times.retain(|at| *at <= began);
        failures.is_failing = true;
    }

    /// Reads the stalls that neighbours declare after an outage. A paused virtual machine shows
    /// only in this way, because its kernel is silent too.
    pub(super) fn note_declared_stalls(&mut self, node: &Node) {
        for id in self.hosts.keys() {
            let Some(watch) = node.member(*id).and_then(Member::active_watch) else { continue };
            let silence = watch.stall.saturating_add(watch.interval.get());
            if silence >= node.config().detection.patience(watch.interval) {
                self.stalling.insert(*id, Stalling::Shown);
            }
        }
    }

    /// Returns whether a stall is the last known cause of the failures of a host.
    pub(super) fn is_stalling(&self, id: NodeId) -> bool {
        self.stalling.contains_key(&id)
    }

    pub(super) fn on_service(&mut self, service: &ServiceObservation, now: Timestamp) {
        let key = (service.id, service.name.clone());
        if service.state == ServiceState::Up {
            self.services.entry(key).and_modify(|it| it.set_failing(false));
        } else if service.reason == ServiceReason::Removed || service.is_job() {
            // A success clears the alarm of a job, however many runs have failed before.
            self.services.remove(&key);
        } else if self.services.len() >= SERVICES_MAX && !self.services.contains_key(&key) {
            // There is no room.
        } else if service.maintenance || service.state == ServiceState::Ended {
            // Until it is up again, a failed check or a closed port is part of the plan.
            self.services.entry(key).or_default().set_failing(true);
        } else if (service.failed || service.is_alarm())
            && !matches!(
                service.reason,
                ServiceReason::HostUnreachable | ServiceReason::HostExpired
            )
        {
            self.services.entry(key).or_default().add(service.failed, now);
        }
    }

    pub(super) fn expire(&mut self, now: Timestamp) {
        self.hosts.retain(|_, it| it.keep(now));
        self.stalling.retain(|id, _| self.hosts.contains_key(id));
        // A planned outage may be long. The limit on services keeps room for those that fail.
        let has_room = 2 * self.services.len() < SERVICES_MAX;
        self.services.retain(|_, it| it.keep(now) || it.failed.is_failing && has_room);
    }

    pub(super) fn hosts(&self, now: Timestamp) -> impl Iterator<Item = (NodeId, Sign)> {
        self.hosts.iter().filter_map(move |(id, it)| Some((*id, it.sign(FLAPS, now)?)))
    }

    pub(super) fn services(&self, now: Timestamp) -> impl Iterator<Item = (&(NodeId, Name), Sign)> {
        self.services.iter().filter_map(move |(key, it)| Some((key, it.sign(now)?)))
    }
}

/// Returns whether the majority is lost even with the members that have announced their absence.
/// In a pair, each restart takes it away.
fn is_unplanned_loss(majority: Majority, node: &Node) -> bool {
    let away = node.members().filter(|member| member.absent() == Some(Absent::Away)).count();
    !Majority { present: majority.present + away, ..majority }.is_held()
}

impl ServiceFailures {
    const fn set_failing(&mut self, is_failing: bool) {
        self.failed.is_failing = is_failing;
        self.all.is_failing = is_failing;
    }

    fn add(&mut self, has_failed: bool, at: Timestamp) {
        self.all.add(at);
        if has_failed {
            self.failed.add(at);
        }
    }

    fn keep(&mut self, now: Timestamp) -> bool {
        let has_failed = self.failed.keep(now);
        self.all.keep(now) || has_failed
    }

    fn sign(&self, now: Timestamp) -> Option<Sign> {
        self.all.sign(OUTAGES, now).or_else(|| self.failed.sign(FLAPS, now))
    }
}

impl Failures {
    fn add(&mut self, at: Timestamp) {
        if !std::mem::replace(&mut self.is_failing, true) {
            self.push(at);
        }
    }

    fn push(&mut self, at: Timestamp) {
        self.times.drain(..(self.times.len() + 1).saturating_sub(COUNTED_MAX));
        self.times.push_back(at);
    }

    fn has_any_since(&self, then: Timestamp) -> bool {
        self.times.back() >= Some(&then)
    }

    /// Drops the old failures. Returns whether any are left.
    fn keep(&mut self, now: Timestamp) -> bool {
        self.times.retain(|at| *at + WINDOW > now);
        !self.times.is_empty()
    }

    fn sign(&self, least: usize, now: Timestamp) -> Option<Sign> {
        let times = [self.times.front()?, self.times.get(least - 1)?, self.times.back()?];
        let [began, raised, seen] = times.map(|at| now - *at);
        let amount = u32::try_from(self.times.len()).unwrap_or(u32::MAX);
        Some(Sign::of_verdicts(amount, Ages { began, raised, seen }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::test_network::Net;
    use crate::services::{Reader, Registry};

    /// Lets member 1 report these reasons three times over. Returns whether member 2 sees it flap.
    fn flaps(round: &[(ServiceReason, bool)]) -> bool {
        flaps_after(3, round)
    }

    fn flaps_after(rounds: usize, round: &[(ServiceReason, bool)]) -> bool {
        flaps_as(false, rounds, round)
    }

    fn flaps_as(is_job: bool, rounds: usize, round: &[(ServiceReason, bool)]) -> bool {
        let (mut net, mut flaps) = (Net::agents(3), Flaps::default());
        let mut layer = Reader::new(Registry::default(), &net.nodes[&2]);
        let steps = [(ServiceReason::Alive, false)].iter().chain(round);
        for (changes, &(reason, failed)) in
            (0..).zip(steps.cycle().take(rounds * (round.len() + 1)))
        {
            net.report(1, reason);
            let service = &mut net.nodes.get_mut(&1).unwrap().edit_record(net.now).services[0];
            (service.failed, service.changes) = (Some(failed), changes);
            service.is_declared = is_job;
            net.run_ms(5_000);
            for event in layer.take_events(net.nodes.get_mut(&2).unwrap(), net.now) {
                flaps.on_service(&event.service, event.at);
            }
            flaps.expire(net.now);
        }
        flaps.services(net.now).next().is_some()
    }

    #[test]
    fn a_job_never_flaps() {
        assert!(!flaps_as(true, 3, &[(ServiceReason::Exited, true)]));
    }

    #[test]
    fn three_outages_flap_if_they_failed_and_were_not_planned() {
        use ServiceReason::{CheckFailed, Ended, Exited, Maintenance, Starting};
        assert!(flaps(&[(Exited, true)]) && flaps(&[(CheckFailed, false), (CheckFailed, true)]));
        assert!(!flaps(&[(CheckFailed, false)]));
        assert!(!flaps(&[(Ended, false), (Starting, false), (CheckFailed, true)]));
        assert!(!flaps(&[(Maintenance, false), (CheckFailed, true)]));
    }

    #[test]
    #[ignore = "long: .ci/run"]
    fn long_ten_short_outages_flap_unless_they_were_planned() {
        use ServiceReason::{CheckFailed, CheckTimeout, Ended, Maintenance, Starting};
        assert!(flaps_after(10, &[(CheckFailed, false)]));
        assert!(!flaps_after(9, &[(CheckFailed, false), (CheckTimeout, false)]));
        assert!(!flaps_after(12, &[(Ended, false), (Starting, false), (CheckFailed, false)]));
        assert!(!flaps_after(12, &[(Maintenance, false), (CheckFailed, false)]));
    }
}
