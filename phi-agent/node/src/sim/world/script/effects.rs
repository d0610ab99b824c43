//! What each step does to the world.

use phi_core::Timestamp;

use super::{Setting, Site, Step, Target};
use crate::engine::{Disk, Input};
use crate::ident::Name;
use crate::sim::facts::Phase;
use crate::sim::network::effect::Effect;
use crate::sim::network::rule::Ways;
use crate::sim::place::{HostId, Hosts};
use crate::sim::process::Process;
use crate::sim::rate_limit::RateLimit;
use crate::sim::rng::SimRng;
use crate::sim::workload::{Life, Program, USER, Watch};
use crate::sim::world::{World, draw_id};

/// The cut of each host has the rule with the number of that host.
const LOSS_RULE: usize = usize::MAX;

impl Site {
    /// Takes a step. This is the only place in which a script changes the world or the ledger.
    pub(super) fn apply(&mut self, step: &Step, target: Target) {
        if let Some(text) = step.describe() {
            self.world.tally.count(step.name());
            self.world.note_fault(|| format!("  {target:?}: {text}"));
        }
        let id = HostId::new(target.host);
        self.change_machine(step, id);
        self.change_agent(step, id);
        self.change_network(step, id);
        for name in self.ledger.names_of(target) {
            self.change_server(step, id, &name);
        }
        self.change_jobs(step, id);
        self.ledger.record(step, target);
        // The world draws the identity of a host, and the troubles of a process.
        if let Some(host) = self.world.hosts.get(target.host) {
            let has_trouble = host.process.as_ref().is_some_and(Process::has_trouble);
            self.ledger.record_draws(step, target.host, host.id, has_trouble);
        }
    }

    fn change_machine(&mut self, step: &Step, id: HostId) {
        let world = &mut self.world;
        let Some(host) = world.hosts.get_mut(id.index()) else { return };
        match step {
            Step::Install => {
                let member = draw_id(&mut self.rng);
                world.truth.replaced(id.index(), host.id, member);
                (host.id, host.starts, host.disk) = (member, 0, Disk::default());
                (host.cluster, host.programs, host.jobs) = (None, Vec::new(), Vec::new());
            }
            Step::PowerOn => host.powered = true,
            Step::PowerOff => world.kill(id, Phase::Dead, "host-death"),
            Step::Hang => world.set_paused(id, true),
            Step::Resume => world.set_paused(id, false),
            Step::Restore(snapshot) => {
                if snapshot.starts < host.starts {
                    world.truth.forgot(id.index());
                }
                (host.disk, host.starts) = (snapshot.disk.clone(), snapshot.starts);
            }
            Step::AddServer(program) => host.programs.push(Program::clone(program)),
            Step::NewAddress => host.place.move_on(),
            Step::TakeAddress(other) => world.swap_addresses_of(*other, id),
            _ => {}
        }
    }

    fn change_agent(&mut self, step: &Step, id: HostId) {
        let world = &mut self.world;
        match step {
            Step::Set(setting) => world.set(setting, id),
            Step::Reload => world.reload(id),
            Step::StartAgent => world.start(id),
            Step::StopAgent(leave) => world.stop_agent(id, Input::Leave(*leave)),
            Step::KillAgent => world.kill(id, Phase::Crashed, "crash"),
            Step::Forget => world.forget(id),
            _ => {}
        }
    }

    fn change_network(&mut self, step: &Step, id: HostId) {
        let (world, number) = (&mut self.world, id.index());
        let between = |others: &Hosts| Ways::Both(Hosts::of([number]), others.clone());
        let all = Hosts::all(world.hosts.len());
        let Some(host) = world.hosts.get_mut(number) else { return };
        match step {
            Step::Cut(others) => world.switch_cut(number, &between(others), true),
            Step::Heal => world.switch_cut(number, &between(&self.ledger[number].cut.from), false),
            Step::BlockPort(other) => {
                world.blocked.extend([(id, HostId::new(*other)), (HostId::new(*other), id)]);
                world.close(&between(&Hosts::of([*other])), Effect::Cut, true);
            }
            Step::DropIcmp => host.drops_icmp = true,
            Step::LimitRate => host.rate_limit = Some(RateLimit::default()),
            &Step::Lose(share) => {
                let ways = Ways::OneWay(all.clone(), all);
                world.switch_rule(LOSS_RULE, &ways, Effect::Loss { share }, share > 0.0);
            }
            _ => {}
        }
    }

    fn change_server(&mut self, step: &Step, id: HostId, name: &Name) {
        let (now, world) = (self.world.now, &mut self.world);
        let Some(host) = world.hosts.get_mut(id.index()) else { return };
        let has_agent = host.process.is_some();
        let Some(program) = host.programs.iter_mut().find(|it| it.name == *name) else { return };
        match step {
            Step::RemoveServer => {
                let is_declared = program.watch == Watch::Settings;
                host.programs.retain(|program| program.name != *name);
                // The next reload removes a declared one.
                if !is_declared {
                    world.tell(id, Input::Remove { name, uid: USER });
                }
                return;
            }
            &Step::Maintain(time) => {
                return world.tell(id, Input::Maintain { name, uid: USER, time });
            }
            Step::StopServer => program.stop(has_agent, now),
            Step::StopInShutdown => program.stop_in_shutdown(has_agent, now),
            _ if !change_program(step, program, &mut self.rng, now) => return,
            // A check notices the change only at its next turn.
            _ if program.watch == Watch::Check => {}
            _ => program.report(has_agent, now),
        }
        world.wake(id);
    }

    fn change_jobs(&mut self, step: &Step, id: HostId) {
        let Some(host) = self.world.hosts.get_mut(id.index()) else { return };
        match step {
            Step::DeclareJob(job) => match host.jobs.iter_mut().find(|old| old.name == job.name) {
                Some(old) => old.clone_from(job),
                None => host.jobs.push(job.clone()),
            },
            Step::RemoveJobs => host.jobs.clear(),
            Step::MaintainJob(name, time) => {
                self.world.tell(id, Input::Maintain { name, uid: USER, time: *time });
            }
            Step::ReportRun(beat) => self.world.tell(id, Input::Beat { beat, runs: |_| true }),
            _ => {}
        }
    }
}

/// Starts or breaks a program. Returns whether the step does either.
fn change_program(step: &Step, program: &mut Program, rng: &mut SimRng, now: Timestamp) -> bool {
    match step {
        // A program that reports for itself does so only when it serves.
        Step::OpenLate if program.watch == Watch::Heartbeats => return false,
        // Without a grace period, only a check tells a program that loads from one that works.
        Step::Load if program.grace.is_none() && program.watch != Watch::Check => return false,
        Step::StartServer | Step::Load | Step::WarmUp | Step::OpenLate => {
            program.start(rng, now);
            program.life = if matches!(step, Step::Load) { Life::Loads } else { Life::Works };
            program.since = now;
            program.fails_check = matches!(step, Step::WarmUp);
            program.is_port_late = matches!(step, Step::OpenLate);
        }
        Step::CrashServer => program.crash(now),
        Step::KillServer => program.cut_off(now),
        Step::FailCheck => program.fails_check = true,
        Step::PassCheck => program.fails_check = false,
        _ => return false,
    }
    true
}

impl World {
    fn set(&mut self, setting: &Setting, id: HostId) {
        let addrs: Vec<_> = self.hosts.iter().map(|host| host.place.addr()).collect();
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        match setting {
            Setting::Name(name) => host.name = Some(name.clone()),
            Setting::Keys(keys) => host.keys.clone_from(keys),
            Setting::Cluster(cluster) => host.cluster.clone_from(cluster),
            Setting::Labels(labels) => {
                if let Some(own) = self.scenario.labels.get_mut(id.index()) {
                    own.clone_from(labels);
                }
            }
            Setting::Seeds(seeds) => {
                let addrs: Vec<_> =
                    seeds.iter().filter_map(|seed| addrs.get(*seed).copied()).collect();
                host.seeds = Some(addrs.clone());
                self.tell(id, Input::Seeds { addrs: &addrs, has_unresolved: false });
            }
        }
    }

    /// Does what SIGHUP does, if the agent runs.
    fn reload(&mut self, id: HostId) {
        let Some(host) = self.hosts.get(id.index()) else { return };
        let seeds = host.seeds.clone().unwrap_or_else(|| self.seeds());
        let labels = self.scenario.labels.get(id.index()).cloned().unwrap_or_default();
        self.read_keys(id);
        self.tell(id, Input::Labels(&labels));
        self.tell(id, Input::Seeds { addrs: &seeds, has_unresolved: false });
        self.declare_services(id);
    }

    /// Lets each program, or its reporter, send the report of this second.
    pub(in crate::sim::world) fn report_programs(&mut self) {
        for number in 0..self.hosts.len() {
            let host = self.hosts.get_mut(number).filter(|host| !host.programs.is_empty());
            let Some(host) = host.filter(|host| host.powered && host.paused == 0) else { continue };
            for program in &mut host.programs {
                program.report(host.process.is_some(), self.now);
            }
            self.wake(HostId::new(number));
        }
    }
}
