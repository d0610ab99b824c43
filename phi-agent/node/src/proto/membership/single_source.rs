//! Members that only one other member reaches, such as containers on its internal network.
//!
//! If only their host counted them, it could hold a majority of its own. So the others believe
//! that one source in the end, and count them too.
//!
//! One such member alone is safe, because majorities of two counts that differ by one overlap.
//! Counting it would only cost a failover when its host dies. So this takes two of them.
//!
//! Two hosts with one such member each see only the other's, and cannot tell that their own is the
//! second. They learn it from a third host, which passes both on with a
//! [mark](Presence::as_single_source). A marked report is never a second source, so a liar adds no
//! more than [`BELIEVED_MAX`] members to any table, whatever it tells the others.

use super::commit::Membership;
use crate::ident::NodeId;
use crate::proto::send::{Transport, storm};
use crate::proto::table::{Member, Table};
use crate::proto::timing;
use crate::wire::Presence;

/// The most members that rest on one source. By default, one host can run as many.
const BELIEVED_MAX: usize = 8;

/// Returns whether to list the unknown member that `source` has `told` of, without a second source.
pub(super) fn is_believed(
    told: &Presence,
    source: NodeId,
    members: &Membership,
    net: &Transport,
) -> bool {
    let is_another = |(other, source): (&Presence, NodeId)| {
        other.id != told.id && is_insisted_on(other.id, source, members, net)
    };
    let has_company = || {
        members.sources.reported_alive(&net.cx).any(is_another)
            || members.present().any(Member::is_single_source)
    };
    // With the mark, another member has already waited, and has found two.
    let is_due = told.is_single_source() && members.get(told.id).is_none()
        || is_insisted_on(told.id, source, members, net) && has_company();
    is_due && has_room(members)
}

/// Returns whether `id` rests on one source here, or did so before this node's start.
pub(super) fn is_known_as_such(id: NodeId, members: &Membership) -> bool {
    match members.get(id) {
        Some(member) => member.is_single_source(),
        None => members.expected.get(id).is_some_and(Presence::is_single_source),
    }
}

/// Returns whether `source` alone has long reported a member that is unknown here, and silent.
fn is_insisted_on(id: NodeId, source: NodeId, members: &Membership, net: &Transport) -> bool {
    let then = net.cx.now - timing::SINGLE_SOURCE.of(net.cx.me.interval());
    let is_silent = |addr| storm::stays_silent(addr, members, net);
    // A known member counts already, and one source must not give it another address.
    members.get(id).is_none() && members.sources.place(id, source, then).is_some_and(is_silent)
}

/// Members that are gone keep their room, or a liar could fill the table with those.
fn has_room(table: &Table) -> bool {
    table.iter().filter(|member| member.is_single_source()).count() < BELIEVED_MAX
}
