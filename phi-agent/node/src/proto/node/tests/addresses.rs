//! Goal: a seed is only a way in. Members are known by one address of their own.

use std::net::SocketAddr;
use std::time::Duration;

use super::faults::{alarms, assert_all_up};
use super::identity::assert_all_are_members;
use super::sealed::ring;
use crate::proto::test_network::{NOWHERE, Net, addr, config, id, second};
use crate::wire::{Datagram, Header, Kind};

const SECOND: Duration = Duration::from_secs(1);
const ALL: [u16; 5] = [1, 2, 3, 4, 5];

fn new_net() -> Net {
    let mut net = Net::new();
    net.tells_local_addr = true;
    net
}

/// Returns the address under which `observer` lists `subject`.
fn listed(net: &Net, observer: u16, subject: u16) -> Option<SocketAddr> {
    let node = net.node(observer);
    if observer == subject { node.addr() } else { node.member(id(subject)).map(|it| it.addr) }
}

fn assert_calm(net: &Net, case: &str) {
    assert_all_up(net, &ALL);
    for index in ALL {
        let moves = net.process(index).count("address-changed");
        assert_eq!((moves, alarms(net, index).len()), (0, 0), "{index} in {case}");
    }
}

/// Method: the second addresses are in another network, or in the same one. Hosts start at once,
/// so that handshakes cross, or in turn.
#[test]
#[ignore = "long: .ci/run"]
fn long_two_addresses_of_one_host_are_no_move() {
    for case in 0..16 {
        let [is_sealed, is_same_network, is_in_turn, all_are_seeds] =
            [1, 2, 4, 8].map(|bit| case & bit != 0);
        let mut net = new_net();
        net.keys = is_sealed.then(|| ring(&[1]));
        net.floating.extend(ALL.map(|index| (addr(100 + index), index)));
        let other = |index| if is_same_network { addr(100 + index) } else { second(addr(index)) };
        for index in ALL {
            let hosts = ALL.into_iter().filter(|it| *it != index && (all_are_seeds || *it == 1));
            let mut seeds: Vec<_> = hosts.flat_map(|it| [addr(it), other(it)]).collect();
            if index % 2 == 0 {
                seeds.reverse();
            }
            net.start(index, config(index, 1), &seeds);
            net.run(SECOND * u32::from(is_in_turn));
        }
        net.run(20 * SECOND);
        assert_calm(&net, &format!("case {case}"));
    }
}

#[test]
fn a_floating_seed_moves_unnoticed() {
    for keys in [None, Some(ring(&[1]))] {
        let mut net = new_net();
        net.keys = keys;
        net.floating.insert(addr(100), 1);
        for index in ALL {
            net.start(index, config(index, 1), &[addr(100)]);
        }
        for holder in ALL.into_iter().cycle().take(11) {
            net.floating.insert(addr(100), holder);
            net.run(6 * SECOND);
            assert_calm(&net, "a move");
            assert_all_are_members(&net, &ALL);
        }
    }
}

/// Method: like NAT, host 2 accepts datagrams only from the address that it has asked.
#[test]
fn a_secondary_address_serves_if_no_other_does() {
    let mut net = new_net();
    net.floating.insert(addr(100), 1);
    net.dead_addresses.insert(addr(1));
    net.start(1, config(1, 1), &[]);
    net.start(2, config(2, 1), &[addr(100)]);
    for length in [2, 30] {
        net.run(length * SECOND);
        assert_all_up(&net, &[1, 2]);
    }
    assert_eq!(alarms(&net, 2).len(), 0);
}

#[test]
fn members_behind_a_service_address_are_listed_under_their_own() {
    assert_listed_under_their_own(0..2);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_members_behind_a_service_address_are_listed_under_their_own() {
    assert_listed_under_their_own(2..200);
}

/// Method: each host translates the seed to a random member that has started before it. Datagrams
/// are lost at random. Then a random host restarts, and in the end all lists must be the truth.
fn assert_listed_under_their_own(seeds: std::ops::Range<u64>) {
    let mut wrong = Vec::new();
    for seed in seeds {
        let (mut net, mut rng) = (new_net(), fastrand::Rng::with_seed(seed));
        net.keys = rng.bool().then(|| ring(&[1]));
        net.loss_percent = rng.u8(..=10);
        net.rng = rng.fork();
        for index in ALL {
            net.translate(index, addr(100), rng.u16(1..index.max(2)));
            net.start(index, config(index, 1), &[addr(100)]);
            net.run(Duration::from_millis(rng.u64(..2_000)));
        }
        net.run(20 * SECOND);
        let index = rng.u16(1..=5);
        net.upgrade(index, SECOND, &[addr(100)]);
        net.run(30 * SECOND);
        for (observer, subject) in ALL.into_iter().flat_map(|a| ALL.map(|b| (a, b))) {
            // The first member may never have been told its address.
            let found = listed(&net, observer, subject);
            let found = found.or_else(|| (observer == subject).then(|| addr(subject)));
            if found != Some(addr(subject)) {
                wrong.push(format!("seed {seed}: {observer} lists {subject} at {found:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn the_host_check_goes_to_the_host_behind_a_service_address() {
    let mut net = new_net();
    for index in [1, 2] {
        net.translate(index, addr(100), 1);
        net.start(index, config(index, 1), &[addr(100)]);
    }
    net.run(10 * SECOND);
    net.pause(1, 100 * SECOND);
    net.run(60 * SECOND);
    let cause = net.node(2).member(id(1)).and_then(|member| member.cause.clone());
    assert!(cause.expect("it is down").host_answers);
}

/// Method: host 2 reaches host 1 only at a mapped port, and host 1 may advertise that.
#[test]
fn a_seed_behind_nat_stays_at_its_public_address() {
    for (advertise, hellos) in [(None, 8), (Some(addr(100)), 0)] {
        let mut net = new_net();
        net.translate(2, addr(100), 1);
        net.mapped.insert((2, addr(1)), NOWHERE);
        net.start(1, config(1, 1).with_advertise(advertise), &[]);
        net.start(2, config(2, 1), &[addr(100)]);
        net.run(120 * SECOND);
        assert_all_up(&net, &[1, 2]);
        assert_eq!(listed(&net, 2, 1), Some(addr(100)));
        assert_eq!((net.process(2).count("address-changed"), alarms(&net, 2).len()), (0, 0));
        let direct = net.transmissions.iter().filter(|(_, to, _)| *to == addr(1));
        let kinds: Vec<_> = direct.map(|it| Header::parse(&it.2).expect("legal").kind).collect();
        assert_eq!(kinds, vec![Kind::Hello; hellos]);
    }
}

/// Method: the seed stops reading its socket right after the handshake, as if it were overloaded.
#[test]
fn a_busy_seed_is_rarely_asked_for_its_address() {
    fn is(kind: Kind, bytes: &[u8]) -> bool {
        Header::parse(bytes).is_ok_and(|header| header.kind == kind)
    }
    let mut net = new_net();
    net.on_arrival = Some(|net, _, _, bytes| {
        if is(Kind::Welcome, bytes) {
            net.pause(1, 20 * SECOND);
        }
    });
    net.start(1, config(1, 1), &[]);
    net.start(2, config(2, 1), &[addr(1)]);
    net.run(9 * SECOND);
    let sent = net.transmissions.iter().filter_map(|(_, _, bytes)| Datagram::decode(bytes).ok());
    let asks = |sent: &Datagram| sent.message.kind() == Kind::Address;
    assert_eq!(sent.filter(asks).count(), 2);
}
