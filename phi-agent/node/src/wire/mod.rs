//! Datagrams as bytes: a fixed header and a body in the format of bincode. Any input is safe.
//!
//! ```text
//!  0        1        2                 6
//! ┌────────┬────────┬─────────────────┬──────────────── … ──┬───────── … ──┬────────── … ─┐
//! │  0xF1  │  kind  │     key id      │       session       │   sequence   │     body     │
//! └────────┴────────┴─────────────────┴──────────────── … ──┴───────── … ──┴────────── … ─┘
//!                                      6                    22             30   to 1,200
//! ```
//!
//! In plaintext, the [`SessionToken`] comes after the body, except in the handshake, where both
//! sides get theirs. A sealed body ends with the tag of the seal instead, and only
//! [`seal`](crate::seal) can open it.
//!
//! The protocol decides what the messages mean, and whether to believe them.
//!
//! # The format
//!
//! This page describes version 2. `tests/protocol/wire.rs` and `seal/sealer.rs` have sample bytes.
//!
//! The header is big-endian and never encrypted. The sequence counts all datagrams of a session.
//! Key id 0 means plaintext: there is no tag, and outside the handshake the session token
//! (8 bytes) follows the body. Otherwise a tag of 16 bytes follows it.
//!
//! ## Versions
//!
//! Two agents agree on a [`Version`] in their handshake. The [`Cookie`] in the Challenge names the
//! versions of one side, and the cookie in the Join those of the other side. They use the newest
//! one that both speak, and the Welcome names it. If there is none, the handshake ends, and both
//! report which of them needs an upgrade.
//!
//! The header, the encryption, and the bodies of kinds 1, 2, 3 and 5 are the same in all versions.
//!
//! ## Encryption
//!
//! The cipher is AES-256-GCM-SIV (RFC 8452), and HMAC uses SHA-256.
//!
//! ```text
//! key              32 random bytes, the same on all hosts
//! key id           first 4 bytes of HMAC(key, "phi-agent key id"); never 0
//! session key      HMAC(key, "phi-agent session 1" ‖ session of the sender)
//! nonce            4 zero bytes ‖ sequence
//! associated data  header ‖ session of the receiver, or 16 zeros in a Hello
//! ```
//!
//! A receiver accepts each sequence number once, in a replay window of 1,024 that begins at the
//! handshake.
//!
//! A node's keyring holds up to eight keys, and it encrypts with the last. If plaintext is allowed,
//! it counts as the first key. Hellos try all keys, and replies use the key of the request. A node
//! that lacks a member's key sends `Refused` with reason 5, under a key that it has. That message's
//! cookie is the session token and 8 zeros. The member falls back to that key, and periodically
//! retries its newest one. After a reload, it tests a new key with a probe first, so that key
//! rotation loses no heartbeats.
//!
//! ## Bodies
//!
//! Bodies use bincode 2's "standard" format. Decoding may use 16 KiB, and trailing bytes are an
//! error. Integers are little-endian: one byte below 251, otherwise a marker 251 to 254 and 2, 4, 8
//! or 16 bytes. Lists and strings begin with their length, options with 0 or 1, and variants with
//! their number. Times are in µs.
//!
//! ```text
//! kind           fields
//!  1 Hello       cluster (name), whether it joins (16 bytes: "newcomer" and zeros, or only zeros)
//!  2 Challenge   cookie
//!  3 Join        cookie, own cookie, token (8 bytes), cluster, identity, running for
//!  5 Refused     cookie, reason, known incarnation or none
//!  7 Leave       incarnation, back within or none, leave token (16 bytes)
//!  8 LeaveAck    incarnation
//! 12 Relay       incarnation, subject (id)
//! 13 Pull        incarnation, table (digest)
//! 16 Report      incarnation, subject, what the sender knows about it
//! 17 Records     see below
//! 18 Welcome     cookie, token, version (1 byte), identity, running for, accused,
//!                seen at (address)
//! 19 Heartbeat   incarnation, number, sent, interval, echo, accused, stall, hello (0 or 1),
//!                table (32 bits), proof or none, rumors
//! 20 Gossip      incarnation, rumors
//! 21 Probe       subject (id), incarnation, sent, accused, rumors
//! 22 Ack         incarnation, "sent" of the probe, stall, accused, proof or none, rumors
//! 23 Page        incarnation, up to 20 presences
//! 24 Query       incarnation, subject
//! 25 Introduction  incarnation, address of the joining node
//! 26 Address     incarnation, note (0 question, 1 arrived at an address, 2 translated from one)
//!
//! field          content
//! cookie         "phiv", oldest version, newest version, 10 bytes that only its author can make
//! id             128 random bits
//! incarnation    start (64 bits, from 1), refutation (32 bits); the sender's, except in LeaveAck
//! name           1 to 64 ASCII letters, digits, ".", "_" and "-"
//! address        0, 4 bytes, port; or 1, 16 bytes, port
//! identity       id, name, advertised address or none, incarnation, interval, labels, placed
//! labels         up to 8 pairs of name and UTF-8 text, 256 bytes in all
//! placed         the incarnation since which the member has its address
//! accused        the receiver's incarnation, if the sender lists it as suspect or gone
//! sent           the age of the sender's session
//! echo           "sent" of the receiver's newest heartbeat, and its age; or none
//! digest         16 integers of 32 bits, without a length
//! presence       id, name, address, session, incarnation, interval, labels, placed, state,
//!                uptime or time gone, flags (1 byte), and a cause if the flags say so
//! flags          1 a cause follows, 2 known from only one source, 4 expired
//! state          0 alive, 1 down, 2 left (leave token), 3 away (time left, leave token)
//! proof          members, its age when the question arrived (ms), the sender's uptime then (ms)
//!                or 0 in a heartbeat
//! round          the accuser's start in the upper 32 bits, and a counter
//! reason         of Refused: 0 another cluster, 1 table full, 2 same identity, 3 old incarnation,
//!                4 same identity, but the receiver has the lower session, 5 unknown key
//! ```
//!
//! A datagram has up to 40 rumors. Piggybacked ones take up to 900 bytes. Each rumor begins with
//! its length. A reader skips and counts a rumor that it does not understand, and ignores any bytes
//! after the fields that it knows.
//!
//! ```text
//! rumor          fields
//! 0 Presence     presence
//! 1 Found        id, incarnation, state
//! 2 Accusation   subject, incarnation, round,
//!                grounds (0 silent, 1 deaf, 2 refused, 3 silent but its host answers)
//! 3 Retraction   subject, round
//! 4 Vouch        subject, incarnation, age of its last sign of life, age of its last echo or none
//! 5 Notice       id, incarnation
//! 6 Cause        subject, incarnation, reason (0 silent, 1 deaf, 2 refused, 3 did not return),
//!                up to 8 accusers' names, number of observers, whether the host answers,
//!                silence or none
//! 7 Forget       id, incarnation
//! 8 RelayedVouch subject, start, the two ages of a vouch, number of hops (1 byte)
//! 9 Lookup       0 and the id of an absent member; or 1 and the number of the sender's tombstones
//! ```
//!
//! ## Records
//!
//! Kind 17 and the records in it are lists of (type, length, value), and readers skip unknown
//! types. `record.rs` has all fields. A record has at most 8,000 bytes, and travels in chunks of
//! 1,000. Agents forward it unchanged, including fields that they do not know.
//!
//! ```text
//! record field
//! 3, 5  Services. Field 3 is frozen at ten reasons, and has the closest one. Field 5 has the
//!       exact reason, the evidence and the port.
//! 11    Reserved, like 21. Earlier versions used both, so never reuse them.
//! 13    Which services in maintenance have ended as planned.
//! 14    The member's values: up to 64 pairs of UTF-8 strings, 2,048 bytes in total. A Cluster
//!       always writes it.
//! 15    Empty. It marks the last record before a graceful leave.
//! 16    normal-loss in millionths, if it is above the default.
//! 17    For each service: whether it is declared, whether it rejects its check, and where it
//!       listens. If that is not the member's address, field 5 has port 0, and this field has
//!       the port. Also whether it was up before its agent restarted, whether it is due again
//!       after its end, and whether a user has begun its maintenance.
//! 18    The local address of a member behind NAT.
//! 19    The seconds of "phi leave --back-within".
//! 20    Empty. It says that the member's disk refuses the changes of its services.
//! 22    Whether the member still reaches absent hosts and their ports. Only routing uses it.
//! 23    One bit for each service that is up, but has closed its port. The first has the lowest.
//! 24    A whole record, which another member has recalled from its disk. It is the only field.
//! 25    Up to eight present members that it knows from only one source. It gives way like 22.
//!
//! packet field
//! 10    Limits a pull to some parts of the digest. Only members that send field 11 get it.
//! 11    The digest of the records in 16 parts, by the first four bits of the owners' ids. It is
//!       used above 1,000 records.
//! 12    A note about an address, to find another path or to test the setting "advertise".
//! 13    With a reminder of the receiver's last record: how long the sender has held that record,
//!       in milliseconds.
//! 14    Empty. The sender has the receiver's field 19, and will send that reminder.
//! 15    Doubts, warnings and all-clears.
//! ```
//!
//! Without values, 64 services always fit. With 2 KiB of values, they fit if their names have at
//! most 22 bytes. If a record would be too long, it omits the services' messages first, then field
//! 22, and then all addresses.
//!
//! Packets also carry the age of each record with link reports, because the reports' ages are
//! relative to when it was written.
//!
//! ## Hashes
//!
//! ```text
//! cookie  = last 10 of the first 16 bytes of HMAC(secret, address as IPv6 ‖ port ‖ session ‖
//!           minute); also valid in the next minute
//! session = h(h(leave token));  h = first 16 bytes of SHA-256;
//!           left reveals the leave token, away only h(leave token)
//!
//! mix     = one step of SplitMix64;  hi, lo = the halves of the id
//! ring r  = order by mix(mix((r · 0x9e3779b97f4a7c15) ^ hi) ^ lo), then by id
//! mark    = upper 32 bits of mix(mix(mix(mix(hi) ^ lo) ^ start) ^ refutation)
//! part    = XOR of the marks of the present members with one first hexadecimal digit of the id
//! table   = fold of the 16 parts, from 0: rotate_left(table, 5) ^ part
//! ```
//!
//! A `Pull` is answered with all members of the parts that differ. No hash covers the members that
//! are gone. To request those, a node sends the bitwise complement of its part. If the receiver has
//! the same part, it returns only them. A part of 0 always counts as different.
//!
//! ## Adding something
//!
//! Agents of two releases form one cluster during an upgrade. So ask what the older one does with
//! your addition:
//!
//! - **A fact about a member.** Add a field to the record or to its packet, under a new number. An
//!   older agent skips it, and forwards it in a record.
//! - **A rumor.** Append a variant to [`Rumor`]. An older agent skips and counts it, and does not
//!   pass it on.
//! - **A message.** Add a line with a new number to `messages!`, and a struct. An older agent drops
//!   and counts that datagram.
//! - **A field of a message, or something that the receiver must understand.** Raise
//!   [`Version::NEWEST`], and give the changed messages new numbers. Move their old bodies into a
//!   module that converts them, and call it from `codec`. An older agent then gets the old form.
//!
//! The compiler then asks for a rule in `proto/node`. Add sample bytes to `tests/protocol/wire.rs`.
//! A release may stop speaking a version once the release before it speaks a newer one.

mod address;
mod body;
mod bounded;
pub(crate) mod codec;
mod cookie;
mod header;
pub(crate) mod link_report;
mod message;
pub(crate) mod path;
mod payload;
mod presence;
mod proof;
pub(crate) mod reach;
pub(crate) mod record;
mod refusal;
mod report;
mod rumor;
mod rumors;
mod saved_presence;
pub(crate) mod service;
mod service_extra;
pub(crate) mod trial;
pub(crate) mod values;
mod version;
mod version_1;
pub(crate) mod warning;

use thiserror::Error;

use crate::ident::{KeyId, SessionId};
pub use address::AddressNote;
pub use body::{DecodeBodyError, EncodeBodyError};
pub use bounded::{
    INTERVAL_MAX, INTERVAL_MIN, Interval, LABEL_BYTES_MAX, LABELS_MAX, Labels, LabelsError, List,
    SentAt, Span,
};
pub use codec::SPOKEN;
use codec::{Body, Encoded};
pub use cookie::Cookie;
pub use header::{HEADER_LEN, Header, MAGIC, ParseHeaderError};
pub use message::*;
#[cfg(test)]
pub(crate) use presence::member;
pub use presence::{PRESENCES_MAX, Presence, fit_page};
pub use proof::SharedProof;
pub use refusal::Refusal;
pub use report::{Level, Query, Report, Sight, Stall, Staller};
pub use rumor::{
    ACCUSERS_TOLD, Accusation, Cause, Grounds, LeaveToken, Lookup, Reason, RelayedVouch, WireState,
};
pub use rumors::{RUMORS_MAX, Rumor, Rumors, fit_rumors};
pub use values::Values;
pub use version::{Version, Versions};

/// The longest datagram with its header (bytes). No network fragments it: the smallest MTU of IPv6
/// is 1,280, and the headers of IPv6 and UDP take 48.
pub const DATAGRAM_BYTES_MAX: usize = 1_200;

/// The room for what shows who sent a datagram (bytes): the tag of a seal, or a [`SessionToken`].
pub const SEAL_BYTES: usize = 16;

/// One datagram in plaintext.
#[derive(Clone, Debug, PartialEq)]
pub struct Datagram {
    /// The process that sent it.
    pub session: SessionId,
    /// Its number among all datagrams of this process.
    pub sequence: u64,
    /// What the receiver gave the sender. A handshake has none, so it is zero there.
    pub session_token: SessionToken,
    /// Its content.
    pub message: Message,
}

/// A datagram with a legal header. Its body is not decoded yet.
#[derive(Clone, Copy, Debug)]
pub struct Envelope<'a> {
    /// The header.
    pub header: Header,
    /// The byte for its kind. Where the versions differ, it also shows the version of the body.
    pub code: u8,
    /// What the receiver gave the sender. It is zero in a handshake and in a sealed datagram.
    pub session_token: SessionToken,
    /// The body. If it is sealed, the tag of the seal is at its end.
    pub body: &'a [u8],
}

impl<'a> Envelope<'a> {
    /// Parses everything but the body.
    ///
    /// # Errors
    ///
    /// [`DecodeError`] names the first thing that is wrong. Any bytes are safe.
    pub fn parse(bytes: &'a [u8]) -> Result<Self, DecodeError> {
        if bytes.len() > DATAGRAM_BYTES_MAX {
            return Err(DecodeError::Oversize);
        }
        let header = Header::parse(bytes)?;
        let code = bytes.get(1).copied().unwrap_or_default();
        let body = bytes.get(HEADER_LEN..).unwrap_or_default();
        if header.key.is_key() && body.len() <= SEAL_BYTES {
            return Err(ParseHeaderError::Short.into());
        }
        if header.key.is_key() || header.kind.is_handshake() {
            return Ok(Self { header, code, session_token: SessionToken::default(), body });
        }
        let (body, session_token) = body.split_last_chunk().ok_or(ParseHeaderError::Short)?;
        Ok(Self { header, code, session_token: SessionToken(*session_token), body })
    }

    /// Decodes the body, if it is plaintext.
    ///
    /// # Errors
    ///
    /// [`DecodeError`] if it is sealed, has records, or does not match the header.
    pub fn message(&self) -> Result<Message, DecodeError> {
        if self.header.key.is_key() {
            return Err(DecodeError::Sealed);
        }
        match codec::decode(self.code, self.body)? {
            Body::Message(message) => Ok(message),
            Body::Records(_) => Err(ParseHeaderError::Kind.into()),
        }
    }
}

impl Datagram {
    /// Returns the bytes to send, in the newest version.
    ///
    /// # Errors
    ///
    /// [`EncodeError`] if the message is longer than a datagram. That is a defect of the sender,
    /// which fills its lists within limits.
    pub fn encode(&self) -> Result<Vec<u8>, EncodeError> {
        self.encode_in(Version::NEWEST)
    }

    /// The same for a receiver that speaks `version`.
    ///
    /// # Errors
    ///
    /// As for [`encode`](Self::encode).
    pub fn encode_in(&self, version: Version) -> Result<Vec<u8>, EncodeError> {
        let header = Header {
            kind: self.message.kind(),
            key: KeyId::PLAINTEXT,
            session: self.session,
            sequence: self.sequence,
        };
        let Encoded { code, bytes: body } =
            codec::encode(&self.message, version).map_err(|_| EncodeError)?;
        let mut bytes = [&header.to_bytes_as(code), body.as_slice()].concat();
        // The same message must fit if it is sealed.
        if bytes.len() > DATAGRAM_BYTES_MAX - SEAL_BYTES {
            return Err(EncodeError);
        }
        if !header.kind.is_handshake() {
            bytes.extend_from_slice(&self.session_token.0);
        }
        Ok(bytes)
    }

    /// Decodes a datagram.
    ///
    /// # Errors
    ///
    /// [`DecodeError`] names the first thing that is wrong. Any bytes are safe.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let envelope = Envelope::parse(bytes)?;
        let Header { session, sequence, .. } = envelope.header;
        Ok(Self {
            session,
            sequence,
            session_token: envelope.session_token,
            message: envelope.message()?,
        })
    }
}

/// A message did not fit into a datagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the message is longer than {DATAGRAM_BYTES_MAX} bytes")]
pub struct EncodeError;

/// Why bytes are not a datagram of this protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum DecodeError {
    /// More than [`DATAGRAM_BYTES_MAX`] bytes.
    #[error("longer than {DATAGRAM_BYTES_MAX} bytes")]
    Oversize,
    /// The header is too short, of another protocol, or of an unknown kind.
    #[error(transparent)]
    Header(#[from] ParseHeaderError),
    /// It is sealed, so it can only be read with the key.
    #[error("sealed")]
    Sealed,
    /// The body does not match the header.
    #[error(transparent)]
    Body(#[from] DecodeBodyError),
}
