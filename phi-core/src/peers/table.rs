//! All peers, and when to look at each of them. The caller passes the time.

use alloc::borrow::ToOwned;
use alloc::collections::BTreeSet;
use core::borrow::Borrow;
use core::hash::Hash;

use super::caller::Caller;
use super::config::Config;
use super::newest::{Heard, Newest};
use super::own_clock::OwnClock;
use super::peer::{Beat, Peer, State};
use super::slots::Slots;
use super::status::Question;
use super::timers::{NEVER, Timers};
use crate::phi::Phi;
use crate::time::{Nanos, Timestamp};

/// A time is ahead of the real clock if it leads by more than an interval divided by this.
const SKEW_PARTS: u64 = 10;

/// A change of one peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Change<K> {
    /// The peer sends heartbeats.
    Up(K),
    /// The peer has been silent for too long.
    Down(K),
}

/// All peers.
#[derive(Debug)]
pub(super) struct Table<K> {
    config: Config,
    peers: Slots<K, Peer>,
    /// When each peer has a change to report, can be late, and is forgotten.
    changed: Timers,
    late: Timers,
    forgotten: Timers,
    /// The intervals and slots of the peers that send more often than the settings say.
    faster: BTreeSet<(Nanos, usize)>,
    ignored: u64,
    caller: Caller,
    /// These two are up to date only until the first poll.
    newest: Newest,
    own_clock: OwnClock,
}

impl<K: Clone + Eq + Hash> Table<K> {
    /// Creates a table whose caller listens from `start` on. Heartbeats can be older.
    pub(super) fn starting_at(config: Config, start: Timestamp) -> Self {
        let mut table = Self {
            config,
            peers: Slots::new(),
            changed: Timers::new(),
            late: Timers::new(),
            forgotten: Timers::new(),
            faster: BTreeSet::new(),
            ignored: 0,
            caller: Caller::new(start),
            newest: Newest::default(),
            own_clock: OwnClock::default(),
        };
        table.set_pace();
        table
    }

    /// Adds a peer that should send heartbeats from `now` on, and keeps it until it is removed.
    pub(super) fn expect(&mut self, key: K, now: Timestamp) {
        let now = now.max(self.caller.last_call());
        self.caller.watch_from(now, self.watched());
        let slot = self.peers.find(&key).unwrap_or_else(|| {
            self.make_room(self.caller.latest()); // a full table still takes an expected peer
            self.peers.insert(key, Peer::new(now, &self.config))
        });
        if let Some(peer) = self.peers.value_mut(slot) {
            peer.is_expected = true;
        }
        self.schedule(slot, now);
    }

    /// Corrects the peers that were added since the last call, if the caller's time `given` is so
    /// far ahead of `now` that it comes from another clock.
    pub(super) fn adopt_clock(&mut self, given: Timestamp, now: Timestamp) {
        if self.caller.is_pause(now, given) {
            let latest = self.caller.latest();
            self.peers.values_mut().for_each(|peer| peer.postpone(latest, given));
        }
    }

    /// Sets a valid interval for one peer. Adds the peer if it is new.
    pub(super) fn set_interval(&mut self, key: K, interval: Nanos, now: Timestamp) {
        self.caller.watch_from(now, self.watched());
        let Some(slot) = self.peers.find(&key).or_else(|| self.add(key, now)) else { return };
        if let Some(peer) = self.peers.value_mut(slot).filter(|peer| peer.interval() != interval) {
            self.faster.remove(&(peer.interval(), slot));
            self.faster.extend((interval < self.config.interval).then_some((interval, slot)));
            peer.set_interval(interval, now, &self.config);
            self.set_pace();
        }
        self.schedule(slot, now);
    }

    /// Records a heartbeat that the caller reads `now`.
    #[inline]
    pub(super) fn heartbeat(&mut self, key: K, seq: Option<u64>, now: Timestamp) {
        let at = self.note_call(now);
        self.record(self.peers.find(&key), || key, seq, at);
    }

    /// Records a heartbeat that arrived `at`, and that the caller may have read much later.
    #[inline]
    pub(super) fn heartbeat_at(&mut self, key: K, seq: Option<u64>, at: Timestamp) {
        self.note_arrival(at);
        self.record(self.peers.find(&key), || key, seq, at);
    }

    /// Notes that the caller reads a heartbeat `now`. Returns the time of arrival to record.
    #[inline]
    pub(super) fn note_call(&mut self, now: Timestamp) -> Timestamp {
        if !self.caller.try_call(now) {
            self.note_any_call(now);
        }
        self.caller.last_call()
    }

    #[inline(never)]
    fn note_any_call(&mut self, now: Timestamp) {
        let watched = self.watched();
        if watched > 0 && self.caller.was_idle_until(now) {
            // Only this call shows how old the heartbeats were that ended the idle time.
            for slot in self.peers.slots_where(|peer| peer.has_stale_streak(now, &self.config)) {
                self.edit(slot, Peer::end_streak);
            }
        }
        self.caller.on_call(now, watched);
    }

    fn note_if_idle(&mut self) {
        if self.watched() == 0 {
            self.caller.on_idle();
        }
    }

    /// Notes a time of arrival that the caller has passed.
    #[inline]
    pub(super) fn note_arrival(&mut self, at: Timestamp) {
        if !self.caller.try_arrival(at) {
            self.caller.on_arrival(at, self.watched());
        }
    }

    /// Records a heartbeat whose time was noted. Only a new peer needs a copy of the key.
    #[inline]
    pub(super) fn record_ref<Q>(&mut self, key: &Q, seq: Option<u64>, at: Timestamp)
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ToOwned<Owned = K> + ?Sized,
    {
        self.record(self.peers.find(key), || key.to_owned(), seq, at);
    }

    #[inline]
    fn record(
        &mut self,
        slot: Option<usize>,
        key: impl FnOnce() -> K,
        seq: Option<u64>,
        at: Timestamp,
    ) {
        let beat = Beat::new(seq, at, self.caller.last_call());
        if let Some((slot, peer)) = slot.and_then(|slot| Some((slot, self.peers.value_mut(slot)?)))
            && peer.try_heartbeat(beat)
        {
            self.late.set(slot, peer.suspicious_from());
            return self.note_silence(slot);
        }
        self.record_any(slot, key, seq, at);
    }

    /// Records any heartbeat. Adds the peer if it has no slot.
    #[inline(never)]
    fn record_any(
        &mut self,
        slot: Option<usize>,
        key: impl FnOnce() -> K,
        seq: Option<u64>,
        at: Timestamp,
    ) {
        let beat = Beat::new(seq, at, self.caller.last_call());
        let known = slot.and_then(|slot| self.peers.get(slot));
        if known.is_some_and(|(_, peer)| peer.is_repeat(beat)) {
            return;
        }
        self.caller.watch_from(beat.since, self.watched());
        let Some(slot) = slot.or_else(|| self.add(key(), beat.since)) else {
            self.ignored = self.ignored.saturating_add(1);
            return;
        };
        let Some(peer) = self.peers.value_mut(slot) else { return };
        let is_stale = peer.is_stale(beat.at, self.caller.last_call(), &self.config);
        if !is_stale && peer.try_rewind(beat) {
            self.caller.rewind_arrivals(beat.at);
        }
        let horizon = self.caller.horizon_of_arrival(peer.heard().unwrap_or_default(), beat.at);
        if is_stale {
            let state = peer.state_to_keep(self.caller.horizon(), &self.config);
            peer.stale_heartbeat(beat, state, horizon, &self.config);
        } else {
            peer.heartbeat(beat, horizon, &self.config);
        }
        peer.apply_start(self.caller.start());
        self.schedule(slot, horizon);
    }

    /// Makes a peer late until its next heartbeat. Returns whether it is known.
    pub(super) fn mark_down<Q: Eq + Hash + ?Sized>(&mut self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.peers.find(key).inspect(|slot| self.edit(*slot, Peer::mark_down)).is_some()
    }

    /// Prepares for the first heartbeat of a restarted peer. Returns whether it is known.
    pub(super) fn mark_restarted<Q: Eq + Hash + ?Sized>(&mut self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.peers.find(key).inspect(|slot| self.edit(*slot, Peer::mark_restarted)).is_some()
    }

    fn edit(&mut self, slot: usize, change: fn(&mut Peer)) {
        if let Some(peer) = self.peers.value_mut(slot) {
            change(peer);
        }
        self.schedule(slot, self.caller.horizon());
    }

    /// Adds a peer without timers, if there is room.
    #[cold]
    fn add(&mut self, key: K, now: Timestamp) -> Option<usize> {
        self.make_room(now).then(|| self.peers.insert(key, Peer::new(now, &self.config)))
    }

    /// Forgets the peers that are dead the longest, until one more fits. Returns whether it does.
    fn make_room(&mut self, now: Timestamp) -> bool {
        while self.peers.len() >= self.config.peers_max {
            let reported = self.forgotten.first();
            let Some(slot) = reported.or_else(|| self.find_unreported(now)) else { return false };
            self.forget(slot);
        }
        true
    }

    /// Returns a dead peer that the caller neither expects nor was told about.
    fn find_unreported(&mut self, now: Timestamp) -> Option<usize> {
        let horizon = self.caller.horizon_at(Timestamp::ORIGIN, now, self.watched());
        while let Some(slot) = self.late.expired(horizon) {
            let (_, peer) = self.peers.get(slot)?;
            if !peer.is_late(horizon, &self.config) {
                self.schedule(slot, horizon);
            } else if peer.state() == State::Up || peer.is_expected {
                // The next poll reports it. Until then, it must not hide the others.
                self.changed.set(slot, peer.late_at(horizon, &self.config));
                self.late.set(slot, NEVER);
            } else {
                return Some(slot);
            }
        }
        None
    }

    /// Sets all timers of a peer.
    fn schedule(&mut self, slot: usize, horizon: Timestamp) {
        let Some((_, peer)) = self.peers.get(slot) else { return };
        self.changed.set(slot, peer.up_at(&self.config));
        self.late.set(slot, peer.late_at(horizon, &self.config));
        self.forgotten.set(slot, peer.forgotten_at(&self.config));
        self.note_silence(slot);
    }

    /// Notes when the silence of a peer began. Without polls, only the peers tell about the caller.
    #[inline]
    fn note_silence(&mut self, slot: usize) {
        if !self.caller.has_polled() {
            self.note_unpolled_silence(slot);
        }
    }

    #[inline(never)] // so that the heartbeats of a caller that polls stay short
    fn note_unpolled_silence(&mut self, slot: usize) {
        let Some((_, peer)) = self.peers.get(slot) else { return };
        self.newest.record(Heard { slot, since: peer.since() });
        self.own_clock.on_edit();
    }

    fn forget(&mut self, slot: usize) {
        self.own_clock.on_edit();
        for timers in [&mut self.changed, &mut self.late, &mut self.forgotten] {
            timers.set(slot, NEVER);
        }
        let peer = self.peers.remove(slot);
        if peer.is_some_and(|peer| self.faster.remove(&(peer.interval(), slot))) {
            self.set_pace();
        }
    }

    /// Records a poll on the common path, where nothing changes. Returns false if the caller must
    /// call [`poll`](Self::poll).
    #[inline]
    pub(super) fn try_poll(&mut self, now: Timestamp) -> bool {
        self.caller.on_poll();
        // The horizon is never after `now`.
        self.changed.earliest() == NEVER
            && now < self.late.earliest()
            && now < self.forgotten.earliest()
            && self.caller.try_call(now)
    }

    /// Returns the next change up to `now`.
    pub(super) fn poll(&mut self, now: Timestamp) -> Option<Change<K>> {
        if self.try_poll(now) {
            return None;
        }
        self.note_any_call(now);
        let change = self.next_change(self.caller.horizon());
        self.caller.on_result(change.is_some());
        self.note_if_idle();
        change
    }

    fn next_change(&mut self, horizon: Timestamp) -> Option<Change<K>> {
        // An `Up` does not wait for its time, which a peer with a wrong clock keeps moving ahead.
        while let Some(slot) = self.late.expired(horizon).or_else(|| self.changed.first()) {
            let state = self.peers.value_mut(slot)?.update(horizon, &self.config);
            self.schedule(slot, horizon);
            let change = match state {
                Some(State::Up) => Change::Up,
                Some(State::Down) => Change::Down,
                Some(State::Awaited) | None => continue,
            };
            return self.peers.get(slot).map(|(key, _)| change(key.clone()));
        }
        while let Some(slot) = self.forgotten.expired(horizon) {
            self.forget(slot);
        }
        None
    }

    /// Returns a horizon before which no silence has an effect.
    fn earliest_silence(&self) -> Timestamp {
        self.late.earliest().min(self.forgotten.earliest())
    }

    /// Returns a time before which no peer changes without a heartbeat.
    pub(super) fn next_deadline(&self) -> Option<Timestamp> {
        let change = self.caller.reaches(self.earliest_silence()).min(self.changed.earliest());
        let call = self.caller.next_call(self.watched());
        (self.peers.len() > 0).then_some(change.min(call))
    }

    /// Returns the peers that are up at `now`.
    pub(super) fn up(&self, now: Timestamp) -> impl Iterator<Item = &K> {
        let horizon = self.caller.ask(Timestamp::ORIGIN, now, self.watched());
        let is_up = move |peer| self.question_about(peer, now).state_at(horizon) == State::Up;
        self.peers.iter().filter_map(move |(key, peer)| is_up(peer).then_some(key))
    }

    /// Returns the peers whose last reported change was "up".
    #[cfg(feature = "tokio")]
    pub(super) fn reported_up(&self) -> impl Iterator<Item = &K> {
        self.peers.iter().filter_map(|(key, peer)| (peer.state() == State::Up).then_some(key))
    }

    /// Returns whether the last reported change of a peer was "up".
    pub(super) fn is_up(&self, key: &K) -> bool {
        self.peers.value_of(key).is_some_and(|peer| peer.state() == State::Up)
    }

    /// Returns the peers whose last reported change was "down", and when each was last heard.
    pub(super) fn down(&self) -> impl Iterator<Item = (&K, Option<Timestamp>)> {
        let down = self.peers.iter().filter(|(_, peer)| peer.state() == State::Down);
        down.map(|(key, peer)| (key, peer.heard()))
    }

    pub(super) fn phi(&self, key: &K, now: Timestamp) -> Option<Phi> {
        self.question(key, now).map(|question| question.phi())
    }

    /// Returns what it takes to judge one peer at `now`.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "most answers need only a part of the question")]
    pub(super) fn question<Q>(&self, key: &Q, now: Timestamp) -> Option<Question<'_>>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        Some(self.question_about(self.peers.value_of(key)?, now))
    }

    #[inline]
    fn question_about<'a>(&'a self, peer: &'a Peer, now: Timestamp) -> Question<'a> {
        Question { peer, config: &self.config, caller: &self.caller, watched: self.watched(), now }
    }

    pub(super) fn remove(&mut self, key: &K) -> bool {
        let Some(slot) = self.peers.find(key) else { return false };
        self.forget(slot);
        self.note_if_idle();
        true
    }

    /// Forgets all peers, but not what is known about the caller.
    pub(super) fn clear(&mut self) {
        let empty = Self::starting_at(self.config, self.caller.start());
        let caller = core::mem::take(&mut self.caller);
        *self = Self { caller, ignored: self.ignored, ..empty };
        self.caller.on_idle();
        self.set_pace();
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &K> {
        self.peers.iter().map(|(key, _)| key)
    }

    pub(super) fn len(&self) -> usize {
        self.peers.len()
    }

    pub(super) const fn ignored(&self) -> u64 {
        self.ignored
    }

    pub(super) const fn caller(&self) -> &Caller {
        &self.caller
    }

    /// Returns the latest time of arrival if the caller never polls, and the peers show that its
    /// clock is ahead of the real one. Otherwise, returns `real`, the time of the real clock.
    pub(super) fn own_time(&self, real: Timestamp) -> Timestamp {
        // The clocks of hosts always differ a little, and that must not help a wrong one to win.
        let limit = real.saturating_add(Nanos::new(self.config.interval.get() / SKEW_PARTS));
        let latest = self.caller.latest();
        let times = self.peers.iter().filter_map(|(_, peer)| peer.heard());
        let may_be_own = !self.caller.has_polled() && latest > limit;
        if may_be_own && self.own_clock.is_ahead_of(limit, times) { latest } else { real }
    }

    /// Returns the number of peers, or 0 if no silence would change any of them. Without polls, it
    /// is 1 if all but one were dead at the last heartbeat.
    #[inline]
    fn watched(&self) -> usize {
        if self.late.earliest().min(self.changed.earliest()) == NEVER {
            return 0;
        }
        if self.caller.has_polled() || self.had_two_live_peers() { self.len() } else { 1 }
    }

    /// Returns whether a second peer was alive when the last heartbeat arrived.
    #[inline]
    fn had_two_live_peers(&self) -> bool {
        let Some(second) = self.newest.second() else { return false };
        // This also covers a peer that was removed just now, which leaves the third one unknown.
        let is_recent = self.caller.latest().saturating_since(second.since) < self.config.shortest;
        is_recent || self.was_alive(second.slot)
    }

    #[inline(never)]
    fn was_alive(&self, slot: usize) -> bool {
        let horizon = self.caller.horizon_of_arrival(Timestamp::ORIGIN, self.caller.latest());
        self.peers.get(slot).is_some_and(|(_, peer)| !peer.is_late(horizon, &self.config))
    }

    fn set_pace(&mut self) {
        let interval = self.faster.first().map_or(self.config.interval, |(interval, _)| *interval);
        self.caller.set_pace(&self.config, interval);
    }
}
