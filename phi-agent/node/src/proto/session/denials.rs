//! Decides whether this node must give up its id, because members say that another process has it.
//!
//! The state directory of `web3` was copied to `web4`. A member that knows the process on `web3`
//! refuses the handshake of `web4`. That is a *denial*, and `web4` should then take a new id.
//!
//! But one liar must not make a member give up its identity. So two hosts must deny it, unless no
//! neighbour accepts this node. If some members accept each process, the one with the lower
//! *session*, the number that identifies a process, keeps the id.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

/// How long a denial counts. It must expire, so that denials from different times do not add up to
/// two hosts. But it must last until the next one, and the attempts to join through a configured
/// address are up to 5.75 s apart.
const DENIAL_LIFETIME: Duration = Duration::from_secs(7);

/// How long a single host must keep denying before this node believes it, if no neighbour accepts
/// this node. The operator is also told only then. The other process may take a new id first, and
/// without the wait, this node would give up its own needlessly.
const SINGLE_DENIAL_WAIT: Duration = Duration::from_secs(1);

/// How long the process with the lower session ignores the denials of members that it knows only
/// from reports. The other process has this long to give way first, so that not both take a new id.
const HEAD_START: Duration = Duration::from_secs(3);

/// The most addresses whose denial is remembered, so that a flood of denials takes bounded memory.
const DENIALS_MAX: usize = 64;

/// The denials of the last seconds.
#[derive(Debug, Default)]
pub(crate) struct Denials {
    by: BTreeMap<SocketAddr, Denial>,
    /// Since when this node waits for the other process to give way.
    waits_since: Option<Timestamp>,
    /// Earlier denials are about the identity that this node had before.
    counts_from: Timestamp,
}

#[derive(Clone, Copy, Debug)]
struct Denial {
    first: Timestamp,
    last: Timestamp,
    /// This node has the lower session. If members accept both processes, it keeps the identity.
    is_first: bool,
}

impl Denial {
    fn lasts(&self, now: Timestamp) -> bool {
        now >= self.first + SINGLE_DENIAL_WAIT
    }
}

impl Denials {
    /// Returns an empty list, for a node that takes a new identity now. Denials of the old identity
    /// may still be on their way, so none counts for a moment.
    pub(crate) fn after_renewal(now: Timestamp) -> Self {
        Self { counts_from: now + SINGLE_DENIAL_WAIT, ..Self::default() }
    }

    /// Records that the member at `addr` denies this node its identity.
    pub(crate) fn add(&mut self, addr: SocketAddr, is_first: bool, now: Timestamp) {
        if now < self.counts_from {
            return;
        }
        self.by.retain(|_, denial| now < denial.last + DENIAL_LIFETIME);
        if self.by.len() < DENIALS_MAX || self.by.contains_key(&addr) {
            let first = self.by.get(&addr).map_or(now, |denial| denial.first);
            self.by.insert(addr, Denial { first, last: now, is_first });
        }
    }

    /// Returns whether the process with the higher session has had its time to give way.
    pub(crate) fn has_waited(&mut self, now: Timestamp) -> bool {
        now >= *self.waits_since.get_or_insert(now) + HEAD_START
    }

    /// Records that the member at `addr` accepts this node.
    pub(crate) fn remove(&mut self, addr: SocketAddr) {
        self.by.remove(&addr);
    }

    pub(crate) fn contains(&self, addr: SocketAddr) -> bool {
        self.by.contains_key(&addr)
    }

    /// Returns whether the member at `addr` has denied for a while. Until then, the other process
    /// may give way.
    pub(crate) fn lasts(&self, addr: SocketAddr, now: Timestamp) -> bool {
        self.by.get(&addr).is_some_and(|denial| denial.lasts(now))
    }

    /// Returns whether this node must take a new identity. `accepting` is the number of neighbours
    /// that accept it.
    ///
    /// With exactly two other members, each clone may be accepted by one and denied by the other.
    /// Both then keep the id, and report the refusal.
    pub(crate) fn decide(&self, accepting: usize, now: Timestamp) -> bool {
        // A single host can have many ports. Only in tests, many members share one.
        let host = |addr: &SocketAddr| (addr.ip(), addr.ip().is_loopback().then_some(addr.port()));
        let has_two = self.by.keys().map(host).collect::<BTreeSet<_>>().len() >= 2;
        match accepting {
            0 => has_two || self.by.values().any(|denial| denial.lasts(now)),
            1 => has_two,
            _ => has_two && self.by.values().all(|denial| !denial.is_first),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(milliseconds: u64) -> Timestamp {
        Timestamp::from_nanos(milliseconds * 1_000_000)
    }

    /// Goal: one host never makes an accepted member give up its identity, on any number of ports.
    #[test]
    fn one_host_is_not_enough() {
        let mut denials = Denials::default();
        for time in 0..100 {
            let port = u16::try_from(time).expect("small");
            denials.add(SocketAddr::from(([10, 0, 0, 1], port)), false, at(time * 100));
            assert!(!denials.decide(1, at(time * 100)));
        }
        assert!(denials.by.len() <= DENIALS_MAX);
        denials.add(SocketAddr::from(([10, 0, 0, 2], 1)), false, at(10_000));
        assert!(denials.decide(1, at(10_000)));
        denials.remove(SocketAddr::from(([10, 0, 0, 2], 1)));
        assert!(!denials.decide(1, at(10_000)));
    }

    /// Goal: a process that no member accepts gives way, to a single host only after a second.
    #[test]
    fn a_process_without_friends_gives_way() {
        let (mut denials, by) = (Denials::default(), SocketAddr::from(([10, 0, 0, 1], 1)));
        denials.add(by, true, at(0));
        assert!(!denials.decide(0, at(999)));
        assert!(denials.decide(0, at(1_000)));
    }

    /// Goal: if members accept both processes, the one with the lower session stays.
    #[test]
    fn the_lower_session_stays() {
        for is_first in [true, false] {
            let mut denials = Denials::default();
            for host in 1..4 {
                denials.add(SocketAddr::from(([10, 0, 0, host], 1)), is_first, at(0));
            }
            assert_eq!(denials.decide(2, at(0)), !is_first);
        }
    }
}
