//! Lets two members that can reach each other at several addresses settle on one pair, their
//! *path*.
//!
//! `db1` has two networks, and `web1` says hello on both, while `db1` says hello to `web1` as well.
//! A Hello begins a handshake, the other side challenges it, and a Join and a Welcome complete it.
//! If each of those handshakes were completed, the two could end up on different paths. So while a
//! Join is under way on one path, the others wait. The two then keep their path while it works.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::peer::UnauthenticatedPeer;
use crate::ident::{NodeId, SessionId};
use crate::proto::context::Context;
use crate::proto::io::Standing;
use crate::proto::records::Records;
use crate::proto::send::{self, Transport};
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::proto::watch::Watch;
use crate::wire::path::PathNote;
use crate::wire::record::Packet;

/// How long this node answers a Join at a secondary address with a Hello from its primary address.
///
/// A secondary address may float to another host, and would then no longer lead to this node. So
/// this *call back* begins a handshake at the primary one. A joining node sends two Joins in this
/// time. NAT may drop the Hello, so later Joins are accepted, or that node could never join.
const CALL_BACK_FOR: Duration = Duration::from_millis(450);

/// How long a Join or a call back is remembered after its end. Meanwhile that process gets no other
/// such attempt, so neither a broken path nor a liar can hold up a handshake again and again.
const ATTEMPT_MEMORY: Duration = Duration::from_secs(15);

/// The most Joins that are remembered, and the most call backs. That bounds the memory. Further
/// handshakes take the path by which they come.
const ATTEMPTS_MAX: usize = 64;

/// For this long after a handshake, a Join or Welcome may belong to a second handshake that the
/// other side began at the same time. Another address in that message is then no sign that a member
/// has moved. Without this time, a host with two networks could seem to move as it joins.
const CROSSING_HANDSHAKES_FOR: Duration = Duration::from_millis(500);

/// Unanswered probes after which a member's path counts as broken, so that a handshake at another
/// address may replace it. One probe can just be lost.
const PROBES_UNTIL_BROKEN: u32 = 2;

/// The handshakes that are under way, by the session of the other side.
#[derive(Debug, Default)]
pub(crate) struct Paths {
    /// Whether the current datagram was sent to a secondary address of this host.
    pub(crate) is_secondary: bool,
    joins: BTreeMap<SessionId, SentJoin>,
    /// Until when this node calls back.
    calls: BTreeMap<SessionId, Timestamp>,
}

/// The first Join to a process.
#[derive(Debug)]
struct SentJoin {
    to: SocketAddr,
    /// When it was last repeated.
    sent: Timestamp,
    /// Until then, it excludes other paths.
    until: Timestamp,
    /// Whether a Hello of the process came after it.
    is_called_back: bool,
}

impl Paths {
    /// Records a Join to `to`, whose answer is due by `until`.
    pub(super) fn on_join_sent(
        &mut self,
        to: UnauthenticatedPeer,
        until: Timestamp,
        now: Timestamp,
    ) {
        if self.joins.len() < ATTEMPTS_MAX {
            let join = SentJoin { to: to.addr, sent: now, until, is_called_back: false };
            self.joins.entry(to.header.session).or_insert(join);
        }
        self.joins.entry(to.header.session).and_modify(|join| join.sent = now);
    }

    /// Returns when the last Join to the process of `to` was sent.
    pub(super) fn join_sent(&self, to: UnauthenticatedPeer) -> Option<Timestamp> {
        self.joins.get(&to.header.session).map(|join| join.sent)
    }

    /// Returns whether this node has sent any Join after `since`.
    pub(crate) fn has_joined_since(&self, since: Timestamp) -> bool {
        self.joins.values().any(|join| join.sent >= since)
    }

    /// Returns whether this node has just sent a Join to another address of the same process.
    pub(super) fn is_joining_elsewhere(&self, from: UnauthenticatedPeer, now: Timestamp) -> bool {
        let join = self.joins.get(&from.header.session);
        join.is_some_and(|join| join.to != from.addr && now < join.until)
    }

    pub(super) fn on_hello(&mut self, from: UnauthenticatedPeer) {
        self.joins.entry(from.header.session).and_modify(|join| join.is_called_back = true);
    }

    /// Returns whether this Join has crossed one of this node on another path, and must yield to
    /// it. The Join of the lower session wins.
    pub(super) fn loses(&self, from: UnauthenticatedPeer, cx: &Context) -> bool {
        self.is_joining_elsewhere(from, cx.now)
            && cx.outbox.session() < from.header.session
            && self.joins.get(&from.header.session).is_some_and(|join| !join.is_called_back)
    }

    /// Returns whether this Join is answered by a Hello from this host's primary address. A
    /// secondary one may float to another host. If NAT drops the Hello, a later Join is accepted.
    pub(super) fn calls_back(&mut self, from: UnauthenticatedPeer, now: Timestamp) -> bool {
        let until = now + CALL_BACK_FOR;
        self.is_secondary
            && self.calls.len() < ATTEMPTS_MAX
            && now < *self.calls.entry(from.header.session).or_insert(until)
    }

    pub(crate) fn expire(&mut self, now: Timestamp) {
        self.joins.retain(|_, join| now < join.until + ATTEMPT_MEMORY);
        self.calls.retain(|_, until| now < *until + ATTEMPT_MEMORY);
    }
}

/// Returns the member whose process this is, if it has completed a handshake at any address.
fn established_member(from: UnauthenticatedPeer, table: &Table) -> Option<&Member> {
    table.get(table.owner(from.header.session)?).filter(|member| member.is_established())
}

/// Returns whether this is just another address of a member whose known one works.
pub(super) fn is_alias(from: UnauthenticatedPeer, table: &Table) -> bool {
    established_member(from, table).is_some_and(|member| {
        let probing = member.active_watch().and_then(Watch::probing);
        member.path.source != from.addr
            && member.state.liveness == Liveness::Up
            && !member.path.may_have_moved
            && probing.is_none_or(|probing| probing.since_answer() < PROBES_UNTIL_BROKEN)
    })
}

/// Returns whether a member has come by another path than the one that it has used for a while.
pub(super) fn is_new_path(from: UnauthenticatedPeer, table: &Table, cx: &Context) -> bool {
    established_member(from, table).is_some_and(|member| {
        member.path.source != from.addr
            && cx.since(member.path.introduced) >= CROSSING_HANDSHAKES_FOR
    })
}

/// Returns whether the sender of a Welcome can tell that this node has moved. A member that has
/// only just completed its first handshake may see this node on another network than the neighbours
/// do.
pub(super) fn can_see_move(from: UnauthenticatedPeer, table: &Table, cx: &Context) -> bool {
    let is_other = |member: &Member| member.is_established() && member.path.source != from.addr;
    established_member(from, table)
        .is_some_and(|member| cx.since(member.path.introduced) >= CROSSING_HANDSHAKES_FOR)
        || cx.health.standing().0 != Standing::Connected
        || !table.neighbours().any(is_other)
}

/// Sends a question or an answer about addresses. It travels in a packet of records.
pub(crate) fn send_note(
    to: NodeId,
    note: PathNote,
    records: &Records,
    table: &Table,
    net: &mut Transport,
) {
    send::repair::records::send(to, &Packet { path: Some(note), ..records.summary() }, table, net);
}
