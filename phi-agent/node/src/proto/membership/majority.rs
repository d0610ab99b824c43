//! Does this node see a majority of the members? People ask before they promote a replica.

use phi_core::Timestamp;

use super::commit::Membership;
use super::quorum::{Basis, RollCall};
use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::io::{Change, Majority, Standing};
use crate::proto::pace;
use crate::proto::send::{Transport, messages};
use crate::proto::state::Liveness;
use crate::proto::table::Member;

/// The members that a roll call probes in one beat. It probes for ten beats, so it stays well
/// below the 1,024 addresses of Linux's neighbour table.
const CALLS: usize = 64;

/// Records that `id` has answered what this node sent at `sent`. Any other datagram could be from
/// before the cut, and so could a late answer.
pub(crate) fn on_answer(id: NodeId, sent: Timestamp, members: &mut Membership, cx: &Context) {
    if let Some(call) = &mut members.roll_call
        && cx.since(sent) <= pace::ROLL_CALL_ANSWER.of(cx.me.interval())
    {
        call.on_answer(id);
        members.update_roll_call(id);
    }
}

/// Goes on with the roll call, and counts the members. A suspicion of one member that is shorter
/// than a beat is no reason for an event.
pub(crate) fn on_beat(members: &mut Membership, net: &mut Transport) {
    call_roll(members, net);
    review(members, &mut net.cx);
}

fn call_roll(members: &mut Membership, net: &mut Transport) {
    let (Standing::Connected, since) = net.cx.health.standing() else { return };
    let Some(mut call) = members.roll_call.take() else { return };
    if members.neighbours().any(|member| member.state.liveness == Liveness::Suspect) {
        call.suspected_at = net.cx.now;
    }
    let settled = pace::SETTLED.of(net.cx.me.interval());
    if net.cx.since(since) < settled && !net.is_far_behind() {
        let is_silent = |member: &Member| !call.answered().contains(&member.id);
        for id in members.draw(CALLS, &mut net.cx.rng, is_silent) {
            messages::send_probe(id, members, net);
        }
    }
    // A large cluster has more members than get a probe, and some may be behind broken links.
    let is_table_current = net.cx.since(since.max(call.suspected_at)) >= settled;
    members.roll_call = (!is_table_current).then_some(call);
}

/// Counts the members at once if a member or this node itself has come or gone since the last time.
pub(crate) fn keep_up(members: &mut Membership, cx: &mut Context) {
    let (standing, _) = cx.health.standing();
    if standing != Standing::Connected {
        members.roll_call = (members.present_count() > 0).then(RollCall::default);
    }
    let answered = members.roll_call.as_ref().map_or(0, |call| call.answered().len());
    let basis = Basis { standing, present: members.present_count(), answered };
    if members.quorum.is_outdated_by(basis) {
        review(members, cx);
    }
}

/// Counts the members, and reports when the majority is held or lost.
fn review(members: &mut Membership, cx: &mut Context) {
    let majority = count(members, cx);
    if majority.is_held() {
        members.roll_call = None;
    }
    if members.quorum.record(majority.is_held(), cx.now) {
        cx.emit_own(Change::Majority(majority));
    }
}

/// Returns how many members this node sees, and how many there are.
pub(crate) fn count(members: &Membership, cx: &Context) -> Majority {
    // A node that starts while it is cut off has met few members, but it knows that there were
    // more.
    let known = 1 + members.len() - members.count(Liveness::Left) + members.unlisted();
    let others = match &members.roll_call {
        _ if !cx.health.is_connected_since(cx.now) => 0,
        Some(call) => call.up_count(),
        None => members.count(Liveness::Up),
    };
    Majority { present: 1 + others, known }
}
