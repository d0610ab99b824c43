//! Counts the accusations of a member, and makes it suspect, down, or up again.
//!
//! If `web1` accuses `db1`, the fault may be in the link of `web1`. So one accusation makes `db1`
//! only suspect. It is down when more than half of its *voters* accuse it. These are the few
//! members that watch it, its *observers*, unless they are accused or away themselves. If `db1` is
//! alive, it *refutes* the claim with a higher *incarnation*, the version number of its state.
//!
//! ```text
//!            one observer accuses        more than half of the voters accuse
//!   ┌────┐ ────────────────▶ ┌─────────┐ ────────────────▶ ┌──────┐
//!   │ up │                   │ suspect │                   │ down │
//!   └────┘ ◀──────────────── └─────────┘                   └──────┘
//!      ▲      withdrawn, or refuted                            │
//!      └───────────────── higher incarnation ──────────────────┘
//! ```

use std::time::Duration;

use phi_core::Timestamp;

use super::duties;
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::context::{Context, Timer};
use crate::proto::diagnose::cause;
use crate::proto::membership::Membership;
use crate::proto::membership::claims::{first_hand, verify};
use crate::proto::send::Transport;
use crate::proto::state::{Liveness, State};
use crate::proto::table::{Member, Procedure, Table, Urgency, VoteResult};
use crate::proto::timing;
use crate::proto::wait::Step;
use crate::proto::watch::Accusing;
use crate::wire::Grounds;

/// How long a process that only its accuser knows gets to complete a handshake with this node.
///
/// After that, this node agrees that the process is down, or the accuser would wait for votes in
/// vain. The wait must outlast the 5 s between two handshake attempts at a *seed*, a configured
/// address for joining, or a live process could be declared down before the next attempt. An
/// accuser also waits at least this long before it decides alone.
pub(super) const HANDSHAKE_WAIT: Duration = Duration::from_secs(10);

/// Counts the accusations of `id` again, because one has expired or a wait has ended.
///
/// Accusers fall silent once they have their verdict. So their silence must not end this node's
/// check of the same verdict. Only a sign of life does.
pub(crate) fn on_due(id: NodeId, members: &mut Membership, net: &mut Transport) {
    check_if_lapsed(id, members, net);
    if members.get(id).is_some_and(Member::is_said_to_be_down) {
        net.cx.timers.set(Timer::Count(id), net.cx.after(timing::NOTICE_ANSWER_WAIT));
    } else {
        count(id, members, net);
    }
}

/// Probes a suspect if its accusers have fallen silent without withdrawing. They may have died, or
/// be cut off, which says nothing about the suspect.
fn check_if_lapsed(id: NodeId, members: &mut Membership, net: &mut Transport) {
    if members.is_suspected(id, net.cx.now) || first_hand::hears(id, members, &net.cx) {
        return;
    }
    let Some(mut member) = members.get_mut(id) else { return };
    let State { liveness, incarnation, .. } = member.state;
    if liveness == Liveness::Suspect && member.votes_mut().take_lapsed(incarnation) {
        log!(debug, name = %member.name, "Accusations have lapsed: asking the member itself");
        verify::check(id, State::down(incarnation), Urgency::Old, members, net);
    }
}

/// Counts the accusations of `id`, and applies what follows from them.
pub(crate) fn count(id: NodeId, members: &mut Membership, net: &mut Transport) {
    let Some(member) = members.get(id) else { return };
    let incarnation = member.state.incarnation;
    if !member.is_present() {
        return net.cx.cancel(id, Step::Vote);
    }
    // All accusations were withdrawn, or have expired.
    if !members.is_suspected(id, net.cx.now) {
        net.cx.cancel(id, Step::Vote);
        members.apply(id, State::up(incarnation), None, net);
        return;
    }
    net.cx.silences.record(id, net.cx.now);
    // A new suspicion has its own reason, also if the news of an earlier one came late.
    if member.cause.is_none() || member.state.liveness != Liveness::Suspect {
        cause::record(id, members, &net.cx);
    }
    if members.apply(id, State::of(Liveness::Suspect, incarnation), None, net) {
        net.cx.timers.reset(Timer::Judge(id), net.cx.now); // to probe it at once
        duties::plan_takeover(&mut net.cx);
    }
    let Some(member) = members.get(id) else { return };
    let own = member.active_watch().and_then(|watch| watch.accusing);
    let then = match verdict(member, own, members, &net.cx) {
        VoteResult::Down => {
            net.cx.waits.end(id, Step::Vote);
            cause::record(id, members, &net.cx);
            // The accusers may all be behind one broken link, and a link may have just healed.
            verify::check(id, State::down(incarnation), Urgency::Verdict, members, net);
            Timestamp::MAX
        }
        VoteResult::Open(wait) => {
            net.cx.waits.set(member, wait, net.cx.now);
            wait.until
        }
    };
    let end = members.get(id).and_then(|member| member.claims.votes.next_end(net.cx.now));
    let next = end.unwrap_or(Timestamp::MAX).min(then);
    net.cx.timers.set(Timer::Count(id), next);
}

/// Returns the verdict about `member`. `own` is this node's accusation.
fn verdict(member: &Member, own: Option<Accusing>, table: &Table, cx: &Context) -> VoteResult {
    // Voters that neither accuse nor vouch are behind broken links, or do not know the process.
    let then = cx.now - HANDSHAKE_WAIT.max(timing::UNOPPOSED_WAIT.of(cx.me.interval()));
    // A member that seems deaf may be healthy, and this node mute. So this node decides alone about
    // deafness only if the member has also been silent for the whole wait, or if its address rests
    // on only one report.
    let is_silent = member.active_watch().is_some_and(|watch| watch.signs.last() <= then);
    let is_unopposed = own.is_some_and(|own| {
        own.since() <= then
            && (own.grounds() != Grounds::Deaf || !member.may_be_reported_unmarked() || is_silent)
    });
    if is_unopposed && cx.health.is_connected_since(then) {
        log!(debug, name = %member.name, "Deciding alone: no voter has objected");
        return VoteResult::Down;
    }
    let procedure = Procedure {
        needs_majority: cx.has(Safeguard::Majority),
        sole_voter_wait: sole_voter_wait(member, cx),
    };
    let voters = table.voters(member.id, cx.now);
    member.claims.votes.verdict(member.state.incarnation, &voters, procedure, cx.now)
}

/// Returns how long a sole voter must accuse `member` of silence before that decides. The silence
/// timeout has passed before the accusation, and counts towards the total.
fn sole_voter_wait(member: &Member, cx: &Context) -> Duration {
    if !cx.has(Safeguard::SoleElectorWaits) {
        return Duration::ZERO;
    }
    let wait = timing::SOLE_VOTER_WAIT.of(member.interval.get());
    wait.saturating_sub(cx.me.config().detection.patience(member.interval))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::detect::accuse;
    use crate::proto::table::Sender;
    use crate::proto::test_network::{Net, id};
    use crate::wire::Accusation;

    /// Method: the other voters neither accuse nor vouch, as if they never knew the member.
    #[test]
    fn an_accuser_decides_alone_after_ten_seconds_without_an_objection() {
        for (accused_for_s, is_down) in [(9, false), (10, true)] {
            let mut net = Net::agents(5);
            net.run_ms(15_000);
            let (_, members, transport) = net.parts(1);
            let since = transport.cx.now - Duration::from_secs(accused_for_s);
            let own = Some(Accusing::new(Grounds::Silent, 1, since));
            let found = verdict(members.get(id(2)).unwrap(), own, members, &transport.cx);
            assert_eq!(matches!(found, VoteResult::Down), is_down, "after {accused_for_s} s");
        }
    }

    /// Method: a node that does not watch the subject gets one accusation, and no member makes
    /// more.
    #[test]
    fn the_suspect_itself_decides_what_follows_a_lapsed_accusation() {
        for (is_dead, expected) in [(true, Liveness::Down), (false, Liveness::Up)] {
            let mut net = Net::agents(12);
            let reader = (3..=12).find(|it| !net.node(1).observers(id(1)).contains(&id(*it)));
            let reader = reader.unwrap();
            for number in 2..=12 {
                let (_, _, transport) = net.parts(number);
                transport.cx.health.hold(Duration::from_secs(60), transport.cx.now);
            }
            let incarnation = net.node(1).incarnation();
            net.nodes.retain(|number, _| *number != 1 || !is_dead);
            net.events.clear();
            let from = Sender { id: id(2), arrived: net.now };
            let charge =
                Accusation { subject: id(1), incarnation, round: 1, grounds: Grounds::Silent };
            let (_, members, transport) = net.parts(reader);
            accuse::on_accusation(from, &charge, members, transport).unwrap();
            while transport.cx.outbox.poll().is_some() {}
            net.run_ms(5_000);
            let seen = net.events.iter().filter(|(at, event)| *at == reader && event.id == id(1));
            let mut states: Vec<_> = seen.map(|(_, event)| event.liveness).collect();
            states.dedup();
            assert_eq!(states, [expected]);
        }
    }
}
