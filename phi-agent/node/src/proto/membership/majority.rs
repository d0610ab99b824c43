//! Does this node see a majority of the members? People ask before they promote a replica.
//!
//! While it holds one, it counts the members that are up, within the limit of [`Leases`]. Otherwise
//! a [`RollCall`] decides.

use phi_core::Timestamp;

use super::absence;
use super::commit::Membership;
use super::lease::Leases;
use super::quorum::Basis;
use super::roll_call::RollCall;
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::context::Context;
#[cfg(feature = "sim")]
use crate::proto::invariant::{Broken, ensure};
use crate::proto::io::{Change, Majority, Standing};
use crate::proto::send::{Transport, messages};
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::proto::timing;

/// The members that a roll call probes in one beat. It probes for ten beats, so it stays well
/// below the 1,024 addresses of Linux's neighbour table.
const CALLS: usize = 64;

/// Records that `id` has answered what this node sent at `sent`. Any other datagram could be from
/// before the cut, and so could a late answer.
pub(crate) fn on_answer(id: NodeId, sent: Timestamp, members: &mut Membership, cx: &Context) {
    if cx.since(sent) > timing::ROLL_CALL_ANSWER.of(cx.me.interval()) {
        return;
    }
    members.leases.renew(id);
    let is_up = members.is_up(id);
    if is_up && members.roll_call.as_ref().is_some_and(|call| !call.counts(id)) {
        log!(debug, name = %members.name(id), "Member answers the roll call");
    }
    if let Some(call) = &mut members.roll_call {
        call.on_answer(id, is_up);
    }
}

/// Records that this node runs again after a stall that was long enough to miss a partition.
pub(crate) fn on_long_stall(members: &mut Membership, cx: &Context) {
    if cx.has(Safeguard::RollCall) {
        begin(RollCall::new([], cx.now), "stalled", members);
    }
}

fn begin(call: RollCall, reason: &str, members: &mut Membership) {
    // A node that is cut off begins again with each input, which is news only if answers are lost.
    if members.roll_call.as_ref().is_none_or(|before| before.count() > 0) {
        log!(debug, %reason, known = known(members), "Roll call begins");
    }
    members.roll_call = Some(call);
}

/// Goes on with the roll call, and counts the members.
pub(crate) fn on_beat(members: &mut Membership, net: &mut Transport) {
    // Leases also end the majority of hosts that are not heard, and do so through a roll call.
    if net.cx.has(Safeguard::OneWayVerdicts) && net.cx.has(Safeguard::RollCall) {
        check_leases(members, &net.cx);
    }
    if let Some(mut call) = members.roll_call.take() {
        call_roll(&mut call, members, net);
        members.roll_call = Some(call);
    }
    review(members, &mut net.cx);
}

fn check_leases(members: &mut Membership, cx: &Context) {
    let leases = Leases::of_neighbours(members, cx);
    if leases.have_mostly_run_out() && members.roll_call.is_none() {
        begin(RollCall::new([], cx.now), "leases-expired", members);
    }
    if let Some(call) = &mut members.roll_call {
        leases.overdue().iter().for_each(|id| call.on_doubt(*id));
    }
    members.leases = leases;
}

fn call_roll(call: &mut RollCall, table: &Table, net: &mut Transport) {
    if table.neighbours().any(|member| is_in_doubt(member, &net.cx)) {
        call.doubted_at = net.cx.now;
    }
    call.probes_left = CALLS;
    let is_complete = call.count() + call.presumed_count() == table.count(Liveness::Up);
    if is_complete || net.cx.health.standing().0 != Standing::Connected {
        return;
    }
    let new_from = net.cx.now.saturating_sub(timing::SETTLED.of(net.cx.me.interval()));
    let is_awaited = |member: &Member| {
        member.state.liveness == Liveness::Up
            && !call.counts(member.id)
            && !call.presumes(member.id)
    };
    let is_new = |member: &Member| member.since.max(call.began) > new_from;
    // The others get a hello anyway, and a handshake is an answer.
    let is_due = |member: &Member| is_awaited(member) && is_new(member) && member.is_met();
    // A draw that finds no member walks the whole table.
    let due = table.iter().filter(|member| is_due(member)).take(CALLS).count();
    let drawn = table.draw(due, &mut net.cx.rng, is_due);
    // A large cluster has more members than get a probe, and some may be behind broken links. If
    // the neighbours list the same members, their observers would have accused them by now, even
    // with the longer timeout that follows a stall.
    if call.doubted_at <= new_from && net.join.has_agreed_lately(&net.cx) {
        let is_settled = |member: &Member| {
            net.cx.since(member.since.max(call.began)) >= absence::settles_in(member, &net.cx)
        };
        let settled = table.iter().filter(|member| is_awaited(member) && is_settled(member));
        for id in settled.map(|member| member.id).collect::<Vec<_>>() {
            log!(debug, name = %table.name(id), "Member counts without answering the roll call");
            call.on_answer(id, true);
        }
    }
    probe(drawn, call, table, net);
}

/// Probes these members, as far as this beat has probes left.
fn probe(ids: Vec<NodeId>, call: &mut RollCall, table: &Table, net: &mut Transport) {
    if net.is_far_behind() {
        return; // the answers would only add to the backlog
    }
    let met = ids.into_iter().filter(|id| table.get(*id).is_some_and(Member::is_met));
    for id in met.take(call.probes_left) {
        call.probes_left -= 1;
        messages::send_probe(id, table, net);
    }
}

/// Returns whether a neighbour is suspect, or would be if this node had no reason for patience.
fn is_in_doubt(neighbour: &Member, cx: &Context) -> bool {
    let is_deaf = neighbour.active_watch().is_some_and(|watch| {
        let interval = watch.interval.get().max(cx.me.interval());
        let usual = timing::HEARD_MAX.of(interval).saturating_add(timing::DEAF_EXTRA.of(interval));
        cx.since(watch.signs.last_heard_us()) > usual
    });
    is_deaf || neighbour.state.liveness == Liveness::Suspect
}

/// Begins or ends the roll call. Counts the members at once if a member or this node itself has
/// come or gone since the last time.
pub(crate) fn keep_up(members: &mut Membership, net: &mut Transport) {
    // When a partition heals, the majority should not wait for the next beat.
    if let Some(mut call) = members.roll_call.take() {
        if call.depends_on_presumed(known(members)) {
            call.ask_presumed(net.cx.now);
            // This happens once in a roll call, which may not have had its first beat.
            call.probes_left = CALLS;
        }
        probe(call.take_unasked(), &mut call, members, net);
        members.roll_call = Some(call);
    }
    let cx = &mut net.cx;
    let (standing, _) = cx.health.standing();
    if standing != Standing::Connected {
        // This node accuses no member, so its table still shows them all as up.
        begin(RollCall::new([], cx.now), "cut-off", members);
    } else if count(members, cx).is_held() {
        // Otherwise the next beat would begin another roll call, and the majority would flap.
        if !members.leases.have_mostly_run_out()
            && let Some(call) = members.roll_call.take()
        {
            log!(debug, answered = call.count(), known = known(members), "Roll call is over");
        }
    } else if members.roll_call.is_none() && cx.has(Safeguard::RollCall) {
        let up = members.iter().filter(|member| member.state.liveness == Liveness::Up);
        let presumed =
            up.map(|member| member.id).filter(|id| !members.leases.overdue().contains(id));
        begin(RollCall::new(presumed, cx.now), "no-majority", members);
    }
    let answered = members.roll_call.as_ref().map(RollCall::count);
    let basis = Basis { standing, present: members.present_count(), answered };
    if members.quorum.is_outdated_by(basis) {
        review(members, cx);
    }
}

/// Counts the members, and reports when the majority is held or lost.
fn review(members: &mut Membership, cx: &mut Context) {
    let majority = count(members, cx);
    if members.quorum.record(majority.is_held(), cx.now) {
        cx.emit_own(Change::Majority(majority));
    }
}

/// Returns how many members this node sees, and how many there are.
pub(crate) fn count(members: &Membership, cx: &Context) -> Majority {
    let known = known(members);
    let others = match &members.roll_call {
        _ if !cx.health.is_connected_since(cx.now) => 0,
        Some(call) => call.present(known),
        None => {
            let overdue = members.leases.overdue().iter().filter(|id| members.is_up(**id));
            members.count(Liveness::Up) - overdue.count()
        }
    };
    debug_assert!(others <= members.count(Liveness::Up));
    Majority { present: 1 + others, known }
}

fn known(members: &Membership) -> usize {
    // A node that starts while it is cut off has met few members, but it knows that there were
    // more.
    1 + members.len() - members.count(Liveness::Left) + members.unlisted()
}

#[cfg(feature = "sim")]
pub(crate) fn check_invariants(members: &Membership) -> Result<(), Broken> {
    let Some(call) = &members.roll_call else { return Ok(()) };
    let up = members.iter().filter(|member| member.state.liveness == Liveness::Up);
    let counted = up.filter(|member| call.counts(member.id)).count();
    ensure(counted == call.count(), "a roll call counts only members that are up")
}
