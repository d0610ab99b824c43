//! Incarnations: they never go back, and no member is reported with one that it never had.
//!
//! The exception is a refutation that a liar invents, of a member that the observer does not watch.
//! A node must believe a single hub about that, and the lie is the same message. `SECURITY.md`
//! names this limit. The exception lasts for the run, because the observer keeps that incarnation.

use std::collections::BTreeMap;

use super::{Checker, Report};
use crate::ident::Incarnation;
use crate::sim::history::Observation;
use crate::sim::truth::Truth;

#[derive(Debug, Default)]
pub(super) struct Incarnations {
    /// The last incarnation that the process on each host had.
    own: BTreeMap<usize, Incarnation>,
}

impl Checker for Incarnations {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        match observation {
            Observation::Incarnation { host, incarnation } => {
                let before = self.own.entry(*host).or_default();
                let forgot = truth.fact(*host).is_some_and(|fact| fact.forgot);
                if incarnation < before && !forgot {
                    report(format!("n{host} went back from incarnation {before} to {incarnation}"));
                }
                *before = *incarnation;
            }
            Observation::Change(change) => {
                let (observer, subject) = (change.observer, change.subject);
                let new = change.incarnation;
                let before = truth.view(observer, subject).map(|view| view.incarnation);
                if let Some(before) = before.filter(|before| new < *before) {
                    report(format!(
                        "n{observer} went back from incarnation {before} of n{subject} to {new}"
                    ));
                }
                let fact = truth.fact(subject).filter(|fact| !fact.unaccountable);
                let Some(highest) = fact.map(|fact| fact.highest) else { return };
                let may_be_lie = new.start == highest.start
                    && truth.exposed_to_lies.contains(&(observer, subject));
                if new > highest && !may_be_lie {
                    report(format!(
                        "n{observer} reports n{subject} with incarnation {new}, but its highest \
                         was {highest}"
                    ));
                }
            }
            Observation::UnknownMember { observer, id } => {
                report(format!("n{observer} reports {id}, which does not exist"));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ident::NodeId;
    use crate::sim::checkers::settled::{FIRST, Stage, refuted};
    use crate::sim::history::State;

    #[test]
    fn a_liar_excuses_only_a_refutation_of_a_member_that_is_not_watched() {
        let later_start = Incarnation::of_start(FIRST.start + 1);
        for (observer, told, found) in [(0, refuted(5), 0), (2, refuted(5), 1), (0, later_start, 1)]
        {
            let mut stage = Stage::new(3, Incarnations::default());
            stage.truth.in_incarnation(1, FIRST);
            stage.truth.exposed_to_lies.insert((0, 1));
            stage.says(observer, 1, State::Alive, told);
            assert_eq!(stage.found.len(), found, "{:?}", stage.found);
        }
    }

    /// Goal: an incarnation that goes back or is invented is a violation, and so is an invented
    /// member. A disk that went back excuses the first.
    #[test]
    fn incarnations_must_not_go_back_or_be_invented() {
        let mut stage = Stage::new(3, Incarnations::default());
        stage.truth.in_incarnation(1, refuted(3));
        stage.show(&Observation::Incarnation { host: 1, incarnation: refuted(3) });
        stage.says(0, 1, State::Alive, refuted(3));
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.show(&Observation::Incarnation { host: 1, incarnation: refuted(2) });
        stage.says(0, 1, State::Suspect, refuted(2)).says(0, 1, State::Alive, refuted(4));
        stage.show(&Observation::UnknownMember { observer: 2, id: NodeId::from_bits(99) });
        assert_eq!(stage.found.len(), 4, "{:?}", stage.found);
        stage.truth.forgot(2);
        stage.show(&Observation::Incarnation { host: 2, incarnation: refuted(1) });
        stage.show(&Observation::Incarnation { host: 2, incarnation: FIRST });
        assert_eq!(stage.found.len(), 4, "{:?}", stage.found);
    }
}
