//! Keeps trying the saved addresses of other members after a restart, until they answer.
//!
//! After a power cut, `web1` and `web2` boot before their switch, and their *seed*, the host
//! through which they are configured to join, stays dead. A saved address normally gets only a few
//! *hellos*, or offers of a handshake, because a liar may have named it. So the two would have
//! given up when the network comes back, and would never find each other. An address that a
//! handshake has verified before the restart is therefore tried for as long as its member counts
//! against the majority.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::membership::commit::Membership;
use crate::proto::send::{BACKOFF_MAX, Transport};
use crate::proto::state::Liveness;

/// The addresses that get a hello in one heartbeat interval, at most. The search can last for days,
/// so its traffic must not grow with the number of absent members.
const ADDRESSES_PER_BEAT: usize = 2;

/// Says hello at the next addresses.
pub(crate) fn on_beat(members: &mut Membership, net: &mut Transport) {
    if !net.cx.has(Safeguard::VerifiedAddresses) {
        return;
    }
    let mut sought = std::mem::take(&mut members.sought);
    sought.retain(|(id, _)| is_sought(*id, members));
    sought.shrink_to_fit();
    let count = ADDRESSES_PER_BEAT.min(sought.len());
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

/// Returns the address at which this process or an earlier one has completed a handshake with each
/// member that counts.
pub(super) fn verified_addresses(members: &Membership) -> BTreeMap<NodeId, SocketAddr> {
    let earlier = members.sought.iter().copied().filter(|(id, _)| is_sought(*id, members));
    let established = members
        .iter()
        .filter(|member| member.is_established() && member.state.liveness != Liveness::Left);
    earlier.chain(established.map(|member| (member.id, member.path.source))).collect()
}

/// Returns whether `id` still counts, and has had no handshake with this process.
fn is_sought(id: NodeId, members: &Membership) -> bool {
    match members.get(id) {
        Some(member) => !member.is_established() && member.state.liveness != Liveness::Left,
        None => members.expected.misses(id),
    }
}
