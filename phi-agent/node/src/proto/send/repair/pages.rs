//! Answers a pull with *pages*: datagrams that each list some members of the table.
//!
//! `web3` joins, and *pulls*, or asks for, the table of `db1`. With thousands of members, the limit
//! on the traffic of `db1` may not allow the whole answer at once. `web3` must still learn of each
//! member that is away or down, because those count against its majority. So the pages come in this
//! order:
//!
//! ```text
//! away and down │ present │ left
//!               └─ a page that ends here or later with a present member, or is empty, completes
//!                  the asker's initial sync
//! ```
//!
//! The *initial sync* is the reading of whole tables with which `web3` joins. Later, neighbours
//! only compare hashes of their tables. Those cover only present members, so none would show that
//! `web3` lacks an absent one. Absent members therefore come first, and go on in later heartbeat
//! intervals if they do not fit into one burst. Present members that do not fit are left to the
//! next pull. Members that have left do not count for the majority, so however many there are, they
//! delay no join.

use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::send::bookkeeping::transfers::{Section, Transfer, Wanted};
use crate::proto::send::messages;
use crate::proto::send::messages::LIST_BYTES;
use crate::proto::send::transport::Transport;
use crate::proto::state::Liveness;
use crate::proto::table::digest::{self, Parts};
use crate::proto::table::{Member, Table};
use crate::wire::{Message, PRESENCES_MAX, Page, Presence, WireState, fit_page};

/// Returns the most pages of one section that are sent at once. A table with few labels fits whole,
/// up to about 3,000 members, which `.ci/full mocks` needs in order to list 1,000 within a second.
pub(crate) fn burst_max(members: usize) -> usize {
    (members / 8).clamp(64, 256)
}

/// Returns whether no members that are away or down follow after this page.
pub(super) fn ends_absent(page: &Page) -> bool {
    page.members.as_slice().last().is_none_or(|last| last.wire_state == WireState::Alive)
}

/// Answers a pull. The caller has checked the budget for the first page.
pub(super) fn answer(to: NodeId, wanted: Wanted, table: &Table, net: &mut Transport) {
    let Some(session) = table.get(to).map(|asker| asker.session) else { return };
    let new = Transfer { to, session, wanted, section: Section::Counted, cursor: None };
    let transfer = net.transfers.merge(new);
    send_counted(transfer, table, net);
}

/// Goes on with the answers that were cut short.
pub(super) fn resume(table: &Table, net: &mut Transport) {
    let transfers = net.transfers.take();
    if !net.cx.has(Safeguard::ResumedPages) {
        return;
    }
    for transfer in transfers {
        let asker = table.get(transfer.to).filter(|asker| asker.session == transfer.session);
        if !asker.is_some_and(Member::is_present) {
            continue;
        }
        match transfer.section {
            Section::Left => send_left(transfer, table, net),
            Section::Counted if net.budget.take_datagram(false, net.cx.now) => {
                send_counted(transfer, table, net);
            }
            Section::Counted => net.transfers.push(transfer),
        }
    }
}

/// Sends one burst of the members that count for the majority: the absent ones, then the present.
fn send_counted(mut transfer: Transfer, table: &Table, net: &mut Transport) {
    let Transfer { to, wanted, .. } = transfer;
    let now = net.cx.now;
    let is_told =
        |member: &&Member| member.state.liveness.is_absent() && net.join.may_report(member);
    let absent: Vec<&Member> = remaining(transfer, table).filter(is_told).collect();
    let present = table.select(|id| id != to && digest::contains(wanted.present, id));
    let is_passed_on =
        |member: &&Member| member.may_be_reported_unmarked() || member.is_single_source();
    let mut present: Vec<&Member> =
        present.filter(|member| member.is_present()).filter(is_passed_on).collect();
    // If the budget cuts the answers short, each asker learns of other members. The test
    // `answers_that_are_cut_short_cover_the_table_together` needs that.
    let first = net.cx.rng.below(present.len());
    present.rotate_left(first);
    let myself = net.cx.presence().filter(|myself| digest::contains(wanted.present, myself.id));
    let others = absent.into_iter().chain(present).map(|member| member.presence(now));
    let mut pages = Pages::new(others.chain(myself));
    let mut has_ended_absent = false;
    for _ in 0..burst_max(table.len()) {
        let page = pages.next_page(net);
        has_ended_absent = ends_absent(&page);
        send(page, &mut transfer, table, net);
        let is_complete = has_ended_absent && pages.is_empty();
        if is_complete || !net.budget.take_datagram(false, now) {
            break;
        }
    }
    if has_ended_absent {
        let left = Transfer { section: Section::Left, cursor: None, ..transfer };
        send_left(net.transfers.merge(left), table, net);
    } else {
        net.transfers.push(transfer);
    }
}

/// Sends one burst of the members that have left.
fn send_left(mut transfer: Transfer, table: &Table, net: &mut Transport) {
    if table.count(Liveness::Left) == 0 {
        return; // which spares a forming cluster the walk through its table
    }
    let now = net.cx.now;
    let left = remaining(transfer, table).filter(|member| member.state.liveness == Liveness::Left);
    let mut pages = Pages::new(left.map(|member| member.presence(now)));
    for _ in 0..burst_max(table.len()) {
        if pages.is_empty() || !net.budget.take_history(now) {
            break;
        }
        send(pages.next_page(net), &mut transfer, table, net);
    }
    // A node that asks for only some parts has had its initial sync, and knows most of these.
    if !pages.is_empty() && transfer.parts() == Parts::MAX {
        net.transfers.push(transfer);
    }
}

/// Returns the members after the cursor, in the wanted parts.
fn remaining(transfer: Transfer, table: &Table) -> impl Iterator<Item = &Member> {
    let Transfer { to, cursor, .. } = transfer;
    table.select(move |id| id != to && Some(id) > cursor && digest::contains(transfer.parts(), id))
}

fn send(page: Page, transfer: &mut Transfer, table: &Table, net: &mut Transport) {
    transfer.cursor = page.members.as_slice().last().map(|last| last.id);
    messages::send(transfer.to, Message::Page(page), table, net);
}

/// Cuts entries into pages, and reads only one page ahead.
struct Pages<I> {
    next: Vec<Presence>,
    rest: I,
}

impl<I: Iterator<Item = Presence>> Pages<I> {
    fn new(mut entries: I) -> Self {
        Self { next: entries.by_ref().take(PRESENCES_MAX).collect(), rest: entries }
    }

    const fn is_empty(&self) -> bool {
        self.next.is_empty()
    }

    fn next_page(&mut self, net: &Transport) -> Page {
        let (members, count) = fit_page(&self.next, LIST_BYTES);
        self.next.drain(..count);
        self.next.extend(self.rest.by_ref().take(count));
        Page { incarnation: net.cx.me.incarnation(), members }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::proto::fixture::*;
    use crate::wire::Digest;

    #[test]
    fn answers_that_are_cut_short_cover_the_table_together() {
        let size = 100;
        let (members, mut net) = layers(size);
        let whole_table = Wanted::new(&Digest::default(), &members.digest(FIRST));
        while net.budget.take_datagram(false, NOW) {}

        let mut reported = BTreeSet::new();
        for asker in 1..=size {
            answer(id(asker), whole_table, &members, &mut net);
            let (messages, _) = drain(&mut net);
            let [Message::Page(page)] = messages.as_slice() else {
                panic!("the budget allows exactly one page: {messages:?}");
            };
            let entries = page.members.as_slice();
            assert!(entries.len() < usize::from(size / 2), "a page holds only part of the table");
            reported.extend(entries.iter().map(|member| member.id));
        }
        let missing: Vec<u16> = (1..=size).filter(|n| !reported.contains(&id(*n))).collect();
        assert!(missing.is_empty(), "no asker learns of {missing:?}");
    }
}
