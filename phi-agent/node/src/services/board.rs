//! The services of all members, and their changes as numbered events.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::num::NonZeroU16;
use std::sync::Arc;

use phi_core::{Phi, Timestamp};

use super::agentless::{Agentless, Evidence, Look};
use super::failure;
use super::reading::{changes_at, services_of};
use super::removed::{Instance, Removed};
use super::usability::Usability;
use crate::event_log::{EventLog, Logged};
use crate::ident::{Name, NodeId};
use crate::proto::{Liveness, Member, Node, Suspicion, is_uncheckable};
use crate::wire::service::{Place, Service, ServiceReason, ServiceState};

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
    /// False if most neighbours cannot check the host. Its death may leave the service unknown.
    pub host_check: bool,
    /// The raw φ of its heartbeats, if it runs on this host.
    pub phi: Option<Phi>,
    /// Its level of suspicion, on any host.
    pub suspicion: Suspicion,
    /// Whether there is evidence that the service itself has failed. It is not fenced.
    pub failed: bool,
    /// Whether it or its host is in maintenance. There is no alarm then, even if it is down.
    pub maintenance: bool,
    /// What it or its check said last, as one line of plain text, if it is down.
    pub message: Option<String>,
    /// Its TCP port, if it has named one.
    pub port: Option<u16>,
    /// Whether it listens only on loopback, so that no other host can use it.
    pub local_only: bool,
    /// Whether the settings of its agent declare it. Agents before version 0.5.0 do not say.
    #[doc(hidden)]
    pub is_declared: bool,
    /// Whether the server has refused its check. It runs then, and the check may be wrong.
    #[doc(hidden)]
    pub refuses_check: bool,
    /// The address at which it listens, if that is not its member's.
    other_ip: Option<IpAddr>,
    /// The reason in its record. A doubt about its agent can replace that in `reason`.
    written_reason: ServiceReason,
    usability: Usability,
    /// Its port, if other hosts can check that.
    witnessed_port: Option<NonZeroU16>,
    agentless: Option<Agentless>,
    /// Whether it has failed at any time since it was last up or ended.
    has_outage_failed: bool,
    /// Whether the members can say if it has failed.
    pub(super) has_evidence: bool,
    /// Since when `failed` is what it is.
    pub(super) failed_since: Timestamp,
    /// When it was last up, if the local agent knows.
    pub(super) last_up: Option<Timestamp>,
    /// The start of the agent that wrote its record, and the changes counted since then.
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
    /// Whether this is the first event of an outage that says `failed`.
    #[doc(hidden)]
    pub is_newly_failed: bool,
}

impl Logged for ServiceEvent {
    const ROOM: usize = 512;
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

    /// Returns a copy with the levels of this moment.
    pub(crate) fn rated(&self, node: &Node, now: Timestamp) -> Self {
        let reserves = self.iter().filter(|instance| instance.usability == Usability::Reserve);
        let mut short: BTreeSet<&Name> = reserves.map(|instance| &instance.name).collect();
        short.retain(|name| self.needs_reserve(name));
        let mut copy = self.clone();
        for (id, instances) in &mut copy.0 {
            let host = node.suspicion(*id, now);
            // Most levels are unchanged, and their lists stay shared.
            if instances.iter().all(|it| it.suspicion == it.level(host, short.contains(&it.name))) {
                continue;
            }
            for instance in Arc::make_mut(instances) {
                instance.rate(host, short.contains(&instance.name));
            }
        }
        copy
    }

    /// Returns whether fewer than half of the instances of `name` would remain without those in
    /// reserve. Instances that certainly cannot serve do not count: hosts that were retired last
    /// week must not bring back one that hangs today.
    pub(crate) fn needs_reserve(&self, name: &Name) -> bool {
        let public = || self.named(name).filter(|instance| !instance.local_only);
        let reserve = public().filter(|instance| instance.usability == Usability::Reserve).count();
        reserve > 0 && reserve > public().filter(|instance| instance.usability.is_usable()).count()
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
    pub(crate) log: EventLog<ServiceEvent>,
    pub(super) removed: Removed,
    /// Whether the host of an absent member has failed, and since when that is known.
    hosts: BTreeMap<NodeId, (bool, Timestamp)>,
    /// When time alone next changes the services of a member.
    due: BTreeMap<NodeId, Timestamp>,
    /// Counts the updates. Not every change of a level is an event.
    pub(crate) generation: u64,
    /// Whether the agent is still catching up after its start, and gives clients no list.
    pub(crate) is_starting: bool,
}

impl Board {
    pub(crate) const fn listing(&self) -> &Listing {
        &self.listing
    }

    /// Returns when time alone changes the services of a member.
    pub(super) fn due_at(&self) -> Timestamp {
        self.due.values().copied().min().unwrap_or(Timestamp::MAX)
    }

    /// Returns the members for which that time has come.
    pub(super) fn due(&self, now: Timestamp) -> impl Iterator<Item = NodeId> {
        self.due.iter().filter(move |(_, at)| now >= **at).map(|(id, _)| *id)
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
        self.generation += 1;
        self.update_host(id, node, now);
        let before = self.listing.0.remove(&id).unwrap_or_default();
        let (mut after, mut events) = (observe(id, node, now), Vec::new());
        for new in &mut after {
            let old = find(&before, &new.name);
            let skipped_end = old.and_then(|old| new.skipped_end(old, now));
            if let Some(ended) = &skipped_end {
                events.push(self.emit(ended.clone(), false, now));
            }
            let is_event = new.follow(skipped_end.as_ref().or(old), now);
            let is_newly_failed = new.failed && !new.has_outage_failed;
            new.has_outage_failed |= new.failed;
            new.weigh(old.and_then(|old| old.agentless), node, self.is_starting, now);
            // The level in an event is about this instance alone.
            new.rate(node.suspicion(id, now), false);
            if is_event || is_newly_failed {
                events.push(self.emit(new.clone(), is_newly_failed, now));
            }
        }
        for old in before.iter().filter(|old| find(&after, &old.name).is_none()) {
            let mut gone = ServiceObservation { since: now, failed: false, ..old.clone() };
            (gone.state, gone.reason) = (ServiceState::Unknown, ServiceReason::Removed);
            (gone.code, gone.message, gone.maintenance) = (None, None, false);
            gone.suspicion = Suspicion::ABSENT;
            let last_up = if old.state == ServiceState::Up { Some(now) } else { old.last_up };
            let instance = Instance { member: old.member.clone(), id, removed_at: now, last_up };
            self.removed.add(&old.name, instance);
            events.push(self.emit(gone, false, now));
        }
        let settles_at = after.iter().filter_map(|instance| instance.agentless?.changes_at());
        self.due.remove(&id);
        self.due.extend(settles_at.chain(changes_at(id, node, now)).min().map(|at| (id, at)));
        if !after.is_empty() {
            self.listing.0.insert(id, after.into());
        }
        self.removed.prune(|name| self.listing.named(name).next().is_some());
        events
    }

    /// Notes what only matters while the agent of `id` is absent.
    fn update_host(&mut self, id: NodeId, node: &Node, now: Timestamp) {
        let known = self.hosts.remove(&id);
        let Some((member, records)) = node.member(id).zip(node.records()) else { return };
        if !member.state.liveness.is_absent() {
            return;
        }
        if let Some(failed) = failure::of_host(member, records) {
            self.hosts.insert(id, known.filter(|it| it.0 == failed).unwrap_or((failed, now)));
        }
    }

    fn emit(
        &mut self,
        service: ServiceObservation,
        is_newly_failed: bool,
        at: Timestamp,
    ) -> Arc<ServiceEvent> {
        self.log.add(|number| ServiceEvent { number, at, service, is_newly_failed })
    }
}

impl ServiceObservation {
    /// Returns the address at which it listens. That is its member's if the host is known under a
    /// translated address, or if the service is [local only](Self::local_only).
    #[must_use]
    pub fn ip(&self) -> IpAddr {
        self.other_ip.unwrap_or_else(|| self.addr.ip())
    }

    /// Returns whether it needs attention.
    #[doc(hidden)]
    #[must_use]
    pub fn is_alarm(&self) -> bool {
        self.state == ServiceState::Down && !self.maintenance
    }

    /// Sets its level, given that of its member. That one changes with time alone.
    pub(crate) fn rate(&mut self, host: Suspicion, needs_reserve: bool) {
        self.suspicion = self.level(host, needs_reserve);
    }

    fn level(&self, host: Suspicion, needs_reserve: bool) -> Suspicion {
        let is_called_up = needs_reserve && self.usability == Usability::Reserve;
        if is_called_up { Suspicion::WITHOUT_AGENT } else { self.usability.suspicion(host) }
    }

    /// Returns whether clients on other hosts should use it.
    pub(crate) fn is_available(&self) -> bool {
        let is_called_up = self.suspicion == Suspicion::WITHOUT_AGENT;
        (self.usability.is_usable() || is_called_up) && !self.local_only
    }

    /// Returns the evidence against it while it has no news from its agent.
    pub(super) fn evidence(&self) -> Evidence {
        self.agentless.map_or(Evidence::None, Agentless::evidence)
    }

    /// Adds the evidence that has come up without its agent, `before` or now.
    fn weigh(&mut self, before: Option<Agentless>, node: &Node, is_starting: bool, now: Timestamp) {
        let member = node.member(self.id);
        let missed = member.filter(|member| member.state.liveness != Liveness::Up);
        self.agentless = match missed.zip(node.records()) {
            Some((member, records)) => {
                let look =
                    Look { member, port: self.witnessed_port, node, records, is_starting, now };
                Some(Agentless::after(before, look))
            }
            None if self.usability == Usability::Unconfirmed => before.map(Agentless::after_return),
            None => None,
        };
        self.usability = self.usability.given(self.evidence());
        // To an agent that is cut off, all others are silent, so none is worse than another.
        let is_candidate = match self.usability {
            Usability::Unusable => false,
            Usability::RuledOut => missed.is_some_and(Member::is_present),
            Usability::WithHost
            | Usability::Unconfirmed
            | Usability::WithoutAgent
            | Usability::Reserve => true,
        };
        if self.reason == ServiceReason::CutOff && is_candidate {
            self.usability = Usability::WithoutAgent;
        }
        // After a failure, only a new sign of life makes it usable. Its host may have rebooted.
        if self.has_outage_failed {
            self.usability = Usability::Unusable;
        }
    }

    const fn is_lost_to_witnesses(&self) -> bool {
        matches!(self.reason, ServiceReason::HostUnreachable | ServiceReason::PortClosed)
    }

    /// Returns its planned end, if that is news and already hidden by a doubt about its agent. In a
    /// shutdown, the agent leaves milliseconds later, so a busy reader gets both at once.
    ///
    /// An outage is not reported late like this, because an outdated one could start a failover.
    fn skipped_end(&self, old: &Self, now: Timestamp) -> Option<Self> {
        let reason = ServiceReason::Ended;
        let is_news = self.written_reason == reason && old.written_reason != reason;
        if !is_news || self.reason == reason {
            return None;
        }
        let mut ended = Self { state: reason.state(), reason, failed: false, ..self.clone() };
        ended.follow(Some(old), now);
        Some(ended)
    }

    /// Takes over the times from what was known before. Returns whether the change is an event.
    fn follow(&mut self, old: Option<&Self>, now: Timestamp) -> bool {
        let Some(old) = old else { return true };
        let ((start, count), (old_start, old_count)) = (self.changes, old.changes);
        // Two or more changes since the last record: the rate limit may hide that it was up.
        // Each start counts from 0.
        let has_flapped = count.wrapping_sub(if start == old_start { old_count } else { 0 }) > 1;
        self.last_up =
            if old.state == ServiceState::Up || has_flapped { Some(now) } else { old.last_up };
        // The last record of an absent agent can arrive after the verdict of the witnesses. What
        // it counts has happened before the outage.
        let is_late_record = old.is_lost_to_witnesses() && self.is_lost_to_witnesses();
        let is_over = has_flapped && !is_late_record || self.state.ends_outage();
        self.has_outage_failed = old.has_outage_failed && !is_over;
        if (old.state, old_count) != (self.state, count) {
            return true;
        }
        self.since = old.since;
        if old.failed == self.failed {
            self.failed_since = old.failed_since;
        }
        // A handler that routes to the service must learn of a new address.
        let has_moved = (old.addr, old.other_ip, old.port, old.local_only)
            != (self.addr, self.other_ip, self.port, self.local_only);
        has_moved
            || old.reason != self.reason
            || old.code != self.code
            || old.failed != self.failed
            || old.maintenance != self.maintenance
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
    // A restarted member is known before its new record is, and the count belongs to the record.
    let start = records.get(id).map_or(0, |record| record.version.incarnation.start);
    let (host_check, is_away) = (!is_uncheckable(records, id), records.is_in_maintenance(id));
    let written = records.get(id).map_or(&[][..], |record| &record.body.content.services);
    let observe = |(it, written): (Service, &Service)| ServiceObservation {
        written_reason: written.reason,
        usability: Usability::of(id, written, it.reason, node),
        witnessed_port: written.witnessed_port(),
        agentless: None,
        suspicion: Suspicion::ABSENT,
        member: member.clone(),
        id,
        addr,
        name: it.name,
        state: it.reason.state(),
        reason: it.reason,
        code: (it.code > 0).then_some(it.code),
        since,
        host_check,
        phi: None,
        failed: it.failed == Some(true),
        maintenance: is_away || it.reason == ServiceReason::Maintenance,
        message: Some(it.message).filter(|it| !it.is_empty()),
        port: it.port.map(NonZeroU16::get),
        local_only: it.place == Place::Loopback,
        is_declared: it.is_declared,
        refuses_check: it.refuses_check,
        other_ip: it.place.ip(),
        has_outage_failed: false,
        has_evidence: it.failed.is_some(),
        failed_since: since,
        last_up: None,
        changes: (start, it.changes),
    };
    services_of(id, node, since).into_iter().zip(written).map(observe).collect()
}

#[cfg(test)]
mod tests;
