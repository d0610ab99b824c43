//! Queues the warnings and all-clears that this node still has to pass on.
//!
//! A *warning* tells all members that one has gone silent, and an *all-clear* takes that back. When
//! a rack fails, `web1` gets warnings about many members within moments, and each from several
//! neighbours. It collects them for a short time, and sends them in one batch. A neighbour that has
//! sent such a note does not get it back.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;

/// The time before a batch is sent once more, if the links are lossy. Notes are not acknowledged,
/// so only a repetition makes up for a lost one. The time is short, because a warning is useful
/// only in the few seconds before its member is declared down.
const REPEAT_AFTER: Duration = Duration::from_millis(100);

/// The subjects of some notices, each with the members that have its notice already.
pub(super) type Batch = BTreeMap<NodeId, BTreeSet<NodeId>>;

#[derive(Debug, Default)]
pub(super) struct Queue {
    new: Batch,
    /// The earliest time for the next batch of new notices.
    new_at: Timestamp,
    repeated: Batch,
    repeat_at: Timestamp,
}

impl Queue {
    /// Queues a new notice about `subject`. `source` has sent it, unless this node issued it.
    pub(super) fn push(&mut self, subject: NodeId, source: Option<NodeId>) {
        self.new.insert(subject, source.into_iter().collect());
    }

    /// Records that `holder` has the notice about `subject`, too.
    pub(super) fn on_copy(&mut self, subject: NodeId, holder: NodeId) {
        if let Some(holders) = self.new.get_mut(&subject) {
            holders.insert(holder);
        }
    }

    /// Returns when the next batch is due. New notices go before repetitions.
    pub(super) fn due_at(&self) -> Option<Timestamp> {
        if self.new.is_empty() {
            (!self.repeated.is_empty()).then_some(self.repeat_at)
        } else {
            Some(self.new_at)
        }
    }

    /// Removes the next batch. If the links are lossy, a new one is queued once more.
    pub(super) fn pop(&mut self, is_lossy: bool, now: Timestamp) -> Batch {
        if self.new.is_empty() {
            return std::mem::take(&mut self.repeated);
        }
        if is_lossy {
            self.repeated.extend(self.new.keys().map(|subject| (*subject, BTreeSet::new())));
            self.repeat_at = now + REPEAT_AFTER;
        }
        std::mem::take(&mut self.new)
    }

    /// Collects new notices until `then`.
    pub(super) const fn collect_until(&mut self, then: Timestamp) {
        self.new_at = then;
    }
}
