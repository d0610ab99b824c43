//! The single steps of the operators' work, and what each one does to the world.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Days;
use super::alarms::has_joined;
use super::job::{Job, Step, Successor, Work};
use super::work::{MARGIN, START_MAX};
use crate::engine::Input;
use crate::ident::Name;
use crate::proto::{Leave, Liveness};
use crate::services::verdict::Who;
use crate::sim::facts::Phase;
use crate::sim::host::Host;
use crate::sim::place::HostId;
use crate::sim::process::Process;
use crate::sim::workload::{Life, Program, USER, Watch};
use crate::wire::Labels;

/// How soon an operator looks again when a step has to wait.
const RETRY: Duration = Duration::from_millis(100);
/// No step has a reason to wait longer than the longest absence of a host.
const WAIT_MAX: Duration = Duration::from_mins(10);
const PROGRAMS_MAX: usize = 3;

impl Days {
    pub(super) fn take_due_steps(&mut self) {
        let now = self.world.now;
        while let Some(place) = self.jobs.iter().position(|job| job.due <= now) {
            let mut job = self.jobs.remove(place);
            let Some(step) = job.steps.pop_front() else { continue };
            if self.is_ready(&step, job.host) {
                self.note_step(&step, &job);
                self.take(step, &mut job);
                job.progressed = job.due.max(now);
            } else {
                self.put_off(step, &mut job);
            }
            self.jobs.push(job);
        }
    }

    fn note_step(&mut self, step: &Step, job: &Job) {
        if !matches!(step, Step::Wait(_)) {
            let path = job.service.as_ref().map_or_default(|it| format!("/{it}"));
            self.world.note_fault(|| format!("  n{}{path}: {step:.1?}", job.host.index()));
        }
    }

    /// Tries a step again later, because its condition does not hold yet.
    fn put_off(&mut self, step: Step, job: &mut Job) {
        let now = self.world.now;
        if now > job.progressed + WAIT_MAX {
            let text = format!("the work on n{} is stuck at {step:?}", job.host.index());
            self.alarms.raise("progress", text, &self.world);
        }
        job.steps.push_front(step);
        job.due = now + RETRY;
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "most steps wait for nothing")]
    fn is_ready(&mut self, step: &Step, host: HostId) -> bool {
        let agent = self.world.process(host);
        match step {
            Step::AwaitExit => agent.is_none(),
            Step::AwaitAgent | Step::Maintain(_) => self.is_serving(host),
            Step::AwaitJoined => agent.map(Process::node).is_some_and(|node| {
                has_joined(node) && node.has_agreed() && node.not_met().next().is_none()
            }),
            Step::AwaitOldKeyUnused => self.is_old_key_unused(),
            _ => true,
        }
    }

    fn take(&mut self, step: Step, job: &mut Job) {
        let (id, now) = (job.host, self.world.now);
        match step {
            Step::Wait(time) => job.due = now + time,
            Step::AwaitExit | Step::AwaitAgent | Step::AwaitJoined | Step::AwaitOldKeyUnused => {}
            Step::StopAgent(leave) => {
                job.has_left = leave == Leave::Permanent;
                self.excuse_lost_deadlines(job);
                self.world.stop_agent(id, Input::Leave(leave));
            }
            Step::StartAgent => {
                self.alarms.on_start(id);
                self.world.start(id);
                self.excuse_lost_deadlines(job);
            }
            Step::Rename => self.give_name(id, None),
            Step::Relabel => self.give_labels(id),
            Step::Reload(host) => self.reload(host),
            Step::KillPrograms => self.kill_programs(id),
            Step::PowerOff => {
                self.kill_programs(id);
                self.world.crash(id, Phase::Dead, usize::MAX);
            }
            Step::PowerOn => self.power_on(id),
            Step::Install(name) => self.install(id, name),
            Step::RemoveDeclared => {
                self.edit(id, |host| host.programs.retain(|it| it.watch != Watch::Settings));
            }
            Step::EndReported => self.set_life(id, None, Life::Ended),
            Step::Discard => _ = self.fleet.members.remove(&id),
            Step::Succeed(successor) => self.succeed(job, successor),
            Step::CopySeeds(host) => self.copy_seeds(host),
            Step::CopyKey(host) => self.copy_keys(host),
            Step::GiveUpOldKey => {
                self.fleet.keys.pop_first();
                job.steps.extend(self.on_each_host(Step::DeleteOldKeys));
            }
            Step::DeleteOldKeys(host) => {
                let keys = self.fleet.keys.clone();
                self.edit(host, |host| host.keys.retain(|key| !host.powered || keys.contains(key)));
            }
            Step::Maintain(time) => {
                if let Some(name) = &job.service {
                    self.world.tell(id, Input::Maintain { name, uid: USER, time });
                }
            }
            Step::End => self.set_life(id, job.service.as_ref(), Life::Ended),
            Step::Kill => self.set_life(id, job.service.as_ref(), Life::Dead),
            Step::Launch => self.set_life(id, job.service.as_ref(), Life::Loads),
            Step::BecomeReady => self.set_life(id, job.service.as_ref(), Life::Works),
        }
    }

    /// Applies a limit that the manual names, when `restart` stops or starts an agent with a bad
    /// disk or a wrong clock. The neighbours remember a maintenance unless the member has left, but
    /// only the disk knows when a service is due back from a deploy.
    fn excuse_lost_deadlines(&mut self, restart: &mut Job) {
        let Some(process) = self.world.process(restart.host) else { return };
        restart.has_trouble |= process.has_trouble();
        if !restart.has_trouble {
            return;
        }
        let member = process.node().config().identity.id;
        let jobs = self.jobs.iter().filter(|job| job.host == restart.host);
        let lost = jobs.filter(|job| job.work == Work::Deploy || restart.has_left);
        let until = self.world.now + START_MAX + MARGIN;
        // A maintenance that is long over can also begin again, for its whole length.
        self.settles_from = until;
        for service in lost.filter_map(|job| job.service.clone()) {
            self.alarms.excused_services.insert((member, service), until);
        }
    }

    /// Lets some member ask `phi wait HOST failed` about each host that is absent. Witnesses check
    /// a host without services only then.
    pub(super) fn wait_for_failed_hosts(&mut self) {
        let absent = self.jobs.iter().filter(|job| job.work.takes_out());
        let names = absent.filter_map(|job| self.world.hosts.get(job.host.index())?.name.clone());
        for name in names.collect::<Vec<_>>() {
            let Some(asker) = self.pick(&self.fleet.hosts()) else { return };
            if self.ask(asker, &Who { host: Some(name.clone()), service: None }) {
                let text = format!("n{} says that the host {name} has failed", asker.index());
                self.alarms.raise("quiet", text, &self.world);
            }
        }
    }

    /// Returns the answer of `phi wait … failed` on `host`.
    pub(super) fn ask(&mut self, host: HostId, who: &Who) -> bool {
        let mut has_failed = false;
        self.world.with_process(host, |process, now, outputs| {
            has_failed = process.has_failed(who, now, outputs);
        });
        has_failed
    }

    /// Returns whether the agent of `id` runs, and has not been told to stop.
    fn is_serving(&self, id: HostId) -> bool {
        let is_told = self.world.hosts.get(id.index()).is_some_and(|it| it.told_to_leave.is_some());
        !is_told && self.world.process(id).is_some_and(|it| !it.engine().is_leaving())
    }

    fn edit(&mut self, id: HostId, change: impl FnOnce(&mut Host)) {
        if let Some(host) = self.world.hosts.get_mut(id.index()) {
            change(host);
        }
    }

    fn install(&mut self, id: HostId, name: Option<Name>) {
        self.world.install(id, &mut self.rng);
        let (count, now) = (self.rng.below(PROGRAMS_MAX + 1), self.world.now);
        let draw = |number| Program::draw(number, &mut self.rng, now);
        let mut programs: Vec<Program> = (0..).take(count).filter_map(draw).collect();
        for program in &mut programs {
            program.life = Life::Works; // a service is watched only once it has been set up
            program.report(false, now); // the agent reads this when it starts
        }
        let keys = self.fleet.keys.clone();
        self.edit(id, |host| {
            host.keys = keys;
            host.programs = programs;
            host.powered = true;
        });
        self.give_name(id, name);
        self.give_labels(id);
        self.copy_seeds(id);
    }

    fn succeed(&mut self, job: &mut Job, successor: Successor) {
        let Successor { keeps_name, keeps_address } = successor;
        let old = job.host;
        let name = self.world.hosts.get(old.index()).and_then(|host| host.name.clone());
        if !keeps_address && self.fleet.has_unused_host(&self.world) {
            job.host = self.fleet.unused_host();
        }
        if let Some(member) = self.fleet.members.remove(&old) {
            self.fleet.members.insert(job.host, member);
        }
        job.work = Work::Join;
        job.steps.extend(Self::join(name.filter(|_| keeps_name)));
    }

    /// Gives a host this name, or a new one that begins with its number.
    fn give_name(&mut self, id: HostId, name: Option<Name>) {
        let new = format!("n{}-{}", id.index(), self.world.elapsed().as_millis());
        self.edit(id, |host| host.name = name.or_else(|| new.parse().ok()));
    }

    fn give_labels(&mut self, id: HostId) {
        let Some(member) = self.fleet.members.get(&id) else { return };
        let all = [("zone", member.zone), ("release", self.rng.below(3))];
        let all =
            all.iter().filter_map(|(key, value)| Some((key.parse().ok()?, value.to_string())));
        let labels = Labels::new(all.collect::<BTreeMap<_, _>>());
        let labels = if member.is_ephemeral { labels.and_then(Labels::ephemeral) } else { labels };
        let of_hosts = &mut self.world.scenario.labels;
        of_hosts.resize(self.world.hosts.len(), Labels::default());
        if let Some(own) = of_hosts.get_mut(id.index()) {
            *own = labels.unwrap_or_default();
        }
    }

    fn copy_seeds(&mut self, id: HostId) {
        let seeds = self.fleet.seeds.iter().filter_map(|seed| self.world.hosts.get(seed.index()));
        let seeds = seeds.map(|seed| seed.place.addr()).collect();
        self.edit(id, |host| host.seeds = Some(seeds));
    }

    /// Copies the newest key to a host. One that is switched off misses that.
    fn copy_keys(&mut self, id: HostId) {
        let newest = self.fleet.keys.last().copied();
        self.edit(id, |host| host.keys.extend(newest.filter(|_| host.powered)));
    }

    /// Returns whether `phi key` shows on each host that no member uses the old key. A host
    /// that has returned without the new key gets it now.
    fn is_old_key_unused(&mut self) -> bool {
        let newest = self.fleet.keys.last().copied().unwrap_or_default();
        for id in self.fleet.hosts() {
            let host = self.world.hosts.get(id.index());
            if host.is_some_and(|host| host.powered && !host.keys.contains(&newest)) {
                self.copy_keys(id);
                self.reload(id);
            }
        }
        let agents = self.fleet.members.keys().filter_map(|host| self.world.process(*host));
        agents.map(Process::node).all(|node| {
            let mut members = node.members().filter(|it| it.state.liveness != Liveness::Left);
            members.all(|member| !member.seals.lacks(node.keys().sealing()))
        })
    }

    /// Does what SIGHUP does, if the agent runs.
    fn reload(&mut self, id: HostId) {
        let Some(host) = self.world.hosts.get(id.index()) else { return };
        let all: Vec<_> = host.programs.iter().filter_map(Program::declared).collect();
        let seeds = host.seeds.clone().unwrap_or_default();
        let labels = self.world.scenario.labels.get(id.index()).cloned().unwrap_or_default();
        self.world.read_keys(id);
        self.world.tell(id, Input::Labels(&labels));
        self.world.tell(id, Input::Seeds { addrs: &seeds, has_unresolved: false });
        self.world.tell(id, Input::Declare { servers: &all, jobs: &[], uid: USER });
    }

    fn kill_programs(&mut self, id: HostId) {
        let now = self.world.now;
        self.jobs.retain(|job| job.host != id || job.work != Work::SlowStart);
        self.edit(id, |host| {
            for program in &mut host.programs {
                program.cut_off(now);
            }
        });
    }

    fn power_on(&mut self, id: HostId) {
        let keys = self.fleet.keys.clone();
        self.edit(id, |host| {
            host.powered = true;
            // "After that, it needs the new file first."
            if host.keys.is_disjoint(&keys) {
                host.keys.extend(keys);
            }
        });
        self.start_services(id);
    }

    /// Changes the life of one program, or of all on the host. Its reporter says so at once.
    fn set_life(&mut self, id: HostId, service: Option<&Name>, life: Life) {
        let now = self.world.now;
        let Some(host) = self.world.hosts.get_mut(id.index()) else { return };
        let is_meant = |it: &&mut Program| service.is_none_or(|name| *name == it.name);
        for program in host.programs.iter_mut().filter(is_meant) {
            // Without a grace period, only a check tells a program that loads from one that works.
            let is_seen_loading = program.grace.is_some() || program.watch == Watch::Check;
            if life == Life::Loads && !is_seen_loading {
                continue;
            }
            if matches!(life, Life::Loads | Life::Works) {
                program.start(&mut self.rng, now);
            }
            program.life = life;
            program.since = now;
            // A check notices the change only at its next turn.
            if program.watch != Watch::Check || life == Life::Ended {
                program.report(host.process.is_some(), now);
            }
        }
        self.world.wake(id);
    }
}
