//! Goal: all members know who is missing, also those that started later.

use std::time::Duration;

use super::faults::{alarms, down_cause, events_about};
use super::sealed::ring;
use super::world::{World, addr, config, id};
use phi_core::Timestamp;
use phi_node::proto::{Change, Config, ForgetError, Input, Liveness, Standing};
use phi_node::wire::{Header, Kind, Reason};

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);

/// Restarts these members one after the other, as an upgrade does.
fn upgrade(world: &mut World, indices: &[u8]) {
    for index in indices {
        world.restart(*index, 5 * MINUTE);
        world.run(SECOND);
        world.start(*index, config(*index, 2), &[addr(1), addr(2)]);
        world.run(10 * SECOND);
    }
}

/// Method: one member dies, and all others restart one after the other. Or only one of them does.
#[test]
fn a_dead_member_is_missed_after_an_upgrade_of_the_others() {
    for upgraded in [&[1, 2, 4, 5][..], &[1], &[5]] {
        let mut world = World::cluster(5);
        world.kill(3);
        world.run(MINUTE);
        upgrade(&mut world, upgraded);
        for observer in [1, 2, 4, 5] {
            assert_eq!(world.holds(observer, 3), Some(Liveness::Down), "{observer} {upgraded:?}");
            let member = world.host(observer).node.member(id(3)).expect("known");
            let reason = member.cause.as_ref().map(|cause| cause.reason);
            assert_eq!(reason, Some(Reason::Refused), "{observer} {upgraded:?}");
        }
    }
}

/// Method: one member restarts and does not return in time. All others restart meanwhile.
#[test]
fn a_member_that_does_not_return_is_missed_after_an_upgrade_of_the_others() {
    let mut world = World::cluster(5);
    world.restart(3, MINUTE);
    world.run(SECOND);
    upgrade(&mut world, &[1, 2, 4, 5]);
    let back_within = |world: &World, observer: u8| {
        world.host(observer).node.member(id(3)).and_then(|member| member.back_within(world.now))
    };
    for observer in [1, 2, 4, 5] {
        assert_eq!(world.holds(observer, 3), Some(Liveness::Away), "{observer}");
        let left = back_within(&world, observer).expect("it is away");
        assert_eq!(left.as_secs(), 15, "{observer}");
    }
    world.run(16 * SECOND);
    for observer in [1, 2, 4, 5] {
        let alarms = alarms(&world, observer);
        let reasons = alarms.iter().map(|event| event.cause.as_ref().map(|cause| cause.reason));
        assert_eq!(reasons.collect::<Vec<_>>(), [Some(Reason::DidNotReturn)], "{observer}");
    }
}

/// Method: one member dies. Shortly before the others forget it, one of them restarts. It must not
/// keep the dead member for longer, or tell a joining node about it.
#[test]
fn a_joiner_forgets_a_dead_member_with_the_others() {
    let configure = |index, start| Config { forget_after: 30 * SECOND, ..config(index, start) };
    let mut world = World::new();
    for index in 1..=5 {
        world.start(index, configure(index, 1), &[addr(1)]);
    }
    world.run(5 * SECOND);
    world.kill(3);
    world.run(20 * SECOND);
    world.start(5, configure(5, 2), &[addr(1)]);
    world.run(5 * SECOND);
    assert_eq!(world.holds(5, 3), Some(Liveness::Down));
    world.run(10 * SECOND);
    world.start(6, configure(6, 1), &[addr(5)]);
    world.run(5 * SECOND);
    for observer in [1, 2, 4, 5, 6] {
        assert_eq!(world.holds(observer, 3), None, "{observer}");
    }
}

/// Method: behind a partition, a process starts that only member 3 meets, and its host dies. Then
/// the partition ends. The process is a new member, or the next one of a member that was down.
#[test]
fn a_process_that_one_member_has_met_does_not_stay_suspect() {
    for index in [1, 9] {
        let mut world = World::cluster(5);
        world.power_off(1);
        world.run(10 * SECOND);
        world.partition(&[1, 9, 3], &[2, 4, 5], true);
        world.run(10 * SECOND);
        world.start(index, config(index, 2), &[addr(3)]);
        world.run(3 * SECOND);
        assert_eq!(world.holds(3, index), Some(Liveness::Up));
        world.power_off(index);
        world.run(SECOND);
        world.partition(&[1, 9, 3], &[2, 4, 5], false);
        world.run(20 * SECOND);
        assert_eq!(world.holds(3, index), Some(Liveness::Down), "{index}");
    }
}

/// Method: all five hosts lose power. Three start again at once, one later, and one never. All must
/// miss that one. Then one of them starts once more. It must know for how long the other is gone.
#[test]
fn after_a_power_cut_of_all_a_missing_host_is_missed() {
    let mut world = World::cluster(5);
    let remembered = [1, 2, 3, 4].map(|index| world.host(index).remembered.clone());
    (1..=5).for_each(|index| world.power_off(index));
    world.run(30 * SECOND);
    for (index, memory) in (1..=3).zip(&remembered) {
        world.start_again(index, 2, &[addr(1)], memory);
    }
    let liveness = |world: &World, index, subject| {
        let member = world.host(index).node.member(id(subject));
        member.map(|member| member.state.liveness)
    };
    world.run(30 * SECOND);
    for index in 1..=3 {
        assert_eq!(liveness(&world, index, 5), Some(Liveness::Away), "it may start later");
        assert_eq!(world.host(index).node.majority().known, 5);
    }
    world.start_again(4, 2, &[addr(1)], &remembered[3]);
    world.run(300 * SECOND);
    for index in 1..=4 {
        assert_eq!(liveness(&world, index, 5), Some(Liveness::Down), "{index}");
        let cause = down_cause(&world, index, 5, Timestamp::ORIGIN);
        assert!(cause.reason == Reason::DidNotReturn && cause.silent.is_some(), "{cause:?}");
    }
    // The next process has it from the others, who know for how long.
    let memory = world.host(2).remembered.clone();
    world.power_off(2);
    world.run(60 * SECOND);
    world.start_again(2, 3, &[addr(1)], &memory);
    world.run(30 * SECOND);
    let lasted = [1, 2].map(|index| {
        world.host(index).node.member(id(5)).expect("known").lasted(world.now).as_secs()
    });
    assert!(lasted[0] > 85 && lasted[0].abs_diff(lasted[1]) <= 1, "{lasted:?}");
}

/// Method: one host says that it will be back soon. Then all others lose power, and start again.
/// They must not say that it has named a later time.
#[test]
fn no_return_is_announced_that_was_never_promised() {
    for (promised, is_kept) in [(MINUTE, false), (60 * MINUTE, true)] {
        let mut world = World::cluster(3);
        world.restart(3, promised);
        world.run(2 * SECOND);
        let memories = [1, 2].map(|index| world.host(index).remembered.clone());
        (1..=2).for_each(|index| world.power_off(index));
        world.run(5 * SECOND);
        for (index, memory) in (1..=2).zip(&memories) {
            world.start_again(index, 2, &[addr(1)], memory);
        }
        world.run(10 * SECOND);
        for index in 1..=2 {
            let member = world.host(index).node.member(id(3)).expect("missed");
            assert_eq!(member.state.liveness, Liveness::Away, "{index}");
            assert_eq!(member.known_cause().is_none(), is_kept, "{index}: {member:?}");
        }
    }
}

/// Method: all agents are killed, and two of three start again. The host of the third one still
/// refuses datagrams. The others must say that it lives.
#[test]
fn the_host_of_a_missing_agent_may_live() {
    let mut world = World::cluster(3);
    let memories = [1, 2].map(|index| world.host(index).remembered.clone());
    (1..=3).for_each(|index| world.kill(index));
    world.run(5 * SECOND);
    for (index, memory) in (1..=2).zip(&memories) {
        world.start_again(index, 2, &[addr(1)], memory);
    }
    for wait in [40 * SECOND, 5 * MINUTE] {
        world.run(wait);
        for index in 1..=2 {
            let member = world.host(index).node.member(id(3)).expect("missed");
            let cause = member.known_cause().expect("it is missed");
            assert!(cause.host_answers, "{index}: {cause:?}");
        }
    }
}

/// Method: a member says that it will be back, and its host lives. The agents of all others start
/// again, one by one. When the member is late, they must still say that its host lives.
#[test]
fn the_host_of_a_late_member_may_live() {
    let mut world = World::cluster(4);
    world.restart(3, 3 * MINUTE);
    world.run(SECOND);
    world.kill(3);
    for index in [1, 2, 4] {
        world.upgrade(index, 2 * SECOND, &[addr(1), addr(2)]);
        world.run(10 * SECOND);
    }
    world.run(3 * MINUTE);
    for index in [1, 2, 4] {
        let member = world.host(index).node.member(id(3)).expect("known");
        let cause = member.known_cause().expect("it is late");
        assert!(cause.host_answers, "{index}: {cause:?}");
    }
}

/// Method: a member restarts twice, while another one is cut off. All must name the last time.
#[test]
fn a_second_absence_has_its_own_time() {
    let mut world = World::cluster(4);
    world.restart(3, 5 * MINUTE);
    world.run(2 * SECOND);
    world.partition(&[2], &[1, 3, 4], true);
    world.start(3, config(3, 2), &[addr(1)]);
    world.run(2 * SECOND);
    world.restart(3, 5 * MINUTE);
    world.run(SECOND / 2);
    world.partition(&[2], &[1, 3, 4], false);
    world.run(20 * SECOND);
    for index in [1, 2, 4] {
        let member = world.host(index).node.member(id(3)).expect("known");
        let lasted = member.lasted(world.now).as_secs_f64();
        assert!((20.0..21.5).contains(&lasted), "{index}: {lasted}");
    }
}

/// Method: a host is cut off for a while, although its process continues. Later, all others start
/// again, one by one. All must know how long its process runs, and say so from the beginning.
#[test]
fn joiners_learn_how_long_a_process_runs() {
    let mut world = World::cluster(5);
    world.run(60 * SECOND);
    world.partition(&[3], &[1, 2, 4, 5], true);
    world.run(20 * SECOND);
    world.partition(&[3], &[1, 2, 4, 5], false);
    let began = world.host(3).node.started();
    for index in [1, 2, 4, 5] {
        world.run(20 * SECOND);
        let start = world.now;
        world.upgrade(index, Duration::ZERO, &[addr(1), addr(2)]);
        world.run(20 * SECOND);
        let age = |now: Timestamp| Duration::from(now.saturating_since(began)).as_secs();
        for observer in [1, 2, 4, 5] {
            let member = world.host(observer).node.member(id(3)).expect("known");
            let runs_for = member.runs_for(world.now).expect("it has said so").as_secs();
            assert!(runs_for.abs_diff(age(world.now)) <= 1, "{observer}: {runs_for} s");
        }
        let met = events_about(&world, index, 3, start)[0];
        let runs_for = met.runs_for.expect("known").as_secs();
        assert!(runs_for.abs_diff(age(met.at)) <= 1, "{index}: {met:?}");
    }
}

/// Method: a host is cut off while another one is retired. When it is back, it must forget that
/// one, too. In the larger group, it does not watch it.
#[test]
fn a_host_that_was_cut_off_forgets_who_was_retired_meanwhile() {
    for count in [5, 16] {
        let mut world = World::cluster(count);
        let others: Vec<u8> = (2..=count).collect();
        world.partition(&[1], &others, true);
        world.restart(3, SECOND);
        world.start(3, config(3, 2), &[addr(2)]);
        world.run(5 * SECOND);
        world.power_off(3);
        world.run(10 * SECOND);
        world.handle(addr(2), Input::Forget(id(3)));
        world.run(10 * SECOND);
        world.partition(&[1], &others, false);
        world.run(15 * SECOND);
        for index in others.iter().copied().filter(|index| *index != 3).chain([1]) {
            assert!(world.host(index).node.member(id(3)).is_none(), "{index} of {count}");
        }
    }
}

/// Method: a host is cut off when the others forget one that was down before. It must do so, too.
#[test]
fn an_order_to_forget_reaches_a_host_that_is_back() {
    for cut_for in [1, 2, 4, 7, 20] {
        let mut world = World::cluster(5);
        world.power_off(3);
        world.run(20 * SECOND);
        world.partition(&[4], &[1, 2, 5], true);
        world.run(SECOND / 2);
        world.handle(addr(1), Input::Forget(id(3)));
        world.run(cut_for * SECOND);
        world.partition(&[4], &[1, 2, 5], false);
        world.run(8 * SECOND);
        assert_eq!(world.holds(4, 3), None, "after {cut_for} s");
    }
}

/// Method: a host is cut off, and forgets one that is alive. That one dies. Then the host is back.
/// It must hear of the death.
#[test]
fn a_host_that_is_back_learns_who_is_down() {
    for cut_for in [2, 5, 9] {
        let mut world = World::cluster(5);
        world.partition(&[4], &[1, 2, 3, 5], true);
        world.run(10 * SECOND);
        world.handle(addr(4), Input::Forget(id(3)));
        world.power_off(3);
        world.run(cut_for * SECOND);
        world.partition(&[4], &[1, 2, 3, 5], false);
        world.run(10 * SECOND);
        assert_eq!(world.holds(4, 3), Some(Liveness::Down), "after {cut_for} s");
    }
}

/// Method: a host sleeps for a while, with its cable out or not. Meanwhile, the agent of another
/// host ends. After the sleep, it must know from the others since when that one is down, and why.
#[test]
fn a_host_that_slept_learns_what_happened_meanwhile() {
    for is_cut in [false, true] {
        let mut world = World::cluster(5);
        world.run(30 * SECOND);
        world.partition(&[1], &[2, 3, 4, 5], is_cut);
        world.pause(1, 25 * SECOND);
        world.run(8 * SECOND);
        world.kill(5);
        world.restart(4, 5 * MINUTE);
        let death = world.now;
        world.run(17 * SECOND);
        world.partition(&[1], &[2, 3, 4, 5], false);
        let awake = world.now;
        world.run(10 * SECOND);
        let away = (4, Liveness::Away, None);
        let changes = [(5, Liveness::Down, Some(Reason::Refused)), away];
        // With its cable in, it hears the leave message itself, but late.
        for (subject, state, why) in changes.into_iter().filter(|it| is_cut || *it != away) {
            let events = events_about(&world, 1, subject, awake);
            let event = events.into_iter().find(|event| event.liveness == state).expect("gone");
            let known_for = Duration::from(event.at.saturating_since(death)).as_secs();
            assert!(event.before.as_secs().abs_diff(known_for) <= 1, "{is_cut}: {event:?}");
            assert_eq!(event.cause.as_ref().map(|it| it.reason), why, "{is_cut}");
        }
    }
}

/// Method: an agent hangs for a while. Meanwhile, another host loses power. The agent must know it
/// soon after it runs again, and must say since when that is so.
#[test]
fn a_death_during_a_pause_is_known_soon() {
    for (pause, death) in [(13_000, 1_000), (11_900, 1_750), (12_300, 2_050), (7_700, 2_200)] {
        let mut world = World::cluster(5);
        world.run(60 * SECOND);
        world.pause(2, Duration::from_millis(pause));
        world.run(Duration::from_millis(death));
        world.power_off(4);
        world.run(Duration::from_millis(pause - death) + 2 * SECOND);
        let lasted = [1, 2].map(|index| {
            let member = world.host(index).node.member(id(4)).expect("known");
            assert_eq!(member.state.liveness, Liveness::Down, "{index}: {pause} {death}");
            member.lasted(world.now).as_secs_f64()
        });
        assert!((lasted[0] - lasted[1]).abs() < 1.5, "{pause} {death}: {lasted:?}");
    }
}

/// Method: as above, but the paused agent does not watch the host that dies.
#[test]
fn a_pause_does_not_delay_the_verdicts_of_others() {
    let mut world = World::cluster(12);
    world.run(60 * SECOND);
    let observers = world.host(2).node.observers(id(2));
    let dead = (3..=12).find(|index| !observers.contains(&id(*index))).expect("no neighbour");
    world.pause(2, 10 * SECOND);
    world.run(SECOND);
    world.power_off(dead);
    world.run(12 * SECOND);
    assert_eq!(world.holds(2, dead), Some(Liveness::Down));
}

/// Method: a member is back in time, while an agent is paused. That one wakes after the time.
#[test]
fn a_return_during_a_pause_is_no_death() {
    for keys in [None, Some(ring(&[1]))] {
        let mut world = World::new();
        world.keys = keys;
        for index in 1..=5 {
            world.start(index, config(index, 1), &[addr(1)]);
        }
        world.run(30 * SECOND);
        world.restart(4, 5 * SECOND);
        world.run(SECOND);
        world.pause(2, 10 * SECOND);
        world.run(SECOND);
        world.start(4, config(4, 2), &[addr(1)]);
        world.run(15 * SECOND);
        assert_eq!((world.holds(2, 4), alarms(&world, 2).len()), (Some(Liveness::Up), 0));
    }
}

/// Method: a member is off while the others forget one of them and start again, one by one. When it
/// is back, it must not miss the forgotten one.
#[test]
fn old_notes_do_not_bring_back_a_forgotten_member() {
    let mut world = World::cluster(5);
    let memory = world.host(4).remembered.clone();
    world.power_off(4);
    world.power_off(5);
    world.run(10 * SECOND);
    world.handle(addr(1), Input::Forget(id(5)));
    world.run(SECOND);
    for index in 1..=3 {
        world.upgrade(index, SECOND, &[addr(1), addr(2)]);
        world.run(20 * SECOND);
    }
    world.start_again(4, 2, &[addr(1)], &memory);
    world.run(400 * SECOND);
    for index in 1..=4 {
        assert!(world.host(index).node.member(id(5)).is_none(), "{index}");
        assert_eq!(world.host(index).node.majority().known, 4);
    }
}

/// Method: a member is off while another one leaves, and perhaps is forgotten. Then all others
/// start again at the same time as the first one. None may miss the one that left.
#[test]
fn a_retired_member_is_not_missed_after_a_restart_of_all() {
    for is_forgotten in [true, false] {
        let mut world = World::cluster(5);
        let mut memories = vec![world.host(4).remembered.clone()];
        world.power_off(4);
        world.leave(5);
        world.run(5 * SECOND);
        if is_forgotten {
            world.handle(addr(1), Input::Forget(id(5)));
        }
        world.run(5 * SECOND);
        memories.extend([1, 2, 3].map(|index| world.host(index).remembered.clone()));
        (1..=3).for_each(|index| world.power_off(index));
        world.run(3 * SECOND);
        for (index, memory) in [4, 1, 2, 3].into_iter().zip(&memories) {
            world.start_again(index, 2, &[addr(1), addr(2)], memory);
        }
        world.run(400 * SECOND);
        for index in 1..=4 {
            let expected = (!is_forgotten).then_some(Liveness::Left);
            assert_eq!(world.holds(index, 5), expected, "{index}");
            let events = world.host(index).events.iter().filter(|event| event.id == id(5));
            let alarms = events.filter(|event| event.liveness != Liveness::Left);
            assert_eq!(alarms.count(), 0, "{index}");
            assert_eq!(world.host(index).node.majority().known, 4);
        }
    }
}

/// Method: all members announce a restart, one of them a long one. All others start again. They
/// must wait for it as long as it has said.
#[test]
fn a_long_absence_is_remembered_after_a_restart_of_all() {
    let mut world = World::cluster(3);
    world.restart(3, 7_200 * SECOND);
    world.run(5 * SECOND);
    let memories = [1, 2].map(|index| {
        world.restart(index, 300 * SECOND);
        world.run(SECOND);
        world.host(index).remembered.clone()
    });
    for (index, memory) in [1, 2].into_iter().zip(&memories) {
        world.start_again(index, 2, &[addr(1), addr(2)], memory);
    }
    world.run(600 * SECOND);
    for index in 1..=2 {
        let member = world.host(index).node.member(id(3)).expect("known");
        assert_eq!(member.state.liveness, Liveness::Away, "{index}");
        assert!(member.known_cause().is_none(), "{index}: it has said so");
    }
    world.run(7_200 * SECOND);
    for index in 1..=2 {
        assert_eq!(world.holds(index, 3), Some(Liveness::Down), "{index}");
    }
}

/// Method: a member leaves for good. Then another one does, and an operator forgets both. The rest
/// start again. When the first one comes back, it must not miss the other one.
#[test]
fn a_member_that_left_misses_no_other() {
    let mut world = World::cluster(4);
    world.leave(4);
    world.run(SECOND);
    let memory = world.host(4).remembered.clone();
    assert_eq!(memory.members.len(), 3, "it knows where to look");
    world.leave(3);
    world.run(SECOND);
    for gone in [3, 4] {
        world.handle(addr(1), Input::Forget(id(gone)));
        world.run(SECOND);
    }
    for index in 1..=2 {
        world.restart(index, 10 * SECOND);
        world.run(SECOND);
        world.start(index, config(index, 2), &[addr(1), addr(2)]);
        world.run(10 * SECOND);
    }
    world.start_again(4, 2, &[], &memory);
    world.run(10 * SECOND);
    assert_eq!(world.holds(4, 1), Some(Liveness::Up));
    assert_eq!(world.holds(4, 3), None);
}

/// Method: the other one of two hosts loses power. Then the agent of the first one starts again. It
/// cannot know what has happened since, so it must say that it misses the other one.
#[test]
fn a_restart_does_not_hide_an_outage() {
    let mut world = World::cluster(2);
    world.power_off(2);
    world.run(30 * SECOND);
    let remembered = world.host(1).remembered.clone();
    world.kill(1);
    world.start_again(1, 2, &[addr(2)], &remembered);
    world.run(10 * SECOND);
    let node = &world.host(1).node;
    assert_eq!(node.not_met().map(|member| member.id).collect::<Vec<_>>(), [id(2)]);
    assert_eq!(node.standing().0, Standing::CutOff);
    assert_eq!((node.majority().present, node.majority().known), (1, 2));
}

/// Method: all members but one lose power at once. The last one believes that it is cut off. Its
/// operator knows better, and removes the others.
#[test]
fn the_last_member_can_forget_all_others() {
    let mut world = World::cluster(3);
    (1..=2).for_each(|index| world.power_off(index));
    world.run(30 * SECOND);
    let may = |world: &World, force| world.host(3).node.may_forget(id(1), force);
    assert_eq!(may(&world, false), Err(ForgetError::NoMajority));
    assert_eq!(may(&world, true), Ok(()));
    (1..=2).for_each(|index| world.handle(addr(3), Input::Forget(id(index))));
    world.run(SECOND);
    assert_eq!(world.host(3).node.members().count(), 0);
    assert!(world.host(3).node.majority().is_held());
    assert_eq!(world.host(3).node.standing().0, Standing::Connected);
}

/// Method: on a host that is cut off, the operator removes a member that is well. After the cut,
/// that member must be back, and no host may notice anything about it.
#[test]
fn a_wrong_order_of_a_host_that_was_cut_off_does_no_harm() {
    let mut world = World::cluster(5);
    let before = world.now;
    world.partition(&[5], &[1, 2, 3, 4], true);
    world.run(10 * SECOND);
    world.handle(addr(5), Input::Forget(id(1)));
    assert_eq!(world.holds(5, 1), None);
    world.run(SECOND);
    world.partition(&[5], &[1, 2, 3, 4], false);
    world.run(10 * SECOND);
    assert_eq!(world.holds(5, 1), Some(Liveness::Up));
    for observer in 2..=4 {
        assert_eq!(events_about(&world, observer, 1, before).len(), 0, "{observer}");
        let member = world.host(observer).node.member(id(1)).expect("known");
        assert!(member.lasted(world.now) >= 20 * SECOND, "it was up all the time");
    }
    let states: Vec<_> = events_about(&world, 5, 1, before).iter().map(|it| it.change).collect();
    assert_eq!(states, [Change::Forgotten, Change::State]);
}

/// Method: a host is switched off. Later it is on again, but its agent does not start. All members
/// must learn that, with one event each time. Before, they must not believe that it is only deaf.
#[test]
fn a_host_that_is_back_without_its_agent_is_recognised() {
    let mut world = World::cluster(5);
    let reasons = |world: &World| {
        [1, 2, 3, 4].map(|host| {
            let member = world.host(host).node.member(id(5)).expect("known");
            member.known_cause().map(|cause| cause.reason)
        })
    };
    world.power_off(5);
    world.run(10 * SECOND);
    assert_eq!(reasons(&world), [Some(Reason::Silent); 4]);
    world.start(5, config(5, 2), &[]);
    world.kill(5);
    world.run(10 * SECOND);
    assert_eq!(reasons(&world), [Some(Reason::Refused); 4]);
    world.power_off(5);
    world.run(30 * SECOND);
    assert_eq!(reasons(&world), [Some(Reason::Silent); 4], "it is off again");
    for host in 1..=4 {
        let events = world.host(host).events.iter().filter(|event| event.change == Change::Reason);
        let reasons: Vec<_> = events.filter_map(|it| Some(it.cause.as_ref()?.reason)).collect();
        assert_eq!(reasons, [Reason::Refused, Reason::Silent], "{host}");
    }
}

/// Method: most members die. The others ask each other about them, but must not do so in each beat
/// for as long as the majority is lost. They hurry again when a member returns.
#[test]
fn a_lasting_minority_rarely_asks_about_absent_members() {
    let mut world = World::cluster(9);
    (4..=9).for_each(|index| world.power_off(index));
    world.run(2 * MINUTE);
    let gossip_in_16_s = |world: &mut World| {
        world.transmissions.clear();
        world.run(16 * SECOND);
        let headers = world.transmissions.iter().flat_map(|(_, _, bytes)| Header::parse(bytes));
        headers.filter(|header| header.kind == Kind::Gossip).count()
    };
    assert_eq!(gossip_in_16_s(&mut world), 12, "three members ask twice, and get answers");

    world.start(4, config(4, 2), &[addr(1)]);
    world.run(4 * SECOND);
    let hurried = gossip_in_16_s(&mut world);
    assert!(hurried > 4 * 16, "{hurried}");
}
