//! Records: after the faults end, all members learn each one's services, labels and version.

use std::time::Duration;

use super::{Checker, Report};
use crate::sim::history::Observation;
use crate::sim::truth::Truth;

#[derive(Debug)]
pub(super) struct Records {
    /// `None` on a network that is always bad.
    within: Option<Duration>,
}

impl Records {
    pub(super) fn new(hosts: usize, within: Option<Duration>) -> Self {
        // Repair is slower in a large cluster.
        Self { within: within.map(|within| if hosts > 250 { within * 3 } else { within }) }
    }
}

impl Checker for Records {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        let Observation::WrongRecord { observer, subject } = *observation else { return };
        let Some(within) = self.within.filter(|within| truth.is_quiet(*within)) else { return };
        let is_settled = |host| {
            let fact = truth.fact(host).filter(|fact| !fact.unaccountable);
            truth.is_calm(host, within)
                && fact.is_some_and(|it| truth.has_lasted(it.own_since, within))
        };
        if is_settled(observer) && is_settled(subject) {
            report(format!("n{observer} lacks the current record of n{subject}"));
        }
    }

    fn is_in_force(&self, truth: &Truth) -> bool {
        self.within.is_some_and(|within| truth.is_quiet(within))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::Stage;

    #[test]
    fn a_record_that_stays_wrong_is_found() {
        let mut stage = Stage::new(2, Records::new(2, Some(Duration::from_secs(30))));
        let wrong = Observation::WrongRecord { observer: 0, subject: 1 };
        stage.wait(29).show(&wrong).wait(2).show(&wrong);
        assert_eq!(stage.found, ["n0 lacks the current record of n1"]);
    }
}
