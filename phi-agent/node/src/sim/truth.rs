//! The truth about a world: which processes run undisturbed, and which members can reach each
//! other.
//!
//! Members never see it. Checkers compare it with what members report.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::facts::{Fact, Phase, View};
use super::history::Change;
use crate::ident::{Incarnation, NodeId};

/// A datagram that took longer is old news.
const FRESH_MAX: Duration = Duration::from_secs(1);

/// The truth about a world.
#[derive(Clone, Debug, Default)]
pub(super) struct Truth {
    pub(super) now: Timestamp,
    /// How often a member has joined, left or was forgotten by force.
    pub(super) turnover: u64,
    facts: Vec<Fact>,
    /// The seeds of each host that a script has given its own.
    pub(super) own_seeds: BTreeMap<usize, Vec<usize>>,
    /// Each observer and subject that it has reported without watching it, in a run with a liar.
    pub(super) exposed_to_lies: BTreeSet<(usize, usize)>,
    /// The number of faults at work.
    faults: u32,
    quiet_since: Timestamp,
    /// The faults among them that can delay or lose a datagram.
    impairments: u32,
    unimpaired_since: Timestamp,
    /// When a way was last cut, or a cut last ended.
    pub(super) cuts_changed: Timestamp,
    by_id: BTreeMap<NodeId, usize>,
    /// The members whose host has gone to another one. The facts of that host are no longer theirs.
    replaced: BTreeSet<NodeId>,
    ways: Vec<Way>,
    views: Vec<Option<View>>,
}

/// The way from one host to another. It is open when no fault closes it.
#[derive(Clone, Copy, Debug, Default)]
struct Way {
    closed_by: u32,
    /// The faults among these that let nothing through.
    cut_by: u32,
    open_since: Timestamp,
    /// Since when nothing has passed, while `cut_by` is above 0.
    cut_since: Timestamp,
    /// Since when the receiver knows the sender's address. After a move, that lies in the future.
    located_since: Timestamp,
    /// Since when the receiver has the sender at its present address, in its table or on its disk.
    known_since: Option<Timestamp>,
    /// Whether any process of the receiver has reported the sender as alive.
    was_listed: bool,
    /// The faults that cut it for moments, even if it counts as open, and when one last ended.
    bursts: u32,
    bursts_ended: Timestamp,
}

impl Truth {
    pub(super) fn new(ids: &[NodeId], now: Timestamp) -> Self {
        let count = ids.len();
        let fact = Fact {
            since: now,
            calm_since: now,
            steady_since: now,
            own_since: now,
            record_since: now,
            last_word: now,
            misled: now,
            ..Fact::default()
        };
        let mut by_id = BTreeMap::new();
        for (index, id) in ids.iter().enumerate() {
            by_id.entry(*id).or_insert(index);
        }
        Self {
            now,
            facts: vec![fact; count],
            quiet_since: now,
            unimpaired_since: now,
            cuts_changed: now,
            by_id,
            ways: vec![Way { open_since: now, ..Way::default() }; count * count],
            views: vec![None; count * count],
            ..Self::default()
        }
    }

    /// Records that a process of `host` started with `incarnation`.
    pub(super) fn started(&mut self, host: usize, incarnation: Incarnation) {
        let now = self.now;
        self.set_phase(host, Phase::Running);
        if let Some(fact) = self.facts.get_mut(host) {
            fact.sessions += 1;
            (fact.calm_since, fact.known) = (now, None);
        }
        self.forget_views(host);
        self.in_incarnation(host, incarnation);
    }

    /// Records that the process of `host` was told to leave.
    pub(super) fn leaves(&mut self, host: usize) {
        self.set_phase(host, Phase::Leaving);
    }

    /// Records that `to` received a datagram that `from` sent `age` ago.
    pub(super) fn heard(&mut self, from: usize, to: usize, age: Duration) {
        let now = self.now;
        if self.fact(from).is_some_and(|fact| fact.phase != Phase::Running) {
            self.fact_mut(from, |fact| fact.last_word = now);
        }
        if age > FRESH_MAX {
            self.fact_mut(to, |fact| fact.misled = now);
        }
    }

    /// Records that `host` has a new address.
    pub(super) fn moved(&mut self, host: usize) {
        let count = self.facts.len();
        for way in self.ways.iter_mut().skip(host * count).take(count) {
            way.located_since = Timestamp::MAX;
        }
    }

    /// Records that `observer` knows the address of `host`.
    pub(super) fn located(&mut self, host: usize, observer: usize) {
        let now = self.now;
        if let Some(way) = self.way_mut(host, observer) {
            way.located_since = way.located_since.min(now);
        }
    }

    /// Records the `hosts` that `observer` knows at their present addresses, in rising order.
    pub(super) fn set_known(&mut self, observer: usize, hosts: &[usize]) {
        let ways = self.ways.iter_mut().skip(observer).step_by(self.facts.len());
        for (host, way) in ways.enumerate() {
            let is_known = hosts.binary_search(&host).is_ok();
            way.known_since = way.known_since.or(Some(self.now)).filter(|_| is_known);
        }
    }

    /// Returns true if `observer` has known `host` at its present address for this long.
    pub(super) fn knows(&self, observer: usize, host: usize, length: Duration) -> bool {
        let since = self.way(host, observer).and_then(|way| way.known_since);
        since.is_some_and(|since| self.has_lasted(since, length))
    }

    /// Returns true if either host has ever reported the other as alive.
    pub(super) fn have_met(&self, a: usize, b: usize) -> bool {
        [self.way(a, b), self.way(b, a)].into_iter().flatten().any(|way| way.was_listed)
    }

    /// Records that `host` has changed its services or labels.
    pub(super) fn changed_record(&mut self, host: usize) {
        let now = self.now;
        self.fact_mut(host, |fact| fact.record_since = now);
    }

    /// Records that bursts of loss begin or end on a way.
    pub(super) fn burst(&mut self, from: usize, to: usize, begins: bool) {
        let now = self.now;
        if let Some(way) = self.way_mut(from, to) {
            way.bursts = stepped(way.bursts, begins);
            way.bursts_ended = now;
        }
    }

    /// Like [`is_connected`](Self::is_connected), but without a moment's break, and one of them
    /// must have known the other's address.
    pub(super) fn can_meet(&self, a: usize, b: usize, length: Duration) -> bool {
        let ways = || [self.way(a, b), self.way(b, a)].into_iter().flatten();
        self.is_connected(a, b, length)
            && ways().all(|way| way.bursts == 0 && self.has_lasted(way.bursts_ended, length))
            && ways().any(|way| self.has_lasted(way.located_since, length))
    }

    /// Records how the process of `host` ended.
    pub(super) fn ended(&mut self, host: usize, phase: Phase) {
        self.set_phase(host, phase);
    }

    /// Records the incarnation of the process on `host`.
    pub(super) fn in_incarnation(&mut self, host: usize, incarnation: Incarnation) {
        let now = self.now;
        if let Some(fact) = self.facts.get_mut(host)
            && fact.own != incarnation
        {
            (fact.own, fact.own_since) = (incarnation, now);
            fact.highest = fact.highest.max(incarnation);
        }
    }

    /// Records that a disturbance of `host` begins or ends.
    pub(super) fn disturb(&mut self, host: usize, begins: bool) {
        let now = self.now;
        if let Some(fact) = self.facts.get_mut(host) {
            fact.disturbances = stepped(fact.disturbances, begins);
            (fact.calm_since, fact.steady_since) = (now, now);
        }
    }

    /// Like [`disturb`](Self::disturb), for a pause.
    pub(super) fn pause(&mut self, host: usize, begins: bool) {
        self.stall(host, begins, |fact| &mut fact.pauses);
    }

    /// Like [`disturb`](Self::disturb), for wake-ups that are late.
    pub(super) fn overload(&mut self, host: usize, begins: bool) {
        self.stall(host, begins, |fact| &mut fact.overloads);
    }

    /// Records a disturbance that leaves the host steady, and has a `counter` of its own.
    fn stall(&mut self, host: usize, begins: bool, counter: fn(&mut Fact) -> &mut u32) {
        let Some(fact) = self.facts.get_mut(host) else { return };
        fact.disturbances = stepped(fact.disturbances, begins);
        fact.calm_since = self.now;
        let count = counter(fact);
        *count = stepped(*count, begins);
    }

    /// Records that a fault closes a way, or no longer does.
    pub(super) fn close(&mut self, from: usize, to: usize, begins: bool) {
        let now = self.now;
        if let Some(way) = self.way_mut(from, to) {
            way.closed_by = stepped(way.closed_by, begins);
            way.open_since = now;
        }
    }

    /// Records that a fault which closes a way lets nothing through at all, or no longer does.
    pub(super) fn cut(&mut self, from: usize, to: usize, begins: bool) {
        let now = self.now;
        if let Some(way) = self.way_mut(from, to) {
            if way.cut_by == 0 {
                way.cut_since = now;
            }
            way.cut_by = stepped(way.cut_by, begins);
            self.cuts_changed = now;
        }
    }

    /// Returns true if nothing has passed from one host to another for this long.
    pub(super) fn is_cut(&self, from: usize, to: usize, length: Duration) -> bool {
        let way = self.way(from, to);
        way.is_some_and(|way| way.cut_by > 0 && self.has_lasted(way.cut_since, length))
    }

    /// Records that a fault begins or ends which can delay or lose a datagram.
    pub(super) const fn impair(&mut self, begins: bool) {
        self.impairments = stepped(self.impairments, begins);
        self.unimpaired_since = self.now;
    }

    /// Returns true if there was no such fault for this long.
    pub(super) fn is_unimpaired(&self, length: Duration) -> bool {
        self.impairments == 0 && self.has_lasted(self.unimpaired_since, length)
    }

    /// Records that a fault begins or ends.
    pub(super) fn fault(&mut self, begins: bool) {
        self.faults = stepped(self.faults, begins);
        self.quiet_since = self.now;
    }

    pub(super) fn forgot(&mut self, host: usize) {
        self.fact_mut(host, |fact| fact.forgot = true);
    }

    pub(super) fn unaccountable(&mut self, host: usize) {
        self.fact_mut(host, |fact| fact.unaccountable = true);
    }

    pub(super) fn is_accountable(&self, host: usize) -> bool {
        self.fact(host).is_some_and(|fact| !fact.unaccountable)
    }

    /// Records that the copy of a member has become a member of its own. From now on, both must be
    /// known to all.
    pub(super) fn renamed(&mut self, host: usize, old: NodeId, new: NodeId) {
        self.by_id.insert(new, host);
        let now = self.now;
        for host in [Some(host), self.home(old)].into_iter().flatten() {
            self.fact_mut(host, |fact| (fact.unaccountable, fact.own_since) = (false, now));
        }
    }

    /// Records that `host` was installed again, so that it now has another member.
    pub(super) fn replaced(&mut self, host: usize, old: NodeId, new: NodeId) {
        self.renamed(host, old, new);
        self.replaced.insert(old);
        self.turnover += 1;
        self.fact_mut(host, |fact| {
            fact.own = Incarnation::default();
            fact.highest = Incarnation::default();
            fact.has_joined = false;
            fact.forgot = fact.sessions > 0; // its starts count from 1 again
        });
        for view in self.views.iter_mut().skip(host).step_by(self.facts.len()) {
            *view = None;
        }
    }

    pub(super) fn is_replaced(&self, id: NodeId) -> bool {
        self.replaced.contains(&id)
    }

    /// Records a state that an observer reports.
    pub(super) fn on_change(&mut self, change: &Change) {
        if change.state.is_present() {
            // Its own seeds may all have been off, so its time to meet the others begins only now.
            let joins = self.fact(change.subject).is_some_and(|fact| !fact.has_joined);
            if joins && self.own_seeds.contains_key(&change.subject) {
                self.fact_mut(change.subject, |fact| fact.calm_since = change.at);
            }
            self.fact_mut(change.subject, |fact| {
                (fact.known, fact.has_joined) = (Some(change.at), true);
            });
            if let Some(way) = self.way_mut(change.subject, change.observer) {
                way.was_listed = true;
            }
        }
        let place = change.observer * self.facts.len() + change.subject;
        if let Some(view) = self.views.get_mut(place) {
            let before = view.filter(|view| view.state == change.state);
            let since = before.map_or(change.at, |view| view.since);
            let before = view.filter(|view| view.state.is_present() == change.state.is_present());
            let present_since = before.map_or(change.at, |view| view.present_since);
            let Change { state, incarnation, .. } = *change;
            *view = Some(View { state, since, present_since, incarnation });
        }
    }

    /// Records that an observer has reported that it forgets a member which seemed to be there.
    pub(super) fn on_forgotten(&mut self, observer: usize, id: NodeId) {
        let place = self.home(id).map(|subject| observer * self.facts.len() + subject);
        if let Some(view) = place.and_then(|place| self.views.get_mut(place)) {
            *view = None;
        }
    }

    /// Returns the host of a member.
    pub(super) fn home(&self, id: NodeId) -> Option<usize> {
        self.by_id.get(&id).copied()
    }

    pub(super) const fn hosts(&self) -> usize {
        self.facts.len()
    }

    pub(super) fn fact(&self, host: usize) -> Option<&Fact> {
        self.facts.get(host)
    }

    pub(super) fn facts(&self) -> impl Iterator<Item = (usize, &Fact)> {
        self.facts.iter().enumerate()
    }

    pub(super) fn view(&self, observer: usize, subject: usize) -> Option<View> {
        *self.views.get(observer * self.facts.len() + subject)?
    }

    /// Returns everything that an observer reported.
    pub(super) fn views(&self, observer: usize) -> impl Iterator<Item = (usize, View)> {
        let count = self.facts.len();
        let row = self.views.get(observer * count..(observer + 1) * count).unwrap_or_default();
        row.iter().enumerate().filter_map(|(subject, view)| Some((subject, (*view)?)))
    }

    /// Returns true if a way is open now.
    pub(super) fn is_open(&self, from: usize, to: usize) -> bool {
        self.way(from, to).is_some_and(|way| way.closed_by == 0)
    }

    /// Returns true if there was no fault for this long.
    pub(super) fn is_quiet(&self, length: Duration) -> bool {
        self.faults == 0 && self.is_unchanged(length)
    }

    /// Returns true if no fault has begun or ended for this long.
    pub(super) fn is_unchanged(&self, length: Duration) -> bool {
        self.has_lasted(self.quiet_since, length)
    }

    /// Returns true if a host has a process, and nothing but a firewall disturbs that.
    pub(super) fn runs(&self, host: usize) -> bool {
        self.fact(host)
            .is_some_and(|it| it.phase == Phase::Running && it.disturbances <= it.firewalls)
    }

    /// Records that a firewall in front of the agent on `host` begins or ends.
    pub(super) fn firewall(&mut self, host: usize, begins: bool) {
        self.disturb(host, begins);
        self.fact_mut(host, |fact| fact.firewalls = stepped(fact.firewalls, begins));
    }

    /// Returns true if a process ran undisturbed for this long.
    pub(super) fn is_calm(&self, host: usize, length: Duration) -> bool {
        self.fact(host).is_some_and(|fact| {
            fact.phase == Phase::Running
                && fact.disturbances == 0
                && self.has_lasted(fact.since.max(fact.calm_since), length)
        })
    }

    /// Returns true if a process runs now, and its host has had no fault for this long, apart from
    /// pauses and overload. The process may have started just now.
    pub(super) fn is_awake(&self, host: usize, length: Duration) -> bool {
        self.fact(host).is_some_and(|fact| {
            fact.phase == Phase::Running
                && fact.disturbances == fact.overloads
                && self.has_lasted(fact.steady_since, length)
        })
    }

    /// Returns when a member became gone for the others: at its end, or at its last late datagram.
    pub(super) fn gone_since(&self, host: usize) -> Timestamp {
        self.fact(host).map_or(self.now, |fact| fact.since.max(fact.last_word))
    }

    /// Returns true if a host received no old news for this long.
    pub(super) fn is_informed(&self, host: usize, length: Duration) -> bool {
        self.fact(host).is_some_and(|fact| self.has_lasted(fact.misled, length))
    }

    /// Returns true if two hosts could reach each other for this long.
    pub(super) fn is_connected(&self, a: usize, b: usize, length: Duration) -> bool {
        [(a, b), (b, a)].into_iter().all(|(from, to)| {
            let way = self.way(from, to);
            way.is_some_and(|way| way.closed_by == 0 && self.has_lasted(way.open_since, length))
        })
    }

    /// Returns true if `host` is undisturbed and can reach more than half of all running members,
    /// counting itself. Both must hold for `length`, also for the members that it reaches.
    pub(super) fn is_in_majority(&self, host: usize, length: Duration) -> bool {
        if !self.is_calm(host, length) {
            return false;
        }
        let running = self.facts.iter().filter(|fact| fact.phase == Phase::Running).count();
        let reached = (0..self.hosts()).filter(|other| {
            *other == host
                || self.is_calm(*other, length) && self.is_connected(host, *other, length)
        });
        let reached = reached.count();
        let is_pair = self.facts.iter().filter(|fact| fact.sessions > 0).count() == 2;
        reached * 2 > running && (reached >= 2 || is_pair)
    }

    pub(super) fn has_lasted(&self, since: Timestamp, length: Duration) -> bool {
        self.now - since >= length
    }

    fn way(&self, from: usize, to: usize) -> Option<&Way> {
        self.ways.get(from * self.facts.len() + to)
    }

    fn way_mut(&mut self, from: usize, to: usize) -> Option<&mut Way> {
        self.ways.get_mut(from * self.facts.len() + to)
    }

    fn set_phase(&mut self, host: usize, phase: Phase) {
        let is_outside = |phase| matches!(phase, Phase::Absent | Phase::Leaving | Phase::Left);
        let was_outside = self.fact(host).is_some_and(|fact| is_outside(fact.phase));
        self.turnover += u64::from(was_outside || is_outside(phase));
        let now = self.now;
        self.fact_mut(host, |fact| (fact.phase, fact.since) = (phase, now));
    }

    fn fact_mut(&mut self, host: usize, change: impl FnOnce(&mut Fact)) {
        if let Some(fact) = self.facts.get_mut(host) {
            change(fact);
        }
    }

    fn forget_views(&mut self, observer: usize) {
        let count = self.facts.len();
        if let Some(row) = self.views.get_mut(observer * count..(observer + 1) * count) {
            row.fill(None);
        }
    }
}

const fn stepped(count: u32, up: bool) -> u32 {
    if up { count + 1 } else { count.saturating_sub(1) }
}
