//! Why a handshake fails.

use bincode::{Decode, Encode};

/// Why a member refuses another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[non_exhaustive]
pub enum Refusal {
    /// The member belongs to another cluster.
    ForeignCluster,
    /// The member's table is full.
    TableFull,
    /// Another process has the same identity, because a state directory was copied.
    SameIdentity,
    /// The joining node started more often before: its state directory is an old copy.
    OldIncarnation,
    /// Like [`SameIdentity`](Self::SameIdentity), but the joining node has the lower session. It
    /// keeps the identity if some members accept it and others accept the other process.
    SameIdentityFirst,
    /// The member lacks the key of a datagram. It says so to members that it has met, too.
    UnknownKey,
    /// The member speaks only older versions of the format than this node. Its cookie shows that,
    /// so this reason and the next one are never sent.
    OlderProtocol,
    /// The member speaks only newer versions.
    NewerProtocol,
}

impl Refusal {
    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::ForeignCluster => "foreign-cluster",
            Self::TableFull => "table-full",
            Self::SameIdentity | Self::SameIdentityFirst => "same-identity",
            Self::OldIncarnation => "old-incarnation",
            Self::UnknownKey => "unknown-key",
            Self::OlderProtocol => "older-protocol",
            Self::NewerProtocol => "newer-protocol",
        }
    }
}
