//! The arrival of one heartbeat.

use phi_core::Timestamp;

/// The arrival of one heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Arrival {
    pub(crate) sequence: u64,
    pub(crate) at: Timestamp,
}
