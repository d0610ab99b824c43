//! What the own record says about links, and the probes of members that are no neighbours.

use phi_core::Timestamp;

use super::link::{carrying, pull, summary};
use super::rover::Answer;
use super::{Records, chunks};
use crate::ident::NodeId;
use crate::proto::io::Standing;
use crate::proto::membership::Membership;
use crate::proto::send::{Transport, records};
use crate::proto::table::Table;
use crate::wire::complaint::{ROUND_TRIPS_MAX, RoundTrip, short_id};
use crate::wire::record::Packet;

impl Records {
    /// Looks at the links in a beat that was due at `due`.
    pub(crate) fn on_beat(&mut self, due: Timestamp, table: &mut Membership, net: &mut Transport) {
        if !self.complainer.on_beat(due, &net.cx) {
            return;
        }
        if net.cx.health.standing().0 != Standing::Connected {
            return self.rover.abstain();
        }
        if net.cx.me.config().detection.has_roving_probes() {
            self.rover.look(self.complainer.is_stranded, &self.store, table, net);
        }
        self.complainer.look(&self.rover, table, &net.cx);
        let now = net.cx.now;
        let others = || self.store.complainers(now).filter(|id| *id != self.own).count();
        if self.complainer.take_turn(others, &net.cx) {
            self.edit(&mut net.cx); // the complaints are filled in when the record is written
        }
    }

    /// Records that `peer` has answered a probe.
    pub(crate) fn on_ack(&mut self, peer: NodeId, now: Timestamp) {
        self.rover.on_answer(Answer { peer, at: now, round_trips: Vec::new() });
    }

    /// Returns the round trips of this node, and those that others have reported.
    pub(crate) fn round_trips(&self, table: &Table) -> Vec<(NodeId, RoundTrip)> {
        let own = round_trips(table).into_iter().map(|it| (self.own, it));
        let told =
            self.rover.answers().flat_map(|it| it.round_trips.iter().map(|to| (it.peer, *to)));
        own.chain(told).collect()
    }

    /// Handles a probe, or its answer.
    pub(super) fn on_survey(
        &mut self,
        peer: NodeId,
        packet: &Packet,
        table: &Table,
        net: &mut Transport,
    ) {
        if packet.is_survey {
            let answer = Packet { round_trips: Some(round_trips(table)), ..summary(&self.store) };
            records::send(peer, &answer, table, net);
        }
        let Some(round_trips) = packet.round_trips.clone() else { return };
        let now = net.cx.now;
        let is_awaited = self.rover.on_answer(Answer { peer, at: now, round_trips });
        // The neighbours bring no records then. This member takes their place.
        if is_awaited && self.complainer.is_stranded && packet.digest != self.store.digest() {
            for chunks in chunks::pack([self.own], &self.store) {
                let news = Packet { is_news: true, ..carrying(chunks, &self.store, now) };
                records::send_within_budget(peer, &news, table, net);
            }
            pull(peer, &self.store, table, net);
        }
    }
}

/// Returns the round trips to the neighbours.
fn round_trips(table: &Table) -> Vec<RoundTrip> {
    let all = table.neighbours().filter_map(|member| {
        let micros = member.active_watch()?.rtt?.as_micros();
        Some((short_id(member.id), u32::try_from(micros).unwrap_or(u32::MAX)))
    });
    all.take(ROUND_TRIPS_MAX).collect()
}
