//! Notices that the tables of two members differ, and starts or answers a *pull*: a request for the
//! parts that differ.
//!
//! `web1` has missed the news that `db7` joined. Each heartbeat of its neighbour `web2` carries a
//! hash of the table of members, so `web1` sees a difference. It sends the hashes of the 16 parts
//! of its own table, and `web2` answers with the members in the parts that differ:
//!
//! ```text
//!  web2 ── heartbeat(hash) ──▶ web1    differs: twice, or at the first heartbeat
//!  web2 ◀── pull(16 hashes) ── web1
//!  web2 ── page, page, … ────▶ web1    what is in the parts that differ
//! ```

use super::pages;
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::send::bookkeeping::budget::Request;
use crate::proto::send::bookkeeping::transfers::Wanted;
use crate::proto::send::limit::Limit;
use crate::proto::send::messages;
use crate::proto::send::transport::Transport;
use crate::proto::stats::DropReason;
use crate::proto::table::{Member, Sender, Table, digest};
use crate::proto::timing;
use crate::wire::{Digest, Message, Page, Pull};

/// The pulls that one member should get from all others in a *beat*, or heartbeat interval.
///
/// If `web1` cannot reach its neighbours, it gets no hashes from them. It then pulls regularly from
/// its *preferred helper*, a member that still reaches them. All members may have the same helper,
/// so each pulls less often in a larger cluster. This many pulls take half of the helper's budget
/// for answers, which the data that members publish about themselves needs too.
const HELPER_PULLS_PER_BEAT: u64 = 16;
/// The most beats between two pulls from the preferred helper. Even in a large cluster, this node
/// may be the only one that needs that helper, and its news should not be later than this.
const BEATS_BETWEEN_HELPER_PULLS_MAX: u64 = 8;

/// Goes on with this node's initial sync, and with those of others.
pub(crate) fn on_beat(table: &Table, net: &mut Transport) {
    net.join.review(table, &net.cx);
    read_another(table, net);
    compare_without_heartbeats(table, net);
    pages::resume(table, net);
}

/// Pulls a table where heartbeats cannot show a difference. That happens if neighbours are behind
/// broken links, or if this node knows so few members that it expects heartbeats from the wrong
/// ones.
fn compare_without_heartbeats(table: &Table, net: &mut Transport) {
    if !net.cx.has(Safeguard::HelperPulls) {
        return;
    }
    let sources: Vec<NodeId> = match net.preferred_helper(table) {
        // Neighbours on this side of the broken links may agree because they lack the same news.
        Some(preferred_helper) if is_helper_pull_due(table.present_count(), net.cx.me.beat()) => {
            // A dependant, which is a member that keeps asking this node for help, has only one
            // preferred helper. If that is another member, only this pull brings the dependant's
            // verdicts to this side, where they can be refuted.
            let mut dependants: Vec<NodeId> = net.detours.dependants(net.cx.now).collect();
            dependants.retain(|id| *id != preferred_helper);
            [preferred_helper].into_iter().chain(net.cx.rng.draw(&mut dependants, 1)).collect()
        }
        Some(_) => Vec::new(),
        None if net.join.has_agreed_lately(&net.cx) => Vec::new(),
        None => table.draw(1, &mut net.cx.rng, Member::is_established),
    };
    for source in sources {
        pull(source, net);
    }
}

/// Returns whether the preferred helper is pulled in this `beat`. All `members` may prefer the same
/// helper, so each pulls less often in a larger cluster.
fn is_helper_pull_due(members: usize, beat: u64) -> bool {
    let beats = (members as u64).div_ceil(HELPER_PULLS_PER_BEAT);
    beat.is_multiple_of(beats.clamp(1, BEATS_BETWEEN_HELPER_PULLS_MAX))
}

/// Asks one more member for its whole table, until a few have answered since the start.
fn read_another(table: &Table, net: &mut Transport) {
    if net.join.wants_tables() {
        let is_unread =
            |member: &Member| member.is_established() && net.join.wants_table_of(member.id);
        for id in table.draw(1, &mut net.cx.rng, is_unread) {
            pull(id, net);
        }
    }
}

/// Asks `id` for the parts of its table that differ, as soon as the budget allows.
pub(crate) fn pull(id: NodeId, net: &mut Transport) {
    net.pulls.request(id, 0);
}

/// Asks `source` about `subject`, which this node does not know. It may be gone, so that the
/// digests are equal.
pub(crate) fn pull_about(subject: NodeId, source: NodeId, net: &mut Transport) {
    net.pulls.request(source, 1 << digest::part(subject));
}

/// Sends the pull that has waited longest.
pub(crate) fn pull_next(table: &Table, net: &mut Transport) {
    let Some((id, parts)) = net.pulls.pop() else { return };
    if !net.may(Limit::Pull, id, timing::ANSWER_SPACING) {
        return;
    }
    let parts = if net.join.wants_table_of(id) { digest::Parts::MAX } else { parts };
    // An inverted hash never matches, so the answer lists the absent members of that part, even if
    // the present ones are the same.
    let mut wanted = table.digest(net.cx.me.incarnation());
    for (_, hash) in wanted.0.iter_mut().enumerate().filter(|(part, _)| parts >> part & 1 == 1) {
        *hash = !*hash;
    }
    net.pulls.begin(id, net.timeout());
    net.budget.begin(Request::Pull(id), net.timeout());
    messages::send(
        id,
        Message::Pull(Pull { incarnation: net.cx.me.incarnation(), table: wanted }),
        table,
        net,
    );
}

/// Answers a pull with the parts of this node's table that differ.
pub(crate) fn on_pull(
    from: Sender,
    pull: &Pull,
    table: &Table,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let asker = from.id;

    // A table is many datagrams, so no member gets it too often.
    if !net.may(Limit::Pages, asker, timing::PAGES_SPACING) {
        return Err(DropReason::Overtaken);
    }
    if !net.budget.take_request(net.cx.now) {
        return Err(DropReason::Busy);
    }
    let own = table.digest(net.cx.me.incarnation());
    // An equal table gets an empty page. If that counted, the members that reach only this node
    // would use up its budget, and it could pass on no records.
    if pull.table != own && !net.budget.take_datagram(true, net.cx.now) {
        return Err(DropReason::Busy);
    }
    net.join.review(table, &net.cx);
    pages::answer(asker, Wanted::new(&pull.table, &own), table, net);
    let is_same = [own, Digest(own.0.map(|hash| !hash))].contains(&pull.table);
    if !is_same && pull.table != Digest::default() && table.is_back(asker, net.cx.now) {
        self::pull(asker, net); // it may know what happened on the other side of a partition
    }
    Ok(())
}

/// Records a page. `entries` has the number of its entries that were news, and the number that were
/// known. Returns whether the page completes a table of the initial sync.
pub(crate) fn on_page(from: NodeId, page: &Page, entries: (u32, u32), net: &mut Transport) -> bool {
    net.budget.end(Request::Pull(from));
    net.pulls.on_page(from, entries, net.cx.now);
    // Each pull from such a member has asked for its whole table.
    let is_complete = net.join.wants_table_of(from) && pages::ends_absent(page);
    if is_complete {
        net.join.on_table(from, net.cx.now);
    }
    is_complete
}

/// Records that a neighbour has the same table.
pub(crate) fn on_agreement(net: &mut Transport) {
    // A difference that lasts shows in each interval.
    net.pulls.on_agreement(net.cx.now - net.cx.me.interval() * 2);
    net.join.on_agreement(net.cx.now);
}

/// Lets a joining node learn the whole table now, not one heartbeat later.
/// The row `join-61` needs that.
pub(crate) fn on_welcome(id: NodeId, is_seed: bool, net: &mut Transport) {
    // A seed may know another part of the cluster. With all others, heartbeats show differences.
    if (is_seed || net.join.wants_table_of(id)) && net.cx.has(Safeguard::HelloPull) {
        pull(id, net);
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::proto::fixture::*;
    use crate::wire::{Presence, WireState};

    /// Returns how many living and dead members answer a pull whose hashes are changed like this.
    fn answer(change: fn(u32) -> u32) -> [usize; 2] {
        let (mut members, mut net) = layers(3);
        let dead = Presence { wire_state: WireState::Down, ..presence(7) };
        members.admit(&dead, dead.addr, None, &mut net).unwrap();
        let table = Digest(members.digest(FIRST).0.map(change));
        on_pull(from(1), &Pull { incarnation: FIRST, table }, &members, &mut net).unwrap();
        let mut counts = [0, 0];
        for message in drain(&mut net).0 {
            let Message::Page(page) = message else { continue };
            for member in page.members.as_slice() {
                counts[usize::from(member.wire_state == WireState::Down)] += 1;
            }
        }
        counts
    }

    #[test]
    fn without_broken_links_a_member_is_asked_for_its_table_only_while_no_neighbour_agrees() {
        let (members, mut net) = layers(3);
        compare_without_heartbeats(&members, &mut net);
        assert!(net.pulls.pop().is_some());
        on_agreement(&mut net);
        compare_without_heartbeats(&members, &mut net);
        assert!(net.pulls.pop().is_none());
    }

    #[test]
    fn the_preferred_helper_is_asked_less_often_in_a_larger_cluster() {
        let pulls = |members| (0..24).filter(|beat| is_helper_pull_due(members, *beat)).count();
        assert_eq!([0, 16, 17, 40, 10_000].map(pulls), [24, 24, 12, 8, 3]);
    }

    #[test]
    fn a_member_between_two_others_reads_the_tables_of_both_while_it_passes_vouches_back() {
        let (members, mut net) = layers(4);
        let sources = |net: &mut Transport| -> Vec<NodeId> {
            while net.pulls.pop().is_some() {}
            on_agreement(net);
            compare_without_heartbeats(&members, net);
            std::iter::from_fn(|| net.pulls.pop()).map(|(id, _)| id).collect()
        };
        let interval = net.cx.me.interval();
        for _ in 0..5 {
            net.cx.now = net.cx.now + interval;
            net.detours.on_vouch(id(1), net.cx.now);
            net.detours.on_helped(id(2), interval, net.cx.now);
        }
        assert_eq!(sources(&mut net), [id(1), id(2)]);
        net.cx.now = net.cx.now + interval * 5;
        assert_eq!(sources(&mut net), [], "without requests, it has neither");
    }

    #[test]
    fn only_a_table_that_differs_needs_the_budget_for_answers() {
        let (members, mut net) = layers(3);
        while net.budget.take_datagram(true, net.cx.now) {}
        let equal = Pull { incarnation: FIRST, table: members.digest(FIRST) };
        assert_eq!(on_pull(from(1), &equal, &members, &mut net), Ok(()));
        assert_matches!(drain(&mut net).0[..], [Message::Page(_)]);
        let different = Pull { table: Digest::default(), ..equal };
        assert_eq!(on_pull(from(2), &different, &members, &mut net), Err(DropReason::Busy));
    }

    #[test]
    fn the_complement_of_an_equal_table_asks_only_for_members_that_are_gone() {
        assert_eq!(answer(|hash| hash), [0, 0]);
        assert_eq!(answer(|hash| !hash), [0, 1]);
        assert_eq!(answer(|hash| !(hash ^ 1)), [2, 1], "the tables differ");
        assert_eq!(answer(|_| 0), [2, 1], "a zero always differs");
    }
}
