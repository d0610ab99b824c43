//! Tracks a graceful leave: which members were told, and which of them have confirmed it.
//!
//! You stop the agent of `db1` for an upgrade. If its leave message were lost, the others would
//! report `db1` as down. So it repeats the message to the members that have not confirmed it, until
//! enough have, or its time is up.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;

/// Confirmations after which the announcement ends. Those members spread the leave by gossip, so
/// waiting for all that were told would only delay the stop. A single one might fail or stop before
/// it has passed the leave on.
const CONFIRMATIONS_MIN: usize = 2;

/// Whether the node takes part, is leaving, or has ended.
#[derive(Debug)]
pub(super) enum Phase {
    Running,
    Leaving(Announcement),
    Stopped,
}

/// The announcement of a graceful leave.
#[derive(Debug)]
pub(crate) struct Announcement {
    /// When the announcement is over, even if no member has confirmed.
    until: Timestamp,
    notified: BTreeSet<NodeId>,
    confirmed: BTreeSet<NodeId>,
    /// The members that leave too, and have got this node's leave in answer to theirs.
    answered: BTreeSet<NodeId>,
    /// Whether the node looks for any member that confirms, even one that needs a handshake first.
    is_searching: bool,
    /// How long the node will be away, if this is a restart.
    back_within: Option<Duration>,
}

impl Announcement {
    pub(crate) const fn new(
        notified: BTreeSet<NodeId>,
        back_within: Option<Duration>,
        until: Timestamp,
    ) -> Self {
        Self {
            until,
            notified,
            confirmed: BTreeSet::new(),
            answered: BTreeSet::new(),
            is_searching: false,
            back_within,
        }
    }

    pub(crate) const fn until(&self) -> Timestamp {
        self.until
    }

    pub(crate) const fn back_within(&self) -> Option<Duration> {
        self.back_within
    }

    /// Returns the members that must still be told.
    pub(crate) fn unconfirmed(&self) -> Vec<NodeId> {
        self.notified.difference(&self.confirmed).copied().collect()
    }

    /// Returns the members that have confirmed the leave.
    pub(crate) fn confirmed(&self) -> impl Iterator<Item = NodeId> {
        self.confirmed.iter().copied()
    }

    /// Records that `id` has confirmed the leave.
    pub(crate) fn confirm(&mut self, id: NodeId) {
        self.confirmed.insert(id);
    }

    /// Returns whether enough members have confirmed, or the time for the announcement is up.
    pub(crate) fn is_over(&self, now: Timestamp) -> bool {
        now >= self.until || self.confirmed.len() >= CONFIRMATIONS_MIN.min(self.notified.len())
    }

    /// Returns whether this node answers the leave of `id` with its own leave. It does so only
    /// once, because the two would otherwise answer each other without end.
    pub(crate) fn take_answer(&mut self, id: NodeId) -> bool {
        self.answered.insert(id)
    }

    pub(crate) const fn begin_search(&mut self) {
        self.is_searching = true;
    }

    pub(crate) const fn is_searching(&self) -> bool {
        self.is_searching
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: two confirmations are enough, and one where only one member was told.
    #[test]
    fn two_members_must_know() {
        let id = |number| NodeId::from_bits(number);
        let leaving = |notified: &[u128]| {
            Announcement::new(notified.iter().copied().map(id).collect(), None, Timestamp::MAX)
        };
        let is_over_after = |leaving: &mut Announcement, number| {
            leaving.confirm(id(number));
            leaving.is_over(Timestamp::ORIGIN)
        };
        let mut of_three = leaving(&[1, 2, 3]);
        assert!(!is_over_after(&mut of_three, 1));
        assert!(!is_over_after(&mut of_three, 1), "the same member again");
        assert_eq!(of_three.unconfirmed(), [id(2), id(3)]);
        assert!(is_over_after(&mut of_three, 3));
        assert!(is_over_after(&mut leaving(&[1]), 1));
    }
}
