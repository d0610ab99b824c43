//! Repeated short blackouts of single hosts, before the other faults of a random scenario.
//!
//! Observers learn to wait longer for such a host. The other faults rarely teach that by chance, so
//! without a prelude the checkers would hardly ever meet a member that has learnt.

use std::time::Duration;

use crate::sim::fault::{Action, Fault, FaultKind};
use crate::sim::network::effect::Effect;
use crate::sim::network::rule::Ways;
use crate::sim::place::Hosts;
use crate::sim::rng::SimRng;

/// The chance that a run has a prelude.
const CHANCE: f64 = 0.5;
/// The most hosts that have blackouts.
const HOSTS_MAX: usize = 3;
/// The shortest and the longest blackout. Each makes a lapse with the default timing.
const LENGTH: [Duration; 2] = [Duration::from_millis(3_500), Duration::from_secs(7)];
/// The calm before each blackout, so that only one member is silent at a time.
const CALM: Duration = Duration::from_secs(6);
/// The members have met by then. Only faults of the start come earlier.
const BEGINS: Duration = Duration::from_secs(13);
/// The calm after the last blackout, so that the checkers are in force again.
const CALM_LAST: Duration = Duration::from_secs(13);

/// One host loses all its links for a while.
#[derive(Clone, Copy, Debug)]
pub(in crate::sim) struct Blackout {
    pub(in crate::sim) host: usize,
    pub(in crate::sim) length: Duration,
}

/// The blackouts of one run, in order. Most scenarios have none.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct Prelude {
    pub(in crate::sim) blackouts: Vec<Blackout>,
}

impl Prelude {
    /// Draws two blackouts for each of a few hosts. It has its own stream of random numbers, so a
    /// seed has the same other faults with and without it.
    pub(in crate::sim) fn draw(nodes: usize, seed: u64) -> Self {
        let mut rng = SimRng::new(seed, 9);
        if nodes < 2 || !rng.chance(CHANCE) {
            return Self::default();
        }
        let count = 1 + rng.below(HOSTS_MAX.min(nodes));
        let hosts = rng.choose(count, nodes);
        let blackout = |host: &usize| Blackout { host: *host, length: rng.within(LENGTH) };
        Self { blackouts: hosts.iter().chain(&hosts).map(blackout).collect() }
    }

    /// Returns how much longer the run takes.
    pub(super) fn length(&self) -> Duration {
        if self.blackouts.is_empty() {
            return Duration::ZERO;
        }
        self.blackouts.iter().map(|blackout| CALM + blackout.length).sum::<Duration>() + CALM_LAST
    }

    /// Puts the blackouts among `nodes` hosts before the other `faults`.
    pub(super) fn insert(&self, nodes: usize, faults: &mut Vec<Fault>) {
        for fault in faults.iter_mut().filter(|fault| fault.at >= BEGINS) {
            fault.at += self.length();
        }
        let Ok(kind) = FaultKind::named("partition") else { return };
        let mut at = BEGINS;
        for Blackout { host, length } in &self.blackouts {
            at += CALM;
            let others = Hosts::of((0..nodes).filter(|other| other != host));
            let ways = Ways::Between(vec![Hosts::of([*host]), others]);
            let action = Action::Network(ways, Effect::Cut);
            faults.push(Fault { kind, at, lasts: Some(*length), action });
            at += *length;
        }
    }
}
