//! A read-only view of one peer.

use core::fmt;
use core::time::Duration;
use std::time::Instant;

use super::caller::Caller;
use super::config::Config;
use super::peer::{Peer, State};
use crate::clock::Clock;
use crate::phi::Phi;
use crate::time::Timestamp;

/// The state of one peer at one time. [`Peers::status`](super::Peers::status) returns it.
///
/// Each method computes only its own answer.
#[derive(Clone, Copy)]
pub struct Status<'a> {
    pub(super) question: Question<'a>,
    pub(super) clock: &'a Clock,
}

impl Status<'_> {
    /// Returns whether the peer is up, as [`Peers::up_at`](super::Peers::up_at) says for that time.
    /// An expected peer is not up before it has spoken.
    #[must_use]
    #[inline]
    pub fn is_up(&self) -> bool {
        self.question.is_up()
    }

    /// Returns the peer's current φ. It can be high although the peer is up, because a peer is
    /// never down before the [shortest silence](Config::with_silence).
    ///
    /// φ jumps to [`Phi::MAX`], about 1.8e308, after the longest silence or the limit of
    /// [`Responsive`](crate::Responsive), and when the peer is marked down. Cap it for a graph:
    /// `status.phi().value().min(10.0)`.
    #[must_use]
    #[inline]
    pub fn phi(&self) -> Phi {
        self.question.phi()
    }

    /// Returns when the last heartbeat arrived, or `None` if the peer never spoke.
    #[must_use]
    pub fn last_heartbeat(&self) -> Option<Instant> {
        self.question.peer.heard().map(|at| self.clock.instant(at))
    }

    /// Returns when the peer will be down if it stays silent, or `None` if it is already down.
    ///
    /// If your program polls, this assumes that it does not
    /// [pause](crate::guide#when-your-program-is-slow) from now on.
    #[must_use]
    pub fn down_at(&self) -> Option<Instant> {
        self.question.down_at().map(|at| self.clock.instant(at))
    }

    /// Returns the mean interval between heartbeats. It starts at the configured interval, and
    /// outliers hardly move it.
    #[must_use]
    pub fn mean_interval(&self) -> Duration {
        self.question.peer.detector().mean()
    }

    /// Returns how many [numbered](super::Peers::heartbeat_seq) heartbeats were lost since the
    /// peer's last restart.
    #[must_use]
    pub const fn lost(&self) -> u32 {
        self.question.peer.detector().lost()
    }
}

impl fmt::Debug for Status<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Status")
            .field("is_up", &self.is_up())
            .field("phi", &self.phi())
            .field("last_heartbeat", &self.last_heartbeat())
            .field("down_at", &self.down_at())
            .field("mean_interval", &self.mean_interval())
            .field("lost", &self.lost())
            .finish()
    }
}

/// A question about one peer at `now`, which can be in a pause of the caller.
#[derive(Clone, Copy, Debug)]
pub(super) struct Question<'a> {
    pub(super) peer: &'a Peer,
    pub(super) config: &'a Config,
    pub(super) caller: &'a Caller,
    pub(super) is_watching: bool,
    pub(super) now: Timestamp,
}

impl Question<'_> {
    #[inline]
    pub(super) fn is_up(&self) -> bool {
        let Self { peer, caller, now, .. } = *self;
        // A pause that is held back only shortens the silence. A long gap can follow an idle time.
        (caller.is_listening(now) && peer.is_clearly_up(now)) || self.state() == State::Up
    }

    #[inline]
    pub(super) fn state(&self) -> State {
        state(self.peer, self.config, self.caller, self.now, self.is_watching)
    }

    #[inline]
    pub(super) fn phi(&self) -> Phi {
        let Self { peer, config, caller, now, is_watching } = *self;
        let horizon = if caller.is_clear(now) {
            now
        } else {
            // Only a pause within this silence lowers φ.
            let open_max = config.open_pause_max(peer.interval());
            caller.horizon_of_phi(peer.since(), now, open_max, is_watching)
        };
        peer.phi(horizon, config)
    }

    pub(super) fn down_at(&self) -> Option<Timestamp> {
        if self.state() == State::Down {
            return None;
        }
        let deadline = self.peer.deadline(self.config);
        Some(self.caller.reaches_from(self.now, deadline, self.is_watching))
    }
}

/// Answers a [`Question`]. Its parts come in registers, so that the usual answer need not store it.
fn state(
    peer: &Peer,
    config: &Config,
    caller: &Caller,
    now: Timestamp,
    is_watching: bool,
) -> State {
    let horizon = if caller.is_clear(now) {
        now
    } else {
        caller.horizon_of_state(now, config.open_pause_max(peer.interval()), is_watching)
    };
    match peer.state_at(horizon, config) {
        // No poll has recorded that the peer was down.
        State::Up if peer.is_recovering() && !caller.has_polled() => State::Down,
        // The next poll will not count these heartbeats either.
        State::Up if caller.was_idle_until(now) && peer.has_stale_streak(now, config) => {
            peer.state()
        }
        state @ (State::Awaited | State::Up | State::Down) => state,
    }
}
