//! Saying hello: at seeds always, and for a while where members are said to be.

use std::net::SocketAddr;

use crate::proto::io::{Output, SEEDS_MAX, SeedState};
use crate::proto::local::contacts::Reason;
use crate::proto::local::{Local, Request, Timer};
use crate::proto::roster::Roster;
use crate::proto::state::Liveness;

pub(crate) fn on_seeds(seeds: &[SocketAddr], roster: &Roster, local: &mut Local) {
    let seeds = seeds.get(..SEEDS_MAX).unwrap_or(seeds);
    // A seed on another host is a member that this node does not know yet.
    if !seeds.is_empty() {
        local.census.expect_any();
    }
    local.contacts.keep_seeds(seeds);
    for seed in seeds {
        contact(*seed, Reason::Seed, roster, local);
    }
}

/// Says hello at `addr` from now on, if this node does not do so already.
pub(crate) fn contact(addr: SocketAddr, reason: Reason, roster: &Roster, local: &mut Local) {
    if local.contacts.add(addr, reason, local.now) {
        say_hello(addr, roster, local);
    }
}

/// Says hello at all known addresses again, because this node has a new identity.
pub(crate) fn begin_again(local: &mut Local) {
    for addr in local.contacts.begin_again() {
        local.contacts.enqueue(addr);
    }
}

/// Says hello where another member says that there is one, as soon as the budget allows.
pub(crate) fn visit(addr: SocketAddr, local: &mut Local) {
    local.contacts.add(addr, Reason::Introduced, local.now);
    if !local.timers.contains(Timer::Contact(addr)) {
        local.contacts.enqueue(addr);
    }
}

/// Says hello at one of the addresses that wait for the budget.
pub(crate) fn visit_next(roster: &Roster, local: &mut Local) {
    let Some(addr) = local.contacts.dequeue(&mut local.rng) else { return };
    local.budget.begin(Request::Handshake(addr), local.timeout());
    say_hello(addr, roster, local);
}

/// Tries `addr` again. Seeds and remembered addresses are few, so they do not wait for the budget.
pub(crate) fn on_due(addr: SocketAddr, roster: &Roster, local: &mut Local) {
    if local.contacts.is_named_by_user(addr) {
        say_hello(addr, roster, local);
    } else {
        local.contacts.enqueue(addr);
    }
}

/// Gives the handshake with `addr` the time for its second round trip.
pub(crate) fn on_progress(addr: SocketAddr, local: &mut Local) {
    let (request, timeout) = (Request::Handshake(addr), local.timeout());
    if local.budget.end(request) {
        local.budget.begin(request, timeout);
    }
    local.timers.extend(Timer::Contact(addr), timeout);
}

/// Records that a member has proved that it is at `addr`.
pub(crate) fn on_established(addr: SocketAddr, roster: &Roster, local: &mut Local) {
    local.budget.end(Request::Handshake(addr));
    if local.contacts.on_settled(addr).is_none() {
        local.timers.cancel(Timer::Contact(addr));
    }
    report(addr, roster, local);
}

/// Says hello at `addr` if this node has met no member there, and sets when to look again.
fn say_hello(addr: SocketAddr, roster: &Roster, local: &mut Local) {
    let Some(reason) = local.contacts.reason(addr) else { return };
    // Where others report a new process, the old one may still seem to be there.
    let wait = if reason != Reason::Introduced && roster.is_met_at(addr) {
        local.contacts.on_settled(addr)
    } else {
        Some(local.greet(addr))
    };
    match wait.map(|wait| local.rng.jittered(wait)) {
        Some(wait) => local.timers.set(Timer::Contact(addr), local.now.saturating_add(wait)),
        None => local.timers.cancel(Timer::Contact(addr)),
    }
    report(addr, roster, local);
}

/// Tells the driver whether the seed at `addr` answers, if that has changed.
pub(crate) fn report(addr: SocketAddr, roster: &Roster, local: &mut Local) {
    // The state of a member tells more than its silence: it may only be away.
    let member = roster.at(addr).and_then(|id| roster.get(id));
    let is_member = member.is_some_and(|member| member.state.liveness != Liveness::Left);
    if let Some(state) = local.contacts.take_change(addr, is_member) {
        if state != SeedState::Answers {
            local.refusals.remove(addr);
        }
        local.outbox.push(Output::Seed { addr, state });
    }
}
