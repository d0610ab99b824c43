//! Defines what goes into a node and what comes out of it.
//!
//! A node does no IO, so that the same code runs in an agent and in the simulator. When a heartbeat
//! of `db1` reaches `web1`, the program around the node, its *driver*, hands that in as an
//! [`Input`]. The node answers with [`Output`]s, such as a datagram to send or an [`Event`] to
//! report.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::{Phi, Timestamp};
use thiserror::Error;

pub use super::change::{Change, Fault};
use super::state::Liveness;
pub use super::state::{Majority, Standing};
use crate::ident::{Incarnation, Name, NodeId};
use crate::seal::Ring;
use crate::wire::{Cause, Interval, Labels, Presence, Refusal, Report};

/// The most members, saved by the last process, that a node contacts when it starts.
///
/// One that answers is enough to find the cluster again. A higher limit would contact much of a
/// large cluster at once, and with a lower one, all the chosen members are more likely to be off.
pub const REMEMBERED_MAX: usize = 64;

/// The most *seeds*: configured addresses through which a node joins.
///
/// A node keeps trying a handshake with a silent seed forever, so a long list must not become a
/// flood.
pub const SEEDS_MAX: usize = 64;

/// The most members whose heartbeats a user can record at a time.
///
/// Each of their heartbeats causes an output, so the limit bounds the driver's extra work.
pub const LISTENED_MAX: usize = 16;

/// Something that the node must handle.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::exhaustive_enums, reason = "the contract of the drivers")]
pub enum Input<'a> {
    /// A datagram arrived. Any bytes are safe.
    Datagram {
        /// The address that it came from.
        from: SocketAddr,
        /// When the network delivered it, at most `now`.
        arrived: Timestamp,
        /// Its content.
        bytes: &'a [u8],
    },
    /// The kernel received an ICMP message "port unreachable" for a datagram of this node.
    Unreachable {
        /// The address that the datagram was sent to.
        to: SocketAddr,
        /// The first bytes of the datagram, as the ICMP message quotes them. Any bytes are safe.
        quoted: &'a [u8],
    },
    /// The time of the last [`Output::Timeout`] has come. An early call does no harm.
    Timer {
        /// All that arrived before this time was handed in. It is the present time, unless a flood
        /// leaves datagrams unread. The node judges no member for a silence that is later.
        read_until: Timestamp,
    },
    /// Use these seeds from now on, at most [`SEEDS_MAX`] of them.
    Seeds(&'a [SocketAddr]),
    /// Leave gracefully. [`Output::Stopped`] follows within about half an interval.
    Leave {
        /// The node will be back within this time, at most a day. `None`
        /// means that it leaves for good.
        back_within: Option<Duration>,
    },
    /// Accept these keys from now on, and no others. Seal with the last one. Without this input, a
    /// node sends and accepts plaintext.
    Keys(&'a Ring),
    /// It promises nothing.
    #[doc(hidden)]
    Internal(InternalInput<'a>),
}

/// An input that only the drivers of this crate have.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::exhaustive_enums, reason = "the contract of the drivers")]
pub enum InternalInput<'a> {
    /// The host at the address of an [`InternalOutput::CheckHost`] answers.
    HostAnswers(SocketAddr),
    /// Remove this member, here and everywhere. Ask `Node::may_forget` first. A member that is
    /// there stays, unless this node is cut off.
    Forget(NodeId),
    /// Ask the observers of this member. An [`InternalOutput::Report`] follows for each answer.
    Ask(NodeId),
    /// Report the heartbeats of these members, and of no others, with [`InternalOutput::Heard`]. At
    /// most [`LISTENED_MAX`] members are reported.
    Listen(&'a [NodeId]),
    /// Use what an earlier process of this node knew. The node looks for these members for half a
    /// minute, and misses those that do not return.
    Remembered(&'a Memory),
    /// Forget the members of this name that were known before the last start, and have not
    /// completed a handshake since.
    ForgetMissing(&'a str),
}

/// Something that the driver must do.
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::exhaustive_enums, reason = "the contract of the drivers")]
pub enum Output {
    /// Send these bytes. It does no harm if they are lost.
    Transmit {
        /// The address to send to.
        to: SocketAddr,
        /// The datagram, at most 1,200 bytes.
        bytes: Vec<u8>,
    },
    /// Report a change to the users of the agent.
    Event(Box<Event>),
    /// Write this to disk, in place of the current state. The cluster remembered a later start than
    /// the state directory did, or another process has the identity in there.
    Persist {
        /// The id of this node.
        id: NodeId,
        /// The number of its starts.
        start: u64,
    },
    /// The node has left and will do nothing more.
    Stopped,
    /// There is nothing more to do now. Hand in [`Input::Timer`] at this time, or another input
    /// before.
    Timeout(Timestamp),
    /// It promises nothing.
    #[doc(hidden)]
    Internal(InternalOutput),
}

/// An output that only the drivers of this crate need. Any other one may ignore it.
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::exhaustive_enums, reason = "the contract of the drivers")]
pub enum InternalOutput {
    /// Find out whether the host at this address still answers. The driver tries one TCP connect to
    /// the same port. Only if the host refuses it, [`InternalInput::HostAnswers`] follows. It is a
    /// hint for people, so a driver may ignore this.
    CheckHost(SocketAddr),
    /// A new heartbeat arrived from a member that was named in [`InternalInput::Listen`].
    Heard(Heard),
    /// An observer answered an [`InternalInput::Ask`].
    Report {
        /// The observer.
        by: NodeId,
        /// Its answer.
        report: Report,
    },
    /// Keep this for [`InternalInput::Remembered`] after the next start.
    Remember(Memory),
    /// Another member refuses this node, or has no key in common with it.
    Refused {
        /// Its address.
        by: SocketAddr,
        /// The reason.
        reason: Refusal,
    },
    /// A seed answers, or does not answer any more. It is for people.
    Seed {
        /// Its address.
        addr: SocketAddr,
        /// What it does now.
        state: SeedState,
    },
}

/// What a seed does with the hellos of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "the contract of the drivers")]
pub enum SeedState {
    /// It answers.
    Answers,
    /// Its host answers that no process listens on the port.
    Refuses,
    /// Nothing comes back.
    Silent,
}

/// What a node knows about its cluster, for the next process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::exhaustive_structs, reason = "the contract of the drivers")]
pub struct Memory {
    /// All other members.
    pub members: Vec<Presence>,
    /// The members that were forgotten last, each with its last incarnation.
    pub forgotten: Vec<(NodeId, Incarnation)>,
}

/// A heartbeat that arrived.
#[derive(Clone, Debug, PartialEq)]
pub struct Heard {
    /// The sender.
    pub id: NodeId,
    /// Its number. Numbers start again with each process of the sender.
    pub number: u64,
    /// The incarnation of the sender.
    pub incarnation: Incarnation,
    /// The interval that the sender promises.
    pub interval: Interval,
    /// When the network delivered it.
    pub arrived: Timestamp,
}

/// A change, as this node sees it.
#[derive(Clone, Debug, PartialEq)]
pub struct Event {
    /// Its number. Numbers start at 1 and have no gaps.
    pub number: u64,
    /// When the node decided it.
    pub at: Timestamp,
    /// What changed.
    pub change: Change,
    /// The state of the member now.
    pub liveness: Liveness,
    /// The member that it is about. This can be the node itself.
    pub id: NodeId,
    /// Its name.
    pub name: Name,
    /// Its address.
    pub addr: SocketAddr,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// Its φ at that time, if this node watches it.
    pub phi: Option<Phi>,
    /// The labels that its operator gave it.
    pub labels: Labels,
    /// How long the member had been gone before the node learned of it.
    pub before: Duration,
    /// Why it is down or suspect, if it is and this node knows.
    pub cause: Option<Cause>,
    /// How much longer it may be away, if it is.
    pub back_within: Option<Duration>,
    /// What only the `phi` program needs. It promises nothing.
    #[doc(hidden)]
    pub detail: EventDetail,
}

/// The diagnostics of an event.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct EventDetail {
    /// How long its process had been running, if it is there and the node knows.
    pub runs_for: Option<Duration>,
    /// Whether it is down but no other member could confirm it.
    pub unconfirmed: bool,
    /// Whether it has been down for so long that it no longer counts against the majority.
    pub has_expired: bool,
}

/// Why a member cannot be forgotten.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[expect(clippy::exhaustive_enums, reason = "the checks of one function")]
pub enum ForgetError {
    /// It is up or suspect.
    #[error("the member is there; only members that are away, down or left can be forgotten")]
    Present,
    /// No member has this id.
    #[error("no member has this id")]
    Unknown,
    /// The member may be on the other side of a partition.
    #[error("this host does not see a majority of the members, so the fault may be its own")]
    NoMajority,
}

/// An input came before all outputs of the last one were taken. The node ignored it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("poll_output must be called until it returns Timeout before the next input")]
pub struct NotDrained;
