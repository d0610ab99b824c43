//! Finds out whether only an agent is gone, or also its host and its services.
//!
//! The agent of `web2` has stopped, so it no longer checks its server. The server may still work,
//! or the whole host may be dead. To find out, *witnesses* connect to that host and to the ports of
//! its services, and publish the results in their *records*, the data that each member sends to all
//! others. The witnesses are the neighbours of `web2`, and three other members, the *outsiders*.
//! One witness's results about one absent agent are its *trial*.
//!
//! | module | what it does |
//! |---|---|
//! | [`witness`] | chooses the hosts that this node checks |
//! | [`target`] | checks one of them, with a [`series`] of connects for each address |
//! | [`port_check`] | keeps the connects to one port below a firewall's rate limit |
//! | [`port_schedule`] | lets the witnesses take turns at a port |
//! | [`results`] | reads what all witnesses have written into their records |
//! | [`objections`] | tells the witnesses that a member on trial still answers this node |
//! | [`reach`] | collects the weaker evidence that only routing uses |
//!
//! This layer only collects facts. The module `services` decides whether they mean that something
//! has failed.

mod objections;
mod port_check;
mod port_schedule;
pub(crate) mod reach;
pub(crate) mod results;
mod series;
mod target;
mod witness;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::io::{InternalOutput, Output};
use crate::proto::membership::{Membership, majority};
use crate::proto::records::{Records, wake};
use crate::proto::send::Transport;
use crate::proto::send::repair::records as send;
use crate::proto::table::{Sender, Table};
use crate::wire::record::{CHECKED_MAX, Packet};
use crate::wire::{Message, Rumor};
use objections::Objections;
pub(crate) use target::recheck_spacing;
pub(crate) use witness::LATE_DATAGRAMS_WINDOW;
use witness::{Round, Witness};

/// How long witnesses check the host of an absent member without services, after a program has
/// asked about it. The results go to all members, so such a host is checked only on request, and
/// the checks must end when the program stops asking.
const REQUEST_LASTS: Duration = Duration::from_mins(1);

/// The state of this layer.
#[derive(Debug, Default)]
pub(crate) struct HostChecks {
    pub(crate) witness: Witness,
    objections: Objections,
    /// Whether a neighbour said that this host answers its check, and none has denied it since.
    is_reached: bool,
    /// The absent members that a program has asked about, and until when that counts.
    asks: BTreeMap<NodeId, Timestamp>,
    /// The ports of services to connect to. Only an engine checks those, so they are not an
    /// [`Output`].
    connects: Vec<SocketAddr>,
    idle: Option<Idle>,
}

/// A time in which no check is open, and none is evidence about a service. Most agents without
/// services are always in it, and must not pay for a round of checks at each timer.
#[derive(Debug)]
struct Idle {
    /// When the next check is due.
    until: Timestamp,
    /// The neighbours when that time began. They can change without an event.
    neighbours: Vec<NodeId>,
}

impl HostChecks {
    /// Notes whether a neighbour says that this host answers its check.
    pub(crate) const fn on_packet(&mut self, packet: &Packet) {
        self.is_reached |= packet.is_reached;
    }

    /// Records that the member `id` or its record has changed.
    pub(crate) fn on_change(&mut self, id: NodeId, records: &Records, table: &Table) {
        self.witness.on_change(id, table);
        self.objections.on_change(id, records.store());
    }

    /// Handles the two messages of an [objection](objections): the ack of the member on trial, and
    /// the vouch that the objector then sends to the witnesses.
    pub(crate) fn on_message(
        &mut self,
        (from, message): (Sender, &Message),
        records: &Records,
        table: &Table,
        net: &mut Transport,
    ) {
        if let Message::Ack(ack) = message {
            let sent = net.cx.time_of(ack.echo);
            self.objections.on_answer((from.id, sent), records, table, net);
        }
        let Message::Gossip(gossip) = message else { return };
        for rumor in gossip.rumors.as_slice() {
            let Rumor::Vouch { subject, heard: Some(age), .. } = rumor else { continue };
            let asked = from.arrived - age.get();
            if self.witness.on_vouch(*subject, asked, records.read(table, &net.cx)) {
                let (name, by) = (table.name(*subject), table.name(from.id));
                log!(debug, %name, %by, "Absent member still answers another one");
                wake(&mut net.cx);
            }
        }
    }

    /// Returns the ports of services to connect to.
    pub(crate) fn take_connects(&mut self) -> Vec<SocketAddr> {
        std::mem::take(&mut self.connects)
    }

    /// Asks the witnesses to check the host of the absent member `id`. Returns whether that is new.
    pub(crate) fn ask_for(&mut self, id: NodeId, records: &Records, cx: &Context) -> bool {
        let has_room = self.asks.len() < CHECKED_MAX || self.asks.contains_key(&id);
        // A host with services is checked in any case.
        has_room
            && records.store().services(id).is_empty()
            && self.asks.insert(id, cx.now + REQUEST_LASTS).is_none()
    }

    /// Does all that is due. Returns when to call again.
    pub(crate) fn proceed(
        &mut self,
        records: &mut Records,
        members: &Membership,
        net: &mut Transport,
    ) -> Timestamp {
        let check_at = self.check_hosts(records, members, net);
        self.objections.proceed(records, members, net).min(check_at)
    }

    /// Checks hosts, and puts the results into the own record. Returns when the next check is due.
    fn check_hosts(
        &mut self,
        records: &mut Records,
        members: &Membership,
        net: &mut Transport,
    ) -> Timestamp {
        if let Some(until) = self.idle_until(records, members, &net.cx) {
            return until;
        }
        if self.witness.is_busy(records.store()) {
            records.review_neighbours(members); // a member that is back keeps its witnesses
        }
        let (read, now) = (records.read(members, &net.cx), net.cx.now);
        let has_services = |id| !read.store.services(id).is_empty();
        // A node with `host-check = false` still follows hosts with services. Its checks never get
        // an answer, and so its record says that it cannot check them.
        let (draft, is_witness) = (read.draft(), read.draft().is_witness);
        let hosts: Vec<_> =
            records.neighbours().filter(|id| is_witness || has_services(*id)).collect();
        self.witness.review(&hosts, members);
        self.witness.volunteer(read);
        if !majority::may_judge(members, &net.cx) {
            self.witness.abstain();
        }
        let mut round = Round::default();
        let due = self.witness.proceed(read, net, &mut round);
        let Round { connects, checks, mut trials, mut reaches, reached } = round;
        trials.retain(|_| is_witness);
        reaches.retain(|_| is_witness);
        self.is_reached &= !results::is_check_blocked(read, net.cx.me.id());
        self.asks
            .retain(|id, until| now < *until && !members.is_present(*id) && !has_services(*id));
        let is_idle = self.asks.is_empty() && self.witness.is_idle(&hosts, read);
        self.idle =
            is_idle.then(|| Idle { until: due, neighbours: records.neighbours().collect() });
        // If this host has no services, others need not know that its host check works, and the
        // record can stay bare.
        let is_reached = self.is_reached && !draft.services.is_empty();
        if (&checks, &trials, is_reached) != (&draft.checks, &draft.trials, draft.is_reached)
            || reaches != draft.reaches
            || !self.asks.keys().eq(&draft.asks)
        {
            let draft = records.edit();
            (draft.checks, draft.trials, draft.is_reached) = (checks, trials, is_reached);
            draft.reaches = reaches;
            draft.asks = self.asks.keys().copied().collect();
        }
        for addr in connects.hosts {
            net.cx.outbox.push(Output::Internal(InternalOutput::CheckHost(addr)));
        }
        self.connects.extend(connects.ports.into_iter().filter(|_| is_witness));
        for id in reached {
            send::send(id, &Packet { is_reached: true, ..records.summary() }, members, net);
        }
        due
    }

    /// Returns when the next check is due, if a round before then would change nothing.
    fn idle_until(
        &self,
        records: &Records,
        members: &Membership,
        cx: &Context,
    ) -> Option<Timestamp> {
        let idle = self.idle.as_ref()?;
        let draft = records.read(members, cx).draft();
        let is_still_idle = cx.now < idle.until
            && self.asks.is_empty()
            && draft.services.is_empty()
            && !draft.is_reached
            && records.neighbours().eq(idle.neighbours.iter().copied())
            && self.witness.is_current(members);
        is_still_idle.then_some(idle.until)
    }
}

#[cfg(test)]
mod tests;
