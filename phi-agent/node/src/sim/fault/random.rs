//! Targets and numbers of faults in random scenarios.

use std::time::Duration;

use crate::sim::network::rule::Ways;
use crate::sim::place::Hosts;
use crate::sim::rng::SimRng;

/// Draws the parts of one random fault.
///
/// The order of the draws is part of a seed's meaning: another order gives other runs.
#[derive(Debug)]
pub(in crate::sim) struct Random<'a> {
    rng: &'a mut SimRng,
    /// Members of the world.
    nodes: usize,
    /// The targets of the fault, if it is one of hosts.
    hosts: Hosts,
}

impl<'a> Random<'a> {
    /// Chooses up to a third of the members as possible targets.
    pub(in crate::sim) fn new(nodes: usize, rng: &'a mut SimRng) -> Self {
        let count = 1 + rng.below((nodes / 3).max(1));
        let hosts = Hosts::of(rng.choose(count, nodes));
        Self { rng, nodes, hosts }
    }

    pub(super) fn hosts(&self) -> Hosts {
        self.hosts.clone()
    }

    pub(super) fn all(&self) -> Hosts {
        Hosts::all(self.nodes)
    }

    /// Draws all ways, the ways to and from some members, or only the ways from them.
    pub(super) fn ways(&mut self) -> Ways {
        match self.rng.below(3) {
            0 => Ways::Both(self.all(), self.all()),
            1 => Ways::Both(self.hosts(), self.all()),
            _ => Ways::OneWay(self.hosts(), self.all()),
        }
    }

    /// Draws ways for a fault without a share. It draws a share all the same, so that recorded runs
    /// stay what they are.
    pub(super) fn ways_without_share(&mut self) -> Ways {
        let ways = self.ways();
        self.share();
        ways
    }

    /// Draws the way from one member to another.
    pub(super) fn single_way(&mut self) -> Ways {
        let pair = self.rng.choose(2, self.nodes);
        let mut ends = [pair.first(), pair.last()].map(|end| Hosts::of(end.copied()));
        if self.rng.chance(0.5) {
            ends.reverse();
        }
        let [from, to] = ends;
        Ways::OneWay(from, to)
    }

    /// Draws two or three groups of any size, and returns the ways between them.
    pub(super) fn groups(&mut self) -> Ways {
        let count = 2 + self.rng.below(2);
        let mut groups = vec![Hosts::default(); count];
        for node in 0..self.nodes {
            let place = self.rng.below(count);
            if let Some(group) = groups.get_mut(place) {
                group.insert(node);
            }
        }
        Ways::Between(groups)
    }

    /// Draws the share of datagrams that a fault concerns: 2 to 30 %.
    pub(super) fn share(&mut self) -> f64 {
        0.02 + 0.28 * self.rng.unit()
    }

    /// Draws a length of time between two numbers of milliseconds.
    pub(super) fn ms(&mut self, least: u64, most: u64) -> Duration {
        self.rng.between(Duration::from_millis(least), Duration::from_millis(most))
    }

    /// Draws a number from 0 to below 1.
    pub(super) fn unit(&mut self) -> f64 {
        self.rng.unit()
    }

    /// Draws a whole number from 0 to below `end`.
    pub(super) fn below(&mut self, end: u32) -> u32 {
        u32::try_from(self.rng.bits() % u64::from(end.max(1))).unwrap_or(0)
    }
}
