//! A failure detector for a group of hosts: one agent per host, which knows who is alive.
//!
//! This crate is the program `phi`; its README shows how to run it. It adds [`api`] (the local
//! socket), [`settings`] and [`cli`] to the library [`phi_node`], whose modules it re-exports.
//! To embed an agent in your own program, depend on that library: it needs far fewer crates.

pub mod api;
pub mod cli;
mod diagnosis;
pub mod settings;
mod system;
mod views;

#[cfg(feature = "sim")]
pub use phi_node::sim;
pub use phi_node::{driver, ident, proto, seal, services, wire};
