//! A reported service that has not reported to this process of the agent: how long to wait for it.

use std::time::Duration;

use phi_core::Timestamp;

use crate::services::local::saved::{Lost, Stored};

/// The extra time for a service to find its restarted agent.
pub(super) const RECONNECT: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct Restored {
    /// When this process restored it.
    pub(super) since: Timestamp,
    /// Nothing changes before then.
    pub(super) waits_until: Timestamp,
    /// Whether its state is unknown until then.
    pub(super) is_in_doubt: bool,
    /// When its next run is overdue, according to the disk.
    pub(super) deadline: Option<Stored>,
    /// The same on the clock of this process.
    pub(super) due_at: Option<Timestamp>,
    /// Whether it is a job that has reported a run, but neither its success nor its end.
    pub(super) is_mid_run: bool,
    pub(super) lost: Option<Lost>,
    /// Whether it seems overdue, but may have run without a trace on the disk.
    pub(super) is_unmonitored: bool,
}

impl Restored {
    /// Returns the end of the time in which the service may still be looking for its agent.
    pub(super) fn soonest(self) -> Timestamp {
        self.since + RECONNECT
    }

    /// Returns whether a lost run could explain the silence until `then`. No run is later than the
    /// start of this process, so a known `limit` ends that excuse.
    pub(super) fn may_have_run(self, limit: Duration, then: Timestamp) -> bool {
        match self.lost {
            None => false,
            Some(Lost::LastRun) => then < self.since + limit,
            Some(Lost::Schedule) => true,
        }
    }
}
