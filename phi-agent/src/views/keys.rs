//! The keys of an agent, as a part of `GET /v1/self`.

use std::net::SocketAddr;

use phi_core::Timestamp;
use phi_node::ident::Name;
use phi_node::internal::driver::KeyObservation;
use phi_node::internal::proto::UnknownKey;
use serde::{Deserialize, Serialize};

use super::value::seconds;

/// The id that stands for no key.
const PLAINTEXT: &str = "plaintext";

/// A key that an agent accepts.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeyView {
    /// Its id: 8 hexadecimal digits, or `plaintext`.
    pub id: String,
    /// Whether the agent seals with it.
    pub seals: bool,
    /// How long ago a member used it last (s). Null if none did.
    pub used_age_s: Option<f64>,
    /// The members whose last message came under this key, also those that are gone. While there is
    /// one, do not remove the key.
    pub used_by: Vec<Name>,
}

impl KeyView {
    /// Returns whether this entry stands for messages without encryption.
    pub(crate) fn is_plaintext(&self) -> bool {
        self.id == PLAINTEXT
    }
}

impl UnknownKeyView {
    /// Returns whether the other member sends without encryption.
    pub(crate) fn is_plaintext(&self) -> bool {
        self.id == PLAINTEXT
    }
}

impl From<&KeyObservation> for KeyView {
    fn from(key: &KeyObservation) -> Self {
        let id = if key.id.is_key() { key.id.to_string() } else { "plaintext".to_owned() };
        let used_age_s = key.used_ago.map(seconds);
        Self { id, seals: key.seals, used_age_s, used_by: key.used_by.clone() }
    }
}

/// A key that an agent lacks. Anyone can send any id.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct UnknownKeyView {
    /// Its id: 8 hexadecimal digits, or `plaintext`.
    pub id: String,
    /// Where its last datagram came from.
    pub from: SocketAddr,
    /// The number of its datagrams.
    pub count: u64,
    /// How long ago the last one arrived (s).
    pub age_s: f64,
    /// How long any sender has been using this key (s).
    pub in_use_s: f64,
    /// How long this sender has tried in vain to meet the agent (s). Null if they have met.
    pub refused_s: Option<f64>,
}

impl UnknownKeyView {
    pub(crate) fn new(key: &UnknownKey, now: Timestamp) -> Self {
        let id = if key.id.is_key() { key.id.to_string() } else { "plaintext".to_owned() };
        let age_s = seconds(now - key.last);
        let in_use_s = seconds(key.last - key.since);
        let refused_s = key.refused_since.map(|at| seconds(key.last - at));
        Self { id, from: key.from, count: key.count, age_s, in_use_s, refused_s }
    }
}
