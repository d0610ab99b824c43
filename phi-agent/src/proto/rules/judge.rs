//! Judging a neighbour: ask it, accuse it, withdraw an accusation.
//!
//! Also here: is it this node itself that is late, or that hears no other member?

use std::time::Duration;

use phi_core::Timestamp;

use super::{accuse, host_check, probe};
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::io::{Change, Standing};
use crate::proto::local::{Local, Neighbours, Timer, addresses};
use crate::proto::pace;
use crate::proto::roster::Roster;
use crate::proto::watch::{Case, Probing, Schedule, Watch};
use crate::wire::Grounds;

/// Members that are asked at random in one round.
const PINGS: usize = 3;

/// Unanswered probes of a neighbour that counts towards isolation.
const ISOLATED_PROBES: u32 = 3;

/// Does what is due for `id`, and sets when to look at it again.
pub(crate) fn judge(id: NodeId, roster: &mut Roster, local: &mut Local) {
    if roster.watch(id).is_some_and(|watch| watch.duty.may_end(watch.accusing.is_some(), local.now))
    {
        roster.request_review(); // which ends the watch
        return local.timers.cancel(Timer::Judge(id));
    }
    // First the good news: a sign may have come since the accusation.
    accuse::retract_if_answered(id, roster, local);
    let Some(case) = case(id, roster, local) else {
        return local.timers.cancel(Timer::Judge(id));
    };
    check_link(id, &case, roster, local);
    let Some(watch) = roster.watch(id) else { return };
    let schedule = Schedule::of(watch, &case, local.now);
    if schedule.refused_at <= local.now && take_word_of_others(id, roster, local) {
        return;
    }
    let Some(watch) = roster.watch_mut(id) else { return };
    let mut next = schedule.doubt_at;
    if schedule.doubt_at <= local.now {
        // Before any accusation, ask it, and look whether this node is the one that is cut off.
        next = probe::ask(id, roster, local);
        // The answer should be there before the verdict.
        if schedule.silent_at <= local.after(pace::HOST_CHECK) {
            host_check::ask(id, roster, local);
        }
        check_isolation(roster, local);
    } else {
        watch.trust();
    }
    if local.health.may_accuse(local.now)
        && let Some(grounds) = grounds(id, &schedule, &case, roster, local)
    {
        next = next.min(accuse::accuse(id, grounds, roster, local));
    }
    let Schedule { refused_at, silent_at, deaf_at, .. } = schedule;
    let times = [refused_at, silent_at, deaf_at];
    let next = times.into_iter().filter(|at| *at > local.now).fold(next, Timestamp::min);
    local.timers.set(Timer::Judge(id), next);
}

/// Looks whether the link to `id` is broken in one direction.
fn check_link(id: NodeId, case: &Case, roster: &mut Roster, local: &mut Local) {
    let Some(watch) = roster.watch(id) else { return };
    let mut found = watch.find_fault(case.patience, local.now);
    // The fault may be that of one of the two hosts. Then all of its links seem to be broken, and
    // for a moment after it has healed.
    let settled = local.now.saturating_sub(case.patience);
    let is_of_host =
        || case.is_suspected || !local.health.is_connected_since(settled) || is_mute(roster, local);
    if found.is_some() && found != watch.fault && is_of_host() {
        found = watch.fault;
    }
    roster.get_mut(id).into_iter().for_each(|member| member.note_fault(found, local));
}

/// Applies what others say about `id`, if they say that it is gone. A refusal answers for it.
fn take_word_of_others(id: NodeId, roster: &mut Roster, local: &mut Local) -> bool {
    let Some(member) = roster.get_mut(id) else { return false };
    let Some(hearsay) = member.hearsay else { return false };
    member.drop_hearsay(local);
    roster.apply(id, hearsay.state, None, local)
}

/// Returns what the watch over `id` cannot know by itself.
fn case(id: NodeId, roster: &Roster, local: &Local) -> Option<Case> {
    let member = roster.get(id)?;
    let watch = member.active_watch()?;
    let charges = member.jury.against(member.state.incarnation, local.now);
    // This node's own accusation must not confirm itself.
    let others = charges.filter(|(accuser, _)| *accuser != local.me.id());
    let others: Vec<Grounds> = others.map(|(_, charge)| charge.grounds).collect();
    let patience = local.patience(watch.interval, watch.stall).length;
    // A member that many others greet may have no address left for this node.
    let reachable_from = if member.is_met() {
        member.introduced
    } else {
        watch.signs.since().saturating_add(addresses::WINDOW)
    };
    Some(Case {
        patience,
        reachable_from,
        slack: local.slack(),
        threshold: local.me.config().detection.threshold(watch.interval),
        is_suspected: !others.is_empty(),
        is_refused_to_others: others.contains(&Grounds::Refused),
    })
}

/// Returns why `id` may be accused now: as before, or for a new reason.
fn grounds(
    id: NodeId,
    schedule: &Schedule,
    case: &Case,
    roster: &Roster,
    local: &Local,
) -> Option<Grounds> {
    let watch = roster.watch(id)?;
    // An accusation stands until it is answered, even if its reason has become weaker.
    if let Some(accusing) = watch.accusing {
        return Some(accusing.grounds());
    }
    let grounds = schedule.grounds(watch, case, local.now)?;
    // If most neighbours do not hear this node, the fault is its own.
    let is_own_fault =
        grounds == Grounds::Deaf && local.has(Safeguard::Isolation) && is_mute(roster, local);
    (!is_own_fault).then_some(grounds)
}

/// Returns whether more than half of the neighbours seem not to hear this node.
fn is_mute(roster: &Roster, local: &Local) -> bool {
    let watches: Vec<&Watch> =
        roster.neighbours().filter_map(|member| member.active_watch()).collect();
    let is_deaf = |watch: &&&Watch| {
        local.since(watch.signs.last_heard_us()) > pace::HEARD_MAX.of(watch.interval.get())
    };
    2 * watches.iter().filter(is_deaf).count() > watches.len()
}

/// Looks whether it is this node that hears no other member. If that may be so, asks members at
/// random.
fn check_isolation(roster: &Roster, local: &mut Local) {
    let mut neighbours = Neighbours::default();
    for watch in roster.neighbours().filter_map(|member| member.active_watch()) {
        let silence = local.since(watch.signs.last());
        // One lost heartbeat is normal, so only longer silence counts.
        let is_silent = silence > pace::ISOLATED_SILENCE.of(watch.interval.get());
        let probes = watch.probing().map_or(0, Probing::since_sign);
        neighbours.all += 1;
        neighbours.silent += usize::from(is_silent);
        neighbours.unanswering += usize::from(is_silent && probes >= ISOLATED_PROBES);
    }
    // With one other member, neither of the two can tell which side is cut off.
    let is_pair = roster.present_count() < 2;
    if is_pair || 2 * neighbours.silent < neighbours.all {
        return;
    }
    if local.health.should_ping(local.now, local.me.interval()) {
        for id in roster.draw(PINGS, &mut local.rng, |_| true) {
            probe::send_probe(id, roster, local);
        }
    }
    let config = local.me.config();
    let patience = config.detection.patience(config.identity.interval);
    if local.has(Safeguard::Isolation)
        && local.health.seems_isolated(neighbours, patience, local.now)
    {
        local.stand(Standing::CutOff);
    }
}

/// Looks whether no member hears this node, although it hears others. One that looks for others,
/// and has met none since its start, is cut off.
pub(crate) fn check_unheard(roster: &Roster, local: &mut Local) {
    if local.census.is_alone() && local.since(local.started()) >= pace::HOLD.of(local.me.interval())
    {
        return local.stand_alone();
    }
    let config = local.me.config();
    let patience = config.detection.patience(config.identity.interval);
    let patience = patience.saturating_add(pace::DEAF_EXTRA.of(local.me.interval()));
    if local.health.is_connected_since(local.now)
        && roster.met().next().is_some()
        && local.has(Safeguard::Isolation)
    {
        let one_sided = pace::ONE_SIDED.of(local.me.interval());
        if local.health.seems_unheard(patience, local.now) && local.health.hears_others(one_sided) {
            local.stand(Standing::NotHeard);
        }
    } else if roster.met().next().is_none() {
        local.health.record_confirmed(local.now); // there is no member that could
    }
}

/// Records how late this node handles something that was due at `due`.
pub(crate) fn note_lateness(due: Timestamp, local: &mut Local) {
    let late = local.since(due);
    if late >= pace::STALL.of(local.me.interval()) {
        let memory = pace::STALL_MEMORY.of(local.me.interval());
        local.health.record_stall(late, local.now, local.now.saturating_sub(memory));
    }
}

/// If this node was late by more than half an interval, credits that time to all members.
///
/// What did not arrive meanwhile is not their fault. What did arrive was handled before, with its
/// true time of arrival.
pub(crate) fn credit_stall(roster: &mut Roster, local: &mut Local) {
    // A timer that fires late shows that this process did not run.
    let late = local.timers.next().map_or(Duration::ZERO, |due| local.since(due));
    if late <= pace::CREDIT.of(local.me.interval()) || !local.has(Safeguard::PauseCredit) {
        return;
    }
    local.outbox.stats_mut().stalls += 1;
    tracing::debug!(
        late_ms = late.as_secs_f64() * 1e3,
        "This agent was stalled: crediting all members"
    );
    let config = local.me.config();
    if late >= config.detection.patience(config.identity.interval) {
        local.tell_of_self(Change::Stalled(late));
    }
    local.health.credit(late, local.now);
    for id in roster.watched() {
        if let Some(watch) = roster.watch_mut(id) {
            watch.credit(late, local.now);
            local.timers.set(Timer::Judge(id), local.now);
        }
    }
}
