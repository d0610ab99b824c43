//! The sequences of steps that several scenarios use.

use std::time::Duration;

use super::ledger::Power;
use super::step::Snapshot;
use super::{LAG, MOMENT, SECOND, SIGTERM, START_LAG, Site, Step, Target};
use crate::services::{Beat, DeclaredJob, ProgramEnd, Reporter, ServiceReason, Source};
use crate::sim::place::Hosts;
use crate::sim::workload::{Monitoring, Program, USER};

/// A job with this interval is never overdue within a run, so only its results count.
const DAILY: Duration = Duration::from_hours(24);
/// How long a fault of the network may show in the lists after its end.
pub(super) const RECOVERY: Duration = Duration::from_secs(5);

impl Site {
    /// Takes `steps` in their order on each of `targets`, at random moments `within` this time.
    pub(super) fn take_all(
        &mut self,
        steps: &[Step],
        targets: &[impl Into<Target> + Copy],
        within: Duration,
    ) {
        for target in targets {
            let draw = |_| self.world.now + self.rng.between(Duration::ZERO, within);
            let mut times: Vec<_> = steps.iter().map(draw).collect();
            times.sort_unstable();
            for (at, step) in times.into_iter().zip(steps) {
                self.schedule(at, step.clone(), *target);
            }
        }
        self.finish_agenda();
    }

    /// The same for one step.
    pub(super) fn take_on(
        &mut self,
        step: Step,
        targets: &[impl Into<Target> + Copy],
        within: Duration,
    ) {
        self.take_all(&[step], targets, within);
    }

    /// Lets enough time pass for each checker to look at all agents that run.
    pub(super) fn settle(&mut self) {
        self.pass(START_LAG + 5 * SECOND);
    }

    /// Gives `host` the server with this `number`, with default settings.
    pub(super) fn add_server(&mut self, host: usize, number: u16, monitoring: Monitoring) {
        if let Some(program) = Program::server(number, monitoring, &mut self.rng, self.world.now) {
            self.take(Step::AddServer(Box::new(program)), host);
        }
    }

    /// Returns the servers that work, and whose agents run.
    pub(super) fn reported_servers(&self) -> Vec<Target> {
        self.ledger.targets(|server| server.host.runs() && server.own.works())
    }

    pub(super) fn add_daily_job(&mut self, host: usize) {
        if let Ok(name) = "backup".parse() {
            let job = DeclaredJob { name, uid: USER, every: DAILY, grace: SECOND };
            self.take(Step::DeclareJob(job), host);
        }
    }

    /// Reports a run of the first job of `host`, which ends with this exit `status`.
    pub(super) fn run_job(&mut self, host: usize, status: u8) {
        let Some(job) = self.ledger[host].jobs.first() else { return };
        let token = u32::try_from(self.rng.bits() >> 32).unwrap_or(0);
        let beat = report_of_run(&job.declared, token, Some(ProgramEnd::Status(status)));
        self.take(Step::ReportRun(Box::new(beat)), host);
    }

    /// Switches `host` on, and starts its agent. A server that was broken before stays so.
    pub(super) fn boot(&mut self, host: usize) {
        self.take(Step::PowerOn, host);
        let due = self.ledger.targets(|it| it.target.host == host && it.own.starts_at_boot);
        for server in due {
            self.take(Step::StartServer, server);
        }
        self.take(Step::StartAgent, host);
    }

    pub(super) fn boot_all(&mut self, hosts: &[usize]) {
        for host in hosts {
            self.boot(*host);
        }
    }

    /// Stops the units of `host`, then its agent, and switches it off.
    pub(super) fn shut_down(&mut self, host: usize) {
        let units =
            self.ledger.targets(|it| it.target.host == host && it.own.is_unit() && it.own.works());
        self.take_on(Step::StopInShutdown, &units, Duration::ZERO);
        self.pass(MOMENT);
        self.take(SIGTERM, host);
        self.take(Step::PowerOff, host);
    }

    /// Draws how an operator or a watchdog ends agents.
    pub(super) fn draw_end(&mut self) -> Step {
        if self.rng.chance(0.7) { SIGTERM } else { Step::KillAgent }
    }

    /// Restarts one agent after the other. Each then runs for a time within these `gaps`.
    pub(super) fn restart_in_turn(&mut self, hosts: &[usize], gaps: [Duration; 2]) {
        let end = self.draw_end();
        for host in hosts {
            self.take_all(&[end.clone(), Step::StartAgent], &[*host], 3 * SECOND);
            let gap = self.rng.within(gaps);
            self.pass(gap);
        }
    }

    /// Restarts all these agents within three seconds, but the `late` ones start 15 s later.
    pub(super) fn restart_all(&mut self, prompt: &[usize], late: &[usize]) {
        let end = self.draw_end();
        self.take_on(end.clone(), late, SECOND);
        self.take_all(&[end, Step::StartAgent], prompt, 3 * SECOND);
        if !late.is_empty() {
            self.pass(15 * SECOND);
            self.take_on(Step::StartAgent, late, 3 * SECOND);
        }
    }

    /// Ends all agents at the same moment, and waits until none runs.
    pub(super) fn end_all(&mut self, end: Step) {
        let running = self.ledger.running();
        self.take_on(end, &running, Duration::ZERO);
        self.expect_exit(&running);
    }

    pub(super) fn cut_power(&mut self) {
        let powered = self.ledger.select(|host| host.power.state != Power::Off);
        self.take_on(Step::PowerOff, &powered, Duration::ZERO);
    }

    /// Returns the step that cuts a host from all but these `peers`.
    pub(super) fn cut_off(&self, peers: &[usize]) -> Step {
        Step::Cut(Hosts::of((0..self.ledger.hosts.len()).filter(|host| !peers.contains(host))))
    }

    /// Takes the step `cut` on each of `hosts`, and heals them all when the script has gone on.
    pub(super) fn while_cut(
        &mut self,
        cut: Step,
        hosts: &[usize],
        meanwhile: impl FnOnce(&mut Self),
    ) {
        self.take_on(cut, hosts, Duration::ZERO);
        meanwhile(self);
        self.take_on(Step::Heal, hosts, Duration::ZERO);
        self.pass(RECOVERY);
    }

    /// Cuts each of `hosts` from all others for a moment.
    pub(super) fn blip(&mut self, hosts: &[usize], length: Duration) {
        self.while_cut(self.cut_off(&[]), hosts, |site| site.pass(length));
    }

    pub(super) fn snapshot(&self, host: usize) -> Option<Box<Snapshot>> {
        let host = self.world.hosts.get(host)?;
        Some(Box::new(Snapshot { disk: host.disk.clone(), starts: host.starts }))
    }

    /// Lets the job of `host` succeed, and then fail. Returns a snapshot from between the two.
    pub(super) fn fail_job(&mut self, host: usize) -> Option<Box<Snapshot>> {
        self.run_job(host, 0);
        self.pass(SECOND);
        let snapshot = self.snapshot(host);
        self.note("job-failure");
        self.run_job(host, 1);
        self.pass(LAG);
        snapshot
    }

    /// Boots `host` from a `snapshot`, after up to two more starts of its agent. The operator may
    /// first boot it without a network, and run its job with success.
    pub(super) fn roll_back(&mut self, host: usize, snapshot: Box<Snapshot>, runs_job: bool) {
        self.note("snapshot");
        let restarts = vec![host; self.rng.below(3)];
        self.restart_in_turn(&restarts, [Duration::ZERO, 5 * SECOND]);
        self.take(Step::PowerOff, host);
        self.take(Step::Restore(snapshot), host);
        self.pass_up_to(2 * LAG);
        if runs_job {
            self.while_cut(self.cut_off(&[]), &[host], |site| {
                site.boot(host);
                site.pass_up_to(LAG);
                site.run_job(host, 0);
                site.pass_up_to(LAG);
            });
        } else {
            self.boot(host);
        }
        self.settle();
    }

    /// Waits until all absent members must have expired.
    pub(super) fn wait_for_expiry(&mut self) {
        while !self.ledger.absent().is_empty() && self.ledger.has_majority() {
            self.pass(SECOND);
        }
    }
}

/// Returns what the `phi beat` with this `token` reports: a heartbeat, or the end of its run.
pub(super) fn report_of_run(job: &DeclaredJob, token: u32, end: Option<ProgramEnd>) -> Beat {
    let reason = match end {
        None => ServiceReason::Alive,
        Some(ProgramEnd::Status(0) | ProgramEnd::Signal(_)) => ServiceReason::Ended,
        Some(ProgramEnd::Status(_)) => ServiceReason::Exited,
    };
    Beat {
        source: Source::Reporter(Reporter { token, pid: Some(1) }),
        is_last: end.is_some(),
        program_end: end,
        ..Beat::own(job.name.clone(), job.uid, reason)
    }
}
