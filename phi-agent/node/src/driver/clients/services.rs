//! What a [`Handle`](crate::driver::Handle) gets of the services.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use phi_core::{Phi, Timestamp};

use super::dates::Stalls;
use crate::driver::clock;
use crate::driver::network::interfaces;
use crate::engine::{Engine, Stale};
use crate::ident::{Name, NodeId};
use crate::proto::Member;
use crate::services::{JobTimes, Listing, ServiceEvent, ServiceObservation};

/// All services at one instant.
#[derive(Debug)]
pub struct ServiceSnapshot {
    /// The instant.
    pub as_of: Timestamp,
    /// The newest events, the oldest first.
    pub history: Vec<Arc<ServiceEvent>>,
    /// Where a damaged file of services was set aside.
    pub damaged: Option<PathBuf>,
    /// Whether this agent sees a majority, and has the records of the others.
    pub is_current: bool,
    /// Whether that was so at any time since its start.
    pub has_been_current: bool,
    /// Why its levels may be wrong.
    pub stale: Option<Stale>,
    listing: Listing,
    own: (NodeId, SocketAddr),
    levels: BTreeMap<Name, Phi>,
    job_deadlines: BTreeMap<Name, Timestamp>,
    job_times: BTreeMap<Name, JobTimes>,
    maintenance_ends: BTreeMap<Name, Timestamp>,
    stalls: Stalls,
    /// The members whose absence was announced during one of those.
    announced_late: BTreeSet<NodeId>,
}

impl ServiceSnapshot {
    pub(crate) fn of(
        engine: &Engine,
        bound: SocketAddr,
        damaged: Option<PathBuf>,
        stalls: &Stalls,
    ) -> Self {
        let (node, services, as_of) = (engine.node(), engine.services(), clock::now());
        let readiness = engine.readiness(as_of);
        let is_late = |member: &&Member| {
            member.state.back_by.is_some() && stalls.may_have_delayed(member.since)
        };
        Self {
            as_of,
            history: services.board.log.events().iter().cloned().collect(),
            damaged,
            is_current: readiness.for_clients(),
            has_been_current: services.has_been_current(),
            stale: readiness.for_lists().err(),
            listing: services.board.listing().rated(node, as_of),
            own: (node.config().identity.id, interfaces::own_addr(node, bound).unwrap_or(bound)),
            levels: services.registry.levels(as_of),
            job_deadlines: services.registry.job_deadlines(),
            job_times: services.registry.job_times(),
            maintenance_ends: services.registry.maintenance_ends(),
            stalls: stalls.clone(),
            announced_late: node.members().filter(is_late).map(|member| member.id).collect(),
        }
    }

    /// Returns the services by member and name. The loop leaves this to the task that asked.
    #[must_use]
    pub fn sorted(&self) -> Vec<ServiceObservation> {
        let mut all: Vec<_> = self.listing.iter().cloned().collect();
        for own in all.iter_mut().filter(|it| it.id == self.own.0) {
            (own.addr, own.detail.phi) = (self.own.1, self.levels.get(&own.name).copied());
            own.detail.due_at = self.job_deadlines.get(&own.name).copied();
            own.detail.job_times = self.job_times.get(&own.name).copied();
            if own.maintenance {
                // The record gives only an upper bound.
                own.detail.back_by = self.maintenance_ends.get(&own.name).copied();
            }
        }
        for service in &mut all {
            service.detail.since_is_bound |= self.stalls.may_have_delayed(service.since)
                || service.maintenance && self.announced_late.contains(&service.id);
        }
        all.sort_by(|a, b| a.member.cmp(&b.member));
        all
    }
}
