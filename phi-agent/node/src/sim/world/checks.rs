//! Everything that watches the world: checkers, counters, trace and story.

use std::net::SocketAddr;
use std::time::Duration;

use super::event_queue::{Event, Flight};
use super::{PAIRS_OFTEN_MAX, World, since_start};
use crate::engine::Input;
use crate::ident::NodeId;
use crate::proto::{Member, Node, Suspicion};
use crate::sim::history::{Change, Entry, Moment, Observation};
use crate::sim::place::{Endpoint, HostId};
use crate::sim::process::Process;
use crate::sim::warning_log::Reading;

/// The time between two looks at all tables: in small worlds, and in large ones.
const TICK: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(20)];

impl World {
    pub(super) fn check(&mut self, observation: Observation<'_>) {
        let at = self.elapsed();
        self.checkers.check(&observation, &self.truth, at);
    }

    /// Records that an observer reports a new state of the member `id`.
    pub(super) fn on_change(&mut self, id: NodeId, change: Change) {
        let Change { at, observer, subject, number, .. } = change;
        for number in [at.as_nanos(), observer as u64, subject as u64, number] {
            self.trace.number(number);
        }
        self.trace.number(change.state as u64);
        self.tally.on_change(&change, &self.truth);
        if !self.liars.is_empty() && !self.watches(observer, id) {
            self.truth.exposed_to_lies.insert((observer, subject));
        }
        if self.truth.is_replaced(id) {
            self.check(Observation::OtherEvent { observer, number });
        } else {
            self.check(Observation::Change(change));
            self.truth.on_change(&change);
        }
        if let Some(story) = &mut self.story {
            story.push(Moment::Change(Change { at: since_start(change.at), ..change }));
        }
    }

    fn watches(&self, observer: usize, id: NodeId) -> bool {
        let process = self.process(HostId::new(observer));
        let member = process.and_then(|process| process.node().member(id));
        member.is_some_and(Member::is_observed)
    }

    /// Records the warnings that the member on the host `observer` holds.
    pub(super) fn log_warnings(&mut self, observer: usize) {
        let Some(host) = self.hosts.get(observer) else { return };
        let node = host.process.as_ref().map(Process::node);
        let reading = Reading { at: self.elapsed(), generation: node.map(Node::generation) };
        if self.tally.warnings.is_current(observer, reading) {
            return;
        }
        let now = host.clock.shown(self.now);
        let warned = node.into_iter().flat_map(|node| node.warned(now));
        let subjects: Vec<usize> = warned.filter_map(|id| self.truth.home(id)).collect();
        self.tally.warnings.record(observer, &subjects, reading);
    }

    pub(super) fn tick(&mut self) {
        self.change_a_record();
        self.look_at_all();
        let [often, seldom] = TICK;
        let wait = if self.hosts.len() <= PAIRS_OFTEN_MAX { often } else { seldom };
        self.event_queue.schedule(self.now + wait, Event::Tick);
        self.scenario.progress.add(wait.min(self.elapsed()));
    }

    /// Shows all tables to the checkers.
    pub(super) fn look_at_all(&mut self) {
        if self.checkers.is_empty() {
            return;
        }
        let mut rows = Vec::new();
        for observer in 0..self.hosts.len() {
            let Some(host) = self.hosts.get(observer) else { continue };
            let Some(node) = host.process.as_ref().map(Process::node) else { continue };
            let now = host.clock.shown(self.now);
            let levels = node.members().map(|row| (row.id, node.suspicion(row.id, now)));
            let raised = levels.filter(|(_, level)| *level > Suspicion::NONE);
            let raised: Vec<_> =
                raised.filter_map(|(id, level)| Some((self.truth.home(id)?, level))).collect();
            rows.clear();
            rows.extend(node.members().map(|row| Entry {
                subject: self.truth.home(row.id).filter(|_| !self.truth.is_replaced(row.id)),
                state: row.state.liveness.into(),
                incarnation: row.state.incarnation,
            }));
            let home_at = |(id, addr): (NodeId, SocketAddr)| {
                let home = self.truth.home(id)?;
                (self.hosts.get(home)?.place.addr() == addr).then_some(home)
            };
            let listed = node.members().map(|row| (row.id, row.host()));
            let located: Vec<usize> = listed.filter_map(home_at).collect();
            let remembered = node.not_met().map(|row| (row.id, row.addr));
            let mut known: Vec<usize> = remembered.filter_map(home_at).collect();
            known.extend(&located);
            known.sort_unstable();
            self.truth.set_known(observer, &known);
            if let Some(seeds) = &host.seeds {
                let host_at = |addr| self.hosts.iter().position(|it| it.place.addr() == addr);
                let seeds = seeds.iter().copied().filter_map(host_at).collect();
                self.truth.own_seeds.insert(observer, seeds);
            }
            for home in located {
                self.truth.located(home, observer);
            }
            let last_event = node.last_event();
            if let Some(text) = host.process.as_ref().and_then(Process::replica_difference) {
                self.check(Observation::WrongReplica { observer, text: &text });
            }
            self.check(Observation::Table { observer, rows: &rows, last_event });
            self.check(Observation::Levels { observer, raised: &raised });
        }
        self.compare_records();
        (0..self.hosts.len()).for_each(|observer| self.ask_about_services(observer));
        (0..self.hosts.len()).for_each(|reader| self.read_lists(HostId::new(reader)));
        self.check(Observation::Tick);
    }

    /// Returns the present addresses of the seeds, like a name server.
    pub(super) fn seeds(&self) -> Vec<SocketAddr> {
        if self.scenario.has_deploys() {
            return self.pod_addrs();
        }
        self.hosts
            .iter()
            .take(self.scenario.seed_hosts(self.hosts.len()))
            .map(|host| host.place.addr())
            .collect()
    }

    pub(super) fn resolve_seeds(&mut self) {
        let seeds = self.seeds();
        // The seed of an inner member is its host, whose inner address never changes.
        for index in 0..self.hosts.len() - self.scenario.inner.all.len() {
            self.tell(HostId::new(index), Input::Seeds { addrs: &seeds, has_unresolved: false });
        }
    }

    /// Lets a liar send one lie to each other member.
    pub(super) fn lie(&mut self, id: HostId) {
        let Some(from) = self.hosts.get(id.index()).map(|host| host.place) else { return };
        let others: Vec<(Endpoint, crate::sim::liar::Target)> = self
            .hosts
            .iter()
            .enumerate()
            .filter(|(index, _)| *index != id.index())
            .filter_map(|(index, host)| {
                let incarnation = self.truth.fact(index)?.own;
                Some((host.place, crate::sim::liar::Target { id: host.id, incarnation }))
            })
            .collect();
        let Some(own) = self.truth.fact(id.index()).map(|fact| fact.own) else { return };
        let Some(liar) = self.liars.get_mut(&id) else { return };
        for (from, to, packet) in liar.round(&others, (from, own)) {
            self.send(Flight { from, to, sent: self.now, packet });
        }
    }
}
