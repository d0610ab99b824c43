//! `jobs`: one host runs declared jobs, while its agent reloads and crashes and the host reboots.

use std::time::Duration;

use phi_core::Timestamp;

use super::cron::Cron;
use crate::proto::Leave;
use crate::services::{DeclaredJob, JOB_EVERY_MIN};
use crate::sim::scenario::Scenario;
use crate::sim::workload::USER;
use crate::sim::world::script::checks::jobs::{DECISION_LAG, TURN};
use crate::sim::world::script::ledger::Power;
use crate::sim::world::script::{AWAY_ON_STOP, MOMENT, SECOND, START_LAG, Site, Step};

const HOST: usize = 0;
const JOBS: usize = 4;
/// The longest interval, grace period, maintenance, outage, and calm between two episodes.
const TIME_MAX: Duration = Duration::from_secs(40);
/// The shortest and the longest life of a process in a crash loop, and time between two.
const LIFE: [Duration; 2] = [Duration::from_millis(50), Duration::from_secs(2)];
/// A crash loop can outlast any interval and grace period.
const CRASHES_MAX: usize = 50;

#[derive(Debug)]
struct Jobs {
    site: Site,
    /// One for each job in the ledger.
    crons: Vec<Cron>,
    /// When the runs last went on.
    ran_at: Timestamp,
}

pub(super) fn run(scenario: &Scenario, seed: u64, with_story: bool) -> Site {
    let mut site = Site::new(scenario, scenario.nodes, seed, with_story);
    site.checks.look_every = MOMENT;
    (0..scenario.nodes).for_each(|host| site.boot(host));
    site.pass(START_LAG);
    let mut jobs = Jobs { crons: Vec::new(), ran_at: site.world.now, site };
    while jobs.site.goes_on(scenario.duration + START_LAG) {
        jobs.episode();
        jobs.pass_up_to(TIME_MAX);
    }
    jobs.site
}

impl Jobs {
    fn episode(&mut self) {
        let time = self.site.rng.between(SECOND, 3 * TIME_MAX);
        match self.site.rng.below(9) {
            0 | 1 => {
                self.edit_settings();
                self.site.take(Step::Reload, HOST);
                self.pass(MOMENT);
            }
            2 => {
                self.stop("restart", Leave::Restart(AWAY_ON_STOP));
                self.pass_up_to(TIME_MAX / 4);
                self.start();
            }
            3 | 4 => self.crash_loop(),
            5 => {
                self.site.note("power-cut");
                self.switch_off();
            }
            // The host may stay off for longer than it has said.
            6 => {
                self.stop("reboot", Leave::Restart(time));
                self.switch_off();
            }
            7 => {
                self.stop("announced-reboot", Leave::Maintenance(time));
                self.switch_off();
            }
            _ => {
                let Some(job) = self.site.pick(&self.site.ledger[HOST].jobs.clone()) else {
                    return;
                };
                let time = self.site.rng.between(SECOND, TIME_MAX);
                self.site.take(Step::MaintainJob(job.declared.name, time), HOST);
                self.pass(MOMENT);
            }
        }
    }

    fn stop(&mut self, episode: &'static str, leave: Leave) {
        self.site.note(episode);
        self.site.take(Step::StopAgent(leave), HOST);
        while self.site.has_process(HOST) {
            self.pass(MOMENT);
        }
    }

    fn crash_loop(&mut self) {
        self.site.note("crash-loop");
        // In some loops, no process lives until its first look at the services.
        let longest_life = self.site.rng.within(LIFE);
        for _ in 0..=self.site.rng.below(CRASHES_MAX) {
            self.kill(Step::KillAgent);
            let pause = self.site.rng.within(LIFE);
            self.pass(pause);
            self.start();
            self.pass_up_to(longest_life);
        }
    }

    fn switch_off(&mut self) {
        self.kill(Step::PowerOff);
        self.crons.iter_mut().for_each(Cron::kill_runs);
        self.pass_up_to(TIME_MAX);
        self.site.take(Step::PowerOn, HOST);
        self.start();
    }

    /// Ends the agent, but not between a result and its write to the disk. That would lose it.
    fn kill(&mut self, step: Step) {
        self.site.pass_until(self.ran_at + TURN);
        self.site.take(step, HOST);
    }

    /// Starts the agent, and lets it live long enough for its first write to the disk.
    fn start(&mut self) {
        self.edit_settings();
        self.site.take(Step::StartAgent, HOST);
        self.pass(LIFE[0]);
    }

    /// Sometimes declares another job, or changes the times of one. The agent must read that now.
    fn edit_settings(&mut self) {
        let (now, rng, jobs) =
            (self.site.world.now, &mut self.site.rng, &self.site.ledger[HOST].jobs);
        let every = rng.between(JOB_EVERY_MIN, TIME_MAX);
        let grace = rng.between(Duration::ZERO, TIME_MAX);
        let is_new = jobs.len() < JOBS && rng.chance(0.5);
        // Close to its deadline, the agent's clock may be on the other side of it.
        let close = now - DECISION_LAG..=now + DECISION_LAG;
        let name = match jobs.get(rng.below(4 * JOBS)) {
            _ if is_new => format!("job{}", jobs.len()).parse().ok(),
            Some(job) if !close.contains(&job.due_at()) => Some(job.declared.name.clone()),
            Some(_) | None => None,
        };
        let Some(job) = name.map(|name| DeclaredJob { name, uid: USER, every, grace }) else {
            return;
        };
        self.crons.extend(is_new.then(|| Cron::draw(&job, rng, now)));
        self.site.take(Step::DeclareJob(job), HOST);
    }

    /// Lets time pass. The runs go on, and report to the agent, if there is one.
    fn pass(&mut self, time: Duration) {
        let (end, site) = (self.site.world.now + time, &mut self.site);
        while self.ran_at + MOMENT <= end {
            self.ran_at = self.ran_at + MOMENT;
            site.pass_until(self.ran_at);
            let (host, has_agent) = (&site.ledger[HOST], site.has_process(HOST));
            let jobs =
                self.crons.iter_mut().zip(&host.jobs).filter(|_| host.power.state == Power::On);
            let reports = jobs.flat_map(|(cron, job)| {
                cron.advance(&job.declared, has_agent, &mut site.rng, self.ran_at)
            });
            for report in reports.collect::<Vec<_>>() {
                site.take(Step::ReportRun(Box::new(report)), HOST);
            }
        }
        site.pass_until(end);
    }

    fn pass_up_to(&mut self, most: Duration) {
        let time = self.site.rng.between(Duration::ZERO, most);
        self.pass(time);
    }
}
