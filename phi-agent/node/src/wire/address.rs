//! What two members tell each other about the address of one of them.

use std::net::SocketAddr;

use bincode::{Decode, Encode};

/// What two members tell each other about the address of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[expect(clippy::exhaustive_enums, reason = "a new kind is a new version of the format")]
pub enum AddressNote {
    /// At which address of the receiver did this datagram arrive?
    Question,
    /// The question arrived at this address of the sender.
    ArrivedAt(SocketAddr),
    /// The sender saw the receiver at this address, which is a translation of its own. This is a
    /// question, too.
    Translated(SocketAddr),
}
