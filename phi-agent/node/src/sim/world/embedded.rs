//! Runs the programs that embed a member: they publish values, and read their lists.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::World;
use super::event_queue::Event;
use crate::engine::Update;
use crate::sim::embedder::Embedder;
use crate::sim::history::Observation;
use crate::sim::place::{HostId, Hosts};

/// The share of members that are embedded. The others are agents.
const SHARE: f64 = 0.7;
/// How often the programs look at their lists, and how often one of them changes its values.
const EVERY: Duration = Duration::from_secs(1);
/// The longest value. With it, a record needs two datagrams.
const FILLING_BYTES_MAX: usize = 1_800;

/// The embedded members of a world.
#[derive(Debug, Default)]
pub(super) struct Embedded {
    hosts: Hosts,
    forget_after: Option<Duration>,
    /// The program of each host's last process.
    programs: BTreeMap<HostId, Embedder>,
    /// The number that a program has published last.
    number: u64,
}

impl Embedded {
    /// Returns whether the member on `id` is embedded.
    pub(super) fn is_on(&self, id: HostId) -> bool {
        self.hosts.contains(id)
    }

    pub(super) fn program(&self, id: HostId) -> Option<&Embedder> {
        self.programs.get(&id)
    }

    /// Passes the news of a node to its program.
    pub(super) fn deliver(&self, id: HostId, updates: Vec<Update>) {
        let Some(program) = self.program(id) else { return };
        for update in updates {
            program.mailbox.publish(update);
        }
    }
}

impl World {
    /// Chooses the hosts whose members are embedded. With `forget_after`, all are.
    pub(super) fn choose_embedded(&mut self, forget_after: Option<Duration>) {
        if !self.scenario.has_embedded() {
            return;
        }
        let share = if forget_after.is_some() { 1.0 } else { SHARE };
        self.embedded.hosts = Hosts::of((0..self.hosts.len()).filter(|_| self.rng.chance(share)));
        self.embedded.forget_after = forget_after;
        self.event_queue.schedule(self.now, Event::RunEmbedders);
    }

    /// Gives the new process on `id` its program, if its member is embedded.
    pub(super) fn embed(&mut self, id: HostId) {
        let host = self.hosts.get_mut(id.index()).filter(|_| self.embedded.hosts.contains(id));
        let Some(host) = host else { return };
        if let Some(process) = &mut host.process {
            // It is the node of a `Cluster` that is bound to this address, and has seeds.
            process.engine_mut().keep_roster(host.place.addr(), true);
        }
        self.embedded.programs.insert(id, Embedder::start(self.embedded.forget_after));
        self.publish(id);
    }

    /// Shows all lists to the checkers. While a fault lasts, one program changes its values.
    pub(super) fn run_embedders(&mut self) {
        self.event_queue.schedule(self.now + EVERY, Event::RunEmbedders);
        let runs = |id: &HostId| self.truth.runs(id.index());
        let running: Vec<HostId> = self.embedded.programs.keys().copied().filter(runs).collect();
        for id in &running {
            let Some(now) = self.hosts.get(id.index()).map(|it| it.clock.shown(self.now)) else {
                continue;
            };
            if let Some(listing) = self.embedded.program(*id).map(|it| it.look(id.index(), now)) {
                self.check(Observation::List(&listing));
            }
        }
        if !self.truth.is_quiet(Duration::ZERO)
            && let Some(id) = running.get(self.rng.below(running.len()))
        {
            self.publish(*id);
        }
    }

    fn publish(&mut self, id: HostId) {
        self.embedded.number += 1;
        let number = self.embedded.number;
        let filling = if self.rng.chance(0.2) { self.rng.below(FILLING_BYTES_MAX) } else { 0 };
        if let Some(program) = self.embedded.program(id) {
            program.publish(number, filling);
        }
        self.check(Observation::Published { host: id.index(), number });
        self.serve(id);
    }

    /// Passes the requests of the program on `id` to its node.
    pub(super) fn serve(&mut self, id: HostId) {
        let Some(mailbox) = self.embedded.program(id).map(|it| Arc::clone(&it.mailbox)) else {
            return;
        };
        self.with_process(id, |process, now, outputs| {
            let seeds = mailbox.serve(|input| _ = process.handle(input, now, outputs));
            debug_assert!(seeds.is_none(), "the world is the name server");
        });
    }
}
