//! Removes members from the table: after a long time, on request, or because another member has
//! replaced them.
//!
//! If only `web1` dropped the dead `db3`, the next table of `web2` would bring it back, and the two
//! would count differently meanwhile. So `web1` spreads an *order* to forget `db3`, and each member
//! keeps a *tombstone*, a note that blocks older reports of `db3`. Only a member that is away, down
//! or left can be forgotten. It returns only in a new *incarnation*, a higher version of its state.
//!
//! A member *expires* when it has been gone for the time in the setting `forget-after`. Unless it
//! is *ephemeral*, which means that it never returns, an agent then only stops counting against the
//! majority, and stays listed. All members must agree on that, so any order to forget it takes
//! precedence, such as that of a member with a shorter `forget-after`.

use std::time::Duration;

use phi_core::Timestamp;

use super::leave;
use crate::ident::{Incarnation, NodeId};
use crate::proto::context::{Context, Timer};
use crate::proto::io::{Change, ForgetError, Standing};
use crate::proto::membership::absence;
use crate::proto::membership::commit::Membership;
use crate::proto::membership::{claims, majority};
use crate::proto::send::Transport;
use crate::proto::send::greeting::hello;
use crate::proto::stats::DropReason;
use crate::proto::table::{Sender, Urgency};
use crate::proto::timing;
use crate::wire::Rumor;

/// The time until the next attempt to expire a member. An attempt fails while this node has no
/// lasting majority, because the member may only be behind a partition. No event reports that the
/// conditions are fulfilled, so the timer must check them again.
const EXPIRY_RETRY_SPACING: Duration = Duration::from_secs(5);

/// The most members that stay listed after they have expired.
///
/// Each agent keeps the data that they have published, which would otherwise grow with each dead
/// host. Beyond the limit, the member that has been down for longest is forgotten, which ends its
/// alarms.
pub const EXPIRED_MAX: usize = 16;

/// What runs a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Runner {
    /// An agent stands for its host, whose alarms must stay when it expires.
    Agent,
    /// The member is embedded in a program.
    Program,
}

/// Handles the timer of `id`, which is gone, or was forgotten just now.
pub(crate) fn on_timer(id: NodeId, runner: Runner, members: &mut Membership, net: &mut Transport) {
    let Some(member) = members.get(id) else {
        // The order may have been lost on its way to some members.
        let incarnation = members.last_incarnation(id);
        let order = incarnation.map(|incarnation| Rumor::Forget { id, incarnation });
        return order.into_iter().for_each(|order| net.spread(order, None));
    };
    let is_ordered = members.tombstone(id) >= Some(member.state.incarnation);
    if member.state.back_by.is_some_and(|back_by| net.cx.now >= back_by) {
        leave::on_return_due(id, members, net);
    } else if is_ordered || net.cx.now >= absence::due_at(member, members, &net.cx) {
        on_due(id, runner, members, net);
    } else {
        absence::schedule(member, members, &mut net.cx); // it has no heir any more
    }
}

/// Forgets `id`, whose time is over, or stops counting it, as soon as that is safe.
pub(crate) fn on_due(id: NodeId, runner: Runner, members: &mut Membership, net: &mut Transport) {
    let Some(member) = members.get(id) else { return };
    let may_stay = absence::may_stay(member, members, &net.cx);
    if may_stay && member.has_expired() {
        return;
    }
    let mut knowledge = members.knowledge(net);
    // The majority may have been lost since the last beat.
    knowledge.majority_for.take_if(|_| !majority::may_judge(members, &net.cx));
    if !absence::may_expire(member, members, knowledge, &net.cx) {
        let back_by = member.state.back_by.unwrap_or(Timestamp::MAX);
        return net.cx.timers.set(Timer::Gone(id), back_by.min(net.cx.now + EXPIRY_RETRY_SPACING));
    }
    if may_stay && runner == Runner::Agent {
        return members.expire(id, member.state.incarnation, None, net);
    }
    // The order makes all members drop it together, including those that have just started.
    order(id, members, net);
}

/// Forgets the member that has been down for longest, if too many have expired. That needs no
/// majority, because it changes no count.
pub(crate) fn on_beat(members: &mut Membership, net: &mut Transport) {
    if members.expired_count() <= EXPIRED_MAX {
        return;
    }
    let oldest = members.expired().max_by_key(|member| member.lasted(net.cx.now));
    if let Some(id) = oldest.map(|member| member.id) {
        order(id, members, net);
    }
}

/// Returns whether the operator may forget `id` now.
pub(crate) fn check(
    id: NodeId,
    without_majority: bool,
    members: &Membership,
    cx: &Context,
) -> Result<(), ForgetError> {
    if members.is_present(id) && !is_cut_off(cx) {
        Err(ForgetError::Present)
    } else if members.get(id).is_none() {
        Err(ForgetError::Unknown)
    } else if !without_majority && !majority::may_judge(members, cx) {
        Err(ForgetError::NoMajority)
    } else {
        Ok(())
    }
}

/// Forgets `id` here and on all other members.
pub(crate) fn order(id: NodeId, members: &mut Membership, net: &mut Transport) {
    let Some(incarnation) = members.get(id).map(|member| member.state.incarnation) else { return };
    if remove(id, incarnation, None, members, net) {
        net.cx.timers.set(Timer::Gone(id), net.cx.after(timing::FORGET_REPEAT_DELAY));
    } else if is_cut_off(&net.cx) {
        // All others may be gone. This node cannot know that, but its operator can.
        members.release(id, Change::Forgotten, &mut net.cx);
    }
    // A node that is alone on purpose is not cut off. It need not hear the members that have left.
    if members.len() == 0 || members.counted() == 0 && members.expected.unseen() == 0 {
        net.stand(Standing::Connected);
    }
}

/// Removes `id`, if it is gone, and tells the others. The order came from `source`.
fn remove(
    id: NodeId,
    incarnation: Incarnation,
    source: Option<NodeId>,
    members: &mut Membership,
    net: &mut Transport,
) -> bool {
    let addr = members.get(id).map(|member| member.path.source);
    let is_over_limit = members.expired_count() > EXPIRED_MAX;
    if let Some(member) = members.get(id).filter(|member| member.has_expired() && is_over_limit) {
        log!(warn, name = %member.name, most = EXPIRED_MAX,
            "Too many hosts have expired: forgetting this one, which ends its alarms");
    }
    let is_gone = members.dismiss(id, Change::Forgotten, &mut net.cx);
    if is_gone {
        net.spread(Rumor::Forget { id, incarnation }, source);
    }
    // If the member was a seed, its address is now only a seed that does not answer.
    if let Some(addr) = addr.filter(|_| is_gone) {
        hello::report(addr, members, net);
    }
    is_gone
}

/// Returns whether this node hears no member. Its table may then list dead members as up.
fn is_cut_off(cx: &Context) -> bool {
    cx.health.standing().0 == Standing::CutOff
}

/// Handles the order of another member to forget `id`.
pub(crate) fn on_order(
    from: Sender,
    (id, incarnation): (NodeId, Incarnation),
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let Some(known) = members.get(id).map(|member| member.state.incarnation) else {
        return inherit(id, incarnation, members, &net.cx);
    };
    if known > incarnation {
        return Err(DropReason::Stale); // it has returned since
    }
    if remove(id, incarnation, Some(from.id), members, net) {
        return Ok(());
    }
    // The member is listed as present. But if this node was cut off, it has missed that the member
    // is gone, so it checks that like an old verdict.
    members.add_tombstone(id, incarnation);
    claims::on_verdict(from, (id, known), Urgency::Old, members, net)
}

/// Takes over the tombstone of a member that is not in the table.
fn inherit(
    id: NodeId,
    incarnation: Incarnation,
    members: &mut Membership,
    cx: &Context,
) -> Result<(), DropReason> {
    members.expected.on_forgotten(id, incarnation);
    let before = members.tombstone(id);
    if id == cx.me.id() || members.expected.misses(id) || before > Some(incarnation) {
        return Err(DropReason::Stale); // it has returned since
    }
    members.add_tombstone(id, incarnation);
    if before < Some(incarnation) {
        members.request_saving();
    }
    Ok(())
}
