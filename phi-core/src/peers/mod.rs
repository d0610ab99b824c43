//! The peers of a program: which of them are up.
//!
//! This file adds the current time. The [`table`] decides.

#![expect(clippy::disallowed_types, reason = "this is for programs with `std`")]

mod config;
mod peer;
mod slots;
mod stall;
mod table;
#[cfg(test)]
mod tests;
mod timers;
#[cfg(feature = "tokio")]
mod wait;

use core::hash::Hash;
use core::time::Duration;
use std::time::Instant;

pub use self::config::Config;
pub use self::table::Change;

use self::table::Table;
use crate::clock::{Clock, now};
use crate::phi::Phi;

/// Tells which peers are up, from the heartbeats that they send.
///
/// You choose the key `K` that names a peer, such as a `SocketAddr` or a `String`. Pass on each
/// heartbeat, and ask for changes:
///
/// - With tokio, wait for [`changed`](Self::changed) next to your socket (feature `tokio`).
/// - Otherwise, call [`poll`](Self::poll) at each [`next_deadline`](Self::next_deadline).
///
/// ```
/// use std::time::{Duration, Instant};
/// use phi_core::{Change, Peers};
///
/// let mut peers = Peers::responsive(Duration::from_secs(1)); // how often each should be heard
/// peers.expect("db-1"); // it should be there, so you hear of it even if it never speaks
/// peers.heartbeat("db-2");
///
/// assert_eq!(peers.poll(Instant::now()), Some(Change::Up("db-2")));
/// assert!(peers.up().eq([&"db-2"]));
///
/// let in_a_minute = Instant::now() + Duration::from_secs(60);
/// assert!(peers.next_deadline() < Some(in_a_minute)); // wait until then, unless one speaks
/// ```
///
/// # When a peer is down
///
/// A peer is down when it has been silent for 3 to 30 intervals. In between, its history and the
/// [preset](crate#presets) decide. [`Config`] changes these limits.
///
/// - **New peers.** A peer that you have not heard before is up from its first heartbeat on.
/// - **Expected peers.** [`expect`](Self::expect) a peer that should be there. If it never speaks,
///   it is down after 4.4 intervals, or after 28 with [`new`](Self::new).
/// - **Restarts.** If you pass [heartbeat numbers](Self::heartbeat_seq), late and repeated
///   heartbeats cannot revive a dead peer. A peer may restart and count from the beginning.
/// - **Peers that are gone.** A peer is forgotten after 100 times the longest silence, or when a
///   new one [needs its room](Config::with_max_peers), unless you expect it. If it comes back, it
///   is a new peer.
///
/// # When your program is slow
///
/// No peer is down because your program was stopped, or took long to handle changes. After such a
/// pause, you have one interval (that of the fastest peer) to pass on the heartbeats that waited.
///
/// A program that reads in rounds, say every 5 s, must read all that waits in each round. It hears
/// of a crash one round after the round in which the peer was overdue.
#[derive(Debug)]
pub struct Peers<K> {
    clock: Clock,
    table: Table<K>,
    /// Publishes which peers are up.
    #[cfg(feature = "tokio")]
    live: Option<wait::Live<K>>,
}

impl<K: Clone + Eq + Hash> Peers<K> {
    /// Watches peers that should send a heartbeat every `interval`. A silent peer is down after 3
    /// to 4.4 intervals, unless it was late repeatedly. Start with this [preset](crate#presets).
    ///
    /// An interval of 0 counts as 1 ns, and one above 13 days as 13 days. [`Config::responsive`]
    /// returns an error instead.
    #[must_use]
    pub fn responsive(interval: Duration) -> Self {
        Self::with_config(Config { is_responsive: true, ..Config::for_nearest(interval) })
    }

    /// Watches peers that should send a heartbeat every `interval`, with the default [`Config`].
    /// This [preset](crate#presets) has fewer false alarms, but waits long for new peers.
    ///
    /// The interval must be true. A peer that sends less often looks dead.
    ///
    /// An interval of 0 counts as 1 ns, and one above 13 days as 13 days.
    /// [`Config::for_interval`] returns an error instead.
    #[must_use]
    pub fn new(interval: Duration) -> Self {
        Self::with_config(Config::for_nearest(interval))
    }

    /// Watches peers with your own settings.
    #[must_use]
    pub fn with_config(config: Config) -> Self {
        Self {
            clock: Clock::from_origin(now()),
            table: Table::new(config),
            #[cfg(feature = "tokio")]
            live: None,
        }
    }

    /// Expects heartbeats of this peer from now on. If none comes, the peer is reported as down.
    ///
    /// The peer is never forgotten, until you [remove](Self::remove) it.
    pub fn expect(&mut self, key: K) {
        self.table.expect(key, self.clock.at(now()));
    }

    /// Sets how often one peer sends from now on, in the range of [`new`](Self::new). Its limits
    /// for silences, and what was learnt about it, scale with the interval.
    ///
    /// An unknown peer is added if there is room, and is down if it never speaks. A peer that is
    /// forgotten loses its interval: [expect](Self::expect) it, or call this with each heartbeat.
    ///
    /// ```
    /// # use std::time::Duration;
    /// let mut peers = phi_core::Peers::responsive(Duration::from_secs(1));
    /// peers.set_interval("sensor", Duration::from_secs(60));
    /// ```
    pub fn set_interval(&mut self, key: K, interval: Duration) {
        let interval = Config::for_nearest(interval).interval;
        self.table.set_interval(key, interval, self.clock.at(now()));
    }

    /// Records a heartbeat that arrives now. Any message of the peer can count as one.
    ///
    /// The sender's address can be forged. If that matters, check the message first.
    pub fn heartbeat(&mut self, key: K) {
        self.heartbeat_at(key, None, now());
    }

    /// Records the heartbeat with the number `seq` that arrives now.
    ///
    /// The peer counts its heartbeats, and may start at any number. So lost heartbeats do not make
    /// it look slow, and late or repeated ones do not make it look alive.
    ///
    /// A number that looks like a restart (0, 1, or 32 below the highest) begins a new silence for
    /// a peer that is up, and so do rising numbers after it. A peer that is down must prove its
    /// restart, as [`Detector::heartbeat_seq`](crate::Detector::heartbeat_seq) describes.
    pub fn heartbeat_seq(&mut self, key: K, seq: u64) {
        self.heartbeat_at(key, Some(seq), now());
    }

    /// Records a heartbeat that arrived `at` a known time, with or without a number.
    ///
    /// Use this if the kernel or another thread has noted the time.
    #[inline]
    pub fn heartbeat_at(&mut self, key: K, seq: Option<u64>, at: impl Into<Instant>) {
        self.table.heartbeat(key, seq, self.clock.at(at));
    }

    /// Returns the next change up to `now`, or `None` if there is no other change.
    ///
    /// Call this until it returns `None`, after heartbeats and at each
    /// [`next_deadline`](Self::next_deadline). If no peer is silent, it takes constant time.
    #[inline]
    pub fn poll(&mut self, now: impl Into<Instant>) -> Option<Change<K>> {
        let change = self.table.poll(self.clock.at(now))?;
        #[cfg(feature = "tokio")]
        if let Some(live) = &self.live {
            live.publish(&change);
        }
        Some(change)
    }

    /// Returns when to call [`poll`](Self::poll) next, or `None` if there are no peers.
    ///
    /// There is no change before that time, unless a heartbeat arrives. There may be no change at
    /// that time either: with the presets, it is at most half an interval away while a peer is up.
    /// That is how pauses of your program are noticed.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Instant> {
        self.table.next_deadline().map(|deadline| self.clock.instant(deadline))
    }

    /// Returns the peers that are not down now, in any order. Some of them may have been silent for
    /// a while. This looks at every peer.
    ///
    /// After a [pause](Self#when-your-program-is-slow), these are the peers from before it. If you
    /// keep asking, but neither poll nor pass on heartbeats, that ends after 30 intervals.
    ///
    /// A program that has never polled has less protection: a time without heartbeats only counts
    /// as its pause if there are several peers, and up to 30 intervals.
    pub fn up(&self) -> impl Iterator<Item = &K> {
        self.table.up(self.clock.at(now()))
    }

    /// Returns φ of a peer now, or `None` if the peer is unknown.
    ///
    /// φ is the bare suspicion. The shortest silence does not change it, so φ can be high although
    /// the peer is up. After the longest silence, or the limit of
    /// [`Responsive`](crate::Responsive), it is [`Phi::MAX`].
    #[must_use]
    pub fn phi(&self, key: &K) -> Option<Phi> {
        self.table.phi(key, self.clock.at(now()))
    }

    /// Forgets a peer, for example because it said good-bye. Returns whether it was known.
    ///
    /// There is no [`Change`] for this. If the peer speaks again, it is a new peer.
    pub fn remove(&mut self, key: &K) -> bool {
        #[cfg(feature = "tokio")]
        if let Some(live) = &self.live {
            live.remove(key);
        }
        self.table.remove(key)
    }

    /// Returns the number of peers that are known, up or not.
    #[must_use]
    pub fn len(&self) -> usize {
        self.table.len()
    }

    /// Returns true if no peer is known.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.table.len() == 0
    }

    /// Returns how many heartbeats were ignored because there were
    /// [too many peers](Config::with_max_peers).
    #[must_use]
    pub const fn ignored(&self) -> u64 {
        self.table.ignored()
    }
}
