//! Sends one heartbeat in each interval to each neighbour.
//!
//! `web1` notices the death of `db1` because the heartbeats of `db1` stop. It learns from their
//! timing how long a silence is normal, so they must be regular. One round of heartbeats is a
//! *beat*, and each neighbour has a fixed time in it, its *turn*.
//!
//! The detector of `web1` counts only heartbeats that `db1` itself has sent, each number once and
//! in order. News that cannot wait for the next beat goes in other messages, which feed no
//! detector.

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::context::{Context, Timer};
use crate::proto::membership::admission::lookup;
use crate::proto::membership::{Membership, majority};
use crate::proto::send::{Transport, messages};
use crate::proto::table::{Table, digest};
use crate::proto::watch::Watch;
use crate::wire::{Heartbeat, Message, Rumors, SharedProof, Span};

/// Begins the beat that was due at `due`. Each neighbour gets its heartbeat when its turn comes.
pub(crate) fn begin_beat(due: Timestamp, table: &Table, cx: &mut Context) {
    cx.me.next_beat();
    let interval = cx.me.interval();
    // Beats that were missed are not made up for: a burst of heartbeats would tell nothing new.
    let begun = if due + interval > cx.now { due } else { cx.now };
    cx.timers.set(Timer::Beat, begun + interval);
    for member in table.neighbours() {
        if let Some(watch) = member.active_watch() {
            cx.timers.set(Timer::Heartbeat(member.id), begun + watch.duty.turn);
        }
    }
}

/// Sends the heartbeat of this beat to a neighbour.
pub(crate) fn send(id: NodeId, members: &mut Membership, net: &mut Transport) {
    // One hash of the whole table is enough to notice a difference. A pull then carries the hashes
    // of its parts.
    let table = digest::whole(&members.digest(net.cx.me.incarnation()));
    let asked = members.watch(id).and_then(Watch::echoed_arrival);
    let proof = asked.and_then(|arrived| majority::share(id, arrived, members, &net.cx));
    // The times in the heartbeat already say when the question arrived.
    let proof = proof.map(|proof| SharedProof { arrived: None, ..proof });
    let Some(mut member) = members.get_mut(id) else { return };
    let accused = member.accused();
    let is_established = member.is_established();
    let Some(watch) = member.active_watch_mut() else { return };
    let heartbeat = Heartbeat {
        incarnation: net.cx.me.incarnation(),
        number: net.cx.me.beat(),
        sent: net.cx.sent_at(),
        interval: net.cx.me.config().identity.interval,
        echo: watch.echo(net.cx.now),
        accused,
        stall: Span::of(net.cx.longest_stall()),
        hello: is_established && watch.take_hello(),
        table,
        proof,
        rumors: if is_established { net.piggybacked_rumors() } else { Rumors::default() },
    };
    let is_first = heartbeat.hello;
    messages::send(id, Message::Heartbeat(heartbeat), members, net);
    if is_first {
        lookup::send_newest_tombstones(id, members, net); // it may have missed that in a partition
    }
}
