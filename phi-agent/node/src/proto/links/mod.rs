//! Finds links that are cut, lossy or slow, and reports them in this node's record.
//!
//! Suppose that the link from `db1` to `web1` loses a fifth of its packets. No member goes down,
//! but an operator should hear of it. `web1` alone cannot tell whose fault it is. So each member
//! publishes *link reports* about what it sees in its *record*, the data about itself that all
//! members get. The module `findings` reads those of all members, and names the cause.
//!
//! Heartbeats test the links to the neighbours, and [`probes`] of random other members test the
//! rest. [`link_reports`] collects the results. The work runs in *rounds*: one per heartbeat
//! interval, and at most about one a second.

mod link_reports;
mod probes;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::io::Standing;
use crate::proto::membership::Membership;
use crate::proto::records::Records;
use crate::proto::send::Transport;
use crate::proto::send::repair::records as send;
use crate::proto::table::Table;
use crate::wire::link_report::{LinkReport, ROUND_TRIPS_MAX, RoundTrip, short_id};
use crate::wire::record::Packet;
use link_reports::LinkReports;
pub(crate) use link_reports::current_round_trip;
use probes::{Answer, Probes};

/// The state of this layer.
#[derive(Debug, Default)]
pub(crate) struct LinkProbes {
    link_reports: LinkReports,
    probes: Probes,
}

impl LinkProbes {
    /// Does a round, if it is time for one in the beat that was due at `due`. Returns whether the
    /// own record must be written again.
    pub(crate) fn on_beat(
        &mut self,
        due: Timestamp,
        records: &Records,
        table: &mut Membership,
        net: &mut Transport,
    ) -> bool {
        if !self.link_reports.on_beat(due, &net.cx) {
            return false;
        }
        if net.cx.health.standing().0 != Standing::Connected {
            self.probes.cancel_all(); // all links would look bad, and the fault is here
            return false;
        }
        if net.cx.me.config().detection.has_roving_probes() {
            self.probes.run_round(self.link_reports.has_lost_neighbours, records, table, net);
        }
        self.link_reports.collect_faults(&self.probes, records, table, &net.cx);
        let (now, own) = (net.cx.now, net.cx.me.id());
        let others = || records.store().reporters(now).filter(|id| *id != own).count();
        self.link_reports.take_due_write(others, table, &net.cx)
    }

    /// Returns the link reports for a record that is written now. Their ages count from then.
    pub(crate) fn link_reports(&self, cx: &Context) -> Vec<LinkReport> {
        self.link_reports.for_record(&self.probes, cx)
    }

    /// Returns the members that are not neighbours, and have ignored several probes in a row.
    pub(crate) fn unanswered(&self) -> impl Iterator<Item = NodeId> {
        self.probes.unanswered()
    }

    /// Records that `peer` has answered a probe.
    pub(crate) fn on_ack(&mut self, peer: NodeId, now: Timestamp) {
        self.probes.on_answer(Answer { peer, at: now, round_trips: Vec::new() });
    }

    /// Returns the round trips of the node `own`, and those that others have reported.
    pub(crate) fn round_trips(&self, own: NodeId, table: &Table) -> Vec<(NodeId, RoundTrip)> {
        let own = round_trips(table).into_iter().map(|round_trip| (own, round_trip));
        let reported = self
            .probes
            .answers()
            .flat_map(|answer| answer.round_trips.iter().map(|to| (answer.peer, *to)));
        own.chain(reported).collect()
    }

    /// Handles a probe that asks for the round trips, or its answer.
    pub(crate) fn on_packet(
        &mut self,
        (peer, packet): (NodeId, &Packet),
        records: &Records,
        table: &Table,
        net: &mut Transport,
    ) {
        if packet.is_survey {
            let answer = Packet { round_trips: Some(round_trips(table)), ..records.summary() };
            send::send(peer, &answer, table, net);
        }
        let Some(round_trips) = packet.round_trips.clone() else { return };
        let is_awaited = self.probes.on_answer(Answer { peer, at: net.cx.now, round_trips });
        // Neighbours behind cut links bring no records, so this node exchanges them with the member
        // that has answered.
        let differs = packet.digest != records.store().digest();
        if is_awaited && self.link_reports.has_lost_neighbours && differs {
            records.exchange_with(peer, table, net);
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

#[cfg(test)]
mod tests;
