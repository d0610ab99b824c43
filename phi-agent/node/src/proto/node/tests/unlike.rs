//! Goal: hosts may differ in their intervals, firewalls and uptimes.

use std::time::Duration;

use super::faults::{alarms, assert_all_up};
use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Config, Detection, Liveness};
use crate::wire::Interval;

const SECOND: Duration = Duration::from_secs(1);

/// Starts one member for each interval (ms).
fn cluster(intervals: &[u64], detection: Detection) -> Net {
    let mut net = Net::new();
    for (index, ms) in (1..).zip(intervals) {
        let mut config = Config { detection, ..config(index, 1) };
        config.identity.interval = Interval::new(Duration::from_millis(*ms)).expect("in range");
        net.start(index, config, &[addr(1)]);
    }
    net.run(10 * SECOND);
    net
}

#[test]
#[ignore = "long: .ci/run"]
fn long_no_mix_of_intervals_raises_an_alarm() {
    let mixes: [&[u64]; 6] = [
        &[200, 3_000],
        &[200, 3_000, 3_000],
        &[3_000, 200, 200],
        &[50, 30_000, 30_000],
        &[60_000, 100, 1_000, 3_000],
        &[3_000, 3_000, 200, 3_000, 1_000, 3_000, 3_000],
    ];
    for mix in mixes {
        let mut net = cluster(mix, Detection::default());
        net.run(70 * SECOND);
        for (index, _) in (1..).zip(mix) {
            let events = net.process(index).events.iter();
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
    let mut net = cluster(&[200; 3], Detection::default());
    net.kill(3);
    net.run(SECOND);
    net.refusal_spacing = SECOND;
    net.run(20 * SECOND);
    assert_eq!(net.process(1).count("reason-changed"), 0);
    net.power_off(3);
    net.run(10 * SECOND);
    assert_eq!(net.process(1).count("reason-changed"), 1);
}

/// Method: for a second, a firewall rejects all datagrams to member 3.
#[test]
fn untrusted_refusals_bring_no_member_down() {
    for is_trusted in [true, false] {
        let mut net = cluster(&[1_000; 3], Detection::default().with_trusted_refusals(is_trusted));
        net.pause(3, SECOND);
        net.on_arrival = Some(|net, from, to, bytes| {
            let sender = [1, 2].into_iter().find(|index| addr(*index) == from && to == addr(3));
            if let Some(index) = sender {
                net.refuse(index, to, bytes);
            }
        });
        net.run(SECOND * 99 / 100);
        net.on_arrival = None;
        net.run(10 * SECOND);
        assert_all_up(&net, &[1, 2, 3]);
        assert_eq!(alarms(&net, 1).is_empty(), !is_trusted);
        net.kill(3);
        net.run(5 * SECOND);
        assert_eq!(net.holds(1, 3), Some(Liveness::Down));
    }
}

#[test]
fn an_agent_can_be_older_than_the_host_that_asks() {
    let mut net = Net::cluster(2);
    net.boot(3, &[addr(1)]);
    net.run(SECOND);
    let node = net.node(3);
    let runs_for = node.member(id(1)).and_then(|it| it.runs_for(node.started() + SECOND));
    assert!(runs_for > Some(10 * SECOND), "{runs_for:?}");
}
