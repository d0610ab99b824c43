//! Lists what an event can report about a member, or about this node itself.
//!
//! A program that follows the events of `web1` must know whether `db1` has gone down, has only
//! moved to another address, or has lost its link to `web1`. Each event carries a [`Change`] that
//! says so, with a fixed name for all output.

use std::net::SocketAddr;
use std::time::Duration;

use super::state::{Majority, Standing};
use crate::ident::NodeId;

/// What an event is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "the contract of the drivers")]
pub enum Change {
    /// The member has a new state.
    State,
    /// The link to the member broke in one direction, or healed. The member is alive.
    Link(Option<Fault>),
    /// The member has the same name as another one that is present.
    NameTaken {
        /// The other member.
        by: NodeId,
    },
    /// The member is still down, but more is known about its host now, or it has stopped counting.
    Reason,
    /// The member started again before any observer missed it.
    Restarted,
    /// The member gets another name. The event still has the old one.
    Renamed,
    /// The member has another address now.
    Moved {
        /// The address that it had before.
        from: SocketAddr,
    },
    /// The member was gone, and has been removed from the list.
    Forgotten,
    /// The member was gone, and another one with its name or address has replaced it.
    Replaced,
    /// This node itself is cut off, or is connected again.
    Standing(Standing),
    /// This node itself has become a new member, because another process has its old identity.
    NewIdentity,
    /// This node sees a majority of the members now, or does not see one any more.
    Majority(Majority),
    /// This node did not run for so long that others may have missed it.
    Stalled(Duration),
}

/// The fault of a link between two members that are both alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::exhaustive_enums, reason = "a link has two directions")]
pub enum Fault {
    /// Nothing arrives from the member, but others hear it.
    NotHeard,
    /// The member does not hear this node, but it hears others.
    NotHearing,
}

impl Fault {
    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::NotHeard => "not-heard",
            Self::NotHearing => "not-hearing",
        }
    }
}

impl Change {
    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::State => "state",
            Self::Link(None) => "link-healed",
            Self::Link(Some(Fault::NotHeard)) => "link-not-heard",
            Self::Link(Some(Fault::NotHearing)) => "link-not-hearing",
            Self::NameTaken { .. } => "name-taken",
            Self::Reason => "reason-changed",
            Self::Restarted => "restarted",
            Self::Renamed => "renamed",
            Self::Moved { .. } => "address-changed",
            Self::Forgotten => "forgotten",
            Self::Replaced => "replaced",
            Self::Standing(standing) => standing.as_str(),
            Self::NewIdentity => "new-identity",
            Self::Majority(majority) if majority.is_held() => "majority-held",
            Self::Majority(_) => "majority-lost",
            Self::Stalled(_) => "stalled",
        }
    }
}
