//! Keeps a node from filling the kernel's neighbour (ARP) table with new addresses.
//!
//! When `web1` joins a subnet of 2,000 members, it wants to send each a *hello*, which begins a
//! handshake. It also answers each hello that it gets with a *challenge*. Linux needs an entry in
//! its neighbour table for each such address. If that table is full, no program on `web1` can reach
//! a new address.
//!
//! So at most 512 new IP addresses get a hello or a challenge in any 5 s. This limit keeps hosts
//! that do not answer from filling the table. A host that answers holds its entry for 20 to 50 s,
//! so a subnet with more members than entries needs a larger table.
//!
//! Agents use the `usual` value of each limit below, and the comments describe that. Only the
//! simulator uses `shrunk`, so that a few dozen members behave like hundreds.

use std::collections::{BTreeSet, VecDeque};
use std::net::IpAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::config::{Safeguards, SizeLimit};

/// The entries that Linux's neighbour table has by default (`gc_thresh3`). A smaller cluster cannot
/// fill it, so there an address stops counting against the limits when its handshake is complete.
const NEIGHBOUR_TABLE_ENTRIES: SizeLimit = SizeLimit { usual: 1_024, shrunk: 32 };

/// How long a contacted address counts against the limits below. Linux frees an entry only 5 s
/// after its last use, so with a shorter time, the entries would pile up.
pub(crate) const WINDOW: Duration = Duration::from_secs(5);

/// The most new addresses in one [`WINDOW`] for hellos, and the most for challenges. With the usual
/// values, the two together fill half of the neighbour table. The two limits are separate, so that
/// a flood of unauthenticated peers cannot keep a node from its *seeds*, the configured addresses
/// through which it joins.
const ADDRESSES_PER_KIND: SizeLimit = SizeLimit { usual: 256, shrunk: 28 };

/// The most new addresses in one [`WINDOW`] for hellos that can wait, such as those to members that
/// others have reported. The code calls such catching up *repair*. It must not use up
/// [`ADDRESSES_PER_KIND`], or this node could not contact its seeds, or the members that exchange
/// heartbeats with it.
pub(crate) const REPAIR_MAX: SizeLimit = SizeLimit { usual: 224, shrunk: 16 };

/// The addresses that were contacted lately.
#[derive(Debug, Default)]
pub(crate) struct Addresses {
    /// Says whether the limits are shrunk.
    safeguards: Safeguards,
    /// All addresses in the two queues below.
    recent: BTreeSet<IpAddr>,
    /// The addresses that got a hello, each with the time at which it stops counting.
    contacted: VecDeque<(Timestamp, IpAddr)>,
    /// The addresses that got a challenge, each with the time at which it stops counting.
    challenged: VecDeque<(Timestamp, IpAddr)>,
}

impl Addresses {
    pub(crate) fn new(safeguards: Safeguards) -> Self {
        Self { safeguards, ..Self::default() }
    }

    /// Returns whether `ip` may get a hello now, and counts it.
    pub(crate) fn take_hello(&mut self, ip: IpAddr, now: Timestamp) -> bool {
        self.expire(now);
        take(
            &mut self.contacted,
            self.safeguards.limit(ADDRESSES_PER_KIND),
            &mut self.recent,
            ip,
            now,
        )
    }

    /// Returns whether `ip` may get a challenge now, and counts it.
    pub(crate) fn take_challenge(&mut self, ip: IpAddr, now: Timestamp) -> bool {
        self.expire(now);
        take(
            &mut self.challenged,
            self.safeguards.limit(ADDRESSES_PER_KIND),
            &mut self.recent,
            ip,
            now,
        )
    }

    /// Records a completed handshake at `ip`. If all `members` fit into the neighbour table, a
    /// slower pace would save no entry, so the address stops counting at once. The simulator's row
    /// `form-1000` needs that.
    pub(crate) fn on_proven(&mut self, ip: IpAddr, members: usize) {
        if members < self.safeguards.limit(NEIGHBOUR_TABLE_ENTRIES) && self.recent.remove(&ip) {
            self.contacted.retain(|(_, other)| *other != ip);
            self.challenged.retain(|(_, other)| *other != ip);
        }
    }

    /// Returns when the next hello that can wait may go to a new address.
    pub(crate) fn free_at(&self, now: Timestamp) -> Timestamp {
        let blocking = self.contacted.iter().rev().nth(self.safeguards.limit(REPAIR_MAX) - 1);
        blocking.map_or(now, |(until, _)| now.max(*until))
    }

    fn expire(&mut self, now: Timestamp) {
        for queue in [&mut self.contacted, &mut self.challenged] {
            while let Some((_, ip)) = queue.front().filter(|(until, _)| *until <= now) {
                self.recent.remove(ip);
                queue.pop_front();
            }
        }
    }
}

fn take(
    queue: &mut VecDeque<(Timestamp, IpAddr)>,
    room: usize,
    recent: &mut BTreeSet<IpAddr>,
    ip: IpAddr,
    now: Timestamp,
) -> bool {
    if queue.len() < room && recent.insert(ip) {
        queue.push_back((now + WINDOW, ip));
    }
    recent.contains(&ip)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_handshake_makes_room_only_if_all_members_fit_into_the_neighbour_table() {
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
