//! The tests of the public API, in one program because each program takes long to build.
//!
//! `bits.rs` stands alone, because `.ci/bits` builds it for other processors without dependencies.

mod akka;
mod detector;
mod habits;
mod models;
mod pauses;
mod peers;
mod programs;
mod properties;
mod questions;
mod released;
mod rivals;
mod settings;
mod snapshot;
mod stale;
mod stalls;
mod status;
mod tail;
