//! At most 512 new IP addresses get a hello or a challenge in any 5 s.
//!
//! If Linux's neighbour table is full, no program on the host can reach a new address. This limit
//! keeps hosts that do not answer from filling it. A host that answers holds its entry for 20 to
//! 50 s, so a subnet with more members than entries needs a larger table.

use std::collections::{BTreeSet, VecDeque};
use std::net::IpAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::config::{Safeguards, SizeLimit};

/// The entries of that table by default (`gc_thresh3`).
const NEIGHBOUR_TABLE: SizeLimit = SizeLimit { usual: 1_024, shrunk: 32 };

/// How long an address counts.
pub(crate) const WINDOW: Duration = Duration::from_secs(5);

/// The most addresses for hellos, and the most for challenges. Each has its own half, so that
/// unauthenticated peers cannot keep a node from its seeds.
const HALF: SizeLimit = SizeLimit { usual: 256, shrunk: 28 };

/// The most addresses for the hellos of repair. The rest is left for seeds and neighbours.
pub(crate) const REPAIR_MAX: SizeLimit = SizeLimit { usual: 224, shrunk: 16 };

/// The addresses that were contacted lately.
#[derive(Debug, Default)]
pub(crate) struct Addresses {
    /// Says whether the limits are shrunk.
    safeguards: Safeguards,
    recent: BTreeSet<IpAddr>,
    contacted: VecDeque<(Timestamp, IpAddr)>,
    challenged: VecDeque<(Timestamp, IpAddr)>,
}

impl Addresses {
    pub(crate) fn new(safeguards: Safeguards) -> Self {
        Self { safeguards, ..Self::default() }
    }

    /// Returns whether `ip` may get a hello now, and counts it.
    pub(crate) fn take_hello(&mut self, ip: IpAddr, now: Timestamp) -> bool {
        self.expire(now);
        take(&mut self.contacted, self.safeguards.limit(HALF), &mut self.recent, ip, now)
    }

    /// Returns whether `ip` may get a challenge now, and counts it.
    pub(crate) fn take_challenge(&mut self, ip: IpAddr, now: Timestamp) -> bool {
        self.expire(now);
        take(&mut self.challenged, self.safeguards.limit(HALF), &mut self.recent, ip, now)
    }

    /// Records a handshake at `ip`. If all `members` fit into the neighbour table, a slower pace
    /// would save no entry, so the address makes room for the next one. The row `form-1000` needs
    /// that.
    pub(crate) fn on_proven(&mut self, ip: IpAddr, members: usize) {
        if members < self.safeguards.limit(NEIGHBOUR_TABLE) && self.recent.remove(&ip) {
            self.contacted.retain(|(_, other)| *other != ip);
            self.challenged.retain(|(_, other)| *other != ip);
        }
    }

    /// Returns when repair may say hello at one more address.
    pub(crate) fn free_at(&self, now: Timestamp) -> Timestamp {
        let blocking = self.contacted.iter().rev().nth(self.safeguards.limit(REPAIR_MAX) - 1);
        blocking.map_or(now, |(until, _)| now.max(*until))
    }

    fn expire(&mut self, now: Timestamp) {
        for half in [&mut self.contacted, &mut self.challenged] {
            while let Some((_, ip)) = half.front().filter(|(until, _)| *until <= now) {
                self.recent.remove(ip);
                half.pop_front();
            }
        }
    }
}

fn take(
    half: &mut VecDeque<(Timestamp, IpAddr)>,
    room: usize,
    recent: &mut BTreeSet<IpAddr>,
    ip: IpAddr,
    now: Timestamp,
) -> bool {
    if half.len() < room && recent.insert(ip) {
        half.push_back((now + WINDOW, ip));
    }
    recent.contains(&ip)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_handshake_frees_its_place_only_if_all_members_fit_into_the_neighbour_table() {
        for (members, expected) in [(1_023, 999), (1_024, 256)] {
            let mut addresses = Addresses::default();
            let contacted = (0..999_u32).filter(|number| {
                let ip = IpAddr::from(number.to_be_bytes());
                let is_contacted = addresses.take_hello(ip, Timestamp::ORIGIN);
                addresses.on_proven(ip, members);
                is_contacted
            });
            assert_eq!(contacted.count(), expected);
        }
    }

    #[test]
    fn at_most_512_addresses_are_new_in_five_seconds() {
        let (mut addresses, now) = (Addresses::default(), Timestamp::ORIGIN);
        let ip = |number: u32| IpAddr::from(number.to_be_bytes());
        assert_eq!((0..999).filter(|n| addresses.take_challenge(ip(*n), now)).count(), 256);
        assert_eq!(addresses.free_at(now), now, "a flood leaves room for hellos");
        assert_eq!((999..1_999).filter(|n| addresses.take_hello(ip(*n), now)).count(), 256);
        assert!(addresses.take_hello(ip(0), now), "it is not new");
        let later = now + WINDOW;
        assert_eq!(addresses.free_at(now), later);
        assert!(addresses.take_hello(ip(5_000), later));
    }
}
