//! Notices new labels. They arrive with a record, and are no event of the node.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use crate::ident::{Name, NodeId};
use crate::proto::{Event, Liveness, Node};
use crate::wire::Labels;

/// A member whose labels differ from those in its last event.
#[derive(Clone, Debug)]
pub struct Relabelled {
    pub id: NodeId,
    pub name: Name,
    pub addr: SocketAddr,
    pub liveness: Liveness,
    pub labels: Labels,
}

#[derive(Debug)]
pub(super) struct LabelWatch {
    /// The labels of each member as they were last reported, this one included.
    reported: BTreeMap<NodeId, Labels>,
    /// The generation of the node at the last comparison.
    generation: u64,
}

impl LabelWatch {
    pub(super) fn new(node: &Node) -> Self {
        let reported = all(node).map(|member| (member.id, member.labels)).collect();
        Self { reported, generation: node.generation() }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        self.reported.insert(event.id, event.labels.clone());
    }

    /// Returns the members with new labels.
    pub(super) fn take_changes(&mut self, node: &Node) -> Vec<Relabelled> {
        let own = &node.config().identity;
        // The own labels change before the record that has them is written.
        let is_own_same = self.reported.get(&own.id) == Some(&own.labels);
        if self.generation == node.generation() && is_own_same {
            return Vec::new();
        }
        self.generation = node.generation();
        self.reported.retain(|id, _| *id == own.id || node.member(*id).is_some());
        let is_new = |member: &Relabelled| self.reported.get(&member.id) != Some(&member.labels);
        let changes: Vec<Relabelled> = all(node).filter(is_new).collect();
        self.reported.extend(changes.iter().map(|member| (member.id, member.labels.clone())));
        changes
    }
}

impl From<&Event> for Relabelled {
    fn from(event: &Event) -> Self {
        Self {
            id: event.id,
            name: event.name.clone(),
            addr: event.addr,
            liveness: event.liveness,
            labels: event.labels.clone(),
        }
    }
}

fn all(node: &Node) -> impl Iterator<Item = Relabelled> {
    let identity = &node.config().identity;
    let own = Relabelled {
        id: identity.id,
        name: identity.name.clone(),
        // As in events, the address is unspecified until another member has named it.
        addr: node.addr().unwrap_or_else(|| SocketAddr::from(([0, 0, 0, 0], 0))),
        liveness: Liveness::Up,
        labels: identity.labels.clone(),
    };
    let others = node.members().map(|member| Relabelled {
        id: member.id,
        name: member.name.clone(),
        addr: member.addr,
        liveness: member.state.liveness,
        labels: member.labels.clone(),
    });
    others.chain([own])
}
