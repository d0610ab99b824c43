//! Computes the silence timeout, or *patience*: how long a member may be silent before it is
//! accused.
//!
//! `db1` swaps, and sends its heartbeats seconds late. Or its observer `web1` swaps, and reads them
//! late. Either way, a healthy `db1` looks dead, and one such *stall* is often followed by more. So
//! a recent stall on either side extends the configured timeout P (η is the heartbeat interval):
//!
//! ```text
//! patience = max(P, 1.2 η + 1.5 · longest stall of either side in the last 60 η) ≤ P + 6 η
//! ```
//!
//! A member that has repeatedly fallen silent and come back (its *lapses*) gets that upper limit
//! before this node accuses it.

use std::time::Duration;

use crate::proto::config::{Config, Safeguard};
use crate::proto::timing;
use crate::proto::wait::WaitReason;
use crate::wire::{Interval, Stall, Staller};

/// The silence timeout: how long a member may be silent now before its silence counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Patience {
    /// The shortest silence that counts.
    pub length: Duration,
    /// Why it is longer than usual, if it is.
    pub extension: Option<Extension>,
}

/// Why a timeout is longer than usual.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Extension {
    /// One of the two has stalled.
    Stall(Stall),
    /// The member has repeatedly fallen silent and come back.
    Lapses,
}

impl Patience {
    /// Returns how long a member may be silent before its silence counts. Stalls make it longer:
    /// this node's own ones, and those that the member declared.
    pub(super) fn of(
        config: &Config,
        promised: Interval,
        own: Duration,
        declared: Duration,
    ) -> Self {
        let usual = config.detection.patience(promised);
        let own = if config.safeguards.has(Safeguard::OwnStalls) { own } else { Duration::ZERO };
        let declared = if config.safeguards.has(Safeguard::DeclaredStalls) {
            declared
        } else {
            Duration::ZERO
        };
        let stall = if own >= declared {
            Stall::new(Staller::Observer, own)
        } else {
            Stall::new(Staller::Member, declared)
        };
        let longest = own.max(declared);
        let wanted = outlasting(longest, promised.get());
        let stretched = wanted.min(config.detection.longest_patience(promised));
        // Without stalls, the patience is exactly the configured one.
        if longest.is_zero() || stretched <= usual {
            return Self { length: usual, extension: None };
        }
        Self { length: stretched, extension: Some(Extension::Stall(stall)) }
    }

    /// Returns the timeout for a member that is expected to have another lapse.
    pub(super) fn after_lapses(self, config: &Config, promised: Interval) -> Self {
        let length = config.detection.longest_patience(promised);
        // A stall that asks for as much remains the reason, because it says more about the cause.
        if length > self.length {
            Self { length, extension: Some(Extension::Lapses) }
        } else {
            self
        }
    }

    /// Returns the stall that makes it longer than usual, if one does.
    #[must_use]
    #[doc(hidden)]
    pub const fn stall(self) -> Option<Stall> {
        match self.extension {
            Some(Extension::Stall(stall)) => Some(stall),
            Some(Extension::Lapses) | None => None,
        }
    }
}

impl From<Extension> for WaitReason {
    fn from(extension: Extension) -> Self {
        match extension {
            Extension::Stall(Stall { of: Staller::Observer, .. }) => Self::OwnStall,
            Extension::Stall(Stall { of: Staller::Member, .. }) => Self::DeclaredStall,
            Extension::Lapses => Self::Lapses,
        }
    }
}

/// Returns a silence that outlasts another such `stall`, with a margin.
pub(crate) fn outlasting(stall: Duration, interval: Duration) -> Duration {
    timing::STALL_MARGIN.of(interval).saturating_add(stall.saturating_mul(3) / 2)
}
