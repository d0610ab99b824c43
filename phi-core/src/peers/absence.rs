//! The last silence of a peer that ended clearly late, and what it says about later heartbeats.

use crate::time::{Nanos, Timestamp};

/// Only a silence of more intervals can be an outage. Busy peers and bad links cause shorter ones:
/// not learning those raises the false alarms on the benchmark's known recordings by a third.
const OUTAGE_INTERVALS: u64 = 10;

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

    /// Returns whether this looks like an outage, given the absence `before` it.
    ///
    /// Two long ones with only one heartbeat or burst between them are the rhythm of a slow sender.
    pub(super) const fn is_outage(&self, before: &Self, interval: Nanos) -> bool {
        let presence = self.from.saturating_since(before.to);
        let is_rhythm = before.is_long && presence.get() < interval.get() / 2;
        self.is_long && !is_rhythm
    }

    /// Returns whether an arrival at `time` shows that the end of this absence was in the future.
    pub(super) fn is_refuted_by(&self, time: Timestamp, interval: Nanos) -> bool {
        let is_before_end = self.to.saturating_since(time).get() > interval.get() / 2;
        self.is_stamped && time >= self.from && is_before_end
    }
}

/// Returns whether a silence is long enough for an outage.
pub(super) const fn is_long(silence: Nanos, interval: Nanos) -> bool {
    silence.get() > interval.get().saturating_mul(OUTAGE_INTERVALS)
}
