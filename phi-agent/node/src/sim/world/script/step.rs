//! All that a script can do. [`effects`](super::effects) says what each step does to the world, and
//! the [`ledger`](super::ledger) what it means for the truth.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use super::AWAY_ON_STOP;
use crate::engine::Disk;
use crate::ident::Name;
use crate::proto::Leave;
use crate::services::{Beat, DeclaredJob};
use crate::sim::place::Hosts;
use crate::sim::workload::Program;
use crate::wire::Labels;

/// `systemctl stop phi`.
pub(crate) const SIGTERM: Step = Step::StopAgent(Leave::Restart(AWAY_ON_STOP));

named! {
    /// One thing that happens to a [`Target`].
    enum Step {
        /// The host gets a new identity, an empty disk, and no services.
        Install = "install",
        /// Neither the agent nor the servers start by themselves.
        PowerOn = "power-on",
        PowerOff = "power-off",
        /// Only the kernel runs. It accepts connections, which no process answers.
        Hang = "hang",
        Resume = "resume",
        Restore(Box<Snapshot>) = "restore",
        NewAddress = "new-address",
        /// The host swaps its address with that one.
        TakeAddress(usize) = "take-address",

        Set(Setting) = "set",
        Reload = "reload",
        StartAgent = "start-agent",
        StopAgent(Leave) = "stop-agent",
        KillAgent = "kill-agent",
        /// `phi forget`, on the first host that accepts it.
        Forget = "forget",

        /// No packet passes between the host and those, until [`Heal`](Self::Heal).
        Cut(Hosts) = "cut",
        Heal = "heal",
        /// A firewall blocks phi's port between the host and that one. Other ports stay open.
        BlockPort(usize) = "block-port",
        DropIcmp = "drop-icmp",
        /// A firewall limits the rate of connections to the host's servers.
        LimitRate = "limit-rate",
        /// All links of all hosts lose this share of their packets.
        Lose(f64) = "loss",

        AddServer(Box<Program>) = "add-server",
        RemoveServer = "remove-server",
        StartServer = "start-server",
        /// The server starts, and does not work until [`StartServer`](Self::StartServer).
        Load = "load",
        /// The same, but its port is open meanwhile.
        WarmUp = "warm-up",
        /// The same, but its program reports that it runs while its port is closed.
        OpenLate = "open-late",
        StopServer = "stop-server",
        /// The shutdown of its host stops its unit.
        StopInShutdown = "stop-in-shutdown",
        CrashServer = "crash-server",
        /// The server ends together with its `phi beat`.
        KillServer = "kill-server",
        /// The server fails its check, and still serves.
        FailCheck = "fail-check",
        PassCheck = "pass-check",
        Maintain(Duration) = "maintain",

        /// Adds a job to the settings, or changes its times.
        DeclareJob(DeclaredJob) = "declare-job",
        RemoveJobs = "remove-jobs",
        MaintainJob(Name, Duration) = "maintain",
        /// The `phi beat` of a run reports to the agent.
        ReportRun(Box<Beat>) = "end-run",
    }
}

/// A change of the agent's files. It needs a reload or a start, except for the seeds.
#[derive(Clone, Debug)]
pub(crate) enum Setting {
    Name(Name),
    Labels(Labels),
    /// The hosts behind the name of the seeds.
    Seeds(Vec<usize>),
    Keys(BTreeSet<u8>),
    /// `None` is the cluster of the scenario.
    Cluster(Option<Name>),
}

/// A copy of a host's disk.
#[derive(Clone, Debug)]
pub(crate) struct Snapshot {
    pub(crate) disk: Disk,
    pub(crate) starts: u64,
}

/// What a step hits: a host with all its servers, or only the server with this number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Target {
    pub(crate) host: usize,
    pub(crate) server: Option<usize>,
}

impl Step {
    /// Returns its line in the story, or `None` for a step that would only clutter it.
    pub(super) fn describe(&self) -> Option<String> {
        Some(match self {
            Self::Set(Setting::Seeds(_)) => return None,
            Self::ReportRun(beat) => format!("{} ends with {:?}", beat.name, beat.program_end?),
            Self::AddServer(program) => program.to_string(),
            Self::Cut(others) => format!("Cut from {others}"),
            Self::Restore(snapshot) => format!("Restore start {}", snapshot.starts),
            _ => format!("{self:.1?}"),
        })
    }
}

impl From<usize> for Target {
    fn from(host: usize) -> Self {
        Self { host, server: None }
    }
}

impl fmt::Debug for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", self.host)?;
        self.server.iter().try_for_each(|number| write!(f, "/s{number}"))
    }
}
