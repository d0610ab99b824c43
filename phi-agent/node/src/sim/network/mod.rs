//! The network decides which datagrams arrive, when, how often, and how damaged.
//!
//! It has a default delay and loss. Each network fault adds a [`Rule`] for the ways between some
//! hosts.

mod burst;
pub(super) mod delay;
pub(super) mod effect;
mod passage;
mod queue;
pub(super) mod recorded;
pub(super) mod rule;

use std::time::Duration;

use phi_core::Timestamp;

use super::place::HostId;
use super::rng::SimRng;
use delay::Delay;
use passage::{Entering, Passage};
use recorded::RecordedLink;
use rule::Rule;

/// All ways between hosts.
#[derive(Debug)]
pub(super) struct Network {
    delay: Delay,
    loss: f64,
    rng: SimRng,
    rules: Vec<Rule>,
    pub(super) recorded: RecordedLink,
    pub(super) counts: Counts,
}

/// What the network did to datagrams, and how often.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub struct Counts {
    /// Datagrams sent, without the copies that the network makes.
    pub sent: u64,
    /// Datagrams lost by chance, in a burst, or in a full queue.
    pub lost: u64,
    /// Datagrams sent into a way that is cut.
    pub cut: u64,
    /// Datagrams held by a clogged way.
    pub held: u64,
    /// Datagrams delivered twice.
    pub duplicated: u64,
    /// Datagrams held back so that later ones overtook them.
    pub reordered: u64,
    /// Datagrams delivered with a flipped bit.
    pub flipped: u64,
    /// Datagrams delivered without their end.
    pub truncated: u64,
}

/// What happens to one datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delivery {
    Lost,
    /// The rule with this number holds the datagram until the rule is removed.
    Held(usize),
    Arrives {
        after: Duration,
        again_after: Option<Duration>,
        damage: Damage,
    },
}

/// The damage to a datagram on its way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Damage {
    /// A random number that chooses the bit that flips.
    pub(super) flip: Option<u64>,
    /// A random number that chooses how much of the end is missing.
    pub(super) truncate: Option<u64>,
}

impl Network {
    pub(super) fn new(delay: Delay, loss: f64, rng: SimRng) -> Self {
        let recorded = RecordedLink::default();
        Self { delay, loss, rng, rules: Vec::new(), recorded, counts: Counts::default() }
    }

    pub(super) fn add(&mut self, rule: Rule) {
        self.rules.push(rule);
    }

    pub(super) fn remove(&mut self, number: usize) -> Option<Rule> {
        let place = self.rules.iter().position(|rule| rule.number == number)?;
        Some(self.rules.remove(place))
    }

    /// Decides what happens to a datagram of `bytes` bytes on the wire.
    pub(super) fn delivery(
        &mut self,
        from: HostId,
        to: HostId,
        bytes: usize,
        now: Timestamp,
    ) -> Delivery {
        self.counts.sent += 1;
        let mut passage = Passage::new(self.delay);
        let datagram = Entering { from, to, bytes, now };
        for rule in self.rules.iter_mut().filter(|rule| rule.ways.contain(from, to)) {
            let delivery = passage.apply(rule, datagram, &mut self.rng, &mut self.counts);
            if let Some(delivery) = delivery {
                return delivery;
            }
        }
        let sample = self.recorded.sample(from, to, now);
        passage.extra += sample.map_or(Duration::ZERO, |sample| sample.delay_from(from));
        if self.rng.chance(sample.map_or(self.loss, |sample| sample.loss)) {
            self.counts.lost += 1;
            return Delivery::Lost;
        }
        let after = passage.extra + passage.delay.sample(&mut self.rng);
        let again = passage.copy.map(|later| later + passage.delay.sample(&mut self.rng));
        let again_after = again.map(|delay| passage.extra + delay);
        Delivery::Arrives { after, again_after, damage: passage.damage }
    }
}
