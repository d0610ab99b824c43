//! Does this node see a majority of the members? People ask before they promote a replica.
//!
//! While it holds one, it counts the members that are up, within the limit of [`Leases`]. Otherwise
//! a [`RollCall`] decides.

use phi_core::Timestamp;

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
use crate::proto::send::Transport;
use crate::proto::state::Liveness;
use crate::proto::timing;

/// Records that `id` has answered what this node sent at `sent`. Any other datagram could be from
/// before the cut, and so could a late answer.
pub(crate) fn on_answer(id: NodeId, sent: Timestamp, members: &mut Membership, cx: &Context) {
    if is_late(sent, cx) {
        return;
    }
    members.leases.renew(id);
    let is_up = members.is_up(id);
    if is_up && members.roll_call.as_ref().is_some_and(|call| !call.counts(id)) {
        log!(debug, name = %members.name(id), "Member answers the roll call");
    }
    if let Some(call) = &mut members.roll_call {
        call.on_answer(id, is_up, cx.now);
    }
}

/// Records that `id` has answered what `helper` sent at `sent`.
pub(crate) fn on_vouch(
    helper: NodeId,
    (id, sent): (NodeId, Timestamp),
    members: &mut Membership,
    net: &mut Transport,
) {
    if !is_late(sent, &net.cx)
        && net.cx.has(Safeguard::RelayedAnswers)
        && let Some((call, table)) = members.roll_call_mut()
    {
        call.on_vouch(helper, (id, sent), table, net);
    }
}

fn is_late(sent: Timestamp, cx: &Context) -> bool {
    cx.since(sent) > timing::ROLL_CALL_ANSWER.of(cx.me.interval())
}

/// Records that this node runs again after a stall that was long enough to miss a partition.
pub(crate) fn on_long_stall(members: &mut Membership, cx: &Context) {
    if cx.has(Safeguard::RollCall) {
        begin("stalled", members, cx);
    }
}

fn begin(reason: &str, members: &mut Membership, cx: &Context) {
    // A node that is cut off begins again with each input, which is news only if answers are lost.
    if members.roll_call.as_ref().is_none_or(|before| before.count() > 0) {
        log!(debug, %reason, known = known(members), "Roll call begins");
    }
    members.roll_call = Some(RollCall::new(cx.now));
}

/// Goes on with the roll call, and counts the members.
pub(crate) fn on_beat(members: &mut Membership, net: &mut Transport) {
    // Leases also end the majority of hosts that are not heard, and do so through a roll call.
    if net.cx.has(Safeguard::OneWayVerdicts) && net.cx.has(Safeguard::RollCall) {
        check_leases(members, &net.cx);
    }
    call_roll(members, net);
    review(members, &mut net.cx);
}

fn check_leases(members: &mut Membership, cx: &Context) {
    let leases = Leases::of_neighbours(members, cx);
    if leases.have_mostly_run_out() && members.roll_call.is_none() {
        begin("leases-expired", members, cx);
    }
    if let Some(call) = &mut members.roll_call {
        leases.overdue().iter().for_each(|id| call.on_doubt(*id));
    }
    members.leases = leases;
}

fn call_roll(members: &mut Membership, net: &mut Transport) {
    if let Some((call, table)) = members.roll_call_mut() {
        call.ask(table, net);
    }
}

/// Begins or ends the roll call. Counts the members at once if a member or this node itself has
/// come or gone since the last time.
pub(crate) fn keep_up(members: &mut Membership, net: &mut Transport) {
    if let Some((call, table)) = members.roll_call_mut() {
        call.ask_new(table, net);
    }
    let cx = &mut net.cx;
    let (standing, _) = cx.health.standing();
    if standing != Standing::Connected {
        // This node accuses no member, so its table still shows them all as up.
        begin("cut-off", members, cx);
    } else if count(members, cx).is_held() {
        // Otherwise the next beat would begin another roll call, and the majority would flap.
        if !members.leases.have_mostly_run_out()
            && let Some(call) = members.roll_call.take()
        {
            log!(debug, answered = call.count(), known = known(members), "Roll call is over");
        }
    } else if members.roll_call.is_none() && cx.has(Safeguard::RollCall) {
        // The event of the loss must have the count that has caused it.
        if members.quorum.held_since().is_some() {
            review(members, cx);
        }
        begin("no-majority", members, cx);
        call_roll(members, net);
    }
    let answered = members.roll_call.as_ref().map(RollCall::count);
    let basis = Basis { standing, present: members.present_count(), answered };
    if members.quorum.is_outdated_by(basis) {
        review(members, &mut net.cx);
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
        Some(call) => call.count(),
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
