//! What others say about a member's state: believed, checked, or passed on to the member.
//!
//! One member alone is not believed: the subject gets the time to answer first. If the news may
//! come from the other side of a partition, it is only a *notice*: it changes nothing, but the
//! member refutes it. Without notices, the halves of a large cluster gave up thousands of members
//! when they met again.

use std::time::Duration;

use phi_core::Timestamp;

use super::{Sender, exchange, hearing, probe, refute};
use crate::ident::{Incarnation, NodeId};
use crate::proto::config::Safeguard;
use crate::proto::local::{DropReason, Local, Timer, is_own_word};
use crate::proto::pace::{self, Permille};
use crate::proto::roster::{Hearsay, HearsayKind, Limit, Roster};
use crate::proto::state::{Liveness, State};
use crate::wire::Rumor;

/// How long a member can answer that it is not gone, if one other member says so. It is short,
/// since each step of true news may take as long.
const WORD_WAIT: Duration = Duration::from_millis(20);

/// All members together ask one member that is down each 1/8 interval.
const DEAD_ASKED_BY: u32 = 8;

/// Handles the news that `id` is in the state `claim`.
pub(crate) fn on_found(
    from: Sender,
    id: NodeId,
    claim: State,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let source = from.id;
    if id == local.me.id() {
        if claim.liveness != Liveness::Up {
            on_own_notice(claim.incarnation, source, roster, local);
        } else if claim.incarnation > local.me.incarnation() {
            refute::refute(claim.incarnation, Some(source), roster, local);
        }
        return Ok(());
    }
    let Some((known, session)) = roster.get(id).map(|member| (member.state, member.session)) else {
        if roster.has_forgotten(id, claim.incarnation) {
            return Err(DropReason::Stale); // it was forgotten
        }
        exchange::pull_about(id, source, local);
        return Err(DropReason::Unknown);
    };
    if claim.incarnation.start > known.incarnation.start {
        // The address of the new process is not known yet.
        exchange::pull_about(id, source, local);
        return Err(DropReason::Unknown);
    }
    if !known.yields_to(claim) {
        return Err(DropReason::Stale);
    }
    if !is_own_word(claim.finding(local.now), session) {
        return Err(DropReason::Proof); // only the member itself can say good-bye
    }
    if source == id || matches!(claim.liveness, Liveness::Away | Liveness::Left) {
        roster.apply(id, claim, Some(source), local); // a member knows best about itself
        return Ok(());
    }
    match claim.liveness {
        Liveness::Up if hearing::hears(id, roster, local) => {
            on_refutation_of_heard(id, known, claim, roster, local);
            return Err(DropReason::Stale);
        }
        Liveness::Down if may_be_of_another_side(source, roster, local) => {
            return on_notice(from, id, claim.incarnation, roster, local);
        }
        Liveness::Up | Liveness::Suspect | Liveness::Away | Liveness::Down | Liveness::Left => {}
    }
    // One member alone could lie.
    let agreed = roster.get_mut(id).and_then(|member| member.hear_say(claim, source));
    match agreed.filter(|agreed| known.yields_to(*agreed)) {
        Some(agreed) => {
            roster.apply(id, agreed, Some(source), local);
        }
        None => ask_it(id, claim, roster, local),
    }
    Ok(())
}

/// Asks `id` whether it is in the state `claim`, because only one member says so. It has a moment
/// to answer. If it is gone, no second member may be left that knows.
fn ask_it(id: NodeId, claim: State, roster: &mut Roster, local: &mut Local) {
    let Some(member) = roster.get_mut(id) else { return };
    match (claim.liveness.is_present(), member.state.liveness) {
        // It is there in any case. Others will tell its incarnation, too.
        (true, Liveness::Up) => return,
        // No single member may bring back one that is gone.
        (true, Liveness::Away | Liveness::Down | Liveness::Left) => {
            if roster.may(Limit::Later, id, pace::NOTICE_SPACING, local) {
                probe::send_probe(id, roster, local);
            }
            return;
        }
        (true, Liveness::Suspect) | (false, _) => {}
    }
    // A notice is older than the news of this side, so it gives way.
    if member.hearsay.is_some_and(|hearsay| hearsay.kind == HearsayKind::Verdict) {
        return; // it was asked before
    }
    member.drop_hearsay(local);
    let hearsay = Hearsay { state: claim, since: local.now, kind: HearsayKind::Verdict };
    member.expect_answer(hearsay, local.now.saturating_add(WORD_WAIT), local);
    probe::send_probe(id, roster, local);
    if !claim.liveness.is_present() {
        send_notice(id, claim.incarnation, roster, local);
    }
}

/// Others know a higher incarnation of a member that this node hears. It will say so itself, but it
/// has answered older hearsay with that.
fn on_refutation_of_heard(
    id: NodeId,
    known: State,
    claim: State,
    roster: &mut Roster,
    local: &mut Local,
) {
    let Some(member) = roster.get_mut(id) else { return };
    let before = member.hearsay.map(|hearsay| hearsay.state.incarnation);
    if before.is_some_and(|before| claim.incarnation > before) {
        member.drop_hearsay(local);
    }
    if claim.incarnation > known.incarnation {
        refute::tell_of_later(id, claim.incarnation, roster, local);
    }
}

/// Returns whether a verdict of `source` may come from the other side of a partition: it is gone or
/// suspected, was away until just now, or is no neighbour for long enough to know better.
fn may_be_of_another_side(source: NodeId, roster: &Roster, local: &Local) -> bool {
    if !local.has(Safeguard::Notices) {
        return false;
    }
    // A neighbour that was there before the partition would have told the news earlier.
    let known_from = local.now.saturating_sub(pace::KNOWN_FOR.of(local.me.interval()));
    let is_known = roster.watch(source).is_some_and(|watch| watch.signs.since() <= known_from);
    let is_trusted = roster.is_present(source) && !roster.is_suspected(source, local);
    !is_known || !is_trusted || hearing::is_back(source, roster, local)
}

/// Tells a member in which of its incarnations others believe that it is gone.
fn send_notice(id: NodeId, incarnation: Incarnation, roster: &Roster, local: &mut Local) {
    roster.send_rumor(id, Rumor::Notice { id, incarnation }, local);
}

/// Decides about `id`, which has had its time to answer what others said.
pub(crate) fn on_answer_due(id: NodeId, roster: &mut Roster, local: &mut Local) {
    let heard_until = hearing::truly_heard_until(id, roster, local);
    let Some(member) = roster.get_mut(id) else { return };
    let Some(hearsay) = member.hearsay.take() else { return };
    let has_answered = member.active_watch().is_some_and(|watch| {
        let hears = local.since(watch.signs.last_heard_us());
        watch.signs.life().is_some_and(|life| life >= hearsay.since)
            && hears < pace::HEARD_MAX.of(local.me.interval())
    });
    if has_answered {
        return;
    }
    if let HearsayKind::Notice { asked: false } = hearsay.kind {
        // Its refutation may have been lost on the way, so it is asked once more.
        let kind = HearsayKind::Notice { asked: true };
        let until = local.after(pace::CHALLENGE);
        member.expect_answer(Hearsay { kind, ..hearsay }, until, local);
        return send_notice(id, hearsay.state.incarnation, roster, local);
    }
    let is_notice = hearsay.kind != HearsayKind::Verdict;
    let is_open = |until: &Timestamp| is_notice && *until > local.now;
    if let Some(until) = heard_until.filter(is_open) {
        // It was there until recently. This node waits until its own patience ends.
        return member.expect_answer(hearsay, until, local);
    }
    roster.apply(id, hearsay.state, None, local);
}

/// Handles the news that some members believe that `id` is down. It changes nothing yet.
pub(crate) fn on_notice(
    from: Sender,
    id: NodeId,
    incarnation: Incarnation,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    if id == local.me.id() {
        on_own_notice(incarnation, from.id, roster, local);
        return Ok(());
    }
    let claim = State::down(incarnation);
    let member = roster.get_mut(id).ok_or(DropReason::Unknown)?;
    let known = member.state;
    if !known.yields_to(claim) || incarnation.start != known.incarnation.start {
        return Err(DropReason::Stale);
    }
    // Only the first notice starts the clock, so repeated ones cannot extend it.
    if member.hearsay.is_some() {
        return Err(DropReason::Overtaken);
    }
    let kind = HearsayKind::Notice { asked: false };
    let hearsay = Hearsay { state: claim, since: local.now, kind };
    member.expect_answer(hearsay, local.after(pace::NOTICE_ASK), local);
    local.spread(Rumor::Notice { id, incarnation }, Some(from.id));
    Ok(())
}

/// Others believe that this node is gone: it says that it is not, and accuses no member for a
/// while.
fn on_own_notice(incarnation: Incarnation, source: NodeId, roster: &mut Roster, local: &mut Local) {
    if refute::refute(incarnation, Some(source), roster, local) {
        local.health.hold(pace::HOLD.of(local.me.interval()), local.now);
    }
}

/// Tells a member that others believe that it is gone. It does so no more often than `spacing`.
pub(crate) fn notify(id: NodeId, spacing: Permille, roster: &mut Roster, local: &mut Local) {
    if !roster.may(Limit::Notice, id, spacing, local) {
        return;
    }
    let Some(incarnation) = roster.last_incarnation(id) else { return };
    roster.on_return(id, local.after(pace::RETURNED));
    send_notice(id, incarnation, roster, local);
    if spacing == pace::NOTICE_SPACING {
        exchange::pull(id, local); // it may know members that are new here
    }
}

/// Asks one of the members that are down whether it is back, so that partitions heal by themselves.
pub(crate) fn ask_a_dead(roster: &mut Roster, local: &mut Local) {
    let is_down = |liveness| liveness == Liveness::Down;
    let down = roster.iter().filter(|member| is_down(member.state.liveness));
    let mut down: Vec<NodeId> = down.map(|member| member.id).collect();
    if down.is_empty() {
        return;
    }
    for id in local.rng.draw(&mut down, 1) {
        // One that this node has not met since its start gets no question. If another member has
        // its address now, silence says nothing about its host.
        let source = roster.get(id).filter(|it| it.is_met()).map(|it| it.source);
        if source.is_some_and(|source| roster.at(source) == Some(id))
            && let Some(member) = roster.get_mut(id)
        {
            member.note_asked(local);
        }
        probe::send_probe(id, roster, local);
    }
    // The more members ask, the less often each of them needs to.
    let members = u32::try_from(roster.present_count() + 1).unwrap_or(u32::MAX);
    let interval = local.me.interval();
    let wait = local.rng.jittered((interval * members / DEAD_ASKED_BY).max(interval));
    local.timers.set(Timer::Dead, local.now.saturating_add(wait));
}
