//! How processes start and end.

use std::time::Duration;

use super::event_queue::Event;
use super::{PAIRS_OFTEN_MAX, World};
use crate::engine::Input;
use crate::ident::Incarnation;
use crate::proto::{self, Confirmation};
use crate::proto::{InternalInput, Leave};
use crate::sim::boot::Boot;
use crate::sim::facts::Phase;
use crate::sim::fault::KeyChange;
use crate::sim::history::{Observation, Stop};
use crate::sim::place::HostId;
use crate::sim::process::{Process, ring};
use crate::sim::workload::{Program, USER};

/// The shortest and the longest time of a restart.
const RESTART: [Duration; 2] = [Duration::from_millis(50), Duration::from_secs(1)];

impl World {
    /// Starts a process, if the host has none.
    pub(super) fn start(&mut self, id: HostId) {
        let index = id.index();
        let seeds = self.seeds();
        let Some(host) = self.hosts.get_mut(index).filter(|host| host.process.is_none()) else {
            return;
        };
        if !std::mem::replace(&mut host.powered, true) {
            host.programs.iter_mut().for_each(|program| program.start(&mut self.rng, self.now));
        }
        (host.starts, host.maintenance) = (host.starts + 1, None);
        host.programs.iter_mut().for_each(|program| program.is_end_known = false);
        let (start, now) = (Incarnation::of_start(host.starts), host.clock.shown(self.now));
        let (mut config, seed) = (self.scenario.config(index, host.id, start), self.rng.seed());
        if let Some((config, name)) = config.as_mut().zip(host.name.clone()) {
            config.identity.name = name;
        }
        if let Some((config, cluster)) = config.as_mut().zip(host.cluster.clone()) {
            config.cluster = cluster;
        }
        #[cfg(test)]
        if let Some(config) = &mut config {
            (self.configure)(index, config);
        }
        let seeds = host.seeds.clone().unwrap_or(seeds);
        let has_troubles = self.has_bad_boots && !host.programs.is_empty();
        let boot = if has_troubles { Boot::draw(&seed, now) } else { Boot::default() };
        host.process = config.map(|config| {
            let is_agent = !self.embedded.is_on(id);
            let (disk, boots) = (host.disk.clone(), (host.boot_id, boot));
            let mut process = Process::start((config, &seed), is_agent, disk, boots, now);
            if !self.checkers.is_empty() && self.scenario.nodes <= PAIRS_OFTEN_MAX {
                process.keep_replica();
            }
            process
        });
        self.truth.started(index, start);
        self.tally.ended(index);
        if host.starts > 1 {
            self.tally.restarted(index, self.now);
        }
        if boot != Boot::default() {
            self.note_fault(|| format!("n{index} starts with {boot}"));
        }
        self.embed(id);
        self.declare_services(id);
        self.read_keys(id);
        self.tell(id, Input::Restore);
        self.tell(id, Input::Seeds { addrs: &seeds, has_unresolved: false });
    }

    /// Starts a process. Like a service manager, this waits for the end of one that is leaving.
    pub(super) fn start_after_stop(&mut self, id: HostId) {
        let is_leaving = self.truth.fact(id.index()).is_some_and(|it| it.phase == Phase::Leaving);
        match self.hosts.get_mut(id.index()) {
            Some(host) if is_leaving => host.is_start_queued = true,
            Some(_) | None => self.start(id),
        }
    }

    /// Removes a process that has ended after its graceful leave.
    pub(super) fn on_stopped(&mut self, id: HostId) {
        let index = id.index();
        let Some(host) = self.hosts.get_mut(index) else { return };
        let Some(process) = &host.process else { return };
        host.confirmation = process.node().confirmation();
        let (confirmation, is_start_queued) = (host.confirmation, host.is_start_queued);
        let plans = std::mem::take(&mut host.announced);
        host.end();
        if self.embedded.program(id).is_none() {
            let confirmed_by = match confirmation {
                Confirmation::By(member) => self.truth.home(member),
                Confirmation::Missing | Confirmation::Alone => None,
            };
            let is_alone = confirmation == Confirmation::Alone;
            self.check(Observation::Stop(Stop {
                host: index,
                confirmed_by,
                is_alone,
                plans: &plans,
            }));
        }
        self.truth.ended(index, Phase::Left);
        if is_start_queued {
            self.event_queue.schedule(self.now + RESTART[0], Event::Start(id));
        }
    }

    /// Lets a process read the servers and the jobs in its settings.
    pub(super) fn declare_services(&mut self, id: HostId) {
        let Some(host) = self.hosts.get(id.index()) else { return };
        let servers: Vec<_> = host.programs.iter().filter_map(Program::declared).collect();
        let jobs = host.jobs.clone();
        self.tell(id, Input::Declare { servers: &servers, jobs: &jobs, uid: USER });
    }

    /// Lets a process read its key directory. Like the real agent, it keeps its keys if the new
    /// ones are wrong.
    pub(super) fn read_keys(&mut self, id: HostId) {
        if let Some(ring) = self.hosts.get(id.index()).and_then(|host| ring(&host.keys)) {
            self.tell(id, Input::Node(proto::Input::Keys(&ring)));
        }
    }

    /// Adds or removes a key, and lets the process read the directory again. A host that is
    /// switched off misses the change.
    pub(super) fn change_key(&mut self, id: HostId, change: KeyChange) {
        let Some(host) = self.hosts.get_mut(id.index()).filter(|host| host.powered) else { return };
        match change {
            KeyChange::Add(key) => host.keys.insert(key),
            KeyChange::Remove(key) => host.keys.remove(&key),
        };
        self.read_keys(id);
    }

    /// Tells a process to leave. A paused process does it when it runs again.
    pub(super) fn leave(&mut self, id: HostId, back_within: Option<Duration>) {
        let Some(host) = self.hosts.get_mut(id.index()).filter(|host| host.process.is_some())
        else {
            return;
        };
        if self.truth.fact(id.index()).is_some_and(|fact| fact.phase == Phase::Leaving) {
            return; // only the first order counts
        }
        // `phi leave --back-within` is maintenance, and a stop by SIGTERM is not.
        let maintenance = back_within.filter(|_| !host.programs.is_empty() && self.rng.chance(0.5));
        host.maintenance = maintenance.map(|time| self.now + time);
        let plain = back_within.map_or(Leave::Permanent, Leave::Restart);
        self.stop_agent(id, Input::Leave(maintenance.map_or(plain, Leave::Maintenance)));
    }

    /// Gives a process this `order` to leave.
    pub(super) fn stop_agent(&mut self, id: HostId, order: Input<'static>) {
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        host.told_to_leave = Some(order);
        host.announced = host.programs.iter().map(|it| host.plan_of(it, self.now)).collect();
        self.truth.leaves(id.index());
        self.wake(id);
    }

    pub(super) fn crash(&mut self, id: HostId, phase: Phase, fault: usize) {
        let name = self.faults.get(fault).map_or("", |fault| fault.kind.name);
        self.kill(id, phase, name);
    }

    /// Ends a process without a graceful leave, because of the fault `name`.
    pub(super) fn kill(&mut self, id: HostId, phase: Phase, name: &'static str) {
        let index = id.index();
        let Some(host) = self.hosts.get_mut(index) else { return };
        let ran = host.process.is_some();
        host.end();
        // The crash of an agent does not switch a dead host on.
        host.powered &= phase != Phase::Dead;
        if !host.powered {
            host.boot_id.0 += 1;
            host.programs.iter_mut().for_each(|program| program.cut_off(self.now));
        }
        if ran {
            self.truth.ended(index, phase);
            let running = self.truth.facts().filter(|(_, fact)| fact.phase == Phase::Running);
            self.tally.died(index, name, self.now, running.count());
        } else if phase == Phase::Dead && self.truth.fact(index).is_some_and(|f| f.sessions > 0) {
            self.truth.ended(index, phase);
        }
    }

    pub(super) fn restart(&mut self, id: HostId) {
        let Some(host) = self.hosts.get_mut(id.index()).filter(|host| host.process.is_some())
        else {
            return;
        };
        host.end();
        self.truth.ended(id.index(), Phase::Crashed);
        let wait = self.rng.within(RESTART);
        self.event_queue.schedule(self.now + wait, Event::Start(id));
    }

    /// Lets the first member that can do so forget the member on `id`.
    pub(super) fn forget(&mut self, id: HostId) {
        let Some(subject) = self.hosts.get(id.index()).map(|host| host.id) else { return };
        let operator = self.hosts.iter().position(|host| {
            host.can_run()
                && host
                    .process
                    .as_ref()
                    .is_some_and(|it| it.node().may_forget(subject, false).is_ok())
        });
        if let Some(operator) = operator.map(HostId::new) {
            self.truth.turnover += 1;
            self.tell(
                operator,
                Input::Node(proto::Input::Internal(InternalInput::Forget(subject))),
            );
        }
    }

    /// Starts one more host with the identity of `id`.
    pub(super) fn copy(&mut self, id: HostId) {
        let Some((original, starts)) =
            self.hosts.get(id.index()).map(|host| (host.id, host.starts))
        else {
            return;
        };
        let nodes = self.scenario.nodes;
        let mut copies = self.hosts.iter_mut().skip(nodes);
        let copy = copies.find(|host| host.id == original && host.process.is_none());
        let Some(copy) = copy else { return };
        copy.starts = starts;
        let copy = copy.place.host;
        self.truth.unaccountable(id.index());
        self.truth.unaccountable(copy.index());
        self.start(copy);
    }
}
