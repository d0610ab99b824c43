//! Whether the port of a running program accepts connections. Only the list to route by asks.
//!
//! A server opens its port some time after its start, and may close it long before its end, as
//! nginx does while it drains. Regular connects to an open port could trip a rate limit or fill a
//! log. So the agent reads the kernel's list of listening sockets, and connects only when that has
//! changed. A closed port gets a connect at each look, because it can open without a socket that
//! the agent sees, as behind a container's NAT rule.

use std::time::Duration;

use phi_core::Timestamp;

use crate::services::CheckResult;
use crate::services::check::{Checked, Trigger};
use crate::services::listeners::Listeners;
use crate::services::saved::PortState;

/// Between two looks at the port.
const LOOK: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Default)]
pub(super) struct Listening {
    /// `None` until the port has accepted for the first time. It may be for UDP, or out of the
    /// agent's reach, so its refusals mean nothing.
    state: Option<PortState>,
    /// The sockets at the last connect.
    listeners: Listeners,
    look_at: Timestamp,
}

impl Listening {
    /// Continues with the `state` that an earlier process of the agent has saved.
    pub(super) fn restore(state: Option<PortState>) -> Self {
        Self { state, ..Self::default() }
    }

    /// Returns what holds for the next run of the program, which has yet to open the port.
    pub(super) fn for_next_run(&self) -> Self {
        Self::restore(self.state.map(|_| PortState::Closed))
    }

    pub(super) const fn state(&self) -> Option<PortState> {
        self.state
    }

    pub(super) fn on_result(&mut self, checked: &Checked) {
        self.listeners.clone_from(&checked.listeners);
        // A timeout changes nothing: the queue of a busy server may only be full.
        if checked.result == CheckResult::Passed {
            self.state = Some(PortState::Open);
        } else if checked.is_refused() && self.state == Some(PortState::Open) {
            self.state = Some(PortState::Closed);
        }
    }

    /// Records that a connect begins for another reason. It takes the place of a look.
    pub(super) fn on_connect(&mut self, now: Timestamp) {
        self.look_at = now + LOOK;
    }

    /// Returns the condition for a connect, if a look is due.
    pub(super) fn take_look(&mut self, now: Timestamp) -> Option<Trigger> {
        let state = self.state?;
        if now < self.look_at {
            return None;
        }
        self.look_at = now + LOOK;
        Some(match state {
            PortState::Open => Trigger::OtherListeners(self.listeners.clone()),
            PortState::Closed => Trigger::Always,
        })
    }
}
