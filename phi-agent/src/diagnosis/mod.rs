//! What is wrong, why, and what to do. The terminal, the API and the web page share this.
//!
//! The input is the documents of the local API. So a client can diagnose an agent of any version.
//! Only the note about the neighbour table also asks the kernel.

mod findings;
mod host;
mod keys;
mod member;
mod neighbour_table;
mod outages;
pub(crate) mod past;
mod problem;
mod problems;
mod seeds;
pub(crate) mod services;
mod setup;
mod size;
mod split;
mod status;
#[cfg(test)]
mod tests;
mod versions;
pub(crate) mod words;

pub(crate) use findings::Bearing;
pub(crate) use member::{MemberReport, is_about};
pub(crate) use problem::Problem;
pub(crate) use seeds::old_seed;
#[cfg(test)]
pub(crate) use size::tests::cluster;
pub(crate) use status::{Status, has_just_stalled};
