//! What the calls say about the caller: when it listened, and so at which time to judge its peers.
//!
//! A caller that has never polled has no timer, so its pauses look exactly like the death of all
//! peers. Its calls are recorded for its first poll, but no answer depends on them until then.

use super::config::Config;
use super::pauses::Pauses;
use super::timers::NEVER;
use crate::time::{Nanos, Timestamp};

/// The program that uses the table.
///
/// Several methods take `is_watching`: whether a silence would change any peer.
#[derive(Debug, Default)]
pub(super) struct Caller {
    /// When it created the table. That counts as its first call.
    start: Timestamp,
    /// The pauses between calls. They decide when a peer is down.
    calls: Pauses,
    /// The pauses that show in the times of arrival, too. They decide what is learnt.
    ///
    /// Times of arrival prove no listening, because the caller may read one connection of many.
    arrivals: Pauses,
    has_polled: bool,
    /// Whether it had no peer to watch, and has made no call since.
    is_idle: bool,
    /// No peer needed calls between the last call and this time.
    watched_from: Timestamp,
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
        for pauses in [&mut self.calls, &mut self.arrivals] {
            pauses.set_pace(fastest, config.shortest_at(fastest));
            pauses.is_off = !config.detects_pauses;
        }
    }

    /// Keeps a faster pace from taking back what questions have counted until `now`.
    pub(super) fn settle(&mut self, now: Timestamp, is_watching: bool) {
        self.calls.settle(now, self.needed_from(is_watching));
    }

    /// Notes that a peer needs calls from `time` on.
    pub(super) fn watch_from(&mut self, time: Timestamp, is_watching: bool) {
        self.watched_from = self.needed_from(is_watching).min(time);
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
    pub(super) fn on_call(&mut self, now: Timestamp, is_watching: bool) {
        self.calls.record(now, self.needed_from(is_watching));
        self.on_arrival(now, is_watching);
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
    pub(super) fn on_arrival(&mut self, at: Timestamp, is_watching: bool) {
        // Without polls, a gap between arrivals is the silence of the peers.
        self.arrivals.record(at, self.needed_from(is_watching && self.has_polled));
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

    /// Returns the latest time at which the caller counts as listening.
    ///
    /// Until it polls, that is its start. Otherwise, the heartbeats of one peer would move the
    /// silence of another.
    #[inline]
    pub(super) const fn listened_until(&self) -> Timestamp {
        if !self.has_polled {
            core::hint::cold_path(); // a branch takes fewer instructions than a select
            return self.start;
        }
        self.calls.last()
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
        self.calls.horizon(Timestamp::ORIGIN, self.listened_until())
    }

    /// Returns the horizon for a silence from `since` until a heartbeat that arrived `at`.
    pub(super) fn horizon_of_arrival(&self, since: Timestamp, at: Timestamp) -> Timestamp {
        if self.has_polled { self.arrivals.horizon(since, at) } else { at }
    }

    /// Returns the horizon at `now`, which can be in a pause of any length.
    pub(super) fn horizon_at(&self, now: Timestamp, is_watching: bool) -> Timestamp {
        if self.is_clear(now) {
            return now;
        }
        let pause = self.calls.pause_before(now, self.needed_from(is_watching));
        self.calls.horizon(Timestamp::ORIGIN, pause.unwrap_or(now))
    }

    /// Returns true if the caller is clearly neither paused nor idle at `now`.
    #[inline]
    pub(super) fn is_listening(&self, now: Timestamp) -> bool {
        !self.has_polled || self.calls.is_listening(now)
    }

    /// Returns true if clearly no pause is under way or held back at `now`.
    #[inline]
    pub(super) fn is_clear(&self, now: Timestamp) -> bool {
        !self.has_polled || self.calls.is_clear(now)
    }

    /// Returns the horizon for φ of a silence from `since` until `now`. An open gap is a pause for
    /// at most `open_max`.
    pub(super) fn horizon_of_phi(
        &self,
        since: Timestamp,
        now: Timestamp,
        open_max: Nanos,
        is_watching: bool,
    ) -> Timestamp {
        let pause = self.calls.pause_before(now, self.needed_from(is_watching));
        let pause = pause.filter(|start| now.saturating_since(*start) <= open_max);
        self.calls.horizon(since, pause.unwrap_or(now))
    }

    /// Returns the horizon for the question whether a peer is up at `now`. An open gap is a pause
    /// for at most `open_max`.
    pub(super) fn horizon_of_state(
        &self,
        now: Timestamp,
        open_max: Nanos,
        is_watching: bool,
    ) -> Timestamp {
        let needed_from = self.needed_from(is_watching);
        let pause = self.calls.pause_before(now, needed_from);
        if pause.is_some_and(|start| now.saturating_since(start) > open_max) {
            return self.calls.horizon(Timestamp::ORIGIN, now);
        }
        self.calls.settled(now, needed_from)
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
        is_watching: bool,
    ) -> Timestamp {
        if self.is_clear(now) {
            return time;
        }
        let mut pauses = self.calls.clone();
        pauses.record(now, self.needed_from(is_watching));
        pauses.reaches(time).max(now)
    }

    /// Returns when the caller should call again, to show that it listens.
    pub(super) fn next_call(&self, is_watching: bool) -> Timestamp {
        let from = self.calls.last().max(self.needed_from(is_watching));
        from.saturating_add(Nanos::new(self.calls.gap_max().get() / 2))
    }

    /// Returns from when on a gap between calls is the caller's fault.
    const fn needed_from(&self, is_watching: bool) -> Timestamp {
        if is_watching { self.watched_from } else { NEVER }
    }
}
