//! Sends the hellos that begin handshakes, and sets the timers that repeat them.
//!
//! `web3` is configured to join through `db1`, its *seed*, and soon learns the addresses of 1,000
//! members. `db1` and the addresses that `web3` saved in its last run get a hello at once. The
//! reported addresses are too many for that, so they wait in a queue until there is room in the
//! budget for *repair*, which limits all traffic for catching up with other members.
//!
//! [`contacts`](crate::proto::send::bookkeeping::contacts) decides how often each address is tried.

use std::net::SocketAddr;

use super::storm;
use crate::proto::context::Timer;
use crate::proto::io::{InternalOutput, Output, SEEDS_MAX, SeedState};
use crate::proto::send::bookkeeping::budget::Request;
use crate::proto::send::bookkeeping::contacts::{
    BACKOFF_FIRST, BACKOFF_LOSSY, BACKOFF_MAX, Purpose,
};
use crate::proto::send::transport::Transport;
use crate::proto::state::Liveness;
use crate::proto::table::Table;

/// Uses these seeds from now on, and says hello to those that are new.
pub(crate) fn on_seeds(seeds: &[SocketAddr], table: &Table, net: &mut Transport) {
    let seeds = seeds.get(..SEEDS_MAX).unwrap_or(seeds);
    net.contacts.keep_seeds(seeds);
    for seed in seeds {
        contact(*seed, Purpose::Seed, table, net);
    }
}

/// Says hello at `addr` from now on, if this node does not do so already.
pub(crate) fn contact(addr: SocketAddr, reason: Purpose, table: &Table, net: &mut Transport) {
    if net.contacts.add(addr, reason, net.cx.now) {
        say_hello(addr, table, net);
    }
}

/// Returns whether a seed has accepted this node. If the seed is a floating address, the member
/// behind it may have finished the handshake from its own address, so an answer is enough.
pub(crate) fn has_joined_at_seed(table: &Table, net: &Transport) -> bool {
    let refuses = |seed| net.refusals.iter().any(|(by, _)| by == seed);
    let accepts = |seed| net.contacts.has_answered(seed) && !refuses(seed);
    net.contacts.seeds().any(|seed| table.is_established_at(seed) || accepts(seed))
}

/// Says hello at all known addresses again, because this node has a new identity.
pub(crate) fn begin_again(net: &mut Transport) {
    for addr in net.contacts.begin_again() {
        net.contacts.enqueue(addr);
    }
}

/// Queues a hello to `addr`, where another member reports a member. It is sent as soon as the
/// budget allows.
pub(crate) fn visit(addr: SocketAddr, net: &mut Transport) {
    net.contacts.add(addr, Purpose::Introduced, net.cx.now);
    if !net.cx.timers.contains(Timer::Contact(addr)) {
        net.contacts.enqueue(addr);
    }
}

/// Says hello at `addr` now, and does not repeat that. Returns false if no answer can be expected,
/// because the address has been silent, or a member has already completed a handshake there.
pub(crate) fn try_once(addr: SocketAddr, table: &Table, net: &mut Transport) -> bool {
    if table.is_established_at(addr) || net.contacts.is_silent(addr) {
        return false;
    }
    // If the address has just got a hello, as a seed may have, that one is enough.
    if net.contacts.may_send_hello(addr, BACKOFF_FIRST, net.cx.now) {
        net.start_handshake(addr);
    }
    true
}

/// Says hello at one of the addresses that wait for the budget.
pub(crate) fn visit_next(table: &Table, net: &mut Transport) {
    let Some(addr) = net.contacts.dequeue(&mut net.cx.rng) else { return };
    let is_member =
        table.all_at(addr).any(|member| member.is_present() && !member.is_established());
    if !is_member && net.contacts.expire(addr, net.cx.now) {
        return;
    }
    net.budget.begin(Request::Handshake(addr), net.timeout());
    say_hello(addr, table, net);
}

/// Tries `addr` again. Seeds and remembered addresses are few, so they do not wait for the budget.
pub(crate) fn on_due(addr: SocketAddr, table: &Table, net: &mut Transport) {
    if net.contacts.is_seed_or_remembered(addr) {
        say_hello(addr, table, net);
    } else {
        net.contacts.enqueue(addr);
    }
}

/// Returns whether a challenge from `addr` answers a hello. If so, the handshake gets the time for
/// its second round trip.
pub(crate) fn on_challenge(addr: SocketAddr, net: &mut Transport) -> bool {
    if !net.contacts.take_answer(addr) {
        return false;
    }
    let (request, timeout) = (Request::Handshake(addr), net.timeout());
    if net.budget.end(request) {
        net.budget.begin(request, timeout);
    }
    net.cx.timers.extend(Timer::Contact(addr), timeout);
    // After a long silence, the next hello is seconds away, or none is planned.
    if net.contacts.is_silent(addr) {
        let retry_at = (net.cx.now + BACKOFF_LOSSY).max(timeout);
        net.cx.timers.set(Timer::Handshake(addr), retry_at);
    }
    true
}

/// Tries `addr` again without waiting for its backoff, unless it has refused this node.
pub(crate) fn on_handshake_timeout(addr: SocketAddr, table: &Table, net: &mut Transport) {
    if net.contacts.is_retrying(addr) {
        on_due(addr, table, net);
    }
}

/// Records that no process listens at `addr`.
pub(crate) fn on_refusal(addr: SocketAddr, table: &Table, net: &mut Transport) {
    net.contacts.on_refusal(addr);
    report(addr, table, net);
}

/// Records that a member has proved that it is at `addr`.
pub(crate) fn on_established(addr: SocketAddr, table: &Table, net: &mut Transport) {
    net.budget.end(Request::Handshake(addr));
    net.cx.timers.cancel(Timer::Handshake(addr));
    net.addresses.on_proven(addr.ip(), table.present_count());
    if net.contacts.on_settled(addr).is_none() {
        net.cx.timers.cancel(Timer::Contact(addr));
    }
    report(addr, table, net);
}

/// Records that `addr` leads to a member that this node reaches at another address. A seed is tried
/// again later, because it may lead to another member by then.
pub(crate) fn on_alias(addr: SocketAddr, table: &Table, net: &mut Transport) {
    on_established(addr, table, net);
    net.refusals.remove(addr);
    net.cx.timers.reset(Timer::Contact(addr), net.cx.now + BACKOFF_MAX);
}

/// Says hello at `addr` unless a member has completed a handshake there, and sets the timer for the
/// next try.
fn say_hello(addr: SocketAddr, table: &Table, net: &mut Transport) {
    let Some(reason) = net.contacts.reason(addr) else { return };
    net.cx.timers.cancel(Timer::Handshake(addr));
    // Where others report a new process, the old one may still seem to be there.
    let wait = if reason != Purpose::Introduced && table.is_established_at(addr) {
        net.contacts.on_settled(addr)
    } else {
        let backoff = net.start_handshake(addr);
        // While a whole fleet starts, the members' hellos to a silent seed are spread over the rest
        // of the join storm. Without that, half of the runs of the simulator's row
        // `busier-seeds-100` get no full view.
        let left = storm::ends_at(addr, table, net).saturating_since(net.cx.now);
        let is_spread = net.contacts.is_silent(addr) && left > backoff.into();
        Some(if is_spread { net.cx.rng.part_of(left.into()).max(backoff) } else { backoff })
    };
    match wait.map(|wait| net.cx.rng.jittered(wait)) {
        Some(wait) => net.cx.timers.set(Timer::Contact(addr), net.cx.now + wait),
        None => net.cx.timers.cancel(Timer::Contact(addr)),
    }
    report(addr, table, net);
}

/// Tells the driver whether the seed at `addr` answers, if that has changed.
pub(crate) fn report(addr: SocketAddr, table: &Table, net: &mut Transport) {
    // A seed that is a member is not reported as silent. Its state says more: it may only be away.
    let member = table.at(addr).and_then(|id| table.get(id));
    let is_member = member.is_some_and(|member| member.state.liveness != Liveness::Left);
    // A seed at which others reach this node is this node. NAT may not lead its own hellos back.
    let is_own = net.cx.me.addr() == Some(addr);
    if let Some(state) = net.contacts.take_change(addr, is_member || is_own) {
        if state != SeedState::Answers {
            net.refusals.remove(addr);
        }
        net.cx.outbox.push(Output::Internal(InternalOutput::Seed { addr, state }));
    }
}
