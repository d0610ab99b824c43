//! Who asks for answers, and when. A mistake here can cost a majority, but cannot give one.
//!
//! Up to nine members need only their heartbeats. In a larger cluster, the members stand in line by
//! their ids. The first one renews the proof, which travels with the heartbeats. If its proof gets
//! old, a node first probes the members ahead of it, whose answers may bring a newer one. Only then
//! does it ask around:
//!
//! | place in line | probes those ahead | asks around | probes in an interval |
//! |---|---|---|---|
//! | first | | at 3 intervals | as many as it needs |
//! | second | at 4 | at 5 | the same |
//! | third | at 5.5 | at 6.5 | the same |
//! | any other | at 7 | at 8.5 | 64 |
//!
//! Each node works out its own place. It passes over members that are not up, pass no proofs on, or
//! do not answer it. And it takes no turn if it cannot reach a majority without helpers.
//!
//! Passing over many members takes longer than a proof lasts. So a few members of a large cluster
//! are drawn by [`Lot`] in each interval, and collect one proof if those ahead do not answer.
//! The others depend on that proof, so they first ask the members that can pass it on to them,
//! such as their [spares](super::spares).

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use phi_core::Timestamp;

use super::proof::{Proofs, Terms};
use crate::ident::NodeId;
use crate::proto::config::{Safeguard, SizeLimit};
use crate::proto::context::Context;
use crate::proto::send::helpers::{self, Help};
use crate::proto::send::{Transport, messages};
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::proto::timing::{self, Permille};

/// The ages of its proof at which a node acts.
#[derive(Clone, Copy, Debug)]
struct Ages {
    probe_ahead: Permille,
    ask_around: Permille,
}

impl Ages {
    const fn new(probe_ahead: u32, ask_around: u32) -> Self {
        Self { probe_ahead: Permille::new(probe_ahead), ask_around: Permille::new(ask_around) }
    }
}

/// Those of the first members in line, …
const TURNS: [Ages; 3] =
    [Ages::new(3_000, 3_000), Ages::new(4_000, 5_000), Ages::new(5_500, 6_500)];
/// … and of all others. A proof needs up to four intervals to reach 1,000 members.
const OTHERS: Ages = Ages::new(7_000, 8_500);

/// The most questions in one beat, unless it is this node's turn.
const QUESTIONS_MAX: SizeLimit = SizeLimit { usual: 64, shrunk: 6 };

/// A node whose turn it is sends so many probes at once, …
const BATCH: SizeLimit = SizeLimit { usual: 64, shrunk: 6 };
/// … and then reads its socket for this time, so that the answers do not fill it.
const BATCH_SPACING: Duration = Duration::from_millis(10);

/// A member is silent after so many unanswered questions.
const UNANSWERED_MAX: u32 = 3;

/// The silent members that are asked in one pass, unless a bridge is known to reach them.
const SILENT_ASKED: usize = 4;

/// The random helpers that are asked about each of them.
const HELPERS: usize = 2;

/// After so many passes without success, they come only once in an interval.
const FAST_PASSES: u32 = 20;

/// So many members are drawn in each interval, on average. That bounds their questions in the whole
/// cluster, whichever links are broken.
const DRAWN: usize = 6;

/// Whether a node acts ahead of its place in line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Lot {
    #[default]
    NotDrawn,
    /// Until the next beat, it probes those ahead as soon as a new proof is due.
    Drawn,
    /// None of them has answered. It acts as the first, until it has a new proof or gives up.
    StandsIn,
}

/// What a node asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Goal {
    Nothing,
    /// Its table lists a majority.
    Proof,
    /// Its table lists none. Each member that is up must answer once, to count as present.
    Headcount,
}

/// The questions of this node.
#[derive(Debug, Default)]
pub(crate) struct Poll {
    /// This node's place in line, if it is one of the first.
    turn: Option<usize>,
    /// Whether it is one of the first, but takes no turn because too many members are silent.
    reaches_too_few: bool,
    lot: Lot,
    asked: BTreeMap<NodeId, Asked>,
    round: Option<Round>,
    /// The members that get a probe with the next batches.
    queue: VecDeque<NodeId>,
    /// When the next pass or batch may go out.
    next_at: Timestamp,
    /// The questions of this beat that count against [`QUESTIONS_MAX`].
    spent: usize,
    /// How many members were up after the last input.
    up_count: usize,
}

/// The questions to one member.
#[derive(Clone, Copy, Debug, Default)]
struct Asked {
    last: Timestamp,
    /// How many there were since its last direct answer.
    unanswered: u32,
}

/// One attempt to collect answers. Each pass asks for those that are still missing.
#[derive(Clone, Copy, Debug)]
struct Round {
    began: Timestamp,
    passes: u32,
}

impl Poll {
    #[cfg(feature = "sim")]
    pub(crate) const fn has_turn(&self) -> bool {
        self.turn.is_some()
    }

    /// Records a direct answer of `id`, such as the echo in a heartbeat.
    pub(crate) fn on_answer(&mut self, id: NodeId, terms: Terms) {
        let Some(asked) = self.asked.get_mut(&id) else { return };
        // If the member is still being asked, packet loss explains its silence.
        let is_link_back =
            asked.unanswered >= UNANSWERED_MAX && terms.now > asked.last + terms.interval;
        asked.unanswered = 0;
        // The other links may be back too. Then the members behind this node leave the turn to it,
        // and without a turn it would never ask the silent ones again.
        if is_link_back && self.reaches_too_few {
            self.restart();
        }
    }

    /// Records that a helper has reached `id`. Returns whether this node has asked for that.
    pub(crate) fn on_vouch(&mut self, id: NodeId) -> bool {
        let Some(asked) = self.asked.get_mut(&id) else { return false };
        let was_awaited = self.round.is_some_and(|round| asked.last >= round.began);
        // It stays silent, but comes before those that no helper reaches.
        asked.unanswered = asked.unanswered.min(UNANSWERED_MAX);
        was_awaited && asked.unanswered > 0
    }

    pub(crate) fn forget(&mut self, id: NodeId) {
        self.asked.remove(&id);
    }

    /// Forgets who was silent, because the fault may have been this node's own.
    pub(crate) fn restart(&mut self) {
        *self = Self { spent: self.spent, ..Self::default() };
    }

    pub(crate) fn on_beat(&mut self, goal: Goal, terms: Terms, table: &Table, cx: &mut Context) {
        self.spent = 0;
        let is_collecting = self.lot == Lot::StandsIn && self.turn.is_some();
        if !is_collecting {
            self.lot = draw(terms, cx);
        }
        self.turn = None;
        if goal == Goal::Proof {
            self.find_place(terms, table, cx);
        }
    }

    /// Returns when to [`proceed`](Self::proceed).
    pub(crate) fn plan(
        &mut self,
        goal: Goal,
        (proofs, terms): (&Proofs, Terms),
        table: &Table,
        cx: &Context,
    ) -> Timestamp {
        let up_count = table.count(Liveness::Up);
        let has_grown = up_count > self.up_count;
        self.up_count = up_count;
        // When a partition heals, the members that are back should not wait for the next pass.
        if has_grown && self.has_question_left(cx) {
            self.next_at = self.next_at.min(terms.now + BATCH_SPACING);
        }
        let wanted_at = match goal {
            Goal::Proof => reaches_age(self.ages().probe_ahead, proofs, terms),
            Goal::Headcount if proofs.answer_count() < up_count => terms.now,
            Goal::Headcount | Goal::Nothing => Timestamp::MAX,
        };
        if wanted_at > terms.now {
            self.finish_round();
        }
        // The rest of the queue brings the spare answers.
        if self.queue.is_empty() { wanted_at.max(self.next_at) } else { self.next_at }
    }

    /// Stops asking. A node that has stood in for those ahead returns to its place in line.
    fn finish_round(&mut self) {
        self.round = None;
        if self.lot == Lot::StandsIn {
            self.lot = Lot::NotDrawn;
            self.turn = None;
        }
    }

    /// Sends the questions that are due.
    pub(crate) fn proceed(
        &mut self,
        goal: Goal,
        (proofs, terms): (&Proofs, Terms),
        table: &Table,
        net: &mut Transport,
    ) {
        if self.plan(goal, (proofs, terms), table, &net.cx) > terms.now {
            return;
        }
        if net.is_far_behind() || goal == Goal::Nothing {
            self.queue.clear(); // the answers would only add to the backlog
        } else if self.queue.is_empty() {
            self.pass(goal, (proofs, terms), table, net);
        }
        let batch = net.cx.limit(BATCH).min(self.queue.len());
        for id in self.queue.drain(..batch).collect::<Vec<_>>() {
            self.probe(id, table, net);
        }
        let is_in_vain = self.round.is_some_and(|round| round.passes > FAST_PASSES);
        let wait = match self.queue.front() {
            Some(_) => BATCH_SPACING,
            None if is_in_vain => terms.interval,
            None => answer_wait(terms, net),
        };
        self.next_at = terms.now + wait;
    }

    fn pass(
        &mut self,
        goal: Goal,
        (proofs, terms): (&Proofs, Terms),
        table: &Table,
        net: &mut Transport,
    ) {
        if goal == Goal::Headcount {
            self.turn = None;
            let wanted = Wanted { answers: table.count(Liveness::Up), since: Timestamp::ORIGIN };
            return self.ask_around(wanted, (proofs, terms), table, net);
        }
        let ahead = self.find_place(terms, table, &net.cx);
        self.probe_ahead(ahead, terms, table, net);
        let mut ask_at = reaches_age(self.ages().ask_around, proofs, terms);
        // A hub asks at the same age, and its one proof serves all its spokes.
        let bridge = net.bridge(table).and_then(|id| table.get(id));
        if self.turn.is_none()
            && proofs.is_proved(terms)
            && bridge.is_some_and(Member::passes_proofs)
        {
            ask_at = ask_at + terms.interval;
        }
        if terms.now < ask_at {
            self.round = None;
            return;
        }
        let too_old = terms.now - OTHERS.ask_around.of(terms.interval);
        // Without a proof, each answer helps. A renewal needs new ones, or it would gain little.
        let began = self.round.map_or(terms.now, |round| round.began);
        let since = if proofs.is_proved(terms) { began.max(too_old) } else { too_old };
        self.ask_around(Wanted { answers: terms.wanted(), since }, (proofs, terms), table, net);
    }

    fn ages(&self) -> Ages {
        match self.turn.and_then(|place| TURNS.get(place)) {
            Some(ages) => *ages,
            None if self.lot == Lot::Drawn => Ages { probe_ahead: TURNS[0].probe_ahead, ..OTHERS },
            None => OTHERS,
        }
    }

    /// Works out this node's place in line. Returns the first members that are ahead of it.
    fn find_place(&mut self, terms: Terms, table: &Table, cx: &Context) -> Vec<NodeId> {
        let answering = in_line_before(cx.me.id(), table).filter(|it| !self.is_silent(it));
        let ahead: Vec<NodeId> = answering.take(TURNS.len()).map(|member| member.id).collect();
        self.stand_in_if_unanswered(&ahead);
        let place = if self.lot == Lot::StandsIn { 0 } else { ahead.len() };
        let reaches_enough = || {
            let reached = up(table).filter(|member| !self.is_silent(member));
            reached.take(terms.needed()).count() == terms.needed()
        };
        let is_among_first = place < TURNS.len();
        let has_turn = is_among_first && reaches_enough();
        self.reaches_too_few = is_among_first && !has_turn;
        self.turn = has_turn.then_some(place);
        ahead
    }

    /// Lets a drawn node act as the first, if none of the members `ahead` has answered it.
    fn stand_in_if_unanswered(&mut self, ahead: &[NodeId]) {
        // After one more question, they would be passed over for the next three.
        let is_unanswered = |id: &NodeId| self.asked(*id).unanswered + 1 >= UNANSWERED_MAX;
        let is_far_back = ahead.len() == TURNS.len();
        if self.lot == Lot::Drawn && is_far_back && ahead.iter().all(is_unanswered) {
            self.lot = Lot::StandsIn;
        }
    }

    /// Probes the members that should have a newer proof.
    fn probe_ahead(
        &mut self,
        ahead: Vec<NodeId>,
        terms: Terms,
        table: &Table,
        net: &mut Transport,
    ) {
        // One that was passed over may answer again.
        let silent = in_line_before(net.cx.me.id(), table).filter(|it| self.is_silent(it));
        let is_due = |id: &NodeId| terms.now >= self.asked(*id).last + terms.lease;
        let passed_over = silent.map(|member| member.id).find(is_due);
        let bridge = net.bridge(table).filter(|id| !ahead.contains(id));
        for id in ahead.into_iter().chain(bridge).chain(passed_over) {
            // All members may be probing the same three, so only a lost probe is repeated soon.
            let Asked { last, unanswered } = self.asked(id);
            let wait = if unanswered > 0 { answer_wait(terms, net) } else { terms.interval };
            if terms.now >= last + wait && self.spend(&net.cx) {
                self.probe(id, table, net);
            }
        }
    }

    /// Asks as many members as there are answers missing.
    fn ask_around(
        &mut self,
        wanted: Wanted,
        (proofs, terms): (&Proofs, Terms),
        table: &Table,
        net: &mut Transport,
    ) {
        let round = self.round.get_or_insert(Round { began: terms.now, passes: 0 });
        round.passes = round.passes.saturating_add(1);
        let is_retry = round.passes > 1;
        if !is_retry {
            log!(debug, wanted = wanted.answers, "Asking members for their answers");
        }
        if self.turn.is_none() && !self.has_question_left(&net.cx) {
            return;
        }
        let has_answered = |member: &Member| proofs.linked_since(member.id) >= Some(wanted.since);
        let lost_before = terms.now - answer_wait(terms, net);
        let may_still_answer = |member: &Member| {
            let Asked { last, unanswered } = self.asked(member.id);
            unanswered > 0 && last > lost_before
        };
        let mut due: Vec<&Member> =
            up(table).filter(|it| !has_answered(it) && !may_still_answer(it)).collect();
        let expected = table.count(Liveness::Up) - due.len();
        let missing = wanted.answers.saturating_sub(expected);
        // Where questions get lost, asking only for the missing answers would take many passes.
        let count = if is_retry { 2 * missing } else { missing };
        let needs_shared_proof = self.turn.is_none() && needs_turn(terms, &net.cx);
        due.sort_by_cached_key(|member| Rank {
            unanswered: self.asked(member.id).unanswered,
            brings_no_proof: needs_shared_proof && !proofs.knows_clock(member.id),
            linked_since: proofs.linked_since(member.id).unwrap_or(Timestamp::MAX),
            is_ahead: member.id < net.cx.me.id(),
        });
        let (silent, answering): (Vec<_>, Vec<_>) =
            due.into_iter().partition(|it| self.is_silent(it));
        for member in answering.iter().take(count) {
            if self.turn.is_some() || self.spend(&net.cx) {
                self.queue.push_back(member.id);
            }
        }
        let rest = missing.saturating_sub(answering.len());
        let (rest, help) = match net.bridge(table) {
            Some(_) if !is_retry => (rest, Help { random: 0, observers: 0, is_retry }),
            Some(_) => (rest, Help { random: 1, observers: 0, is_retry }),
            // A member that this node has not met yet may only be slow with its handshake.
            None if !is_retry => return,
            None => (rest.min(SILENT_ASKED), Help { random: HELPERS, observers: 0, is_retry }),
        };
        for member in silent.into_iter().take(rest) {
            // Only a helper that has answered itself can link others.
            self.ask_silent(member, (help, &has_answered), table, net);
        }
    }

    /// Asks a silent member directly and through helpers.
    fn ask_silent(
        &mut self,
        member: &Member,
        (help, can_help): (Help, &dyn Fn(&Member) -> bool),
        table: &Table,
        net: &mut Transport,
    ) {
        if !self.spend(&net.cx) {
            return;
        }
        self.probe(member.id, table, net);
        if net.cx.has(Safeguard::RelayedAnswers) {
            for helper in helpers::choose(member.id, help, can_help, table, net) {
                self.spent += 1;
                messages::send_relay(helper, member.id, table, net);
            }
        }
    }

    fn probe(&mut self, id: NodeId, table: &Table, net: &mut Transport) {
        let Some(member) = table.get(id) else { return }; // it was forgotten while in the queue
        let asked = self.asked.entry(id).or_default();
        *asked = Asked { last: net.cx.now, unanswered: asked.unanswered.saturating_add(1) };
        // Any other member gets its hellos anyway, and a handshake is an answer.
        if member.is_met() {
            messages::send_probe(id, table, net);
        }
    }

    const fn has_question_left(&self, cx: &Context) -> bool {
        self.spent < cx.limit(QUESTIONS_MAX)
    }

    /// Returns whether this beat has another question left, and counts it.
    const fn spend(&mut self, cx: &Context) -> bool {
        let may = self.has_question_left(cx);
        if may {
            self.spent += 1;
        }
        may
    }

    fn asked(&self, id: NodeId) -> Asked {
        self.asked.get(&id).copied().unwrap_or_default()
    }

    /// Returns whether no direct answer can be expected of `member`.
    fn is_silent(&self, member: &Member) -> bool {
        !member.is_met() || self.asked(member.id).unanswered >= UNANSWERED_MAX
    }
}

/// So many `answers` to questions that were sent `since` then.
#[derive(Clone, Copy, Debug)]
struct Wanted {
    answers: usize,
    since: Timestamp,
}

/// The order in which members are asked: field by field, the lowest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    unanswered: u32,
    /// This node needs the proof of another member, and could not take over that of this one yet.
    brings_no_proof: bool,
    /// The same members each time need fewer entries in the host's neighbour table.
    linked_since: Timestamp,
    /// Each node begins after its own id, so that not all ask the same ones.
    is_ahead: bool,
}

/// Returns whether the cluster is so large that only a member with a turn collects a proof in time.
pub(super) const fn needs_turn(terms: Terms, cx: &Context) -> bool {
    terms.wanted() > 2 * cx.limit(QUESTIONS_MAX)
}

/// Draws this node's lot for one interval.
fn draw(terms: Terms, cx: &mut Context) -> Lot {
    if needs_turn(terms, cx) && cx.rng.below(terms.known) < DRAWN {
        Lot::Drawn
    } else {
        Lot::NotDrawn
    }
}

/// Returns when the newest proof has this `age`. Without a proof, that has passed.
fn reaches_age(age: Permille, proofs: &Proofs, terms: Terms) -> Timestamp {
    proofs.newest().map_or(Timestamp::ORIGIN, |proof| proof.since + age.of(terms.interval))
}

/// Returns after which time a question counts as lost.
fn answer_wait(terms: Terms, net: &Transport) -> Duration {
    timing::PROBE_SPACING.of(terms.interval).max(net.slack())
}

fn up(table: &Table) -> impl Iterator<Item = &Member> {
    table.iter().filter(|member| member.state.liveness == Liveness::Up)
}

/// Returns the members that stand in line before `own`, the first one first.
fn in_line_before(own: NodeId, table: &Table) -> impl Iterator<Item = &Member> {
    up(table).take_while(move |member| member.id < own).filter(|member| member.passes_proofs())
}

#[cfg(test)]
mod tests {
    //! Goal: only the first members in line ask many others, and they ask the same ones each time.
    //!
    //! Method: one node has met all others, and the test decides which of them answer.

    use std::collections::BTreeSet;

    use super::*;
    use crate::proto::fixture::{NOW, config, drain, id, layers};
    use crate::proto::membership::{Membership, majority};
    use crate::wire::Message;
    use crate::wire::extension::SharedProof;

    /// Returns member `own` of `size`, which has a new proof.
    fn member(own: u16, size: u16) -> (Membership, Transport) {
        let (mut members, mut net) = layers(size);
        members.release(id(own), crate::proto::io::Change::Forgotten, &mut net.cx);
        net.cx = Context::new(config(own), &[0; 32], NOW);
        for other in (1..=size).filter(|other| *other != own) {
            *members.get_mut(id(other)).unwrap().offers_proofs_mut() = true;
            majority::on_answer(id(other), NOW, &mut members, &net.cx);
        }
        (members, net)
    }

    fn probed_member(message: &Message) -> Option<NodeId> {
        if let Message::Probe(probe) = message { Some(probe.subject) } else { None }
    }

    /// Runs for a second. Returns the members that were probed, and the number of all questions.
    fn run_a_second(
        (members, net): &mut (Membership, Transport),
        answers: fn(u128) -> bool,
    ) -> (BTreeSet<u128>, usize) {
        majority::on_beat(net.cx.me.config().identity.interval, members, &mut net.cx);
        let (mut probed, mut questions) = (BTreeSet::new(), 0);
        for _ in 0..100 {
            net.cx.now = net.cx.now + Duration::from_millis(10);
            majority::on_due(members, net);
            let sent = drain(net).0;
            questions += sent.len();
            let subjects: Vec<NodeId> = sent.iter().filter_map(probed_member).collect();
            probed.extend(subjects.iter().map(|id| id.to_bits()));
            for id in subjects.into_iter().filter(|id| answers(id.to_bits())) {
                majority::on_answer(id, net.cx.now, members, &net.cx);
            }
        }
        (probed, questions)
    }

    #[test]
    fn the_first_in_line_asks_a_tenth_more_than_it_needs_and_always_the_same_members() {
        let mut first = member(1, 400);
        first.1.cx.now = NOW + Duration::from_millis(500); // so that no round spans two seconds
        let rounds = (0..13).map(|_| run_a_second(&mut first, |_| true));
        let rounds: Vec<_> = rounds.filter(|(_, questions)| *questions > 0).collect();
        assert_eq!(rounds.len(), 4);
        assert!(rounds.iter().all(|round| *round == rounds[0] && round.1 == 220));
    }

    #[test]
    fn any_other_member_probes_those_ahead_first_and_never_asks_much() {
        let situations: [fn(u128) -> bool; 3] =
            [|_| true, |other| other < 50, |other| other % 2 == 0];
        for answers in situations {
            let mut last = member(400, 400);
            let seconds: Vec<_> = (0..30).map(|_| run_a_second(&mut last, answers)).collect();
            assert!(seconds[..6].iter().all(|(_, questions)| *questions == 0));
            assert_eq!(seconds[6].0, BTreeSet::from([1, 2, 3]));
            // The helpers for the last silent member of a beat can exceed the budget.
            let most = seconds.iter().map(|(_, questions)| *questions).max();
            assert!(
                (QUESTIONS_MAX.usual..=QUESTIONS_MAX.usual + HELPERS).contains(&most.unwrap()),
                "{most:?}"
            );
        }
    }

    #[test]
    fn a_member_takes_the_turn_only_while_those_ahead_do_not_answer() {
        let mut fourth = member(4, 400);
        for _ in 0..30 {
            run_a_second(&mut fourth, |other| other > 3);
            assert!(majority::count(&fourth.0, &fourth.1.cx).is_held());
        }
        assert_eq!(fourth.0.tally.poll.turn, Some(0));
        for _ in 0..20 {
            run_a_second(&mut fourth, |_| true);
        }
        assert_eq!(fourth.0.tally.poll.turn, None);
    }

    #[test]
    fn the_first_in_line_takes_its_turn_again_only_when_a_broken_link_is_back() {
        let (reached, silent) = (id(5), id(200));
        for (answering, after_ms, turn) in
            [(silent, 2_000, Some(0)), (reached, 2_000, None), (silent, 100, None)]
        {
            let mut first = member(1, 400);
            for _ in 0..6 {
                run_a_second(&mut first, |other| other < 9);
            }
            let (members, net) = &mut first;
            let (tally, table) = members.tally_mut();
            assert_eq!(tally.poll.turn, None);
            tally.poll.probe(answering, table, net);
            net.cx.now = net.cx.now + Duration::from_millis(after_ms);
            majority::on_answer(answering, net.cx.now, members, &net.cx);
            majority::on_beat(net.cx.me.config().identity.interval, members, &mut net.cx);
            assert_eq!(members.tally.poll.turn, turn, "{answering:?} after {after_ms} ms");
        }
    }

    #[test]
    fn the_first_in_line_gives_up_its_turn_if_it_reaches_only_a_few() {
        let mut first = member(1, 400);
        let questions: Vec<_> =
            (0..45).map(|_| run_a_second(&mut first, |other| other < 9).1).collect();
        // It tries once more when it has lost the majority, because the fault may be over.
        assert!(
            questions[15..].iter().all(|count| *count <= QUESTIONS_MAX.usual + HELPERS),
            "{questions:?}"
        );
    }

    /// Returns whom member `own` of `size` probes in the second in which it begins to ask around.
    /// It has seen the clocks of the members `seen`.
    fn asked_first(own: u16, size: u16, seen: &[u16]) -> BTreeSet<u128> {
        let mut node = member(own, size);
        let clock = SharedProof { members: 0, age: Duration::ZERO, arrived: Some(Duration::ZERO) };
        for other in seen {
            majority::on_shared((id(*other), NOW), clock, &mut node.0, &node.1.cx);
        }
        let mut seconds = (0..10).map(|_| run_a_second(&mut node, |_| true).0);
        seconds.find(|probed| probed.len() > TURNS.len()).unwrap()
    }

    #[test]
    fn a_member_that_needs_a_shared_proof_first_asks_those_whose_clocks_it_has_seen() {
        for size in [250, 400, 1_000] {
            let seen = [10, size / 3, size - 1];
            let (with, without) = (asked_first(size, size, &seen), asked_first(size, size, &[]));
            for other in seen.map(u128::from) {
                assert!(with.contains(&other) && !without.contains(&other), "{other} of {size}");
            }
            assert_eq!(with.len(), without.len());
        }
    }

    #[test]
    fn a_member_that_can_collect_its_own_proof_asks_the_same_members_whatever_it_has_seen() {
        for (own, size) in [(1, 400), (200, 200)] {
            assert_eq!(asked_first(own, size, &[10, 20]), asked_first(own, size, &[]));
        }
    }

    /// Returns the last of 300 members at the end of the first second in which it is drawn, and the
    /// number of its questions in that second. Until then, its proof is always four seconds old.
    fn run_until_drawn(answers: fn(u128) -> bool) -> ((Membership, Transport), usize) {
        let mut last = member(300, 300);
        for _ in 0..2_000 {
            let (members, net) = &mut last;
            let asked = net.cx.now - Duration::from_secs(4);
            for other in 1..300 {
                majority::on_answer(id(other), asked, members, &net.cx);
            }
            let (_, questions) = run_a_second(&mut last, answers);
            if questions > 0 {
                return (last, questions);
            }
        }
        panic!("it was never drawn");
    }

    #[test]
    fn a_drawn_member_collects_one_proof_if_those_ahead_do_not_answer() {
        let answers = |other| other > 100;
        let (mut last, _) = run_until_drawn(answers);
        run_a_second(&mut last, answers);
        let age = last.1.cx.now - last.0.tally.proved_since().unwrap();
        assert!(age < Duration::from_secs(2), "{age:?}");
        run_a_second(&mut last, answers);
        assert_eq!(last.0.tally.poll.turn, None);
    }

    #[test]
    fn a_drawn_member_only_probes_those_ahead_if_one_of_them_answers() {
        let (last, questions) = run_until_drawn(|other| other > 2);
        assert_eq!(last.0.tally.poll.turn, None);
        assert!(questions < 10, "{questions}");
    }

    #[test]
    fn a_drawn_member_gives_up_if_no_member_answers() {
        let (mut last, _) = run_until_drawn(|_| false);
        run_a_second(&mut last, |_| false);
        for _ in 0..3 {
            let (_, questions) = run_a_second(&mut last, |_| false);
            assert!(questions <= QUESTIONS_MAX.usual + HELPERS, "{questions}");
        }
    }

    #[test]
    fn about_six_members_are_drawn_in_an_interval_and_none_in_a_small_cluster() {
        let mut cx = Context::new(config(1), &[0; 32], NOW);
        for (known, in_100_intervals) in [(200, 0..1), (300, 500..700), (5_000, 500..700)] {
            let terms = Terms { now: NOW, known, lease: Duration::ZERO, interval: Duration::ZERO };
            let drawn = (0..100 * known).filter(|_| draw(terms, &mut cx) == Lot::Drawn).count();
            assert!(in_100_intervals.contains(&drawn), "{drawn} of {known}");
        }
    }
}
