//! Version 1 of the format, which the releases up to 0.15.0 speak. It converts at the boundary, so
//! the protocol never sees it.
//!
//! Its rumors have no length, and it had no way to add a message. So these travel disguised:
//!
//! | message | travels as |
//! |---|---|
//! | introduction | Query about id 2⁶⁴, whose padding has the tag `greet` |
//! | note about an address | Query about id 0, with the tag `address` |
//! | first question for the digest of records | Query with the tag `records`; only received |
//! | lookup | order to forget start 0, which no member has |
//! | relayed vouch | vouch for start 0 |
//! | proof of the majority | first rumor of an answer: a notice about id 0 |
//! | the flags of a presence | a start of 0 in `placed`, as in [the file](super::saved_presence) |
//!
//! The kinds that are not listed here are the same as in version 2.

mod rumors;

use bincode::{Decode, Encode};

use super::body::{self, DecodeBodyError, EncodeBodyError};
use super::bounded::List;
use super::message::{
    Ack, Address, Digest, Gossip, Heartbeat, Introduction, Kind, Message, Page, Probe, Welcome,
};
use super::payload::{Body, Encoded};
use super::presence::{PRESENCES_MAX, Presence};
use super::record::Packet;
use super::report::Query;
use super::saved_presence::SavedPresence;
use super::version::Version;
use crate::ident::{Incarnation, NodeId};
use rumors::OldRumors;

pub(super) const VERSION: Version = Version::UNNAMED;

const WELCOME: u8 = 4;
const HEARTBEAT: u8 = 6;
const GOSSIP: u8 = 9;
const PROBE: u8 = 10;
const ACK: u8 = 11;
const PAGE: u8 = 14;
const QUERY: u8 = 15;

const INTRODUCTION_TAG: &[u8] = b"greet";
const ADDRESS_TAG: &[u8] = b"address";
const OFFER_TAG: &[u8] = b"records";

/// No member has these ids.
const INTRODUCTION_SUBJECT: NodeId = NodeId::from_bits(1 << 64);
const ADDRESS_SUBJECT: NodeId = NodeId::from_bits(0);

/// The end of a Query: zeros, or a tag. One byte with the length of a value follows the tag, and
/// then the value.
type Padding = [u8; 62];

pub(super) const fn kind_of(code: u8) -> Option<Kind> {
    match code {
        WELCOME => Some(Kind::Welcome),
        HEARTBEAT => Some(Kind::Heartbeat),
        GOSSIP => Some(Kind::Gossip),
        PROBE => Some(Kind::Probe),
        ACK => Some(Kind::Ack),
        PAGE => Some(Kind::Page),
        QUERY => Some(Kind::Query),
        _ => None,
    }
}

/// Records had the highest number, and 0.15.0 drops each datagram with a higher one.
#[cfg(feature = "sim")]
pub(super) fn knows_kind_of(datagram: &[u8]) -> bool {
    datagram.get(1).is_some_and(|code| *code <= Kind::Records as u8)
}

/// Returns `None` if the receiver speaks another `version`, or this message is the same in both.
pub(super) fn encode(
    message: &Message,
    version: Version,
) -> Option<Result<Encoded, EncodeBodyError>> {
    if version != VERSION {
        return None;
    }
    let (code, bytes) = match message {
        Message::Welcome(welcome) => {
            let Welcome { cookie, session_token, identity, runs_for, accused, seen_at, .. } =
                welcome;
            let unread = Digest::default();
            let fields = (cookie, session_token, identity, runs_for, accused, seen_at, unread);
            (WELCOME, body::encode(&fields))
        }
        Message::Heartbeat(beat) => {
            let times = (beat.incarnation, beat.number, beat.sent, beat.interval, beat.echo);
            let rumors = OldRumors::new(beat.proof, &beat.rumors);
            let fields = (times, beat.accused, beat.stall, beat.hello, beat.table, rumors);
            (HEARTBEAT, body::encode(&fields))
        }
        Message::Gossip(Gossip { incarnation, rumors }) => {
            (GOSSIP, body::encode(&(incarnation, OldRumors::new(None, rumors))))
        }
        Message::Probe(Probe { subject, incarnation, sent, accused, rumors }) => {
            let fields = (subject, incarnation, sent, accused, OldRumors::new(None, rumors));
            (PROBE, body::encode(&fields))
        }
        Message::Ack(Ack { incarnation, echo, stall, accused, proof, rumors }) => {
            let fields = (incarnation, echo, stall, accused, OldRumors::new(*proof, rumors));
            (ACK, body::encode(&fields))
        }
        Message::Page(Page { incarnation, members }) => {
            let members: Vec<_> = members.as_slice().iter().map(SavedPresence::from).collect();
            (PAGE, body::encode(&(incarnation, members)))
        }
        Message::Query(Query { incarnation, subject }) => {
            (QUERY, encode_query(*incarnation, *subject, &[]))
        }
        Message::Introduction(Introduction { incarnation, joiner }) => {
            let tagged = tagged(INTRODUCTION_TAG, joiner);
            (QUERY, encode_query(*incarnation, INTRODUCTION_SUBJECT, &tagged))
        }
        Message::Address(Address { incarnation, note }) => {
            (QUERY, encode_query(*incarnation, ADDRESS_SUBJECT, &tagged(ADDRESS_TAG, note)))
        }
        Message::Hello(_)
        | Message::Challenge(_)
        | Message::Join(_)
        | Message::Refused(_)
        | Message::Leave(_)
        | Message::LeaveAck(_)
        | Message::Relay(_)
        | Message::Pull(_)
        | Message::Report(_) => return None,
    };
    Some(bytes.map(|bytes| Encoded { code, bytes }))
}

pub(super) fn decode(code: u8, bytes: &[u8]) -> Result<Body, DecodeBodyError> {
    let message = match code {
        WELCOME => Message::Welcome(decode_welcome(bytes)?),
        HEARTBEAT => Message::Heartbeat(decode_heartbeat(bytes)?),
        GOSSIP => {
            let (incarnation, old): (_, OldRumors) = body::decode(bytes)?;
            Message::Gossip(Gossip { incarnation, rumors: old.into_rumors() })
        }
        PROBE => {
            let (subject, incarnation, sent, accused, old): (_, _, _, _, OldRumors) =
                body::decode(bytes)?;
            Message::Probe(Probe { subject, incarnation, sent, accused, rumors: old.into_rumors() })
        }
        ACK => {
            let (incarnation, echo, stall, accused, old): (_, _, _, _, OldRumors) =
                body::decode(bytes)?;
            let (proof, rumors) = (old.proof(), old.into_rumors());
            Message::Ack(Ack { incarnation, echo, stall, accused, proof, rumors })
        }
        PAGE => {
            let (incarnation, old): (_, List<SavedPresence, PRESENCES_MAX>) = body::decode(bytes)?;
            let members = List::first_of(old.as_slice().iter().cloned().map(Presence::from));
            Message::Page(Page { incarnation, members })
        }
        QUERY => return decode_query(bytes),
        _ => return Err(DecodeBodyError),
    };
    Ok(Body::Message(message))
}

fn decode_welcome(bytes: &[u8]) -> Result<Welcome, DecodeBodyError> {
    let ((cookie, session_token, identity, runs_for, accused, seen_at), _): (_, Digest) =
        body::decode(bytes)?;
    Ok(Welcome { cookie, session_token, version: VERSION, identity, runs_for, accused, seen_at })
}

fn decode_heartbeat(bytes: &[u8]) -> Result<Heartbeat, DecodeBodyError> {
    let (times, (accused, stall, hello, table), old): (_, _, OldRumors) = body::decode(bytes)?;
    let (incarnation, number, sent, interval, echo) = times;
    Ok(Heartbeat {
        incarnation,
        number,
        sent,
        interval,
        echo,
        accused,
        stall,
        hello,
        table,
        proof: old.proof(),
        rumors: old.into_rumors(),
    })
}

/// Encodes a Query whose padding starts with `content`.
fn encode_query(
    incarnation: Incarnation,
    subject: NodeId,
    content: &[u8],
) -> Result<Vec<u8>, EncodeBodyError> {
    let padding: Padding = std::array::from_fn(|place| content.get(place).copied().unwrap_or(0));
    body::encode(&(incarnation, subject, padding))
}

/// A tag with a damaged value, or in a Query about a real member, counts as none.
fn decode_query(bytes: &[u8]) -> Result<Body, DecodeBodyError> {
    let (incarnation, subject, padding): (_, _, Padding) = body::decode(bytes)?;
    if padding.starts_with(OFFER_TAG) {
        return Ok(Body::Records(Packet { asks: true, ..Packet::default() }));
    }
    let message = if subject == INTRODUCTION_SUBJECT
        && let Some(joiner) = value_after(INTRODUCTION_TAG, &padding)
    {
        Message::Introduction(Introduction { incarnation, joiner })
    } else if subject == ADDRESS_SUBJECT
        && let Some(note) = value_after(ADDRESS_TAG, &padding)
    {
        Message::Address(Address { incarnation, note })
    } else {
        Message::Query(Query { incarnation, subject })
    };
    Ok(Body::Message(message))
}

/// Returns `tag`, the length of `value`, and `value`.
fn tagged(tag: &[u8], value: &impl Encode) -> Vec<u8> {
    let value = body::encode(value).unwrap_or_default();
    let length = u8::try_from(value.len()).unwrap_or_default();
    [tag, &[length], &value].concat()
}

/// Reads what [`tagged`] has written, if `padding` starts with `tag`.
fn value_after<T: Decode<()>>(tag: &[u8], padding: &Padding) -> Option<T> {
    let (length, rest) = padding.strip_prefix(tag)?.split_first()?;
    body::decode(rest.get(..usize::from(*length))?).ok()
}

#[cfg(test)]
mod tests;
