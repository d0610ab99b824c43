//! Goal: members that are gone are detected, and members that are alive are not declared down. Time
//! and faults are simulated.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::Incarnation;
use crate::proto::io::InternalInput;
use crate::proto::test_network::{INTERVAL, Net, addr, config, id};
use crate::proto::{
    Change, Config, Detection, Event, Fault, Input, Liveness, Majority, Memory, Standing,
};
use crate::wire::{Cause, Reason};

const SECOND: Duration = Duration::from_secs(1);
const MS: Duration = Duration::from_millis(1);

pub(crate) fn assert_all_up(net: &Net, members: &[u16]) {
    for (a, b) in members.iter().flat_map(|a| members.iter().map(move |b| (*a, *b))) {
        if a != b {
            assert_eq!(net.holds(a, b), Some(Liveness::Up), "{b} as seen by {a}");
        }
    }
}

/// Returns the events in which `observer` reports a member as suspect or down.
pub(crate) fn alarms(net: &Net, observer: u16) -> Vec<&Event> {
    let events = net.process(observer).events.iter();
    events
        .filter(|event| matches!(event.liveness, Liveness::Suspect | Liveness::Down))
        .filter(|event| event.change == Change::State)
        .collect()
}

/// Returns the events of `observer` about `subject` since `since`.
pub(crate) fn events_about(
    net: &Net,
    observer: u16,
    subject: u16,
    since: Timestamp,
) -> Vec<&Event> {
    let events = net.process(observer).events.iter();
    events.filter(|event| event.id == id(subject) && event.at >= since).collect()
}

fn seconds(from: Timestamp, to: Timestamp) -> f64 {
    (to - from).as_secs_f64()
}

/// Returns how many seconds after `since` the `observer` declared `subject` down.
fn down_after(net: &Net, observer: u16, subject: u16, since: Timestamp) -> f64 {
    let events = events_about(net, observer, subject, since);
    let down = events.iter().find(|event| event.liveness == Liveness::Down);
    assert!(down.is_some(), "{observer} does not detect that {subject} is down: {events:?}");
    down.map_or(f64::INFINITY, |down| seconds(since, down.at))
}

/// Returns why the `observer` first declared `subject` down after `since`.
pub(super) fn down_cause(net: &Net, observer: u16, subject: u16, since: Timestamp) -> &Cause {
    let events = events_about(net, observer, subject, since);
    let down = events.into_iter().find(|event| event.liveness == Liveness::Down);
    down.and_then(|event| event.cause.as_ref()).expect("it is down")
}

/// Method: kill one process in clusters of 3, 5, 8 and 12 members. Its host stays up and refuses
/// the messages of the observers.
#[test]
fn a_killed_process_is_down_everywhere_within_a_second() {
    for count in [3, 5, 8, 12] {
        let mut net = Net::cluster(count);
        net.kill(3);
        let killed = net.now;
        net.run(10 * SECOND);
        for observer in (1..=count).filter(|index| *index != 3) {
            let after = down_after(&net, observer, 3, killed);
            assert!(after <= 1.0, "{observer} of {count} takes {after} s");
            assert!(alarms(&net, observer).iter().all(|event| event.id == id(3)));
            let events = events_about(&net, observer, 3, killed);
            assert!(events.iter().all(|event| event.change == Change::State), "{events:?}");
        }
        assert!(net.node(1).stats().refusals > 0, "the host must refuse messages");
    }
}

/// Method: switch off one host of five, at ten different moments within an interval. The observers
/// first suspect the member. A majority declares it down when the patience after its last heartbeat
/// is over.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_without_power_is_first_suspect_then_down() {
    for offset in 0..10 {
        let mut net = Net::cluster(5);
        net.run(offset * 100 * MS);
        net.power_off(3);
        let died = net.now;
        net.run(10 * SECOND);
        for observer in [1, 2, 4, 5] {
            let after = down_after(&net, observer, 3, died);
            assert!((2.2..=3.5).contains(&after), "{observer} takes {after} s");
            let states: Vec<_> =
                events_about(&net, observer, 3, died).iter().map(|event| event.liveness).collect();
            assert_eq!(states, [Liveness::Suspect, Liveness::Down], "{observer}");
            assert_eq!(alarms(&net, observer).len(), 2, "only the dead member may be reported");
        }
        assert_eq!(net.node(1).stats().refusals, 0);
    }
}

/// Method: 10,000 pauses of 1 to 500 ms, spread over eight members. Each one is paused for a sixth
/// of the time.
#[test]
#[ignore = "long: .ci/run"]
fn long_thousands_of_short_pauses_are_not_reported() {
    let mut net = Net::cluster(8);
    let members: Vec<u16> = (1..=8).collect();
    let before: Vec<usize> = members.iter().map(|index| alarms(&net, *index).len()).collect();
    for pause in 0..10_000_u32 {
        let length = (pause * 7_919) % 500 + 1; // a prime, so that each length occurs
        net.pause(1 + (pause % 8) as u16, length * MS);
        net.run(200 * MS);
    }
    net.run(SECOND);
    let after: Vec<usize> = members.iter().map(|index| alarms(&net, *index).len()).collect();
    assert_eq!(after, before);
    assert_all_up(&net, &members);
}

/// Method: pause one member for 2 s, at ten different moments within an interval, in clusters of
/// three and six.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_pause_of_two_seconds_is_not_reported() {
    for (count, offset) in [3, 6].into_iter().flat_map(|count| (0..10).map(move |k| (count, k))) {
        let mut net = Net::cluster(count);
        net.run(offset * 100 * MS);
        net.pause(2, 2 * SECOND);
        net.run(10 * SECOND);
        for observer in 1..=count {
            assert_eq!(alarms(&net, observer), Vec::<&Event>::new(), "{observer} of {count}");
        }
        assert_eq!(net.node(2).incarnation(), Incarnation::of_start(1));
        assert_eq!(net.node(2).stats().stalls, 1, "the pause must have happened");
    }
}

/// Method: pause one member for 5 s. All others declare it down. Within 10 ms after the pause, it
/// is up everywhere again, in a higher incarnation. The paused member itself raises no alarm.
#[test]
fn a_pause_of_five_seconds_is_reported_and_refuted_at_once() {
    let mut net = Net::cluster(5);
    let paused = net.now;
    net.pause(2, 5 * SECOND);
    net.run(4_990 * MS);
    for observer in [1, 3, 4, 5] {
        assert_eq!(net.holds(observer, 2), Some(Liveness::Down), "{observer}");
    }
    net.run(20 * MS);
    assert_all_up(&net, &[1, 2, 3, 4, 5]);
    let incarnation = net.node(2).incarnation();
    assert!(incarnation > Incarnation::of_start(1) && incarnation.start == 1, "{incarnation}");
    net.run(10 * SECOND);
    assert_eq!(
        alarms(&net, 2),
        Vec::<&Event>::new(),
        "the paused member must not report the others"
    );
    for observer in [1, 3, 4, 5] {
        let back = events_about(&net, observer, 2, paused);
        let ups = back.iter().filter(|event| event.liveness == Liveness::Up).count();
        assert_eq!(ups, 1, "it must be reported up once: {back:?}");
    }
}

/// Method: in a cluster of two, one host loses power. In a second cluster of two, only the process
/// is killed. No third member can confirm either verdict, so the event says that it is unconfirmed.
/// The verdict is quick only if the host refuses messages.
#[test]
fn a_verdict_between_two_members_is_unconfirmed() {
    let mut net = Net::cluster(2);
    net.power_off(2);
    let died = net.now;
    net.run(10 * SECOND);
    let after = down_after(&net, 1, 2, died);
    assert!((3.9..=5.6).contains(&after), "silence alone must take longer to decide: {after} s");
    let last = *alarms(&net, 1).last().expect("an alarm");
    assert_eq!((last.id, last.liveness, last.detail.unconfirmed), (id(2), Liveness::Down, true));
    assert_eq!(last.cause.as_ref().map(|cause| cause.reason), Some(Reason::Silent));
    assert!(net.node(1).members().all(|member| member.unconfirmed));

    let mut net = Net::cluster(2);
    net.kill(2);
    let killed = net.now;
    net.run(10 * SECOND);
    let after = down_after(&net, 1, 2, killed);
    assert!(after <= 1.5, "two refusals must decide quickly: {after} s");
    let last = *events_about(&net, 1, 2, killed).last().expect("an event");
    assert_eq!(last.cause.as_ref().map(|cause| cause.reason), Some(Reason::Refused));
}

/// Method: two of five members are cut off, and start again. They find only each other. Neither may
/// believe that it sees a majority.
#[test]
fn a_restart_makes_no_majority() {
    let mut net = Net::cluster(5);
    let remembered = net.saved(1);
    net.partition(&[1, 2], &[3, 4, 5], true);
    for index in [1, 2] {
        net.start(index, config(index, 2), &[addr(1), addr(2)]);
        net.remind(index, &remembered);
    }
    net.run(10 * SECOND);
    let seen = [1, 3].map(|index| net.node(index).majority());
    assert_eq!(seen.map(|majority| (majority.present, majority.known)), [(2, 5), (3, 5)]);
    assert_eq!(seen.map(Majority::is_held), [false, true]);
    let changes = |net: &Net| -> Vec<&'static str> {
        let changes = net.process(1).events.iter().map(|event| event.change);
        changes.filter(|change| matches!(change, Change::Majority(_))).map(Change::as_str).collect()
    };
    assert_eq!(changes(&net), [""; 0], "the first state is no change");
    net.partition(&[1, 2], &[3, 4, 5], false);
    net.run(30 * SECOND);
    assert_eq!(changes(&net), ["majority-held"]);
    net.partition(&[1, 2], &[3, 4, 5], true);
    net.run(30 * SECOND);
    assert_eq!(changes(&net), ["majority-held", "majority-lost"]);
}

/// Method: one node has seeds that never answer, and another one remembers three lost members.
/// Neither sees a majority, until the operator says that no others are left.
#[test]
fn a_node_that_never_joined_sees_no_majority() {
    let remembered = Net::cluster(6).saved(2);
    let is_lost = |addr: SocketAddr| ![1, 3].map(self::addr).contains(&addr);
    let lost = remembered.members.into_iter().filter(|member| is_lost(member.addr));
    let mut net = Net::new();
    net.start(1, config(1, 1), &[addr(9)]);
    net.start(2, config(2, 1), &[]);
    let lost = Memory { members: lost.collect(), ..Memory::default() };
    net.remind(2, &lost);
    net.start(3, config(3, 1), &[]);
    net.run(30 * SECOND);
    let known = |net: &Net| {
        [1, 2, 3].map(|index| {
            let majority = net.node(index).majority();
            (majority.known, majority.is_held())
        })
    };
    assert_eq!(known(&net), [(2, false), (4, false), (1, true)]);
    lost.members.iter().for_each(|member| net.forget_missing(2, member.name.as_str()));
    net.run(SECOND);
    assert_eq!(known(&net)[1], (1, true));
    assert_eq!(net.saved(2), Memory::default(), "the next process knows it, too");
}

/// Method: of five members, one is paused, and later one is switched off. All others must know that
/// the host of the first one answers, and say so with the verdict.
#[test]
fn a_frozen_member_is_told_from_a_dead_host() {
    let mut net = Net::cluster(5);
    let begun = net.now;
    net.pause(5, 60 * SECOND);
    net.run(10 * SECOND);
    net.power_off(4);
    net.run(10 * SECOND);
    for observer in 1..=3 {
        for (subject, answers) in [(5, true), (4, false)] {
            let cause = down_cause(&net, observer, subject, begun);
            assert_eq!((cause.reason, cause.host_answers), (Reason::Silent, answers));
        }
    }
}

/// Method: the host of a silent member answers its check late. Both observers have accused the
/// member by then, and only wait for the answer to their last probe.
#[test]
fn a_host_that_answers_just_before_the_verdict_is_part_of_its_cause() {
    let mut net = Net::cluster(3);
    let begun = net.now;
    net.power_off(3);
    let is_decided = (0..10_000).any(|_| {
        net.run(MS);
        let cause = net.node(1).member(id(3)).and_then(|it| it.known_cause());
        cause.is_some_and(|it| it.accusers.as_slice().len() == 2)
    });
    net.run(10 * MS);
    assert!(is_decided && net.holds(1, 3) == Some(Liveness::Suspect));
    net.handle(1, Input::Internal(InternalInput::HostAnswers(addr(3))));
    net.run(5 * SECOND);
    let cause = down_cause(&net, 1, 3, begun);
    assert!(cause.host_answers, "{cause:?}");
}

/// Method: a member dies, and its observer stalls for up to twice as long as it had watched it.
#[test]
fn a_stall_of_the_observer_does_not_erase_the_last_heartbeat() {
    let last_heartbeat =
        |net: &Net| net.node(1).member(id(3)).and_then(|it| it.watch.as_ref()?.last_heartbeat());
    for seconds in [1, 5, 20] {
        let mut net = Net::cluster(3);
        net.power_off(3);
        net.run(SECOND / 10);
        let before = last_heartbeat(&net).expect("it has sent heartbeats");
        net.pause(1, seconds * SECOND);
        net.run(30 * SECOND);
        assert_eq!(last_heartbeat(&net), Some(before), "{seconds} s");
    }
}

/// Method: nothing that one of five members sends arrives any more, but it hears the others. They
/// declare it down. It must notice that it is the one that cannot be heard, and accuse no member.
#[test]
fn a_member_that_is_not_heard_says_so_and_raises_no_alarm() {
    let mut net = Net::cluster(5);
    for other in 2..=5 {
        net.cut(1, other);
    }
    net.run(10 * SECOND);
    assert_eq!(net.node(1).standing().0, Standing::NotHeard);
    assert_eq!(net.holds(2, 1), Some(Liveness::Down));
    let down = alarms(&net, 1).into_iter().filter(|event| event.liveness == Liveness::Down);
    assert_eq!(down.count(), 0);
    net.heal();
    net.run(10 * SECOND);
    assert_eq!(net.node(1).standing().0, Standing::Connected);
    assert_all_up(&net, &[1, 2, 3, 4, 5]);
}

/// Method: nothing that one of five members sends arrives for a while. When it is heard again, it
/// must not say that the others do not hear it.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_member_that_is_heard_again_accuses_no_other() {
    for tenths in 0..10 {
        let mut net = Net::cluster(5);
        (2..=5).for_each(|other| net.cut(1, other));
        net.run(20 * SECOND + tenths * 100 * MS);
        net.heal();
        net.run(10 * SECOND);
        for observer in 1..=5 {
            let others = alarms(&net, observer).into_iter().filter(|event| event.id != id(1));
            assert_eq!(others.count(), 0, "{observer}, {tenths}");
        }
    }
}

/// Method: first, nothing that one of five members sends arrives. Then its cable is cut, too. It
/// must say that it hears no other member.
#[test]
fn a_member_that_is_not_heard_can_lose_the_rest_of_its_network() {
    let mut net = Net::cluster(5);
    for other in 2..=5 {
        net.cut(1, other);
    }
    net.run(20 * SECOND);
    let (standing, since) = net.node(1).standing();
    assert_eq!(standing, Standing::NotHeard);
    net.partition(&[1], &[2, 3, 4, 5], true);
    net.run(10 * SECOND);
    assert_eq!(net.node(1).standing(), (Standing::CutOff, since));
}

/// Method: cut one of three members off. The other two declare it down. The member itself reports
/// that it is isolated, and raises no alarm. After the cut ends, all members are up.
#[test]
fn an_isolated_member_says_so_and_raises_no_alarm() {
    let mut net = Net::cluster(3);
    net.partition(&[1], &[2, 3], true);
    let cut = net.now;
    net.run(20 * SECOND);
    assert_eq!(alarms(&net, 1), Vec::<&Event>::new());
    let own = events_about(&net, 1, 1, cut);
    let changes: Vec<_> = own.iter().map(|event| event.change.as_str()).collect();
    assert_eq!(changes, ["cut-off", "majority-lost"]);
    assert!(seconds(cut, own[0].at) < 3.25, "it must know before it could accuse a member");
    assert_eq!(net.node(1).standing().0, Standing::CutOff);
    for observer in [2, 3] {
        assert!(down_after(&net, observer, 1, cut) <= 3.5);
        assert_eq!(net.node(observer).standing().0, Standing::Connected);
    }
    net.partition(&[1], &[2, 3], false);
    net.run(2 * SECOND);
    assert_all_up(&net, &[1, 2, 3]);
    assert_eq!(net.node(1).standing().0, Standing::Connected);
    let own = events_about(&net, 1, 1, cut);
    let changes: Vec<_> = own.iter().skip(2).map(|event| event.change.as_str()).collect();
    assert_eq!(changes, ["connected", "majority-held"]);
}

/// Method: cut one of five members off. It still shows the others as up, but counts only itself.
/// Then split the other four into halves.
#[test]
fn only_more_than_half_of_the_members_are_a_majority() {
    let mut net = Net::cluster(5);
    let seen = |net: &Net, index| {
        let majority = net.node(index).majority();
        (majority.present, majority.known, majority.is_held())
    };
    assert_eq!(seen(&net, 1), (5, 5, true));
    net.partition(&[1], &[2, 3, 4, 5], true);
    net.run(10 * SECOND);
    assert_eq!((seen(&net, 1), seen(&net, 2)), ((1, 5, false), (4, 5, true)));
    net.partition(&[2, 3], &[4, 5], true);
    net.run(10 * SECOND);
    assert_eq!((seen(&net, 2), seen(&net, 4)), ((2, 5, false), (2, 5, false)));
}

/// Method: split clusters of 6 and of 20 into halves for 30 s. Each half declares the other half
/// down, and none of its own members. One second after the split ends, all members are up
/// everywhere.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_partition_heals_by_itself_within_a_second() {
    for count in [6, 20] {
        let all: Vec<u16> = (1..=count).collect();
        let (left, right) = all.split_at(usize::from(count) / 2);
        let mut net = Net::cluster(count);
        net.partition(left, right, true);
        net.run(30 * SECOND);
        for (a, b) in left.iter().flat_map(|a| right.iter().map(move |b| (*a, *b))) {
            assert_eq!(net.holds(a, b), Some(Liveness::Down), "{b} as seen by {a}");
            assert_eq!(net.holds(b, a), Some(Liveness::Down), "{a} as seen by {b}");
        }
        assert_all_up(&net, left);
        assert_all_up(&net, right);
        net.partition(left, right, false);
        net.run(SECOND);
        assert_all_up(&net, &all);
        let healed = net.now;
        net.run(20 * SECOND);
        for observer in &all {
            let late = alarms(&net, *observer).into_iter().filter(|event| event.at > healed);
            assert_eq!(late.count(), 0, "{observer} of {count} repeats old verdicts");
        }
    }
}

/// Method: cut one direction of the link between two members. A third member hears both, so both
/// stay up. The two members report the fault of their link, and later that the link has healed.
#[test]
fn a_one_way_cut_is_reported_as_a_link_fault() {
    let mut net = Net::cluster(3);
    net.cut(1, 2);
    let cut = net.now;
    net.run(20 * SECOND);
    for observer in [1, 2, 3] {
        let down = alarms(&net, observer);
        assert!(down.iter().all(|event| event.liveness != Liveness::Down), "{down:?}");
    }
    let changes = |net: &Net, observer, subject| -> Vec<Change> {
        events_about(net, observer, subject, cut).iter().map(|event| event.change).collect()
    };
    assert!(changes(&net, 2, 1).contains(&Change::Link(Some(Fault::NotHeard))));
    assert!(changes(&net, 1, 2).contains(&Change::Link(Some(Fault::NotHearing))));
    assert!(changes(&net, 3, 1).is_empty() && changes(&net, 3, 2).is_empty());
    net.heal();
    net.run(3 * SECOND);
    assert_all_up(&net, &[1, 2, 3]);
    assert_eq!(changes(&net, 2, 1).last(), Some(&Change::Link(None)));
    assert_eq!(changes(&net, 1, 2).last(), Some(&Change::Link(None)));
}

/// Method: in a cluster of five, nothing that one member sends arrives any more. In a second
/// cluster, one member receives nothing any more. The other four declare it down. It declares none
/// of them down.
#[test]
fn a_mute_or_deaf_member_is_the_only_one_down() {
    for mute in [true, false] {
        let mut net = Net::cluster(5);
        let ways = (1..=5)
            .filter(|index| *index != 3)
            .map(|other| if mute { (3, other) } else { (other, 3) });
        ways.for_each(|(from, to)| net.cut(from, to));
        let broken = net.now;
        net.run(10 * SECOND);
        for observer in [1, 2, 4, 5] {
            let after = down_after(&net, observer, 3, broken);
            let limit = if mute { 3.5 } else { 5.0 };
            assert!(after <= limit, "mute {mute}: {observer} takes {after} s");
            assert!(alarms(&net, observer).iter().all(|event| event.id == id(3)));
        }
        let events = alarms(&net, 3);
        assert!(events.iter().all(|event| event.liveness != Liveness::Down), "{mute}: {events:?}");
    }
}

/// Method: switch off a member and all its observers at the same moment. Other members take over
/// and detect that it is down.
#[test]
fn a_member_that_dies_with_all_its_observers_is_detected() {
    let mut net = Net::cluster(16);
    let observers = net.node(1).observers(id(1));
    let dead: Vec<u16> =
        (1..=16).filter(|index| *index == 1 || observers.contains(&id(*index))).collect();
    assert!(dead.len() >= 5, "the member must have four observers: {dead:?}");
    for index in &dead {
        net.power_off(*index);
    }
    let died = net.now;
    net.run(15 * SECOND);
    for observer in (1..=16).filter(|index| !dead.contains(index)) {
        let after = down_after(&net, observer, 1, died);
        assert!(after <= 4.6, "{observer} takes {after} s");
        assert!(
            alarms(&net, observer)
                .iter()
                .all(|event| { dead.iter().any(|index| id(*index) == event.id) })
        );
    }
}

/// Method: pause an observer for 1.6 s out of every 3 s. It credits other members only with the
/// time that it missed itself, so it still detects a dead member.
#[test]
fn an_observer_that_stalls_often_still_detects() {
    let mut net = Net::cluster(3);
    net.power_off(3);
    for _ in 0..20 {
        net.pause(1, 1_600 * MS);
        net.run(3 * SECOND);
    }
    assert_eq!(net.holds(1, 3), Some(Liveness::Down));
    assert_eq!(net.holds(1, 2), Some(Liveness::Up));
    assert!(net.node(1).stats().stalls >= 20);
}

/// Method: set a threshold that is reached at once, and no tolerated pause. Members then accuse
/// each other as soon as a heartbeat is late. The number of messages must stay small: accusations
/// and answers must not follow each other at network speed.
#[test]
fn a_threshold_near_zero_causes_no_message_loop() {
    let mut net = Net::new();
    let detection = Detection::default()
        .with_threshold(phi_core::Threshold::new(0.01).expect("legal"))
        .with_tolerated_pause(Duration::ZERO);
    for index in 1..=3 {
        net.start(index, Config { detection, ..config(index, 1) }, &[addr(1)]);
    }
    net.run(10 * SECOND);
    net.transmissions.clear();
    net.run(10 * INTERVAL);
    assert!(net.transmissions.len() < 300, "{}", net.transmissions.len());
}

/// Method: run the same seeds twice, with a kill, a pause and a restart. Both runs must send the
/// same bytes.
#[test]
fn the_same_seed_gives_the_same_trace() {
    let run = || {
        let mut net = Net::cluster(5);
        net.kill(4);
        net.pause(2, 3 * SECOND);
        net.run(8 * SECOND);
        net.start(4, config(4, 2), &[addr(2)]);
        net.run(5 * SECOND);
        net.transmissions
    };
    let trace = run();
    assert!(trace.len() > 300, "too little traffic to compare");
    assert_eq!(run(), trace);
}
