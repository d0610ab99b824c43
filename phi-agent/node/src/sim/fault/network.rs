//! Faults of the network. `network/effect.rs` makes them happen.

use super::{Action, FaultKind, Targets};
use crate::sim::network::delay::Delay;
use crate::sim::network::effect::{Bursts, Effect, Narrow};
use crate::sim::network::rule::Ways;

/// All faults of the network.
///
/// Random scenarios pick by place, so a new row that they can draw changes what their seeds mean.
pub(super) const NETWORK_FAULTS: &[FaultKind] = &[
    FaultKind {
        name: "cut",
        meaning: "no datagram arrives",
        is_instant: false,
        read: |keys| Action::Network(keys.ways(), Effect::Cut),
        random: Some(|random| Action::Network(random.single_way(), Effect::Cut)),
    },
    FaultKind {
        name: "mute",
        meaning: "no datagram leaves the host",
        is_instant: false,
        read: |keys| Action::Network(Ways::OneWay(keys.hosts(), Targets::All), Effect::Cut),
        random: Some(|random| {
            Action::Network(Ways::OneWay(random.hosts(), random.all()), Effect::Cut)
        }),
    },
    FaultKind {
        name: "deaf",
        meaning: "no datagram reaches the host",
        is_instant: false,
        read: |keys| Action::Network(Ways::OneWay(Targets::All, keys.hosts()), Effect::Cut),
        random: Some(|random| {
            Action::Network(Ways::OneWay(random.all(), random.hosts()), Effect::Cut)
        }),
    },
    FaultKind {
        name: "partition",
        meaning: "no datagram gets from one group to another",
        is_instant: false,
        read: |keys| Action::Network(keys.groups(), Effect::Cut),
        random: Some(|random| Action::Network(random.groups(), Effect::Cut)),
    },
    FaultKind {
        name: "clog",
        meaning: "datagrams wait, and all arrive at the end",
        is_instant: false,
        read: |keys| Action::Network(keys.ways(), Effect::Clog),
        random: Some(|random| Action::Network(random.ways(), Effect::Clog)),
    },
    FaultKind {
        name: "loss",
        meaning: "each datagram is lost with the probability `share`",
        is_instant: false,
        read: |keys| Action::Network(keys.ways(), Effect::Loss { share: keys.share() }),
        random: Some(|random| {
            Action::Network(random.ways(), Effect::Loss { share: random.share() })
        }),
    },
    FaultKind {
        name: "bursts",
        meaning: "each way is good for a while, then loses everything for a while; `good` and \
                  `bad` are the mean times",
        is_instant: false,
        read: |keys| {
            Action::Network(
                keys.ways(),
                Effect::Bursts(Bursts { good: keys.period("good"), bad: keys.period("bad") }),
            )
        },
        random: Some(|random| {
            Action::Network(
                random.ways_without_share(),
                Effect::Bursts(Bursts { good: random.ms(2_000, 20_000), bad: random.ms(10, 500) }),
            )
        }),
    },
    FaultKind {
        name: "bandwidth",
        meaning: "each way carries `rate` bytes a second; datagrams that would wait longer than \
                  `queue` are lost",
        is_instant: false,
        read: |keys| {
            Action::Network(
                keys.ways(),
                Effect::Bandwidth(Narrow {
                    rate: keys.number("rate", 0..=u64::MAX),
                    wait_max: keys.length("queue"),
                }),
            )
        },
        random: Some(|random| {
            Action::Network(
                random.ways_without_share(),
                Effect::Bandwidth(Narrow {
                    rate: u64::from(500 + random.below(20_000)),
                    wait_max: random.ms(50, 2_000),
                }),
            )
        }),
    },
    FaultKind {
        name: "delay",
        meaning: "delays have a lognormal distribution with `median` and `sigma`",
        is_instant: false,
        read: |keys| {
            Action::Network(
                keys.ways(),
                Effect::Delay(Delay::LogNormal {
                    median: keys.length("median"),
                    sigma: keys.number("sigma", 0.01..=10.0),
                    spikes: 0.0,
                }),
            )
        },
        random: Some(|random| {
            Action::Network(
                random.ways_without_share(),
                Effect::Delay(Delay::LogNormal {
                    median: random.ms(1, 150),
                    sigma: random.unit(),
                    spikes: 0.0,
                }),
            )
        }),
    },
    FaultKind {
        name: "heavy-tail",
        meaning: "delays have a Pareto distribution with `median` and `alpha`",
        is_instant: false,
        read: |keys| {
            Action::Network(
                keys.ways(),
                Effect::Delay(Delay::Heavy {
                    median: keys.length("median"),
                    alpha: keys.number("alpha", 0.01..=10.0),
                }),
            )
        },
        random: Some(|random| {
            Action::Network(
                random.ways_without_share(),
                Effect::Delay(Delay::Heavy {
                    alpha: 1.1 + random.unit(),
                    median: random.ms(1, 50),
                }),
            )
        }),
    },
    FaultKind {
        name: "duplicate",
        meaning: "a `share` of datagrams arrives twice",
        is_instant: false,
        read: |keys| Action::Network(keys.ways(), Effect::Duplicate { share: keys.share() }),
        random: Some(|random| {
            Action::Network(random.ways(), Effect::Duplicate { share: random.share() })
        }),
    },
    FaultKind {
        name: "late-copies",
        meaning: "a `share` of datagrams arrives again, up to `by` later",
        is_instant: false,
        read: |keys| {
            Action::Network(
                keys.ways(),
                Effect::LateCopies { share: keys.share(), by: keys.length("by") },
            )
        },
        random: None,
    },
    FaultKind {
        name: "reorder",
        meaning: "a `share` of datagrams is held back by up to `by`, so that later ones overtake \
                  them",
        is_instant: false,
        read: |keys| {
            Action::Network(
                keys.ways(),
                Effect::Reorder { share: keys.share(), by: keys.length("by") },
            )
        },
        random: Some(|random| {
            Action::Network(
                random.ways(),
                Effect::Reorder { share: random.share(), by: random.ms(1, 900) },
            )
        }),
    },
    FaultKind {
        name: "flip",
        meaning: "one bit flips in a `share` of datagrams",
        is_instant: false,
        read: |keys| Action::Network(keys.ways(), Effect::Flip { share: keys.share() }),
        random: Some(|random| {
            Action::Network(random.ways(), Effect::Flip { share: random.share() })
        }),
    },
    FaultKind {
        name: "truncate",
        meaning: "a `share` of datagrams loses its end",
        is_instant: false,
        read: |keys| Action::Network(keys.ways(), Effect::Truncate { share: keys.share() }),
        random: Some(|random| {
            Action::Network(random.ways(), Effect::Truncate { share: random.share() })
        }),
    },
];
