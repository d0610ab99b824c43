//! Faults of hosts and their processes. `world/faults.rs` makes them happen.

use std::time::Duration;

use super::{Action, FaultKind, Keys, Targets};

/// The highest number of a key.
pub(in crate::sim) const KEY_MAX: u8 = 8;

/// What a fault does to each of its hosts. [`HOST_FAULTS`] explains each one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sim) enum HostFault {
    Pause,
    Slow { late: Duration },
    Starve,
    Busy { cost: Duration },
    Suspend,
    Crash,
    CrashForgetting,
    HostDeath,
    DeathOfRing,
    CutFromRing,
    CutFromOthers,
    Firewall,
    Restart,
    RestartStorm { every: Duration },
    Move,
    SwapAddresses,
    Join,
    Leave { back_within: Option<Duration> },
    Forget,
    CopyIdentity,
    ClockStep,
    Drift { ppm: i32 },
    Lie { every: Duration },
    ChangeKey { change: KeyChange, within: Duration },
}

/// A change of the key directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sim) enum KeyChange {
    Add(u8),
    Remove(u8),
}

/// All faults of hosts.
///
/// Random scenarios pick by place, so a new row that they can draw changes what their seeds mean.
pub(super) const HOST_FAULTS: &[FaultKind] = &[
    FaultKind {
        name: "pause",
        meaning: "the process stops (SIGSTOP) and later continues; its socket fills, its clock \
                  goes on",
        is_instant: false,
        read: |keys| Action::Host(keys.hosts(), HostFault::Pause),
        random: Some(|random| Action::Host(random.hosts(), HostFault::Pause)),
    },
    FaultKind {
        name: "slow",
        meaning: "each wake-up of the process is late by up to `late`",
        is_instant: false,
        read: |keys| Action::Host(keys.hosts(), HostFault::Slow { late: keys.length("late") }),
        random: Some(|random| {
            Action::Host(random.hosts(), HostFault::Slow { late: random.ms(20, 2_000) })
        }),
    },
    FaultKind {
        name: "starve",
        meaning: "the host has no CPU time: 95 % of wake-ups are up to 50 ms late, 4 % up to 1 s, \
                  1 % up to 3 s",
        is_instant: false,
        read: |keys| Action::Host(keys.hosts(), HostFault::Starve),
        random: Some(|random| Action::Host(random.hosts(), HostFault::Starve)),
    },
    FaultKind {
        name: "busy",
        meaning: "the process needs the time `cost` for each datagram that it reads or sends",
        is_instant: false,
        read: |keys| Action::Host(keys.hosts(), HostFault::Busy { cost: keys.length("cost") }),
        random: None,
    },
    FaultKind {
        name: "suspend",
        meaning: "the virtual machine stands still, with its clock; datagrams to it are lost",
        is_instant: false,
        read: |keys| Action::Host(keys.hosts(), HostFault::Suspend),
        random: Some(|random| Action::Host(random.hosts(), HostFault::Suspend)),
    },
    FaultKind {
        name: "crash",
        meaning: "the process ends, and its host answers \"port unreachable\"; it starts again at \
                  the end",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::Crash),
        random: Some(|random| Action::Host(random.hosts(), HostFault::Crash)),
    },
    FaultKind {
        name: "crash-forgetting",
        meaning: "like crash, but the process finds an older state directory when it starts again",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::CrashForgetting),
        random: Some(|random| Action::Host(random.hosts(), HostFault::CrashForgetting)),
    },
    FaultKind {
        name: "host-death",
        meaning: "the host falls silent, and boots again at the end",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::HostDeath),
        random: Some(|random| Action::Host(random.hosts(), HostFault::HostDeath)),
    },
    FaultKind {
        name: "death-of-a-ring",
        meaning: "the host and all its observers fall silent permanently",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::DeathOfRing),
        random: None,
    },
    FaultKind {
        name: "cut-from-its-ring",
        meaning: "nothing passes between the host and those that are its observers now",
        is_instant: false,
        read: |keys| Action::Host(keys.hosts(), HostFault::CutFromRing),
        random: None,
    },
    FaultKind {
        name: "cut-from-the-others",
        meaning: "the host reaches only those that are its observers now",
        is_instant: false,
        read: |keys| Action::Host(keys.hosts(), HostFault::CutFromOthers),
        random: None,
    },
    FaultKind {
        name: "firewall",
        meaning: "the host drops all that comes to the agent's port; its services stay reachable",
        is_instant: false,
        read: |keys| Action::Host(keys.hosts(), HostFault::Firewall),
        random: None,
    },
    FaultKind {
        name: "restart",
        meaning: "the process ends and starts again 50 ms to 1 s later",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::Restart),
        random: Some(|random| Action::Host(random.hosts(), HostFault::Restart)),
    },
    FaultKind {
        name: "restart-storm",
        meaning: "the process restarts again and again, with `every` between two restarts",
        is_instant: false,
        read: |keys| {
            Action::Host(keys.hosts(), HostFault::RestartStorm { every: keys.period("every") })
        },
        random: Some(|random| {
            Action::Host(random.hosts(), HostFault::RestartStorm { every: random.ms(1_500, 6_000) })
        }),
    },
    FaultKind {
        name: "move",
        meaning: "the host gets a new address; its process continues",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::Move),
        random: Some(|random| Action::Host(random.hosts(), HostFault::Move)),
    },
    FaultKind {
        name: "swap-addresses",
        meaning: "each host gets the address of another one of them, as from DHCP",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::SwapAddresses),
        random: None,
    },
    FaultKind {
        name: "join",
        meaning: "the member is absent at first, starts now, and leaves at the end",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::Join),
        random: None,
    },
    FaultKind {
        name: "leave",
        meaning: "the member leaves gracefully; it starts again at the end",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::Leave { back_within: None }),
        random: Some(|random| Action::Host(random.hosts(), HostFault::Leave { back_within: None })),
    },
    FaultKind {
        name: "away",
        meaning: "the member says that it will be back within `within`; it starts again at the end",
        is_instant: true,
        read: |keys| {
            let back_within = Some(keys.length("within"));
            Action::Host(keys.hosts(), HostFault::Leave { back_within })
        },
        random: Some(|random| {
            let back_within = Some(random.ms(5_000, 60_000));
            Action::Host(random.hosts(), HostFault::Leave { back_within })
        }),
    },
    FaultKind {
        name: "forget",
        meaning: "an operator forgets the member, on a host that sees a majority and knows that it \
                  is gone",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::Forget),
        random: None,
    },
    FaultKind {
        name: "copy-identity",
        meaning: "one more host starts with a copy of the member's state directory",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::CopyIdentity),
        random: None,
    },
    FaultKind {
        name: "clock-step",
        meaning: "the wall clock jumps, which must change nothing",
        is_instant: true,
        read: |keys| Action::Host(keys.hosts(), HostFault::ClockStep),
        random: Some(|random| Action::Host(random.hosts(), HostFault::ClockStep)),
    },
    FaultKind {
        name: "drift",
        meaning: "the monotonic clock runs fast by `ppm` parts per million, or slow if negative",
        is_instant: false,
        read: |keys| {
            Action::Host(
                keys.hosts(),
                HostFault::Drift { ppm: keys.number("ppm", -200_000..=200_000) },
            )
        },
        random: Some(|random| {
            Action::Host(
                random.hosts(),
                HostFault::Drift { ppm: random.below(40_001).cast_signed() - 20_000 },
            )
        }),
    },
    FaultKind {
        name: "lie",
        meaning: "the member lies to all others, with `every` between two rounds",
        is_instant: false,
        read: |keys| Action::Host(keys.hosts(), HostFault::Lie { every: keys.period("every") }),
        random: None,
    },
    FaultKind {
        name: "add-key",
        meaning: "the host gets the key with the number `key`, at a random moment `within` this \
                  time; a host that is switched off misses it",
        is_instant: true,
        read: |keys| change_key(keys, KeyChange::Add),
        random: None,
    },
    FaultKind {
        name: "remove-key",
        meaning: "the host loses the key with the number `key`, at a random moment `within` this \
                  time",
        is_instant: true,
        read: |keys| change_key(keys, KeyChange::Remove),
        random: None,
    },
];

fn change_key(keys: &mut Keys, change: fn(u8) -> KeyChange) -> Action<Targets> {
    let change = change(keys.number("key", 0..=KEY_MAX));
    Action::Host(keys.hosts(), HostFault::ChangeKey { change, within: keys.length("within") })
}
