//! The times in which the agent could not see some hosts. All their subjects share this list.

use std::time::Duration;

use crate::views::outages::WallTime;
use crate::views::period::Period;

/// The spans in order. They neither touch nor overlap, and the first one begins in 1970.
#[derive(Debug)]
pub(super) struct Blindness(Vec<Span>);

#[derive(Clone, Copy, Debug)]
struct Span {
    from: WallTime,
    /// It is [`WallTime::MAX`] while the span lasts.
    until: WallTime,
    /// The length of all earlier spans.
    before: Duration,
}

impl Default for Blindness {
    fn default() -> Self {
        Self(vec![Span { from: WallTime::EPOCH, until: WallTime::MAX, before: Duration::ZERO }])
    }
}

impl Blindness {
    /// Records whether the agent is blind from `at` on. That time must not go back.
    pub(super) fn set(&mut self, is_blind: bool, at: WallTime) {
        let Some(last) = self.0.last_mut() else { return };
        if last.until >= at {
            last.until = if is_blind { WallTime::MAX } else { at };
        } else if is_blind {
            let before = last.before + (last.until - last.from);
            self.0.push(Span { from: at, until: WallTime::MAX, before });
        }
    }

    /// Returns since when the agent has been blind, if it still was just before `at`.
    pub(super) fn lasts_until(&self, at: WallTime) -> Option<WallTime> {
        self.span_before(at).filter(|span| span.until >= at).map(|span| span.from)
    }

    /// Returns how much of `period` the agent has seen.
    pub(super) fn seen_time(&self, period: Period) -> Duration {
        let blind = self.total(period.until).saturating_sub(self.total(period.since));
        period.length().saturating_sub(blind)
    }

    /// Returns `period` without the blind time at its two ends.
    pub(super) fn trim(&self, period: Period) -> Option<Period> {
        let first = self.span_before(period.since).map_or(period.since, |span| span.until);
        period.part(first, self.lasts_until(period.until).unwrap_or(period.until))
    }

    /// Returns the blind time up to `at`.
    fn total(&self, at: WallTime) -> Duration {
        self.span_before(at).map_or_default(|span| span.before + (span.until.min(at) - span.from))
    }

    /// Returns the last span that has begun by `at`.
    fn span_before(&self, at: WallTime) -> Option<&Span> {
        self.0.get(self.0.partition_point(|span| span.from <= at).checked_sub(1)?)
    }
}
