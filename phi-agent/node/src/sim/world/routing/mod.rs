//! Routing: the list that clients route by must have exactly the servers that can serve.
//!
//! [`episodes`] draws what happens, and [`steps`] does it to the world. [`facts`] keeps the truth,
//! and [`checker`] compares each agent's list with it.

mod checker;
mod episodes;
mod facts;
mod layout;
mod steps;

use std::time::Duration;

use phi_core::Timestamp;

use super::World;
use super::script::{self, SECOND, Script};
use crate::engine::{Route, Target};
use crate::services::Query;
use crate::sim::history::{Moment, Violation};
use crate::sim::outcome::Outcome;
use crate::sim::place::HostId;
use crate::sim::rate_limit::RateLimit;
use crate::sim::rng::SimRng;
use crate::sim::scenario::{Prelude, Scenario};
use crate::sim::workload::{Monitoring, Program, Watch};
use checker::{Checker, List};
use facts::Facts;
use layout::{Layout, Slot};

const CHECKER: &str = "routing";
/// The time between two looks at all lists.
const LOOK: Duration = Duration::from_millis(100);

/// A world whose hosts run servers, and the clients that follow their list on each host.
#[derive(Debug)]
struct Site {
    world: World,
    facts: Facts,
    checker: Checker,
    /// The draws of the episodes. The world has its own.
    rng: SimRng,
    query: Query,
    /// The list that the clients on each host use. They keep it while their agent is stale.
    kept: Vec<List>,
    /// Only the first one counts, because a wrong list is wrong at many looks.
    violation: Option<Violation>,
    next_look: Timestamp,
    next_report: Timestamp,
}

/// Runs one site. The scenario gives the most hosts, and the time in which episodes begin.
pub(in crate::sim) fn run(
    scenario: &Scenario,
    seed: u64,
    with_story: bool,
) -> (Outcome, Vec<Moment>) {
    let layout = Layout::draw(scenario.nodes, &mut SimRng::new(seed, 6));
    let mut site = Site::new(scenario, layout, seed, with_story);
    let began = site.world.elapsed();
    for blackout in Prelude::draw(layout.hosts, seed).blackouts {
        site.blip(&[blackout.host], blackout.length);
    }
    let end = scenario.duration + site.world.elapsed().saturating_sub(began);
    while site.world.elapsed() < end && site.violation.is_none() {
        site.episode();
    }
    let (mut outcome, story) = site.world.finish_script(scenario, layout.hosts, site.violation);
    outcome.in_force_s.insert(CHECKER, site.checker.in_force().as_secs_f64());
    (outcome, story)
}

impl Site {
    /// Starts all hosts, and lets the cluster settle.
    fn new(scenario: &Scenario, layout: Layout, seed: u64, with_story: bool) -> Self {
        let mut sized = scenario.clone();
        sized.nodes = layout.hosts;
        sized.labels = layout.labels();
        sized.loss = sized.loss.max(layout.loss);
        let mut world = World::for_script(&sized, seed, with_story);
        world.note_fault(|| format!("{layout:?}"));
        let mut rng = SimRng::new(seed, 1);
        for host in &mut world.hosts {
            host.drops_icmp = layout.drops_icmp;
            host.rate_limit = layout.has_rate_limit.then(RateLimit::default);
        }
        let mut facts = Facts::new(layout, world.now);
        for server in &mut facts.all_servers {
            let Some(host) = world.hosts.get_mut(server.slot.host) else { continue };
            let number = u16::try_from(server.slot.program).unwrap_or(u16::MAX);
            let program = Program::server(number, layout.monitoring, &mut rng, world.now);
            let is_checked = |program: &Program| program.watch != Watch::Heartbeats;
            server.checks_own_port = layout.has_ports() && program.as_ref().is_some_and(is_checked);
            host.programs.extend(program);
        }
        let mut site = Self {
            query: layout.query(),
            facts,
            checker: Checker::default(),
            kept: vec![List::new(); layout.hosts],
            violation: None,
            next_look: world.now,
            next_report: world.now,
            world,
            rng,
        };
        site.repair();
        site
    }

    fn pass(&mut self, time: Duration) {
        script::pass(self, time);
    }

    fn pass_up_to(&mut self, most: Duration) {
        let time = self.rng.between(Duration::ZERO, most);
        self.pass(time);
    }

    /// Shows the checker the list of each agent that is not stale.
    fn look(&mut self) {
        self.facts.advance(self.world.now);
        for reader in 0..self.facts.layout.hosts {
            let Some(list) = self.list_of(reader) else { continue };
            if let Err(text) = self.checker.check(reader, &list, &self.facts) {
                let at = self.world.elapsed();
                self.violation.get_or_insert(Violation { at, checker: CHECKER, text });
            }
            if let Some(kept) = self.kept.get_mut(reader).filter(|kept| **kept != list) {
                self.world.note_fault(|| format!("n{reader} routes to {list:?}"));
                *kept = list;
            }
        }
    }

    fn list_of(&mut self, reader: usize) -> Option<List> {
        let route = self.route_of(reader)?;
        Some(route.targets.iter().filter_map(|target| self.number_of(target)).collect())
    }

    /// Returns the number of a listed server.
    fn number_of(&self, target: &Target) -> Option<usize> {
        let host = self.world.truth.home(target.id)?;
        let Some(service) = &target.service else { return Some(host) };
        let mut programs = self.world.hosts.get(host)?.programs.iter();
        let slot = Slot { host, program: programs.position(|program| program.name == *service)? };
        self.facts.all_servers.iter().position(|server| server.slot == slot)
    }

    /// Returns the answer of `/v1/available`, unless the agent is stale or does not run.
    fn route_of(&mut self, reader: usize) -> Option<Route> {
        let host = self.world.hosts.get_mut(reader).filter(|host| host.can_run())?;
        let engine = host.process.as_mut()?.engine_mut();
        let deadline = engine.deadline();
        let route = engine.route(&self.query, host.place.addr(), host.clock.shown(self.world.now));
        if engine.deadline() < deadline {
            self.world.wake(HostId::new(reader));
        }
        route.ok()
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
        if self.world.now >= self.next_report {
            self.next_report = self.world.now + SECOND;
            self.world.report_programs((0..self.facts.layout.servers).map(HostId::new));
        }
        self.look();
    }
}

#[cfg(test)]
mod tests;
