//! Goal: hosts behind NAT know each other, and send little to addresses that never answer.

use std::net::SocketAddr;

use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Liveness, SeedState};
use crate::seal::{Key, Ring};

/// Returns an address of the routers. Only the translations of a test lead anywhere.
fn public(port: u16) -> SocketAddr {
    ([192, 0, 2, 1], port).into()
}

fn network() -> Net {
    let mut net = Net::agents(0);
    net.tells_local_addr = true;
    net.detection = net.detection.with_roving_probes(true);
    net
}

#[test]
#[ignore = "long: .ci/run"]
fn long_hosts_whose_nats_choose_a_port_for_each_destination_list_each_other() {
    for servers in [2, 3, 9] {
        let mut net = network();
        let seeds: Vec<_> = (1..=servers).map(addr).collect();
        for server in 1..=servers {
            net.start_from_disk(config(server, 1), &Ring::plaintext(), &seeds);
        }
        net.cuts.extend([(20, 21), (21, 20)]);
        for host in [20, 21] {
            (1..=servers).for_each(|to| net.translate(to, public(100 * host + to), host));
            net.start_from_disk(config(host, 1), &Ring::plaintext(), &seeds);
        }
        net.run_ms(15_000);
        assert_eq!([net.holds(20, 21), net.holds(21, 20)], [Some(Liveness::Up); 2]);

        net.run_ms(400_000);
        assert!(net.events.iter().all(|(_, event)| event.liveness != Liveness::Down));
        for unverified in (1..=servers).map(|server| public(2_100 + server)).chain([addr(21)]) {
            let sent = net.count_sent(20, unverified);
            assert!(sent <= 10, "{sent} datagrams to {unverified}");
        }
        let are_neighbours = net.nodes[&20].member(id(21)).unwrap().is_observed();
        assert_eq!(net.count_sent(20, addr(21)) > 0, are_neighbours, "they could share a LAN");

        net.nodes.remove(&21);
        net.run_ms(8_000);
        assert_eq!(net.holds(20, 21), Some(Liveness::Down));
        assert!(!net.nodes[&20].member(id(21)).unwrap().may_be_reported_unmarked());
        assert!(net.host_checks.iter().all(|(by, to)| *by != 20 || to.ip() != public(0).ip()));
    }
}

#[test]
fn a_seed_at_which_others_reach_a_node_is_that_node() {
    let mut net = network();
    net.start_from_disk(config(1, 1), &Ring::plaintext(), &[public(1), public(7)]);
    net.run_ms(20_000);
    assert_eq!(net.process(1).seed(public(1)), Some(SeedState::Silent));
    net.translate(2, public(1), 1);
    // Only the mapped port leads there.
    net.mapped.insert((2, addr(1)), public(0));
    net.start_from_disk(config(2, 1), &Ring::plaintext(), &[public(1)]);
    net.run_ms(8_000);
    assert_eq!(net.nodes[&1].addr(), Some(public(1)));
    let seeds = [1, 7].map(|port| net.process(1).seed(public(port)).unwrap());
    assert_eq!(seeds, [SeedState::Answers, SeedState::Silent]);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_hosts_behind_one_router_meet_on_their_lan_and_outlast_the_seed() {
    let sealed = Ring::new(vec![Key::from_bytes([1; 32].into()).unwrap()], false).unwrap();
    for (last, keys, pause_ms) in
        [(4, &sealed, 0), (4, &Ring::plaintext(), 20_000), (9, &sealed, 700)]
    {
        let mut net = network();
        net.start_from_disk(config(1, 1), keys, &[]);
        for host in 2..=last {
            net.translate(1, public(host), host);
            net.start_from_disk(config(host, 1), keys, &[addr(1)]);
            net.run_ms(pause_ms);
        }
        // Members that are no neighbours look for a path only after a random probe.
        net.run_ms(if last > 4 { 200_000 } else { 20_000 });
        assert!(net.nodes.values().all(|node| node.majority().present == usize::from(last)));
        net.nodes.remove(&1);
        net.run_ms(30_000);
        for node in net.nodes.values() {
            assert_eq!(node.majority().present, usize::from(last - 1), "of {last}");
        }
    }
}
