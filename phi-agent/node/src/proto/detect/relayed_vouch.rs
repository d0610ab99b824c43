//! Passes the news that a member is alive back along a chain of members, across broken links.
//!
//! Suppose that two sites keep only the link between `a1` and `b1`, and that `a2` watches `b2`.
//! `a2` asks a *helper*, `a1`, to probe `b2`, and `a1` passes that request on to `b1`. The *vouch*
//! of `b1`, its report that it still hears `b2`, must then travel back the same way, or `a2` would
//! accuse a healthy member.
//!
//! ```text
//!  observer ── relay ──▶ helper ── relay ──▶ helper ── probe ──▶ subject
//!           ◀─ relayed ─        ◀─ vouch ──         ◀─ ack ───
//! ```
//!
//! A relayed vouch ends a suspicion, as a direct vouch does. But it never counts as an answer when
//! a node proves that it reaches most members. That proof needs a bound on the age of each answer,
//! and each hop loosens the bound.

use super::accuse;
use super::relays::Relays;
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::membership::Membership;
use crate::proto::membership::claims::verify;
use crate::proto::send::{Transport, messages};
use crate::proto::stats::DropReason;
use crate::proto::table::{Sender, Table};
use crate::wire::{RelayedVouch, Rumor};

/// Records a relayed vouch as a sign of life, and passes it on to the members that wait for it.
pub(crate) fn on_relayed_vouch(
    from: Sender,
    news: RelayedVouch,
    relays: &mut Relays,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let RelayedVouch { subject, age, heard, .. } = news;
    if !members.is_present(from.id) {
        return Err(DropReason::Gone);
    }
    let mut member = members.get_mut(subject).ok_or(DropReason::Unknown)?;
    if news.start != member.state.incarnation.start || subject == from.id {
        return Err(DropReason::Stale);
    }
    let (life, heard) = (from.arrived - age.get(), from.arrived - heard.get());
    verify::on_answer(&mut member, heard, &mut net.cx);
    prefer_helper_if_none(from.id, members, net);
    accuse::record_vouch(subject, life, Some(heard), members, net);
    pass_back(from, news, relays, members, net);
    Ok(())
}

/// Tells the members that have asked this node about the subject of a vouch.
pub(crate) fn pass_back(
    from: Sender,
    news: RelayedVouch,
    relays: &mut Relays,
    table: &Table,
    net: &mut Transport,
) {
    net.learn_route(news.subject, from.id);
    if !net.cx.has(Safeguard::RelayedVouches) {
        return;
    }
    let Some(passed_back) = news.passed_back(net.cx.since(from.arrived)) else { return };
    let askers = relays.take_unanswered(news.subject, net.cx.now);
    for asker in askers.into_iter().filter(|asker| *asker != from.id) {
        prefer_helper_if_none(from.id, table, net);
        net.detours.on_helped(asker, net.cx.me.interval(), net.cx.now);
        messages::send_rumor(asker, Rumor::RelayedVouch(passed_back), table, net);
    }
}

/// Makes `helper` the preferred helper, because news needs a way across the broken links too. An
/// existing preferred helper stays, because one that has vouched for a neighbour is worth more.
fn prefer_helper_if_none(helper: NodeId, table: &Table, net: &mut Transport) {
    if net.preferred_helper(table).is_none() {
        net.detours.on_vouch(helper, net.cx.now);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::ident::Incarnation;
    use crate::proto::fixture::{FIRST, NOW, drain, from, id, layers};
    use crate::wire::Span;

    fn about(process: Incarnation) -> RelayedVouch {
        let age = Span::of(Duration::from_millis(1));
        RelayedVouch::new(id(3), process, age, age)
    }

    #[test]
    fn each_request_gets_a_relayed_vouch_once_and_stays_open() {
        let (mut members, mut net) = layers(4);
        let mut relays = Relays::default();
        for asker in [1, 2] {
            relays.add(id(3), id(asker), NOW + Duration::from_secs(1), NOW).unwrap();
        }
        drain(&mut net);
        for (helper, reported) in [(2, 1), (4, 0)] {
            on_relayed_vouch(from(helper), about(FIRST), &mut relays, &mut members, &mut net)
                .unwrap();
            assert_eq!(drain(&mut net).0.len(), reported);
        }
        assert_eq!(relays.take(id(3)), [id(1), id(2)]);
    }

    #[test]
    fn a_relayed_vouch_about_another_process_is_dropped() {
        let (mut members, mut net) = layers(4);
        let news = about(Incarnation::of_start(FIRST.start + 1));
        let result =
            on_relayed_vouch(from(1), news, &mut Relays::default(), &mut members, &mut net);
        assert_eq!(result, Err(DropReason::Stale));
    }

    #[test]
    fn a_relayed_vouch_ages_on_its_way_and_does_not_circle_forever() {
        let next = |news: &RelayedVouch| news.passed_back(Duration::from_secs(1));
        let last = std::iter::successors(Some(about(FIRST)), next).take(99).last().unwrap();
        assert_eq!(last.age.get(), Duration::from_millis(15_001));
        assert_eq!(last.start, FIRST.start);
    }
}
