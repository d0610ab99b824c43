//! A partition follows the routine work, and the lists and verdicts must still be right.

use super::lists::{PROXY, with_blocked_proxy};
use super::verdicts::with_two_services;
use super::*;
use crate::services::ServiceReason::{Alive, Killed, Silent};

impl Fleet {
    /// Cuts `host` off from all others, on all its ports, or ends that.
    fn isolate(&mut self, host: u16, is_cut: bool) {
        let others: Vec<u16> = (1..PROXY).filter(|other| *other != host).collect();
        self.net.partition(&[host], &others, is_cut);
        self.set_ports(host, if is_cut { Ports::Silent } else { Ports::Open });
        self.pass(20);
    }

    fn with_majority(&self, hosts: &[u16]) -> Vec<u16> {
        hosts.iter().copied().filter(|host| self.net.node(*host).majority().is_held()).collect()
    }
}

#[test]
fn a_proxy_behind_a_firewall_drops_a_restarted_server_only_while_that_is_cut_off() {
    let mut fleet = with_blocked_proxy();
    fleet.restart(&[1]);
    fleet.pass(12);
    fleet.isolate(1, true);
    assert_eq!(fleet.list(PROXY), [2, 3]);
    fleet.isolate(1, false);
    assert_eq!(fleet.list(PROXY), [1, 2, 3]);
}

#[test]
fn a_server_that_only_disks_know_leaves_the_lists_while_it_is_cut_off() {
    let mut fleet = Fleet::new(3, Some(80));
    fleet.stop(&[1, 2]);
    fleet.pass(15);
    fleet.restart(&[3, 4, 5]);
    fleet.pass(20);
    assert_eq!(fleet.list(4), [1, 2, 3]);
    fleet.isolate(1, true);
    assert!(!fleet.list(4).contains(&1) && fleet.list(4).contains(&3));
}

/// Method: the only instance that works is on the other side from host 3.
#[test]
fn after_an_expiry_neither_half_of_a_split_has_a_majority_or_a_verdict() {
    let mut fleet = Fleet::new(3, None);
    fleet.stop(&[1]);
    fleet.let_expire(1);
    fleet.net.partition(&[2, 4], &[3, 5], true);
    fleet.publish(3, vec![web(None, Killed)]);
    fleet.pass(20);
    assert!(fleet.with_majority(&[2, 3, 4, 5]).is_empty());
    assert!((2..=5).all(|reader| fleet.has_failed(reader, "/web") != Some(true)));
    fleet.net.partition(&[2, 4], &[3, 5], false);
    fleet.pass(20);
    assert_eq!(fleet.with_majority(&[2, 3, 4, 5]), [2, 3, 4, 5]);
    assert_eq!(fleet.has_failed(3, "/web"), Some(false));
    assert_eq!(fleet.list(3), [2]);
}

#[test]
fn a_split_gives_no_verdict_about_a_service_without_a_port_whose_host_answers() {
    let mut fleet = with_two_services();
    fleet.net.partition(&[1], &[2, 3, 4, 5], true);
    fleet.pass(15);
    fleet.net.partition(&[2], &[3, 4, 5], true);
    for _ in 0..25 {
        fleet.pass(1);
        assert!((2..=5).all(|reader| fleet.has_failed(reader, "n1/web") != Some(true)));
    }
    assert_eq!(fleet.with_majority(&[1, 2, 3, 4, 5]), [3, 4, 5]);
}

#[test]
fn a_split_gives_no_verdict_while_an_instance_has_only_lost_its_reporter() {
    let mut fleet = Fleet::new(2, None);
    for (host, reason) in [(1, Silent), (2, Killed)] {
        fleet.publish(host, vec![web(None, reason)]);
        fleet.pass(3);
    }
    fleet.net.partition(&[2, 3], &[1, 4, 5], true);
    for _ in 0..25 {
        fleet.pass(1);
        assert!((1..=5).all(|reader| fleet.has_failed(reader, "/web") != Some(true)));
    }
    fleet.net.partition(&[2, 3], &[1, 4, 5], false);
    fleet.publish(1, vec![web(None, Alive)]);
    fleet.pass(20);
    assert_eq!(fleet.has_failed(3, "/web"), Some(false));
}
