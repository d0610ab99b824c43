//! No repeated failure: each process marks only one event of an outage as `newly_failed`.

use std::collections::BTreeMap;

use phi_core::Timestamp;

use super::{Checker, Report};
use crate::sim::history::{Observation, ServiceNews};
use crate::sim::truth::Truth;

#[derive(Debug, Default)]
pub(super) struct RepeatedFailure {
    /// By host and number.
    programs: BTreeMap<(usize, usize), Program>,
}

#[derive(Debug, Default)]
struct Program {
    works: bool,
    /// Whether the last event of its own agent says that there is no outage.
    seems_to_work: bool,
    /// When it last began to work, or its agent said so. A death shows only with the next check.
    since: Timestamp,
    /// By observer and the number of its process.
    views: BTreeMap<(usize, u32), View>,
}

#[derive(Debug, Default)]
struct View {
    /// When an event last said that there is no outage.
    recovered: Timestamp,
    /// Whether one has said `newly_failed` since, and while the program did not work.
    is_marked: bool,
}

impl RepeatedFailure {
    fn is_repeated(&mut self, news: ServiceNews, truth: &Truth) -> Option<bool> {
        let program = self.programs.get_mut(&(news.host, news.number))?;
        let process = truth.fact(news.observer)?.sessions;
        if news.observer == news.host {
            if news.ends_outage {
                program.since = truth.now;
            }
            program.seems_to_work = news.ends_outage;
        }
        let view = program.views.entry((news.observer, process)).or_default();
        if news.ends_outage {
            view.is_marked = false;
            // After a pause, an observer reads old records, whose recoveries are long over.
            if program.works || program.seems_to_work {
                view.recovered = truth.now;
            }
        }
        // An observer that has missed the last recovery may still be learning of earlier outages.
        let is_of_this_outage = !program.works && view.recovered >= program.since;
        Some(
            news.is_newly_failed
                && is_of_this_outage
                && std::mem::replace(&mut view.is_marked, true),
        )
    }
}

impl Checker for RepeatedFailure {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        if let Observation::Program(fact) = *observation {
            let program = self.programs.entry((fact.host, fact.number)).or_default();
            if (fact.works || fact.has_worked) && !program.works {
                program.since = truth.now;
            }
            program.works = fact.works;
        } else if let Observation::Service(news) = *observation
            && self.is_repeated(news, truth) == Some(true)
        {
            let ServiceNews { observer, host, number, .. } = news;
            report(format!("n{host}/s{number} has one outage, but n{observer} calls it new twice"));
        }
    }

    fn is_in_force(&self, _truth: &Truth) -> bool {
        let mut outages = self.programs.values().filter(|program| !program.works);
        outages.any(|program| program.views.values().any(|view| view.is_marked))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::Stage;
    use crate::sim::history::ProgramFact;

    #[test]
    fn a_second_mark_in_one_outage_is_found() {
        let works = |works| Observation::Program(ProgramFact { works, ..ProgramFact::default() });
        let news = ServiceNews { observer: 1, ..ServiceNews::default() };
        let up = Observation::Service(ServiceNews { ends_outage: true, ..news });
        let failed = Observation::Service(ServiceNews { is_newly_failed: true, ..news });
        let mut stage = Stage::new(5, RepeatedFailure::default());
        for _outage in 0..2 {
            stage.wait(1).show(&works(true)).show(&up).wait(1).show(&works(false)).show(&failed);
        }
        assert!(stage.found.is_empty());
        assert_eq!(stage.show(&failed).found, ["n0/s0 has one outage, but n1 calls it new twice"]);
    }

    #[test]
    fn a_short_life_between_two_facts_separates_two_outages() {
        let dead = ProgramFact::default();
        let news = ServiceNews { observer: 1, is_newly_failed: true, ..ServiceNews::default() };
        let mut stage = Stage::new(5, RepeatedFailure::default());
        stage.show(&Observation::Program(dead)).show(&Observation::Service(news)).wait(1);
        stage.show(&Observation::Program(ProgramFact { has_worked: true, ..dead }));
        assert!(stage.show(&Observation::Service(news)).found.is_empty());
    }
}
