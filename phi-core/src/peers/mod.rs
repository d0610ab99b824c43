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
mod status;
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
pub use self::status::Status;
pub use self::table::Change;

use self::table::Table;
use crate::clock::{Clock, now};
use crate::phi::Phi;
use crate::time::Timestamp;

/// Tells which peers are up, from the heartbeats that they send.
///
/// You choose the key `K` that names a peer, such as a `SocketAddr` or a `String`. Pass on each
/// heartbeat, and ask whether a peer [is available](Self::is_available):
///
/// ```
/// use std::time::Duration;
/// use phi_core::Peers;
///
/// let mut peers = Peers::responsive(Duration::from_secs(1)); // how often each should be heard
/// peers.heartbeat("db-1"); // for each message
/// assert!(peers.is_available("db-1"));
/// ```
///
/// To hear of each change, wait for [`changed`](Self::changed) next to your socket (feature
/// `tokio`), or call [`poll`](Self::poll) at each [`next_deadline`](Self::next_deadline). `Peers`
/// then also notices a pause of your program, and blames no peer for it.
///
/// A peer is up from its first heartbeat on. It is down when it has been silent for 3 to 30
/// intervals. In between, its history and the [preset](crate#presets) decide. [`Config`] changes
/// these limits, and the [guide](crate::guide) has the exact rules.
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
    /// It learns a stall of n intervals only if that recurs within 700 / n heartbeats, so rarer
    /// stalls are reported each time. After repeated lateness, it can wait up to 30 intervals, and
    /// so miss a shorter outage. [`Config::with_silence`] lowers that limit.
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
        let start = now();
        let clock = Clock::with_past(start);
        Self {
            clock,
            given: (start, clock.at(start)),
            table: Table::starting_at(config, clock.at(start)),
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
    /// The guide says how a [restart](crate::guide#restarts-of-a-peer) is recognised.
    pub fn heartbeat_seq(&mut self, key: K, seq: u64) {
        self.table.heartbeat(key, Some(seq), self.clock.now());
    }

    /// Records a heartbeat that arrived `at` a known time, with or without a number.
    ///
    /// Use this if the kernel or a queue has noted the time, or to pass on saved times after a
    /// restart. A heartbeat that is older than the longest silence [brings no peer
    /// up](crate::guide#times-of-arrival). Unlike `heartbeat`, it does not replace a regular poll.
    ///
    /// A time that you [pass again](crate::guide#last-seen-times-from-a-database) without a number
    /// is ignored, so it does not keep a dead peer up.
    #[inline]
    pub fn heartbeat_at(&mut self, key: K, seq: Option<u64>, at: impl Into<Instant>) {
        let at = self.convert(at.into());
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
        let arrival = self.table.note_call(self.clock.now());
        self.table.record_ref(key, seq, arrival);
    }

    /// Does the same as [`heartbeat_at`](Self::heartbeat_at), with a borrowed key.
    #[inline]
    pub fn heartbeat_ref_at<Q>(&mut self, key: &Q, seq: Option<u64>, at: impl Into<Instant>)
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ToOwned<Owned = K> + ?Sized,
    {
        let at = self.convert(at.into());
        let arrival = self.table.note_arrival(at);
        self.table.record_ref(key, seq, arrival);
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
    ///
    /// Changes are not queued. If a peer that is down speaks, but is overdue again before the next
    /// call, it stays down without a report.
    #[inline]
    pub fn poll(&mut self, now: impl Into<Instant>) -> Option<Change<K>> {
        let now = self.convert(now.into());
        if self.table.try_poll(now) { None } else { self.poll_any(now) }
    }

    #[inline(never)]
    fn poll_any(&mut self, now: Timestamp) -> Option<Change<K>> {
        if self.has_added {
            self.compare_clocks(now);
        }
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
    /// that time either: it is at most half an interval away while a peer is up.
    /// That is how pauses of your program are noticed.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Instant> {
        self.table.next_deadline().map(|deadline| self.clock.instant(deadline))
    }

    /// Returns whether a peer is up now, as its [`status`](Self::status) says. An unknown peer is
    /// not available.
    #[must_use]
    pub fn is_available<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.status(key, now()).is_some_and(|status| status.is_up())
    }

    /// Returns the state of one peer at the current time `now`, or `None` if the peer is unknown.
    ///
    /// It cannot look back: once you [`poll`](Self::poll), a time before your last poll or
    /// [`heartbeat`](Self::heartbeat) counts as the time of that call.
    ///
    /// ```
    /// # use std::time::{Duration, Instant};
    /// let mut peers = phi_core::Peers::<String>::responsive(Duration::from_secs(1));
    /// peers.heartbeat_ref("db-1", None);
    /// let now = Instant::now();
    /// let is_up = |name: &str| peers.status(name, now).is_some_and(|status| status.is_up());
    /// assert!(is_up("db-1") && !is_up("db-2"));
    /// ```
    #[must_use]
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "a call would cost more than the usual answer")]
    pub fn status<Q>(&self, key: &Q, now: impl Into<Instant>) -> Option<Status<'_>>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        let instant = now.into();
        let now = if instant == self.given.0 { self.given.1 } else { self.clock.at(instant) };
        let now = now.max(self.table.caller().listened_until());
        Some(Status { question: self.table.question(key, now)?, clock: &self.clock })
    }

    /// Returns all peers that are known, up or not, in any order.
    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.table.keys()
    }

    /// Returns the peers that are up now, in any order. This looks at every peer.
    pub fn up(&self) -> impl Iterator<Item = &K> {
        self.table.up(self.now())
    }

    /// Returns the peers that are [up](Self::up) at the current time `now` of your own clock.
    ///
    /// Like [`status`](Self::status), it cannot look back.
    ///
    /// ```
    /// # use std::time::{Duration, Instant};
    /// let mut peers = phi_core::Peers::responsive(Duration::from_secs(1));
    /// let start = Instant::now();
    /// peers.heartbeat_at("db-1", None, start);
    /// assert_eq!(peers.up_at(start + Duration::from_secs(4)).count(), 1);
    /// assert_eq!(peers.up_at(start + Duration::from_secs(5)).count(), 0);
    /// ```
    pub fn up_at(&self, now: impl Into<Instant>) -> impl Iterator<Item = &K> {
        self.table.up(self.clock.at(now).max(self.table.caller().listened_until()))
    }

    /// Returns whether the last change that [`poll`](Self::poll) returned for a peer was
    /// [`Change::Up`]. Until you poll, this is the same as [`is_available`](Self::is_available).
    #[must_use]
    #[inline]
    pub fn is_up<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        if self.table.caller().has_polled() {
            self.table.is_up(key)
        } else {
            self.is_available(key)
        }
    }

    /// Returns the peers whose last change was [`Change::Down`], in any order. Until you poll, it
    /// returns those that are down now. This looks at every peer.
    ///
    /// Each comes with the time of its last heartbeat, or `None` if it never spoke. A peer stays in
    /// this list until it is removed, [forgotten](crate::guide#when-a-peer-is-down) or
    /// [up](Self::up). A heartbeat can bring it up before the next poll. No peer is in both lists.
    pub fn down(&self) -> impl Iterator<Item = (&K, Option<Instant>)> {
        let down = self.table.down(self.now());
        down.map(|(key, heard)| (key, heard.map(|at| self.clock.instant(at))))
    }

    /// Returns [φ](Status::phi) of a peer now, or `None` if the peer is unknown.
    #[must_use]
    pub fn phi<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> Option<Phi>
    where
        K: Borrow<Q>,
    {
        self.table.phi(key, self.now())
    }

    /// Forgets a peer that has left, with all that was learnt about it. Returns whether it was
    /// known.
    ///
    /// There is no [`Change`] for this. If the peer speaks again, it is a new peer. So keep one
    /// that may reconnect: see [servers with connections](crate::guide#servers-with-connections).
    pub fn remove<Q: Eq + Hash + ?Sized>(&mut self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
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

    /// Returns the time for a method that takes none: the real clock, or the last poll if that is
    /// later. Times of arrival do not count, because one in the future would make all others late.
    fn now(&self) -> Timestamp {
        self.clock.now().max(self.table.caller().last_call())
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
