//! Chooses the members that this node watches.
//!
//! Normally, `web1` watches only its neighbours on the *rings*, the circular orders of all members.
//! But if `db1` dies together with its *observers*, the members that watch it, as when a rack loses
//! power, no member is left to accuse it. So while those observers are suspected or do not answer,
//! the next members on the rings *take over*, and watch `db1` for a while.

use std::time::Duration;

use phi_core::Timestamp;

use super::heartbeat;
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::context::{Context, Timer};
use crate::proto::io::{Change, Standing};
use crate::proto::membership::Membership;
use crate::proto::send::Transport;
use crate::proto::state::Liveness;
use crate::proto::table::Table;
use crate::proto::timing;
use crate::proto::wait::Step;
use crate::proto::watch::{Watch, free_turn};
use crate::wire::Grounds;

/// Starts and ends watches, if the rings have changed. A new neighbour gets a heartbeat at once.
pub(crate) fn review(members: &mut Membership, net: &mut Transport) {
    if !members.take_review() || net.cx.me.has_stopped() {
        return;
    }
    let neighbours = members.observers(net.cx.me.id());
    for id in members.watched() {
        let is_due = neighbours.contains(&id)
            || members.watch_mut(id).is_some_and(|watch| must_continue(watch, net.cx.now));
        if !is_due || !members.is_present(id) {
            end(id, members, &mut net.cx);
        }
    }
    for id in neighbours {
        begin(id, members, net);
        // If this node has only taken the member over so far, the watch becomes permanent.
        if let Some(watch) = members.watch_mut(id) {
            watch.duty.keep();
        }
    }
    // A watch also resumes when its member returns, even one that this node had only taken over.
    for id in members.watched() {
        if !net.cx.timers.contains(Timer::Judge(id)) {
            net.cx.timers.set(Timer::Judge(id), net.cx.now);
        }
    }
    let is_any_down = members.count(Liveness::Down) > 0;
    if is_any_down && !net.cx.timers.contains(Timer::Dead) {
        net.cx.timers.set(Timer::Dead, net.cx.now + net.cx.me.interval());
    }
}

/// Returns whether this node must keep watching a member that is not its neighbour. It does so
/// while it accuses the member of silence, because the new observers may never have had a handshake
/// with that member.
fn must_continue(watch: &mut Watch, now: Timestamp) -> bool {
    if watch.accusing.is_some_and(|accusing| accusing.grounds() != Grounds::Deaf) {
        watch.duty.take_over(now);
    }
    watch.duty.must_continue(watch.accusing.is_some(), now)
}

/// Records how long `id` took to answer a Join, as its first round trip. Joining nodes know few
/// members, so all watch the seeds. At the usual pace, their probes would overload a busy one.
pub(crate) fn on_handshake(
    id: NodeId,
    round_trip: Duration,
    members: &mut Membership,
    net: &mut Transport,
) {
    review(members, net); // it may be a neighbour from now on
    if let Some(watch) = members.watch_mut(id) {
        watch.record_handshake(round_trip);
        net.measure_round_trip(members);
    }
}

/// Watches `id` from now on, if this node does not do so already.
fn begin(id: NodeId, members: &mut Membership, net: &mut Transport) {
    if members.watch(id).is_some() {
        return;
    }
    // The new neighbour gets its heartbeat in the middle of the longest gap between the others.
    let turn = turn(members, &net.cx);
    if members.get(id).is_none() {
        return;
    }
    members.begin_watch(id, &net.cx.me.config().detection, turn, net.cx.now);
    if net.cx.me.is_running() {
        heartbeat::send(id, members, net);
    }
    net.cx.timers.set(Timer::Judge(id), net.cx.after(timing::FIRST_SIGN_WAIT));
}

/// Returns when in each beat a new neighbour gets its heartbeat.
fn turn(table: &Table, cx: &Context) -> Duration {
    if !cx.has(Safeguard::Turns) {
        return Duration::ZERO;
    }
    let taken = table.neighbours().filter_map(|member| Some(member.active_watch()?.duty.turn));
    free_turn(taken.collect(), cx.me.interval())
}

fn end(id: NodeId, members: &mut Membership, cx: &mut Context) {
    cx.cancel(id, Step::Accusation);
    cx.timers.cancel(Timer::Heartbeat(id));
    if let Some(mut member) = members.get_mut(id)
        && member.forget_fault()
    {
        cx.emit(&member, Change::Link(None));
    }
    members.end_watch(id);
}

/// Sets the timer for [`take_over`], because some observers seem to be lost.
pub(crate) fn plan_takeover(cx: &mut Context) {
    // One search covers all suspicions that arise together.
    if !cx.timers.contains(Timer::Takeover) {
        cx.timers.set(Timer::Takeover, cx.after(timing::TAKEOVER_DELAY));
    }
}

/// Watches for a while the members that have too few observers left.
///
/// A new observer must wait for `tolerate-pause` like any other. So it begins before the old
/// observers are accused. If it began later, the loss of half a cluster would take several such
/// waits in a row.
pub(crate) fn take_over(members: &mut Membership, net: &mut Transport) {
    // No member answers a node that is cut off, so that node would take over one member after the
    // other.
    if net.cx.health.standing().0 == Standing::CutOff {
        return;
    }
    // If half of a cluster is suspected, no member can watch all members that need an observer.
    let most = 2 * net.cx.me.config().observers.get();
    for id in members.orphans(net.cx.now).into_iter().take(most) {
        begin(id, members, net);
        log!(debug, name = %members.name(id), "Watching a member in place of its lost observers");
        if let Some(watch) = members.watch_mut(id) {
            let length = net.cx.patience(watch).length.saturating_add(net.slack());
            watch.duty.take_over(net.cx.now + length);
        }
        net.cx.timers.set(Timer::Judge(id), net.cx.now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ident::Incarnation;
    use crate::proto::fixture::*;
    use crate::proto::state::State;

    #[test]
    fn a_member_that_returns_during_a_takeover_is_judged_again() {
        let (mut members, mut net) = layers(20);
        review(&mut members, &mut net);
        let far = (1..=20).map(id).find(|id| members.watch(*id).is_none()).unwrap();
        begin(far, &mut members, &mut net);
        members.watch_mut(far).unwrap().duty.take_over(net.cx.after(timing::ACCUSATION_HOLD));
        for state in [State::down(FIRST), State::up(Incarnation { refutation: 1, ..FIRST })] {
            members.apply(far, state, None, &mut net);
            review(&mut members, &mut net);
        }
        assert!(members.watch(far).is_some() && net.cx.timers.contains(Timer::Judge(far)));
    }
}
