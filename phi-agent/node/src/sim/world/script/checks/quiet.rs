//! `quiet`: as long as operators follow the guides, no member that has joined raises an alarm or
//! loses its majority. After a single death, it raises only the alarms about that.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::{Agents, Checked, Excuse, Report, failover};
use crate::engine::Engine;
use crate::ident::NodeId;
use crate::proto::{Absent, Liveness, Member, Node};
use crate::services::verdict::Who;
use crate::services::{ServiceObservation, ServiceReason};
use crate::sim::world::script::ledger::{Agent, Faults, HostFacts, Ledger, Life, Power};

/// A joining node counts only members that have answered it. Its table can agree before that.
const NEW_PROOF_MAX: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(super) struct Quiet {
    /// The processes that have joined, by their host and the time of their start.
    joined: BTreeMap<(usize, Timestamp), Joined>,
    /// The members that have ever known all the others.
    established: BTreeSet<NodeId>,
    /// Until then, no process needs the majority, because half of the members were out.
    half_out_until: Timestamp,
}

#[derive(Debug, Default)]
struct Joined {
    /// The numbers of its last events about members and services. Its view changes only with them.
    events: Option<(u64, Option<u64>)>,
    /// From when it must hold the majority. Until a node has the table of its neighbours, it knows
    /// only a part of the members. Like `Cluster::join`, the checker waits for that.
    majority_from: Option<Timestamp>,
    knows_all: bool,
}

/// Returns whether a process has found its cluster: it has met a member, and holds a majority.
fn has_joined(node: &Node) -> bool {
    node.members().any(Member::is_established) && node.majority().is_held()
}

/// Returns whether it also knows all the others. `phi` says that all is well only later.
pub(crate) fn knows_all(node: &Node) -> bool {
    has_joined(node) && node.has_agreed() && node.not_met().next().is_none()
}

impl Quiet {
    /// Asks `phi wait HOST failed` about each host that is away. Witnesses check a host without
    /// services only then.
    pub(super) fn look(
        &self,
        ledger: &Ledger,
        agents: &mut Agents<'_>,
        report: &mut Report,
    ) -> Checked {
        let Some(asked) = failover::asker(ledger).filter(|_| ledger.faults != Faults::Any) else {
            return Ok(());
        };
        report.in_force("quiet");
        report.accepts(Excuse::Minority.when(ledger.now < self.half_out_until));
        let has_lost_deadline = ledger.servers().any(|it| ledger.now < it.own.deadline_lost_until);
        report.accepts(Excuse::BadDisk.when(has_lost_deadline));
        let is_away = |host: &&HostFacts| {
            let may_return = host.agent.state == Agent::Left && host.power.state == Power::On;
            host.agent.state == Agent::Stopped || may_return
        };
        for host in ledger.hosts.iter().filter(is_away) {
            if agents.has_failed(asked, &Who { host: host.name.clone(), service: None }) {
                return Err(format!("n{asked} says that the host n{} has failed", host.number));
            }
        }
        Ok(())
    }

    pub(super) fn after_turn(
        &mut self,
        reader: usize,
        ledger: &Ledger,
        agents: &mut Agents<'_>,
    ) -> Checked {
        let (findings, now, host) = (agents.take_findings(), agents.now(), &ledger[reader]);
        if ledger.faults == Faults::Any {
            return Ok(());
        }
        if let Some(named) = findings.first() {
            let (kind, subject) = (named.finding.kind.as_str(), &named.finding.subject);
            return Err(format!("n{} has the finding {kind}: {subject:?}", named.observer));
        }
        if self.is_half_out(ledger) {
            self.half_out_until = now + NEW_PROOF_MAX; // the return needs a new proof
        }
        // An agent that is leaving follows the others no more, and ends within a second.
        let Some(engine) = agents.engine(reader).filter(|_| host.runs()) else { return Ok(()) };
        let (node, process) = (engine.node(), (reader, host.agent.at));
        if !self.joined.contains_key(&process) && !has_joined(node) {
            return Ok(());
        }
        let joined = self.joined.entry(process).or_default();
        if !joined.knows_all && knows_all(node) {
            joined.knows_all = true;
            self.established.insert(host.id);
        }
        let majority = node.majority();
        if node.has_agreed() {
            let from = if majority.is_held() { now } else { now + NEW_PROOF_MAX };
            joined.majority_from = Some(joined.majority_from.map_or(from, |old| old.min(from)));
        }
        let is_due = joined.majority_from.is_some_and(|from| now >= from.max(self.half_out_until));
        if is_due && !majority.is_held() {
            return Err(format!("n{reader} has lost the majority: {majority:?}"));
        }
        let services = engine.services().board.log.events();
        let events = Some((node.last_event(), services.back().map(|event| event.number)));
        if std::mem::replace(&mut joined.events, events) == events {
            return Ok(());
        }
        false_alarm(engine, ledger)
            .map_or(Ok(()), |alarm| Err(format!("n{reader} says that {alarm}")))
    }

    /// Returns whether at most half of the members are in, as when one host of a pair restarts.
    fn is_half_out(&self, ledger: &Ledger) -> bool {
        let members = || {
            ledger
                .hosts
                .iter()
                .filter(|host| host.is_member() && self.established.contains(&host.id))
        };
        let is_in = |host: &&HostFacts| {
            let process = self.joined.get(&(host.number, host.agent.at));
            host.runs() && process.is_some_and(|joined| joined.knows_all)
        };
        2 * members().filter(is_in).count() <= members().count() && members().next().is_some()
    }
}

/// Returns something for which `phi` would exit with 4, although it has not happened.
fn false_alarm(engine: &Engine, ledger: &Ledger) -> Option<String> {
    let host = |id| ledger.hosts.iter().find(|host| host.id == id);
    let is_dead =
        |id| host(id).is_some_and(|it| matches!(it.agent.state, Agent::Crashed | Agent::Silent));
    let is_excused = |service: &ServiceObservation| {
        let mut servers = host(service.id).into_iter().flat_map(|host| &host.servers);
        let Some(server) = servers.find(|server| server.name == service.name) else {
            return service.is_job(); // jobs have a checker of their own
        };
        ledger.faults == Faults::OneDeath && server.life.state == Life::Dead
            || !service.failed && ledger.now < server.deadline_lost_until
    };
    let mut members = engine.node().members();
    let mut services = engine.services().board.listing().iter();
    let of_member = members.find_map(|it| member_alarm(it).filter(|_| !is_dead(it.id)));
    of_member.or_else(|| services.find_map(|it| service_alarm(it).filter(|_| !is_excused(it))))
}

fn member_alarm(member: &Member) -> Option<String> {
    let state = match member.state.liveness {
        Liveness::Suspect | Liveness::Down => member.state.liveness.as_str(),
        Liveness::Away if member.absent() == Some(Absent::Missing) => "not back",
        Liveness::Up | Liveness::Away | Liveness::Left => return None,
    };
    Some(format!("{} is {state}", member.name))
}

fn service_alarm(service: &ServiceObservation) -> Option<String> {
    let ServiceObservation { member, name, reason, .. } = service;
    let state = match reason {
        _ if service.failed => "has failed",
        _ if service.is_alarm() => "is down",
        ServiceReason::Unreported | ServiceReason::DeadlineLost => "is not watched",
        _ => return None,
    };
    Some(format!("{member}/{name} {state}: {reason:?}"))
}
