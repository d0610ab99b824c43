//! The checker: what a member must not report once it has joined, as long as nothing has failed.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::{Name, NodeId};
use crate::proto::{Absent, Liveness, Member, Node};
use crate::services::{ServiceObservation, ServiceReason};
use crate::sim::history::Violation;
use crate::sim::place::HostId;
use crate::sim::process::Process;
use crate::sim::world::World;

/// The most violations of one run. The first ones matter.
const VIOLATIONS_MAX: usize = 5;
/// A joining node counts only members that have answered it. Its table can agree before that.
const NEW_PROOF_MAX: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(super) struct Alarms {
    /// The hosts whose running process has joined, and its events at the last look.
    joined: BTreeMap<HostId, Events>,
    /// From when each process must hold the majority. Before its table agrees, it has no entry.
    majority_from: BTreeMap<HostId, Timestamp>,
    /// Until then, no process needs the majority, because half of a pair is absent.
    excused_until: Timestamp,
    /// Until when these services may be down, because their agents have lost a deadline.
    pub(super) excused_services: BTreeMap<(NodeId, Name), Timestamp>,
    /// What has really failed. Alarms about that are right.
    pub(super) victim: Option<Victim>,
    violations: Vec<Violation>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Victim {
    Agent(NodeId),
    Host(NodeId),
    Service(NodeId, Name),
}

/// The numbers of a process's last events. Its view changes only together with them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Events {
    of_members: u64,
    of_services: Option<u64>,
}

/// Returns whether a process has found its cluster: it has met a member, and holds a majority.
pub(super) fn has_joined(node: &Node) -> bool {
    node.members().any(Member::is_established) && node.majority().is_held()
}

impl Alarms {
    pub(super) const fn is_quiet(&self) -> bool {
        self.violations.is_empty()
    }

    pub(super) fn raise(&mut self, checker: &'static str, text: String, world: &World) {
        let is_new = self.violations.iter().all(|known| known.text != text);
        if is_new && self.violations.len() < VIOLATIONS_MAX {
            self.violations.push(Violation { at: world.elapsed(), checker, text });
        }
    }

    pub(super) fn into_violations(self) -> Vec<Violation> {
        self.violations
    }

    /// Records that `host` has a new process, which has not joined yet.
    pub(super) fn on_start(&mut self, host: HostId) {
        self.joined.remove(&host);
        self.majority_from.remove(&host);
    }

    /// Records that half of a pair is absent `until` then. Its return needs a new proof.
    pub(super) fn excuse_majority(&mut self, until: Timestamp) {
        self.excused_until = until + NEW_PROOF_MAX;
    }

    /// Checks the process on `host`, which has just had a turn.
    pub(super) fn look_at(&mut self, host: HostId, world: &mut World) {
        self.excused_services.retain(|_, until| world.now < *until);
        for named in std::mem::take(&mut world.named) {
            let (kind, subject) = (named.finding.kind.as_str(), named.finding.subject);
            let text = format!("n{} has the finding {kind}: {subject:?}", named.observer);
            self.raise("quiet", text, world);
        }
        // An agent that is leaving follows the others no more, and ends within a second.
        let Some(process) = world.process(host).filter(|it| !it.engine().is_leaving()) else {
            return;
        };
        let node = process.node();
        let last_look = self.joined.get(&host).copied();
        if last_look.is_none() && !has_joined(node) {
            return;
        }
        let services = process.engine().services().board.log.events();
        let events = Events {
            of_members: node.last_event(),
            of_services: services.back().map(|event| event.number),
        };
        self.joined.insert(host, events);
        let majority = node.majority();
        if node.has_agreed() {
            let latest = world.now + NEW_PROOF_MAX;
            self.majority_from.entry(host).or_insert(latest);
        }
        if let Some(from) = self.majority_from.get_mut(&host).filter(|_| majority.is_held()) {
            *from = world.now;
        }
        let needs_majority = self
            .majority_from
            .get(&host)
            .is_some_and(|from| world.now >= self.excused_until.max(*from));
        // Until a joining node has the table of its neighbours, it knows only a part of the
        // members. Like `Cluster::join`, the checker waits for that before it counts on the
        // majority.
        let alarm = if majority.is_held() || !needs_majority {
            (last_look != Some(events)).then(|| self.false_alarm(process)).flatten()
        } else {
            Some(format!("has lost the majority: {} of {}", majority.present, majority.known))
        };
        if let Some(alarm) = alarm {
            self.raise("quiet", format!("n{} {alarm}", host.index()), world);
        }
    }

    /// Returns something for which `phi` would exit with 4, although it has not happened.
    fn false_alarm(&self, process: &Process) -> Option<String> {
        let mut members = process.node().members().filter(|it| !self.is_dead_agent(it.id));
        let listing = process.engine().services().board.listing();
        let mut services =
            listing.iter().filter(|it| !self.is_dead_service(it) && !self.is_excused(it));
        members.find_map(member_alarm).or_else(|| services.find_map(service_alarm))
    }

    fn is_excused(&self, service: &ServiceObservation) -> bool {
        let mut excused = self.excused_services.keys();
        !service.failed && excused.any(|(id, name)| *id == service.id && *name == service.name)
    }

    fn is_dead_agent(&self, id: NodeId) -> bool {
        matches!(self.victim, Some(Victim::Agent(dead) | Victim::Host(dead)) if dead == id)
    }

    fn is_dead_service(&self, service: &ServiceObservation) -> bool {
        match &self.victim {
            Some(Victim::Host(id)) => service.id == *id,
            Some(Victim::Service(id, name)) => service.id == *id && service.name == *name,
            Some(Victim::Agent(_)) | None => false,
        }
    }
}

fn member_alarm(member: &Member) -> Option<String> {
    let state = match member.state.liveness {
        Liveness::Suspect | Liveness::Down => member.state.liveness.as_str(),
        Liveness::Away if member.absent() == Some(Absent::Missing) => "not back",
        Liveness::Up | Liveness::Away | Liveness::Left => return None,
    };
    Some(format!("says that {} is {state}", member.name))
}

fn service_alarm(service: &ServiceObservation) -> Option<String> {
    let ServiceObservation { member, name, reason, .. } = service;
    let state = match service {
        _ if service.failed => "has failed",
        _ if service.is_alarm() => "is down",
        _ if matches!(reason, ServiceReason::Unreported | ServiceReason::DeadlineLost) => {
            "is not watched"
        }
        _ => return None,
    };
    Some(format!("says that {member}/{name} {state}: {reason:?}"))
}
