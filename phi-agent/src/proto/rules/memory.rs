//! What this node remembers of the others. After a power cut of all hosts, only this shows that one
//! of them is missing.

use std::time::Duration;

use super::greet;
use crate::ident::NodeId;
use crate::proto::config::MembersMax;
use crate::proto::io::{Memory, Output, REMEMBERED_MAX, Standing};
use crate::proto::local::contacts::Reason;
use crate::proto::local::{Local, is_own_word};
use crate::proto::pace;
use crate::proto::roster::{Member, Roster};
use crate::wire::{Cause, Farewell, Finding, List, Presence, Rumor, Span};

/// How much later than this one another host may start after a power cut.
const START_MAX: Duration = Duration::from_secs(300);

/// The members that are saved in one beat, on average. So a large table is saved less often.
const SAVED_PER_BEAT: u64 = 100;

/// The most forgotten members that a node remembers after its next start.
const FORGOTTEN_MAX: usize = 32;

/// Uses what an earlier process of this node knew, and says hello where members were.
pub(crate) fn on_remembered(memory: &Memory, roster: &mut Roster, local: &mut Local) {
    let members = memory.members.iter().take(MembersMax::MAX);
    let (left, there): (Vec<_>, Vec<_>) = members.partition(|member| has_left(member));
    for member in left {
        if let Err(reason) = roster.admit(member, member.addr, None, local) {
            local.outbox.count_drop(reason);
        }
    }
    for (id, incarnation) in memory.forgotten.iter().take(FORGOTTEN_MAX) {
        roster.recall(*id, *incarnation, local);
    }
    // After an own good-bye, the others are only addresses where this node looks.
    let expected = there.iter().filter(|member| !matches!(member.finding, Finding::Left { .. }));
    local.census.expect(expected.copied().cloned());
    let mut last = there;
    last.sort_by_key(|member| member.finding != Finding::Alive);
    for member in last.into_iter().take(REMEMBERED_MAX) {
        greet::contact(member.addr, Reason::Remembered, roster, local);
    }
}

/// Returns whether the member itself has said that it leaves for good.
fn has_left(member: &Presence) -> bool {
    let has_farewell = matches!(member.finding, Finding::Left { .. });
    has_farewell && is_own_word(member.finding, member.session)
}

/// Saves the table if that is due.
pub(crate) fn on_beat(roster: &mut Roster, local: &mut Local) {
    if local.me.beat().is_multiple_of(1 + roster.len() as u64 / SAVED_PER_BEAT) {
        save(roster, local);
    }
}

/// Gives the driver what the next process should know, if that has changed.
pub(crate) fn save(roster: &mut Roster, local: &mut Local) {
    if !roster.take_news() {
        return;
    }
    let known = roster.iter().map(|member| member.presence(local.now));
    let all = known.chain(local.census.missing().cloned());
    remember(all.take(MembersMax::MAX).collect(), roster, local);
}

fn remember(members: Vec<Presence>, roster: &Roster, local: &mut Local) {
    let forgotten = roster.forgotten().into_iter().take(FORGOTTEN_MAX).collect();
    local.outbox.push(Output::Remember(Memory { members, forgotten }));
}

/// Tells a newcomer which members were forgotten. It may have been off at that time, and would miss
/// them.
pub(crate) fn tell_forgotten(id: NodeId, roster: &Roster, local: &mut Local) {
    let orders = roster.forgotten().into_iter().take(FORGOTTEN_MAX);
    let orders = orders.map(|(id, incarnation)| Rumor::Forget { id, incarnation });
    let orders = List::first_of(orders);
    if !orders.as_slice().is_empty() {
        roster.send_rumors(id, orders, local);
    }
}

/// Gives the driver only the addresses of the others, because this node leaves for good. Members
/// come and go without it, so its next process must not miss any.
pub(crate) fn part(roster: &Roster, local: &mut Local) {
    let farewell = Farewell::default();
    let parted = |member: &Member| Presence {
        finding: Finding::Left { farewell },
        ..member.presence(local.now)
    };
    remember(roster.present().take(REMEMBERED_MAX).map(parted).collect(), roster, local);
}

/// Enters the members that did not come back although others did. Each has some minutes left to
/// start, or as long as it has said. After that, it is down.
pub(crate) fn miss(roster: &mut Roster, local: &mut Local) {
    let wait = pace::MISSED.of(local.me.interval());
    let up_for = local.since(local.started());
    for mut member in local.census.take_missing(wait, local.now) {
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
        let is_taken = roster.owner(member.session).is_some() || member.id == local.me.id();
        // In a full table, those that are there come first.
        if !is_taken && let Err(reason) = roster.admit(&member, member.addr, None, local) {
            local.outbox.count_drop(reason);
        }
    }
}

/// Forgets the members called `name` that this node has not met since its start.
pub(crate) fn forget(name: &str, roster: &mut Roster, local: &mut Local) {
    let was_alone = local.census.is_alone();
    local.census.forget(name);
    if was_alone && !local.census.is_alone() {
        local.stand(Standing::Connected); // a node that is alone on purpose is not cut off
    }
    roster.request_saving();
}
