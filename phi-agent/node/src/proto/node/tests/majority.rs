//! Goal: a node counts no member towards its majority that cannot hear it.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Input, Liveness};
use crate::seal::Ring;
use crate::wire::Reason;

fn cut(net: &mut Net, from: RangeInclusive<u16>, to: &RangeInclusive<u16>) {
    net.cuts.extend(from.flat_map(|from| to.clone().map(move |to| (from, to))));
}

fn partition(net: &mut Net, one: RangeInclusive<u16>, other: RangeInclusive<u16>) {
    cut(net, one.clone(), &other);
    cut(net, other, &one);
}

fn holders(net: &Net) -> Vec<u16> {
    net.nodes.iter().filter(|(_, node)| node.majority().is_held()).map(|(at, _)| *at).collect()
}

/// Runs for 30 s. Only the `expected` nodes may hold a majority at any moment.
#[track_caller]
fn assert_holders_stay(net: &mut Net, expected: &[u16]) {
    for step in 0..600 {
        assert_eq!(holders(net), expected, "after {} ms", 50 * step);
        net.run_ms(50);
    }
}

#[test]
fn hosts_whose_packets_are_dropped_lose_the_majority_and_know_who_is_deaf() {
    for (count, heard) in [(5, 3), (7, 4), (7, 5), (12, 7)] {
        let mut net = Net::agents(count, |_| true);
        cut(&mut net, heard + 1..=count, &(1..=heard));
        net.run_ms(10_000);
        assert_holders_stay(&mut net, &(1..=heard).collect::<Vec<_>>());
        net.run_ms(30_000);
        for deaf in 1..=heard {
            let cause = net.nodes[&count].member(id(deaf)).unwrap().known_cause();
            assert_eq!(cause.map(|it| it.reason), Some(Reason::Deaf), "{deaf} of {count}");
        }
    }
}

/// Method: a member of the other side refutes a verdict, so its datagrams show it as up again.
#[test]
fn a_member_that_is_only_heard_again_brings_no_majority_back() {
    let mut net = Net::agents(5, |_| true);
    cut(&mut net, 4..=5, &(1..=3));
    net.run_ms(20_000);
    let paused = net.nodes.remove(&1).unwrap();
    net.run_ms(8_000);
    net.nodes.insert(1, paused);
    net.events.clear();
    net.run_ms(100);
    assert_holders_stay(&mut net, &[1, 2, 3]);
    assert!(
        net.events.iter().any(|(at, it)| *at > 3 && (it.id, it.liveness) == (id(1), Liveness::Up))
    );
}

#[test]
fn a_node_that_boots_takes_no_majority_from_the_table_of_one_that_was_cut_off() {
    let mut net = Net::agents(5, |_| true);
    net.nodes.remove(&5);
    partition(&mut net, 1..=3, 4..=5);
    net.run_ms(25_000);
    net.start_agent(5, 2, true);
    assert_holders_stay(&mut net, &[1, 2, 3]);
}

/// Method: a majority boots just as a partition begins. Its one running member still lists the
/// other side as up, and in half of the cases dies before its verdict.
#[test]
fn nodes_that_boot_into_a_new_partition_keep_counting_the_other_side() {
    for (count, side, is_source_lost) in [(5, 3, false), (7, 5, true), (7, 4, false), (9, 6, true)]
    {
        let mut net = Net::agents(count, |_| true);
        let booting = (1..=side).filter(|number| *number != 2);
        net.nodes.retain(|number, _| *number == 2 || *number > side);
        net.run_ms(9_000);
        partition(&mut net, 1..=side, side + 1..=count);
        booting.clone().for_each(|number| net.start_agent(number, 2, true));
        net.run_ms(1_500);
        net.nodes.retain(|number, _| !is_source_lost || *number != 2);
        for _ in 0..60 {
            net.run_ms(1_000);
            for number in booting.clone() {
                let known = net.nodes[&number].majority().known;
                assert_eq!(known, usize::from(count), "n{number} of {count}");
            }
        }
    }
}

#[test]
fn a_node_that_resumes_counts_only_the_members_that_answer() {
    for (is_partitioned, expected) in [(true, &[1, 2, 3][..]), (false, &[1, 2, 3, 4, 5])] {
        let mut net = Net::agents(5, |_| true);
        let mut frozen = net.nodes.remove(&5).unwrap();
        if is_partitioned {
            partition(&mut net, 1..=3, 4..=5);
        }
        net.run_ms(25_000);
        frozen.wake(net.now);
        assert!(!frozen.majority().is_held(), "before any input");
        net.nodes.insert(5, frozen);
        net.handle(5, Input::Timer { read_until: net.now });
        assert_holders_stay(&mut net, expected);
    }
}

#[test]
fn a_restart_in_a_healthy_cluster_gets_the_majority_with_its_handshakes() {
    let mut net = Net::agents(40, |_| true);
    let config = config(7, 2);
    net.start_from_disk(config, &Ring::plaintext(), &[addr(2)], true);
    assert!(net.nodes[&7].majority().is_held());
}

/// Method: one host connects two sites, and a member that reaches only its own site resumes.
#[test]
fn members_behind_broken_links_count_once_the_table_has_settled() {
    let mut net = Net::agents(7, |_| true);
    partition(&mut net, 1..=2, 4..=7);
    net.run_ms(15_000);
    let frozen = net.nodes.remove(&1).unwrap();
    net.run_ms(3_300);
    net.nodes.insert(1, frozen);
    net.run_ms(30_000);
    assert_eq!(holders(&net), [1, 2, 3, 4, 5, 6, 7]);
}

/// Method: a new process pauses in the middle of its handshake, and is cut off before it resumes.
#[test]
fn a_handshake_that_has_waited_through_a_pause_is_no_answer() {
    // It has been challenged, or has asked to join.
    for micros in [400, 700] {
        let mut net = Net::cluster(5);
        net.power_off(5);
        net.partition(&[1, 2], &[3, 4], true);
        net.run_ms(20_000);
        net.start(5, config(5, 2), &[addr(1)]);
        net.run(Duration::from_micros(micros));
        net.pause(5, Duration::from_secs(20));
        net.run_ms(1_000);
        cut(&mut net, 1..=4, &(5..=5));
        net.run_ms(15_000);
        assert_holders_stay(&mut net, &[]);
    }
}

/// Method: two hosts are cut off. One refutes a claim, and dies just as the partition heals.
#[test]
fn a_refutation_that_only_one_node_has_heard_keeps_no_dead_member_up() {
    for reader in 2..=16 {
        let mut net = Net::agents(16, |_| true);
        let rest: Vec<u16> = (2..=16).filter(|number| *number != reader).collect();
        net.partition(&[1, reader], &rest, true);
        net.run_ms(40_000);
        net.refute(1);
        net.run_ms(2_000);
        net.power_off(1);
        net.heal();
        net.run_ms(15_000);
        assert_eq!(net.holds(reader, 1), Some(Liveness::Down), "on n{reader}");
    }
}

#[test]
fn a_neighbour_stops_counting_when_its_lease_ends_even_without_a_verdict() {
    for (count, dead, present) in [(5, 5..=5, 4), (12, 3..=12, 2)] {
        let mut net = Net::agents(count, |_| true);
        net.nodes.retain(|number, _| !dead.contains(number));
        for number in 1..*dead.start() {
            let (_, _, transport) = net.parts(number);
            transport.cx.health.hold(Duration::from_secs(60), transport.cx.now);
        }
        net.run_ms(12_000);
        assert_eq!(net.holds(1, count), Some(Liveness::Up), "no member may accuse it");
        assert!(net.node(1).majority().present <= present, "{:?}", net.node(1).majority());
    }
}
