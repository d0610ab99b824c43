//! What others say about a member's state: believed, checked, or passed on to the member.
//!
//! One member alone is not believed: the subject gets the time to answer first. If the news may
//! come from the other side of a partition, it is only a *notice*: it changes nothing, but the
//! member refutes it. Without notices, the halves of a large cluster gave up thousands of members
//! when they met again.

use std::time::Duration;

use phi_core::Timestamp;

use super::commit::Membership;
use super::{evidence, refute};
use crate::ident::{Incarnation, NodeId};
use crate::proto::config::Safeguard;
use crate::proto::context::{Context, Timer};
use crate::proto::farewell::is_own_word;
use crate::proto::pace::{self, Permille};
use crate::proto::send::{Limit, Transport, messages, sync};
use crate::proto::state::{Liveness, State};
use crate::proto::stats::DropReason;
use crate::proto::table::{Hearsay, HearsayKind, Member, Sender, Table};
use crate::wire::Rumor;

/// How long a member can answer that it is not gone, if one other member says so. It is short,
/// since each step of true news may take as long.
const WORD_WAIT: Duration = Duration::from_millis(20);

/// Handles the news that `id` is in the state `claim`.
pub(crate) fn on_found(
    from: Sender,
    id: NodeId,
    claim: State,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let source = from.id;
    if id == net.cx.me.id() {
        if claim.liveness != Liveness::Up {
            on_own_notice(claim.incarnation, source, members, net);
        } else if claim.incarnation > net.cx.me.incarnation() {
            refute::refute(claim.incarnation, Some(source), members, net);
        }
        return Ok(());
    }
    let Some((known, session)) = members.get(id).map(|member| (member.state, member.session))
    else {
        if members.has_forgotten(id, claim.incarnation) {
            return Err(DropReason::Stale); // it was forgotten
        }
        sync::pull_about(id, source, net);
        return Err(DropReason::Unknown);
    };
    if claim.incarnation.start > known.incarnation.start {
        // The address of the new process is not known yet.
        sync::pull_about(id, source, net);
        return Err(DropReason::Unknown);
    }
    if !known.yields_to(claim) {
        return Err(DropReason::Stale);
    }
    if !is_own_word(claim.finding(net.cx.now), session) {
        return Err(DropReason::Proof); // only the member itself can say good-bye
    }
    if source == id || matches!(claim.liveness, Liveness::Away | Liveness::Left) {
        members.apply(id, claim, Some(source), net); // a member knows best about itself
        return Ok(());
    }
    match claim.liveness {
        Liveness::Up if evidence::hears(id, members, &net.cx) => {
            on_refutation_of_heard(id, known, claim, members, net);
            return Err(DropReason::Stale);
        }
        Liveness::Down if may_be_of_another_side(source, members, &net.cx) => {
            return on_notice(from, id, claim.incarnation, members, net);
        }
        Liveness::Up | Liveness::Suspect | Liveness::Away | Liveness::Down | Liveness::Left => {}
    }
    // One member alone could lie.
    let agreed = members.get_mut(id).and_then(|member| member.hear_say(claim, source));
    match agreed.filter(|agreed| known.yields_to(*agreed)) {
        Some(agreed) => {
            members.apply(id, agreed, Some(source), net);
        }
        None => ask_it(id, claim, members, net),
    }
    Ok(())
}

/// Asks `id` whether it is in the state `claim`, because only one member says so. It has a moment
/// to answer. If it is gone, no second member may be left that knows.
fn ask_it(id: NodeId, claim: State, members: &mut Membership, net: &mut Transport) {
    let Some(member) = members.get_mut(id) else { return };
    match (claim.liveness.is_present(), member.state.liveness) {
        // It is there in any case. Others will tell its incarnation, too.
        (true, Liveness::Up) => return,
        // No single member may bring back one that is gone.
        (true, Liveness::Away | Liveness::Down | Liveness::Left) => {
            if net.may(Limit::Later, id, pace::NOTICE_SPACING) {
                messages::send_probe(id, members, net);
            }
            return;
        }
        (true, Liveness::Suspect) | (false, _) => {}
    }
    // A notice is older than the news of this side, so it gives way.
    if member.hearsay.is_some_and(|hearsay| hearsay.kind == HearsayKind::Verdict) {
        return; // it was asked before
    }
    drop_claim(member, &mut net.cx);
    let hearsay = Hearsay { state: claim, since: net.cx.now, kind: HearsayKind::Verdict };
    expect_answer(member, hearsay, net.cx.now.saturating_add(WORD_WAIT), &mut net.cx);
    messages::send_probe(id, members, net);
    if !claim.liveness.is_present() {
        messages::send_notice(id, claim.incarnation, members, net);
    }
}

/// Others know a higher incarnation of a member that this node hears. It will say so itself, but it
/// has answered older hearsay with that.
fn on_refutation_of_heard(
    id: NodeId,
    known: State,
    claim: State,
    members: &mut Membership,
    net: &mut Transport,
) {
    let Some(member) = members.get_mut(id) else { return };
    let before = member.hearsay.map(|hearsay| hearsay.state.incarnation);
    if before.is_some_and(|before| claim.incarnation > before) {
        drop_claim(member, &mut net.cx);
    }
    if claim.incarnation > known.incarnation {
        refute::tell_of_later(id, claim.incarnation, members, net);
    }
}

/// Returns whether a verdict of `source` may come from the other side of a partition: it is gone or
/// suspected, was away until just now, or is no neighbour for long enough to know better.
fn may_be_of_another_side(source: NodeId, table: &Table, cx: &Context) -> bool {
    if !cx.has(Safeguard::Notices) {
        return false;
    }
    // A neighbour that was there before the partition would have told the news earlier.
    let known_from = cx.now.saturating_sub(pace::KNOWN_FOR.of(cx.me.interval()));
    let is_known = table.watch(source).is_some_and(|watch| watch.signs.since() <= known_from);
    let is_trusted = table.is_present(source) && !table.is_suspected(source, cx.now);
    !is_known || !is_trusted || evidence::is_back(source, table, cx)
}

/// Decides about `id`, which has had its time to answer what others said.
pub(crate) fn on_answer_due(id: NodeId, members: &mut Membership, net: &mut Transport) {
    let heard_until = evidence::truly_heard_until(id, members, &net.cx);
    let Some(member) = members.get_mut(id) else { return };
    let Some(hearsay) = member.hearsay.take() else { return };
    let has_answered = member.active_watch().is_some_and(|watch| {
        let hears = net.cx.since(watch.signs.last_heard_us());
        watch.signs.life().is_some_and(|life| life >= hearsay.since)
            && hears < pace::HEARD_MAX.of(net.cx.me.interval())
    });
    if has_answered {
        return;
    }
    if let HearsayKind::Notice { asked: false } = hearsay.kind {
        // Its refutation may have been lost on the way, so it is asked once more.
        let kind = HearsayKind::Notice { asked: true };
        let until = net.cx.after(pace::CHALLENGE);
        expect_answer(member, Hearsay { kind, ..hearsay }, until, &mut net.cx);
        return messages::send_notice(id, hearsay.state.incarnation, members, net);
    }
    let is_notice = hearsay.kind != HearsayKind::Verdict;
    let is_open = |until: &Timestamp| is_notice && *until > net.cx.now;
    if let Some(until) = heard_until.filter(is_open) {
        // It was there until recently. This node waits until its own patience ends.
        return expect_answer(member, hearsay, until, &mut net.cx);
    }
    members.apply(id, hearsay.state, None, net);
}

/// Handles the news that some members believe that `id` is down. It changes nothing yet.
pub(crate) fn on_notice(
    from: Sender,
    id: NodeId,
    incarnation: Incarnation,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    if id == net.cx.me.id() {
        on_own_notice(incarnation, from.id, members, net);
        return Ok(());
    }
    let claim = State::down(incarnation);
    let member = members.get_mut(id).ok_or(DropReason::Unknown)?;
    let known = member.state;
    if !known.yields_to(claim) || incarnation.start != known.incarnation.start {
        return Err(DropReason::Stale);
    }
    // Only the first notice starts the clock, so repeated ones cannot extend it.
    if member.hearsay.is_some() {
        return Err(DropReason::Overtaken);
    }
    let kind = HearsayKind::Notice { asked: false };
    let hearsay = Hearsay { state: claim, since: net.cx.now, kind };
    expect_answer(member, hearsay, net.cx.after(pace::NOTICE_ASK), &mut net.cx);
    net.spread(Rumor::Notice { id, incarnation }, Some(from.id));
    Ok(())
}

/// Others believe that this node is gone: it says that it is not, and accuses no member for a
/// while.
fn on_own_notice(incarnation: Incarnation, source: NodeId, table: &Table, net: &mut Transport) {
    if refute::refute(incarnation, Some(source), table, net) {
        net.cx.health.hold(pace::HOLD.of(net.cx.me.interval()), net.cx.now);
    }
}

/// Tells a member that others believe that it is gone. It does so no more often than `spacing`.
pub(crate) fn notify(id: NodeId, spacing: Permille, members: &mut Membership, net: &mut Transport) {
    if !net.may(Limit::Notice, id, spacing) {
        return;
    }
    let Some(incarnation) = members.last_incarnation(id) else { return };
    members.on_return(id, &net.cx);
    messages::send_notice(id, incarnation, members, net);
    if spacing == pace::NOTICE_SPACING {
        sync::pull(id, net); // it may know members that are new here
    }
}

/// Keeps what others say about a member, and gives it until `until` to answer.
fn expect_answer(member: &mut Member, hearsay: Hearsay, until: Timestamp, cx: &mut Context) {
    member.hold_claim(hearsay, cx.now.saturating_sub(cx.waited));
    cx.timers.set(Timer::Answer(member.id), until);
}

/// Forgets what others say about a member.
pub(crate) fn drop_claim(member: &mut Member, cx: &mut Context) {
    member.hearsay = None;
    cx.timers.cancel(Timer::Answer(member.id));
}
