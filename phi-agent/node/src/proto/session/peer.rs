//! The sender of a datagram, before it is known to be a member.

use std::net::SocketAddr;

use crate::proto::context::Context;
use crate::seal::Receiver;
use crate::wire::{Header, Message, SessionToken};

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
        let Header { session, key, .. } = self.header;
        let receiver = Receiver { session, key: Some(key), session_token: SessionToken::default() };
        cx.outbox.send(self.addr, &receiver, message);
    }
}
