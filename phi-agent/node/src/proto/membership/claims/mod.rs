//! Decides what to do when another member reports a change of state.
//!
//! `web2` says that `db1` is down. The report may be old, forged, or from the other side of a
//! partition. So `web1` never believes it at once: [`verify`] asks `db1` first. If the verdict may
//! come from the other side of a partition, `web1` passes it on only as a *notice*, which tells
//! `db1` that others believe it is gone. If `db1` is alive, it *refutes*, or contradicts, that.
//!
//! [`refute`] answers claims about this node itself, and [`first_hand`] says what this node has
//! heard of a member directly.

pub(crate) mod first_hand;
pub(crate) mod refute;
pub(crate) mod verify;

use super::commit::Membership;
use super::single_source;
use crate::ident::{Incarnation, NodeId};
use crate::proto::config::Safeguard;
use crate::proto::context::Context;
use crate::proto::leave_token::has_valid_leave_token;
use crate::proto::send::repair::sync;
use crate::proto::send::{Limit, Transport, messages};
use crate::proto::state::{Liveness, State};
use crate::proto::stats::DropReason;
use crate::proto::table::{Member, Sender, Table, Urgency};
use crate::proto::timing::{self, Permille};
use crate::wire::Rumor;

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
    if !has_valid_leave_token(claim.wire_state(net.cx.now), session) {
        return Err(DropReason::Proof); // only the member itself can announce its leave
    }
    if source == id || matches!(claim.liveness, Liveness::Away | Liveness::Left) {
        members.apply(id, claim, Some(source), net); // a member knows best about itself
        return Ok(());
    }
    if claim.liveness == Liveness::Down {
        let urgency = urgency(source, members, &net.cx);
        return on_verdict(from, (id, claim.incarnation), urgency, members, net);
    }
    if first_hand::hears(id, members, &net.cx) {
        on_refutation_of_heard(id, known, claim, members, net);
        return Err(DropReason::Stale);
    }
    // Members that have just learnt of this incarnation spread it as news, for example when a
    // partition heals. That is no sign of life, and must not end a suspicion.
    if claim.incarnation == known.incarnation {
        return Err(DropReason::Stale);
    }
    if !known.liveness.is_present() {
        single_source::on_return(id, source, members, net);
    }
    // Behind a single hub, there is no second source. If the claim is stale or a lie, the observers
    // of the member declare it down again.
    if members.get(id).is_some_and(Member::is_known_to_exist) {
        members.apply(id, claim, Some(source), net);
        return Ok(());
    }
    // A member that is not known to exist needs two sources. With one, a liar could invent a member
    // that is down, and then revive it.
    let agreed = members.get_mut(id).and_then(|mut member| member.record_claim(claim, source));
    if let Some(agreed) = agreed.filter(|agreed| agreed.incarnation > known.incarnation) {
        members.apply(id, agreed, Some(source), net);
    }
    Ok(())
}

/// Handles the report that a member which this node hears is up in a higher incarnation. This node
/// waits until the member says so itself. But the report ends the check of an older verdict.
fn on_refutation_of_heard(
    id: NodeId,
    known: State,
    claim: State,
    members: &mut Membership,
    net: &mut Transport,
) {
    let Some(mut member) = members.get_mut(id) else { return };
    let before =
        member.unconfirmed_claim().map(|unconfirmed_claim| unconfirmed_claim.state.incarnation);
    if before.is_some_and(|before| claim.incarnation > before) {
        verify::end(&mut member, &mut net.cx);
    }
    if claim.incarnation > known.incarnation {
        refute::send_later_incarnation(id, claim.incarnation, members, net);
    }
}

/// Returns how far a fresh verdict can be trusted, judged by the member `source` that sent it.
pub(super) fn urgency(source: NodeId, table: &Table, cx: &Context) -> Urgency {
    if !cx.has(Safeguard::Notices) {
        return Urgency::Verdict;
    }
    if !table.is_present(source) || first_hand::is_back(source, table, cx) {
        return Urgency::Old;
    }
    // A neighbour that was there before the partition would have told the news earlier.
    let known_from = cx.now - timing::TRUSTED_NEIGHBOUR_AGE.of(cx.me.interval());
    let is_known = table.watch(source).is_some_and(|watch| watch.signs.since() <= known_from);
    if is_known && !table.is_suspected(source, cx.now) { Urgency::Verdict } else { Urgency::Recent }
}

/// Handles the news that some members believe that `id` is down. It changes nothing yet.
pub(crate) fn on_verdict(
    from: Sender,
    (id, incarnation): (NodeId, Incarnation),
    urgency: Urgency,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    if id == net.cx.me.id() {
        on_own_notice(incarnation, from.id, members, net);
        return Ok(());
    }
    let claim = State::down(incarnation);
    let known = members.get(id).ok_or(DropReason::Unknown)?.state;
    if !known.yields_to(claim) || incarnation.start != known.incarnation.start {
        return Err(DropReason::Stale);
    }
    // However old the verdict is, this node's own watch says that it still holds.
    let is_silent =
        members.get(id).is_some_and(|member| first_hand::has_fallen_silent(member, &net.cx));
    let urgency = if is_silent { urgency.max(Urgency::Recent) } else { urgency };
    let is_new = verify::check(id, claim, urgency, members, net);
    match (urgency, is_new) {
        (Urgency::Verdict, _) => {}
        (Urgency::Recent | Urgency::Old, true) => {
            net.spread(Rumor::Notice { id, incarnation }, Some(from.id));
        }
        (Urgency::Recent | Urgency::Old, false) => return Err(DropReason::Overtaken),
    }
    Ok(())
}

/// Handles the news that others believe that this node is gone. The node refutes that, and accuses
/// no member for a while.
fn on_own_notice(incarnation: Incarnation, source: NodeId, table: &Table, net: &mut Transport) {
    // After a partition, the members of the majority get notices too. But their neighbours hear
    // them, so only a node that is not heard was really dropped by the cluster.
    if table.is_mute(net.cx.now) {
        net.cx.health.dismissed_at = Some(net.cx.now);
    }
    if refute::refute(incarnation, Some(source), table, net) {
        net.cx.health.hold(timing::ACCUSATION_HOLD.of(net.cx.me.interval()), net.cx.now);
    }
}

/// Answers a message that `id` sent in an earlier incarnation than the known one.
pub(crate) fn on_old_message(
    id: NodeId,
    sent_in: Incarnation,
    members: &mut Membership,
    net: &mut Transport,
) {
    let present = members.get(id).filter(|member| member.is_present());
    let known = present.map(|member| member.state.incarnation);
    let Some(known) = known.filter(|known| known.start == sent_in.start) else {
        return notify(id, timing::NOTICE_SPACING, members, net);
    };
    // Most likely its refutation has overtaken the message. A notice would draw the next
    // refutation, which overtakes more messages, for as long as the network is slow.
    members.on_return(id, &net.cx);
    refute::send_later_incarnation(id, known, members, net);
}

/// Tells a member that others believe that it is gone. It does so no more often than `spacing`.
pub(crate) fn notify(id: NodeId, spacing: Permille, members: &mut Membership, net: &mut Transport) {
    if !net.may(Limit::Notice, id, spacing) {
        return;
    }
    let Some(incarnation) = members.last_incarnation(id) else { return };
    members.on_return(id, &net.cx);
    messages::send_notice(id, incarnation, members, net);
    if spacing == timing::NOTICE_SPACING {
        sync::pull(id, net); // it may know members that are new here
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::*;
    use crate::wire::{Presence, WireState};

    #[test]
    fn one_source_revives_only_a_member_that_is_known_to_exist() {
        let (mut members, mut net) = layers(4);
        members.apply(id(1), State::down(FIRST), None, &mut net);
        let invented = Presence { wire_state: WireState::Down, ..presence(7) };
        members.admit(&invented, invented.addr, Some(id(2)), &mut net).unwrap();
        let back = State::up(Incarnation { refutation: 1, ..FIRST });
        let mut is_up_after = |source, subject| {
            on_found(from(source), id(subject), back, &mut members, &mut net).unwrap();
            members.is_up(id(subject))
        };
        assert!(is_up_after(2, 1));
        assert_eq!([2, 2, 3].map(|source| is_up_after(source, 7)), [false, false, true]);
    }

    #[test]
    fn gossip_ends_a_suspicion_only_with_a_higher_incarnation() {
        let after_gossip = |claim| {
            let (mut members, mut net) = layers(4);
            members.apply(id(1), State::of(Liveness::Suspect, FIRST), None, &mut net);
            for source in [2, 3] {
                let from = Sender { id: id(source), arrived: NOW };
                let _dropped = on_found(from, id(1), claim, &mut members, &mut net);
            }
            let member = members.get(id(1)).expect("known");
            assert!(member.unconfirmed_claim().is_none(), "an open claim would block a verdict");
            member.state.liveness
        };
        assert_eq!(after_gossip(State::up(FIRST)), Liveness::Suspect);
        assert_eq!(after_gossip(State::up(Incarnation { refutation: 1, ..FIRST })), Liveness::Up);
    }
}
