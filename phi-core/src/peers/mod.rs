//! The peers of a program: which of them are up.
//!
//! This file adds the current time. The [`table`] decides.

#![expect(clippy::disallowed_types, reason = "this is for programs with `std`")]

mod absence;
mod caller;
mod config;
mod pauses;
mod peer;
mod recount;
mod slots;
mod table;
#[cfg(test)]
mod tests;
mod timers;
#[cfg(feature = "tokio")]
mod wait;

use alloc::borrow::ToOwned;
use core::borrow::Borrow;
use core::hash::Hash;
use core::time::Duration;
use std::time::Instant;

pub use self::config::Config;
pub use self::table::Change;

use self::table::Table;
use crate::clock::{Clock, now};
use crate::phi::Phi;
use crate::time::Timestamp;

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
///   heartbeats do not revive a dead peer, unless they look like a peer that counts from the
///   beginning again.
/// - **Other evidence.** If your program knows more, call [`mark_down`](Self::mark_down) or
///   [`mark_restarted`](Self::mark_restarted).
/// - **Busy peers.** Messages without a number that are less than half an interval apart end the
///   silence, but are learnt as one heartbeat per interval. So bursts do not shorten the timeout.
/// - **Peers that are gone.** A peer is forgotten after 100 times the longest silence, or when a
///   new one [needs its room](Config::with_max_peers), unless you expect it. If it comes back, it
///   is a new peer.
///
/// # Outages and crash loops
///
/// A silence is an *outage* if it takes the peer down and lasts more than 10 intervals. Outages are
/// [not learnt](Config::with_outage_learning), so they do not delay the next `Down`.
///
/// All other silences are learnt, and can raise the timeout to 30 intervals. So three kinds of
/// crash loop go unreported, at once or after a few rounds:
///
/// | crash loop | why it stays hidden |
/// |---|---|
/// | silences of at most 10 intervals | It looks like a busy peer. |
/// | only one heartbeat or burst in each life | It looks like a sender that has become slow. |
/// | silences below the current timeout | The peer is never down. `new` starts at 28 intervals. |
///
/// To hear of every silence above some length, make that length the [longest
/// silence](Config::with_silence). A silence that ends with a known restart is never learnt, so it
/// also helps to number the heartbeats of each life from 0.
///
/// # When your program is slow
///
/// Your program *listens* while it calls [`poll`](Self::poll), [`heartbeat`](Self::heartbeat) or
/// [`heartbeat_seq`](Self::heartbeat_seq) at least once per interval, or has no peer to watch.
/// Waiting for [`changed`](Self::changed) is enough. A longer gap between these calls is a *pause*,
/// and so is the time from a change to the next call.
///
/// **A pause counts as silence only after your program has listened for 3 more intervals. Once a
/// peer is overdue, `poll` reports it within 3.1 intervals of listening.**
///
/// A program that hardly listens must still find its dead peers. So two more times count as
/// listening:
///
/// - The last part of a long gap, as far as needed for 1.5 intervals since the previous long gap.
/// - Whenever `poll` returns `None`, a tenth of the time for the changes before, at most 1.5
///   intervals.
///
/// | your program | a punctual peer | a dead peer |
/// |---|---|---|
/// | stops once, for any time | stays up | is down 3 intervals later, if it is overdue |
/// | stops twice, and then reads all that waits | stays up | the same |
/// | stops three times before it reads | can be down | is down |
/// | reads all that waits in rounds | stays up | is down within two rounds after the overdue one |
/// | always handles changes | can be down if you lag 20 intervals | is down 30 intervals late |
///
/// The intervals are those of the fastest peer. With a [shortest silence](Config::with_silence) of
/// your own, that silence replaces the 3 intervals, and the other times change with it.
///
/// # Testing
///
/// A test that advances its clock and asks once looks like a program that has stalled. Turn [pause
/// detection](Config::with_pause_detection) off to get the verdict at once:
///
/// ```
/// use std::time::{Duration, Instant};
/// use phi_core::{Change, Config, Peers};
///
/// let config = Config::responsive(Duration::from_secs(1))?.with_pause_detection(false);
/// let mut peers = Peers::with_config(config);
/// let start = Instant::now();
/// peers.heartbeat_at("db-1", None, start);
/// assert_eq!(peers.poll(start), Some(Change::Up("db-1")));
/// assert_eq!(peers.poll(start + Duration::from_secs(60)), Some(Change::Down("db-1")));
/// # Ok::<(), phi_core::ConfigError>(())
/// ```
#[derive(Debug)]
pub struct Peers<K> {
    clock: Clock,
    /// The last time that the caller gave, in both forms.
    given: (Instant, Timestamp),
    table: Table<K>,
    /// Whether a peer may have been added on our clock since the clocks were last compared.
    has_added: bool,
    /// Publishes which peers are up.
    #[cfg(feature = "tokio")]
    live: Option<wait::Live<K>>,
}

impl<K: Clone + Eq + Hash> Peers<K> {
    /// Watches peers that should send a heartbeat every `interval`. A silent peer is down after 3
    /// to 4.4 intervals, unless it was late repeatedly. Start with this [preset](crate#presets).
    ///
    /// After repeated lateness, it can wait up to 30 intervals, and so miss a shorter outage.
    /// [`Config::with_silence`] lowers that limit.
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
    /// For a peer that is new or was late, it can miss an outage of less than 30 intervals.
    /// [`Config::with_silence`] lowers that limit.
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
        let origin = now();
        Self {
            clock: Clock::from_origin(origin),
            given: (origin, Timestamp::ORIGIN),
            table: Table::new(config),
            has_added: false,
            #[cfg(feature = "tokio")]
            live: None,
        }
    }

    /// Expects heartbeats of this peer from now on. If none comes, the peer is reported as down.
    ///
    /// The peer is never forgotten, until you [remove](Self::remove) it.
    pub fn expect(&mut self, key: K) {
        self.has_added = true;
        self.table.expect(key, self.now());
    }

    /// [Expects](Self::expect) heartbeats of this peer from `at` on, for programs with a clock of
    /// their own. A time before the latest call of [`poll`](Self::poll) counts as the time of that
    /// call. The silence of a peer that is already known does not start again.
    pub fn expect_at(&mut self, key: K, at: impl Into<Instant>) {
        self.table.expect(key, self.clock.at(at));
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
        self.has_added = true;
        self.table.set_interval(key, interval, self.now());
    }

    /// Records a heartbeat that arrives now. Any message of the peer can count as one.
    ///
    /// The sender's address can be forged. If that matters, check the message first.
    pub fn heartbeat(&mut self, key: K) {
        self.table.heartbeat(key, None, self.clock.now());
    }

    /// Records the heartbeat with the number `seq` that arrives now.
    ///
    /// The peer counts its heartbeats, and may start at any number. So lost heartbeats do not make
    /// it look slow, and late or repeated ones do not make it look alive. Number only the regular
    /// heartbeats, and pass other messages to [`heartbeat`](Self::heartbeat).
    ///
    /// A number that looks like a restart (0, 1, or 32 below the highest) begins a new silence for
    /// a peer that is up, and so do rising numbers after it. A peer that is down must prove its
    /// restart with three rising numbers, in one of two ways:
    ///
    /// - They start at 0 or 1, and arrive half an interval to 10 intervals apart.
    /// - They are all at least 32 below the highest one.
    ///
    /// Copies that arrive in such a pattern do revive a dead peer, until they stop.
    pub fn heartbeat_seq(&mut self, key: K, seq: u64) {
        self.table.heartbeat(key, Some(seq), self.clock.now());
    }

    /// Records a heartbeat that arrived `at` a known time, with or without a number.
    ///
    /// Use this if the kernel or another thread has noted the time.
    ///
    /// The time does not show that your program [listens](Self#when-your-program-is-slow), so poll
    /// at least once per interval. If a heartbeat waited beyond a call of `poll`, the next silence
    /// starts at that call.
    ///
    /// A time in the future keeps the peer up until then, unless a heartbeat with an ordinary time
    /// follows and corrects it.
    #[inline]
    pub fn heartbeat_at(&mut self, key: K, seq: Option<u64>, at: impl Into<Instant>) {
        let at = self.convert(at.into());
        self.note_given(at);
        self.table.heartbeat_at(key, seq, at);
    }

    /// Records a heartbeat that arrives now, with or without a [number](Self::heartbeat_seq). The
    /// key is borrowed, and is copied only for a new peer.
    ///
    /// ```
    /// # use std::time::Duration;
    /// let mut peers = phi_core::Peers::<String>::responsive(Duration::from_secs(1));
    /// peers.heartbeat_ref("db-1", None);
    /// assert!(peers.up().eq(["db-1"]));
    /// ```
    pub fn heartbeat_ref<Q>(&mut self, key: &Q, seq: Option<u64>)
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ToOwned<Owned = K> + ?Sized,
    {
        let at = self.table.note_call(self.clock.now());
        self.table.record_ref(key, seq, at);
    }

    /// Does the same as [`heartbeat_at`](Self::heartbeat_at), with a borrowed key.
    #[inline]
    pub fn heartbeat_ref_at<Q>(&mut self, key: &Q, seq: Option<u64>, at: impl Into<Instant>)
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ToOwned<Owned = K> + ?Sized,
    {
        let at = self.convert(at.into());
        self.note_given(at);
        self.table.note_arrival(at);
        self.table.record_ref(key, seq, at);
    }

    /// Takes a peer down at once, for example because it refused a connection. Returns whether the
    /// peer is known. An unknown one is not added.
    ///
    /// The next [`poll`](Self::poll) reports the change. A new heartbeat removes the mark, so pass
    /// on those that wait first. The silence until then is not learnt.
    ///
    /// ```
    /// # use std::time::{Duration, Instant};
    /// # use phi_core::{Change, Peers};
    /// let mut peers = Peers::responsive(Duration::from_secs(1));
    /// peers.heartbeat_seq("db-1", 500);
    /// assert_eq!(peers.poll(Instant::now()), Some(Change::Up("db-1")));
    ///
    /// peers.mark_down("db-1"); // connection refused
    /// assert_eq!(peers.poll(Instant::now()), Some(Change::Down("db-1")));
    ///
    /// peers.mark_restarted("db-1"); // it has connected with a new process ID
    /// peers.heartbeat_seq("db-1", 0);
    /// assert_eq!(peers.poll(Instant::now()), Some(Change::Up("db-1")));
    /// ```
    pub fn mark_down<Q: Eq + Hash + ?Sized>(&mut self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.table.mark_down(key)
    }

    /// Notes that a peer has restarted. Returns whether the peer is known.
    ///
    /// Call this before you pass on the first heartbeat of the new process. That heartbeat then
    /// counts with any number, and the silence before it is not learnt. What was learnt earlier
    /// stays. The call itself is not a heartbeat, so a peer that restarts but never speaks goes
    /// down as usual.
    pub fn mark_restarted<Q: Eq + Hash + ?Sized>(&mut self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.table.mark_restarted(key)
    }

    /// Returns the next change up to `now`, or `None` if there is no other change.
    ///
    /// Call this until it returns `None`, after heartbeats and at each
    /// [`next_deadline`](Self::next_deadline). If no peer is silent, it takes constant time.
    #[inline]
    pub fn poll(&mut self, now: impl Into<Instant>) -> Option<Change<K>> {
        let now = self.convert(now.into());
        if self.table.try_poll(now) { None } else { self.poll_any(now) }
    }

    #[inline(never)]
    fn poll_any(&mut self, now: Timestamp) -> Option<Change<K>> {
        self.note_given(now);
        let change = self.table.poll(now)?;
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
        self.table.up(self.now())
    }

    /// Returns whether the last change of this peer was [`Change::Up`].
    ///
    /// Unlike [`up`](Self::up), this reads no clock. It follows the changes that
    /// [`poll`](Self::poll) returns, so it is always false in a program that never polls.
    #[must_use]
    pub fn is_up(&self, key: &K) -> bool {
        self.table.is_up(key)
    }

    /// Returns the peers whose last change was [`Change::Down`], in any order. Each comes with the
    /// time of its last heartbeat, or `None` if it never spoke. This looks at every peer.
    ///
    /// A peer stays in this list until it is up, removed or [forgotten](Self#when-a-peer-is-down).
    pub fn down(&self) -> impl Iterator<Item = (&K, Option<Instant>)> {
        self.table.down().map(|(key, heard)| (key, heard.map(|at| self.clock.instant(at))))
    }

    /// Returns φ of a peer now, or `None` if the peer is unknown.
    ///
    /// φ is the bare suspicion. The shortest silence does not change it, so φ can be high although
    /// the peer is up. After the longest silence, or the limit of
    /// [`Responsive`](crate::Responsive), it is [`Phi::MAX`]. So it is for a peer that is [marked
    /// down](Self::mark_down).
    ///
    /// φ omits the pauses of your program that do not count yet, as [`up`](Self::up) does.
    #[must_use]
    pub fn phi(&self, key: &K) -> Option<Phi> {
        self.table.phi(key, self.now())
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

    /// [Removes](Self::remove) all peers, for example because this program is no longer the leader.
    /// The settings and the count of [`ignored`](Self::ignored) heartbeats stay.
    pub fn clear(&mut self) {
        #[cfg(feature = "tokio")]
        if let Some(live) = &self.live {
            live.clear();
        }
        self.table.clear();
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

    /// Returns the current time. The caller's clock wins if it is ahead.
    fn now(&self) -> Timestamp {
        self.clock.now().max(self.table.latest())
    }

    /// Notes a time that the caller has passed. It can come from another clock.
    #[inline]
    fn note_given(&mut self, time: Timestamp) {
        if self.has_added {
            self.compare_clocks(time);
        }
    }

    /// Converts a given time. A poll often gets the time of the heartbeat before it.
    #[inline]
    fn convert(&mut self, instant: Instant) -> Timestamp {
        if instant != self.given.0 {
            self.given = (instant, self.clock.at(instant));
        }
        self.given.1
    }

    #[cold]
    fn compare_clocks(&mut self, given: Timestamp) {
        self.has_added = false;
        self.table.adopt_clock(given, self.now());
    }
}
