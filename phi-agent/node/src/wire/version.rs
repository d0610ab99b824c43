//! The versions of the format, and how two agents find the one that they use with each other.
//!
//! While `db1` runs a new release and `db2` still runs the last one, both must write what the other
//! can read. So each [`Cookie`](super::Cookie) in their handshake names the versions that its
//! author speaks, and the two use the newest one that both do.

use bincode::{Decode, Encode};

use super::refusal::Refusal;

/// A version of the bodies of datagrams. The header and the encryption are the same in all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Version(pub u8);

impl Version {
    /// The version of all releases up to 0.15.0, whose cookies name none.
    pub const UNNAMED: Self = Self(1);

    /// The version that the types of this module encode.
    pub const NEWEST: Self = Self(2);
}

/// The versions that one agent speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_structs, reason = "a range has two ends")]
pub struct Versions {
    /// The oldest one.
    pub oldest: Version,
    /// The newest one.
    pub newest: Version,
}

impl Versions {
    /// Returns the range that has only `version`.
    #[must_use]
    pub const fn only(version: Version) -> Self {
        Self { oldest: version, newest: version }
    }

    /// Returns the newest version that this agent and the `other` one both speak.
    ///
    /// # Errors
    ///
    /// The [`Refusal`] says which of the two needs an upgrade.
    pub(crate) fn agree_with(self, other: Self) -> Result<Version, Refusal> {
        if other.newest < self.oldest {
            Err(Refusal::OlderProtocol)
        } else if self.newest < other.oldest {
            Err(Refusal::NewerProtocol)
        } else {
            Ok(self.newest.min(other.newest))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_agents_use_the_newest_version_that_both_speak() {
        let speaks =
            |(oldest, newest)| Versions { oldest: Version(oldest), newest: Version(newest) };
        for (own, other, expected) in [
            ((1, 2), (1, 2), Ok(Version(2))),
            ((1, 2), (1, 1), Ok(Version(1))),
            ((1, 2), (2, 3), Ok(Version(2))),
            ((2, 2), (1, 1), Err(Refusal::OlderProtocol)),
            ((1, 2), (3, 4), Err(Refusal::NewerProtocol)),
        ] {
            assert_eq!(speaks(own).agree_with(speaks(other)), expected);
            assert_eq!(speaks(other).agree_with(speaks(own)).ok(), expected.ok());
        }
    }
}
