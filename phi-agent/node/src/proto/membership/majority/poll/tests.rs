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
        for message in drain(net).0 {
            questions += 1;
            let Message::Probe(probe) = message else { continue };
            probed.insert(probe.subject.to_bits());
            if answers(probe.subject.to_bits()) {
                majority::on_answer(probe.subject, net.cx.now, members, &net.cx);
            }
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
fn the_first_in_line_gives_up_its_turn_if_it_reaches_only_a_few() {
    let mut first = member(1, 400);
    let questions: Vec<_> =
        (0..45).map(|_| run_a_second(&mut first, |other| other < 9).1).collect();
    // It tries once more when it has lost the majority, because the fault may be over.
    assert!(questions[15..].iter().all(|count| *count <= QUESTIONS_MAX + HELPERS), "{questions:?}");
}
