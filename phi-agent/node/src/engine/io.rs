//! What goes into the core of an agent, and what comes out of it.
//!
//! These types add the services and the findings to the input and the output of the node.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use super::embedded::roster::Update;
use super::labels::Relabelled;
use crate::findings::FindingEvent;
use crate::ident::{Name, NodeId};
use crate::proto;
use crate::readiness::Conditions;
use crate::services::verdict::Who;
use crate::services::{
    Beat, Checked, Declared, DeclaredJob, OwnCheck, Reporter, Saved, ServiceEvent,
};
use crate::wire::{Labels, Values};

#[derive(Clone, Copy, Debug)]
pub(crate) enum Input<'a> {
    /// An input that concerns only the node. Timers and the graceful leave have inputs of their
    /// own.
    Node(proto::Input<'a>),
    /// Look for the members on the disk. The keys must come first: they encrypt the hellos, and
    /// show whether the host has moved to another cluster.
    Restore,
    /// A datagram, with the address of this host that it was sent `to`. That address is secondary
    /// if this host would answer from another one.
    Datagram {
        datagram: proto::Input<'a>,
        to: SocketAddr,
        is_secondary: bool,
    },
    /// The seeds that have an address, and whether there are others.
    Seeds {
        addrs: &'a [SocketAddr],
        has_unresolved: bool,
    },
    /// The seeds as the operator wrote them.
    SeedNames(&'a BTreeSet<String>),
    Answered(&'a Answer),
    /// All that the settings declare from now on. `uid` is the agent's user.
    Declare {
        servers: &'a [Declared],
        jobs: &'a [DeclaredJob],
        uid: u32,
    },
    /// A report about a service. If another reporter holds the name, only the driver can find out
    /// whether its process still `runs`.
    Beat {
        beat: &'a Beat,
        runs: fn(Reporter) -> bool,
    },
    /// The user `uid` begins the maintenance of a service, or ends it with a time of zero.
    Maintain {
        name: &'a Name,
        uid: u32,
        time: Duration,
    },
    /// The user `uid` removes a service.
    Remove {
        name: &'a Name,
        uid: u32,
    },
    /// The new labels of this member.
    Labels(&'a Labels),
    /// The new values of this member.
    Values(&'a Values),
    /// The program of a `Cluster` has named other seeds. [`Input::Seeds`] follows.
    NewSeeds {
        has_any: bool,
    },
    /// The program knows that this member is gone for good. No majority is needed.
    Forget(NodeId),
    /// Forget ephemeral members so long after they are gone.
    ForgetAfter(Duration),
    /// What the tenure of a `Cluster` needs besides the majority.
    TenureNeeds(&'a Conditions),
    /// The disk has begun to refuse the changes of the services, or takes them again.
    Unsaved(bool),
    /// The host may have been suspended. The monotonic clock does not show that.
    Resumed {
        slept: Duration,
    },
    /// A program is about to read the services, or to ask whether something `has_failed`.
    Look {
        has_failed: Option<&'a Who>,
    },
    /// Leave gracefully, as soon as the others will believe it. Only the first order counts.
    Leave(proto::Leave),
    /// The operator does not want to wait for a confirmation of that any longer.
    StopWaiting,
    /// Ends a turn: all that arrived before `read_until` was handed in. `unix` is the wall clock,
    /// which only dates what goes to the disk and comes from there.
    Proceed {
        read_until: Timestamp,
        unix: Duration,
    },
}

#[derive(Debug)]
pub(crate) enum Output {
    /// An output of the node, but never `Timeout` or `CheckHost`.
    Node(proto::Output),
    /// Check a service on this host. Each check must get its [`Answer`].
    CheckOwn(OwnCheck),
    /// Make a TCP connection, and wait so long for the result.
    Connect(Connect, Duration),
    Service(Arc<ServiceEvent>),
    Finding(Arc<FindingEvent>),
    Relabelled(Relabelled),
    /// News for the users of a `Cluster`.
    Roster(Update),
    /// Write these services to the disk.
    SaveServices(Vec<Saved>),
    /// Note on the disk that this member has left for good.
    SaveLeft,
}

/// A TCP connect to another host, and the result that shows life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Connect {
    /// To the port of another agent, where no process listens: a living kernel refuses.
    Host(SocketAddr),
    /// To a service on another host, which accepts.
    Port(SocketAddr),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// A connect had the result that shows life. A timeout needs no answer.
    Lives(Connect),
    /// The port of a service on another host has refused the connection.
    Closed(SocketAddr),
    /// An [`OwnCheck`] has ended.
    Own(Box<Checked>),
}
