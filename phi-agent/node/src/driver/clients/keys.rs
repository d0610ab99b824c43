//! The keys of an agent, and who uses them, for operators who change keys.

use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::{KeyId, Name};
use crate::proto::{Liveness, Node};

/// A key of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeyObservation {
    /// Its id.
    pub id: KeyId,
    /// Whether the agent seals with it.
    pub seals: bool,
    /// How long ago a member used it last.
    pub used_ago: Option<Duration>,
    /// The members that used no other key since then, also if they are down or away.
    pub used_by: Vec<Name>,
}

impl KeyObservation {
    /// Returns all keys of `node`, in order.
    pub(crate) fn all(node: &Node, now: Timestamp) -> Vec<Self> {
        let ring = node.keys();
        let of = |id| {
            let members = node.members().filter(|member| member.state.liveness != Liveness::Left);
            let uses = members.filter_map(|member| {
                let (key, at) = member.seals.used()?;
                (key == id).then_some((at, &member.name))
            });
            let uses: Vec<(Timestamp, &Name)> = uses.collect();
            let last = uses.iter().map(|(at, _)| *at).max();
            Self {
                id,
                seals: id == ring.sealing(),
                used_ago: last.map(|at| now - at),
                used_by: uses.into_iter().map(|(_, name)| name.clone()).collect(),
            }
        };
        ring.ids().map(of).collect()
    }
}
