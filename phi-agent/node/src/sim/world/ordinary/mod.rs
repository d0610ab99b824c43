//! Ordinary days: operators follow the guides, nothing fails, and no member may raise an alarm.
//!
//! [`work`] draws what the operators do, [`steps`] does it to the world, and [`alarms`] watches the
//! members. At the end, [`last_fault`] shows that all this work has not made them blind.

mod alarms;
mod fleet;
mod job;
mod last_fault;
mod steps;
mod work;

use std::time::Duration;

use phi_core::Timestamp;

use super::World;
use super::script::{self, SECOND, Script};
use crate::sim::history::Moment;
use crate::sim::outcome::Outcome;
use crate::sim::place::HostId;
use crate::sim::rng::SimRng;
use crate::sim::scenario::{Faults, Scenario};
use alarms::Alarms;
use fleet::{Fleet, MEMBERS_MIN};
use job::Job;

/// Half of the runs have at most so many members, because each one matters more there.
const SMALL: usize = 7;
/// The hosts that can join during a run, each with an address of its own.
const SPARE_HOSTS: usize = 32;
/// The shortest and the longest mean time between two pieces of work.
const PACE: [Duration; 2] = [Duration::from_secs(2), Duration::from_secs(20)];
/// Half of the work follows other work as quickly as the lines of a script.
const SCRIPT_PACE: Duration = Duration::from_millis(100);

/// A world, and the operators who work in it.
#[derive(Debug)]
struct Days {
    world: World,
    fleet: Fleet,
    /// The work in progress.
    jobs: Vec<Job>,
    alarms: Alarms,
    /// The draws of the operators. The world has its own.
    rng: SimRng,
    /// When the programs report next.
    next_second: Timestamp,
    /// From when no deadline from a bad disk or a wrong clock is left.
    settles_from: Timestamp,
}

/// Runs ordinary days. The scenario gives the most members, and the time in which work begins.
pub(in crate::sim) fn run(
    scenario: &Scenario,
    seed: u64,
    with_story: bool,
) -> (Outcome, Vec<Moment>) {
    let mut days = Days::new(scenario, seed, with_story);
    days.work_for(scenario.duration);
    days.settle();
    days.end_with_a_fault();
    days.world.finish_script(scenario, days.fleet.members.len(), days.alarms.into_violations())
}

impl Days {
    fn new(scenario: &Scenario, seed: u64, with_story: bool) -> Self {
        let mut rng = SimRng::new(seed, 1);
        let members_max = scenario.nodes.max(MEMBERS_MIN);
        let most = if rng.chance(0.5) { members_max.min(SMALL) } else { members_max };
        let members = MEMBERS_MIN + rng.below(most - MEMBERS_MIN + 1);
        let mut empty = scenario.clone();
        empty.nodes = members + SPARE_HOSTS;
        empty.faults = Faults::Planned(Vec::new());
        let mut world = World::for_script(&empty, seed, with_story);
        world.has_bad_boots = true;
        world.power_off_all();
        let mut days = Self {
            fleet: Fleet::draw(members, members_max, &mut rng),
            jobs: Vec::new(),
            alarms: Alarms::default(),
            next_second: world.now,
            settles_from: world.now,
            world,
            rng,
        };
        days.found_cluster();
        days
    }

    /// Begins work at random times for so long, and finishes all of it.
    fn work_for(&mut self, length: Duration) {
        let last_begin = self.world.now + length;
        let [fastest, slowest] = PACE;
        let pace = self.rng.between(fastest, slowest);
        while self.world.now < last_begin && self.alarms.is_quiet() {
            let mean = if self.rng.chance(0.5) { pace } else { SCRIPT_PACE };
            let pause = mean.mul_f64(self.rng.exponential());
            self.pass(pause);
            self.begin_work();
        }
        while !self.jobs.is_empty() && self.alarms.is_quiet() {
            self.pass(SECOND);
        }
    }

    /// Waits until each member sees all hosts and services as they are.
    fn settle(&mut self) {
        let from = self.world.now.max(self.settles_from);
        let deadline = from + self.world.scenario.bounds.agree_within;
        while self.alarms.is_quiet()
            && let Some(text) = self.fleet.wrong_view(&self.world)
        {
            if self.world.now >= deadline {
                self.alarms.raise("agreement", text, &self.world);
            }
            self.pass(SECOND);
        }
    }

    /// Lets time pass for the agents, the programs and the work in progress.
    fn pass(&mut self, time: Duration) {
        script::pass(self, time);
    }
}

impl Script for Days {
    fn world(&mut self) -> &mut World {
        &mut self.world
    }

    fn due_at(&self) -> Timestamp {
        self.jobs.iter().map(|job| job.due).fold(self.next_second, Timestamp::min)
    }

    fn on_due(&mut self) {
        if self.world.now >= self.next_second {
            self.next_second = self.world.now + SECOND;
            self.world.report_programs(self.fleet.hosts());
            self.wait_for_failed_hosts();
        }
        self.take_due_steps();
    }

    fn before_agents(&mut self, until: Timestamp) {
        if self.is_half_out() {
            self.alarms.excuse_majority(until);
        }
    }

    fn after_turn(&mut self, host: HostId) {
        self.alarms.look_at(host, &mut self.world);
    }
}
