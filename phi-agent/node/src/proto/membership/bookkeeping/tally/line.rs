//! Fixes the order in which members take over collecting the proof of the majority.
//!
//! A node holds a majority only while it has a recent *proof*: answers from more than half of the
//! members. In a large cluster, one member, say `db1`, collects the proof for all. If `db1` dies,
//! the others must not all start probing at once. So the 16 members with the lowest ids that are up
//! stand in *line*, whether they answer or not. The further back a node stands, the older it lets
//! its proof get before it acts. It first tries to *pick up* a newer proof from other members, and
//! then collects the answers itself. The ages are in heartbeat intervals:
//!
//! | position in line | picks a proof up | collects answers | probes in an interval |
//! |---|---|---|---|
//! | first | | at 3 intervals | as many as it needs |
//! | second | at 4 | at 5 | the same |
//! | each further one | 0.25 later | 0.25 later | the same |
//! | not in line | at 7 | at 7.25 | 8 |
//!
//! So a late proof adds little work, however large the cluster is.

use std::time::Duration;

use crate::proto::config::Safeguard;
use crate::proto::config::SizeLimit;
use crate::proto::context::Context;
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};

/// The members in line. Each side of a partition needs one of them to collect its proof. Ids are
/// random, so only one split into halves in 65,536 leaves a given half without any. Only the
/// simulator uses `shrunk`, a smaller number with which a few dozen members behave like hundreds.
pub(super) const MEMBERS_IN_LINE: SizeLimit = SizeLimit { usual: 16, shrunk: 8 };

/// The ages of its proof at which a node acts.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ages {
    /// It probes a few members that may have a newer proof.
    pub(super) pick_up: Duration,
    /// It asks for the answers that make one of its own.
    pub(super) collect: Duration,
}

impl Ages {
    /// `turn` is the node's position in line, if it takes a turn.
    pub(super) fn of(turn: Option<usize>, interval: Duration) -> Self {
        let step = interval / 4;
        match turn {
            Some(0) => Self { pick_up: 3 * interval, collect: 3 * interval },
            Some(position) => {
                let later = step * u32::try_from(position - 1).unwrap_or_default();
                Self { pick_up: 4 * interval + later, collect: 5 * interval + later }
            }
            // The proof of the first needs up to four intervals to reach 1,000 members.
            None => Self { pick_up: 7 * interval, collect: 7 * interval + step },
        }
    }
}

/// Returns the members ahead of this node, the first one first, or `None` if it is not in line.
pub(super) fn ahead<'a>(table: &'a Table, cx: &Context) -> Option<Vec<&'a Member>> {
    let length = cx.limit(MEMBERS_IN_LINE);
    let lower = table.iter().take_while(|member| member.id < cx.me.id());
    let ahead: Vec<&Member> = lower.filter(|member| is_source(member, cx)).take(length).collect();
    (ahead.len() < length).then_some(ahead)
}

/// Returns whether `member` can pass a proof on to this node.
pub(super) fn is_source(member: &Member, cx: &Context) -> bool {
    member.state.liveness == Liveness::Up
        && member.is_established()
        && cx.has(Safeguard::SharedProofs)
}
