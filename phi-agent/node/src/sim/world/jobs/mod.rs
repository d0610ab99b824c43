//! Declared jobs: each alarm must come on time, whatever happens to the agent.
//!
//! One host runs the jobs, and this file draws what happens to its agent. [`cron`] draws the runs,
//! and [`ledger`] says what each member must report.

mod cron;
mod ledger;

use std::time::Duration;

use phi_core::Timestamp;

use super::World;
use super::script::{self, AWAY_ON_STOP, SECOND, Script};
use crate::engine::Input;
use crate::ident::Name;
use crate::proto::{Leave, Liveness};
use crate::services::{DeclaredJob, JOB_EVERY_MIN};
use crate::sim::facts::Phase;
use crate::sim::history::{Moment, Violation};
use crate::sim::outcome::Outcome;
use crate::sim::place::HostId;
use crate::sim::rng::SimRng;
use crate::sim::scenario::Scenario;
use crate::sim::workload::USER;
use cron::Cron;
use ledger::{Ledger, TURN, View};

const HOST: HostId = HostId(0);
const JOBS: usize = 4;
/// The time between two looks at the runs, and at all members.
const LOOK: Duration = Duration::from_millis(100);
/// The longest interval, grace period, maintenance, outage, and calm between two episodes.
const TIME_MAX: Duration = Duration::from_secs(40);
/// The shortest and the longest life of a process in a crash loop, and time between two.
const MOMENT: [Duration; 2] = [Duration::from_millis(50), Duration::from_secs(2)];
/// A crash loop can outlast any interval and grace period.
const CRASHES_MAX: usize = 50;

/// A world in which one host has jobs.
#[derive(Debug)]
struct Site {
    world: World,
    jobs: Vec<Job>,
    /// The draws of the episodes and the runs. The world has its own.
    rng: SimRng,
    /// When the agent of the jobs last started.
    started: Timestamp,
    next_look: Timestamp,
    /// Only the first one counts, because a wrong state is wrong at many looks.
    violation: Option<Violation>,
}

#[derive(Debug)]
struct Job {
    cron: Cron,
    ledger: Ledger,
}

/// Runs one site. The scenario gives the members, and the time in which episodes begin.
pub(in crate::sim) fn run(
    scenario: &Scenario,
    seed: u64,
    with_story: bool,
) -> (Outcome, Vec<Moment>) {
    let mut site = Site::new(scenario, seed, with_story);
    while site.world.elapsed() < scenario.duration && site.violation.is_none() {
        site.episode();
        site.pass_up_to(TIME_MAX);
    }
    site.world.finish_script(scenario, scenario.nodes, site.violation)
}

impl Site {
    fn new(scenario: &Scenario, seed: u64, with_story: bool) -> Self {
        let mut world = World::for_script(scenario, seed, with_story);
        for host in 0..scenario.nodes {
            world.start(HostId::new(host));
        }
        let now = world.now;
        let rng = SimRng::new(seed, 1);
        let mut site =
            Self { world, jobs: Vec::new(), rng, started: now, next_look: now, violation: None };
        site.pass(10 * SECOND);
        site
    }

    fn episode(&mut self) {
        match self.rng.below(9) {
            0 | 1 => self.reload(),
            2 => self.restart(),
            3 | 4 => self.crash_loop(),
            5 => self.cut_power(),
            6 => self.reboot(false),
            7 => self.reboot(true),
            _ => self.maintain(),
        }
    }

    fn reload(&mut self) {
        self.note("reload");
        let jobs = self.edit_settings();
        self.world.tell(HOST, Input::Declare { servers: &[], jobs: &jobs, uid: USER });
        self.pass(LOOK);
    }

    fn restart(&mut self) {
        self.note("restart");
        self.stop(Leave::Restart(AWAY_ON_STOP));
        self.pass_up_to(TIME_MAX / 4);
        self.start();
    }

    /// Shuts the host down, and starts it again. It may stay off for longer than it has said.
    fn reboot(&mut self, is_announced: bool) {
        self.note(if is_announced { "announced-reboot" } else { "reboot" });
        let back_within = self.rng.between(SECOND, 3 * TIME_MAX);
        if is_announced {
            let ends = self.world.now + back_within;
            for job in &mut self.jobs {
                job.ledger.on_announced_reboot(ends);
            }
            self.stop(Leave::Maintenance(back_within));
        } else {
            self.stop(Leave::Restart(back_within));
        }
        self.switch_off();
    }

    fn stop(&mut self, leave: Leave) {
        self.world.stop_agent(HOST, Input::Leave(leave));
        while self.world.process(HOST).is_some() {
            self.pass(LOOK);
        }
    }

    fn crash_loop(&mut self) {
        self.note("crash-loop");
        let [shortest, longest] = MOMENT;
        // In some loops, no process lives until its first look at the services.
        let longest_life = self.rng.between(shortest, longest);
        for _ in 0..=self.rng.below(CRASHES_MAX) {
            self.kill(Phase::Crashed, "crash");
            let pause = self.rng.between(shortest, longest);
            self.pass(pause);
            self.start();
            self.pass_up_to(longest_life);
        }
    }

    fn cut_power(&mut self) {
        self.note("power-cut");
        self.switch_off();
    }

    fn switch_off(&mut self) {
        self.kill(Phase::Dead, "host-death");
        for job in &mut self.jobs {
            job.cron.kill_runs();
        }
        self.pass_up_to(TIME_MAX);
        self.start();
    }

    fn maintain(&mut self) {
        let time = self.rng.between(SECOND, TIME_MAX);
        let place = self.rng.below(self.jobs.len());
        let Some(job) = self.jobs.get_mut(place) else { return };
        job.ledger.on_maintenance(self.world.now + time);
        self.world.tell(HOST, Input::Maintain { name: &job.ledger.job().name, uid: USER, time });
        self.note("maintenance");
        self.pass(LOOK);
    }

    /// Ends the agent, but not between a result and its write to the disk. That would lose it.
    fn kill(&mut self, phase: Phase, fault: &'static str) {
        let written_at = self.next_look - LOOK + TURN;
        self.pass(written_at - self.world.now);
        self.world.kill(HOST, phase, fault);
    }

    /// Starts the agent, and lets it live long enough for its first write to the disk.
    fn start(&mut self) {
        self.edit_settings();
        self.world.start(HOST);
        self.started = self.world.now;
        for job in &mut self.jobs {
            job.ledger.on_start(self.started);
        }
        self.pass(MOMENT[0]);
    }

    /// Sometimes declares another job, or changes the times of one. Returns all declarations, which
    /// the agent must read now.
    fn edit_settings(&mut self) -> Vec<DeclaredJob> {
        let now = self.world.now;
        let every = self.rng.between(JOB_EVERY_MIN, TIME_MAX);
        let grace = self.rng.between(Duration::ZERO, TIME_MAX);
        let place = self.rng.below(4 * JOBS);
        if self.jobs.len() < JOBS
            && self.rng.chance(0.5)
            && let Ok(name) = format!("job{}", self.jobs.len()).parse()
        {
            let job = DeclaredJob { name, uid: USER, every, grace };
            self.world.note_fault(|| format!("declare {job:.1?}"));
            let cron = Cron::draw(&job, &mut self.rng, now);
            self.jobs.push(Job { cron, ledger: Ledger::new(job, now) });
        } else if let Some(job) = self.jobs.get_mut(place).filter(|job| !job.ledger.is_close(now)) {
            job.ledger.on_new_times(every, grace, now);
            self.world.note_fault(|| format!("change {:.1?}", job.ledger.job()));
        }
        let all: Vec<_> = self.jobs.iter().map(|job| job.ledger.job().clone()).collect();
        if let Some(host) = self.world.hosts.get_mut(HOST.index()) {
            host.jobs.clone_from(&all);
        }
        all
    }

    /// Lets the runs go on, and hands their reports to the agent, if there is one.
    fn run_jobs(&mut self) {
        let now = self.world.now;
        let has_agent = self.world.process(HOST).is_some();
        for job in &mut self.jobs {
            let reports = job.cron.advance(job.ledger.job(), has_agent, &mut self.rng, now);
            for end in reports.iter().filter_map(|report| report.program_end) {
                job.ledger.on_result(end, now);
                self.world.note_fault(|| format!("{} ends with {end:?}", job.ledger.job().name));
            }
            for beat in &reports {
                self.world.tell(HOST, Input::Beat { beat, runs: |_| true });
            }
        }
    }

    /// Returns how long the agent of the jobs has run, unless it has ended or is leaving.
    fn agent_age(&self) -> Option<Duration> {
        let agent = self.world.process(HOST).filter(|agent| !agent.engine().is_leaving());
        agent.map(|_| self.world.now - self.started)
    }

    /// Returns what the agent of the jobs has decided about the job `name`.
    fn decision(&self, name: &Name) -> Option<View> {
        let agent_age = Some(self.agent_age()?);
        let services = &self.world.process(HOST)?.node().records().draft().services;
        let job = services.iter().find(|service| service.name == *name);
        Some(View {
            reason: job.map(|job| job.reason),
            is_failed: job.is_some_and(|job| job.failed == Some(true)),
            is_host_away: false,
            is_decision: true,
            agent_age,
        })
    }

    /// Returns what the agent on `member` lists, if it runs.
    fn listed(&self, name: &Name, member: HostId) -> Option<View> {
        let agent = self.world.process(member)?;
        let job = agent.engine().services().board.listing().named(name).next();
        let host = job.and_then(|job| agent.node().member(job.id));
        Some(View {
            reason: job.map(|job| job.reason),
            is_failed: job.is_some_and(|job| job.failed),
            is_host_away: host.is_some_and(|host| host.state.liveness == Liveness::Away),
            is_decision: false,
            agent_age: self.agent_age(),
        })
    }

    /// Returns the first thing that the agent of the jobs, or the list of any member, has wrong.
    fn wrong_view(&self) -> Option<String> {
        let now = self.world.now;
        self.jobs.iter().find_map(|Job { ledger, .. }| {
            let name = &ledger.job().name;
            let decided = self.decision(name).map(|view| (HOST.index(), view));
            let listed = (0..self.world.scenario.nodes)
                .filter_map(|member| Some((member, self.listed(name, HostId::new(member))?)));
            decided.into_iter().chain(listed).find_map(|(member, view)| {
                let truth = ledger.contradicts(view, now)?;
                Some(format!("n{member} has {view:?} of {name}, which {truth}"))
            })
        })
    }

    fn pass(&mut self, time: Duration) {
        script::pass(self, time);
    }

    fn pass_up_to(&mut self, most: Duration) {
        let time = self.rng.between(Duration::ZERO, most);
        self.pass(time);
    }

    /// Counts an episode, and adds it to the story.
    fn note(&mut self, kind: &'static str) {
        *self.world.tally.occurred.entry(kind).or_default() += 1;
        self.world.note_fault(|| format!("{kind} on n{}", HOST.index()));
    }
}

impl Script for Site {
    fn world(&mut self) -> &mut World {
        &mut self.world
    }

    fn due_at(&self) -> Timestamp {
        self.next_look
    }

    fn on_due(&mut self) {
        self.next_look = self.world.now + LOOK;
        if self.world.hosts.get(HOST.index()).is_some_and(|host| host.powered) {
            self.run_jobs();
        }
        if let Some(age) = self.agent_age() {
            for job in &mut self.jobs {
                job.ledger.on_agent_running(age, self.world.now);
            }
        }
        if self.violation.is_none() {
            let at = self.world.elapsed();
            self.violation = self.wrong_view().map(|text| Violation { at, checker: "jobs", text });
        }
    }
}
