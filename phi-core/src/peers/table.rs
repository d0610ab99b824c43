//! All peers, and when to look at each of them. The caller passes the time.

use alloc::borrow::ToOwned;
use alloc::collections::BTreeSet;
use core::borrow::Borrow;
use core::hash::Hash;

use super::caller::Caller;
use super::config::Config;
use super::peer::{Beat, Peer, State};
use super::slots::Slots;
use super::status::Question;
use super::timers::{NEVER, Timers};
use crate::phi::Phi;
use crate::time::{Nanos, Timestamp};

/// A change of one peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Change<K> {
    /// The peer sends heartbeats.
    Up(K),
    /// The peer has been silent for too long.
    Down(K),
}

/// The time of a heartbeat, and where that time comes from.
#[derive(Clone, Copy, Debug)]
pub(super) enum Arrival {
    /// The time of the call that passed it on.
    Read(Timestamp),
    /// A time that the caller gave.
    Stamped(Timestamp),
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
        };
        table.set_pace();
        table
    }

    /// Adds a peer that should send heartbeats from `now` on, and keeps it until it is removed.
    pub(super) fn expect(&mut self, key: K, now: Timestamp) {
        let now = now.max(self.caller.listened_until());
        self.caller.watch_from(now, self.is_watching());
        let slot = self.peers.find(&key).unwrap_or_else(|| {
            self.make_room(self.caller.last_call()); // a full table still takes an expected peer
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
            let last_call = self.caller.last_call();
            self.peers.values_mut().for_each(|peer| peer.postpone(last_call, given));
        }
    }

    /// Sets a valid interval for one peer. Adds the peer if it is new.
    pub(super) fn set_interval(&mut self, key: K, interval: Nanos, now: Timestamp) {
        self.caller.watch_from(now, self.is_watching());
        let Some(slot) = self.peers.find(&key).or_else(|| self.add(key, now)) else { return };
        let is_watching = self.is_watching();
        if let Some(peer) = self.peers.value_mut(slot).filter(|peer| peer.interval() != interval) {
            self.faster.remove(&(peer.interval(), slot));
            self.faster.extend((interval < self.config.interval).then_some((interval, slot)));
            // Without polls, no report has recorded that the peer is down.
            let is_down = !self.caller.has_polled() && peer.is_late(now, &self.config);
            if interval < peer.interval() && !is_down {
                peer.excuse_silence(now); // it was in order at the longer interval
            }
            peer.set_interval(interval, &self.config);
            self.caller.settle(now, is_watching);
            self.set_pace();
        }
        self.schedule(slot, now);
    }

    /// Records a heartbeat that the caller reads `now`.
    #[inline]
    pub(super) fn heartbeat(&mut self, key: K, seq: Option<u64>, now: Timestamp) {
        let arrival = self.note_call(now);
        self.record(self.peers.find(&key), || key, seq, arrival);
    }

    /// Records a heartbeat that arrived `at`, and that the caller may have read much later.
    #[inline]
    pub(super) fn heartbeat_at(&mut self, key: K, seq: Option<u64>, at: Timestamp) {
        let arrival = self.note_arrival(at);
        self.record(self.peers.find(&key), || key, seq, arrival);
    }

    /// Notes that the caller reads a heartbeat `now`.
    #[inline]
    pub(super) fn note_call(&mut self, now: Timestamp) -> Arrival {
        if !self.caller.try_call(now) {
            self.note_any_call(now);
        }
        Arrival::Read(self.caller.last_call())
    }

    #[inline(never)]
    fn note_any_call(&mut self, now: Timestamp) {
        let is_watching = self.is_watching();
        if is_watching && self.caller.was_idle_until(now) {
            // Only this call shows how old the heartbeats were that ended the idle time.
            for slot in self.peers.slots_where(|peer| peer.has_stale_streak(now, &self.config)) {
                self.edit(slot, Peer::end_streak);
            }
        }
        self.caller.on_call(now, is_watching);
    }

    fn note_if_idle(&mut self) {
        if !self.is_watching() {
            self.caller.on_idle();
        }
    }

    /// Notes a time of arrival that the caller has passed.
    #[inline]
    pub(super) fn note_arrival(&mut self, at: Timestamp) -> Arrival {
        if !self.caller.try_arrival(at) {
            self.caller.on_arrival(at, self.is_watching());
        }
        Arrival::Stamped(at)
    }

    #[inline]
    fn beat(&self, seq: Option<u64>, arrival: Arrival) -> Beat {
        match arrival {
            Arrival::Read(at) => Beat { seq, at, since: at, is_stamped: false },
            Arrival::Stamped(at) => {
                // If the heartbeat waited beyond a call, the next ones may still be waiting.
                let since = at.max(self.caller.listened_until());
                Beat { seq, at, since, is_stamped: true }
            }
        }
    }

    /// Records a heartbeat whose time was noted. Only a new peer needs a copy of the key.
    #[inline]
    pub(super) fn record_ref<Q>(&mut self, key: &Q, seq: Option<u64>, arrival: Arrival)
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ToOwned<Owned = K> + ?Sized,
    {
        self.record(self.peers.find(key), || key.to_owned(), seq, arrival);
    }

    #[inline]
    fn record(
        &mut self,
        slot: Option<usize>,
        key: impl FnOnce() -> K,
        seq: Option<u64>,
        arrival: Arrival,
    ) {
        let beat = self.beat(seq, arrival);
        if let Some((slot, peer)) = slot.and_then(|slot| Some((slot, self.peers.value_mut(slot)?)))
            && peer.try_heartbeat(beat)
        {
            return self.late.set(slot, peer.suspicious_from());
        }
        self.record_any(slot, key, seq, arrival);
    }

    /// Records any heartbeat. Adds the peer if it has no slot.
    #[inline(never)]
    fn record_any(
        &mut self,
        slot: Option<usize>,
        key: impl FnOnce() -> K,
        seq: Option<u64>,
        arrival: Arrival,
    ) {
        let beat = self.beat(seq, arrival);
        let known = slot.and_then(|slot| self.peers.get(slot));
        if known.is_some_and(|(_, peer)| peer.is_repeat(beat)) {
            return;
        }
        self.caller.watch_from(beat.since, self.is_watching());
        let Some(slot) = slot.or_else(|| self.add(key(), beat.since)) else {
            self.ignored = self.ignored.saturating_add(1);
            return;
        };
        let Some(peer) = self.peers.value_mut(slot) else { return };
        let is_stale = peer.is_stale(beat.at, self.caller.listened_until(), &self.config);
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
        let horizon = self.caller.horizon_at(now, self.is_watching());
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
    }

    fn forget(&mut self, slot: usize) {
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
        let call = self.caller.next_call(self.is_watching());
        (self.peers.len() > 0).then_some(change.min(call))
    }

    /// Returns the peers that are up at `now`.
    pub(super) fn up(&self, now: Timestamp) -> impl Iterator<Item = &K> {
        let is_up = move |peer| self.question_about(peer, now).is_up();
        self.peers.iter().filter_map(move |(key, peer)| is_up(peer).then_some(key))
    }

    /// Returns the peers whose last reported change was "up".
    #[cfg(feature = "tokio")]
    pub(super) fn reported_up(&self) -> impl Iterator<Item = &K> {
        self.peers.iter().filter_map(|(key, peer)| (peer.state() == State::Up).then_some(key))
    }

    /// Returns whether the last reported change of a peer was "up".
    pub(super) fn is_up<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.peers.value_of(key).is_some_and(|peer| peer.state() == State::Up)
    }

    /// Returns the peers that are down, and when each was last heard. Once the caller polls, these
    /// are only those whose last reported change was "down".
    pub(super) fn down(&self, now: Timestamp) -> impl Iterator<Item = (&K, Option<Timestamp>)> {
        let is_down = move |peer: &Peer| {
            (peer.state() == State::Down || !self.caller.has_polled())
                && self.question_about(peer, now).state() == State::Down
        };
        let down = self.peers.iter().filter(move |(_, peer)| is_down(peer));
        down.map(|(key, peer)| (key, peer.heard()))
    }

    pub(super) fn phi<Q: Eq + Hash + ?Sized>(&self, key: &Q, now: Timestamp) -> Option<Phi>
    where
        K: Borrow<Q>,
    {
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
        let is_watching = self.is_watching();
        Question { peer, config: &self.config, caller: &self.caller, is_watching, now }
    }

    pub(super) fn remove<Q: Eq + Hash + ?Sized>(&mut self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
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

    /// Returns whether a silence would change any peer.
    #[inline]
    fn is_watching(&self) -> bool {
        // The timers give only a lower bound, which can outlast the last peer.
        self.len() > 0 && self.late.earliest().min(self.changed.earliest()) != NEVER
    }

    fn set_pace(&mut self) {
        let interval = self.faster.first().map_or(self.config.interval, |(interval, _)| *interval);
        self.caller.set_pace(&self.config, interval);
    }
}
