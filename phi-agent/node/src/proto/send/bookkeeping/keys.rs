//! Remembers the keys that other agents use and this node lacks, for the operator.
//!
//! If you add a new key on `db1` and forget `web1`, then `web1` cannot open the datagrams that
//! `db1` encrypts with it. So `web1` notes the id of that key and its sender, and `phi` can say
//! which key must be copied from where.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::KeyId;

/// The most pairs of key and sender that are remembered. Any host can send any key id, so the list
/// must be bounded. A further pair evicts the oldest.
const KEYS_MAX: usize = 8;

/// A key that no datagram has had for this long is out of use. If it returns, its age begins again,
/// so that a new fault is not reported as an old one.
const UNUSED_AFTER: Duration = Duration::from_mins(10);

/// A key that this node lacks. Anyone can send any id, so it shows no more than that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UnknownKey {
    /// Its id.
    pub id: KeyId,
    /// Where its datagrams came from.
    pub from: SocketAddr,
    /// The number of datagrams.
    pub count: u64,
    /// When the last one arrived.
    pub last: Timestamp,
    /// Since when this key has been in use, by any sender.
    pub since: Timestamp,
    /// Since when this sender has tried in vain to complete a handshake. It is `None` for a member
    /// that has completed one, and so still shares another key with this node.
    pub refused_since: Option<Timestamp>,
}

/// The unknown keys that were seen last, the newest one at the end.
#[derive(Debug, Default)]
pub(crate) struct UnknownKeys(VecDeque<UnknownKey>);

impl UnknownKeys {
    /// Counts a datagram under a key that this node lacks.
    pub(crate) fn note(
        &mut self,
        id: KeyId,
        from: SocketAddr,
        is_established: bool,
        now: Timestamp,
    ) {
        // In a large cluster, the senders of one key evict each other from the list. So each takes
        // over `since` from the last sender of that key.
        let is_in_use = |key: &UnknownKey| now < key.last + UNUSED_AFTER;
        let last_use = self.0.iter().rfind(|key| key.id == id);
        let since = last_use.copied().filter(is_in_use).map_or(now, |key| key.since);
        let index = self.0.iter().position(|key| key.id == id && key.from == from);
        let known = index.and_then(|index| self.0.remove(index));
        let count = known.map_or(0, |key| key.count) + 1;
        let refused_before = known.filter(is_in_use).and_then(|key| key.refused_since);
        let refused_since = (!is_established).then(|| refused_before.unwrap_or(now));
        if self.0.len() >= KEYS_MAX {
            self.0.pop_front();
        }
        self.0.push_back(UnknownKey { id, from, count, last: now, since, refused_since });
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &UnknownKey> {
        self.0.iter()
    }

    /// Forgets the keys that this node has now.
    pub(crate) fn retain(&mut self, is_unknown: impl Fn(KeyId) -> bool) {
        self.0.retain(|key| is_unknown(key.id));
    }

    /// Records a handshake with the member at `addr`, under a key that both have.
    pub(crate) fn on_met(&mut self, addr: SocketAddr) {
        self.0.retain(|key| key.from != addr);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the last eight ids are kept, even if an unauthenticated peer sends many.
    #[test]
    fn unknown_keys_are_bounded() {
        let from = SocketAddr::from(([10, 0, 0, 1], 7));
        let mut keys = UnknownKeys::default();
        for id in (1..=20).chain([13, 13]) {
            keys.note(KeyId::from_bits(id), from, false, Timestamp::ORIGIN);
        }
        let ids: Vec<_> = keys.iter().map(|key| (key.id.to_bits(), key.count)).collect();
        let others = (14..=20).map(|id| (id, 1));
        assert_eq!(ids, others.chain([(13, 3)]).collect::<Vec<_>>());
        keys.retain(|id| id.to_bits() == 13);
        assert_eq!(keys.iter().count(), 1);
        keys.on_met(from);
        assert_eq!(keys.iter().count(), 0);
    }

    #[test]
    fn the_age_of_a_key_outlives_its_senders_but_not_a_long_pause() {
        let at = |seconds: u16| Timestamp::ORIGIN + Duration::from_secs(seconds.into());
        let mut keys = UnknownKeys::default();
        let mut note = |port, is_established, seconds| {
            keys.note(
                KeyId::from_bits(1),
                ([10, 0, 0, 1], port).into(),
                is_established,
                at(seconds),
            );
            keys.iter().last().map(|key| (key.since, key.refused_since)).unwrap()
        };
        for port in 1..=30 {
            assert_eq!(note(port, true, port), (at(1), None));
        }
        assert_eq!(note(30, false, 40), (at(1), Some(at(40))));
        assert_eq!(note(30, false, 50), (at(1), Some(at(40))));
        assert_eq!(note(30, false, 650), (at(650), Some(at(650))));
    }
}
