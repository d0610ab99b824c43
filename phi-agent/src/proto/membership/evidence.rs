//! What this node has heard of a member itself. It weighs more than what others say.

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::context::Context;
use crate::proto::table::Table;

/// Returns whether this node watches `id` and heard it within its patience.
pub(crate) fn hears(id: NodeId, table: &Table, cx: &Context) -> bool {
    heard_until(id, table, cx).is_some_and(|until| cx.now < until)
}

/// Returns when the silence of `id` begins to count, if this node watches it and has heard it.
pub(crate) fn heard_until(id: NodeId, table: &Table, cx: &Context) -> Option<Timestamp> {
    let watch = table.watch(id)?;
    let patience = cx.patience(watch).length;
    Some(watch.signs.life()?.saturating_add(patience))
}

/// The same without any credit for stalls of this node. If others say that the member is gone, it
/// may have died during such a stall.
pub(crate) fn truly_heard_until(id: NodeId, table: &Table, cx: &Context) -> Option<Timestamp> {
    let watch = table.watch(id)?;
    let (life, _) = watch.signs.to_tell();
    Some(life?.saturating_add(cx.me.config().detection.patience(watch.interval)))
}

/// Returns whether this node watches `id` and has not heard it for longer than its patience.
pub(crate) fn misses(id: NodeId, table: &Table, cx: &Context) -> bool {
    table.watch(id).is_some_and(|watch| {
        let patience = cx.patience(watch).length;
        let last = watch.signs.life().unwrap_or_else(|| watch.signs.since());
        cx.now >= last.saturating_add(patience)
    })
}

/// Returns whether `id` was gone or silent until just now. What it says may be about the past.
pub(crate) fn is_back(id: NodeId, table: &Table, cx: &Context) -> bool {
    cx.has(Safeguard::ReturnedAbstain) && table.is_back(id, cx.now)
}
