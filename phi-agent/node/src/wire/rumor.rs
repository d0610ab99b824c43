//! News about members, which travels from one to the next. Each rumor carries what orders it.
//!
//! The protocol decides what a rumor changes, and whether to believe it.

use std::net::SocketAddr;

use bincode::{Decode, Encode};

use super::body::{self, DecodeBodyError, EncodeBodyError};
use super::bounded::{Interval, Labels, List, Span};
use crate::ident::{Incarnation, Name, NodeId, SessionId};

/// The most rumors in one datagram.
pub const RUMORS_MAX: usize = 40;

/// The most members on one page.
pub const PRESENCES_MAX: usize = 20;

/// The rumors of one datagram.
pub type Rumors = List<Rumor, RUMORS_MAX>;

/// One piece of news.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[expect(clippy::exhaustive_enums, reason = "a new kind is a new version of the protocol")]
pub enum Rumor {
    /// A member exists, with everything that others need to know about it.
    Presence(Box<Presence>),
    /// A member has a new state.
    Found {
        /// The member.
        id: NodeId,
        /// Its incarnation.
        incarnation: Incarnation,
        /// The state.
        wire_state: WireState,
    },
    /// The sender accuses a member of being gone. No member accuses in the name of another one.
    Accusation(Accusation),
    /// The sender withdraws its accusation.
    Retraction {
        /// The member that it was about.
        subject: NodeId,
        /// The number of this claim. It is higher than that of the accusation.
        round: u64,
    },
    /// The sender heard a member itself, and may know that the member hears it.
    Vouch {
        /// The member that was heard.
        subject: NodeId,
        /// Its incarnation.
        incarnation: Incarnation,
        /// How long ago it was heard.
        age: Span,
        /// How long ago the sender sent what the member heard last.
        heard: Option<Span>,
    },
    /// One side of a partition believes that a member is down. The member can answer.
    Notice {
        /// The member.
        id: NodeId,
        /// Its incarnation.
        incarnation: Incarnation,
    },
    /// Why a member is down. It comes before the news that it is.
    Cause(Box<Cause>),
    /// An operator removes a member that is gone.
    Forget {
        /// The member.
        id: NodeId,
        /// Its last incarnation.
        incarnation: Incarnation,
    },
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

/// Everything that others need to know about a member.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Presence {
    /// Its id, which never changes.
    pub id: NodeId,
    /// Its name, for people.
    pub name: Name,
    /// Its address.
    pub addr: SocketAddr,
    /// The session of its process.
    pub session: SessionId,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// The interval that it promises.
    pub interval: Interval,
    /// The labels that its operator gave it.
    pub labels: Labels,
    /// The incarnation in which it came to its address. Of two addresses the later one counts.
    pub placed: Incarnation,
    /// Its state, as the sender sees it.
    pub wire_state: WireState,
    /// How long its process has been running, or how long it has been gone.
    pub lasted: Span,
    /// Why it is down, if it is and the sender knows.
    pub cause: Option<Cause>,
}

impl Presence {
    /// The value of `placed` that marks a member that the sender knows from only one source. No
    /// process has start 0, so each address that the member names itself takes precedence.
    pub(crate) const SINGLE_SOURCE: Incarnation = Incarnation::of_start(0);

    pub(crate) fn is_single_source(&self) -> bool {
        self.placed == Self::SINGLE_SOURCE
    }

    /// Returns it with that mark.
    pub(crate) fn as_single_source(&self) -> Self {
        Self { placed: Self::SINGLE_SOURCE, ..self.clone() }
    }

    /// Returns the value of `placed` that marks a member that has expired. It names the refutation,
    /// so that it holds only for this absence.
    const fn expiry_mark(&self) -> Incarnation {
        Incarnation { start: 0, refutation: self.incarnation.refutation.saturating_add(1) }
    }

    /// Returns whether it is down, and no longer counts against the majority.
    pub(crate) fn has_expired(&self) -> bool {
        self.wire_state == WireState::Down && self.placed == self.expiry_mark()
    }

    /// Returns it with that mark.
    pub(crate) fn into_expired(self) -> Self {
        Self { placed: self.expiry_mark(), ..self }
    }

    /// Returns `placed` without a mark of expiry, which must not outlast this absence.
    pub(crate) fn placed_unless_expired(&self) -> Incarnation {
        if self.has_expired() { Incarnation::of_start(self.incarnation.start) } else { self.placed }
    }

    /// Returns it as bytes, for a file.
    ///
    /// # Errors
    ///
    /// [`EncodeBodyError`] if it is longer than any body may be.
    pub(crate) fn to_bytes(&self) -> Result<Vec<u8>, EncodeBodyError> {
        body::encode(self)
    }

    /// Reads what [`to_bytes`](Self::to_bytes) returned.
    ///
    /// # Errors
    ///
    /// [`DecodeBodyError`] if the bytes are anything else.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Result<Self, DecodeBodyError> {
        body::decode(bytes)
    }
}

impl Rumor {
    /// Returns its length on the wire (bytes).
    #[must_use]
    pub fn wire_len(&self) -> usize {
        body::len(self).unwrap_or(usize::MAX)
    }
}

/// Returns the first of `rumors`, as many as fit into `bytes`.
pub fn fit_rumors<'a>(rumors: impl IntoIterator<Item = &'a Rumor>, bytes: usize) -> Rumors {
    let mut left = bytes;
    List::first_of(rumors.into_iter().map_while(|rumor| {
        left = left.checked_sub(rumor.wire_len())?;
        Some(rumor.clone())
    }))
}

/// Returns the first of `members`, as many as fit into `bytes`, and their number.
#[must_use]
pub fn fit_page(members: &[Presence], bytes: usize) -> (List<Presence, PRESENCES_MAX>, usize) {
    let mut left = bytes;
    let fits = |member: &&Presence| {
        let len = body::len(*member).unwrap_or(usize::MAX);
        let rest = left.checked_sub(len);
        left = rest.unwrap_or(left);
        rest.is_some()
    };
    let page: Vec<_> = members.iter().take(PRESENCES_MAX).take_while(fits).cloned().collect();
    let count = page.len();
    (List::first_of(page), count)
}

/// Returns a member that is up, in its `start`th process, for tests.
#[cfg(test)]
pub(crate) fn member(number: u16, start: u64) -> Presence {
    Presence {
        id: NodeId::from_bits(number.into()),
        name: "web1".parse().expect("a name"),
        addr: SocketAddr::from(([10, 0, 0, 1], number)),
        session: SessionId::from_bits(number.into()),
        incarnation: Incarnation::of_start(start),
        interval: Interval::new(std::time::Duration::from_secs(1)).expect("in range"),
        labels: Labels::default(),
        placed: Incarnation::of_start(start),
        wire_state: WireState::Alive,
        lasted: Span::default(),
        cause: None,
    }
}
