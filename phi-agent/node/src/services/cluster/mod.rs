//! Reads the services of all members from their records. The [`board`] lists them, [`route`] makes
//! the list to route by, and [`verdict`] answers `phi wait`.

mod agentless;
mod basis;
pub(super) mod board;
pub(super) mod exclusion;
mod flapping;
pub(super) mod reading;
mod removed;
pub(crate) mod route;
pub(super) mod selector;
mod usability;
pub mod verdict;
