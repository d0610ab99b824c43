//! Goal: a node knows that its `advertise` is wrong, but only if no member reaches it there.

use std::net::SocketAddr;

use crate::proto::test_network::{NOWHERE, Net, addr, config, id};
use crate::proto::{Change, Output};
use crate::seal::Ring;
use crate::wire::path::PathNote;

/// The member that advertises.
const OWN: u16 = 50;

fn join(net: &mut Net, advertise: SocketAddr) {
    net.start_from_disk(
        config(OWN, 1).with_advertise(Some(advertise)),
        &Ring::plaintext(),
        &[addr(1)],
    );
}

fn is_wrong(net: &Net) -> bool {
    net.nodes[&OWN].advertises_wrong_address()
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_mistyped_or_copied_address_is_found() {
    for (others, advertise) in [(1, NOWHERE), (1, addr(1)), (4, addr(3)), (12, NOWHERE)] {
        let mut net = Net::agents(others);
        join(&mut net, advertise);
        net.run_ms(20_000);
        assert!(is_wrong(&net), "{advertise} among {others}");
        net.events.clear();
        net.transmissions.clear();
        assert!(net.run_ms(100_000) < 2_500, "the test goes on slowly");
        assert!(net.events.iter().all(|it| matches!(it.1.change, Change::Majority(_))));
    }
}

#[test]
fn a_port_that_is_mapped_later_ends_the_alarm_and_the_test() {
    let mut net = Net::agents(3);
    join(&mut net, NOWHERE);
    net.run_ms(20_000);
    assert!(is_wrong(&net));
    net.mapped.extend((1..=3).map(|number| ((number, NOWHERE), addr(OWN))));
    net.run_ms(12_000);
    assert!(!is_wrong(&net));
    net.transmissions.clear();
    net.run_ms(60_000);
    assert!(net.transmissions.iter().all(|(_, to, _)| *to != NOWHERE));
}

/// Method: like NAT without hairpinning, the mapped port works for only one member. Datagrams may
/// be lost.
#[test]
#[ignore = "long: .ci/run"]
fn long_an_address_that_one_member_reaches_is_never_named() {
    for (outside, loss_percent) in [(1, 0), (12, 0), (7, 5)] {
        let mut net = Net::agents(12);
        net.mapped.insert((outside, NOWHERE), addr(OWN));
        join(&mut net, NOWHERE);
        net.loss_percent = loss_percent;
        for _ in 0..60 {
            net.run_ms(1_000);
            assert!(!is_wrong(&net), "member {outside}");
        }
    }
}

#[test]
fn a_node_that_is_alone_or_cut_off_blames_no_address() {
    for others in [0, 3] {
        let mut net = Net::agents(others);
        join(&mut net, NOWHERE);
        net.run_ms(1_000);
        net.cuts.extend((1..=others).map(|number| (number, OWN)));
        net.run_ms(60_000);
        assert!(!is_wrong(&net));
    }
}

#[test]
fn a_liar_causes_few_hellos() {
    let mut net = Net::agents(2);
    join(&mut net, NOWHERE);
    net.run_ms(35_000);
    net.transmissions.clear();
    let node = net.nodes.get_mut(&1).unwrap();
    for _ in 0..100 {
        node.on_path_note(id(OWN), PathNote::Test);
        node.on_path_note(id(OWN), PathNote::There { member: id(2), addr: NOWHERE });
    }
    let outputs = std::iter::repeat_with(|| node.poll_output());
    let outputs = outputs.take_while(|it| !matches!(it, Output::Timeout(_)));
    let hellos = outputs.filter(|it| matches!(it, Output::Transmit { to: NOWHERE, .. }));
    assert_eq!(hellos.count(), 1);
}
