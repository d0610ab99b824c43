//! Hosts, their addresses, and sets of them.

use std::fmt;
use std::net::SocketAddr;

/// The most hosts in a world.
pub const HOSTS_MAX: usize = 4_096;

/// The port of all members.
const PORT: u16 = 16_180;

/// The number of a host, from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct HostId(pub(super) u16);

impl HostId {
    /// Returns the id of host `index`, which must be below [`HOSTS_MAX`].
    pub(super) fn new(index: usize) -> Self {
        Self(u16::try_from(index).unwrap_or(u16::MAX))
    }

    pub(super) const fn index(self) -> usize {
        self.0 as usize
    }
}

/// Where an address has a meaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    World,
    /// On the network of one host's containers, which has no way out.
    Internal,
    /// On one host.
    Loopback,
}

/// An address: `10.moves.number` in the world, with two bytes for the number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Address {
    /// At first, that of its host. No two hosts have the same number at a time.
    pub(super) number: u16,
    /// How often the holders of that number had moved before this address.
    pub(super) moves: u8,
    pub(super) scope: Scope,
}

impl Address {
    /// Returns the address that each host has in an inner `scope`.
    pub(super) const fn gateway(scope: Scope) -> Self {
        Self { number: 1, moves: 0, scope }
    }

    pub(super) fn is_gateway(self) -> bool {
        self.scope != Scope::World && self == Self::gateway(self.scope)
    }

    /// Returns the address of the agent at `addr`, if that belongs to this world.
    pub(super) fn of(addr: SocketAddr) -> Option<Self> {
        let SocketAddr::V4(addr) = addr else { return None };
        let (scope, moves, high, low) = match addr.ip().octets() {
            [10, moves, high, low] => (Scope::World, moves, high, low),
            [172, 17, high, low] => (Scope::Internal, 0, high, low),
            [127, 0, high, low] => (Scope::Loopback, 0, high, low),
            _ => return None,
        };
        let number = u16::from_be_bytes([high, low]);
        (addr.port() == PORT).then_some(Self { number, moves, scope })
    }

    /// Like [`of`](Self::of), for any port.
    pub(super) fn of_host(addr: SocketAddr) -> Option<Self> {
        Self::of(SocketAddr::new(addr.ip(), PORT))
    }

    pub(super) fn socket_addr(self) -> SocketAddr {
        let [high, low] = self.number.to_be_bytes();
        let ip = match self.scope {
            Scope::World => [10, self.moves, high, low],
            Scope::Internal => [172, 17, high, low],
            Scope::Loopback => [127, 0, high, low],
        };
        SocketAddr::from((ip, PORT))
    }
}

/// A host at an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Endpoint {
    pub(super) host: HostId,
    pub(super) address: Address,
}

impl Endpoint {
    /// Returns `host` at its first address.
    pub(super) const fn first(host: HostId) -> Self {
        Self { host, address: Address { number: host.0, moves: 0, scope: Scope::World } }
    }

    pub(super) fn addr(self) -> SocketAddr {
        self.address.socket_addr()
    }

    /// Gives the host an address that is new.
    pub(super) const fn move_on(&mut self) {
        self.address.moves = self.address.moves.wrapping_add(1);
    }
}

/// A set of hosts.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub(super) struct Hosts(Vec<u64>);

impl Hosts {
    pub(super) fn all(count: usize) -> Self {
        Self::of(0..count)
    }

    pub(super) fn of(indices: impl IntoIterator<Item = usize>) -> Self {
        let mut hosts = Self::default();
        indices.into_iter().for_each(|index| hosts.insert(index));
        hosts
    }

    pub(super) fn insert(&mut self, index: usize) {
        let word = index / 64;
        if word >= self.0.len() {
            self.0.resize(word + 1, 0);
        }
        if let Some(word) = self.0.get_mut(word) {
            *word |= 1 << (index % 64);
        }
    }

    pub(super) fn contains(&self, host: HostId) -> bool {
        let word = self.0.get(host.index() / 64).copied().unwrap_or(0);
        word & 1 << (host.index() % 64) != 0
    }

    /// Returns the numbers of the hosts, in rising order.
    pub(super) fn iter(&self) -> impl Iterator<Item = usize> {
        self.0.iter().enumerate().flat_map(|(place, word)| {
            (0..64).filter(move |bit| word & 1 << bit != 0).map(move |bit| place * 64 + bit)
        })
    }

    pub(super) fn len(&self) -> usize {
        self.0.iter().map(|word| word.count_ones() as usize).sum()
    }
}

impl fmt::Display for Hosts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an address can be read back, and foreign addresses are rejected.
    #[test]
    fn addresses_lead_back() {
        for (scope, moves) in [(Scope::World, 3), (Scope::Internal, 0), (Scope::Loopback, 0)] {
            let address = Address { number: 999, moves, scope };
            assert_eq!(Address::of(address.socket_addr()), Some(address));
        }
        for foreign in ["10.0.0.1:1", "192.168.0.1:16180", "[::1]:16180"] {
            assert_eq!(Address::of(foreign.parse().expect("an address")), None);
        }
    }

    /// Goal: a set contains exactly the hosts that were inserted.
    #[test]
    fn sets_hold_what_was_put_in() {
        let set = Hosts::of([0, 63, 64, 1000]);
        assert_eq!(set.iter().collect::<Vec<_>>(), [0, 63, 64, 1000]);
        assert!(set.contains(HostId(64)) && !set.contains(HostId(65)));
        assert!(!set.contains(HostId(4000)));
        assert_eq!((set.len(), Hosts::all(70).len()), (4, 70));
    }
}
