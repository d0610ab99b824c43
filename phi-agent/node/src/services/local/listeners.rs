//! The sockets that listen at one port of this host.

use std::net::IpAddr;

/// The addresses that they are bound to. A dual-stack socket counts as both wildcards.
///
/// An empty list proves nothing: a NAT rule needs no socket, and only Linux gives such a list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Listeners(pub(crate) Vec<IpAddr>);

impl Listeners {
    /// Returns whether one of them takes connections to `ip`.
    pub(super) fn cover(&self, ip: IpAddr) -> bool {
        self.0.contains(&ip) || self.have_wildcard_for(ip)
    }

    /// Returns whether connections to `ip` go to a wildcard.
    pub(super) fn have_wildcard_for(&self, ip: IpAddr) -> bool {
        let is_wildcard =
            |bound: &IpAddr| bound.is_unspecified() && bound.is_ipv4() == ip.is_ipv4();
        !self.0.contains(&ip) && self.0.iter().any(is_wildcard)
    }

    /// Returns whether one wildcard takes the connections to both addresses.
    pub(super) fn share_wildcard(&self, first: IpAddr, second: IpAddr) -> bool {
        first.is_ipv4() == second.is_ipv4()
            && self.have_wildcard_for(first)
            && self.have_wildcard_for(second)
    }

    pub(super) fn on_loopback(&self) -> impl Iterator<Item = IpAddr> {
        self.0.iter().copied().filter(IpAddr::is_loopback)
    }
}
