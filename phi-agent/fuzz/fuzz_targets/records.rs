//! Fuzz target: damaged and made-up records.
//!
//! Does nothing without `cargo fuzz`. `tests/replay.rs` runs the same code over the corpus.
#![cfg_attr(fuzzing, no_main)]

#[cfg(fuzzing)]
libfuzzer_sys::fuzz_target!(|data: &[u8]| phi_agent_fuzz::records(data));

#[cfg(not(fuzzing))]
fn main() {}
