//! What others say about a member that can still answer.

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::state::State;

/// A state that others report, and when they said so.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Hearsay {
    pub(crate) state: State,
    /// A sign of life after this time answers it.
    pub(crate) since: Timestamp,
    pub(crate) urgency: Urgency,
    /// How often this node has asked the member, …
    pub(crate) asked: u32,
    /// … and when the present wait began.
    pub(crate) waits_from: Timestamp,
}

/// How much others can know, in rising order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    /// The verdict may come from the other side of a partition that has healed.
    Old,
    /// The verdict is new, but this node does not know on which side its source is.
    Recent,
    /// The verdict is new, and comes from this side of every partition.
    Verdict,
}

/// The member that sent a message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender {
    pub(crate) id: NodeId,
    /// When the message arrived.
    pub(crate) arrived: Timestamp,
}
