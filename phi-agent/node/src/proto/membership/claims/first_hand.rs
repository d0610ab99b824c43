//! Says what this node has heard of a member itself, which weighs more than any report.
//!
//! If `web2` says that `db1` has restarted, while `web1` still gets the heartbeats of the old
//! process, then `web2` is wrong or lies. The rules for reports ask the questions below before they
//! believe anything.

use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::context::Context;
use crate::proto::table::{Member, Table};

/// Returns whether this node watches `id`, and has heard it within the silence timeout.
pub(crate) fn hears(id: NodeId, table: &Table, cx: &Context) -> bool {
    table.watch(id).is_some_and(|watch| {
        let patience = cx.patience(watch).length;
        watch.signs.life().is_some_and(|life| cx.now < life + patience)
    })
}

/// Returns whether this node watches `id`, and has not heard it for the silence timeout.
pub(crate) fn misses(id: NodeId, table: &Table, cx: &Context) -> bool {
    table.watch(id).is_some_and(|watch| {
        let patience = cx.patience(watch).length;
        let last = watch.signs.life().unwrap_or_else(|| watch.signs.since());
        cx.now >= last + patience
    })
}

/// Returns whether `member` has been silent for the configured silence timeout. Stalls of this node
/// do not extend it: if others say that the member is gone, it may have died during such a stall.
pub(crate) fn has_fallen_silent(member: &Member, cx: &Context) -> bool {
    member.active_watch().is_some_and(|watch| {
        let patience = cx.me.config().detection.patience(watch.interval);
        watch.signs.to_tell().0.is_some_and(|life| cx.since(life) >= patience)
    })
}

/// Returns whether `id` was gone or silent until just now. Its reports may then be out of date.
pub(crate) fn is_back(id: NodeId, table: &Table, cx: &Context) -> bool {
    cx.has(Safeguard::ReturnedAbstain) && table.is_back(id, cx.now)
}
