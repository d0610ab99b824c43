//! The tracks of all hosts, instances and whole services that a question is about.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use phi_node::ident::Name;
use phi_node::internal::services::verdict::Who;

use super::ReplayError;
use super::blindness::Blindness;
use super::rows::Rows;
use super::track::{Context, Episode, MERGED_WITHIN, Track};
use super::whole::{Scene, Whole};
use crate::outages::line::{Change, Scope, Sight, State, Status, View};
use crate::views::outages::{Row, ServiceSummary, Summary, WallTime, path};
use crate::views::period::Period;

/// The most subjects in a period. That is enough for 1,000 hosts with 64 services each.
pub(super) const SUBJECTS_MAX: usize = 70_000;

/// The most episodes of one host that wait to be folded into its rows.
const FINISHED_MAX: usize = 256;

#[derive(Debug)]
pub(super) struct Fleet {
    /// `None` stands for all ephemeral hosts.
    hosts: BTreeMap<Option<Name>, Host>,
    shared: Shared,
}

/// The figures of a period, in the order of their names.
#[derive(Debug)]
pub(super) struct Figures {
    pub(super) services: Vec<ServiceSummary>,
    pub(super) summary: Vec<Summary>,
}

/// What all hosts have in common.
#[derive(Debug)]
struct Shared {
    who: Who,
    period: Period,
    /// The names of the subjects that need a timeline.
    drawn: BTreeSet<String>,
    /// The agent's own host, and when the agent could not see that host and the others.
    own: Option<Name>,
    blind_to_own: Blindness,
    blind_to_others: Blindness,
    wholes: Vec<Whole>,
    whole_numbers: BTreeMap<Name, usize>,
    subjects: usize,
    is_overfull: bool,
}

#[derive(Debug, Default)]
struct Host {
    /// By service. `None` is the host itself.
    parts: BTreeMap<Option<Name>, Box<Part>>,
    /// The episodes that wait for those of the other parts.
    finished: Vec<(Option<Name>, Episode)>,
    changed_at: WallTime,
}

#[derive(Debug)]
struct Part {
    track: Track,
    /// The number of its whole service.
    whole: Option<usize>,
}

impl Fleet {
    pub(super) fn new(who: Option<Who>, period: Period, drawn: BTreeSet<String>) -> Self {
        let shared = Shared {
            who: who.unwrap_or(Who { host: None, service: None }),
            period,
            drawn,
            own: None,
            blind_to_own: Blindness::default(),
            blind_to_others: Blindness::default(),
            wholes: Vec::new(),
            whole_numbers: BTreeMap::new(),
            subjects: 0,
            is_overfull: false,
        };
        Self { hosts: BTreeMap::new(), shared }
    }

    /// Applies a `change` from `at` on.
    pub(super) fn apply(&mut self, change: &Change, at: WallTime, rows: &mut Rows) {
        let (name, shared) = (change.host.as_ref(), &mut self.shared);
        if !shared.asks_for_host(name) {
            return;
        }
        let host = self.hosts.entry(change.host.clone()).or_default();
        // After a quiet minute, each episode of the host that has ended is complete.
        if at - host.changed_at >= MERGED_WITHIN || host.finished.len() > FINISHED_MAX {
            host.release(name, at, shared, rows);
        }
        let update = Update { host: name, status: &Rc::new(change.status()), at };
        match &change.scope {
            Scope::Host => {
                host.add_part(name, None, shared);
                host.update(|service, _| service.is_none(), update, shared, rows);
            }
            Scope::Services(services) => {
                for service in services {
                    host.add_part(name, Some(service), shared);
                }
                let is_named =
                    |service: Option<&Name>, _| service.is_some_and(|name| services.contains(name));
                host.update(is_named, update, shared, rows);
            }
            Scope::AllServices => {
                let exists =
                    |service: Option<&Name>, state| service.is_some() && state != State::Absent;
                host.update(exists, update, shared, rows);
            }
        }
        if host.parts.is_empty() {
            self.hosts.remove(&change.host);
        }
    }

    /// Takes note of what the agent can see from `at` on.
    pub(super) fn set_view(&mut self, view: &View, at: WallTime, rows: &mut Rows) {
        let shared = &mut self.shared;
        if view.own.is_some() && view.own != shared.own {
            // After a rename, the past of both hosts must count as it was seen then.
            let hosts = self.hosts.iter_mut();
            for (name, host) in hosts.filter(|(name, _)| [&view.own, &shared.own].contains(name)) {
                host.count_until(name.as_ref(), at, shared);
            }
            shared.own.clone_from(&view.own);
        }
        shared.blind_to_own.set(view.own.is_none(), at);
        shared.blind_to_others.set(view.sight != Sight::All, at);
        if view.is_reset() {
            let status = &Rc::default();
            for (name, host) in &mut self.hosts {
                let update = Update { host: name.as_ref(), status, at };
                host.update(|_, state| state != State::Absent, update, shared, rows);
            }
        }
    }

    /// Counts a row of version 0.15.0, from `earliest` on. Returns whether the question is about
    /// it.
    pub(super) fn add_old(&mut self, row: &Row, earliest: WallTime) -> bool {
        let (name, shared) = (row.host.as_ref(), &mut self.shared);
        if !shared.asks_for_host(name) {
            return false;
        }
        let host = self.hosts.entry(row.host.clone()).or_default();
        let mut is_asked = false;
        for service in [row.service.as_ref()].into_iter().chain(row.services.iter().map(Some)) {
            host.add_part(name, service, shared);
            let Some(part) = host.parts.get_mut(&service.cloned()) else { continue };
            part.track.add_old(row, earliest, shared.period);
            if let Some(whole) = part.whole.and_then(|number| shared.wholes.get_mut(number)) {
                whole.old.add_old(row, earliest, shared.period);
            }
            is_asked = true;
        }
        is_asked
    }

    /// Returns how much of the period the agent did not see the other hosts.
    pub(super) fn unseen_time(&self) -> Duration {
        let period = self.shared.period;
        period.length().saturating_sub(self.shared.blind_to_others.seen_time(period))
    }

    pub(super) fn finish(self, now: WallTime, rows: &mut Rows) -> Result<Figures, ReplayError> {
        let Self { hosts, mut shared } = self;
        if shared.is_overfull {
            return Err(ReplayError::TooManySubjects);
        }
        let (period, mut summary) = (shared.period, Vec::new());
        for (name, mut host) in hosts {
            host.each_track(name.as_ref(), &shared, |track, context| track.finish(now, context));
            host.make_rows(name.as_ref(), rows);
            let parts = host.parts.into_iter().filter(|(_, part)| part.has_existed());
            for (service, part) in parts {
                shared.add_to_whole(name.as_ref(), &part);
                let figure = part.track.sums.figure(period);
                summary.extend(name.clone().map(|host| Summary { host, service, figure }));
            }
        }
        // A service that was retired before the period is in the answer only on request.
        let is_asked =
            |whole: &Whole| shared.who.service.is_some() || !whole.is_retired(period.since);
        let wholes = shared.wholes.into_iter().filter(is_asked);
        let blind = &shared.blind_to_others;
        let mut services: Vec<ServiceSummary> =
            wholes.filter_map(|whole| whole.finish(now, Scene { period, blind, rows })).collect();
        services.sort_by(|one, other| one.service.cmp(&other.service));
        Ok(Figures { services, summary })
    }
}

impl Shared {
    fn asks_for_host(&self, host: Option<&Name>) -> bool {
        !self.is_overfull && self.who.host.as_ref().is_none_or(|asked| Some(asked) == host)
    }

    fn blind_to(&self, host: Option<&Name>) -> &Blindness {
        let is_own = host.is_some() && host == self.own.as_ref();
        if is_own { &self.blind_to_own } else { &self.blind_to_others }
    }

    /// Returns the track of a new subject, unless the question is not about it.
    fn new_part(&mut self, host: Option<&Name>, service: Option<&Name>) -> Option<Part> {
        if self.who.service.as_ref().is_some_and(|asked| Some(asked) != service) {
            return None;
        }
        // One host does not show whether a whole service was up.
        let whole = service.filter(|_| self.who.host.is_none()).map(|name| self.whole_number(name));
        self.subjects += 1;
        self.is_overfull |= self.subjects + self.wholes.len() > SUBJECTS_MAX;
        Some(Part { track: Track::new(host.is_some() && self.is_drawn(host, service)), whole })
    }

    fn add_to_whole(&mut self, host: Option<&Name>, part: &Part) {
        if let Some(whole) = part.whole.and_then(|number| self.wholes.get_mut(number)) {
            whole.add_instance(host, &part.track);
        }
    }

    fn whole_number(&mut self, service: &Name) -> usize {
        if let Some(number) = self.whole_numbers.get(service) {
            return *number;
        }
        let number = self.wholes.len();
        self.wholes.push(Whole::new(service.clone(), self.is_drawn(None, Some(service))));
        self.whole_numbers.insert(service.clone(), number);
        number
    }

    fn is_drawn(&self, host: Option<&Name>, service: Option<&Name>) -> bool {
        !self.drawn.is_empty() && self.drawn.contains(&path(host, service))
    }
}

/// A new status for some parts of one host.
#[derive(Clone, Copy)]
struct Update<'a> {
    host: Option<&'a Name>,
    status: &'a Rc<Status>,
    at: WallTime,
}

impl Host {
    fn add_part(&mut self, name: Option<&Name>, service: Option<&Name>, shared: &mut Shared) {
        if let Entry::Vacant(entry) = self.parts.entry(service.cloned())
            && let Some(part) = shared.new_part(name, service)
        {
            entry.insert(Box::new(part));
        }
    }

    /// Applies `update` to the parts that `is_meant` selects.
    fn update(
        &mut self,
        is_meant: impl Fn(Option<&Name>, State) -> bool,
        update: Update<'_>,
        shared: &mut Shared,
        rows: &mut Rows,
    ) {
        let (Update { host, status, at }, period) = (update, shared.period);
        self.changed_at = at;
        for (service, part) in &mut self.parts {
            let before = part.track.state();
            if !is_meant(service.as_ref(), before) {
                continue;
            }
            let finished = &mut |episode| self.finished.push((service.clone(), episode));
            let blind = shared.blind_to(host);
            part.track.set(status, at, &mut Context { period, blind, finished });
            if let Some(whole) = part.whole.and_then(|number| shared.wholes.get_mut(number))
                && let Some(status) = whole.count(before, status.state)
            {
                whole.set(status, at, Scene { period, blind: &shared.blind_to_others, rows });
            }
        }
        // What is gone before the period begins needs no memory.
        if status.state == State::Absent && at <= period.since {
            let gone = self.parts.extract_if(.., |_, part| {
                part.track.state() == State::Absent && !part.has_existed()
            });
            shared.subjects -= gone.count();
        }
    }

    fn count_until(&mut self, name: Option<&Name>, until: WallTime, shared: &Shared) {
        self.each_track(name, shared, |track, context| track.count_until(until, context));
    }

    /// Makes rows of the episodes that nothing can join any more `at` that time.
    fn release(&mut self, name: Option<&Name>, at: WallTime, shared: &Shared, rows: &mut Rows) {
        self.each_track(name, shared, |track, context| track.release(at, context));
        self.make_rows(name, rows);
    }

    fn each_track(
        &mut self,
        name: Option<&Name>,
        shared: &Shared,
        work: impl Fn(&mut Track, &mut Context<'_>),
    ) {
        let (period, blind) = (shared.period, shared.blind_to(name));
        for (service, part) in &mut self.parts {
            let finished = &mut |episode| self.finished.push((service.clone(), episode));
            work(&mut part.track, &mut Context { period, blind, finished });
        }
    }

    /// Ephemeral instances get no rows.
    fn make_rows(&mut self, name: Option<&Name>, rows: &mut Rows) {
        let finished = std::mem::take(&mut self.finished);
        if let Some(name) = name {
            rows.add_of_host(name, &finished);
        }
    }
}

impl Part {
    fn has_existed(&self) -> bool {
        self.track.sums.has_existed()
    }
}
