//! Works out why a member is down, and corrects that cause when more becomes known.
//!
//! `db1` is down. If its host *refuses* datagrams with ICMP "port unreachable", only the agent has
//! ended, and its servers may still work. If the host is silent, they are probably gone too. That
//! can change after the verdict: the host may be switched off later, or boot without its agent. The
//! verdict, that `db1` is down, does not depend on the cause. But the list of servers to which
//! proxies send requests does.

use std::time::Duration;

use crate::ident::NodeId;
use crate::proto::absent::Absent;
use crate::proto::context::Context;
use crate::proto::io::{Change, InternalOutput, Output};
use crate::proto::membership::Membership;
use crate::proto::send::Transport;
use crate::proto::state::Liveness;
use crate::proto::stats::DropReason;
use crate::proto::table::{Member, MemberMut, Sender, Table};
use crate::proto::timing;
use crate::proto::watch::{Probing, Watch};
use crate::wire::{Cause, Grounds, List, Reason, Rumor, Span};

/// The probes in a row that may get no refusal before a host without its agent is taken for dead. A
/// probe or its refusal can be lost, so a single one would prove nothing. With more probes, proxies
/// could keep the servers of a dead host for longer.
const UNREFUSED_PROBES_MAX: u8 = 4;

/// Probes that are closer together than this count as one. Linux refuses only about one datagram a
/// second from each host (`icmp_ratelimit` in `icmp(7)`), so faster probes could make a live host
/// look dead.
const REFUSAL_SPACING: Duration = Duration::from_millis(800);

/// Records one more probe of a member that is down. If its host refuses none of several probes, and
/// does not answer the host check either, the host no longer counts as running.
pub(crate) fn record_probe_while_down(member: &mut MemberMut<'_>, cx: &mut Context) {
    if !timing::may_again(member.refusable_from_mut(), REFUSAL_SPACING, cx.now) {
        return;
    }
    // This probe counts as unrefused, although its refusal may still come.
    let unrefused = member.since_verdict.unrefused.saturating_add(1);
    *member.unrefused_mut() = unrefused;
    if !member.cause.as_ref().is_some_and(rests_on_refusals) {
        return;
    }
    if unrefused <= UNREFUSED_PROBES_MAX {
        // A firewall between two sites may drop the refusals of a live host. The host checks run in
        // parallel with the remaining probes, so they do not delay the news that a host has died.
        if unrefused > 1 && member.may_check_host() {
            cx.outbox.push(Output::Internal(InternalOutput::CheckHost(member.host())));
        }
        return;
    }
    if let Some(cause) = member.cause_mut() {
        cause.host_answers = false;
        if cause.reason == Reason::Refused {
            cause.reason = Reason::Silent;
        }
    }
    emit_reason(member, cx);
}

/// Returns whether `cause` says that the host runs without its agent. That holds only while
/// refusals keep coming.
pub(super) const fn rests_on_refusals(cause: &Cause) -> bool {
    match cause.reason {
        Reason::Refused => true,
        Reason::DidNotReturn => cause.host_answers,
        Reason::Silent | Reason::Deaf => false,
    }
}

/// Emits an event because more is known about the host of a member that is down. Right after the
/// verdict, that needs no event of its own.
fn emit_reason(member: &Member, cx: &mut Context) {
    let is_late = member.lasted(cx.now) >= timing::REASON_EVENT_DELAY_MIN.of(cx.me.interval());
    // The verdict that a member is not back in time said nothing about its host, so this is news.
    let is_return = member.cause.as_ref().is_some_and(|cause| cause.reason == Reason::DidNotReturn);
    if (is_late || is_return) && member.state.liveness == Liveness::Down {
        cx.emit(member, Change::Reason);
    }
}

/// Adds what was found out about its host after the verdict. Returns whether that is news.
pub(crate) fn improve_cause(
    member: &mut MemberMut<'_>,
    host_answers: bool,
    reason: Reason,
    cx: &mut Context,
) -> bool {
    let Some(known) = member.cause_mut().as_mut() else { return false };
    let before = (known.host_answers, known.reason);
    known.host_answers |= host_answers;
    // The host is back without its agent. Other reasons stay as they were at the verdict.
    if reason == Reason::Refused {
        match known.reason {
            Reason::DidNotReturn => known.host_answers = true,
            Reason::Refused | Reason::Silent | Reason::Deaf => known.reason = reason,
        }
    }
    let is_news = before != (known.host_answers, known.reason);
    if is_news {
        *member.unrefused_mut() = 0; // older questions say nothing about a host that is back
        emit_reason(member, cx);
    }
    is_news
}

/// Records that the host of `id` has refused a datagram. If the member is gone, its host lives.
pub(crate) fn on_refusal(id: NodeId, members: &mut Membership, net: &mut Transport) {
    let is_gone = |member: &MemberMut<'_>| match member.absent() {
        Some(absent) => matches!(absent, Absent::Missing | Absent::Down { .. } | Absent::Expired),
        // The cause arrives before the verdict, so a suspect may be known to be missing.
        None => member.known_cause().is_some_and(Cause::is_missing),
    };
    if let Some(mut dead) = members.get_mut(id).filter(is_gone) {
        *dead.unrefused_mut() = 0;
        improve(id, false, Reason::Refused, members, net);
    }
}

/// Records a datagram from a member that stays down. This node answers such a datagram with a
/// notice, and a member that hears it refutes at once. So a member that keeps sending for an
/// interval without refuting is deaf.
pub(crate) fn on_heard_while_down(from: Sender, members: &mut Membership, cx: &mut Context) {
    let Some(mut member) = members.get_mut(from.id) else { return };
    let first = *member.heard_again_mut().get_or_insert(from.arrived);
    // After a stall of this node, many datagrams are from before any answer.
    let is_answered = from.arrived >= first + cx.me.interval() + cx.longest_stall();
    let silent = member.cause_mut().as_mut().filter(|cause| cause.reason == Reason::Silent);
    if let Some(cause) = silent.filter(|_| is_answered) {
        cause.reason = Reason::Deaf;
        emit_reason(&member, cx);
    }
}

/// Records why the observers accuse `id` now.
pub(crate) fn record(id: NodeId, members: &mut Membership, cx: &Context) {
    let found = cause(id, members, cx);
    if let Some(mut member) = members.get_mut(id) {
        *member.cause_mut() = found;
    }
}

/// Tells all members what was found out after the verdict about `id`.
pub(crate) fn improve(
    id: NodeId,
    host_answers: bool,
    reason: Reason,
    members: &mut Membership,
    net: &mut Transport,
) {
    let Some(mut member) = members.get_mut(id) else { return };
    if improve_cause(&mut member, host_answers, reason, &mut net.cx)
        && let Some(cause) = member.cause.clone()
    {
        net.spread(Rumor::Cause(Box::new(cause)), None);
    }
}

/// Handles the news why a member is down.
pub(crate) fn on_cause(
    from: Sender,
    cause: &Cause,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let mut member = members.get_mut(cause.subject).ok_or(DropReason::Unknown)?;
    // A cause from before the member's refutation or restart is about an earlier absence.
    let known = member.state.incarnation;
    let has_refuted = member.is_present() && cause.incarnation < known;
    if has_refuted || cause.incarnation.start < known.start {
        return Err(DropReason::Stale);
    }
    // If it is down already, the first reason is nearest to the truth.
    if member.is_present() || member.cause.is_none() {
        let before = member.cause_mut().replace(cause.clone());
        let before = before.filter(|before| before.incarnation == cause.incarnation);
        // One observer is enough to know that the host lives.
        improve_cause(
            &mut member,
            before.is_some_and(|before| before.host_answers),
            cause.reason,
            &mut net.cx,
        );
        return Ok(());
    }
    let is_same = member.cause.as_ref().is_some_and(|known| known.incarnation == cause.incarnation);
    if is_same && improve_cause(&mut member, cause.host_answers, cause.reason, &mut net.cx) {
        net.spread(Rumor::Cause(Box::new(cause.clone())), Some(from.id));
    }
    Ok(())
}

/// Returns why `id` is down, according to the accusations against it.
fn cause(id: NodeId, table: &Table, cx: &Context) -> Option<Cause> {
    let member = table.get(id)?;
    let incarnation = member.state.incarnation;
    let charges: Vec<_> = member.claims.votes.against(incarnation, cx.now).collect();
    let reasons = || charges.iter().map(|(_, charge)| Reason::from(charge.grounds));
    let reason =
        reasons().max_by_key(|reason| reasons().filter(|other| other == reason).count())?;
    // Both directions may break together. Then it is only by chance which one is missed first.
    let is_deaf_only = table.watch(id).is_none_or(|watch| {
        cx.since(watch.signs.last()) < timing::ISOLATED_SILENCE.of(cx.me.interval())
    });
    let reason = if reason == Reason::Deaf && !is_deaf_only { Reason::Silent } else { reason };
    // One observer is enough to know that the host lives.
    let is_frozen = charges.iter().any(|(_, charge)| charge.grounds == Grounds::Frozen);
    let answers = || table.watch(id).and_then(Watch::probing).is_some_and(Probing::host_answers);
    let own = cx.me.config().identity.name.clone();
    let name =
        |id: &NodeId| table.get(*id).map_or_else(|| own.clone(), |accuser| accuser.name.clone());
    Some(Cause {
        subject: id,
        incarnation,
        reason,
        accusers: List::first_of(charges.iter().map(|(accuser, _)| name(accuser))),
        observers: u8::try_from(table.voters(id, cx.now).len()).unwrap_or(u8::MAX),
        host_answers: is_frozen || answers(),
        silent: table.watch(id).map(|watch| Span::of(cx.since(watch.signs.last()))),
    })
}
