//! Accuracy: the majority never declares an undisturbed member down.

use std::time::Duration;

use super::{Checker, Report};
use crate::sim::facts::Fact;
use crate::sim::history::{Change, Observation};
use crate::sim::truth::Truth;

#[derive(Debug)]
pub(super) struct Accuracy {
    /// How long observer and subject must have been undisturbed.
    calm_for: Duration,
}

impl Accuracy {
    pub(super) const fn new(calm_for: Duration) -> Self {
        Self { calm_for }
    }
}

impl Checker for Accuracy {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        let Some(verdict) = observation.verdict() else { return };
        let Change { observer, subject, incarnation, .. } = verdict;
        let both = [subject, observer];
        // A verdict about an earlier start says nothing about the present process. One that has
        // lost its memory, and has not joined yet, has the number of an earlier start.
        let is_current = |fact: &Fact| fact.known.is_some() && incarnation.start >= fact.own.start;
        if truth.fact(subject).is_some_and(is_current)
            && both.into_iter().all(|host| truth.is_accountable(host))
            && both.into_iter().all(|host| truth.is_in_majority(host, self.calm_for))
        {
            report(format!(
                "n{observer} reports n{subject} down, but n{subject} ran undisturbed for {:?}",
                self.calm_for
            ));
        }
    }

    fn is_in_force(&self, truth: &Truth) -> bool {
        let majority = (0..truth.hosts()).filter(|host| truth.is_in_majority(*host, self.calm_for));
        majority.take(2).count() == 2
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::{FIRST, Stage};
    use crate::sim::history::State;

    fn stage() -> Stage<Accuracy> {
        let mut stage = Stage::new(5, Accuracy::new(Duration::from_secs(10)));
        stage.all_meet().wait(20);
        stage
    }

    /// Goal: a false verdict is a violation, even if the observer alone cannot reach the member.
    #[test]
    fn a_healthy_member_must_not_be_declared_down() {
        let mut stage = stage();
        stage.truth.close(1, 0, true);
        stage.wait(10).says(0, 1, State::Down, FIRST);
        assert_eq!(stage.found.len(), 1, "{:?}", stage.found);
    }

    /// Goal: some verdicts are right: about a paused member, by a minority about the other side of
    /// a partition, and about an earlier start.
    #[test]
    fn justified_verdicts_are_accepted() {
        let mut paused = stage();
        paused.truth.disturb(1, true);
        paused.wait(5);
        paused.truth.disturb(1, false);
        paused.wait(2).says(0, 1, State::Down, FIRST);
        let mut minority = stage();
        for (a, b) in [0, 1].into_iter().flat_map(|a| [2, 3, 4].map(|b| (a, b))) {
            minority.truth.close(a, b, true);
            minority.truth.close(b, a, true);
        }
        minority.wait(20).says(0, 2, State::Down, FIRST).says(2, 0, State::Down, FIRST);
        let mut earlier = stage();
        earlier.truth.started(1, crate::ident::Incarnation::of_start(2));
        earlier.wait(20).says(0, 1, State::Down, FIRST);
        // It has lost its memory, and no member has met it yet.
        let mut unknown = stage();
        unknown.truth.started(1, FIRST);
        unknown.wait(20).says(0, 1, State::Down, FIRST);
        for stage in [paused, minority, earlier, unknown] {
            assert!(stage.found.is_empty(), "{:?}", stage.found);
        }
    }
}
