//! Resurrection: a member that was down or has left returns only with a higher incarnation.

use super::{Checker, Report};
use crate::sim::history::Observation;
use crate::sim::truth::Truth;

#[derive(Debug)]
pub(super) struct Resurrection;

impl Checker for Resurrection {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        let Observation::Change(change) = observation else { return };
        let Some(before) = truth.view(change.observer, change.subject) else { return };
        let returns = !before.state.is_present() && change.state.is_present();
        if returns && change.incarnation <= before.incarnation {
            report(format!(
                "n{} reported n{} {} with incarnation {}, and now {} with {}",
                change.observer,
                change.subject,
                before.state.as_str(),
                before.incarnation,
                change.state.as_str(),
                change.incarnation,
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::{FIRST, Stage, refuted};
    use crate::sim::history::State;

    /// Goal: a return with the same incarnation is a violation. A return after a refutation is not,
    /// and neither is what a new process of the observer sees.
    #[test]
    fn members_return_only_with_a_higher_incarnation() {
        let mut stage = Stage::new(3, Resurrection);
        stage.all_meet().says(0, 1, State::Down, FIRST).says(0, 1, State::Alive, refuted(1));
        stage.says(0, 2, State::Left, FIRST);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.says(0, 2, State::Suspect, FIRST);
        let expected = "n0 reported n2 left with incarnation 1.0, and now suspect with 1.0";
        assert_eq!(stage.found, [expected]);
        stage.says(1, 2, State::Down, FIRST);
        stage.truth.started(1, FIRST);
        stage.says(1, 2, State::Alive, FIRST);
        assert_eq!(stage.found.len(), 1);
    }
}
