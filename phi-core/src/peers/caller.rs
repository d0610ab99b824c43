//! What the calls say about the caller: when it listened, and so at which time to judge its peers.

use std::sync::{Mutex, PoisonError};

use super::config::Config;
use super::pauses::Pauses;
use super::timers::NEVER;
use crate::time::{Nanos, Timestamp};

/// The program that uses the table.
///
/// Several methods take `watched`: 0 if no silence would change any peer, 1 if a time without
/// heartbeats is the silence of a single peer, and otherwise more.
#[derive(Debug, Default)]
pub(super) struct Caller {
    /// When it created the table. That counts as its first call.
    start: Timestamp,
    /// The pauses between calls. They decide when a peer is down.
    calls: Pauses,
    /// The pauses that show in the times of arrival, too. They decide what is learnt.
    ///
    /// Times of arrival prove no listening, because the caller may read one connection of many.
    /// But they are all that a caller shows if it never polls.
    arrivals: Pauses,
    has_polled: bool,
    /// Whether it had no peer to watch, and has made no call since.
    is_idle: bool,
    /// No peer needed calls between the last call and this time.
    watched_from: Timestamp,
    interval: Nanos,
    doubt: Nanos,
    /// When the first question came in the last pause.
    first_asked: Mutex<Timestamp>,
}

impl Caller {
    pub(super) fn new(start: Timestamp) -> Self {
        let mut caller = Self { start, is_idle: true, ..Self::default() };
        caller.calls.record_listening(start);
        caller.arrivals.record_listening(start);
        caller
    }

    pub(super) const fn start(&self) -> Timestamp {
        self.start
    }

    /// Adapts to the settings, and to the interval of the fastest peer.
    pub(super) fn set_pace(&mut self, config: &Config, fastest: Nanos) {
        (self.interval, self.doubt) = (config.interval, config.doubt());
        for pauses in [&mut self.calls, &mut self.arrivals] {
            pauses.set_pace(fastest, config.shortest_at(fastest));
            pauses.is_off = !config.detects_pauses;
        }
    }

    /// Notes that a peer needs calls from `time` on.
    pub(super) fn watch_from(&mut self, time: Timestamp, watched: usize) {
        self.watched_from = self.needed_from(watched).min(time);
    }

    /// Records a call on the common path. Returns false, and does nothing, for any other.
    #[inline]
    pub(super) fn try_call(&mut self, now: Timestamp) -> bool {
        let is_common = self.calls.try_record(now);
        if is_common {
            self.arrivals.record_listening(now);
        }
        is_common
    }

    /// Records a call that shows that the caller listens at `now`.
    pub(super) fn on_call(&mut self, now: Timestamp, watched: usize) {
        self.calls.record(now, self.needed_from(watched));
        self.on_arrival(now, watched);
        self.is_idle = false;
    }

    /// Notes that there is no peer to watch. The caller now listens without making calls.
    pub(super) const fn on_idle(&mut self) {
        self.is_idle = true;
        self.calls.leave_common_path();
    }

    /// Returns whether a caller that polls has listened without calls until `now`.
    ///
    /// Its last call then says nothing about the age of the heartbeats that it has passed since.
    #[inline]
    pub(super) fn was_idle_until(&self, now: Timestamp) -> bool {
        self.has_polled && self.is_idle && self.is_pause(self.last_call(), now)
    }

    pub(super) const fn has_polled(&self) -> bool {
        self.has_polled
    }

    /// Records a time of arrival on the common path. For any other, it only returns false.
    #[inline]
    pub(super) fn try_arrival(&mut self, at: Timestamp) -> bool {
        self.arrivals.try_record(at)
    }

    /// Records any time of arrival.
    pub(super) fn on_arrival(&mut self, at: Timestamp, watched: usize) {
        self.arrivals.record(at, self.arrivals_needed_from(at, watched));
    }

    /// Forgets what the times of arrival showed, because one was in the future. They go on from
    /// `at`.
    pub(super) fn rewind_arrivals(&mut self, at: Timestamp) {
        self.arrivals.clone_from(&self.calls);
        self.arrivals.record_listening(at);
    }

    #[inline]
    pub(super) const fn on_poll(&mut self) {
        self.has_polled = true;
    }

    /// Notes whether `poll` returned a change.
    pub(super) fn on_result(&mut self, is_change: bool) {
        for pauses in [&mut self.calls, &mut self.arrivals] {
            if is_change { pauses.on_change() } else { pauses.on_no_change() }
        }
    }

    /// Returns the time of the latest call.
    #[inline]
    pub(super) const fn last_call(&self) -> Timestamp {
        self.calls.last()
    }

    /// Returns the latest time on the caller's clock. Times of arrival can be wrong, so they count
    /// only if it never polls.
    pub(super) const fn latest(&self) -> Timestamp {
        self.evidence().last()
    }

    #[cfg(test)]
    pub(super) const fn latest_arrival(&self) -> Timestamp {
        self.arrivals.last()
    }

    /// Returns whether a gap from `start` to `end` is long enough for a pause.
    pub(super) fn is_pause(&self, start: Timestamp, end: Timestamp) -> bool {
        !self.calls.is_off && end.saturating_since(start) > self.calls.gap_max()
    }

    /// Returns the horizon of the latest call.
    pub(super) fn horizon(&self) -> Timestamp {
        self.calls.horizon(Timestamp::ORIGIN, self.calls.last())
    }

    /// Returns the horizon for a silence from `since` until a heartbeat that arrived `at`.
    pub(super) fn horizon_of_arrival(&self, since: Timestamp, at: Timestamp) -> Timestamp {
        self.arrivals.horizon(since, at)
    }

    /// Returns the horizon for a silence from `since` until `now`, which can be in a pause.
    pub(super) fn horizon_at(&self, since: Timestamp, now: Timestamp, watched: usize) -> Timestamp {
        let needed_from = self.arrivals_needed_from(now, watched);
        let pauses = self.evidence();
        pauses.horizon(since, pauses.pause_before(now, needed_from).unwrap_or(now))
    }

    /// Returns true if the caller is clearly neither paused nor idle at `now`.
    #[inline]
    pub(super) fn is_listening(&self, now: Timestamp) -> bool {
        self.evidence().is_listening(now)
    }

    /// Returns the horizon for a question. Questions do not show that the caller reads, so they
    /// change no later result of `poll`.
    #[inline]
    pub(super) fn ask(&self, since: Timestamp, now: Timestamp, watched: usize) -> Timestamp {
        if self.evidence().is_clear(now) { now } else { self.ask_any(since, now, watched) }
    }

    fn ask_any(&self, since: Timestamp, now: Timestamp, watched: usize) -> Timestamp {
        let mut first_asked = self.first_asked.lock().unwrap_or_else(PoisonError::into_inner);
        let is_in_pause = |time| self.is_pause(self.evidence().last(), time);
        // An earlier question can have been about the future.
        if !is_in_pause(*first_asked) || (is_in_pause(now) && now < *first_asked) {
            *first_asked = now;
        }
        // A caller that keeps asking runs. In the end, it must have had nothing to deliver.
        let doubt = if self.has_polled { self.doubt } else { self.interval };
        if now >= first_asked.saturating_add(doubt) {
            return now;
        }
        self.horizon_at(since, now, watched)
    }

    /// Returns when the horizon reaches `time`, if there is no further pause.
    pub(super) fn reaches(&self, time: Timestamp) -> Timestamp {
        self.calls.reaches(time)
    }

    /// Returns when the horizon reaches `time`, if the caller listens from `now` on.
    pub(super) fn reaches_from(
        &self,
        now: Timestamp,
        time: Timestamp,
        watched: usize,
    ) -> Timestamp {
        let mut pauses = self.evidence().clone();
        pauses.record(now, self.arrivals_needed_from(now, watched));
        pauses.reaches(time).max(now)
    }

    /// Returns when the caller should call again, to show that it listens.
    pub(super) fn next_call(&self, watched: usize) -> Timestamp {
        let from = self.calls.last().max(self.needed_from(watched));
        from.saturating_add(Nanos::new(self.calls.gap_max().get() / 2))
    }

    const fn evidence(&self) -> &Pauses {
        if self.has_polled { &self.calls } else { &self.arrivals }
    }

    /// Returns from when on a gap between calls is the caller's fault.
    const fn needed_from(&self, watched: usize) -> Timestamp {
        if watched == 0 { NEVER } else { self.watched_from }
    }

    /// Returns from when on a gap between arrivals that ends at `now` is the caller's fault.
    fn arrivals_needed_from(&self, now: Timestamp, watched: usize) -> Timestamp {
        let from = self.needed_from(watched);
        // A caller that never polls has no timer. It also makes no calls if all peers are dead.
        let is_long = now.saturating_since(self.latest().max(from)) > self.doubt;
        if !self.has_polled && (watched == 1 || is_long) { NEVER } else { from }
    }
}
