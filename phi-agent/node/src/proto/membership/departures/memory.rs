//! Saves the members for the next process of this node, and uses what the last process has saved.
//!
//! After a power cut, `web1` and `web2` boot, and `db1` does not. No running member has ever heard
//! `db1`, so without the disk it would vanish without an alarm. `web1` therefore counts each saved
//! member, tries a handshake at its address, and lists it as *missing* if the others are back and
//! it is not.

use std::collections::BTreeSet;
use std::time::Duration;

use super::search;
use crate::ident::NodeId;
use crate::proto::absent;
use crate::proto::config::MembersMax;
use crate::proto::context::Context;
use crate::proto::io::{InternalOutput, Memory, Output, REMEMBERED_MAX, Standing};
use crate::proto::membership::absence;
use crate::proto::membership::absence::{CurrentCluster, Restored, Setup, TOMBSTONES_KEPT};
use crate::proto::membership::admission::learn;
use crate::proto::membership::commit::Membership;
use crate::proto::send::greeting::hello;
use crate::proto::send::{Purpose, Transport};
use crate::proto::state::Liveness;
use crate::proto::table::{Evidence, Member, Table};
use crate::proto::timing;
use crate::wire::Presence;

/// The members that are saved per *beat*, or heartbeat interval, on average. Each save writes the
/// whole table, which would keep the disk busy in a large cluster that keeps changing. So a table
/// of 1,000 members is saved at most in every eleventh beat.
const MEMBERS_SAVED_PER_BEAT: u64 = 100;

/// How often the age of a dead member is saved within `forget-after`, the time until it stops
/// counting against the majority: about hourly by default. A power cut of all hosts loses the time
/// since the last save, so fewer saves would delay that expiry more. More saves cost disk writes.
const SAVES_PER_EXPIRY: u32 = 64;

/// The shortest time between two saves if only the services of other hosts have changed, which are
/// saved with the members. Without it, short tasks with ever new names on one host would keep the
/// disks of all hosts busy.
const SERVICES_SAVE_SPACING: Duration = Duration::from_secs(10);

/// Uses what an earlier process of this node knew, and says hello where members were. `earlier` is
/// the setup of that process, if it has saved one.
pub(crate) fn on_remembered(
    memory: &Memory,
    earlier: Option<Setup>,
    members: &mut Membership,
    net: &mut Transport,
) {
    members.sought = earlier.iter().flat_map(|setup| setup.verified.clone()).collect();
    let restored = Restored::new(&memory.members, earlier, &setup(members, &net.cx));
    if let Some(possible_move) = restored.possible_move {
        members.possible_move = Some(possible_move);
    }
    for member in restored.left {
        if let Err(reason) = members.admit(member, member.addr, None, net) {
            net.cx.outbox.count_drop(reason);
        }
    }
    for (id, incarnation) in memory.forgotten.iter().take(TOMBSTONES_KEPT).rev() {
        members.add_tombstone(*id, *incarnation);
    }
    members.expected.expect(restored.remembered.into_iter().cloned());
    for addr in restored.contacts {
        hello::contact(addr, Purpose::Remembered, members, net);
    }
}

fn setup(members: &Membership, cx: &Context) -> Setup {
    Setup::new(members.seed_names.clone(), cx)
}

/// Returns the setup to save with the last [`InternalOutput::Remember`].
pub(crate) fn saved_setup(members: &Membership, cx: &Context) -> Setup {
    match members.likely_move() {
        Some(likely) => likely.earlier.clone(),
        None => Setup { verified: search::verified_addresses(members), ..setup(members, cx) },
    }
}

/// Records the seeds as the operator wrote them.
pub(crate) fn on_seed_names(names: BTreeSet<String>, members: &mut Membership) {
    if names != members.seed_names {
        members.seed_names = names;
        on_new_setup(members);
    }
}

/// Asks for the table to be saved again, because the keys or the seeds have changed.
pub(crate) fn on_new_setup(members: &mut Membership) {
    // Until this node has found a member, the file of the last process says more than its table.
    if members.len() > 0 {
        members.request_saving();
    }
}

/// Stops counting the remembered members after a move to another cluster.
pub(crate) fn review(members: &mut Membership, net: &mut Transport) {
    let remembers_any = members.expected.remembered().next().is_some();
    if remembers_any && has_moved(members, net) {
        log!(info, "This host has joined another cluster: forgetting the members of the old one");
        members.expected.trust_table();
        net.forget_remembered();
        members.request_saving();
    }
    let Some(possible) = &members.possible_move else { return };
    let is_disproved = possible.is_disproved(members);
    if is_disproved || members.expected.remembered().next().is_none() {
        // However the old members were dropped, their refusals are no problem of this host now.
        if !is_disproved && members.likely_move().is_some() {
            net.forget_remembered();
        }
        members.possible_move = None;
        on_new_setup(members);
    }
}

fn has_moved(members: &Membership, net: &Transport) -> bool {
    let Some(possible) = &members.possible_move else { return false };
    let current = CurrentCluster {
        table: members,
        inquired: members.inquiries.subjects().count(),
        setup: setup(members, &net.cx),
        has_unresolved_seeds: members.expected.has_unresolved_seeds,
    };
    possible.is_confirmed(&current, net)
}

/// Saves the table if that is due.
pub(crate) fn on_beat(members: &mut Membership, cx: &mut Context) {
    if cx.since(members.saved_at) >= cx.me.config().forget_after / SAVES_PER_EXPIRY {
        request_saving_ages(members);
    }
    let is_due = members.has_news || cx.since(members.saved_at) >= SERVICES_SAVE_SPACING;
    if is_due && cx.me.beat().is_multiple_of(1 + members.len() as u64 / MEMBERS_SAVED_PER_BEAT) {
        save(members, cx);
    }
}

/// Asks for the table to be saved again if it has members whose age counts towards their expiry.
pub(crate) fn request_saving_ages(members: &mut Membership) {
    if members.count(Liveness::Down) + members.count(Liveness::Left) > 0 {
        members.request_saving();
    }
}

/// Gives the driver what the next process should know, if that has changed.
pub(crate) fn save(members: &mut Membership, cx: &mut Context) {
    if !members.has_news && !members.has_new_services {
        return;
    }
    (members.has_news, members.has_new_services, members.saved_at) = (false, false, cx.now);
    // While a move to another cluster is undecided, only the old members are saved. The next
    // process must face the same question as this one.
    let likely_move = members.likely_move();
    let known = members
        .iter()
        .filter(|member| likely_move.is_none_or(|likely| likely.remembers(member.id)));
    let known = known.map(|member| member.presence(cx.now));
    let all = known.chain(members.expected.remembered().cloned());
    remember(all.take(MembersMax::MAX).collect(), members, cx);
}

fn remember(members: Vec<Presence>, table: &Table, cx: &mut Context) {
    let forgotten = table.tombstones().take(TOMBSTONES_KEPT).collect();
    cx.outbox.push(Output::Internal(InternalOutput::Remember(Memory { members, forgotten })));
}

/// Gives the driver only the addresses of the others, as this node leaves permanently. Members
/// will come and go without it, so its next process must not list any of them as missing.
pub(crate) fn save_addresses_only(members: &mut Membership, cx: &mut Context) {
    members.possible_move = None;
    let parted = |member: &Member| absent::encode_parted(member.presence(cx.now));
    remember(members.present().take(REMEMBERED_MAX).map(parted).collect(), members, cx);
}

/// Adds the remembered members to the table as missing, if they are not back although others are.
pub(crate) fn admit_missing(members: &mut Membership, net: &mut Transport) {
    if members.likely_move().is_some() {
        return; // they still count, but another cluster must not hear of them
    }
    // In a large cluster, the table takes a while to fill.
    if members.expected.remembered().next().is_none()
        || !net.join.has_stopped_growing(members, &net.cx)
        || learn::awaits_reported(members, net)
    {
        return;
    }
    let wait = timing::REMEMBERED_WAIT.of(net.cx.me.interval());
    // A member that is reported alive waits for its second source. Once missing, it would need a
    // higher incarnation, and behind a hub it never learns of that.
    let alive: BTreeSet<NodeId> =
        members.sources.reported_alive(&net.cx).map(|(reported, _source)| reported.id).collect();
    let missing = members.expected.take_missing(wait, &alive, net.cx.now);
    let up_for = net.cx.since(net.cx.started());
    for member in missing {
        let member = absence::as_missing(member, up_for);
        let is_taken = members.owner(member.session).is_some() || member.id == net.cx.me.id();
        // In a full table, members that are present take precedence.
        if !is_taken && let Err(reason) = members.admit(&member, member.addr, None, net) {
            net.cx.outbox.count_drop(reason);
        }
        // Witnesses may check its host at an address that a handshake of an earlier process has
        // verified. Any other saved address may have come from a liar.
        let was_verified = members.sought.contains(&(member.id, member.addr));
        if let Some(mut entered) = members.get_mut(member.id).filter(|_| was_verified && !is_taken)
        {
            entered.record_evidence(Evidence::SecondSource);
        }
    }
}

/// Forgets the remembered members called `name`, which have not entered the table since the start.
pub(crate) fn forget(name: &str, members: &mut Membership, net: &mut Transport) {
    let was_alone = members.expected.is_alone();
    members.expected.forget(name);
    if was_alone && !members.expected.is_alone() {
        net.stand(Standing::Connected); // a node that is alone on purpose is not cut off
    }
    members.request_saving();
}
