//! The way of one datagram through the faults of the network.

use std::time::Duration;

use phi_core::Timestamp;

use super::delay::Delay;
use super::effect::Effect;
use super::rule::Rule;
use super::{Counts, Damage, Delivery};
use crate::sim::place::HostId;
use crate::sim::rng::SimRng;

/// A datagram that enters the network.
#[derive(Clone, Copy, Debug)]
pub(super) struct Entering {
    pub(super) from: HostId,
    pub(super) to: HostId,
    pub(super) bytes: usize,
    pub(super) now: Timestamp,
}

/// What the faults have done to a datagram so far.
#[derive(Debug)]
pub(super) struct Passage {
    pub(super) delay: Delay,
    /// Time in queues and held back, on top of the delay.
    pub(super) extra: Duration,
    /// How much later a second copy is sent, if there is one.
    pub(super) copy: Option<Duration>,
    pub(super) damage: Damage,
}

impl Passage {
    pub(super) fn new(delay: Delay) -> Self {
        Self { delay, extra: Duration::ZERO, copy: None, damage: Damage::default() }
    }

    /// Applies one fault. Returns the fate of a datagram that gets no further.
    pub(super) fn apply(
        &mut self,
        rule: &mut Rule,
        datagram: Entering,
        rng: &mut SimRng,
        counts: &mut Counts,
    ) -> Option<Delivery> {
        let Rule { number, effect, bursts, queues, .. } = rule;
        let way = (datagram.from, datagram.to);
        let mut is_lost = false;
        match effect {
            Effect::Cut => {
                counts.cut += 1;
                return Some(Delivery::Lost);
            }
            Effect::Clog => {
                counts.held += 1;
                return Some(Delivery::Held(*number));
            }
            Effect::Loss { share } => is_lost = rng.chance(*share),
            Effect::Bursts(burst) => {
                is_lost = burst.is_bad(bursts.entry(way).or_default(), datagram.now, rng);
            }
            Effect::Bandwidth(link) => {
                let queue = queues.entry(way).or_default();
                let wait = link.wait(queue, datagram.bytes, datagram.now);
                self.extra += wait.unwrap_or_default();
                is_lost = wait.is_none();
            }
            Effect::Delay(delay) => self.delay = *delay,
            Effect::Duplicate { share } => {
                let twice = rng.chance(*share);
                counts.duplicated += u64::from(twice);
                self.copy = twice.then_some(Duration::ZERO).or(self.copy);
            }
            Effect::LateCopies { share, by } => {
                if rng.chance(*share) {
                    counts.duplicated += 1;
                    self.copy = Some(rng.between(Duration::ZERO, *by));
                }
            }
            Effect::Reorder { share, by } => {
                if rng.chance(*share) {
                    counts.reordered += 1;
                    self.extra += rng.between(Duration::ZERO, *by);
                }
            }
            Effect::Flip { share } => {
                self.damage.flip = rng.chance(*share).then(|| rng.bits()).or(self.damage.flip);
                counts.flipped += u64::from(self.damage.flip.is_some());
            }
            Effect::Truncate { share } => {
                let end = rng.chance(*share).then(|| rng.bits());
                self.damage.truncate = end.or(self.damage.truncate);
                counts.truncated += u64::from(self.damage.truncate.is_some());
            }
        }
        counts.lost += u64::from(is_lost);
        is_lost.then_some(Delivery::Lost)
    }
}
