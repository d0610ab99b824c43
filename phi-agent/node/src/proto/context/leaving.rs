//! A graceful leave that is under way: which members were told, and which of them confirmed it.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;

/// Confirmations after which the node may end.
const CONFIRMED_MIN: usize = 2;

/// Whether the node takes part, is leaving, or has ended.
#[derive(Debug)]
pub(super) enum Phase {
    Running,
    Leaving(Leaving),
    Stopped,
}

/// A graceful leave.
#[derive(Debug)]
pub(crate) struct Leaving {
    /// When the node ends, even if no member has confirmed.
    until: Timestamp,
    told: BTreeSet<NodeId>,
    confirmed: BTreeSet<NodeId>,
    /// How long the node will be away, if this is a restart.
    back_within: Option<Duration>,
}

impl Leaving {
    pub(crate) const fn new(
        told: BTreeSet<NodeId>,
        back_within: Option<Duration>,
        until: Timestamp,
    ) -> Self {
        Self { until, told, confirmed: BTreeSet::new(), back_within }
    }

    pub(crate) const fn until(&self) -> Timestamp {
        self.until
    }

    pub(crate) const fn back_within(&self) -> Option<Duration> {
        self.back_within
    }

    /// Returns the members that must still be told.
    pub(crate) fn unconfirmed(&self) -> Vec<NodeId> {
        self.told.difference(&self.confirmed).copied().collect()
    }

    /// Records that `id` knows. Returns whether enough members know, so that the node may end.
    pub(crate) fn confirm(&mut self, id: NodeId) -> bool {
        self.confirmed.insert(id);
        self.confirmed.len() >= CONFIRMED_MIN.min(self.told.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: two confirmations are enough, and one where only one member was told.
    #[test]
    fn two_members_must_know() {
        let id = |number| NodeId::from_bits(number);
        let leaving = |told: &[u128]| {
            Leaving::new(told.iter().copied().map(id).collect(), None, Timestamp::ORIGIN)
        };
        let mut of_three = leaving(&[1, 2, 3]);
        assert!(!of_three.confirm(id(1)));
        assert!(!of_three.confirm(id(1)), "the same member again");
        assert_eq!(of_three.unconfirmed(), [id(2), id(3)]);
        assert!(of_three.confirm(id(3)));
        assert!(leaving(&[1]).confirm(id(1)));
    }
}
