//! Failure detectors that are measured side by side: the models of `phi-core`, and other projects'
//! crates.
//!
//! Each detector gets the same heartbeats and the same questions. `cargo bench -p phi-speed`
//! measures times. The program `phi-speed` counts instructions and bytes, and checks how exact φ
//! is.

pub mod accrual;
pub mod cases;
mod interface;
#[cfg(feature = "rivals")]
pub mod linked;
pub mod models;
pub mod replay;
pub mod subjects;
pub mod table;
