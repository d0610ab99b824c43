//! Follows the majority of a `Cluster` and its absent members, and decides when a loss has lasted.

use std::time::Duration;

use phi_core::Timestamp;

use super::absent::{AbsentMember, absent_members};
use crate::proto::{Majority, Node};

/// A loss of the majority has lasted after so many intervals. The verdicts are in by then.
const LASTING_INTERVALS: u32 = 10;
/// With short intervals, it has not lasted before this time.
const LASTING_MIN: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Headcount {
    /// `None` before the first count.
    majority: Option<Majority>,
    absent: Vec<AbsentMember>,
    warning: Warning,
}

/// A new count of the members.
#[derive(Debug)]
pub(crate) struct Count {
    pub(crate) majority: Majority,
    pub(crate) absent: Vec<AbsentMember>,
    /// Whether the users need a warning now. Each loss of the majority gets at most one.
    pub(crate) has_loss_lasted: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Warning {
    #[default]
    NotNeeded,
    DueAt(Timestamp),
    Given,
}

impl Headcount {
    /// Returns when time alone can next bring a new count.
    pub(crate) const fn due_at(&self) -> Timestamp {
        match self.warning {
            Warning::DueAt(at) => at,
            Warning::NotNeeded | Warning::Given => Timestamp::MAX,
        }
    }

    /// Counts the members, and returns the result if it is news. The walk through the table is only
    /// needed if the counts differ, or if the table `may_have_changed`.
    pub(crate) fn update(
        &mut self,
        node: &Node,
        may_have_changed: bool,
        now: Timestamp,
    ) -> Option<Count> {
        let majority = node.majority();
        let mut is_news = self.majority != Some(majority);
        self.majority = Some(majority);
        if is_news || may_have_changed {
            let absent = absent_members(node);
            is_news |= absent != self.absent;
            self.absent = absent;
        }
        let has_loss_lasted = !majority.is_held() && now >= self.due_at();
        self.warning = match self.warning {
            _ if majority.is_held() => Warning::NotNeeded,
            _ if has_loss_lasted => Warning::Given,
            // A node that only waits for its seeds has lost nothing, and warns about those.
            Warning::NotNeeded if majority.known > 2 || !self.absent.is_empty() => {
                let intervals = node.config().identity.interval.get() * LASTING_INTERVALS;
                Warning::DueAt(now + intervals.max(LASTING_MIN))
            }
            unchanged @ (Warning::NotNeeded | Warning::DueAt(_) | Warning::Given) => unchanged,
        };
        let count = || Count { majority, absent: self.absent.clone(), has_loss_lasted };
        (is_news || has_loss_lasted).then(count)
    }
}
