//! What any message of a member shows: that it is alive, and in which incarnation.

use phi_core::Timestamp;

use super::{Sender, accuse, hearsay};
use crate::ident::{Incarnation, NodeId};
use crate::proto::config::Safeguard;
use crate::proto::io::Standing;
use crate::proto::local::{DropReason, Local};
use crate::proto::pace;
use crate::proto::roster::Roster;
use crate::proto::state::State;

/// Records that a member itself has sent something. `is_fresh` says that it is a sign of life.
///
/// # Errors
///
/// [`DropReason::Stale`] if the message comes from an older incarnation. The sender is notified.
pub(crate) fn hear(
    from: Sender,
    incarnation: Incarnation,
    is_fresh: bool,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let id = from.id;
    local.health.record_heard(from.arrived);
    if local.health.standing().0 == Standing::CutOff {
        local.stand(Standing::Connected);
    }
    let known = roster.get(id).ok_or(DropReason::Unknown)?.state.incarnation;
    if incarnation < known {
        hearsay::notify(id, pace::NOTICE_SPACING, roster, local);
        return Err(DropReason::Stale);
    }
    if is_fresh
        && let Some(watch) = roster.watch_mut(id)
        && watch.record_life(from.arrived)
    {
        // It was away for long, so what it says about others may be old.
        roster.on_return(id, local.after(pace::RETURNED));
    }
    if incarnation > known {
        roster.apply(id, State::up(incarnation), Some(id), local);
    }
    accuse::retract_if_answered(id, roster, local);
    Ok(())
}

/// Records that a member showed just now that it hears this node.
pub(crate) fn is_heard(roster: &Roster, local: &mut Local) {
    let stall_max = pace::SLOW_ANSWER_MAX.of(local.me.interval());
    let watches = roster.neighbours().filter_map(|member| member.active_watch());
    let mut times: Vec<_> =
        watches.filter_map(|it| Some(it.rtt? + it.stall.min(stall_max))).collect();
    times.sort_unstable();
    // The lower median, so that one neighbour cannot slow this node down.
    if let Some(median) = times.get(times.len().saturating_sub(1) / 2) {
        local.round_trip = *median;
    }

    local.health.record_confirmed(local.now);
    local.stand(Standing::Connected);
}

/// Returns whether this node watches `id` and heard it within its patience.
pub(crate) fn hears(id: NodeId, roster: &Roster, local: &Local) -> bool {
    heard_until(id, roster, local).is_some_and(|until| local.now < until)
}

/// Returns when the silence of `id` begins to count, if this node watches it and has heard it.
pub(crate) fn heard_until(id: NodeId, roster: &Roster, local: &Local) -> Option<Timestamp> {
    let watch = roster.watch(id)?;
    let patience = local.patience(watch.interval, watch.stall).length;
    Some(watch.signs.life()?.saturating_add(patience))
}

/// The same without any credit for stalls of this node. If others say that the member is gone, it
/// may have died during such a stall.
pub(crate) fn truly_heard_until(id: NodeId, roster: &Roster, local: &Local) -> Option<Timestamp> {
    let watch = roster.watch(id)?;
    let (life, _) = watch.signs.to_tell();
    Some(life?.saturating_add(local.me.config().detection.patience(watch.interval)))
}

/// Returns whether this node watches `id` and has not heard it for longer than its patience.
pub(crate) fn misses(id: NodeId, roster: &Roster, local: &Local) -> bool {
    roster.watch(id).is_some_and(|watch| {
        let patience = local.patience(watch.interval, watch.stall).length;
        let last = watch.signs.life().unwrap_or_else(|| watch.signs.since());
        local.now >= last.saturating_add(patience)
    })
}

/// Returns whether `id` was gone or silent until just now. What it says may be about the past.
pub(crate) fn is_back(id: NodeId, roster: &Roster, local: &Local) -> bool {
    local.has(Safeguard::ReturnedAbstain) && roster.is_back(id, local.now)
}
