//! Split brain: two sides of a lasting partition never both hold a majority, also while members
//! expire. This assumes that membership had converged, and that no member has joined or left since.

use super::{Checker, Report};
use crate::sim::facts::Phase;
use crate::sim::history::Observation;
use crate::sim::scenario::Bounds;
use crate::sim::truth::Truth;

#[derive(Debug)]
pub(super) struct SplitBrain {
    bounds: Bounds,
    /// The count of joins and leaves when all members last knew each other.
    converged: Option<u64>,
}

impl SplitBrain {
    pub(super) const fn new(bounds: Bounds) -> Self {
        Self { bounds, converged: None }
    }

    fn has_converged(&self, truth: &Truth) -> bool {
        let members = || {
            let inside = truth
                .facts()
                .filter(|(_, fact)| !matches!(fact.phase, Phase::Absent | Phase::Left));
            inside.map(|(host, _)| host)
        };
        let knows = |a, b| a == b || truth.view(a, b).is_some_and(|view| view.state.is_present());
        members().all(|a| truth.is_calm(a, self.bounds.calm_for) && members().all(|b| knows(a, b)))
    }

    /// Returns the hosts that `first` has long had no path to, not even through others.
    fn beyond(&self, first: usize, truth: &Truth) -> Vec<usize> {
        let (mut reached, mut rest) = (vec![first], (0..truth.hosts()).collect::<Vec<_>>());
        while let Some(host) = reached.pop() {
            let is_near =
                |other: &mut usize| !truth.is_separated(host, *other, self.bounds.agree_within);
            reached.extend(rest.extract_if(.., is_near));
        }
        rest
    }
}

impl Checker for SplitBrain {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        let Observation::Majorities(holders) = observation else { return };
        if self.converged != Some(truth.turnover) {
            self.converged = self.has_converged(truth).then_some(truth.turnover);
            return;
        }
        let mut holders =
            holders.iter().filter(|host| truth.is_calm(**host, self.bounds.agree_within));
        let Some(first) = holders.next() else { return };
        let beyond = self.beyond(*first, truth);
        if let Some(second) = holders.find(|host| beyond.contains(host))
            && truth.facts().all(|(_, fact)| !fact.unaccountable)
        {
            report(format!("n{first} and n{second} both hold a majority across a partition"));
            self.converged = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::Stage;

    #[test]
    fn two_majorities_are_found_once_the_partition_lasts() {
        let mut stage = Stage::new(3, SplitBrain::new(Bounds::default()));
        let all = Observation::Majorities(&[0, 1, 2]);
        stage.all_meet().wait(40).show(&all);
        for (from, to) in [(0, 2), (2, 0), (1, 2), (2, 1)] {
            stage.wait(40).show(&all);
            stage.truth.close(from, to, true);
            stage.truth.cut(from, to, true);
        }
        stage.wait(5).show(&all).wait(40).show(&Observation::Majorities(&[0, 1]));
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        assert_eq!(stage.show(&all).found.len(), 1);
    }
}
