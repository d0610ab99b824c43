//! Goal: a long history does no harm, and no minority gains a majority by forgetting.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::ident::{Incarnation, NodeId};
use crate::proto::fixture::presence;
use crate::proto::io::InternalInput;
use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Config, Input, Liveness, Standing};
use crate::seal::Ring;
use crate::wire::{Labels, LeaveToken, Presence, Refusal, WireState};

const FORGET_AFTER_MS: u64 = 60_000;

/// Starts the process with this number of starts. Members 1 to 3 and 201 are the seeds.
fn start(net: &mut Net, number: u16, start: u64) {
    let config =
        Config { forget_after: Duration::from_millis(FORGET_AFTER_MS), ..config(number, start) };
    let seeds: Vec<_> =
        [1, 2, 3, 201].into_iter().filter(|seed| *seed != number).map(addr).collect();
    net.start_from_disk(config, &Ring::plaintext(), &seeds);
}

fn cluster(size: u16) -> Net {
    let mut net = Net::agents(0);
    (1..=size).for_each(|number| start(&mut net, number, 1));
    net.run_ms(15_000);
    net
}

fn stop(net: &mut Net, number: u16, back_within: Option<Duration>) {
    net.handle(number, Input::Leave { back_within });
    net.nodes.remove(&number);
    net.run_ms(100);
}

fn rolling_restart(net: &mut Net, numbers: impl IntoIterator<Item = u16>) {
    for number in numbers {
        let next = net.nodes[&number].incarnation().start + 1;
        stop(net, number, Some(Duration::from_secs(60)));
        start(net, number, next);
        net.run_ms(2_000);
    }
}

fn come_and_go(net: &mut Net, numbers: RangeInclusive<u16>) {
    for number in numbers {
        start(net, number, 1);
        net.run_ms(100);
        stop(net, number, None);
    }
}

fn cut_off(net: &mut Net, number: u16) {
    net.cuts.extend((0..400).flat_map(|other| [(number, other), (other, number)]));
}

#[track_caller]
fn assert_all_count(net: &Net, expected: (usize, usize)) {
    for number in net.nodes.keys() {
        assert_eq!(net.counted(*number), expected, "n{number}");
    }
}

#[test]
fn a_dead_member_expires_on_time_whichever_members_restart_or_are_replaced() {
    let mut rng = fastrand::Rng::with_seed(1);
    for is_deploy in [false, true] {
        let mut net = cluster(4);
        net.nodes.remove(&4);
        let first_wait = rng.u64(20_000..40_000);
        net.run_ms(first_wait);
        if is_deploy {
            (201..=203).for_each(|number| start(&mut net, number, 1));
            net.run_ms(6_000);
            (1..=3).for_each(|number| stop(&mut net, number, None));
        } else {
            rolling_restart(&mut net, 1..=3);
        }
        net.run_ms(FORGET_AFTER_MS - first_wait - 6_000);
        assert_all_count(&net, (3, 4));
        net.run_ms(5_000);
        assert_all_count(&net, (3, 3));
    }
}

#[test]
fn the_age_survives_power_cuts_but_does_not_grow_in_them() {
    let mut net = cluster(4);
    net.nodes.remove(&4);
    for next_start in 2..=3 {
        net.run_ms(25_000);
        assert_all_count(&net, (3, 4));
        net.nodes.clear();
        net.run_ms(10 * FORGET_AFTER_MS);
        (1..=3).for_each(|number| start(&mut net, number, next_start));
    }
    net.run_ms(25_000);
    assert_all_count(&net, (3, 3));
}

#[test]
fn an_overdue_member_expires_only_after_a_lasting_majority() {
    let mut net = cluster(5);
    net.nodes.retain(|number, _| *number <= 2);
    net.run_ms(2 * FORGET_AFTER_MS);
    start(&mut net, 3, 2);
    net.run_ms(13_000);
    assert_all_count(&net, (3, 5));
    net.run_ms(7_000);
    assert_all_count(&net, (3, 3));
}

/// Member 10 is off or cut off while six retire, many come and go, and the rest restart.
fn history_without_10(is_off: bool, workers: u16) -> Net {
    let mut net = cluster(10);
    cut_off(&mut net, 10);
    net.nodes.retain(|number, _| !is_off || *number != 10);
    net.run_ms(10_000);
    (4..=9).for_each(|number| stop(&mut net, number, None));
    come_and_go(&mut net, 100..=100 + workers);
    net.run_ms(FORGET_AFTER_MS + 10_000);
    rolling_restart(&mut net, 1..=3);
    net
}

fn bring_back_10(net: &mut Net) {
    net.cuts.clear();
    net.events.clear();
    if !net.nodes.contains_key(&10) {
        start(net, 10, 2);
    }
    net.run_ms(30_000);
}

#[track_caller]
fn assert_no_retired_member_has_spread(net: &Net) {
    let retired: Vec<_> = (4..=9).map(id).collect();
    assert_eq!(
        net.events.iter().find(|(at, event)| *at != 10 && retired.contains(&event.id)),
        None
    );
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_that_was_off_or_cut_off_counts_as_the_others_do() {
    let mut rng = fastrand::Rng::with_seed(1);
    for (is_off, is_deployed) in [(true, false), (false, false), (true, true), (false, true)] {
        let mut net = history_without_10(is_off, rng.u16(40..90));
        if is_deployed {
            (201..=203).for_each(|number| start(&mut net, number, 1));
            net.run_ms(500);
            (1..=3).for_each(|number| stop(&mut net, number, None));
        }
        bring_back_10(&mut net);
        assert_all_count(&net, (4, 4));
        let all: Vec<u16> = net.nodes.keys().copied().collect();
        rolling_restart(&mut net, all);
        assert_all_count(&net, (4, 4));
        assert_no_retired_member_has_spread(&net);
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_without_tombstones_a_stale_host_costs_only_itself_the_majority() {
    for is_off in [true, false] {
        let mut net = history_without_10(is_off, 0);
        net.nodes.retain(|number, _| *number == 10);
        for number in 1..=3 {
            net.disks.get_mut(&number).unwrap().0.forgotten.clear();
            start(&mut net, number, 3);
        }
        net.run_ms(5_000);
        bring_back_10(&mut net);
        rolling_restart(&mut net, [1, 2, 3]);
        come_and_go(&mut net, 300..=303);
        rolling_restart(&mut net, [10, 1, 2, 3]);
        net.run_ms(2 * FORGET_AFTER_MS);
        assert_eq!(
            [1, 2, 3, 10].map(|number| net.counted(number)),
            [(4, 4), (4, 4), (4, 4), (4, 10)]
        );
        assert_no_retired_member_has_spread(&net);
        (4..=9)
            .for_each(|number| net.handle(10, Input::Internal(InternalInput::Forget(id(number)))));
        assert_all_count(&net, (4, 4));
    }
}

/// Method: the others lose their tombstones, as they do after 1,024 later departures. Unlike above,
/// the stale host has a majority although it counts the retired members.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_stale_host_with_a_majority_lets_retired_members_expire_and_spreads_none() {
    let mut net = cluster(10);
    (11..=16).for_each(|number| start(&mut net, number, 1));
    net.run_ms(5_000);
    net.nodes.remove(&10);
    (4..=9).for_each(|number| stop(&mut net, number, None));
    net.run_ms(FORGET_AFTER_MS + 20_000);
    let later =
        (0..1_024).map(|number| (NodeId::from_bits(5_000 + number), Incarnation::default()));
    net.nodes.clear();
    for number in (1..=3).chain(11..=16) {
        net.disks.get_mut(&number).unwrap().0.forgotten = later.clone().collect();
        start(&mut net, number, 2);
    }
    net.run_ms(5_000);
    bring_back_10(&mut net);
    assert_eq!([1, 10].map(|number| net.counted(number)), [(10, 10), (10, 16)]);
    net.run_ms(300_000 + FORGET_AFTER_MS);
    assert_all_count(&net, (10, 10));
    assert_no_retired_member_has_spread(&net);
}

/// Method: the old disks are from a time when the cluster had so many members. Those of four
/// members never heard of the others, so only the host with the current disk can count ten.
#[test]
#[ignore = "long: .ci/run"]
fn long_after_a_power_cut_four_of_ten_drop_no_member_although_three_have_old_disks() {
    for (size_then, order) in
        [(4, [1, 2, 3, 4]), (4, [4, 3, 2, 1]), (8, [1, 4, 2, 3]), (10, [2, 3, 1, 4])]
    {
        let mut net = cluster(size_then);
        let old_disks = [1, 2, 3].map(|number| (number, net.disks[&number].clone()));
        (size_then + 1..=10).for_each(|number| start(&mut net, number, 1));
        net.run_ms(5_000);
        rolling_restart(&mut net, 1..=3);
        net.nodes.clear();
        net.disks.extend(old_disks);
        for number in order {
            start(&mut net, number, 2);
            net.run_ms(2_000);
        }
        for _ in 0..40 {
            net.run_ms(10_000);
            assert_eq!(net.counted(4), (4, 10), "{size_then} {order:?}");
            assert!((1..=3).all(|number| net.counted(number).1 >= size_then.into()));
        }
    }
}

/// Gives three members so many that are gone, with the longest labels, and lets a fourth join.
fn assert_sync_finishes(down: u16, left: u16, within_ms: u64) {
    let mut net = Net::agents(3);
    let mut rng = fastrand::Rng::with_seed(left.into());
    let labels = Labels::new([("job".parse().unwrap(), "x".repeat(240))].into()).unwrap();
    for number in 0..down + left {
        let leave_token = LeaveToken::default();
        let wire_state =
            if number < down { WireState::Down } else { WireState::Left { leave_token } };
        let id = NodeId::from_bits(rng.u128(..));
        let gone = Presence { id, wire_state, labels: labels.clone(), ..presence(100 + number) };
        for at in 1..=3 {
            let (_, members, transport) = net.parts(at);
            members.admit(&gone, gone.addr, None, transport).unwrap();
            while transport.cx.outbox.poll().is_some() {}
        }
    }
    net.start_agent(4, 1);
    net.run_ms(3_000);
    assert!(down > 100 || net.nodes[&4].has_agreed(), "members that have left delay no join");
    net.run_ms(within_ms);
    assert!(net.nodes[&4].has_agreed());
    assert_all_count(&net, (4, 4 + usize::from(down)));
    assert_eq!(net.nodes[&4].members().count(), usize::from(3 + down + left));
    net.transmissions.clear();
    net.run_ms(10_000);
    // Each has three neighbours. Without a majority, it adds a lookup and an answer in each second.
    assert!(net.transmissions.len() <= 4 * 10 * 6, "{} datagrams", net.transmissions.len());
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_sync_finishes_with_hundreds_of_members_that_are_gone() {
    assert_sync_finishes(2, 500, 20_000);
    assert_sync_finishes(400, 100, 30_000);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_sync_finishes_with_a_full_table() {
    // One table takes 104 s. The fourth member gets it, and then sends it to the other three.
    assert_sync_finishes(2, 9_990, 600_000);
    assert_sync_finishes(9_990, 2, 600_000);
}

#[test]
fn new_members_list_a_dead_host_that_has_had_many_starts() {
    let mut net = cluster(3);
    start(&mut net, 4, 70_000);
    net.run_ms(5_000);
    net.nodes.remove(&4);
    net.run_ms(10_000);
    start(&mut net, 5, 1);
    net.run_ms(3_000);
    assert_eq!(net.nodes[&5].member(id(4)).unwrap().state.liveness, Liveness::Down);
}

#[test]
fn a_host_whose_starts_have_jumped_learns_why_it_is_refused() {
    let mut net = cluster(4);
    start(&mut net, 4, 70_000);
    net.run_ms(5_000);
    // The others keep joining it, which must not hide their refusals.
    for _ in 0..40 {
        net.run_ms(250);
        assert_eq!(net.nodes[&4].refusals().next(), Some((addr(1), Refusal::OldIncarnation)));
    }
    net.handle(1, Input::Internal(InternalInput::Forget(id(4))));
    net.run_ms(15_000);
    assert_all_count(&net, (4, 4));
    assert_eq!(net.nodes[&4].refusals().count(), 0);
}

/// Members 1 to 3 are seeds, which are not contacted again once they are met.
#[test]
#[ignore = "long: .ci/run"]
fn long_all_learn_a_later_start_of_a_process_that_they_have_met() {
    let mut net = cluster(40);
    for number in 1..=5 {
        net.step_over(number);
    }
    net.run_ms(15_000);
    for subject in 1..=5 {
        let own = net.nodes[&subject].incarnation();
        for (observer, node) in net.nodes.iter().filter(|(number, _)| **number != subject) {
            let known = node.member(id(subject)).unwrap().state.incarnation;
            assert_eq!(known, own, "{observer} about {subject}");
        }
    }
}

#[test]
fn an_invented_start_shuts_no_member_out() {
    for is_tombstone in [false, true] {
        let mut net = cluster(3);
        let incarnation = Incarnation::of_start(u64::MAX);
        let invented = Presence {
            id: id(4),
            addr: addr(4),
            incarnation,
            wire_state: WireState::Down,
            ..presence(4)
        };
        let (_, members, transport) = net.parts(1);
        members.admit(&invented, invented.addr, Some(id(2)), transport).unwrap();
        while transport.cx.outbox.poll().is_some() {}
        if is_tombstone {
            net.handle(1, Input::Internal(InternalInput::Forget(id(4))));
        }
        start(&mut net, 4, 1);
        net.run_ms(10_000);
        assert_all_count(&net, (4, 4));
    }
}

#[test]
fn a_node_that_hears_no_member_sends_each_record_once() {
    let mut net = cluster(4);
    cut_off(&mut net, 1);
    net.run_ms(30_000);
    assert_eq!(net.nodes[&1].standing().0, Standing::CutOff);
    net.report(10, crate::wire::service::ServiceReason::Alive);
    let bytes = 4 * net.run_ms(2_000);
    assert!((3 * 640..6 * 1_200).contains(&bytes), "{bytes} bytes to three neighbours");
}
