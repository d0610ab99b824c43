//! Decides which members a `Cluster` lists, and when it has joined.
//!
//! The state of a member and its record travel separately. Users need both at once, so the list
//! waits a little: for the first record of a joining node, and for the last one of a member that
//! left.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use super::headcount::{Count, Headcount};
use super::levels::{LevelWatch, Levels};
use super::member::{Details, Event, Member};
use crate::ident::{Name, NodeId};
use crate::proto::{self, Liveness, Node, Reading};
use crate::readiness::{Readiness, TenureWatch};
use crate::wire::Values;
use crate::wire::record::{Content, Version};
use crate::wire::service::ServiceState;

/// How many intervals a member waits for its record. That can be late, and a bare `Node` has none.
const FIRST_RECORD: u32 = 3;
/// How long a member that has left stays in the list while its last record is missing.
const LAST_RECORD: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Roster {
    entries: BTreeMap<NodeId, Entry>,
    /// The members that have changed since the last update, or wait for a record.
    pending: BTreeSet<NodeId>,
    own: Option<Member>,
    /// The address of this node, until another member has said where it sees it.
    local: SocketAddr,
    first_list: FirstList,
    /// Whether the users think that the node has joined. `None` if they must be told in any case.
    reported_joined: Option<bool>,
    headcount: Headcount,
    count_expires_at: Timestamp,
    levels: LevelWatch,
    pub(crate) tenure: TenureWatch,
    /// Whether the node has reported a change since the last update.
    has_events: bool,
    /// The generation of the records that the entries show.
    generation: Option<u64>,
    due_at: Timestamp,
}

/// What has changed for the users.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one answers a question of the user")]
pub(crate) struct Update {
    pub(crate) now: Timestamp,
    /// When the node will count only itself. A process that is frozen cannot report that in time.
    pub(crate) count_expires_at: Timestamp,
    /// When its list and its place expire, for the same reason.
    pub(crate) runs_until: Timestamp,
    pub(crate) has_tenure: bool,
    pub(crate) has_quorum: bool,
    pub(crate) events: Vec<Event>,
    pub(crate) has_joined: bool,
    /// `None` if the last count still holds.
    pub(crate) count: Option<Count>,
    /// `None` if the last levels still hold.
    pub(crate) levels: Option<Levels>,
}

/// What the first complete list waits for. The node decides when its table is complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FirstList {
    AwaitsTable,
    /// Some members that were in the table at this time wait for their records.
    AwaitsRecords(Timestamp),
    /// This lasts even if the node is cut off later, and syncs again.
    Complete,
}

/// One start of another member.
#[derive(Clone, Debug)]
struct Entry {
    member: Member,
    is_listed: bool,
    seen_at: Timestamp,
    left_at: Option<Timestamp>,
    /// The record that `member` shows.
    version: Option<Version>,
    last_record: LastRecord,
}

/// Only a `Cluster` marks its last record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LastRecord {
    Unmarked,
    Expected,
    Arrived,
}

impl Roster {
    /// Returns the roster of a node that is bound to `local`.
    pub(crate) fn new(local: SocketAddr, has_seeds: bool) -> Self {
        Self {
            entries: BTreeMap::new(),
            pending: BTreeSet::new(),
            own: None,
            local,
            first_list: if has_seeds { FirstList::AwaitsTable } else { FirstList::Complete },
            reported_joined: None,
            headcount: Headcount::default(),
            count_expires_at: Timestamp::MAX,
            levels: LevelWatch::new(),
            tenure: TenureWatch::new(has_seeds),
            has_events: false,
            generation: None,
            due_at: Timestamp::MAX,
        }
    }

    /// Records that a datagram was sent to `local`, which is more exact than `0.0.0.0`.
    pub(crate) const fn on_datagram(&mut self, local: SocketAddr) {
        if self.local.ip().is_unspecified() {
            self.local = local;
        }
    }

    /// Records that all seeds have turned out to be this node itself.
    pub(crate) fn on_no_seeds(&mut self, node: &Node) {
        // A sync that has begun goes on without seeds.
        let is_syncing = node.has_pulled_table() && !self.entries.is_empty();
        if self.first_list == FirstList::AwaitsTable && !is_syncing {
            self.first_list = FirstList::AwaitsRecords(Timestamp::ORIGIN);
        }
    }

    /// Records that the seeds have changed. A node that is alone must join again.
    pub(crate) fn on_new_seeds(&mut self, has_any: bool) {
        self.tenure.on_new_seeds(has_any);
        if self.entries.is_empty() {
            self.first_list = FirstList::AwaitsTable;
        }
        self.reported_joined = None;
    }

    /// Notes a graceful leave. The table may not show it later: a successor can replace the member.
    pub(crate) fn on_event(&mut self, event: &proto::Event) {
        self.has_events = true;
        self.pending.insert(event.id);
        if let Some(entry) = self.entries.get_mut(&event.id) {
            let has_left = matches!(event.liveness, Liveness::Left | Liveness::Away);
            if has_left || event.incarnation.start == entry.member.0.start {
                entry.left_at = entry.left_at.or(Some(event.at)).filter(|_| has_left);
            }
        }
    }

    /// Notes the members that the next update must look at.
    pub(crate) fn note_changes(&mut self, node: &Node) {
        self.pending.extend(node.records().changed());
    }

    /// Returns when time alone can next change the list.
    pub(crate) fn due_at(&self) -> Timestamp {
        self.due_at.min(self.headcount.due_at()).min(self.levels.due_at()).min(self.tenure.due_at())
    }

    /// Compares the list with what `node` knows. Returns the differences, if there are any.
    pub(crate) fn update(
        &mut self,
        node: &Node,
        readiness: Readiness<'_>,
        now: Timestamp,
    ) -> Option<Update> {
        let (records, mut events) = (node.records(), Vec::new());
        let addr = node.addr().unwrap_or(self.local);
        let generation_before = self.generation.replace(records.generation());
        let is_stale = generation_before != self.generation
            || self.own.as_ref().is_none_or(|own| own.addr() != addr)
            || now >= self.due_at;
        self.note_changes(node);
        // The node may have had members before it got a roster.
        if generation_before.is_none() {
            self.pending.extend(node.members().map(|member| member.id));
        }
        let mut changed = BTreeSet::new();
        if is_stale {
            changed = std::mem::take(&mut self.pending);
            self.update_own(node, (addr, records.draft()), &mut events);
            events.extend(self.update_others(node, records, &changed, now));
            debug_assert!(self.is_in_step(node, records), "a member has changed unnoticed");
        }
        self.update_first_list(readiness, now);
        let has_joined = self.first_list == FirstList::Complete;
        let reported_joined = self.reported_joined.replace(has_joined);
        let has_events = std::mem::take(&mut self.has_events);
        let count = self.headcount.update(node, has_events, now);
        let has_list = has_joined && readiness.for_lists().is_ok();
        let tenure_before = (self.tenure.has_tenure(), self.tenure.runs_until());
        let had_quorum = self.tenure.has_quorum();
        self.tenure.update(node, has_list, now);
        let has_quorum = self.tenure.has_quorum();
        let (has_tenure, runs_until) = (self.tenure.has_tenure(), self.tenure.runs_until());
        let is_current = has_list && !self.tenure.is_behind(node);
        let levels = self.levels.update(node, &changed, is_current, now);
        let count_expires_at = node.count_expires_at();
        let expired_before = std::mem::replace(&mut self.count_expires_at, count_expires_at);
        let is_news = !events.is_empty()
            || count_expires_at != expired_before
            || (has_tenure, runs_until) != tenure_before
            || has_quorum != had_quorum
            || count.is_some()
            || levels.is_some()
            || reported_joined != Some(has_joined);
        is_news.then_some(Update {
            now,
            count_expires_at,
            runs_until,
            has_tenure,
            has_quorum,
            events,
            has_joined,
            count,
            levels,
        })
    }

    fn update_own(&mut self, node: &Node, own: (SocketAddr, &Content), events: &mut Vec<Event>) {
        let (identity, (addr, content)) = (&node.config().identity, own);
        let (id, name, labels) = (identity.id, identity.name.clone(), identity.labels.clone());
        let (values, services) = published(content);
        // The node may have to skip some starts, but the application sees one and the same member.
        let details = Details { id, start: 0, is_self: true, name, addr, labels, values, services };
        let new = Member(Arc::new(details));
        match self.own.replace(new.clone()) {
            Some(old) if old == new => {}
            Some(old) if old.id() == id => events.push(Event::Changed(new)),
            // It has a new id if its state directory was a copy.
            old => events.extend(old.map(Event::Left).into_iter().chain([Event::Joined(new)])),
        }
    }

    /// Departures come first, so that the last start of a member ends before its next one begins.
    fn update_others(
        &mut self,
        node: &Node,
        records: Reading<'_>,
        changed: &BTreeSet<NodeId>,
        now: Timestamp,
    ) -> Vec<Event> {
        let mut events = Vec::new();
        let mut due_at = Timestamp::MAX;
        for id in changed {
            let Some(entry) = self.entries.get_mut(id) else { continue };
            let start = entry.member.0.start;
            let known = node.member(*id).filter(|it| it.state.incarnation.start == start);
            if known.is_some_and(|known| entry.refresh(known, records)) && entry.is_listed {
                events.push(Event::Changed(entry.member.clone()));
            }
            if known.is_some_and(|it| it.state.liveness.is_present()) {
                continue;
            }
            let until = entry.held_until().filter(|until| known.is_some() && now < *until);
            if let Some(until) = until {
                due_at = due_at.min(until);
                self.pending.insert(*id);
            } else {
                events.extend(entry.departure());
                self.entries.remove(id);
            }
        }
        let known = changed.iter().filter_map(|id| node.member(*id));
        for known in known.filter(|it| it.state.liveness.is_present()) {
            let entry = self.entries.entry(known.id);
            let entry = entry.or_insert_with(|| Entry::new(known, records, now));
            let latest = entry.seen_at + first_record(node);
            if !entry.is_listed && (entry.version.is_some() || now >= latest) {
                entry.is_listed = true;
                events.push(Event::Joined(entry.member.clone()));
            } else if !entry.is_listed {
                due_at = due_at.min(latest);
                self.pending.insert(known.id);
            }
        }
        self.due_at = due_at;
        events
    }

    /// Returns whether a walk through all members would find nothing new.
    fn is_in_step(&self, node: &Node, records: Reading<'_>) -> bool {
        let is_present = |member: &proto::Member| member.state.liveness.is_present();
        let is_shown = |known: &proto::Member| {
            self.entries.get(&known.id).is_some_and(|entry| {
                let is_same_start = entry.member.0.start == known.state.incarnation.start;
                is_same_start && !entry.clone().refresh(known, records)
            })
        };
        let may_stay =
            |id: &NodeId| self.pending.contains(id) || node.member(*id).is_some_and(is_present);
        node.members().filter(|known| is_present(known)).all(is_shown)
            && self.entries.keys().all(may_stay)
    }

    fn update_first_list(&mut self, readiness: Readiness<'_>, now: Timestamp) {
        if self.first_list == FirstList::AwaitsTable && readiness.for_joining() {
            self.first_list = FirstList::AwaitsRecords(now);
        }
        // Members that came later are not awaited, because they may keep coming forever.
        if let FirstList::AwaitsRecords(since) = self.first_list
            && self.entries.values().all(|entry| entry.is_listed || entry.seen_at > since)
        {
            self.first_list = FirstList::Complete;
        }
    }
}

impl Entry {
    fn new(known: &proto::Member, records: Reading<'_>, now: Timestamp) -> Self {
        let mut entry = Self {
            member: member_of(known, &Content::default()),
            is_listed: false,
            seen_at: now,
            left_at: None,
            version: None,
            last_record: LastRecord::Unmarked,
        };
        entry.refresh(known, records);
        entry
    }

    /// Takes over the newest record and address. Returns whether users see a difference.
    fn refresh(&mut self, known: &proto::Member, records: Reading<'_>) -> bool {
        // A bare record names no start, and its owner publishes nothing.
        let record = records.get(known.id).filter(|it| {
            it.version.incarnation.start == self.member.0.start || it.body.content.is_bare()
        });
        let version = record.map(|it| it.version);
        if version == self.version && known.addr == self.member.addr() {
            return false;
        }
        let empty = Content::default();
        let content = record.map_or(&empty, |it| &it.body.content);
        self.version = version;
        self.last_record = match (content.is_last, &content.values) {
            (true, _) => LastRecord::Arrived,
            (false, Some(_)) => LastRecord::Expected,
            (false, None) => LastRecord::Unmarked,
        };
        std::mem::replace(&mut self.member, member_of(known, content)) != self.member
    }

    /// Returns until when a member that has left stays in the list, because values may follow.
    fn held_until(&self) -> Option<Timestamp> {
        let left_at = self.left_at.filter(|_| self.last_record == LastRecord::Expected)?;
        Some(left_at + LAST_RECORD)
    }

    fn departure(&self) -> Option<Event> {
        let has_left = self.left_at.is_some() || self.last_record == LastRecord::Arrived;
        let event = if has_left { Event::Left } else { Event::Down };
        self.is_listed.then(|| event(self.member.clone()))
    }
}

fn first_record(node: &Node) -> Duration {
    node.config().identity.interval.get() * FIRST_RECORD
}

fn member_of(known: &proto::Member, content: &Content) -> Member {
    let (id, start, addr) = (known.id, known.state.incarnation.start, known.addr);
    let (name, labels) = (known.name.clone(), known.labels.clone());
    let (values, services) = published(content);
    Member(Arc::new(Details { id, start, is_self: false, name, addr, labels, values, services }))
}

/// Returns the values of a record, and its services that are up.
fn published(content: &Content) -> (Values, Vec<Name>) {
    let up = content.services.iter().filter(|it| it.reason.state() == ServiceState::Up);
    (content.values.clone().unwrap_or_default(), up.map(|it| it.name.clone()).collect())
}
