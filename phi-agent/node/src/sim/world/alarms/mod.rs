//! An alarm ends only when its subject recovers, or when an operator acts.
//!
//! Each host has a server and a job. [`episodes`] draws what happens to them, from [`steps`] that
//! keep the [`ledger`] true. The [`checker`] compares what each agent says with that ledger.

mod checker;
mod episodes;
mod ledger;
mod steps;

use std::time::Duration;

use phi_core::Timestamp;

use super::World;
use super::script::{self, AWAY_ON_STOP, SECOND, Script};
use crate::sim::history::{Moment, Violation};
use crate::sim::outcome::Outcome;
use crate::sim::place::HostId;
use crate::sim::rng::SimRng;
use crate::sim::scenario::Scenario;
use checker::View;
use ledger::Ledger;

const CHECKER: &str = "alarms";
const HOSTS_MIN: usize = 3;
/// All agents must know of a change within this time.
const LAG: Duration = Duration::from_secs(15);
/// A new agent must have asked its neighbours, its disk and the witnesses within this time.
const START_LAG: Duration = Duration::from_secs(30);
/// After a power cut, no design can tell a dead host from one that is slow to boot. The members
/// raise an alarm for the host at once, and for its services after this time.
const SLOWEST_BOOT: Duration = Duration::from_mins(5);

#[derive(Debug)]
struct Site {
    world: World,
    ledger: Ledger,
    /// The draws of the episodes. The world has its own.
    rng: SimRng,
    next_look: Timestamp,
    /// For how long some agent had to show an alarm.
    in_force: Duration,
    /// Only the first one counts, because a wrong state is wrong at many looks.
    violation: Option<Violation>,
}

/// Runs one site. The scenario gives the most hosts, and the time in which episodes begin.
pub(in crate::sim) fn run(
    scenario: &Scenario,
    seed: u64,
    with_story: bool,
) -> (Outcome, Vec<Moment>) {
    let sizes = scenario.nodes.saturating_sub(HOSTS_MIN) + 1;
    let hosts = HOSTS_MIN + SimRng::new(seed, 6).below(sizes);
    let mut site = Site::new(scenario, hosts, seed, with_story);
    while site.world.elapsed() < scenario.duration && site.violation.is_none() {
        site.episode();
    }
    let (mut outcome, story) = site.world.finish_script(scenario, hosts, site.violation);
    outcome.in_force_s.insert(CHECKER, site.in_force.as_secs_f64());
    (outcome, story)
}

impl Site {
    /// Starts so many `hosts`, and lets the cluster settle. One more host stays off, as a spare.
    fn new(scenario: &Scenario, hosts: usize, seed: u64, with_story: bool) -> Self {
        let mut sized = scenario.clone();
        sized.nodes = hosts + 1;
        sized.safeguards = sized.safeguards.with_short_days();
        let mut world = World::for_script(&sized, seed, with_story);
        world.power_off_all();
        let mut site = Self {
            ledger: Ledger::new(world.ids(), world.now),
            rng: SimRng::new(seed, 1),
            next_look: world.now,
            in_force: Duration::ZERO,
            violation: None,
            world,
        };
        for host in 0..hosts {
            site.install(host);
            site.boot(host);
        }
        site.settle();
        site
    }

    fn pass(&mut self, time: Duration) {
        script::pass(self, time);
    }

    fn pass_up_to(&mut self, most: Duration) {
        let time = self.rng.between(Duration::ZERO, most);
        self.pass(time);
    }

    /// Lets enough time pass for the checker to look at all agents that run.
    fn settle(&mut self) {
        self.pass(START_LAG + 5 * SECOND);
    }

    /// Returns what the agent on `reader` says about `host`, if it runs.
    fn view_of(&self, reader: usize, host: usize) -> Option<View> {
        let engine = self.world.process(HostId::new(reader))?.engine();
        Some(View::of(self.ledger.hosts.get(host)?.id, engine))
    }

    /// Shows the checker what each agent says that is no longer new.
    fn look(&mut self) -> Result<(), String> {
        let now = self.world.now;
        let mut readers = self.ledger.running();
        let old = self.ledger.select(|host| now >= host.standing.at + START_LAG);
        readers.retain(|reader| old.contains(reader));
        let mut needs_alarm = false;
        for (number, host) in self.ledger.hosts.iter().enumerate() {
            let view_of = |reader: &usize| Some((*reader, self.view_of(*reader, number)?));
            for (reader, view) in readers.iter().filter_map(view_of) {
                checker::check(view, host, &self.ledger, now)
                    .map_err(|fault| format!("n{reader} {fault} of n{number}: {view:?}"))?;
                needs_alarm |= checker::needs_alarm(host, &self.ledger, now);
            }
        }
        if needs_alarm {
            self.in_force += SECOND;
        }
        Ok(())
    }

    fn report(&mut self, text: String) {
        let at = self.world.elapsed();
        self.violation.get_or_insert(Violation { at, checker: CHECKER, text });
    }

    /// Counts an event on `hosts`, and adds it to the story.
    fn note(&mut self, kind: &'static str, hosts: &[usize]) {
        *self.world.tally.occurred.entry(kind).or_default() += 1;
        self.world.note_fault(|| format!("{kind} on {hosts:?}"));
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
        self.next_look = self.world.now + SECOND;
        self.world.report_programs((0..self.world.hosts.len()).map(HostId::new));
        self.ledger.count_witnesses(self.world.now);
        if let Err(text) = self.look() {
            self.report(text);
        }
    }
}

#[cfg(test)]
mod tests;
