//! The search for members that an earlier process of this node has met.
//!
//! A saved address gets only a few hellos, because a liar may have named it. One that a handshake
//! has verified is tried for as long as its member counts. Otherwise hosts would never find each
//! other if the network comes back after them, and the seeds stay dead.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::membership::commit::Membership;
use crate::proto::send::{BACKOFF_MAX, Transport};
use crate::proto::state::Liveness;

/// The addresses whose turn it is in one beat.
const PER_BEAT: usize = 2;

/// Says hello at the next addresses.
pub(crate) fn on_beat(members: &mut Membership, net: &mut Transport) {
    if !net.cx.has(Safeguard::VerifiedAddresses) {
        return;
    }
    let mut sought = std::mem::take(&mut members.sought);
    sought.retain(|(id, _)| is_sought(*id, members));
    sought.shrink_to_fit();
    let count = PER_BEAT.min(sought.len());
    for &(_, addr) in sought.iter().take(count) {
        // Another member may have the address by now.
        if !members.is_established_at(addr)
            && net.contacts().may_send_hello(addr, BACKOFF_MAX, net.cx.now)
        {
            net.start_handshake(addr);
        }
    }
    sought.rotate_left(count);
    members.sought = sought;
}

/// Returns where this process or an earlier one has met each member that counts.
pub(super) fn verified_addresses(members: &Membership) -> BTreeMap<NodeId, SocketAddr> {
    let earlier = members.sought.iter().copied().filter(|(id, _)| is_sought(*id, members));
    let met =
        members.iter().filter(|it| it.is_established() && it.state.liveness != Liveness::Left);
    earlier.chain(met.map(|member| (member.id, member.path.source))).collect()
}

fn is_sought(id: NodeId, members: &Membership) -> bool {
    match members.get(id) {
        Some(member) => !member.is_established() && member.state.liveness != Liveness::Left,
        None => members.expected.misses(id),
    }
}
