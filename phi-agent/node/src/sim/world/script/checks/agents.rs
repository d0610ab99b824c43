//! The questions that a checker may ask the agents. It sees nothing else of the world.

use phi_core::Timestamp;

use crate::engine::{Engine, Route};
use crate::ident::{Name, NodeId};
use crate::proto::Node;
use crate::services::verdict::Who;
use crate::services::{Query, ServiceObservation};
use crate::sim::history::Named;
use crate::sim::place::HostId;
use crate::sim::process::Process;
use crate::sim::world::World;

#[derive(Debug)]
pub(crate) struct Agents<'a>(&'a mut World);

impl<'a> Agents<'a> {
    pub(crate) const fn of(world: &'a mut World) -> Self {
        Self(world)
    }

    pub(super) const fn now(&self) -> Timestamp {
        self.0.now
    }

    pub(crate) fn engine(&self, host: usize) -> Option<&Engine> {
        self.0.process(HostId::new(host)).map(Process::engine)
    }

    pub(crate) fn node(&self, host: usize) -> Option<&Node> {
        self.engine(host).map(Engine::node)
    }

    /// Returns whether `Cluster::join` has returned on `host`, or would.
    pub(super) fn has_joined(&self, host: usize) -> bool {
        match self.0.embedded.program(HostId::new(host)) {
            Some(program) => program.mailbox.problem().is_none(),
            None => self.node(host).is_some_and(Node::has_agreed),
        }
    }

    /// Returns the answer of `/v1/available`, unless the agent is stale or does not run.
    pub(crate) fn route(&mut self, reader: usize, query: &Query) -> Option<Route> {
        let host = self.0.hosts.get_mut(reader).filter(|host| host.can_run())?;
        let engine = host.process.as_mut()?.engine_mut();
        let deadline = engine.deadline();
        let route = engine.route(query, host.place.addr(), host.clock.shown(self.0.now));
        if engine.deadline() < deadline {
            self.0.wake(HostId::new(reader));
        }
        route.ok()
    }

    /// Returns whether `phi wait … failed` says yes on `host`.
    pub(crate) fn has_failed(&mut self, host: usize, who: &Who) -> bool {
        let mut has_failed = false;
        self.0.with_process(HostId::new(host), |process, now, outputs| {
            has_failed = process.has_failed(who, now, outputs);
        });
        has_failed
    }

    /// Returns the findings that any agent has named since the last call.
    pub(super) fn take_findings(&mut self) -> Vec<Named> {
        std::mem::take(&mut self.0.named)
    }

    pub(super) fn add_to_story(&mut self, text: impl FnOnce() -> String) {
        self.0.note_fault(text);
    }
}

/// Returns what an agent lists for the service `name` of the member `id`.
pub(super) fn listed<'a>(
    engine: &'a Engine,
    id: NodeId,
    name: &Name,
) -> Option<&'a ServiceObservation> {
    engine.services().board.listing().named(name).find(|service| service.id == id)
}
