//! What is true of one host and its agent.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::Timestamp;

use super::{Absence, Agent, Dated, JobFacts, Power, ServerFacts};
use crate::ident::{Name, NodeId};
use crate::proto::Leave;
use crate::sim::place::{HostId, Hosts};
use crate::sim::scenario::SEEDS;
use crate::sim::world::script::{MOMENT, Setting, Step, Target};
use crate::wire::Labels;

#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(crate) struct HostFacts {
    pub(crate) number: usize,
    pub(crate) id: NodeId,
    /// How often it has got a new identity.
    pub(crate) installs: usize,
    pub(crate) name: Option<Name>,
    pub(crate) labels: Labels,
    pub(crate) seeds: Vec<usize>,
    pub(crate) keys: BTreeSet<u8>,
    /// Whether its settings name another cluster.
    pub(crate) is_elsewhere: bool,
    pub(crate) power: Dated<Power>,
    pub(crate) agent: Dated<Agent>,
    /// When its agent first started.
    pub(crate) joined_at: Timestamp,
    pub(crate) absence: Option<Absence>,
    /// When the maintenance that its agent has announced ends.
    pub(super) maintenance_ends: Timestamp,
    /// When its disk was last restored from a snapshot.
    pub(crate) restored_at: Option<Timestamp>,
    /// Whether its last agent had a bad disk or a wrong clock.
    has_trouble: bool,
    /// Whether its last stop was a permanent leave.
    has_left: bool,
    /// The host that first had its address, and the same for the address of its last agent.
    pub(super) address: usize,
    pub(super) known_address: usize,
    pub(crate) cut: Cut,
    /// The hosts with which it cannot use phi's port.
    pub(super) blocked: Vec<usize>,
    pub(crate) drops_icmp: bool,
    pub(crate) has_rate_limit: bool,
    /// Its servers, by their numbers.
    pub(crate) servers: Vec<ServerFacts>,
    pub(crate) jobs: Vec<JobFacts>,
}

/// The last cut between a host and others.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cut {
    pub(crate) from: Hosts,
    pub(crate) at: Timestamp,
    /// It is [`Timestamp::MAX`] while the cut lasts.
    healed_at: Timestamp,
}

impl Cut {
    pub(super) fn covers(&self, other: usize, since: Timestamp) -> bool {
        self.healed_at > since && self.from.contains(HostId::new(other))
    }
}

impl HostFacts {
    pub(super) fn spare(number: usize, id: NodeId, now: Timestamp) -> Self {
        Self {
            number,
            id,
            installs: 0,
            name: format!("n{number}").parse().ok(),
            labels: Labels::default(),
            seeds: (0..SEEDS).collect(),
            keys: BTreeSet::new(),
            is_elsewhere: false,
            power: Dated { state: Power::Off, at: now },
            agent: Dated { state: Agent::Spare, at: now },
            joined_at: now,
            absence: None,
            maintenance_ends: Timestamp::ORIGIN,
            restored_at: None,
            has_trouble: false,
            has_left: false,
            address: number,
            known_address: number,
            cut: Cut::default(),
            blocked: Vec::new(),
            drops_icmp: false,
            has_rate_limit: false,
            servers: Vec::new(),
            jobs: Vec::new(),
        }
    }

    pub(super) fn advance(&mut self, passed: Duration, is_silent: bool, now: Timestamp) {
        let (runs, is_present) = (self.runs(), self.is_present());
        let is_out = is_silent || !self.is_member();
        for server in &mut self.servers {
            server.advance(if runs { passed } else { Duration::ZERO }, is_out, now);
        }
        for job in self.jobs.iter_mut().filter(|_| is_present) {
            job.on_agent_running(now - self.agent.at, now);
        }
    }

    pub(super) fn record(&mut self, step: &Step, target: Target, now: Timestamp) {
        self.record_machine(step, now);
        let last = self.agent;
        let state = self.agent_after(step);
        if state != last.state {
            self.agent = Dated { state, at: now };
        }
        if last.state == Agent::Spare {
            self.joined_at = now;
        }
        match step {
            Step::AddServer(program) => {
                self.servers.retain(|server| server.name != program.name);
                self.servers.push(ServerFacts::new(program, now));
            }
            Step::DeclareJob(job) if self.jobs.iter().all(|old| !old.is(&job.name)) => {
                self.jobs.retain(|old| old.declared.name != job.name);
                self.jobs.push(JobFacts::new(job.clone(), now));
            }
            _ => self.jobs.iter_mut().for_each(|job| job.record(step, now)),
        }
        let hit = self.servers.iter_mut().enumerate();
        for (_, server) in hit.filter(|(number, _)| target.server.is_none_or(|it| it == *number)) {
            server.record(step, last, self.power, now);
        }
    }

    fn record_machine(&mut self, step: &Step, now: Timestamp) {
        let dated = |state| Dated { state, at: now };
        match step {
            Step::Install => {
                let (address, installs) = (self.address, self.installs + 1);
                *self = Self { installs, address, ..Self::spare(self.number, self.id, now) };
            }
            Step::PowerOn | Step::Resume => self.power = dated(Power::On),
            Step::PowerOff => self.power = dated(Power::Off),
            Step::Hang => self.power = dated(Power::Hung),
            Step::Restore(_) => self.restored_at = Some(now),
            Step::Set(Setting::Name(name)) => self.name = Some(name.clone()),
            Step::Set(Setting::Labels(labels)) => self.labels.clone_from(labels),
            Step::Set(Setting::Seeds(seeds)) => self.seeds.clone_from(seeds),
            Step::Set(Setting::Keys(keys)) => self.keys.clone_from(keys),
            Step::Set(Setting::Cluster(cluster)) => self.is_elsewhere = cluster.is_some(),
            Step::StartAgent => (self.known_address, self.maintenance_ends) = (self.address, now),
            Step::StopAgent(leave) => {
                self.has_left = *leave == Leave::Permanent;
                if let Leave::Maintenance(time) = leave {
                    self.maintenance_ends = now + *time;
                }
            }
            Step::Cut(from) => {
                self.cut = Cut { from: from.clone(), at: now, healed_at: Timestamp::MAX };
            }
            Step::Heal => self.cut.healed_at = now,
            Step::BlockPort(other) => self.blocked.push(*other),
            Step::DropIcmp => self.drops_icmp = true,
            Step::LimitRate => self.has_rate_limit = true,
            _ => {}
        }
    }

    fn agent_after(&self, step: &Step) -> Agent {
        match (step, self.agent.state) {
            (_, unchanged) if self.is_elsewhere => unchanged,
            (Step::StartAgent, Agent::Spare | Agent::Joining) => Agent::Joining,
            (Step::StartAgent, _) | (Step::Resume, Agent::Silent) => Agent::Runs,
            (Step::StopAgent(_) | Step::KillAgent, Agent::Joining) => Agent::Spare,
            (Step::StopAgent(Leave::Permanent), _) => Agent::Left,
            (Step::StopAgent(_), _) => Agent::Stopped,
            (Step::KillAgent, Agent::Silent) => Agent::Killed,
            (Step::KillAgent, _) if !self.drops_icmp => Agent::Crashed,
            (Step::KillAgent | Step::Hang | Step::PowerOff, Agent::Runs) => Agent::Silent,
            (Step::Forget, _) => Agent::Forgotten,
            (_, unchanged) => unchanged,
        }
    }

    /// Records whether the agent that stops or starts `has_trouble` with its disk or its clock.
    pub(super) fn on_boot_trouble(&mut self, has_trouble: bool, now: Timestamp) {
        if std::mem::replace(&mut self.has_trouble, has_trouble) || has_trouble {
            for server in &mut self.servers {
                server.on_deadlines_lost(self.has_left, now);
            }
        }
    }

    pub(super) fn servers_of(&self, target: Target) -> impl Iterator<Item = &ServerFacts> {
        let numbered = self.servers.iter().enumerate();
        let hit = numbered.filter(move |(number, _)| target.server.is_none_or(|it| it == *number));
        hit.map(|(_, server)| server)
    }

    pub(crate) fn runs(&self) -> bool {
        self.agent.state == Agent::Runs
    }

    pub(crate) fn is_present(&self) -> bool {
        self.runs() && self.absence.is_none()
    }

    pub(crate) const fn is_member(&self) -> bool {
        !matches!(self.agent.state, Agent::Spare | Agent::Joining | Agent::Left | Agent::Forgotten)
    }

    /// Returns whether its agent has stopped or crashed, and the members that ran then can tell.
    pub(crate) const fn has_ended(&self) -> bool {
        matches!(self.agent.state, Agent::Stopped | Agent::Crashed)
    }

    pub(crate) fn is_cut_off(&self) -> bool {
        self.cut_off_until() == Timestamp::MAX
    }

    /// Returns until when it has lost more than a single link.
    pub(crate) fn cut_off_until(&self) -> Timestamp {
        if self.cut.from.len() > 1 { self.cut.healed_at } else { Timestamp::ORIGIN }
    }

    /// Returns since when its agent has been in its state, and in touch with the others.
    pub(crate) fn steady_since(&self) -> Timestamp {
        self.agent.at.max(self.cut_off_until())
    }

    pub(crate) fn may_have_expired(&self, now: Timestamp) -> bool {
        // No agent can know that its clock is fast. At 50 ppm, it gains less in half an hour.
        self.absence.is_some_and(|absence| now + MOMENT >= absence.counts_until)
    }

    pub(crate) fn has_expired(&self, now: Timestamp) -> bool {
        self.absence.is_some_and(|absence| now >= absence.expired_by)
    }
}
