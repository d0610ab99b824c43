//! A member whose agent is gone or cut off, and what the others can know about it.

use std::time::Duration;

use phi_core::Timestamp;

use crate::sim::world::script::{LAG, SLOWEST_BOOT};

/// Undisturbed observers reach a verdict within this time.
const VERDICT: Duration = Duration::from_secs(5);
/// Agents that start from their disks agree on the age of a member within this time.
const BOOTING: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Absence {
    pub(crate) since: Timestamp,
    /// When it is overdue.
    pub(crate) down_at: Timestamp,
    /// When the others must take it for down, rather than for restarting or booting.
    pub(crate) verdict_at: Timestamp,
    /// Whether a majority has had the time to find it down.
    pub(crate) has_verdict: bool,
    /// Whether another agent came or went before that verdict.
    pub(super) is_verdict_disturbed: bool,
    /// When a witness last came or went before any could judge the host.
    pub(crate) witnesses_since: Timestamp,
    pub(crate) knowledge: Knowledge,
    /// When the last agent ended that had followed the member.
    pub(crate) lost_at: Option<Timestamp>,
    /// All must count the member until then, …
    pub(crate) counts_until: Timestamp,
    /// … and none may from then on.
    pub(crate) expired_by: Timestamp,
    /// The longest time from a verdict to the expiry.
    lasts: Duration,
}

/// What the running agents know of an absent member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Knowledge {
    /// Some agent has always run since its own last did.
    Live,
    /// The others restarted in quick succession. Only chance decides what they have passed on.
    LiveOrSaved,
    /// All others have ended, so only their disks know the member.
    Saved,
}

impl Absence {
    pub(super) fn new(
        now: Timestamp,
        down_at: Timestamp,
        counts_until: Timestamp,
        lasts: Duration,
    ) -> Self {
        Self {
            since: now,
            down_at,
            verdict_at: down_at,
            has_verdict: false,
            is_verdict_disturbed: false,
            witnesses_since: now,
            knowledge: Knowledge::Live,
            lost_at: None,
            counts_until,
            expired_by: down_at + lasts,
            lasts,
        }
    }

    /// Lets time pass in which no majority can let it expire. If it `is_dark`, no agent runs at
    /// all.
    pub(super) fn stop_ageing(&mut self, passed: Duration, is_dark: bool, now: Timestamp) {
        // One that was due has been forgotten, and must not count again.
        if is_dark && self.counts_until + passed > now {
            self.counts_until = self.counts_until + passed;
        }
        if self.expired_by + passed > now {
            self.expired_by = self.expired_by + passed;
        }
    }

    /// Only witnesses that have run for a while can find a host unreachable, but what they have
    /// found must outlast them.
    pub(super) fn on_witness_change(&mut self, now: Timestamp) {
        if now < self.verdict_at.max(self.witnesses_since) + LAG {
            self.witnesses_since = now;
        }
        self.is_verdict_disturbed |= self.since < now && now < self.since + VERDICT;
    }

    pub(super) fn on_memory_lost(&mut self, is_certain: bool, now: Timestamp) {
        self.lost_at = Some(now);
        if is_certain {
            self.knowledge = Knowledge::Saved;
        } else if self.knowledge == Knowledge::Live {
            self.knowledge = Knowledge::LiveOrSaved;
        }
        if now < self.expired_by {
            self.expired_by = self.expired_by.max(self.counts_until + LAG + BOOTING);
        }
        self.restart_wait(now);
    }

    /// A new agent gives a member that it has not saved as down the time to boot.
    pub(super) fn restart_wait(&mut self, now: Timestamp) {
        let was_down = self.has_verdict && self.lost_at >= Some(self.verdict_at + LAG);
        if self.lost_at.is_some() && !was_down {
            self.verdict_at = self.verdict_at.max(now + SLOWEST_BOOT);
            self.expired_by = self.expired_by.max(self.verdict_at + self.lasts);
        }
    }
}
