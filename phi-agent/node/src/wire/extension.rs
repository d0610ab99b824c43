//! Messages that have no kind of their own, and so travel disguised as other ones.
//!
//! An agent drops a datagram of a kind that it does not know, so the disguises are part of the
//! format. Only this module knows them.
//!
//! | message | travels as |
//! |---|---|
//! | [`Extension::Joiner`] | Hello with the padding `newcomer` |
//! | [`Extension::Introduction`] | Query about id 2⁶⁴, with the tag `greet` |
//! | [`Extension::Address`] | Query about id 0, with the tag `address` |
//! | [`Extension::Offer`] | Query about the receiver, with the tag `records` |
//! | [`Lookup`] | order to forget start 0, which no member has |
//! | [`RelayedVouch`] | vouch for start 0, which no member has |
//! | [one source](super::Presence::is_single_source) | presence that was placed in start 0 |
//! | [expiry](super::Presence::has_expired) | the same, with a refutation above the member's |
//! | [`SharedProof`] | notice about id 0, which no member has |
//!
//! A tag starts the padding. If the extension has a value, one byte with its length and the value
//! follow.

use std::net::SocketAddr;
use std::time::Duration;

use bincode::{Decode, Encode};

use super::address::AddressNote;
use super::body;
use super::bounded::Span;
use super::message::{Hello, Message};
use super::report::Query;
use super::rumor::{Rumor, Rumors};
use crate::ident::{Incarnation, Name, NodeId};

const JOINER_PADDING: [u8; 16] = *b"newcomer\0\0\0\0\0\0\0\0";
const INTRODUCTION_TAG: &[u8] = b"greet";
const ADDRESS_TAG: &[u8] = b"address";
const OFFER_TAG: &[u8] = b"records";

/// No member has these ids.
const INTRODUCTION_SUBJECT: NodeId = NodeId::from_bits(1 << 64);
const ADDRESS_SUBJECT: NodeId = NodeId::from_bits(0);

/// What a Hello or a Query really says. Each `incarnation` is that of the sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Extension<'a> {
    /// A Hello whose sender has no table yet, and wants to join `cluster`.
    Joiner { cluster: &'a Name },
    /// A busy seed asks the receiver to say hello at `joiner`.
    Introduction { incarnation: Incarnation, joiner: SocketAddr },
    /// A note about the address of the sender or the receiver.
    Address { incarnation: Incarnation, note: AddressNote },
    /// Version 0.15.0 asks for the digest of the records like this, before any other packet.
    Offer,
}

impl<'a> Extension<'a> {
    /// Returns the extension that travels as `message`, if there is one.
    pub(crate) fn decode(message: &'a Message) -> Option<Self> {
        #[expect(clippy::wildcard_enum_match_arm, reason = "no other kind serves as a disguise")]
        match message {
            Message::Hello(Hello { cluster, padding: JOINER_PADDING }) => {
                Some(Self::Joiner { cluster })
            }
            Message::Query(query) => Self::in_query(query),
            _ => None,
        }
    }

    /// Returns the extension in the padding of `query`. One with a damaged value counts as none.
    pub(crate) fn in_query(query: &Query) -> Option<Self> {
        let incarnation = query.incarnation;
        if query.padding.starts_with(OFFER_TAG) {
            return Some(Self::Offer);
        }
        if let Some(joiner) = value_after(INTRODUCTION_TAG, query) {
            return Some(Self::Introduction { incarnation, joiner });
        }
        value_after(ADDRESS_TAG, query).map(|note| Self::Address { incarnation, note })
    }
}

/// A question about members that are not present. It travels among the rumors of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lookup {
    /// The sender counts this member, which is not present.
    Member(NodeId),
    /// The sender has so many tombstones, at least one, and wants the receiver's if those are more.
    Tombstones(u32),
}

impl Lookup {
    pub(crate) const fn to_rumor(self) -> Rumor {
        let (id, refutation) = match self {
            Self::Member(id) => (id, 0),
            Self::Tombstones(count) => (NodeId::from_bits(0), count),
        };
        Rumor::Forget { id, incarnation: Incarnation { start: 0, refutation } }
    }

    pub(crate) const fn in_rumor(rumor: &Rumor) -> Option<Self> {
        let Rumor::Forget { id, incarnation: Incarnation { start: 0, refutation } } = *rumor else {
            return None;
        };
        Some(if refutation == 0 { Self::Member(id) } else { Self::Tombstones(refutation) })
    }
}

/// A vouch that a helper has passed back. It is a sign of life, but no answer for the majority.
///
/// The refutation of the vouch has `hops` in its lowest 4 bits, and `start` above them. No member
/// has the start 0 of that vouch, so it cannot be taken for an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RelayedVouch {
    pub(crate) subject: NodeId,
    /// How long ago a member heard the subject.
    pub(crate) age: Span,
    /// How long ago that member sent what the subject has answered.
    pub(crate) heard: Span,
    /// How many helpers have passed it back.
    hops: u32,
    /// The lower bits of the subject's start.
    start: u32,
}

impl RelayedVouch {
    /// Each hop makes the ages too short by its delay, so a vouch must not circle forever.
    const HOPS_MAX: u32 = 15;

    /// Returns what a vouch says, before any helper has passed it back.
    pub(crate) const fn new(subject: NodeId, of: Incarnation, age: Span, heard: Span) -> Self {
        Self { subject, age, heard, hops: 0, start: Self::short_start(of) }
    }

    const fn short_start(process: Incarnation) -> u32 {
        (process.start % (1 << 28)) as u32
    }

    pub(crate) const fn is_about(self, process: Incarnation) -> bool {
        self.start == Self::short_start(process)
    }

    /// Returns the rumor for the next hop, after it has `waited` here, or `None` after the last.
    pub(crate) fn passed_back(self, waited: Duration) -> Option<Rumor> {
        let refutation = self.start << 4 | (self.hops + 1);
        let older = |age: Span| Span::of(age.get() + waited);
        (self.hops < Self::HOPS_MAX).then(|| Rumor::Vouch {
            subject: self.subject,
            incarnation: Incarnation { start: 0, refutation },
            age: older(self.age),
            heard: Some(older(self.heard)),
        })
    }

    pub(crate) fn in_rumor(rumor: &Rumor) -> Option<Self> {
        let Rumor::Vouch { subject, incarnation, age, heard } = *rumor else { return None };
        let (hops, start) = (incarnation.refutation & 15, incarnation.refutation >> 4);
        (incarnation.start == 0).then_some(Self { subject, age, heard: heard?, hops, start })
    }
}

/// The sender's proof of a majority. It travels first among the rumors of an answer.
///
/// The start of the notice has `members` in its lower 16 bits, and `arrived` above them (ms). Its
/// refutation is the `age` (ms).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SharedProof {
    /// How many members the proof has, or 0 if the sender has none.
    pub(crate) members: usize,
    /// How old the proof was when the question arrived.
    pub(crate) age: Duration,
    /// How long the sender had been running then. A heartbeat leaves that out.
    pub(crate) arrived: Option<Duration>,
}

impl SharedProof {
    const SUBJECT: NodeId = NodeId::from_bits(0);

    /// Returns `None` if a number is too large for the format.
    pub(crate) fn to_rumor(self) -> Option<Rumor> {
        let members = u16::try_from(self.members).ok()?;
        let arrived_ms = self.arrived.map_or(0, |arrived| arrived.as_millis().max(1));
        let start = u64::try_from(arrived_ms << 16).ok()? | u64::from(members);
        // Rounded up, so that a proof never gets younger on its way.
        let refutation = u32::try_from(self.age.as_nanos().div_ceil(1_000_000)).ok()?;
        Some(Rumor::Notice { id: Self::SUBJECT, incarnation: Incarnation { start, refutation } })
    }

    pub(crate) fn in_rumor(rumor: &Rumor) -> Option<Self> {
        let Rumor::Notice { id: Self::SUBJECT, incarnation } = *rumor else { return None };
        let arrived_ms = incarnation.start >> 16;
        Some(Self {
            members: usize::try_from(incarnation.start & 0xffff).ok()?,
            age: Duration::from_millis(incarnation.refutation.into()),
            arrived: (arrived_ms > 0).then_some(Duration::from_millis(arrived_ms)),
        })
    }

    pub(crate) fn among(rumors: &Rumors) -> Option<Self> {
        Self::in_rumor(rumors.as_slice().first()?)
    }
}

/// Returns a Hello, which is an [`Extension::Joiner`] if the sender `is_joiner`.
pub(crate) const fn hello(cluster: Name, is_joiner: bool) -> Message {
    let padding = if is_joiner { JOINER_PADDING } else { [0; 16] };
    Message::Hello(Hello { cluster, padding })
}

/// Encodes an [`Extension::Introduction`].
pub(crate) fn introduction(joiner: SocketAddr, incarnation: Incarnation) -> Message {
    query(INTRODUCTION_SUBJECT, incarnation, &tagged(INTRODUCTION_TAG, &joiner))
}

/// Encodes an [`Extension::Address`].
pub(crate) fn address(note: AddressNote, incarnation: Incarnation) -> Message {
    query(ADDRESS_SUBJECT, incarnation, &tagged(ADDRESS_TAG, &note))
}

/// Returns a Query whose padding starts with `content`.
fn query(subject: NodeId, incarnation: Incarnation, content: &[u8]) -> Message {
    debug_assert!(content.len() <= Query::PADDING);
    let padding = std::array::from_fn(|place| content.get(place).copied().unwrap_or(0));
    Message::Query(Query { incarnation, subject, padding })
}

/// Returns `tag`, the length of `value`, and `value`.
fn tagged(tag: &[u8], value: &impl Encode) -> Vec<u8> {
    let value = body::encode(value).unwrap_or_default();
    let length = u8::try_from(value.len()).unwrap_or_default();
    [tag, &[length], &value].concat()
}

/// Reads what [`tagged`] has written, if the padding of `query` starts with `tag`.
fn value_after<T: Decode<()>>(tag: &[u8], query: &Query) -> Option<T> {
    let (length, rest) = query.padding.strip_prefix(tag)?.split_first()?;
    body::decode(rest.get(..usize::from(*length))?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: Incarnation = Incarnation::of_start(1);
    const PEER: NodeId = NodeId::from_bits(7);

    fn as_query(message: &Message) -> Query {
        let Message::Query(query) = message else { panic!("{message:?}") };
        *query
    }

    #[test]
    fn the_format_of_an_introduction_is_stable_and_any_address_fits() {
        let short = as_query(&introduction(([10, 0, 0, 1], 7).into(), FIRST));
        assert!(short.padding.starts_with(b"greet\x06\0\x0a\0\0\x01\x07\0"));
        let longest = ([u16::MAX; 8], u16::MAX).into();
        let expected = Extension::Introduction { incarnation: FIRST, joiner: longest };
        assert_eq!(Extension::decode(&introduction(longest, FIRST)), Some(expected));
    }

    #[test]
    fn the_format_of_a_note_is_stable_and_any_address_fits() {
        let short = as_query(&address(AddressNote::ArrivedAt(([10, 0, 0, 1], 7).into()), FIRST));
        assert!(short.padding.starts_with(b"address\x07\x01\x00\x0a\x00\x00\x01\x07\x00"));
        let longest = AddressNote::Translated(([u16::MAX; 8], u16::MAX).into());
        let expected = Extension::Address { incarnation: FIRST, note: longest };
        assert_eq!(Extension::decode(&address(longest, FIRST)), Some(expected));
        let mut damaged = short;
        damaged.padding[ADDRESS_TAG.len()] = u8::MAX;
        assert_eq!(Extension::in_query(&damaged), None);
    }

    /// Method: the heartbeat was captured in a cluster that had 14 members.
    #[test]
    fn a_proof_of_b7207db_is_understood() {
        let byte = |pair| u8::from_str_radix(str::from_utf8(pair).unwrap(), 16).unwrap();
        let line = include_str!("../../../tests/released/b7207db/proof.txt").trim();
        let bytes: Vec<u8> = line.as_bytes().chunks(2).map(byte).collect();
        let message = crate::wire::Datagram::decode(&bytes).unwrap().message;
        let Message::Heartbeat(heartbeat) = message else { panic!("{message:?}") };
        let proof = SharedProof::among(&heartbeat.rumors).unwrap();
        assert!(proof.members > 6 && proof.age < Duration::from_secs(10), "{proof:?}");
        assert_eq!(proof.to_rumor().as_ref(), heartbeat.rumors.as_slice().first());
    }

    #[test]
    fn an_offer_is_understood() {
        let message = query(PEER, FIRST, b"records");
        assert_eq!(Extension::decode(&message), Some(Extension::Offer));
    }
}
