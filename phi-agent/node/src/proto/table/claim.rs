//! What others say about a member.

use phi_core::Timestamp;

use super::contest::Contest;
use super::history::Age;
use super::votes::Votes;
use crate::ident::{Incarnation, NodeId};
use crate::proto::state::{Liveness, State};

/// All that other members and processes claim about one member.
#[derive(Clone, Debug, Default)]
pub(crate) struct Claims {
    /// When another member last showed that it lists this one too.
    pub(crate) shared_at: Option<Timestamp>,
    /// The accusations against it.
    pub(crate) votes: Votes,
    /// What others say about it, while it can still answer. Like `word`, it is large and rare.
    pub(super) unconfirmed_claim: Option<Box<UnconfirmedClaim>>,
    /// Since when it is in this other state, according to others.
    pub(super) reported_since: Option<(Incarnation, Liveness, Age)>,
    /// What the last other member said about it, while it is not known to exist.
    pub(super) word: Option<Box<(State, NodeId)>>,
    /// Another process wants to take its place.
    pub(super) contest: Option<Contest>,
}

/// A state that others report, and when they said so.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UnconfirmedClaim {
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
