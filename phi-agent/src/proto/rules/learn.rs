//! Rumors, and what others tell about who exists.
//!
//! What others say about a member that this node watches and hears neither revives nor removes it,
//! and does not change its incarnation. A process that this node has not met must show itself, or
//! two members must report it.

use std::net::SocketAddr;

use super::{Sender, accuse, exchange, forget, greet, hearing, hearsay, refute};
use crate::proto::config::Safeguard;
use crate::proto::io::Change;
use crate::proto::local::contacts::Reason;
use crate::proto::local::{DropReason, Local, Request};
use crate::proto::pace;
use crate::proto::roster::{Limit, Member, Roster, Support};
use crate::proto::state::{STARTS_MAX, State};
use crate::wire::{Cause, Finding, Gossip, Page, Presence, Rumor, Rumors};

/// Handles news that a member sent out of turn.
pub(crate) fn on_gossip(
    from: Sender,
    gossip: &Gossip,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    hearing::hear(from, gossip.incarnation, true, roster, local)?;
    on_rumors(from, &gossip.rumors, roster, local)
}

/// Handles all rumors of a message. One that is dropped does not stop the others.
///
/// # Errors
///
/// The reason why the first of them was dropped, if any was.
pub(crate) fn on_rumors(
    from: Sender,
    rumors: &Rumors,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let mut result = Ok(());
    for rumor in rumors.as_slice() {
        result = on_rumor(from, rumor, roster, local).and(result);
    }
    result
}

fn on_rumor(
    from: Sender,
    rumor: &Rumor,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    match rumor {
        Rumor::Presence(presence) => learn(from, presence, roster, local),
        Rumor::Found { id, incarnation, finding } => {
            let claim = State::told(*finding, *incarnation, local.now);
            hearsay::on_found(from, *id, claim, roster, local)
        }
        Rumor::Accusation(accusation) => accuse::on_accusation(from, accusation, roster, local),
        Rumor::Retraction { subject, round } => {
            accuse::on_retraction(from, (*subject, *round), roster, local)
        }
        Rumor::Vouch { subject, incarnation, age, heard } => {
            accuse::on_vouch(from, (*subject, *incarnation), (*age, *heard), roster, local)
        }
        Rumor::Notice { id, incarnation } => {
            hearsay::on_notice(from, *id, *incarnation, roster, local)
        }
        Rumor::Forget { id, incarnation } => {
            forget::on_order(from, (*id, *incarnation), roster, local)
        }
        Rumor::Cause(cause) => on_cause(from, cause, roster, local),
    }
}

/// Handles the news why a member is down.
fn on_cause(
    from: Sender,
    cause: &Cause,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let member = roster.get_mut(cause.subject).ok_or(DropReason::Unknown)?;
    // The member has returned since. This is why it was gone before.
    let known = member.state.incarnation;
    let has_refuted = member.is_present() && cause.incarnation < known;
    if has_refuted || cause.incarnation.start < known.start {
        return Err(DropReason::Stale);
    }
    // If it is down already, the first reason is nearest to the truth.
    if member.is_present() || member.cause.is_none() {
        let before = member.cause.replace(cause.clone());
        let before = before.filter(|before| before.incarnation == cause.incarnation);
        // One observer is enough to know that the host lives.
        member.improve_cause(before.is_some_and(|it| it.host_answers), cause.reason, local);
        return Ok(());
    }
    let is_same = member.cause.as_ref().is_some_and(|it| it.incarnation == cause.incarnation);
    if is_same && member.improve_cause(cause.host_answers, cause.reason, local) {
        local.spread(Rumor::Cause(Box::new(cause.clone())), Some(from.id));
    }
    Ok(())
}

/// Handles a part of another member's table.
pub(crate) fn on_page(
    from: Sender,
    page: &Page,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    hearing::hear(from, page.incarnation, true, roster, local)?;
    let (mut result, mut news, mut known) = (Ok(()), 0, 0);
    for presence in page.members.as_slice() {
        let learnt = learn(from, presence, roster, local);
        if learnt.is_ok() {
            news += 1;
        } else {
            known += 1;
        }
        result = learnt.and(result);
    }
    local.budget.end(Request::Pull(from.id));
    local.pulls.on_page(from.id, (news, known), exchange::ends_gone(page), local.now);
    result
}

/// Handles what `from` tells about a member.
fn learn(
    from: Sender,
    presence: &Presence,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let Presence { id, incarnation, finding, .. } = *presence;
    let claim = State::told(finding, incarnation, local.now);
    let own = local.me.id();
    if id == own || presence.session == local.outbox.session() {
        return hearsay::on_found(from, own, claim, roster, local);
    }
    // One process belongs to one member only.
    if roster.owner(presence.session).is_some_and(|owner| owner != id) {
        return Err(DropReason::ForeignSession);
    }
    forget::remind(from.id, (id, incarnation), roster, local);
    let known = roster.get(id).map(|member| (member.state, member.session));
    let known_start = roster.last_incarnation(id).map_or(0, |last| last.start);
    if incarnation.start > known_start {
        return on_new_process(from, presence, known_start, roster, local);
    }
    let (state, session) = known.ok_or(DropReason::Unknown)?;
    if session != presence.session {
        // It is about a process of the past, or about one that does not know its earlier starts.
        if incarnation.start == known_start && !state.liveness.is_present() {
            visit(presence.addr, roster, local);
        }
        return Err(DropReason::Stale);
    }
    if let Some(member) = roster.get_mut(id) {
        member.learn_details(presence, Some(from.id), local.now);
        if presence.placed >= member.placed {
            local.gossip.on_known(id, from.id);
        }
    }
    match finding {
        // The table may be one from the other side of a partition, so the member shall answer.
        Finding::Down if local.has(Safeguard::Notices) => {
            hearsay::on_notice(from, id, incarnation, roster, local)
        }
        Finding::Alive | Finding::Down | Finding::Left { .. } | Finding::Away { .. } => {
            on_move(from, presence, roster, local);
            hearsay::on_found(from, id, claim, roster, local)
        }
    }
}

/// Handles the news that there is a member, or a later process of one. One member alone is not
/// believed: it could invent hundreds, and all would seem to watch the real ones.
fn on_new_process(
    from: Sender,
    presence: &Presence,
    known_start: u64,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let Presence { id, incarnation, addr, .. } = *presence;
    if hearing::hears(id, roster, local) {
        refute::tell_of_later(id, incarnation, roster, local); // it will say so itself
        return Err(DropReason::Stale);
    }
    let is_alive = presence.finding == Finding::Alive;
    // Without a third member, no second one can report a process that does not answer.
    let is_only_source = roster.met().all(|member| [from.id, id].contains(&member.id));
    let is_believed = if is_alive {
        let is_silent = local.contacts.is_silent(addr) || hearing::misses(id, roster, local);
        is_only_source && is_silent
    } else {
        // Those that are gone do no harm, and a newcomer hears of them only once.
        let new_until = local.started().saturating_add(pace::RETURNED.of(local.me.interval()));
        is_only_source || local.now < new_until
    };
    let support = roster.witnesses.confirm(presence, from.id, local.now);
    let is_confirmed = matches!(support, Support::Second { .. });
    if (is_confirmed || is_believed) && incarnation.start - known_start <= STARTS_MAX {
        roster.admit(presence, addr, Some(from.id), local)?;
        if let Support::Second { first, is_same: true } = support
            && is_alive
        {
            roster.get_mut(id).into_iter().for_each(|member| member.is_confirmed = true);
            local.announce(id, Some(first));
            local.gossip.on_known(id, from.id);
        }
    }
    if is_alive {
        visit(addr, roster, local);
    }
    if support == Support::Repeated && !is_believed { Err(DropReason::Stale) } else { Ok(()) }
}

/// Says hello soon where a process is said to be.
fn visit(addr: SocketAddr, roster: &mut Roster, local: &mut Local) {
    // A lie must not make this node greet a member again and again.
    let there = roster.at(addr).filter(|id| roster.get(*id).is_some_and(Member::is_met));
    if there.is_none_or(|id| roster.may(Limit::Hello, id, pace::AWAY, local)) {
        greet::visit(addr, local);
    }
}

/// Handles a later address of a member whose process is the known one.
fn on_move(from: Sender, presence: &Presence, roster: &mut Roster, local: &mut Local) {
    let id = presence.id;
    let Some(member) = roster.get_mut(id) else { return };
    if presence.placed <= member.placed {
        return;
    }
    if from.id == id {
        member.placed = presence.placed;
        let from = std::mem::replace(&mut member.addr, presence.addr);
        if from != presence.addr {
            member.tell(Change::Moved { from }, local);
        }
        local.announce(id, None);
    } else if !member.is_observed() {
        visit(presence.addr, roster, local); // if it is there, it will prove it
    } else if roster.may(Limit::Hello, id, pace::NOTICE_SPACING, local) {
        // If this node has moved as well, the neighbour cannot tell it. So it must not wait for silence.
        greet::contact(presence.addr, Reason::Introduced, roster, local);
    }
}
