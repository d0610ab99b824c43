//! Checkers compare what members report with the truth. A broken promise is a *violation*.
//! Its type is called [`Violation`], and is no finding about a bad host or link.
//!
//! Each checker has a test that shows it a broken history. Determinism needs two runs, so
//! [`check_determinism`](super::check_determinism) checks it.
#![expect(clippy::wildcard_enum_match_arm, reason = "each checker looks at a few observations")]

mod accuracy;
mod agreement;
mod completeness;
mod confirmation;
mod confirmed_plans;
mod connected;
mod deploys;
mod false_failure;
mod incarnation;
mod lists;
mod majority;
mod missed_failure;
mod numbering;
mod paths;
mod records;
mod repeated_failure;
mod resurrection;
#[cfg(test)]
mod settled;
mod sides;
mod sizes;
mod split_brain;
mod suspicion;
mod tenure;
mod tolerated_pause;
mod traffic;
mod wait_log;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

use super::history::{Observation, Violation};
use super::scenario::Scenario;
use super::truth::Truth;

/// The most violations of one run. The first ones matter.
const VIOLATIONS_MAX: usize = 20;

/// Takes the text of a violation.
type Report<'a> = &'a mut dyn FnMut(String);

/// Looks for one kind of broken promise while a run happens.
pub(super) trait Checker: Debug + Send {
    /// Checks one observation. `truth` does not contain it yet.
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>);

    /// Returns whether a member could break the promise now. Some promises hold at all times.
    fn is_in_force(&self, _truth: &Truth) -> bool {
        true
    }
}

/// All checkers with their violations. The default is a run without checkers.
#[derive(Debug, Default)]
pub(super) struct Checkers {
    all: Vec<(&'static str, Box<dyn Checker>)>,
    violations: Vec<Violation>,
    /// For how long each checker was in force, as far as the ticks show.
    in_force: BTreeMap<&'static str, Duration>,
    last_tick: Duration,
}

impl Checkers {
    pub(super) fn new(scenario: &Scenario, hosts: usize) -> Self {
        let bounds = scenario.bounds;
        let normal_within = scenario.has_good_network().then_some(bounds.agree_within);
        let tolerated = scenario.has_good_network().then(|| scenario.tolerated_pause());
        let pauses = tolerated_pause::ToleratedPause::new(tolerated, bounds.calm_for);
        let agreement = agreement::Agreement::new(bounds.agree_within, scenario.seed_hosts(hosts));
        let levels = suspicion::Levels::new(scenario.has_good_network(), bounds.calm_for);
        let completeness = completeness::Completeness::new(bounds.down_within, scenario.interval);
        let all: Vec<(&'static str, Box<dyn Checker>)> = vec![
            ("completeness", Box::new(completeness)),
            ("accuracy", Box::new(accuracy::Accuracy::new(bounds.calm_for))),
            ("connected", Box::new(connected::Connected::new(bounds.agree_within))),
            ("tolerated-pause", Box::new(pauses)),
            ("suspicion", Box::new(levels)),
            ("resurrection", Box::new(resurrection::Resurrection)),
            ("agreement", Box::new(agreement)),
            ("split-brain", Box::new(split_brain::SplitBrain::new(bounds))),
            ("majority", Box::new(majority::MajorityReturns::new(bounds))),
            ("confirmation", Box::new(confirmation::Confirmation)),
            ("incarnations", Box::new(incarnation::Incarnations::default())),
            ("records", Box::new(records::Records::new(hosts, normal_within))),
            ("false-failure", Box::new(false_failure::FalseFailure::new(bounds.calm_for))),
            ("missed-failure", Box::new(missed_failure::MissedFailure::new(bounds))),
            ("repeated-failure", Box::new(repeated_failure::RepeatedFailure::default())),
            ("sizes", Box::new(sizes::Sizes)),
            ("traffic", Box::new(traffic::Traffic::new(hosts, scenario.interval, normal_within))),
            ("events", Box::new(numbering::Events::default())),
            ("lists", Box::new(lists::Lists::new(normal_within))),
            ("paths", Box::new(paths::Paths::new(scenario.inner.clone()))),
            ("tenure", Box::new(tenure::Tenures::new(bounds.down_within))),
            ("deploys", Box::new(deploys::Deploys::default())),
        ];
        let in_force = all.iter().map(|(name, _)| (*name, Duration::ZERO)).collect();
        Self { all, in_force, ..Self::default() }
    }

    /// Keeps only the checkers that apply to this run.
    pub(super) fn retain(&mut self, applies: impl Fn(&str) -> bool) {
        self.all.retain(|(name, _)| applies(name));
        self.in_force.retain(|name, _| applies(name));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Shows an observation to all checkers. `at` is the time since the start.
    pub(super) fn check(&mut self, observation: &Observation<'_>, truth: &Truth, at: Duration) {
        let violations = &mut self.violations;
        for (name, checker) in &mut self.all {
            checker.check(observation, truth, &mut |text| {
                keep(Violation { at, checker: name, text }, violations);
            });
        }
        if matches!(observation, Observation::Tick) {
            let passed = at.saturating_sub(std::mem::replace(&mut self.last_tick, at));
            for (name, _) in self.all.iter().filter(|(_, checker)| checker.is_in_force(truth)) {
                *self.in_force.entry(name).or_default() += passed;
            }
        }
    }

    pub(super) fn seconds_in_force(&self) -> BTreeMap<&'static str, f64> {
        self.in_force.iter().map(|(name, time)| (*name, time.as_secs_f64())).collect()
    }

    pub(super) fn into_violations(self) -> Vec<Violation> {
        self.violations
    }
}

/// Adds `new` if there is room. The first one of each checker always has room, because a flood of
/// small violations must not hide a split brain.
fn keep(new: Violation, violations: &mut Vec<Violation>) {
    let is_first = violations.iter().all(|known| known.checker != new.checker);
    if violations.len() < VIOLATIONS_MAX || is_first {
        violations.push(new);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_checker_crowds_another_one_out() {
        let mut violations = Vec::new();
        for checker in ["accuracy"; 99].into_iter().chain(["split-brain"; 9]) {
            keep(Violation { at: Duration::ZERO, checker, text: String::new() }, &mut violations);
        }
        assert_eq!(violations.len(), VIOLATIONS_MAX + 1);
        assert_eq!(violations.last().map(|last| last.checker), Some("split-brain"));
    }
}
