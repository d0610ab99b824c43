//! Announces that this node stops, and handles such announcements of other members.
//!
//! You stop the agent of `db1` for an upgrade. If it just fell silent, the others would declare it
//! down and raise an alarm. So `db1` tells its neighbours and a few others, which confirm that.
//! Until two members that stay have confirmed, `db1` also passes on what it hears, so that many
//! members can leave at once.
//!
//! If `db1` says when it will be back, it is *away*. Each member waits for it on its own, and
//! declares it down if it is not back in time.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::Timestamp;

use super::{memory, search};
use crate::ident::NodeId;
use crate::proto::absent::Absent;
use crate::proto::context::{Announcement, Context, Timer};
use crate::proto::leave_token::has_valid_leave_token;
use crate::proto::membership::claims::verify;
use crate::proto::membership::commit::Membership;
use crate::proto::send::{Transport, messages};
use crate::proto::state::{Liveness, State};
use crate::proto::stats::DropReason;
use crate::proto::table::{Member, Sender, Table, Urgency};
use crate::proto::timing;
use crate::wire::{Cause, Leave, LeaveAck, Message, Rumor, WireState};

/// The random members that are told in addition to the neighbours, which may be leaving too.
const RANDOM_MEMBERS_TOLD: usize = 3;
/// If no member confirms the stop, a [`search()`] tells all others in turn, so many in each round.
/// The limit keeps a node in a large cluster from contacting all members at once.
const MEMBERS_PER_SEARCH_ROUND: usize = 16;
/// How recent the stop of another member must be for this node to pass it on when it stops itself.
///
/// `db2` may be the only member that knows of the planned stop of `db1`. If `db2` stopped without
/// passing that on, the others would declare `db1` down. A longer time would repeat more news that
/// the others already have.
const RECENT_STOP_AGE_MAX: Duration = Duration::from_secs(30);
/// The most stops that are passed on in that way. Without a limit, the traffic of a shutdown would
/// grow with the square of the members.
const RECENT_STOPS_MAX: usize = 32;

/// Begins to announce the leave, either a permanent one or one for a restart.
pub(crate) fn announce(
    back_within: Option<Duration>,
    members: &mut Membership,
    net: &mut Transport,
) {
    let mut notified: BTreeSet<NodeId> = members.watched().into_iter().collect();
    let others = members.present().map(|member| member.id);
    // The neighbours may be leaving, too.
    let mut others: Vec<NodeId> = others.filter(|id| !notified.contains(id)).collect();
    notified.extend(net.cx.rng.draw(&mut others, RANDOM_MEMBERS_TOLD));
    net.cx.me.start_leaving(Announcement::new(
        notified,
        back_within,
        net.cx.after(timing::LEAVE_ANNOUNCEMENT_MAX),
    ));
    // From now on this node judges no member and sends no heartbeats.
    net.cx.timers.clear();
    if back_within.is_none() {
        memory::save_addresses_only(members, &mut net.cx);
    } else {
        // The other side of a partition may have declared this node down. Within one incarnation,
        // that verdict would replace `away` when the partition heals, and this node would no longer
        // be running to refute it.
        net.cx.me.renew();
        memory::request_saving_ages(members);
        memory::save(members, &mut net.cx);
    }
    repeat(members, net);
}

/// Announces the leave to all that have not confirmed it, unless the announcement is over.
pub(crate) fn repeat(table: &Table, net: &mut Transport) {
    let Some(leaving) = net.cx.me.leaving() else { return };
    if leaving.is_over(net.cx.now) {
        return;
    }
    let until = leaving.until();
    for id in leaving.unconfirmed() {
        messages::send_leave(id, table, net);
    }
    net.cx.timers.set(Timer::Leave, until.min(net.cx.after(timing::LEAVE_SPACING)));
}

/// Announces the leave to the members after `last`, in the order of their ids, because no member
/// has confirmed it. Returns the last one that it has tried.
///
/// The neighbours may be behind broken links, and any member may have restarted. So each member
/// that may still run gets its turn, with a handshake if that is needed.
pub(crate) fn search(
    last: Option<NodeId>,
    members: &Membership,
    net: &mut Transport,
) -> Option<NodeId> {
    net.cx.me.leaving()?.begin_search();
    let addresses = search::verified_addresses(members);
    let mut candidates: BTreeSet<NodeId> = addresses.keys().copied().collect();
    candidates.extend(members.present().map(|member| member.id));
    candidates.retain(|id| !members.get(*id).is_some_and(has_stopped_gracefully));

    let (earlier, later): (Vec<_>, Vec<_>) =
        candidates.into_iter().partition(|id| Some(*id) <= last);
    let chosen: Vec<NodeId> =
        later.into_iter().chain(earlier).take(MEMBERS_PER_SEARCH_ROUND).collect();
    for id in &chosen {
        let is_established = members.get(*id).is_some_and(Member::is_established);
        match addresses.get(id) {
            // The usual hellos are seconds apart by now, and this node does not wait that long.
            Some(addr) if !is_established && !members.is_established_at(*addr) => {
                _ = net.start_handshake(*addr);
            }
            Some(_) | None => messages::send_leave(*id, members, net),
        }
    }
    chosen.last().copied()
}

/// Returns the members that have stopped gracefully before `id` last came up in this table.
///
/// A stop from before the start of its process is left out, because a new process pulls all tables
/// and records anyway.
pub(crate) fn missed_by(id: NodeId, table: &Table, now: Timestamp) -> impl Iterator<Item = NodeId> {
    let unreached =
        table.get(id).and_then(|member| Some(member.lasted(now)..member.runs_for(now)?));
    let unreached = unreached.unwrap_or_default();
    let stopped = table.iter().filter(|member| has_stopped_gracefully(member));
    stopped.filter(move |member| unreached.contains(&member.lasted(now))).map(|member| member.id)
}

/// Returns the members that have recently stopped gracefully, the newest first.
pub(crate) fn recent_stops(table: &Table, now: Timestamp) -> Vec<NodeId> {
    let is_recent = |member: &&Member| {
        has_stopped_gracefully(member) && member.lasted(now) < RECENT_STOP_AGE_MAX
    };
    let mut stopped: Vec<&Member> = table.iter().filter(is_recent).collect();
    stopped.sort_by_key(|member| member.lasted(now));
    stopped.into_iter().take(RECENT_STOPS_MAX).map(|member| member.id).collect()
}

/// Tells `to` which of the `subjects` have stopped gracefully.
pub(crate) fn pass_on(to: NodeId, subjects: &[NodeId], table: &Table, net: &mut Transport) {
    let known = subjects.iter().filter_map(|id| table.get(*id));
    let stopped = known.filter(|member| has_stopped_gracefully(member));
    let rumors: Vec<Rumor> =
        stopped.map(|member| Rumor::Presence(Box::new(member.presence(net.cx.now)))).collect();
    messages::send_corrections(to, &rumors, table, net);
}

/// Returns whether `member` has itself said that it stops, so that it will confirm nothing.
pub(crate) fn has_stopped_gracefully(member: &Member) -> bool {
    // A member that is missing after a restart of this node is listed as away too, but may be
    // running.
    let is_away = member.state.liveness == Liveness::Away;
    member.state.liveness == Liveness::Left || is_away && member.absent() != Some(Absent::Missing)
}

/// Handles the announcement of `from` that it stops, and confirms it.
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
    let leave_token = leave.leave_token;
    let wire_state = match leave.back_within {
        Some(left) => WireState::Away { left, leave_token },
        None => WireState::Left { leave_token },
    };
    if !has_valid_leave_token(wire_state, member.session) {
        return Err(DropReason::Proof); // the others would not believe it
    }
    // A repeated leave message changes nothing, but it must be confirmed all the same. The answer
    // comes first, because a member with an heir may leave the table at once.
    if net.cx.me.is_running() {
        messages::send(id, Message::LeaveAck(LeaveAck { incarnation }), members, net);
    } else if net.cx.me.leaving().is_some_and(|leaving| leaving.take_answer(id)) {
        // A node that is leaving itself cannot pass the news on for long, so its confirmation would
        // be worth nothing. It answers with its own leave, so that the sender does not wait.
        messages::send_leave(id, members, net);
    }
    members.apply(id, State::from_wire(wire_state, incarnation, net.cx.now), Some(id), net);
    Ok(())
}

/// Records that `id` has confirmed the leave of this node.
pub(crate) fn on_leave_ack(id: NodeId, ack: LeaveAck, cx: &mut Context) -> Result<(), DropReason> {
    let own = cx.me.incarnation();
    let leaving = cx.me.leaving().ok_or(DropReason::Unsolicited)?;
    if ack.incarnation != own {
        return Err(DropReason::Stale);
    }
    leaving.confirm(id);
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
    // A missing member, which is away without an announcement, has a cause already.
    let known = member.known_cause().cloned();
    *member.cause_mut() = known.or_else(|| Some(Cause::did_not_return(id, incarnation)));
    let source = member.path.source;
    if member.is_established() {
        verify::check(id, State::down(incarnation), Urgency::Verdict, members, net);
    } else {
        members.apply(id, State::down(incarnation), None, net);
        net.start_handshake(source); // if its host lives, it refuses this
    }
}
