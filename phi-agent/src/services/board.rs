//! The services of all members, and their changes as numbered events.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;

use phi_core::{Phi, Timestamp};

use crate::ident::{Name, NodeId};
use crate::proto::Node;
use crate::wire::service::{Service, ServiceReason, ServiceState};

/// The most events that are kept for later questions.
const HISTORY_MAX: usize = 512;

/// A service, as the local agent sees it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ServiceObservation {
    /// The name of its member.
    pub member: Name,
    /// The id of its member.
    pub id: NodeId,
    /// The address of its member.
    pub addr: SocketAddr,
    /// Its name on that host.
    pub name: Name,
    /// Its state.
    pub state: ServiceState,
    /// The reason for that state.
    pub reason: ServiceReason,
    /// The exit status or the signal that belongs to the reason.
    pub code: Option<u8>,
    /// When the local agent learned of this state.
    pub since: Timestamp,
    /// False if a neighbour cannot check the host. Its death may then leave the service unknown.
    pub host_check: bool,
    /// Its level of suspicion, if it runs on this host.
    pub phi: Option<Phi>,
    changes: u8,
}

/// A change of a service. Their numbers are apart from those of the events about members.
#[derive(Debug)]
pub(crate) struct ServiceEvent {
    pub(crate) number: u64,
    pub(crate) at: Timestamp,
    pub(crate) service: ServiceObservation,
}

/// The services of all members. A copy is cheap.
#[derive(Clone, Debug, Default)]
pub(crate) struct Listing(BTreeMap<NodeId, Arc<[ServiceObservation]>>);

impl Listing {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &ServiceObservation> {
        self.0.values().flat_map(|host| host.iter())
    }

    /// Returns the instances of the service `name`.
    pub(crate) fn named(&self, name: &Name) -> impl Iterator<Item = &ServiceObservation> {
        self.0.values().filter_map(move |host| find(host, name))
    }
}

/// The listing, and how it came about.
#[derive(Debug, Default)]
pub(crate) struct Board {
    listing: Listing,
    history: VecDeque<Arc<ServiceEvent>>,
}

impl Board {
    pub(crate) const fn listing(&self) -> &Listing {
        &self.listing
    }

    pub(crate) const fn history(&self) -> &VecDeque<Arc<ServiceEvent>> {
        &self.history
    }

    /// Reads the services of the member `id` again. Returns the changes.
    pub(crate) fn update(
        &mut self,
        id: NodeId,
        node: &Node,
        now: Timestamp,
    ) -> Vec<Arc<ServiceEvent>> {
        let before = self.listing.0.remove(&id).unwrap_or_default();
        let (mut after, mut events) = (observe(id, node, now), Vec::new());
        for new in &mut after {
            let old = find(&before, &new.name);
            let old = old.filter(|old| (old.state, old.changes) == (new.state, new.changes));
            new.since = old.map_or(now, |old| old.since);
            if old.is_none_or(|old| (old.reason, old.code) != (new.reason, new.code)) {
                events.push(self.emit(new.clone(), now));
            }
        }
        for old in before.iter().filter(|old| find(&after, &old.name).is_none()) {
            let (state, reason) = (ServiceState::Unknown, ServiceReason::Removed);
            let gone = ServiceObservation { state, reason, code: None, since: now, ..old.clone() };
            events.push(self.emit(gone, now));
        }
        if !after.is_empty() {
            self.listing.0.insert(id, after.into());
        }
        events
    }

    fn emit(&mut self, service: ServiceObservation, at: Timestamp) -> Arc<ServiceEvent> {
        let number = self.history.back().map_or(1, |last| last.number + 1);
        let event = Arc::new(ServiceEvent { number, at, service });
        if self.history.len() == HISTORY_MAX {
            self.history.pop_front();
        }
        self.history.push_back(Arc::clone(&event));
        event
    }
}

fn find<'a>(host: &'a [ServiceObservation], name: &Name) -> Option<&'a ServiceObservation> {
    host.get(host.binary_search_by(|it| it.name.cmp(name)).ok()?)
}

fn observe(id: NodeId, node: &Node, since: Timestamp) -> Vec<ServiceObservation> {
    let (own, Some(records)) = (&node.config().identity, node.records()) else { return Vec::new() };
    let (member, addr) = match node.member(id) {
        Some(member) => (&member.name, member.addr),
        None if id == own.id => (&own.name, node.addr().unwrap_or_else(|| ([0; 4], 0).into())),
        None => return Vec::new(),
    };
    let host_check = !records.is_check_blocked(id);
    let observe = |Service { name, reason, code, changes }| ServiceObservation {
        member: member.clone(),
        id,
        addr,
        name,
        state: reason.state(),
        reason,
        code: (code > 0).then_some(code),
        since,
        host_check,
        phi: None,
        changes,
    };
    records.services(id).into_iter().map(observe).collect()
}
