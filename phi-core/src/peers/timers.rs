//! One timer for each slot. Postponing a timer is a single store, because each heartbeat does that.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::slots::push_tightly;
use crate::time::Timestamp;

/// The number of timers that share one entry of the queue.
const BLOCK: usize = 32;

/// The time of a timer that is not set.
pub(super) const NEVER: Timestamp = Timestamp::MAX;

/// Timers in blocks. The queue orders the blocks by a lower bound of their timers, which is only
/// corrected when it expires.
#[derive(Debug)]
pub(super) struct Timers {
    times: Vec<Timestamp>,
    /// For each block, a time before which none of its timers expires.
    bounds: Vec<Timestamp>,
    queue: BTreeSet<(Timestamp, usize)>,
    /// The first bound in the queue.
    earliest: Timestamp,
}

impl Timers {
    pub(super) const fn new() -> Self {
        Self { times: Vec::new(), bounds: Vec::new(), queue: BTreeSet::new(), earliest: NEVER }
    }

    /// Sets the timer of a slot. [`NEVER`] stops it.
    #[inline]
    pub(super) fn set(&mut self, slot: usize, at: Timestamp) {
        match self.times.get_mut(slot) {
            Some(time) if *time <= at => *time = at,
            _ => self.advance(slot, at),
        }
    }

    /// Sets a timer that is new, or expires earlier than before.
    fn advance(&mut self, slot: usize, at: Timestamp) {
        while self.times.len() <= slot {
            push_tightly(&mut self.times, NEVER);
        }
        self.bounds.resize(self.times.len().div_ceil(BLOCK), NEVER);
        if let Some(time) = self.times.get_mut(slot) {
            *time = at;
        }
        if self.bounds.get(slot / BLOCK).is_some_and(|bound| at < *bound) {
            self.set_bound(slot / BLOCK, at);
        }
    }

    /// Returns a time before which no timer expires.
    pub(super) const fn earliest(&self) -> Timestamp {
        self.earliest
    }

    /// Returns the slot with the earliest timer, if that has expired at `now`. The timer stays set.
    pub(super) fn expired(&mut self, now: Timestamp) -> Option<usize> {
        while self.earliest <= now {
            let (bound, block) = *self.queue.first()?;
            let times = self.times.chunks(BLOCK).nth(block)?;
            let first = times.iter().copied().min()?;
            if first == bound {
                return Some(block * BLOCK + times.iter().position(|time| *time == first)?);
            }
            self.set_bound(block, first);
        }
        None
    }

    /// Returns the slot with the earliest timer that is set.
    pub(super) fn first(&mut self) -> Option<usize> {
        self.expired(Timestamp::MAX)
    }

    fn set_bound(&mut self, block: usize, at: Timestamp) {
        let Some(bound) = self.bounds.get_mut(block) else { return };
        self.queue.remove(&(*bound, block));
        *bound = at;
        if at != NEVER {
            self.queue.insert((at, block));
        }
        self.earliest = self.queue.first().map_or(NEVER, |(bound, _)| *bound);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::draw::Draw;

    /// Goal: timers expire in the same order as in a plain list that is searched each time.
    #[test]
    fn timers_agree_with_a_list() {
        let (mut timers, mut list, mut draw) = (Timers::new(), [NEVER; 100], Draw(1));
        for _ in 0..20_000 {
            let slot = usize::try_from(draw.bits() % 100).expect("small");
            let [at, now] = [1_000, 50].map(|end| Timestamp::from_nanos(draw.bits() % end));
            list[slot] = if draw.unit() < 0.3 { NEVER } else { at };
            timers.set(slot, list[slot]);
            let (first, slot) = list.into_iter().zip(0..).min().expect("not empty");
            assert!(timers.earliest() <= first);
            assert_eq!(timers.expired(now), (first <= now).then_some(slot));
        }
    }
}
