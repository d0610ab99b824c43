//! The rumors of one datagram. Each carries its length, so a reader can skip one that it does not
//! know, and still use the others.

use bincode::de::Decoder;
use bincode::de::read::Reader;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use super::bounded::Span;
use super::presence::Presence;
use super::rumor::{Accusation, Cause, Lookup, RelayedVouch, WireState};
use super::{DATAGRAM_BYTES_MAX, body};
use crate::ident::{Incarnation, NodeId};

/// One piece of news. Its number on the wire is its place in this list, so only append.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[expect(clippy::exhaustive_enums, reason = "the compiler must ask for a rule for each new kind")]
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
    /// Some other member has heard a member, and helpers pass that back.
    RelayedVouch(RelayedVouch),
    /// The sender asks about members that are not present.
    Lookup(Lookup),
}

/// The most rumors in one datagram.
pub const RUMORS_MAX: usize = 40;

/// Up to [`RUMORS_MAX`] rumors.
#[derive(Clone, Debug, Default, Eq)]
pub struct Rumors {
    known: Vec<Rumor>,
    skipped: usize,
}

impl Rumors {
    /// Returns the first of `rumors`.
    pub fn first_of(rumors: impl IntoIterator<Item = Rumor>) -> Self {
        Self { known: rumors.into_iter().take(RUMORS_MAX).collect(), skipped: 0 }
    }

    /// Returns the rumors, in order.
    #[must_use]
    pub fn as_slice(&self) -> &[Rumor] {
        &self.known
    }

    /// Returns how many more rumors have arrived with them that this release does not understand.
    #[must_use]
    pub const fn skipped(&self) -> usize {
        self.skipped
    }
}

/// Skipped rumors say nothing, and are not sent on.
impl PartialEq for Rumors {
    fn eq(&self, other: &Self) -> bool {
        self.known == other.known
    }
}

/// Returns the first of `rumors`, as many as fit into `bytes`.
pub fn fit_rumors<'a>(rumors: impl IntoIterator<Item = &'a Rumor>, bytes: usize) -> Rumors {
    let mut left = bytes;
    Rumors::first_of(rumors.into_iter().map_while(|rumor| {
        left = left.checked_sub(rumor.wire_len())?;
        Some(rumor.clone())
    }))
}

impl Rumor {
    /// Returns the room that it takes among the rumors of a datagram (bytes).
    #[must_use]
    pub fn wire_len(&self) -> usize {
        let framed = body::len(self).and_then(|len| Ok(len + body::len(&len)?));
        framed.unwrap_or(usize::MAX)
    }
}

impl Encode for Rumors {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.known.len().encode(encoder)?;
        for rumor in &self.known {
            let len = body::len(rumor).map_err(|_| EncodeError::Other("rumor too long"))?;
            len.encode(encoder)?;
            rumor.encode(encoder)?;
        }
        Ok(())
    }
}

impl<Context> Decode<Context> for Rumors {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let count = usize::decode(decoder)?;
        if count > RUMORS_MAX {
            return Err(DecodeError::Other("too many rumors"));
        }
        if count == 0 {
            return Ok(Self::default()); // the usual case, which needs no buffer
        }
        let (mut known, mut buffer) = (Vec::with_capacity(count), [0; DATAGRAM_BYTES_MAX]);
        for _ in 0..count {
            let len = usize::decode(decoder)?;
            let bytes = buffer.get_mut(..len).ok_or(DecodeError::Other("rumor too long"))?;
            decoder.reader().read(bytes)?;
            // A later release may have added a kind of rumor, or fields at the end of a known one.
            known.extend(body::decode_start(bytes).ok());
        }
        Ok(Self { skipped: count - known.len(), known })
    }
}

bincode::impl_borrow_decode!(Rumors);
