//! Goal: members can join, leave, restart and return, and the others always know their state. Time
//! is simulated.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::faults::{alarms, assert_all_up};
use super::hostile::{FIRST, send_rumor};
use crate::ident::Incarnation;
use crate::proto::io::InternalInput;
use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{
    Change, Config, DropReason, Event, ForgetError, Input, Liveness, Member, MembersMax, Memory,
    Node, NotDrained, Observers, Output, SeedState, Watch,
};
use crate::wire::{
    DATAGRAM_BYTES_MAX, Datagram, Kind, Labels, LeaveToken, Message, Reason, Refusal, Rumor, Span,
    WireState,
};

const SECOND: Duration = Duration::from_secs(1);
const MS: Duration = Duration::from_millis(1);

/// Returns the `Watch` that host 1 keeps for its first member.
fn link(net: &Net) -> &Watch {
    let member = net.node(1).members().next().expect("a member");
    member.watch.as_deref().expect("watched")
}

/// Method: start eight nodes with the same seed. News about new members is collected for a moment
/// and then sent. Two such collections and a few round trips must be enough, much less than one
/// interval.
#[test]
fn joiners_meet_all_members_through_one_seed_at_once() {
    let mut net = Net::new();
    for index in 1..=8 {
        net.start(index, config(index, 1), &[addr(1)]);
    }
    net.run(100 * MS);
    assert_all_up(&net, &[1, 2, 3, 4, 5, 6, 7, 8]);
}

/// Method: start forty nodes with the same seed, so that the table needs several pages. All nodes
/// learn it, and each has four to eight observers. The next 50 s pass without an alarm, and no
/// datagram is too long.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_table_of_forty_is_learned_through_one_seed() {
    let mut net = Net::cluster(40);
    let all: Vec<u16> = (1..=40).collect();
    assert_all_up(&net, &all);
    net.run(50 * SECOND);
    for index in &all {
        let watched = net.node(*index).members().filter(|m| m.is_observed()).count();
        assert!((4..=8).contains(&watched), "{index} watches {watched}");
        let observers = net.node(*index).observers(id(*index));
        assert_eq!(observers.len(), watched, "neighbours must watch each other");
        assert_eq!(net.node(7).observers(id(*index)), observers, "all nodes must agree");
        assert_eq!(alarms(&net, *index), Vec::<&Event>::new());
    }
    let longest = net.transmissions.iter().map(|(_, _, bytes)| bytes.len()).max();
    assert!(longest <= Some(DATAGRAM_BYTES_MAX), "{longest:?}");
    let pages = net.transmissions.iter().flat_map(|(_, _, bytes)| Datagram::decode(bytes));
    assert!(pages.filter(|datagram| datagram.message.kind() == Kind::Page).count() >= 2);
}

/// Method: record what twenty idle members send in 100 s. Each sends one heartbeat per interval to
/// each neighbour on the rings. Node 1 is its own seed, so it also says hello to itself. The
/// members with the lowest ids send probes for the proof of the majority. Nothing else is sent.
#[test]
#[ignore = "long: .ci/run"]
fn long_an_idle_cluster_sends_only_heartbeats_and_probes_for_the_proof() {
    let mut net = Net::new();
    for number in 1..=20 {
        let mut config = config(number, 1);
        config.detection = config.detection.with_roving_probes(false); // they go to any member
        net.start(number, config, &[addr(1)]);
    }
    net.run(10 * SECOND);
    net.transmissions.clear();
    net.run(100 * SECOND);
    let mut sent: BTreeMap<SocketAddr, usize> = BTreeMap::new();
    let (mut hellos, mut probes) = (0, 0);
    let mut line: Vec<u16> = (1..=20).collect();
    line.sort_by_key(|number| id(*number));
    let first: Vec<_> = line.into_iter().take(3).map(addr).collect();
    let mut bytes_sent = 0;
    for (from, to, bytes) in &net.transmissions {
        bytes_sent += bytes.len();
        let kind = Datagram::decode(bytes).expect("legal").message.kind();
        if kind == Kind::Heartbeat {
            *sent.entry(*from).or_default() += 1;
        } else if kind == Kind::Probe {
            assert!(first.contains(from), "{from}");
            probes += 1;
        } else if kind == Kind::Ack {
            assert!(first.contains(to), "{to}");
        } else {
            assert_eq!((kind, *to), (Kind::Hello, addr(1)), "from {from}");
            hellos += 1;
        }
    }
    for index in 1..=20 {
        let degree = net.node(index).observers(id(index)).len();
        assert!((4..=8).contains(&degree));
        let beats = sent.get(&addr(index)).copied();
        assert_eq!(beats, Some(100 * degree), "{index} with {degree} neighbours");
    }
    assert!(hellos <= 25, "one hello to itself every 5 s is enough: {hellos}");
    assert!(
        probes <= 34 * (11 + 3),
        "every 3 s, eleven for answers, and three to those ahead: {probes}"
    );
    let per_node = bytes_sent / 100 / 20;
    assert!(per_node < 5 * 75, "it must be less than five heartbeats of 75 bytes: {per_node} B/s");
}

/// Method: deliver each datagram three times, and compare with a cluster where each arrives once.
/// Only the counters of duplicates may differ.
#[test]
fn duplicates_change_only_counters() {
    let once = Net::cluster(3);
    let mut net = Net::new();
    net.duplicates = 2;
    for index in 1..=3 {
        net.start(index, config(index, 1), &[addr(1)]);
    }
    net.run(10 * SECOND);
    assert_all_up(&net, &[1, 2, 3]);
    let learned = |net: &Net| {
        let detector = &link(net).detector;
        (detector.mean(), detector.std_dev(), detector.lost())
    };
    assert_eq!(learned(&net), learned(&once));
    assert!(link(&net).counts.duplicates >= 16, "two copies of each heartbeat must be counted");
    for index in 1..=3 {
        assert_eq!(alarms(&net, index), Vec::<&Event>::new());
        let events = |net: &Net| net.process(index).events.len();
        assert_eq!(events(&net), events(&once), "no event may be reported twice");
    }
}

/// Method: send again all that member 2 ever sent, from its own address and from the address of
/// member 3. This must cause no event, and the detector must learn nothing.
#[test]
fn replays_are_harmless() {
    let mut net = Net::cluster(3);
    let from_2 = net.transmissions.iter().filter(|(from, _, _)| *from == addr(2));
    let all: Vec<Vec<u8>> = from_2.map(|(_, _, bytes)| bytes.clone()).collect();
    let before = (link(&net).detector.samples(), net.process(1).events.len());
    for bytes in all {
        net.deliver(1, addr(2), &bytes);
        net.deliver(1, addr(3), &bytes);
    }
    assert_eq!((link(&net).detector.samples(), net.process(1).events.len()), before);
    net.run(20 * SECOND);
    assert_all_up(&net, &[1, 2, 3]);
    assert_eq!(alarms(&net, 1), Vec::<&Event>::new());
}

/// Method: hold two heartbeats back, and deliver the newer one first. The older one is counted as
/// late, and the detector ignores it.
#[test]
fn late_heartbeats_feed_no_detector() {
    let mut net = Net::cluster(2);
    net.transmissions.clear();
    net.partition(&[1], &[2], true);
    net.run(2_100 * MS);
    net.partition(&[1], &[2], false);
    let from_2 = net.transmissions.iter().filter(|(from, _, _)| *from == addr(2));
    let held: Vec<Vec<u8>> = from_2
        .filter(|(_, _, bytes)| {
            Datagram::decode(bytes).is_ok_and(|d| d.message.kind() == Kind::Heartbeat)
        })
        .map(|(_, _, bytes)| bytes.clone())
        .collect();
    let [older, newer] = &held[..] else { panic!("two heartbeats, not {}", held.len()) };
    let samples = |net: &Net| {
        let link = link(net);
        (link.detector.samples(), link.detector.last(), link.counts.late)
    };
    net.deliver(1, addr(2), newer);
    let (count, last, late) = samples(&net);
    net.deliver(1, addr(2), older);
    assert_eq!(samples(&net), (count, last, late + 1));
}

/// Method: restore an old state directory. The member was in its ninth start, but believes that
/// this is its third. The others refuse it and tell it the known incarnation. It continues with
/// start 10, and is up.
#[test]
fn a_member_steps_over_a_start_counter_that_went_back() {
    let mut net = Net::cluster(3);
    net.start(2, config(2, 9), &[addr(1)]);
    net.run(2 * SECOND);
    net.kill(2);
    net.run(5 * SECOND);
    assert_eq!(net.holds(1, 2), Some(Liveness::Down));
    net.start(2, config(2, 3), &[addr(1)]);
    net.run(2 * SECOND);
    assert_eq!(net.process(2).refusals, [], "it has solved this by itself");
    assert_all_up(&net, &[1, 2, 3]);
    let incarnation = net.node(2).incarnation();
    assert_eq!(incarnation.start, 10, "{incarnation}");
    for observer in [1, 3] {
        let member = net.node(observer).members().find(|m| m.id == id(2)).expect("known");
        assert_eq!(member.state.incarnation, incarnation);
    }
}

/// Method: a member is down, and all others but one restart and forget it. The member then loses
/// its own state as well, and returns at another address with start 1. The others accept it as new,
/// but one member still knows that start 1 is down. In the end, all must agree that it is up.
///
/// Each of the six other members is the one that remembers, in turn. It need not be a neighbour.
#[test]
#[ignore = "long: .ci/run"]
fn long_one_member_that_remembers_a_start_corrects_its_reuse() {
    let (rest, moved) = ([1, 2, 3, 4, 5, 6], 8);
    for remembers in rest {
        let mut net = Net::cluster(7);
        net.power_off(7);
        net.run(10 * SECOND);
        assert_eq!(net.holds(remembers, 7), Some(Liveness::Down));
        let others: Vec<u16> = rest.into_iter().filter(|index| *index != remembers).collect();
        net.partition(&[remembers], &others, true);
        for index in &others {
            net.start(*index, config(*index, 2), &[addr(others[0])]);
        }
        net.run(10 * SECOND);
        net.partition(&[remembers], &others, false);
        net.run(30 * SECOND);
        assert_all_up(&net, &rest);
        net.start(moved, config(7, 1), &[addr(others[0])]);
        net.run(10 * SECOND);
        for observer in rest {
            let held = net.holds(observer, 7);
            assert_eq!(
                held,
                Some(Liveness::Up),
                "7 as seen by {observer}, remembered by {remembers}"
            );
        }
    }
}

/// Method: give node 1 a table with room for one other member. Member 2 goes down, and member 3
/// takes its place. Member 3 leaves, and member 2 returns in the same session. Node 1 must accept
/// its heartbeats, although their numbers continue, and no state may flap.
#[test]
fn an_evicted_member_can_return_in_the_same_session() {
    let mut net = Net::new();
    net.start(1, Config { members_max: MembersMax::new(1).expect("legal"), ..config(1, 1) }, &[]);
    net.start(2, config(2, 1), &[addr(1)]);
    net.run(100 * SECOND);
    net.partition(&[1], &[2], true);
    net.run(20 * SECOND);
    net.start(3, config(3, 1), &[addr(1)]);
    net.run(2 * SECOND);
    assert_eq!((net.holds(1, 2), net.holds(1, 3)), (None, Some(Liveness::Up)));
    net.leave(3);
    net.run(SECOND);
    net.kill(3);
    net.partition(&[1], &[2], false);
    net.run(20 * SECOND);
    assert_all_up(&net, &[1, 2]);
    let alarms_before = alarms(&net, 2).len();
    net.run(60 * SECOND);
    assert_all_up(&net, &[1, 2]);
    assert_eq!(alarms(&net, 2).len(), alarms_before, "its heartbeats must count as new");
}

/// Method: give node 1 a table with room for two other members. It refuses the third one until one
/// of the two has left.
#[test]
fn a_full_table_refuses_joiners_until_a_member_is_gone() {
    let mut net = Net::new();
    net.start(1, Config { members_max: MembersMax::new(2).expect("legal"), ..config(1, 1) }, &[]);
    for index in 2..=4 {
        net.start(index, config(index, 1), &[addr(1)]);
        net.run(SECOND);
    }
    assert_eq!(net.holds(1, 4), None);
    assert!(net.process(4).refusals.contains(&(addr(1), Refusal::TableFull)));
    net.leave(2);
    net.run(SECOND);
    net.kill(2);
    net.run(10 * SECOND);
    assert_eq!((net.holds(1, 2), net.holds(1, 4)), (None, Some(Liveness::Up)));
}

/// Method: member 3 advertises another address than the one that it sends from. Node 1 answers to
/// the address that the datagrams come from, and passes the advertised one on.
#[test]
fn members_pass_on_the_advertised_address() {
    let mut net = Net::cluster(2);
    let elsewhere = SocketAddr::from(([192, 0, 2, 1], 7));
    net.start(3, config(3, 1).with_advertise(Some(elsewhere)), &[addr(1)]);
    net.run(3 * SECOND);
    assert_all_up(&net, &[1, 3]);
    let member = net.node(1).members().find(|m| m.id == id(3)).expect("known");
    assert_eq!(member.addr, elsewhere);
    net.start(4, config(4, 1), &[addr(1)]);
    net.run(SECOND);
    let sent = net.transmissions.iter().filter(|(from, to, _)| [*from, *to] == [addr(1), addr(4)]);
    let pages = sent.flat_map(|(_, _, bytes)| Datagram::decode(bytes)).filter_map(|datagram| {
        if let Message::Page(page) = datagram.message {
            Some(page.members.as_slice().to_vec())
        } else {
            None
        }
    });
    let mut presences = pages.flatten().map(|presence| (presence.id, presence.addr));
    assert!(presences.any(|presence| presence == (id(3), elsewhere)));
}

/// Method: one of five members leaves. It stops as soon as two others have confirmed. All know it
/// within 3 ms, and none reports a failure. Then an isolated member leaves. It repeats its leave
/// message for half an interval, and stops.
#[test]
fn leaving_is_confirmed_and_not_reported_as_a_failure() {
    let mut net = Net::cluster(5);
    let asked = net.now;
    net.leave(2);
    net.run(SECOND);
    let stopped = net.process(2).stopped.expect("it must stop");
    assert!(
        stopped.saturating_since(asked).get() < 2_000_000,
        "it must stop after a few round trips"
    );
    net.kill(2);
    net.run(60 * SECOND);
    for observer in [1, 3, 4, 5] {
        assert_eq!(net.holds(observer, 2), Some(Liveness::Left));
        assert_eq!(alarms(&net, observer), Vec::<&Event>::new());
        let left = net.process(observer).events.last().expect("an event");
        assert!(left.at.saturating_since(asked).get() < 3_000_000, "{observer}: {left:?}");
    }
    net.partition(&[1], &[3, 4, 5], true);
    let asked = net.now;
    net.leave(1);
    net.run(SECOND);
    let stopped = net.process(1).stopped.expect("it must stop without a confirmation");
    assert_eq!(stopped, asked + 500 * MS);
}

/// Method: four of twelve members leave at the same moment, and their processes end. All others
/// must report them as left, without an alarm.
#[test]
fn many_members_can_leave_at_once() {
    let mut net = Net::cluster(12);
    let leavers = [2, 5, 8, 11];
    for leaver in leavers {
        net.leave(leaver);
    }
    net.run(SECOND);
    for leaver in leavers {
        assert!(net.process(leaver).stopped.is_some());
        net.kill(leaver);
    }
    net.run(20 * SECOND);
    for observer in (1..=12).filter(|index| !leavers.contains(index)) {
        for leaver in leavers {
            assert_eq!(net.holds(observer, leaver), Some(Liveness::Left), "{observer}");
        }
        assert_eq!(alarms(&net, observer), Vec::<&Event>::new());
    }
}

/// Method: member 2 leaves, and one of its confirmations is lost, so that it runs a little longer.
/// A heartbeat from before the graceful leave arrives late. It must not bring the member back.
#[test]
fn a_late_heartbeat_does_not_bring_back_a_member_that_left() {
    let mut net = Net::cluster(3);
    net.cut(3, 2); // the confirmation from 3 is lost
    let heartbeat = net.transmissions.iter().rev().find(|(from, to, bytes)| {
        let kind = Datagram::decode(bytes).map(|datagram| datagram.message.kind());
        [*from, *to] == [addr(2), addr(1)] && kind == Ok(Kind::Heartbeat)
    });
    let mut late = Datagram::decode(&heartbeat.expect("a heartbeat was sent").2).expect("legal");
    net.leave(2);
    net.run(50 * MS);
    if let Message::Heartbeat(heartbeat) = &mut late.message {
        heartbeat.number += 1; // sent just before the graceful leave
    }
    net.deliver(1, addr(2), &late.encode().expect("fits"));
    net.run(5 * SECOND);
    assert_eq!(net.holds(1, 2), Some(Liveness::Left));
    assert_eq!(alarms(&net, 1), Vec::<&Event>::new());
}

/// Method: member 2 says that it will be back, is away for 4 s, and returns in its next start. The
/// others report both once, and raise no alarm. Then member 3 says the same and does not return. It
/// must be declared down, and all must know why.
#[test]
fn a_member_that_is_away_raises_an_alarm_only_if_it_is_late() {
    let mut net = Net::cluster(5);
    let asked = net.now;
    net.restart(2, 6 * SECOND);
    net.run(SECOND);
    assert!(net.process(2).stopped.is_some());
    net.kill(2);
    net.run(3 * SECOND);
    for observer in [1, 3, 4, 5] {
        assert_eq!(net.holds(observer, 2), Some(Liveness::Away), "{observer}");
        let majority = net.node(observer).majority();
        assert_eq!((majority.present, majority.known), (4, 5), "it does not count as present");
    }
    net.start(2, config(2, 2), &[addr(1)]);
    net.run(10 * SECOND);
    assert_all_up(&net, &[1, 2, 3, 4, 5]);
    for observer in [1, 3, 4, 5] {
        assert_eq!(alarms(&net, observer), Vec::<&Event>::new());
        let events = net.process(observer).events.iter().filter(|event| event.at >= asked);
        let states: Vec<_> = events.map(|event| (event.change, event.liveness)).collect();
        let expected = [Liveness::Away, Liveness::Up].map(|state| (Change::State, state));
        assert_eq!(states, expected, "{observer}");
    }
    net.restart(3, 2 * SECOND);
    net.run(SECOND);
    net.kill(3);
    net.run(6 * SECOND);
    for observer in [1, 2, 4, 5] {
        let down = *alarms(&net, observer).last().expect("an alarm");
        assert_eq!((down.id, down.liveness), (id(3), Liveness::Down), "{observer}");
        let reason = down.cause.as_ref().map(|cause| cause.reason);
        assert_eq!(reason, Some(Reason::DidNotReturn), "{observer}");
    }
    net.run(10 * SECOND);
    for observer in [1, 2, 4, 5] {
        let member = net.node(observer).member(id(3)).expect("known");
        let cause = member.known_cause().expect("it is down");
        assert!(cause.host_answers, "{observer} does not know that the host lives");
    }
}

/// Method: member 3 leaves for good. Another member gets its address, and does not return from a
/// restart. All must learn that its host lives.
#[test]
fn a_host_is_known_to_live_although_another_member_left_there() {
    let mut net = Net::cluster(5);
    net.leave(3);
    net.run(SECOND);
    net.kill(3);
    net.start(3, config(9, 2), &[addr(1)]);
    net.run(3 * SECOND);
    net.restart(3, 2 * SECOND);
    net.run(SECOND);
    net.kill(3);
    net.run(10 * SECOND);
    for observer in [1, 2, 4, 5] {
        let member = net.node(observer).member(id(9)).expect("known");
        let cause = member.known_cause().expect("it is down");
        assert!(cause.host_answers, "{observer} does not know that the host lives");
    }
}

/// Method: an agent dies, another member gets its address, and dies as well. That host lives all
/// the time, so no member may say that it is silent.
#[test]
fn a_new_member_does_not_hide_why_another_one_died_there() {
    let mut net = Net::cluster(5);
    net.kill(3);
    net.run(5 * SECOND);
    net.start(3, config(9, 2), &[addr(1)]);
    net.run(30 * SECOND);
    let assert_refused = |net: &Net, subjects: &[u16]| {
        for observer in [1, 2, 4, 5] {
            let node = net.node(observer);
            let reasons = subjects.iter().map(|subject| {
                let cause = node.member(id(*subject)).and_then(Member::known_cause);
                cause.map(|cause| cause.reason)
            });
            let reasons: Vec<_> = reasons.collect();
            assert_eq!(reasons, vec![Some(Reason::Refused); subjects.len()], "{observer}");
        }
    };
    assert_refused(&net, &[3]);
    net.kill(3);
    net.run(30 * SECOND);
    assert_refused(&net, &[3, 9]);
}

/// Method: member 2 goes away for a minute. A joining node must learn that, with the time that is
/// left. Without member 2, the joining node must declare it down at the end of that time.
#[test]
fn a_joiner_learns_who_is_away_and_for_how_long() {
    let mut net = Net::cluster(4);
    net.restart(2, 60 * SECOND);
    net.run(SECOND);
    net.kill(2);
    net.run(29 * SECOND);
    net.start(9, config(9, 1), &[addr(1)]);
    net.run(SECOND);
    let member = net.node(9).member(id(2)).expect("known");
    let left = member.back_within(net.now).expect("it is away");
    assert!(left > 28 * SECOND && left <= 30 * SECOND, "{left:?}");
    net.run(28 * SECOND);
    assert_eq!(net.holds(9, 2), Some(Liveness::Away));
    net.run(2 * SECOND);
    assert_eq!(net.holds(9, 2), Some(Liveness::Down));
}

/// Method: another member says of member 2, which is alive, that it is away. Member 2 must
/// contradict, and stay up for all.
#[test]
fn a_living_member_refutes_that_it_is_away() {
    let mut net = Net::cluster(4);
    let (id, incarnation) = (id(2), FIRST);
    let wire_state =
        WireState::Away { left: Span::of(60 * SECOND), leave_token: LeaveToken::default() };
    for to in [1, 2, 4] {
        send_rumor(&mut net, 3, to, Rumor::Found { id, incarnation, wire_state });
    }
    net.run(5 * SECOND);
    assert_all_up(&net, &[1, 2, 3, 4]);
    for observer in [1, 3, 4] {
        let events = net.process(observer).events.iter();
        assert_eq!(events.filter(|event| event.liveness == Liveness::Away).count(), 0);
    }
}

/// Method: host 2 is installed again. It has the same name and address, but a new identity. The old
/// member must disappear from all lists, and must not come back.
#[test]
fn a_reinstalled_host_leaves_no_ghost() {
    let mut net = Net::cluster(4);
    net.kill(2);
    net.run(SECOND);
    let old = config(2, 1);
    let mut new = config(20, 7); // another start gives another session in this net
    new.identity.name = old.identity.name;
    net.start(2, new, &[addr(1)]);
    net.run(70 * SECOND);
    for observer in [1, 3, 4] {
        let members: Vec<_> = net.node(observer).members().map(|member| member.id).collect();
        assert!(members.contains(&id(20)) && !members.contains(&id(2)), "{observer}: {members:?}");
        let events = net.process(observer).events.iter();
        let replaced = events.filter(|event| event.change == Change::Replaced);
        assert_eq!(replaced.map(|event| event.id).collect::<Vec<_>>(), [id(2)], "{observer}");
    }
}

/// Method: member 2 is killed, and an operator forgets it on host 1. All others must forget it as
/// well, also a joining node. Its next process must be a member again.
#[test]
fn a_forgotten_member_returns_only_by_itself() {
    let mut net = Net::cluster(5);
    assert_eq!(net.node(1).may_forget(id(2), true), Err(ForgetError::Present));
    net.kill(2);
    net.run(5 * SECOND);
    assert_eq!(net.node(1).may_forget(id(2), false), Ok(()));
    net.handle(1, Input::Internal(InternalInput::Forget(id(2))));
    net.run(SECOND);
    net.start(9, config(9, 1), &[addr(3)]);
    net.run(20 * SECOND);
    for observer in [1, 3, 4, 5, 9] {
        assert_eq!(net.holds(observer, 2), None, "{observer}");
    }
    // It has lost its last start, so it must continue after the forgotten one.
    net.start(2, config(2, 1), &[addr(4)]);
    net.run(5 * SECOND);
    assert_all_up(&net, &[1, 2, 3, 4, 5, 9]);
}

/// Method: the cable of host 2 is out, and an operator forgets it. With its cable back, it must be
/// a member again, and must not believe that others refuse it. The cable is back at ten moments.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_living_member_that_was_forgotten_comes_back() {
    for tenths in 21..=30 {
        let mut net = Net::cluster(5);
        net.partition(&[2], &[1, 3, 4, 5], true);
        net.run(6 * SECOND);
        net.handle(1, Input::Internal(InternalInput::Forget(id(2))));
        net.run(8 * SECOND + tenths * SECOND / 10);
        net.partition(&[2], &[1, 3, 4, 5], false);
        net.run(10 * SECOND);
        assert_all_up(&net, &[1, 2, 3, 4, 5]);
        assert_eq!(net.process(2).refusals, [], "{tenths}");
    }
}

/// Method: one member is dead, and another one left for good. With a short `forget_after`, both
/// disappear. A node that is cut off must not forget those that it believes to be down.
#[test]
fn members_that_are_gone_are_forgotten_in_the_end() {
    let mut net = Net::new();
    for index in 1..=6 {
        let config = Config { forget_after: 30 * SECOND, ..config(index, 1) };
        net.start(index, config, &[addr(1)]);
    }
    net.run(5 * SECOND);
    net.power_off(2);
    net.leave(3);
    net.run(20 * SECOND);
    let gone = [2, 3].map(|gone| net.holds(1, gone));
    assert_eq!(gone, [Some(Liveness::Down), Some(Liveness::Left)]);
    net.run(20 * SECOND);
    for observer in [1, 4, 5, 6] {
        assert_eq!([2, 3].map(|gone| net.holds(observer, gone)), [None, None], "{observer}");
    }
    for lost in [4, 5, 6] {
        net.power_off(lost);
    }
    net.run(100 * SECOND);
    assert!([4, 5, 6].iter().any(|lost| net.holds(1, *lost).is_some()), "without a majority");
}

/// Method: configure 4 observers on half of the hosts and 8 on the others, as if an operator
/// changed the setting host by host. A minute must pass without an alarm. Then two hosts die, and
/// all members must detect it.
#[test]
#[ignore = "long: .ci/run"]
fn long_the_number_of_observers_can_be_changed_host_by_host() {
    let mut net = Net::new();
    let all: Vec<u16> = (1..=12).collect();
    for index in &all {
        let observers = Observers::new(if *index <= 6 { 4 } else { 8 }).expect("legal");
        let config = Config { observers, ..config(*index, 1) };
        net.start(*index, config, &[addr(1)]);
    }
    net.run(60 * SECOND);
    assert_all_up(&net, &all);
    for index in &all {
        assert_eq!(alarms(&net, *index), Vec::<&Event>::new());
    }
    for dead in [3, 9] {
        net.power_off(dead);
        net.run(10 * SECOND);
        for index in all.iter().filter(|index| ![3, dead].contains(index)) {
            assert_eq!(net.holds(*index, dead), Some(Liveness::Down), "{dead} as seen by {index}");
        }
    }
}

/// Method: start a member with labels. They must reach all members, also those that never exchange
/// a message with it. After a restart, new labels replace the old ones.
#[test]
fn labels_reach_all_members() {
    let mut net = Net::cluster(12);
    let labels = |rack: &str| {
        let labels = BTreeMap::from([("rack".parse().expect("a key"), rack.to_owned())]);
        Labels::new(labels).expect("legal")
    };
    for (start, rack) in [(1, "a"), (2, "b")] {
        net.start(13, config(13, start).with_labels(labels(rack)), &[addr(1)]);
        net.run(5 * SECOND);
        for index in 1..=12 {
            let mut members = net.node(index).members();
            let seen = members.find(|member| member.id == id(13)).expect("a member");
            assert_eq!(seen.labels, labels(rack), "{index}");
        }
        net.leave(13);
        net.run(2 * SECOND);
        net.kill(13);
    }
}

/// Method: start a fourth member with the name of the second. Both stay, and every member reports
/// the conflict.
#[test]
fn a_duplicate_name_is_reported() {
    let mut net = Net::cluster(3);
    let mut twin = config(4, 1);
    twin.identity.name = config(2, 1).identity.name;
    net.start(4, twin, &[addr(1)]);
    net.run(2 * SECOND);
    assert_all_up(&net, &[1, 2, 3, 4]);
    for observer in [1, 3] {
        let conflicts =
            net.process(observer).events.iter().filter(|event| {
                event.id == id(4) && event.change == Change::NameTaken { by: id(2) }
            });
        assert_eq!(conflicts.count(), 1, "{observer}");
    }
    let own = net.process(2).events.iter().filter(|event| event.change.as_str() == "name-taken");
    assert_eq!(own.count(), 1, "member 2 must report that its own name is taken");
}

/// Method: member 2 is dead, and new hardware has its name. That is no conflict.
#[test]
fn a_replacement_takes_no_name() {
    let mut net = Net::cluster(3);
    net.power_off(2);
    net.run(10 * SECOND);
    let mut heir = config(4, 1);
    heir.identity.name = config(2, 1).identity.name;
    net.start(4, heir, &[addr(1)]);
    net.run(10 * SECOND);
    for host in [1, 3, 4] {
        let events = net.process(host).events.iter();
        let taken = events.filter(|event| event.change.as_str() == "name-taken").count();
        assert_eq!(taken, 0, "{host}");
    }
}

/// Method: restart a node without seeds, but with the addresses that its last process remembered.
/// It finds all members again. Then give a lone node an address that never answers. It must give up
/// after ten attempts.
#[test]
fn remembered_addresses_are_tried_ten_times() {
    let mut net = Net::cluster(4);
    let remembered = net.saved(3);
    let others: BTreeSet<SocketAddr> = [1, 2, 4].map(addr).into();
    assert_eq!(remembered.members.iter().map(|it| it.addr).collect::<BTreeSet<_>>(), others);
    net.kill(3);
    net.run(5 * SECOND);
    net.start(3, config(3, 2), &[]);
    net.remind(3, &remembered);
    net.run(SECOND);
    assert_all_up(&net, &[1, 2, 3, 4]);

    let mut net = Net::new();
    net.start(1, config(1, 1), &[]);
    let members = remembered.members.into_iter().take(1).collect();
    net.remind(1, &Memory { members, ..Memory::default() });
    net.run(60 * SECOND);
    assert_eq!(net.transmissions.len(), 10, "it must send exactly ten hellos");
}

/// Method: of three seeds, one answers, one has no agent, and one is switched off. Then the first
/// one ends, too. Each change must be told once. A known member must not be reported as a silent
/// seed, because its state says more.
#[test]
fn seeds_that_do_not_answer_are_reported() {
    let mut net = Net::new();
    net.start(2, config(2, 1), &[]);
    net.start(3, config(3, 1), &[]);
    net.kill(3);
    net.start(1, config(1, 1), &[2, 3, 4].map(addr));
    net.run(30 * SECOND);
    let reported = |net: &Net, index| -> Vec<SeedState> {
        let seeds = net.process(1).seeds.iter().filter(|(seed, _)| *seed == addr(index));
        seeds.map(|(_, state)| *state).collect()
    };
    assert_eq!(reported(&net, 2), [SeedState::Answers]);
    assert_eq!(reported(&net, 3), [SeedState::Refuses]);
    assert_eq!(reported(&net, 4), [SeedState::Silent]);
    net.kill(2);
    net.run(30 * SECOND);
    assert_eq!(reported(&net, 2), [SeedState::Answers]);
    net.handle(1, Input::Internal(InternalInput::Forget(id(2))));
    net.run(30 * SECOND);
    assert_eq!(reported(&net, 2), [SeedState::Answers, SeedState::Refuses]);
}

/// Method: set the time back by 5 s, wake both nodes, and deliver old datagrams again. The detector
/// must ignore them. The cluster must work normally when time has caught up.
#[test]
fn nodes_survive_time_that_goes_backwards() {
    let mut net = Net::cluster(2);
    let later = net.now;
    let from_2 =
        net.transmissions.iter().filter(|(from, to, _)| [*from, *to] == [addr(2), addr(1)]);
    let heard: Vec<Vec<u8>> = from_2.map(|(_, _, bytes)| bytes.clone()).collect();
    net.now = Timestamp::from_nanos(later.as_nanos() - 5_000_000_000);
    let before = link(&net).detector.last();
    for index in [1, 2] {
        net.wake(index);
    }
    for bytes in heard {
        net.deliver(1, addr(2), &bytes);
    }
    assert_eq!(link(&net).detector.last(), before, "old heartbeats must not reach the detector");
    net.run(10 * SECOND);
    assert_all_up(&net, &[1, 2]);
    assert_eq!(alarms(&net, 1).len() + alarms(&net, 2).len(), 0);
}

/// Method: restart an agent so quickly that no member misses it. The others see the same member in
/// a new incarnation, and raise no alarm.
#[test]
fn a_quick_restart_is_a_new_incarnation_of_the_same_member() {
    let mut net = Net::cluster(3);
    net.start(2, config(2, 2), &[addr(1)]);
    net.run(2 * SECOND);
    assert_all_up(&net, &[1, 2, 3]);
    for observer in [1, 3] {
        let member = net.node(observer).members().find(|m| m.id == id(2)).expect("known");
        assert_eq!(member.state.incarnation, Incarnation::of_start(2));
        assert_eq!(net.node(observer).members().count(), 2);
        assert_eq!(alarms(&net, observer), Vec::<&Event>::new());
    }
}

/// Method: kill a member, and start it at another address. The others find it there, still know it
/// as the same member, and give up the old address.
#[test]
fn a_member_can_return_at_another_address() {
    let mut net = Net::cluster(3);
    net.kill(3);
    net.run(10 * SECOND);
    net.start(7, Config { identity: config(3, 2).identity, ..config(7, 1) }, &[addr(1)]);
    net.run(3 * SECOND);
    for observer in [1, 2] {
        let member = net.node(observer).members().find(|m| m.id == id(3)).expect("known");
        assert_eq!((member.state.liveness, member.addr), (Liveness::Up, addr(7)));
        assert_eq!(net.node(observer).members().count(), 2);
    }
    net.transmissions.clear();
    net.run(60 * SECOND);
    let to_old = net.transmissions.iter().filter(|(_, to, _)| *to == addr(3)).count();
    assert!(to_old <= 2, "the old address must be given up: {to_old}");
}

/// Method: start a node of another cluster with a seed in this one. The seed refuses it with a
/// reason and counts the datagram. Neither adds the other to its table.
#[test]
fn another_cluster_is_refused_with_a_reason() {
    let mut net = Net::cluster(2);
    let foreign = Config { cluster: "other".parse().expect("a name"), ..config(3, 1) };
    net.start(3, foreign, &[addr(1)]);
    net.run(5 * SECOND);
    assert!(net.process(3).refusals.contains(&(addr(1), Refusal::ForeignCluster)));
    assert_eq!(net.node(3).members().count(), 0);
    assert_eq!(net.node(1).members().count(), 1);
    assert!(net.node(1).stats().dropped.contains_key(&DropReason::ForeignCluster));
}

/// Method: give a node two seeds: its own address, and one that does not answer for an hour. The
/// node keeps trying, and finds the second seed when it starts.
#[test]
fn useless_seeds_are_harmless_and_retried_forever() {
    let mut net = Net::new();
    net.start(1, config(1, 1), &[addr(1), addr(9)]);
    net.run(3_600 * SECOND);
    assert_eq!(net.node(1).members().count(), 0);
    let hellos = net.transmissions.iter().filter(|(_, to, _)| *to == addr(9)).count();
    assert!((600..900).contains(&hellos), "it must try about every 5 s: {hellos}");
    net.start(9, config(9, 1), &[]);
    net.run(7 * SECOND);
    assert_all_up(&net, &[1, 9]);
}

/// Method: deliver every datagram twice, and let node 1 report the heartbeats of member 2 for 10 s.
#[test]
fn each_heartbeat_is_reported_once_to_a_listener() {
    let mut net = Net::cluster(3);
    net.duplicates = 1;
    net.run(5 * SECOND);
    assert!(net.process(1).heard.is_empty(), "no heartbeat may be reported before the request");
    net.listen(1, &[id(2)]);
    net.run(10 * SECOND);
    let heard = std::mem::take(&mut net.process_mut(1).heard);
    let numbers: Vec<u64> = heard.iter().map(|heard| heard.number).collect();
    assert!((9..=11).contains(&numbers.len()), "it must report one per second: {numbers:?}");
    assert!(numbers.array_windows().all(|[number, next]| *next == number + 1), "{numbers:?}");
    assert!(heard.iter().all(|heard| heard.id == id(2) && heard.interval.get() == SECOND));
    net.listen(1, &[]);
    net.run(5 * SECOND);
    assert!(
        net.process(1).heard.is_empty(),
        "no heartbeat may be reported after the request has ended"
    );
}

/// Method: pass a second input before all outputs of the first one are read.
#[test]
fn an_input_before_draining_is_refused() {
    let mut node = Node::new(config(1, 1), &[1; 32], Timestamp::ORIGIN);
    assert_eq!(node.handle(Input::Seeds(&[addr(2)]), Timestamp::ORIGIN), Ok(()));
    assert_eq!(
        node.handle(Input::Timer { read_until: Timestamp::ORIGIN }, Timestamp::ORIGIN),
        Err(NotDrained)
    );
    while !matches!(node.poll_output(), Output::Timeout(_)) {}
    assert_eq!(
        node.handle(Input::Timer { read_until: Timestamp::ORIGIN }, Timestamp::ORIGIN),
        Ok(())
    );
}

/// Method: send every message of a handshake from an unknown address, with invalid cookies. Then
/// replay recorded datagrams from there. An answer must never be longer than its request, and the
/// table must not change.
#[test]
fn unauthenticated_peers_get_no_more_bytes_than_they_send() {
    let mut net = Net::cluster(2);
    net.transmissions.clear();
    net.run(10 * SECOND);
    let captured: BTreeSet<Vec<u8>> =
        std::mem::take(&mut net.transmissions).into_iter().map(|(_, _, bytes)| bytes).collect();
    let peer = SocketAddr::from(([10, 9, 9, 9], 1));
    let mut hello = Datagram::decode(captured.iter().next().expect("captured")).expect("legal");
    hello.session = crate::ident::SessionId::from_bits(77);
    for message in handshake_messages() {
        hello.message = message;
        net.transmissions.clear();
        let bytes = hello.encode().expect("fits");
        net.deliver(1, peer, &bytes);
        let answered: usize = net.transmissions.iter().map(|(_, _, bytes)| bytes.len()).sum();
        assert!(
            answered <= bytes.len(),
            "{:?}: {answered} bytes for {}",
            hello.message,
            bytes.len()
        );
    }
    let cut = captured.iter().flat_map(|bytes| [38, 45].map(|len| bytes[..len].to_vec()));
    for bytes in cut.chain(captured.iter().cloned()) {
        net.transmissions.clear();
        net.deliver(1, peer, &bytes);
        let answered: usize = net.transmissions.iter().map(|(_, _, bytes)| bytes.len()).sum();
        assert!(answered <= bytes.len(), "a replay got {answered} bytes for {}", bytes.len());
    }
    assert_eq!(net.node(1).members().count(), 1);
}

/// Returns the messages that two nodes of another network exchange when they meet. Their cookies
/// are invalid here.
fn handshake_messages() -> Vec<Message> {
    let mut net = Net::new();
    for index in 1..=2 {
        net.start(index, config(index, 1), &[addr(1)]);
    }
    net.run(SECOND);
    let messages = net.transmissions.iter().map(|(_, _, bytes)| Datagram::decode(bytes));
    messages.flatten().map(|datagram| datagram.message).collect()
}
