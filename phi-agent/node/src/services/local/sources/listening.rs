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
use crate::services::local::check::{Checked, Trigger};
use crate::services::local::listeners::Listeners;
use crate::services::local::saved::PortState;

/// Between two looks at the port.
const LOOK: Duration = Duration::from_secs(1);

/// The longest wait for a port that has never accepted. It may be out of the agent's reach, or for
/// UDP behind a NAT rule.
const FIRST_WAIT_MAX: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, Default)]
pub(super) struct Listening {
    state: ListenState,
    /// The sockets at the last connect.
    listeners: Listeners,
    look_at: Timestamp,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum ListenState {
    /// The port has never accepted, and its refusals mean nothing.
    #[default]
    Ignored,
    /// It has never accepted, but its program has only just started.
    Awaited { until: Timestamp },
    /// It has accepted at some time.
    Known(PortState),
}

impl Listening {
    fn of(state: ListenState) -> Self {
        Self { state, ..Self::default() }
    }

    /// Waits for the port of a program that has been `running_for` so long. One that is only new to
    /// this agent, as after the loss of its disk, may be listed already.
    pub(super) fn awaited(running_for: Duration, now: Timestamp) -> Self {
        let rest = FIRST_WAIT_MAX.checked_sub(running_for);
        Self::of(
            rest.map_or(ListenState::Ignored, |rest| ListenState::Awaited { until: now + rest }),
        )
    }

    /// Continues with the `state` that an earlier process of the agent has saved. A port that has
    /// never accepted is not awaited, because its server may be listed already.
    pub(super) fn restore(state: Option<PortState>) -> Self {
        Self::of(state.map_or(ListenState::Ignored, ListenState::Known))
    }

    /// Returns what holds for the next run of the program, which has yet to open the port.
    pub(super) fn for_next_run(&self, now: Timestamp) -> Self {
        match self.state {
            ListenState::Ignored => Self::default(),
            ListenState::Awaited { .. } => Self::awaited(Duration::ZERO, now),
            ListenState::Known(_) => Self::of(ListenState::Known(PortState::Closed)),
        }
    }

    /// Returns `None` if the port has never accepted.
    pub(super) const fn state(&self) -> Option<PortState> {
        if let ListenState::Known(state) = self.state { Some(state) } else { None }
    }

    pub(super) const fn is_closed(&self) -> bool {
        matches!(self.state, ListenState::Awaited { .. } | ListenState::Known(PortState::Closed))
    }

    pub(super) fn expire(&mut self, now: Timestamp) {
        if matches!(self.state, ListenState::Awaited { until } if now >= until) {
            self.state = ListenState::Ignored;
        }
    }

    pub(super) fn on_result(&mut self, checked: &Checked) {
        self.listeners.clone_from(&checked.listeners);
        self.state = match self.state {
            _ if checked.result == CheckResult::Passed => ListenState::Known(PortState::Open),
            ListenState::Known(_) if checked.is_refused() => ListenState::Known(PortState::Closed),
            ListenState::Awaited { .. } if checked.has_udp_socket || !checked.is_refused() => {
                ListenState::Ignored
            }
            // A timeout changes nothing that is known: the queue of a busy server may only be full.
            state
            @ (ListenState::Ignored | ListenState::Awaited { .. } | ListenState::Known(_)) => state,
        };
    }

    /// Records that a connect begins for another reason. It takes the place of a look.
    pub(super) fn on_connect(&mut self, now: Timestamp) {
        self.look_at = now + LOOK;
    }

    /// Returns the condition for a connect, if a look is due.
    pub(super) fn take_look(&mut self, now: Timestamp) -> Option<Trigger> {
        if self.state == ListenState::Ignored || now < self.look_at {
            return None;
        }
        self.look_at = now + LOOK;
        Some(if self.is_closed() {
            Trigger::Always
        } else {
            Trigger::OtherListeners(self.listeners.clone())
        })
    }
}
