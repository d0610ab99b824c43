//! The modules that the `phi-bench` binary shares with its tests.

pub mod results;
pub mod table;
