//! Does this node see a majority of the members? People ask before they promote a replica.

use phi_core::Timestamp;

use crate::proto::io::{Change, Majority, Standing};
use crate::proto::local::Local;
use crate::proto::pace;
use crate::proto::roster::{Member, Roster};
use crate::proto::state::Liveness;

/// Counts the members at each beat, and reports when the majority is held or lost. A shorter
/// suspicion of one member is no reason for an event.
pub(crate) fn review(roster: &Roster, local: &mut Local) {
    let majority = count(roster, local);
    let settled = pace::SETTLED.of(local.me.interval());
    if local.census.record(majority.is_held(), settled, local.now) {
        local.tell_of_self(Change::Majority(majority));
    }
}

/// Does so at once if a member or this node itself has come or gone since the last time.
pub(crate) fn keep_up(roster: &Roster, local: &mut Local) {
    let (standing, since) = local.health.standing();
    let seen = (standing, roster.present_count());
    // When this node is connected again, it hears the others one after the other.
    let is_settling =
        since != local.started() && local.since(since) <= pace::HOLD.of(local.me.interval());
    if local.census.is_news(seen) || is_settling && !local.census.is_held() {
        review(roster, local);
    }
}

/// Returns how many members this node sees, and how many there are.
pub(crate) fn count(roster: &Roster, local: &Local) -> Majority {
    // A node that starts while it is cut off has met few members, but it knows that there were
    // more.
    let known = 1 + roster.len() - roster.count(Liveness::Left) + local.census.unseen();
    // A node that is not connected accuses no member, so its table still shows them as up.
    let (standing, since) = local.health.standing();
    let others =
        if standing == Standing::Connected { heard_since(since, roster, local) } else { 0 };
    Majority { present: 1 + others, known }
}

/// Counts the members that are up and have been heard since this node was connected. Until then, a
/// member only seems to be there.
fn heard_since(since: Timestamp, roster: &Roster, local: &Local) -> usize {
    // This node has met the others, or has seen them return.
    let is_unheard = |member: &&Member| {
        member.state.liveness == Liveness::Up
            && member.since <= since
            && member.active_watch().is_none_or(|watch| watch.signs.to_tell().0 < Some(since))
    };
    let unheard = if since == local.started() {
        0
    } else if local.since(since) < pace::HOLD.of(local.me.interval()) {
        roster.iter().filter(is_unheard).count()
    } else {
        roster.neighbours().filter(is_unheard).count()
    };
    roster.count(Liveness::Up) - unheard
}
