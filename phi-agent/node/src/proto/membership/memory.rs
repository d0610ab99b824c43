//! What this node remembers of the others. After a power cut of all hosts, only this shows that one
//! of them is missing.

use std::time::Duration;

use super::commit::Membership;
use crate::proto::config::MembersMax;
use crate::proto::context::Context;
use crate::proto::farewell::is_own_word;
use crate::proto::io::{Memory, Output, REMEMBERED_MAX, Standing};
use crate::proto::pace;
use crate::proto::send::messages::FORGOTTEN_MAX;
use crate::proto::send::{Purpose, Transport, greet};
use crate::proto::table::{Member, Table};
use crate::wire::{Cause, Farewell, Finding, Presence, Span};

/// How much later than this one another host may start after a power cut.
const START_MAX: Duration = Duration::from_secs(300);

/// The members that are saved in one beat, on average. So a large table is saved less often.
const SAVED_PER_BEAT: u64 = 100;

/// Uses what an earlier process of this node knew, and says hello where members were.
pub(crate) fn on_remembered(memory: &Memory, members: &mut Membership, net: &mut Transport) {
    let all = memory.members.iter().take(MembersMax::MAX);
    let (left, there): (Vec<_>, Vec<_>) = all.partition(|member| has_left(member));
    for member in left {
        if let Err(reason) = members.admit(member, member.addr, None, net) {
            net.cx.outbox.count_drop(reason);
        }
    }
    for (id, incarnation) in memory.forgotten.iter().take(FORGOTTEN_MAX) {
        members.recall(*id, *incarnation, net.cx.now);
    }
    // After an own good-bye, the others are only addresses where this node looks.
    let expected = there.iter().filter(|member| !matches!(member.finding, Finding::Left { .. }));
    members.census.expect(expected.copied().cloned());
    let mut last = there;
    last.sort_by_key(|member| member.finding != Finding::Alive);
    for member in last.into_iter().take(REMEMBERED_MAX) {
        greet::contact(member.addr, Purpose::Remembered, members, net);
    }
}

/// Returns whether the member itself has said that it leaves for good.
fn has_left(member: &Presence) -> bool {
    let has_farewell = matches!(member.finding, Finding::Left { .. });
    has_farewell && is_own_word(member.finding, member.session)
}

/// Saves the table if that is due.
pub(crate) fn on_beat(members: &mut Membership, cx: &mut Context) {
    if cx.me.beat().is_multiple_of(1 + members.len() as u64 / SAVED_PER_BEAT) {
        save(members, cx);
    }
}

/// Gives the driver what the next process should know, if that has changed.
pub(crate) fn save(members: &mut Membership, cx: &mut Context) {
    if !members.take_news() {
        return;
    }
    let known = members.iter().map(|member| member.presence(cx.now));
    let all = known.chain(members.census.missing().cloned());
    remember(all.take(MembersMax::MAX).collect(), members, cx);
}

fn remember(members: Vec<Presence>, table: &Table, cx: &mut Context) {
    let forgotten = table.forgotten().into_iter().take(FORGOTTEN_MAX).collect();
    cx.outbox.push(Output::Remember(Memory { members, forgotten }));
}

/// Gives the driver only the addresses of the others, because this node leaves for good. Members
/// come and go without it, so its next process must not miss any.
pub(crate) fn part(table: &Table, cx: &mut Context) {
    let farewell = Farewell::default();
    let parted = |member: &Member| Presence {
        finding: Finding::Left { farewell },
        ..member.presence(cx.now)
    };
    remember(table.present().take(REMEMBERED_MAX).map(parted).collect(), table, cx);
}

/// Enters the members that did not come back although others did. Each has some minutes left to
/// start, or as long as it has said. After that, it is down.
pub(crate) fn miss(members: &mut Membership, net: &mut Transport) {
    let wait = pace::MISSED.of(net.cx.me.interval());
    let up_for = net.cx.since(net.cx.started());
    for mut member in members.census.take_missing(wait, net.cx.now) {
        member.lasted = Span::of(member.lasted.get().saturating_add(up_for));
        match member.finding {
            Finding::Down => {}
            // It has said that it needs longer than that.
            Finding::Away { left, .. }
                if left.get() > START_MAX && is_own_word(member.finding, member.session) => {}
            Finding::Alive | Finding::Away { .. } | Finding::Left { .. } => {
                let (left, farewell) = (Span::of(START_MAX), Farewell::default());
                member.finding = Finding::Away { left, farewell };
                member.lasted = Span::default();
                let cause = Cause::did_not_return(member.id, member.incarnation);
                member.cause = Some(Cause { silent: Some(Span::of(up_for)), ..cause });
            }
        }
        let is_taken = members.owner(member.session).is_some() || member.id == net.cx.me.id();
        // In a full table, those that are there come first.
        if !is_taken && let Err(reason) = members.admit(&member, member.addr, None, net) {
            net.cx.outbox.count_drop(reason);
        }
    }
}

/// Forgets the members called `name` that this node has not met since its start.
pub(crate) fn forget(name: &str, members: &mut Membership, net: &mut Transport) {
    let was_alone = members.census.is_alone();
    members.census.forget(name);
    if was_alone && !members.census.is_alone() {
        net.stand(Standing::Connected); // a node that is alone on purpose is not cut off
    }
    members.request_saving();
}
