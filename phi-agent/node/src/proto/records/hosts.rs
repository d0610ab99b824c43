//! What the own record says about hosts: the checks of others, and the facts about this one.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::link::summary;
use super::witness::Round;
use super::{Reading, Records, wake};
use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::io::Output;
use crate::proto::membership::{Membership, majority};
use crate::proto::send::{Transport, records};
use crate::proto::table::Table;
use crate::wire::Header;
use crate::wire::record::{CHECKED_MAX, Packet};

/// For so long after a question about an absent host without services, the witnesses check it.
const ASKED_FOR: Duration = Duration::from_secs(60);

impl Records {
    /// Records that a host answers. Returns whether this layer had asked.
    pub(crate) fn on_host_answer(&mut self, addr: SocketAddr, cx: &mut Context) -> bool {
        wake(cx);
        self.witness.on_answer(addr)
    }

    /// Records that a service takes connections at `addr`.
    pub(crate) fn on_connected(&mut self, addr: SocketAddr, cx: &mut Context) {
        wake(cx);
        self.witness.on_connected(addr);
    }

    /// Returns the ports of services to connect to.
    pub(crate) fn take_connects(&mut self) -> Vec<SocketAddr> {
        std::mem::take(&mut self.connects)
    }

    /// Records any datagram. It can only prevent a verdict, so it needs no proof.
    pub(crate) fn on_datagram(
        &mut self,
        from: SocketAddr,
        bytes: &[u8],
        table: &Table,
        cx: &mut Context,
    ) {
        let records = Reading { store: &self.store, table, cx };
        if self.author.draft().is_witness
            && let Ok(header) = Header::parse_any(bytes)
            && self.witness.on_datagram((from, header.session), records)
        {
            wake(cx);
        }
    }

    /// Asks the witnesses to check the host of the absent member `id`.
    pub(crate) fn ask_for(&mut self, id: NodeId, cx: &mut Context) {
        let has_room = self.asks.len() < CHECKED_MAX || self.asks.contains_key(&id);
        if has_room
            && self.store.services(id).is_empty()
            && self.asks.insert(id, cx.now.saturating_add(ASKED_FOR)).is_none()
        {
            wake(cx);
        }
    }

    /// Checks hosts, and puts the results into the own record. Returns when to call again.
    pub(super) fn check_hosts(&mut self, members: &Membership, net: &mut Transport) -> Timestamp {
        if self.witness.is_busy(&self.store) {
            self.overlay.review(members); // a member that is back keeps its witnesses
        }
        let is_witness = self.author.draft().is_witness;
        let is_wanted = |id: &NodeId| is_witness || !self.store.services(*id).is_empty();
        let hosts: Vec<NodeId> = self.overlay.ids().filter(is_wanted).collect();
        self.witness.review(&hosts, members);
        let records = Reading { store: &self.store, table: members, cx: &net.cx };
        self.witness.volunteer(records);
        if !majority::count(members, &net.cx).is_held() {
            self.witness.abstain();
        }
        let mut round = Round::default();
        let due = self.witness.proceed(records, net, &mut round);
        let Round { connects, checks, mut trials, reached } = round;
        trials.retain(|_| is_witness);
        self.is_reached &= !records.is_check_blocked(self.own);
        let now = net.cx.now;
        // A host whose services have become known is checked in any case.
        let is_open = |id| !members.is_present(id) && records.store.services(id).is_empty();
        self.asks.retain(|id, until| now < *until && is_open(*id));
        let draft = self.author.draft();
        let is_reached = self.is_reached && !draft.services.is_empty();
        if (&checks, &trials, is_reached) != (&draft.checks, &draft.trials, draft.is_reached)
            || !self.asks.keys().eq(&draft.asks)
        {
            let draft = self.author.edit();
            (draft.checks, draft.trials, draft.is_reached) = (checks, trials, is_reached);
            draft.asks = self.asks.keys().copied().collect();
        }
        for addr in connects.hosts {
            net.cx.outbox.push(Output::CheckHost(addr));
        }
        self.connects.extend(connects.ports.into_iter().filter(|_| is_witness));
        for id in reached {
            records::send(id, &Packet { is_reached: true, ..summary(&self.store) }, members, net);
        }
        due.min(self.end_maintenance(now))
    }

    /// An absent agent cannot end the maintenance of its services. Returns when the next one ends.
    fn end_maintenance(&mut self, now: Timestamp) -> Timestamp {
        while let Some((at, id)) = self.maintenance.first().copied() {
            if at > now {
                return at;
            }
            self.maintenance.pop_first();
            self.store.mark([id]);
        }
        Timestamp::MAX
    }

    /// Notes when the maintenance of the services of `id` ends.
    pub(super) fn note_maintenance(&mut self, id: NodeId) {
        self.maintenance.retain(|it| it.1 != id);
        let Some(record) = self.store.get(id) else { return };
        let ends = record.body.content.services.iter().filter_map(|it| record.maintenance_ends(it));
        self.maintenance.extend(ends.map(|at| (at, id)));
    }
}
