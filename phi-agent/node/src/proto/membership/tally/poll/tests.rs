//! Goal: only the members in line ask many others, and all others ask those that can help them.
//!
//! Method: one node has met all others, and the test decides which of them answer.

use std::collections::BTreeSet;

use super::*;
use crate::proto::fixture::{NOW, config, drain, id, layers};
use crate::proto::membership::{Membership, majority};
use crate::wire::Message;
use crate::wire::extension::SharedProof;

type Node = (Membership, Transport);

/// Returns member `own` of `size`, which has a new proof.
fn member(own: u16, size: u16) -> Node {
    let (mut members, mut net) = layers(size);
    members.release(id(own), crate::proto::io::Change::Forgotten, &mut net.cx);
    net.cx = Context::new(config(own), &[0; 32], NOW);
    for other in (1..=size).filter(|other| *other != own) {
        *members.get_mut(id(other)).unwrap().offers_proofs_mut() = true;
        majority::on_answer(id(other), NOW, &mut members, &net.cx);
    }
    (members, net)
}

fn probed_member(message: &Message) -> Option<u128> {
    if let Message::Probe(probe) = message { Some(probe.subject.to_bits()) } else { None }
}

/// Runs for a second, and returns the subjects of all probes.
fn run_a_second((members, net): &mut Node, answers: fn(u128) -> bool) -> Vec<u128> {
    majority::on_beat(net.cx.me.config().identity.interval, members, &mut net.cx);
    let mut probed = Vec::new();
    for _ in 0..100 {
        majority::on_due(members, net);
        for subject in drain(net).0.iter().filter_map(probed_member) {
            probed.push(subject);
            if answers(subject) {
                majority::on_answer(NodeId::from_bits(subject), net.cx.now, members, &net.cx);
            }
        }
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
        let clock = SharedProof { members: 0, age: Duration::ZERO, arrived: Some(Duration::ZERO) };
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
fn the_first_in_line_that_reaches_only_a_few_takes_no_turn_until_it_has_forgotten_their_silence() {
    let mut first = member(1, 400);
    let seconds = run(&mut first, 14, |other| other < 9);
    assert!(seconds[5..].iter().all(|probed| probed.len() <= 64));
    assert_eq!(first.0.tally.poll.turn, None);
    run(&mut first, 14, |_| true);
    assert_eq!(first.0.tally.poll.turn, Some(0));
}
