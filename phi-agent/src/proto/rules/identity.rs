//! Two processes with one identity, because a state directory was copied.
//!
//! ```text
//! copy ── Join ──▶ member ── probe ──▶ known process
//!                                        │ answers:  the copy is refused, becomes a new member
//!                                        └ is silent: it has moved, the newcomer replaces it
//! ```

use std::net::SocketAddr;

use super::handshake::Stranger;
use super::{greet, hearing, probe};
use crate::ident::NodeId;
use crate::proto::io::{Change, Output};
use crate::proto::local::{DropReason, Local};
use crate::proto::roster::{Holder, Member, Roster};
use crate::proto::state::Liveness;
use crate::wire::{Identity, Refusal};

/// Checks whether the process that this node knows by this id is still there, because another one
/// wants to take its place.
///
/// # Errors
///
/// [`DropReason::SameIdentity`] if it is, and [`DropReason::Busy`] while it may still answer.
pub(crate) fn contest(
    from: Stranger,
    newcomer: &Identity,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let id = newcomer.id;
    let Some(member) = roster.get_mut(id) else { return Ok(()) };
    let is_missed = matches!(member.state.liveness, Liveness::Away | Liveness::Down);
    if is_missed && member.name != newcomer.name && member.source != from.addr {
        // A host rarely gets a new name and a new address at once, but a copy does. If the copy
        // took its place, no alarm would say that the host is missing.
        return Err(DropReason::SameIdentity);
    }
    // Only one process can use an address, so the known one has ended.
    let has_ended = !member.is_present() || member.source == from.addr;
    if has_ended || member.session == from.header.session || hearing::misses(id, roster, local) {
        return Ok(());
    }
    match roster.get_mut(id).map(|member| member.contest(local.now)) {
        None | Some(Holder::Gone) => Ok(()),
        Some(Holder::Present) => Err(DropReason::SameIdentity),
        Some(Holder::Asked) => Err(DropReason::Busy),
        Some(Holder::Unasked) => {
            probe::send_probe(id, roster, local);
            Err(DropReason::Busy)
        }
    }
}

/// Returns how a process is refused whose identity `id` belongs to another one.
pub(crate) fn refusal(from: Stranger, id: NodeId, roster: &Roster, local: &Local) -> Refusal {
    let holder = roster.get(id).map_or_else(|| local.outbox.session(), |member| member.session);
    if from.header.session < holder { Refusal::SameIdentityFirst } else { Refusal::SameIdentity }
}

/// Handles the answer of the member at `by` that another process has this node's identity.
pub(crate) fn on_denied(by: SocketAddr, is_first: bool, roster: &mut Roster, local: &mut Local) {
    // A liar could name any number of addresses where it denies.
    if !roster.is_met_at(by) && !local.contacts.is_named_by_user(by) {
        return;
    }
    local.denials.add(by, is_first, local.now);
    let accepts = |member: &&Member| member.is_met() && !local.denials.contains(member.source);
    let accepting = roster.neighbours().filter(accepts).count();
    if local.denials.decide(accepting, local.now) {
        become_new(roster, local);
    } else if accepting > 0 && local.denials.lasts(by, local.now) {
        local.on_refused(by, Refusal::SameIdentity);
    }
}

/// Gives this node a new id and a new session. It joins again at once.
fn become_new(roster: &mut Roster, local: &mut Local) {
    let old = local.become_new();
    let id = local.me.id();
    tracing::warn!(
        %old, new = %id,
        "Another agent has the identity of this one, because a state directory was copied: this \
         agent continues as a new member"
    );
    roster.replace_own(old, id);
    local.outbox.push(Output::Persist { id, start: local.me.incarnation().start });
    local.tell_of_self(Change::NewIdentity);
    let members: Vec<SocketAddr> = roster.present().map(|member| member.source).collect();
    for addr in members {
        greet::visit(addr, local);
    }
    greet::begin_again(local);
}
