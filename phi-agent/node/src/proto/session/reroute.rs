//! Searches for another address of a live member when the usual path to it fails.
//!
//! `db1` has two networks, and `web1` reaches it over the first. If that network fails, `web1`
//! hears only from others that `db1` is alive. So it asks some other members, its *helpers*, at
//! which address they reach `db1`, and tries that. A search repeats this in *rounds*, with growing
//! pauses:
//!
//! ```text
//!  this node                          helper        member
//!     ├── Where(member, failed) ────────▶│             │
//!     │◀─────────── There(member, addr) ─┤             │  only if it uses another address
//!     ├── Hello ───────────────── at that address ────▶│
//!     │◀──────────────────────────────── Challenge ────┤  the same process: the handshake goes on
//! ```
//!
//! A round also tries the local address of a member behind NAT, because the two may share a LAN.
//!
//! Nothing about the member changes until that handshake is complete. So a search delays no
//! verdict, and a refusal at the other address is not held against the member.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::paths::send_note;
use super::peer::UnauthenticatedPeer;
use crate::ident::NodeId;
use crate::proto::io::Standing;
use crate::proto::records::Records;
use crate::proto::send::Transport;
use crate::proto::send::helpers;
use crate::proto::send::helpers::Help;
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::proto::watch::Watch;
use crate::wire::path::PathNote;

/// The most rounds that begin in one heartbeat interval. A failed network can cut this node off
/// from hundreds of members at once, and their searches must not flood the helpers.
const ROUNDS_PER_BEAT: usize = 4;

/// The most members that wait for a second handshake, because they have reached this node by a new
/// path. This node's listed address may have failed with the old path, and only the last message of
/// a handshake, the Welcome, names the new one. One Welcome is enough, so the list can be bounded.
const SWITCHED_MAX: usize = 64;

/// The random members that are asked in one round. Each round draws others, so a few are enough,
/// and more would multiply the traffic when many paths fail at once.
const RANDOM_HELPERS_PER_ROUND: usize = 2;

/// The pause between two rounds doubles up to this many heartbeat intervals. Most broken paths have
/// no alternative, and may stay broken for days, so their searches must become cheap. Without a
/// limit, a path that appears later would be found very late.
const PAUSE_INTERVALS_MAX: u32 = 64;

/// Unanswered probes after which a search begins for a neighbour that others still hear. Fewer can
/// be lost on a path that works.
const PROBES_UNTIL_SEARCH: u32 = 6;

/// How long a new path must be in use before the second handshake. An earlier Welcome would count
/// as part of the first handshake, and could not show that this node has moved.
const NEW_PATH_AGE_MIN: Duration = Duration::from_secs(1);

/// The searches for other paths.
#[derive(Debug, Default)]
pub(crate) struct Reroutes {
    searches: BTreeMap<NodeId, Search>,
    /// The members that have come by a new path, and when.
    switched: BTreeMap<NodeId, Timestamp>,
}

#[derive(Debug)]
struct Search {
    next_round: Timestamp,
    /// The intervals between the next round and the one after it.
    pause: u32,
    /// The helpers of this round that have not answered.
    asked: Vec<NodeId>,
    /// The addresses that have got a Hello in this round.
    tried: Vec<SocketAddr>,
}

/// The report of `helper` that it reaches `member` at `addr`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Hint {
    pub(crate) helper: NodeId,
    pub(crate) member: NodeId,
    pub(crate) addr: SocketAddr,
}

impl Reroutes {
    /// Goes on with the searches. `unanswered` are the members that ignore the probes of links.
    pub(crate) fn on_beat(
        &mut self,
        unanswered: impl Iterator<Item = NodeId>,
        records: &Records,
        table: &Table,
        net: &mut Transport,
    ) {
        self.ask_for_own_address(table, net);
        let lost = lost_members(unanswered, table);
        self.searches.retain(|id, _| lost.contains(id));
        let due = self.searches.iter_mut().filter(|(_, search)| search.next_round <= net.cx.now);
        let mut due: Vec<_> = due.collect();
        // The longest wait goes first, so that hopeless searches block no others.
        due.sort_by_key(|(_, search)| search.next_round);
        for (id, search) in due.into_iter().take(ROUNDS_PER_BEAT) {
            if let Some(member) = table.get(*id) {
                search.begin_round(member, records, table, net);
            }
        }
        // Most doubts are over by the next beat, so the first round waits for that.
        for id in lost {
            self.searches.entry(id).or_insert_with(|| Search::new(net.cx.now));
        }
    }

    pub(crate) fn on_hint(&mut self, hint: Hint, table: &Table, net: &mut Transport) {
        let Hint { helper, member: id, addr } = hint;
        let Some(search) = self.searches.get_mut(&id) else { return };
        // A lie must not make this node contact one address after the other.
        let Some(index) = search.asked.iter().position(|asked| *asked == helper) else { return };
        search.asked.swap_remove(index);
        // The helper may share a host with the member, or have an IP version that this host lacks.
        let is_usable = table.get(helper).is_some_and(|helper| is_like(addr, helper.path.source));
        match table.get(id).filter(|_| is_usable) {
            // Its NAT has a port for each helper, and none of them will ever answer this node.
            Some(member) if member.is_addr_disputed() => {
                search.try_unverified(addr, member, table, net);
            }
            Some(member) => search.try_at(addr, member, net),
            None => {}
        }
    }

    /// Returns whether this Challenge comes from the process of a lost member, at an address that
    /// this round has tried. Any other agent there may belong to another cluster.
    pub(super) fn take_found(&mut self, from: UnauthenticatedPeer, table: &Table) -> bool {
        let search = table.owner(from.header.session).and_then(|id| self.searches.get_mut(&id));
        let Some(search) = search else { return false };
        let index = search.tried.iter().position(|tried| *tried == from.addr);
        index.map(|index| search.tried.swap_remove(index)).is_some()
    }

    /// Records that member `id` has joined by a new path, at another address of this host than the
    /// listed one. That address may be gone together with the old path.
    pub(super) fn on_switched(&mut self, id: NodeId, now: Timestamp) {
        if self.switched.len() < SWITCHED_MAX {
            self.switched.insert(id, now);
        }
    }

    /// Repeats the handshake on the new paths, because only a Welcome says where others see this
    /// node.
    fn ask_for_own_address(&mut self, table: &Table, net: &mut Transport) {
        // If others have begun all handshakes, this node has had no Welcome, and does not know its
        // own address. A seed that seems silent may then be this node itself.
        let has_silent_seed = || net.contacts().seeds().any(|seed| net.contacts().is_silent(seed));
        if net.cx.me.addr().is_none() && has_silent_seed() {
            let drawn = table.draw(1, &mut net.cx.rng, is_reached);
            if let Some(member) = drawn.first().and_then(|id| table.get(*id)) {
                net.start_handshake(member.path.source);
            }
        }
        self.switched.retain(|id, since| {
            let is_due = net.cx.since(*since) >= NEW_PATH_AGE_MIN;
            if let Some(member) = table.get(*id).filter(|member| is_due && member.is_present()) {
                net.start_handshake(member.path.source);
            }
            !is_due
        });
    }
}

impl Search {
    const fn new(now: Timestamp) -> Self {
        Self { next_round: now, pause: 1, asked: Vec::new(), tried: Vec::new() }
    }

    fn begin_round(
        &mut self,
        member: &Member,
        records: &Records,
        table: &Table,
        net: &mut Transport,
    ) {
        // Beats are not exact, so the round is due half an interval before its beat.
        let interval = net.cx.me.interval();
        self.next_round = net.cx.now + interval * self.pause - interval / 2;
        self.pause = PAUSE_INTERVALS_MAX.min(2 * self.pause);
        self.tried.clear();
        self.try_at(member.addr, member, net);
        let local =
            records.read(table, &net.cx).current(member.id).and_then(|record| record.local_addr);
        if let Some(local) = local.filter(|local| is_like(*local, member.path.source)) {
            self.try_unverified(local, member, table, net);
        }
        self.asked = helpers(member.id, records, table, net);
        let question = PathNote::Where { member: member.id, failed: member.path.source };
        for helper in &self.asked {
            send_note(*helper, question, records, table, net);
        }
    }

    /// Tries an address that only one member has named. That may be a lie, and two sites can use
    /// the same private addresses. So it gets only a few hellos, and none if it is known to be
    /// taken.
    fn try_unverified(
        &mut self,
        addr: SocketAddr,
        member: &Member,
        table: &Table,
        net: &mut Transport,
    ) {
        let is_taken = table.is_established_at(addr) || net.cx.me.local_addr() == Some(addr);
        if !is_taken && net.may_try_unverified(addr) {
            self.try_at(addr, member, net);
        }
    }

    fn try_at(&mut self, addr: SocketAddr, member: &Member, net: &mut Transport) {
        if addr != member.path.source && !self.tried.contains(&addr) {
            self.tried.push(addr);
            net.probe_address(addr, member);
        }
    }
}

/// Returns the address at which this node reaches member `id`, if that is not the `failed` one.
pub(crate) fn other_address(id: NodeId, failed: SocketAddr, table: &Table) -> Option<SocketAddr> {
    let member = table.get(id).filter(|member| is_reached(member))?;
    Some(member.host()).filter(|addr| *addr != failed)
}

/// Returns the members that seem to live, and that this node does not reach.
fn lost_members(unanswered: impl Iterator<Item = NodeId>, table: &Table) -> BTreeSet<NodeId> {
    let unanswered = unanswered.filter(|id| table.get(*id).is_some());
    let neighbours =
        table.neighbours().filter(|member| member.active_watch().is_some_and(is_broken));
    neighbours.map(|member| member.id).chain(unanswered).collect()
}

/// Returns whether a neighbour gives signs of life, but does not answer this node. A dead member
/// gives none, so a death causes no search.
fn is_broken(watch: &Watch) -> bool {
    let is_only_vouched_for = watch.probing().is_some_and(|probing| {
        probing.since_answer() >= PROBES_UNTIL_SEARCH
            && probing.since_sign() < probing.since_answer()
    });
    watch.fault.is_some() || is_only_vouched_for
}

fn is_reached(member: &Member) -> bool {
    member.state.liveness == Liveness::Up
        && member.is_established()
        && !member.active_watch().is_some_and(is_broken)
}

/// Returns the members to ask about `lost`: random ones, and the one that has vouched last.
fn helpers(lost: NodeId, records: &Records, table: &Table, net: &mut Transport) -> Vec<NodeId> {
    if net.cx.health.standing().0 == Standing::CutOff || net.is_far_behind() {
        return Vec::new();
    }
    let help = Help { observers: 0, random: RANDOM_HELPERS_PER_ROUND, is_retry: false };
    let mut chosen = helpers::choose(lost, help, is_reached, table, net);
    chosen.retain(|id| records.read(table, &net.cx).has_record(*id));
    chosen
}

/// Returns whether `addr` names a single host, and is of the same kind as `known`: the same IP
/// version, and loopback only if `known` is.
fn is_like(addr: SocketAddr, known: SocketAddr) -> bool {
    let ip = addr.ip();
    addr.is_ipv4() == known.is_ipv4()
        && ip.is_loopback() == known.ip().is_loopback()
        && !ip.is_unspecified()
        && !ip.is_multicast()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::{id, layers};

    #[test]
    fn each_search_gets_its_turn_however_many_are_hopeless() {
        const LOST: u16 = 300;
        let (members, mut net) = layers(LOST);
        let records = Records::new(&net.cx);
        let mut reroutes = Reroutes::default();
        for beat in 0..=usize::from(LOST) / ROUNDS_PER_BEAT {
            reroutes.on_beat((1..=LOST).map(id), &records, &members, &mut net);
            let begun = reroutes.searches.values().filter(|search| search.pause > 1);
            assert_eq!(begun.count(), beat * ROUNDS_PER_BEAT);
            net.cx.now = net.cx.now + net.cx.me.interval();
        }
    }
}
