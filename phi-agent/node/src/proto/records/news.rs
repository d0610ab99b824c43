//! Sends records to one member, so that a program's frequent updates never delay an alarm.
//!
//! A *record* is the data that a member publishes about itself. A program with an embedded member
//! on `web1` may put new *values*, key-value pairs of its own, into its record all the time. If
//! those records used up the bytes that a node may send, an *alarm*, such as the failure of a
//! service on `db1`, would have to wait. So records with values and without a fresh alarm, the
//! *bulk*, go last and have a budget of their own.

use std::collections::BTreeSet;

use phi_core::Timestamp;

use super::chunks;
use super::store::{Record, Store};
use crate::ident::NodeId;
use crate::proto::send::Transport;
use crate::proto::send::repair::records;
use crate::proto::table::Table;
use crate::wire::record::{Chunk, Packet};

/// Sends the records of `ids`. Returns the records with values that must wait for their budget.
pub(super) fn send(
    (to, is_news): (NodeId, bool),
    ids: impl IntoIterator<Item = NodeId>,
    store: &Store,
    table: &Table,
    net: &mut Transport,
) -> BTreeSet<NodeId> {
    let now = net.cx.now;
    let packet = |chunks| Packet { is_news, ..carrying(chunks, store, now) };
    let is_bulk = |record: &Record| record.body.content.is_embedded() && !record.is_urgent(now);
    let (mut bulk, others): (Vec<_>, Vec<_>) =
        ids.into_iter().partition(|id| store.get(*id).is_some_and(is_bulk));
    for chunks in chunks::pack(others, store) {
        records::send_within_budget(to, &packet(chunks), table, net);
    }
    if bulk.is_empty() {
        return BTreeSet::new();
    }
    // If not all fit, the same members must not wait each time. An older alarm still goes first.
    let first = net.cx.rng.below(bulk.len());
    bulk.rotate_left(first);
    bulk.sort_by_key(|id| store.get(*id).is_some_and(|record| record.body.content.is_calm()));
    let mut waiting: BTreeSet<NodeId> = bulk.iter().copied().collect();
    for packet in chunks::pack(bulk, store).into_iter().map(packet) {
        if !records::send_values(to, &packet, table, net) {
            break;
        }
        let ends = packet.chunks.iter().filter(|chunk| chunk.index + 1 == chunk.count);
        for (id, _) in ends.flat_map(|chunk| &chunk.owners) {
            waiting.remove(id);
        }
    }
    waiting
}

/// Returns a packet with these chunks. It has their ages only if any has link reports.
pub(super) fn carrying(chunks: Vec<Chunk>, store: &Store, now: Timestamp) -> Packet {
    let records =
        || chunks.iter().map(|chunk| chunk.owners.first().and_then(|owner| store.get(owner.0)));
    let is_needed = records().flatten().any(|record| !record.body.content.link_reports.is_empty());
    let ages = records()
        .filter(|_| is_needed)
        .map(|held| held.map_or(0, |record| record.age(now).as_secs()));
    let ages = ages.map(|age| u8::try_from(age).unwrap_or(u8::MAX)).collect();
    Packet { chunks, ages, digest: store.digest(), ..Packet::default() }
}
