//! Host checks between whole nodes.

use std::time::Duration;

use super::HostChecks;
use super::results::{CheckResults, is_check_blocked, is_uncheckable, outsiders};
use crate::proto::test_network::{Net, Ports, addr, id};
use crate::wire::service::ServiceReason::Alive;

/// Runs for some seconds, and returns the witnesses that have connected in each.
fn connections(net: &mut Net, seconds: u64) -> Vec<Vec<u16>> {
    let run = |_| {
        net.run_ms(1_000);
        std::mem::take(&mut net.connections)
    };
    (0..seconds).map(run).collect()
}

/// Asserts that the port is checked, but that `ufw limit` would reject none of the `witnesses`.
#[track_caller]
fn assert_below_rate_limit(seconds: &[Vec<u16>], witnesses: std::ops::RangeInclusive<u16>) {
    let counts = seconds.windows(30).flat_map(|window| {
        witnesses
            .clone()
            .map(|witness| window.iter().flatten().filter(|it| **it == witness).count())
    });
    assert!((4..=5).contains(&counts.max().unwrap()), "{seconds:?}");
}

#[test]
fn a_host_is_lost_only_if_its_check_has_worked_and_no_firewall_came_since() {
    for (blocked_for, is_lost) in [(0, true), (75_000, false)] {
        let mut net = Net::agents(3);
        net.report(1, Alive);
        net.run_ms(5_000);
        net.blocked.extend([(2, 1), (3, 1)]);
        net.run_ms(blocked_for);
        assert_eq!(is_check_blocked(net.nodes[&1].records(), id(1)), !is_lost);
        net.nodes.remove(&1);
        net.run_ms(20_000);
        for node in net.nodes.values() {
            let results = CheckResults::of(node.member(id(1)).unwrap(), node.records());
            assert_eq!((results.is_lost(None), results.has_sign_of_life()), (is_lost, false));
        }
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_is_not_blamed_for_one_witness_that_cannot_connect() {
    for size in [3, 5] {
        let mut net = Net::agents(size);
        net.report(1, Alive);
        for (last_blocked, is_blamed) in [(2, false), (size, true)] {
            net.blocked.extend((2..=last_blocked).map(|witness| (witness, 1)));
            net.run_ms(80_000);
            let records = net.nodes[&1].records();
            assert!(is_check_blocked(records, id(1)));
            assert_eq!(is_uncheckable(records, id(1)), is_blamed);
        }
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_no_witness_trips_a_rate_limit_while_another_one_loses_its_link_again_and_again() {
    let mut rng = fastrand::Rng::with_seed(1);
    for size in [3, 6, 9] {
        let mut net = Net::agents(size);
        net.ports = Ports::Open;
        net.report(1, Alive);
        net.nodes.get_mut(&1).unwrap().edit_record(net.now).services[0].port = 22.try_into().ok();
        let mut seconds = connections(&mut net, rng.u64(5..20));
        net.cuts.extend((2..=size).flat_map(|other| [(1, other), (other, 1)]));
        for _ in 0..120 {
            net.blocked.clear();
            net.blocked.extend(rng.bool().then_some((2, 1)));
            seconds.extend(connections(&mut net, 1));
        }
        assert_below_rate_limit(&seconds, 3..=size);
    }
}

#[test]
fn a_host_behind_a_slow_link_gets_longer_for_its_check() {
    let mut net = Net::agents(3);
    let waits = [1, 900, 9_000].map(|rtt| {
        net.parts(1).1.watch_mut(id(2)).unwrap().rtt = Some(Duration::from_millis(rtt));
        [2, 3].map(|host| net.nodes[&1].host_check_wait(addr(host)).as_millis())
    });
    assert_eq!(waits, [[1_000, 1_000], [2_700, 1_000], [5_000, 1_000]]);
}

#[test]
fn without_services_no_round_runs_between_two_checks() {
    let mut net = Net::agents(3);
    let (records, members, transport) = net.parts(1);
    let mut checks = HostChecks::default();
    checks.proceed(records, members, transport);
    assert_eq!(checks.idle_until(records, members, &transport.cx), None);
    assert!(checks.witness.on_answer(addr(2)) && checks.witness.on_answer(addr(3)));
    let due = checks.proceed(records, members, transport);
    assert_eq!(due, transport.cx.now + Duration::from_mins(5));
    assert_eq!(checks.idle_until(records, members, &transport.cx), Some(due));
    checks.witness.on_change(id(2), members);
    assert_eq!(checks.idle_until(records, members, &transport.cx), None);
}

#[test]
fn idle_witnesses_check_a_new_neighbour_and_notice_a_new_firewall() {
    for (blocked_for, is_lost) in [(0, true), (320_000, false)] {
        let mut net = Net::agents(3);
        net.start_agent(4, 1);
        net.run_ms(20_000);
        net.blocked.extend([(1, 4), (2, 4), (3, 4)]);
        net.run_ms(blocked_for);
        net.nodes.remove(&4);
        net.run_ms(20_000);
        net.nodes.get_mut(&1).unwrap().ask_for_check(id(4), net.now);
        net.run_ms(5_000);
        let node = &net.nodes[&1];
        let results = CheckResults::of(node.member(id(4)).unwrap(), node.records());
        assert_eq!(results.is_lost(None), is_lost);
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_an_open_port_stays_below_a_rate_limit_and_its_end_is_found_in_time() {
    let mut rng = fastrand::Rng::with_seed(1);
    for (does_host_die, within) in [(false, 13_500), (true, 5_000)].repeat(4) {
        let (mut net, port) = (Net::agents(8), 22.try_into().ok());
        net.ports = Ports::Open;
        net.report(1, Alive);
        net.nodes.get_mut(&1).unwrap().edit_record(net.now).services[0].port = port;
        let mut seconds = connections(&mut net, 5);
        // Only the agent is lost: its host still answers.
        net.cuts.extend((2..=8).flat_map(|other| [(1, other), (other, 1)]));
        seconds.extend(connections(&mut net, 35));
        assert_below_rate_limit(&seconds, 2..=8);
        net.run_ms(rng.u64(..10_000));

        net.ports = Ports::Silent;
        net.blocked.extend((2..=8).filter(|_| does_host_die).map(|witness| (witness, 1)));
        net.run_ms(within);
        let node = &net.nodes[&2];
        assert!(CheckResults::of(node.member(id(1)).unwrap(), node.records()).is_lost(port));
    }
}

/// Returns a cluster in which the port of host 1 has opened late, and has been open for `open_ms`.
fn with_slow_server(size: u16, open_ms: u64) -> Net {
    let mut net = Net::agents(size);
    net.report(1, Alive);
    net.nodes.get_mut(&1).unwrap().edit_record(net.now).services[0].port = 22.try_into().ok();
    net.ports = Ports::Closed;
    net.run_ms(1_500);
    net.ports = Ports::Open;
    net.run_ms(open_ms);
    net.connections.clear();
    net
}

/// Stops the agent of host 1 as planned. The host still answers.
fn stop_agent(net: &mut Net) {
    net.restart(1, Duration::from_secs(60));
    net.run_ms(100);
    net.nodes.remove(&1);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_witnesses_take_turns_whether_or_not_a_slow_server_has_used_up_their_budget() {
    let mut rng = fastrand::Rng::with_seed(1);
    for (open_ms, all_begin_at_once) in [(11_000..20_000, false), (45_000..55_000, true)] {
        for size in 6..=8 {
            let mut net = with_slow_server(size, rng.u64(open_ms.clone()));
            stop_agent(&mut net);
            let seconds = connections(&mut net, 35);
            let have_all_begun = (2..=size).all(|witness| seconds[0].contains(&witness));
            assert_eq!(have_all_begun, all_begin_at_once, "{seconds:?}");
            assert!(seconds.windows(3).all(|three| !three.concat().is_empty()), "{seconds:?}");
        }
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_witness_stops_waiting_for_its_turn_if_the_server_or_the_host_is_gone_too() {
    for does_host_die in [false, true] {
        let mut net = with_slow_server(7, 15_000);
        net.ports = if does_host_die { Ports::Silent } else { Ports::Closed };
        net.blocked.extend((2..=7).filter(|_| does_host_die).map(|witness| (witness, 1)));
        stop_agent(&mut net);
        net.run_ms(5_000);
        let node = &net.nodes[&2];
        let results = CheckResults::of(node.member(id(1)).unwrap(), node.records());
        assert!(results.is_lost(22.try_into().ok()), "{does_host_die}");
    }
}

#[test]
fn good_news_is_out_before_the_other_witnesses_have_given_up() {
    let mut net = Net::agents(11);
    net.report(1, Alive);
    net.run_ms(5_000);
    net.nodes.remove(&1);
    net.run_ms(20_000);
    let cut_off = outsiders(net.nodes[&2].records(), id(1), 2);
    net.blocked
        .extend((2..=11).filter(|number| cut_off.contains(&id(*number))).map(|number| (number, 1)));
    net.run_ms(2_400); // ten tries take longer
    for node in net.nodes.values() {
        assert!(CheckResults::of(node.member(id(1)).unwrap(), node.records()).has_sign_of_life());
    }
}

#[test]
fn good_news_stays_until_the_witnesses_that_are_cut_off_know_of_a_return() {
    let mut net = Net::agents(4);
    net.report(1, Alive);
    net.run_ms(5_000);
    net.nodes.remove(&1);
    net.blocked.extend([(3, 1), (4, 1)]);
    net.cuts.extend([(3, 1), (4, 1), (1, 3), (1, 4)]);
    net.run_ms(20_000);
    net.start_agent(1, 2);
    net.report(1, Alive);
    for _ in 0..200 {
        net.run_ms(10);
        let node = &net.nodes[&3];
        assert!(!CheckResults::of(node.member(id(1)).unwrap(), node.records()).is_lost(None));
    }
    net.cuts.clear();
    net.blocked.clear();
    net.run_ms(30_000);
    assert!(net.nodes.values().all(|node| node.records().draft().trials.is_empty()));
}
