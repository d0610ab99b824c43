//! The keys and values that a member publishes in its record.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::body::{self, DecodeBodyError};
use super::bounded::List;

/// The most keys of one member.
pub(crate) const KEYS_MAX: usize = 64;
/// The most bytes of one member's keys and values together.
pub(crate) const VALUE_BYTES_MAX: usize = 2_048;

/// The keys and values of one member. Both can be any text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Values(Arc<[(String, String)]>); // sorted; shared with each list of members

/// Why keys and values do not fit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Excess {
    Keys,
    /// They have so many bytes.
    Bytes(usize),
}

impl Values {
    /// Returns these values. Of two with the same key, the later one stays.
    pub(crate) fn new<'a>(
        pairs: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<Self, Excess> {
        let mut all = BTreeMap::new();
        all.extend(pairs);
        let bytes = all.iter().map(|(key, value)| key.len() + value.len()).sum();
        if all.len() > KEYS_MAX {
            return Err(Excess::Keys);
        }
        if bytes > VALUE_BYTES_MAX {
            return Err(Excess::Bytes(bytes));
        }
        Ok(Self(all.into_iter().map(|(key, value)| (key.into(), value.into())).collect()))
    }

    /// Returns keys and values, in the order of the keys.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(key, value)| (key.as_str(), value.as_str()))
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        body::encode(&&*self.0).unwrap_or_default()
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, DecodeBodyError> {
        let list: List<(String, String), KEYS_MAX> = body::decode(bytes)?;
        let pairs = list.as_slice().iter().map(|(key, value)| (key.as_str(), value.as_str()));
        Self::new(pairs).map_err(|_| DecodeBodyError)
    }
}
