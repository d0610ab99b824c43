//! The states of a host and of its agent, on which the facts about its servers depend.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Agent {
    /// It has never run in this cluster.
    Spare,
    /// It is new, and none of its seeds runs.
    Joining,
    Runs,
    /// It has announced its return.
    Stopped,
    /// It has crashed, and the other members can tell.
    Crashed,
    /// It hangs, its host has lost power, or it has crashed on a host that drops ICMP.
    Silent,
    /// It was silent, and then a watchdog killed it.
    Killed,
    Left,
    Forgotten,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Power {
    On,
    Hung,
    Off,
}
