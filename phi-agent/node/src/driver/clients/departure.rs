//! The result of a graceful leave, for the client that has ordered it.

use crate::proto::Confirmation;

/// What has become of a graceful leave.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Departure {
    /// Whether another member knows of it.
    pub confirmation: Confirmation,
    /// Whether the disk or a neighbour will tell the next process of an announced maintenance.
    pub is_maintenance_kept: bool,
}
