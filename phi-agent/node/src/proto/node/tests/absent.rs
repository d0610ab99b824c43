//! Goal: all members know who is missing, also those that started later.

use std::time::Duration;

use phi_core::Timestamp;

use super::faults::{alarms, down_cause, events_about};
use super::sealed::ring;
use crate::proto::io::InternalInput;
use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Change, Config, ForgetError, Input, Liveness, Standing};
use crate::wire::{Header, Kind, Reason};

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_mins(1);

/// Restarts these members one after the other, as an upgrade does.
fn upgrade(net: &mut Net, indices: &[u16]) {
    for index in indices {
        net.restart(*index, 5 * MINUTE);
        net.run(SECOND);
        net.start(*index, config(*index, 2), &[addr(1), addr(2)]);
        net.run(10 * SECOND);
    }
}

/// Method: one member dies, and all others restart one after the other. Or only one of them does.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_dead_member_is_missed_after_an_upgrade_of_the_others() {
    for upgraded in [&[1, 2, 4, 5][..], &[1], &[5]] {
        let mut net = Net::cluster(5);
        net.kill(3);
        net.run(MINUTE);
        upgrade(&mut net, upgraded);
        for observer in [1, 2, 4, 5] {
            assert_eq!(net.holds(observer, 3), Some(Liveness::Down), "{observer} {upgraded:?}");
            let member = net.node(observer).member(id(3)).expect("known");
            let reason = member.cause.as_ref().map(|cause| cause.reason);
            assert_eq!(reason, Some(Reason::Refused), "{observer} {upgraded:?}");
        }
    }
}

/// Method: one member restarts and does not return in time. All others restart meanwhile.
#[test]
fn a_member_that_does_not_return_is_missed_after_an_upgrade_of_the_others() {
    let mut net = Net::cluster(5);
    net.restart(3, MINUTE);
    net.run(SECOND);
    upgrade(&mut net, &[1, 2, 4, 5]);
    let back_within = |net: &Net, observer: u16| {
        net.node(observer).member(id(3)).and_then(|member| member.back_within(net.now))
    };
    for observer in [1, 2, 4, 5] {
        assert_eq!(net.holds(observer, 3), Some(Liveness::Away), "{observer}");
        let left = back_within(&net, observer).expect("it is away");
        assert_eq!(left.as_secs(), 15, "{observer}");
    }
    net.run(16 * SECOND);
    for observer in [1, 2, 4, 5] {
        let alarms = alarms(&net, observer);
        let reasons = alarms.iter().map(|event| event.cause.as_ref().map(|cause| cause.reason));
        assert_eq!(reasons.collect::<Vec<_>>(), [Some(Reason::DidNotReturn)], "{observer}");
    }
}

/// Method: one member dies. Shortly before the others forget it, one of them restarts. It must not
/// keep the dead member for longer, or tell a joining node about it.
#[test]
fn a_joiner_forgets_a_dead_member_with_the_others() {
    let configure = |index, start| Config { forget_after: 30 * SECOND, ..config(index, start) };
    let mut net = Net::new();
    for index in 1..=5 {
        net.start(index, configure(index, 1), &[addr(1)]);
    }
    net.run(5 * SECOND);
    net.kill(3);
    net.run(20 * SECOND);
    net.start(5, configure(5, 2), &[addr(1)]);
    net.run(5 * SECOND);
    assert_eq!(net.holds(5, 3), Some(Liveness::Down));
    net.run(10 * SECOND);
    net.start(6, configure(6, 1), &[addr(5)]);
    net.run(5 * SECOND);
    for observer in [1, 2, 4, 5, 6] {
        assert_eq!(net.holds(observer, 3), None, "{observer}");
    }
}

/// Method: behind a partition, a process starts that only member 3 meets, and its host dies. Then
/// the partition ends. The process is a new member, or the next one of a member that was down.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_process_that_one_member_has_met_does_not_stay_suspect() {
    for index in [1, 9] {
        let mut net = Net::cluster(5);
        net.power_off(1);
        net.run(10 * SECOND);
        net.partition(&[1, 9, 3], &[2, 4, 5], true);
        net.run(10 * SECOND);
        net.start(index, config(index, 2), &[addr(3)]);
        net.run(3 * SECOND);
        assert_eq!(net.holds(3, index), Some(Liveness::Up));
        net.power_off(index);
        net.run(SECOND);
        net.partition(&[1, 9, 3], &[2, 4, 5], false);
        net.run(20 * SECOND);
        assert_eq!(net.holds(3, index), Some(Liveness::Down), "{index}");
    }
}

/// Method: all five hosts lose power. Three start again at once, one later, and one never. All must
/// miss that one. Then one of them starts once more. It must know for how long the other is gone.
#[test]
#[ignore = "long: .ci/run"]
fn long_after_a_power_cut_of_all_a_missing_host_is_missed() {
    let mut net = Net::cluster(5);
    let remembered = [1, 2, 3, 4].map(|index| net.saved(index));
    (1..=5).for_each(|index| net.power_off(index));
    net.run(30 * SECOND);
    for (index, memory) in (1..=3).zip(&remembered) {
        net.start_again(index, 2, &[addr(1)], memory);
    }
    let liveness = |net: &Net, index, subject| {
        let member = net.node(index).member(id(subject));
        member.map(|member| member.state.liveness)
    };
    net.run(30 * SECOND);
    for index in 1..=3 {
        assert_eq!(liveness(&net, index, 5), Some(Liveness::Away), "it may start later");
        assert_eq!(net.node(index).majority().known, 5);
    }
    net.start_again(4, 2, &[addr(1)], &remembered[3]);
    net.run(300 * SECOND);
    for index in 1..=4 {
        assert_eq!(liveness(&net, index, 5), Some(Liveness::Down), "{index}");
        let cause = down_cause(&net, index, 5, Timestamp::ORIGIN);
        assert!(cause.reason == Reason::DidNotReturn && cause.silent.is_some(), "{cause:?}");
    }
    // The next process has it from the others, who know for how long.
    let memory = net.saved(2);
    net.power_off(2);
    net.run(60 * SECOND);
    net.start_again(2, 3, &[addr(1)], &memory);
    net.run(30 * SECOND);
    let lasted =
        [1, 2].map(|index| net.node(index).member(id(5)).expect("known").lasted(net.now).as_secs());
    assert!(lasted[0] > 85 && lasted[0].abs_diff(lasted[1]) <= 1, "{lasted:?}");
}

/// Method: one host says that it will be back soon. Then all others lose power, and start again.
/// They must not say that it has named a later time.
#[test]
fn no_return_is_announced_that_was_never_promised() {
    for (promised, is_kept) in [(MINUTE, false), (60 * MINUTE, true)] {
        let mut net = Net::cluster(3);
        net.restart(3, promised);
        net.run(2 * SECOND);
        let memories = [1, 2].map(|index| net.saved(index));
        (1..=2).for_each(|index| net.power_off(index));
        net.run(5 * SECOND);
        for (index, memory) in (1..=2).zip(&memories) {
            net.start_again(index, 2, &[addr(1)], memory);
        }
        net.run(10 * SECOND);
        for index in 1..=2 {
            let member = net.node(index).member(id(3)).expect("missed");
            assert_eq!(member.state.liveness, Liveness::Away, "{index}");
            assert_eq!(member.known_cause().is_none(), is_kept, "{index}: {member:?}");
        }
    }
}

/// Method: all agents are killed, and two of three start again. The host of the third one still
/// refuses datagrams. The others must say that it lives.
#[test]
fn the_host_of_a_missing_agent_may_live() {
    let mut net = Net::cluster(3);
    let memories = [1, 2].map(|index| net.saved(index));
    (1..=3).for_each(|index| net.kill(index));
    net.run(5 * SECOND);
    for (index, memory) in (1..=2).zip(&memories) {
        net.start_again(index, 2, &[addr(1)], memory);
    }
    for wait in [40 * SECOND, 5 * MINUTE] {
        net.run(wait);
        for index in 1..=2 {
            let member = net.node(index).member(id(3)).expect("missed");
            let cause = member.known_cause().expect("it is missed");
            assert!(cause.host_answers, "{index}: {cause:?}");
        }
    }
}

/// Method: a member says that it will be back, and its host lives. The agents of all others start
/// again, one by one. When the member is late, they must still say that its host lives.
#[test]
fn the_host_of_a_late_member_may_live() {
    let mut net = Net::cluster(4);
    net.restart(3, 3 * MINUTE);
    net.run(SECOND);
    net.kill(3);
    for index in [1, 2, 4] {
        net.upgrade(index, 2 * SECOND, &[addr(1), addr(2)]);
        net.run(10 * SECOND);
    }
    net.run(3 * MINUTE);
    for index in [1, 2, 4] {
        let member = net.node(index).member(id(3)).expect("known");
        let cause = member.known_cause().expect("it is late");
        assert!(cause.host_answers, "{index}: {cause:?}");
    }
}

/// Method: a member restarts twice, while another one is cut off. All must name the last time.
#[test]
fn a_second_absence_has_its_own_time() {
    let mut net = Net::cluster(4);
    net.restart(3, 5 * MINUTE);
    net.run(2 * SECOND);
    net.partition(&[2], &[1, 3, 4], true);
    net.start(3, config(3, 2), &[addr(1)]);
    net.run(2 * SECOND);
    net.restart(3, 5 * MINUTE);
    net.run(SECOND / 2);
    net.partition(&[2], &[1, 3, 4], false);
    net.run(20 * SECOND);
    for index in [1, 2, 4] {
        let member = net.node(index).member(id(3)).expect("known");
        let lasted = member.lasted(net.now).as_secs_f64();
        assert!((20.0..21.5).contains(&lasted), "{index}: {lasted}");
    }
}

/// Method: a host is cut off for a while, although its process continues. Later, all others start
/// again, one by one. All must know how long its process runs, and say so from the beginning.
#[test]
#[ignore = "long: .ci/run"]
fn long_joiners_learn_how_long_a_process_runs() {
    let mut net = Net::cluster(5);
    net.run(60 * SECOND);
    net.partition(&[3], &[1, 2, 4, 5], true);
    net.run(20 * SECOND);
    net.partition(&[3], &[1, 2, 4, 5], false);
    let began = net.node(3).started();
    for index in [1, 2, 4, 5] {
        net.run(20 * SECOND);
        let start = net.now;
        net.upgrade(index, Duration::ZERO, &[addr(1), addr(2)]);
        net.run(20 * SECOND);
        let age = |now: Timestamp| (now - began).as_secs();
        for observer in [1, 2, 4, 5] {
            let member = net.node(observer).member(id(3)).expect("known");
            let runs_for = member.runs_for(net.now).expect("it has said so").as_secs();
            assert!(runs_for.abs_diff(age(net.now)) <= 1, "{observer}: {runs_for} s");
        }
        let met = events_about(&net, index, 3, start)[0];
        let runs_for = met.detail.runs_for.expect("known").as_secs();
        assert!(runs_for.abs_diff(age(met.at)) <= 1, "{index}: {met:?}");
    }
}

/// Method: a host is cut off while another one is retired. When it is back, it must forget that
/// one, too. In the larger group, it does not watch it.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_that_was_cut_off_forgets_who_was_retired_meanwhile() {
    for count in [5, 16] {
        let mut net = Net::cluster(count);
        let others: Vec<u16> = (2..=count).collect();
        net.partition(&[1], &others, true);
        net.restart(3, SECOND);
        net.start(3, config(3, 2), &[addr(2)]);
        net.run(5 * SECOND);
        net.power_off(3);
        net.run(10 * SECOND);
        net.handle(2, Input::Internal(InternalInput::Forget(id(3))));
        net.run(10 * SECOND);
        net.partition(&[1], &others, false);
        net.run(15 * SECOND);
        for index in others.iter().copied().filter(|index| *index != 3).chain([1]) {
            assert!(net.node(index).member(id(3)).is_none(), "{index} of {count}");
        }
    }
}

/// Method: a host is cut off when the others forget one that was down before. It must do so, too.
#[test]
#[ignore = "long: .ci/run"]
fn long_an_order_to_forget_reaches_a_host_that_is_back() {
    for cut_for in [1, 2, 4, 7, 20] {
        let mut net = Net::cluster(5);
        net.power_off(3);
        net.run(20 * SECOND);
        net.partition(&[4], &[1, 2, 5], true);
        net.run(SECOND / 2);
        net.handle(1, Input::Internal(InternalInput::Forget(id(3))));
        net.run(cut_for * SECOND);
        net.partition(&[4], &[1, 2, 5], false);
        net.run(8 * SECOND);
        assert_eq!(net.holds(4, 3), None, "after {cut_for} s");
    }
}

/// Method: a host is cut off, and forgets one that is alive. That one dies. Then the host is back.
/// It must hear of the death.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_that_is_back_learns_who_is_down() {
    for cut_for in [2, 5, 9] {
        let mut net = Net::cluster(5);
        net.partition(&[4], &[1, 2, 3, 5], true);
        net.run(10 * SECOND);
        net.handle(4, Input::Internal(InternalInput::Forget(id(3))));
        net.power_off(3);
        net.run(cut_for * SECOND);
        net.partition(&[4], &[1, 2, 3, 5], false);
        net.run(10 * SECOND);
        assert_eq!(net.holds(4, 3), Some(Liveness::Down), "after {cut_for} s");
    }
}

/// Method: a host sleeps for a while, with its cable out or not. Meanwhile, the agent of another
/// host ends. After the sleep, it must know from the others since when that one is down, and why.
#[test]
fn a_host_that_slept_learns_what_happened_meanwhile() {
    for is_cut in [false, true] {
        let mut net = Net::cluster(5);
        net.run(30 * SECOND);
        net.partition(&[1], &[2, 3, 4, 5], is_cut);
        net.pause(1, 25 * SECOND);
        net.run(8 * SECOND);
        net.kill(5);
        net.restart(4, 5 * MINUTE);
        let death = net.now;
        net.run(17 * SECOND);
        net.partition(&[1], &[2, 3, 4, 5], false);
        let awake = net.now;
        net.run(10 * SECOND);
        let away = (4, Liveness::Away, None);
        let changes = [(5, Liveness::Down, Some(Reason::Refused)), away];
        // With its cable in, it hears the leave message itself, but late.
        for (subject, state, why) in changes.into_iter().filter(|it| is_cut || *it != away) {
            let events = events_about(&net, 1, subject, awake);
            let event = events.into_iter().find(|event| event.liveness == state).expect("gone");
            let known_for = (event.at - death).as_secs();
            assert!(event.before.as_secs().abs_diff(known_for) <= 1, "{is_cut}: {event:?}");
            assert_eq!(event.cause.as_ref().map(|it| it.reason), why, "{is_cut}");
        }
    }
}

/// Method: an agent hangs for a while. Meanwhile, another host loses power. The agent must know it
/// soon after it runs again, and must say since when that is so.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_death_during_a_pause_is_known_soon() {
    for (pause, death) in [(13_000, 1_000), (11_900, 1_750), (12_300, 2_050), (7_700, 2_200)] {
        let mut net = Net::cluster(5);
        net.run(60 * SECOND);
        net.pause(2, Duration::from_millis(pause));
        net.run(Duration::from_millis(death));
        net.power_off(4);
        net.run(Duration::from_millis(pause - death) + 2 * SECOND);
        let lasted = [1, 2].map(|index| {
            let member = net.node(index).member(id(4)).expect("known");
            assert_eq!(member.state.liveness, Liveness::Down, "{index}: {pause} {death}");
            member.lasted(net.now).as_secs_f64()
        });
        assert!((lasted[0] - lasted[1]).abs() < 1.5, "{pause} {death}: {lasted:?}");
    }
}

/// Method: as above, but the paused agent does not watch the host that dies.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_pause_does_not_delay_the_verdicts_of_others() {
    let mut net = Net::cluster(12);
    net.run(60 * SECOND);
    let observers = net.node(2).observers(id(2));
    let dead = (3..=12).find(|index| !observers.contains(&id(*index))).expect("no neighbour");
    net.pause(2, 10 * SECOND);
    net.run(SECOND);
    net.power_off(dead);
    net.run(12 * SECOND);
    assert_eq!(net.holds(2, dead), Some(Liveness::Down));
}

/// Method: a member is back in time, while an agent is paused. That one wakes after the time.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_return_during_a_pause_is_no_death() {
    for keys in [None, Some(ring(&[1]))] {
        let mut net = Net::new();
        net.keys = keys;
        for index in 1..=5 {
            net.start(index, config(index, 1), &[addr(1)]);
        }
        net.run(30 * SECOND);
        net.restart(4, 5 * SECOND);
        net.run(SECOND);
        net.pause(2, 10 * SECOND);
        net.run(SECOND);
        net.start(4, config(4, 2), &[addr(1)]);
        net.run(15 * SECOND);
        assert_eq!((net.holds(2, 4), alarms(&net, 2).len()), (Some(Liveness::Up), 0));
    }
}

/// Method: a member is off while the others forget one of them and start again, one by one. When it
/// is back, it must not miss the forgotten one.
#[test]
#[ignore = "long: .ci/run"]
fn long_old_notes_do_not_bring_back_a_forgotten_member() {
    let mut net = Net::cluster(5);
    let memory = net.saved(4);
    net.power_off(4);
    net.power_off(5);
    net.run(10 * SECOND);
    net.handle(1, Input::Internal(InternalInput::Forget(id(5))));
    net.run(SECOND);
    for index in 1..=3 {
        net.upgrade(index, SECOND, &[addr(1), addr(2)]);
        net.run(20 * SECOND);
    }
    net.start_again(4, 2, &[addr(1)], &memory);
    net.run(400 * SECOND);
    for index in 1..=4 {
        assert!(net.node(index).member(id(5)).is_none(), "{index}");
        assert_eq!(net.node(index).majority().known, 4);
    }
}

/// Method: a member is off while another one leaves, and perhaps is forgotten. Then all others
/// start again at the same time as the first one. None may miss the one that left.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_retired_member_is_not_missed_after_a_restart_of_all() {
    for is_forgotten in [true, false] {
        let mut net = Net::cluster(5);
        let mut memories = vec![net.saved(4)];
        net.power_off(4);
        net.leave(5);
        net.run(5 * SECOND);
        if is_forgotten {
            net.handle(1, Input::Internal(InternalInput::Forget(id(5))));
        }
        net.run(5 * SECOND);
        memories.extend([1, 2, 3].map(|index| net.saved(index)));
        (1..=3).for_each(|index| net.power_off(index));
        net.run(3 * SECOND);
        for (index, memory) in [4, 1, 2, 3].into_iter().zip(&memories) {
            net.start_again(index, 2, &[addr(1), addr(2)], memory);
        }
        net.run(400 * SECOND);
        for index in 1..=4 {
            let expected = (!is_forgotten).then_some(Liveness::Left);
            assert_eq!(net.holds(index, 5), expected, "{index}");
            let events = net.process(index).events.iter().filter(|event| event.id == id(5));
            let alarms = events.filter(|event| event.liveness != Liveness::Left);
            assert_eq!(alarms.count(), 0, "{index}");
            assert_eq!(net.node(index).majority().known, 4);
        }
    }
}

/// Method: all members announce a restart, one of them a long one. All others start again. They
/// must wait for it as long as it has said.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_long_absence_is_remembered_after_a_restart_of_all() {
    let mut net = Net::cluster(3);
    net.restart(3, 7_200 * SECOND);
    net.run(5 * SECOND);
    let memories = [1, 2].map(|index| {
        net.restart(index, 300 * SECOND);
        net.run(SECOND);
        net.saved(index)
    });
    for (index, memory) in [1, 2].into_iter().zip(&memories) {
        net.start_again(index, 2, &[addr(1), addr(2)], memory);
    }
    net.run(600 * SECOND);
    for index in 1..=2 {
        let member = net.node(index).member(id(3)).expect("known");
        assert_eq!(member.state.liveness, Liveness::Away, "{index}");
        assert!(member.known_cause().is_none(), "{index}: it has said so");
    }
    net.run(7_200 * SECOND);
    for index in 1..=2 {
        assert_eq!(net.holds(index, 3), Some(Liveness::Down), "{index}");
    }
}

/// Method: a member leaves for good. Then another one does, and an operator forgets both. The rest
/// start again. When the first one comes back, it must not miss the other one.
#[test]
fn a_member_that_left_misses_no_other() {
    let mut net = Net::cluster(4);
    net.leave(4);
    net.run(SECOND);
    let memory = net.saved(4);
    assert_eq!(memory.members.len(), 3, "it knows where to look");
    net.leave(3);
    net.run(SECOND);
    for gone in [3, 4] {
        net.handle(1, Input::Internal(InternalInput::Forget(id(gone))));
        net.run(SECOND);
    }
    for index in 1..=2 {
        net.restart(index, 10 * SECOND);
        net.run(SECOND);
        net.start(index, config(index, 2), &[addr(1), addr(2)]);
        net.run(10 * SECOND);
    }
    net.start_again(4, 2, &[], &memory);
    net.run(10 * SECOND);
    assert_eq!(net.holds(4, 1), Some(Liveness::Up));
    assert_eq!(net.holds(4, 3), None);
}

/// Method: the other one of two hosts loses power. Then the agent of the first one starts again. It
/// cannot know what has happened since, so it must say that it misses the other one.
#[test]
fn a_restart_does_not_hide_an_outage() {
    let mut net = Net::cluster(2);
    net.power_off(2);
    net.run(30 * SECOND);
    let remembered = net.saved(1);
    net.kill(1);
    net.start_again(1, 2, &[addr(2)], &remembered);
    net.run(10 * SECOND);
    let node = net.node(1);
    assert_eq!(node.not_met().map(|member| member.id).collect::<Vec<_>>(), [id(2)]);
    assert_eq!(node.standing().0, Standing::CutOff);
    assert_eq!((node.majority().present, node.majority().known), (1, 2));
}

/// Method: all members but one lose power at once. The last one believes that it is cut off. Its
/// operator knows better, and removes the others.
#[test]
fn the_last_member_can_forget_all_others() {
    let mut net = Net::cluster(3);
    (1..=2).for_each(|index| net.power_off(index));
    net.run(30 * SECOND);
    let may = |net: &Net, force| net.node(3).may_forget(id(1), force);
    assert_eq!(may(&net, false), Err(ForgetError::NoMajority));
    assert_eq!(may(&net, true), Ok(()));
    (1..=2).for_each(|index| net.handle(3, Input::Internal(InternalInput::Forget(id(index)))));
    net.run(SECOND);
    assert_eq!(net.node(3).members().count(), 0);
    assert!(net.node(3).majority().is_held());
    assert_eq!(net.node(3).standing().0, Standing::Connected);
}

/// Method: on a host that is cut off, the operator removes a member that is well. After the cut,
/// that member must be back, and no host may notice anything about it.
#[test]
fn a_wrong_order_of_a_host_that_was_cut_off_does_no_harm() {
    let mut net = Net::cluster(5);
    let before = net.now;
    net.partition(&[5], &[1, 2, 3, 4], true);
    net.run(10 * SECOND);
    net.handle(5, Input::Internal(InternalInput::Forget(id(1))));
    assert_eq!(net.holds(5, 1), None);
    net.run(SECOND);
    net.partition(&[5], &[1, 2, 3, 4], false);
    net.run(10 * SECOND);
    assert_eq!(net.holds(5, 1), Some(Liveness::Up));
    for observer in 2..=4 {
        assert_eq!(events_about(&net, observer, 1, before).len(), 0, "{observer}");
        let member = net.node(observer).member(id(1)).expect("known");
        assert!(member.lasted(net.now) >= 20 * SECOND, "it was up all the time");
    }
    let states: Vec<_> = events_about(&net, 5, 1, before).iter().map(|it| it.change).collect();
    assert_eq!(states, [Change::Forgotten, Change::State]);
}

/// Method: a host is switched off. Later it is on again, but its agent does not start. All members
/// must learn that, with one event each time. Before, they must not believe that it is only deaf.
#[test]
fn a_host_that_is_back_without_its_agent_is_recognised() {
    let mut net = Net::cluster(5);
    let reasons = |net: &Net| {
        [1, 2, 3, 4].map(|host| {
            let member = net.node(host).member(id(5)).expect("known");
            member.known_cause().map(|cause| cause.reason)
        })
    };
    net.power_off(5);
    net.run(10 * SECOND);
    assert_eq!(reasons(&net), [Some(Reason::Silent); 4]);
    net.start(5, config(5, 2), &[]);
    net.kill(5);
    net.run(10 * SECOND);
    assert_eq!(reasons(&net), [Some(Reason::Refused); 4]);
    net.power_off(5);
    net.run(30 * SECOND);
    assert_eq!(reasons(&net), [Some(Reason::Silent); 4], "it is off again");
    for host in 1..=4 {
        let events = net.process(host).events.iter().filter(|event| event.change == Change::Reason);
        let reasons: Vec<_> = events.filter_map(|it| Some(it.cause.as_ref()?.reason)).collect();
        assert_eq!(reasons, [Reason::Refused, Reason::Silent], "{host}");
    }
}

/// Method: an agent crashes, and then no refusal of its host arrives any more. The host check gets
/// through for all members but the first.
#[test]
fn without_refusals_the_host_check_decides_whether_the_host_lives() {
    let mut net = Net::cluster(5);
    let reasons = |net: &Net| {
        [1, 2, 3, 4].map(|host| Some(net.node(host).member(id(5))?.known_cause()?.reason))
    };
    net.kill(5);
    net.run(10 * SECOND);
    let events = net.events.len();
    net.refusing.remove(&5);
    net.blocked.insert((1, 5));
    net.run(5 * MINUTE);
    let (silent, refused) = (Some(Reason::Silent), Some(Reason::Refused));
    assert_eq!(reasons(&net), [silent, refused, refused, refused]);
    assert_eq!(net.events.len(), events + 1, "an answer is no news");

    net.power_off(5);
    net.run(15 * SECOND);
    assert_eq!(reasons(&net), [silent; 4]);
}

/// Method: most members die. The others ask each other about them, but must not do so in each beat
/// for as long as the majority is lost. They hurry again when a member returns.
#[test]
fn a_lasting_minority_rarely_asks_about_absent_members() {
    let mut net = Net::cluster(9);
    (4..=9).for_each(|index| net.power_off(index));
    net.run(2 * MINUTE);
    let gossip_in_16_s = |net: &mut Net| {
        net.transmissions.clear();
        net.run(16 * SECOND);
        let headers = net.transmissions.iter().flat_map(|(_, _, bytes)| Header::parse(bytes));
        headers.filter(|header| header.kind == Kind::Gossip).count()
    };
    assert_eq!(gossip_in_16_s(&mut net), 12, "three members ask twice, and get answers");

    net.start(4, config(4, 2), &[addr(1)]);
    net.run(4 * SECOND);
    let hurried = gossip_in_16_s(&mut net);
    assert!(hurried > 4 * 16, "{hurried}");
}

#[test]
fn the_host_of_a_missing_member_is_checked_only_at_an_address_that_was_verified() {
    for is_verified in [true, false] {
        let mut net = Net::agents(3);
        (1..=3).for_each(|host| net.power_off(host));
        net.disks.remove(&2); // it would be a second source
        if !is_verified {
            net.disks.get_mut(&1).unwrap().1.verified.clear();
        }
        net.start_agent(2, 2);
        net.start_agent(1, 2);
        net.run_ms(40_000);
        let member = net.node(1).member(id(3)).unwrap();
        assert!(member.is_missing());
        assert_eq!(member.may_check_host(), is_verified);
    }
}

/// Method: a member is down. Its next process has ended too before this node hears of it, so there
/// is no event. Streams must still look again, because that process may have other labels.
#[test]
fn a_new_process_of_a_member_that_stays_down_is_a_change() {
    let mut net = Net::cluster(3);
    net.power_off(3);
    net.run(10 * SECOND);
    let now = net.now;
    let node = net.node_mut(1);
    let before = node.generation();
    let known = node.members.get(id(3)).expect("known").presence(now);
    let next = crate::wire::Presence { session: crate::wire::member(9, 1).session, ..known };
    node.members.admit(&next, next.addr, None, &mut node.net).expect("it is known");
    assert_ne!(node.generation(), before);
}
