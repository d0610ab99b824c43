//! Remembers when this node got each recent proof that it reaches most members.
//!
//! `web1` lists `db1` as down, and a failover waits for `web1` to confirm that. `web1` may only be
//! cut off, so it first needs a new *proof*: answers from more than half of the members. But when a
//! partition heals, the proof comes at once, while the *witnesses*, which have tried in vain to
//! connect to the host of `db1`, withdraw their results only at their next check.
//!
//! So `web1` confirms the failure only if `db1` is still down some time after the proof has
//! arrived. The date of a proof says only when its questions were sent, so the arrival is recorded
//! here.

use std::collections::VecDeque;
use std::time::Duration;

use phi_core::Timestamp;

/// How long the time of an arrival is kept, which bounds the list. An older proof counts as if it
/// had always been there. The wait for the witnesses grows with the heartbeat interval of `db1`, so
/// this also caps that wait if the interval is very long.
const ARRIVAL_KEPT_FOR: Duration = Duration::from_mins(1);

/// Proofs that arrive closer together than this share an entry, which bounds the list. A node that
/// asks the members itself gets a new proof with each answer.
const ARRIVAL_RESOLUTION: Duration = Duration::from_millis(20);

#[derive(Debug, Default)]
pub(crate) struct Arrivals {
    /// The oldest first.
    recent: VecDeque<Arrival>,
}

#[derive(Clone, Copy, Debug)]
struct Arrival {
    at: Timestamp,
    /// The date of the proof.
    since: Timestamp,
}

impl Arrivals {
    /// Records that this node has a proof with the date `since`.
    pub(crate) fn record(&mut self, since: Timestamp, now: Timestamp) {
        if self.recent.back().is_some_and(|newest| newest.since >= since) {
            return;
        }
        // Dropping an entry is safe: its proof then seems to have arrived with the next one.
        if self.recent.iter().nth_back(1).is_some_and(|before| now < before.at + ARRIVAL_RESOLUTION)
        {
            self.recent.pop_back();
        }
        self.recent.push_back(Arrival { at: now, since });
        while self.recent.get(1).is_some_and(|second| second.at + ARRIVAL_KEPT_FOR < now) {
            self.recent.pop_front();
        }
        if let Some(oldest) =
            self.recent.front_mut().filter(|oldest| oldest.at + ARRIVAL_KEPT_FOR < now)
        {
            oldest.at = Timestamp::ORIGIN;
        }
    }

    /// Returns a time by which a proof had arrived that rests only on questions from `date` on.
    pub(crate) fn first_since(&self, date: Timestamp) -> Option<Timestamp> {
        let index = self.recent.partition_point(|arrival| arrival.since < date);
        self.recent.get(index).map(|arrival| arrival.at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Timestamp {
        Timestamp::from_nanos(millis * 1_000_000)
    }

    /// Method: a proof that is half a second old arrives each millisecond, for ten minutes.
    #[test]
    fn no_recent_proof_seems_to_have_arrived_early_and_few_are_kept() {
        let mut arrivals = Arrivals::default();
        (500..600_000).for_each(|now| arrivals.record(at(now - 500), at(now)));
        for date in [590_000, 599_001, 599_499] {
            let arrived = arrivals.first_since(at(date)).unwrap();
            assert!((at(date + 500)..=at(date + 520)).contains(&arrived), "{date}");
        }
        assert_eq!(arrivals.first_since(at(599_500)), None);
        assert_eq!(arrivals.first_since(at(500_000)), Some(Timestamp::ORIGIN));
        assert!(arrivals.recent.len() < 6_100);
    }
}
