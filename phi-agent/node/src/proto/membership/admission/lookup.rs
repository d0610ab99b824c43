//! Asks other members about those that are away or down, in case this node has missed news of them.
//!
//! `web1` was off while the cluster *forgot*, or removed, the dead `db3`. So `web1` still counts
//! `db3` against its majority. Comparing the tables of members does not show that, because the
//! hashes that are compared cover only members that are present. So `web1` asks a random member:
//!
//! ```text
//! web1 ── "I count db1, db2 and db3" ───────────────▶ web2   pulls those that it does not know
//! web1 ◀── db1 is down, db2 has left, forget db3 ──── web2
//! ```
//!
//! A node without absent members sends nothing. *Tombstones*, the notes that a member was
//! forgotten, are the evidence in these answers, so joining nodes inherit them: all members that
//! have seen a departure may be replaced later.

use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::context::Context;
use crate::proto::membership::absence;
use crate::proto::membership::absence::TOMBSTONES_KEPT;
use crate::proto::membership::commit::{Headcount, Membership};
use crate::proto::send::repair::sync;
use crate::proto::send::{Limit, Transport, messages};
use crate::proto::state::{Liveness, State};
use crate::proto::table::{Member, Table};
use crate::proto::timing;
use crate::wire::{Lookup, Presence, RUMORS_MAX, Rumor, Rumors, fit_rumors};

/// The newest tombstones, which are sent unasked after each handshake, in one datagram. Sending all
/// of them to each member would multiply the traffic of a join. Only a node that has at least so
/// many can lack older ones, and asks for those.
const TOMBSTONES_IN_HANDSHAKE: usize = 32;

/// Sends a lookup to a random member: in each beat while this node is catching up, and rarely
/// afterwards.
pub(crate) fn on_beat(members: &mut Membership, net: &mut Transport) {
    let is_settled = absence::is_settled(members.knowledge(net), &net.cx);
    // A lost majority can last for days. Once the answers change nothing, there is no hurry.
    let is_changing = track_counts(members, &net.cx);
    let is_catching_up = !is_settled && is_changing;
    let is_due = is_catching_up || net.cx.now >= members.lookups.due_at;
    // The first table answers most questions, and another cluster must not hear of the old one.
    let is_early = net.join.is_seeking() || members.likely_move().is_some();
    if !is_due || is_early || !net.cx.has(Safeguard::Lookups) {
        return;
    }
    members.lookups.due_at = net.cx.after(timing::LOOKUP_SPACING);
    let subjects = next_subjects(members);
    let mut lookups: Vec<Lookup> = subjects.into_iter().map(Lookup::Member).collect();
    if !is_settled {
        lookups.extend(more_tombstones(members));
    }
    if lookups.is_empty() {
        return;
    }
    if let Some(peer) = members.draw(1, &mut net.cx.rng, Member::is_established).pop() {
        let rumors = Rumors::first_of(lookups.into_iter().map(Rumor::Lookup));
        messages::send_rumors(peer, rumors, members, net);
    }
}

/// Records the numbers of present and absent members. Returns whether they have changed recently.
///
/// Unlike `majority::count`, this treats suspects as present. Otherwise a lossy link would keep the
/// numbers changing, and the node would never slow down.
fn track_counts(members: &mut Membership, cx: &Context) -> bool {
    let counts = Headcount {
        present: members.present_count(),
        absent: members.absent_count() + members.expected.unseen(),
    };
    if counts != members.lookups.counts {
        members.lookups.counts = counts;
        members.lookups.counts_since = cx.now;
    }
    cx.since(members.lookups.counts_since) < timing::CATCH_UP_PERIOD.of(cx.me.interval())
}

/// Asks a member for its tombstones as soon as it has sent its table. In a fast deploy, it may be
/// gone by the next beat.
pub(crate) fn on_table(source: NodeId, table: &Table, net: &mut Transport) {
    if let Some(lookup) = more_tombstones(table).filter(|_| net.cx.has(Safeguard::Lookups)) {
        messages::send_rumor(source, Rumor::Lookup(lookup), table, net);
    }
}

/// Returns the absent members whose turn it is. They leave room for one more rumor.
fn next_subjects(members: &mut Membership) -> Vec<NodeId> {
    let mut subjects: Vec<NodeId> = members.expected.remembered().map(|member| member.id).collect();
    if members.absent_count() > 0 {
        let absent = members.iter().filter(|member| member.state.liveness.is_absent());
        subjects.extend(absent.map(|member| member.id));
    }
    subjects.sort_unstable();
    let first = subjects.partition_point(|id| Some(*id) <= members.lookups.cursor);
    subjects.rotate_left(first);
    subjects.truncate(RUMORS_MAX - 1);
    members.lookups.cursor = subjects.last().copied();
    subjects
}

/// Returns the request for tombstones, unless the handshakes have brought all, or there is no room.
fn more_tombstones(table: &Table) -> Option<Lookup> {
    let count = table.tombstones().take(TOMBSTONES_KEPT).count();
    let may_lack_some = (TOMBSTONES_IN_HANDSHAKE..TOMBSTONES_KEPT).contains(&count);
    u32::try_from(count).ok().filter(|_| may_lack_some).map(Lookup::Tombstones)
}

/// Answers the lookups in one message of `asker`.
pub(crate) fn on_lookups(
    asker: NodeId,
    lookups: &[Lookup],
    members: &mut Membership,
    net: &mut Transport,
) {
    if lookups.is_empty() || !net.may(Limit::Lookup, asker, timing::PAGES_SPACING) {
        return;
    }
    let mut answers = Vec::new();
    let mut their_tombstones = None;
    for lookup in lookups {
        match *lookup {
            Lookup::Member(id) => {
                members.on_shared(id, net.cx.now);
                answers.extend(absence_rumor(id, members, &net.cx));
                let is_known = members.last_incarnation(id).is_some()
                    || members.expected.misses(id)
                    || id == net.cx.me.id();
                if !is_known {
                    sync::pull_about(id, asker, net);
                }
            }
            Lookup::Tombstones(count) => their_tombstones = usize::try_from(count).ok(),
        }
    }
    messages::send_corrections(asker, &answers, members, net);
    if let Some(theirs) = their_tombstones {
        let own = newest_tombstones(TOMBSTONES_KEPT, members);
        if own.len() > theirs {
            messages::send_history(asker, &own, members, net);
        }
    }
}

/// Tells `source` which of the members that it has `reported` have left or were forgotten since.
pub(crate) fn correct(source: NodeId, reported: &[Presence], table: &Table, net: &mut Transport) {
    let is_outdated = |entry: &&Presence| {
        let theirs = State::from_wire(entry.wire_state, entry.incarnation, net.cx.now);
        match table.get(entry.id) {
            Some(own) => own.state.liveness == Liveness::Left && theirs.yields_to(own.state),
            None => table.has_forgotten(entry.id, entry.incarnation),
        }
    };
    let outdated = reported.iter().filter(is_outdated);
    let answers: Vec<Rumor> =
        outdated.filter_map(|entry| absence_rumor(entry.id, table, &net.cx)).collect();
    messages::send_corrections(source, &answers, table, net);
}

pub(crate) fn send_absence(to: NodeId, subject: NodeId, table: &Table, net: &mut Transport) {
    messages::send_corrections(to, absence_rumor(subject, table, &net.cx).as_slice(), table, net);
}

/// Sends the newest tombstones to a member that may have missed them.
pub(crate) fn send_newest_tombstones(id: NodeId, table: &Table, net: &mut Transport) {
    let newest = newest_tombstones(TOMBSTONES_IN_HANDSHAKE, table);
    if !newest.is_empty() {
        messages::send_rumors(id, fit_rumors(&newest, messages::LIST_BYTES), table, net);
    }
}

/// Returns the rumor that says what has become of `id`. A member that is present needs none,
/// because the digests cover it.
fn absence_rumor(id: NodeId, table: &Table, cx: &Context) -> Option<Rumor> {
    let incarnation = table.last_incarnation(id)?;
    let Some(member) = table.get(id) else { return Some(Rumor::Forget { id, incarnation }) };
    match member.state.liveness {
        Liveness::Up | Liveness::Suspect => None,
        // Most askers know this already, so the answer is short.
        Liveness::Away | Liveness::Down if !member.has_expired() => {
            Some(Rumor::Found { id, incarnation, wire_state: member.state.wire_state(cx.now) })
        }
        Liveness::Away | Liveness::Down | Liveness::Left => {
            Some(Rumor::Presence(Box::new(member.presence(cx.now))))
        }
    }
}

/// Returns up to `count` tombstones. The newest comes last, so that it is the receiver's newest.
fn newest_tombstones(count: usize, table: &Table) -> Vec<Rumor> {
    let newest = table.tombstones().take(count);
    let mut orders: Vec<Rumor> =
        newest.map(|(id, incarnation)| Rumor::Forget { id, incarnation }).collect();
    orders.reverse();
    orders
}
