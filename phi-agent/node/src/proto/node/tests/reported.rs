//! Goal: people learn what a node knows: reasons, addresses, majorities, and what the observers of
//! a member say.

use std::time::Duration;

use super::faults::alarms;
use super::hostile::{FIRST, from_member};
use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Change, Config, DropReason, Event, Liveness};
use crate::wire::{Datagram, Kind, Level, Message, Query, Reason, Report, Sight, Staller};

const SECOND: Duration = Duration::from_secs(1);

/// Returns a member that node 1 does not watch.
fn unwatched(net: &Net) -> u16 {
    let is_unwatched =
        |index: &u16| net.node(1).member(id(*index)).is_some_and(|it| !it.is_observed());
    (2..=12).find(is_unwatched).expect("a member has few observers")
}

/// Lets node 1 ask the observers of `subject`, and returns what they know.
fn answers(net: &mut Net, subject: u16) -> Vec<Sight> {
    net.process_mut(1).reports.clear();
    net.ask(1, subject);
    net.run(SECOND / 100);
    let reports = &net.process(1).reports;
    assert!(reports.iter().all(|(_, report)| report.subject == id(subject)));
    reports.iter().filter_map(|(_, report)| report.sight).collect()
}

/// Method: a node asks about a member that it does not watch. All observers answer. Later the
/// member dies, and its former observers still know when they heard it last.
#[test]
fn observers_tell_what_they_know() {
    let mut net = Net::cluster(12);
    let subject = unwatched(&net);
    let observers = net.node(1).observers(id(subject)).len();
    let sights = answers(&mut net, subject);
    assert_eq!(sights.len(), observers);
    for sight in sights {
        assert!(sight.last_heartbeat.is_some_and(|age| age.get() <= SECOND));
        assert!(sight.phi.and_then(Level::get).is_some_and(|phi| phi.value() < 1.0));
        assert_eq!((sight.patience.get(), sight.stall), (Duration::from_millis(3_250), None));
    }
    net.power_off(subject);
    net.run(30 * SECOND);
    let sights = answers(&mut net, subject);
    assert!(sights.len() >= 4, "{sights:?}");
    for sight in sights {
        assert_eq!(sight.phi, None, "its silence means nothing any more");
        assert!(sight.last_heartbeat.is_some_and(|age| age.get() >= 30 * SECOND));
    }
}

/// Method: of six members, two are cut off together for a while, and another one is down for good.
/// Then one starts again. All must name the same times, also the one that was not there.
#[test]
fn all_members_know_since_when() {
    let mut net = Net::cluster(6);
    net.run(60 * SECOND);
    net.partition(&[4, 6], &[1, 2, 3, 5], true);
    net.power_off(5);
    net.run(20 * SECOND);
    net.partition(&[4, 6], &[1, 2, 3, 5], false);
    net.run(30 * SECOND);
    net.kill(3);
    net.start(3, config(3, 2), &[addr(1)]);
    net.run(5 * SECOND);
    let now = net.now;
    let ask = |observer: u16, subject| {
        let member = net.node(observer).member(id(subject)).expect("known");
        member.runs_for(now).unwrap_or_else(|| member.lasted(now)).as_secs_f64()
    };
    let age = (now - net.node(4).started()).as_secs_f64();
    for (subject, expected, tolerance) in
        [(4, age, 0.1), (6, age, 0.1), (3, 5.0, 0.1), (5, 52.0, 1.5)]
    {
        for observer in [1, 2, 3, 4, 6].into_iter().filter(|it| *it != subject) {
            let reported = ask(observer, subject);
            assert!((reported - expected).abs() < tolerance, "{observer} of {subject}: {reported}");
        }
    }
}

/// Method: a member asks the same question a thousand times at once, and sends answers that no node
/// has asked for.
#[test]
fn questions_and_answers_are_limited() {
    let mut net = Net::cluster(4);
    net.transmissions.clear();
    let query = Query { incarnation: FIRST, subject: id(3) };
    let query = from_member(&net, 2, Message::Query(query));
    (0..1_000).for_each(|_| net.deliver(1, addr(2), &query));
    let is_report = |bytes: &[u8]| {
        Datagram::decode(bytes).is_ok_and(|datagram| datagram.message.kind() == Kind::Report)
    };
    let reports = net.transmissions.iter().filter(|(_, _, bytes)| is_report(bytes));
    assert_eq!(reports.count(), 1);
    let report = Report { incarnation: FIRST, subject: id(3), sight: None };
    let report = from_member(&net, 2, Message::Report(report));
    net.deliver(1, addr(2), &report);
    assert!(net.process(1).reports.is_empty());
    let dropped = &net.node(1).stats().dropped;
    assert_eq!(dropped.get(&DropReason::Unsolicited), Some(&1));
    assert_eq!(dropped.get(&DropReason::Busy), Some(&999));
}

/// Method: a member pauses for two seconds. Afterwards its observers are more patient for a minute,
/// and say why.
#[test]
fn a_longer_patience_has_a_reason() {
    let mut net = Net::cluster(3);
    let patience = |net: &Net| {
        let node = net.node(1);
        node.patience(node.member(id(2)).expect("known")).expect("watched")
    };
    let usual = patience(&net);
    assert_eq!((usual.length, usual.stall()), (Duration::from_millis(3_250), None));
    net.pause(2, 2_400 * SECOND / 1_000);
    net.run(5 * SECOND);
    let longer = patience(&net);
    let stall = longer.stall().expect("the member has told it");
    assert!(longer.length > usual.length && stall.of == Staller::Member, "{longer:?}");
    assert!(stall.length() > SECOND && stall.length() <= 3 * SECOND, "{stall:?}");
    net.run(70 * SECOND);
    assert_eq!(patience(&net), usual);
}

/// Method: a member returns at another address.
#[test]
fn a_new_address_is_an_event() {
    let mut net = Net::cluster(3);
    net.kill(3);
    net.run(SECOND);
    net.start(7, Config { identity: config(3, 2).identity, ..config(7, 1) }, &[addr(1)]);
    net.run(3 * SECOND);
    for observer in [1, 2] {
        let events = net.process(observer).events.iter();
        let moves = events.filter(|event| event.change == Change::Moved { from: addr(3) });
        assert_eq!(moves.map(|event| event.addr).collect::<Vec<_>>(), [addr(7)], "{observer}");
    }
}

/// Method: break one direction of a link. Then the member behind it dies. Its link has not healed.
#[test]
fn the_link_to_a_dead_member_has_not_healed() {
    let mut net = Net::cluster(4);
    net.cut(1, 2);
    net.run(20 * SECOND);
    net.power_off(1);
    net.run(10 * SECOND);
    assert_eq!(net.holds(2, 1), Some(Liveness::Down));
    let events = net.process(2).events.iter().filter(|event| event.id == id(1));
    let links = events.filter(|event| matches!(event.change, Change::Link(_)));
    let links: Vec<Change> = links.map(|event| event.change).collect();
    assert!(links.len() == 1 && !links.contains(&Change::Link(None)), "{links:?}");
}

/// Method: three of five members die one after the other, and return. The others report once that
/// the majority is lost, and once that it is back. They do so together with the member.
#[test]
fn a_lost_majority_is_an_event() {
    let mut net = Net::cluster(5);
    let since = net.now;
    for index in 3..=5 {
        net.kill(index);
        net.run(5 * SECOND);
    }
    for index in 3..=5 {
        net.start(index, config(index, 2), &[addr(1)]);
    }
    net.run(5 * SECOND);
    for observer in [1, 2] {
        let events = net.process(observer).events.iter().filter(|event| event.at >= since);
        let seen = events.filter_map(|event| {
            if let Change::Majority(seen) = event.change { Some(seen.is_held()) } else { None }
        });
        assert_eq!(seen.collect::<Vec<_>>(), [false, true], "{observer}");
        let events = &net.process(observer).events;
        let is_majority = |it: &&Event| matches!(it.change, Change::Majority(_));
        for majority in events.iter().filter(|event| event.at >= since).filter(is_majority) {
            let is_reason = |it: &&Event| it.change == Change::State && it.at == majority.at;
            assert!(events.iter().any(|event| is_reason(&event)), "{majority:?}");
        }
    }
}

/// Method: at a random moment, cut off some members of a cluster, each for itself. Then these are
/// connected, but only to each other. At no step may they believe that they see a majority.
#[test]
#[ignore = "long: .ci/run"]
fn long_hosts_that_meet_again_are_no_majority() {
    for seed in 0..100 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let count = if seed % 4 == 0 { rng.u16(6..=16) } else { 5 };
        let all: Vec<u16> = (1..=count).collect();
        let (few, rest) = all.split_at(rng.usize(2..=all.len() / 2));
        let mut net = Net::cluster(count);
        net.run(Duration::from_millis(rng.u64(..4_000)));
        net.partition(few, &all, true);
        net.run(10 * SECOND + Duration::from_millis(rng.u64(..1_000)));
        net.partition(few, few, false);
        for _ in 0..1_000 {
            net.run(SECOND / 50);
            for index in few {
                let majority = net.node(*index).majority();
                assert!(!majority.is_held(), "seed {seed}, member {index}: {majority:?}");
            }
        }
        net.partition(few, rest, false);
        net.run(if count == 5 { 2 } else { 5 } * SECOND);
        assert!(few.iter().all(|index| net.node(*index).majority().is_held()), "{seed}");
    }
}

/// Method: cut one member of a larger cluster off, and connect it again. Most members are not its
/// neighbours, so it must ask them.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_member_that_is_connected_again_soon_holds_the_majority() {
    let (mut net, others) = (Net::cluster(24), (2..=24).collect::<Vec<_>>());
    net.partition(&[1], &others, true);
    net.run(10 * SECOND);
    net.partition(&[1], &others, false);
    net.run(3 * SECOND);
    assert!(net.node(1).majority().is_held());
}

/// Method: switch one host off. Both the suspicion and the verdict say who accuses it, and why.
#[test]
fn a_suspicion_has_a_reason() {
    let mut net = Net::cluster(5);
    net.power_off(3);
    net.run(10 * SECOND);
    let alarms: Vec<&Event> = alarms(&net, 1);
    assert_eq!(alarms.len(), 2, "{alarms:?}");
    for alarm in alarms {
        let cause = alarm.cause.as_ref().expect("a reason");
        assert!(!cause.accusers.as_slice().is_empty(), "{cause:?}");
    }
}

/// Method: member 3 is gone for a while, returns, and can send nothing a minute later. All reasons
/// must be about the present fault, however the first one ended.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_reason_belongs_to_the_present_fault() {
    for (is_planned, pause) in [(false, 2 * SECOND), (false, 20 * SECOND), (true, 20 * SECOND)] {
        let mut net = Net::cluster(5);
        if is_planned {
            net.restart(3, 10 * SECOND);
        } else {
            net.kill(3);
        }
        net.run(pause);
        net.start(3, config(3, 2), &[addr(1), addr(2)]);
        net.run(60 * SECOND);
        let since = net.now;
        for other in [1, 2, 4, 5] {
            net.cut(3, other);
        }
        net.run(10 * SECOND);
        for observer in [1, 2, 4, 5] {
            let alarms = alarms(&net, observer);
            let alarms: Vec<_> = alarms.into_iter().filter(|event| event.at >= since).collect();
            assert_eq!(alarms.len(), 2, "{alarms:?}");
            for alarm in alarms {
                let cause = alarm.cause.as_ref().expect("a reason");
                assert_eq!(cause.reason, Reason::Silent, "{observer} {alarm:?}");
                assert_eq!(cause.incarnation, alarm.incarnation, "{observer} {alarm:?}");
            }
        }
    }
}
