//! When this node may take the place of a dead member with its name.

use phi_core::Timestamp;

use super::expiry::settles_in;
use crate::ident::NodeId;
use crate::proto::absent::Absent;
use crate::proto::context::Context;
use crate::proto::io::Majority;
use crate::proto::table::{Member, Table};
use crate::wire::Reason;

/// Returns a down, ephemeral member with the name of this node, if this node is ephemeral too and
/// may take its place. Otherwise each crash would leave a dead member that weakens the majority.
/// `proved_since` is the date of the proof of the `majority`.
pub(crate) fn predecessor(
    table: &Table,
    (majority, proved_since): (Majority, Option<Timestamp>),
    cx: &Context,
) -> Option<NodeId> {
    let own = Some(&cx.me.config().identity).filter(|own| own.labels.is_ephemeral())?;
    let may_replace = |member: &&Member| {
        let has_ended = member.known_cause().is_some_and(|cause| cause.reason == Reason::Refused);
        let is_settled = cx.since(member.since) >= settles_in(member, cx);
        let is_proved = proved_since > Some(member.since);
        has_ended || is_settled && is_proved && holds_without_heirs(table, majority)
    };
    let is_candidate = |member: &&Member| is_down(member) && member.labels.is_ephemeral();
    table.named(&own.name).filter(is_candidate).find(may_replace).map(|member| member.id)
}

/// Returns whether the majority holds without this node, and without others that replace a down
/// member. A minority must not become a majority by starting the missing members again.
fn holds_without_heirs(table: &Table, Majority { present, known }: Majority) -> bool {
    let holds_without = |heirs| {
        Majority { present: present.saturating_sub(heirs), known: known.saturating_sub(heirs) }
            .is_held()
    };
    let is_heir = |member: &&Member| table.named(&member.name).any(is_down);
    // The first check spares a node in a minority the walk through its table.
    holds_without(1) && holds_without(1 + table.present().filter(is_heir).count())
}

fn is_down(member: &Member) -> bool {
    member.absent().is_some_and(Absent::is_down)
}
