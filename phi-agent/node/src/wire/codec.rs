//! Turns messages into the bodies of each version that this release speaks, and back.
//!
//! This is the only file that calls [`version_1`]. To drop that version, delete its module,
//! the tests in `tests/protocol/sim/versions.rs`, and the
//! lines here that name it.

use super::body::{DecodeBodyError, EncodeBodyError};
use super::message::{Kind, Message};
pub(crate) use super::payload::{Body, Encoded};
use super::record::Packet;
use super::version::{Version, Versions};
use super::version_1;

/// The versions that this release speaks.
pub const SPOKEN: Versions = Versions { oldest: version_1::VERSION, newest: Version::NEWEST };

/// Returns the kind that this byte in a header stands for.
pub(super) fn kind_of(code: u8) -> Option<Kind> {
    Kind::from_code(code).or_else(|| version_1::kind_of(code))
}

/// Encodes `message` for a receiver that speaks `version`.
pub(crate) fn encode(message: &Message, version: Version) -> Result<Encoded, EncodeBodyError> {
    if let Some(converted) = version_1::encode(message, version) {
        return converted;
    }
    Ok(Encoded { code: message.kind() as u8, bytes: message.encode_body()? })
}

/// Decodes a body. Its `code` shows the version, so the receiver needs no state for that.
pub(crate) fn decode(code: u8, bytes: &[u8]) -> Result<Body, DecodeBodyError> {
    match Kind::from_code(code) {
        Some(Kind::Records) => Packet::decode(bytes).map(Body::Records),
        Some(kind) => Message::decode_body(kind, bytes).map(Body::Message),
        None => version_1::decode(code, bytes),
    }
}

/// Returns whether a release that speaks only these `versions` knows the kind of this `datagram`.
#[cfg(feature = "sim")]
pub(crate) fn is_known_in(versions: Versions, datagram: &[u8]) -> bool {
    versions.newest == Version::NEWEST || version_1::knows_kind_of(datagram)
}
