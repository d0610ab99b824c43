//! Handles two processes with one identity, because a state directory was copied.
//!
//! `web4` has a copy of the state directory of `web3`, and joins `db1` with the same id. `db1`
//! cannot tell whether this is a clone, or `web3` itself at a new address. So it probes the process
//! that it knows, and refuses `web4` if that answers. [`Denials`] decides when such refusals make
//! `web4` take a new id.
//!
//! ```text
//! copy ── Join ──▶ member ── probe ──▶ known process
//!                                        │ answers:  the copy is refused, becomes a new member
//!                                        └ is silent: it has moved, the joining node replaces it
//! ```

use std::net::SocketAddr;

use super::denials::Denials;
use super::peer::UnauthenticatedPeer;
use super::sessions::Sessions;
use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::io::{Change, Output};
use crate::proto::membership::Membership;
use crate::proto::membership::claims::first_hand;
use crate::proto::send::greeting::hello;
use crate::proto::send::repair::sync;
use crate::proto::send::{Transport, messages};
use crate::proto::state::Liveness;
use crate::proto::stats::DropReason;
use crate::proto::table::{Holder, Member, Table};
use crate::wire::{Identity, Refusal};

/// Checks whether the process that this node knows by the id of `joiner` is still there, because
/// `joiner` wants to replace it.
///
/// # Errors
///
/// [`DropReason::SameIdentity`] if it is, and [`DropReason::Busy`] while it may still answer.
pub(crate) fn contest(
    from: UnauthenticatedPeer,
    joiner: &Identity,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let id = joiner.id;
    let Some(member) = members.get_mut(id) else { return Ok(()) };
    let is_missed = matches!(member.state.liveness, Liveness::Away | Liveness::Down);
    if is_missed && member.name != joiner.name && member.path.source != from.addr {
        // A host rarely gets a new name and a new address at once, but a copy does. If the copy
        // replaced the absent member, no alarm would say that its host is missing.
        return Err(DropReason::SameIdentity);
    }
    // Only one process can use an address, so the known one has ended.
    let has_ended = !member.is_present() || member.path.source == from.addr;
    if has_ended
        || member.session == from.header.session
        || first_hand::misses(id, members, &net.cx)
    {
        return Ok(());
    }
    match members.get_mut(id).map(|mut member| member.contest(net.cx.now)) {
        None | Some(Holder::Gone) => Ok(()),
        Some(Holder::Present) => Err(DropReason::SameIdentity),
        Some(Holder::Recent) => {
            messages::send_search(id, members, net);
            Err(DropReason::SameIdentity)
        }
        Some(Holder::Asked) => Err(DropReason::Busy),
        Some(Holder::Unasked) => {
            messages::send_search(id, members, net);
            Err(DropReason::Busy)
        }
    }
}

/// Returns how a process is refused whose identity `id` belongs to another one.
pub(crate) fn refusal(
    from: UnauthenticatedPeer,
    id: NodeId,
    table: &Table,
    cx: &Context,
) -> Refusal {
    let holder = table.get(id).map_or_else(|| cx.outbox.session(), |member| member.session);
    if from.header.session < holder { Refusal::SameIdentityFirst } else { Refusal::SameIdentity }
}

/// Handles the answer of the member at `by` that another process has this node's identity.
pub(crate) fn on_denied(
    by: SocketAddr,
    is_first: bool,
    sessions: &mut Sessions,
    members: &mut Membership,
    net: &mut Transport,
) {
    // A liar could name any number of addresses where it denies.
    let is_trusted = members.is_established_at(by) || net.contacts().is_seed_or_remembered(by);
    // A member that has chosen the other process never completes a handshake with this one. So it
    // is enough that the member is in the table.
    let is_known = members.all_at(by).any(Member::is_present);
    if !(is_trusted || is_known && (!is_first || sessions.denials.has_waited(net.cx.now))) {
        return;
    }
    sessions.denials.add(by, is_first, net.cx.now);
    // Few members send heartbeats to this node, so it must ask for the others that would deny it.
    let may_answer =
        |member: &Member| member.is_established() && !sessions.denials.contains(member.path.source);
    for id in members.draw(2, &mut net.cx.rng, may_answer) {
        sync::pull(id, net);
    }
    let accepts = |member: &&Member| {
        member.is_established() && !sessions.denials.contains(member.path.source)
    };
    let accepting = members.neighbours().filter(accepts).count();
    if sessions.denials.decide(accepting, net.cx.now) {
        become_new(sessions, members, net);
    } else if accepting > 0 && sessions.denials.lasts(by, net.cx.now) {
        net.on_refused(by, Refusal::SameIdentity);
    }
}

/// Gives this node a new id and a new session. It joins again at once.
fn become_new(sessions: &mut Sessions, members: &mut Membership, net: &mut Transport) {
    let old = net.cx.me.id();
    let (id, leave_token) = sessions.secret.identity_after(old);
    net.cx.me.rename(id);
    net.cx.begin_session(leave_token);
    net.on_new_identity();
    sessions.denials = Denials::after_renewal(net.cx.now);
    log!(
        warn,
        %old, new = %id,
        "Another agent has the identity of this one, because a state directory was copied: this \
         agent continues as a new member"
    );
    members.replace_own(id);
    net.cx.outbox.push(Output::Persist { id, start: net.cx.me.incarnation().start });
    net.cx.emit_own(Change::NewIdentity);
    for addr in members.present().map(|member| member.path.source) {
        hello::visit(addr, net);
    }
    hello::begin_again(net);
}
