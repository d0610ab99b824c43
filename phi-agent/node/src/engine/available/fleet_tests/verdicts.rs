//! No service has failed while it may work, and a real failure still gets its verdict.

use super::*;
use crate::services::ServiceReason::{
    AgentAbsent, AgentRestarted, Alive, CheckFailed, Ended, HostUnreachable, Killed, Maintenance,
    Silent,
};

const OTHERS: [u16; 4] = [2, 3, 4, 5];

/// Returns a fleet whose first host has `api` with a port, and `web` without one.
pub(super) fn with_two_services() -> Fleet {
    let mut fleet = Fleet::new(0, None);
    let api = Service { name: "api".parse().unwrap(), ..web(Some(80), Alive) };
    fleet.publish(1, vec![api, web(None, Alive)]);
    fleet.pass(10);
    fleet
}

#[test]
fn a_service_without_a_port_is_unknown_while_another_port_of_its_host_answers() {
    let mut fleet = with_two_services();
    fleet.net.partition(&[1], &OTHERS, true);
    for _ in 0..30 {
        fleet.pass(1);
        assert!(!fleet.seen(3, 1, "web").is_alarm());
    }
    assert_eq!(fleet.seen(3, 1, "web").reason, AgentAbsent);
    fleet.power_off(1);
    fleet.pass(15);
    assert_eq!(fleet.has_failed(3, "n1/web"), Some(true));
}

#[test]
fn the_services_of_a_host_that_sends_but_receives_nothing_keep_their_alarm() {
    let mut fleet = with_two_services();
    for other in OTHERS {
        fleet.net.cut(other, 1);
    }
    fleet.set_ports(1, Ports::Silent);
    fleet.pass(30);
    let seen = ["api", "web"].map(|name| fleet.seen(3, 1, name));
    assert_eq!(seen.map(|service| (service.reason, service.failed)), [(HostUnreachable, false); 2]);
}

/// Method: without its `phi beat --while`, an instance is down, but has not failed.
#[test]
fn a_service_has_not_failed_while_an_instance_has_only_lost_its_reporter() {
    let mut fleet = Fleet::new(2, None);
    for (host, reason) in [(1, Silent), (2, Killed)] {
        fleet.publish(host, vec![web(None, reason)]);
        fleet.pass(3);
    }
    assert_eq!(fleet.has_failed(3, "/web"), None);
    for last_word in [Ended, Killed] {
        fleet.publish(1, vec![web(None, last_word)]);
        fleet.pass(3);
        assert_eq!(fleet.has_failed(3, "/web"), Some(true), "{last_word:?}");
    }
}

#[test]
fn the_second_failover_comes_whatever_has_become_of_the_first_primary() {
    // After its agent's restart, a service that is down no longer has evidence of its failure.
    let without_evidence = Service { failed: Some(false), ..web(None, Killed) };
    let restart = |fleet: &mut Fleet| {
        fleet.stop(&[1]);
        fleet.publish(1, vec![without_evidence.clone()]);
        fleet.start(1);
    };
    let reboot = |fleet: &mut Fleet| {
        fleet.power_off(1);
        fleet.pass(15);
        fleet.publish(1, vec![web(None, AgentRestarted)]);
        fleet.start(1);
        fleet.pass(5);
        fleet.publish(1, vec![web(None, Silent)]);
    };
    let maintain = |fleet: &mut Fleet| {
        fleet.net.node_mut(1).edit_record(phi_core::Timestamp::ORIGIN).in_maintenance = true;
        fleet.publish(1, vec![web(None, Maintenance)]);
        fleet.pass(1);
        fleet.stop(&[1]);
        fleet.power_off(1);
    };
    let fates: [&dyn Fn(&mut Fleet); 3] = [&restart, &reboot, &maintain];
    for (number, fate) in fates.into_iter().enumerate() {
        let mut fleet = Fleet::new(1, None);
        fleet.publish(1, vec![web(None, Killed)]);
        fleet.pass(3);
        assert_eq!(fleet.has_failed(3, "/web"), Some(true));
        fleet.publish(2, vec![web(None, Alive)]);
        fate(&mut fleet);
        fleet.pass(10);
        fleet.publish(2, vec![web(None, Killed)]);
        fleet.pass(3);
        assert_eq!(fleet.has_failed(3, "/web"), Some(true), "case {number}");
    }
}

/// Method: the host reboots so quickly that its service never counts as failed, and the service
/// does not come back. Just before, it may have lost its reporter, or failed its first check.
#[test]
fn a_service_that_a_reboot_has_ended_does_not_hold_up_the_next_failover() {
    let cases = [Alive, Silent, CheckFailed].map(|before| [(before, Some(80)), (before, None)]);
    for &(before, port) in cases.as_flattened() {
        let mut fleet = Fleet::new(2, port);
        fleet.publish(1, vec![web(port, before)]);
        fleet.pass(3);
        fleet.net.kill(1);
        fleet.publish(1, vec![web(port, AgentRestarted)]);
        fleet.start(1);
        fleet.pass(5);
        for (host, reason) in [(1, Silent), (2, Killed)] {
            fleet.publish(host, vec![web(port, reason)]);
            fleet.pass(3);
        }
        assert_eq!(fleet.has_failed(3, "/web"), Some(true), "{before:?}, {port:?}");
    }
}

/// Method: the port has never accepted a connection, so the agent cannot judge the service by it.
#[test]
fn a_lost_reporter_holds_up_the_failover_if_it_has_reported_since_the_last_restart() {
    for (at_restart, port) in [(Alive, None), (Silent, None), (Alive, Some(53))] {
        let mut fleet = Fleet::new(2, port);
        fleet.publish(1, vec![web(port, at_restart)]);
        fleet.pass(3);
        fleet.stop(&[1]);
        fleet.publish(1, vec![web(port, AgentRestarted)]);
        fleet.start(1);
        for (host, reason) in [(1, Alive), (1, Silent), (2, Killed)] {
            fleet.pass(3);
            fleet.publish(host, vec![web(port, reason)]);
        }
        fleet.pass(3);
        assert_eq!(fleet.has_failed(3, "/web"), None, "{at_restart:?}, {port:?}");
    }
}
