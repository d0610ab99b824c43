//! Finds the pauses between calls, and holds each back until the caller has listened again.
//!
//! Peers are judged at the *horizon*: the current time, less the pauses that are held back.
//!
//! ```text
//! calls    │ │ │ │      pause      ││││ │ │ │ │ │ │ │
//! horizon  ──now─┤   stays here    ├─now − pause─┼─now──
//!                                  └────hold─────┘
//! ```
//!
//! The hold is the shortest silence of the fastest peer, which is 3 intervals by default. It runs
//! on the *listening clock*, which stands still in pauses. A gap of more than an interval between
//! two calls is a pause, and so is the time from a change to the next call. With a shortest silence
//! of less than 3 intervals, a shorter gap is a pause too.
//!
//! A caller that hardly listens must still find its dead peers. So two more times count as
//! listening:
//!
//! - The end of a long gap, so that the listening clock advances by at least half a hold from one
//!   long gap to the next. A caller that reads in rounds then releases each pause after two rounds.
//!   At most 1.5 intervals of that count as silence at once, however long the hold is.
//! - A tenth of the time that the caller spent on changes, up to half a hold. It is credited when
//!   `poll` returns `None`, because the caller can read only then.
//!
//! A question can come in a gap that turns out to be a pause only later. Its answer must not be
//! taken back, so questions have [a horizon of their own](Pauses::settled), which never falls.
//!
//! | the caller | a punctual peer | a dead peer |
//! |---|---|---|
//! | stops once, for any time | stays up | is down 3 intervals later, if it is overdue |
//! | stops twice, and then reads all that waits | stays up | the same |
//! | stops three times before it reads | can be down | is down |
//! | reads all that waits in rounds | stays up | is down within two rounds after the overdue one |
//! | always handles changes | can be down at a lag of 20 intervals | is down 30 intervals late |

use alloc::collections::VecDeque;

use super::timers::NEVER;
use crate::time::{Nanos, Timestamp};

/// Pauses within this part of the hold share one entry, which bounds the number of entries.
const STEPS: u64 = 30;

/// One in this many parts of the time for handling changes counts as listening.
const HANDLING_PARTS: u64 = 10;

/// The pauses in a series of calls.
#[derive(Clone, Debug, Default)]
pub(super) struct Pauses {
    /// Whether all time counts as listening.
    pub(super) is_off: bool,
    /// A longer time without a call is a pause.
    gap_max: Nanos,
    /// How long the caller must listen until a pause counts as silence.
    hold: Nanos,
    /// So much of the listening that a round is credited does not count as silence at once.
    uncounted: Nanos,
    /// A shorter gap changes only `last`. This is zero while changes are handled.
    common_gap: Nanos,
    last: Timestamp,
    /// How far the listening clock is behind.
    behind_ns: u64,
    /// Whether the caller is handling a change. It reads nothing meanwhile.
    is_busy: bool,
    /// The time for handling changes, since the caller last had none left.
    handled_ns: u64,
    /// The next round ends no earlier than this, on the listening clock.
    round_end: Timestamp,
    held: VecDeque<Pause>,
    /// The latest horizon that a question may have had before a pause.
    settled: Timestamp,
}

/// One pause, or several with little listening between them.
#[derive(Clone, Copy, Debug)]
struct Pause {
    end: Timestamp,
    length: Nanos,
    /// When the first and the last of them happened, on the listening clock.
    first: Timestamp,
    last: Timestamp,
}

impl Pauses {
    /// Adapts to the interval and the shortest silence of the fastest peer.
    pub(super) fn set_pace(&mut self, interval: Nanos, shortest: Nanos) {
        self.drop_released(); // a longer hold must not bring them back
        (self.hold, self.common_gap) = (shortest.max(interval), Nanos::ZERO);
        let interval = interval.get();
        // A punctual heartbeat can wait this long without harm. Half is left for reading it.
        let spare = shortest.get().saturating_sub(interval);
        // A longer shortest silence is meant for the peer's own pauses, so it raises neither limit.
        self.gap_max = Nanos::new((spare / 2).clamp(interval / 4, interval).max(2));
        let counted = spare.clamp(interval / 4, interval + interval.div_ceil(2));
        self.uncounted = Nanos::new(self.half_hold().get().saturating_sub(counted));
    }

    pub(super) const fn gap_max(&self) -> Nanos {
        self.gap_max
    }

    /// Returns the time of the latest call.
    pub(super) const fn last(&self) -> Timestamp {
        self.last
    }

    /// Records a call on the common path. Returns false, and does nothing, if the call needs
    /// [`record`](Self::record).
    #[inline]
    pub(super) fn try_record(&mut self, now: Timestamp) -> bool {
        let is_common = now >= self.last && now.saturating_since(self.last) < self.common_gap;
        if is_common {
            self.last = now;
        }
        is_common
    }

    /// Records a call that is known to end no pause.
    #[inline]
    pub(super) fn record_listening(&mut self, now: Timestamp) {
        self.last = self.last.max(now);
    }

    /// Records any call. The caller had no reason to call before `needed_from`.
    pub(super) fn record(&mut self, now: Timestamp, needed_from: Timestamp) {
        let now = now.max(self.last);
        match self.pause_before(now, needed_from) {
            Some(start) if self.is_busy => {
                self.handled_ns = self.handled_ns.saturating_add(now.saturating_since(start).get());
                self.hold_back(start, now, Nanos::ZERO);
            }
            Some(start) => {
                self.settle(now, needed_from);
                let missing = self.round_end.saturating_since(self.listened(start));
                self.hold_back(start, now, missing);
                self.round_end = self.listened(now).saturating_add(self.half_hold());
            }
            None => {}
        }
        (self.last, self.is_busy) = (now, false);
        self.common_gap = if self.handled_ns == 0 { self.gap_max } else { Nanos::ZERO };
        self.drop_released();
    }

    fn drop_released(&mut self) {
        while self.held.front().is_some_and(|pause| self.released_at(pause) <= self.last) {
            self.held.pop_front();
        }
    }

    /// Notes that the last call returned a change.
    pub(super) const fn on_change(&mut self) {
        (self.is_busy, self.common_gap) = (true, Nanos::ZERO);
    }

    /// Keeps the next call off the common path.
    pub(super) const fn leave_common_path(&mut self) {
        self.common_gap = Nanos::ZERO;
    }

    /// Returns true if `now` is so soon after an ordinary call that no pause can be under way.
    #[inline]
    pub(super) fn is_listening(&self, now: Timestamp) -> bool {
        now.saturating_since(self.last) < self.common_gap
    }

    /// Returns true on the common path of a question: no pause is under way or held back at `now`.
    #[inline]
    pub(super) fn is_clear(&self, now: Timestamp) -> bool {
        self.is_listening(now)
            && self.held.back().is_none_or(|pause| self.released_at(pause) <= self.last)
    }

    /// Notes that no change is left, so the caller can read now.
    ///
    /// A part of the time for handling counts as listening. Otherwise, a steady stream of changes
    /// would hide a dead peer forever.
    pub(super) fn on_no_change(&mut self) {
        let part = core::mem::take(&mut self.handled_ns) / HANDLING_PARTS;
        self.behind_ns = self.behind_ns.saturating_sub(part.min(self.half_hold().get()));
    }

    /// Returns the start of the pause that a call at `now` would end.
    pub(super) fn pause_before(&self, now: Timestamp, needed_from: Timestamp) -> Option<Timestamp> {
        if self.is_off {
            return None;
        }
        if self.is_busy {
            return Some(self.last);
        }
        Some(self.last.max(needed_from)).filter(|start| now.saturating_since(*start) > self.gap_max)
    }

    /// Returns `now`, less the time after `since` that is held back.
    pub(super) fn horizon(&self, since: Timestamp, now: Timestamp) -> Timestamp {
        self.without_held(since, now, now)
    }

    /// Returns the horizon for questions at `now`. It never falls while time and calls go on.
    ///
    /// The start of a gap counts, because it is no pause yet. But only the call at its end shows
    /// that the caller has listened, so it releases no earlier pause.
    pub(super) fn settled(&self, now: Timestamp, needed_from: Timestamp) -> Timestamp {
        let end = match self.pause_before(now, needed_from) {
            Some(start) if self.is_busy => start,
            Some(start) => start.saturating_add(self.gap_max),
            None => now,
        };
        self.without_held(Timestamp::ORIGIN, end, needed_from.min(end)).max(self.settled.min(now))
    }

    /// Keeps the horizon for questions from falling below that of `now`.
    pub(super) fn settle(&mut self, now: Timestamp, needed_from: Timestamp) {
        self.settled = self.settled.max(self.settled(now, needed_from));
    }

    /// Returns `now`, less the time after `since` that is still held back at `listened_until`.
    fn without_held(
        &self,
        since: Timestamp,
        now: Timestamp,
        listened_until: Timestamp,
    ) -> Timestamp {
        let listened_until = listened_until.max(self.last);
        let held = self.held.iter().filter(|pause| self.released_at(pause) > listened_until);
        held.fold(now, |horizon, pause| {
            let start = pause.end.saturating_sub(pause.length).max(since);
            horizon.saturating_sub(pause.end.min(now).saturating_since(start))
        })
    }

    /// Returns when the horizon reaches `time`, if there is no further pause.
    pub(super) fn reaches(&self, time: Timestamp) -> Timestamp {
        // Each pause is either waited for, or released. The older ones are released first.
        let (mut delayed, mut earliest) = (time, NEVER);
        for pause in self.held.iter().rev() {
            earliest = earliest.min(delayed.max(self.released_at(pause)));
            delayed = delayed.saturating_add(pause.length);
        }
        earliest.min(delayed)
    }

    /// Holds back the gap from `start` to `now`. Its last `credit` counts as listening.
    fn hold_back(&mut self, start: Timestamp, now: Timestamp, credit: Nanos) {
        let counted = Nanos::new(credit.get().saturating_sub(self.uncounted.get()));
        let end = now.saturating_sub(counted);
        let (length, at) = (end.saturating_since(start), self.listened(start));
        if length == Nanos::ZERO {
            return;
        }
        let stood_still = now.saturating_sub(credit).saturating_since(start);
        self.behind_ns = self.behind_ns.saturating_add(stood_still.get());
        let step = Nanos::new(self.hold.get() / STEPS);
        match self.held.back_mut().filter(|pause| at.saturating_since(pause.first) <= step) {
            Some(pause) => {
                let length = Nanos::new(pause.length.get().saturating_add(length.get()));
                *pause = Pause { end, length, first: pause.first, last: at };
            }
            None => self.held.push_back(Pause { end, length, first: at, last: at }),
        }
    }

    /// Returns when a pause counts as silence, if there is no further one.
    fn released_at(&self, pause: &Pause) -> Timestamp {
        pause.last.saturating_add(self.hold).saturating_add(Nanos::new(self.behind_ns))
    }

    /// Returns the listening clock at a time after the last pause.
    fn listened(&self, time: Timestamp) -> Timestamp {
        time.saturating_sub(Nanos::new(self.behind_ns))
    }

    const fn half_hold(&self) -> Nanos {
        Nanos::new(self.hold.get().div_ceil(2))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::draw::Draw;

    /// Goal: `reaches` is the inverse of `horizon`, and few entries are held, whatever the calls.
    #[test]
    fn deadlines_agree_with_the_horizon() {
        let (mut pauses, mut draw) = (Pauses::default(), Draw(1));
        pauses.set_pace(Nanos::new(1_000), Nanos::new(3_000));
        for _ in 0..50_000 {
            let longest = if draw.unit() < 0.01 { 9_000 } else { 60 };
            let now = pauses.last.saturating_add(Nanos::new(draw.bits() % longest));
            pauses.record(now, Timestamp::ORIGIN);
            if draw.unit() < 0.4 {
                pauses.on_change();
            } else {
                pauses.on_no_change();
            }
            assert!(pauses.held.len() as u64 <= STEPS + 1);

            let horizon = |now| pauses.horizon(Timestamp::ORIGIN, now);
            let time = horizon(now).saturating_add(Nanos::new(1 + draw.bits() % 12_000));
            let reached = pauses.reaches(time);
            assert!(horizon(reached) >= time);
            assert!(horizon(reached.saturating_sub(Nanos::new(1))) < time);
        }
    }
}
