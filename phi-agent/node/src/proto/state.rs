//! Defines the states of a member, and which of two claims about it takes precedence.
//!
//! `web1` hears from one neighbour that `db1` is down, and from another that it is up. All members
//! must reach the same result, in whichever order such claims arrive. So each claim names an
//! *incarnation* of `db1`: a version number that `db1` raises when it starts, or contradicts a
//! claim. With that, [`State::yields_to`] decides.
//!
//! [`Standing`] and [`Majority`] describe this node itself: whether it reaches the others, and how
//! many.

use std::time::Duration;

use phi_core::Timestamp;
use serde::{Deserialize, Serialize};

use crate::ident::Incarnation;
use crate::wire::{LeaveToken, Span, WireState};

/// The most restarts by which a claim about a member may be ahead of what this node knows.
///
/// An incarnation counts the starts of its member. To overrule a claim, the member must take a
/// higher number, so one lie with the highest number would keep it out forever. Higher claims are
/// therefore ignored. A low limit would also shut out a member that has really restarted that
/// often.
pub(crate) const STARTS_MAX: u64 = 1 << 16;

/// Returns whether `claim` is too many starts ahead of `known` to be believed.
pub(crate) const fn is_far_ahead(claim: Incarnation, known: Incarnation) -> bool {
    claim.start.saturating_sub(known.start) > STARTS_MAX
}

/// The longest time that a member can announce to be away. It is not monitored meanwhile, so
/// without a limit, a host that never returns would never be reported.
pub const AWAY_MAX: Duration = Duration::from_hours(24);

/// Whether a member is there, as an observer sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[expect(clippy::exhaustive_enums, reason = "the states of the protocol")]
pub enum Liveness {
    /// Its heartbeats arrive.
    Up,
    /// At least one observer accuses it of being gone.
    Suspect,
    /// It said that it would be back soon.
    Away,
    /// A majority of its observers accused it, or it was not back in time.
    Down,
    /// It left gracefully.
    Left,
}

impl Liveness {
    /// Returns whether heartbeats are exchanged with a member in this state.
    #[must_use]
    pub const fn is_present(self) -> bool {
        matches!(self, Self::Up | Self::Suspect)
    }

    /// Returns whether a member in this state is missing, but still expected back.
    #[must_use]
    pub const fn is_absent(self) -> bool {
        matches!(self, Self::Away | Self::Down)
    }

    /// Returns whether observers accuse a member in this state, or have declared it down.
    #[must_use]
    #[doc(hidden)]
    pub const fn is_accused(self) -> bool {
        matches!(self, Self::Suspect | Self::Down)
    }

    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Up => "up",
            Self::Suspect => "suspect",
            Self::Away => "away",
            Self::Down => "down",
            Self::Left => "left",
        }
    }
}

/// The state of a member, and the incarnation that it is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct State {
    /// The state.
    pub liveness: Liveness,
    /// The incarnation.
    pub incarnation: Incarnation,
    /// When it should be back at the latest, if it is away.
    pub back_by: Option<Timestamp>,
    /// The leave token that it revealed when it left. Before, it is zero.
    #[doc(hidden)]
    pub leave_token: LeaveToken,
}

impl State {
    /// Returns the state of a member that is up in `incarnation`.
    pub(crate) const fn up(incarnation: Incarnation) -> Self {
        Self::of(Liveness::Up, incarnation)
    }

    /// Returns the state of a member that is down in `incarnation`.
    pub(crate) const fn down(incarnation: Incarnation) -> Self {
        Self::of(Liveness::Down, incarnation)
    }

    /// Returns a state without a time.
    pub(crate) const fn of(liveness: Liveness, incarnation: Incarnation) -> Self {
        Self { liveness, incarnation, back_by: None, leave_token: LeaveToken([0; 16]) }
    }

    /// Returns the state that a message tells at `now`.
    pub(crate) fn from_wire(
        wire_state: WireState,
        incarnation: Incarnation,
        now: Timestamp,
    ) -> Self {
        match wire_state {
            WireState::Alive => Self::up(incarnation),
            WireState::Down => Self::down(incarnation),
            WireState::Left { leave_token } => {
                Self { leave_token, ..Self::of(Liveness::Left, incarnation) }
            }
            WireState::Away { left, leave_token } => {
                let back_by = now + left.get().min(AWAY_MAX);
                Self {
                    back_by: Some(back_by),
                    leave_token,
                    ..Self::of(Liveness::Away, incarnation)
                }
            }
        }
    }

    /// Returns this state as others are told at `now`. They are not told about suspicions.
    pub(crate) fn wire_state(self, now: Timestamp) -> WireState {
        match self.liveness {
            Liveness::Up | Liveness::Suspect => WireState::Alive,
            Liveness::Down => WireState::Down,
            Liveness::Left => WireState::Left { leave_token: self.leave_token },
            Liveness::Away => {
                let left = self.back_by.unwrap_or(now).saturating_since(now);
                WireState::Away { left: Span::of(left.into()), leave_token: self.leave_token }
            }
        }
    }

    /// Returns whether `claim` takes precedence over this state.
    ///
    /// A higher incarnation wins against everything, a lower one never wins. Within one
    /// incarnation, a claim must be worse. The only exception is a sign of life of a suspect. So a
    /// member that is away, is down or has left needs a higher incarnation to come back.
    ///
    /// Source: \[SWIM02\] section 4.2. *Left* is added, and wins against all other states.
    #[must_use]
    #[doc(hidden)]
    pub const fn yields_to(self, claim: Self) -> bool {
        let (held, new) = (self.incarnation, claim.incarnation);
        if new.start != held.start {
            return new.start > held.start;
        }
        if new.refutation != held.refutation {
            return new.refutation > held.refutation;
        }
        match (self.liveness, claim.liveness) {
            (Liveness::Suspect, Liveness::Up) => true,
            // The states are declared in the order of their precedence.
            (held, new) => new as u8 > held as u8,
        }
    }
}

/// Whether this node can reach the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::exhaustive_enums, reason = "a link has two directions")]
pub enum Standing {
    /// It hears other members, and they hear it. A node that is alone also counts as connected.
    Connected,
    /// It hears no other member.
    CutOff,
    /// It hears others, but they do not hear it.
    NotHeard,
}

impl Standing {
    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Connected => "connected",
            Self::CutOff => "cut-off",
            Self::NotHeard => "not-heard",
        }
    }
}

/// How many members a node sees. Ask for the majority before you act on a verdict.
///
/// A node that starts for the first time knows only the members that it has found so far. So also
/// check that `known` is at least the size of your cluster. A node with seeds sees no majority
/// before it has completed a handshake with a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Majority {
    /// The members that are up, and the node itself. Without a majority, only those count that have
    /// answered the node since it lost that. A node that is not connected counts only itself.
    pub present: usize,
    /// All members that have not left, and the node itself. It is at least the number from before
    /// the last start.
    pub known: usize,
}

impl Majority {
    /// Returns whether more than half of the known members are present.
    #[must_use]
    pub const fn is_held(self) -> bool {
        2 * self.present > self.known
    }

    /// Returns how many of the present members can go before the majority is lost.
    pub(crate) const fn spare(self) -> usize {
        self.present.saturating_sub(self.known / 2 + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: [Liveness; 5] =
        [Liveness::Up, Liveness::Suspect, Liveness::Away, Liveness::Down, Liveness::Left];

    fn state(liveness: Liveness, start: u64, refutation: u32) -> State {
        State::of(liveness, Incarnation { start, refutation })
    }

    /// The rules in words, for a claim about the same incarnation.
    fn yields_within_a_life(held: Liveness, claim: Liveness) -> bool {
        claim > held || (held, claim) == (Liveness::Suspect, Liveness::Up)
    }

    /// Goal: every pair of states and incarnations, against the rules in words.
    #[test]
    fn precedence_is_exhaustively_right() {
        let lives = [(1, 0), (1, 1), (2, 0)];
        let all = || ALL.into_iter().flat_map(|liveness| lives.map(|life| (liveness, life)));
        for ((held, a), (claim, b)) in all().flat_map(|a| all().map(move |b| (a, b))) {
            let yields = state(held, a.0, a.1).yields_to(state(claim, b.0, b.1));
            let expected = b > a || (b == a && yields_within_a_life(held, claim));
            assert_eq!(yields, expected, "{held:?} {a:?} ← {claim:?} {b:?}");
        }
    }

    /// Goal: no order of claims brings a dead member back without a higher incarnation.
    #[test]
    fn the_dead_stay_dead_within_an_incarnation() {
        for (first, second) in ALL.into_iter().flat_map(|a| ALL.map(|b| (a, b))) {
            let dead = state(Liveness::Down, 4, 2);
            let held = [first, second].into_iter().fold(dead, |held, claim| {
                Some(state(claim, 4, 2)).filter(|claim| held.yields_to(*claim)).unwrap_or(held)
            });
            assert!(!held.liveness.is_present());
        }
    }
}
