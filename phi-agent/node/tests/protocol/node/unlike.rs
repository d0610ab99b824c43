//! Goal: hosts may differ in their intervals, firewalls and uptimes.

use std::time::Duration;

use super::faults::{alarms, assert_all_up};
use super::world::{World, addr, config, id};
use phi_node::proto::{Config, Detection, Liveness};
use phi_node::wire::Interval;

const SECOND: Duration = Duration::from_secs(1);

/// Starts one member for each interval (ms).
fn cluster(intervals: &[u64], detection: Detection) -> World {
    let mut world = World::new();
    for (index, ms) in (1..).zip(intervals) {
        let mut config = Config { detection, ..config(index, 1) };
        config.identity.interval = Interval::new(Duration::from_millis(*ms)).expect("in range");
        world.start(index, config, &[addr(1)]);
    }
    world.run(10 * SECOND);
    world
}

#[test]
fn no_mix_of_intervals_raises_an_alarm() {
    let mixes: [&[u64]; 6] = [
        &[200, 3_000],
        &[200, 3_000, 3_000],
        &[3_000, 200, 200],
        &[50, 30_000, 30_000],
        &[60_000, 100, 1_000, 3_000],
        &[3_000, 3_000, 200, 3_000, 1_000, 3_000, 3_000],
    ];
    for mix in mixes {
        let mut world = cluster(mix, Detection::default());
        world.run(70 * SECOND);
        for (index, _) in (1..).zip(mix) {
            let events = world.host(index).events.iter();
            let odd = events.filter(|it| {
                it.liveness != Liveness::Up
                    || !["state", "majority-held"].contains(&it.change.as_str())
            });
            assert_eq!(odd.map(|it| it.change).collect::<Vec<_>>(), [], "{index} of {mix:?}");
        }
    }
}

#[test]
fn a_reason_stays_although_refusals_are_rate_limited() {
    let mut world = cluster(&[200; 3], Detection::default());
    world.kill(3);
    world.run(SECOND);
    world.refusal_spacing = SECOND;
    world.run(20 * SECOND);
    assert_eq!(world.host(1).count("reason-changed"), 0);
    world.power_off(3);
    world.run(10 * SECOND);
    assert_eq!(world.host(1).count("reason-changed"), 1);
}

/// Method: for a second, a firewall rejects all datagrams to member 3.
#[test]
fn untrusted_refusals_bring_no_member_down() {
    for is_trusted in [true, false] {
        let mut world =
            cluster(&[1_000; 3], Detection::default().with_trusted_refusals(is_trusted));
        world.pause(3, SECOND);
        world.on_arrival = Some(|world, from, to, bytes| {
            let sender = [1, 2].into_iter().find(|index| addr(*index) == from && to == addr(3));
            if let Some(index) = sender {
                world.refuse(index, to, bytes);
            }
        });
        world.run(SECOND * 99 / 100);
        world.on_arrival = None;
        world.run(10 * SECOND);
        assert_all_up(&world, &[1, 2, 3]);
        assert_eq!(alarms(&world, 1).is_empty(), !is_trusted);
        world.kill(3);
        world.run(5 * SECOND);
        assert_eq!(world.holds(1, 3), Some(Liveness::Down));
    }
}

#[test]
fn an_agent_can_be_older_than_the_host_that_asks() {
    let mut world = World::cluster(2);
    world.boot(3, &[addr(1)]);
    world.run(SECOND);
    let node = &world.host(3).node;
    let runs_for =
        node.member(id(1)).and_then(|it| it.runs_for(node.started().saturating_add(SECOND)));
    assert!(runs_for > Some(10 * SECOND), "{runs_for:?}");
}
