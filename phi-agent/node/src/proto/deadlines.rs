//! Provides a set whose entries expire, for rules such as "not again within a second".
//!
//! When `web1` has sent its table of members to `db1`, it must remember that for a moment. With
//! thousands of members, such notes must neither pile up nor need a timer each. So expired keys are
//! ignored at once, and removed whenever the set has doubled in size.

use std::collections::BTreeMap;

use phi_core::Timestamp;

/// Keys that count until a deadline. It holds at most twice as many as ever counted at one time.
#[derive(Debug)]
pub(crate) struct Deadlines<K> {
    until: BTreeMap<K, Timestamp>,
    /// The size at which expired keys are removed again.
    prune_at: usize,
}

impl<K> Default for Deadlines<K> {
    fn default() -> Self {
        Self { until: BTreeMap::new(), prune_at: 0 }
    }
}

impl<K: Ord + Copy> Deadlines<K> {
    /// Lets `key` count until `until`.
    pub(crate) fn set(&mut self, key: K, until: Timestamp, now: Timestamp) {
        if self.until.len() >= self.prune_at {
            self.prune(now);
        }
        self.until.insert(key, until);
    }

    /// Returns whether `key` still counts.
    pub(crate) fn holds(&self, key: &K, now: Timestamp) -> bool {
        self.until.get(key).is_some_and(|until| *until > now)
    }

    /// Returns the keys that still count, in order.
    pub(crate) fn keys(&self, now: Timestamp) -> impl Iterator<Item = K> {
        self.until.iter().filter(move |(_, until)| **until > now).map(|(key, _)| *key)
    }

    pub(crate) fn remove(&mut self, key: &K) {
        self.until.remove(key);
    }

    /// Removes the keys that have expired.
    fn prune(&mut self, now: Timestamp) {
        self.until.retain(|_, until| *until > now);
        self.prune_at = 2 * self.until.len();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expired_keys_take_no_room() {
        let (mut deadlines, at) = (Deadlines::default(), Timestamp::from_nanos);
        for key in 0..1_000 {
            deadlines.set(key, at(key + 10), at(key));
            assert!(deadlines.until.len() <= 20);
        }
        assert!(deadlines.keys(at(999)).eq(990..1_000));
        assert!(deadlines.holds(&990, at(999)) && !deadlines.holds(&989, at(999)));
    }
}
