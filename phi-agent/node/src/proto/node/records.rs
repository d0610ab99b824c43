//! Connects the layer of records. It is off until the driver writes this node's record.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use phi_core::Timestamp;

use super::Node;
use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::diagnose::host_check;
use crate::proto::records::{Reading, Records};
use crate::proto::session::sealing::{Body, Opened};
use crate::proto::stats::DropReason;
use crate::wire::complaint::RoundTrip;
use crate::wire::record::{self, Content};
use crate::wire::service::Service;
use crate::wire::{Labels, Message};

impl Node {
    /// Replaces the labels of this node. Call [`poll_output`](Self::poll_output) next.
    ///
    /// From the first call on, the node exchanges records, and so learns the new labels of others.
    /// Those datagrams have no [`Kind`](crate::wire::Kind). Older agents never get them.
    pub fn set_labels(&mut self, labels: Labels, now: Timestamp) {
        self.net.cx.me.set_labels(labels.clone());
        self.own_record(now).labels = Some(labels);
    }

    /// Replaces the services of this node. They are sorted by name.
    pub(crate) fn set_services(&mut self, services: Vec<Service>, now: Timestamp) {
        self.own_record(now).services = services;
    }

    /// Says that the driver checks hosts, and serves [`take_connects`](Self::take_connects).
    pub(crate) fn become_witness(&mut self, now: Timestamp) {
        self.own_record(now).is_witness = true;
    }

    /// Says that the next absence of this node is maintenance.
    pub(crate) fn announce_maintenance(&mut self, now: Timestamp) {
        self.own_record(now).in_maintenance = true;
    }

    /// Returns whether a neighbour has the newest record of this node.
    pub(crate) fn is_record_delivered(&self) -> bool {
        self.records.as_ref().is_none_or(Records::is_delivered)
    }

    /// Returns the addresses of services on other hosts to make a TCP connection to.
    pub(crate) fn take_connects(&mut self) -> Vec<SocketAddr> {
        self.records.as_mut().map(Records::take_connects).unwrap_or_default()
    }

    /// Records that such a connection was made.
    pub(crate) fn on_connected(&mut self, addr: SocketAddr, now: Timestamp) {
        let (records, cx) = self.layer(now);
        records.on_connected(addr, cx);
    }

    /// Asks the witnesses to check the host of the absent member `id`, also without services.
    pub(crate) fn ask_for_check(&mut self, id: NodeId, now: Timestamp) {
        let (records, cx) = self.layer(now);
        records.ask_for(id, cx);
    }

    /// Returns the services that others knew of an earlier process, if they have just said so.
    pub(crate) fn take_inherited(&mut self) -> Vec<Service> {
        self.records.as_mut().map(Records::take_inherited).unwrap_or_default()
    }

    pub(crate) fn records(&self) -> Option<Reading<'_>> {
        Some(self.records.as_ref()?.read(&self.members, &self.net.cx))
    }

    /// Returns the round trips that this node knows of, each with the member that measured it.
    pub(crate) fn round_trips(&self) -> Vec<(NodeId, RoundTrip)> {
        self.records.as_ref().map(|it| it.round_trips(&self.members)).unwrap_or_default()
    }

    /// Returns whether this node has caught up with the records of the others.
    pub(crate) fn has_current_records(&self) -> bool {
        self.records.as_ref().is_some_and(|it| it.is_synced(&self.members, &self.net.cx))
    }

    /// Returns a number that changes when a member or a record does.
    pub(crate) fn generation(&self) -> u64 {
        self.records.as_ref().map_or(0, Records::generation)
    }

    /// Returns the members whose services may have changed since the last call.
    pub(crate) fn take_changed_hosts(&mut self) -> BTreeSet<NodeId> {
        self.records.as_mut().map(Records::take_changed).unwrap_or_default()
    }

    fn own_record(&mut self, now: Timestamp) -> &mut Content {
        let (records, cx) = self.layer(now);
        records.edit(cx)
    }

    fn layer(&mut self, now: Timestamp) -> (&mut Records, &mut Context) {
        let cx = &mut self.net.cx;
        cx.now = cx.now.max(now);
        (self.records.get_or_insert_with(|| Records::new(cx)), cx)
    }

    /// Passes on the events of this input. Only a timer lets the layer send.
    pub(super) fn update_records(&mut self, is_timer: bool) {
        let Self { records: Some(records), members, net, .. } = self else { return };
        for id in net.cx.outbox.subjects() {
            records.on_event(id, members, &net.cx);
        }
        if is_timer {
            records.proceed(members, net);
        }
    }

    /// Handles a datagram about records, and passes on all others.
    pub(super) fn on_opened(&mut self, opened: Opened<Body>) -> Result<(), DropReason> {
        let Opened { from, member, message } = opened;
        let Self { records, members, net, .. } = self;
        match (message, records.as_mut().zip(member)) {
            (Body::Records(it), Some((records, by))) => {
                records.on_packet(by.id, &it, members, net)?;
            }
            (Body::Records(_), None) => return Err(DropReason::Kind),
            (Body::Message(Message::Query(it)), Some((records, by))) if record::is_offer(&it) => {
                records.on_offer(by.id, members, net);
            }
            // Only an offer asks a member about itself.
            (Body::Message(Message::Report(it)), Some((records, by))) if it.subject == by.id => {
                records.on_declined(by.id, members, net.cx.now);
            }
            (Body::Message(message @ Message::Ack(_)), Some((records, by))) => {
                records.on_ack(by.id, net.cx.now);
                self.on_message(Opened { from, member, message })?;
            }
            (Body::Message(message), _) => self.on_message(Opened { from, member, message })?,
        }
        Ok(())
    }

    pub(super) fn on_host_answer(&mut self, addr: SocketAddr) {
        let Self { records, members, net, .. } = self;
        let is_repeated = records.as_mut().is_some_and(|it| it.on_host_answer(addr, &mut net.cx));
        // Services must not add events about members that are down.
        if !is_repeated || members.on_host(addr).is_some_and(|id| members.is_present(id)) {
            host_check::on_answer(addr, members, net);
        }
    }
}

#[cfg(test)]
mod tests;
