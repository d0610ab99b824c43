//! What this node has heard of a member itself. It weighs more than what others say.

use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::context::Context;
use crate::proto::table::{Member, Table};

/// Returns whether this node watches `id` and heard it within its patience.
pub(crate) fn hears(id: NodeId, table: &Table, cx: &Context) -> bool {
    table.watch(id).is_some_and(|watch| {
        let patience = cx.patience(watch).length;
        watch.signs.life().is_some_and(|life| cx.now < life + patience)
    })
}

/// Returns whether this node watches `id` and has not heard it for longer than its patience.
pub(crate) fn misses(id: NodeId, table: &Table, cx: &Context) -> bool {
    table.watch(id).is_some_and(|watch| {
        let patience = cx.patience(watch).length;
        let last = watch.signs.life().unwrap_or_else(|| watch.signs.since());
        cx.now >= last + patience
    })
}

/// Returns whether `member` has been silent for longer than the usual patience. Stalls of this node
/// get no credit: if others say that the member is gone, it may have died during such a stall.
pub(crate) fn has_fallen_silent(member: &Member, cx: &Context) -> bool {
    member.active_watch().is_some_and(|watch| {
        let patience = cx.me.config().detection.patience(watch.interval);
        watch.signs.to_tell().0.is_some_and(|life| cx.since(life) >= patience)
    })
}

/// Returns whether `id` was gone or silent until just now. What it says may be about the past.
pub(crate) fn is_back(id: NodeId, table: &Table, cx: &Context) -> bool {
    cx.has(Safeguard::ReturnedAbstain) && table.is_back(id, cx.now)
}
