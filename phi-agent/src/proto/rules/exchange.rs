//! How tables become equal: news for the neighbours, and pages for members whose table differs.
//!
//! ```text
//!  a ── heartbeat(hash) ──▶ b     differs: twice, or at the first heartbeat
//!  a ◀──── pull(16 hashes) ─ b
//!  a ── page, page, … ──────▶ b    what is in the parts that differ
//! ```

use super::{Sender, hearing};
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::local::{DropReason, Local, News, Request};
use crate::proto::pace;
use crate::proto::roster::{Limit, Member, Roster, digest};
use crate::wire::{
    Digest, Finding, Heartbeat, Message, PRESENCES_MAX, Page, Presence, Pull, Rumor, fit_page,
    fit_rumors,
};

/// The room on a page, or for rumors that are sent at once (bytes): a datagram without its header,
/// its seal, and the fields before the list.
const LIST_BYTES: usize = 1_120;

/// The most pages that answer one pull. The rest comes with the next pull.
const PAGES_MAX: usize = 64;

/// Sends all news of this input to the neighbours, and to some of the members that are just back.
/// No member gets its own news back.
pub(crate) fn tell_neighbours(roster: &mut Roster, local: &mut Local) {
    let news = local.gossip.take();
    if news.is_empty() {
        return;
    }
    let mut listeners: Vec<NodeId> = roster.neighbours().map(|member| member.id).collect();
    let mut back = roster.returned(local.now);
    back.retain(|id| !listeners.contains(id));
    // The others hear it from these. If the halves of a large cluster told each other everything at
    // once when they meet again, they would drown in it.
    let most = 2 * local.me.config().observers.get();
    listeners
        .extend(local.rng.draw(&mut back, most).into_iter().filter(|id| roster.is_present(*id)));
    for id in listeners {
        // A member that sent the news does not need it back.
        let fresh = news.iter().filter(|news| news.concerns(id));
        let mut rest: Vec<&Rumor> = fresh.map(|news| &news.rumor).collect();
        while !rest.is_empty() {
            let rumors = fit_rumors(rest.iter().copied(), LIST_BYTES);
            rest.drain(..rumors.as_slice().len().max(1));
            roster.send_rumors(id, rumors, local);
        }
    }
}

/// Tells the neighbours about the newcomers that were collected.
pub(crate) fn announce(roster: &Roster, local: &mut Local) {
    for (id, sources) in local.gossip.take_newcomers(local.after(pace::ANNOUNCE_SPACING)) {
        let Some(member) = roster.get(id).filter(|member| member.is_reported()) else { continue };
        let is_old = member.runs_for(local.now).is_some_and(|it| !local.is_new(it));
        if is_old && local.is_new(local.runs_for().get()) {
            continue; // it is news only to this node
        }
        let rumor = Rumor::Presence(Box::new(member.presence(local.now)));
        local.gossip.tell(News { rumor, sources }, local.after(pace::RUMOR_AGE));
    }
}

/// Asks a neighbour for its table if it differs from this node's, and not only for a moment.
pub(crate) fn compare(id: NodeId, heartbeat: &Heartbeat, roster: &mut Roster, local: &mut Local) {
    let differs = heartbeat.table != digest::whole(&roster.digest(&local.me));
    let Some(watch) = roster.watch_mut(id) else { return };
    // One difference may be news that is still on its way. Members that have just met do not wait.
    let differs_again = watch.note_table(differs);
    let has_just_met =
        heartbeat.hello && !local.is_new(heartbeat.sent.0.get()) && local.has(Safeguard::HelloPull);
    if differs_again || differs && has_just_met {
        pull(id, local);
    } else if !differs {
        local.pulls.on_agreement();
    }
}

/// Asks one more member for its whole table, until a few have answered since the start.
pub(crate) fn read_another(roster: &Roster, local: &mut Local) {
    if local.pulls.is_syncing() {
        let is_unread = |member: &Member| member.is_met() && local.pulls.is_unread(member.id);
        for id in roster.draw(1, &mut local.rng, is_unread) {
            pull(id, local);
        }
    }
}

/// Asks `id` for the parts of its table that differ, as soon as the budget allows.
pub(crate) fn pull(id: NodeId, local: &mut Local) {
    local.pulls.request(id, 0);
}

/// Asks `teller` about `subject`, which this node does not know. It may be gone, so that the
/// digests are equal.
pub(crate) fn pull_about(subject: NodeId, teller: NodeId, local: &mut Local) {
    local.pulls.request(teller, 1 << digest::part(subject));
}

/// Sends the pull that has waited longest.
pub(crate) fn pull_next(roster: &mut Roster, local: &mut Local) {
    let Some((id, parts)) = local.pulls.pop() else { return };
    if !roster.may(Limit::Pull, id, pace::ANSWER_SPACING, local) {
        return;
    }
    // A member answers with all that it knows in a part that is empty here.
    let mut table = roster.digest(&local.me);
    for (_, hash) in table.0.iter_mut().enumerate().filter(|(part, _)| parts >> part & 1 == 1) {
        *hash = 0;
    }
    local.pulls.begin(id, local.timeout());
    local.budget.begin(Request::Pull(id), local.timeout());
    roster.send(id, Message::Pull(Pull { incarnation: local.me.incarnation(), table }), local);
}

/// Answers a pull with the parts of this node's table that differ.
pub(crate) fn on_pull(
    from: Sender,
    pull: &Pull,
    roster: &mut Roster,
    local: &mut Local,
) -> Result<(), DropReason> {
    let asker = from.id;
    hearing::hear(from, pull.incarnation, true, roster, local)?;
    // A table is up to 64 datagrams, so no member gets it too often.
    if !roster.may(Limit::Pages, asker, pace::PAGES_SPACING, local) {
        return Err(DropReason::Overtaken);
    }
    if !local.budget.take_datagram(true, local.now) {
        return Err(DropReason::Busy);
    }
    let own = roster.digest(&local.me);
    // In a part that is empty there, the asker may also miss members that are gone.
    let differs = |id| {
        let theirs = pull.table.0.get(digest::part(id));
        theirs == Some(&0) || theirs != own.0.get(digest::part(id))
    };

    let others =
        roster.select(|id| id != asker && differs(id)).filter(|member| member.is_reported());
    let (mut present, gone): (Vec<&Member>, Vec<&Member>) = others.partition(|it| it.is_present());
    // If the budget cuts the answers short, each asker learns of other members.
    let first = local.rng.below(present.len());
    present.rotate_left(first);
    // No digest asks again for members that are gone, so they come first.
    let now = local.now;
    let myself = local.presence().filter(|myself| differs(myself.id));
    let told = gone.into_iter().chain(present).map(|member| member.presence(now)).chain(myself);
    send_pages(asker, told, roster, local);
    if ![own, Digest::default()].contains(&pull.table) && roster.is_back(asker, now) {
        self::pull(asker, local); // it may know what happened on the other side of a partition
    }
    Ok(())
}

/// Sends as many entries as the budget allows. Even an empty answer ends the asker's wait.
fn send_pages(
    to: NodeId,
    mut entries: impl Iterator<Item = Presence>,
    roster: &Roster,
    local: &mut Local,
) {
    let mut next: Vec<Presence> = entries.by_ref().take(PRESENCES_MAX).collect();
    for _ in 0..PAGES_MAX {
        let (members, count) = fit_page(&next, LIST_BYTES);
        next.drain(..count);
        next.extend(entries.by_ref().take(count));
        let page = Page { incarnation: local.me.incarnation(), members };
        let is_last = next.is_empty() && ends_gone(&page);
        roster.send(to, Message::Page(page), local);
        if is_last || !local.budget.take_datagram(false, local.now) {
            break;
        }
    }
}

/// Returns whether no members that are gone follow after this page.
pub(crate) fn ends_gone(page: &Page) -> bool {
    page.members.as_slice().last().is_none_or(|last| last.finding == Finding::Alive)
}
