//! The code of the `phi` program; see the README for how to run it.
//!
//! **This crate promises no Rust API.** It is a library only so that its tests and fuzz targets can
//! reach the code. To embed a member in your own program, use [`phi_node`].

#[doc(hidden)]
pub mod api;
#[doc(hidden)]
pub mod cli;
mod diagnosis;
mod outages;
#[doc(hidden)]
pub mod settings;
mod system;
mod views;
