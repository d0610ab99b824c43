//! Finds ways around broken links. If `web1` does not hear `db1`, it asks other members, the
//! *helpers*, to probe `db1` for it.
//!
//! [`helpers`] chooses them. It adds those that have helped before, which [`detours`] remembers,
//! and the one from which news of `db1` has come, which [`routes`] remembers.

pub(super) mod detours;
pub(crate) mod helpers;
pub(super) mod routes;
