//! Decides which members this node probes, and when, to prove that it reaches most members.
//!
//! Among 1,000 members, `web1` needs recent answers from 500, its *proof*, or it loses its
//! majority. If each member collected those itself, the probes would overload the cluster. So a few
//! members stand in a fixed order, the [line](mod@line). The first in line collects the answers,
//! and its proof travels to all others with the heartbeats. In a cluster of up to nine members, the
//! heartbeats bring enough answers, and no member asks.
//!
//! If the proof of `web1` gets old, `web1` first tries to *pick up* a newer one from a few members,
//! and then *collects* answers itself. Only a node with a *turn*, which means a position in line,
//! may ask many members. A node asks sooner while a client, such as `phi wait db1 failed`, needs a
//! newer proof for its answer.
//!
//! A mistake here can cost a majority, but cannot give one.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use phi_core::Timestamp;

use super::line::{self, Ages};
use super::proof::{Proofs, Terms};
use super::spares;
use crate::ident::NodeId;
use crate::proto::config::{Safeguard, SizeLimit};
use crate::proto::context::Context;
use crate::proto::send::helpers;
use crate::proto::send::helpers::Help;
use crate::proto::send::{Transport, messages};
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::proto::timing::{self, Permille};

/// The most *questions*, or probes, in one *beat*, or heartbeat interval. A late proof makes all
/// members ask at once, often because the cluster is overloaded, so each may add only a little
/// work. Here and below, only the simulator uses `shrunk`, so that a few dozen members behave like
/// hundreds.
const QUESTIONS_PER_BEAT: SizeLimit = SizeLimit { usual: 8, shrunk: 4 };
/// The most questions in one beat for a node that cannot count on picking a proof up: it is in
/// line, lists no majority, or has a client waiting. At the lower limit, 500 answers would take a
/// minute. Neither limit applies to the probes with which a node in line collects a whole proof.
const QUESTIONS_PER_BEAT_RAISED: SizeLimit = SizeLimit { usual: 64, shrunk: 16 };

/// The probes that a node sends at once. The answers to many more could fill its socket.
const PROBES_PER_BATCH: SizeLimit = SizeLimit { usual: 64, shrunk: 6 };
/// The time between two batches, in which the node reads the answers from its socket.
const BATCH_SPACING: Duration = Duration::from_millis(10);

/// The members just ahead in line that a node probes before its turn. If one of them has a newer
/// proof, these few probes save the hundreds that collecting its own would take.
const MEMBERS_AHEAD_PROBED: usize = 3;

/// The oldest answer that is used for a new proof: 8.5 intervals. By default, a proof expires 12.25
/// intervals after its oldest answer, so older answers would give a proof that ends too soon.
const ANSWER_AGE_MAX: Permille = Permille::new(8_500);

/// The unanswered questions after which a member counts as silent. It is then asked last and
/// through *helpers*, other members that probe it for this node, so that the questions go to
/// members that can answer.
const UNANSWERED_UNTIL_SILENT: u32 = 3;

/// The silent members that are asked in one *pass*, or round of questions, unless a helper has
/// lately reached members that this node cannot. Without such a helper they are probably dead, and
/// each costs several datagrams.
const SILENT_MEMBERS_PER_PASS: usize = 4;

/// The random helpers that probe each of those members, in case only the direct link is broken.
const HELPERS_PER_SILENT_MEMBER: usize = 2;

/// What a node asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Goal {
    Nothing,
    /// The table lists a majority, which needs a proof.
    Proof,
    /// The table lists no majority. Each member that is up must answer once, to count as present.
    Headcount,
}

/// What the poll decides by.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Facts<'a> {
    pub(crate) goal: Goal,
    pub(crate) proofs: &'a Proofs,
    pub(crate) terms: Terms,
    pub(crate) table: &'a Table,
}

/// The questions of this node.
#[derive(Debug, Default)]
pub(crate) struct Poll {
    /// This node's position in line, unless it cannot reach a majority without helpers.
    turn: Option<usize>,
    /// The members that it has asked within the last lease.
    asked: BTreeMap<NodeId, Asked>,
    /// When this attempt to collect began. Each pass asks for the answers that are still missing.
    round_began: Option<Timestamp>,
    /// The members that get a probe with the next batches.
    queue: VecDeque<NodeId>,
    /// When the next pass or batch may go out.
    next_at: Timestamp,
    /// When this beat began.
    beat_at: Timestamp,
    /// How many questions the node may ask in this beat.
    budget: usize,
    /// How many questions it has asked in this beat.
    spent: usize,
    /// How many members were up after the last input.
    up_count: usize,
    /// A program waits for a proof of this date.
    awaited_since: Timestamp,
}

/// The questions to one member.
#[derive(Clone, Copy, Debug, Default)]
struct Asked {
    last: Timestamp,
    /// How many there were since its last direct answer.
    unanswered: u32,
}

impl Poll {
    #[cfg(feature = "sim")]
    pub(crate) const fn is_collecting(&self) -> bool {
        self.turn.is_some() && self.round_began.is_some()
    }

    /// Records a direct answer of `id`, such as the echo in a heartbeat.
    pub(crate) fn on_answer(&mut self, id: NodeId) {
        self.asked.entry(id).and_modify(|asked| asked.unanswered = 0);
    }

    /// Returns whether `id` has left the last question unanswered.
    pub(crate) fn awaits(&self, id: NodeId) -> bool {
        self.asked(id).unanswered > 0
    }

    /// Records that a program waits for a proof with the date `since`. Returns whether that is new.
    pub(crate) fn await_proof(&mut self, since: Timestamp) -> bool {
        let is_new = since > self.awaited_since;
        self.awaited_since = self.awaited_since.max(since);
        is_new
    }

    pub(crate) fn forget(&mut self, id: NodeId) {
        self.asked.remove(&id);
    }

    /// Forgets who was silent, because the fault may have been this node's own.
    pub(crate) fn restart(&mut self) {
        let Self { beat_at, budget, spent, .. } = *self;
        *self = Self { beat_at, budget, spent, ..Self::default() };
    }

    pub(crate) const fn questions_left(&self) -> usize {
        self.budget.saturating_sub(self.spent)
    }

    pub(crate) fn on_beat(&mut self, facts: Facts<'_>, net: &Transport) {
        self.beat_at = net.cx.now;
        self.spent = 0;
        // Probes skip silent members, so nothing else would show that a link is back.
        self.asked.retain(|_, asked| net.cx.now < asked.last + facts.terms.lease);
        self.update_turn_and_budget(facts, net);
    }

    /// Returns when to [`proceed`](Self::proceed).
    pub(crate) fn plan(&mut self, facts: Facts<'_>) -> Timestamp {
        let Facts { goal, proofs, terms, table } = facts;
        let up_count = table.count(Liveness::Up);
        // A member that is back may complete the majority, so it should not wait for the next pass.
        if up_count > self.up_count {
            self.next_at = self.next_at.min(terms.now + BATCH_SPACING);
        }
        self.up_count = up_count;
        let wanted_at = match goal {
            Goal::Proof => self.due_at(Ages::of(self.turn, terms.interval).pick_up, proofs),
            Goal::Headcount if proofs.answer_count() < up_count => terms.now,
            Goal::Headcount | Goal::Nothing => Timestamp::MAX,
        };
        if wanted_at > terms.now {
            self.round_began = None;
        }
        if !self.queue.is_empty() {
            return self.next_at; // even if there is a proof now: the rest brings the spare answers
        }
        if self.may_ask() { wanted_at.max(self.next_at) } else { Timestamp::MAX }
    }

    /// Sends the questions that are due.
    pub(crate) fn proceed(&mut self, facts: Facts<'_>, net: &mut Transport) {
        let Facts { goal, terms, table, .. } = facts;
        if self.plan(facts) > terms.now {
            return;
        }
        if net.is_far_behind() || goal == Goal::Nothing {
            self.queue.clear(); // the answers would only add to the backlog
        } else if self.queue.is_empty() {
            self.pass(facts, net);
        }
        let batch = net.cx.limit(PROBES_PER_BATCH).min(self.queue.len());
        for id in self.queue.drain(..batch).collect::<Vec<_>>() {
            self.probe(id, table, net);
        }
        let pass_spacing = answer_wait(terms, net).min(terms.interval);
        let wait = if self.queue.is_empty() { pass_spacing } else { BATCH_SPACING };
        self.next_at = terms.now + wait;
    }

    /// Sends or queues one round of questions: it tries to pick a proof up, and collects if that is
    /// due.
    fn pass(&mut self, facts: Facts<'_>, net: &mut Transport) {
        let Facts { goal, proofs, terms, table } = facts;
        self.update_turn_and_budget(facts, net);
        if goal == Goal::Headcount {
            return self.collect(table.count(Liveness::Up), Timestamp::ORIGIN, facts, net);
        }
        self.pick_up(facts, net);
        if terms.now < self.due_at(Ages::of(self.turn, terms.interval).collect, proofs) {
            self.round_began = None;
            return;
        }
        let too_old = terms.now - ANSWER_AGE_MAX.of(terms.interval);
        // Without a proof, each answer helps. A renewal needs new ones, or it would gain little.
        let began = self.round_began.unwrap_or(terms.now);
        let since = if proofs.is_proved(terms) { began.max(too_old) } else { too_old };
        self.collect(terms.wanted(), since.max(self.awaited_since), facts, net);
    }

    /// Works out this node's turn and its budget.
    fn update_turn_and_budget(
        &mut self,
        Facts { goal, proofs, terms, table }: Facts<'_>,
        net: &Transport,
    ) {
        let position = line::ahead(table, &net.cx).map(|ahead| ahead.len());
        let reached = up(table).filter(|member| !self.is_silent(member)).take(terms.needed());
        self.turn = position.filter(|_| goal == Goal::Proof && reached.count() == terms.needed());
        let is_awaited = self.is_awaited(proofs);
        let may_ask_more = position.is_some() || goal == Goal::Headcount || is_awaited;
        let usual =
            net.cx.limit(if may_ask_more { QUESTIONS_PER_BEAT_RAISED } else { QUESTIONS_PER_BEAT });
        // A client waits for only a few beats, even in a large cluster.
        self.budget =
            if is_awaited { usual.max(terms.wanted() + QUESTIONS_PER_BEAT.usual) } else { usual };
    }

    /// Probes the preferred helper, and a few other members that may have a newer proof.
    fn pick_up(&mut self, facts: Facts<'_>, net: &mut Transport) {
        let Facts { terms, table, .. } = facts;
        let sources = self.sources(facts, &net.cx);
        for id in net.preferred_helper(table).into_iter().chain(sources) {
            let last = self.asked(id).last;
            // The member just ahead gets its proof only a moment before this node's turn.
            let is_urgent = self.turn.is_some() && terms.now >= last + answer_wait(terms, net);
            if (is_urgent || last < self.beat_at) && self.spend() {
                self.probe(id, table, net);
            }
        }
    }

    /// Returns the members to pick a proof up from. Only members in line prefer those in line. If
    /// all members did, the answers of the line would come so late that it would be declared deaf.
    fn sources(&self, facts: Facts<'_>, cx: &Context) -> Vec<NodeId> {
        let answers = |member: &&Member| !self.is_silent(member);
        if self.turn.is_some() {
            let ahead = line::ahead(facts.table, cx).into_iter().flatten().rev();
            return ahead
                .filter(answers)
                .take(MEMBERS_AHEAD_PROBED)
                .map(|member| member.id)
                .collect();
        }
        // Half of the questions are kept for collecting, in case no member has a newer proof.
        let count = (cx.limit(QUESTIONS_PER_BEAT) / 2).saturating_sub(self.spent);
        if count == 0 {
            return Vec::new();
        }
        let all = facts.table.iter().filter(|member| line::is_source(member, cx)).filter(answers);
        let mut sources: Vec<NodeId> = all.map(|member| member.id).collect();
        sources.sort_by_cached_key(|id| self.rank(*id, facts.proofs, cx));
        sources.truncate(count);
        sources
    }

    /// Asks as many members as it takes to have `wanted` answers to questions from `since` on.
    fn collect(&mut self, wanted: usize, since: Timestamp, facts: Facts<'_>, net: &mut Transport) {
        let Facts { proofs, terms, table, .. } = facts;
        let is_retry = self.round_began.is_some();
        if !is_retry {
            self.round_began = Some(terms.now);
            log!(debug, wanted, "Asking members for their answers");
        }
        if !self.may_ask() {
            return; // picking up took the last question, so sorting the table would be in vain
        }
        let has_answered = |member: &Member| proofs.linked_since(member.id) >= Some(since);
        let lost_before = terms.now - answer_wait(terms, net);
        let may_still_answer = |member: &Member| {
            let Asked { last, unanswered } = self.asked(member.id);
            unanswered > 0 && last > lost_before
        };
        let mut due: Vec<&Member> =
            up(table).filter(|member| !has_answered(member) && !may_still_answer(member)).collect();
        let expected = table.count(Liveness::Up) - due.len();
        let missing = wanted.saturating_sub(expected);
        // Where questions get lost, asking only for the missing answers would take many passes.
        let count = if is_retry { 2 * missing } else { missing };
        due.sort_by_cached_key(|member| self.rank(member.id, proofs, &net.cx));
        let (silent, answering): (Vec<_>, Vec<_>) =
            due.into_iter().partition(|member| self.is_silent(member));
        for member in answering.iter().take(count) {
            if self.turn.is_some() || self.spend() {
                self.queue.push_back(member.id);
            }
        }
        let rest = missing.saturating_sub(answering.len());
        let (rest, random) = match net.preferred_helper(table) {
            Some(_) => (rest, usize::from(is_retry)),
            // A member without a handshake may only be slow to complete it.
            None if !is_retry => return,
            None => (rest.min(SILENT_MEMBERS_PER_PASS), HELPERS_PER_SILENT_MEMBER),
        };
        let help = Help { random, observers: 0, is_retry };
        for member in silent.into_iter().take(rest) {
            if !self.spend() {
                break;
            }
            self.probe(member.id, table, net);
            if !net.cx.has(Safeguard::RelayedAnswers) {
                continue;
            }
            // Only a helper that has answered itself can link others.
            for helper in helpers::choose(member.id, help, has_answered, table, net) {
                self.spent += 1;
                messages::send_relay(helper, member.id, table, net);
            }
        }
    }

    fn rank(&self, id: NodeId, proofs: &Proofs, cx: &Context) -> Rank {
        let Asked { last, unanswered } = self.asked(id);
        let picks_up = self.turn.is_none();
        Rank {
            unanswered,
            brings_no_proof: picks_up && !proofs.knows_clock(id),
            last_asked: picks_up.then_some(last),
            preference: spares::preference(cx.me.id(), id),
        }
    }

    fn probe(&mut self, id: NodeId, table: &Table, net: &mut Transport) {
        let Some(member) = table.get(id) else { return }; // it was forgotten while in the queue
        let asked = self.asked.entry(id).or_default();
        *asked = Asked { last: net.cx.now, unanswered: asked.unanswered.saturating_add(1) };
        // A member without a handshake gets hellos anyway, and a handshake is an answer.
        if member.is_established() {
            messages::send_probe(id, table, net);
        }
    }

    fn is_awaited(&self, proofs: &Proofs) -> bool {
        proofs.newest().is_some_and(|proof| proof.since < self.awaited_since)
    }

    /// Returns when the newest proof has this `age`. That has passed if there is none, or if a
    /// program waits for a newer one.
    fn due_at(&self, age: Duration, proofs: &Proofs) -> Timestamp {
        let proof = proofs.newest().filter(|_| !self.is_awaited(proofs));
        proof.map_or(Timestamp::ORIGIN, |proof| proof.since + age)
    }

    /// Returns whether this node may ask anything more before its next beat.
    const fn may_ask(&self) -> bool {
        self.turn.is_some() || self.questions_left() > 0
    }

    /// Returns whether this beat has another question left, and counts it.
    fn spend(&mut self) -> bool {
        let may = self.questions_left() > 0;
        self.spent += usize::from(may);
        may
    }

    fn asked(&self, id: NodeId) -> Asked {
        self.asked.get(&id).copied().unwrap_or_default()
    }

    /// Returns whether no direct answer can be expected of `member`.
    fn is_silent(&self, member: &Member) -> bool {
        !member.is_established() || self.asked(member.id).unanswered >= UNANSWERED_UNTIL_SILENT
    }
}

/// The order in which members are asked: field by field, the lowest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    unanswered: u32,
    /// This node has no turn, and could not take over the proof of this member yet.
    brings_no_proof: bool,
    /// A node without a turn asks the members in rotation. A node with a turn asks the same members
    /// each time, which needs fewer entries in its host's neighbour (ARP) table.
    last_asked: Option<Timestamp>,
    preference: u64,
}

/// Returns after which time a question counts as lost.
fn answer_wait(terms: Terms, net: &Transport) -> Duration {
    timing::PROBE_SPACING.of(terms.interval).max(net.slack())
}

fn up(table: &Table) -> impl Iterator<Item = &Member> {
    table.iter().filter(|member| member.state.liveness == Liveness::Up)
}

#[cfg(test)]
mod tests {
    //! Goal: only the members in line ask many others, and all others ask those that can help them.
    //!
    //! Method: one node has met all others, and the test decides which of them answer.

    use std::collections::BTreeSet;

    use super::*;
    use crate::proto::fixture::{NOW, config, drain, id, layers};
    use crate::proto::membership::{Membership, majority};
    use crate::wire::{Message, SharedProof};

    type Node = (Membership, Transport);

    /// Returns member `own` of `size`, which has a new proof.
    fn member(own: u16, size: u16) -> Node {
        let (mut members, mut net) = layers(size);
        members.release(id(own), crate::proto::io::Change::Forgotten, &mut net.cx);
        net.cx = Context::new(config(own), &[0; 32], NOW);
        for other in (1..=size).filter(|other| *other != own) {
            majority::on_answer(id(other), NOW, &mut members, &net.cx);
        }
        (members, net)
    }

    fn probed_member(message: &Message) -> Option<u128> {
        if let Message::Probe(probe) = message { Some(probe.subject.to_bits()) } else { None }
    }

    /// Runs for a second, and returns the subjects of all probes.
    fn run_a_second((members, net): &mut Node, answers: fn(u128) -> bool) -> Vec<u128> {
        majority::on_beat(net.cx.me.config().identity.interval, members, net);
        let mut probed = Vec::new();
        for _ in 0..100 {
            majority::on_due(members, net);
            let subjects: Vec<u128> = drain(net).0.iter().filter_map(probed_member).collect();
            for subject in subjects.iter().filter(|subject| answers(**subject)) {
                majority::on_answer(NodeId::from_bits(*subject), net.cx.now, members, &net.cx);
            }
            probed.extend(subjects);
            net.cx.now = net.cx.now + Duration::from_millis(10);
        }
        probed
    }

    fn run(node: &mut Node, seconds: usize, answers: fn(u128) -> bool) -> Vec<Vec<u128>> {
        (0..seconds).map(|_| run_a_second(node, answers)).collect()
    }

    #[test]
    fn the_first_in_line_asks_a_tenth_more_than_it_needs_and_always_the_same_members() {
        let mut rounds = run(&mut member(1, 400), 13, |_| true);
        rounds.retain(|probed| !probed.is_empty());
        assert_eq!(rounds.len(), 4);
        assert!(rounds.iter().all(|round| *round == rounds[0] && round.len() == 220));
    }

    #[test]
    fn a_member_in_line_probes_those_just_ahead_and_then_collects_whether_they_answer_or_not() {
        let situations: [fn(u128) -> bool; 2] = [|_| true, |other| other > 16];
        for answers in situations {
            for (own, turn_s, ahead) in [(2, 5, 1..2), (6, 6, 3..6), (14, 8, 11..14)] {
                let mut node = member(own, 200);
                let seconds = run(&mut node, 20, answers);
                assert_eq!(seconds[..turn_s - 1].concat(), []);
                assert!(seconds[turn_s - 1].starts_with(&ahead.rev().collect::<Vec<_>>()));
                assert!(seconds[turn_s - 1].len() <= 15 && seconds[turn_s].len() >= 100);
                assert!(majority::count(&node.0, &node.1.cx).is_held());
            }
        }
    }

    #[test]
    fn any_other_member_sends_at_most_eight_probes_in_an_interval() {
        let situations: [fn(u128) -> bool; 3] = [|_| true, |other| other < 9, |_| false];
        for answers in situations {
            for (own, size) in [(17, 17), (17, 60), (300, 300)] {
                let seconds = run(&mut member(own, size), 30, answers);
                assert_eq!(seconds[..7].concat(), []);
                assert_eq!(seconds.iter().map(Vec::len).max(), Some(8), "{own} of {size}");
            }
        }
    }

    #[test]
    fn only_a_member_with_a_turn_wakes_again_after_it_has_spent_its_questions() {
        for (own, seconds, wakes_again) in [(1, 3, true), (300, 8, false)] {
            let mut node = member(own, 300);
            run(&mut node, seconds, |_| false);
            let (members, net) = &mut node;
            majority::on_beat(net.cx.me.config().identity.interval, members, net);
            members.tally.poll.spent = members.tally.poll.budget;
            majority::keep_up(members, &mut net.cx);
            let next_beat = net.cx.now + Duration::from_secs(1);
            assert_eq!(net.cx.timers.next().is_some_and(|due| due < next_beat), wakes_again);
        }
    }

    #[test]
    fn the_next_pass_comes_sooner_only_if_more_members_are_up() {
        for (up_before, wait_ms) in [(38, 10), (39, 200), (40, 200)] {
            let (mut members, mut net) = member(1, 40);
            net.cx.now = net.cx.now + Duration::from_secs(3);
            majority::on_beat(net.cx.me.config().identity.interval, &mut members, &mut net);
            majority::on_due(&mut members, &mut net);
            members.tally.poll.up_count = up_before;
            majority::keep_up(&mut members, &mut net.cx);
            assert_eq!(members.tally.poll.next_at, net.cx.now + Duration::from_millis(wait_ms));
        }
    }

    #[test]
    fn no_member_gets_the_probes_of_all_others() {
        let asked_by = |own| run(&mut member(own, 100), 8, |_| true).concat();
        let probed: Vec<u128> = (61..=100).flat_map(asked_by).collect();
        let count = |subject| probed.iter().filter(|it| **it == subject).count();
        assert!((1..=100).all(|subject| count(subject) <= 12), "{probed:?}");
    }

    #[test]
    fn a_member_asks_those_whose_clocks_it_has_seen_first_and_again_in_each_interval() {
        for size in [150, 400] {
            let mut node = member(size, size);
            let seen = [20, size / 3, size - 1];
            let clock =
                SharedProof { members: 0, age: Duration::ZERO, arrived: Some(Duration::ZERO) };
            for other in seen {
                majority::on_shared((id(other), NOW), clock, &mut node.0, &node.1.cx);
            }
            for probed in &run(&mut node, 12, |_| true)[7..] {
                let first: BTreeSet<u128> = probed[..3].iter().copied().collect();
                assert_eq!(first, seen.map(u128::from).into());
            }
        }
    }

    #[test]
    fn in_a_small_cluster_any_member_keeps_its_majority_without_the_line() {
        let mut last = member(40, 40);
        for second in 0..60 {
            run_a_second(&mut last, |_| true);
            assert!(majority::count(&last.0, &last.1.cx).is_held(), "after {second} s");
        }
    }

    #[test]
    fn the_first_in_line_that_reaches_only_a_few_takes_no_turn_until_it_forgets_their_silence() {
        let mut first = member(1, 400);
        let seconds = run(&mut first, 14, |other| other < 9);
        assert!(seconds[5..].iter().all(|probed| probed.len() <= 64));
        assert_eq!(first.0.tally.poll.turn, None);
        run(&mut first, 14, |_| true);
        assert_eq!(first.0.tally.poll.turn, Some(0));
    }
}
