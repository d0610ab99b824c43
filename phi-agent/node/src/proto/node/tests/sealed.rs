//! Goal: sealed datagrams cannot be changed, copied or made up, and a process restored from a
//! snapshot finds its way into the cluster again.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use zeroize::Zeroizing;

use crate::ident::{Incarnation, KeyId, SessionId};
use crate::proto::test_network::{Net, OnArrival, addr, config, host_at, id};
use crate::proto::{DropReason, Input, Liveness};
use crate::seal::{Key, Ring};
use crate::wire::{Envelope, Kind, Refusal};

fn key(number: u8) -> Key {
    Key::from_bytes(Zeroizing::new([number; 32])).expect("has an id")
}

pub(crate) fn ring(numbers: &[u8]) -> Ring {
    Ring::new(numbers.iter().map(|number| key(*number)).collect(), false).expect("legal")
}

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// Starts five members with one key, and runs them for ten seconds.
fn cluster(on_arrival: Option<OnArrival>) -> Net {
    let mut net = Net::new();
    (net.keys, net.on_arrival) = (Some(ring(&[1])), on_arrival);
    for index in 1..=5 {
        net.start(index, config(index, 1), &[addr(1)]);
    }
    net.run(seconds(10));
    net
}

fn kind(bytes: &[u8]) -> Kind {
    Envelope::parse(bytes).expect("a node sent it").header.kind
}

/// Unlike [`kind`], this works for records too.
const fn kind_number(bytes: &[u8]) -> u8 {
    bytes[1]
}

/// What no attacker without the key may change: the members, their sessions and incarnations, the
/// events, and the node's own incarnation.
type Facts = (Vec<(SocketAddr, Liveness, Incarnation, SessionId)>, u64, Incarnation);

fn facts(net: &Net, index: u16) -> Facts {
    let node = net.node(index);
    let members = node.members().map(|member| {
        (member.addr, member.state.liveness, member.state.incarnation, member.session)
    });
    (members.collect(), node.last_event(), node.incarnation())
}

/// Returns the number of a host from its address.
fn index(addr: SocketAddr) -> u16 {
    host_at(addr).expect("a host")
}

/// Gives a node each datagram with one changed bit, before it gets the real one.
fn change_every_bit(net: &mut Net, from: SocketAddr, to: SocketAddr, bytes: &[u8]) {
    // The first ones of each kind are enough. Their number is kept as that of the copies.
    let all = net.transmissions.iter();
    let count = all.filter(|(.., sent)| kind_number(sent) == kind_number(bytes)).count();
    if count > 12 || !net.nodes.contains_key(&index(to)) {
        return;
    }
    let before = facts(net, index(to));
    for bit in 0..bytes.len() * 8 {
        let mut changed = bytes.to_vec();
        *changed.get_mut(bit / 8).expect("a byte") ^= 1 << (bit % 8);
        let sent = net.transmissions.len();
        net.deliver(index(to), from, &changed);
        let answers: Vec<Kind> =
            net.transmissions.iter().skip(sent).map(|(.., answer)| kind(answer)).collect();
        let is_legal = answers.is_empty() || answers == [Kind::Refused] && (16..48).contains(&bit);
        assert!(is_legal, "bit {bit} of {:?} drew {answers:?}", kind_number(bytes));
    }
    assert_eq!(facts(net, index(to)), before, "{:?}", kind_number(bytes));
}

/// Lets everything happen that makes members send all kinds of message.
fn make_trouble(net: &mut Net) {
    let foreign =
        crate::proto::Config { cluster: "other".parse().expect("a name"), ..config(6, 1) };
    net.start(6, foreign, &[addr(1)]);
    net.power_off(3);
    net.run(seconds(10));
    net.start(3, config(3, 2), &[addr(1)]);
    net.run(seconds(5));
    net.leave(5);
    net.run(seconds(5));
}

/// Method: while a cluster runs, give each receiver every datagram with every single bit changed.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_changed_bit_has_no_effect() {
    let mut net = cluster(Some(change_every_bit));
    make_trouble(&mut net);
    let kinds: BTreeSet<u8> =
        net.transmissions.iter().map(|(.., sent)| kind_number(sent)).collect();
    let expected = [1, 2, 3, 5, 7, 8, 12, 13].into_iter().chain(17..=23).collect();
    assert_eq!(kinds, expected, "no member asks for a report or about an address");
    let dropped = &net.node(1).stats().dropped;
    assert!(dropped.get(&DropReason::Unopened) > Some(&1_000), "{dropped:?}");
    assert_eq!(net.holds(1, 2), Some(Liveness::Up));
}

/// What an unauthenticated peer may be told.
const ALLOWED: [Kind; 3] = [Kind::Challenge, Kind::Join, Kind::Refused];

/// Gives every running node all datagrams once more, from their real sender and from elsewhere.
/// Returns the kinds of the answers.
fn replay(net: &mut Net, captured: &[(SocketAddr, SocketAddr, Vec<u8>)]) -> BTreeMap<Kind, u32> {
    let hosts = [1, 2, 3, 4];
    let before = hosts.map(|host| facts(net, host));
    let mut kinds = BTreeMap::new();
    for (from, _, bytes) in captured.iter().rev() {
        for (to, from) in hosts.into_iter().flat_map(|to| [(to, *from), (to, addr(99))]) {
            let sent = net.transmissions.len();
            net.deliver(to, from, bytes);
            let answers = net.transmissions.iter().skip(sent).map(|(.., answer)| kind(answer));
            let answers: Vec<Kind> = answers.collect();
            let is_legal = answers.len() <= 1 && answers.iter().all(|kind| ALLOWED.contains(kind));
            assert!(is_legal, "{:?} from {from} drew {answers:?} of {to}", kind_number(bytes));
            for kind in answers {
                *kinds.entry(kind).or_default() += 1;
            }
        }
    }
    assert_eq!(hosts.map(|host| facts(net, host)), before);
    kinds
}

/// Method: capture everything that members say, and repeat it in reverse order to all of them. Do
/// it again after a restart of one member, which is sender and receiver.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_copy_has_no_effect() {
    let mut net = cluster(None);
    make_trouble(&mut net);
    for round in 2..4 {
        let captured = std::mem::take(&mut net.transmissions);
        let answers = replay(&mut net, &captured);
        let before = [1, 2, 3, 4].map(|host| facts(&net, host));
        net.run(seconds(5));
        assert_eq!([1, 2, 3, 4].map(|host| facts(&net, host)), before, "{answers:?}");
        net.transmissions.extend(captured);
        net.start(2, config(2, round), &[addr(1)]);
        net.run(seconds(5));
    }
}

/// Method: one member gets a new key before the others, and later all others do.
#[test]
fn members_with_different_keys_keep_in_touch() {
    let mut net = cluster(None);
    let events = |net: &Net| [1, 2, 3, 4, 5].map(|host| net.node(host).last_event());
    let before = events(&net);
    let used = |net: &Net, by: u16| {
        let member = net.node(1).member(id(by)).expect("known");
        member.seals.used().map(|(key, _)| key)
    };
    net.handle(2, Input::Keys(&ring(&[1, 2])));
    net.run(seconds(5));
    assert_eq!(used(&net, 2), Some(key(1).id()), "the others lack the new key");
    for host in [5, 3, 1, 4] {
        net.handle(host, Input::Keys(&ring(&[1, 2])));
        net.run(Duration::from_millis(700));
    }
    net.run(seconds(5));
    for member in 2..=5 {
        assert_eq!(used(&net, member), Some(key(2).id()), "member {member}");
    }
    for host in [4, 2, 1, 5, 3] {
        net.handle(host, Input::Keys(&ring(&[2])));
        net.run(Duration::from_millis(700));
    }
    net.run(seconds(5));
    assert_eq!(events(&net), before, "no member may be suspected");
}

/// Goal: an operator who changes the key sees when the old one is out of use.
///
/// Method: all members get the new key, one after the other. Meanwhile, two halves lose each other
/// and meet again under the old key. In the end, no member uses it for any other one.
#[test]
#[ignore = "long: .ci/run"]
fn long_an_old_key_goes_out_of_use() {
    let mut net = Net::new();
    net.keys = Some(ring(&[1]));
    for index in 1..=12 {
        net.start(index, config(index, 1), &[addr(1)]);
    }
    net.run(seconds(10));
    for host in 1..=12 {
        let (left, right) = (&[1, 2, 3, 4, 5, 6], &[7, 8, 9, 10, 11, 12]);
        net.partition(left, right, host % 6 < 3);
        net.handle(host, Input::Keys(&ring(&[1, 2])));
        net.run(seconds(10));
    }
    net.partition(&[1, 2, 3, 4, 5, 6], &[7, 8, 9, 10, 11, 12], false);
    net.run(seconds(60));
    for (by, of) in (1..=12).flat_map(|by| (1..=12).map(move |of| (by, of))) {
        if by != of {
            let member = net.node(by).member(id(of)).expect("known");
            let used = member.seals.used().map(|(key, _)| key);
            assert_eq!(used, Some(key(2).id()), "the last message from {of} to {by}");
        }
    }
}

/// Method: a host returns with a key that the cluster has removed. It must learn the reason within
/// some seconds, whether it was down or only away. When it has both keys, the others must not take
/// the old one for a new one.
#[test]
fn a_member_without_a_common_key_is_told_why() {
    for state in [Liveness::Down, Liveness::Away] {
        let mut net = cluster(None);
        if state == Liveness::Away {
            net.restart(4, seconds(300));
            net.run(seconds(1));
        }
        net.power_off(4);
        for host in [1, 2, 3, 5] {
            net.handle(host, Input::Keys(&ring(&[2])));
        }
        net.run(seconds(10));
        net.start(4, config(4, 2), &[addr(1)]);
        net.run(seconds(3));
        let host = net.process(4);
        assert!(host.refusals.contains(&(addr(1), Refusal::UnknownKey)), "{:?}", host.refusals);
        let unknown: BTreeSet<KeyId> = net.node(4).unknown_keys().map(|key| key.id).collect();
        assert_eq!(unknown, BTreeSet::from([key(2).id()]));
        assert_eq!(net.holds(1, 4), Some(state));
        net.handle(4, Input::Keys(&ring(&[1, 2])));
        for _ in 0..100 {
            let were_there = [1, 2, 3, 5].map(|host| net.holds(host, 4) == Some(Liveness::Up));
            let before = net.now;
            net.run(seconds(1) / 10);
            for (host, was_there) in [1, 2, 3, 5].into_iter().zip(were_there) {
                let unknown = net.node(host).unknown_keys().next();
                // Where it has just come up, the key is from before.
                let is_new = unknown.filter(|key| key.last >= before);
                assert!(!was_there || is_new.is_none(), "{host} takes an old key for a new one");
            }
        }
        assert_eq!(net.holds(1, 4), Some(Liveness::Up));
    }
}

/// Method: put one process back by 10 s, and by 10 minutes, with its memory and its clock. This is
/// what a virtual machine does when a snapshot is restored.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_process_that_was_restored_returns_and_blames_no_member() {
    for age in [10, 600] {
        let mut net = Net::new();
        (net.keys, net.journal) = (Some(ring(&[1])), Some((2, Vec::new())));
        for index in 1..=5 {
            net.start(index, config(index, 1), &[addr(1)]);
        }
        net.run(seconds(20));
        let then = net.now;
        net.run(seconds(age));
        net.restore_snapshot(2, config(2, 1), then);
        net.run(seconds(15));
        for observer in [1, 3, 4, 5] {
            assert_eq!(net.holds(observer, 2), Some(Liveness::Up), "{age} s, n{observer}");
        }
        net.run(seconds(30));
        let is_blame = |event: &&crate::proto::Event| !event.liveness.is_present();
        let blames: Vec<_> = net.process(2).events.iter().filter(is_blame).collect();
        assert!(blames.is_empty(), "{age} s: {blames:?}");
        for observer in [1, 3, 4, 5] {
            assert_eq!(net.holds(observer, 2), Some(Liveness::Up), "{age} s, n{observer}");
            assert_eq!(net.holds(2, observer), Some(Liveness::Up), "{age} s, n{observer}");
        }
    }
}

/// Method: one member gets a new key, and leaves at once or around each of its next heartbeats.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_graceful_leave_right_after_a_new_key_is_heard() {
    for pause_ms in (0..1_200).step_by(100) {
        let mut net = cluster(None);
        net.handle(5, Input::Keys(&ring(&[1, 2])));
        net.run(Duration::from_millis(pause_ms));
        net.leave(5);
        net.run(seconds(2));
        for observer in 1..=4 {
            assert_eq!(net.holds(observer, 5), Some(Liveness::Left), "after {pause_ms} ms");
        }
    }
}
