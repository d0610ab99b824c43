//! A gossip agent for cluster membership, failure detection and health checks.
//!
//! This crate builds the `phi` binary; see its README for how to run it. It re-exports the modules
//! of [`phi_node`], and adds [`api`] (the local HTTP API), [`settings`] and [`cli`]. To embed a
//! member in your own program, use `phi_node` directly, which has far fewer dependencies.

pub mod api;
pub mod cli;
mod diagnosis;
pub mod settings;
mod system;
mod views;

#[cfg(feature = "sim")]
pub use phi_node::sim;
pub use phi_node::{driver, ident, proto, seal, services, wire};
