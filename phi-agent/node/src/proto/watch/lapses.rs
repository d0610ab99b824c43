//! Learns which members keep falling silent for a few seconds, and come back.
//!
//! Suppose that the link of `db3` fails for five seconds every few minutes. With a fixed timeout,
//! `db3` would be declared down each time. A longer timeout for all members would delay the report
//! of every real death. So only `db3` gets more time.
//!
//! A *lapse* is a silence that is longer than the usual timeout, but not longer than the longest
//! one, which a member gets after its process has run late. The member's process has survived it,
//! and only [a few](super::silences) members were silent meanwhile. One lapse teaches nothing.
//! After two within an hour or so, the member gets the longest timeout. The lengths of the lapses
//! do not matter, because they say little about the next one.

use std::ops::Range;
use std::time::Duration;

use phi_core::Timestamp;

use super::Silences;
use crate::ident::NodeId;
use crate::proto::config::{Config, Safeguard};
use crate::proto::timing;
use crate::wire::Interval;

/// The time from one sign of life to the next.
pub(crate) type Silence = Range<Timestamp>;

/// What an observer remembers about the silences of one process.
#[derive(Clone, Debug, Default)]
pub(crate) struct Lapses {
    /// The longest silence that has ended since the last call of `take_ended`.
    ended: Option<Silence>,
    /// The end of the last lapse, and of the one before it.
    newer: Option<Timestamp>,
    older: Option<Timestamp>,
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

    pub(crate) const fn record(&mut self, end: Timestamp) {
        self.older = self.newer.replace(end);
    }

    /// Returns whether the last two lapses are both recent.
    pub(crate) fn are_repeated(&self, interval: Interval, now: Timestamp) -> bool {
        self.older.is_some_and(|end| now - end <= timing::LAPSE_MEMORY.of(interval.get()))
    }
}

/// Returns whether this `silence` of one process of `id` is a lapse.
pub(crate) fn is_lapse(
    silence: &Silence,
    id: NodeId,
    interval: Interval,
    silences: &Silences,
    config: &Config,
) -> bool {
    let shortest = config.detection.patience(interval);
    let longest = config.detection.longest_patience(interval);
    config.safeguards.has(Safeguard::Lapses)
        && (shortest..=longest).contains(&length(silence))
        && silences.is_one_of_few(id, silence.start)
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
    fn two_lapses_count_until_the_older_one_is_3600_intervals_old() {
        let interval = Interval::new(Duration::from_secs(3)).unwrap();
        let mut lapses = Lapses::default();
        lapses.record(at(20));
        assert!(!lapses.are_repeated(interval, at(20)));
        lapses.record(at(115));
        assert!(lapses.are_repeated(interval, at(10_820)));
        assert!(!lapses.are_repeated(interval, at(10_821)));
        lapses.record(at(214));
        assert!(lapses.are_repeated(interval, at(10_821)));
    }
}
