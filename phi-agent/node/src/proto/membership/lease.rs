//! A time limit for counting neighbours that do not hear this node.
//!
//! A verdict can be put off for good reasons, such as a stall or a join storm, and these add up.
//! The other side of a partition does not wait for them, so the majority must not either.

use std::collections::BTreeSet;

use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::table::Table;
use crate::proto::timing;

/// Which neighbours have shown lately that they hear this node.
#[derive(Debug, Default)]
pub(super) struct Leases {
    /// How many have, …
    renewed: usize,
    /// … and those that have not.
    overdue: BTreeSet<NodeId>,
}

impl Leases {
    pub(super) fn of_neighbours(table: &Table, cx: &Context) -> Self {
        let mut leases = Self::default();
        for member in table.neighbours() {
            let Some(watch) = member.active_watch() else { continue };
            let interval = watch.interval.max(cx.me.config().identity.interval);
            let patience = cx.me.config().detection.patience(interval);
            let length = patience.saturating_add(timing::MAJORITY_LEASE.of(interval.get()));
            let heard_at = watch.signs.true_last_heard_us();
            // A new watch has a whole lease for its first echo, but that proves nothing.
            let began_at = watch.signs.since();
            if heard_at.is_some_and(|at| cx.since(at) <= length) {
                leases.renewed += 1;
            } else if cx.since(began_at) > length {
                leases.overdue.insert(member.id);
            }
        }
        leases
    }

    /// Records that `id` has just shown that it hears this node.
    pub(super) fn renew(&mut self, id: NodeId) {
        if self.overdue.remove(&id) {
            self.renewed += 1;
        }
    }

    pub(super) const fn overdue(&self) -> &BTreeSet<NodeId> {
        &self.overdue
    }

    /// Returns whether most neighbours are overdue. They are a sample of all members, so the table
    /// is then probably wrong about most of those too.
    pub(super) fn have_mostly_run_out(&self) -> bool {
        self.overdue.len() > self.renewed
    }
}
