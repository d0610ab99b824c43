//! Describes the sender of a datagram, before it is known to be a member.
//!
//! When `web3` begins a handshake with `db1`, then `db1` has no entry for it, and knows only what
//! the datagram shows. The handshake takes from that where to answer, under which key, and how long
//! the answer may be.

use std::net::SocketAddr;

use crate::proto::context::Context;
use crate::seal::Receiver;
use crate::wire::{Header, Message, Welcome};

/// Where an unauthenticated peer's datagram came from.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UnauthenticatedPeer {
    pub(crate) addr: SocketAddr,
    /// Its session and its key, among others.
    pub(crate) header: Header,
    /// The length of its datagram. No answer to it may be longer.
    pub(crate) bytes: usize,
}

impl UnauthenticatedPeer {
    /// Sends an answer, under the key of what it answers.
    pub(super) fn answer(self, message: Message, cx: &mut Context) {
        cx.outbox.send(self.addr, &self.receiver(), message);
    }

    /// Sends the first answer that depends on the version.
    pub(super) fn welcome(self, welcome: Welcome, cx: &mut Context) {
        let receiver = Receiver { version: welcome.version, ..self.receiver() };
        cx.outbox.send(self.addr, &receiver, Message::Welcome(welcome));
    }

    fn receiver(self) -> Receiver {
        Receiver::in_handshake(self.header.session, Some(self.header.key))
    }
}
