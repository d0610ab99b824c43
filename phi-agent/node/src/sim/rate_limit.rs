//! A firewall like `ufw limit`: it rejects the sixth connection from one host within 30 s.
//!
//! Each port has a count of its own. One count for several ports is a limit of the witnesses, which
//! `docs/reference/limits.md` names.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use phi_core::Timestamp;

use super::place::HostId;

const CONNECTIONS_MAX: usize = 5;
const WINDOW: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct RateLimit {
    attempts: BTreeMap<(HostId, u16), VecDeque<Timestamp>>,
}

impl RateLimit {
    /// Counts an attempt. Rejected ones count too, so a host that keeps trying stays locked out.
    pub(super) fn admits(&mut self, from: HostId, port: u16, now: Timestamp) -> bool {
        let attempts = self.attempts.entry((from, port)).or_default();
        attempts.retain(|at| now - *at < WINDOW);
        attempts.push_back(now);
        attempts.len() <= CONNECTIONS_MAX
    }
}
