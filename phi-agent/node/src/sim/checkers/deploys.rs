//! Deploys: a harmless one never costs a member its majority. After each one, and after the dead
//! were forgotten if it was not harmless, all members count exactly the pods that run.

use std::collections::BTreeMap;

use super::{Checker, Report};
use crate::proto::Majority;
use crate::sim::history::{DeployNews, Observation};
use crate::sim::truth::Truth;

#[derive(Debug, Default)]
pub(super) struct Deploys {
    /// The last count of each member.
    counts: BTreeMap<usize, Majority>,
    /// The members that must not lose a majority once they hold it. `None` while all may.
    watched: Option<Vec<usize>>,
}

impl Checker for Deploys {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        let running = || (0..truth.hosts()).filter(|host| truth.runs(*host));
        match *observation {
            Observation::Count { host, majority, .. } => {
                let had_majority =
                    self.counts.insert(host, majority).is_some_and(Majority::is_held);
                let is_watched = || self.watched.as_ref().is_some_and(|all| all.contains(&host));
                if had_majority && !majority.is_held() && is_watched() && truth.runs(host) {
                    let Majority { present, known } = majority;
                    report(format!("a harmless deploy leaves n{host} with {present} of {known}"));
                }
            }
            Observation::Deploy(DeployNews::Begins { keeps_majority }) => {
                self.watched = keeps_majority.then(|| running().collect());
            }
            // Not before: until it has its seeds, a new process is a majority of one.
            Observation::Deploy(DeployNews::Started(host)) => {
                if let Some(watched) = &mut self.watched {
                    watched.push(host);
                }
            }
            Observation::Deploy(DeployNews::Settled) => {
                self.watched = None;
                let pods = running().count();
                let counts = running().filter_map(|host| Some((host, *self.counts.get(&host)?)));
                // A member may be suspect for a moment, so not all must be present.
                let wrong = counts.filter(|(_, count)| count.known != pods || !count.is_held());
                for (host, Majority { present, known }) in wrong {
                    report(format!("{pods} pods run, but n{host} counts {present} of {known}"));
                }
            }
            _ => {}
        }
    }

    fn is_in_force(&self, _truth: &Truth) -> bool {
        self.watched.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::Stage;

    fn count(present: usize, known: usize) -> Observation<'static> {
        Observation::Count { host: 0, is_connected: true, majority: Majority { present, known } }
    }

    #[test]
    fn only_a_harmless_deploy_must_keep_the_majority() {
        for keeps_majority in [false, true] {
            let mut stage = Stage::new(3, Deploys::default());
            let begins = Observation::Deploy(DeployNews::Begins { keeps_majority });
            stage.show(&count(3, 3)).show(&begins).show(&count(3, 5)).show(&count(3, 6));
            assert_eq!(stage.found.len(), usize::from(keeps_majority));
        }
    }

    #[test]
    fn a_dead_pod_that_still_counts_is_found() {
        let mut stage = Stage::new(3, Deploys::default());
        let settled = Observation::Deploy(DeployNews::Settled);
        stage.show(&count(3, 3)).show(&settled).show(&count(3, 4)).show(&settled);
        assert_eq!(stage.found, ["3 pods run, but n0 counts 3 of 4"]);
    }
}
