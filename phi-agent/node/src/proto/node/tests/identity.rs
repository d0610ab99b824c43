//! Goal: if a state directory was copied, one process keeps the identity, and the other one becomes
//! a new member.

use std::time::Duration;

use super::faults::alarms;
use crate::ident::{NodeId, SessionId};
use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Change, Liveness};
use crate::wire::{Challenge, Cookie, Datagram, Message, Refusal, Refused, SPOKEN, SessionToken};

const SECOND: Duration = Duration::from_secs(1);

fn own_id(net: &Net, index: u16) -> NodeId {
    net.node(index).config().identity.id
}

/// Checks that each of these hosts has a node that all others see at its place, and that none
/// refuses another one.
pub(crate) fn assert_all_are_members(net: &Net, indices: &[u16]) {
    for (observer, subject) in indices.iter().flat_map(|a| indices.iter().map(move |b| (*a, *b))) {
        if observer != subject {
            let member = net.node(observer).member(own_id(net, subject));
            let seen = member.map(|member| (member.state.liveness, member.addr));
            let expected = Some((Liveness::Up, addr(subject)));
            assert_eq!(seen, expected, "{subject} as seen by {observer}");
        }
    }
    for index in indices {
        let refusals: Vec<_> = net.node(*index).refusals().collect();
        assert_eq!(refusals, [], "of {index}");
    }
}

/// Counts how often node `index` took a new identity.
fn renewals(net: &Net, index: u16) -> usize {
    let events = net.process(index).events.iter();
    events.filter(|event| event.change == Change::NewIdentity).count()
}

/// Method: start a copy of member 3 on another host. It knows all members, or one of them, and its
/// state directory is new or old. Within 3 s, both must be members. The others must notice nothing
/// but a new member.
#[test]
fn a_copy_becomes_a_new_member() {
    for (count, start, seeds) in [(5, 2, 1..=5), (5, 2, 1..=1), (5, 1, 1..=5), (3, 7, 2..=3)] {
        let mut net = Net::cluster(count);
        let seeds: Vec<_> = seeds.map(addr).collect();
        net.start(9, config(3, start), &seeds);
        net.run(3 * SECOND);
        let all: Vec<u16> = (1..=count).chain([9]).collect();
        assert_all_are_members(&net, &all);
        assert_eq!((own_id(&net, 3), renewals(&net, 9)), (id(3), 1));
        assert_eq!(net.process(3).refusals, [], "nothing is wrong with the original");
        for observer in all {
            let events = net.process(observer).events.iter();
            let restarted = events.filter(|event| event.change == Change::Restarted).count();
            assert_eq!((alarms(&net, observer).len(), restarted), (0, 0), "{observer}");
        }
    }
}

/// Method: start a copy in a cluster of two, where only one other member can deny it.
#[test]
fn a_copy_believes_its_only_seed() {
    let mut net = Net::cluster(2);
    net.start(9, config(2, 2), &[addr(1)]);
    net.run(3 * SECOND);
    assert_all_are_members(&net, &[1, 2, 9]);
}

/// Method: end member 3 without a graceful leave, and start it at another address. It must keep its
/// identity, because no process answers for it.
#[test]
fn a_member_that_has_moved_keeps_its_identity() {
    let mut net = Net::cluster(5);
    net.power_off(3);
    net.start(9, config(3, 2), &[addr(1), addr(2)]);
    net.run(2 * SECOND);
    assert_eq!(own_id(&net, 9), id(3));
    assert_all_are_members(&net, &[1, 2, 4, 5, 9]);
}

/// Method: switch off member 3, and start a copy with another name on another host. The copy must
/// become a new member, so that member 3 is still missed.
#[test]
fn a_copy_with_another_name_hides_no_missing_member() {
    let mut net = Net::cluster(5);
    net.restart(3, 60 * SECOND);
    net.run(SECOND);
    let mut copy = config(3, 2);
    copy.identity.name = "copy".parse().expect("a name");
    net.start(9, copy, &[addr(1), addr(2)]);
    net.run(3 * SECOND);
    assert_all_are_members(&net, &[1, 2, 4, 5, 9]);
    assert_eq!((net.holds(1, 3), renewals(&net, 9)), (Some(Liveness::Away), 1));
}

/// Method: pause member 3 until a copy has taken its place. When it continues, it must give way.
#[test]
fn a_paused_member_gives_way_to_its_successor() {
    let mut net = Net::cluster(5);
    net.pause(3, 10 * SECOND);
    net.run(SECOND);
    net.start(9, config(3, 2), &[addr(1), addr(2)]);
    net.run(12 * SECOND);
    assert_all_are_members(&net, &[1, 2, 3, 4, 5, 9]);
    assert_eq!((own_id(&net, 9), renewals(&net, 3)), (id(3), 1));
}

/// Method: start a copy of member 1 on the other side of a partition, and connect the sides. Some
/// members accept the one process, and some the other one. The lower session must stay.
#[test]
#[ignore = "long: .ci/run"]
fn long_after_a_partition_the_lower_session_stays() {
    for copy in 20..28 {
        let mut net = Net::cluster(8);
        net.partition(&[1, 2, 3, 4], &[5, 6, 7, 8, copy], true);
        net.run(10 * SECOND);
        net.start(copy, config(1, 2), &[addr(5)]);
        net.run(5 * SECOND);
        assert_eq!(net.holds(5, 1), Some(Liveness::Up));
        let sessions = [1, copy].map(|index| net.sessions.get(&addr(index)).copied());
        let winner = if sessions[0] < sessions[1] { 1 } else { copy };
        net.partition(&[1, 2, 3, 4], &[5, 6, 7, 8, copy], false);
        net.run(15 * SECOND);
        assert_all_are_members(&net, &[1, 2, 3, 4, 5, 6, 7, 8, copy]);
        assert_eq!(own_id(&net, winner), id(1));
        assert_eq!(renewals(&net, 1) + renewals(&net, copy), 1);
    }
}

/// Lets member `liar` say to node 1 that another process has the identity of node 1.
fn deny(net: &mut Net, liar: u16) {
    let session = SessionId::from_bits(liar.into());
    let mut send = |message: Message| {
        let datagram =
            Datagram { session, sequence: 1, session_token: SessionToken::default(), message };
        net.deliver(1, addr(liar), &datagram.encode().expect("fits"));
    };
    send(Message::Challenge(Challenge { cookie: Cookie::new(SPOKEN, [7; 16]) }));
    let (_, _, answer) = net.transmissions.last().expect("an answer");
    let answer = Datagram::decode(answer).expect("legal").message;
    let join = if let Message::Join(join) = answer { Some(join) } else { None };
    let cookie = join.expect("the challenge of a member is answered").challenge;
    let refused = Refused { cookie, reason: Refusal::SameIdentity, known: None };
    let datagram = Datagram {
        session,
        sequence: 2,
        session_token: SessionToken::default(),
        message: Message::Refused(refused),
    };
    net.deliver(1, addr(liar), &datagram.encode().expect("fits"));
}

/// Method: one member denies node 1 its identity for 10 s. Node 1 must keep it. Then a second
/// member says the same, and node 1 gives way.
#[test]
fn one_liar_takes_no_identity() {
    let mut net = Net::cluster(5);
    for _ in 0..50 {
        deny(&mut net, 2);
        net.run(SECOND / 5);
    }
    assert_eq!(own_id(&net, 1), id(1));
    let refusals: Vec<_> = net.node(1).refusals().collect();
    assert_eq!(refusals, [(addr(2), Refusal::SameIdentity)], "an operator should know");
    deny(&mut net, 2);
    deny(&mut net, 3);
    assert_ne!(own_id(&net, 1), id(1));
    net.run(3 * SECOND);
    assert_all_are_members(&net, &[1, 2, 3, 4, 5]);
}
