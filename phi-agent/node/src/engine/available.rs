//! Turns the members or the instances of a service into the list that a program routes by.

use std::net::{IpAddr, SocketAddr};

use phi_core::Timestamp;

use crate::ident::{Name, NodeId};
use crate::proto::{Liveness, Member, Node, Suspicion};
use crate::services::route::{self, Candidate, Facts};
use crate::services::{Exclusion, Listing, Query, Selector, ServiceObservation};
use crate::wire::Labels;

/// The answer to a [`Query`].
#[derive(Clone, Debug, Default)]
pub struct Route {
    /// The same targets always have the same order.
    pub targets: Vec<Target>,
    /// Whether the list ignores the health checks. `None` without a floor.
    pub below_floor: Option<bool>,
    /// The other members or instances that the query selects.
    pub left_out: Vec<LeftOut>,
}

/// A member or an instance that is not in the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeftOut {
    pub id: NodeId,
    /// Only for a pattern, as in a [`Target`].
    pub service: Option<Name>,
    pub why: Exclusion,
}

/// A member, or an instance of a service on it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    pub name: Name,
    pub id: NodeId,
    /// Only for a pattern, which can match several instances on one member.
    pub service: Option<Name>,
    /// The address of the member's agent.
    pub addr: SocketAddr,
    /// Where the instance listens. For a member, this is where its agent does.
    pub ip: IpAddr,
    pub port: Option<u16>,
    pub labels: Labels,
}

/// A target before it is chosen. Only the chosen ones are copied.
#[derive(Debug)]
struct Item<'a> {
    name: &'a Name,
    id: NodeId,
    addr: SocketAddr,
    liveness: Liveness,
    is_unroutable: bool,
    instance: Option<&'a ServiceObservation>,
}

/// What a list is made from.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sources<'a> {
    pub(super) node: &'a Node,
    pub(super) listing: &'a Listing,
    /// Where the others reach this agent.
    pub(super) own_addr: SocketAddr,
    pub(super) now: Timestamp,
}

impl<'a> Sources<'a> {
    pub(super) fn route(self, query: &'a Query) -> Route {
        let candidates = match &query.service {
            Some(service) => self.instances(service),
            None => self.members(),
        };
        let selection = route::select(candidates, query);
        let explain = |candidate: &Candidate<'_, Item<'_>>| LeftOut {
            id: candidate.item.id,
            service: candidate.item.matched_service(query),
            why: exclusion(candidate, query),
        };
        Route {
            targets: selection.listed.iter().map(|candidate| target(candidate, query)).collect(),
            below_floor: selection.below_floor,
            left_out: selection.left_out.iter().map(explain).collect(),
        }
    }

    fn members(self) -> Vec<Candidate<'a, Item<'a>>> {
        let staying = self.node.members().filter(|member| member.state.liveness != Liveness::Left);
        let ids = staying.map(|member| member.id).chain([self.node.config().identity.id]);
        ids.filter_map(|id| self.member(id)).collect()
    }

    fn instances(self, service: &Selector) -> Vec<Candidate<'a, Item<'a>>> {
        let candidate = |instance: &'a ServiceObservation| {
            let host = self.member(instance.id)?;
            Some(Candidate {
                item: Item { instance: Some(instance), ..host.item },
                labels: host.labels,
                facts: if host.item.is_unroutable { host.facts } else { instance.facts() },
                level: instance.listed_level(host.level),
            })
        };
        self.listing.selected(service).into_iter().filter_map(candidate).collect()
    }

    fn member(self, id: NodeId) -> Option<Candidate<'a, Item<'a>>> {
        let own = &self.node.config().identity;
        let (name, addr, labels, liveness) = match self.node.member(id) {
            Some(member) => (&member.name, member.addr, &member.labels, member.state.liveness),
            None if id == own.id => (&own.name, self.own_addr, &own.labels, Liveness::Up),
            None => return None,
        };
        let is_unroutable = self.node.member(id).is_some_and(Member::is_unroutable);
        let is_usable = liveness == Liveness::Up && !is_unroutable;
        Some(Candidate {
            item: Item { name, id, addr, liveness, is_unroutable, instance: None },
            labels,
            facts: if is_usable { Facts::STEADY } else { Facts::RULED_OUT },
            level: self.node.suspicion(id, self.now),
        })
    }
}

impl Item<'_> {
    /// Returns the name of its service, if `query` is a pattern.
    fn matched_service(&self, query: &Query) -> Option<Name> {
        let is_pattern = query.service.as_ref().is_some_and(Selector::is_pattern);
        self.instance.filter(|_| is_pattern).map(|instance| instance.name.clone())
    }
}

fn target(candidate: &Candidate<'_, Item<'_>>, query: &Query) -> Target {
    let Item { name, id, addr, instance, .. } = candidate.item;
    let (ip, port) = match instance {
        Some(instance) => (instance.ip_on(addr), instance.port),
        None => (addr.ip(), Some(addr.port())),
    };
    let service = candidate.item.matched_service(query);
    Target { name: name.clone(), id, service, addr, ip, port, labels: candidate.labels.clone() }
}

fn exclusion(candidate: &Candidate<'_, Item<'_>>, query: &Query) -> Exclusion {
    let Candidate { item, level, .. } = candidate;
    let is_warned =
        item.liveness == Liveness::Up && (Suspicion::WARNED..Suspicion::ABSENT).contains(level);
    match item.instance {
        _ if item.is_unroutable => Exclusion::SingleSource,
        _ if is_warned && !query.trusts(*level) => Exclusion::Warning,
        Some(instance) => instance.exclusion(),
        None => Exclusion::Member(item.liveness),
    }
}

#[cfg(test)]
mod fleet_tests;

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::engine::embedded::levels::LevelWatch;
    use crate::proto::test_network::{Net, addr, config, id};
    use crate::services::{Reader, Registry, ServiceReason};
    use crate::wire::service::Service;

    /// Method: members 4 and 5 reach only host 1. They have a server each, and so has host 3.
    #[test]
    fn only_its_own_host_routes_to_a_member_that_rests_on_one_source() {
        let mut net = Net::agents(3);
        net.partition(&[4, 5], &[2, 3], true);
        for member in [4, 5] {
            net.start(member, config(member, 1), &[addr(1)]);
        }
        let server = Service::new("web".parse().unwrap(), ServiceReason::Alive);
        for host in 3..=5 {
            let now = net.now;
            net.node_mut(host).edit_record(now).services = vec![server.clone()];
        }
        net.run_ms(40_000);
        let all: BTreeSet<NodeId> = (1..=5).map(id).collect();
        for (reader, last_listed) in [(1, 5), (2, 3)] {
            let (mut layer, now) = (Reader::new(Registry::default(), net.node(reader)), net.now);
            layer.take_events(net.node_mut(reader), now);
            let (node, listing) = (net.node(reader), layer.services.board.listing());
            assert_eq!(listing.iter().count(), 3, "it knows all servers");
            let sources = Sources { node, listing, own_addr: addr(reader), now };
            for (service, first_listed) in [(None, 1), ("web".parse().ok(), 3)] {
                let query = Query { service, floor: Some(100), ..Query::default() };
                let route = sources.route(&query);
                let listed: BTreeSet<_> = route.targets.iter().map(|target| target.id).collect();
                assert_eq!(listed, (first_listed..=last_listed).map(id).collect());
                assert!(route.left_out.iter().all(|out| out.why == Exclusion::SingleSource));
            }
            let levels = LevelWatch::new().update(node, &all, true, now).unwrap();
            assert_eq!(levels.single_source, (last_listed + 1..=5).map(id).collect());
        }
    }
}
