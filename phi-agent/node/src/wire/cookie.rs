//! The cookie with which each side of a handshake challenges the other one.

use bincode::{Decode, Encode};

use super::version::{Version, Versions};

/// It begins each cookie that names versions. Releases up to 0.15.0 made cookies of 16 random
/// bytes, and return any cookie unread.
const TAG: [u8; 4] = *b"phiv";

/// Bytes that only the sender of a challenge can make. A member that returns them proves that it
/// receives datagrams at its address now.
///
/// A cookie also names the versions that its author speaks. The author accepts only its own bytes
/// back, so a handshake in which they were changed fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Cookie(pub [u8; 16]);

impl Cookie {
    /// Returns the cookie of an agent that speaks `versions`. It takes ten bytes of the `secret`.
    #[must_use]
    pub fn new(versions: Versions, secret: [u8; 16]) -> Self {
        let named = TAG.into_iter().chain([versions.oldest.0, versions.newest.0]);
        let mut bytes = secret;
        bytes.iter_mut().zip(named).for_each(|(place, byte)| *place = byte);
        Self(bytes)
    }

    /// Returns the versions that its author speaks.
    pub(crate) fn versions(self) -> Versions {
        match self.0.strip_prefix(&TAG) {
            Some(&[oldest, newest, ..]) => {
                Versions { oldest: Version(oldest), newest: Version(newest) }
            }
            Some(_) | None => Versions::only(Version::UNNAMED),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cookie_names_the_versions_of_its_author_unless_that_is_an_old_release() {
        let versions = Versions { oldest: Version(2), newest: Version(3) };
        let cookie = Cookie::new(versions, [7; 16]);
        assert_eq!(cookie.0, *b"phiv\x02\x03\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07");
        assert_eq!(cookie.versions(), versions);
        assert_eq!(Cookie([7; 16]).versions(), Versions::only(Version::UNNAMED));
    }
}
