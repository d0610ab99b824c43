//! The ids in the header of a datagram: its sender's session, and its key.

use std::fmt;

use bincode::{Decode, Encode};

/// One process of a member, from its start to its end: 128 random bits that are made at each start.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct SessionId(u128);

impl SessionId {
    /// Returns the session with these bits.
    #[must_use]
    pub const fn from_bits(bits: u128) -> Self {
        Self(bits)
    }

    /// Returns its bits.
    #[must_use]
    pub const fn to_bits(self) -> u128 {
        self.0
    }
}

impl fmt::Debug for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SessionId({:032x})", self.0)
    }
}

/// Names a key: the first four bytes of a hash of it. It tells nothing else about the key.
///
/// It is written as eight hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyId(u32);

impl KeyId {
    /// Stands for no key at all: the datagram is not sealed.
    pub const PLAINTEXT: Self = Self(0);

    /// Returns the id with these bits.
    #[must_use]
    pub const fn from_bits(bits: u32) -> Self {
        Self(bits)
    }

    /// Returns its bits.
    #[must_use]
    pub const fn to_bits(self) -> u32 {
        self.0
    }

    /// Returns whether it names a key, and not the lack of one.
    #[must_use]
    pub const fn is_key(self) -> bool {
        self.0 != Self::PLAINTEXT.0
    }
}

impl fmt::Display for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x}", self.0)
    }
}

impl fmt::Debug for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "KeyId({self})")
    }
}
