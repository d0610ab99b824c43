//! Good-bye: said to the neighbours and some others, confirmed by them, never mistaken for a death.
//!
//! A node that leaves passes on what it hears until two members that stay have confirmed. So many
//! members can leave at once.
//!
//! A good-bye with a time means that the member will be back: it is *away*. Each member waits for
//! it on its own, and declares it down if it is not back in time.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Sender, memory};
use crate::ident::NodeId;
use crate::proto::local::{DropReason, Leaving, Local, Timer, is_own_word};
use crate::proto::pace;
use crate::proto::roster::Roster;
use crate::proto::state::State;
use crate::wire::{Cause, Finding, Leave, LeaveAck, Message, Span};

/// Members next to the neighbours that are told.
const TOLD_AT_RANDOM: usize = 3;

/// Begins to leave, for good or for a restart.
pub(crate) fn start(back_within: Option<Duration>, roster: &mut Roster, local: &mut Local) {
    let mut told: BTreeSet<NodeId> = roster.watched().into_iter().collect();
    let others = roster.present().map(|member| member.id);
    // The neighbours may be leaving, too.
    let mut others: Vec<NodeId> = others.filter(|id| !told.contains(id)).collect();
    told.extend(local.rng.draw(&mut others, TOLD_AT_RANDOM));
    local.me.start_leaving(Leaving::new(told, back_within, local.after(pace::LEAVE_RELAY)));
    // From now on this node judges no member and sends no heartbeats.
    local.timers.clear();
    if back_within.is_none() {
        memory::part(roster, local);
    } else {
        memory::save(roster, local);
    }
    repeat(roster, local);
}

/// Says good-bye to all that have not confirmed it, or ends.
pub(crate) fn repeat(roster: &Roster, local: &mut Local) {
    let Some(leaving) = local.me.leaving() else { return };
    let (until, rest) = (leaving.until(), leaving.unconfirmed());
    if rest.is_empty() || local.now >= until {
        return local.stop();
    }
    for id in rest {
        send_leave(id, roster, local);
    }
    local.timers.set(Timer::Leave, until.min(local.after(pace::LEAVE_AGAIN)));
}

/// Says good-bye to `id`, if this node is leaving.
pub(crate) fn send_leave(id: NodeId, roster: &Roster, local: &mut Local) {
    let Some(leaving) = local.me.leaving() else { return };
    let back_within = leaving.back_within().map(Span::of);
    let farewell = local.farewell(back_within.is_some());
    let leave = Leave { incarnation: local.me.incarnation(), back_within, farewell };
    roster.send(id, Message::Leave(leave), local);
}

pub(crate) fn on_leave(
    from: Sender,
    leave: Leave,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let (id, incarnation) = (from.id, leave.incarnation);
    let member = roster.get(id).ok_or(DropReason::Unknown)?;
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
    // A repeated good-bye changes nothing, but it must be confirmed all the same.
    roster.apply(id, State::told(finding, incarnation, local.now), Some(id), local);
    // A node that leaves itself cannot pass it on for long, so its word is worth nothing.
    if local.me.is_running() {
        roster.send(id, Message::LeaveAck(LeaveAck { incarnation }), local);
    }
    Ok(())
}

pub(crate) fn on_leave_ack(id: NodeId, ack: LeaveAck, local: &mut Local) -> Result<(), DropReason> {
    let own = local.me.incarnation();
    let leaving = local.me.leaving().ok_or(DropReason::Unsolicited)?;
    if ack.incarnation != own {
        return Err(DropReason::Stale);
    }
    if leaving.confirm(id) {
        local.stop();
    }
    Ok(())
}

/// Declares `id` down, which is not back in time.
pub(crate) fn on_return_due(id: NodeId, roster: &mut Roster, local: &mut Local) {
    // A node that is cut off may have missed the return.
    if !local.health.may_accuse(local.now) {
        let later = local.now.saturating_add(local.me.interval());
        return local.timers.set(Timer::Gone(id), later);
    }
    let Some(member) = roster.get_mut(id) else { return };
    let incarnation = member.state.incarnation;
    // One that is away without a word has a cause already.
    let known = member.known_cause().cloned();
    member.cause = known.or_else(|| Some(Cause::did_not_return(id, incarnation)));
    let (source, is_met) = (member.source, member.is_met());
    roster.apply(id, State::down(incarnation), None, local);
    if !is_met {
        local.greet(source); // if its host lives, it refuses this
    }
}
