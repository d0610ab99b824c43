//! A long life: a cluster with years of history must behave like a new one.
//!
//! [`episodes`] draws what happens, and [`hosts`] does it to the world. [`ledger`] keeps the truth
//! about who belongs to the cluster, and [`checks`] compares each member with it.

mod checks;
mod episodes;
mod hosts;
mod ledger;

use std::time::Duration;

use phi_core::Timestamp;

use super::World;
use super::script::{self, SECOND, Script};
use crate::sim::history::{Moment, Violation};
use crate::sim::outcome::Outcome;
use crate::sim::rng::SimRng;
use crate::sim::scenario::Scenario;
use crate::wire::Labels;
use ledger::{Ledger, MEMBERS_MIN};

/// The hosts for workers and for the dead. Each new member gets one with a new disk and address.
const SPARE_HOSTS: usize = 48;
/// Members go on reporting a light loss for so long after it, which is no idle traffic.
const LINK_REPORTS_END: Duration = Duration::from_mins(3);

/// A world, and its history so far.
#[derive(Debug)]
struct Life {
    world: World,
    ledger: Ledger,
    members_max: usize,
    is_lossy: bool,
    /// The draws of the history. The world has its own.
    rng: SimRng,
    next_look: Timestamp,
    /// The first one that a look has found while time passed.
    split_brain: Option<Violation>,
}

/// The first broken promise ends a history, because the ledger is of no use after it.
type Checked<T = ()> = Result<T, Violation>;

/// Runs one history. The scenario gives the most members, and the time in which episodes begin.
pub(in crate::sim) fn run(
    scenario: &Scenario,
    seed: u64,
    with_story: bool,
) -> (Outcome, Vec<Moment>) {
    let mut life = Life::new(scenario, seed, with_story);
    let violation = life.live(scenario.duration).err();
    life.world.finish_script(scenario, life.ledger.live.len(), violation)
}

impl Life {
    fn new(scenario: &Scenario, seed: u64, with_story: bool) -> Self {
        let rng = SimRng::new(seed, 1);
        let members_max = scenario.nodes.max(MEMBERS_MIN + 2);
        let mut empty = scenario.clone();
        empty.nodes = 2 * members_max + SPARE_HOSTS;
        empty.labels = vec![Labels::default(); empty.nodes];
        let mut world = World::for_script(&empty, seed, with_story);
        world.power_off_all();
        Self {
            next_look: world.now,
            split_brain: None,
            world,
            ledger: Ledger::default(),
            members_max,
            is_lossy: false,
            rng,
        }
    }

    fn live(&mut self, length: Duration) -> Checked {
        let members = MEMBERS_MIN + 1 + self.rng.below(self.members_max - MEMBERS_MIN);
        self.add_members(members)?;
        self.calm_period()?;
        let young = self.measure_vitals()?;
        let has_partitions = self.rng.chance(0.5);
        let is_lossy = self.rng.below(3) == 0;
        self.set_lossy(is_lossy);
        while self.world.elapsed() < length {
            self.calm_period()?;
            self.episode(has_partitions)?;
        }
        self.heal();
        self.calm_period()?;
        if is_lossy {
            self.set_lossy(false);
            self.pass(LINK_REPORTS_END)?;
        }
        self.check_old_age(young)
    }

    /// Lets time pass, and looks for a split brain in each second.
    fn pass(&mut self, time: Duration) -> Checked {
        script::pass(self, time);
        self.split_brain.take().map_or_else(|| self.check_minority(), Err)
    }

    fn pass_up_to(&mut self, most: Duration) -> Checked {
        let time = self.rng.between(Duration::ZERO, most);
        self.pass(time)
    }
}

impl Script for Life {
    fn world(&mut self) -> &mut World {
        &mut self.world
    }

    fn due_at(&self) -> Timestamp {
        self.next_look
    }

    fn on_due(&mut self) {
        self.next_look = self.world.now + SECOND;
        if let Err(violation) = self.check_minority() {
            self.split_brain.get_or_insert(violation);
        }
    }
}
