//! Tenure: an embedded member keeps none for 15 s in a minority, and gets no number twice.
//!
//! A host that was suspended gets the whole limit again, because its clock has stood still.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Checker, Report, sides};
use crate::sim::history::Observation;
use crate::sim::listing::Listing;
use crate::sim::truth::Truth;

#[derive(Debug)]
pub(super) struct Tenures {
    within: Duration,
    /// The last tenure of each host, and whether it still had that at its last look.
    last: BTreeMap<usize, (u64, bool)>,
}

impl Tenures {
    pub(super) const fn new(within: Duration) -> Self {
        Self { within, last: BTreeMap::new() }
    }

    /// Returns whether `host` has long been cut off from at least half of its `known` members.
    fn is_in_minority(&self, host: usize, known: usize, truth: &Truth) -> bool {
        truth.is_awake(host, self.within)
            && 2 * sides::side_of(host, self.within, truth).len() <= known
    }

    fn on_look(&mut self, listing: &Listing, truth: &Truth, report: Report<'_>) {
        let host = listing.observer;
        let Some(tenure) = listing.tenure else {
            self.last.entry(host).and_modify(|(_, is_held)| *is_held = false);
            return;
        };
        if self.last.insert(host, (tenure, true)) == Some((tenure, false)) {
            report(format!("n{host} has got a tenure back that it had lost"));
        }
        if self.is_in_minority(host, listing.majority.known, truth) {
            report(format!("n{host} keeps its tenure in a minority"));
        }
    }
}

impl Checker for Tenures {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        if let Observation::List(listing) = observation {
            self.on_look(listing, truth, report);
        }
    }

    fn is_in_force(&self, truth: &Truth) -> bool {
        self.last.keys().any(|host| self.is_in_minority(*host, truth.hosts(), truth))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::Majority;
    use crate::sim::checkers::settled::Stage;

    fn look(stage: &mut Stage<Tenures>, tenure: Option<u64>) -> usize {
        let (events, members, absent) = Default::default();
        let majority = Majority { present: 3, known: 3 };
        let listing =
            Listing { observer: 0, events, members, absent, majority, tenure, has_joined: true };
        stage.show(&Observation::List(&listing)).found.len()
    }

    #[test]
    fn a_tenure_in_a_lasting_minority_is_found() {
        let mut stage = Stage::new(3, Tenures::new(Duration::from_secs(15)));
        stage.truth.cut(0, 1, true);
        assert_eq!(look(stage.wait(20), Some(1)), 0);
        stage.truth.cut(0, 2, true);
        assert_eq!(look(stage.wait(14), Some(1)), 0);
        assert_eq!(look(stage.wait(1), Some(1)), 1);
    }

    #[test]
    fn a_tenure_that_returns_is_found() {
        let mut stage = Stage::new(3, Tenures::new(Duration::from_secs(15)));
        let found = [Some(1), None, Some(2), None, Some(2)].map(|it| look(&mut stage, it));
        assert_eq!(found, [0, 0, 0, 0, 1]);
    }
}
