//! Restarts and new hosts neither shorten a list, nor add a server that cannot be used.

use super::*;
use crate::proto::reach;
use crate::wire::reach::Reach;

pub(super) const PROXY: u16 = 7;

/// Returns three servers, three other hosts, and a proxy that reaches only the servers' own port.
pub(super) fn with_blocked_proxy() -> Fleet {
    let mut fleet = Fleet::new(3, Some(80));
    fleet.net.partition(&[PROXY], &[1, 2, 3], true);
    fleet.start(6);
    fleet.start(PROXY);
    fleet.pass(20);
    assert_eq!(fleet.list(PROXY), [1, 2, 3]);
    fleet
}

#[test]
fn a_proxy_behind_a_firewall_keeps_its_servers_through_a_rolling_restart() {
    let mut fleet = with_blocked_proxy();
    for host in [1, 2, 3, PROXY, 1] {
        fleet.restart(&[host]);
        fleet.pass(12);
        assert_eq!(fleet.list(PROXY), [1, 2, 3], "after n{host}");
    }
}

#[test]
fn a_proxy_behind_a_firewall_gets_its_server_back_after_a_blackout() {
    let mut fleet = with_blocked_proxy();
    for is_cut in [true, false] {
        fleet.net.partition(&[1], &[2, 3, 4, 5, 6], is_cut);
        fleet.pass(8);
    }
    assert_eq!(fleet.list(PROXY), [1, 2, 3]);
}

#[test]
fn a_server_that_only_disks_know_is_listed_only_if_its_port_answers() {
    for (ports, expected) in [(Ports::Closed, &[1][..]), (Ports::Open, &[1, 2, 3])] {
        let mut fleet = Fleet::new(3, Some(80));
        fleet.stop(&[2, 3]);
        fleet.set_ports(2, ports);
        fleet.set_ports(3, ports);
        fleet.pass(15);
        fleet.restart(&[1, 4, 5]);
        fleet.pass(25);
        for reader in [1, 4, 5] {
            assert_eq!(fleet.list(reader), expected, "n{reader}");
        }
    }
}

#[test]
fn a_server_that_only_disks_know_is_listed_as_soon_as_its_port_answers() {
    let mut fleet = Fleet::new(1, Some(80));
    fleet.stop(&[1]);
    fleet.set_ports(1, Ports::Closed);
    fleet.pass(15);
    fleet.restart(&[2, 3, 4, 5]);
    fleet.pass(25);
    assert!(fleet.list(3).is_empty());
    fleet.set_ports(1, Ports::Open);
    let has_answered = (0..200).any(|_| {
        fleet.step();
        let node = fleet.net.node(3);
        let found = reach::of(node.member(id(1)).unwrap(), NonZeroU16::new(80), node.records());
        found == Some(Reach::Answers)
    });
    assert!(has_answered);
    assert_eq!(fleet.list(3), [1]);
}

/// Method: the package has started the proxy's agent once before, without any settings.
#[test]
fn a_new_proxy_lists_a_server_whose_agent_is_stopped_also_after_a_restart() {
    // The agent of the server is away at first, and down later.
    for stopped_for in [2, 25] {
        let mut fleet = Fleet::new(2, Some(80));
        fleet.stop(&[2]);
        fleet.pass(stopped_for);
        fleet.starts.insert(PROXY, 1);
        fleet.start(PROXY);
        fleet.pass(10);
        assert_eq!(fleet.list(PROXY), [1, 2], "{stopped_for} s");
        fleet.restart(&[PROXY]);
        fleet.pass(10);
        assert_eq!(fleet.list(PROXY), [1, 2], "{stopped_for} s, and a restart");
    }
}

/// Method: the other hosts count two containers and mark them, but never list a single live one.
#[test]
fn no_restart_of_a_host_lists_the_server_of_a_stopped_container_behind_another_host() {
    for containers in [&[11][..], &[11, 12]] {
        let mut fleet = Fleet::new(1, Some(80));
        fleet.net.partition(containers, &[1, 2, 3, 5], true);
        for &container in containers {
            fleet.publish(container, vec![web(Some(80), ServiceReason::Alive)]);
            fleet.start(container);
        }
        fleet.pass(35);
        assert_eq!(fleet.list(4), [&[1], containers].concat());
        fleet.stop(&[11]);
        for host in [2, 3, 11] {
            if host != 11 {
                fleet.stop(&[host]);
            }
            fleet.start(host);
            fleet.pass(10);
            let lists = [fleet.list(2), fleet.list(3)];
            assert_eq!(lists, [[1], [1]], "{containers:?}, after n{host}");
        }
    }
}

#[test]
fn ever_new_services_on_one_host_make_another_one_write_every_ten_seconds() {
    let mut fleet = Fleet::new(1, None);
    let mut writes = 0;
    for second in 0..30 {
        let name = format!("task-{second}").parse().unwrap();
        fleet.publish(1, vec![Service::new(name, ServiceReason::Alive)]);
        fleet.pass(1);
        writes += usize::from(fleet.net.disks.remove(&2).is_some());
    }
    assert!((3..=4).contains(&writes), "{writes}");
    fleet.publish(1, Vec::new());
    fleet.pass(1);
    fleet.stop(&[2]);
    assert!(fleet.net.disks.contains_key(&2), "a stop saves what has waited");
}
