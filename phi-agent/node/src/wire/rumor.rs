//! The parts of a rumor: states, accusations, causes and questions. Each carries what orders it.
//!
//! The protocol decides what a rumor changes, and whether to believe it.

use std::time::Duration;

use bincode::{Decode, Encode};

use super::bounded::{List, Span};
use crate::ident::{Incarnation, Name, NodeId};

/// A question about members that are not present.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[expect(clippy::exhaustive_enums, reason = "the compiler must ask for a rule for each new kind")]
pub enum Lookup {
    /// The sender counts this member, which is not present.
    Member(NodeId),
    /// The sender has so many tombstones, at least one, and wants the receiver's if those are more.
    Tombstones(u32),
}

/// A vouch that a helper has passed back. It is a sign of life, but no answer for the majority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RelayedVouch {
    /// The member that was heard.
    pub subject: NodeId,
    /// The start of its process.
    pub start: u64,
    /// How long ago a member heard the subject.
    pub age: Span,
    /// How long ago that member sent what the subject has answered.
    pub heard: Span,
    /// How many helpers have passed it back.
    pub hops: u8,
}

impl RelayedVouch {
    /// Each hop makes the ages too short by its delay, so a vouch must not circle forever.
    const HOPS_MAX: u8 = 15;

    /// Returns what a vouch says, before any helper has passed it back.
    pub(crate) const fn new(subject: NodeId, of: Incarnation, age: Span, heard: Span) -> Self {
        Self { subject, start: of.start, age, heard, hops: 0 }
    }

    /// Returns it for the next hop, after it has `waited` here, or `None` after the last one.
    pub(crate) fn passed_back(self, waited: Duration) -> Option<Self> {
        let older = |age: Span| Span::of(age.get() + waited);
        (self.hops < Self::HOPS_MAX).then(|| Self {
            age: older(self.age),
            heard: older(self.heard),
            hops: self.hops + 1,
            ..self
        })
    }
}

/// Why a member is down, and who says so. It is for people: no rule depends on it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Cause {
    /// The member.
    #[doc(hidden)]
    pub subject: NodeId,
    /// Its incarnation.
    #[doc(hidden)]
    pub incarnation: Incarnation,
    /// What most accusers say.
    pub reason: Reason,
    /// The names of the members that accused it.
    pub accusers: List<Name, ACCUSERS_TOLD>,
    /// The number of members that could decide.
    pub observers: u8,
    /// Whether its host answered while the member was silent. If so, its agent hangs.
    pub host_answers: bool,
    /// How long it had been silent, if the sender knows.
    #[doc(hidden)]
    pub silent: Option<Span>,
}

impl Cause {
    /// Returns the cause of a member that is not back in time. No other member accuses it.
    #[must_use]
    pub(crate) fn did_not_return(subject: NodeId, incarnation: Incarnation) -> Self {
        let (reason, accusers) = (Reason::DidNotReturn, List::default());
        let (observers, host_answers, silent) = (0, false, None);
        Self { subject, incarnation, reason, accusers, observers, host_answers, silent }
    }

    /// Returns whether the member is missed, although it did not say that it would be away. After a
    /// power cut, others have started again, but not this one.
    #[must_use]
    #[doc(hidden)]
    pub fn is_missing(&self) -> bool {
        self.reason == Reason::DidNotReturn && self.silent.is_some()
    }
}

/// The most accusers in a [`Cause`].
pub const ACCUSERS_TOLD: usize = 8;

/// Why a member is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[expect(clippy::exhaustive_enums, reason = "a new kind is a new version of the protocol")]
pub enum Reason {
    /// It was not heard any more.
    Silent,
    /// It did not hear the others.
    Deaf,
    /// Its host answered that no process listens on its port.
    Refused,
    /// It was not back in time after a restart, or after a power cut of all hosts.
    DidNotReturn,
}

impl Reason {
    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Silent => "silent",
            Self::Deaf => "deaf",
            Self::Refused => "refused",
            Self::DidNotReturn => "did-not-return",
        }
    }
}

impl From<Grounds> for Reason {
    fn from(grounds: Grounds) -> Self {
        match grounds {
            Grounds::Silent | Grounds::Frozen => Self::Silent,
            Grounds::Deaf => Self::Deaf,
            Grounds::Refused => Self::Refused,
        }
    }
}

/// The leave token, which a member reveals when it leaves. Its session is a hash of this, so
/// no other member can announce a leave for it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct LeaveToken(pub [u8; 16]);

/// The state of a member, as others are told.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[expect(clippy::exhaustive_enums, reason = "a new kind is a new version of the protocol")]
pub enum WireState {
    /// The member itself says that it is alive.
    Alive,
    /// A majority of its observers accused it, or it was not back in time.
    Down,
    /// It left gracefully.
    Left {
        /// What it revealed.
        leave_token: LeaveToken,
    },
    /// It said that it would be back soon.
    Away {
        /// How much longer it may take.
        left: Span,
        /// What it revealed.
        leave_token: LeaveToken,
    },
}

/// The claim of its sender that a member is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Accusation {
    /// The member that is accused.
    pub subject: NodeId,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// The number of the claim. Of one sender the newest claim counts.
    pub round: u64,
    /// The reason.
    pub grounds: Grounds,
}

/// Why a member is accused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[expect(clippy::exhaustive_enums, reason = "a new kind is a new version of the protocol")]
pub enum Grounds {
    /// The accuser does not hear it.
    Silent,
    /// It does not hear the accuser.
    Deaf,
    /// Its host answers that no process listens on its port.
    Refused,
    /// The accuser does not hear it, but its host answers. This counts like [`Self::Silent`].
    Frozen,
}
