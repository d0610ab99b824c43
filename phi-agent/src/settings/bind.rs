//! The setting `bind`: an address, a network or an interface. With the last two, all hosts can
//! share one config file.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::str::FromStr;

use nix::net::if_::if_nametoindex;
use phi_node::internal::driver::{LocalAddr, PORT_DEFAULT};
use serde::{Deserialize, Serialize};

use super::ParseValueError;

/// The longest name of an interface (bytes).
///
/// Source: `linux/if.h`, `IFNAMSIZ` without the final NUL.
const INTERFACE_BYTES_MAX: usize = 15;

/// Where an agent listens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Bind {
    target: BindTarget,
    port: u16,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum BindTarget {
    /// With the scope of an IPv6 address. Its port is not used.
    Addr(SocketAddr),
    Network {
        ip: IpAddr,
        prefix: u8,
    },
    Interface(String),
}

impl Bind {
    /// Returns the address to listen on, if this host has one that fits. If there are several, it
    /// is the first one. An interface prefers IPv4.
    #[must_use]
    pub fn addr(&self, here: &[LocalAddr]) -> Option<SocketAddr> {
        let ip = match &self.target {
            BindTarget::Addr(addr) => {
                let mut addr = *addr;
                addr.set_port(self.port);
                return Some(addr);
            }
            BindTarget::Network { ip, prefix } => {
                let is_usable = |other: &IpAddr| ip.is_loopback() || !other.is_loopback();
                let mut ips = here.iter().map(|addr| addr.ip).filter(is_usable);
                ips.find(|other| is_in_network(*other, *ip, *prefix))?
            }
            BindTarget::Interface(name) => {
                let own = here.iter().filter(|addr| addr.interface == *name).map(|addr| addr.ip);
                let is_link_local =
                    |ip: &IpAddr| matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
                own.filter(|ip| !is_link_local(ip)).min_by_key(IpAddr::is_ipv6)?
            }
        };
        Some(SocketAddr::new(ip, self.port))
    }

    /// Returns where an agent that listens on `current` must move, if anywhere. It never leaves
    /// loopback, because it may have no key.
    pub(crate) fn successor(&self, current: SocketAddr, here: &[LocalAddr]) -> Option<SocketAddr> {
        let best = self.addr(here)?.ip();
        let same: Vec<_> = here.iter().filter(|addr| addr.ip == current.ip()).cloned().collect();
        let stays = self.addr(&same).is_some() && best.is_ipv4() == current.is_ipv4();
        let may_move = best.is_loopback() == current.ip().is_loopback();
        (may_move && !stays).then(|| SocketAddr::new(best, current.port()))
    }

    /// Returns whether this names an interface that does not exist.
    pub(crate) fn lacks_interface(&self) -> bool {
        let BindTarget::Interface(name) = &self.target else { return false };
        if_nametoindex(name.as_str()).is_err()
    }

    /// Returns whether this is an address, so that it means the same on every host.
    #[must_use]
    pub const fn is_addr(&self) -> bool {
        matches!(self.target, BindTarget::Addr(_))
    }
}

/// Returns whether the first `prefix` bits of two addresses are the same.
fn is_in_network(ip: IpAddr, network: IpAddr, prefix: u8) -> bool {
    let differing = match (ip, network) {
        (IpAddr::V4(a), IpAddr::V4(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        (IpAddr::V6(a), IpAddr::V6(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        _ => return false,
    };
    differing >= u32::from(prefix)
}

impl From<SocketAddr> for Bind {
    fn from(addr: SocketAddr) -> Self {
        Self { target: BindTarget::Addr(addr), port: addr.port() }
    }
}

impl FromStr for Bind {
    type Err = ParseValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Ok(addr) = text.parse::<SocketAddr>() {
            return Ok(addr.into());
        }
        // A port alone could mean loopback or all addresses, and a wrong guess is hard to notice.
        let wrong = || match text.trim_start_matches(':').parse() {
            Ok(port) => ParseValueError::BindPort(port),
            Err(_) => ParseValueError::Bind(text.to_owned()),
        };
        let bare = text.strip_prefix('[').and_then(|text| text.strip_suffix(']')).unwrap_or(text);
        if let Ok(ip) = bare.parse() {
            return Ok(SocketAddr::new(ip, PORT_DEFAULT).into());
        }
        let (target, port) = split_port(text).ok_or_else(wrong)?;
        if target.eq_ignore_ascii_case("localhost") {
            return Ok(SocketAddr::from((Ipv4Addr::LOCALHOST, port)).into());
        }
        let target = match target.split_once('/') {
            Some((ip, prefix)) => network(ip, prefix),
            None => interface(target),
        };
        Ok(Self { target: target.ok_or_else(wrong)?, port })
    }
}

/// Splits `PLACE:PORT`, where an IPv6 network has brackets. The port is optional.
fn split_port(text: &str) -> Option<(&str, u16)> {
    let (target, port) = match text.strip_prefix('[') {
        Some(rest) => {
            rest.split_once(']').map(|(target, rest)| (target, rest.strip_prefix(':')))?
        }
        // More than one colon without brackets is an IPv6 network without a port.
        None if text.matches(':').count() > 1 => (text, None),
        None => text.split_once(':').map_or((text, None), |(target, port)| (target, Some(port))),
    };
    Some((target, port.map_or(Some(PORT_DEFAULT), |port| port.parse().ok())?))
}

fn network(ip: &str, prefix: &str) -> Option<BindTarget> {
    let (ip, prefix): (IpAddr, u8) = (ip.parse().ok()?, prefix.parse().ok()?);
    (prefix <= if ip.is_ipv4() { 32 } else { 128 }).then_some(BindTarget::Network { ip, prefix })
}

fn interface(name: &str) -> Option<BindTarget> {
    let legal = |c: char| c.is_ascii_graphic() && !"/:[]".contains(c);
    let is_legal = (1..=INTERFACE_BYTES_MAX).contains(&name.len()) && name.chars().all(legal);
    // The agent waits for an interface that is missing. It must not wait for `7001` or `10.0.0`.
    let is_plausible = name.contains(char::is_alphabetic) || if_nametoindex(name).is_ok();
    (is_legal && is_plausible).then(|| BindTarget::Interface(name.to_owned()))
}

impl fmt::Display for Bind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let port = self.port;
        match &self.target {
            BindTarget::Addr(addr) => addr.fmt(f),
            BindTarget::Network { ip, prefix } if port == PORT_DEFAULT => {
                write!(f, "{ip}/{prefix}")
            }
            BindTarget::Network { ip: IpAddr::V6(ip), prefix } => {
                write!(f, "[{ip}/{prefix}]:{port}")
            }
            BindTarget::Network { ip, prefix } => write!(f, "{ip}/{prefix}:{port}"),
            BindTarget::Interface(name) if port == PORT_DEFAULT => f.write_str(name),
            BindTarget::Interface(name) => write!(f, "{name}:{port}"),
        }
    }
}

impl TryFrom<String> for Bind {
    type Error = ParseValueError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Bind> for String {
    fn from(bind: Bind) -> Self {
        bind.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn here() -> Vec<LocalAddr> {
        let addrs = [
            ("lo", "127.0.0.1"),
            ("eth0", "fe80::1"),
            ("eth0", "fd00::7"),
            ("eth0", "10.0.0.7"),
            ("eth0", "10.0.0.100"),
            ("eth1", "192.168.1.7"),
        ];
        let addr = |(interface, ip): (&str, &str)| LocalAddr {
            interface: interface.into(),
            ip: ip.parse().expect("legal"),
        };
        addrs.map(addr).to_vec()
    }

    /// Goal: one line in a shared file gives each host its own address.
    #[test]
    fn a_network_or_an_interface_gives_the_address_of_this_host() {
        for (text, written, addr) in [
            ("10.0.0.1:7", "10.0.0.1:7", Some("10.0.0.1:7")),
            ("10.0.0.1", "10.0.0.1:16180", Some("10.0.0.1:16180")),
            ("localhost:7001", "127.0.0.1:7001", Some("127.0.0.1:7001")),
            ("localhost", "127.0.0.1:16180", Some("127.0.0.1:16180")),
            ("::1", "[::1]:16180", Some("[::1]:16180")),
            ("[::1]", "[::1]:16180", Some("[::1]:16180")),
            ("10.0.0.0/24", "10.0.0.0/24", Some("10.0.0.7:16180")),
            ("192.168.0.0/16:7", "192.168.0.0/16:7", Some("192.168.1.7:7")),
            ("0.0.0.0/0", "0.0.0.0/0", Some("10.0.0.7:16180")),
            ("fd00::/8", "fd00::/8", Some("[fd00::7]:16180")),
            ("[fd00::/8]:7", "[fd00::/8]:7", Some("[fd00::7]:7")),
            ("10.9.0.0/24", "10.9.0.0/24", None),
            ("eth0", "eth0", Some("10.0.0.7:16180")),
            ("eth1:7", "eth1:7", Some("192.168.1.7:7")),
            ("eth9", "eth9", None),
        ] {
            let bind: Bind = text.parse().expect(text);
            assert_eq!(bind.to_string(), written);
            let found = bind.addr(&here()).map(|addr| addr.to_string());
            assert_eq!(found.as_deref(), addr, "{text}");
            assert_eq!(written.parse::<Bind>().as_ref(), Ok(&bind), "it can be read again");
        }
        for bad in ["", ":7", "10.0.0.0/33", "10.0.0/24", "eth0:x", "two words", "[::1", "a/b"] {
            assert!(bad.parse::<Bind>().is_err(), "{bad:?}");
        }
    }
}
