//! What the codecs of all versions take and give.

use super::message::Message;
use super::record::Packet;

/// What a datagram carries.
#[derive(Debug)]
pub(crate) enum Body {
    Message(Message),
    Records(Packet),
}

/// The body of a datagram, with the byte for the kind in its header.
#[derive(Debug)]
pub(crate) struct Encoded {
    pub(crate) code: u8,
    pub(crate) bytes: Vec<u8>,
}
