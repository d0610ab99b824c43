//! What one member says about the host on which the work is done.

use crate::proto::Liveness;
use crate::services::verdict::Who;
use crate::services::{Query, ServiceReason};
use crate::sim::place::HostId;
use crate::sim::world::World;
use crate::sim::world::script::Agents;
use crate::wire::Labels;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct View {
    pub(super) observer: usize,
    /// `None` if the member does not list the host.
    pub(super) member: Option<(Liveness, Labels)>,
    pub(super) service: Option<ServiceView>,
    pub(super) has_host_failed: bool,
    /// Whether the list to route by has the server. `None` if the member gives no list.
    pub(super) is_listed: Option<bool>,
    /// The other members that it lists as up.
    pub(super) others_up: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ServiceView {
    pub(super) reason: ServiceReason,
    pub(super) has_failed: bool,
    pub(super) is_in_maintenance: bool,
}

impl View {
    pub(super) fn of(observer: HostId, subject: HostId, world: &mut World) -> Self {
        let who = Who { host: format!("n{}", subject.index()).parse().ok(), service: None };
        let has_host_failed = Agents::of(world).has_failed(observer.index(), &who);
        let id = world.hosts[subject.index()].id;
        let host = &mut world.hosts[observer.index()];
        let engine = host.process.as_mut().expect("each fault has ended").engine_mut();
        let query = Query { service: "s0".parse().ok(), floor: Some(0), ..Query::default() };
        let route = engine.route(&query, host.place.addr(), host.clock.shown(world.now));
        let service = engine.services().board.listing().iter().find(|service| service.id == id);
        let node = engine.node();
        let others = node.members().filter(|member| member.id != id);
        Self {
            observer: observer.index(),
            member: node.member(id).map(|member| (member.state.liveness, member.labels.clone())),
            service: service.map(|service| ServiceView {
                reason: service.reason,
                has_failed: service.failed,
                is_in_maintenance: service.maintenance,
            }),
            has_host_failed,
            is_listed: route.ok().map(|route| route.targets.iter().any(|target| target.id == id)),
            others_up: others.filter(|member| member.state.liveness == Liveness::Up).count(),
        }
    }

    pub(super) fn has_failure(&self) -> bool {
        self.has_host_failed || self.service.as_ref().is_some_and(|service| service.has_failed)
    }
}
