//! The remembered members that a restarted agent lists as up, but only on the word of others.
//!
//! Such a member may have fallen silent. All tables say "up" until the verdict, and the new process
//! has missed the warning. So a list that has the member waits for its answer, or for the verdict.

use std::collections::BTreeSet;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::{Liveness, Member, Node};

/// The longest wait, in intervals since the start. A verdict takes less, even if the observers have
/// restarted too.
const WAIT_MAX: u32 = 15;
/// The most members that helpers are asked about at once. A helper takes no more.
const ASKED_MAX: usize = 64;

#[derive(Debug, Default)]
pub(super) struct Unheard {
    remembered: BTreeSet<NodeId>,
    until: Timestamp,
    /// When to count the unheard members next. `None` until a list has had to wait.
    count_at: Option<Timestamp>,
    /// How many there were at the last count.
    last_count: Option<usize>,
}

impl Unheard {
    /// Begins to wait for the members that `node` has read from its disk.
    pub(super) fn of(node: &Node) -> Self {
        Self {
            remembered: node.not_met().map(|member| member.id).collect(),
            until: node.started() + node.config().identity.interval.get() * WAIT_MAX,
            count_at: None,
            last_count: None,
        }
    }

    pub(super) fn contains(&self, id: NodeId, node: &Node, now: Timestamp) -> bool {
        let is_unheard =
            |member: &Member| member.state.liveness == Liveness::Up && !member.has_answered();
        now < self.until && self.remembered.contains(&id) && node.member(id).is_some_and(is_unheard)
    }

    /// Records that a list waits. An agent whose lists no program reads needs no helpers.
    pub(super) fn on_waiting_list(&mut self, now: Timestamp) {
        self.count_at.get_or_insert(now);
    }

    pub(super) fn due_at(&self) -> Timestamp {
        self.count_at.unwrap_or(Timestamp::MAX)
    }

    /// Returns the members that helpers should probe now.
    pub(super) fn take_due(&mut self, node: &Node, now: Timestamp) -> Vec<NodeId> {
        if now >= self.until {
            *self = Self::default();
        }
        if now < self.due_at() {
            return Vec::new();
        }
        self.count_at = Some(now + node.config().identity.interval.get() / 4);
        let remembered = self.remembered.iter().copied();
        let mut unheard: Vec<NodeId> =
            remembered.filter(|id| self.contains(*id, node, now)).collect();
        // While answers come in, helpers would only add to the load of a cluster that restarts.
        if self.last_count.replace(unheard.len()) != Some(unheard.len()) {
            return Vec::new();
        }
        self.last_count = None; // the helpers get two rounds for their answers
        unheard.truncate(ASKED_MAX);
        unheard
    }
}
