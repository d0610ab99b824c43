//! The rules of the protocol: what the node does when something arrives or a time has come.
//!
//! The parts in [`roster`](super::roster), [`watch`](super::watch) and [`local`](super::local) own
//! the state and decide what concerns them alone. A rule connects them: an answer to a probe ends a
//! doubt, withdraws an accusation and may change a verdict. So each rule is a function that gets
//! the other members as `roster` and this node's own side as `local`.

pub(crate) mod accuse;
pub(crate) mod duties;
pub(crate) mod exchange;
pub(crate) mod forget;
pub(crate) mod greet;
pub(crate) mod handshake;
pub(crate) mod hearing;
pub(crate) mod hearsay;
pub(crate) mod heartbeat;
pub(crate) mod host_check;
pub(crate) mod identity;
pub(crate) mod judge;
pub(crate) mod learn;
pub(crate) mod leave;
pub(crate) mod majority;
pub(crate) mod memory;
pub(crate) mod probe;
pub(crate) mod query;
pub(crate) mod refute;
pub(crate) mod repair;
pub(crate) mod sealing;
pub(crate) mod verdict;

use phi_core::Timestamp;

use crate::ident::NodeId;

/// The member that sent a message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender {
    pub(crate) id: NodeId,
    /// When the message arrived.
    pub(crate) arrived: Timestamp,
}
