//! Heartbeats: sent to every neighbour in its turn, received to feed its detector.
//!
//! Only heartbeats that the subject itself sent count, each number once and in order. Everything
//! that must be said between two beats goes by other messages, which feed no detector.

use phi_core::Timestamp;

use super::{Sender, exchange, hearing, hearsay, judge, learn, majority, memory, refute, sealing};
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::local::{DropReason, Local, Timer};
use crate::proto::pace;
use crate::proto::roster::{Roster, digest};
use crate::wire::{Heartbeat, Message, Rumors, Span};

/// Begins the beat that was due at `due`. Each neighbour gets its heartbeat when its turn comes.
pub(crate) fn begin_beat(due: Timestamp, roster: &mut Roster, local: &mut Local) {
    local.me.next_beat();
    let interval = local.me.interval();
    // Beats that were missed are not made up for: a burst of heartbeats would tell nothing new.
    let begun = if due.saturating_add(interval) > local.now { due } else { local.now };
    local.timers.set(Timer::Beat, begun.saturating_add(interval));
    for member in roster.neighbours() {
        if let Some(watch) = member.active_watch() {
            local.timers.set(Timer::Heartbeat(member.id), begun.saturating_add(watch.duty.turn));
        }
    }
    judge::check_unheard(roster, local);
    exchange::read_another(roster, local);
    sealing::renew_if_put_back(local);
    sealing::try_newest(roster, local);
    memory::miss(roster, local);
    majority::review(roster, local);
    memory::on_beat(roster, local);
}

/// Sends the heartbeat of this beat to a neighbour.
pub(crate) fn send(id: NodeId, roster: &mut Roster, local: &mut Local) {
    // One number is enough to notice a difference. A pull then carries all parts.
    let table = digest::whole(&roster.digest(&local.me));
    let Some(member) = roster.get_mut(id) else { return };
    let accused = member.accused();
    let is_met = member.is_met();
    let Some(watch) = member.active_watch_mut() else { return };
    let heartbeat = Heartbeat {
        incarnation: local.me.incarnation(),
        number: local.me.beat(),
        sent: local.sent_at(),
        interval: local.me.config().identity.interval,
        echo: watch.echo(local.now),
        accused,
        stall: Span::of(local.longest_stall()),
        hello: is_met && watch.take_hello(),
        table,
        rumors: if is_met { local.riding() } else { Rumors::default() },
    };
    let is_first = heartbeat.hello;
    roster.send(id, Message::Heartbeat(heartbeat), local);
    if is_first {
        memory::tell_forgotten(id, roster, local); // it may have been cut off at that time
    }
}

pub(crate) fn on_heartbeat(
    from: Sender,
    heartbeat: &Heartbeat,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let Sender { id, arrived } = from;
    let sequence = local.has(Safeguard::Sequence);
    // A copy that the network held back does not show that the member lives now.
    let is_newer = roster.watch(id).is_none_or(|watch| watch.is_newer(heartbeat.number));
    let is_fresh = is_newer || !sequence;
    hearing::hear(from, heartbeat.incarnation, is_fresh, roster, local)?;
    if !roster.is_present(id) {
        // It does not know that it was given up, or its refutation was lost.
        hearsay::notify(id, pace::NOTICE_SPACING_BEATS, roster, local);
        return learn::on_rumors(from, &heartbeat.rumors, roster, local);
    }
    if let Some(watch) = roster.watch_mut(id) {
        let recorded = watch.record(heartbeat, arrived, sequence);
        if recorded.is_ok()
            && let Some(echo) = heartbeat.echo
        {
            let is_news = watch.record_answer(local.time_of(echo.sent), echo.held.get(), arrived);
            if is_news {
                hearing::is_heard(roster, local);
            }
        }
        // Recordings keep late heartbeats as well, but each only once.
        if recorded != Err(DropReason::Duplicate) {
            local.outbox.report_heard(id, heartbeat, arrived);
        }
        recorded?;
    }
    if let Some(claim) = heartbeat.accused {
        refute::refute(claim, Some(id), roster, local);
    }
    exchange::compare(id, heartbeat, roster, local);
    judge::judge(id, roster, local);
    learn::on_rumors(from, &heartbeat.rumors, roster, local)
}
