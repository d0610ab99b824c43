//! The join storm at the seeds: when a fleet starts, all its members contact the same few at once.
//!
//! To join through a seed that is behind, a joining node must get a Hello, a Join and a Pull
//! through its full socket. So the seed passes the joining node on to a member that has time, which
//! takes only the Hello. Members that have joined leave the seed alone until the join storm is
//! over. Without either rule, the row `busier-seeds-100` has false positives, and never gets a full
//! view.
//!
//! ```text
//! joiner ── Hello ──▶ seed ── Introduction ──▶ member ── Hello ──▶ joiner
//! ```

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::contacts::Purpose;
use super::join;
use crate::ident::Name;
use crate::proto::send::messages;
use crate::proto::send::transport::Transport;
use crate::proto::stats::DropReason;
use crate::proto::table::{Member, Table};
use crate::proto::timing;
use crate::proto::wait::{Wait, WaitReason};
use crate::proto::watch::Watch;
use crate::wire::{Introduction, Message};

/// A joining node is passed on only once in this time. More of its Hellos wait in the socket.
const INTRODUCED_FOR: Duration = Duration::from_secs(30);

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
pub(crate) fn spared_until(it: &Member, watch: &Watch, table: &Table, net: &Transport) -> Wait {
    // Without a table, this node cannot tell how large the join storm is, or who watches whom. The
    // test `a_node_without_a_table_spares_any_neighbour_with_a_backlog` needs that.
    if net.join.is_seeking() && !watch.backlog().is_zero() {
        let longest = timing::JOIN_STORM_MAX.of(net.cx.me.interval());
        return Wait::lasting(longest, net.cx.started(), WaitReason::NoTable);
    }
    Wait { until: ends_at(it.path.source, table, net), reason: WaitReason::JoinStorm }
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
    // The other seeds have the same crowd at their door.
    let has_time = |it: &Member| it.is_established() && !net.contacts.is_seed(it.path.source);
    let Some(member) = table.draw(1, &mut net.cx.rng, has_time).pop() else { return false };
    // The address is not proven, so forged Hellos must not cause more than a table does.
    if !net.budget.take_datagram(false, now) {
        return false;
    }
    net.introduced.set(from, now + INTRODUCED_FOR, now);
    let introduction = Introduction { incarnation: net.cx.me.incarnation(), joiner: from };
    messages::send(member, Message::Introduction(introduction), table, net);
    true
}

/// Says hello at `joiner` for a seed. It does so only once, because the address is not proven.
///
/// Even a node that is behind does so. If all members are, the joining node would otherwise stay
/// outside for as long as the overload lasts.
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
