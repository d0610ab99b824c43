//! Goal: two members that have met over a VPN find each other on their LAN when the VPN is gone.

use std::net::SocketAddr;
use std::time::Duration;

use crate::proto::test_network::{NOWHERE, Net, addr, config, id, vpn};
use crate::proto::{Change, Event, Input, Liveness};
use crate::seal::{Key, Ring};

/// Starts members on the LAN. Only the last one joins member 1 over the VPN.
fn cluster(count: u16, keys: &Ring) -> Net {
    let mut net = Net::agents(0);
    net.tells_local_addr = true;
    net.detection = net.detection.with_roving_probes(true);
    for number in 1..count {
        net.start_from_disk(config(number, 1), keys, &[addr(1)]);
    }
    net.run_ms(3_000);
    // No other host has the VPN.
    net.mapped.extend((2..count).map(|number| ((number, vpn(count)), NOWHERE)));
    net.start_from_disk(config(count, 1), keys, &[vpn(1)]);
    net.run_ms(15_000);
    assert_eq!(paths(&net, count), [vpn(count), vpn(1)]);
    net.events.clear();
    net
}

/// Returns the addresses at which member 1 and member `other` reach each other.
fn paths(net: &Net, other: u16) -> [SocketAddr; 2] {
    [(1, other), (other, 1)].map(|(from, to)| net.nodes[&from].member(id(to)).unwrap().path.source)
}

fn verdicts(net: &Net) -> usize {
    net.events.iter().filter(|(_, event)| event.liveness == Liveness::Down).count()
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_pair_moves_to_the_path_that_others_use() {
    let sealed = Ring::new(vec![Key::from_bytes([1; 32].into()).unwrap()], false).unwrap();
    let mut were_neighbours = Vec::new();
    for (count, keys) in [(3, &sealed), (4, &Ring::plaintext()), (9, &sealed), (12, &sealed)] {
        let mut net = cluster(count, keys);
        let are_neighbours = net.nodes[&1].member(id(count)).unwrap().is_observed();
        were_neighbours.push(are_neighbours);
        net.dead_addresses.insert(vpn(1));
        // Other pairs notice the loss only at a random probe.
        net.run_ms(if are_neighbours { 10_000 } else { 200_000 });
        assert_eq!(paths(&net, count), [addr(count), addr(1)], "{count} members");
        assert_eq!(verdicts(&net), 0);
        for (at, node) in &net.nodes {
            let listed = node.member(id(count)).map(|it| it.addr).or_else(|| node.addr());
            assert_eq!(listed, Some(addr(count)), "on {at} of {count}");
        }
    }
    assert!(were_neighbours.contains(&true) && were_neighbours.contains(&false));
}

#[test]
fn a_pair_that_has_declared_each_other_down_is_reunited_by_a_third_member() {
    let mut net = cluster(3, &Ring::plaintext());
    net.handle(2, Input::Leave { back_within: Some(Duration::from_mins(10)) });
    net.run_ms(1_000);
    net.nodes.remove(&2);
    net.dead_addresses.insert(vpn(1));
    net.run_ms(30_000);
    assert!(!net.nodes[&1].member(id(3)).unwrap().is_present());
    let config = config(2, 2);
    net.start_from_disk(config, &Ring::plaintext(), &[addr(1)]);
    net.run_ms(30_000);
    assert_eq!(paths(&net, 3), [addr(3), addr(1)]);
    assert!(net.nodes.values().all(|node| node.majority().present == 3));
}

/// Method: for both ends, the LAN address of the other one refuses, or leads to another cluster.
#[test]
#[ignore = "long: .ci/run"]
fn long_another_agent_or_a_refusal_at_the_other_address_changes_nothing() {
    for peer in [addr(50), addr(51)] {
        let mut net = cluster(3, &Ring::plaintext());
        net.start_from_disk(config(50, 1), &Ring::plaintext(), &[]);
        net.mapped.extend([((1, addr(3)), peer), ((3, addr(1)), peer)]);
        // The answer of the other agent seems to come from the address that was tried.
        net.seen_at.extend([((50, 1), addr(3)), ((50, 3), addr(1))]);
        net.kill(51);
        net.dead_addresses.insert(vpn(1));
        net.run_ms(300_000);
        assert_eq!(paths(&net, 3), [vpn(3), vpn(1)]);
        assert_eq!((verdicts(&net), net.nodes[&50].members().count()), (0, 0));
        assert_eq!(net.nodes[&1].stats().refusals, 0);
        let tries = net.count_sent(1, addr(3));
        assert!((5..20).contains(&tries), "{tries}");
    }
}

/// Method: the member dies during a search that leads nowhere.
#[test]
fn a_search_delays_no_verdict() {
    let mut net = cluster(4, &Ring::plaintext());
    net.cuts.extend([(1, 4), (4, 1)]);
    net.run_ms(8_000);
    assert!(net.count_sent(1, addr(4)) > 0, "the search is under way");
    net.nodes.remove(&4);
    let died = net.now;
    net.run_ms(20_000);
    let is_verdict =
        |event: &Event| (event.change, event.liveness) == (Change::State, Liveness::Down);
    let times: Vec<_> =
        net.events.iter().filter(|it| is_verdict(&it.1)).map(|it| it.1.at).collect();
    let node = &net.nodes[&1];
    let patience = node.config().detection.patience(node.config().identity.interval);
    let latest = died + patience + Duration::from_millis(500);
    assert!(times.len() == 3 && times.iter().all(|at| *at <= latest), "{times:?} {latest:?}");
}
