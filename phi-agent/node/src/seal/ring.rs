//! The keys that a process accepts, and the one that seals.

use thiserror::Error;

use super::key::Key;
use crate::ident::KeyId;

/// The most keys at a time. A rotation needs two.
pub const KEYS_MAX: usize = 8;

/// The keys of one process, in order. All are accepted, and the last one seals.
///
/// Plaintext counts as a key, too. It comes first, so it seals only if there is no real key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ring {
    accepts_plaintext: bool,
    keys: Vec<Key>,
}

impl Ring {
    /// Creates a ring.
    ///
    /// # Errors
    ///
    /// [`RingError`] when the ring would be empty or too large, or hold a key twice.
    pub fn new(keys: Vec<Key>, accepts_plaintext: bool) -> Result<Self, RingError> {
        if keys.is_empty() && !accepts_plaintext {
            return Err(RingError::Empty);
        }
        if keys.len() > KEYS_MAX {
            return Err(RingError::TooMany { count: keys.len() });
        }
        for (place, key) in keys.iter().enumerate() {
            if keys.iter().skip(place + 1).any(|other| other.id() == key.id()) {
                return Err(RingError::Twice { id: key.id() });
            }
        }
        Ok(Self { accepts_plaintext, keys })
    }

    /// Returns the ring without keys: nothing is sealed, and anyone can forge.
    #[must_use]
    pub const fn plaintext() -> Self {
        Self { accepts_plaintext: true, keys: Vec::new() }
    }

    /// Returns the ids of all keys. The last one seals.
    #[doc(hidden)]
    pub fn ids(&self) -> impl Iterator<Item = KeyId> {
        let plaintext = self.accepts_plaintext.then_some(KeyId::PLAINTEXT);
        plaintext.into_iter().chain(self.keys.iter().map(Key::id))
    }

    /// Returns the id of the key that seals.
    #[must_use]
    #[doc(hidden)]
    pub fn sealing(&self) -> KeyId {
        self.keys.last().map_or(KeyId::PLAINTEXT, Key::id)
    }

    /// Returns whether datagrams under this key are accepted.
    #[must_use]
    pub(crate) fn holds(&self, id: KeyId) -> bool {
        self.ids().any(|held| held == id)
    }

    /// Returns the key for the try with this number. The keys take turns, and the one that seals
    /// goes first.
    #[must_use]
    pub(crate) fn turn(&self, number: u32) -> KeyId {
        let mut ids: Vec<KeyId> = self.ids().collect();
        ids.reverse();
        let place = usize::try_from(number).unwrap_or(0) % ids.len().max(1);
        ids.get(place).copied().unwrap_or_else(|| self.sealing())
    }

    /// Returns the key with this id.
    pub(super) fn get(&self, id: KeyId) -> Option<&Key> {
        self.keys.iter().find(|key| key.id() == id)
    }
}

/// Keys do not make a ring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum RingError {
    /// There is no key, and plaintext is not accepted either.
    #[error("there is no key")]
    Empty,
    /// There are too many keys.
    #[error("there are {count} keys, but at most {KEYS_MAX} are possible; remove old ones")]
    TooMany {
        /// Their number.
        count: usize,
    },
    /// Two files hold the same key, or two keys with the same id.
    #[error("the key {id} is there twice; remove one of the files")]
    Twice {
        /// The id.
        id: KeyId,
    },
}

#[cfg(test)]
mod tests {
    use zeroize::Zeroizing;

    use super::*;

    fn key(byte: u8) -> Key {
        Key::from_bytes(Zeroizing::new([byte; 32])).expect("has an id")
    }

    /// Goal: the last key seals, and hellos try all keys in turn.
    #[test]
    fn the_last_key_seals_and_all_take_turns() {
        let ring = Ring::new(vec![key(1), key(2)], true).expect("legal");
        assert_eq!(ring.sealing(), key(2).id());
        let turns = [0, 1, 2, 3].map(|number| ring.turn(number));
        assert_eq!(turns, [key(2).id(), key(1).id(), KeyId::PLAINTEXT, key(2).id()]);
        assert!(ring.holds(KeyId::PLAINTEXT) && !ring.holds(key(3).id()));
        assert_eq!(Ring::plaintext().turn(7), KeyId::PLAINTEXT);
    }

    /// Goal: an empty ring, too many keys and a double key are errors.
    #[test]
    fn illegal_rings_are_rejected() {
        assert_eq!(Ring::new(Vec::new(), false), Err(RingError::Empty));
        assert_eq!(Ring::new(Vec::new(), true), Ok(Ring::plaintext()));
        let id = key(1).id();
        assert_eq!(Ring::new(vec![key(1), key(2), key(1)], false), Err(RingError::Twice { id }));
        let many = (0..9).map(key).collect();
        assert_eq!(Ring::new(many, false), Err(RingError::TooMany { count: 9 }));
    }
}
