//! When each member was under a warning. It is only for explanations: no decision reads it.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::table::Member;

#[derive(Debug, Default)]
pub(super) struct History {
    /// When each warning began that still stands. A renewal is not a new warning.
    standing: BTreeMap<NodeId, Timestamp>,
}

impl History {
    /// Records a warning, or its renewal. `is_own` says that this node has issued it.
    pub(super) fn begin(&mut self, member: &Member, is_own: bool, now: Timestamp) {
        if self.standing.contains_key(&member.id) {
            return;
        }
        self.standing.insert(member.id, now);
        log!(debug, name = %member.name, own = is_own, "Warning: a member is silent");
    }

    /// Records that the warning about `member` has ended `at` that time, if there was one.
    pub(super) fn end(&mut self, member: &Member, reason: &str, at: Timestamp) {
        let Some(began) = self.standing.remove(&member.id) else { return };
        let lasted_ms = Duration::from(at.saturating_since(began)).as_millis();
        log!(debug, name = %member.name, %reason, lasted_ms, "Warning is over");
    }

    pub(super) fn standing(&self) -> Vec<NodeId> {
        self.standing.keys().copied().collect()
    }

    /// Drops the warning about a member that has left the table.
    pub(super) fn forget(&mut self, id: NodeId) {
        self.standing.remove(&id);
    }
}
