//! The scenarios that are scripts. Each only reads the ledger, and chooses steps.

pub(super) mod alarms;
mod cron;
mod jobs;
mod long_life;
mod ordinary;
pub(super) mod routing;
mod untidy;

use crate::sim::history::Moment;
use crate::sim::outcome::Outcome;
use crate::sim::scenario::{Draw, Faults, Scenario};

/// Runs `scenario`, if it is a script. It gives the most hosts, and the time in which work begins.
pub(in crate::sim) fn run(
    scenario: &Scenario,
    seed: u64,
    with_story: bool,
) -> Option<(Outcome, Vec<Moment>)> {
    let script = match scenario.faults {
        Faults::Random(Draw::Alarms) => alarms::run,
        Faults::Random(Draw::Jobs) => jobs::run,
        Faults::Random(Draw::LongLife) => long_life::run,
        Faults::Random(Draw::OrdinaryDays) => ordinary::run,
        Faults::Random(Draw::Routing) => routing::run,
        Faults::Random(Draw::UntidyFleets) => untidy::run,
        _ => return None,
    };
    Some(script(scenario, seed, with_story).finish(scenario))
}
