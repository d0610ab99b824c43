//! Finds broken links to members that are not neighbours.
//!
//! Heartbeats test only the links to *neighbours*, the few members that exchange them with this
//! node. If a firewall separates `web1` from `db7` and they are not neighbours, no heartbeat goes
//! missing. So `web1` probes random members, and reports a link as cut if its probes stay
//! unanswered. Such reports never take a member down. They only serve to tell the operator which
//! host or link is at fault.
//!
//! The work runs in *rounds*: one per heartbeat interval, and at most about one a second.

use std::collections::VecDeque;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::records::{Reading, Records};
use crate::proto::send::repair::records as send;
use crate::proto::send::{Transport, messages};
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::wire::Rumors;
use crate::wire::link_report::{CURRENT, RoundTrip, Symptom};
use crate::wire::record::Packet;

/// Heartbeats sent for each new probe, so that probes add about 5 % to the traffic.
const HEARTBEATS_PER_PROBE: usize = 42;
/// Rounds between new probes after a cut, to find out quickly how far it extends.
const ROUNDS_BETWEEN_PROBES_AFTER_CUT: usize = 2;
/// Unanswered rounds before a link can be reported as cut. Earlier rounds send two probes each, so
/// that packet loss does not look like a cut.
const ROUNDS_UNTIL_CUT: u32 = 10;
/// Unanswered rounds before trying another address. A dead member is down by then, and a new path
/// is found before the link counts as cut.
const ROUNDS_UNTIL_REROUTE: u32 = 6;
/// Rounds between probes of a cut link, to notice its repair.
const ROUNDS_BETWEEN_RETRIES: u32 = 5;
/// Members whose answer is awaited. It bounds the traffic of retries when many links are cut. A
/// further probe evicts the oldest.
const PENDING_MAX: usize = 8;
/// Latest answers kept, one per member. They show which links still work, and their round trips.
/// The limit keeps the list from growing with the cluster.
const ANSWERS_MAX: usize = 64;

#[derive(Debug, Default)]
pub(super) struct Probes {
    pending: VecDeque<Pending>,
    /// The newest first.
    answers: VecDeque<Answer>,
    /// The rounds since the last new probe.
    idle_rounds: usize,
}

/// A member that has been probed, and has not answered yet.
#[derive(Debug)]
struct Pending {
    peer: NodeId,
    /// The start of the process that was probed. A restart of the member ends the wait.
    start: u64,
    since: Timestamp,
    rounds: u32,
    is_cut: bool,
}

#[derive(Debug)]
pub(super) struct Answer {
    pub(super) peer: NodeId,
    pub(super) at: Timestamp,
    /// The round trips from the peer to its own neighbours.
    pub(super) round_trips: Vec<RoundTrip>,
}

impl Probes {
    pub(super) fn answers(&self) -> impl Iterator<Item = &Answer> {
        self.answers.iter()
    }

    /// Returns each member whose link is cut, with the time of the first unanswered probe.
    pub(super) fn confirmed_cuts(&self) -> impl Iterator<Item = (NodeId, Timestamp)> {
        // A member appears only in the round after a retry, when that retry has had time to be
        // answered.
        self.pending
            .iter()
            .filter(|probed| probed.is_cut && probed.rounds % ROUNDS_BETWEEN_RETRIES == 1)
            .map(|probed| (probed.peer, probed.since))
    }

    /// Returns the members that have ignored several probes in a row.
    pub(super) fn unanswered(&self) -> impl Iterator<Item = NodeId> {
        self.pending
            .iter()
            .filter(|probed| probed.rounds >= ROUNDS_UNTIL_REROUTE)
            .map(|probed| probed.peer)
    }

    /// Records an answer of `peer`. Returns whether it was probed.
    pub(super) fn on_answer(&mut self, answer: Answer) -> bool {
        let Some(index) = self.pending.iter().position(|probed| probed.peer == answer.peer) else {
            return false;
        };
        self.pending.remove(index);
        self.answers.retain(|earlier| earlier.peer != answer.peer);
        self.answers.push_front(answer);
        self.answers.truncate(ANSWERS_MAX);
        true
    }

    /// Gives up all probes, because this node is cut off.
    pub(super) fn cancel_all(&mut self) {
        self.pending.clear();
    }

    /// Repeats the pending probes, and begins the next one if that is due.
    pub(super) fn run_round(
        &mut self,
        has_lost_neighbours: bool,
        records: &Records,
        table: &Table,
        net: &mut Transport,
    ) {
        self.pending.retain_mut(|pending| {
            let member = table
                .get(pending.peer)
                .filter(|member| member.state.incarnation.start == pending.start);
            member.is_some_and(|member| member.is_present() && pending.repeat(member, table, net))
        });
        // After a cut, more probes follow quickly, until one is answered: they show its extent.
        let newest_answer = self.answers.front().map(|answer| answer.at);
        let has_failed =
            self.pending.iter().any(|probed| probed.is_cut && Some(probed.since) > newest_answer);
        let neighbours = table.neighbours().count();
        let pause = if has_lost_neighbours || has_failed {
            ROUNDS_BETWEEN_PROBES_AFTER_CUT
        } else {
            HEARTBEATS_PER_PROBE.div_ceil(neighbours.max(1))
        };
        self.idle_rounds += 1;
        if self.idle_rounds >= pause && table.present_count() > 1 {
            self.idle_rounds = 0;
            self.begin(records, table, net);
        } else if let Some(member) =
            self.member_to_probe_back(records.read(table, &net.cx), table, &net.cx)
        {
            probe(member.id, table, net);
            self.wait_for(member, net.cx.now);
        }
    }

    /// Returns a member that reports no answers from this node, and has not been probed since.
    ///
    /// Suppose that `db7` has a firewall that admits only replies. Probes from `web1` fail, but
    /// those from `db7` succeed, so the firewall does no harm. A finding normally needs both to
    /// fail, so `db7` must probe back.
    fn member_to_probe_back<'a>(
        &self,
        records: Reading<'_>,
        table: &'a Table,
        cx: &Context,
    ) -> Option<&'a Member> {
        // So many pending probes show the fault already, and more would only displace them.
        if self.pending.len() == PENDING_MAX {
            return None;
        }
        let all = records.link_reports(cx.now).filter(|(by, report)| {
            let is_newer =
                |answer: &Answer| answer.peer == *by && cx.since(answer.at) <= report.ages.seen;
            (report.peer, report.symptom) == (cx.me.id(), Symptom::Unanswered)
                && report.ages.seen < CURRENT
                && !self.answers.iter().any(is_newer)
                && self.pending.iter().all(|pending| pending.peer != *by)
        });
        all.filter_map(|(by, _)| table.get(by))
            .find(|member| member.is_present() && !member.is_observed())
    }

    /// Probes a random member for which no probe is pending.
    fn begin(&mut self, records: &Records, table: &Table, net: &mut Transport) {
        // In a small cluster all are neighbours. Their answers still bring their round trips.
        let has_others = table.present_count() > table.neighbours().count();
        let is_free = |member: &Member| {
            member.state.liveness == Liveness::Up
                && member.may_be_reported_unmarked()
                && member.is_observed() != has_others
                && self.pending.iter().all(|pending| pending.peer != member.id)
        };
        let drawn = table.draw(1, &mut net.cx.rng, is_free);
        let Some(member) = drawn.first().and_then(|id| table.get(*id)) else { return };
        let peer = member.id;
        if member.is_established() && records.read(table, &net.cx).has_record(peer) {
            send::send(peer, &Packet { is_survey: true, ..records.summary() }, table, net);
        } else {
            probe(peer, table, net);
        }
        self.wait_for(member, net.cx.now);
    }

    /// Records that `member` was just probed.
    fn wait_for(&mut self, member: &Member, now: Timestamp) {
        if self.pending.len() == PENDING_MAX {
            self.pending.pop_front();
        }
        let (peer, start) = (member.id, member.state.incarnation.start);
        self.pending.push_back(Pending { peer, start, since: now, rounds: 0, is_cut: false });
    }
}

impl Pending {
    /// Probes again, in the way that all versions answer. Returns whether the probe stays pending.
    fn repeat(&mut self, member: &Member, table: &Table, net: &mut Transport) -> bool {
        if member.is_observed() {
            return false; // its heartbeats show more
        }
        self.rounds = self.rounds.saturating_add(1);
        // Before the link counts as cut, a dead member must have had time to be declared down, and
        // a member that pauses must have had time to return.
        let patience: Duration = net.cx.me.config().detection.patience(member.interval);
        self.is_cut =
            self.rounds > ROUNDS_UNTIL_CUT && net.cx.since(self.since) > patience.saturating_mul(3);
        let probes = if self.rounds < ROUNDS_UNTIL_CUT {
            2
        } else {
            u8::from(self.rounds.is_multiple_of(ROUNDS_BETWEEN_RETRIES))
        };
        for _ in 0..probes {
            probe(self.peer, table, net);
        }
        true
    }
}

/// Sends a probe without rumors. A rumor is piggybacked only a few times, and must not waste one of
/// them on a link that may be cut.
fn probe(peer: NodeId, table: &Table, net: &mut Transport) {
    messages::send_probe_with(peer, Rumors::default(), table, net);
}
