//! The 30 bytes in clear text at the start of each datagram, big-endian.
//!
//! They are final: later versions of the protocol keep them.

use thiserror::Error;

use super::codec;
use super::message::Kind;
use crate::ident::{KeyId, SessionId};

/// The length of the header (bytes).
pub const HEADER_LEN: usize = 30;

/// The first byte of each datagram, in all versions. Its high nibble is rare in other traffic.
pub const MAGIC: u8 = 0xF1;

/// A parsed header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    /// The kind of the body.
    pub kind: Kind,
    /// The key that seals the body.
    pub key: KeyId,
    /// The process that sent it.
    pub session: SessionId,
    /// The number of the datagram. A session never uses one twice.
    pub sequence: u64,
}

impl Header {
    /// Returns the bytes of the header.
    #[must_use]
    pub fn to_bytes(self) -> [u8; HEADER_LEN] {
        self.to_bytes_as(self.kind as u8)
    }

    /// The same, with the `code` that some version has for its kind.
    pub(crate) fn to_bytes_as(self, code: u8) -> [u8; HEADER_LEN] {
        let mut bytes = [0; HEADER_LEN];
        let fields = [MAGIC, code]
            .into_iter()
            .chain(self.key.to_bits().to_be_bytes())
            .chain(self.session.to_bits().to_be_bytes())
            .chain(self.sequence.to_be_bytes());
        for (place, byte) in bytes.iter_mut().zip(fields) {
            *place = byte;
        }
        bytes
    }

    /// Parses the start of a datagram.
    ///
    /// # Errors
    ///
    /// [`ParseHeaderError`] if it is too short, of another protocol, or of an unknown kind.
    pub fn parse(datagram: &[u8]) -> Result<Self, ParseHeaderError> {
        let (magic, rest) = take::<1>(datagram)?;
        let ([code], rest) = take::<1>(rest)?;
        let (key, rest) = take::<4>(rest)?;
        let (session, rest) = take::<16>(rest)?;
        let (sequence, _body) = take::<8>(rest)?;
        if magic != [MAGIC] {
            return Err(ParseHeaderError::Version);
        }
        Ok(Self {
            kind: codec::kind_of(code).ok_or(ParseHeaderError::Kind)?,
            key: KeyId::from_bits(u32::from_be_bytes(key)),
            session: SessionId::from_bits(u128::from_be_bytes(session)),
            sequence: u64::from_be_bytes(sequence),
        })
    }
}

/// Splits off the first `N` bytes.
fn take<const N: usize>(bytes: &[u8]) -> Result<([u8; N], &[u8]), ParseHeaderError> {
    bytes.split_first_chunk().map(|(head, rest)| (*head, rest)).ok_or(ParseHeaderError::Short)
}

/// Why bytes do not start with a header of this protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ParseHeaderError {
    /// Fewer than 30 bytes.
    #[error("shorter than a header")]
    Short,
    /// Other traffic.
    #[error("another protocol")]
    Version,
    /// An unknown kind of message.
    #[error("unknown kind of message")]
    Kind,
}
