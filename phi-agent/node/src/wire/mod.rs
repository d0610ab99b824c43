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
//! In plaintext, the [`Pass`] comes after the body, except in the handshake, where both sides get
//! theirs. A sealed body ends with the tag of the seal instead, and only [`seal`](crate::seal) can
//! open it.
//!
//! The protocol decides what the messages mean, and whether to believe them.

pub(crate) mod address;
mod body;
mod bounded;
pub(crate) mod complaint;
mod header;
pub(crate) mod introduction;
pub(crate) mod lookup;
mod message;
pub(crate) mod path;
pub(crate) mod record;
mod report;
mod rumor;
pub(crate) mod service;
mod service_extra;
pub(crate) mod trial;
pub(crate) mod values;
pub(crate) mod warning;

use thiserror::Error;

use crate::ident::{KeyId, SessionId};
pub use body::{DecodeBodyError, EncodeBodyError};
pub use bounded::{
    INTERVAL_MAX, INTERVAL_MIN, Interval, LABEL_BYTES_MAX, LABELS_MAX, Labels, LabelsError, List,
    SentAt, Span,
};
pub use header::{HEADER_LEN, Header, ParseHeaderError, VERSION};
pub(crate) use header::{RECORDS, is_records};
pub use message::*;
pub use report::{Level, Query, Report, Sight, Stall, Staller};
#[cfg(test)]
pub(crate) use rumor::member;
pub use rumor::{
    ACCUSERS_TOLD, Accusation, Cause, Farewell, Finding, Grounds, PRESENCES_MAX, Presence,
    RUMORS_MAX, Reason, Rumor, Rumors, fit_page, fit_rumors,
};
#[doc(hidden)]
pub use values::Values;

/// The longest datagram with its header (bytes). No network fragments it: the smallest MTU of IPv6
/// is 1,280, and the headers of IPv6 and UDP take 48.
pub const DATAGRAM_BYTES_MAX: usize = 1_200;

/// The room for what shows who sent a datagram (bytes): the tag of a seal, or a [`Pass`].
pub const SEAL_BYTES: usize = 16;

/// One datagram in plaintext.
#[derive(Clone, Debug, PartialEq)]
pub struct Datagram {
    /// The process that sent it.
    pub session: SessionId,
    /// Its number among all datagrams of this process.
    pub sequence: u64,
    /// What the receiver gave the sender. A handshake has none, so it is zero there.
    pub pass: Pass,
    /// Its content.
    pub message: Message,
}

/// A datagram with a legal header. Its body is not decoded yet.
#[derive(Clone, Copy, Debug)]
pub struct Envelope<'a> {
    /// The header.
    pub header: Header,
    /// What the receiver gave the sender. It is zero in a handshake and in a sealed datagram.
    pub pass: Pass,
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
        Self::parse_after(Header::parse(bytes), bytes)
    }

    /// The same for a datagram of any kind. See [`Header::parse_any`].
    pub(crate) fn parse_any(bytes: &'a [u8]) -> Result<Self, DecodeError> {
        Self::parse_after(Header::parse_any(bytes), bytes)
    }

    fn parse_after(
        header: Result<Header, ParseHeaderError>,
        bytes: &'a [u8],
    ) -> Result<Self, DecodeError> {
        if bytes.len() > DATAGRAM_BYTES_MAX {
            return Err(DecodeError::Oversize);
        }
        let header = header?;
        let body = bytes.get(HEADER_LEN..).unwrap_or_default();
        if header.key.is_key() && body.len() <= SEAL_BYTES {
            return Err(ParseHeaderError::Short.into());
        }
        if header.key.is_key() || header.kind.is_handshake() {
            return Ok(Self { header, pass: Pass::default(), body });
        }
        let (body, pass) = body.split_last_chunk().ok_or(ParseHeaderError::Short)?;
        Ok(Self { header, pass: Pass(*pass), body })
    }

    /// Decodes the body, if it is plaintext.
    ///
    /// # Errors
    ///
    /// [`DecodeError`] if it is sealed, or if it does not match the header.
    pub fn message(&self) -> Result<Message, DecodeError> {
        if self.header.key.is_key() {
            return Err(DecodeError::Sealed);
        }
        Ok(Message::decode_body(self.header.kind, self.body)?)
    }
}

/// Returns the header and the body of a datagram. There is room for a seal or a pass after them.
///
/// # Errors
///
/// [`EncodeError`] if the message is too long.
pub(crate) fn encode(header: Header, message: &Message) -> Result<Vec<u8>, EncodeError> {
    let mut bytes = Vec::with_capacity(256);
    bytes.extend_from_slice(&header.to_bytes());
    bytes.append(&mut message.encode_body().map_err(|_| EncodeError)?);
    if bytes.len() > DATAGRAM_BYTES_MAX - SEAL_BYTES {
        return Err(EncodeError);
    }
    Ok(bytes)
}

impl Datagram {
    /// Returns the bytes to send.
    ///
    /// # Errors
    ///
    /// [`EncodeError`] if the message is longer than a datagram. That is a defect of the sender,
    /// which fills its lists within limits.
    pub fn encode(&self) -> Result<Vec<u8>, EncodeError> {
        let header = Header {
            kind: self.message.kind(),
            key: KeyId::PLAINTEXT,
            session: self.session,
            sequence: self.sequence,
        };
        let mut bytes = encode(header, &self.message)?;
        if !header.kind.is_handshake() {
            bytes.extend_from_slice(&self.pass.0);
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
        Ok(Self { session, sequence, pass: envelope.pass, message: envelope.message()? })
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
    /// The header is too short, of another version, or of an unknown kind.
    #[error(transparent)]
    Header(#[from] ParseHeaderError),
    /// It is sealed, so it can only be read with the key.
    #[error("sealed")]
    Sealed,
    /// The body does not match the header.
    #[error(transparent)]
    Body(#[from] DecodeBodyError),
}
