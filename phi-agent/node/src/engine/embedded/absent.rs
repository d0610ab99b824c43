//! The members that count against the majority of a `Cluster`, and why each one is absent.

use std::fmt;
use std::net::SocketAddr;

use crate::ident::{Name, NodeId};
use crate::proto::{self, Absent, Node, Standing};
use crate::wire::{Labels, Reason};

/// A member that has not left, but is not there: an item of [`Cluster::absent`].
///
/// [`Cluster::absent`]: crate::Cluster::absent
#[derive(Clone, PartialEq, Eq)]
pub struct AbsentMember {
    id: NodeId,
    name: Name,
    addr: SocketAddr,
    labels: Labels,
    reason: Absence,
}

impl AbsentMember {
    /// Returns its name. A member that is up can have the same one.
    #[must_use]
    pub fn name(&self) -> &str {
        self.name.as_str()
    }

    /// Returns its unique id, for [`Cluster::forget`](crate::Cluster::forget).
    #[must_use]
    pub const fn id(&self) -> NodeId {
        self.id
    }

    /// Returns the last UDP address of its node.
    #[must_use]
    pub const fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Returns the value of its label `key`.
    #[must_use]
    pub fn label(&self, key: &str) -> Option<&str> {
        self.labels.get(key)
    }

    /// Returns why it is absent.
    #[must_use]
    pub const fn reason(&self) -> Absence {
        self.reason
    }
}

impl fmt::Debug for AbsentMember {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AbsentMember")
            .field("name", &self.name())
            .field("id", &format_args!("{}", self.id))
            .field("addr", &self.addr)
            .field("reason", &self.reason)
            .finish_non_exhaustive()
    }
}

/// Why a member is absent. Only [`Refused`](Self::Refused) is evidence that its process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Absence {
    /// It is down, and its host has answered that no process listens on its port.
    Refused,
    /// It is down, and nothing comes from it. It is dead, frozen, or cut off.
    Silent,
    /// It is down, because it does not hear the others. Its process was still running then.
    Deaf,
    /// It is an agent that has announced a restart, and still has time to return.
    Away,
    /// It was not back in time after a restart, or after a power cut of all hosts.
    DidNotReturn,
    /// The state directory of the local member lists it, but the two have not met since this start.
    NotMet,
    /// The local member hears no other one, or none hears it. This one may be healthy.
    CutOff,
}

impl Absence {
    /// Returns its name, such as `did-not-return`, for logs and the labels of metrics.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Refused => "refused",
            Self::Silent => "silent",
            Self::Deaf => "deaf",
            Self::Away => "away",
            Self::DidNotReturn => "did-not-return",
            Self::NotMet => "not-met",
            Self::CutOff => "cut-off",
        }
    }

    /// Returns why `member` is absent, if it is.
    fn of(member: &proto::Member, own: Standing) -> Option<Self> {
        let Some(absent) = member.absent() else {
            // A node that is not connected accuses no member, so the dead ones still seem to be up.
            return (own != Standing::Connected).then_some(Self::CutOff);
        };
        match absent {
            Absent::Expired | Absent::Left | Absent::Parted => None,
            Absent::Remembered | Absent::Missing => Some(Self::NotMet),
            Absent::Away => Some(Self::Away),
            Absent::Down { .. } => Some(match member.known_cause().map(|it| it.reason) {
                Some(Reason::Refused) => Self::Refused,
                Some(Reason::Deaf) => Self::Deaf,
                Some(Reason::DidNotReturn) => Self::DidNotReturn,
                // The cause can arrive after the verdict.
                Some(Reason::Silent) | None => Self::Silent,
            }),
        }
    }
}

impl fmt::Display for Absence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// Returns the members that `node` misses, sorted by name.
pub(super) fn absent_members(node: &Node) -> Vec<AbsentMember> {
    let (standing, _since) = node.standing();
    let in_table = node.members().filter_map(|it| {
        Some(AbsentMember {
            reason: Absence::of(it, standing)?,
            id: it.id,
            name: it.name.clone(),
            addr: it.addr,
            labels: it.labels.clone(),
        })
    });
    let counted = node.not_met().filter(|member| Absent::on_disk(member) != Absent::Expired);
    let not_met = counted.map(|it| AbsentMember {
        reason: Absence::NotMet,
        id: it.id,
        name: it.name.clone(),
        addr: it.addr,
        labels: it.labels.clone(),
    });
    let mut all: Vec<AbsentMember> = in_table.chain(not_met).collect();
    all.sort_by(|a, b| a.name().cmp(b.name()));
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::test_network::Net;

    #[test]
    fn a_member_that_is_not_heard_lists_all_that_it_does_not_count() {
        let mut net = Net::agents(5);
        net.cuts.extend((2..=5).map(|other| (1, other)));
        let mut was_unheard = false;
        for _ in 0..200 {
            net.run_ms(100);
            let node = &net.nodes[&1];
            if node.standing().0 == Standing::NotHeard {
                was_unheard = true;
                assert_eq!((node.majority().present, absent_members(node).len()), (1, 4));
            }
        }
        assert!(was_unheard);
    }
}
