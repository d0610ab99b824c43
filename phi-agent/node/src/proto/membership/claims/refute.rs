//! Contradicts false claims about this node itself.
//!
//! After a pause, `db1` learns that the others have declared it down. Each claim names an
//! *incarnation*, a version number that `db1` raises itself. Within one incarnation, *down*
//! overrules *up*, so saying "I am up" would change nothing. `db1` therefore takes a higher
//! incarnation, and spreads that to all members at once.

use crate::ident::{Incarnation, NodeId};
use crate::proto::context::Answer;
use crate::proto::io::Output;
use crate::proto::send::{Limit, Transport, messages};
use crate::proto::table::Table;
use crate::proto::timing;
use crate::wire::{Rumor, WireState};

/// Answers the claim of `source` that this node is gone, or is in a later incarnation than its own.
/// Returns whether this node took a higher incarnation.
pub(crate) fn refute(
    claim: Incarnation,
    source: Option<NodeId>,
    table: &Table,
    net: &mut Transport,
) -> bool {
    let answer = net.cx.me.answer(claim, net.cx.now);
    match answer {
        Answer::Silence => return false,
        Answer::Known => {}
        Answer::Refuted => spread_incarnation(net),
        Answer::SteppedOver(start) => announce_start(start, net),
    }
    // The source may be no neighbour, so the news would not reach it.
    if let Some(source) = source
        && net.may(Limit::Contradiction, source, timing::REFUTE_SPACING)
    {
        let (id, incarnation) = (net.cx.me.id(), net.cx.me.incarnation());
        messages::tell_alive(source, id, incarnation, table, net);
    }
    answer != Answer::Known
}

fn spread_incarnation(net: &mut Transport) {
    let (id, incarnation) = (net.cx.me.id(), net.cx.me.incarnation());
    net.spread(Rumor::Found { id, incarnation, wire_state: WireState::Alive }, None);
}

/// Tells others and the driver that this node continues with a later start number.
pub(crate) fn announce_start(start: u64, net: &mut Transport) {
    spread_incarnation(net);
    // The next process must not start with a number that is used up.
    net.cx.outbox.push(Output::Persist { id: net.cx.me.id(), start });
    net.announce_self();
}

/// Tells `id`, which this node hears, that others know a later incarnation of it. Only `id` itself
/// can say whether that is true.
pub(crate) fn send_later_incarnation(
    id: NodeId,
    incarnation: Incarnation,
    table: &Table,
    net: &mut Transport,
) {
    if net.may(Limit::Later, id, timing::NOTICE_SPACING) {
        messages::tell_alive(id, id, incarnation, table, net);
    }
}
