//! Checks a *verdict*, the news that a member is down, before this node believes it.
//!
//! `lb1` hears by gossip that `db1` is down. If `lb1` simply believed that, one false verdict would
//! spread to all members. So `lb1` asks `db1` itself, and adopts the verdict only if no answer
//! comes. The less `lb1` trusts the verdict, the more chances `db1` gets (η is the heartbeat
//! interval, and a *quorum* is most of the members that watch `db1`):
//!
//! | the verdict | questions | wait for each, at least |
//! |---|---|---|
//! | is fresh, from a trusted neighbour or a quorum | one, at once | 20 ms |
//! | is fresh from another member, or about one that fell silent | one, after a wait | 0.5 η |
//! | may be old | four, after a wait | 0.5 η |
//!
//! The wait grows with the round trip and with the time that datagrams wait in this node's socket.
//! The wait before the first question lets the member's *refutation* arrive, its announcement that
//! the verdict is false. For a verdict that may be old, that wait goes on while refutations of
//! other members keep arriving. Without it, all members would ask all others at once when a
//! partition heals.

use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::context::{Context, Timer};
use crate::proto::membership::commit::Membership;
use crate::proto::send::helpers;
use crate::proto::send::helpers::Help;
use crate::proto::send::{BACKOFF_MAX, Transport, messages};
use crate::proto::state::{Liveness, State};
use crate::proto::table::{Member, MemberMut, UnconfirmedClaim, Urgency};
use crate::proto::timing;
use crate::proto::wait::{Step, Wait, WaitReason};
use crate::proto::watch::PROBES_MIN;

/// The shortest wait for an answer after a fresh, trusted verdict. Each member waits so long before
/// it passes a true verdict on, so a longer wait would slow down each hop of the news.
const TRUSTED_VERDICT_WAIT_MIN: Duration = Duration::from_millis(20);

/// The random members that are asked to probe the member too, in case only the direct link to it is
/// broken. They are used after an unanswered question, or if other links are broken.
const RANDOM_HELPERS: usize = 2;

/// Begins to check whether `id` is in the state `claim`. Returns whether no claim was open.
///
/// The same claim again does not extend the wait. A more urgent one shortens it.
pub(crate) fn check(
    id: NodeId,
    claim: State,
    urgency: Urgency,
    members: &mut Membership,
    net: &mut Transport,
) -> bool {
    debug_assert_eq!(claim.liveness, Liveness::Down);
    let Some(mut member) = members.get_mut(id) else { return false };
    let (before, now) = (member.unconfirmed_claim(), net.cx.now);
    if before.is_some_and(|before| before.urgency >= urgency) {
        return false;
    }
    let new = UnconfirmedClaim { state: claim, since: now, urgency, asked: 0, waits_from: now };
    let kept = before.filter(|_| urgency != Urgency::Verdict);
    let held = kept.map_or(new, |kept| UnconfirmedClaim { state: claim, urgency, ..kept });
    member.hold_claim(held, now - net.cx.waited);
    if urgency == Urgency::Verdict {
        ask(id, members, net);
    } else {
        set_timer(&member, wait(&member, held, net), &mut net.cx);
    }
    before.is_none()
}

/// Handles the timer of a check: asks `id` again, or adopts the verdict.
pub(crate) fn on_due(id: NodeId, members: &mut Membership, net: &mut Transport) {
    let refuted_at = members.refuted_at();
    let Some(mut member) = members.get_mut(id) else { return };
    let Some(mut claim) = member.unconfirmed_claim() else { return };
    let has_answered = member.active_watch().is_some_and(|watch| {
        let hears = net.cx.since(watch.signs.last_heard_us());
        // The credit for a stall of this node is no answer.
        let (life, _heard) = watch.signs.to_tell();
        life.is_some_and(|life| life >= claim.since)
            && hears < timing::ECHO_AGE_MAX.of(net.cx.me.interval())
    });
    if has_answered {
        return end(&mut member, &mut net.cx);
    }
    let is_old = claim.urgency == Urgency::Old;
    if is_old && claim.asked == 0 {
        claim.waits_from = claim.waits_from.max(refuted_at);
    }
    let wait = wait(&member, claim, net); // answers may have become slower
    if !wait.is_over(net.cx.now) {
        return set_timer(&member, wait, &mut net.cx);
    }
    // The questions of a node that was cut off were lost, whether or not the member is alive.
    if is_old && net.cx.health.has_reconnected_after(claim.waits_from) {
        return ask_again(id, members, net);
    }
    if claim.asked < if is_old { PROBES_MIN } else { 1 } {
        return ask(id, members, net);
    }
    *member.unconfirmed_claim_mut() = None;
    net.cx.waits.end(id, Step::Check);
    if !is_old {
        members.apply(id, claim.state, None, net);
    } else if net.cx.health.is_heard_since(claim.since) {
        // Another member has answered meanwhile, so this node is not the one that is cut off.
        // All other members have had the notice, and are checking it. If this node spread it as a
        // verdict, they would cut their waits short.
        members.apply_quietly(id, claim.state, net);
    }
}

/// Forgets the questions to `id` so far, and sends the first one again.
fn ask_again(id: NodeId, members: &mut Membership, net: &mut Transport) {
    let Some(mut member) = members.get_mut(id) else { return };
    let Some(claim) = member.unconfirmed_claim_mut().as_deref_mut() else { return };
    claim.asked = 0;
    ask(id, members, net);
}

/// Sends one more question to `id`.
fn ask(id: NodeId, members: &mut Membership, net: &mut Transport) {
    let Some(mut member) = members.get_mut(id) else { return };
    let Some(claim) = member.unconfirmed_claim_mut().as_deref_mut() else { return };
    (claim.asked, claim.waits_from) = (claim.asked + 1, net.cx.now);
    let claim = *claim;
    let wait = wait(&member, claim, net);
    net.cx.waits.set(&member, wait, net.cx.now);
    // The backlog after a pause is gone in a moment. If it is not, `on_due` goes on waiting.
    net.cx.timers.set(Timer::Answer(id), wait.until.min(net.cx.after(timing::NOTICE_ANSWER_WAIT)));
    if claim.urgency == Urgency::Verdict {
        messages::send_search(id, members, net);
    }
    messages::send_notice(id, claim.state.incarnation, members, net);
    let has_broken_links = net.preferred_helper(members).is_some();
    // A node that does not watch the member cannot know that only its own link is broken.
    let may_be_link = claim.asked > 1 || claim.urgency == Urgency::Old && has_broken_links;
    let random = if may_be_link { RANDOM_HELPERS } else { 0 };
    // This may be the last question.
    let help = Help { observers: 0, random, is_retry: has_broken_links };
    for helper in helpers::choose(id, help, |_| true, members, net) {
        messages::send_relay(helper, id, members, net);
    }
}

fn set_timer(member: &Member, wait: Wait, cx: &mut Context) {
    cx.timers.set(Timer::Answer(member.id), wait.until.max(cx.now));
    cx.waits.set(member, wait, cx.now);
}

/// Returns until when this node waits for the answer of `member`, and why.
fn wait(member: &Member, claim: UnconfirmedClaim, net: &Transport) -> Wait {
    let is_restarting = net.successors.holds(&member.id, net.cx.now);
    let least = match claim.urgency {
        Urgency::Verdict if !is_restarting => TRUSTED_VERDICT_WAIT_MIN,
        Urgency::Verdict | Urgency::Recent | Urgency::Old => {
            timing::NOTICE_ANSWER_WAIT.of(net.cx.me.interval())
        }
    };
    // An accuser has already waited for the whole silence timeout, and only asks one last time.
    let is_accuser = member.active_watch().is_some_and(|watch| watch.accusing.is_some());
    let most = if is_accuser {
        timing::NOTICE_ANSWER_WAIT.of(net.cx.me.interval())
    } else {
        Duration::MAX
    };
    let length = net.answer_wait(member.active_watch()).min(most).max(least);
    let reason = match claim.urgency {
        _ if length > least => WaitReason::SlowAnswers,
        Urgency::Verdict if is_restarting => WaitReason::Restart,
        Urgency::Verdict => WaitReason::LastQuestion,
        Urgency::Recent => WaitReason::RecentVerdict,
        Urgency::Old => WaitReason::OldVerdict,
    };
    let mut until = claim.waits_from + length;
    if claim.asked == 0 {
        until = until.min(claim.since + BACKOFF_MAX.max(least));
    }
    Wait { until, reason }
}

/// Records that another process than that of `member` begins a handshake at its address. If the
/// member has restarted, a verdict would be out of date in a moment, so it waits for the handshake.
pub(crate) fn on_successor(member: &Member, net: &mut Transport) {
    net.successors.set(member.id, net.cx.after(timing::NOTICE_ANSWER_WAIT), net.cx.now);
}

/// Records that the host of `id` has refused a datagram. So a verdict is true, however old it is.
pub(crate) fn on_refusal(id: NodeId, members: &mut Membership, net: &mut Transport) {
    let held = members.get(id).and_then(Member::unconfirmed_claim);
    if let Some(held) = held {
        if let Some(mut member) = members.get_mut(id) {
            member.note_refused_question();
        }
        check(id, held.state, Urgency::Verdict, members, net);
    }
}

/// Records that `member` has answered a question that was sent at `asked`.
pub(crate) fn on_answer(member: &mut MemberMut<'_>, asked: Timestamp, cx: &mut Context) {
    if member.unconfirmed_claim().is_some_and(|claim| asked >= claim.since) {
        end(member, cx);
    }
}

/// Ends the check of a verdict, because `member` has shown that it is alive.
pub(crate) fn end(member: &mut MemberMut<'_>, cx: &mut Context) {
    log!(debug, name = %member.name, "Member has answered what others said about it");
    member.drop_claim();
    cx.cancel(member.id, Step::Check);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::*;
    use crate::proto::io::Standing;
    use crate::wire::Message;

    /// Lets the timers of a claim about member 1 fire. Returns the questions, and when it was down.
    fn unanswered(urgency: Urgency, lag_ms: u64) -> (usize, Duration) {
        let (mut members, mut net) = layers(3);
        check(id(1), State::down(FIRST), urgency, &mut members, &mut net);
        let questions = questions_until_down(lag_ms, &mut members, &mut net);
        (questions, net.cx.since(NOW))
    }

    fn questions_until_down(lag_ms: u64, members: &mut Membership, net: &mut Transport) -> usize {
        while members.is_present(id(1)) {
            net.cx.now = net.cx.timers.next().expect("the claim is open");
            net.cx.health.record_confirmed(net.cx.now);
            net.on_datagram(net.cx.now - Duration::from_millis(lag_ms));
            on_due(id(1), members, net);
        }
        drain(net).0.iter().filter(|it| matches!(it, Message::Gossip(_))).count()
    }

    #[test]
    fn waits_grow_with_the_age_of_a_verdict_and_with_the_backlog() {
        let ms = Duration::from_millis;
        assert_eq!(unanswered(Urgency::Verdict, 0), (1, ms(20)));
        assert_eq!(unanswered(Urgency::Recent, 0), (1, ms(1_000)));
        assert_eq!(unanswered(Urgency::Old, 0), (4, ms(2_500)));
        assert_eq!(unanswered(Urgency::Verdict, 400), (1, ms(1_200)));
        assert_eq!(unanswered(Urgency::Verdict, 1_900), (1, ms(5_000)));
    }

    #[test]
    fn a_refused_question_shows_a_crash_if_the_verdict_has_no_cause() {
        for is_refused in [false, true] {
            let (mut members, mut net) = layers(3);
            check(id(1), State::down(FIRST), Urgency::Verdict, &mut members, &mut net);
            if is_refused {
                on_refusal(id(1), &mut members, &mut net);
            }
            net.cx.now = NOW + TRUSTED_VERDICT_WAIT_MIN;
            on_due(id(1), &mut members, &mut net);
            assert_eq!(members.get(id(1)).expect("known").has_agent_ended(), is_refused);
        }
    }

    /// Method: the member never answers, so the verdict is true and must not be lost.
    #[test]
    fn questions_that_a_node_has_sent_while_it_was_cut_off_do_not_count() {
        for lost in 1..=PROBES_MIN {
            let (mut members, mut net) = layers(3);
            check(id(1), State::down(FIRST), Urgency::Old, &mut members, &mut net);
            net.cx.health.stand(Standing::CutOff, NOW, NOW);
            for _ in 0..lost {
                net.cx.now = net.cx.timers.next().expect("the claim is open");
                on_due(id(1), &mut members, &mut net);
            }
            drain(&mut net);
            let back = net.cx.now + Duration::from_millis(400);
            net.cx.health.stand(Standing::Connected, back, back);
            let questions = questions_until_down(0, &mut members, &mut net);
            assert_eq!(questions, PROBES_MIN as usize, "after {lost} lost questions");
        }
    }

    #[test]
    fn a_node_that_no_member_hears_believes_no_old_verdict() {
        let (mut members, mut net) = layers(3);
        net.cx.now = NOW + Duration::from_secs(1);
        check(id(1), State::down(FIRST), Urgency::Old, &mut members, &mut net);
        while members.get(id(1)).is_some_and(|member| member.unconfirmed_claim().is_some()) {
            net.cx.now = net.cx.timers.next().expect("the claim is open");
            on_due(id(1), &mut members, &mut net);
        }
        assert!(members.is_present(id(1)));
    }
}
