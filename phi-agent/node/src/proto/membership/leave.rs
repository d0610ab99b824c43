//! Graceful leave: announced to the neighbours and some others, confirmed by them, never mistaken
//! for a death.
//!
//! A node that leaves passes on what it hears until two members that stay have confirmed. So many
//! members can leave at once.
//!
//! A graceful leave with a time means that the member will be back: it is *away*. Each member waits
//! for it on its own, and declares it down if it is not back in time.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::Timestamp;

use super::commit::Membership;
use super::{memory, verify};
use crate::ident::NodeId;
use crate::proto::context::{Context, Leaving, Timer};
use crate::proto::leave_token::is_own_word;
use crate::proto::send::{Transport, messages};
use crate::proto::state::State;
use crate::proto::stats::DropReason;
use crate::proto::table::{Sender, Table, Urgency};
use crate::proto::timing;
use crate::wire::{Cause, Finding, Leave, LeaveAck, Message};

/// Members next to the neighbours that are told.
const TOLD_AT_RANDOM: usize = 3;

/// A request to leave, for good or for a restart.
#[derive(Clone, Copy, Debug)]
pub(crate) struct GracefulLeave {
    back_within: Option<Duration>,
    latest: Timestamp,
}

impl GracefulLeave {
    pub(crate) fn is_due(&self, table: &Table, cx: &Context) -> bool {
        cx.now >= self.latest || table.met().next().is_some()
    }
}

/// Plans a graceful leave. The receiver of a Join lists this node at once, but can only be told
/// after its Welcome. So a node that has met no member yet waits for that.
pub(crate) fn plan(
    back_within: Option<Duration>,
    is_joining: bool,
    cx: &mut Context,
) -> GracefulLeave {
    let latest = if is_joining { cx.after(timing::LEAVE_RELAY) } else { cx.now };
    cx.timers.set(Timer::Leave, latest);
    GracefulLeave { back_within, latest }
}

/// Begins to leave.
pub(crate) fn start(graceful_leave: GracefulLeave, members: &mut Membership, net: &mut Transport) {
    let back_within = graceful_leave.back_within;
    let mut told: BTreeSet<NodeId> = members.watched().into_iter().collect();
    let others = members.present().map(|member| member.id);
    // The neighbours may be leaving, too.
    let mut others: Vec<NodeId> = others.filter(|id| !told.contains(id)).collect();
    told.extend(net.cx.rng.draw(&mut others, TOLD_AT_RANDOM));
    net.cx.me.start_leaving(Leaving::new(told, back_within, net.cx.after(timing::LEAVE_RELAY)));
    // From now on this node judges no member and sends no heartbeats.
    net.cx.timers.clear();
    if back_within.is_none() {
        memory::part(members, &mut net.cx);
    } else {
        // The other side of a partition may have declared this node down. Within one incarnation,
        // that verdict would replace `away` when the partition heals, and nobody could refute it.
        net.cx.me.renew();
        memory::note_ages(members);
        memory::save(members, &mut net.cx);
    }
    repeat(members, net);
}

/// Announces the leave to all that have not confirmed it, or ends.
pub(crate) fn repeat(table: &Table, net: &mut Transport) {
    let Some(leaving) = net.cx.me.leaving() else { return };
    let (until, rest) = (leaving.until(), leaving.unconfirmed());
    if rest.is_empty() || net.cx.now >= until {
        return net.cx.stop();
    }
    for id in rest {
        messages::send_leave(id, table, net);
    }
    net.cx.timers.set(Timer::Leave, until.min(net.cx.after(timing::LEAVE_AGAIN)));
}

pub(crate) fn on_leave(
    from: Sender,
    leave: Leave,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let (id, incarnation) = (from.id, leave.incarnation);
    let member = members.get(id).ok_or(DropReason::Unknown)?;
    let known = member.state.incarnation;
    if incarnation < known || incarnation.start != known.start {
        return Err(DropReason::Stale);
    }
    let farewell = leave.farewell;
    let finding = match leave.back_within {
        Some(left) => Finding::Away { left, farewell },
        None => Finding::Left { farewell },
    };
    if !is_own_word(finding, member.session) {
        return Err(DropReason::Proof); // the others would not believe it
    }
    // A repeated leave message changes nothing, but it must be confirmed all the same.
    members.apply(id, State::told(finding, incarnation, net.cx.now), Some(id), net);
    // A node that leaves itself cannot pass it on for long, so its word is worth nothing.
    if net.cx.me.is_running() {
        messages::send(id, Message::LeaveAck(LeaveAck { incarnation }), members, net);
    }
    Ok(())
}

pub(crate) fn on_leave_ack(id: NodeId, ack: LeaveAck, cx: &mut Context) -> Result<(), DropReason> {
    let own = cx.me.incarnation();
    let leaving = cx.me.leaving().ok_or(DropReason::Unsolicited)?;
    if ack.incarnation != own {
        return Err(DropReason::Stale);
    }
    if leaving.confirm(id) {
        cx.stop();
    }
    Ok(())
}

/// Declares `id` down, which is not back in time, unless it answers. This node may have missed its
/// return.
pub(crate) fn on_return_due(id: NodeId, members: &mut Membership, net: &mut Transport) {
    net.cx.timers.set(Timer::Gone(id), net.cx.now + net.cx.me.interval());
    if !net.cx.health.may_accuse(net.cx.now) {
        return; // a node that is cut off would get no answer
    }
    let Some(mut member) = members.get_mut(id) else { return };
    let incarnation = member.state.incarnation;
    // One that is away without a word has a cause already.
    let known = member.known_cause().cloned();
    *member.cause_mut() = known.or_else(|| Some(Cause::did_not_return(id, incarnation)));
    let source = member.path.source;
    if member.is_met() {
        verify::check(id, State::down(incarnation), Urgency::Verdict, members, net);
    } else {
        members.apply(id, State::down(incarnation), None, net);
        net.start_handshake(source); // if its host lives, it refuses this
    }
}
