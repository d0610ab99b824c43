//! How long a member may be silent before its silence counts.
//!
//! ```text
//! patience = max(P, 1.2 η + 1.5 · longest stall of either side in the last 60 η) ≤ P + 6 η
//! ```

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
    /// The stall that makes it longer than usual, if one does.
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
        let interval = promised.get();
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
        let stretched =
            timing::STALL_EXTRA.of(interval).saturating_add(longest.saturating_mul(3) / 2);
        // Without stalls, the patience is exactly the configured one.
        if longest.is_zero() || stretched <= usual {
            return Self { length: usual, stall: None };
        }
        let most = usual.saturating_add(timing::STRETCH_MAX.of(interval));
        Self { length: stretched.min(most), stall: Some(stall) }
    }

    /// Returns why it is longer than usual, if it is.
    pub(crate) fn extension(&self) -> Option<WaitReason> {
        self.stall.map(|stall| match stall.of {
            Staller::Observer => WaitReason::OwnStall,
            Staller::Member => WaitReason::DeclaredStall,
        })
    }
}
