//! The simulator runs many nodes in one process, with simulated time and faults.
//!
//! The nodes are those of the agent. Checkers compare what they report with the truth.
//! `docs/design/simulator.md` explains how to use it.
//!
//! A run depends only on the scenario and the seed. It uses no real clock, entropy, IO or threads.
//! To use several processors, start several runs in threads.
//!
//! ```
//! use std::time::Duration;
//! use phi_node::sim::{Scenario, run};
//!
//! let scenario = Scenario::quiet("three", 3, Duration::from_secs(30));
//! let outcome = run(&scenario, 7);
//! assert!(outcome.findings.is_empty(), "{:?}", outcome.findings);
//! assert_eq!(outcome, run(&scenario, 7), "the same seed gives the same run");
//! ```
//!
//! # Order of the modules
//!
//! A module imports only from its own line and the lines above:
//!
//! 1. `dice`, `host_clock`, `place`, `listing`, `history`, `run_hash`
//! 2. `network`, `process`, `workload`, `embedder`
//! 3. `fault`, `facts`, `truth`, `host`, `liar`
//! 4. `scenario`
//! 5. `checkers`, `outcome`
//! 6. `world`
//! 7. `measure`

mod boot;
mod checkers;
mod dice;
mod embedder;
mod facts;
mod fault;
mod history;
mod host;
mod host_clock;
mod liar;
mod listing;
mod measure;
mod network;
mod outcome;
mod place;
mod process;
mod replica;
mod run_hash;
mod scenario;
mod spelling;
mod truth;
mod warning_log;
mod workload;
mod world;

pub use fault::{FaultKind, faults};
pub use history::{Change, Finding, Moment, State};
#[doc(hidden)]
pub use measure::{CALM_HOSTS, GRAY_CASES, Grade, GrayCase, Trouble, WorldGrade, false_findings};
pub use measure::{Figure, Goal, Row, Summary, rows};
pub use network::Counts;
pub use network::recorded::LinkSample;
pub use outcome::{Death, Outcome};
pub use place::HOSTS_MAX;
pub use process::safeguard_names;
pub use scenario::{
    Bounds, NAMED, Named, ParseScenarioError, Scenario, SizeError, UnknownSafeguard,
    UnknownScenario, random_faults,
};

use world::World;

/// Runs a scenario once.
#[must_use]
pub fn run(scenario: &Scenario, seed: u64) -> Outcome {
    run_world(scenario, seed, false).0
}

/// Runs a scenario once. Also returns its story: all faults and all changes of a member's state.
#[must_use]
pub fn run_with_story(scenario: &Scenario, seed: u64) -> (Outcome, Vec<Moment>) {
    run_world(scenario, seed, true)
}

fn run_world(scenario: &Scenario, seed: u64, with_story: bool) -> (Outcome, Vec<Moment>) {
    if scenario.is_ordinary() {
        world::ordinary::run(scenario, seed, with_story)
    } else if scenario.is_long_life() {
        world::long_life::run(scenario, seed, with_story)
    } else {
        World::new(&scenario.sized_by(seed), seed, with_story).run()
    }
}

/// Adds a finding if a second run of the same scenario and seed differs from the first one.
pub fn check_determinism(outcome: &mut Outcome, again: &Outcome) {
    if outcome.trace != again.trace {
        outcome.findings.push(Finding {
            at: std::time::Duration::ZERO,
            checker: "determinism",
            text: format!("the trace is {}, but {} in a second run", outcome.trace, again.trace),
        });
    }
}
