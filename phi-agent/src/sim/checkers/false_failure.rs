//! No false failure: a service that works, and that a majority can reach, has never failed.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use super::Checker;
use crate::sim::history::{Answer, Observation, ProgramFact};
use crate::sim::truth::Truth;

#[derive(Debug)]
pub(super) struct FalseFailure {
    calm_for: Duration,
    /// Since when each program works, and has no excuse.
    works_since: BTreeMap<(usize, usize), Timestamp>,
}

impl FalseFailure {
    pub(super) const fn new(calm_for: Duration) -> Self {
        Self { calm_for, works_since: BTreeMap::new() }
    }

    fn on_program(&mut self, it: ProgramFact, truth: &Truth) {
        // Behind a new firewall, a host whose agent is silent too looks dead.
        let is_hidden = it.is_firewalled && !it.has_port && !truth.runs(it.host);
        if it.works && !is_hidden {
            self.works_since.entry((it.host, it.number)).or_insert(truth.now);
        } else {
            self.works_since.remove(&(it.host, it.number));
        }
    }

    fn is_wrong(&self, answer: Answer, truth: &Truth) -> bool {
        let since = self.works_since.get(&(answer.host, answer.number));
        let reaches = |other: &usize| truth.is_connected(answer.host, *other, self.calm_for);
        (answer.failed || answer.host_failed)
            && since.is_some_and(|since| truth.has_lasted(*since, self.calm_for))
            && 2 * (0..truth.hosts()).filter(|it| *it != answer.host).filter(reaches).count()
                > truth.hosts()
    }
}

impl Checker for FalseFailure {
    fn name(&self) -> &'static str {
        "false-failure"
    }

    fn check(
        &mut self,
        observation: &Observation<'_>,
        truth: &Truth,
        report: &mut dyn FnMut(String),
    ) {
        if let Observation::Program(fact) = *observation {
            self.on_program(fact, truth);
        } else if let Observation::Failure(answer) = *observation
            && self.is_wrong(answer, truth)
        {
            let Answer { observer, host, number, failed, .. } = answer;
            let what = if failed { "it" } else { "its host" };
            report(format!("n{host}/s{number} works, but n{observer} says that {what} has failed"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::Stage;

    #[test]
    fn a_failure_of_a_working_service_is_found() {
        let mut stage = Stage::new(5, FalseFailure::new(Duration::from_secs(10)));
        let answer = Answer {
            observer: 1,
            has_majority: true,
            host: 0,
            number: 0,
            failed: true,
            host_failed: false,
        };
        stage.show(&Observation::Program(ProgramFact { works: true, ..ProgramFact::default() }));
        stage
            .wait(9)
            .show(&Observation::Failure(answer))
            .wait(2)
            .show(&Observation::Failure(answer));
        assert_eq!(stage.found, ["n0/s0 works, but n1 says that it has failed"]);
    }
}
