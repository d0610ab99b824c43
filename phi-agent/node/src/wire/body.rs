//! The only place that calls bincode: it encodes bodies, and limits what decoding may allocate.
//!
//! bincode is not developed any more. Its format is small and documented. If it must go, another
//! crate for the same format, or 200 lines, can replace it behind these functions.

use bincode::config::{Configuration, Limit, LittleEndian, Varint};
use bincode::enc::write::{SizeWriter, Writer};
use bincode::error::EncodeError;
use bincode::{Decode, Encode};
use thiserror::Error;

/// The most memory that one body may ask for (bytes). It is more than a whole datagram needs.
/// Without a limit, nine hostile bytes could ask for gigabytes.
const DECODED_BYTES_MAX: usize = 16_384;

const FORMAT: Configuration<LittleEndian, Varint, Limit<DECODED_BYTES_MAX>> =
    bincode::config::standard().with_limit::<DECODED_BYTES_MAX>();

/// Encodes a body.
///
/// # Errors
///
/// [`EncodeBodyError`] if it is longer than any body may be.
pub(super) fn encode(body: &impl Encode) -> Result<Vec<u8>, EncodeBodyError> {
    let mut bytes = Bytes(Vec::with_capacity(len(body)?));
    bincode::encode_into_writer(body, &mut bytes, FORMAT).map_err(|_| EncodeBodyError)?;
    Ok(bytes.0)
}

/// Returns the length that [`encode`] would return, with the same errors.
pub(super) fn len(body: &impl Encode) -> Result<usize, EncodeBodyError> {
    let mut size = SizeWriter::default();
    bincode::encode_into_writer(body, &mut size, FORMAT).map_err(|_| EncodeBodyError)?;
    Ok(size.bytes_written)
}

/// Collects a body. Most writes have one byte, and the `memcpy` of musl is slow for those.
struct Bytes(Vec<u8>);

impl Writer for Bytes {
    fn write(&mut self, bytes: &[u8]) -> Result<(), EncodeError> {
        match bytes {
            [byte] => self.0.push(*byte),
            _ => self.0.extend_from_slice(bytes),
        }
        Ok(())
    }
}

/// Decodes a body from all of `bytes`.
///
/// # Errors
///
/// [`DecodeBodyError`] if they are not one body, or more than one.
pub(super) fn decode<T: Decode<()>>(bytes: &[u8]) -> Result<T, DecodeBodyError> {
    let (body, used) = bincode::decode_from_slice(bytes, FORMAT).map_err(|_| DecodeBodyError)?;
    if used == bytes.len() { Ok(body) } else { Err(DecodeBodyError) }
}

/// Decodes a value from the start of `bytes`, and ignores the rest.
///
/// # Errors
///
/// [`DecodeBodyError`] if they do not start with such a value.
pub(super) fn decode_start<T: Decode<()>>(bytes: &[u8]) -> Result<T, DecodeBodyError> {
    bincode::decode_from_slice(bytes, FORMAT).map(|(value, _)| value).map_err(|_| DecodeBodyError)
}

/// A body was too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the body is too long")]
pub struct EncodeBodyError;

/// Bytes were not the body that the header names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the body is malformed")]
pub struct DecodeBodyError;
