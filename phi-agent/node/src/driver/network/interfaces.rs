//! The addresses of this host, as its network interfaces have them.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

use crate::driver::system;
use crate::proto::Node;
use crate::services::{AgentAddress, HostAddresses};

/// An address of this host.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_structs, reason = "an address and its interface")]
pub struct LocalAddr {
    /// The name of the interface, such as `eth0`.
    pub interface: String,
    /// The address.
    pub ip: IpAddr,
}

/// What a socket can send to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reach {
    pub(crate) local: SocketAddr,
    /// Whether it has all IPv6 addresses next to `0.0.0.0`.
    pub(crate) is_dual_stack: bool,
}

/// Undoes the mapping of IPv4 addresses into IPv6, which a dual-stack socket applies.
pub(crate) fn unmapped(mut addr: SocketAddr) -> SocketAddr {
    addr.set_ip(addr.ip().to_canonical());
    addr
}

/// Returns all addresses of this host, in the order of the kernel. The first address of an
/// interface comes first.
#[must_use]
pub fn local_addrs() -> Vec<LocalAddr> {
    let interfaces = system::addresses().inspect_err(|error| {
        log!(warn, %error, "Cannot list the network interfaces of this host");
    });
    interfaces.into_iter().flatten().map(|(interface, ip)| LocalAddr { interface, ip }).collect()
}

/// Returns the address of this host that `peer` sees. No datagram is sent.
pub(crate) fn source_for(peer: SocketAddr) -> Option<IpAddr> {
    let any: IpAddr =
        if peer.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect(peer).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// Returns where members reach `node`, whose socket is bound to `bound`. Only a node that has asked
/// to join is told, so a seed must find out itself.
pub(crate) fn own_addr(node: &Node, bound: SocketAddr) -> Option<SocketAddr> {
    node.addr().or_else(|| {
        let peer = typical_peer(node)?;
        let ip = if bound.ip().is_unspecified() { source_for(peer)? } else { bound.ip() };
        Some(SocketAddr::new(ip, bound.port()))
    })
}

/// Returns the address of a member, on another host if there is any.
fn typical_peer(node: &Node) -> Option<SocketAddr> {
    let peers = || node.members().map(|member| member.addr);
    peers().find(|peer| !peer.ip().is_loopback()).or_else(|| peers().next())
}

/// Returns the addresses at which a service of this host may listen.
pub(crate) fn host_addresses(node: &Node, bound: SocketAddr) -> HostAddresses {
    let listed = system::addresses();
    let error = listed.as_ref().err().map(ToString::to_string);
    // kube-proxy gives each node the addresses of all Services, which lead to other hosts.
    let all = listed.into_iter().flatten().filter(|(interface, _)| interface != "kube-ipvs0");
    let all: Vec<_> = all.map(|(_, ip)| ip).collect();
    let known_as = own_addr(node, bound).map(|addr| addr.ip());
    // What others call this host may be a gateway, whose ports say nothing about this host.
    let own = known_as.filter(|ip| all.contains(ip));
    let bound_to = Some(bound.ip()).filter(|ip| !ip.is_unspecified());
    let ip = own.or(bound_to).or_else(|| source_for(typical_peer(node)?));
    let advertises = node.config().identity.advertise.is_some();
    let agent =
        |ip| AgentAddress { ip, is_translated: advertises || known_as.is_some_and(|it| it != ip) };
    HostAddresses { agent: ip.map(agent), all, error }
}

/// Returns whether a datagram to `addr` comes back to the socket that is bound to `local`.
///
/// Debian gives each host the address 127.0.1.1 for its own name. So a loopback address with the
/// same port is this agent, too.
pub(crate) fn is_self(local: SocketAddr, addr: SocketAddr, here: &[LocalAddr]) -> bool {
    let is_here = || here.iter().any(|known| known.ip == addr.ip());
    addr.port() == local.port()
        && (addr.ip() == local.ip()
            || addr.ip().is_loopback() && !local.ip().is_loopback()
            || local.ip().is_unspecified() && is_here())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the kernel says from which address this host reaches itself.
    #[test]
    fn the_source_depends_on_the_peer() {
        let peer = SocketAddr::from(([127, 0, 0, 1], 9));
        assert_eq!(source_for(peer), Some(peer.ip()));
    }

    /// Goal: an agent finds its own address among seeds that all hosts share.
    #[test]
    fn an_agent_knows_its_own_address() {
        let here = [LocalAddr { interface: "eth0".into(), ip: [10, 0, 0, 1].into() }];
        for (local, addr, expected) in [
            ("10.0.0.1:7", "10.0.0.1:7", true),
            ("10.0.0.1:7", "10.0.0.1:8", false),
            ("10.0.0.1:7", "127.0.1.1:7", true),
            ("10.0.0.1:7", "10.0.0.2:7", false),
            ("0.0.0.0:7", "10.0.0.1:7", true),
            ("0.0.0.0:7", "10.0.0.2:7", false),
            ("127.0.0.1:7", "127.0.0.2:7", false),
        ] {
            let [local_addr, seed] = [local, addr].map(|addr| addr.parse().expect("legal"));
            assert_eq!(is_self(local_addr, seed, &here), expected, "{local} {addr}");
        }
        assert!(local_addrs().iter().any(|addr| addr.ip.is_loopback()), "{:?}", local_addrs());
    }
}
