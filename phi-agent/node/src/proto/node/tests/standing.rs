//! Goal: a host knows whether a fault is its own, and blames no link for it.

use std::time::Duration;

use phi_core::Timestamp;

use super::faults::assert_all_up;
use crate::proto::test_network::{Net, addr, config, id};
use crate::proto::{Change, Event, Member};

const SECOND: Duration = Duration::from_secs(1);
const ALL: [u16; 5] = [1, 2, 3, 4, 5];

/// Starts five members with a common key. The last moment of the start is `offset` later.
fn sealed_cluster(offset: Duration) -> Net {
    let mut net = Net::new();
    net.keys = Some(super::sealed::ring(&[1]));
    for index in ALL {
        net.start(index, config(index, 1), &[addr(1)]);
    }
    net.run(10 * SECOND + offset);
    net
}

/// Cuts the ways from member 3 to all others, the ways from them to it, or both.
fn cut(net: &mut Net, (outgoing, incoming): (bool, bool)) {
    for other in ALL.into_iter().filter(|index| *index != 3) {
        if outgoing {
            net.cut(3, other);
        }
        if incoming {
            net.cut(other, 3);
        }
    }
}

/// Returns how member 3 said that it stands since `since`.
fn standings(net: &Net, since: Timestamp) -> Vec<&'static str> {
    let events = net.process(3).events.iter().filter(|event| event.at >= since);
    let events = events.filter(|event| matches!(event.change, Change::Standing(_)));
    events.map(|event| event.change.as_str()).collect()
}

/// Returns all reports of broken links.
fn link_faults(net: &Net) -> Vec<(u16, &Event)> {
    let events = ALL
        .into_iter()
        .flat_map(|index| net.process(index).events.iter().map(move |event| (index, event)));
    events.filter(|(_, event)| matches!(event.change, Change::Link(_))).collect()
}

/// Method: for half a minute, member 3 cannot send, cannot receive, or neither. It must say so
/// once, and later once that it is connected again. No member may report a broken link.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_fault_of_one_host_has_one_name() {
    let faults = [(true, false, "not-heard"), (false, true, "cut-off"), (true, true, "cut-off")];
    for (outgoing, incoming, name) in faults {
        for tenths in [0, 3, 6, 9] {
            let mut net = sealed_cluster(SECOND * tenths / 10);
            let begin = net.now;
            cut(&mut net, (outgoing, incoming));
            net.run(30 * SECOND + SECOND * tenths / 7);
            assert_eq!(standings(&net, begin), [name], "{tenths}");
            net.heal();
            net.run(10 * SECOND);
            assert_eq!(standings(&net, begin), [name, "connected"], "{tenths}");
            assert_eq!(link_faults(&net), [], "{name} {tenths}");
            assert_all_up(&net, &ALL);
        }
    }
}

/// Method: the same for three to six seconds. That may be too short for an alarm.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_short_fault_of_one_host_is_no_fault_of_its_links() {
    for (outgoing, incoming) in [(true, false), (false, true), (true, true)] {
        for tenths in (30..60).step_by(3) {
            let mut net = sealed_cluster(SECOND * tenths / 70);
            cut(&mut net, (outgoing, incoming));
            net.run(SECOND * tenths / 10);
            net.heal();
            net.run(10 * SECOND);
            assert_eq!(link_faults(&net), [], "{outgoing} {incoming} {tenths}");
            assert_eq!(net.node(3).member(id(1)).map(Member::is_observed), Some(true));
        }
    }
}
