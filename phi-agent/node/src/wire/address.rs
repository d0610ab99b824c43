//! Messages about a member's own address. They travel as an [extension](super::extension).

use std::net::SocketAddr;

use bincode::{Decode, Encode};

/// What two members tell each other about the address of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum AddressNote {
    /// At which address of the receiver did this datagram arrive?
    Question,
    /// The question arrived at this address of the sender.
    ArrivedAt(SocketAddr),
    /// The sender saw the receiver at this address, which is a translation of its own. This is a
    /// question, too.
    Translated(SocketAddr),
}
