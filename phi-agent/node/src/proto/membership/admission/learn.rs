//! Handles the entries that other members send from their tables.
//!
//! `web2` tells `web1` about `db7`. A lie must neither add invented members nor remove real ones,
//! so what `web1` does depends on what it knows of `db7` itself:
//!
//! - If `web1` watches `db7` and hears it, the report neither revives nor removes `db7`, and does
//!   not change its incarnation.
//! - If `db7` is unknown, it must complete a handshake, or a second member must report it.
//! - If `db7` is known at the reported address, and `web1` does not hear it, one report of a new
//!   process is enough.
//!
//! One report is also enough where no second one can come: if `web1` knows no third member, or has
//! just started and is told that `db7` is gone. And [`single_source`] admits members that only one
//! other member reaches, such as the containers on its internal network.
//!
//! The rest of this file follows up on reports. It says hello at a reported address, accepts that a
//! member has moved, and asks further members while a report has only one source.

use std::net::SocketAddr;

use crate::ident::NodeId;
use crate::proto::absent::Absent;
use crate::proto::config::Safeguard;
use crate::proto::context::Timer;
use crate::proto::membership::admission::lookup;
use crate::proto::membership::bookkeeping::inquiry::{Inquiry, Origin};
use crate::proto::membership::bookkeeping::sources::{Agreement, Support};
use crate::proto::membership::claims::{first_hand, refute};
use crate::proto::membership::commit::Membership;
use crate::proto::membership::single_source;
use crate::proto::membership::{absence, claims};
use crate::proto::send::bookkeeping::join;
use crate::proto::send::greeting::hello;
use crate::proto::send::repair::sync;
use crate::proto::send::{Limit, Purpose, Transport, messages};
use crate::proto::state::{Liveness, State, is_far_ahead};
use crate::proto::stats::DropReason;
use crate::proto::table::{Evidence, Member, Sender, Table, Urgency};
use crate::proto::timing;
use crate::wire::{Page, Presence, Rumor, WireState};

/// Handles a part of another member's table.
pub(crate) fn on_page(
    from: Sender,
    page: &Page,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let (mut result, mut news, mut known) = (Ok(()), 0, 0);
    for presence in page.members.as_slice() {
        let learnt = learn(from, presence, members, net);
        if learnt.is_ok() {
            news += 1;
        } else {
            known += 1;
        }
        result = learnt.and(result);
    }
    lookup::correct(from.id, page.members.as_slice(), members, net);
    if sync::on_page(from.id, page, (news, known), net) {
        lookup::on_table(from.id, members, net);
    }
    result
}

/// Handles one entry of the table of `from`.
pub(crate) fn learn(
    from: Sender,
    presence: &Presence,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let Presence { id, incarnation, wire_state, .. } = *presence;
    let claim = State::from_wire(wire_state, incarnation, net.cx.now);
    let own = net.cx.me.id();
    if id == own || presence.session == net.cx.outbox.session() {
        return claims::on_found(from, own, claim, members, net);
    }
    // One process belongs to one member only.
    if members.owner(presence.session).is_some_and(|owner| owner != id) {
        return Err(DropReason::ForeignSession);
    }
    members.on_shared(id, net.cx.now);
    if members.has_forgotten(id, incarnation) {
        return Err(DropReason::Unknown);
    }
    let known = members.get(id).filter(|known| known.state.incarnation.start >= incarnation.start);
    let Some(&Member { state, session, .. }) = known else {
        return on_new_process(from, presence, members, net);
    };
    if session != presence.session {
        // The report is about an earlier process, or about one that has lost its count of starts.
        if incarnation.start == state.incarnation.start && !state.liveness.is_present() {
            visit(presence.addr, members, net);
        }
        return Err(DropReason::Stale);
    }
    if let Some(mut member) = members.get_mut(id) {
        member.learn_details(presence, Some(from.id), net.cx.now);
    }
    single_source::on_report(presence, from.id, members, net.cx.now);
    if presence.has_expired {
        members.expire(id, incarnation, Some(from.id), net);
    }
    if let Some(member) = members.get(id) {
        if matches!(state.liveness, Liveness::Down | Liveness::Left) {
            // It may be gone for longer than was known.
            absence::schedule(member, members, &mut net.cx);
        }
        if presence.placed >= member.path.addr_incarnation {
            net.on_known(id, from.id);
        }
    }
    match wire_state {
        // The table may come from the other side of a partition, so the member is asked first.
        WireState::Down if net.cx.has(Safeguard::Notices) => {
            let age = presence.lasted.get();
            let is_fresh = !age.is_zero() && age < timing::RUMOR_LIFETIME.of(net.cx.me.interval());
            let most = if is_fresh { Urgency::Recent } else { Urgency::Old };
            let urgency = claims::urgency(from.id, members, &net.cx).min(most);
            claims::on_verdict(from, (id, incarnation), urgency, members, net)
        }
        WireState::Alive | WireState::Down | WireState::Left { .. } | WireState::Away { .. } => {
            on_move(from, presence, members, net);
            let result = claims::on_found(from, id, claim, members, net);
            challenge_if_absent(from.id, presence, members, net);
            // If one source was not enough to bring the member back, a handshake will be.
            let is_still_gone =
                |member: &Member| !member.is_present() && member.state.yields_to(claim);
            if wire_state == WireState::Alive && members.get(id).is_some_and(is_still_gone) {
                visit(presence.addr, members, net);
            }
            result
        }
    }
}

/// Asks `source` to pass a notice on to a member that is missing or down here, if `source` lists it
/// as up in the same incarnation. The member can then refute that. This node cannot reach it, and
/// no other member would tell it.
fn challenge_if_absent(
    source: NodeId,
    reported: &Presence,
    members: &mut Membership,
    net: &mut Transport,
) {
    let is_contradicted = |known: &&Member| {
        reported.wire_state == WireState::Alive && known.state.incarnation == reported.incarnation
    };
    let Some(known) = members.get(reported.id).filter(is_contradicted) else { return };
    let is_missing = known.absent() == Some(Absent::Missing);
    // Others learn a verdict from this node's table, but the preferred helper may never read that.
    let is_news_to_helper = known.state.liveness == Liveness::Down
        && net.cx.has(Safeguard::RelayedVouches)
        && net.preferred_helper(members) == Some(source);
    if is_missing {
        members.sources.confirm(reported, source, net.cx.now); // so that the source is asked again
    }
    let is_needed = is_missing || is_news_to_helper;
    if is_needed && net.may(Limit::Later, reported.id, timing::NOTICE_SPACING) {
        let notice = Rumor::Notice { id: reported.id, incarnation: reported.incarnation };
        messages::send_rumor(source, notice, members, net);
    }
}

/// Probes a member, because its answer carries its incarnation.
fn ask_for_incarnation(id: NodeId, table: &Table, net: &mut Transport) {
    if net.may(Limit::Later, id, timing::NOTICE_SPACING) && net.may_question() {
        messages::send_probe(id, table, net);
    }
}

/// Handles the report of an unknown member, or of a later process of a known one. A single source
/// is not believed about a new member: a liar could invent hundreds, which would become the
/// observers of the real ones.
///
/// The test `long_invented_members_hide_no_death` needs the rule, and
/// `many_dead_members_take_few_addresses_and_a_forgotten_one_stays_away` its exception at a start.
fn on_new_process(
    from: Sender,
    presence: &Presence,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let Presence { id, incarnation, addr, .. } = *presence;
    if first_hand::hears(id, members, &net.cx) {
        refute::send_later_incarnation(id, incarnation, members, net); // it will say so itself
        return Err(DropReason::Stale);
    }
    let is_alive = presence.wire_state == WireState::Alive;
    // The source may have an old disk, from before the member came back or was found to be down.
    if !is_alive && members.expected.remembers_newer(presence, net.cx.now) {
        return Err(DropReason::Stale);
    }
    // Without a handshake with a third member, no second source can report a silent process.
    let is_only_source = members.established().all(|member| [from.id, id].contains(&member.id));
    let is_believed = if is_alive {
        let is_silent =
            is_unanswered(presence, members, net) || first_hand::misses(id, members, &net.cx);
        is_silent && (is_only_source || is_known_at(presence, members))
    } else {
        // A node that has just started must count these at once, and may get no second table that
        // has them. For a member that it remembers, its own disk is the second source.
        is_only_source
            || is_later_leave(presence, members)
            || members.expected.misses(id)
            || members.get(id).is_some_and(Member::is_missing)
            || join::is_starting(net.cx.runs_for().get(), &net.cx)
    };
    // A report with the single-source mark may only repeat what the first source has said.
    let support = if presence.is_single_source {
        Support::First
    } else {
        members.sources.confirm(presence, from.id, net.cx.now)
    };
    let is_confirmed = matches!(support, Support::Second { .. });
    let is_exception = !is_confirmed
        && !is_believed
        && single_source::is_believed(presence, from.id, members, net);
    let needs_mark =
        is_exception || !is_confirmed && single_source::is_or_was_single_source(id, members);
    // If two members have the same name and address, only a handshake shows which one is there. But
    // a marked member has that address on the internal network of another host. It is admitted, so
    // that the operator gets the alarm about a duplicate name.
    let is_taken = is_alive
        && !needs_mark
        && members.namesakes_at(addr, (id, &presence.name)).any(Member::is_established);
    // A member that is new to this node may have had any number of starts.
    let is_far =
        members.get(id).is_some_and(|known| is_far_ahead(incarnation, known.state.incarnation));
    let is_accepted = (is_confirmed || is_believed || is_exception) && !is_taken && !is_far;
    if is_accepted && (needs_mark || presence.is_single_source) {
        single_source::admit(presence, from.id, members, net)?;
    } else if is_accepted {
        let may_have_private_addr =
            may_have_private_addr(presence, from.id, is_confirmed, members, net);
        let origin = Origin { source: from.id, may_have_private_addr };
        if !inquire(presence, origin, members, net) {
            admit_reported(presence, origin, members, net)?;
        }
        if let Support::Second { first, agreement } = support
            && is_alive
        {
            on_second_source(id, agreement, [first, from.id], members, net);
        }
    }
    if is_alive {
        visit(addr, members, net);
    }
    if support != Support::Repeated || is_believed || is_exception {
        return Ok(());
    }
    // A running process can take a later start. The hello above confirms that, except for a seed,
    // which gets no hello after its handshake.
    // See `long_all_learn_a_later_start_of_a_process_that_they_have_met`.
    let is_established =
        |known: &Member| known.is_established() && known.session == presence.session;
    if is_alive && net.contacts().is_seed(addr) && members.get(id).is_some_and(is_established) {
        ask_for_incarnation(id, members, net);
    }
    if is_alive && is_unwatched(id, from.id, members, net) && net.may_question() {
        // This is a query and not a notice. A notice would spread, and members that have had no
        // handshake with a slow joining node would believe it.
        messages::send_query(from.id, id, members, net);
    }
    Err(DropReason::Stale)
}

/// Returns whether hellos do not reach the process that is `reported`.
fn is_unanswered(reported: &Presence, members: &Membership, net: &Transport) -> bool {
    // A member behind this host may have the same inner address as one behind another host.
    net.contacts().is_silent(reported.addr)
        || members.is_established_at(reported.addr)
            && single_source::is_or_was_single_source(reported.id, members)
}

/// Returns whether `reported` is the graceful leave of a later process of a member that is absent
/// here.
///
/// That process may have reached only one member before it stopped, so no second source may come.
/// One source would be believed about its return too, so this gives a liar no new power.
fn is_later_leave(reported: &Presence, members: &Membership) -> bool {
    let is_graceful_leave =
        matches!(reported.wire_state, WireState::Away { .. } | WireState::Left { .. });
    let is_absent = members.get(reported.id).is_some_and(|known| !known.is_present());
    is_graceful_leave && is_absent && is_known_at(reported, members)
}

/// Returns whether nothing shows that this node can use the address that `source` has `reported`.
fn may_have_private_addr(
    reported: &Presence,
    source: NodeId,
    is_confirmed: bool,
    members: &Membership,
    net: &Transport,
) -> bool {
    if single_source::shares_network(source, members) {
        return false;
    }
    let is_alive = reported.wire_state == WireState::Alive;
    let lacks_backing = match (members.get(reported.id), members.expected.get(reported.id)) {
        (Some(known), _) => {
            let is_backed = known.is_addr_backed() && known.addr == reported.addr;
            known.is_unroutable() || is_alive && !is_backed
        }
        // An earlier process may have believed one source about an absent member, and saved that.
        (None, Some(saved)) if saved.wire_state != WireState::Alive => {
            !members.sought.contains(&(reported.id, reported.addr))
        }
        (None, Some(saved)) => is_alive && saved.addr != reported.addr,
        // A new node knows no host yet, and must list the servers of absent agents all the same.
        (None, None) => is_alive || net.cx.me.incarnation().start > 1,
    };
    reported.addr.ip().is_loopback() || lacks_backing && !is_confirmed
}

/// Adds the process that another member has reported to the table.
fn admit_reported(
    reported: &Presence,
    origin: Origin,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let is_addr_sure = members.get(reported.id).is_none_or(Member::is_addr_backed);
    let is_passed_on = is_addr_sure && is_known_at(reported, members);
    admit_from(origin, reported, members, net)?;
    // Other members behind the same hub may hear of a known member only from this node. A process
    // that has already ended counts too, or the address would no longer be sure for the next one.
    if let Some(mut member) = members.get_mut(reported.id).filter(|_| is_passed_on) {
        member.record_evidence(Evidence::SecondSource);
    }
    Ok(())
}

/// Admits the `reported` process, together with any doubt about its address.
fn admit_from(
    origin: Origin,
    reported: &Presence,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    members.admit(reported, reported.addr, Some(origin.source), net)?;
    if let Some(mut member) = members.get_mut(reported.id).filter(|member| !member.is_established())
    {
        member.record_evidence(if origin.may_have_private_addr {
            Evidence::AddressMayBePrivate
        } else {
            Evidence::AddressIsShared
        });
    }
    Ok(())
}

/// Returns whether `reported` adds no member and no address to those that this node knows, or knew
/// before its start.
fn is_known_at(reported: &Presence, members: &Membership) -> bool {
    match members.get(reported.id) {
        Some(known) => known.is_known_to_exist() && known.addr == reported.addr,
        None => members.expected.may_be_process_of_remembered(reported),
    }
}

/// Records what two sources agree on about the live member `id`, which has just been admitted.
fn on_second_source(
    id: NodeId,
    agreement: Agreement,
    [first, second]: [NodeId; 2],
    members: &mut Membership,
    net: &mut Transport,
) {
    let Some(mut member) = members.get_mut(id) else { return };
    // A process that has taken a later start keeps its handshake.
    let is_disputed = agreement == Agreement::Identity && !member.is_established();
    member.record_evidence(if is_disputed {
        Evidence::SourcesDisagree
    } else {
        Evidence::SourcesAgree
    });
    if agreement == Agreement::Full {
        member.record_evidence(Evidence::SecondSource);
        net.announce(id, Some(first));
        net.on_known(id, second);
    }
}

/// Says hello to an unknown member that a table lists as down. Returns whether that verdict waits
/// for the answer. See `a_joiner_contacts_a_member_before_it_adopts_the_verdict_of_a_table`.
fn inquire(
    presence: &Presence,
    origin: Origin,
    members: &mut Membership,
    net: &mut Transport,
) -> bool {
    // A member counts during the inquiry, which one that has expired must not.
    let is_counted_verdict = presence.wire_state == WireState::Down && !presence.has_expired;
    if !is_counted_verdict || members.get(presence.id).is_some() {
        return false;
    }
    if let Some(open) = members.inquiries.get_mut(presence.id) {
        // A second source can end the doubt about the address.
        open.origin.may_have_private_addr &= origin.may_have_private_addr;
        return true;
    }
    if !members.inquiries.has_room() || !hello::try_once(presence.addr, members, net) {
        return false;
    }
    members.inquiries.begin(presence, origin, net.cx.now);
    net.cx.timers.set(Timer::Inquiry(presence.id), net.timeout());
    true
}

/// Adopts the verdict about `id`, unless the member has come into the table meanwhile.
pub(crate) fn on_inquiry_due(id: NodeId, members: &mut Membership, net: &mut Transport) {
    let Some(Inquiry { presence, origin, .. }) = members.inquiries.end(id, net.cx.now) else {
        return;
    };
    // During the wait, an order to forget it may have come, or another member with its session.
    let is_obsolete = members.has_forgotten(id, presence.incarnation)
        || members.owner(presence.session).is_some();
    if !is_obsolete && let Err(reason) = admit_from(origin, &presence, members, net) {
        net.cx.outbox.count_drop(reason);
    }
}

/// Returns whether only `source` seems to know a process that does not answer. Then its observers
/// do not watch it, and the source must find out whether it lives. See the test
/// `the_only_source_of_a_silent_process_is_asked_about_it_once_other_tables_agree`.
fn is_unwatched(id: NodeId, source: NodeId, members: &Membership, net: &Transport) -> bool {
    let then = net.cx.now - timing::RUMOR_LIFETIME.of(net.cx.me.interval());
    let reported_addr = members.sources.addr_reported_since(id, source, then);
    reported_addr.is_some_and(|addr| single_source::is_out_of_reach(addr, members, net))
        && has_no_second_source(members, net)
}

/// Returns whether waiting for a second source is in vain: a neighbour's table equals that of this
/// node, or this node needs a helper to reach its neighbours. While a cluster forms, a second
/// source is only late.
fn has_no_second_source(table: &Table, net: &Transport) -> bool {
    net.join.has_agreed_lately(&net.cx) || net.preferred_helper(table).is_some()
}

/// Returns whether a member was reported that is not in the table yet, and may still answer.
pub(crate) fn awaits_reported(members: &Membership, net: &Transport) -> bool {
    // An address that another member has taken over answers, but never for the reported one.
    let may_answer = |reported: &Presence| {
        members.get(reported.id).is_none()
            && !net.contacts().is_silent(reported.addr)
            && !members.is_established_at(reported.addr)
    };
    members.sources.reported_alive(&net.cx).any(|(reported, _source)| may_answer(reported))
        || members.inquiries.subjects().next().is_some()
}

/// Drops old reports that have found no second source. Asks again about known members that only one
/// source reaches: the tables of the neighbours may all agree, so that nothing else causes a pull.
pub(crate) fn on_beat(members: &mut Membership, net: &mut Transport) {
    members.sources.expire(net.cx.now);
    single_source::on_beat(members, net);
    for (reported, source) in members.sources.reported_alive(&net.cx) {
        let is_open = match members.get(reported.id) {
            Some(known) if known.session == reported.session => {
                known.absent() == Some(Absent::Missing)
            }
            Some(known) if known.state.incarnation.start >= reported.incarnation.start => false,
            // While the hellos may still be answered, the source is not believed anyway.
            Some(_) | None => is_unanswered(reported, members, net),
        };
        if is_open && is_known_at(reported, members) {
            sync::pull_about(reported.id, source, net);
        }
    }
}

/// Sends a hello soon to `addr`, where a process is reported to be.
fn visit(addr: SocketAddr, table: &Table, net: &mut Transport) {
    // A lie must not make this node contact a member again and again.
    let there = table.at(addr).filter(|id| table.get(*id).is_some_and(Member::is_established));
    if there.is_none_or(|id| net.may(Limit::Hello, id, timing::STALE_VIEW_SILENCE)) {
        hello::visit(addr, net);
    }
}

/// Handles a report that the known process of a member has moved to another address.
fn on_move(from: Sender, presence: &Presence, members: &mut Membership, net: &mut Transport) {
    let id = presence.id;
    let Some(mut member) = members.get_mut(id) else { return };
    if presence.placed <= member.path.addr_incarnation {
        return;
    }
    *member.may_have_moved_mut() |= member.path.source != presence.addr;
    if from.id == id {
        *member.addr_incarnation_mut() = presence.placed;
        // If the member still sends from its listed address, that stays. The new address may be one
        // that only the members behind its host use.
        let is_still_there = member.addr == member.path.source && !member.addr.ip().is_loopback();
        if !is_still_there {
            members.relist(id, presence.addr, &mut net.cx);
        }
        net.announce(id, None);
    } else if !member.is_observed() {
        visit(presence.addr, members, net); // if it is there, it will prove it
    } else if net.may(Limit::Hello, id, timing::NOTICE_SPACING) {
        // If this node has moved as well, the neighbour cannot reach it to report the move. So this
        // node makes contact at once, and does not wait for silence.
        hello::contact(presence.addr, Purpose::Introduced, members, net);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ident::{Incarnation, SessionId};
    use crate::proto::fixture::{id, layers, presence};

    /// Member 1 restarts twice at `addr`, and this node learns of the first restart only after that
    /// process has ended. Returns whether it tells others of the second one.
    fn passes_second_restart_on(addr: SocketAddr) -> bool {
        let (mut members, mut net) = layers(3);
        for (start, wire_state) in [(2, WireState::Down), (3, WireState::Alive)] {
            let incarnation = Incarnation::of_start(start);
            let session = SessionId::from_bits(u128::MAX - u128::from(start));
            let reported = Presence { addr, session, incarnation, wire_state, ..presence(1) };
            let origin = Origin { source: id(2), may_have_private_addr: false };
            admit_reported(&reported, origin, &mut members, &mut net).unwrap();
        }
        assert!(members.is_up(id(1)));
        members.get(id(1)).unwrap().may_be_reported_unmarked()
    }

    #[test]
    fn a_member_that_restarts_twice_behind_a_hub_is_passed_on() {
        assert!(passes_second_restart_on(presence(1).addr));
    }

    #[test]
    fn a_process_that_has_ended_confirms_no_new_address() {
        assert!(!passes_second_restart_on(presence(9).addr));
    }
}
