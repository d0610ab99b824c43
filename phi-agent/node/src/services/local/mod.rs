//! Judges the services of this host, from their reports and checks, and says what to publish and
//! to save. The [`registry`] has them all, and [`sources`] has the rules for each kind.

pub(super) mod address;
pub(super) mod check;
pub(super) mod check_result;
pub(super) mod checkpoint;
mod entry;
pub(super) mod http;
mod interruptions;
pub(super) mod job;
pub(super) mod listeners;
mod maintenance;
pub(super) mod plan;
pub(super) mod registry;
pub(super) mod reminder;
pub(super) mod report;
pub(super) mod saved;
mod sources;
pub(super) mod streak;
