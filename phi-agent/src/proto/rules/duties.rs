//! Which members this node watches: its neighbours on the rings, and for a while those whose
//! observers are suspected.

use phi_core::Timestamp;

use super::heartbeat;
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::local::{Local, Timer};
use crate::proto::pace;
use crate::proto::roster::Roster;
use crate::proto::state::Liveness;
use crate::proto::watch::{Watch, free_turn};

/// Starts and ends watches, if the rings have changed. A new neighbour gets a heartbeat at once.
pub(crate) fn review(roster: &mut Roster, local: &mut Local) {
    if !roster.take_review() || local.me.has_stopped() {
        return;
    }
    let neighbours = roster.observers(local.me.id());
    for id in roster.watched() {
        let must_continue = roster
            .watch(id)
            .is_some_and(|watch| watch.duty.must_continue(watch.accusing.is_some(), local.now));
        let is_due = must_continue || neighbours.contains(&id);
        if !is_due || !roster.is_present(id) {
            end(id, roster, local);
        }
    }
    for id in neighbours {
        begin(id, roster, local);
        // This node may have watched it in place of others before.
        if let Some(watch) = roster.watch_mut(id) {
            watch.duty.keep();
        }
        if !local.timers.contains(Timer::Judge(id)) {
            local.timers.set(Timer::Judge(id), local.now);
        }
    }
    let is_any_down = roster.count(Liveness::Down) > 0;
    if is_any_down && !local.timers.contains(Timer::Dead) {
        local.timers.set(Timer::Dead, local.now.saturating_add(local.me.interval()));
    }
}

/// Watches `id` from now on, if this node does not do so already.
fn begin(id: NodeId, roster: &mut Roster, local: &mut Local) {
    if roster.watch(id).is_some() {
        return;
    }
    // Its turn is the middle of the longest gap between the others.
    let turn = turn(roster, local);
    let Some(member) = roster.get_mut(id) else { return };
    let (interval, detection) = (member.interval, &local.me.config().detection);
    let watch = member.watch.get_or_insert_with(|| Box::new(Watch::new(interval, detection)));
    watch.resume(local.now);
    watch.duty.turn = turn;
    roster.index_watch(id);
    if local.me.is_running() {
        heartbeat::send(id, roster, local);
    }
    local.timers.set(Timer::Judge(id), local.after(pace::FIRST_SIGN));
}

/// Returns when in each beat a new neighbour gets its heartbeat.
fn turn(roster: &Roster, local: &Local) -> std::time::Duration {
    if !local.has(Safeguard::Turns) {
        return std::time::Duration::ZERO;
    }
    let taken = roster.neighbours().filter_map(|member| Some(member.active_watch()?.duty.turn));
    free_turn(taken.collect(), local.me.interval())
}

fn end(id: NodeId, roster: &mut Roster, local: &mut Local) {
    local.timers.cancel(Timer::Judge(id));
    local.timers.cancel(Timer::Heartbeat(id));
    if let Some(member) = roster.get_mut(id) {
        member.forget_fault(local);
        member.active_watch_mut().into_iter().for_each(Watch::end);
    }
    roster.index_watch(id);
}

/// Looks soon for members whose observers are suspected.
pub(crate) fn plan_takeover(local: &mut Local) {
    // One look covers all suspicions that arise together.
    if !local.timers.contains(Timer::Takeover) {
        local.timers.set(Timer::Takeover, local.after(pace::TAKEOVER_LOOK));
    }
}

/// Watches for a while the members that have too few unsuspected observers.
pub(crate) fn take_over(roster: &mut Roster, local: &mut Local) {
    let until: Timestamp = local.after(pace::TAKEOVER);
    // If half of a cluster is suspected, no member can watch all that need it.
    let most = 2 * local.me.config().observers.get();
    for id in roster.orphans(local).into_iter().take(most) {
        begin(id, roster, local);
        if let Some(watch) = roster.watch_mut(id) {
            watch.duty.take_over(until);
        }
        local.timers.set(Timer::Judge(id), local.now);
    }
}
