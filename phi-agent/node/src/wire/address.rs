//! Messages about a member's own address. They travel in the padding of a [`Query`].
//!
//! The subject is an id that no member has, so an older agent answers with an empty `Report`.

use std::net::SocketAddr;

use bincode::{Decode, Encode};

use super::body;
use super::report::Query;
use crate::ident::{Incarnation, NodeId};

/// The subject of these queries.
pub(crate) const NO_MEMBER: NodeId = NodeId::from_bits(0);

/// The start of the padding. One byte with the length of the note follows.
const TAG: &[u8] = b"address";

/// What two members tell each other about the address of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Note {
    /// At which address of the receiver did this datagram arrive?
    Question,
    /// The question arrived at this address of the sender.
    ArrivedAt(SocketAddr),
    /// The sender saw the receiver at this address, which is a translation of its own. This is a
    /// question, too.
    Translated(SocketAddr),
}

impl Note {
    pub(crate) fn to_query(self, incarnation: Incarnation) -> Query {
        let note = body::encode(&self).unwrap_or_default();
        let length = u8::try_from(note.len()).unwrap_or_default();
        let mut bytes = TAG.iter().copied().chain([length]).chain(note);
        let padding = std::array::from_fn(|_| bytes.next().unwrap_or(0));
        Query { incarnation, subject: NO_MEMBER, padding }
    }

    pub(crate) fn in_query(query: &Query) -> Option<Self> {
        let (length, rest) = query.padding.strip_prefix(TAG)?.split_first()?;
        body::decode(rest.get(..usize::from(*length))?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_format_is_stable_and_any_address_fits() {
        let query = |note: Note| note.to_query(Incarnation::of_start(1));
        let short = query(Note::ArrivedAt(([10, 0, 0, 1], 7).into()));
        assert!(short.padding.starts_with(b"address\x07\x01\x00\x0a\x00\x00\x01\x07\x00"));
        let longest = Note::Translated(([u16::MAX; 8], u16::MAX).into());
        assert_eq!(Note::in_query(&query(longest)), Some(longest));
        let mut damaged = short;
        damaged.padding[TAG.len()] = u8::MAX;
        assert_eq!(Note::in_query(&damaged), None);
    }
}
