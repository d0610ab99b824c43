//! The world that a script drives step by step, in place of a list of faults.
//!
//! ```text
//! scenario ──chooses──▶ step ──changes──▶ world ──answers──▶ checkers
//!     ▲                  └────recorded in──▶ ledger ──truth──────▲
//!     └───────────────────────reads────────────┘
//! ```
//!
//! One of the [`scenarios`] chooses [steps](Step), often through the shared [`routines`]. The
//! [`Ledger`] derives the truth from those steps alone. The [`checks`] compare the agents' answers
//! with the ledger. They do not know the scenario, so each runs wherever its promise applies.
#![expect(clippy::wildcard_enum_match_arm, reason = "each part looks at a few kinds of steps")]

/// Declares an enum whose variants each have a name in the outcome of a run.
macro_rules! named {
    ($(#[$doc:meta])* enum $enum:ident {
        $($(#[$own_doc:meta])* $variant:ident $(($($field:ty),*))? = $name:literal,)*
    }) => {
        $(#[$doc])*
        #[derive(Clone, Debug)]
        pub(crate) enum $enum {
            $($(#[$own_doc])* $variant $(($($field),*))?,)*
        }

        impl $enum {
            pub(crate) const fn name(&self) -> &'static str {
                match self {
                    $(Self::$variant { .. } => $name,)*
                }
            }
        }
    };
}

mod checks;
mod effects;
mod ledger;
mod routines;
mod scenarios;
mod step;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::time::Duration;

use phi_core::Timestamp;

use super::World;
use super::event_queue::{Event, EventQueue};
use crate::sim::history::Moment;
use crate::sim::outcome::Outcome;
use crate::sim::place::HostId;
use crate::sim::rng::SimRng;
use crate::sim::scenario::Scenario;
pub(super) use checks::Agents;
use checks::Checks;
use ledger::{Agent, Ledger};
pub(in crate::sim) use scenarios::run;
pub(super) use step::{SIGTERM, Setting, Step, Target};

/// The default of `away-on-stop`.
pub(super) const AWAY_ON_STOP: Duration = Duration::from_mins(5);
pub(super) const SECOND: Duration = Duration::from_secs(1);
/// How soon a script looks again when it has to wait.
const MOMENT: Duration = Duration::from_millis(100);
/// All agents must know of a change within this time.
const LAG: Duration = Duration::from_secs(15);
/// A new agent must have asked its neighbours, its disk and the witnesses within this time.
const START_LAG: Duration = Duration::from_secs(30);
/// After a power cut, no design can tell a dead host from one that is slow to boot. The members
/// raise an alarm for the host at once, and for its services after this time.
const SLOWEST_BOOT: Duration = Duration::from_mins(5);

/// The general checkers that apply to a script. The others need a time without faults, or the facts
/// of programs and deploys that only their own scenarios have.
const GENERAL_CHECKERS: [&str; 11] = [
    "completeness",
    "accuracy",
    "resurrection",
    "agreement",
    "split-brain",
    "majority",
    "confirmation",
    "incarnations",
    "sizes",
    "traffic",
    "events",
];

/// A world, with the truth about it and the checkers that watch it.
#[derive(Debug)]
pub(super) struct Site {
    pub(super) world: World,
    ledger: Ledger,
    checks: Checks,
    /// The draws of the script. The world has its own.
    rng: SimRng,
    /// The steps to come, in order of time.
    agenda: VecDeque<(Timestamp, Step, Target)>,
    /// When the programs report next.
    next_report: Timestamp,
}

impl Site {
    /// Creates a site with so many `hosts`, all switched off.
    fn new(scenario: &Scenario, hosts: usize, seed: u64, with_story: bool) -> Self {
        let mut sized = scenario.clone();
        sized.nodes = hosts;
        sized.labels.resize_with(hosts, Default::default);
        let mut world = World::new(&sized, seed, with_story);
        world.event_queue = EventQueue::default();
        world.event_queue.schedule(world.now, Event::Tick);
        world.checkers.retain(|name| GENERAL_CHECKERS.contains(&name));
        // A script may act at any moment, so there is no time "after the faults".
        world.truth.fault(true);
        for host in &mut world.hosts {
            host.powered = false;
        }
        Self::around(world)
    }

    fn around(world: World) -> Self {
        Self {
            ledger: Ledger::new(&world.scenario, &world.ids(), world.now),
            checks: Checks::new(world.now),
            rng: SimRng::new(world.seed, 1),
            agenda: VecDeque::new(),
            next_report: world.now,
            world,
        }
    }

    /// Takes a step now, or as soon as the agent that is in its way has stopped.
    #[expect(clippy::needless_pass_by_value, reason = "a script builds each step in place")]
    pub(super) fn take(&mut self, step: Step, target: impl Into<Target>) {
        let target = target.into();
        while self.must_wait(&step, target) {
            self.pass(MOMENT);
        }
        self.apply(&step, target);
    }

    /// Takes a step `at` that time, while the script goes on.
    pub(super) fn schedule(&mut self, at: Timestamp, step: Step, target: impl Into<Target>) {
        let place = self.agenda.partition_point(|(other, ..)| *other <= at);
        self.agenda.insert(place, (at, step, target.into()));
    }

    /// Lets time pass until each scheduled step is taken.
    pub(super) fn finish_agenda(&mut self) {
        while let Some((at, ..)) = self.agenda.front() {
            self.pass_until(*at);
        }
    }

    /// A graceful leave takes a moment, and a service manager waits for it.
    fn must_wait(&self, step: &Step, target: Target) -> bool {
        matches!(step, Step::StartAgent | Step::PowerOff) && self.is_stopping(target.host)
    }

    fn is_stopping(&self, host: usize) -> bool {
        let is_told = matches!(self.ledger[host].agent.state, Agent::Stopped | Agent::Left);
        is_told && !self.ledger[host].is_elsewhere && self.has_process(host)
    }

    fn has_process(&self, host: usize) -> bool {
        self.world.process(HostId::new(host)).is_some()
    }

    pub(super) fn pass(&mut self, time: Duration) {
        self.pass_until(self.world.now + time);
    }

    fn pass_up_to(&mut self, most: Duration) {
        let time = self.rng.between(Duration::ZERO, most);
        self.pass(time);
    }

    fn pass_until(&mut self, end: Timestamp) {
        loop {
            let next_step = self.agenda.front().map_or(Timestamp::MAX, |(at, ..)| *at);
            let due = next_step.min(self.next_report).min(self.checks.next_look);
            self.run_agents(due.min(end));
            if due > end {
                return;
            }
            self.on_due();
        }
    }

    fn run_agents(&mut self, until: Timestamp) {
        let until = until.max(self.world.now);
        while let Some((at, event)) = self.world.event_queue.next(until) {
            let host = if let Event::Run(host, _) = event { Some(host.index()) } else { None };
            self.world.set_time(at);
            self.world.handle(event);
            if let Some(host) = host {
                self.checks.after_turn(host, &self.ledger, &mut Agents::of(&mut self.world));
            }
        }
        self.world.set_time(until);
        self.ledger.advance(until);
    }

    fn on_due(&mut self) {
        let now = self.world.now;
        if now >= self.next_report {
            self.next_report = now + SECOND;
            self.world.report_programs();
        }
        if now >= self.checks.next_look {
            self.checks.look(&self.ledger, &mut Agents::of(&mut self.world));
        }
        if let Some((_, step, target)) = self.agenda.pop_front_if(|(at, ..)| *at <= now) {
            if self.must_wait(&step, target) {
                self.agenda.push_front((now + MOMENT, step, target));
            } else {
                self.apply(&step, target);
            }
        }
    }

    /// Returns whether episodes may still begin. The first broken promise ends a run, because a
    /// wrong answer is wrong at many looks.
    fn goes_on(&self, duration: Duration) -> bool {
        self.world.elapsed() < duration && self.is_sound()
    }

    const fn is_sound(&self) -> bool {
        self.checks.report.violations.is_empty()
    }

    /// Counts an episode, and adds it to the story.
    fn note(&mut self, episode: &'static str) {
        self.world.tally.count(episode);
        self.world.note_fault(|| episode.to_owned());
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> Option<T> {
        choices.get(self.rng.below(choices.len())).cloned()
    }

    fn shuffled(&mut self, mut hosts: Vec<usize>) -> Vec<usize> {
        hosts.sort_by_cached_key(|_| self.rng.bits());
        hosts
    }

    /// Ends the run of `scenario`.
    fn finish(mut self, scenario: &Scenario) -> (Outcome, Vec<Moment>) {
        // The mean traffic is for the time and the members that ran, …
        self.world.scenario.duration = self.world.elapsed();
        self.world.scenario.nodes = self.ledger.running().len().max(1);
        let (mut outcome, story) = self.world.finish();
        // … but a replay needs the scenario's own number.
        outcome.nodes = scenario.nodes;
        self.checks.report.add_to(&mut outcome);
        (outcome, story)
    }
}
