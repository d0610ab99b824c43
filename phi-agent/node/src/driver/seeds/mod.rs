//! Seeds: their names, their addresses, and why they do not answer.

pub(super) mod join_problem;
pub(super) mod resolver;
mod sample;
pub(super) mod seed;
pub(super) mod watch;
