//! Questions whether a member is there: asked directly, and through others.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::{Sender, accuse, greet, hearing, host_check, learn, leave, refute};
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::local::{DropReason, Local, Timer};
use crate::proto::pace;
use crate::proto::roster::{Limit, Member, Roster};
use crate::proto::state::Liveness;
use crate::wire::{Ack, Header, Message, Probe, Reason, Relay, Rumor, Span};

/// Members drawn at random that ask in this node's place, next to one other observer. Helpers that
/// are always the same would fail together.
const HELPERS_AT_RANDOM: usize = 2;

/// The times in messages are whole numbers of this, rounded down.
const TICK: Duration = Duration::from_micros(1);

/// Asks `id` whether it is there, if a probe is due. Returns when the next one is.
pub(crate) fn ask(id: NodeId, roster: &mut Roster, local: &mut Local) -> Timestamp {
    let Some(watch) = roster.watch_mut(id) else { return Timestamp::MAX };
    let has_no_sign = watch.signs.has_no_sign();
    let probing = watch.doubt(local.now);
    if local.now < probing.next_at() {
        return probing.next_at();
    }
    let spacing = probing.count_probe(has_no_sign);
    // Without jitter, all observers would ask at the same time.
    let wait = local.rng.jittered(spacing.of(local.me.interval()));
    probing.wait(wait, local.now);
    let (next, needs_help) = (probing.next_at(), probing.needs_help());
    send_probe(id, roster, local);
    if needs_help && local.has(Safeguard::IndirectProbes) {
        ask_others(id, roster, local);
    }
    next
}

pub(crate) fn send_probe(id: NodeId, roster: &Roster, local: &mut Local) {
    let probe = Probe {
        subject: id,
        incarnation: local.me.incarnation(),
        sent: local.sent_at(),
        accused: roster.get(id).and_then(Member::accused),
        rumors: local.riding(),
    };
    roster.send(id, Message::Probe(probe), local);
    // If it has started again, it cannot open what was sealed for its last process.
    let gone = roster.get(id).filter(|member| !member.is_present() && member.is_met());
    if let Some(addr) = gone.map(|member| member.source)
        && local.outbox.sealer().ring().sealing().is_key()
    {
        local.greet(addr);
    }
}

/// Asks one other observer and two members at random to probe `subject`.
fn ask_others(subject: NodeId, roster: &Roster, local: &mut Local) {
    let own = local.me.id();
    let is_usable = |id: &NodeId| *id != own && *id != subject;
    let observers = roster.unsuspected_observers(subject, local);
    let mut observers: Vec<NodeId> = observers.into_iter().filter(is_usable).collect();
    let helpers = if local.has(Safeguard::RandomHelpers) {
        let mut helpers = local.rng.draw(&mut observers, 1);
        let can_help = |it: &Member| it.is_met() && it.id != subject && !helpers.contains(&it.id);
        helpers.extend(roster.draw(HELPERS_AT_RANDOM, &mut local.rng, can_help));
        helpers
    } else {
        observers.truncate(1 + HELPERS_AT_RANDOM); // the same ones each time
        observers
    };
    for helper in helpers {
        ask_through(helper, subject, roster, local);
    }
}

/// Asks `helper` to probe `subject`.
fn ask_through(helper: NodeId, subject: NodeId, roster: &Roster, local: &mut Local) {
    let relay = Relay { incarnation: local.me.incarnation(), subject };
    roster.send(helper, Message::Relay(relay), local);
}

pub(crate) fn on_probe(
    from: Sender,
    probe: &Probe,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    if probe.subject != local.me.id() {
        return Err(DropReason::Unknown); // another member had this address before
    }
    let heard = hearing::hear(from, probe.incarnation, true, roster, local);
    if !local.me.is_running() {
        leave::send_leave(from.id, roster, local); // it has not heard the good-bye yet
        return heard;
    }
    // The answer goes out first, also to a stale incarnation: this node is there.
    let ack = Ack {
        incarnation: local.me.incarnation(),
        echo: probe.sent,
        stall: Span::of(local.longest_stall()),
        accused: roster.get(from.id).and_then(Member::accused),
        rumors: local.riding(),
    };
    roster.send(from.id, Message::Ack(ack), local);
    heard?;
    if let Some(claim) = probe.accused {
        refute::refute(claim, Some(from.id), roster, local);
    }
    learn::on_rumors(from, &probe.rumors, roster, local)
}

pub(crate) fn on_ack(
    from: Sender,
    ack: &Ack,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let Sender { id, arrived } = from;
    hearing::hear(from, ack.incarnation, true, roster, local)?;
    let sent = local.time_of(ack.echo);
    if let Some(member) = roster.get_mut(id) {
        let asked = sent.saturating_add(TICK);
        member.on_answer(asked, local.now);
        if member.hearsay.is_some_and(|hearsay| asked >= hearsay.since) {
            member.drop_hearsay(local); // it was asked whether it is gone, and it is not
        }
    }
    if let Some(watch) = roster.watch_mut(id) {
        watch.stall = ack.stall.get();
        watch.record_answer(sent, Duration::ZERO, arrived);
    }
    hearing::is_heard(roster, local);
    // Its answer shows both: it is alive, and it heard the probe.
    let ages = [arrived, sent].map(|mark| Span::of(local.since(mark)));
    for asker in roster.relays.take(id) {
        send_vouch(id, asker, (ages[0], Some(ages[1])), roster, local);
    }
    if let Some(claim) = ack.accused {
        refute::refute(claim, Some(id), roster, local);
    }
    accuse::retract_if_answered(id, roster, local);
    local.timers.reset(Timer::Judge(id), local.now);
    learn::on_rumors(from, &ack.rumors, roster, local)
}

pub(crate) fn on_relay(
    from: Sender,
    relay: Relay,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    hearing::hear(from, relay.incarnation, true, roster, local)?;
    let (subject, asker) = (relay.subject, from.id);
    if !roster.is_present(subject) || !roster.is_present(asker) {
        return Err(DropReason::Unknown);
    }
    let until = local.now.saturating_add(local.me.interval());
    roster.relays.add(subject, asker, until, local.now)?;
    send_probe(subject, roster, local);
    Ok(())
}

/// Tells `asker` how long ago `subject` was heard, and how long ago it heard an observer.
pub(crate) fn send_vouch(
    subject: NodeId,
    asker: NodeId,
    (age, heard): (Span, Option<Span>),
    roster: &Roster,
    local: &mut Local,
) {
    let Some(member) = roster.get(subject) else { return };
    let incarnation = member.state.incarnation;
    roster.send_rumor(asker, Rumor::Vouch { subject, incarnation, age, heard }, local);
}

/// Returns whether a refusal quotes what this node sent since it last heard `id`. Others are old or
/// made up, because a session can be read off the wire.
fn is_caused(quoted: &[u8], id: NodeId, roster: &Roster, local: &Local) -> bool {
    let Ok(header) = Header::parse(quoted) else { return false };
    header.session == local.outbox.session()
        && header.sequence <= local.outbox.sealer().sequence()
        && roster.get(id).is_some_and(|member| member.seals.is_unanswered(header.sequence))
}

/// Handles a message "port unreachable": the host at `to` answers, but no process listens there.
pub(crate) fn on_unreachable(
    to: SocketAddr,
    quoted: &[u8],
    roster: &mut Roster,
    local: &mut Local,
) {
    // Only a datagram of this session can have caused it.
    let own = local.outbox.session();
    if Header::parse(quoted).is_ok_and(|header| header.session == own) {
        local.contacts.on_refusal(to);
        greet::report(to, roster, local);
    }
    let there = roster.all_at(to).map(|member| member.id);
    let there: Vec<NodeId> = there.filter(|id| is_caused(quoted, *id, roster, local)).collect();
    if there.is_empty() {
        return local.outbox.count_drop(DropReason::Unsolicited);
    }
    local.outbox.stats_mut().refusals += 1;
    if !local.has(Safeguard::Refusals) {
        return;
    }
    // Several members may have used the address, one after the other. Their host lives.
    for id in &there {
        let is_gone = |it: &&mut Member| it.state.liveness == Liveness::Down || it.is_missing();
        if let Some(dead) = roster.get_mut(*id).filter(is_gone) {
            dead.note_refusal();
            host_check::improve(*id, false, Reason::Refused, roster, local);
        }
    }
    let Some(id) = there.into_iter().find(|id| roster.is_present(*id)) else { return };
    let Some(watch) = roster.watch_mut(id) else { return };
    let is_first = watch.doubt(local.now).count_refusal(local.now);
    local.timers.set(Timer::Judge(id), local.now);
    // All observers ask now, so that their waits for a contradiction run at the same time.
    if is_first && roster.may(Limit::Refusal, id, pace::REFUTE_SPACING, local) {
        for observer in roster.unsuspected_observers(id, local) {
            if observer != local.me.id() {
                ask_through(observer, id, roster, local);
            }
        }
    }
}
