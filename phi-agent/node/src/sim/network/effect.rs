//! What network faults do to datagrams.

use std::time::Duration;

pub(in crate::sim) use super::burst::Bursts;
use super::delay::Delay;
pub(in crate::sim) use super::queue::Narrow;

/// Checkers treat two members as disconnected above this loss.
const LOSS_CONNECTED_MAX: f64 = 0.35;

/// Checkers treat two members as disconnected above this median delay.
const DELAY_CONNECTED_MAX: Duration = Duration::from_millis(500);

/// What a network fault does to each datagram on its ways. `fault/network.rs` explains each one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::sim) enum Effect {
    Cut,
    Clog,
    Loss { share: f64 },
    Bursts(Bursts),
    Bandwidth(Narrow),
    Delay(Delay),
    Duplicate { share: f64 },
    LateCopies { share: f64, by: Duration },
    Reorder { share: f64, by: Duration },
    Flip { share: f64 },
    Truncate { share: f64 },
}

impl Effect {
    /// Returns true if checkers treat the members at both ends as disconnected. They promise
    /// nothing about such members.
    pub(in crate::sim) fn disconnects(&self) -> bool {
        match *self {
            Self::Cut | Self::Clog | Self::Bandwidth(_) => true,
            Self::Loss { share } | Self::Flip { share } | Self::Truncate { share } => {
                share > LOSS_CONNECTED_MAX
            }
            Self::Bursts(Bursts { good, bad }) => {
                bad.as_secs_f64() > LOSS_CONNECTED_MAX * (good + bad).as_secs_f64()
            }
            Self::Delay(Delay::LogNormal { median, .. } | Delay::Heavy { median, .. }) => {
                median > DELAY_CONNECTED_MAX
            }
            Self::Reorder { by, .. } => by > DELAY_CONNECTED_MAX * 2,
            Self::Duplicate { .. } | Self::LateCopies { .. } => false,
        }
    }
}
