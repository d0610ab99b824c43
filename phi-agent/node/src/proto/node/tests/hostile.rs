//! Goal: a node survives everything that members and unauthenticated peers can send. Its memory and
//! traffic stay limited.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use proptest::prelude::*;

use super::faults::{alarms, assert_all_up};
use crate::ident::{Incarnation, KeyId, NodeId, SessionId};
use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{DropReason, Event, Liveness};
use crate::wire::{
    Accusation, Challenge, Cookie, Datagram, Digest, Echo, Gossip, Grounds, Header, Heartbeat,
    Hello, Interval, Join, Kind, Labels, Leave, LeaveToken, List, Message, Page, Presence, Pull,
    Refusal, Refused, Relay, Rumor, Rumors, SPOKEN, SentAt, SessionToken, Span, WireState,
};

const SECOND: Duration = Duration::from_secs(1);
pub(crate) const FIRST: Incarnation = Incarnation::of_start(1);

fn session_of(net: &Net, index: u16) -> SessionId {
    net.sessions.get(&addr(index)).copied().expect("it has sent something")
}

/// Returns a datagram that member `index` could have sent to host 1.
pub(crate) fn from_member(net: &Net, index: u16, message: Message) -> Vec<u8> {
    datagram(net, index, 1, message)
}

/// Returns a datagram that member `from` could have sent to host `to`.
pub(super) fn datagram(net: &Net, from: u16, to: u16, message: Message) -> Vec<u8> {
    let session = session_of(net, from);
    let session_token = net.tokens.get(&(addr(from), addr(to))).copied().unwrap_or_default();
    Datagram { session, sequence: 1 << 40, session_token, message }.encode().expect("fits")
}

fn heartbeat(incarnation: Incarnation, number: u64) -> Heartbeat {
    Heartbeat {
        incarnation,
        number,
        sent: SentAt(Span::MAX),
        interval: interval(),
        echo: Some(Echo { sent: SentAt(Span::MAX), held: Span::MAX }),
        accused: None,
        stall: Span::MAX,
        hello: false,
        table: 0,
        proof: None,
        rumors: Rumors::default(),
    }
}

fn interval() -> Interval {
    Interval::new(SECOND).expect("in range")
}

/// Delivers `rumors` to host 1, as if member `index` had sent them.
fn send_rumors_to_1(net: &mut Net, index: u16, rumors: Vec<Rumor>) {
    let gossip = Gossip { incarnation: FIRST, rumors: Rumors::first_of(rumors) };
    let bytes = from_member(net, index, Message::Gossip(gossip));
    net.deliver(1, addr(index), &bytes);
}

fn accusation(subject: u16, round: u64) -> Rumor {
    let (subject, grounds) = (id(subject), Grounds::Refused);
    Rumor::Accusation(Accusation { subject, incarnation: FIRST, round, grounds })
}

/// The leave token of no member.
const FORGED: LeaveToken = LeaveToken([7; 16]);

/// A host that does not exist.
const ABSENT: IpAddr = IpAddr::V4(Ipv4Addr::new(11, 0, 0, 1));

/// Returns the description of a member that does not exist.
pub(super) fn fake_member(number: u32) -> Presence {
    Presence {
        id: NodeId::from_bits(u128::from(number) << 64),
        name: "absent".parse().expect("a name"),
        addr: SocketAddr::new(ABSENT, u16::try_from(number % 60_000).unwrap_or(1)),
        session: SessionId::from_bits(u128::from(number) << 64),
        incarnation: FIRST,
        interval: interval(),
        labels: Labels::default(),
        placed: FIRST,
        wire_state: WireState::Alive,
        lasted: Span::default(),
        is_single_source: false,
        has_expired: false,
        cause: None,
    }
}

/// Method: send one datagram of each invalid kind. Each may change only the counter for its reason.
#[test]
fn bad_datagrams_are_counted_by_reason() {
    let mut net = Net::cluster(2);
    let good = from_member(
        &net,
        2,
        Message::Leave(Leave { incarnation: FIRST, back_within: None, leave_token: FORGED }),
    );
    let mut encrypted = [&good[..], &[0; 16]].concat();
    encrypted[5] = 9;
    for (bytes, reason) in [
        (vec![], DropReason::Short),
        (vec![0; 2_000], DropReason::Oversize),
        (vec![7; 40], DropReason::Version),
        ([&[0xF1, 99][..], &[0; 40]].concat(), DropReason::Kind),
        (encrypted, DropReason::UnknownKey),
        (
            [
                &good[..good.len() - SessionToken::LEN],
                &[1],
                &good[good.len() - SessionToken::LEN..],
            ]
            .concat(),
            DropReason::Body,
        ),
    ] {
        net.deliver(1, addr(2), &bytes);
        let stats = net.node(1).stats();
        assert_eq!(stats.dropped.get(&reason), Some(&1), "{reason:?}: {stats:?}");
    }
    net.deliver(1, addr(9), &good);
    assert_eq!(net.node(1).stats().dropped.get(&DropReason::Unproven), Some(&1));
    assert_eq!(net.holds(1, 2), Some(Liveness::Up));
}

/// Method: an unauthenticated peer sends a page that cannot be decoded. It must be dropped because
/// of its sender, so that a flood of pages costs little.
#[test]
fn unauthenticated_peers_are_dropped_before_their_pages_are_decoded() {
    let mut net = Net::cluster(2);
    let (kind, session) = (Kind::Page, SessionId::from_bits(7));
    let header = Header { kind, key: KeyId::PLAINTEXT, session, sequence: 1 };
    let page = [&header.to_bytes()[..], &[0xFF; 1_000]].concat();
    for (from, reason) in [(addr(9), DropReason::Unproven), (addr(2), DropReason::Unproven)] {
        let before = net.node(1).stats().dropped.get(&reason).copied();
        net.deliver(1, from, &page);
        let dropped = &net.node(1).stats().dropped;
        assert!(dropped.get(&reason).copied() > before, "{dropped:?}");
        assert_eq!(dropped.get(&DropReason::Body), None);
    }
}

/// Method: a flood leaves datagrams unread, and node 1 hears nothing more from member 2. Its signs
/// of life may be among them, so node 1 must not judge it until all are read.
#[test]
fn no_member_is_judged_while_datagrams_are_unread() {
    let mut net = Net::cluster(2);
    net.power_off(2);
    net.read_until = Some(net.now);
    net.run(20 * SECOND);
    assert_eq!(alarms(&net, 1), Vec::<&Event>::new());
    net.read_until = None;
    net.run(10 * SECOND);
    assert_eq!(net.holds(1, 2), Some(Liveness::Down));
}

/// Method: forge a leave message of member 2. First it comes from the address of member 3, then it
/// names an incarnation that member 2 never had. Node 1 must believe neither.
#[test]
fn no_member_can_leave_for_another() {
    let mut net = Net::cluster(3);
    let ends = Message::Leave(Leave {
        incarnation: Incarnation::of_start(99),
        back_within: None,
        leave_token: FORGED,
    });
    let forged = from_member(&net, 2, ends);
    net.deliver(1, addr(3), &forged); // the session of 2, but the address of 3
    net.deliver(1, addr(2), &forged); // an incarnation that 2 never had
    assert_eq!(net.holds(1, 2), Some(Liveness::Up));
    assert_eq!(net.holds(1, 3), Some(Liveness::Up));
    assert!(net.node(1).stats().dropped.contains_key(&DropReason::Stale));
}

/// Method: forge messages of member 2 from its own address. The sessions are right, because every
/// member knows them, and each message names the incarnation that 2 is in. Nothing may change.
#[test]
fn a_session_and_a_false_address_are_not_enough() {
    let mut net = Net::cluster(4);
    let state = |net: &Net| {
        let node = net.node(1);
        let members = node.members().map(|member| (member.state, member.addr, member.since));
        (node.incarnation(), members.collect::<Vec<_>>(), net.process(1).events.len())
    };
    let before = state(&net);
    let known = Some(Incarnation::of_start(60_000));
    let refused = Refused { cookie: Cookie([0; 16]), reason: Refusal::OldIncarnation, known };
    let found = Rumor::Found {
        id: id(3),
        incarnation: FIRST,
        wire_state: WireState::Left { leave_token: FORGED },
    };
    for message in [
        Message::Leave(Leave { incarnation: FIRST, back_within: None, leave_token: FORGED }),
        Message::Leave(Leave {
            incarnation: FIRST,
            back_within: Some(Span::of(SECOND)),
            leave_token: FORGED,
        }),
        Message::Gossip(Gossip { incarnation: FIRST, rumors: Rumors::first_of([found]) }),
        Message::Heartbeat(heartbeat(Incarnation::of_start(2), 1 << 40)),
        Message::Refused(refused),
    ] {
        let (session, sequence) = (session_of(&net, 2), 1 << 40);
        let forged =
            Datagram { session, sequence, session_token: SessionToken::default(), message };
        net.deliver(1, addr(2), &forged.encode().expect("fits"));
        net.run(SECOND / 100);
        assert_eq!(state(&net), before, "{:?}", forged.message);
    }
}

/// Method: a joining node cannot reach its seed at first. Meanwhile somebody sends it datagrams
/// with its own session and the address of that seed. It must still join as soon as it can.
#[test]
fn an_unauthenticated_peer_cannot_keep_a_node_from_its_seed() {
    let mut net = Net::cluster(2);
    net.partition(&[3], &[1, 2], true);
    net.start(3, config(3, 1), &[addr(1)]);
    for second in 0..20 {
        if second == 10 {
            net.partition(&[3], &[1, 2], false);
        }
        let hello = Hello { cluster: "phi".parse().expect("a name"), is_joiner: false };
        let (session, session_token) = (session_of(&net, 3), SessionToken::default());
        let own =
            Datagram { session, sequence: 1 << 40, session_token, message: Message::Hello(hello) };
        net.deliver(3, addr(1), &own.encode().expect("fits"));
        net.run(SECOND);
    }
    assert_all_up(&net, &[1, 2, 3]);
}

/// Method: send a thousand forged challenges in the name of a seed that does not answer, and of a
/// member. The seed gets one answer for each hello, and the member gets ten in a second.
#[test]
fn forged_challenges_draw_few_answers() {
    let mut net = Net::cluster(2);
    let seed = addr(9);
    net.start(3, config(3, 1), &[addr(1), seed]);
    net.run(10 * SECOND);
    net.transmissions.clear();
    for _ in 0..1_000 {
        for from in [seed, addr(1)] {
            let challenge = Message::Challenge(Challenge { cookie: Cookie::new(SPOKEN, [7; 16]) });
            let (session, session_token) = (SessionId::from_bits(7), SessionToken::default());
            let forged = Datagram { session, sequence: 1, session_token, message: challenge };
            net.deliver(3, from, &forged.encode().expect("fits"));
        }
        net.run(SECOND / 1_000);
    }
    let sent = |to: SocketAddr, kind: Kind| {
        let sent = net.transmissions.iter().filter(|(from, at, _)| (*from, *at) == (addr(3), to));
        sent.filter(|(_, _, bytes)| Header::parse(bytes).is_ok_and(|header| header.kind == kind))
            .count()
    };
    assert!(sent(seed, Kind::Join) <= 1 + sent(seed, Kind::Hello));
    assert!(sent(addr(1), Kind::Join) <= 11, "{}", sent(addr(1), Kind::Join));
}

/// Method: tell each observer of a healthy member twice that its host refuses datagrams, as two
/// forged ICMP messages would. No member may accuse it. Its real death must still be known at once.
#[test]
#[ignore = "long: .ci/run"]
fn long_forged_refusals_bring_no_member_down() {
    let mut net = Net::cluster(8);
    for round in 0..200 {
        for observer in (1..=8).filter(|index| *index != 3) {
            let sent = net.transmissions.iter().rev();
            let mut to_3 = sent.filter(|(from, to, _)| (*from, *to) == (addr(observer), addr(3)));
            let quoted = to_3.next().expect("it has sent something").2.clone();
            net.refuse(observer, addr(3), &quoted);
            net.refuse(observer, addr(3), &quoted);
        }
        net.run(SECOND / 10);
        let accused = (1..=8).flat_map(|observer| alarms(&net, observer)).next();
        assert_eq!(accused, None, "round {round}");
    }
    net.kill(3);
    net.run(SECOND / 2);
    for observer in (1..=8).filter(|index| *index != 3) {
        assert_eq!(net.holds(observer, 3), Some(Liveness::Down), "3 as seen by {observer}");
    }
}

/// Method: one member claims in every possible way that member 3 is gone. Node 1 hears member 3, so
/// it must ask member 3 first, and keep it.
#[test]
fn a_liar_cannot_remove_a_member_that_is_heard() {
    let mut net = Net::cluster(5);
    for round in 0..50 {
        let accusation = accusation(3, 1 << 32 | round);
        let found = [WireState::Down, WireState::Left { leave_token: FORGED }]
            .map(|wire_state| Rumor::Found { id: id(3), incarnation: FIRST, wire_state });
        let notice = Rumor::Notice { id: id(3), incarnation: FIRST };
        send_rumors_to_1(&mut net, 2, [accusation, notice].into_iter().chain(found).collect());
        net.run(Duration::from_millis(300));
        assert_ne!(net.holds(1, 3), Some(Liveness::Down), "round {round}");
        assert_ne!(net.holds(1, 3), Some(Liveness::Left), "round {round}");
    }
    net.run(10 * SECOND);
    assert_all_up(&net, &[1, 2, 3, 4, 5]);
    assert!(alarms(&net, 1).iter().all(|event| event.liveness == Liveness::Suspect));
}

/// Method: accuse a node in past, current and future incarnations, up to the largest numbers. The
/// node must always move above the incarnations that others may believe, one step at a time.
#[test]
fn a_node_steps_over_every_incarnation_that_others_may_believe() {
    let mut net = Net::cluster(2);
    let accuse = |net: &mut Net, start, refutation| {
        let incarnation = Incarnation { start, refutation };
        let (subject, grounds) = (id(1), Grounds::Silent);
        let accusation = Accusation { subject, incarnation, round: 1 << 32 | 1, grounds };
        send_rumors_to_1(net, 2, vec![Rumor::Accusation(accusation)]);
        let own = net.node(1).incarnation();
        (own.start, own.refutation)
    };
    let wait = |net: &mut Net| net.run(Duration::from_millis(100));
    assert_eq!(accuse(&mut net, 1, 0), (1, 1));
    assert_eq!(accuse(&mut net, 1, 0), (1, 1), "this is refuted already");
    assert_eq!(accuse(&mut net, 1, 1), (1, 1), "this is too soon after the last refutation");
    wait(&mut net);
    assert_eq!(accuse(&mut net, 1, 1), (1, 2));
    wait(&mut net);
    assert_eq!(accuse(&mut net, 1, u32::MAX - 1), (1, u32::MAX));
    wait(&mut net);
    assert_eq!(accuse(&mut net, 1, u32::MAX), (2, 0), "the refutations are used up");
    wait(&mut net);
    assert_eq!(accuse(&mut net, 60_000, 7), (60_001, 0));
    wait(&mut net);
    for start in [1 << 17, u64::MAX] {
        let after = accuse(&mut net, start, 0);
        assert_eq!(after, (60_001, 0), "no member believes so large a step");
    }
    net.run(SECOND);
    let held = net.node(2).members().next().expect("a member").state;
    assert_eq!(held.incarnation, net.node(1).incarnation());
}

/// Returns the members that do not watch node 1. The cluster must be large enough to have some.
fn non_observers_of_1(net: &Net, count: u16) -> Vec<u16> {
    let watching = net.node(1).observers(id(1));
    let others: Vec<u16> = (2..=count).filter(|index| !watching.contains(&id(*index))).collect();
    assert!(others.len() > 2, "{others:?}");
    others
}

/// Delivers one rumor to host `to`, as if member `liar` had sent it.
pub(crate) fn send_rumor(net: &mut Net, liar: u16, to: u16, rumor: Rumor) {
    let gossip = Gossip { incarnation: FIRST, rumors: Rumors::first_of([rumor]) };
    let bytes = datagram(net, liar, to, Message::Gossip(gossip));
    net.deliver(to, addr(liar), &bytes);
}

/// Method: send one lie about node 1 to a member that does not watch it. Each lie names an
/// incarnation that node 1 never had, and says that it is alive, down or left. Without help, all
/// members must agree again that node 1 is up, and in which incarnation. They must also still
/// detect its death.
#[test]
#[ignore = "long: .ci/run"]
fn long_one_lie_about_an_incarnation_does_not_last() {
    let far = |refutation| Incarnation { start: 1, refutation };
    let later = |start| Presence {
        id: id(1),
        name: "n1".parse().expect("a name"),
        incarnation: Incarnation::of_start(start),
        placed: Incarnation::of_start(start),
        ..fake_member(77)
    };
    let lies = [
        Rumor::Notice { id: id(1), incarnation: far(70_000) },
        Rumor::Notice { id: id(1), incarnation: far(u32::MAX) },
        Rumor::Found { id: id(1), incarnation: far(5), wire_state: WireState::Alive },
        Rumor::Found { id: id(1), incarnation: far(u32::MAX), wire_state: WireState::Alive },
        Rumor::Found { id: id(1), incarnation: far(3), wire_state: WireState::Down },
        Rumor::Found {
            id: id(1),
            incarnation: far(3),
            wire_state: WireState::Left { leave_token: FORGED },
        },
        Rumor::Presence(Box::new(later(2))),
        Rumor::Presence(Box::new(later(60_000))),
        Rumor::Presence(Box::new(later(u64::MAX - 1))),
    ];
    for (number, lie) in lies.into_iter().enumerate() {
        let mut net = Net::cluster(10);
        let non_observers = non_observers_of_1(&net, 10);
        send_rumor(&mut net, non_observers[0], non_observers[1], lie);
        net.run(10 * SECOND);
        assert_all_up(&net, &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
        let own = net.node(1).incarnation();
        for observer in 2..=10 {
            let member = net.node(observer).members().find(|member| member.id == id(1));
            let held = member.expect("known").state.incarnation;
            assert_eq!(held, own, "lie {number}: 1 as seen by {observer}");
        }
        net.power_off(1);
        net.run(10 * SECOND);
        for observer in 2..=10 {
            assert_eq!(net.holds(observer, 1), Some(Liveness::Down), "lie {number}: {observer}");
        }
    }
}

/// Method: a member withdraws accusations against node 1 that it never made, in ever higher rounds.
/// It also claims that node 1 is away. Then node 1 dies, and all others must still
/// detect it.
#[test]
fn false_retractions_do_not_hide_a_death() {
    let mut net = Net::cluster(10);
    let non_observers = non_observers_of_1(&net, 10);
    let liar = non_observers[0];
    for to in (2..=10).filter(|to| *to != liar) {
        for round in [9, 1 << 32 | 9, u64::MAX] {
            send_rumor(&mut net, liar, to, Rumor::Retraction { subject: id(1), round });
        }
        let (id, wire_state) = (id(1), WireState::Away { left: Span::MAX, leave_token: FORGED });
        send_rumor(&mut net, liar, to, Rumor::Found { id, incarnation: FIRST, wire_state });
    }
    net.run(SECOND);
    net.power_off(1);
    net.run(15 * SECOND);
    for observer in 2..=10 {
        assert_eq!(net.holds(observer, 1), Some(Liveness::Down), "1 as seen by {observer}");
    }
}

/// Method: node 1 dies. Meanwhile one member tells all others, again and again, that node 1 has
/// left or is away. They must still report it down, and keep it down.
#[test]
fn no_member_can_announce_a_leave_for_a_dead_one() {
    let mut net = Net::cluster(10);
    let liar = non_observers_of_1(&net, 10)[0];
    net.power_off(1);
    for round in 0..100 {
        let left = WireState::Left { leave_token: FORGED };
        let away = WireState::Away { left: Span::MAX, leave_token: FORGED };
        let wire_state = if round % 2 == 0 { left } else { away };
        for to in (2..=10).filter(|to| *to != liar) {
            send_rumor(
                &mut net,
                liar,
                to,
                Rumor::Found { id: id(1), incarnation: FIRST, wire_state },
            );
        }
        net.run(SECOND / 10);
    }
    for observer in 2..=10 {
        assert_eq!(net.holds(observer, 1), Some(Liveness::Down), "1 as seen by {observer}");
        let events = net.process(observer).events.iter().filter(|event| event.id == id(1));
        let gone = events.filter(|event| !event.liveness.is_present()).count();
        assert_eq!(gone, 1, "as reported by {observer}");
    }
}

/// Method: cut a member off from all others but node 1 and a liar. The liar tells it that node 1 is
/// gone. The member does not watch node 1, and no refutation can reach it through its neighbours.
/// So it must ask node 1 itself before it believes the claim. This must also work if the member
/// stalls and asks late.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_member_asks_before_it_believes_a_notice() {
    for stall in [Duration::ZERO, Duration::from_millis(1_600)] {
        assert_asks_before_believing(stall);
    }
}

fn assert_asks_before_believing(stall: Duration) {
    let mut net = Net::cluster(40);
    let non_observers = non_observers_of_1(&net, 40);
    let reported = *non_observers.first().expect("a member");
    let watched = net.node(reported).observers(id(reported));
    let mut others: Vec<u16> = (2..=40).filter(|index| *index != reported).collect();
    let place = others.iter().position(|index| !watched.contains(&id(*index))).expect("a member");
    let liar = others.swap_remove(place);
    net.partition(&[reported], &others, true);
    send_rumor(&mut net, liar, reported, Rumor::Notice { id: id(1), incarnation: FIRST });
    assert_eq!(net.node(1).incarnation(), FIRST, "node 1 must not know of the claim yet");
    net.pause(reported, stall);
    net.run(stall + Duration::from_millis(1_100));
    assert!(net.node(1).incarnation() > FIRST, "node 1 must have been asked");
    net.partition(&[reported], &others, false);
    net.run(10 * SECOND);
    assert_eq!(alarms(&net, reported), Vec::<&Event>::new());
}

/// Method: start joining nodes on one side of a partition, together with nodes 1 and 2. They watch
/// members on the far side, but have never heard them. When the partition ends, such a member tells
/// a joining node that node 1 is down. The joining node must not believe this old verdict.
#[test]
#[ignore = "long: .ci/run"]
fn long_verdicts_from_the_far_side_of_a_partition_are_not_believed() {
    let mut net = Net::cluster(40);
    let far: Vec<u16> = (3..=40).collect();
    let joiners: Vec<u16> = (41..=50).collect();
    net.partition(&[1, 2], &far, true);
    net.partition(&joiners, &far, true);
    for index in &joiners {
        net.start(*index, config(*index, 1), &[addr(1), addr(2)]);
    }
    net.run(3 * SECOND);
    let watched_by_1 = net.node(1).observers(id(1));
    let reported = joiners.iter().copied().find(|index| !watched_by_1.contains(&id(*index)));
    let reported = reported.expect("a newcomer that does not watch node 1");
    let watched = net.node(reported).observers(id(reported));
    let watches = |index: &&u16| watched.contains(&id(**index));
    let sender = *far.iter().find(watches).expect("a neighbour on the far side");
    assert_eq!(net.holds(reported, 1), Some(Liveness::Up));
    net.partition(&joiners, &far, false);
    net.run(SECOND);
    assert!(net.tokens.contains_key(&(addr(sender), addr(reported))), "they have met");
    let gone = Rumor::Found { id: id(1), incarnation: FIRST, wire_state: WireState::Down };
    send_rumor(&mut net, sender, reported, gone);
    assert_eq!(net.holds(reported, 1), Some(Liveness::Up));
}

/// Method: tell nodes 1 and 2 ten times per second that others believe they are down. They must
/// still detect that member 3 is dead.
#[test]
fn false_notices_do_not_stop_a_node_from_accusing() {
    let mut net = Net::cluster(4);
    net.power_off(3);
    let mut found_after = None;
    for tenth in 0..150 {
        for to in [1, 2] {
            let incarnation = net.node(to).incarnation();
            send_rumor(&mut net, 4, to, Rumor::Notice { id: id(to), incarnation });
        }
        net.run(100 * Duration::from_millis(1));
        if net.holds(1, 3) == Some(Liveness::Down) {
            found_after.get_or_insert(tenth);
        }
    }
    assert!(found_after.is_some_and(|tenth| tenth < 120), "{found_after:?}");
}

/// Method: one member sends 1,000 accusations per second for 10 s, each in a new round. Half of
/// them are against member 3, and half against node 1. The number of answers must depend on the
/// time, not on the size of the flood. No member may be declared down.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_flood_of_accusations_is_not_amplified() {
    let mut net = Net::cluster(10);
    net.run(SECOND);
    let mut idle: BTreeMap<SocketAddr, usize> = BTreeMap::new();
    net.transmissions.clear();
    net.run(10 * SECOND);
    for (from, _, _) in std::mem::take(&mut net.transmissions) {
        *idle.entry(from).or_default() += 1;
    }
    for round in 0..10_000_u64 {
        let (subject, refutation) = if round % 2 == 0 { (3, 0) } else { (1, round / 2) };
        let refutation = u32::try_from(refutation).expect("small");
        let (subject, round) = (id(subject), 1 << 32 | round);
        let incarnation = Incarnation { start: 1, refutation };
        let grounds = Grounds::Refused;
        let accusation = Accusation { subject, incarnation, round, grounds };
        send_rumors_to_1(&mut net, 2, vec![Rumor::Accusation(accusation)]);
        net.run(Duration::from_millis(1));
    }
    let sent_by_1 = net.transmissions.iter().filter(|(from, _, _)| *from == addr(1));
    let idle_1 = idle.get(&addr(1)).copied().unwrap_or(0);
    // For 10 s, at most ten refutations per second to each of nine members, and as many
    // vouches.
    let answers = sent_by_1.clone().filter(|(_, to, _)| *to != addr(2)).count();
    assert!(answers <= idle_1 + 10 * 10 * 9 * 2, "{answers} datagrams, and {idle_1} when idle");
    assert!(
        sent_by_1.count() <= answers + 10_000 + 500,
        "at most one answer per accusation may go to the liar"
    );
    net.run(10 * SECOND);
    assert_all_up(&net, &(1..=10).collect::<Vec<_>>());
    for observer in 1..=10 {
        let down = alarms(&net, observer);
        assert!(down.iter().all(|event| event.liveness != Liveness::Down), "{observer}: {down:?}");
    }
}

/// Method: within 1 s, a member sends 100 new accusations, and withdraws 100 accusations that it
/// never made. No member may pass them on, and the number of answers must depend on the time only.
#[test]
fn accusations_and_retractions_are_not_passed_on() {
    let mut net = Net::cluster(10);
    net.transmissions.clear();
    for round in 0..100_u64 {
        let subject = NodeId::from_bits(round.into());
        let retraction = Rumor::Retraction { subject, round: 1 << 32 | round };
        send_rumors_to_1(&mut net, 2, vec![accusation(3, 1 << 32 | round), retraction]);
        net.run(Duration::from_millis(10));
    }
    let mut idle = Net::cluster(10);
    idle.transmissions.clear();
    idle.run(SECOND);
    // Nodes also probe links at random, whether or not anybody lies.
    // Such a probe and its answer may be records.
    let headers = idle.transmissions.iter().filter_map(|it| Header::parse(&it.2).ok());
    let is_link_probe = |it: &Header| matches!(it.kind, Kind::Probe | Kind::Ack | Kind::Records);
    let link_probes = headers.filter(is_link_probe).count();
    let sent = net.transmissions.len() - link_probes;
    // In this second, ten idle members send 50 heartbeats, one to each of five neighbours.
    // Node 1 also vouches every 0.2 s, to the accuser and the voters.
    assert!(sent <= 50 + 5 * 5 + 20, "{sent} datagrams after 100 lies");
}

/// Method: claim once that a member is away and will be back in 0 s. Each member may pass this on
/// only once.
#[test]
fn an_absence_of_zero_seconds_is_not_repeated_forever() {
    let mut net = Net::cluster(4);
    net.transmissions.clear();
    send_rumors_to_1(
        &mut net,
        2,
        vec![Rumor::Found {
            id: id(3),
            incarnation: FIRST,
            wire_state: WireState::Away { left: Span::default(), leave_token: FORGED },
        }],
    );
    net.run(100 * Duration::from_millis(1));
    assert!(net.transmissions.len() < 30, "{}", net.transmissions.len());
}

/// Method: accuse node 1 a thousand times at the same moment, each time in another incarnation. It
/// must refute only once, to each neighbour. Only the accuser may get more answers.
#[test]
fn refutations_are_rate_limited() {
    let mut net = Net::cluster(10);
    net.transmissions.clear();
    for refutation in 0..1_000 {
        let incarnation = Incarnation { start: 1, refutation };
        let (subject, round) = (id(1), 1 << 32 | u64::from(refutation));
        let grounds = Grounds::Deaf;
        let accusation = Accusation { subject, incarnation, round, grounds };
        send_rumors_to_1(&mut net, 2, vec![Rumor::Accusation(accusation)]);
    }
    net.run(SECOND / 1_000);
    assert_eq!(net.node(1).incarnation(), Incarnation { start: 1, refutation: 1 });
    let own = net.transmissions.iter().filter(|(from, ..)| *from == addr(1));
    let others = own.filter(|(_, to, _)| *to != addr(2)).count();
    assert!((1..=8).contains(&others), "{others}");
}

/// Method: a member asks node 1 for its table, and to probe others in its place, a thousand times
/// at the same moment. Node 1 may ask for the table of that member at most once in 0.2 s. It may
/// vouch at most once for each subject, not for each question.
#[test]
fn a_flood_of_questions_gets_few_answers() {
    let mut net = Net::cluster(10);
    net.transmissions.clear();
    for k in 0..1_000_u64 {
        let subject = id(u16::try_from(3 + k % 8).expect("small"));
        let relay = Message::Relay(Relay { incarnation: FIRST, subject });
        let pull = Message::Pull(Pull { incarnation: FIRST, table: Digest::default() });
        for message in [relay, pull] {
            let bytes = from_member(&net, 2, message);
            net.deliver(1, addr(2), &bytes);
        }
    }
    let pulls = net.transmissions.iter().filter(|(from, _, bytes)| {
        let pull = |datagram: Datagram| matches!(datagram.message, Message::Pull(_));
        *from == addr(1) && Datagram::decode(bytes).is_ok_and(pull)
    });
    assert!(pulls.count() <= 1, "at most one pull in 0.2 s");
    net.run(SECOND);
    let to_2 = net.transmissions.iter().filter(|(from, to, _)| [*from, *to] == [addr(1), addr(2)]);
    let gossip = to_2.filter_map(|(_, _, bytes)| {
        let message = Datagram::decode(bytes).map(|datagram| datagram.message);
        if let Ok(Message::Gossip(gossip)) = message { Some(gossip.rumors) } else { None }
    });
    let rumors = gossip.flat_map(|rumors| rumors.as_slice().to_vec());
    let vouches = rumors.filter(|rumor| matches!(rumor, Rumor::Vouch { .. })).count();
    assert!(
        (1..=8).contains(&vouches),
        "one vouch for each subject, not for each question: {vouches}"
    );
}

/// Method: a process with another identity joins with the session of member 2. Node 1 must not
/// accept it, and member 2 must stay up.
#[test]
fn a_session_cannot_be_stolen() {
    let mut net = Net::cluster(3);
    let stolen = session_of(&net, 2);
    let thief = SocketAddr::from(([10, 0, 9, 9], 1));
    let request = |net: &mut Net, message: Message| {
        let session_token = SessionToken::default();
        let datagram = Datagram { session: stolen, sequence: 1 << 41, session_token, message };
        net.transmissions.clear();
        net.deliver(1, thief, &datagram.encode().expect("fits"));
        let answer = net.transmissions.iter().find(|(_, to, _)| *to == thief);
        answer.map(|(_, _, bytes)| Datagram::decode(bytes).expect("legal").message)
    };
    let cluster: crate::ident::Name = "phi".parse().expect("a name");
    let hello = Message::Hello(Hello { cluster: cluster.clone(), is_joiner: false });
    let Some(Message::Challenge(challenge)) = request(&mut net, hello) else {
        panic!("a hello must be answered with a challenge")
    };
    let identity = config(9, 1).identity;
    let (cookie, session_token) = (challenge.cookie, SessionToken::default());
    let join = Join {
        cookie,
        challenge: cookie,
        session_token,
        cluster,
        identity,
        runs_for: Span::default(),
    };
    request(&mut net, Message::Join(join));
    assert_eq!(net.node(1).members().count(), 2);
    net.run(10 * SECOND);
    assert_eq!(net.holds(1, 2), Some(Liveness::Up));
}

/// Method: a member sends heartbeats with the smallest and largest possible numbers and times.
#[test]
fn extreme_heartbeats_are_harmless() {
    let mut net = Net::cluster(2);
    for number in [u64::MAX, 0, u64::MAX - 1] {
        let message = Message::Heartbeat(heartbeat(FIRST, number));
        let bytes = from_member(&net, 2, message);
        net.deliver(1, addr(2), &bytes);
    }
    let member = net.node(1).members().next().expect("a member").clone();
    let lost = member.watch.as_deref().map(|link| link.detector.lost());
    assert!(lost >= Some(u32::MAX - 1), "{lost:?}");
    assert!(member.phi(net.now).is_some_and(|phi| phi.value().is_finite()));
    // Its real heartbeats count as late now. They are still signs of life, so it is never down.
    net.run(30 * SECOND);
    assert!(alarms(&net, 1).iter().all(|event| event.liveness == Liveness::Suspect));
    assert_eq!(net.holds(1, 2), Some(Liveness::Up));
}

/// Tells host 1 in the name of member `liar` of `count` members that do not exist.
fn invent_members(net: &mut Net, liar: u16, count: u32) {
    for page in 0..count.div_ceil(12) {
        let members = List::first_of((page * 12..count.min(page * 12 + 12)).map(fake_member));
        let bytes = from_member(net, liar, Message::Page(Page { incarnation: FIRST, members }));
        net.deliver(1, addr(liar), &bytes);
    }
}

/// Method: start twelve processes on one host, all with proven addresses. Only eight may become
/// members, so that the owner of one host cannot outvote the others.
#[test]
fn one_address_has_few_members() {
    let mut net = Net::cluster(3);
    for number in 0..12_u16 {
        let from = SocketAddr::new(ABSENT, 1_000 + number);
        let (session, session_token) =
            (SessionId::from_bits(number.into()), SessionToken::default());
        let mut send = |message: Message| {
            let datagram = Datagram { session, sequence: 1, session_token, message };
            net.deliver(1, from, &datagram.encode().expect("fits"));
            let (_, _, answer) = net.transmissions.iter().rfind(|(_, to, _)| *to == from)?;
            Some(Datagram::decode(answer).expect("legal").message)
        };
        let cluster: crate::ident::Name = "phi".parse().expect("a name");
        let hello = Message::Hello(Hello { cluster: cluster.clone(), is_joiner: false });
        let Some(Message::Challenge(Challenge { cookie })) = send(hello) else {
            panic!("no proof")
        };
        let identity = config(100 + number, 1).identity;
        let joiner = identity.id;
        send(Message::Join(Join {
            cookie,
            challenge: cookie,
            session_token,
            cluster,
            identity,
            runs_for: Span::default(),
        }));
        assert_eq!(net.node(1).member(joiner).is_some(), number < 8, "{number}");
    }
}

/// Method: one member tells node 1 of hundreds of members that do not exist, again and again. No
/// member may list them. Each of their addresses gets at most ten datagrams from each node. A
/// joining node gets in at once, and the death of a real member is known within 5 s.
#[test]
#[ignore = "long: .ci/run"]
fn long_invented_members_hide_no_death() {
    for (real, invented) in [(8, 500), (8, 2_000), (32, 500), (32, 2_000)] {
        let mut net = Net::cluster(real);
        net.transmissions.clear();
        for _ in 0..10 {
            invent_members(&mut net, 2, invented);
            net.run(SECOND);
        }
        net.start(real + 1, config(real + 1, 1), &[addr(1)]);
        net.run(SECOND / 2);
        assert_all_up(&net, &(1..=real + 1).collect::<Vec<_>>());
        net.power_off(3);
        net.run(5 * SECOND);
        for observer in (1..=real + 1).filter(|index| *index != 3) {
            assert_eq!(net.holds(observer, 3), Some(Liveness::Down), "3 as seen by {observer}");
            assert_eq!(net.node(observer).members().count(), usize::from(real));
        }
        if real == 8 {
            net.run(60 * SECOND); // it must not go on slowly either
        }
        let mut silent: BTreeMap<(SocketAddr, SocketAddr), usize> = BTreeMap::new();
        for (from, to, _) in net.transmissions.iter().filter(|(_, to, _)| to.ip() == ABSENT) {
            *silent.entry((*from, *to)).or_default() += 1;
        }
        let most = silent.values().max().copied();
        assert!((Some(1)..=Some(10)).contains(&most), "{most:?} datagrams to one address");
    }
}

/// Method: two members invent the same members at one address, again and again, so that they
/// confirm each other. Even then, no node may flood that address.
#[test]
#[ignore = "long: .ci/run"]
fn long_two_liars_cannot_make_nodes_flood_an_address() {
    let mut net = Net::cluster(8);
    net.transmissions.clear();
    let victim = SocketAddr::new(ABSENT, 53);
    for round in 0..100 {
        let invented = (0..8).map(|k| Presence { addr: victim, ..fake_member(round * 8 + k) });
        let members = List::first_of(invented.collect::<Vec<_>>());
        for (to, liar) in (1..=8).flat_map(|to| [(to, 2), (to, 3)]).filter(|(to, liar)| to != liar)
        {
            let page = Message::Page(Page { incarnation: FIRST, members: members.clone() });
            let bytes = datagram(&net, liar, to, page);
            net.deliver(to, addr(liar), &bytes);
        }
        net.run(SECOND / 10);
    }
    let mut sent: BTreeMap<SocketAddr, usize> = BTreeMap::new();
    for (from, _, _) in net.transmissions.iter().filter(|(_, to, _)| *to == victim) {
        *sent.entry(*from).or_default() += 1;
    }
    let most = sent.values().max().copied();
    assert!((Some(1)..=Some(10)).contains(&most), "{most:?} datagrams in 10 s");
}

fn any_rumor() -> impl Strategy<Value = Rumor> {
    let any_id = || (1..6_u16).prop_map(id);
    let any_incarnation = || {
        (1..4_u64, prop_oneof![0..3_u32, Just(u32::MAX)])
            .prop_map(|(start, refutation)| Incarnation { start, refutation })
    };
    let number = || {
        prop_oneof![0..5_u64, Just(u64::MAX), any::<u64>(), (0..5_u64).prop_map(|k| 1 << 32 | k)]
    };
    let span = || number().prop_map(|micros| Span::of(Duration::from_micros(micros)));
    let wire_state = prop_oneof![
        Just(WireState::Alive),
        Just(WireState::Down),
        Just(WireState::Left { leave_token: FORGED }),
        span().prop_map(|left| WireState::Away { left, leave_token: FORGED }),
    ];
    let grounds = prop_oneof![Just(Grounds::Silent), Just(Grounds::Deaf), Just(Grounds::Refused)];
    prop_oneof![
        (0..3_u32).prop_map(|number| Rumor::Presence(Box::new(fake_member(number + 1)))),
        (any_id(), any_incarnation(), wire_state)
            .prop_map(|(id, incarnation, wire_state)| Rumor::Found { id, incarnation, wire_state }),
        (any_id(), any_incarnation(), number(), grounds).prop_map(
            |(subject, incarnation, round, grounds)| {
                Rumor::Accusation(Accusation { subject, incarnation, round, grounds })
            }
        ),
        (any_id(), number()).prop_map(|(subject, round)| Rumor::Retraction { subject, round }),
        (any_id(), any_incarnation(), span(), prop::option::of(span())).prop_map(
            |(subject, incarnation, age, heard)| {
                Rumor::Vouch { subject, incarnation, age, heard }
            }
        ),
        (any_id(), any_incarnation())
            .prop_map(|(id, incarnation)| Rumor::Notice { id, incarnation }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { max_shrink_iters: 300, ..ProptestConfig::with_cases(600) })]

    /// Goal: a node survives any bytes that a member with a proven session sends.
    #[test]
    #[ignore = "long: .ci/run"]
    fn long_random_bytes_from_a_member_are_harmless(
        bodies in prop::collection::vec(
            (1..15_u8, prop::collection::vec(any::<u8>(), 0..60), 0..2_000_u64), 1..60),
    ) {
        let mut net = Net::cluster(3);
        let leave = Leave { incarnation: FIRST, back_within: None, leave_token: FORGED };
        let template = from_member(&net, 2, Message::Leave(leave));
        for (kind, body, wait_ms) in bodies {
            let mut bytes = template.clone();
            let session_token = bytes.split_off(bytes.len() - SessionToken::LEN);
            bytes[1] = kind;
            bytes.truncate(30);
            bytes.extend(body);
            bytes.extend(session_token);
            net.deliver(1, addr(2), &bytes);
            net.run(Duration::from_millis(wait_ms));
            prop_assert_eq!(net.holds(1, 3), Some(Liveness::Up));
        }
        prop_assert!(net.node(1).members().all(|m| m.id == id(2) || m.id == id(3)));
    }

    /// Goal: a lying member cannot bring down a member that the node hears. When the lies end, all
    /// others are up.
    #[test]
    #[ignore = "long: .ci/run"]
    fn long_well_formed_lies_bring_no_other_member_down(
        lies in prop::collection::vec(
            (prop::collection::vec(any_rumor(), 1..8), 0..700_u64), 1..30),
    ) {
        let mut net = Net::cluster(4);
        for (rumors, wait_ms) in lies {
            send_rumors_to_1(&mut net, 2, rumors);
            net.run(Duration::from_millis(wait_ms));
            for other in [3, 4] {
                let held = net.holds(1, other);
                prop_assert!(matches!(held, Some(Liveness::Up | Liveness::Suspect)), "{held:?}");
            }
        }
        net.run(20 * SECOND);
        for (a, b) in [(1, 3), (1, 4), (3, 1), (3, 4), (4, 1), (4, 3)] {
            prop_assert_eq!(net.holds(a, b), Some(Liveness::Up), "{} of {}", a, b);
        }
    }
}
