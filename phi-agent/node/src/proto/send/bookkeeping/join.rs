//! Decides whether this node has joined. All layers ask [`Join`], and none keeps its own answer.
//!
//! After its handshake with its *seed* `db1`, through which it is configured to join, `web3` knows
//! one member of perhaps 1,000. It must not draw conclusions from so small a table of members, such
//! as that an unlisted member is gone. So `web3` is *steady* only when it has read the tables of a
//! few members, and a neighbour has *agreed*: a heartbeat has shown the same *digest*, or hash, of
//! the table as its own.
//!
//! ```text
//!              a table is read              enough are read, and a neighbour has agreed
//!  ┌─────────┐ ──────────────▶ ┌─────────┐ ────────────────────────────▶ ┌────────┐
//!  │ seeking │                 │ syncing │                               │ steady │
//!  └─────────┘                 └─────────┘ ◀──────────────────────────── └────────┘
//!       ▲                           │       a small cluster has grown         │
//!       └───────────────────────────┴──────── back after isolation ───────────┘
//! ```
//!
//! Digests cover only the members that are present, so equal digests do not show a joining node
//! that a member is down. Its initial sync therefore reads the whole tables of a few members.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::Timestamp;

use super::addresses;
use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::send::bookkeeping::pulls;
use crate::proto::table::{Member, Table};
use crate::proto::timing;

/// How many members a joining node asks for their whole table. Two members must report each entry
/// before it is believed. The third is needed because one of them may have started just before this
/// node, and know as little.
const TABLES_TO_READ: usize = 3;

/// Heartbeat intervals without growth after which a small table counts as complete, although no
/// neighbour has agreed. While members keep coming and going, an agreement may never happen. With
/// fewer intervals, a short pause in the answers would pass for a complete table.
const QUIET_INTERVALS: u32 = 3;

/// How long after its start this node excuses a silent seed, for each known member. All of them may
/// have started with this node, in a *join storm*, and each keeps the seeds busy for a while. A
/// shorter time would let a busy seed be declared down, and a longer one would hide a dead seed.
const STORM_PER_MEMBER: Duration = Duration::from_millis(500);

/// How far this node has come since its start, or since it was last isolated.
#[derive(Debug)]
pub(crate) struct Join {
    phase: Phase,
    /// When this node started, or was last reconnected.
    began: Timestamp,
    /// Whether this node has completed a handshake with a member that was running before `began`.
    is_latecomer: bool,
    /// When a neighbour last had the same table. That can happen in any phase.
    agreed_at: Option<Timestamp>,
    /// `None` while this node is seeking.
    progress: Option<Progress>,
}

/// How the list of members has grown since the first table.
#[derive(Clone, Copy, Debug)]
struct Progress {
    first_table_at: Timestamp,
    /// When this node last added a member that was already running at that time.
    grew_at: Timestamp,
}

#[derive(Debug)]
enum Phase {
    /// This node has read no table, so it cannot tell how large the cluster is.
    Seeking,
    /// It has read the tables of these members, and may still lack entries.
    Syncing { sources: BTreeSet<NodeId> },
    /// It knows the same members as the others, including those that are absent.
    Steady { sources: BTreeSet<NodeId> },
}

impl Phase {
    const fn may_lead_to(&self, next: &Self) -> bool {
        matches!(
            (self, next),
            (Self::Seeking | Self::Steady { .. }, Self::Syncing { .. })
                | (Self::Syncing { .. }, Self::Steady { .. })
        )
    }
}

impl Join {
    pub(crate) const fn new(now: Timestamp) -> Self {
        Self {
            phase: Phase::Seeking,
            began: now,
            is_latecomer: false,
            agreed_at: None,
            progress: None,
        }
    }

    /// Records that `source` has sent its table for the initial sync.
    pub(crate) fn on_table(&mut self, source: NodeId, now: Timestamp) {
        self.progress.get_or_insert(Progress { first_table_at: now, grew_at: now });
        match &mut self.phase {
            Phase::Seeking => self.enter(Phase::Syncing { sources: BTreeSet::from([source]) }),
            Phase::Syncing { sources } | Phase::Steady { sources } => {
                sources.insert(source);
                debug_assert!(sources.len() <= TABLES_TO_READ);
            }
        }
    }

    /// Records that `member` has come into the table.
    pub(crate) fn on_admitted(&mut self, member: &Member, cx: &Context) {
        let Some(progress) = &mut self.progress else { return };
        // Members that have started later do not count, because they may keep coming forever.
        if member.runs_for(cx.now) >= Some(cx.since(progress.first_table_at)) {
            progress.grew_at = cx.now;
        }
    }

    /// Records that a neighbour has the same table.
    pub(crate) const fn on_agreement(&mut self, now: Timestamp) {
        self.agreed_at = Some(now);
    }

    /// Updates the phase, and finds out whether the cluster was running before this node.
    pub(crate) fn review(&mut self, table: &Table, cx: &Context) {
        if !self.is_steady() && !self.is_latecomer {
            // Members that start together may be an interval apart.
            let own_age = cx.since(self.began).saturating_add(cx.me.interval());
            self.is_latecomer =
                table.established().any(|member| member.runs_for(cx.now) > Some(own_age));
        }
        self.count_tables(table.present_count());
    }

    /// Compares the tables that were read with those that so many `present` members can give.
    fn count_tables(&mut self, present: usize) {
        let is_complete = self.is_complete(present);
        let next = match &mut self.phase {
            Phase::Syncing { sources } if is_complete => {
                Phase::Steady { sources: std::mem::take(sources) }
            }
            // The cluster has grown. The first tables may have come from members that were as new
            // as this node.
            Phase::Steady { sources } if !is_complete => {
                Phase::Syncing { sources: std::mem::take(sources) }
            }
            Phase::Seeking | Phase::Syncing { .. } | Phase::Steady { .. } => return,
        };
        self.enter(next);
    }

    /// Returns whether the initial sync has all that so many `present` members can give. The phase
    /// follows that only with the next beat.
    pub(crate) fn is_complete(&self, present: usize) -> bool {
        self.has_agreed()
            && self.sources().is_some_and(|read| read.len() >= present.min(TABLES_TO_READ))
    }

    /// Starts over, because members may have come and gone while this node was isolated.
    pub(crate) fn on_reconnected(&mut self, now: Timestamp) {
        *self = Self::new(now);
    }

    fn enter(&mut self, next: Phase) {
        debug_assert!(self.phase.may_lead_to(&next), "{:?} to {next:?}", self.phase);
        self.phase = next;
    }

    pub(crate) const fn is_seeking(&self) -> bool {
        matches!(self.phase, Phase::Seeking)
    }

    pub(crate) const fn is_steady(&self) -> bool {
        matches!(self.phase, Phase::Steady { .. })
    }

    /// Returns whether the initial sync can use more tables.
    pub(crate) fn wants_tables(&self) -> bool {
        self.sources().is_none_or(|sources| sources.len() < TABLES_TO_READ)
    }

    /// Returns whether the initial sync can use the table of `id`.
    pub(crate) fn wants_table_of(&self, id: NodeId) -> bool {
        self.wants_tables() && self.sources().is_none_or(|sources| !sources.contains(&id))
    }

    const fn sources(&self) -> Option<&BTreeSet<NodeId>> {
        match &self.phase {
            Phase::Seeking => None,
            Phase::Syncing { sources } | Phase::Steady { sources } => Some(sources),
        }
    }

    /// Returns whether a neighbour has had the same table.
    pub(crate) const fn has_agreed(&self) -> bool {
        self.agreed_at.is_some()
    }

    /// Returns whether a neighbour has lately had the same table. Tables differ all the time while
    /// many members join.
    pub(crate) fn has_agreed_lately(&self, cx: &Context) -> bool {
        self.agreed_at > Some(cx.now - timing::RUMOR_LIFETIME.of(cx.me.interval()))
    }

    /// Returns whether this node has stopped finding members that were running when it read its
    /// first table. Unlike an agreement, this also happens while members come and go.
    pub(crate) fn has_stopped_growing(&self, table: &Table, cx: &Context) -> bool {
        let interval = cx.me.interval();
        // A large table does not grow in the pause that follows a pull without news.
        let wait = interval * QUIET_INTERVALS + pulls::first_backoff(table.len(), interval);
        self.progress.is_some_and(|progress| cx.since(progress.grew_at) >= wait)
    }

    /// Returns whether this node may tell others about an `absent` member.
    ///
    /// A node that comes late to a running cluster may still count members that the cluster has
    /// long forgotten. It keeps those to itself, or they would cost the others their majority too.
    pub(crate) fn may_report(&self, absent: &Member) -> bool {
        !self.is_latecomer || absent.claims.shared_at >= Some(self.began)
    }

    /// Returns whether the table shows roughly how large the cluster is.
    pub(crate) fn knows_size(&self, cx: &Context) -> bool {
        !self.is_seeking() && cx.since(cx.started()) >= addresses::WINDOW
    }

    /// Returns whether the cluster is still forming, as far as this node can tell. The join storm
    /// is only an assumption, and most clusters have formed long before it ends.
    pub(crate) fn is_forming(&self, table: &Table, cx: &Context) -> bool {
        cx.now < storm_end(table, cx) && !self.has_agreed_lately(cx)
    }
}

/// Returns until when this node assumes that the whole fleet is starting.
pub(crate) fn storm_end(table: &Table, cx: &Context) -> Timestamp {
    let members = u32::try_from(table.len()).unwrap_or(u32::MAX);
    let length = STORM_PER_MEMBER.saturating_mul(members);
    cx.started() + length.min(timing::JOIN_STORM_MAX.of(cx.me.interval()))
}

/// Returns whether a process that has run for this long is still filling its table.
pub(crate) fn is_starting(runs_for: Duration, cx: &Context) -> bool {
    runs_for < timing::RETURN_PERIOD.of(cx.me.interval())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::{NOW, id, layers, presence};
    use crate::wire::{Presence, Span};

    #[test]
    fn three_members_are_asked_for_everything() {
        let mut join = Join::new(NOW);
        let wanted = [1, 1, 2, 3, 4].map(|number| {
            let is_wanted = join.wants_table_of(id(number));
            if is_wanted {
                join.on_table(id(number), NOW);
            }
            is_wanted
        });
        assert_eq!(wanted, [true, false, true, true, false]);
    }

    #[test]
    fn a_node_is_steady_with_enough_tables_and_an_agreement_until_it_is_isolated() {
        let is_steady = |join: &mut Join, present| {
            join.count_tables(present);
            join.is_steady()
        };
        let mut join = Join::new(NOW);
        join.on_table(id(1), NOW);
        assert!(!join.is_seeking() && !is_steady(&mut join, 1));
        join.on_agreement(NOW);
        assert!(is_steady(&mut join, 1));
        assert!(!is_steady(&mut join, 9), "there are more tables to read");
        join.on_table(id(2), NOW);
        join.on_table(id(3), NOW);
        assert!(is_steady(&mut join, 9));
        join.on_reconnected(NOW);
        assert!(join.is_seeking() && !join.has_agreed());
    }

    /// Reads a table, and then adds a member of this `age` in every other of the next 20 seconds.
    /// Returns the first second in which the table counts as complete.
    fn stops_growing_at(age: Duration) -> Option<u16> {
        let (mut members, mut net) = layers(1);
        net.join.on_table(id(1), NOW);
        (1..=60).find(|&second: &u16| {
            net.cx.now = NOW + Duration::from_secs(second.into());
            if second <= 20 && second.is_multiple_of(2) {
                let member = Presence { lasted: Span::of(age), ..presence(second) };
                members.admit(&member, member.addr, None, &mut net).unwrap();
            }
            net.join.has_stopped_growing(&members, &net.cx)
        })
    }

    #[test]
    fn a_slow_sync_lasts_as_long_as_it_finds_members_that_were_running() {
        assert_eq!(stops_growing_at(Duration::from_hours(1)), Some(24));
    }

    #[test]
    fn members_that_start_later_do_not_prolong_the_sync() {
        assert_eq!(stops_growing_at(Duration::from_secs(1)), Some(4));
    }

    #[test]
    fn a_large_table_gets_time_for_the_pause_between_two_pulls() {
        let (members, mut net) = layers(100);
        net.join.on_table(id(1), NOW);
        let has_stopped = [4_999, 5_000].map(|millis| {
            net.cx.now = NOW + Duration::from_millis(millis);
            net.join.has_stopped_growing(&members, &net.cx)
        });
        assert_eq!(has_stopped, [false, true]);
    }
}
