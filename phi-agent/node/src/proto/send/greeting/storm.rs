//! Relieves the seeds in a *join storm*: when a fleet starts, all its hosts contact the same few.
//!
//! Suppose that 1,000 hosts boot at once, and the socket of their *seed* `db1`, through which they
//! are configured to join, overflows. To join through `db1`, `web7` would have to get three
//! messages through that socket: a Hello and a Join for the handshake, and a Pull for the table of
//! members. Two rules help:
//!
//! - `db1` hands `web7` over to a member that has time. Only the Hello must then reach `db1`.
//! - Members that have joined leave a silent `db1` alone until the join storm is over.
//!
//! Without either rule, the simulator's scenario `busier-seeds-100` declares healthy members down,
//! and never gets all members to know each other.
//!
//! ```text
//! joiner ── Hello ──▶ seed ── Introduction ──▶ member ── Hello ──▶ joiner
//! ```

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::Name;
use crate::proto::send::bookkeeping::contacts::Purpose;
use crate::proto::send::bookkeeping::join;
use crate::proto::send::messages;
use crate::proto::send::transport::Transport;
use crate::proto::stats::DropReason;
use crate::proto::table::{Member, Table};
use crate::proto::timing;
use crate::proto::wait::{Wait, WaitReason};
use crate::proto::watch::Watch;
use crate::wire::{Introduction, Message};

/// A joining node is handed over only once in this time. More of its Hellos are probably waiting in
/// the socket, and each would cause another introduction.
const HANDOVER_SPACING: Duration = Duration::from_secs(30);

/// Returns until when it is normal that the process at `addr` does not answer this node.
pub(crate) fn ends_at(addr: SocketAddr, table: &Table, net: &Transport) -> Timestamp {
    if !net.contacts.is_seed(addr) {
        return Timestamp::ORIGIN;
    }
    join::storm_end(table, &net.cx)
}

/// Returns until when the silence of a neighbour says nothing, if it may not watch this node.
///
/// If its host dies meanwhile, its silence timeout starts only then. An ICMP refusal or another
/// observer's accusation ends the exemption early.
pub(crate) fn spared_until(
    neighbour: &Member,
    watch: &Watch,
    table: &Table,
    net: &Transport,
) -> Wait {
    // Without a table, this node cannot tell how large the join storm is, or who watches whom. The
    // test `a_node_without_a_table_spares_any_neighbour_with_a_backlog` needs that.
    if net.join.is_seeking() && !watch.backlog().is_zero() {
        let longest = timing::JOIN_STORM_MAX.of(net.cx.me.interval());
        return Wait::lasting(longest, net.cx.started(), WaitReason::NoTable);
    }
    Wait { until: ends_at(neighbour.path.source, table, net), reason: WaitReason::JoinStorm }
}

/// Handles the Hello of a node that wants to join `cluster`. Returns whether another member was
/// asked to contact it, in place of an answer.
///
/// NAT may drop that member's Hello. So the next Hellos of the joining node are handled as usual.
pub(crate) fn pass_on(
    from: SocketAddr,
    cluster: &Name,
    table: &Table,
    net: &mut Transport,
) -> bool {
    let now = net.cx.now;
    if !net.budget.is_behind(now)
        || *cluster != net.cx.me.config().cluster
        || net.introduced.holds(&from, now)
    {
        return false;
    }
    // The other seeds are as busy as this one.
    let has_time =
        |member: &Member| member.is_established() && !net.contacts.is_seed(member.path.source);
    let Some(member) = table.draw(1, &mut net.cx.rng, has_time).pop() else { return false };
    // The address may be forged, so an introduction uses the same budget as a page of the table.
    if !net.budget.take_datagram(false, now) {
        return false;
    }
    net.introduced.set(from, now + HANDOVER_SPACING, now);
    let introduction = Introduction { incarnation: net.cx.me.incarnation(), joiner: from };
    messages::send(member, Message::Introduction(introduction), table, net);
    true
}

/// Says hello at `joiner` for a seed. It does so only once, because the address is not proven.
///
/// Even a node that is behind with its datagrams says hello. If all members are behind, the joining
/// node could not get in for as long as the overload lasts.
pub(crate) fn on_introduction(
    joiner: SocketAddr,
    table: &Table,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let now = net.cx.now;
    if net.addresses.free_at(now) > now {
        return Err(DropReason::Busy);
    }
    if !table.is_established_at(joiner) && net.contacts.add(joiner, Purpose::Unproven, now) {
        net.start_handshake(joiner);
    }
    Ok(())
}

/// Returns whether `addr` is silent although no join storm can have delayed its answer.
pub(crate) fn stays_silent(addr: SocketAddr, table: &Table, net: &Transport) -> bool {
    net.contacts().is_silent(addr) && net.cx.now >= ends_at(addr, table, net)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::*;
    use crate::wire::Kind;

    fn peer(number: u16) -> SocketAddr {
        ([192, 0, 2, 1], number).into()
    }

    fn kinds(net: &mut Transport) -> Vec<Kind> {
        drain(net).0.iter().map(Message::kind).collect()
    }

    #[test]
    fn only_a_busy_node_passes_on_and_only_a_joiner_of_its_cluster_once() {
        let (members, mut net) = layers(3);
        let cluster = net.cx.me.config().cluster.clone();
        let passes_on =
            |port, cluster, net: &mut Transport| pass_on(peer(port), cluster, &members, net);
        assert!(!passes_on(1, &cluster, &mut net), "it has time");
        net.on_datagram(NOW - Duration::from_millis(500));
        let foreign = "other".parse().unwrap();
        let passed = [&foreign, &cluster, &cluster].map(|cluster| passes_on(1, cluster, &mut net));
        assert_eq!((passed, kinds(&mut net)), ([false, true, false], vec![Kind::Introduction]));
        let forged = (2..9_999).filter(|port| passes_on(*port, &cluster, &mut net));
        assert_eq!(forged.count(), 255);
    }

    #[test]
    fn a_node_without_a_table_spares_any_neighbour_with_a_backlog() {
        let (members, mut net) = layers(3);
        let member = members.get(id(1)).unwrap();
        let mut watch = Watch::new(member.interval, &config(0).detection);
        watch.record_handshake(Duration::from_secs(2));
        let minute = NOW + Duration::from_secs(60);
        assert_eq!(spared_until(member, &watch, &members, &net).until, minute);
        net.join.on_table(id(2), NOW);
        assert_eq!(spared_until(member, &watch, &members, &net).until, Timestamp::ORIGIN);
    }

    #[test]
    fn an_introduced_address_gets_one_hello_even_from_a_busy_node() {
        for backlog in [Duration::ZERO, Duration::from_millis(500)] {
            let (members, mut net) = layers(3);
            net.on_datagram(NOW - backlog);
            assert_eq!(net.budget.is_behind(NOW), !backlog.is_zero());
            for addr in [peer(1), peer(1), presence(2).addr] {
                assert_eq!(on_introduction(addr, &members, &mut net), Ok(()));
            }
            assert_eq!(kinds(&mut net), [Kind::Hello]);
            assert!(!net.cx.timers.contains(crate::proto::context::Timer::Contact(peer(1))));
        }
    }
}
