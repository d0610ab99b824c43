//! Notices when the caller does not read, so that its peers are not blamed for it.
//!
//! Peers are judged at the *horizon*: the time up to which the caller has delivered all heartbeats.
//! Usually that is now. A stall stops the horizon until the caller has caught up.
//!
//! ```text
//! calls    │ │ │ │        stall        ││││ │ │ │ │
//! horizon  ──now─┤ stays here                 ├─now──
//!                                      └grace─┘
//! ```

use crate::time::{Nanos, Timestamp};

/// Finds the horizon from the times of calls.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Calls {
    /// A longer time without reading is a stall.
    gap_max: Nanos,
    /// How long the caller may need to read the heartbeats that waited.
    grace: Nanos,
    /// A shorter gap changes only `last`. This is zero while the fields below need attention.
    common_gap: Nanos,
    last: Timestamp,
    /// Whether the caller is handling a change. It reads nothing meanwhile.
    is_busy: bool,
    /// The time spent on changes, less the time for reading since. Many short ones are a stall too.
    busy_ns: u64,
    stall: Option<Stall>,
}

/// A stall whose heartbeats may still wait.
#[derive(Clone, Copy, Debug)]
struct Stall {
    horizon: Timestamp,
    /// When the caller began to read again.
    resumed: Timestamp,
    /// When it will have caught up.
    until: Timestamp,
}

impl Calls {
    /// Adapts to the interval and the shortest silence of the fastest peer.
    pub(super) fn set_pace(&mut self, interval: Nanos, shortest: Nanos) {
        // A heartbeat can wait this long without harm. Half of that is left for reading it.
        let spare = shortest.get().saturating_sub(interval.get());
        self.gap_max = Nanos::new((spare / 2).max(interval.get() / 4).max(2));
        (self.grace, self.common_gap) = (interval, Nanos::ZERO);
    }

    /// Records a call on the common path, where the horizon is `now`. Returns false, and does
    /// nothing, if the call needs [`record`](Self::record).
    #[inline]
    pub(super) fn try_record(&mut self, now: Timestamp) -> bool {
        let is_common = now >= self.last && now.saturating_since(self.last) < self.common_gap;
        if is_common {
            self.last = now;
        }
        is_common
    }

    /// Returns whether the caller has stalled from its last call until `time`.
    pub(super) fn is_absent_at(&self, time: Timestamp) -> bool {
        time.saturating_since(self.last) > self.gap_max
    }

    /// Notes that the last call returned a change.
    pub(super) const fn on_change(&mut self) {
        (self.is_busy, self.common_gap) = (true, Nanos::ZERO);
    }

    /// Records a call that delivers a heartbeat or asks for a change. Returns the horizon.
    ///
    /// A gap above `stall_max` is no stall: the caller had no reason to call.
    pub(super) fn record(&mut self, now: Timestamp, stall_max: Nanos) -> Timestamp {
        let gap = now.saturating_since(self.last);
        let gap = if gap > stall_max { Nanos::ZERO } else { gap };
        let until = now.saturating_add(self.grace);
        if core::mem::take(&mut self.is_busy) {
            self.on_busy(gap, until);
        } else if gap > self.gap_max {
            // A caller that pauses again on its own has read what waited after its last pause.
            // Without this, a caller that reads in rounds would never see a peer go down.
            let horizon = self.stall.map_or(self.last, |stall| stall.resumed);
            self.stall = Some(Stall { horizon, resumed: now, until });
        } else {
            self.busy_ns = self.busy_ns.saturating_sub(gap.get());
        }
        if self.stall.take_if(|stall| now >= stall.until).is_some() {
            self.busy_ns = 0;
        }
        let is_settled = self.stall.is_none() && self.busy_ns == 0;
        self.common_gap = if is_settled { self.gap_max } else { Nanos::ZERO };
        self.last = self.last.max(now);
        self.stall.map_or(now, |stall| stall.horizon.min(now))
    }

    /// Notes the time that a change took. A grace that began now would last `until`.
    fn on_busy(&mut self, gap: Nanos, until: Timestamp) {
        self.busy_ns = self.busy_ns.saturating_add(gap.get());
        if let Some(stall) = &mut self.stall {
            // The grace does not run meanwhile, and starts again after a long change.
            stall.until = if gap > self.gap_max { until } else { stall.until.saturating_add(gap) };
        } else if self.busy_ns > self.gap_max.get() {
            self.stall = Some(Stall { horizon: self.last, resumed: self.last, until });
        }
    }

    /// Returns when the horizon reaches `time`, if there is no further stall.
    pub(super) fn reaches(&self, time: Timestamp) -> Timestamp {
        self.stall.filter(|stall| stall.horizon < time).map_or(time, |stall| stall.until.max(time))
    }

    /// Returns when the caller should call again, to show that it has not stalled.
    pub(super) fn next_call(&self) -> Timestamp {
        self.last.saturating_add(Nanos::new(self.gap_max.get() / 2))
    }
}
