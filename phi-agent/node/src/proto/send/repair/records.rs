//! Sends packets of *records*: what each member publishes about itself, such as its services.
//!
//! When `lb1` starts in a large cluster, it needs the record of each member, just when it also
//! needs handshakes and tables. So *pulls*, or requests, of records and their answers share one
//! [budget](crate::proto::send::bookkeeping::budget) with that other traffic for catching up. They
//! cannot use its reserve for the first datagram of a table of members.
//!
//! The `records` layer decides what to send. This file only sends it, and asks the budget.

use crate::ident::NodeId;
use crate::proto::send::bookkeeping::budget::Request;
use crate::proto::send::limit::Limit;
use crate::proto::send::messages;
use crate::proto::send::transport::Transport;
use crate::proto::stats::DropReason;
use crate::proto::table::Table;
use crate::proto::timing;
use crate::wire::record::Packet;

/// Sends a packet to a member. It is dropped if the member has not completed a handshake.
pub(crate) fn send(id: NodeId, packet: &Packet, table: &Table, net: &mut Transport) {
    let Some((member, tokens)) =
        table.get(id).and_then(|member| Some((member, member.path.tokens?)))
    else {
        return;
    };
    net.cx.outbox.send_records(member.path.source, &messages::receiver(member, tokens), packet);
}

/// Sends a packet if the budget allows it. If not, the packet is dropped, as if it were lost.
pub(crate) fn send_within_budget(id: NodeId, packet: &Packet, table: &Table, net: &mut Transport) {
    if net.budget.take_datagram(false, net.cx.now) {
        send(id, packet, table, net);
    }
}

/// Sends records with values if their own budget allows it. Returns whether it does.
pub(crate) fn send_values(id: NodeId, packet: &Packet, table: &Table, net: &mut Transport) -> bool {
    let may = net.budget.take_values(net.cx.now);
    if may {
        send(id, packet, table, net);
    }
    may
}

/// Returns whether a pull from `id` may begin now, and counts it.
pub(crate) fn begin_pull(id: NodeId, net: &mut Transport) -> bool {
    let may = net.budget.free_at(net.cx.now) <= net.cx.now;
    if may {
        net.budget.begin(Request::Records(id), net.timeout());
    }
    may
}

pub(crate) fn end_pull(id: NodeId, net: &mut Transport) {
    net.budget.end(Request::Records(id));
}

/// Checks that a pull by `id` may be answered, and counts it.
pub(crate) fn admit_pull(id: NodeId, net: &mut Transport) -> Result<(), DropReason> {
    let may = net.may(Limit::Records, id, timing::PAGES_SPACING);
    (may && net.budget.take_request(net.cx.now)).then_some(()).ok_or(DropReason::Busy)
}
