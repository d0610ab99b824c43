//! A question about a member, and what one of its observers answers. Both are for people: no rule
//! depends on them.

use std::time::Duration;

use bincode::{Decode, Encode};
use phi_core::Phi;

use super::bounded::Span;
use crate::ident::{Incarnation, NodeId};

/// Asks an observer what it knows about a member.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct Query {
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// The member that it is about.
    pub subject: NodeId,
}

/// Answers a [`Query`].
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct Report {
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// The member that it is about.
    pub subject: NodeId,
    /// What the sender knows, if it watches the member or has done so.
    pub sight: Option<Sight>,
}

/// What an observer knows about a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Sight {
    /// How long ago the last heartbeat arrived.
    pub last_heartbeat: Option<Span>,
    /// The level of suspicion, while the member is watched.
    pub phi: Option<Level>,
    /// The shortest silence that counts.
    pub patience: Span,
    /// The stall that makes it longer than usual, if one does.
    pub stall: Option<Stall>,
}

/// A time in which the process of an observer or of its subject did not run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Stall {
    /// The process that did not run.
    pub of: Staller,
    length: Span,
}

/// Which of two processes did not run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[expect(clippy::exhaustive_enums, reason = "there are two sides")]
pub enum Staller {
    /// The observer.
    Observer,
    /// The member that it watches.
    Member,
}

/// φ in thousandths. Levels above all thresholds become the highest one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Level(u32);

impl Stall {
    /// Returns a stall of this length.
    #[must_use]
    #[doc(hidden)]
    pub fn new(of: Staller, length: Duration) -> Self {
        Self { of, length: Span::of(length) }
    }

    /// Returns how long it was.
    #[must_use]
    pub const fn length(self) -> Duration {
        self.length.get()
    }
}

impl Staller {
    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Observer => "observer-stalled",
            Self::Member => "member-stalled",
        }
    }
}

impl Level {
    /// Returns `phi`, rounded down to a thousandth.
    #[must_use]
    pub fn of(phi: Phi) -> Self {
        let thousandths = phi.value() * 1e3;
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "a conversion from float to integer saturates, and φ is not negative"
        )]
        Self(thousandths as u32)
    }

    /// Returns the level of suspicion, or `None` if it was too high for a datagram.
    #[must_use]
    pub fn get(self) -> Option<Phi> {
        (self.0 < u32::MAX).then(|| Phi::saturating(f64::from(self.0) / 1e3))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: φ survives the way, and a level beyond all numbers does not look like a real one.
    #[test]
    fn levels_survive_the_way() {
        for (phi, told) in [(0.0, Some(0.0)), (2.5, Some(2.5)), (1e6, Some(1e6)), (1e300, None)] {
            assert_eq!(Level::of(Phi::saturating(phi)).get().map(Phi::value), told, "{phi}");
        }
    }
}
