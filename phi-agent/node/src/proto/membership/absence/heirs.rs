//! Decides when a running member has replaced one that is gone.
//!
//! You rebuild `web3`, and its agent gets a new id. The old `web3` never answers again, but still
//! counts against the majority. After three rebuilds in a cluster of three, no majority would be
//! left. Silence is no reason to forget the old member, because a partition looks the same.
//!
//! So this node needs evidence of a successor, the *heir*. A member that is gone has an heir if a
//! new member has taken its address, or if exactly one running member has its name. A name that
//! several running members carry shows nothing. A member that is declared *ephemeral* never
//! returns, so less evidence is enough for it.
//!
//! | the member that is gone | its heir | the member |
//! |---|---|---|
//! | any | has its name and its address | is [replaced](is_replaced) at once |
//! | ephemeral | is new, and has its address | is replaced at once |
//! | ephemeral, and its port refuses | has its name | is replaced at once |
//! | has announced a restart | has its name | is replaced soon, or at once if the heir is new |
//! | has left, or is ephemeral and only silent | has its name | [expires](super::expiry) early |
//! | not ephemeral, and died without notice | has only its name | stays down |
//!
//! A process that has ended is on no side of a partition, so dropping it needs no majority. It
//! still needs an heir, because the member may only be restarting.

use std::time::Duration;

use super::settling::settles_in;
use crate::ident::{Name, NodeId};
use crate::proto::context::Context;
use crate::proto::state::Liveness;
use crate::proto::table::{Ending, Member, Table};

/// Returns whether `member` is gone, and may expire early because it has an heir.
pub(super) fn expires_early(member: &Member, table: &Table, cx: &Context) -> bool {
    heir_by_name(member, table, cx).is_some()
}

/// Returns whether `member` has an heir, and its process has ended. A table that is not synced may
/// lack a namesake, so only an address counts there.
pub(crate) fn is_replaced(member: &Member, table: &Table, is_synced: bool, cx: &Context) -> bool {
    let is_taken_by = |other: &Member| takes_address(other, member, cx);
    if !member.is_present() && at_address_of(member, table).any(is_taken_by) {
        return true;
    }
    let Some(heir) = heir_by_name(member, table, cx).filter(|_| is_synced) else { return false };
    // A firewall can refuse for a process that runs. If one heir removed several namesakes, those
    // could be the other side of a partition.
    let counts = |namesake: &&Member| namesake.state.liveness != Liveness::Left;
    let has_third = table.named(&member.name).take_while(counts).nth(2).is_some();
    !has_third && has_ended_for_good(member, heir, cx)
}

/// Returns the members that may have an heir, now that `member` has come or gone.
pub(crate) fn concerned(member: &Member, table: &Table, cx: &Context) -> Vec<NodeId> {
    let is_taken = |other: &&Member| takes_address(member, other, cx);
    let mut concerned: Vec<&Member> = if member.is_present() {
        at_address_of(member, table).filter(is_taken).collect()
    } else {
        vec![member]
    };
    if only_running_namesake(&member.name, table).is_some() {
        concerned.extend(table.named(&member.name).filter(|other| !other.is_present()));
    }
    concerned.into_iter().map(|member| member.id).collect()
}

/// Returns the only running member with the name of `member`, if the name can make it an heir.
fn heir_by_name<'a>(member: &Member, table: &'a Table, cx: &Context) -> Option<&'a Member> {
    let may_have_heir = member.labels.is_ephemeral() || member.has_announced_leave();
    // An heir leaves the decision to the other members. Otherwise two hosts with one name could
    // each remove the other, and both be a majority of one.
    let is_own_name = cx.me.config().identity.name == member.name;
    if member.is_present() || !may_have_heir || is_own_name {
        return None;
    }
    only_running_namesake(&member.name, table)
}

/// Returns the running member with this name, if there is exactly one.
fn only_running_namesake<'a>(name: &Name, table: &'a Table) -> Option<&'a Member> {
    let mut bearers = table.bearers(name);
    let first = bearers.next();
    first.filter(|_| bearers.next().is_none())
}

/// Returns whether the process of `member` has ended, and is not just restarting.
fn has_ended_for_good(member: &Member, heir: &Member, cx: &Context) -> bool {
    match (member.state.liveness, member.ending()) {
        // The heir may be a second host with this name, while the member only restarts its agent.
        (Liveness::Away, Some(Ending::Announced)) => {
            let lasted = member.lasted(cx.now);
            lasted >= settles_in(member, cx) || was_new(heir, lasted, member, cx)
        }
        (Liveness::Down, Some(Ending::Announced | Ending::Refused)) => true,
        // Dropping the member needs no majority, so a report of others is not enough. A member that
        // has left no longer counts anyway, and its last record may still be on its way.
        _ => false,
    }
}

fn at_address_of<'a>(member: &Member, table: &'a Table) -> impl Iterator<Item = &'a Member> {
    table.all_at(member.path.source).chain(table.listed_at(member.addr))
}

/// Returns whether `heir` runs where `gone` was, and is its successor there.
fn takes_address(heir: &Member, gone: &Member, cx: &Context) -> bool {
    if !heir.is_present() || gone.is_present() {
        return false;
    }
    if heir.name == gone.name {
        return heir.addr == gone.addr;
    }
    // Many members can advertise one address. Only handshakes show that both were there.
    let were_there =
        heir.is_established() && gone.is_established() && heir.path.source == gone.path.source;
    // A host that is not ephemeral keeps its alarm and its failover when its address is reused.
    if !were_there || !gone.labels.is_ephemeral() {
        return false;
    }
    // If a deploy kills the observers of a member too, its verdict comes long after its successor.
    let has_followed = heir.path.introduced > gone.path.introduced && !gone.path.may_have_moved;
    let came_as_new = has_followed && was_new(heir, cx.since(heir.path.introduced), gone, cx);
    came_as_new || was_new(heir, gone.lasted(cx.now), gone, cx)
}

/// Returns whether `heir` had just started for the first time so long `ago`, or has done so since.
/// An older member may have been given the address of `gone` during a partition.
fn was_new(heir: &Member, ago: Duration, gone: &Member, cx: &Context) -> bool {
    let oldest = ago.saturating_add(settles_in(gone, cx));
    let is_young = heir.runs_for(cx.now).is_some_and(|runs_for| runs_for <= oldest);
    is_young && heir.state.incarnation.start == 1
}

#[cfg(test)]
mod tests {
    use crate::proto::fixture::{id, layers, presence};
    use crate::proto::state::State;
    use crate::proto::table::lookups;
    use crate::wire::{Labels, Presence, WireState};

    /// Returns the members that are looked at while so many namesakes of a running one are learnt
    /// as down, and as many others die.
    fn cost(dead: u16) -> usize {
        let (mut members, mut net) = layers(1);
        let (name, labels) = (presence(1).name, Labels::default().ephemeral().unwrap());
        let before = lookups();
        for (first, wire_state) in [(2, WireState::Down), (2 + dead, WireState::Alive)] {
            for number in first..first + dead {
                let (name, labels) = (name.clone(), labels.clone());
                let reported = Presence { name, labels, wire_state, ..presence(number) };
                members.admit(&reported, reported.addr, None, &mut net).unwrap();
            }
        }
        for number in 2 + dead..2 + 2 * dead {
            members.apply(id(number), State::down(presence(number).incarnation), None, &mut net);
        }
        assert_eq!(members.absent_count(), usize::from(2 * dead));
        lookups() - before
    }

    #[test]
    fn the_cost_grows_linearly_with_the_dead() {
        let (few, many) = (cost(30), cost(120));
        assert!(many < 5 * few, "{few}, {many}");
    }
}
