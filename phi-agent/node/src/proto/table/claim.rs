//! Holds what other members say about one member, until this node has decided on it.
//!
//! `web2` says that `db1` is down, or accuses it of silence. `web1` has not decided on either yet,
//! so the state of `db1` must not change. `web1` keeps such claims here while it counts the
//! accusations, or waits for an answer of `db1`.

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
    /// The verdict of others that this node is checking. It is boxed, like `last_report`, because
    /// it is large and rare.
    pub(super) unconfirmed_claim: Option<Box<UnconfirmedClaim>>,
    /// A state that others report and this node has not adopted, with the age that they give it.
    pub(super) reported_since: Option<(Incarnation, Liveness, Age)>,
    /// The last reported state and its source, while the member is not known to exist.
    pub(super) last_report: Option<Box<(State, NodeId)>>,
    /// The check of its process, while another process claims its id.
    pub(super) contest: Option<Contest>,
}

/// A state that others report, and when they said so.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UnconfirmedClaim {
    pub(crate) state: State,
    /// A sign of life after this time answers it.
    pub(crate) since: Timestamp,
    pub(crate) urgency: Urgency,
    /// How often this node has asked the member.
    pub(crate) asked: u32,
    /// When the current wait began.
    pub(crate) waits_from: Timestamp,
}

/// How far a verdict of other members can be trusted, in rising order. The higher it is, the less
/// time the member gets to answer.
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
