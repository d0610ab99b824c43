//! The last silence of a peer that ended clearly late, and what it says about later heartbeats.

use crate::time::{Nanos, Timestamp};

/// Only a silence of more intervals can be an outage. Busy peers and bad links cause shorter ones:
/// not learning those raises the false alarms on the benchmark's known recordings by a third.
const OUTAGE_INTERVALS: u64 = 10;

/// Outages form a series if at most this many intervals lie between them. One extra message can
/// split the silence of a slow sender into two, both too short for an outage.
const SERIES_GAP_INTERVALS: u64 = 2 * OUTAGE_INTERVALS;

/// A series of this many outages is a habit. A bad link often causes two or three.
const HABIT_OUTAGES: u8 = 4;

/// The time between two heartbeats, or before the first one.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Absence {
    from: Timestamp,
    to: Timestamp,
    is_long: bool,
    /// Whether the caller gave the time `to`. Only such a time can be in the future.
    is_stamped: bool,
}

impl Absence {
    /// Creates the absence from the heartbeat at `from`, if there was one, until `to`.
    pub(super) fn new(
        from: Option<Timestamp>,
        to: Timestamp,
        is_stamped: bool,
        interval: Nanos,
    ) -> Self {
        let is_long = from.is_some_and(|from| is_long(to.saturating_since(from), interval));
        Self { from: from.unwrap_or_default(), to, is_long, is_stamped }
    }

    /// Returns whether this is long enough for an outage.
    pub(super) const fn is_long(&self) -> bool {
        self.is_long
    }

    pub(super) const fn start(&self) -> Timestamp {
        self.from
    }

    pub(super) const fn length(&self) -> Nanos {
        self.to.saturating_since(self.from)
    }

    /// Returns whether this was long, and only one heartbeat or burst has followed until `time`.
    pub(super) const fn is_barely_over(&self, time: Timestamp, interval: Nanos) -> bool {
        self.is_long && time.saturating_since(self.to).get() < interval.get() / 2
    }

    /// Keeps the next absence from forming a rhythm with this one, because its cause is known.
    pub(super) const fn end_rhythm(&mut self) {
        self.is_long = false;
    }

    /// Returns whether an arrival at `time` shows that the end of this absence was in the future.
    pub(super) fn is_refuted_by(&self, time: Timestamp, interval: Nanos) -> bool {
        let is_before_end = self.to.saturating_since(time).get() > interval.get() / 2;
        self.is_stamped && time >= self.from && is_before_end
    }
}

/// The latest outages that followed each other closely.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Series {
    outages: u8,
    /// When the last of them ended.
    end: Timestamp,
}

impl Series {
    /// Records an `outage` of a peer that is always down after the `longest` silence.
    pub(super) fn record(&mut self, outage: Absence, interval: Nanos, longest: Nanos) {
        let before = if self.is_open(outage.from, interval) { self.outages } else { 0 };
        // No wait would cover a longer outage, so it is no reason to keep waiting.
        self.outages = if outage.length() > longest { 0 } else { before.saturating_add(1) };
        self.end = outage.to;
    }

    /// Returns whether the series is a habit that may still go on at `time`.
    pub(super) const fn is_habit(&self, time: Timestamp, interval: Nanos) -> bool {
        self.outages >= HABIT_OUTAGES && self.is_open(time, interval)
    }

    const fn is_open(&self, time: Timestamp, interval: Nanos) -> bool {
        time.saturating_since(self.end).get() <= interval.get().saturating_mul(SERIES_GAP_INTERVALS)
    }
}

/// Returns whether a silence is long enough for an outage.
pub(super) const fn is_long(silence: Nanos, interval: Nanos) -> bool {
    silence.get() > interval.get().saturating_mul(OUTAGE_INTERVALS)
}
