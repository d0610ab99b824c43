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
    pub(crate) kind: HearsayKind,
}

/// How much others can know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HearsayKind {
    /// They are on this side of every partition.
    Verdict,
    /// They may be on the other side of a partition.
    Notice {
        /// Whether this node itself has told the member.
        asked: bool,
    },
}

/// The member that sent a message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender {
    pub(crate) id: NodeId,
    /// When the message arrived.
    pub(crate) arrived: Timestamp,
}
