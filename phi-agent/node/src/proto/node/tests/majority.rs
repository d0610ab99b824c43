//! Goal: a node counts no member towards its majority that cannot hear it.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Input, Liveness};
use crate::seal::Ring;
use crate::wire::{Header, Kind, Reason};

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

/// Returns the last datagram of this kind from one host to another. There must be one.
#[track_caller]
fn last_sent(net: &Net, (from, to): (u16, u16), kind: Kind) -> Vec<u8> {
    let is_of_kind = |bytes: &[u8]| Header::parse(bytes).is_ok_and(|header| header.kind == kind);
    let mut sent = net.transmissions.iter().rev();
    let found = sent.find(|it| (it.0, it.1) == (addr(from), addr(to)) && is_of_kind(&it.2));
    found.expect("it was sent").2.clone()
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
#[ignore = "long: .ci/run"]
fn long_hosts_whose_packets_are_dropped_lose_the_majority_and_know_who_is_deaf() {
    for (count, heard) in [(5, 3), (7, 4), (7, 5), (12, 7)] {
        let mut net = Net::agents(count);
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
    let mut net = Net::agents(5);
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
    let mut net = Net::agents(5);
    net.nodes.remove(&5);
    partition(&mut net, 1..=3, 4..=5);
    net.run_ms(25_000);
    net.start_agent(5, 2);
    assert_holders_stay(&mut net, &[1, 2, 3]);
}

/// Method: a majority boots just as a partition begins. Its one running member still lists the
/// other side as up, and in half of the cases dies before its verdict.
#[test]
#[ignore = "long: .ci/run"]
fn long_nodes_that_boot_into_a_new_partition_keep_counting_the_other_side() {
    for (count, side, is_source_lost) in [(5, 3, false), (7, 5, true), (7, 4, false), (9, 6, true)]
    {
        let mut net = Net::agents(count);
        let booting = (1..=side).filter(|number| *number != 2);
        net.nodes.retain(|number, _| *number == 2 || *number > side);
        net.run_ms(9_000);
        partition(&mut net, 1..=side, side + 1..=count);
        booting.clone().for_each(|number| net.start_agent(number, 2));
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
        let mut net = Net::agents(5);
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
#[ignore = "long: .ci/run"]
fn long_a_restart_in_a_healthy_cluster_gets_the_majority_with_its_handshakes() {
    let mut net = Net::agents(40);
    let config = config(7, 2);
    net.start_from_disk(config, &Ring::plaintext(), &[addr(2)]);
    assert!(net.nodes[&7].majority().is_held());
}

/// Method: one host connects two sites, and a member that reaches only its own site resumes.
#[test]
#[ignore = "long: .ci/run"]
fn long_members_behind_broken_links_count_once_the_table_has_settled() {
    let mut net = Net::agents(7);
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

/// Method: a Join waits at a slow seed. One of the two then pauses, and the new process can no
/// longer send. A late challenge makes it repeat its Join just before it reads the old Welcome.
#[test]
fn a_welcome_is_no_answer_to_a_later_join() {
    for (paused, pause_ms) in [(3, 14_000), (3, 40_000), (1, 14_000), (1, 40_000)] {
        let mut net = Net::cluster(3);
        net.power_off(2);
        net.power_off(3);
        net.run_ms(20_000);
        net.start(3, config(3, 2), &[addr(1)]);
        net.run(Duration::from_micros(600));
        let challenge = last_sent(&net, (1, 3), Kind::Challenge);
        net.pause(1, Duration::from_millis(1_500));
        net.run_ms(1_400);

        net.cut(3, 1);
        net.pause(paused, Duration::from_millis(pause_ms));
        net.run_ms(pause_ms - 1);
        net.transmissions.clear();
        net.deliver(3, addr(1), &challenge);
        last_sent(&net, (3, 1), Kind::Join);
        net.run_ms(10);
        assert_eq!(net.holds(3, 1), Some(Liveness::Up), "the Welcome has arrived");
        assert_holders_stay(&mut net, &[]);
    }
}

/// Method: two hosts are cut off. One refutes a claim, and dies just as the partition heals.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_refutation_that_only_one_node_has_heard_keeps_no_dead_member_up() {
    for reader in 2..=16 {
        let mut net = Net::agents(16);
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
#[ignore = "long: .ci/run"]
fn long_the_majority_ends_with_the_lease_even_without_a_verdict() {
    for (count, dead, is_held) in
        [(5, 5..=5, true), (5, 3..=5, false), (12, 7..=12, false), (12, 8..=12, true)]
    {
        let mut net = Net::agents(count);
        net.nodes.retain(|number, _| !dead.contains(number));
        for number in 1..*dead.start() {
            let (_, _, transport) = net.parts(number);
            transport.cx.health.hold(Duration::from_secs(60), transport.cx.now);
        }
        net.events.clear();
        net.run_ms(12_250);
        assert_eq!(net.holds(1, count), Some(Liveness::Up), "no member may accuse it");
        let expected: Vec<u16> = (1..*dead.start()).filter(|_| is_held).collect();
        assert_eq!(holders(&net), expected, "{dead:?} of {count}");
        let losses = net.events.iter().filter(|(_, it)| it.change.as_str() == "majority-lost");
        assert_eq!(losses.count(), if is_held { 0 } else { net.nodes.len() });
    }
}

/// A fixed quorum relies on this.
#[test]
#[ignore = "long: .ci/run"]
fn long_without_a_majority_all_members_count_that_a_node_reaches() {
    let mut net = Net::agents(41);
    net.nodes.retain(|number, _| *number <= 20);
    let mut assert_counts = |cut_off: bool, expected: [usize; 2]| {
        net.partition(&(1..=16).collect::<Vec<_>>(), &[17, 18, 19, 20], cut_off);
        (0..20).for_each(|_| _ = net.run_ms(1_000));
        for second in 0..20 {
            for number in 1..=20 {
                let present = expected[usize::from(number > 16)];
                assert_eq!(net.counted(number), (present, 41), "n{number} after {second} s");
            }
            net.run_ms(1_000);
        }
    };
    assert_counts(false, [20, 20]);
    assert_counts(true, [16, 4]);
    assert_counts(false, [20, 20]);
}

#[test]
fn a_minority_that_resumes_counts_no_old_answer() {
    let mut net = Net::agents(7);
    net.nodes.retain(|number, _| *number <= 3);
    net.run_ms(20_000);
    assert_eq!(net.counted(1), (3, 7));
    let now = net.now;
    net.node_mut(1).wake(now + Duration::from_secs(13));
    assert_eq!(net.counted(1), (1, 7));
}

/// Method: a partition begins just before the verdict, and the time of the member is over at once.
#[test]
fn a_down_member_expires_only_with_a_proof_that_is_newer_than_its_verdict() {
    use crate::proto::membership::departures::forget;

    for has_newer_proof in [true, false] {
        let mut net = Net::agents(5);
        net.run_ms(15_000);
        net.power_off(5);
        if !has_newer_proof {
            net.run_ms(2_000);
            partition(&mut net, 1..=2, 3..=4);
        }
        let (_, members, transport) = net.parts(1);
        let down = crate::proto::State::down(members.get(id(5)).unwrap().state.incarnation);
        members.apply(id(5), down, None, transport);
        net.run_ms(if has_newer_proof { 3_000 } else { 1_000 });
        assert!(net.node(1).majority().is_held());
        let (_, members, transport) = net.parts(1);
        forget::on_due(id(5), forget::Runner::Agent, members, transport);
        assert_eq!(net.node(1).member(id(5)).unwrap().has_expired(), has_newer_proof);
    }
}

/// Method: the two ends of the link know each other, and only their hubs reach both.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_member_behind_one_hub_is_back_soon_after_a_stall_or_a_restart() {
    let mut rng = fastrand::Rng::with_seed(0);
    for round in 0..24 {
        let (near, far) = (rng.u16(1..4), rng.u16(1..4));
        // Host 2 is the seed, and the hub.
        let near: Vec<u16> = [1].into_iter().chain(3..2 + near).collect();
        let far: Vec<u16> =
            (0..far).map(|it| 2 + u16::try_from(near.len()).unwrap() + it).collect();
        let mut net = Net::agents(*far.last().unwrap());
        net.partition(&near, &far, true);
        net.run_ms(rng.u64(10_000..15_000));
        let process = net.nodes.remove(&1).unwrap();
        net.run_ms(rng.u64(7_000..12_000));
        assert_eq!(net.holds(far[0], 1), Some(Liveness::Down));
        if round % 2 == 0 {
            net.nodes.insert(1, process);
        } else {
            net.start_agent(1, 2);
        }
        net.run_ms(5_000);
        for other in &far {
            let states = [net.holds(*other, 1), net.holds(1, *other)];
            assert_eq!(states, [Some(Liveness::Up); 2], "round {round}: {near:?} and {far:?}");
        }
        assert_eq!(holders(&net).len(), net.nodes.len(), "round {round}");
    }
}

/// Method: hosts 1 and 2 restart while they are cut off. Then they reach only host 3.
#[test]
fn a_missing_member_behind_a_hub_is_back_unless_it_has_died() {
    for is_alive in [true, false] {
        let mut net = Net::agents(5);
        net.partition(&[1, 2], &[3, 4, 5], true);
        net.start_agent(2, 2);
        net.start_agent(1, 2);
        net.run_ms(15_000);
        assert_eq!(net.holds(1, 5), Some(Liveness::Away));
        net.nodes.retain(|number, _| is_alive || *number != 5);
        net.partition(&[1, 2], &[3], false);
        net.run_ms(20_000);
        assert_eq!(net.holds(1, 4), Some(Liveness::Up));
        assert_eq!(net.holds(1, 5) == Some(Liveness::Up), is_alive);
    }
}

/// Method: the old process says hello, so the new one has only its Join to go by.
#[test]
fn a_new_process_counts_the_join_of_an_old_one_as_an_answer() {
    let mut net = Net::new();
    net.start(1, config(1, 1), &[addr(2)]);
    net.run_ms(60_000);
    net.start(2, config(2, 1), &[]);
    let has_met = (0..100_000).any(|_| {
        net.run(Duration::from_micros(100));
        net.holds(2, 1) == Some(Liveness::Up)
    });
    assert!(has_met);
    assert_eq!(net.counted(2), (2, 2));
}
