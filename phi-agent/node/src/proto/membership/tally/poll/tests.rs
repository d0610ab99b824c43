//! Goal: only the first members in line ask many others, and they ask the same ones each time.
//!
//! Method: one node has met all others, and the test decides which of them answer.

use std::collections::BTreeSet;

use super::*;
use crate::proto::fixture::{NOW, config, drain, id, layers};
use crate::proto::membership::{Membership, majority};
use crate::wire::Message;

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
    let situations: [fn(u128) -> bool; 3] = [|_| true, |other| other < 50, |other| other % 2 == 0];
    for answers in situations {
        let mut last = member(400, 400);
        let seconds: Vec<_> = (0..30).map(|_| run_a_second(&mut last, answers)).collect();
        assert!(seconds[..6].iter().all(|(_, questions)| *questions == 0));
        assert_eq!(seconds[6].0, BTreeSet::from([1, 2, 3]));
        // The helpers for the last silent member of a beat can exceed the budget.
        let most = seconds.iter().map(|(_, questions)| *questions).max();
        assert!((QUESTIONS_MAX..=QUESTIONS_MAX + HELPERS).contains(&most.unwrap()), "{most:?}");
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
    assert!(questions[15..].iter().all(|count| *count <= QUESTIONS_MAX + HELPERS), "{questions:?}");
}

/// Returns the last of 300 members at the end of the first second in which it is drawn. Until then,
/// its proof is always four seconds old. Also returns the questions of that second.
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
        assert!(questions <= QUESTIONS_MAX + HELPERS, "{questions}");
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
