//! Seeds: the addresses or host names where an agent looks for the first members.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The default port. The golden ratio φ is 1.6180.
pub const PORT_DEFAULT: u16 = 16_180;

/// The address or host name of a seed: `HOST:PORT`, or `HOST` for the default port.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Seed(SeedAddress);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SeedAddress {
    Addr(SocketAddr),
    Name { host: String, port: u16 },
}

impl FromStr for Seed {
    type Err = ParseSeedError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Ok(addr) = text.parse::<SocketAddr>() {
            return Ok(Self(SeedAddress::Addr(addr)));
        }
        let bare = text.strip_prefix('[').and_then(|text| text.strip_suffix(']')).unwrap_or(text);
        if let Ok(ip) = bare.parse::<IpAddr>() {
            return Ok(Self(SeedAddress::Addr(SocketAddr::new(ip, PORT_DEFAULT))));
        }
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) => (host, port.parse().map_err(|_| ParseSeedError)?),
            None => (text, PORT_DEFAULT),
        };
        let legal = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
        if host.is_empty() || host.len() > 253 || port == 0 || !host.bytes().all(legal) {
            return Err(ParseSeedError);
        }
        Ok(Self(SeedAddress::Name { host: host.to_owned(), port }))
    }
}

impl TryFrom<String> for Seed {
    type Error = ParseSeedError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Seed> for String {
    fn from(seed: Seed) -> Self {
        seed.to_string()
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            SeedAddress::Addr(addr) => addr.fmt(f),
            SeedAddress::Name { host, port } => write!(f, "{host}:{port}"),
        }
    }
}

/// The text is not a valid seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("expected HOST:PORT, such as db1.example.net:{PORT_DEFAULT} or [::1]:{PORT_DEFAULT}")]
pub struct ParseSeedError;

impl Seed {
    /// Returns the address, or `None` for a host name.
    #[must_use]
    #[doc(hidden)]
    pub const fn addr(&self) -> Option<SocketAddr> {
        match &self.0 {
            SeedAddress::Addr(addr) => Some(*addr),
            SeedAddress::Name { .. } => None,
        }
    }

    /// Returns the host name and the port, or `None` for an address.
    pub(crate) fn name(&self) -> Option<(&str, u16)> {
        match &self.0 {
            SeedAddress::Addr(_) => None,
            SeedAddress::Name { host, port } => Some((host, *port)),
        }
    }
}

/// Returns whether a socket bound to `local` can send to `addr`.
///
/// From a loopback address, it reaches only its own host. IPv4 and IPv6 do not reach each other.
#[must_use]
pub fn reaches(local: SocketAddr, addr: SocketAddr) -> bool {
    local.is_ipv4() == addr.is_ipv4() && (!local.ip().is_loopback() || addr.ip().is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: all ways to write a seed are understood, and anything else is rejected.
    #[test]
    fn seeds_are_parsed_in_every_form() {
        for (text, shown) in [
            ("10.0.0.1:7", "10.0.0.1:7"),
            ("10.0.0.1", "10.0.0.1:16180"),
            ("[::1]:7", "[::1]:7"),
            ("[::1]", "[::1]:16180"),
            ("[fe80::1%2]:7", "[fe80::1%2]:7"),
            ("::1", "[::1]:16180"),
            ("db-1.example.net:80", "db-1.example.net:80"),
            ("db1", "db1:16180"),
        ] {
            assert_eq!(text.parse::<Seed>().map(|seed| seed.to_string()).as_deref(), Ok(shown));
        }
        for bad in ["", ":1", "a:b", "a:0", "a:70000", "a b:1", "http://a:1", "::1:x"] {
            assert_eq!(bad.parse::<Seed>(), Err(ParseSeedError), "{bad:?}");
        }
    }
}
