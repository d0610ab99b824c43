//! The key of a cluster, and the line that holds it in a file.

use std::fmt;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use thiserror::Error;
use zeroize::Zeroizing;

use crate::ident::{KeyId, SessionId};

/// What a key file begins with. The number is the version of the format.
const PREFIX: &str = "phikey1";

/// The length of a key (bytes).
const KEY_LEN: usize = 32;

/// The block size of SHA-256 (bytes).
const BLOCK_LEN: usize = 64;

/// 32 random bytes that all hosts of a cluster share. They are wiped from memory after use.
#[derive(Clone, PartialEq, Eq)]
pub struct Key {
    id: KeyId,
    bytes: Zeroizing<[u8; KEY_LEN]>,
}

impl Key {
    /// Returns the key with these bytes, which must be random. Returns `None` for the one in four
    /// billion that has no id. Draw again then.
    #[must_use]
    pub fn from_bytes(bytes: Zeroizing<[u8; KEY_LEN]>) -> Option<Self> {
        let [a, b, c, d, ..] = hmac(&bytes, &[b"phi-agent key id"]);
        let id = KeyId::from_bits(u32::from_be_bytes([a, b, c, d]));
        id.is_key().then_some(Self { id, bytes })
    }

    /// Returns its id.
    #[must_use]
    #[doc(hidden)]
    pub const fn id(&self) -> KeyId {
        self.id
    }

    /// Returns the line for a key file.
    #[must_use]
    pub fn to_line(&self) -> Zeroizing<String> {
        let bytes = Zeroizing::new(STANDARD.encode(*self.bytes));
        Zeroizing::new(format!("{PREFIX}:{}:{}\n", self.id, *bytes))
    }

    /// Returns the key for all datagrams that `session` sends.
    pub(super) fn of_session(&self, session: SessionId) -> Zeroizing<[u8; 32]> {
        let session = session.to_bits().to_be_bytes();
        Zeroizing::new(hmac(&self.bytes, &[b"phi-agent session 1", &session]))
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({}, ***)", self.id)
    }
}

impl FromStr for Key {
    type Err = ParseKeyError;

    fn from_str(line: &str) -> Result<Self, Self::Err> {
        let mut fields = line.trim_end().split(':');
        let fields = (fields.next(), fields.next(), fields.next(), fields.next());
        let (Some(PREFIX), Some(id), Some(text), None) = fields else {
            return Err(ParseKeyError::Format);
        };
        // The decoder wants room for whole groups of three bytes.
        let mut decoded = Zeroizing::new([0; KEY_LEN + 1]);
        let len = STANDARD.decode_slice(text, decoded.as_mut_slice());
        let mut bytes = Zeroizing::new([0; KEY_LEN]);
        match decoded.first_chunk::<KEY_LEN>() {
            Some(first) if len == Ok(KEY_LEN) => bytes.copy_from_slice(first),
            _ => return Err(ParseKeyError::Format),
        }
        let key = Self::from_bytes(bytes).ok_or(ParseKeyError::Id)?;
        // Tools such as Helm can draw random bytes, but cannot compute the id.
        if id.is_empty() || id == key.id.to_string() { Ok(key) } else { Err(ParseKeyError::Id) }
    }
}

fn hmac(key: &[u8; KEY_LEN], parts: &[&[u8]]) -> [u8; 32] {
    // HMAC pads a short key with zeros to one block (RFC 2104). Doing that here allows the
    // constructor that cannot fail.
    let mut block = Zeroizing::new([0; BLOCK_LEN]);
    let (start, _padding) = block.split_at_mut(KEY_LEN);
    start.copy_from_slice(key);
    let mut mac = Hmac::<Sha256>::new((&*block).into());
    for part in parts {
        mac.update(part);
    }
    mac.finalize().into_bytes().into()
}

/// A line is not a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ParseKeyError {
    /// It does not have the form of a key.
    #[error("not a key; `phi key new` makes a key file, with one line like phikey1:50201d52:AAEC…")]
    Format,
    /// The id does not match the key, so a part of the line was changed.
    #[error("the key is damaged: its id does not match it; copy the file again")]
    Id,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key() -> Key {
        let bytes = std::array::from_fn(|place| u8::try_from(place).expect("32 places"));
        Key::from_bytes(Zeroizing::new(bytes)).expect("has an id")
    }

    /// Goal: ids and session keys are those of the specification.
    #[test]
    fn keys_match_the_test_vectors() {
        assert_eq!(key().id().to_string(), "50201d52");
        let session = SessionId::from_bits(u128::from_be_bytes([0x11; 16]));
        let hex: Vec<_> = key().of_session(session).iter().map(|b| format!("{b:02x}")).collect();
        assert_eq!(
            hex.concat(),
            "97cc4794dc6613a88e10722edde3596a0e04d16e5a09b7a238a7cc635253d6df"
        );
    }

    /// Goal: a key survives its file, and shows itself nowhere else.
    #[test]
    fn a_key_can_be_written_and_read() {
        let line = key().to_line();
        assert!(line.starts_with("phikey1:50201d52:AAECAwQF"), "{}", *line);
        assert_eq!(line.parse(), Ok(key()));
        assert_eq!(format!("{:?}", key()), "Key(50201d52, ***)");
    }

    /// Goal: no line with one changed, missing or added character is accepted.
    #[test]
    fn damaged_lines_are_rejected() {
        let line = key().to_line();
        let line = line.trim_end();
        for place in 0..line.len() {
            let (before, after) = line.split_at(place);
            let (shorter, longer) =
                (format!("{before}{}", &after[1..]), format!("{before}x{after}"));
            let other = if after.starts_with('A') { 'B' } else { 'A' };
            let changed = format!("{before}{other}{}", &after[1..]);
            for bad in [shorter, longer, changed] {
                assert!(bad.parse::<Key>().is_err(), "{bad}");
            }
        }
        for bad in
            ["", "phikey1", "phikey1:50201d52:", "phikey2:50201d52:AAAA", &format!("{line}:")]
        {
            assert_eq!(bad.parse::<Key>(), Err(ParseKeyError::Format), "{bad}");
        }
    }
}
