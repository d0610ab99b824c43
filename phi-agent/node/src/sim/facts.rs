//! The truth about one host, and what an observer reports about it.

use phi_core::Timestamp;

use super::history::State;
use crate::ident::Incarnation;

/// The truth about one host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct Fact {
    pub(super) phase: Phase,
    /// Since when the host is in this phase.
    pub(super) since: Timestamp,
    /// The number of faults that disturb the process now.
    pub(super) disturbances: u32,
    /// The firewalls among them.
    pub(super) firewalls: u32,
    /// The pauses among them.
    pub(super) pauses: u32,
    /// The overloads among them.
    pub(super) overloads: u32,
    /// When the last disturbance began or ended.
    pub(super) calm_since: Timestamp,
    /// The same, if pauses and overloads do not count.
    pub(super) steady_since: Timestamp,
    /// The highest incarnation that the member ever had.
    pub(super) highest: Incarnation,
    /// The incarnation of the last process.
    pub(super) own: Incarnation,
    pub(super) own_since: Timestamp,
    /// When its services or labels were last changed.
    pub(super) record_since: Timestamp,
    /// When the last datagram of a member that is gone arrived somewhere. To others, the member
    /// lived until then.
    pub(super) last_word: Timestamp,
    /// When the host last received something that was already old.
    pub(super) misled: Timestamp,
    /// The number of processes so far.
    pub(super) sessions: u32,
    /// Whether the disk went back to an older state before the last start.
    pub(super) forgot: bool,
    /// Whether the member lies, or shares its identity with another process. Checkers promise
    /// nothing about it.
    pub(super) unaccountable: bool,
    /// When a member last reported its present process as alive, if one did.
    pub(super) known: Option<Timestamp>,
    /// Whether a member has ever reported any of its processes as alive.
    pub(super) has_joined: bool,
}

impl Fact {
    /// Returns whether a claim about this `incarnation` is about an earlier process of the member.
    pub(super) const fn has_succeeded(&self, incarnation: Incarnation) -> bool {
        // One that has lost its memory has the number of an earlier start, until it has joined.
        incarnation.start < self.own.start || self.forgot && self.known.is_none()
    }
}

/// What became of a member's process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Phase {
    /// It never started.
    #[default]
    Absent,
    Running,
    /// It was told to leave, but still exists.
    Leaving,
    /// The process is gone. Its host still answers.
    Crashed,
    /// The host is gone as well.
    Dead,
    /// It left gracefully and ended.
    Left,
}

/// What the events of an observer say about a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct View {
    pub(super) state: State,
    /// Since when the state is this one.
    pub(super) since: Timestamp,
    /// Since when the subject counts as living, or as gone.
    pub(super) present_since: Timestamp,
    pub(super) incarnation: Incarnation,
}
