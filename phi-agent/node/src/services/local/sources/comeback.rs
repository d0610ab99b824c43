//! When a service that is starting or has ended must be up.

use std::time::Duration;

use phi_core::Timestamp;

use crate::services::local::report::TIME_MAX;
use crate::services::local::saved::{Awaited, Saved};

/// A service that has ended so long before its agent stops was not stopped by the same shutdown.
/// systemd waits 90 s for the slowest unit.
const SHUTDOWN_MAX: Duration = Duration::from_mins(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Comeback {
    NotExpected,
    /// Its grace period ends then.
    Due(Timestamp),
    /// It has `stopped` in what looks like the shutdown of its host.
    AfterBoot {
        stopped: Timestamp,
    },
    /// The host has booted since. Each new agent waits `within` its own start, because the wall
    /// clock is least reliable at a boot.
    SinceBoot {
        due: Timestamp,
        within: Duration,
    },
    Overdue,
}

impl Comeback {
    /// Returns the wait for a service that the last shutdown has stopped, if the host has booted.
    pub(super) fn since_boot(saved: &Saved, now: Timestamp) -> Option<Self> {
        let awaited = saved.awaited.filter(|awaited| awaited.has_booted || saved.has_rebooted)?;
        let within = awaited.within.min(TIME_MAX);
        Some(Self::SinceBoot { due: now + within, within })
    }

    /// Returns what the next process must know of a shutdown. An agent that is stopping has said
    /// that it will be `back_within` some time.
    pub(super) fn awaited(self, back_within: Option<Duration>, now: Timestamp) -> Option<Awaited> {
        match self {
            Self::AfterBoot { stopped } if now < stopped + SHUTDOWN_MAX => {
                back_within.map(|within| Awaited { within, has_booted: false })
            }
            Self::SinceBoot { within, .. } => Some(Awaited { within, has_booted: true }),
            Self::NotExpected | Self::Due(_) | Self::AfterBoot { .. } | Self::Overdue => None,
        }
    }

    /// Returns when the service becomes overdue, if that is still to come.
    pub(super) const fn due_at(self) -> Option<Timestamp> {
        match self {
            Self::Due(due) | Self::SinceBoot { due, .. } => Some(due),
            Self::NotExpected | Self::AfterBoot { .. } | Self::Overdue => None,
        }
    }
}
