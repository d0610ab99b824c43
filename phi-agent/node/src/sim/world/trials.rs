//! The scenarios and settings that the hand-written tests share.

use crate::proto::{Config, Profile};
use crate::sim::scenario::Scenario;
use crate::wire::Interval;

/// Returns the seed in `PHI_SEED`, or 0.
pub(super) fn seed() -> u64 {
    std::env::var("PHI_SEED").map_or(0, |seed| seed.parse().expect("PHI_SEED is a number"))
}

/// Returns a scenario without faults, and perhaps `without` a safeguard. It outlasts each test.
pub(super) fn scenario(members: usize, without: Option<&str>) -> Scenario {
    scenario_with(members, &[], without)
}

/// The same with `faults`. Each is an inline table of TOML.
pub(super) fn scenario_with(members: usize, faults: &[String], without: Option<&str>) -> Scenario {
    let faults = faults.join(",\n");
    let text = format!("title = 't'\nnodes = {members}\nduration = '2h'\nfault = [{faults}]");
    let scenario = Scenario::parse("test", &text).unwrap();
    without.into_iter().try_fold(scenario, Scenario::without).unwrap()
}

pub(super) fn set_profile(profile: Profile, config: &mut Config) {
    config.identity.interval = Interval::new(profile.interval()).unwrap();
    config.detection = profile.detection();
}
