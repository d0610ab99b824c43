//! A piece of work in progress, and the steps that it can have.

use std::collections::VecDeque;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::Name;
use crate::proto::Leave;
use crate::sim::place::HostId;

/// A piece of work in progress.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) work: Work,
    pub(super) host: HostId,
    pub(super) service: Option<Name>,
    pub(super) steps: VecDeque<Step>,
    /// When to try the next step.
    pub(super) due: Timestamp,
    /// When the last step was done.
    pub(super) progressed: Timestamp,
    /// Whether it has made the agent leave permanently.
    pub(super) has_left: bool,
    /// Whether it has stopped or started an agent with a bad disk or a wrong clock.
    pub(super) has_trouble: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Work {
    Restart,
    Rename,
    Reboot,
    /// A service starts after a reboot.
    SlowStart,
    Maintenance,
    /// A service ends as planned, and starts again.
    Deploy,
    Reload,
    KeyChange,
    Join,
    Retire,
    Replace,
}

impl Work {
    /// Returns whether the host is absent for a time, and counts against the majority.
    pub(super) const fn takes_out(self) -> bool {
        matches!(self, Self::Restart | Self::Rename | Self::Reboot)
    }

    /// Returns whether the host is not a member yet, or soon no more.
    pub(super) const fn is_turnover(self) -> bool {
        matches!(self, Self::Join | Self::Retire | Self::Replace)
    }
}

/// A step is about the host and the service of its job, unless it names another host.
#[derive(Clone, Debug)]
pub(super) enum Step {
    Wait(Duration),
    StopAgent(Leave),
    AwaitExit,
    StartAgent,
    AwaitAgent,
    /// Waits until this host knows all the others. `phi` says that all is well only later.
    AwaitJoined,
    Rename,
    Relabel,
    Reload(HostId),
    KillPrograms,
    PowerOff,
    PowerOn,
    /// Sets up a host with an empty disk, and starts its programs.
    Install(Option<Name>),
    /// Takes the declared services out of the settings, and stops them.
    RemoveDeclared,
    /// Stops all other services cleanly.
    EndReported,
    Discard,
    /// Discards the host, and goes on with a new one.
    Succeed(Successor),
    CopySeeds(HostId),
    CopyKey(HostId),
    /// Runs `phi key` on each host, until no member uses the old key.
    AwaitOldKeyUnused,
    GiveUpOldKey,
    DeleteOldKeys(HostId),
    Maintain(Duration),
    End,
    Kill,
    /// Starts the service, which does not work yet.
    Launch,
    BecomeReady,
}

/// What a new ephemeral host takes over from the one that it replaces.
#[derive(Clone, Copy, Debug)]
pub(super) struct Successor {
    pub(super) keeps_name: bool,
    pub(super) keeps_address: bool,
}
