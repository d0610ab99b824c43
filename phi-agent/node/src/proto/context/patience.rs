//! How long a member may be silent before its silence counts.
//!
//! ```text
//! patience = max(P, 1.2 η + 1.5 · longest stall of either side in the last 60 η) ≤ P + 6 η
//! ```
//!
//! Before an accusation, a lapse that the observer expects counts like such a stall.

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
    /// The stall that makes it longer than usual, if one does. If it is longer without a stall,
    /// the member has repeatedly fallen silent and come back.
    pub stall: Option<Stall>,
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
        let stretched = stretched(config, promised, longest);
        // Without stalls, the patience is exactly the configured one.
        if longest.is_zero() || stretched <= usual {
            return Self { length: usual, stall: None };
        }
        Self { length: stretched, stall: Some(stall) }
    }

    /// Returns the patience with a member that is expected to have another such `lapse`.
    pub(super) fn after_lapses(self, config: &Config, promised: Interval, lapse: Duration) -> Self {
        let length = stretched(config, promised, lapse);
        if length > self.length { Self { length, stall: None } } else { self }
    }

    /// Returns why it is longer than `usual`, if it is.
    pub(crate) fn extension(&self, usual: Duration) -> Option<WaitReason> {
        match self.stall.map(|stall| stall.of) {
            Some(Staller::Observer) => Some(WaitReason::OwnStall),
            Some(Staller::Member) => Some(WaitReason::DeclaredStall),
            None => (self.length > usual).then_some(WaitReason::Lapses),
        }
    }
}

/// Returns the patience that outlasts another such `stall`, as far as the limit allows.
fn stretched(config: &Config, promised: Interval, stall: Duration) -> Duration {
    let interval = promised.get();
    let wanted = timing::STALL_EXTRA.of(interval).saturating_add(stall.saturating_mul(3) / 2);
    wanted.min(config.detection.longest_patience(promised))
}
