//! Host checks between whole nodes.

use std::time::Duration;

use super::results::{CheckResults, is_check_blocked};
use crate::proto::test_network::{Net, addr, id};
use crate::wire::service::ServiceReason::Alive;

#[test]
fn a_host_is_lost_only_if_its_check_has_worked_and_no_firewall_came_since() {
    for (blocked_for, is_lost) in [(0, true), (75_000, false)] {
        let mut net = Net::new(3, |_| true);
        net.report(1, Alive);
        net.run(5_000);
        net.blocked.extend([(2, 1), (3, 1)]);
        net.run(blocked_for);
        assert_eq!(is_check_blocked(net.nodes[&1].records().unwrap(), id(1)), !is_lost);
        net.nodes.remove(&1);
        net.run(20_000);
        for node in net.nodes.values() {
            let results = CheckResults::of(node.member(id(1)).unwrap(), node.records().unwrap());
            assert_eq!((results.is_lost(None), results.has_sign_of_life()), (is_lost, false));
        }
    }
}

#[test]
fn a_host_behind_a_slow_link_gets_longer_for_its_check() {
    let mut net = Net::new(3, |_| true);
    let waits = [1, 900, 9_000].map(|rtt| {
        net.parts(1).1.watch_mut(id(2)).unwrap().rtt = Some(Duration::from_millis(rtt));
        [2, 3].map(|host| net.nodes[&1].host_check_wait(addr(host)).as_millis())
    });
    assert_eq!(waits, [[1_000, 1_000], [2_700, 1_000], [5_000, 1_000]]);
}
