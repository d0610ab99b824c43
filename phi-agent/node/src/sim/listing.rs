//! What the program of an embedded member sees, in the form that checkers compare.

use std::net::SocketAddr;

use crate::ident::NodeId;
use crate::proto::Majority;

/// One look of the program on the host `observer` at its `Cluster`.
#[derive(Clone, Debug)]
pub(super) struct Listing {
    pub(super) observer: usize,
    /// The events since the last look.
    pub(super) events: Vec<(Turn, Listed)>,
    pub(super) members: Vec<Listed>,
    pub(super) absent: Vec<NodeId>,
    pub(super) majority: Majority,
    pub(super) tenure: Option<u64>,
    pub(super) has_joined: bool,
}

/// What an event does to the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Turn {
    Joined,
    Changed,
    Gone,
}

/// A member in a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Listed {
    pub(super) id: NodeId,
    pub(super) start: u64,
    pub(super) addr: SocketAddr,
    /// Its first and its last value. Its program sets both to the same rising number in one step.
    pub(super) first: Option<u64>,
    pub(super) last: Option<u64>,
}
