//! Which members count towards a majority that this node does not hold yet.
//!
//! The table can list members as up that this node cannot reach. It may be old, because this node
//! was cut off or stalled, or has just read it from such a host. And across a cut in one direction,
//! a member can come back by merely being heard. So only answers bring a majority back: those to
//! this node, and those to a member that has itself answered.

use std::collections::{BTreeMap, BTreeSet};

use phi_core::Timestamp;

use super::absence;
use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::io::Standing;
use crate::proto::send::{Transport, messages};
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::proto::timing;

/// The members that get a probe in one beat, and those that are asked through a helper. So many
/// probes go out for ten beats, which stays below the 1,024 addresses of Linux's neighbour table.
const CALLS: usize = 64;

/// The members that are asked in one beat while no answers come.
const RETRIES: usize = 4;

/// The helpers that are drawn for each of those. Their number doubles in each beat, because only
/// one of many may have a link.
const HELPERS_MIN: usize = 2;
const HELPERS_MAX: usize = CALLS / RETRIES;

#[derive(Debug)]
pub(super) struct RollCall {
    /// The members that are up, and count. The majority is counted for each input, which must be
    /// cheap.
    counted: BTreeMap<NodeId, Answer>,
    /// The members that have answered while they were not up. They are about to refute that.
    returning: BTreeSet<NodeId>,
    /// The members that have come up without an answer during this input.
    unasked: Vec<NodeId>,
    /// What is left of [`CALLS`] in this beat.
    probes_left: usize,
    relays_left: usize,
    /// The helpers for each member, if the next beat has to retry.
    helper_count: usize,
    began: Timestamp,
    /// When a direct answer last made another member count.
    grew_at: Timestamp,
    /// When a neighbour was last in doubt. More verdicts may follow.
    doubted_at: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Answer {
    /// The member has answered this node, so it can ask others for it.
    Direct,
    Indirect,
}

impl RollCall {
    /// Begins a roll call in which no member has answered yet.
    pub(super) const fn new(now: Timestamp) -> Self {
        Self {
            counted: BTreeMap::new(),
            returning: BTreeSet::new(),
            unasked: Vec::new(),
            probes_left: 0,
            relays_left: 0,
            helper_count: HELPERS_MIN,
            began: now,
            grew_at: now,
            doubted_at: now,
        }
    }

    pub(super) fn counts(&self, id: NodeId) -> bool {
        self.counted.contains_key(&id)
    }

    pub(super) fn count(&self) -> usize {
        self.counted.len()
    }

    pub(super) fn on_answer(&mut self, id: NodeId, is_up: bool, now: Timestamp) {
        if !is_up {
            self.returning.insert(id);
        } else if self.counted.insert(id, Answer::Direct).is_none() {
            self.grew_at = now;
        }
    }

    /// Records that `id` has answered what `helper` has `sent` to it.
    pub(super) fn on_vouch(
        &mut self,
        helper: NodeId,
        (id, sent): (NodeId, Timestamp),
        table: &Table,
        net: &mut Transport,
    ) {
        // A vouch can also arrive across a cut in one direction, from the other side.
        if !self.can_help(helper) || sent < self.began || !table.is_up(id) || self.counts(id) {
            return;
        }
        let (name, by) = (table.name(id), table.name(helper));
        log!(debug, %name, %by, "Member answers the roll call");
        self.counted.insert(id, Answer::Indirect);
        // Each answer earns two more questions, so a hub gets only as many as it can serve.
        for next in self.draw(self.relays_left.min(2), table, net, |_| true) {
            self.relays_left -= 1;
            messages::send_relay(helper, next, table, net);
        }
    }

    /// Records that `id` has a new state, or has left the table. Unless it is up, it must answer
    /// again.
    pub(super) fn on_state(&mut self, id: NodeId, is_up: bool) {
        let has_answered = self.returning.remove(&id);
        if !is_up {
            self.on_doubt(id);
        } else if has_answered {
            self.counted.insert(id, Answer::Direct);
        } else if !self.counts(id) {
            self.unasked.push(id);
        }
    }

    /// Records that `id` must answer again.
    pub(super) fn on_doubt(&mut self, id: NodeId) {
        self.counted.remove(&id);
    }

    /// Probes the members that have just come up. When a partition heals, the majority should not
    /// wait for the next beat.
    pub(super) fn ask_new(&mut self, table: &Table, net: &mut Transport) {
        let mut unasked = std::mem::take(&mut self.unasked);
        unasked.retain(|id| !self.counts(*id) && table.get(*id).is_some_and(Member::is_met));
        self.probe(unasked, table, net);
    }

    /// Asks the members that have not answered yet. This is due once in each beat.
    pub(super) fn ask(&mut self, table: &Table, net: &mut Transport) {
        if table.neighbours().any(|member| is_in_doubt(member, &net.cx)) {
            self.doubted_at = net.cx.now;
        }
        self.probes_left = CALLS;
        self.relays_left = 0;
        let helper_count = std::mem::replace(&mut self.helper_count, HELPERS_MIN);
        let is_complete = self.count() == table.count(Liveness::Up);
        if is_complete || net.cx.health.standing().0 != Standing::Connected {
            return;
        }
        let new_from = net.cx.now.saturating_sub(timing::SETTLED.of(net.cx.me.interval()));
        if self.doubted_at <= new_from && net.join.has_agreed_lately(&net.cx) {
            self.count_settled(table, &net.cx);
        }
        // The others get a hello anyway, and a handshake is an answer.
        let is_due = |member: &Member| member.is_met() && member.since.max(self.began) > new_from;
        let due = self.draw(CALLS, table, net, is_due);
        self.probe(due, table, net);
        let wait = timing::PROBE_SPACING.of(net.cx.me.interval()).max(net.slack());
        if net.cx.since(self.grew_at) >= wait && !net.is_far_behind() {
            self.retry(helper_count, table, net);
            self.helper_count = HELPERS_MAX.min(2 * helper_count);
        }
    }

    /// Asks a few members both directly and through helpers, because direct answers have dried up.
    fn retry(&mut self, helper_count: usize, table: &Table, net: &mut Transport) {
        self.relays_left = CALLS;
        let subjects = self.draw(RETRIES, table, net, |_| true);
        for subject in &subjects {
            let drawn = self.draw_counted(helper_count, Answer::Direct, &mut net.cx);
            let bridge = net.bridge(table).filter(|id| id != subject && !drawn.contains(id));
            for helper in drawn.into_iter().chain(bridge) {
                messages::send_relay(helper, *subject, table, net);
            }
        }
        self.probe(subjects, table, net);
        // A member that counts through a helper may be the only way to the rest. It can help only
        // after a direct answer.
        let candidates = self.draw_counted(RETRIES, Answer::Indirect, &mut net.cx);
        self.probe(candidates, table, net);
    }

    /// Draws up to `most` of the members that have given this kind of answer.
    fn draw_counted(&self, most: usize, kind: Answer, cx: &mut Context) -> Vec<NodeId> {
        let matching = self.counted.iter().filter(|(_, answer)| **answer == kind);
        let mut ids: Vec<NodeId> = matching.map(|(id, _)| *id).collect();
        cx.rng.draw(&mut ids, most)
    }

    /// Counts members without an answer, because a cluster of thousands would take minutes to ask.
    /// The neighbours list the same members, and their observers would have accused them by now,
    /// even with the longer timeout that follows a stall.
    fn count_settled(&mut self, table: &Table, cx: &Context) {
        for member in table.iter() {
            let waited = cx.since(member.since.max(self.began));
            if self.awaits(member) && waited >= absence::settles_in(member, cx) {
                log!(debug, name = %member.name, "Member counts without answering the roll call");
                self.counted.insert(member.id, Answer::Indirect);
            }
        }
    }

    /// Probes these members, as far as this beat has probes left.
    fn probe(&mut self, ids: Vec<NodeId>, table: &Table, net: &mut Transport) {
        if net.is_far_behind() {
            return; // the answers would only add to the backlog
        }
        for id in ids.into_iter().take(self.probes_left) {
            self.probes_left -= 1;
            messages::send_probe(id, table, net);
        }
    }

    /// Draws up to `most` of the members that still have to answer.
    fn draw(
        &self,
        most: usize,
        table: &Table,
        net: &mut Transport,
        is_wanted: impl Fn(&Member) -> bool,
    ) -> Vec<NodeId> {
        let is_due = |member: &Member| self.awaits(member) && is_wanted(member);
        // A draw that finds no member walks the whole table.
        let count = table.iter().filter(|member| is_due(member)).take(most).count();
        table.draw(count, &mut net.cx.rng, is_due)
    }

    fn awaits(&self, member: &Member) -> bool {
        member.state.liveness == Liveness::Up && !self.counts(member.id)
    }

    fn can_help(&self, id: NodeId) -> bool {
        self.counted.get(&id) == Some(&Answer::Direct)
    }
}

/// Returns whether a neighbour is suspect, or would be if this node had no reason for patience.
fn is_in_doubt(neighbour: &Member, cx: &Context) -> bool {
    let is_deaf = neighbour.active_watch().is_some_and(|watch| {
        let interval = watch.interval.get().max(cx.me.interval());
        let usual = timing::HEARD_MAX.of(interval).saturating_add(timing::DEAF_EXTRA.of(interval));
        cx.since(watch.signs.last_heard_us()) > usual
    });
    is_deaf || neighbour.state.liveness == Liveness::Suspect
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::proto::fixture::{NOW, drain, id, layers};
    use crate::proto::send::sync;
    use crate::wire::Message;

    #[test]
    fn a_member_counts_from_its_answer_until_it_is_no_longer_up() {
        let mut call = RollCall::new(NOW);
        call.on_answer(id(1), false, NOW);
        call.on_state(id(2), true);
        assert_eq!((call.count(), &call.unasked), (0, &vec![id(2)]));
        call.on_state(id(1), true);
        assert_eq!(call.count(), 1);
        call.on_state(id(1), false);
        call.on_state(id(1), true);
        assert_eq!(call.count(), 0);
    }

    #[test]
    fn a_vouch_counts_only_if_it_is_new_and_its_sender_has_answered() {
        let (members, mut net) = layers(4);
        let mut call = RollCall::new(NOW);
        call.on_answer(id(1), true, NOW);
        let earlier = NOW.saturating_sub(Duration::from_millis(1));
        for (helper, subject, sent, counts) in
            [(1, 2, earlier, false), (3, 2, NOW, false), (1, 2, NOW, true), (2, 4, NOW, false)]
        {
            call.on_vouch(id(helper), (id(subject), sent), &members, &mut net);
            assert_eq!(call.counts(id(subject)), counts, "n{helper} for n{subject}");
        }
    }

    fn probed_member(message: &Message) -> Option<NodeId> {
        if let Message::Probe(probe) = message { Some(probe.subject) } else { None }
    }

    #[test]
    fn a_member_that_counts_through_a_helper_is_probed_only_while_others_are_awaited() {
        for (count, is_probed) in [(3, true), (2, false)] {
            let (members, mut net) = layers(count);
            let mut call = RollCall::new(NOW);
            call.on_answer(id(1), true, NOW);
            call.on_vouch(id(1), (id(2), NOW), &members, &mut net);
            net.cx.now = NOW.saturating_add(Duration::from_secs(1));
            call.ask(&members, &mut net);
            let probed: Vec<_> = drain(&mut net).0.iter().filter_map(probed_member).collect();
            assert_eq!(probed.contains(&id(2)), is_probed, "{count} members");
            assert!(!probed.contains(&id(1)));
        }
    }

    #[test]
    fn more_helpers_are_asked_in_each_beat_until_a_direct_answer_comes() {
        let (members, mut net) = layers(40);
        let mut call = RollCall::new(NOW);
        (1..=20).for_each(|helper| call.on_answer(id(helper), true, NOW));
        let mut relays = Vec::new();
        for beat in 0..7 {
            net.cx.now = net.cx.now.saturating_add(Duration::from_secs(1));
            if beat == 5 {
                call.on_answer(id(21), true, net.cx.now);
            }
            call.ask(&members, &mut net);
            let sent = drain(&mut net).0;
            relays.push(sent.iter().filter(|it| matches!(it, Message::Relay(_))).count());
        }
        assert_eq!(relays, [8, 16, 32, 64, 64, 0, 8]);
    }

    #[test]
    fn thousands_of_members_count_within_15_s_and_do_not_fill_the_neighbour_table() {
        let (members, mut net) = layers(4_000);
        let mut call = RollCall::new(NOW);
        let mut probed = 0;
        for _ in 0..15 {
            sync::on_agreement(&mut net);
            call.ask(&members, &mut net);
            for subject in drain(&mut net).0.iter().filter_map(probed_member) {
                call.on_answer(subject, true, net.cx.now);
                probed += 1;
            }
            net.cx.now = net.cx.now.saturating_add(Duration::from_secs(1));
        }
        assert_eq!(call.count(), 4_000);
        assert!((600..700).contains(&probed), "{probed}");
    }
}
