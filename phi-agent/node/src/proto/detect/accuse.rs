//! Sends, repeats and withdraws this node's accusations, and answers those of other observers.
//!
//! Suppose that `web1` gets no answer from `db1`. Either `db1` is dead, or only their link is
//! broken, and `web1` cannot tell which. So it sends an *accusation* to `db1` and to the other
//! *observers* of `db1`, the few members that watch it. If `web2` still hears `db1`, it says so in
//! a *vouch*, and `web1` withdraws the accusation. In the diagram, η is the heartbeat interval, and
//! the subject is `db1`. If it is alive, it overrules the accusation with a higher *incarnation*,
//! the version number of its state.
//!
//! ```text
//!  accuser ── accusation(round) ──▶ subject    ──▶ refutes with a higher incarnation
//!                               ├─▶ observers  ──▶ vouch(age of their own last sign), or ask too
//!                               └─▶ neighbours, after 0.3 η or with a second accuser
//! ```
//!
//! The sender of an accusation is always the accuser. No member passes accusations on. The claims
//! of one accuser are numbered, so that an accusation never overtakes its own retraction.

use std::collections::BTreeSet;

use phi_core::Timestamp;

use super::{isolation, verdict};
use crate::ident::{Incarnation, NodeId};
use crate::proto::config::Safeguard;
use crate::proto::context::{Context, Timer};
use crate::proto::membership::admission::lookup;
use crate::proto::membership::claims::{first_hand, refute, verify};
use crate::proto::membership::{Membership, claims, majority};
use crate::proto::send::{Limit, Transport, messages};
use crate::proto::state::State;
use crate::proto::stats::DropReason;
use crate::proto::table::{Evidence, Sender, Table};
use crate::proto::timing;
use crate::proto::watch::{Accusing, Probing};
use crate::wire::{Accusation, Grounds, Rumor, Span, WireState};

/// Accuses `id`, or repeats the accusation. Returns when to call again.
pub(crate) fn accuse(
    id: NodeId,
    grounds: Grounds,
    members: &mut Membership,
    net: &mut Transport,
) -> Timestamp {
    let (own, now) = (net.cx.me.id(), net.cx.now);
    let Some(mut member) = members.get_mut(id) else { return Timestamp::MAX };
    let incarnation = member.state.incarnation;
    let Some(watch) = member.active_watch_mut() else { return Timestamp::MAX };
    let is_silent = net.cx.since(watch.signs.last()) >= net.cx.patience(watch).length;
    // An accusation that stands keeps its number, so that repetitions do not look like new ones.
    let begun = || Accusing::new(grounds, net.cx.me.next_round(), now);
    let is_frozen = watch.probing().is_some_and(Probing::host_answers);
    let is_new = watch.accusing.is_none();
    let accusing = watch.accusing.get_or_insert_with(begun);
    let (grounds, round) = (accusing.grounds(), accusing.round());
    // A silent member is deaf too, and may be accused of that first. Once the timeout has passed,
    // the accusation names the silence, which says more.
    let grounds = if is_silent && grounds == Grounds::Deaf { Grounds::Silent } else { grounds };
    let grounds = if is_frozen && grounds == Grounds::Silent { Grounds::Frozen } else { grounds };
    let flood_at = accusing.since() + timing::ACCUSATION_FLOOD_DELAY.of(net.cx.me.interval());
    let accusation = Accusation { subject: id, incarnation, round, grounds };
    if accusing.take_due_send(net.cx.after(timing::ACCUSATION_SPACING), now) {
        if is_new {
            log!(debug, name = %member.name, %incarnation, ?grounds, "Accusing a member");
        }
        member.votes_mut().accuse(own, &accusation, net.cx.after(timing::ACCUSATION_LIFETIME), now);
        for concerned in concerned(id, members, &net.cx) {
            messages::send_rumor(concerned, Rumor::Accusation(accusation), members, net);
        }
    }
    // This node counts as one of the accusers.
    let accusers = members.get(id).map_or(0, |m| m.claims.votes.against(incarnation, now).count());
    let Some(accusing) = members.watch_mut(id).and_then(|watch| watch.accusing.as_mut()) else {
        return Timestamp::MAX;
    };
    let must_flood = accusing.take_due_flood(flood_at, accusers, now);
    let next = accusing.next(flood_at, now);
    if must_flood && net.cx.has(Safeguard::Flood) {
        net.spread(Rumor::Accusation(accusation), None);
    }
    verdict::count(id, members, net);
    next
}

/// Returns the members that must get an accusation of `id`: that member itself, its observers, and
/// the voters that replace lost observers.
fn concerned(id: NodeId, table: &Table, cx: &Context) -> BTreeSet<NodeId> {
    let mut concerned = table.observers(id);
    concerned.extend(table.voters(id, cx.now));
    concerned.insert(id);
    concerned.remove(&cx.me.id());
    concerned
}

/// Withdraws this node's own accusation of `id`, if `id` has given a sign of life since.
pub(crate) fn retract_if_answered(id: NodeId, members: &mut Membership, net: &mut Transport) {
    let Some(watch) = members.watch_mut(id) else { return };
    let Some(accusing) = watch.accusing else { return };
    // Each reason needs its own answer: a deaf member may send, but it must also hear.
    let answered = match accusing.grounds() {
        Grounds::Silent | Grounds::Frozen | Grounds::Refused => watch.signs.last(),
        Grounds::Deaf => watch.signs.last_heard_us(),
    };
    if answered <= accusing.since() {
        return;
    }
    watch.accusing = None;
    // The higher number withdraws all accusations that are still on their way.
    let round = net.cx.me.next_round();
    let retraction = Rumor::Retraction { subject: id, round };
    if let Some(mut member) = members.get_mut(id) {
        log!(debug, name = %member.name, "Withdrawing an accusation");
        member.votes_mut().retract(net.cx.me.id(), round);
    }
    for concerned in concerned(id, members, &net.cx) {
        messages::send_rumor(concerned, retraction.clone(), members, net);
    }
    // Everyone who heard the accusation must hear that it is over.
    if accusing.was_flooded() {
        net.spread(retraction, None);
    }
    verdict::count(id, members, net);
}

/// Handles an accusation by another member. Refutes it if it is about this node, and counts it as a
/// vote if it is about a third member.
pub(crate) fn on_accusation(
    from: Sender,
    accusation: &Accusation,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let accuser = from.id;
    let Accusation { subject, incarnation, .. } = *accusation;
    if subject == net.cx.me.id() {
        refute::refute(incarnation, Some(accuser), members, net);
        return Ok(());
    }
    // The accuser may have been cut off itself, so its view does not count.
    if !members.is_present(accuser) || first_hand::is_back(accuser, members, &net.cx) {
        return Err(DropReason::Gone);
    }
    if is_unmet_and_silent(from, accusation, members, net) {
        // Perhaps only the accuser has ever had a handshake with this process. It would then wait
        // forever for the votes of other members.
        if net.may(Limit::Contradiction, accuser, timing::REFUTE_SPACING) {
            let gone = Rumor::Found { id: subject, incarnation, wire_state: WireState::Down };
            messages::send_rumor(accuser, gone, members, net);
        }
        return Ok(());
    }
    if members.has_forgotten(subject, incarnation) {
        lookup::send_absence(accuser, subject, members, net); // the accuser has missed that
    }
    let known = members.get(subject).ok_or(DropReason::Unknown)?;
    if !known.is_present() && incarnation.start == known.state.incarnation.start {
        // This node and the accuser both say that the subject is gone. The accuser only knows a
        // later incarnation.
        let gone = State { incarnation, ..known.state };
        members.apply(subject, gone, Some(accuser), net);
    }
    let known = members.get(subject).ok_or(DropReason::Unknown)?;
    if incarnation < known.state.incarnation || !known.is_present() {
        correct(subject, accuser, members, net);
        return Err(DropReason::Stale);
    }
    if incarnation > known.state.incarnation {
        // The accuser also says that this incarnation exists.
        let _counted = claims::on_found(from, subject, State::up(incarnation), members, net);
    }
    // The accuser repeats it at its own pace, so a slow accuser's claim must last longer.
    let promised = members.get(accuser).map(|member| member.interval.get());
    let interval = net.cx.me.interval().max(promised.unwrap_or_default());
    let until = from.arrived + timing::ACCUSATION_LIFETIME.of(interval);
    let mut member = members.get_mut(subject).ok_or(DropReason::Unknown)?;
    if member.votes_mut().accuse(accuser, accusation, until, net.cx.now) {
        let (name, by) = (members.name(subject), members.name(accuser));
        log!(debug, %name, %by, grounds = ?accusation.grounds, "Member is accused");
        vouch_if_heard(accuser, accusation, members, net);
        net.cx.timers.reset(Timer::Judge(subject), net.cx.now);
    }
    verdict::count(subject, members, net);
    Ok(())
}

/// Returns whether only the accuser has reported the accused process, and this node's hellos to
/// that process have gone unanswered for a long time.
fn is_unmet_and_silent(
    from: Sender,
    accusation: &Accusation,
    members: &Membership,
    net: &Transport,
) -> bool {
    let Accusation { subject, incarnation, .. } = *accusation;
    let is_later =
        members.last_incarnation(subject).is_none_or(|last| last.start < incarnation.start);
    let then = net.cx.now - verdict::HANDSHAKE_WAIT;
    let reported_addr = members.sources().addr_reported_since(subject, from.id, then);
    let is_silent = reported_addr.is_some_and(|addr| net.contacts().is_silent(addr));
    !members.is_present(subject) && is_later && is_silent
}

/// Answers an accusation with a vouch, if this node has had a recent sign of life from the subject.
fn vouch_if_heard(accuser: NodeId, accusation: &Accusation, table: &Table, net: &mut Transport) {
    let Accusation { subject, grounds, .. } = *accusation;
    let Some(watch) = table.watch(subject) else { return };
    let (life, heard) = watch.signs.to_tell();
    // The vouch must fit the accusation. Against silence, the subject must have sent something.
    // Against deafness, it must have answered something.
    let sign = if grounds == Grounds::Deaf { heard } else { life };
    let patience = net.cx.patience(watch).length;
    if sign.is_none_or(|sign| net.cx.since(sign) >= patience)
        || !net.may(Limit::Vouch, subject, timing::ANSWER_SPACING)
    {
        return;
    }
    // All voters need the vouch, not only the accuser.
    let mut askers = table.voters(subject, net.cx.now);
    askers.insert(accuser);
    askers.remove(&net.cx.me.id());
    let age = |mark| Span::of(net.cx.since(mark));
    let Some(ages) = life.map(|life| (age(life), heard.map(age))) else { return };
    let age_ms = ages.0.get().as_millis();
    log!(debug, name = %table.name(subject), age_ms, "Vouching for an accused member");
    for asker in askers {
        messages::send_vouch(subject, asker, ages, table, net);
    }
}

/// Tells `accuser` the state of `subject`, which its accusation did not take into account.
fn correct(subject: NodeId, accuser: NodeId, table: &Table, net: &mut Transport) {
    if !net.may(Limit::Vouch, subject, timing::ANSWER_SPACING) {
        return;
    }
    let Some(member) = table.get(subject) else { return };
    let (incarnation, wire_state) = (member.state.incarnation, member.state.wire_state(net.cx.now));
    messages::send_rumor(
        accuser,
        Rumor::Found { id: subject, incarnation, wire_state },
        table,
        net,
    );
}

/// Handles the message with which another observer withdraws its accusation of `subject`.
pub(crate) fn on_retraction(
    from: Sender,
    (subject, round): (NodeId, u64),
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    if !members.is_present(from.id) {
        return Err(DropReason::Gone);
    }
    let mut member = members.get_mut(subject).ok_or(DropReason::Unknown)?;
    if !member.votes_mut().retract(from.id, round) {
        return Err(DropReason::Overtaken);
    }
    let (name, by) = (members.name(subject), members.name(from.id));
    log!(debug, %name, %by, "Accusation is withdrawn");
    verdict::count(subject, members, net);
    Ok(())
}

/// Handles the report of another observer that it heard `subject`.
pub(crate) fn on_vouch(
    from: Sender,
    (subject, incarnation): (NodeId, Incarnation),
    (age, heard): (Span, Option<Span>),
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    if !members.is_present(from.id) {
        return Err(DropReason::Gone);
    }
    let known = members.get(subject).ok_or(DropReason::Unknown)?.state.incarnation;
    // No member can vouch for itself: its own messages show that it lives.
    // A member that has moved has a later incarnation, which only others may know yet.
    if incarnation < known || incarnation.start != known.start || subject == from.id {
        return Err(DropReason::Stale);
    }
    let then = |age: Span| from.arrived - age.get();
    if !net.cx.has(Safeguard::Vouches) {
        return Ok(());
    }
    if let Some((mut member, heard)) = members.get_mut(subject).zip(heard) {
        if then(age) >= net.cx.started() {
            member.record_evidence(Evidence::Vouched);
        }
        verify::on_answer(&mut member, then(heard), &mut net.cx);
        let vouch = majority::Vouch { subject, arrived: from.arrived, age: heard.get() };
        majority::on_vouch(from.id, vouch, members, net);
    }
    if members.watch(subject).is_some_and(|watch| then(age) > watch.signs.last()) {
        let (name, by) = (members.name(subject), members.name(from.id));
        log!(debug, %name, %by, age_ms = age.get().as_millis(), "Member is vouched for");
        net.detours.on_vouch(from.id, net.cx.now);
        isolation::on_vouch(from.id, members, net);
    }
    record_vouch(subject, then(age), heard.map(then), members, net);
    Ok(())
}

/// Records a vouch for `subject`, if this node watches it, and checks the suspicion again.
pub(super) fn record_vouch(
    subject: NodeId,
    life: Timestamp,
    heard: Option<Timestamp>,
    members: &mut Membership,
    net: &mut Transport,
) {
    if let Some(watch) = members.watch_mut(subject) {
        watch.record_vouch(life, heard);
        retract_if_answered(subject, members, net);
        net.cx.timers.reset(Timer::Judge(subject), net.cx.now);
    }
}
