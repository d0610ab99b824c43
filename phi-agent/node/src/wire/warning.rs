//! Field 15 of a packet of records: early news about members that are silent.

use bincode::{Decode, Encode};

use crate::ident::NodeId;

/// The most notes in one datagram. A note takes up to 38 bytes, and usually 25.
pub(crate) const NOTES_MAX: usize = 26;

/// What a note says. Within one round, a later kind replaces an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(crate) enum NoteKind {
    /// The sender's probes are unanswered. Only other observers get this, and none passes it on.
    Doubt,
    Warning,
    /// It ends the warnings up to its round.
    AllClear,
}

/// A doubt, a warning or an all-clear about one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Note {
    pub(crate) subject: NodeId,
    /// The lowest bits of the start in the subject's incarnation.
    pub(crate) start: u32,
    /// Counts the warnings about this start of the subject.
    pub(crate) round: u32,
    pub(crate) kind: NoteKind,
    /// How long the subject has been silent.
    pub(crate) silence_ms: u32,
    /// How long ago an observer issued this note.
    pub(crate) age_ms: u32,
}
