//! Notices that a running program has closed its port, as nginx does while it drains.
//!
//! Regular connects could trip a rate limit or fill a log. So the agent reads the kernel's list of
//! listening sockets, and connects only when that has changed.

use std::time::Duration;

use phi_core::Timestamp;

use crate::services::check::{Checked, Trigger};
use crate::services::listeners::Listeners;

/// Between two looks at the kernel's list.
const LOOK: Duration = Duration::from_secs(1);
/// Between two connects to a port that refuses. A firewall can open it without a new socket.
const RETRY: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Default)]
pub(super) struct Listening {
    /// The sockets at the last connect.
    listeners: Listeners,
    look_at: Timestamp,
    /// When to connect again, if the last connect was refused.
    retry_at: Option<Timestamp>,
}

impl Listening {
    pub(super) const fn refuses(&self) -> bool {
        self.retry_at.is_some()
    }

    pub(super) fn on_result(&mut self, checked: &Checked, now: Timestamp) {
        self.listeners.clone_from(&checked.listeners);
        self.retry_at = checked.is_refused().then(|| now + RETRY);
    }

    /// Forgets a refusal, because the service has said since then that it is back.
    pub(super) const fn forget_refusal(&mut self) {
        self.retry_at = None;
    }

    /// Returns the condition for a connect, if a look is due.
    pub(super) fn take_look(&mut self, now: Timestamp) -> Option<Trigger> {
        if now < self.look_at {
            return None;
        }
        self.look_at = now + LOOK;
        if self.retry_at.is_some_and(|at| now >= at) {
            self.retry_at = Some(now + RETRY);
            return Some(Trigger::Always);
        }
        Some(Trigger::OtherListeners(self.listeners.clone()))
    }
}
