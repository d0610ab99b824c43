//! Probes one member after the other that is no neighbour: heartbeats show only a few links.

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

/// One member is probed for so many heartbeats that this node sends. That adds 5 % to its traffic.
const HEARTBEATS: usize = 42;
/// The looks between two probes while this node seems to be cut from many.
const HURRIED: usize = 2;
/// The looks without an answer after which the link counts as cut. Each sends two probes.
const LOOKS: u32 = 10;
/// The looks without an answer after which another path is worth a try. A dead member is down by
/// then, and a new path is found before the link counts as cut.
const LOOKS_DOUBTED: u32 = 6;
/// The looks between two probes of a link that is cut.
const AGAIN: u32 = 5;
/// The most members that have not answered. The oldest makes room.
const OPEN_MAX: usize = 8;
/// The most answers that are kept.
const ANSWERS_MAX: usize = 64;

#[derive(Debug, Default)]
pub(super) struct Probes {
    open: VecDeque<Open>,
    /// The newest first.
    answers: VecDeque<Answer>,
    /// The looks since the last new probe.
    idle: usize,
}

#[derive(Debug)]
struct Open {
    peer: NodeId,
    start: u64,
    since: Timestamp,
    looks: u32,
    is_cut: bool,
}

#[derive(Debug)]
pub(super) struct Answer {
    pub(super) peer: NodeId,
    pub(super) at: Timestamp,
    /// Those of the peer to its neighbours.
    pub(super) round_trips: Vec<RoundTrip>,
}

impl Probes {
    pub(super) fn answers(&self) -> impl Iterator<Item = &Answer> {
        self.answers.iter()
    }

    /// Returns the members that this node has just failed to reach, and since when it cannot.
    pub(super) fn cuts(&self) -> impl Iterator<Item = (NodeId, Timestamp)> {
        // Only in the look after a repeated probe, which has then had its time to be answered.
        self.open
            .iter()
            .filter(|it| it.is_cut && it.looks % AGAIN == 1)
            .map(|it| (it.peer, it.since))
    }

    /// Returns the members that have ignored several probes in a row.
    pub(super) fn unanswered(&self) -> impl Iterator<Item = NodeId> {
        self.open.iter().filter(|it| it.looks >= LOOKS_DOUBTED).map(|it| it.peer)
    }

    /// Records an answer of `peer`. Returns whether it was probed.
    pub(super) fn on_answer(&mut self, answer: Answer) -> bool {
        let Some(place) = self.open.iter().position(|it| it.peer == answer.peer) else {
            return false;
        };
        self.open.remove(place);
        self.answers.retain(|it| it.peer != answer.peer);
        self.answers.push_front(answer);
        self.answers.truncate(ANSWERS_MAX);
        true
    }

    /// Gives up all probes, because this node is cut off.
    pub(super) fn abstain(&mut self) {
        self.open.clear();
    }

    /// Repeats the open probes, and begins the next one if that is due.
    pub(super) fn look(
        &mut self,
        has_lost_neighbours: bool,
        records: &Records,
        table: &Table,
        net: &mut Transport,
    ) {
        self.open.retain_mut(|open| {
            let member = table.get(open.peer).filter(|it| it.state.incarnation.start == open.start);
            member.is_some_and(|it| it.is_present() && open.repeat(it, table, net))
        });
        // After a cut, more probes follow quickly, until one is answered: they show its extent.
        let newest_answer = self.answers.front().map(|it| it.at);
        let has_failed = self.open.iter().any(|it| it.is_cut && Some(it.since) > newest_answer);
        let neighbours = table.neighbours().count();
        let pause = if has_lost_neighbours || has_failed {
            HURRIED
        } else {
            HEARTBEATS.div_ceil(neighbours.max(1))
        };
        self.idle += 1;
        if self.idle >= pause && table.present_count() > 1 {
            self.idle = 0;
            self.begin(records, table, net);
        } else if let Some(member) = self.reporter(records.read(table, &net.cx), table, &net.cx) {
            probe(member.id, table, net);
            self.wait_for(member, net.cx.now);
        }
    }

    /// Returns a member that says that this node does not answer it, and that this node has not
    /// tried to reach since. A cut counts only if the probes of both ends fail: a firewall that
    /// admits only replies stops those of one end, and does no harm.
    fn reporter<'a>(
        &self,
        records: Reading<'_>,
        table: &'a Table,
        cx: &Context,
    ) -> Option<&'a Member> {
        // So many open probes show the fault already, and more would only displace them.
        if self.open.len() == OPEN_MAX {
            return None;
        }
        let all = records.link_reports(cx.now).filter(|(by, it)| {
            let is_newer =
                |answer: &Answer| answer.peer == *by && cx.since(answer.at) <= it.ages.seen;
            (it.peer, it.symptom) == (cx.me.id(), Symptom::Unanswered)
                && it.ages.seen < CURRENT
                && !self.answers.iter().any(is_newer)
                && self.open.iter().all(|open| open.peer != *by)
        });
        all.filter_map(|(by, _)| table.get(by)).find(|it| it.is_present() && !it.is_observed())
    }

    fn begin(&mut self, records: &Records, table: &Table, net: &mut Transport) {
        // In a small cluster all are neighbours. Their answers still bring their round trips.
        let has_others = table.present_count() > table.neighbours().count();
        let is_free = |it: &Member| {
            it.state.liveness == Liveness::Up
                && it.may_be_reported_unmarked()
                && it.is_observed() != has_others
                && self.open.iter().all(|open| open.peer != it.id)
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
        if self.open.len() == OPEN_MAX {
            self.open.pop_front();
        }
        let (peer, start) = (member.id, member.state.incarnation.start);
        self.open.push_back(Open { peer, start, since: now, looks: 0, is_cut: false });
    }
}

impl Open {
    /// Probes again, in the way that all versions answer. Returns whether the probe stays open.
    fn repeat(&mut self, member: &Member, table: &Table, net: &mut Transport) -> bool {
        if member.is_observed() {
            return false; // its heartbeats show more
        }
        self.looks = self.looks.saturating_add(1);
        // A member that is dead must be down first, and one that pauses must be back.
        let patience: Duration = net.cx.me.config().detection.patience(member.interval);
        self.is_cut = self.looks > LOOKS && net.cx.since(self.since) > patience.saturating_mul(3);
        let probes =
            if self.looks < LOOKS { 2 } else { u8::from(self.looks.is_multiple_of(AGAIN)) };
        for _ in 0..probes {
            probe(self.peer, table, net);
        }
        true
    }
}

/// Rumors are piggybacked only a few times, and must not waste that on a link that may be cut.
fn probe(peer: NodeId, table: &Table, net: &mut Transport) {
    messages::send_probe_with(peer, Rumors::default(), table, net);
}
