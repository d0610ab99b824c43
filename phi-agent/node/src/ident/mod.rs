//! What identifies a member: its id, its name and its incarnation.

pub(crate) mod header;

use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

pub(crate) use self::header::{KeyId, SessionId};

/// The longest name of a member or a cluster (bytes).
pub const NAME_BYTES_MAX: usize = 64;

/// The longest name in the DNS (bytes).
const HOST_BYTES_MAX: usize = 253;

/// What a short form keeps of a host name (bytes). `--` and 12 digits of a hash follow.
const KEPT_BYTES: usize = 50;

/// The id of a member: 128 random bits that are made once and kept in its state directory.
///
/// The name and the address of a member can change, its id cannot. It is written as 32 hexadecimal
/// digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct NodeId(u128);

impl NodeId {
    /// Returns the id with these bits.
    ///
    /// Draw them at random. The 16 lowest ids collect the proofs of the majority for all members,
    /// so they should not share a rack or a site.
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

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeId({self})")
    }
}

impl FromStr for NodeId {
    type Err = ParseNodeIdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let digits = text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let bits = digits.then(|| u128::from_str_radix(text, 16).ok()).flatten();
        bits.map(Self).ok_or(ParseNodeIdError)
    }
}

/// The text is not an id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("an id has 32 hexadecimal digits")]
pub struct ParseNodeIdError;

/// The version of a member's state. Of two statements about one member, the one with the higher
/// incarnation is newer.
///
/// `start` counts the starts of its process. It is kept on disk and never goes back. `refutation`
/// counts how often the member contradicted a claim that it was dead since its last start.
/// Incarnations of different members cannot be compared.
///
/// Source: incarnation numbers, \[SWIM02\] section 4.2.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Encode,
    Decode,
    Serialize,
    Deserialize,
)]
pub struct Incarnation {
    /// Starts of the process, from 1.
    pub start: u64,
    /// Refutations within this start, from 0.
    pub refutation: u32,
}

impl Incarnation {
    /// Returns the first incarnation of a start.
    #[must_use]
    pub const fn of_start(start: u64) -> Self {
        Self { start, refutation: 0 }
    }

    /// Returns the incarnation that refutes this one, or `None` if the counter is used up.
    #[must_use]
    #[doc(hidden)]
    pub fn next_refutation(self) -> Option<Self> {
        let refutation = self.refutation.checked_add(1)?;
        Some(Self { refutation, ..self })
    }
}

impl fmt::Display for Incarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.start, self.refutation)
    }
}

/// The name of a member or of a cluster: 1 to 64 ASCII letters, digits, `.`, `_` and `-`. It needs
/// no escaping anywhere.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Name(String);

impl Name {
    /// Returns the name for a host name of up to 253 bytes. One of more than 64 gets a short form:
    /// its first 50 bytes, `--`, and the first 12 hexadecimal digits of its SHA-256.
    ///
    /// # Errors
    ///
    /// [`ParseNameError`] if it is empty, is longer, or has illegal characters.
    #[doc(hidden)]
    pub fn of_host(host: &str) -> Result<Self, ParseNameError> {
        if !(NAME_BYTES_MAX + 1..=HOST_BYTES_MAX).contains(&host.len()) || !is_legal(host) {
            return host.parse();
        }
        let hash = Sha256::digest(host).first_chunk().copied().map_or(0, u64::from_be_bytes);
        format!("{host:.KEPT_BYTES$}--{:012x}", hash >> 16).parse()
    }

    /// Returns whether `text` is this name, or the host name that it is the short form of.
    #[must_use]
    #[doc(hidden)]
    pub fn is(&self, text: &str) -> bool {
        self.0 == text || self.is_short_form() && Self::of_host(text).as_ref() == Ok(self)
    }

    /// Returns whether it is the short form of a host name that is too long.
    #[must_use]
    #[doc(hidden)]
    pub fn is_short_form(&self) -> bool {
        let hash = self.0.get(KEPT_BYTES..).and_then(|rest| rest.strip_prefix("--"));
        self.0.len() == NAME_BYTES_MAX && hash.is_some_and(|it| u64::from_str_radix(it, 16).is_ok())
    }

    /// Returns the name as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns false if other programs would read the name as an option, an address or their own
    /// host. Members choose their names, so such a name must not enter a command or `/etc/hosts`.
    #[must_use]
    #[doc(hidden)]
    pub fn is_host_name(&self) -> bool {
        let name = self.0.to_ascii_lowercase();
        let is_number = |part: &str| match part.strip_prefix("0x") {
            Some(digits) => digits.bytes().all(|byte| byte.is_ascii_hexdigit()),
            None => part.bytes().all(|byte| byte.is_ascii_digit()),
        };
        let is_local = |part: &str| {
            ["localhost", "localhost4", "localhost6", "ip6-localhost", "ip6-loopback"]
                .contains(&part)
        };
        !(name.starts_with(['-', '.'])
            || self.is_short_form()
            || name.split('.').all(is_number)
            || name.split('.').any(is_local))
    }
}

fn is_legal(name: &str) -> bool {
    name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

impl FromStr for Name {
    type Err = ParseNameError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if (1..=NAME_BYTES_MAX).contains(&text.len()) && is_legal(text) {
            Ok(Self(text.to_owned()))
        } else {
            Err(ParseNameError)
        }
    }
}

impl TryFrom<String> for Name {
    type Error = ParseNameError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Name> for String {
    fn from(name: Name) -> Self {
        name.0
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Name({})", self.0)
    }
}

/// The text is not a legal name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a name has 1 to 64 ASCII letters, digits, '.', '_' or '-'; a host name may have 253")]
pub struct ParseNameError;

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the start orders incarnations first, then the refutation.
    #[test]
    fn a_later_start_outranks_any_refutation() {
        let old = Incarnation { start: 3, refutation: u32::MAX };
        assert!(Incarnation::of_start(4) > old);
        assert!(Incarnation { start: 4, refutation: 1 } > Incarnation::of_start(4));
    }

    /// Goal: a refutation is higher than the incarnation that it refutes.
    #[test]
    fn a_refutation_outranks_what_it_refutes() {
        let me = Incarnation { start: 5, refutation: 2 };
        assert!(me.next_refutation().is_some_and(|next| next > me && next.start == me.start));
        assert_eq!(Incarnation { start: 5, refutation: u32::MAX }.next_refutation(), None);
    }

    /// Goal: a name cannot break a log, a table or a shell.
    #[test]
    fn names_are_checked() {
        for bad in ["", "a b", "a\n", "ä", "x/y", &"x".repeat(65)] {
            assert_eq!(bad.parse::<Name>(), Err(ParseNameError), "{bad:?}");
        }
        assert_eq!("db-1.eu_west".parse::<Name>().map(String::from).as_deref(), Ok("db-1.eu_west"));
    }

    /// Goal: an id can be written and read, and other texts are rejected.
    #[test]
    fn ids_are_32_hexadecimal_digits() {
        let id = NodeId::from_bits(0x0f);
        assert_eq!(id.to_string().parse(), Ok(id));
        for bad in ["", "0f", "+0000000000000000000000000000000f", &"g".repeat(32)] {
            assert_eq!(bad.parse::<NodeId>(), Err(ParseNodeIdError), "{bad:?}");
        }
    }

    #[test]
    fn options_addresses_and_loopback_are_not_host_names() {
        let is_host = |name: &str| name.parse::<Name>().expect("legal").is_host_name();
        assert!(["db1", "1a", "DB2.example.com", "web.1", "a-V"].into_iter().all(is_host));
        for name in ["-V", "..", "10.0.0.1", "0x7f.1", "LocalHost.", "a.localhost"] {
            assert!(!is_host(name), "{name}");
        }
    }
}
