//! Goal: two members agree on a version of the format. If they cannot, they report the mismatch.

use std::time::Duration;

use crate::proto::stats::DropReason;
use crate::proto::test_network::{Net, addr, config};
use crate::wire::{Datagram, Gossip, Message, Refusal, Rumors, SPOKEN, Version, Versions};

const LATER: Version = Version(SPOKEN.newest.0 + 1);

/// Starts host 1 with the versions `first`, and lets host 2 with the versions `second` join it.
fn pair(first: Versions, second: Versions) -> Net {
    let mut net = Net::new();
    for (number, versions) in [(1, first), (2, second)] {
        let mut config = config(number, 1);
        config.versions = versions;
        net.start(number, config, &[addr(1)]);
    }
    net.run(Duration::from_secs(5));
    net
}

fn refusals(net: &Net, number: u16) -> Vec<Refusal> {
    net.node(number).refusals().map(|(_, refusal)| refusal).collect()
}

#[test]
fn a_later_release_that_still_speaks_this_version_joins() {
    let later = Versions { newest: LATER, ..SPOKEN };
    for net in [pair(SPOKEN, later), pair(later, SPOKEN)] {
        assert_eq!([net.counted(1), net.counted(2)], [(2, 2); 2]);
        assert_eq!([refusals(&net, 1), refusals(&net, 2)], [[]; 2]);
    }
}

#[test]
fn a_joining_node_that_is_too_old_or_too_new_says_so_and_is_not_listed() {
    let only_later = Versions::only(LATER);
    for (net, expected) in [
        (pair(only_later, SPOKEN), Refusal::NewerProtocol),
        (pair(SPOKEN, only_later), Refusal::OlderProtocol),
    ] {
        assert_eq!([1, 2].map(|host| net.node(host).members().count()), [0, 0]);
        assert_eq!(refusals(&net, 2), [expected]);
    }
}

#[test]
fn a_seed_names_a_joining_node_that_is_too_old_for_as_long_as_that_tries() {
    let mut net = pair(Versions::only(LATER), SPOKEN);
    net.run(Duration::from_mins(10));
    assert_eq!(refusals(&net, 1), [Refusal::OlderProtocol]);
    net.kill(2);
    net.run(Duration::from_mins(2));
    assert_eq!(refusals(&net, 1), []);
}

#[test]
fn an_unknown_rumor_is_counted_and_does_not_cost_its_datagram() {
    let mut net = Net::cluster(2);
    let empty = Gossip {
        incarnation: net.node(2).config().identity.incarnation,
        rumors: Rumors::default(),
    };
    let (session, session_token) = (net.sessions[&addr(2)], net.tokens[&(addr(2), addr(1))]);
    let message = Message::Gossip(empty);
    let mut bytes =
        Datagram { session, sequence: 1 << 40, session_token, message }.encode().unwrap();
    let count_at = bytes.len() - session_token.0.len() - 1;
    bytes.splice(count_at..=count_at, [1, 2, 99, 0]);
    net.deliver(1, addr(2), &bytes);
    let dropped = |reason| net.node(1).stats().dropped.get(&reason).copied();
    assert_eq!((dropped(DropReason::UnknownRumor), dropped(DropReason::Body)), (Some(1), None));
}
