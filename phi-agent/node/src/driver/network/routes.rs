//! Which address of this host each peer knows, so that datagrams leave from there.
//!
//! An agent that listens on all addresses would otherwise send from the one that the kernel
//! prefers. The peer would not recognise it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use phi_core::Timestamp;

use super::interfaces::source_for;
use super::socket::Arrival;
use crate::proto::{MembersMax, Node};
use crate::wire::{Header, Kind};

/// The most peers that are remembered, twice as many as there can be members.
const PEERS_MAX: usize = 2 * MembersMax::MAX;

/// How long an address counts as primary before the kernel is asked again.
const PRIMARY_FOR: Duration = Duration::from_secs(1);

/// The address of this host in the last handshake with each peer.
#[derive(Debug, Default)]
pub(crate) struct Routes {
    by_peer: BTreeMap<SocketAddr, IpAddr>,
    /// The address that the kernel preferred last, and until when that counts.
    primary: Option<(IpAddr, Timestamp)>,
}

impl Routes {
    /// Returns whether this is a Join to another address than the kernel would answer from.
    pub(crate) fn is_secondary(&mut self, arrival: Arrival, bytes: &[u8]) -> bool {
        let Some(own) = arrival.to.filter(|_| kind(bytes) == Some(Kind::Join)) else {
            return false;
        };
        if self.primary.is_some_and(|(ip, until)| ip == own && arrival.at < until) {
            return false;
        }
        let until = arrival.at + PRIMARY_FOR;
        self.primary = source_for(arrival.from).map(|ip| (ip, until));
        self.primary.is_some_and(|(ip, _)| ip != own)
    }

    /// Returns the address that `bytes` must leave from, unless the kernel may choose. `cause` is
    /// the datagram that the node has just handled.
    pub(crate) fn source(
        &mut self,
        (peer, bytes): (SocketAddr, &[u8]),
        cause: Option<Arrival>,
        node: &Node,
    ) -> Option<IpAddr> {
        let asked = cause.filter(|cause| cause.from == peer).and_then(|cause| cause.to);
        match asked.and_then(|own| Some((own, kind(bytes)?))) {
            Some((_, Kind::Hello)) if node.config().identity.advertise.is_none() => None,
            Some((own, Kind::Challenge | Kind::Refused)) => Some(own),
            Some((own, Kind::Join | Kind::Welcome)) => {
                self.note(peer, own, node);
                Some(own)
            }
            _ => self.by_peer.get(&peer).copied(),
        }
    }

    fn note(&mut self, peer: SocketAddr, own: IpAddr, node: &Node) {
        if self.by_peer.len() >= PEERS_MAX && !self.by_peer.contains_key(&peer) {
            let members: BTreeSet<SocketAddr> = node.members().map(|it| it.path.source).collect();
            self.by_peer.retain(|peer, _| members.contains(peer));
        }
        self.by_peer.insert(peer, own);
    }
}

fn kind(bytes: &[u8]) -> Option<Kind> {
    Header::parse(bytes).ok().map(|header| header.kind)
}
