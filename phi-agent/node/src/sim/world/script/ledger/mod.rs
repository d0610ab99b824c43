//! What has really happened to each host, server and job, and since when.
//!
//! The ledger follows from the steps and the time alone. Nothing in it comes from an agent.

mod absence;
mod host;
mod job;
mod server;
mod states;

use std::ops::Index;
use std::time::Duration;

use phi_core::Timestamp;

use super::Step::{
    AddServer, BlockPort, CrashServer, Cut, DeclareJob, Forget, Hang, Heal, Install, KillAgent,
    KillServer, Load, Lose, Maintain, MaintainJob, NewAddress, PowerOff, PowerOn, Reload,
    RemoveJobs, RemoveServer, ReportRun, Set, StartAgent, StartServer, StopAgent, StopServer,
    TakeAddress,
};
use super::{LAG, SECOND, Step, Target};
use crate::ident::{Name, NodeId};
use crate::proto::Leave;
use crate::sim::scenario::{Bounds, Scenario};
pub(super) use absence::{Absence, Knowledge};
pub(super) use host::HostFacts;
pub(super) use job::JobFacts;
pub(super) use server::{Life, ServerFacts};
pub(super) use states::{Agent, Power};

/// An agent that has run for so long has learnt what the others know.
const HANDOVER: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(super) struct Ledger {
    pub(super) now: Timestamp,
    pub(super) hosts: Vec<HostFacts>,
    pub(super) bounds: Bounds,
    pub(super) forget_after: Duration,
    /// Whether a permanent host stays listed when it has expired.
    pub(super) keeps_expired: bool,
    pub(super) is_lossy: bool,
    pub(super) faults: Faults,
    /// When a machine, an agent or the network last changed.
    pub(super) changed_at: Timestamp,
    /// Since when more than half of the members have been present. Otherwise it is `now`.
    pub(super) majority_since: Timestamp,
}

/// What has happened so far, apart from the work that the guides describe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Faults {
    None,
    /// A program, an agent or a host has died, and that was the last step.
    OneDeath,
    Any,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Dated<T> {
    pub(crate) state: T,
    pub(crate) at: Timestamp,
}

/// All that is true of one server.
#[derive(Clone, Copy, Debug)]
pub(super) struct Server<'a> {
    pub(super) target: Target,
    pub(super) own: &'a ServerFacts,
    pub(super) host: &'a HostFacts,
}

impl Ledger {
    pub(super) fn new(scenario: &Scenario, ids: &[NodeId], now: Timestamp) -> Self {
        let spare = |(number, id): (usize, &NodeId)| HostFacts::spare(number, *id, now);
        Self {
            now,
            hosts: ids.iter().enumerate().map(spare).collect(),
            bounds: scenario.bounds,
            forget_after: scenario.forget_after,
            keeps_expired: scenario.forget_after >= scenario.safeguards.usual_forget_after(),
            is_lossy: scenario.loss > 0.0,
            faults: Faults::None,
            changed_at: now,
            majority_since: now,
        }
    }

    pub(super) fn advance(&mut self, now: Timestamp) {
        let passed = now - std::mem::replace(&mut self.now, now);
        let (has_majority, is_dark) =
            (self.has_majority(), !self.hosts.iter().any(HostFacts::runs));
        if !has_majority {
            self.majority_since = now;
        }
        for number in 0..self.hosts.len() {
            let is_silent = self.is_silent(&self[number]);
            let joins = self[number].agent.state == Agent::Joining && self.has_seed(number);
            let Some(host) = self.hosts.get_mut(number) else { continue };
            if joins {
                host.agent = Dated { state: Agent::Runs, at: now };
            }
            host.advance(passed, is_silent, now);
            let Some(absence) = &mut host.absence else { continue };
            absence.has_verdict |= now >= absence.down_at.max(self.majority_since) + LAG;
            if !has_majority {
                absence.stop_ageing(passed, is_dark, now);
            }
            // The agents may be a second ahead of the ledger.
            let is_overdue =
                host.agent.state == Agent::Stopped && now + 2 * SECOND >= absence.down_at;
            if is_overdue || now + 2 * SECOND >= absence.counts_until {
                self.faults = Faults::Any;
            }
        }
    }

    pub(super) fn record(&mut self, step: &Step, target: Target) {
        self.faults = self.faults_after(step, target);
        let (now, number) = (self.now, target.host);
        let first_cut = self.hosts.iter().filter(|host| host.is_cut_off()).map(|host| host.cut.at);
        // A minority has declared all others down, and the age counts from the first verdict.
        let first_verdict = first_cut.min();
        let is_founder = self.members() == 0;
        let Some(host) = self.hosts.get_mut(number) else { return };
        let (ran, was_connected) = (host.runs(), !host.is_cut_off());
        host.record(step, target, now);
        if host.agent.state == Agent::Joining && is_founder {
            host.agent.state = Agent::Runs;
        }
        if !host.is_member() || host.runs() && !host.is_cut_off() {
            host.absence = None;
        } else if host.absence.is_none() {
            let away = match step {
                StopAgent(Leave::Restart(time) | Leave::Maintenance(time)) => *time,
                _ => Duration::ZERO,
            };
            let lasts = self.forget_after + self.bounds.down_within;
            let counts_until = first_verdict.unwrap_or(now + away) + self.forget_after;
            host.absence = Some(Absence::new(now, now + away, counts_until, lasts));
        }
        if ran != host.runs() || was_connected == host.is_cut_off() {
            self.on_witness_change(ran && !matches!(step, Hang | Cut(_) | Heal));
            self.changed_at = now;
        }
        match *step {
            TakeAddress(other) => {
                if let Ok([one, other]) = self.hosts.get_disjoint_mut([number, other]) {
                    std::mem::swap(&mut one.address, &mut other.address);
                }
            }
            Lose(share) => self.is_lossy = share > 0.0,
            Cut(_) | Heal | BlockPort(_) | PowerOn | PowerOff | Reload | Forget => {
                self.changed_at = now;
            }
            _ => {}
        }
    }

    /// Records what the world has drawn for a step: an identity, and a bad disk or a wrong clock.
    pub(super) fn record_draws(&mut self, step: &Step, host: usize, id: NodeId, has_trouble: bool) {
        let Some(host) = self.hosts.get_mut(host) else { return };
        host.id = id;
        if matches!(step, StartAgent | StopAgent(_)) {
            host.on_boot_trouble(has_trouble, self.now);
        }
    }

    fn faults_after(&self, step: &Step, target: Target) -> Faults {
        let host = &self[target.host];
        let is_announced = host.agent.state == Agent::Left || self.now < host.maintenance_ends;
        let mut hit = host.servers_of(target).filter(|server| server.life.state == Life::Works);
        let is_planned = |server: &ServerFacts| is_announced || self.now < server.planned_until();
        let is_death = match step {
            KillAgent => true,
            PowerOff => !is_announced,
            CrashServer | KillServer => !hit.all(is_planned),
            // Only an agent that runs can learn of a planned end, and a check cannot know of one.
            StopServer => {
                !hit.all(|server| is_planned(server) || host.runs() && !server.is_declared())
            }
            Install | NewAddress | PowerOn | Set(_) | Reload | StartAgent | StopAgent(_)
            | AddServer(_) | RemoveServer | StartServer | Load | Maintain(_) | DeclareJob(_)
            | RemoveJobs | MaintainJob(..) | ReportRun(_) => false,
            _ => return Faults::Any,
        };
        match self.faults {
            Faults::None if !is_death => Faults::None,
            Faults::None if host.runs() => Faults::OneDeath,
            _ => Faults::Any,
        }
    }

    /// Records that an agent has come or gone. If its process `has_ended`, so has its memory.
    fn on_witness_change(&mut self, has_ended: bool) {
        let now = self.now;
        if !self.has_majority() {
            self.majority_since = now;
        }
        let starts = self.hosts.iter().filter(|host| host.runs()).map(|host| host.agent.at);
        let oldest = starts.min();
        let are_all_new = oldest.is_none_or(|start| now < start + HANDOVER);
        let is_any_hung = self.hosts.iter().any(|host| host.power.state == Power::Hung);
        for absence in self.hosts.iter_mut().filter_map(|host| host.absence.as_mut()) {
            absence.on_witness_change(now);
            let has_missed_verdict = absence.is_verdict_disturbed && oldest > Some(absence.since);
            if has_ended && (are_all_new || has_missed_verdict) {
                absence.on_memory_lost(oldest.is_none() && !is_any_hung, now);
            } else if !has_ended && (are_all_new || has_missed_verdict) {
                absence.restart_wait(now);
            }
        }
        if oldest.is_none() && has_ended {
            self.faults = Faults::Any;
        }
    }

    /// Returns whether a new agent and a member that runs know of each other.
    fn has_seed(&self, new: usize) -> bool {
        let mut running = self.hosts.iter().filter(|host| host.runs());
        running.any(|host| self[new].seeds.contains(&host.number) || host.seeds.contains(&new))
    }

    /// Returns the numbers of the hosts that are `wanted`.
    pub(super) fn select(&self, wanted: impl Fn(&HostFacts) -> bool) -> Vec<usize> {
        self.hosts.iter().filter(|host| wanted(host)).map(|host| host.number).collect()
    }

    pub(super) fn running(&self) -> Vec<usize> {
        self.select(HostFacts::runs)
    }

    /// Returns the hosts whose agents run, and are not cut off.
    pub(super) fn present(&self) -> Vec<usize> {
        self.select(HostFacts::is_present)
    }

    /// Returns the other members, as far as they may still count.
    pub(super) fn absent(&self) -> Vec<usize> {
        self.select(|host| host.absence.is_some() && !host.has_expired(self.now))
    }

    pub(super) fn members(&self) -> usize {
        self.hosts.iter().filter(|host| host.is_member() && !host.has_expired(self.now)).count()
    }

    pub(super) fn has_majority(&self) -> bool {
        2 * self.hosts.iter().filter(|host| host.is_present()).count() > self.members()
    }

    /// Returns how many more members can be absent while that is still fewer than half.
    pub(super) fn spare(&self) -> usize {
        self.present().len().saturating_sub(self.absent().len() + 1) / 2
    }

    pub(super) fn since(&self, then: Timestamp) -> Duration {
        self.now - then
    }

    pub(super) fn servers(&self) -> impl Iterator<Item = Server<'_>> {
        self.hosts.iter().flat_map(|host| {
            host.servers.iter().enumerate().map(move |(number, own)| Server {
                target: Target { host: host.number, server: Some(number) },
                own,
                host,
            })
        })
    }

    /// Returns the servers that are `wanted`, apart from removed ones.
    pub(super) fn targets(&self, wanted: impl Fn(Server<'_>) -> bool) -> Vec<Target> {
        let existing = self.servers().filter(|server| server.own.life.state != Life::Removed);
        existing.filter(|server| wanted(*server)).map(|server| server.target).collect()
    }

    pub(super) fn names_of(&self, target: Target) -> Vec<Name> {
        self[target.host].servers_of(target).map(|server| server.name.clone()).collect()
    }

    /// Returns whether no running agent may have seen how the agent of `host` went away, and the
    /// new ones may have stopped waiting for it.
    pub(super) fn is_missing(&self, host: &HostFacts) -> bool {
        let Some(Absence { since, lost_at: Some(lost_at), .. }) = host.absence else {
            return false;
        };
        lost_at >= since + 2 * HANDOVER
            || self.since(lost_at.max(self.majority_since)) >= HANDOVER
            || self.since(lost_at) >= 2 * LAG
    }

    /// Returns whether the others cannot tell that the agent of `host` has ended.
    pub(super) fn is_silent(&self, host: &HostFacts) -> bool {
        matches!(host.agent.state, Agent::Silent | Agent::Killed) || self.is_missing(host)
    }

    /// Returns whether a cut has come between two hosts at any time `since` then.
    pub(super) fn was_cut(&self, one: usize, other: usize, since: Timestamp) -> bool {
        self[one].cut.covers(other, since) || self[other].cut.covers(one, since)
    }

    /// Returns whether two agents have been able to talk directly `since` then.
    pub(super) fn has_link(&self, one: usize, other: usize, since: Timestamp) -> bool {
        let is_blocked = self[one].blocked.contains(&other) || self[other].blocked.contains(&one);
        one == other || !is_blocked && !self.was_cut(one, other, since)
    }

    /// Returns the other hosts whose agents have run and talked to both of these `since` then.
    pub(super) fn hubs(&self, ends: [usize; 2], since: Timestamp) -> Vec<usize> {
        self.select(|hub| {
            let is_linked =
                |end: &usize| *end != hub.number && self.has_link(hub.number, *end, since);
            hub.runs() && hub.agent.at <= since && ends.iter().all(is_linked)
        })
    }

    /// Returns the machine that answers at the address at which the members know `host`, if that is
    /// another one.
    pub(super) fn heir(&self, host: &HostFacts) -> Option<&HostFacts> {
        let mut others = self.hosts.iter().filter(|other| other.number != host.number);
        others.find(|other| other.address == host.known_address && other.power.state != Power::Off)
    }
}

impl Index<usize> for Ledger {
    type Output = HostFacts;

    #[expect(clippy::indexing_slicing, reason = "scripts take their hosts from the ledger")]
    fn index(&self, host: usize) -> &HostFacts {
        &self.hosts[host]
    }
}
