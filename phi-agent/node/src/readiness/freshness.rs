//! Remembers what this agent may have missed, and says whether evidence is still current.
//!
//! An agent can miss something in three ways: it does not run, it has no majority, or it hears none
//! of the neighbours that bring it records. What it knew before may then be wrong, and must not
//! cause a failover.

use std::time::Duration;

use phi_core::Timestamp;

/// In a stall of this length, a service or a member may have come back.
pub(crate) const STALL_LONG: Duration = Duration::from_secs(1);
/// How long an agent needs to learn what it has missed in a stall, or without a majority.
const CATCH_UP: Duration = Duration::from_secs(1);
/// A shorter suspend hides no recovery for good, because the records count the changes of each
/// service. In a longer one, a host may have come back and been lost again.
const SUSPEND_LONG: Duration = Duration::from_secs(5);

/// What this agent may have missed, and when.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Freshness {
    has_majority: bool,
    /// Since when its view of the cluster can be trusted. That lies in the future after a stall.
    view_since: Timestamp,
    /// Since when it has had the time to get the records that it missed without neighbours.
    records_since: Timestamp,
    /// Until when it catches up after a suspend.
    paused_until: Timestamp,
}

impl Freshness {
    /// Returns whether the agent has had the time to get the records that it has missed.
    pub(super) fn are_records_current(&self, now: Timestamp) -> bool {
        now >= self.records_since
    }

    /// Returns whether a host that is lost `since` then can no longer be one that a healing
    /// partition is about to bring back. All members are found again in the time `to_settle`.
    pub(super) fn is_loss_current(
        &self,
        since: Timestamp,
        to_settle: Duration,
        now: Timestamp,
    ) -> bool {
        // When a partition heals, the majority is back before the last members are. An old loss
        // shows when the records begin to count, or just after that.
        let shows_by = Self::records_count_from(self.view_since) + CATCH_UP;
        since > shows_by || now >= self.view_since + to_settle
    }

    /// Returns from when the records of other members are evidence. A node that has just gained the
    /// majority may still hold old ones, and equal digests do not rule that out: its neighbour may
    /// have been in the same minority.
    pub(super) fn records_count_from(majority_since: Timestamp) -> Timestamp {
        majority_since + CATCH_UP
    }

    /// Returns whether verdicts must wait for a moment, but keep their age if they still hold then.
    pub(super) fn is_paused(&self, now: Timestamp) -> bool {
        now < self.paused_until
    }

    pub(super) const fn has_majority(&self) -> bool {
        self.has_majority
    }

    pub(super) const fn view_since(&self) -> Timestamp {
        self.view_since
    }

    /// Records that the node runs `now`, and should have when its timer was `due`.
    pub(super) fn on_wake(&mut self, due: Timestamp, now: Timestamp) {
        if now > due + STALL_LONG {
            self.on_missed_news(now);
        }
    }

    /// Records that the host has `slept` until `now`. A step of the wall clock looks the same, and
    /// some hosts have one every half minute. That must not keep a failover from ever being due.
    pub(super) fn on_resume(&mut self, slept: Duration, now: Timestamp) {
        self.paused_until = now + CATCH_UP;
        if slept >= SUSPEND_LONG {
            self.on_missed_news(now);
        }
    }

    /// Records that the node has not run for a while before `now`.
    fn on_missed_news(&mut self, now: Timestamp) {
        self.view_since = now + CATCH_UP;
    }

    /// Records that no neighbour can bring the node records `now`. The first sign of a new one
    /// comes before the records that it has.
    pub(super) fn on_cut_from_news(&mut self, now: Timestamp) {
        self.records_since = now + CATCH_UP;
    }

    /// Records whether the node sees a majority. Returns whether that is a change.
    pub(super) fn on_majority(&mut self, is_held: bool, now: Timestamp) -> bool {
        let is_change = self.has_majority != is_held;
        if is_change {
            self.has_majority = is_held;
            self.view_since = self.view_since.max(now);
        }
        is_change
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Timestamp {
        Timestamp::from_nanos(millis * 1_000_000)
    }

    #[test]
    fn records_count_again_a_second_after_a_cut_from_all_neighbours() {
        let mut freshness = Freshness::default();
        freshness.on_cut_from_news(at(5_000));
        let is_current = |now| freshness.are_records_current(at(now));
        assert_eq!([5_999, 6_000].map(is_current), [false, true]);
    }

    #[test]
    fn a_loss_from_the_time_in_a_minority_is_a_doubt_until_the_partition_has_healed() {
        let mut freshness = Freshness::default();
        freshness.on_majority(true, at(60_000));
        for (since, now, is_current) in
            [(20, 60, false), (20, 65, true), (61, 61, false), (63, 63, true)]
        {
            let found = freshness.is_loss_current(at(since * 1_000), 5 * CATCH_UP, at(now * 1_000));
            assert_eq!(found, is_current, "{since} {now}");
        }
    }
}
