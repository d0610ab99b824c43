//! Worlds that a script drives step by step, in place of a list of faults.
//!
//! [`ordinary`](super::ordinary), [`long_life`](super::long_life), [`routing`](super::routing),
//! [`jobs`](super::jobs) and [`alarms`](super::alarms) each draw their own history, and check their
//! own promise. They share this loop and these steps.

use std::time::Duration;

use phi_core::Timestamp;

use super::event_queue::{Event, EventQueue};
use super::{World, draw_id};
use crate::proto::Memory;
use crate::sim::history::{Moment, Violation};
use crate::sim::network::effect::Effect;
use crate::sim::network::rule::{Rule, Ways};
use crate::sim::outcome::Outcome;
use crate::sim::place::HostId;
use crate::sim::rng::SimRng;
use crate::sim::scenario::Scenario;

/// The default of `away-on-stop`.
pub(super) const AWAY_ON_STOP: Duration = Duration::from_mins(5);
pub(super) const SECOND: Duration = Duration::from_secs(1);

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

/// What a script does while time passes.
pub(super) trait Script {
    fn world(&mut self) -> &mut World;

    /// Returns when to call [`on_due`](Self::on_due) next.
    fn due_at(&self) -> Timestamp;

    fn on_due(&mut self);

    /// Prepares for a stretch of time in which only the agents act.
    fn before_agents(&mut self, _until: Timestamp) {}

    /// Looks at the agent on `host`, which has just had a turn.
    fn after_turn(&mut self, _host: HostId) {}
}

/// Lets time pass for the agents and the script.
pub(super) fn pass(script: &mut impl Script, time: Duration) {
    let end = script.world().now + time;
    while script.due_at() <= end {
        run_agents(script, script.due_at());
        script.on_due();
    }
    run_agents(script, end);
}

fn run_agents(script: &mut impl Script, until: Timestamp) {
    script.before_agents(until);
    while let Some((at, event)) = script.world().event_queue.next(until) {
        let host = if let Event::Run(host, _) = event { Some(host) } else { None };
        script.world().set_time(at);
        script.world().handle(event);
        if let Some(host) = host {
            script.after_turn(host);
        }
    }
    script.world().set_time(until);
}

impl World {
    /// Creates a world in which no agent runs until the script starts it.
    pub(super) fn for_script(scenario: &Scenario, seed: u64, with_story: bool) -> Self {
        let mut world = Self::new(scenario, seed, with_story);
        world.event_queue = EventQueue::default();
        world.event_queue.schedule(world.now, Event::Tick);
        world.checkers.retain(|name| GENERAL_CHECKERS.contains(&name));
        // A script may act at any moment, so there is no time "after the faults".
        world.truth.fault(true);
        world
    }

    /// Ends the run of `scenario`, whose cluster has so many `members` by now.
    pub(super) fn finish_script(
        mut self,
        scenario: &Scenario,
        members: usize,
        violations: impl IntoIterator<Item = Violation>,
    ) -> (Outcome, Vec<Moment>) {
        // The mean traffic is for the time and the members that ran, …
        self.scenario.duration = self.elapsed();
        self.scenario.nodes = members;
        let (mut outcome, story) = self.finish();
        // … but a replay needs the scenario's own number.
        outcome.nodes = scenario.nodes;
        outcome.findings.extend(violations);
        (outcome, story)
    }

    pub(super) fn power_off_all(&mut self) {
        for host in &mut self.hosts {
            host.powered = false;
        }
    }

    /// Gives a host a new identity and an empty disk.
    pub(super) fn install(&mut self, id: HostId, rng: &mut SimRng) {
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        let member = draw_id(rng);
        self.truth.replaced(id.index(), host.id, member);
        host.id = member;
        host.starts = 0;
        host.disk.memory = Memory::default();
        host.disk.setup = None;
        host.disk.services = Vec::new();
    }

    /// Lets each program on these hosts, or its reporter, send the report of this second.
    pub(super) fn report_programs(&mut self, hosts: impl IntoIterator<Item = HostId>) {
        for id in hosts {
            let Some(host) = self.hosts.get_mut(id.index()) else { continue };
            let is_running = host.powered && host.paused == 0;
            let has_agent = host.process.is_some();
            for program in host.programs.iter_mut().filter(|_| is_running) {
                program.report(has_agent, self.now);
            }
            self.wake(id);
        }
    }

    /// Begins or ends the cut with this `number`.
    pub(super) fn switch_cut(&mut self, number: usize, ways: &Ways, begins: bool) {
        self.note_fault(|| format!("{} {ways}", if begins { "cut" } else { "heal" }));
        self.switch_rule(number, Rule::new(number, ways.clone(), Effect::Cut), begins);
    }
}
