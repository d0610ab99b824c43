//! Goal: hosts behind NAT know each other, and send little to addresses that never answer.

use std::net::SocketAddr;

use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Liveness, SeedState};
use crate::seal::{Key, Ring};

/// Returns an address of the routers. Only the mappings of `put_behind_nat` lead anywhere.
fn public(port: u16) -> SocketAddr {
    ([127, 0, 9, 1], port).into()
}

fn network() -> Net {
    let mut net = Net::new(0, |_| true);
    net.tells_local_addr = true;
    net.detection = net.detection.with_roving_probes(true);
    net.dead_networks.insert(public(0).ip());
    net
}

/// Lets `outsider` see and reach `host` at this public port.
fn put_behind_nat(net: &mut Net, host: u16, outsider: u16, port: u16) {
    net.seen_at.insert((host, outsider), public(port));
    net.mapped.insert((outsider, public(port)), addr(host));
}

fn liveness(net: &Net, at: u16, of: u16) -> Option<Liveness> {
    Some(net.nodes[&at].member(id(of))?.state.liveness)
}

#[test]
fn hosts_whose_nats_choose_a_port_for_each_destination_list_each_other() {
    for servers in [2, 3, 9] {
        let mut net = network();
        let seeds: Vec<_> = (1..=servers).map(addr).collect();
        for server in 1..=servers {
            net.start_with(config(server), &Ring::plaintext(), &seeds, true);
        }
        net.cuts.extend([(20, 21), (21, 20)]);
        for host in [20, 21] {
            (1..=servers).for_each(|to| put_behind_nat(&mut net, host, to, 100 * host + to));
            net.start_with(config(host), &Ring::plaintext(), &seeds, true);
        }
        net.run(15_000);
        assert_eq!([liveness(&net, 20, 21), liveness(&net, 21, 20)], [Some(Liveness::Up); 2]);

        net.run(400_000);
        assert!(net.events.iter().all(|(_, event)| event.liveness != Liveness::Down));
        for unverified in (1..=servers).map(|server| public(2_100 + server)).chain([addr(21)]) {
            let sent = net.sent.iter().filter(|sent| **sent == (20, unverified)).count();
            assert!(sent <= 10, "{sent} datagrams to {unverified}");
        }
        let are_neighbours = net.nodes[&20].member(id(21)).unwrap().is_observed();
        assert_eq!(net.sent.contains(&(20, addr(21))), are_neighbours, "they could share a LAN");

        net.nodes.remove(&21);
        net.run(8_000);
        assert_eq!(liveness(&net, 20, 21), Some(Liveness::Down));
        assert!(!net.nodes[&20].member(id(21)).unwrap().is_reported());
        assert!(net.host_checks.iter().all(|(by, to)| *by != 20 || to.ip() != public(0).ip()));
    }
}

#[test]
fn a_seed_at_which_others_reach_a_node_is_that_node() {
    let mut net = network();
    net.start_with(config(1), &Ring::plaintext(), &[public(1), public(7)], true);
    net.run(20_000);
    assert_eq!(net.seeds[&(1, public(1))], SeedState::Silent);
    put_behind_nat(&mut net, 1, 2, 1);
    // Only the mapped port leads there.
    net.mapped.insert((2, addr(1)), public(0));
    net.start_with(config(2), &Ring::plaintext(), &[public(1)], true);
    net.run(8_000);
    assert_eq!(net.nodes[&1].addr(), Some(public(1)));
    let seeds = [1, 7].map(|port| net.seeds[&(1, public(port))]);
    assert_eq!(seeds, [SeedState::Answers, SeedState::Silent]);
}

#[test]
fn hosts_behind_one_router_meet_on_their_lan_and_outlast_the_seed() {
    let sealed = Ring::new(vec![Key::from_bytes([1; 32].into()).unwrap()], false).unwrap();
    for (last, keys, pause_ms) in
        [(4, &sealed, 0), (4, &Ring::plaintext(), 20_000), (9, &sealed, 700)]
    {
        let mut net = network();
        net.start_with(config(1), keys, &[], true);
        for host in 2..=last {
            put_behind_nat(&mut net, host, 1, host);
            net.start_with(config(host), keys, &[addr(1)], true);
            net.run(pause_ms);
        }
        // Members that are no neighbours look for a path only after a random probe.
        net.run(if last > 4 { 200_000 } else { 20_000 });
        assert!(net.nodes.values().all(|node| node.majority().present == usize::from(last)));
        net.nodes.remove(&1);
        net.run(30_000);
        for node in net.nodes.values() {
            assert_eq!(node.majority().present, usize::from(last - 1), "of {last}");
        }
    }
}
