//! Counts what a node has received and sent, and what it has dropped for which reason.
//!
//! If `web3` has the wrong key, `db1` drops its datagrams. A log line for each would let any host
//! flood the log. So `db1` counts each drop under a [`DropReason`], and the agent publishes the
//! counters as metrics.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use crate::wire::{DecodeBodyError, DecodeError, ParseHeaderError, Refusal};

/// Why a datagram, or a part of it, was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DropReason {
    /// Shorter than a header.
    Short,
    /// Longer than any datagram of this protocol.
    Oversize,
    /// Another protocol, or a version of this one that this node does not speak.
    Version,
    /// An unknown kind of message.
    Kind,
    /// Sealed with a key that this node lacks, or not sealed although it must be.
    UnknownKey,
    /// Sealed for another process, damaged or forged.
    Unopened,
    /// A copy of a sealed datagram, or one that is much older than the newest.
    Replayed,
    /// A body that does not match its header.
    Body,
    /// Sent by this node itself.
    OwnSession,
    /// From a session that has not been proven, or not from the address that was.
    Unproven,
    /// From a session that belongs to another member.
    ForeignSession,
    /// A challenge or refusal that this node did not ask for.
    Unsolicited,
    /// A cookie that this node did not give out, or that is too old.
    Proof,
    /// From another cluster.
    ForeignCluster,
    /// About an older incarnation than the known one.
    Stale,
    /// A number that was seen before.
    Duplicate,
    /// A number that newer ones have overtaken.
    Late,
    /// By or about the identity of this node.
    SameIdentity,
    /// No room in the table of members.
    TableFull,
    /// This node is leaving.
    Leaving,
    /// About an unknown member.
    Unknown,
    /// From a member that is down, about others.
    Gone,
    /// Older than what its sender has said since.
    Overtaken,
    /// More requests than this node handles at a time.
    Busy,
    /// A rumor that only a later release knows. The rest of its datagram is used.
    UnknownRumor,
}

impl DropReason {
    /// All reasons, so that each counter can start at zero.
    #[doc(hidden)]
    pub const ALL: &[Self] = &[
        Self::Short,
        Self::Oversize,
        Self::Version,
        Self::Kind,
        Self::UnknownKey,
        Self::Unopened,
        Self::Replayed,
        Self::Body,
        Self::OwnSession,
        Self::Unproven,
        Self::ForeignSession,
        Self::Unsolicited,
        Self::Proof,
        Self::ForeignCluster,
        Self::Stale,
        Self::Duplicate,
        Self::Late,
        Self::SameIdentity,
        Self::TableFull,
        Self::Leaving,
        Self::Unknown,
        Self::Gone,
        Self::Overtaken,
        Self::Busy,
        Self::UnknownRumor,
    ];

    /// Returns what a joining node is told that was dropped for this reason. For some it is told
    /// nothing.
    pub(crate) fn refusal(self) -> Option<Refusal> {
        let refusals = [
            (Self::ForeignCluster, Refusal::ForeignCluster),
            (Self::TableFull, Refusal::TableFull),
            (Self::Stale, Refusal::OldIncarnation),
        ];
        refusals.into_iter().find(|(dropped, _)| *dropped == self).map(|(_, refusal)| refusal)
    }
}

/// Writes the name that the metrics of the agent use, such as `unknown-key`.
impl fmt::Display for DropReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl From<DecodeBodyError> for DropReason {
    fn from(_: DecodeBodyError) -> Self {
        Self::Body
    }
}

impl From<DecodeError> for DropReason {
    fn from(error: DecodeError) -> Self {
        match error {
            DecodeError::Oversize => Self::Oversize,
            DecodeError::Header(ParseHeaderError::Short) => Self::Short,
            DecodeError::Header(ParseHeaderError::Version) => Self::Version,
            DecodeError::Header(ParseHeaderError::Kind) => Self::Kind,
            DecodeError::Sealed => Self::UnknownKey,
            DecodeError::Body(_) => Self::Body,
        }
    }
}

/// The counters of one node since its start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Stats {
    /// Datagrams received, of any kind.
    pub datagrams_received: u64,
    /// Datagrams sent.
    pub datagrams_sent: u64,
    /// Bytes sent, without UDP and IP headers.
    pub bytes_sent: u64,
    /// How often this node itself was late by more than half an interval. It then credits that time
    /// to all members.
    pub stalls: u64,
    /// Datagrams that were answered with "port unreachable".
    pub refusals: u64,
    /// Warnings that a member is silent, from any observer. A renewal does not count.
    pub warnings: u64,
    /// Warnings that this node has ignored or not passed on, because there were too many.
    pub dropped_warnings: u64,
    /// Verdicts `down` that ended because the same process was heard again: false positives, and
    /// partitions that have healed. Only those count during which this node had a majority.
    pub refuted_verdicts: u64,
    /// Datagrams dropped, by reason. Reasons that never occurred are absent.
    pub dropped: BTreeMap<DropReason, u64>,
}

impl Stats {
    pub(crate) fn count_drop(&mut self, reason: DropReason) {
        *self.dropped.entry(reason).or_default() += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: dashboards and alerts select these labels, so a rename must not change one.
    #[test]
    fn the_reasons_keep_their_published_names() {
        let names: Vec<String> = DropReason::ALL.iter().map(ToString::to_string).collect();
        let published = "short oversize version kind unknown-key unopened replayed body \
            own-session unproven foreign-session unsolicited proof foreign-cluster stale duplicate \
            late same-identity table-full leaving unknown gone overtaken busy unknown-rumor";
        assert_eq!(names.join(" "), published);
    }
}
