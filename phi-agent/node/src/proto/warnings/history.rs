//! Remembers when each member has briefly gone silent, so that an operator can look that up later.
//!
//! A *warning* tells all members that one has gone silent, before it is declared down. Suppose that
//! a warning made a proxy drop `web3` for two seconds last night, and an operator asks why. `web3`
//! never went down, so no event shows it. This history does. It serves only explanations, metrics
//! and the diagnosis of faults. It decides neither whether a member is down, nor which servers get
//! requests.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use phi_core::Timestamp;

use super::doubt;
use crate::ident::NodeId;
use crate::proto::deadlines::Deadlines;
use crate::proto::state::Liveness;
use crate::proto::stats::Stats;
use crate::proto::table::{Member, Table};
use crate::proto::timing;
use crate::proto::watch::Silence;

/// How long a warning is remembered: long enough to ask about last night.
const KEPT_FOR: Duration = Duration::from_hours(24);
/// Warnings within this time share one counter, a *bucket*, which bounds the memory for each
/// member.
const BUCKET_LENGTH: Duration = Duration::from_hours(1);
/// The time between two sweeps for expired buckets. A sweep walks all members with a warning, so it
/// does not run in each heartbeat interval.
const PRUNE_SPACING: Duration = Duration::from_mins(1);

/// The warnings about one member in about the last 24 hours, as this node has held them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecentWarnings {
    /// How many have begun.
    pub count: u32,
    /// When the last one began.
    pub last_began: Timestamp,
    /// How long it lasted, once it is over.
    pub last_length: Option<Duration>,
    /// How long the member was silent in all, once it is back. A warning begins later, and ends
    /// with a verdict.
    pub last_silence: Option<Duration>,
}

#[derive(Debug, Default)]
pub(crate) struct History {
    /// When each warning began that still stands. A renewal is not a new warning.
    standing: BTreeMap<NodeId, Timestamp>,
    recent: BTreeMap<NodeId, Warned>,
    prune_at: Timestamp,
    /// The members whose current warning was counted as dropped.
    dropped: Deadlines<NodeId>,
    total_begun: u64,
    total_dropped: u64,
}

#[derive(Debug, Default)]
struct Warned {
    /// When each bucket began, and its count. The oldest comes first.
    buckets: VecDeque<(Timestamp, u32)>,
    last_began: Timestamp,
    last_length: Option<Duration>,
    silent_from: Timestamp,
    heard_again: Option<Timestamp>,
}

impl History {
    /// Records a warning, or its renewal. `is_own` says that this node has issued it.
    pub(super) fn begin(
        &mut self,
        member: &Member,
        is_own: bool,
        silent_from: Timestamp,
        now: Timestamp,
    ) {
        if self.standing.contains_key(&member.id) {
            return;
        }
        self.standing.insert(member.id, now);
        self.total_begun += 1;
        let warned = self.recent.entry(member.id).or_default();
        warned.last_began = now;
        warned.last_length = None;
        warned.silent_from = silent_from;
        warned.heard_again = None;
        match warned.buckets.back_mut() {
            Some((began, count)) if now < *began + BUCKET_LENGTH => *count += 1,
            Some(_) | None => warned.buckets.push_back((now, 1)),
        }
        log!(debug, name = %member.name, own = is_own, "Warning: a member is silent");
    }

    /// Records that the warning about `member` has ended `at` that time, if there was one.
    pub(super) fn end(&mut self, member: &Member, reason: &str, at: Timestamp) {
        let Some(began) = self.standing.remove(&member.id) else { return };
        let length = at - began;
        if let Some(warned) = self.recent.get_mut(&member.id) {
            warned.last_length = Some(length);
        }
        self.end_silence(member, at);
        let lasted_ms = length.as_millis();
        log!(debug, name = %member.name, %reason, lasted_ms, "Warning is over");
    }

    /// Records that the last silence of `member` has ended `at` that time, if it is up.
    pub(super) fn end_silence(&mut self, member: &Member, at: Timestamp) {
        let Some(warned) = self.recent.get_mut(&member.id) else { return };
        if member.state.liveness == Liveness::Up && at >= warned.last_began {
            warned.heard_again.get_or_insert(at);
        }
    }

    pub(super) fn standing(&self) -> Vec<NodeId> {
        self.standing.keys().copied().collect()
    }

    /// Drops the warning about a member that has left the table.
    pub(super) fn forget(&mut self, id: NodeId) {
        self.standing.remove(&id);
        self.recent.remove(&id);
    }

    /// Counts a warning for which there was no budget. Until it `expires`, its copies and further
    /// attempts do not count again.
    pub(super) fn on_drop(&mut self, member: &Member, expires: Timestamp, now: Timestamp) {
        if !self.dropped.holds(&member.id, now) {
            self.dropped.set(member.id, expires, now);
            self.total_dropped += 1;
            log!(debug, name = %member.name, "Warning is dropped: there are too many");
        }
    }

    pub(super) fn prune(&mut self, table: &Table, now: Timestamp) {
        if !timing::may_again(&mut self.prune_at, PRUNE_SPACING, now) {
            return;
        }
        self.recent.retain(|id, warned| {
            warned.buckets.retain(|(began, _)| now < *began + KEPT_FOR);
            !warned.buckets.is_empty() && table.get(*id).is_some()
        });
    }

    pub(crate) fn recent(&self, id: NodeId) -> Option<RecentWarnings> {
        let warned = self.recent.get(&id)?;
        Some(RecentWarnings {
            count: warned.buckets.iter().map(|(_, count)| count).sum(),
            last_began: warned.last_began,
            last_length: warned.last_length,
            last_silence: warned.heard_again.map(|at| at - warned.silent_from),
        })
    }

    /// Returns the members that have had a warning, unless the observers expected that silence
    /// because of a recent stall.
    pub(crate) fn unexpectedly_silent<'a>(
        &'a self,
        table: &'a Table,
    ) -> impl Iterator<Item = &'a Member> {
        self.recent.iter().filter_map(|(id, warned)| {
            let member = table.get(*id)?;
            let warned_after = warned.last_began - warned.silent_from;
            (!doubt::has_excused_stall(warned_after, member.interval.get())).then_some(member)
        })
    }

    /// Returns the silence of `id` until its last warning ended, or else until `now`.
    pub(crate) fn last_silence(&self, id: NodeId, now: Timestamp) -> Option<Silence> {
        let warned = self.recent.get(&id)?;
        let end = warned.last_length.map_or(now, |length| warned.last_began + length);
        Some(warned.silent_from..end)
    }

    pub(crate) const fn write_totals(&self, stats: &mut Stats) {
        stats.warnings = self.total_begun;
        stats.dropped_warnings = self.total_dropped;
    }
}
