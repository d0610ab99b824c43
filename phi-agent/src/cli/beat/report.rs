//! What `phi beat` can say about a service.

use std::time::Duration;

use phi_core::Timestamp;
use phi_node::internal::services::ServiceReason;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Report {
    pub(super) reason: ServiceReason,
    /// An exit status or a signal, or 0.
    pub(super) code: u8,
    /// Whether the service itself has failed, so that it may be replaced.
    pub(super) is_evidence: bool,
    /// Whether the shutdown of the host may have stopped it.
    pub(super) is_in_shutdown: bool,
    /// The time that the program has asked for, in addition to `--grace`.
    pub(super) extension: Duration,
    /// When the check began, if its failure is the evidence.
    pub(super) check_began: Option<Timestamp>,
}

impl Report {
    pub(super) const fn of(reason: ServiceReason) -> Self {
        Self {
            reason,
            code: 0,
            is_evidence: false,
            is_in_shutdown: false,
            extension: Duration::ZERO,
            check_began: None,
        }
    }

    pub(super) const fn evidence(reason: ServiceReason) -> Self {
        Self { is_evidence: true, ..Self::of(reason) }
    }
}
