//! A firewall like `ufw limit`: it rejects the sixth connection from one host within 30 s.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use phi_core::Timestamp;

use super::place::HostId;

const CONNECTIONS_MAX: usize = 5;
const WINDOW: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct RateLimit {
    attempts: BTreeMap<HostId, VecDeque<Timestamp>>,
}

impl RateLimit {
    /// Counts an attempt. Rejected ones count too, so a host that keeps trying stays locked out.
    pub(super) fn admits(&mut self, from: HostId, now: Timestamp) -> bool {
        let attempts = self.attempts.entry(from).or_default();
        attempts.retain(|at| now - *at < WINDOW);
        attempts.push_back(now);
        attempts.len() <= CONNECTIONS_MAX
    }
}
