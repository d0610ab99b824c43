//! Services: programs on a host that its agent judges, and whose state all members learn.
//!
//! Like the protocol, this module reads no clock and does no IO. To report a service from a
//! program with an embedded agent, use [`Handle::beat`](crate::driver::Handle::beat).

mod board;
mod registry;
pub(crate) mod verdict;

pub use crate::wire::service::{SERVICES_MAX, ServiceReason, ServiceState};
pub use board::ServiceObservation;
pub(crate) use board::{Board, Listing, ServiceEvent};
pub use registry::ServiceError;
pub(crate) use registry::{Beat, EVERY, Registry, Saved};
