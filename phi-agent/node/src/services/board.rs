//! The services of all members, and their changes as numbered events.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;

use phi_core::{Phi, Timestamp};

use crate::ident::{Name, NodeId};
use crate::proto::{Liveness, Node};
use crate::wire::service::{Service, ServiceReason, ServiceState};

/// The most events that are kept for later questions.
const HISTORY_MAX: usize = 512;

/// A service, as the local agent sees it.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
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
    /// Whether there is evidence that the service itself has failed. It is not fenced.
    pub failed: bool,
    /// Whether it or its host is in maintenance. There is no alarm then, even if it is down.
    pub maintenance: bool,
    /// What it or its check said last, as one line of plain text, if it is down.
    pub message: Option<String>,
    /// Whether the members can say if it has failed.
    pub(super) has_evidence: bool,
    /// Since when `failed` is what it is.
    pub(super) failed_since: Timestamp,
    /// When it was last up, if the local agent knows.
    pub(super) last_up: Option<Timestamp>,
    /// The start of its agent, and the changes of its state in that start.
    changes: (u64, u8),
}

/// A change of a service. Their numbers are apart from those of the events about members.
#[derive(Debug)]
#[doc(hidden)]
pub struct ServiceEvent {
    #[doc(hidden)]
    pub number: u64,
    #[doc(hidden)]
    pub at: Timestamp,
    #[doc(hidden)]
    pub service: ServiceObservation,
}

/// The services of all members. A copy is cheap.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct Listing(BTreeMap<NodeId, Arc<[ServiceObservation]>>);

impl Listing {
    #[doc(hidden)]
    pub fn iter(&self) -> impl Iterator<Item = &ServiceObservation> {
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
    /// Whether the host of an absent member has failed, and since when that is known.
    hosts: BTreeMap<NodeId, (bool, Timestamp)>,
}

impl Board {
    pub(crate) const fn listing(&self) -> &Listing {
        &self.listing
    }

    pub(crate) const fn history(&self) -> &VecDeque<Arc<ServiceEvent>> {
        &self.history
    }

    /// Returns the members about whose services or hosts it says something.
    pub(super) fn hosts(&self) -> impl Iterator<Item = NodeId> {
        self.listing.0.keys().chain(self.hosts.keys()).copied()
    }

    /// Returns whether the host of an absent member has failed and since when, if that is known.
    pub(super) fn has_host_failed(&self, id: NodeId) -> Option<(bool, Timestamp)> {
        self.hosts.get(&id).copied()
    }

    /// Reads the services of the member `id` again. Returns the changes.
    pub(super) fn update(
        &mut self,
        id: NodeId,
        node: &Node,
        now: Timestamp,
    ) -> Vec<Arc<ServiceEvent>> {
        let absent = node
            .member(id)
            .filter(|it| matches!(it.state.liveness, Liveness::Away | Liveness::Down));
        let known = self.hosts.remove(&id);
        if let Some(failed) = absent.and_then(|member| node.records()?.has_host_failed(member)) {
            self.hosts.insert(id, known.filter(|it| it.0 == failed).unwrap_or((failed, now)));
        }
        let before = self.listing.0.remove(&id).unwrap_or_default();
        let (mut after, mut events) = (observe(id, node, now), Vec::new());
        for new in &mut after {
            if new.follow(find(&before, &new.name), now) {
                events.push(self.emit(new.clone(), now));
            }
        }
        for old in before.iter().filter(|old| find(&after, &old.name).is_none()) {
            let mut gone = ServiceObservation { since: now, failed: false, ..old.clone() };
            (gone.state, gone.reason) = (ServiceState::Unknown, ServiceReason::Removed);
            (gone.code, gone.message, gone.maintenance) = (None, None, false);
            gone.last_up = if old.state == ServiceState::Up { Some(now) } else { old.last_up };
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

impl ServiceObservation {
    /// Returns whether it needs attention.
    #[doc(hidden)]
    #[must_use]
    pub fn is_alarm(&self) -> bool {
        self.state == ServiceState::Down && !self.maintenance
    }

    /// Takes over the times from what was known before. Returns whether the change is an event.
    fn follow(&mut self, old: Option<&Self>, now: Timestamp) -> bool {
        let Some(old) = old else { return true };
        let ((start, count), (old_start, old_count)) = (self.changes, old.changes);
        let has_flapped = start == old_start && count.wrapping_sub(old_count) > 1;
        self.last_up =
            if old.state == ServiceState::Up || has_flapped { Some(now) } else { old.last_up };
        if (old.state, old_count) != (self.state, count) {
            return true;
        }
        self.since = old.since;
        if old.failed == self.failed {
            self.failed_since = old.failed_since;
        }
        (old.reason, old.code, old.failed, old.maintenance)
            != (self.reason, self.code, self.failed, self.maintenance)
    }
}

fn find<'a>(host: &'a [ServiceObservation], name: &Name) -> Option<&'a ServiceObservation> {
    host.get(host.binary_search_by(|it| it.name.cmp(name)).ok()?)
}

fn observe(id: NodeId, node: &Node, since: Timestamp) -> Vec<ServiceObservation> {
    let (own, Some(records)) = (&node.config().identity, node.records()) else { return Vec::new() };
    let (member, addr, start) = match node.member(id) {
        Some(member) => (&member.name, member.addr, member.state.incarnation.start),
        None if id == own.id => {
            (&own.name, node.addr().unwrap_or_else(|| ([0; 4], 0).into()), own.incarnation.start)
        }
        None => return Vec::new(),
    };
    let (host_check, is_away) = (!records.is_check_blocked(id), records.is_in_maintenance(id));
    let has_majority = node.majority().is_held();
    let observe = |Service { name, reason, code, changes, failed, message, .. }| {
        let failed = failed.filter(|_| has_majority);
        ServiceObservation {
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
            failed: failed == Some(true) && reason.state() == ServiceState::Down,
            maintenance: is_away || reason == ServiceReason::Maintenance,
            message: Some(message).filter(|it| !it.is_empty()),
            has_evidence: failed.is_some(),
            failed_since: since,
            last_up: None,
            changes: (start, changes),
        }
    };
    records.services(id).into_iter().map(observe).collect()
}
