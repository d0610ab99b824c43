//! Does this node see a majority of the members? People ask before they promote a replica.

use phi_core::Timestamp;

use super::commit::Membership;
use crate::proto::context::Context;
use crate::proto::io::{Change, Majority, Standing};
use crate::proto::pace;
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};

/// Counts the members at each beat, and reports when the majority is held or lost. A shorter
/// suspicion of one member is no reason for an event.
pub(crate) fn review(members: &mut Membership, cx: &mut Context) {
    let majority = count(members, cx);
    let settled = pace::SETTLED.of(cx.me.interval());
    if members.census.record(majority.is_held(), settled, cx.now) {
        cx.emit_own(Change::Majority(majority));
    }
}

/// Does so at once if a member or this node itself has come or gone since the last time.
pub(crate) fn keep_up(members: &mut Membership, cx: &mut Context) {
    let (standing, since) = cx.health.standing();
    let seen = (standing, members.present_count());
    // When this node is connected again, it hears the others one after the other.
    let is_settling = since != cx.started() && cx.since(since) <= pace::HOLD.of(cx.me.interval());
    if members.census.is_news(seen) || is_settling && !members.census.is_held() {
        review(members, cx);
    }
}

/// Returns how many members this node sees, and how many there are.
pub(crate) fn count(members: &Membership, cx: &Context) -> Majority {
    // A node that starts while it is cut off has met few members, but it knows that there were
    // more.
    let known = 1 + members.len() - members.count(Liveness::Left) + members.census.unseen();
    // A node that is not connected accuses no member, so its table still shows them as up.
    let (standing, since) = cx.health.standing();
    let others = if standing == Standing::Connected { heard_since(since, members, cx) } else { 0 };
    Majority { present: 1 + others, known }
}

/// Counts the members that are up and have been heard since this node was connected. Until then, a
/// member only seems to be there.
fn heard_since(since: Timestamp, table: &Table, cx: &Context) -> usize {
    // This node has met the others, or has seen them return.
    let is_old = |member: &&Member| member.state.liveness == Liveness::Up && member.since <= since;
    let is_heard = |member: &&Member| {
        member.active_watch().is_some_and(|watch| watch.signs.to_tell().0 >= Some(since))
    };
    let unheard = if since == cx.started() {
        0
    } else if cx.since(since) < pace::HOLD.of(cx.me.interval()) {
        let watched = table.watched().into_iter().filter_map(|id| table.get(id));
        table.count_up_since(since) - watched.filter(is_old).filter(is_heard).count()
    } else {
        table.neighbours().filter(is_old).filter(|member| !is_heard(member)).count()
    };
    table.count(Liveness::Up) - unheard
}
