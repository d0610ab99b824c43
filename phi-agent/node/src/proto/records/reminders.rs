//! Gives a restarted neighbour its last record back.
//!
//! `db1` reboots during a maintenance. Its disk may have lost the last write, and with it a service
//! or an alarm. Its wall clock may be wrong, so it cannot tell how much of the maintenance is left.
//! But its neighbour `web1` still has the old *record*, the data that `db1` has published about
//! itself, and has counted the time. So `web1` sends both to the new process, as a *reminder*.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use super::chunks;
use super::exchange::summary;
use super::store::{Body, Record, Store};
use crate::ident::NodeId;
use crate::proto::send::Transport;
use crate::proto::send::repair::records;
use crate::proto::table::Table;
use crate::wire::record::{Content, Packet, Version};
use crate::wire::service::Service;

/// How often a reminder is sent. It gets no acknowledgement and may be lost, so it is repeated with
/// the answers to the first few packets of the new process.
const SENDS_PER_REMINDER: u8 = 4;

/// A record of an earlier process of this node, as a neighbour has sent it.
#[derive(Debug)]
pub(crate) struct Reminder {
    pub(crate) version: Version,
    pub(crate) content: Content,
    /// How long the neighbour has held it, unless that is too long for the packet.
    pub(crate) age: Option<Duration>,
}

/// The last record of a member's earlier process.
#[derive(Debug)]
pub(super) struct Earlier {
    version: Version,
    body: Arc<Body>,
    received: Timestamp,
    sends_left: u8,
}

/// The reminders that this node still repeats, by their receivers.
#[derive(Debug, Default)]
pub(super) struct Reminders(BTreeMap<NodeId, Earlier>);

impl Earlier {
    pub(super) fn of(record: &Record) -> Self {
        let body = Arc::clone(&record.body);
        Self {
            version: record.version,
            body,
            received: record.received,
            sends_left: SENDS_PER_REMINDER,
        }
    }

    /// Returns whether it says anything that the process with the `new` services may lack.
    fn matters(&self, new: &[Service]) -> bool {
        let content = &self.body.content;
        if content.is_recalled {
            return false; // an old disk would bring removed services back
        }
        let is_lost = |old: &Service| new.iter().all(|service| service.name != old.name);
        // The settings bring a job back, but not its alarm.
        let has_lost_alarm = |old: &Service| {
            old.has_job_alarm()
                && !new.iter().any(|job| job.name == old.name && job.has_job_alarm())
        };
        content.back_within_s.is_some()
            || content.services.iter().any(has_lost_alarm)
            || content.is_unsaved
            || content.services.iter().any(|old| old.maintenance_s > 0 || is_lost(old))
    }
}

impl Reminders {
    /// Begins to remind `owner`, whose new process has replaced the record `earlier`.
    pub(super) fn begin(
        &mut self,
        (owner, earlier): (NodeId, Earlier),
        store: &Store,
        table: &Table,
        net: &mut Transport,
    ) {
        if earlier.matters(store.services(owner)) && is_observer(owner, table, net) {
            self.0.insert(owner, earlier);
            self.send(owner, store, table, net);
        }
    }

    /// Sends the reminder for `owner`, if there is one.
    pub(super) fn send(
        &mut self,
        owner: NodeId,
        store: &Store,
        table: &Table,
        net: &mut Transport,
    ) {
        let Some(earlier) = self.0.get_mut(&owner) else { return };
        let age = net.cx.now - earlier.received;
        let reminder_age_ms = age.as_millis().try_into().ok();
        for chunk in chunks::split((owner, earlier.version), &earlier.body.bytes) {
            let packet = Packet { chunks: vec![chunk], reminder_age_ms, ..summary(store) };
            records::send_within_budget(owner, &packet, table, net);
        }
        earlier.sends_left -= 1;
        if earlier.sends_left == 0 {
            self.0.remove(&owner);
        }
    }

    /// Drops the reminders for members that are not present any more.
    pub(super) fn expire(&mut self, table: &Table) {
        self.0.retain(|owner, _| table.is_present(*owner));
    }
}

/// Returns whether this node holds a maintenance of `owner` that it would remind it of.
pub(super) fn will_remind(owner: NodeId, store: &Store, table: &Table, net: &Transport) -> bool {
    store.get(owner).is_some_and(|record| record.body.content.back_within_s.is_some())
        && is_observer(owner, table, net)
}

fn is_observer(owner: NodeId, table: &Table, net: &Transport) -> bool {
    table.observers(owner).contains(&net.cx.me.id())
}
