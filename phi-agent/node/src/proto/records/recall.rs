//! Saves the services of other hosts, so that their alarms survive a restart of all agents.
//!
//! `db3` is dead, and then all other agents restart. No running member has the *record* of `db3`
//! any more, the data that `db3` has published about itself, so the alarms for its services would
//! end. So each agent saves an *inventory* of each other host: the names, ports and states of its
//! services.
//!
//! The disk is the last resort: a saved inventory counts only for an absent member, and only after
//! the search among the neighbours has ended. It is then passed on like any other record.
//!
//! `db3` may have changed since its inventory was saved, so the record is marked as
//! [recalled](Content::is_recalled): it raises alarms and lists servers, but is never evidence for
//! the state *failed*, which can start a failover. That holds even if the owner was down at the
//! time, because it may have returned while this host was off.

use std::collections::BTreeMap;

use phi_core::Timestamp;

use super::Records;
use super::store::Record;
use crate::ident::{Incarnation, NodeId};
use crate::proto::membership::departures::forget::Runner;
use crate::proto::membership::{Inventories, Inventory, Membership};
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::wire::record::{Content, Version};
use crate::wire::service::{Service, ServiceReason};

#[derive(Debug, Default)]
pub(super) struct Recall {
    /// The inventories from the disk that may still be needed.
    waiting: BTreeMap<NodeId, Waiting>,
    /// The hosts to save, each with one bit for each service that has served since its inventory
    /// last changed. A host stays when its last service is removed, to overrule older disks.
    hosts: BTreeMap<NodeId, u64>,
    /// The present boot of this host, where the system tells.
    boot: Option<u32>,
}

#[derive(Debug)]
struct Waiting {
    inventory: Inventory,
    has_services: bool,
    /// Whether it could add a server to a list.
    has_server: bool,
}

impl Recall {
    /// Returns whether the disk may still add servers of `id` to a list.
    pub(super) fn has_server_of(&self, id: NodeId) -> bool {
        self.waiting.get(&id).is_some_and(|waiting| waiting.has_server)
    }

    /// Returns the hosts whose services the disk may still add.
    pub(super) fn waiting(&self) -> impl Iterator<Item = NodeId> {
        self.waiting.iter().filter(|(_, waiting)| waiting.has_services).map(|(id, _)| *id)
    }

    /// Notes the `new` record of `member`. Returns whether the disk must learn of it.
    ///
    /// A server that goes down and up causes no write, because that would be one on every host.
    pub(super) fn on_record(
        &mut self,
        member: &Member,
        old: Option<&Content>,
        new: &Content,
    ) -> bool {
        let has_had_services = !new.services.is_empty() || self.hosts.contains_key(&member.id);
        if !has_had_services || !is_worth_saving(member, new) {
            return false;
        }
        let served = self.hosts.entry(member.id).or_default();
        let is_same = old.is_some_and(|old| is_same_inventory(old, new));
        let before = if is_same { *served } else { 0 };
        let serving = new.services.iter().rev();
        *served = before | serving.fold(0, |bits, next| bits << 1 | u64::from(next.has_served()));
        // The last record of a member can arrive after the news that it is gone.
        !is_same || *served != before || !member.is_present()
    }

    /// Drops the members that are not known any more.
    pub(super) fn expire(&mut self, table: &Table) {
        self.hosts.retain(|id, _| table.get(*id).is_some() || self.waiting.contains_key(id));
    }
}

impl Records {
    pub(crate) const fn set_boot(&mut self, boot: Option<u32>) {
        self.recall.boot = boot;
    }

    /// Takes what an earlier process has saved.
    pub(crate) fn on_remembered(&mut self, saved: Inventories) {
        let is_same_boot = saved.boot.is_some() && saved.boot == self.recall.boot;
        for (id, Inventory { version, bytes }) in saved.of_hosts {
            let Ok(mut content) = Content::decode(&bytes) else { continue };
            // After a power cut, another machine may have the address, and may even listen at the
            // port.
            if !is_same_boot {
                content.services.iter_mut().for_each(take_out_of_lists);
            }
            let waiting = Waiting {
                inventory: Inventory { version, bytes: content.encode() },
                has_services: !content.services.is_empty(),
                has_server: content.services.iter().any(Service::has_served),
            };
            self.recall.waiting.insert(id, waiting);
            self.recall.hosts.insert(id, 0);
        }
    }

    /// Returns whether this node saves the services of any host.
    pub(crate) fn has_inventories(&self) -> bool {
        !self.recall.hosts.is_empty()
    }

    /// Returns what to save with the members.
    pub(crate) fn inventories(&self, table: &Table) -> Inventories {
        let newest = |id: NodeId| {
            let from_disk = self.recall.waiting.get(&id).map(|waiting| &waiting.inventory);
            if let Some(saved) = from_disk.filter(|saved| !self.has_newer(id, saved, table)) {
                return Some((id, saved.clone()));
            }
            let (member, record) = table.get(id).zip(self.store.get(id))?;
            let content = &record.body.content;
            let inventory = Inventory {
                version: version_to_save(record, member),
                bytes: content.to_inventory().encode(),
            };
            is_worth_saving(member, content).then_some((id, inventory))
        };
        let of_hosts = self.recall.hosts.keys().copied().filter_map(newest).collect();
        Inventories { boot: self.recall.boot, of_hosts }
    }

    /// Enters the inventories that no neighbour has brought, and drops the needless ones.
    pub(crate) fn recall(&mut self, members: &mut Membership, now: Timestamp) {
        let has_searched = self.has_agreed && !self.overlay.is_searching();
        for (id, waiting) in std::mem::take(&mut self.recall.waiting) {
            let saved = &waiting.inventory;
            let state = members.get(id).map(|member| member.state);
            let is_gone = match state {
                Some(state) => state.liveness == Liveness::Left,
                None => !members.expected().misses(id),
            };
            if is_gone || self.has_newer(id, saved, members) {
                continue;
            }
            // No record may be ahead of the table.
            let is_absent = state.is_some_and(|state| {
                state.liveness.is_absent() && state.incarnation >= saved.version.incarnation
            });
            if has_searched && is_absent {
                self.enter_recalled(id, saved, members, now);
            } else {
                self.recall.waiting.insert(id, waiting);
            }
        }
    }

    /// Returns what runs `id`. Without its record, it is an agent if the cluster has any.
    pub(crate) fn runner(&self, id: NodeId) -> Runner {
        let is_agent = match self.store.get(id) {
            Some(record) => !record.body.content.is_embedded(),
            None => !self.author.draft().is_embedded() || self.store.has_agent(),
        };
        if is_agent { Runner::Agent } else { Runner::Program }
    }

    fn enter_recalled(
        &mut self,
        id: NodeId,
        saved: &Inventory,
        members: &mut Membership,
        now: Timestamp,
    ) {
        let Ok(content) = Content::decode(&saved.bytes) else { return };
        let bytes = Content { is_recalled: true, ..content }.encode();
        if self.put((id, saved.version), &bytes, members, now) == Ok(true) {
            self.overlay.flood(id);
        }
    }

    /// Returns whether this node holds a record of `id` that is at least as new as the `saved` one.
    fn has_newer(&self, id: NodeId, saved: &Inventory, table: &Table) -> bool {
        let held = self.store.get(id).zip(table.get(id));
        held.is_some_and(|(record, member)| version_to_save(record, member) >= saved.version)
    }
}

/// Returns the version under which to save `record`. A bare record has the lowest version in each
/// start, but must still overrule older inventories, because it shows that their services are gone.
fn version_to_save(record: &Record, member: &Member) -> Version {
    if !record.body.content.is_bare() {
        return record.version;
    }
    let incarnation = Incarnation::of_start(member.state.incarnation.start);
    record.version.max(Version { incarnation, counter: 0 })
}

/// Returns whether the services of `member` outlast it. Those of an embedded or ephemeral member
/// end with that member.
fn is_worth_saving(member: &Member, content: &Content) -> bool {
    member.state.liveness != Liveness::Left
        && !member.labels.is_ephemeral()
        && !content.is_embedded()
}

/// Returns whether two records differ only in what changes back by itself.
fn is_same_inventory(old: &Content, new: &Content) -> bool {
    let is_same_service = |(old, new): (&Service, &Service)| {
        (&old.name, old.port, old.listen_address) == (&new.name, new.port, new.listen_address)
            && (old.is_job(), old.has_job_alarm()) == (new.is_job(), new.has_job_alarm())
    };
    (old.is_reached, old.in_maintenance) == (new.is_reached, new.in_maintenance)
        && old.services.len() == new.services.len()
        && old.services.iter().zip(&new.services).all(is_same_service)
}

fn take_out_of_lists(service: &mut Service) {
    service.was_up = false;
    service.is_fallback = false;
    if service.reason == ServiceReason::Alive {
        service.reason = ServiceReason::AgentRestarted;
    }
}
