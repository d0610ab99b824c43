//! All peers, and when to look at each of them. The caller passes the time.

use alloc::collections::BTreeSet;
use core::hash::Hash;
use std::sync::{Mutex, PoisonError};

use super::config::Config;
use super::peer::{Peer, State};
use super::slots::Slots;
use super::stall::Calls;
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

/// All peers.
#[derive(Debug)]
pub(super) struct Table<K> {
    config: Config,
    peers: Slots<K, Peer>,
    /// When each peer came up, can be late, and is forgotten.
    came_up: Timers,
    late: Timers,
    forgotten: Timers,
    /// The intervals and slots of the peers that send more often than the settings say.
    faster: BTreeSet<(Nanos, usize)>,
    ignored: u64,
    has_polled: bool,
    calls: Calls,
    /// When [`up`](Self::up) was first called in the caller's last stall.
    first_asked: Mutex<Timestamp>,
}

impl<K: Clone + Eq + Hash> Table<K> {
    pub(super) fn new(config: Config) -> Self {
        let mut table = Self {
            config,
            peers: Slots::new(),
            came_up: Timers::new(),
            late: Timers::new(),
            forgotten: Timers::new(),
            faster: BTreeSet::new(),
            ignored: 0,
            has_polled: false,
            calls: Calls::default(),
            first_asked: Mutex::default(),
        };
        table.set_pace();
        table
    }

    /// Adds a peer that should send heartbeats from `now` on, and keeps it until it is removed.
    pub(super) fn expect(&mut self, key: K, now: Timestamp) {
        self.end_idling(now);
        let slot = self.peers.find(&key).unwrap_or_else(|| {
            self.make_room(); // an expected peer is added even if there is none
            self.peers.insert(key, Peer::new(now, &self.config))
        });
        if let Some(peer) = self.peers.value_mut(slot) {
            peer.is_expected = true;
        }
        self.schedule(slot, now);
    }

    /// Sets a valid interval for one peer. Adds the peer if it is new.
    pub(super) fn set_interval(&mut self, key: K, interval: Nanos, now: Timestamp) {
        self.end_idling(now);
        let Some(slot) = self.peers.find(&key).or_else(|| self.add(key, now)) else { return };
        if let Some(peer) = self.peers.value_mut(slot).filter(|peer| peer.interval() != interval) {
            self.faster.remove(&(peer.interval(), slot));
            self.faster.extend((interval < self.config.interval).then_some((interval, slot)));
            peer.set_interval(interval, now, &self.config);
            self.set_pace();
        }
        self.schedule(slot, now);
    }

    /// Records a heartbeat. Adds the peer if it is new.
    #[inline]
    pub(super) fn heartbeat(&mut self, key: K, seq: Option<u64>, now: Timestamp) {
        let horizon = self.called(now);
        let Some(slot) = self.peers.find(&key).or_else(|| self.add(key, now)) else {
            self.ignored = self.ignored.saturating_add(1);
            return;
        };
        let Some(peer) = self.peers.value_mut(slot) else { return };
        if horizon == now && peer.try_heartbeat(seq, now) {
            self.late.set(slot, peer.suspicious_from());
        } else {
            peer.heartbeat(seq, now, horizon, &self.config);
            self.schedule(slot, horizon);
        }
    }

    /// Adds a peer without timers, if there is room.
    #[cold]
    fn add(&mut self, key: K, now: Timestamp) -> Option<usize> {
        self.make_room().then(|| self.peers.insert(key, Peer::new(now, &self.config)))
    }

    /// Forgets the peers that are dead the longest, until one more fits. Returns whether it does.
    fn make_room(&mut self) -> bool {
        while self.peers.len() >= self.config.peers_max {
            let Some(slot) = self.forgotten.expired(Timestamp::MAX) else { return false };
            self.forget(slot);
        }
        true
    }

    /// Sets all timers of a peer.
    fn schedule(&mut self, slot: usize, horizon: Timestamp) {
        let Some((_, peer)) = self.peers.get(slot) else { return };
        self.came_up.set(slot, peer.up_at(&self.config));
        self.late.set(slot, peer.late_at(horizon, &self.config));
        self.forgotten.set(slot, peer.forgotten_at(&self.config));
    }

    fn forget(&mut self, slot: usize) {
        for timers in [&mut self.came_up, &mut self.late, &mut self.forgotten] {
            timers.set(slot, NEVER);
        }
        let peer = self.peers.remove(slot);
        if peer.is_some_and(|peer| self.faster.remove(&(peer.interval(), slot))) {
            self.set_pace();
        }
    }

    /// Returns the next change up to `now`.
    #[inline]
    pub(super) fn poll(&mut self, now: Timestamp) -> Option<Change<K>> {
        self.has_polled = true;
        let horizon = self.called(now);
        if now < self.came_up.earliest() && horizon < self.earliest_silence() {
            return None;
        }
        self.next_change(now, horizon)
    }

    #[inline(never)]
    fn next_change(&mut self, now: Timestamp, horizon: Timestamp) -> Option<Change<K>> {
        while let Some(slot) = self.late.expired(horizon).or_else(|| self.came_up.expired(now)) {
            let state = self.peers.value_mut(slot)?.update(horizon, &self.config);
            self.schedule(slot, horizon);
            let change = match state {
                Some(State::Up) => Change::Up,
                Some(State::Down) => Change::Down,
                Some(State::Awaited) | None => continue,
            };
            self.calls.on_change();
            return self.peers.get(slot).map(|(key, _)| change(key.clone()));
        }
        while let Some(slot) = self.forgotten.expired(horizon) {
            self.forget(slot);
        }
        None
    }

    /// Returns a horizon before which no silence has an effect.
    #[inline]
    fn earliest_silence(&self) -> Timestamp {
        self.late.earliest().min(self.forgotten.earliest())
    }

    /// Returns a time before which no peer changes without a heartbeat.
    pub(super) fn next_deadline(&self) -> Option<Timestamp> {
        let calls = &self.calls;
        let change = calls.reaches(self.earliest_silence()).min(self.came_up.earliest());
        let call = if self.late.earliest() == NEVER { NEVER } else { calls.next_call() };
        (self.peers.len() > 0).then_some(change.min(call))
    }

    /// Returns the peers that are up at `now`.
    pub(super) fn up(&self, now: Timestamp) -> impl Iterator<Item = &K> {
        let horizon = self.horizon(now);
        let is_up = move |peer: &Peer| peer.state_at(horizon, &self.config) == State::Up;
        self.peers.iter().filter_map(move |(key, peer)| is_up(peer).then_some(key))
    }

    /// Returns the peers whose last reported change was "up".
    #[cfg(feature = "tokio")]
    pub(super) fn reported_up(&self) -> impl Iterator<Item = &K> {
        self.peers.iter().filter_map(|(key, peer)| (peer.state() == State::Up).then_some(key))
    }

    pub(super) fn phi(&self, key: &K, now: Timestamp) -> Option<Phi> {
        self.peers.get(self.peers.find(key)?).map(|(_, peer)| peer.phi(now, &self.config))
    }

    pub(super) fn remove(&mut self, key: &K) -> bool {
        self.peers.find(key).inspect(|slot| self.forget(*slot)).is_some()
    }

    pub(super) fn len(&self) -> usize {
        self.peers.len()
    }

    pub(super) const fn ignored(&self) -> u64 {
        self.ignored
    }

    /// Records a call of `heartbeat` or `poll`. Returns the horizon.
    #[inline]
    fn called(&mut self, now: Timestamp) -> Timestamp {
        if self.calls.try_record(now) { now } else { self.calls.record(now, self.stall_max()) }
    }

    /// Notes that the caller had no reason to call until `now`, if no peer is watched.
    fn end_idling(&mut self, now: Timestamp) {
        if self.late.earliest() == NEVER {
            self.called(now);
        }
    }

    /// Returns the horizon for a question. Questions do not show that the caller reads, so they
    /// change no later result of `poll`.
    fn horizon(&self, now: Timestamp) -> Timestamp {
        let mut first_asked = self.first_asked.lock().unwrap_or_else(PoisonError::into_inner);
        if !self.calls.is_absent_at(*first_asked) {
            *first_asked = now;
        }
        // A caller that keeps asking runs. In the end, it must have had nothing to deliver.
        let doubt = if self.has_polled { self.config.doubt() } else { self.config.interval };
        if now >= first_asked.saturating_add(doubt) {
            return now;
        }
        let mut calls = self.calls;
        calls.record(now, self.stall_max())
    }

    /// Returns the longest gap between calls that can be the caller's fault.
    fn stall_max(&self) -> Nanos {
        match (self.late.earliest(), self.has_polled, self.peers.len()) {
            // No call was asked for, or the gap is just the silence of the only peer.
            (NEVER, _, _) | (_, false, ..=1) => Nanos::ZERO,
            // A caller that never polls has no timer. It also makes no calls if all peers are dead.
            (_, false, _) => self.config.doubt(),
            (_, true, _) => Nanos::MAX,
        }
    }

    fn set_pace(&mut self) {
        let interval = self.faster.first().map_or(self.config.interval, |(interval, _)| *interval);
        self.calls.set_pace(interval, self.config.shortest_at(interval));
    }
}
