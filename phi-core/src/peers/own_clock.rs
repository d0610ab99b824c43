//! Tells whether a caller that never polls has a clock of its own, as a test or a replay does.
//!
//! It has one if most peers, and at least two, were last heard ahead of the real clock. Counting
//! them looks at every peer, so a count is kept until enough has changed to reverse its result.

use std::sync::{Mutex, PoisonError};

use super::timers::NEVER;
use crate::time::Timestamp;

#[derive(Debug, Default)]
pub(super) struct OwnClock {
    count: Mutex<Option<Count>>,
}

#[derive(Clone, Copy, Debug)]
struct Count {
    /// The peers that have a time, and those whose time is ahead.
    heard: usize,
    ahead: usize,
    /// The time that they are ahead of, and the earliest of their times.
    limit: Timestamp,
    earliest: Timestamp,
    /// How often a peer was changed, added or removed since.
    edits: usize,
}

impl OwnClock {
    /// Notes that one peer was changed, added or removed.
    #[inline]
    pub(super) fn on_edit(&mut self) {
        if let Some(count) = self.count.get_mut().unwrap_or_else(PoisonError::into_inner) {
            count.edits = count.edits.saturating_add(1);
        }
    }

    /// Returns whether most of the peers' `times`, and at least two, are after `limit`.
    pub(super) fn is_ahead_of(
        &self,
        limit: Timestamp,
        times: impl Iterator<Item = Timestamp>,
    ) -> bool {
        let mut kept = self.count.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(result) = kept.and_then(|count| count.result_at(limit)) {
            return result;
        }
        let count = kept.insert(Count::of(limit, times));
        is_most(count.ahead, count.heard)
    }
}

impl Count {
    fn of(limit: Timestamp, times: impl Iterator<Item = Timestamp>) -> Self {
        let mut count = Self { heard: 0, ahead: 0, limit, earliest: NEVER, edits: 0 };
        for time in times {
            count.heard += 1;
            if time > limit {
                count.ahead += 1;
                count.earliest = count.earliest.min(time);
            }
        }
        count
    }

    /// Returns the result of a new count for `limit`, if no edits can have changed it.
    fn result_at(&self, limit: Timestamp) -> Option<bool> {
        let Self { heard, ahead, edits, .. } = *self;
        let at_best = is_most(ahead.saturating_add(edits), heard.saturating_sub(edits));
        let at_worst = is_most(ahead.saturating_sub(edits), heard.saturating_add(edits));
        if !at_best && limit >= self.limit {
            return Some(false);
        }
        (at_worst && limit < self.earliest).then_some(true)
    }
}

const fn is_most(ahead: usize, heard: usize) -> bool {
    ahead >= 2 && ahead > heard / 2
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::draw::Draw;

    /// Goal: a kept count gives the result of a new one, and spares most of them.
    #[test]
    fn a_kept_count_agrees_with_a_new_one() {
        let (mut clock, mut times, mut draw) = (OwnClock::default(), [None; 60], Draw(1));
        let (mut visits, mut results) = (0, [0, 0]);
        for step in 0..20_000 {
            // The share of times that are ahead swings between few and most.
            let lead = if draw.unit() < [0.1, 0.9][step / 1_000 % 2] { 100_000 } else { 0 };
            let limit = Timestamp::from_nanos(step as u64);
            let time = Timestamp::from_nanos(step as u64 + draw.bits() % (lead + 1));
            let slot = usize::try_from(draw.bits() % 60).expect("small");
            times[slot] = (draw.unit() < 0.9).then_some(time);
            clock.on_edit();
            let all = || times.into_iter().flatten();
            let (ahead, heard) = (all().filter(|time| *time > limit).count(), all().count());
            let result = clock.is_ahead_of(limit, all().inspect(|_| visits += 1));
            assert_eq!(result, ahead >= 2 && 2 * ahead > heard, "step {step}");
            results[usize::from(result)] += 1;
        }
        assert!(results.iter().all(|count| *count > 5_000), "{results:?}");
        assert!(visits < 20_000 * 10, "{visits}");
    }
}
