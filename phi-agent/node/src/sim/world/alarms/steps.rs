//! What an episode can do to a site. Each step keeps the ledger up to date.

use std::time::Duration;

use super::ledger::{Dated, HostTruth, Job, Server, Standing};
use super::{AWAY_ON_STOP, SECOND, Site};
use crate::engine::Input;
use crate::proto::Leave;
use crate::services::{Beat, DeclaredJob, ProgramEnd, Reporter, ServiceReason, Source};
use crate::sim::facts::Phase;
use crate::sim::host::Host;
use crate::sim::place::HostId;
use crate::sim::workload::{Monitoring, Program, USER, Watch};

/// No job becomes overdue within a run, so only its results count.
const JOB_EVERY: Duration = Duration::from_hours(24);
/// The time in which an agent reads a report, and writes it to its disk.
const MOMENT: Duration = Duration::from_millis(100);

impl Site {
    /// Returns the simulated `host`, and what is true of it.
    fn host_mut(&mut self, host: usize) -> Option<(&mut Host, &mut HostTruth)> {
        self.world.hosts.get_mut(host).zip(self.ledger.hosts.get_mut(host))
    }

    fn set_standing(&mut self, host: usize, standing: Standing) {
        if let Some(truth) = self.ledger.hosts.get_mut(host) {
            truth.set_standing(standing, self.world.now);
        }
        self.ledger.on_witness_change(self.world.now);
    }

    pub(super) fn server_of(&self, host: usize) -> Option<Server> {
        self.ledger.hosts.get(host).map(|truth| truth.server.state)
    }

    /// Returns whether the server of `host` is a unit under `phi beat`.
    pub(super) fn has_unit(&self, host: usize) -> bool {
        let program = self.world.hosts.get(host).and_then(|machine| machine.programs.first());
        program.is_some_and(|program| matches!(program.watch, Watch::Parent | Watch::Check))
    }

    /// Gives `host` a server and a job, as far as it has none.
    pub(super) fn install(&mut self, host: usize) {
        let now = self.world.now;
        let server = Program::server(0, Monitoring::Port, &mut self.rng, now);
        let Some((machine, truth)) = self.host_mut(host) else { return };
        if machine.programs.is_empty() {
            machine.programs.extend(server);
            truth.set_server(Server::Works, now);
            truth.starts_server = true;
        }
        if let Some(name) = "backup".parse().ok().filter(|_| machine.jobs.is_empty()) {
            machine.jobs.push(DeclaredJob { name, uid: USER, every: JOB_EVERY, grace: SECOND });
            truth.job = Dated { state: Job::OnTime, at: now };
        }
        self.reload(host);
    }

    /// Removes the server of `host` as an operator does, and perhaps its job.
    pub(super) fn uninstall(&mut self, host: usize, with_job: bool) {
        let now = self.world.now;
        let Some((machine, truth)) = self.host_mut(host) else { return };
        let server = machine.programs.pop();
        truth.set_server(Server::Removed, now);
        truth.starts_server = false;
        if with_job {
            machine.jobs.clear();
            truth.job = Dated { state: Job::Removed, at: now };
        }
        self.reload(host);
        if let Some(server) = server.filter(|server| server.watch != Watch::Settings) {
            self.world.tell(HostId::new(host), Input::Remove { name: &server.name, uid: USER });
        }
    }

    fn reload(&mut self, host: usize) {
        let Some(machine) = self.world.hosts.get(host) else { return };
        let servers: Vec<_> = machine.programs.iter().filter_map(Program::declared).collect();
        let jobs = machine.jobs.clone();
        let declaration = Input::Declare { servers: &servers, jobs: &jobs, uid: USER };
        self.world.tell(HostId::new(host), declaration);
    }

    pub(super) fn start_server(&mut self, host: usize) {
        let now = self.world.now;
        let (machine, truth) = (self.world.hosts.get_mut(host), self.ledger.hosts.get_mut(host));
        let program = machine.and_then(|machine| machine.programs.first_mut());
        let Some((program, truth)) = program.zip(truth) else { return };
        program.start(&mut self.rng, now);
        truth.set_server(Server::Works, now);
        truth.starts_server = true;
    }

    /// Ends the server of `host`, which is then dead, disabled or shut down.
    pub(super) fn end_server(&mut self, host: usize, end: Server) {
        let now = self.world.now;
        let Some((machine, truth)) = self.host_mut(host) else { return };
        let has_agent = machine.process.is_some();
        let Some(program) = machine.programs.first_mut() else { return };
        if end == Server::ShutDown {
            program.stop_in_shutdown(has_agent, now);
        } else if end == Server::Disabled {
            program.stop(has_agent, now);
        } else {
            program.crash(now);
        }
        truth.set_server(end, now);
        truth.starts_server = end == Server::ShutDown;
        self.world.wake(HostId::new(host));
        self.pass(MOMENT);
    }

    /// Reports a run of the job of `host`, which leaves it in this `state`.
    pub(super) fn run_job(&mut self, host: usize, state: Job) {
        let now = self.world.now;
        let token = u32::try_from(self.rng.bits() >> 32).unwrap_or(0);
        let Some((machine, truth)) = self.host_mut(host) else { return };
        let Some(job) = machine.jobs.first() else { return };
        let (status, reason) = if state == Job::Failed {
            (1, ServiceReason::Exited)
        } else {
            (0, ServiceReason::Ended)
        };
        let beat = Beat {
            source: Source::Reporter(Reporter { token, pid: Some(1) }),
            is_last: true,
            program_end: Some(ProgramEnd::Status(status)),
            ..Beat::own(job.name.clone(), USER, reason)
        };
        truth.job = Dated { state, at: now };
        self.world.tell(HostId::new(host), Input::Beat { beat: &beat, runs: |_| true });
    }

    pub(super) fn start_agent(&mut self, host: usize) {
        self.set_standing(host, Standing::Runs);
        self.world.start(HostId::new(host));
    }

    /// Stops these agents together, and waits for their end.
    pub(super) fn stop_agents(&mut self, hosts: &[usize]) {
        for host in hosts {
            self.set_standing(*host, Standing::Stopped);
            self.world.stop_agent(HostId::new(*host), Input::Leave(Leave::Restart(AWAY_ON_STOP)));
        }
        while hosts.iter().any(|host| self.world.process(HostId::new(*host)).is_some()) {
            self.pass(MOMENT);
        }
    }

    pub(super) fn kill_agent(&mut self, host: usize) {
        self.set_standing(host, Standing::Lost);
        self.world.kill(HostId::new(host), Phase::Crashed, "crash");
    }

    pub(super) fn on_all_ended(&mut self, last: &[usize]) {
        self.ledger.on_all_ended(last, self.world.now);
    }

    pub(super) fn shut_down(&mut self, host: usize) {
        if self.has_unit(host) && self.server_of(host) == Some(Server::Works) {
            self.end_server(host, Server::ShutDown);
        }
        self.stop_agents(&[host]);
        self.power_off(host);
    }

    pub(super) fn power_off(&mut self, host: usize) {
        let now = self.world.now;
        let Some(truth) = self.ledger.hosts.get_mut(host) else { return };
        truth.is_powered = false;
        if truth.standing.state == Standing::Runs {
            truth.set_standing(Standing::Lost, now);
        }
        if truth.server.state == Server::Works {
            truth.set_server(Server::Dead, now);
        }
        self.world.kill(HostId::new(host), Phase::Dead, "host-death");
    }

    /// Switches `host` on. A server that was broken before stays so.
    pub(super) fn boot(&mut self, host: usize) {
        let Some((machine, truth)) = self.host_mut(host) else { return };
        machine.powered = true;
        truth.is_powered = true;
        if truth.starts_server {
            self.start_server(host);
        }
        self.start_agent(host);
    }

    pub(super) fn boot_without_server(&mut self, host: usize) {
        let now = self.world.now;
        let Some(truth) = self.ledger.hosts.get_mut(host) else { return };
        truth.starts_server = false;
        if truth.server.state == Server::ShutDown {
            truth.set_server(Server::NotStarted, now);
            truth.unit_due = now + AWAY_ON_STOP;
        }
        self.boot(host);
    }

    /// Lets the operator forget `host`, which is off, as soon as the others have noticed that.
    pub(super) fn retire(&mut self, host: usize) {
        self.note("retirement", &[host]);
        self.settle();
        self.set_standing(host, Standing::Retired);
        self.world.forget(HostId::new(host));
        self.settle();
    }
}
