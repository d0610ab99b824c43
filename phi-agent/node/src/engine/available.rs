//! The one list that a program routes by: the members that are up, or the usable instances of a
//! service.

use std::net::{IpAddr, SocketAddr};

use phi_core::Timestamp;

use crate::ident::{Name, NodeId};
use crate::proto::{Liveness, Node, Suspicion};
use crate::services::{Listing, floor};
use crate::wire::Labels;

/// A member, or an instance of a service on it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct Target {
    #[doc(hidden)]
    pub name: Name,
    #[doc(hidden)]
    pub id: NodeId,
    /// The address of the member's agent.
    #[doc(hidden)]
    pub addr: SocketAddr,
    /// Where the instance listens. For a member, this is where its agent does.
    #[doc(hidden)]
    pub ip: IpAddr,
    #[doc(hidden)]
    pub port: Option<u16>,
    #[doc(hidden)]
    pub labels: Labels,
    #[doc(hidden)]
    pub suspicion: Suspicion,
}

/// Returns the members that are up, this one included. Others reach it at `own_addr`.
pub(super) fn members(node: &Node, own_addr: SocketAddr, now: Timestamp) -> Vec<Target> {
    let up = node.members().filter(|member| member.state.liveness == Liveness::Up);
    let ids = up.map(|member| member.id).chain([node.config().identity.id]);
    ids.filter_map(|id| member(id, node, own_addr, now)).collect()
}

/// Returns the instances of `service` that clients on any host can use.
pub(super) fn instances(
    service: &Name,
    listing: &Listing,
    node: &Node,
    own_addr: SocketAddr,
    now: Timestamp,
) -> Vec<Target> {
    let needs_reserve = listing.needs_reserve(service);
    let targets = listing.named(service).cloned().filter_map(|mut instance| {
        let host = member(instance.id, node, own_addr, now)?;
        instance.addr = host.addr;
        instance.rate(host.suspicion, needs_reserve);
        let (ip, port, suspicion) = (instance.ip(), instance.port, instance.suspicion);
        instance.is_available().then_some(Target { ip, port, suspicion, ..host })
    });
    targets.collect()
}

/// Returns the instances of `service` that only a floor adds to the list.
pub(super) fn fallbacks(
    service: &Name,
    listing: &Listing,
    node: &Node,
    own_addr: SocketAddr,
    now: Timestamp,
) -> Vec<Target> {
    let targets = listing.named(service).filter_map(|instance| {
        let suspicion = floor::fallback_level(instance, node.suspicion(instance.id, now), node)?;
        let host = member(instance.id, node, own_addr, now)?;
        let mut instance = instance.clone();
        instance.addr = host.addr;
        Some(Target { ip: instance.ip(), port: instance.port, suspicion, ..host })
    });
    targets.collect()
}

fn member(id: NodeId, node: &Node, own_addr: SocketAddr, now: Timestamp) -> Option<Target> {
    let own = &node.config().identity;
    let (name, addr, labels) = match node.member(id) {
        Some(member) => (&member.name, member.addr, &member.labels),
        None if id == own.id => (&own.name, own_addr, &own.labels),
        None => return None,
    };
    Some(Target {
        name: name.clone(),
        id,
        addr,
        ip: addr.ip(),
        port: Some(addr.port()),
        labels: labels.clone(),
        suspicion: node.suspicion(id, now),
    })
}
