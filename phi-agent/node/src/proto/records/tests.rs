//! Replication between whole nodes.

use std::time::Duration;

use crate::ident::Incarnation;
use crate::proto::membership::claims::refute::refute;
use crate::proto::test_network::{Net, Process, addr, config, id};
use crate::proto::{DropReason, Input, Node};
use crate::wire::Values;
use crate::wire::record::{Chunk, Content, Packet, Version};
use crate::wire::service::ServiceReason as Reason;

#[test]
fn the_longest_record_arrives_at_once_and_despite_loss() {
    let mut net = Net::agents(12);
    net.report(64, Reason::Alive);
    net.run_ms(0);
    net.assert_all_see(64, Reason::Alive);
    net.loss_percent = 30;
    net.report(64, Reason::Killed);
    net.run_ms(1_000);
    net.assert_all_see(64, Reason::Killed);
}

#[test]
fn calm_records_go_together_and_a_failure_does_not_wait() {
    let mut net = Net::agents(12);
    let mut burst = |reason| {
        net.run_ms(10_000);
        let mut bytes = 0;
        for count in 1..=6 {
            net.report(count, reason);
            bytes += net.run_ms(10);
        }
        bytes += net.run_ms(250);
        net.assert_all_see(6, reason);
        bytes
    };
    let (urgent, calm) = (burst(Reason::Failed), burst(Reason::Alive));
    assert!(3 * calm < 2 * urgent, "{calm} and {urgent} bytes");
    net.report(4, Reason::Killed);
    net.run_ms(0);
    net.assert_all_see(4, Reason::Killed);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_versions_cost_nothing_when_idle_and_little_at_a_restart() {
    let mut net = Net::agents(32);
    assert!((1..=32).all(|number| net.knowing_version_of(number) == 32));
    assert_eq!(net.run_ms(10_000), 0);
    net.start_agent(1, 2);
    let bytes = net.run_ms(10_000);
    assert!(bytes < 250, "{bytes}");
    assert_eq!(net.knowing_version_of(9), 32);
}

#[test]
fn a_node_has_records_although_its_driver_never_edits_one() {
    let mut net = Net::agents(5);
    net.report(1, Reason::Alive);
    net.spawn(6, Node::new(config(6, 1), &[6; 32], net.now), Process::default());
    net.handle(6, Input::Seeds(&[addr(2)]));
    net.run_ms(5_000);
    net.assert_all_see(1, Reason::Alive);
    assert_eq!(net.knowing_version_of(6), 6);
    assert!(net.nodes.values().all(|it| !it.stats().dropped.contains_key(&DropReason::Kind)));
}

#[test]
fn a_member_that_was_cut_off_gets_the_last_record_of_one_that_is_absent() {
    let mut net = Net::agents(6);
    net.report(1, Reason::Alive);
    net.run_ms(5_000);
    net.cuts.extend((1..6).flat_map(|other| [(6, other), (other, 6)]));
    net.run_ms(10_000);
    net.report(1, Reason::Ended);
    net.run_ms(1_000);
    net.nodes.remove(&1);
    net.run_ms(10_000);
    net.cuts.clear();
    net.run_ms(20_000);
    net.assert_all_see(1, Reason::Ended);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_member_that_is_cut_from_its_neighbours_sends_its_record_around_them() {
    for size in [12, 20, 33] {
        let mut net = Net::agents(size);
        net.report(1, Reason::Failed);
        net.run_ms(5_000);
        let (records, ..) = net.parts(1);
        let neighbours: Vec<_> = records.neighbours().collect();
        let cut = (2..=size).filter(|number| neighbours.contains(&id(*number)));
        net.cuts.extend(cut.flat_map(|other| [(1, other), (other, 1)]));
        net.report(1, Reason::Alive);
        net.run_ms(5_000);
        net.assert_all_see(1, Reason::Alive);
    }
}

#[test]
fn a_flapping_service_sends_one_record_a_second() {
    let mut net = Net::agents(8);
    net.report(1, Reason::Alive);
    let once = net.run_ms(2_000);
    let flap = |reason| {
        net.report(1, reason);
        net.run_ms(10)
    };
    let bytes: usize = [Reason::Alive, Reason::Failed].repeat(500).into_iter().map(flap).sum();
    assert!(bytes <= 20 * once, "{bytes} for 1,000 changes, {once} for one");
    net.run_ms(1_000);
    net.assert_all_see(1, Reason::Failed);
}

#[test]
fn the_owner_overwrites_a_wrong_record_of_any_version() {
    let mut net = Net::agents(4);
    net.report(1, Reason::Alive);
    for (start, counter) in [(1, 7), (1, u32::MAX), (u64::MAX, 1)] {
        let owners = vec![(id(1), Version { incarnation: Incarnation::of_start(start), counter })];
        let chunks = vec![Chunk { owners, index: 0, count: 1, bytes: Content::default().encode() }];
        let packet = Packet { chunks, ..Packet::default() };
        let (records, members, transport) = net.parts(2);
        records.on_packet(id(3), &packet, members, transport).unwrap();
        net.run_ms(3_000);
        net.assert_all_see(1, Reason::Alive);
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_refutation_that_nobody_waits_for_reaches_all_members() {
    let mut net = Net::agents(60);
    net.report(1, Reason::Alive);
    let (_, members, transport) = net.parts(1);
    assert!(refute(Incarnation::of_start(1), None, members, transport));
    net.run_ms(25_000);
    let own = net.nodes[&1].incarnation();
    assert!(
        net.nodes.values().filter_map(|it| it.member(id(1))).all(|it| it.state.incarnation == own)
    );
    net.assert_all_see(1, Reason::Alive);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_an_alarm_does_not_wait_for_values_that_change_all_the_time() {
    let mut net = Net::agents(24);
    let text = |round: usize| Values::new([("k", &*format!("{round:02047}"))]).ok();
    let change_all = |net: &mut Net, round| {
        for node in net.nodes.values_mut() {
            node.edit_record(net.now).values = text(round);
        }
        net.run_ms(100)
    };
    // A failure that lasts must not open the budget for alarms to the values.
    net.report(1, Reason::Failed);
    let bytes: usize = (0..150).map(|round| change_all(&mut net, round)).skip(100).sum();
    assert!((5 * 80_000..5 * 170_000).contains(&bytes), "{bytes} bytes in 5 s");
    for (round, reason) in (150..).zip([Reason::Killed, Reason::Exited].repeat(3)) {
        change_all(&mut net, round);
        net.report(1, reason);
        net.run_ms(0);
        net.assert_all_see(1, reason);
    }
    net.run_ms(5_000);
    for node in net.nodes.values() {
        let records = node.records();
        assert!((1..=24).all(|number| records.current(id(number)).unwrap().values == text(155)));
    }
}

/// Method: member 3 reaches member 1 only through a hub.
#[test]
fn only_broken_links_cause_extra_pulls_and_no_record_may_be_ahead_of_the_table() {
    for is_broken in [true, false] {
        let mut net = Net::agents(3);
        net.report(1, Reason::Alive);
        net.run_ms(1_000);
        net.partition(&[1], &[3], is_broken);
        net.run_ms(5_000);
        let (records, members, transport) = net.parts(3);
        records.pull_around_broken_links(members, transport);
        assert_eq!(transport.cx.outbox.poll().is_some(), is_broken);
        let ahead = Version { incarnation: Incarnation::of_start(9), counter: 1 };
        let bytes = Content::default().encode();
        let chunk = Chunk { owners: vec![(id(1), ahead)], index: 0, count: 1, bytes };
        let acks =
            records.on_chunk(&chunk, (&Packet::default(), Duration::ZERO), members, transport);
        assert_eq!(acks, Ok(Vec::new()));
        net.assert_all_see(1, Reason::Alive);
    }
}

#[test]
fn the_record_of_a_later_incarnation_crosses_a_single_hub() {
    let mut net = Net::agents(3);
    net.partition(&[1], &[3], true);
    net.run_ms(5_000);
    net.refute(1);
    net.report(1, Reason::Alive);
    net.run_ms(3_000);
    net.assert_all_see(1, Reason::Alive);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_spokes_learn_the_versions_of_each_other() {
    let mut net = Net::agents(3);
    let spokes: Vec<u16> = (4..=20).collect();
    net.partition(&spokes, &spokes, true);
    for spoke in &spokes {
        net.start_agent(*spoke, 1);
    }
    (0..30).for_each(|_| _ = net.run_ms(1_000));
    assert!(spokes.iter().all(|spoke| net.knowing_version_of(*spoke) == 20));
}
