//! Handles heartbeats, probes, their answers, and requests to probe another member.
//!
//! `web1` must know two things about its neighbour `db1`, because a link can fail in one direction.
//! Any new message from `db1` shows that `db1` is alive. But only an ack, or a heartbeat that
//! echoes one from `web1`, shows that `db1` hears `web1`. This module records both.
//!
//! It also makes this node a *helper*. If `web2` cannot reach `db1`, it sends a relay request to
//! `web1`. `web1` then probes `db1`, and when the ack arrives, it *vouches* for `db1`: it tells
//! `web2` that it still hears `db1`.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::Timestamp;

use super::relays::Relays;
use super::{accuse, judge};
use crate::ident::{Incarnation, NodeId};
use crate::proto::config::Safeguard;
use crate::proto::context::{Context, Timer};
use crate::proto::diagnose::cause;
use crate::proto::io::Standing;
use crate::proto::membership::claims::{refute, verify};
use crate::proto::membership::{Membership, claims, majority};
use crate::proto::send::bookkeeping::join;
use crate::proto::send::repair::sync;
use crate::proto::send::{Limit, Transport, messages};
use crate::proto::state::{Liveness, State};
use crate::proto::stats::DropReason;
use crate::proto::table::{Member, Sender, Table, digest};
use crate::proto::timing;
use crate::wire::{Ack, Heartbeat, Message, Probe, Relay, SharedProof, Span};

/// Messages round times down to a multiple of this, so it is added to the send time that an ack
/// repeats. Otherwise a probe that checks the claim "`db1` is down" could seem older than that
/// claim, and the answer of `db1` would be ignored.
const WIRE_TIME_RESOLUTION: Duration = Duration::from_micros(1);

/// Records that a member itself has sent something. `is_fresh` says that it is a sign of life.
///
/// # Errors
///
/// [`DropReason::Stale`] if the message comes from an older incarnation. The sender is told.
pub(crate) fn hear(
    from: Sender,
    incarnation: Incarnation,
    is_fresh: bool,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let id = from.id;
    net.cx.health.record_heard(from.arrived);
    if net.cx.health.standing().0 == Standing::CutOff {
        net.stand(Standing::Connected);
    }
    let member = members.get(id).ok_or(DropReason::Unknown)?;
    net.detours.on_heard(id);
    // The member could not send this message if it still refused this process.
    net.refusals.remove(member.path.source);
    let State { incarnation: known, liveness, .. } = member.state;
    if incarnation < known {
        claims::on_old_message(id, incarnation, members, net);
        return Err(DropReason::Stale);
    }
    if is_fresh
        && let Some(watch) = members.watch_mut(id)
        && watch.record_life(from.arrived)
    {
        // The member was silent for long, so what it says about others may be old.
        members.on_return(id, &net.cx);
    }
    if incarnation > known {
        members.apply(id, State::up(incarnation), Some(id), net);
    } else if liveness == Liveness::Down && is_fresh {
        cause::on_heard_while_down(from, members, &mut net.cx);
    }
    accuse::retract_if_answered(id, members, net);
    Ok(())
}

/// Records that a member showed just now that it hears this node.
pub(crate) fn is_heard(table: &Table, net: &mut Transport) {
    net.measure_round_trip(table);
    net.cx.health.record_confirmed(net.cx.now);
    net.stand(Standing::Connected);
}

/// Asks a neighbour for its table if it differs from this node's, and not only for a moment.
pub(crate) fn compare(
    id: NodeId,
    heartbeat: &Heartbeat,
    members: &mut Membership,
    net: &mut Transport,
) {
    let differs = heartbeat.table != digest::whole(&members.digest(net.cx.me.incarnation()));
    let Some(watch) = members.watch_mut(id) else { return };
    // One difference may be news that is still on its way. Members that have just become neighbours
    // do not wait for a second one, which the test `long_a_death_during_a_pause_is_known_soon`
    // needs.
    let differs_again = watch.note_table(differs);
    let has_just_met = heartbeat.hello
        && !join::is_starting(heartbeat.sent.0.get(), &net.cx)
        && net.cx.has(Safeguard::HelloPull);
    if differs_again || differs && has_just_met {
        sync::pull(id, net);
    } else if !differs {
        sync::on_agreement(net);
    }
}

pub(crate) fn on_heartbeat(
    from: Sender,
    heartbeat: &Heartbeat,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let Sender { id, arrived } = from;
    let sequence = net.cx.has(Safeguard::Sequence);
    // A copy that the network held back does not show that the member lives now.
    let is_newer = members.watch(id).is_none_or(|watch| watch.is_newer(heartbeat.number));
    let is_fresh = is_newer || !sequence;
    hear(from, heartbeat.incarnation, is_fresh, members, net)?;
    if !members.is_present(id) {
        // The sender does not know that this node lists it as absent, or its refutation was lost.
        claims::notify(id, timing::NOTICE_SPACING_BEATS, members, net);
        return Ok(());
    }
    if let Some(watch) = members.watch_mut(id) {
        let recorded = watch.record(heartbeat, arrived, sequence);
        if recorded.is_ok()
            && let Some(echo) = heartbeat.echo
        {
            let sent = net.cx.time_of(echo.sent);
            if watch.record_answer(sent, echo.held.get(), answered_at(sent, arrived, &net.cx)) {
                is_heard(members, net);
                net.routes.remove(id);
                majority::on_answer(id, sent, members, &net.cx);
            }
            if let Some(proof) = heartbeat.proof {
                let arrived = heartbeat.sent.0.get().checked_sub(echo.held.get());
                majority::on_shared((id, sent), SharedProof { arrived, ..proof }, members, &net.cx);
            }
        }
        // Recordings keep late heartbeats as well, but each only once.
        if recorded != Err(DropReason::Duplicate) {
            net.cx.outbox.report_heard(id, heartbeat, arrived);
        }
        recorded?;
    }
    if let Some(claim) = heartbeat.accused {
        refute::refute(claim, Some(id), members, net);
    }
    compare(id, heartbeat, members, net);
    judge::judge(id, members, net);
    Ok(())
}

pub(crate) fn on_probe(
    from: Sender,
    probe: &Probe,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    if probe.subject != net.cx.me.id() {
        return Err(DropReason::Unknown); // another member had this address before
    }
    let heard = hear(from, probe.incarnation, true, members, net);
    if !net.cx.me.is_running() {
        messages::send_leave(from.id, members, net); // the sender has missed the leave
        return heard;
    }
    // The answer goes out first, also to a stale incarnation: this node is there.
    let proof = majority::share(from.id, from.arrived, members, &net.cx);
    let ack = Ack {
        incarnation: net.cx.me.incarnation(),
        echo: probe.sent,
        stall: Span::of(net.cx.longest_stall()),
        accused: members.get(from.id).and_then(Member::accused),
        proof,
        rumors: net.piggybacked_rumors(),
    };
    messages::send(from.id, Message::Ack(ack), members, net);
    heard?;
    if let Some(claim) = probe.accused {
        refute::refute(claim, Some(from.id), members, net);
    }
    Ok(())
}

pub(crate) fn on_ack(
    from: Sender,
    ack: &Ack,
    relays: &mut Relays,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let Sender { id, arrived } = from;
    hear(from, ack.incarnation, true, members, net)?;
    let sent = net.cx.time_of(ack.echo);
    if let Some(mut member) = members.get_mut(id) {
        let asked = sent + WIRE_TIME_RESOLUTION;
        member.on_answer(asked, net.cx.now);
        verify::on_answer(&mut member, asked, &mut net.cx);
    }
    if let Some(watch) = members.watch_mut(id) {
        watch.stall = ack.stall.get();
        watch.record_answer(sent, Duration::ZERO, answered_at(sent, arrived, &net.cx));
    }
    is_heard(members, net);
    net.routes.remove(id);
    majority::on_answer(id, sent, members, &net.cx);
    if let Some(proof) = ack.proof {
        majority::on_shared((id, sent), proof, members, &net.cx);
    }
    // The ack shows that the member is alive, and also that it has heard the probe.
    let ages = [arrived, sent].map(|mark| Span::of(net.cx.since(mark)));
    let askers = with_regular_askers(id, relays.take(id), members, net);
    for asker in &askers {
        net.detours.on_helped(*asker, net.cx.me.interval(), net.cx.now);
    }
    for asker in vouch_receivers(id, askers, members, net.cx.me.id()) {
        messages::send_vouch(id, asker, (ages[0], Some(ages[1])), members, net);
    }
    if let Some(claim) = ack.accused {
        refute::refute(claim, Some(id), members, net);
    }
    accuse::retract_if_answered(id, members, net);
    net.cx.timers.reset(Timer::Judge(id), net.cx.now);
    Ok(())
}

/// Returns when the answer to something that was `sent` has arrived. If the wall clock has jumped
/// ahead, the driver dates a datagram too early, even before its question.
fn answered_at(sent: Timestamp, arrived: Timestamp, cx: &Context) -> Timestamp {
    arrived.max(sent.min(cx.now))
}

/// Adds the observers of `subject` that keep asking this node for help. Each of them would ask in a
/// moment, and a hub would have to probe the same member once for each.
fn with_regular_askers(
    subject: NodeId,
    mut askers: Vec<NodeId>,
    table: &Table,
    net: &Transport,
) -> Vec<NodeId> {
    let is_regular = |id: &NodeId| net.detours.is_dependant(*id, net.cx.now);
    // A single request is more likely due to packet loss, which the other observers do not share.
    if askers.iter().any(is_regular) {
        askers.extend(table.observers(subject).into_iter().filter(is_regular));
    }
    askers
}

/// Returns who is told that `subject` has answered: the `askers`, and all its observers if any
/// asker is not one of them. Such an asker has passed a request on.
fn vouch_receivers(
    subject: NodeId,
    askers: Vec<NodeId>,
    table: &Table,
    own: NodeId,
) -> BTreeSet<NodeId> {
    let mut receivers = BTreeSet::from_iter(askers);
    if receivers.is_empty() {
        return receivers; // most answers: the rings need not be read
    }
    let observers = table.observers(subject);
    if !receivers.is_subset(&observers) {
        receivers.extend(observers.into_iter().filter(|observer| *observer != own));
    }
    receivers
}

/// Handles the request of another member to probe a subject on its behalf.
pub(crate) fn on_relay(
    from: Sender,
    relay: Relay,
    relays: &mut Relays,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    hear(from, relay.incarnation, true, members, net)?;
    let (subject, asker) = (relay.subject, from.id);
    if !members.is_present(subject) || !members.is_present(asker) {
        return Err(DropReason::Unknown);
    }
    let until = net.cx.now + net.cx.me.interval();
    let is_first = relays.add(subject, asker, until, net.cx.now)?;
    // One answer serves all askers, so a burst of requests needs only one probe.
    let is_due = net.may(Limit::Relay, subject, timing::RELAY_SPACING);
    if is_first || is_due {
        messages::send_probe(subject, members, net);
    }
    pass_on(subject, asker, is_first, members, net);
    Ok(())
}

/// Passes a relay request on to one further helper, because the broken links that separate the
/// `asker` from the subject may also separate this node from it. The vouch that comes back shows
/// each helper a route to the subject.
fn pass_on(subject: NodeId, asker: NodeId, is_first: bool, table: &Table, net: &mut Transport) {
    let is_other = |helper: &NodeId| ![asker, subject].contains(helper);
    let helper = match net.route(subject, table) {
        // A relayed vouch leaves a request open, so a route must also serve the later requests
        // about the same subject.
        Some(via) => Some(via)
            .filter(is_other)
            .filter(|_| net.may(Limit::PassOn, subject, timing::PASS_ON_SPACING)),
        None => net.preferred_helper(table).filter(is_other).filter(|_| is_first),
    };
    if let Some(helper) = helper {
        messages::send_relay(helper, subject, table, net);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::{FIRST, drain, from, id, layers};

    fn probes_for_five_requests(spacing_ms: u64, is_answered: bool) -> usize {
        let (mut members, mut net) = layers(6);
        let mut relays = Relays::default();
        for asker in 1..=5 {
            let relay = Relay { incarnation: FIRST, subject: id(6) };
            on_relay(from(asker), relay, &mut relays, &mut members, &mut net).unwrap();
            if is_answered {
                relays.take(id(6));
            }
            net.cx.now = net.cx.now + Duration::from_millis(spacing_ms);
        }
        drain(&mut net).0.iter().filter(|it| matches!(it, Message::Probe(_))).count()
    }

    #[test]
    fn requests_share_a_probe_only_while_it_is_new_and_unanswered() {
        assert_eq!(probes_for_five_requests(0, false), 1);
        assert_eq!(probes_for_five_requests(0, true), 5);
        assert_eq!(probes_for_five_requests(20, false), 5);
    }

    fn keep_helping(askers: &[NodeId], net: &mut Transport) {
        let interval = net.cx.me.interval();
        for _ in 0..60 {
            net.cx.now = net.cx.now + interval;
            for asker in askers {
                net.detours.on_helped(*asker, interval, net.cx.now);
            }
        }
    }

    #[test]
    fn an_answer_goes_to_other_observers_only_if_they_and_the_asker_keep_needing_help() {
        let (members, mut net) = layers(3);
        let (subject, first, second) = (id(3), id(1), id(2));
        let served = |asker, net: &Transport| {
            BTreeSet::from_iter(with_regular_askers(subject, vec![asker], &members, net))
        };
        keep_helping(&[first], &mut net);
        assert_eq!(served(first, &net), [first].into(), "the other observer needs no help");
        assert_eq!(served(second, &net), [second].into(), "a single request");
        keep_helping(&[first, second], &mut net);
        assert_eq!(served(second, &net), [first, second].into());
    }
}
