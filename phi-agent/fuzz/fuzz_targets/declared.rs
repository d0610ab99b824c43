//! Fuzz target: made-up declarations of services, and answers to their checks.
//!
//! Does nothing without `cargo fuzz`. `tests/replay.rs` runs the same code over the corpus.
#![cfg_attr(fuzzing, no_main)]

#[cfg(fuzzing)]
libfuzzer_sys::fuzz_target!(|data: &[u8]| phi_agent_fuzz::declared(data));

#[cfg(not(fuzzing))]
fn main() {}
