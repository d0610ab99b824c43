//! Learns which members keep falling silent for a few seconds, and come back.
//!
//! A *lapse* is a silence that is longer than the usual timeout, but not longer than a stall can
//! make it. The member's process has survived it, and no other member was silent meanwhile. One
//! lapse teaches nothing. After two within [`timing::LAPSE_MEMORY`], the longer one counts like a
//! stall.
//!
//! If another member is silent too, this may be a partition. A node then learns nothing, and does
//! not use what it has learnt. Otherwise a minority would keep its majority for longer, and take
//! the healthy hosts on the other side for dead.

use std::ops::Range;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::config::{Config, Safeguard};
use crate::proto::timing;
use crate::wire::Interval;

/// The time from one sign of life to the next.
pub(crate) type Silence = Range<Timestamp>;

/// When members were last silent, suspect or declared down.
///
/// A node lists itself here when it stalls or hears no member, because it cannot tell then who is
/// silent.
#[derive(Debug, Default)]
pub(crate) struct Silences {
    latest_member: Option<NodeId>,
    latest_at: Option<Timestamp>,
    /// The latest time for all members other than `latest_member`.
    others_at: Option<Timestamp>,
}

impl Silences {
    pub(crate) fn record(&mut self, id: NodeId, now: Timestamp) {
        debug_assert!(self.latest_at <= Some(now));
        if self.latest_member != Some(id) {
            self.others_at = self.latest_at;
        }
        self.latest_member = Some(id);
        self.latest_at = Some(now);
    }

    /// Returns whether no member other than `id` has been silent `since` then.
    pub(crate) fn is_only(&self, id: NodeId, since: Timestamp) -> bool {
        let others_at =
            if self.latest_member == Some(id) { self.others_at } else { self.latest_at };
        others_at < Some(since)
    }

    /// Returns whether this silence of one process of `id` is a lapse.
    pub(crate) fn is_lapse(
        &self,
        id: NodeId,
        interval: Interval,
        silence: &Silence,
        config: &Config,
    ) -> bool {
        let shortest = config.detection.patience(interval);
        let longest = config.detection.longest_patience(interval);
        config.safeguards.has(Safeguard::Lapses)
            && (shortest..=longest).contains(&length(silence))
            && self.is_only(id, silence.start)
    }
}

/// What an observer remembers about the silences of one process.
#[derive(Clone, Debug, Default)]
pub(crate) struct Lapses {
    /// The longest silence that has ended since the last call of `take_ended`.
    ended: Option<Silence>,
    /// The last lapse, and the one before it.
    newer: Option<Silence>,
    older: Option<Silence>,
}

impl Lapses {
    /// Records that a silence has ended. Most are only the time between two heartbeats.
    pub(super) fn on_end(&mut self, silence: Silence) {
        if self.ended.as_ref().is_none_or(|ended| length(ended) < length(&silence)) {
            self.ended = Some(silence);
        }
    }

    /// Returns a silence that may have been a lapse.
    pub(crate) const fn take_ended(&mut self) -> Option<Silence> {
        self.ended.take()
    }

    pub(crate) const fn record(&mut self, lapse: Silence) {
        self.older = self.newer.replace(lapse);
    }

    /// Returns the longer of the last two lapses, if both are recent.
    pub(crate) fn expected(&self, interval: Interval, now: Timestamp) -> Option<Duration> {
        let (older, newer) = (self.older.as_ref()?, self.newer.as_ref()?);
        let is_recent = now - older.end <= timing::LAPSE_MEMORY.of(interval.get());
        is_recent.then(|| length(older).max(length(newer)))
    }
}

fn length(silence: &Silence) -> Duration {
    silence.end - silence.start
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Timestamp {
        Timestamp::from_nanos(seconds * 1_000_000_000)
    }

    #[test]
    fn a_member_is_the_only_silent_one_until_any_other_is_recorded() {
        let mut rng = fastrand::Rng::with_seed(1);
        let (mut silences, mut all) = (Silences::default(), Vec::new());
        for second in 1..200 {
            let id = NodeId::from_bits(rng.u128(1..4));
            silences.record(id, at(second));
            all.push((id, second));
            let (asked, since) = (NodeId::from_bits(rng.u128(1..4)), second + 1 - rng.u64(..3));
            let expected = all.iter().all(|(id, second)| *id == asked || *second < since);
            assert_eq!(silences.is_only(asked, at(since)), expected);
        }
    }

    #[test]
    fn the_longer_of_two_lapses_counts_until_the_older_one_is_3600_intervals_old() {
        let interval = Interval::new(Duration::from_secs(3)).unwrap();
        let expected = |lapses: &Lapses, now| Some(lapses.expected(interval, at(now))?.as_secs());
        let mut lapses = Lapses::default();
        lapses.record(at(0)..at(20));
        assert_eq!(expected(&lapses, 20), None);
        lapses.record(at(100)..at(115));
        assert_eq!([10_820, 10_821].map(|now| expected(&lapses, now)), [Some(20), None]);
        lapses.record(at(200)..at(214));
        assert_eq!(expected(&lapses, 10_821), Some(15));
    }
}
