//! What happens in a world, as the checkers, the summary and the story see it.

use std::net::IpAddr;
use std::time::Duration;

use phi_core::Timestamp;
use serde::Serialize;

use super::listing::Listing;
use super::place::HostId;
use crate::ident::{Incarnation, NodeId};
use crate::proto::{Majority, Step, Suspicion, WaitReason};

/// The state that one member reports for another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
#[expect(clippy::exhaustive_enums, reason = "the states of the protocol")]
pub enum State {
    /// It is up.
    Alive,
    /// An observer accuses it.
    Suspect,
    /// It said that it would be back soon.
    Away,
    /// A majority of its observers accused it, or it was not back in time.
    Down,
    /// It left gracefully.
    Left,
}

impl State {
    /// Returns true for a member that counts as living.
    #[must_use]
    pub const fn is_present(self) -> bool {
        matches!(self, Self::Alive | Self::Suspect)
    }

    /// Returns the name for all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Alive => "alive",
            Self::Suspect => "suspect",
            Self::Away => "away",
            Self::Down => "down",
            Self::Left => "left",
        }
    }
}

/// One member changes the state that it reports for another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change {
    /// The time.
    pub at: Timestamp,
    /// The member that reports.
    pub observer: usize,
    /// The member that the report is about.
    pub subject: usize,
    /// The number of the event.
    pub number: u64,
    /// The new state.
    pub state: State,
    /// The incarnation of the subject.
    pub incarnation: Incarnation,
}

/// One line in the story of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "readers of the story match both")]
pub enum Moment {
    /// A fault began or ended.
    Fault {
        /// The time.
        at: Timestamp,
        /// The fault and its targets.
        text: String,
    },
    /// A member reported a new state.
    Change(Change),
}

/// A finding of one member begins or ends.
#[derive(Debug)]
pub(super) struct Named {
    pub(super) at: Duration,
    pub(super) observer: usize,
    pub(super) finding: crate::findings::Finding,
}

/// Something that checkers look at.
#[derive(Clone, Copy, Debug)]
pub(super) enum Observation<'a> {
    /// A member reported a new state.
    Change(Change),
    /// A member does not have the current record of another one that runs.
    WrongRecord { observer: usize, subject: usize },
    /// The lists of a member differ from what its events add up to.
    WrongReplica { observer: usize, text: &'a str },
    /// A member sent an event that reports no state.
    OtherEvent { observer: usize, number: u64 },
    /// A member sent an event about a member that does not exist.
    UnknownMember { observer: usize, id: NodeId },
    /// A look at the table of a member, and at the number of its last event.
    Table { observer: usize, rows: &'a [Entry], last_event: u64 },
    /// The members in that table whose level of suspicion is above 0.
    Levels { observer: usize, raised: &'a [(usize, Suspicion)] },
    /// The incarnation that a member has.
    Incarnation { host: usize, incarnation: Incarnation },
    /// A process ran: the most outputs for one input, the longest datagram, and all that it sent.
    Turn { host: usize, outputs: usize, datagram_bytes: usize, sent_bytes: u64 },
    /// So many of the bytes that a process has sent in its turn were tables and records.
    Repairs { host: usize, sent_bytes: u64 },
    /// A process ran, and says that it is one of the few that collect proofs of the majority.
    Collects { host: usize },
    /// A process ran: whether it says that it is connected, and how it counts the members.
    Count { host: usize, is_connected: bool, majority: Majority },
    /// A step of a verdict waits for another reason, or no longer waits.
    Wait(WaitNews),
    /// A pause of the process on `host` begins or ends.
    Pause { host: usize, begins: bool },
    /// An agent has ended after a graceful leave. Embedded members wait for no confirmation, and
    /// are left out.
    Stop(Stop<'a>),
    /// The truth about a program, once a second.
    Program(ProgramFact),
    /// A member was asked whether a service has failed.
    Failure(Answer),
    /// A member sent an event about a service.
    Service(ServiceNews),
    /// The program of an embedded member has looked at its list.
    List(&'a Listing),
    /// That program has set its values to `number`.
    Published { host: usize, number: u64 },
    /// A twin of `host` looks like its successor, so some members may count only one of the two.
    TakenForReplaced { host: usize },
    /// A deploy has taken a step.
    Deploy(DeployNews),
    /// No member has joined or left for so long that all must count the same, or nearly.
    HadTimeToConverge,
    /// The list of `reader` has the member on `subject`, or one of its servers, at `ip`.
    Target { reader: HostId, subject: HostId, ip: IpAddr },
    /// Time passed.
    Tick,
}

impl Observation<'_> {
    /// Returns the change, if a member has reported another one as down.
    pub(super) fn verdict(&self) -> Option<Change> {
        let Self::Change(change) = *self else { return None };
        (change.state == State::Down).then_some(change)
    }
}

/// What the verdict of `observer` about `subject` waits for in one step, if it still does.
#[derive(Clone, Copy, Debug)]
pub(super) struct WaitNews {
    pub(super) observer: usize,
    pub(super) subject: usize,
    pub(super) step: Step,
    pub(super) reason: Option<WaitReason>,
}

/// How the graceful leave of the agent on `host` has ended.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Stop<'a> {
    pub(super) host: usize,
    pub(super) confirmed_by: Option<usize>,
    /// Whether it says that it had no member to tell.
    pub(super) is_alone: bool,
    /// The plan of each of its programs, when it was told to leave.
    pub(super) plans: &'a [Plan],
}

/// What checkers learn about a deploy.
#[derive(Clone, Copy, Debug)]
pub(super) enum DeployNews {
    Begins {
        keeps_majority: bool,
    },
    /// The pod on this host has started, and has its seeds.
    Started(usize),
    /// The deploy is long over, and its dead have expired or were forgotten.
    Settled,
}

/// The truth about the program with `number` on `host`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct ProgramFact {
    pub(super) host: usize,
    pub(super) number: usize,
    pub(super) works: bool,
    /// Whether it has worked since the last fact. After a boot, it can die before the first one.
    pub(super) has_worked: bool,
    /// Whether it has ended unplanned, perhaps with its host.
    pub(super) is_dead: bool,
    /// Whether it has a reporter that runs, or needs none.
    pub(super) is_reported: bool,
    pub(super) has_port: bool,
    /// Whether a firewall drops what comes to its agent.
    pub(super) is_firewalled: bool,
    /// How often its host has changed its address.
    pub(super) moves: u8,
    pub(super) plan: Plan,
    /// How much later than usual its death may be known.
    pub(super) delay: Duration,
}

/// Why a program must not count as failed, whatever happens to it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Plan {
    #[default]
    None,
    /// Its agent knows that it has ended as planned.
    Ended,
    /// Its agent knows that it is in maintenance, at least until then.
    Maintenance(Timestamp),
    /// Its agent was told to leave for maintenance, and is not overdue.
    OfHost,
}

/// What `phi wait … failed` says at an observer: about one service, and about its host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct Answer {
    pub(super) observer: usize,
    pub(super) has_majority: bool,
    pub(super) host: usize,
    pub(super) number: usize,
    pub(super) failed: bool,
    pub(super) host_failed: bool,
    /// Whether the question without a host gets a yes, while the agent of `host` has long listed
    /// this instance as up.
    pub(super) is_overlooked: bool,
}

/// An event of `observer` about the program with `number` on `host`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ServiceNews {
    pub(super) observer: usize,
    pub(super) host: usize,
    pub(super) number: usize,
    /// Whether the service is up, has ended, or is not listed any more.
    pub(super) ends_outage: bool,
    pub(super) is_newly_failed: bool,
}

/// A row of a table, with the host of its member. `None` means that the member does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) subject: Option<usize>,
    pub(super) state: State,
    pub(super) incarnation: Incarnation,
}

/// A broken promise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Violation {
    /// The time since the start of the simulation.
    #[serde(serialize_with = "seconds")]
    pub at: Duration,
    /// The checker that found it.
    pub checker: &'static str,
    /// What is wrong.
    pub text: String,
}

fn seconds<S: serde::Serializer>(at: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_f64(at.as_secs_f64())
}
