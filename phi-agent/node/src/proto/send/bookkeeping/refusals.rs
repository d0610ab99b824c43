//! Remembers which agents refuse this node, and why, so that the operator can see it.
//!
//! If `web3` has another cluster name than `db1`, through which it tries to join, then `db1`
//! refuses each of its handshakes, every few seconds. The operator should get one report with the
//! reason, which stands until `db1` accepts `web3`.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::wire::Refusal;

/// The most agents whose refusal is remembered, so that a flood of refusals takes bounded memory.
const REFUSALS_MAX: usize = 64;

/// How long a mismatch of versions is shown. An agent of another version repeats its handshake
/// every few seconds. After this long without one, it has stopped or was upgraded.
const MISMATCH_SHOWN_FOR: Duration = Duration::from_mins(1);

/// The last refusal of each agent that has not accepted this node since.
#[derive(Debug, Default)]
pub(crate) struct Refusals {
    by: BTreeMap<SocketAddr, (Refusal, Timestamp)>,
}

impl Refusals {
    /// Records what the agent at `by` says. Returns whether that is new.
    pub(crate) fn add(&mut self, by: SocketAddr, reason: Refusal, now: Timestamp) -> bool {
        if self.by.len() >= REFUSALS_MAX && !self.by.contains_key(&by) {
            self.by.pop_first();
        }
        self.by.insert(by, (reason, now)).is_none_or(|(before, _)| before != reason)
    }

    /// Records that the agent at `by` accepts this node, or is not there any more.
    pub(crate) fn remove(&mut self, by: SocketAddr) {
        self.by.remove(&by);
    }

    pub(crate) fn contains(&self, by: SocketAddr) -> bool {
        self.by.contains_key(&by)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (SocketAddr, Refusal)> {
        self.by.iter().map(|(by, (reason, _))| (*by, *reason))
    }

    /// Returns whether the agent at `by` has lately shown that it has no version in common with
    /// this node.
    pub(crate) fn is_fresh_mismatch(&self, by: SocketAddr, now: Timestamp) -> bool {
        self.by.get(&by).is_some_and(|(reason, at)| {
            let is_mismatch = matches!(reason, Refusal::OlderProtocol | Refusal::NewerProtocol);
            is_mismatch && now < *at + MISMATCH_SHOWN_FOR
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: each refusal is reported once, and a flood of them stays bounded.
    #[test]
    fn refusals_are_few() {
        let mut refusals = Refusals::default();
        for port in 1..=u16::MAX {
            let by = SocketAddr::from(([10, 0, 0, 1], port));
            let news = [Refusal::TableFull, Refusal::TableFull, Refusal::ForeignCluster]
                .map(|reason| refusals.add(by, reason, Timestamp::ORIGIN));
            assert_eq!(news, [true, false, true]);
        }
        assert_eq!(refusals.iter().count(), REFUSALS_MAX);
        let by = SocketAddr::from(([10, 0, 0, 1], u16::MAX));
        refusals.remove(by);
        assert!(
            refusals.add(by, Refusal::ForeignCluster, Timestamp::ORIGIN),
            "it had accepted this node"
        );
    }
}
