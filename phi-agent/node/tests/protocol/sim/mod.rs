//! Tests of the simulator: runs, faults, safeguards, and recorded results.
#![expect(clippy::expect_used, reason = "a test may stop when something is wrong")]

mod behaviour;
mod busy;
mod effects;
mod findings;
mod runs;
mod safeguards;
mod verdicts;
mod versions;

/// Returns whether sweeps run all their seeds, as in `.ci/full safeguards`.
fn is_full() -> bool {
    ["PHI_ALL_SEEDS", "PHI_ACCEPT_BEHAVIOUR"].iter().any(|name| std::env::var_os(name).is_some())
}

/// The cost of a run grows faster than its cluster. Larger ones belong in `long_` tests.
fn is_small(scenario: &phi_node::internal::sim::Scenario) -> bool {
    scenario.nodes < 10
}

/// Returns the seeds of a sweep: all, or the first tenth.
fn sweep(seeds: u64) -> std::ops::Range<u64> {
    0..if is_full() { seeds } else { seeds.div_ceil(10) }
}
