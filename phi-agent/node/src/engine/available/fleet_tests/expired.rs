//! An expired host keeps its alarms, and nothing else.

use super::*;
use crate::readiness::Tracker;
use crate::services::ServiceReason::{AgentRestarted, Alive, Ended, Exited, HostExpired, Killed};

impl Fleet {
    pub(super) fn let_expire(&mut self, host: u16) {
        self.pass(FORGET_AFTER.as_secs() + 25);
        assert!(self.net.node(5).member(id(host)).unwrap().has_expired());
    }
}

#[test]
fn a_host_that_runs_on_without_its_agent_blocks_the_failover_only_until_it_expires() {
    let mut fleet = Fleet::new(1, None);
    fleet.stop(&[1]);
    for reason in [Alive, Killed] {
        fleet.publish(2, vec![web(None, reason)]);
        fleet.pass(5);
    }
    assert_eq!(fleet.has_failed(3, "/web"), None);
    fleet.let_expire(1);
    assert_eq!(fleet.has_failed(3, "/web"), Some(true));
    assert_eq!(["n1", "n1/web"].map(|who| fleet.has_failed(3, who)), [Some(false); 2]);
}

/// Method: the host dies, and a stranger with the same open port gets its address. The agents then
/// restart, and so forget that the host was silent in between.
#[test]
fn a_stranger_at_an_expired_address_is_neither_listed_nor_checked() {
    let mut fleet = Fleet::new(2, Some(80));
    fleet.power_off(1);
    fleet.pass(15);
    fleet.net.kill(1);
    fleet.set_ports(1, Ports::Open);
    for host in 2..=5 {
        fleet.restart(&[host]);
        fleet.pass(8);
    }
    fleet.let_expire(1);
    fleet.publish(2, Vec::new());
    fleet.restart(&[3]);
    fleet.pass(10);
    fleet.net.connections.clear();
    fleet.net.host_checks.clear();
    fleet.pass(30);
    assert!((2..=5).all(|reader| fleet.list(reader).is_empty()));
    assert!(fleet.net.connections.is_empty());
    assert!(fleet.net.host_checks.iter().all(|(_, to)| *to != addr(1)));
}

#[test]
fn its_services_are_down_unless_they_had_ended_and_serve_again_when_its_agent_is_back() {
    let mut fleet = Fleet::new(2, Some(80));
    let named = |name: &str, service| Service { name: name.parse().unwrap(), ..service };
    let job = Service { is_declared: true, failed: Some(true), ..web(None, Exited) };
    let server = web(Some(80), Alive);
    fleet.publish(1, vec![named("job", job), named("old", web(None, Ended)), server]);
    fleet.pass(2);
    fleet.stop(&[1]);
    fleet.pass(FORGET_AFTER.as_secs() - 5);
    assert_eq!(fleet.list(3), [1, 2]);
    fleet.pass(30);
    for restarts_all in [false, true] {
        if restarts_all {
            fleet.restart(&[2, 3, 4, 5]);
            fleet.pass(20);
        }
        let seen = ["job", "old", "web"].map(|name| fleet.seen(3, 1, name));
        assert_eq!(seen.map(|service| service.reason), [Exited, Ended, HostExpired]);
        assert!(seen.iter().all(|service| !service.failed));
        assert_eq!(fleet.list(3), [2]);
    }
    fleet.start(1);
    fleet.pass(5);
    assert_eq!(fleet.list(3), [1, 2]);
}

#[test]
fn its_server_returns_to_the_lists_only_when_its_agent_has_checked_it() {
    let mut fleet = Fleet::new(2, Some(80));
    fleet.stop(&[1]);
    fleet.let_expire(1);
    fleet.publish(1, vec![Service { was_up: true, ..web(Some(80), AgentRestarted) }]);
    fleet.start(1);
    fleet.pass(3);
    assert_eq!(fleet.list(3), [2]);
    fleet.publish(1, vec![web(Some(80), Alive)]);
    fleet.pass(3);
    assert_eq!(fleet.list(3), [1, 2]);
}

#[test]
fn after_a_restart_of_all_agents_no_list_waits_for_witnesses_of_an_expired_host() {
    let mut fleet = Fleet::new(2, Some(80));
    fleet.stop(&[1]);
    fleet.let_expire(1);
    fleet.restart(&[2, 3, 4, 5]);
    let mut tracker = Tracker::new(fleet.net.node(3));
    tracker.on_restored(fleet.net.node(3));
    // The wait for witnesses would take 15 s.
    for _ in 0..14 {
        fleet.pass(1);
        tracker.update(fleet.net.node(3), fleet.net.now);
    }
    assert_eq!(tracker.at(fleet.net.node(3), fleet.net.now).for_lists(), Ok(()));
    assert_eq!(fleet.list(3), [2]);
}
