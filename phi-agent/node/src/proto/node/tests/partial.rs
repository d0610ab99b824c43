//! Goal: while only some links work, no healthy host is lost, and the majority comes back.

use std::time::Duration;

use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::witnesses::results::CheckResults;
use crate::proto::{Change, Event, Input, Liveness, Standing};
use crate::seal::Ring;
use crate::wire::service::{Service, ServiceReason};
use crate::wire::{Header, Kind};

fn is_lost(net: &Net, reader: u16, subject: u16) -> bool {
    let node = net.node(reader);
    CheckResults::of(node.member(id(subject)).unwrap(), node.records()).is_lost(None)
}

/// Starts an agent whose seeds are the first hosts.
fn start(net: &mut Net, number: u16, start: u64, hubs: u16) {
    let seeds: Vec<_> = (1..=hubs).filter(|hub| *hub != number).map(addr).collect();
    net.start_from_disk(config(number, start), &Ring::plaintext(), &seeds);
}

fn add_service(net: &mut Net, host: u16) {
    let service = Service::new("pg".parse().unwrap(), ServiceReason::Alive);
    net.nodes.get_mut(&host).unwrap().edit_record(net.now).services = vec![service];
}

/// Each host of the first site has a service. The other site is cut off, and then reaches only the
/// tie-breaker.
fn assert_only_dead_hosts_are_lost(site: u16) {
    let last = 2 * site + 1;
    let mut net = Net::agents(last);
    let [near, far]: [Vec<u16>; 2] = [1..=site, site + 2..=last].map(Iterator::collect);
    for host in &near {
        add_service(&mut net, *host);
    }
    net.run_ms(5_000);
    net.partition(&near, &far, true);
    net.partition(&[site + 1], &far, true);
    net.run_ms(15_000);
    net.partition(&[site + 1], &far, false);
    for step in 0..600 {
        net.run_ms(50);
        if step == 400 {
            net.start_agent(site + 1, 2); // its vouches must go on without a gap
        }
        let lost = near.iter().find(|host| is_lost(&net, last, **host));
        assert_eq!(lost, None, "sites of {site}, after {} ms", 50 * step);
    }
    assert!(near.iter().all(|host| net.node(*host).incarnation().refutation <= 3));
    assert!(net.node(last).majority().is_held());
    assert_eq!(net.holds(last, 1), Some(Liveness::Up), "the tie-breaker is believed");
    net.nodes.remove(&1);
    net.partition(&[1], &(2..=last).collect::<Vec<_>>(), true);
    net.run_ms(15_000);
    assert!(is_lost(&net, last, 1), "sites of {site}");
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_that_answers_the_tie_breaker_is_not_lost_until_it_dies() {
    (2..=5).for_each(assert_only_dead_hosts_are_lost);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_tie_breaker_objects_for_more_hosts_than_its_record_could_name() {
    assert_only_dead_hosts_are_lost(20);
}

/// Goal: objections are needed, although one hub is believed about a known member.
///
/// Method: the primary restarts at a new address. The other site needs two sources for that, so it
/// goes on listing the primary as down.
#[cfg(feature = "sim")]
#[test]
fn only_an_objection_saves_a_host_that_the_other_site_cannot_take_back() {
    use crate::proto::Safeguard;

    for objects in [true, false] {
        let mut net = Net::new();
        for host in 1..=5 {
            let mut config = config(host, 1);
            if !objects {
                config.safeguards = config.safeguards.without(Safeguard::Objections);
            }
            net.start(host, config, &[addr(3)]);
        }
        add_service(&mut net, 1);
        net.run_ms(15_000);
        net.partition(&[1, 2, 3, 9], &[4, 5], true);
        net.run_ms(15_000);
        net.power_off(1);
        net.start(9, config(1, 2), &[addr(3)]);
        add_service(&mut net, 9);
        net.run_ms(5_000);
        net.partition(&[3], &[4, 5], false);
        let mut was_lost = false;
        for _ in 0..300 {
            net.run_ms(100);
            was_lost |= is_lost(&net, 5, 1);
        }
        assert_eq!(net.holds(5, 1), Some(Liveness::Down));
        assert_eq!(was_lost, !objects);
    }
}

/// The dead host's own site has no majority, and abstains. The ids decide who is a witness.
#[test]
#[ignore = "long: .ci/run"]
fn long_the_other_site_loses_a_dead_host_whichever_host_is_the_tie_breaker() {
    let mut rng = fastrand::Rng::with_seed(7);
    for round in 0..16 {
        let mut hosts: Vec<u16> = (1..=11).collect();
        rng.shuffle(&mut hosts);
        let (primary, near, tie_breaker, far) = (hosts[0], &hosts[..5], hosts[5], &hosts[6..]);
        let mut net = Net::agents(11);
        add_service(&mut net, primary);
        net.run_ms(5_000);
        net.partition(near, far, true);
        net.partition(&[tie_breaker], far, true);
        net.run_ms(15_000);
        net.partition(&[tie_breaker], far, false);
        // In half of the rounds, the host dies before the tie-breaker has objected.
        net.run_ms(12_000 * (round % 2));
        assert!(far.iter().all(|reader| !is_lost(&net, *reader, primary)), "{hosts:?}");
        net.nodes.remove(&primary);
        net.partition(&[primary], &hosts[1..], true);
        net.run_ms(15_000);
        assert!(far.iter().all(|reader| is_lost(&net, *reader, primary)), "{hosts:?}");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_only_three_non_neighbours_check_a_dead_host_while_all_links_work() {
    for count in [14, 17] {
        let mut net = Net::agents(count);
        add_service(&mut net, 1);
        net.run_ms(5_000);
        net.nodes.remove(&1);
        net.partition(&[1], &(2..=count).collect::<Vec<_>>(), true);
        net.run_ms(15_000);
        let about = net.node(2).records().about(id(1));
        let trials = about.flat_map(|content| &content.trials);
        assert_eq!(trials.filter(|trial| trial.is_outsider).count(), 3);
        assert!(is_lost(&net, 2, 1));
    }
}

/// In a small cluster, the neighbours alone are half of the witnesses.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_in_a_small_cluster_is_lost_only_if_it_dies_with_its_agent() {
    for count in 9..=12 {
        for host_dies in [false, true] {
            let mut net = Net::agents(count);
            add_service(&mut net, 1);
            net.run_ms(5_000);
            net.nodes.remove(&1);
            net.partition(&[1], &(2..=count).collect::<Vec<_>>(), host_dies);
            let was_lost = (0..150).any(|_| {
                net.run_ms(100);
                is_lost(&net, 2, 1)
            });
            assert_eq!(was_lost, host_dies, "{count} members");
        }
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_planned_stop_outranks_the_verdict_of_the_other_side_until_it_is_overdue() {
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..8 {
        let count = rng.u16(5..12);
        let side = rng.u16(2..count - 1);
        let [near, far]: [Vec<u16>; 2] = [1..=side, side + 1..=count].map(Iterator::collect);
        let mut net = Net::agents(count);
        net.partition(&near, &far, true);
        net.run_ms(rng.u64(15_000..20_000));
        assert_eq!(net.holds(count, 1), Some(Liveness::Down));
        net.handle(1, Input::Leave { back_within: Some(Duration::from_secs(30)) });
        net.run_ms(rng.u64(1_000..5_000));
        net.nodes.remove(&1);
        net.heal();
        for expected in [Liveness::Away, Liveness::Down] {
            net.run_ms(20_000);
            for reader in 2..=count {
                assert_eq!(net.holds(reader, 1), Some(expected), "n{reader}, {side} of {count}");
            }
        }
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_spoke_has_its_majority_back_within_3_s_unless_it_has_lost_the_hubs() {
    let mut rng = fastrand::Rng::with_seed(1);
    for (is_restart, has_hubs) in [(true, true), (false, true), (true, false), (false, false)] {
        for hubs in 1..=3 {
            let count = rng.u16(9..15);
            let mut net = Net::agents(count);
            let spokes: Vec<u16> = (hubs + 1..=count).collect();
            net.partition(&spokes, &spokes, true);
            net.run_ms(rng.u64(10_000..12_000));
            let frozen = net.nodes.remove(&count).unwrap();
            net.run_ms(if is_restart { 100 } else { 4_500 });
            net.cuts.extend((1..=hubs).filter(|_| !has_hubs).map(|hub| (count, hub)));
            if is_restart {
                start(&mut net, count, 2, hubs);
            } else {
                net.nodes.insert(count, frozen);
            }
            // A short stall leaves the proof valid, until one lease after the stall began.
            net.run_ms(if has_hubs || is_restart { 3_000 } else { 7_750 });
            let is_held = net.node(count).majority().is_held();
            assert_eq!(is_held, has_hubs, "{hubs} hubs of {count}, restart: {is_restart}");
        }
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_recovery_reaches_all_members_across_a_bridge() {
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..4 {
        let mut net = Net::agents(15);
        net.report(1, ServiceReason::Killed);
        net.run_ms(1_000);
        let mut hosts: Vec<u16> = (1..=15).collect();
        rng.shuffle(&mut hosts);
        net.partition(&hosts[..7], &hosts[8..], true);
        net.run_ms(8_000);
        net.report(1, ServiceReason::Alive);
        net.run_ms(10_000);
        net.assert_all_see(1, ServiceReason::Alive);
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_one_probe_of_a_hub_serves_all_observers_until_the_links_are_back() {
    let mut net = Net::agents(16);
    let spokes: Vec<u16> = (2..=16).collect();
    let sent_in_10_s = |net: &mut Net, kind| {
        net.run_ms(10_000);
        net.transmissions.clear();
        net.run_ms(10_000);
        let sent = net.transmissions.iter().filter(|(from, ..)| *from == addr(1));
        sent.filter(|(.., bytes)| Header::parse(bytes).is_ok_and(|it| it.kind == kind)).count()
    };
    net.partition(&spokes, &spokes, true);
    // Each spoke has four observers, and each of them needs a sign more than once a second.
    let probes = sent_in_10_s(&mut net, Kind::Probe);
    assert!(probes < 30 * spokes.len(), "{probes}");
    assert!(spokes.iter().all(|spoke| net.counted(*spoke) == (16, 16)));
    net.heal();
    assert_eq!(sent_in_10_s(&mut net, Kind::Gossip), 0);
}

/// All members keep comparing their tables with that of the hub.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_hub_passes_on_a_recovery_to_more_members_than_it_has_answers_in_a_second() {
    let others: Vec<u16> = (1..=50).collect();
    for (left, right) in [others.split_at(25), (&others[..], &others[..])] {
        let mut net = Net::agents(51);
        net.report(1, ServiceReason::Killed);
        net.run_ms(1_000);
        net.partition(left, right, true);
        net.run_ms(35_000);
        net.report(1, ServiceReason::Alive);
        net.run_ms(5_000);
        net.assert_all_see(1, ServiceReason::Alive);
    }
}

/// Behind a bridge, the other site has only one source for the new incarnation.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_failure_outlasts_a_refutation_unless_the_service_has_recovered_behind_a_bridge() {
    let mut rng = fastrand::Rng::with_seed(1);
    for recovers in [true, true, true, false].repeat(2) {
        let mut net = Net::agents(15);
        let mut hosts: Vec<u16> = (1..=15).collect();
        rng.shuffle(&mut hosts);
        let owner = hosts[0];
        let killed = Service::new("pg".parse().unwrap(), ServiceReason::Killed);
        let failed = Service { failed: Some(true), ..killed };
        net.nodes.get_mut(&owner).unwrap().edit_record(net.now).services = vec![failed];
        net.run_ms(1_000);
        if recovers {
            net.partition(&hosts[..4], &hosts[5..], true);
            net.run_ms(8_000);
            add_service(&mut net, owner);
        }
        net.refute(owner);
        net.run_ms(10_000);
        for reader in &hosts {
            let record = net.node(*reader).records().get(id(owner)).unwrap();
            let has_failed = record.body.content.services.iter().any(|it| it.failed == Some(true));
            assert_eq!(has_failed, !recovers, "n{reader} of {hosts:?}");
        }
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_only_verified_addresses_are_tried_until_the_network_is_back() {
    let mut rng = fastrand::Rng::with_seed(1);
    for is_verified in [true, true, false] {
        let count = rng.u16(3..12);
        let mut net = Net::agents(count);
        let all: Vec<u16> = (1..=count).collect();
        net.partition(&all, &all, true);
        net.nodes.clear();
        // The marks must outlast a process that has met no member.
        for starts in [2, 3] {
            for number in 2..=count {
                net.disks.get_mut(&number).unwrap().1.verified.retain(|_, _| is_verified);
                start(&mut net, number, starts, 1);
            }
            net.run_ms(rng.u64(45_000..400_000));
        }
        let before = net.count_sent(2, addr(3));
        net.run_ms(60_000);
        assert!(net.count_sent(2, addr(3)) - before <= 12);
        net.heal();
        net.run_ms(10_000);
        assert!(net.nodes.values().all(|node| node.majority().is_held() == is_verified));
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_spokes_list_each_other_within_30_s_whenever_they_join() {
    let mut rng = fastrand::Rng::with_seed(1);
    for pause_ms in [1, 200, 3_000].repeat(2) {
        let (hubs, count) = (rng.u16(2..4), rng.u16(8..12));
        let mut net = Net::agents(hubs);
        let spokes: Vec<u16> = (hubs + 1..=count).collect();
        net.partition(&spokes, &spokes, true);
        for spoke in &spokes {
            start(&mut net, *spoke, 1, hubs);
            net.run_ms(rng.u64(..pause_ms));
        }
        net.run_ms(30_000);
        for spoke in spokes {
            assert_eq!(net.counted(spoke), (count.into(), count.into()), "n{spoke}");
        }
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_minority_finds_a_single_healed_link_within_10_s_and_the_majority_does_not_hurry() {
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..3 {
        let (few, count) = (rng.u16(6..11), rng.u16(26..32));
        let mut net = Net::agents(count);
        let [minority, majority]: [Vec<u16>; 2] = [1..=few, few + 1..=count].map(Iterator::collect);
        net.partition(&minority, &majority, true);
        net.run_ms(rng.u64(25_000..30_000));
        let (one, other) = (rng.u16(1..=few), rng.u16(few + 1..=count));
        net.transmissions.clear();
        net.run_ms(8_000);
        let asked = |from, all: &[u16]| {
            all.iter().filter(|to| net.count_sent(from, addr(**to)) > 0).count()
        };
        assert!(asked(one, &majority) >= majority.len() - 2);
        assert!(asked(other, &minority) <= 5);
        net.partition(&[one], &[other], false);
        net.run_ms(10_000);
        assert_eq!([net.holds(one, other), net.holds(other, one)], [Some(Liveness::Up); 2]);
    }
}

#[test]
fn a_remembered_member_goes_missing_only_if_no_hub_reports_it_alive() {
    for is_alive in [true, false] {
        let mut net = Net::agents(5);
        // Host 5 reaches only the hubs 1 and 2. Host 4 reaches only the first of them.
        net.partition(&[5], &[3, 4], true);
        net.partition(&[4], &[2, 3], true);
        net.nodes.retain(|number, _| *number == 4 && is_alive);
        for number in [1, 2, 3] {
            net.disks.remove(&number);
            start(&mut net, number, 2, 2);
        }
        start(&mut net, 5, 2, 2);
        net.run_ms(20_000);
        assert_eq!(net.holds(5, 4), Some(if is_alive { Liveness::Up } else { Liveness::Away }));
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_spoke_on_a_lossy_link_knows_that_its_hubs_hear_it_unless_they_do_not() {
    let mut net = Net::agents(12);
    let spokes: Vec<u16> = (3..=12).collect();
    net.partition(&spokes, &spokes, true);
    net.run_ms(10_000);
    net.loss_percent = 25;
    net.events.clear();
    net.run_ms(120_000);
    let is_unheard = |event: &Event| matches!(event.change, Change::Standing(Standing::NotHeard));
    assert_eq!(net.events.iter().filter(|(_, event)| is_unheard(event)).count(), 0);
    net.cuts.extend([(12, 1), (12, 2)]);
    net.run_ms(12_000);
    assert!(!net.node(12).majority().is_held());
}

/// Two sites reach each other only through the hubs. A member of the far site comes back on another
/// host, while the near site reaches only one hub.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_member_that_restarts_at_a_new_address_is_listed_only_if_a_second_hub_knows_it() {
    let mut rng = fastrand::Rng::with_seed(1);
    for has_second_hub in [true, true, true, false].repeat(3) {
        let mut net = Net::agents(16);
        let mut hosts: Vec<u16> = (1..=16).collect();
        rng.shuffle(&mut hosts);
        let (near, far) = hosts.split_at(rng.usize(4..8));
        let (first, second, moved) = (far[0], far[1], far[2]);
        net.partition(near, &far[1..], true);
        net.partition(near, &[100], true);
        net.nodes.remove(&moved);
        net.run_ms(10_000);
        net.start(100, config(moved, 2), &[addr(first)]);
        net.run_ms(rng.u64(10_000..15_000));
        net.partition(near, &[second], !has_second_hub);
        net.run_ms(30_000);
        for reader in near {
            let is_up = net.holds(*reader, moved) == Some(Liveness::Up);
            assert_eq!(is_up, has_second_hub, "n{reader} of {hosts:?}");
        }
    }
}
