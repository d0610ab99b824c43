//! What clients read and follow: snapshots of the node, and streams of its changes.

pub(super) mod dates;
pub(super) mod departure;
pub(super) mod findings;
pub(super) mod followers;
pub(super) mod history;
pub(super) mod inquiries;
pub(super) mod keys;
pub(super) mod lateness;
pub(super) mod listeners;
pub(super) mod news;
pub(super) mod observation;
pub(super) mod overview;
pub(super) mod services;
pub(super) mod subscribers;
