//! The truth about who belongs to the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::{Memory, Setup};
use crate::sim::place::HostId;

pub(super) const MEMBERS_MIN: usize = 3;

/// How long a host shows as away that is missing after a power cut.
const MISSING_FOR: Duration = Duration::from_mins(5);

#[derive(Debug, Default)]
pub(super) struct Ledger {
    /// The members that run on the side of the majority.
    pub(super) live: BTreeSet<HostId>,
    /// The members that are dead or cut off, until none may count them any more.
    pub(super) absent: BTreeMap<NodeId, Absence>,
    pub(super) minority: Option<Minority>,
    /// A dead host that is going to return.
    pub(super) sleeper: Option<HostId>,
    pub(super) backup: Option<Backup>,
    /// The members so far, including those that are gone.
    pub(super) installed: usize,
    /// The short-lived workers among them.
    pub(super) workers: usize,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Absence {
    /// All must count the member until then, …
    pub(super) counts_until: Timestamp,
    /// … and none may from then on.
    pub(super) gone_by: Timestamp,
    /// Whether it did not return after a power cut.
    pub(super) is_missing: bool,
}

#[derive(Debug)]
pub(super) struct Minority {
    pub(super) hosts: Vec<HostId>,
    pub(super) since: Timestamp,
}

/// An old copy of a host's disk.
#[derive(Debug)]
pub(super) struct Backup {
    pub(super) host: HostId,
    pub(super) id: NodeId,
    pub(super) starts: u64,
    pub(super) memory: Memory,
    pub(super) setup: Option<Setup>,
}

impl Ledger {
    /// Returns how many more members can be absent while that is still fewer than half.
    pub(super) fn spare(&self) -> usize {
        self.live.len().saturating_sub(self.absent.len() + 1) / 2
    }

    /// Returns how many members can die or be cut off.
    pub(super) fn losable(&self) -> usize {
        self.spare().min(self.live.len().saturating_sub(MEMBERS_MIN))
    }

    pub(super) fn cut_off(&self) -> &[HostId] {
        self.minority.as_ref().map_or(&[], |minority| &minority.hosts)
    }

    /// Records that all hosts were `off` for some time, and then took up to `booting` to start.
    pub(super) fn on_power_cut(&mut self, off: Duration, booting: Duration, cut_at: Timestamp) {
        for absence in self.absent.values_mut() {
            // One that was due has been forgotten, and must not count again.
            if absence.counts_until > cut_at {
                absence.counts_until = absence.counts_until + off;
            }
            // Each power cut gives a missing host its time to start again.
            let grace = if absence.is_missing { MISSING_FOR } else { Duration::ZERO };
            absence.gone_by = absence.gone_by + off + booting + grace;
        }
    }
}
