//! Checkers compare what members report with the truth. A broken promise is a finding.
//!
//! Each checker has a test that shows it a broken history. Determinism needs two runs, so
//! [`check_determinism`](super::check_determinism) checks it.

mod accuracy;
mod agreement;
mod completeness;
mod false_failure;
mod incarnation;
mod missed_failure;
mod numbering;
mod records;
mod resurrection;
#[cfg(test)]
mod settled;
mod sizes;
mod split_brain;
mod traffic;

use std::fmt::Debug;
use std::time::Duration;

use super::history::{Finding, Observation};
use super::scenario::Scenario;
use super::truth::Truth;

/// The most findings of one run. The first ones matter.
const FINDINGS_MAX: usize = 20;

/// Looks for one kind of broken promise while a run happens.
pub(super) trait Checker: Debug + Send {
    /// Returns the name for the output.
    fn name(&self) -> &'static str;

    /// Checks one observation. `truth` does not contain it yet.
    fn check(
        &mut self,
        observation: &Observation<'_>,
        truth: &Truth,
        report: &mut dyn FnMut(String),
    );
}

/// All checkers with their findings. The default is a run without checkers.
#[derive(Debug, Default)]
pub(super) struct Checkers {
    all: Vec<Box<dyn Checker>>,
    findings: Vec<Finding>,
}

impl Checkers {
    pub(super) fn new(scenario: &Scenario, hosts: usize) -> Self {
        let bounds = scenario.bounds;
        let normal_within = scenario.has_good_network().then_some(bounds.agree_within);
        let all: Vec<Box<dyn Checker>> = vec![
            Box::new(completeness::Completeness::new(bounds.down_within)),
            Box::new(accuracy::Accuracy::new(bounds.calm_for)),
            Box::new(resurrection::Resurrection),
            Box::new(agreement::Agreement::new(bounds.agree_within)),
            Box::new(split_brain::SplitBrain::new(bounds)),
            Box::new(incarnation::Incarnations::new(hosts)),
            Box::new(records::Records::new(hosts, normal_within)),
            Box::new(false_failure::FalseFailure::new(bounds.calm_for)),
            Box::new(missed_failure::MissedFailure::new(bounds)),
            Box::new(sizes::Sizes::new(hosts)),
            Box::new(traffic::Traffic::new(hosts, scenario.interval, normal_within)),
            Box::new(numbering::Events::new(hosts)),
        ];
        Self { all, findings: Vec::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Shows an observation to all checkers. `at` is the time since the start.
    pub(super) fn check(&mut self, observation: &Observation<'_>, truth: &Truth, at: Duration) {
        let findings = &mut self.findings;
        for checker in &mut self.all {
            let name = checker.name();
            checker.check(observation, truth, &mut |text| {
                findings.push(Finding { at, checker: name, text });
            });
        }
        findings.truncate(FINDINGS_MAX);
    }

    pub(super) fn into_findings(self) -> Vec<Finding> {
        self.findings
    }
}
