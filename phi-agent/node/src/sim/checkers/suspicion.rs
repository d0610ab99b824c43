//! Suspicion: on a healthy network, the level of a silent member never falls, and that of a member
//! that runs undisturbed is 0.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use super::{Checker, Report};
use crate::proto::Suspicion;
use crate::sim::facts::Phase;
use crate::sim::history::{Change, Observation};
use crate::sim::truth::Truth;

/// The last datagrams of a member have arrived, and have had their effect, after this time.
const LAST_WORDS: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(super) struct Levels {
    has_good_network: bool,
    /// How long the network and the members must have been undisturbed.
    calm_for: Duration,
    /// The last look at each observer.
    looks: BTreeMap<usize, Look>,
}

#[derive(Debug)]
struct Look {
    at: Timestamp,
    raised: Vec<(usize, Suspicion)>,
}

impl Levels {
    pub(super) const fn new(has_good_network: bool, calm_for: Duration) -> Self {
        Self { has_good_network, calm_for, looks: BTreeMap::new() }
    }

    /// Returns whether nothing has lately happened to any host but `subject`. A warning may expire
    /// if the observers that would renew it are in trouble, too.
    fn is_only_trouble(&self, subject: usize, truth: &Truth) -> bool {
        (0..truth.hosts()).filter(|host| *host != subject).all(|host| {
            let Some(fact) = truth.fact(host) else { return true };
            let is_long_gone = fact.phase != Phase::Running
                && truth.has_lasted(truth.gone_since(host), self.calm_for);
            !fact.unaccountable && (is_long_gone || truth.is_calm(host, self.calm_for))
        })
    }

    fn check_look(&self, observer: usize, look: &Look, truth: &Truth, report: Report<'_>) {
        for &(subject, level) in &look.raised {
            // Whether a member that runs may be listed as absent is the business of `agreement`.
            if level < Suspicion::ABSENT
                && truth.is_calm(subject, self.calm_for)
                && self.is_only_trouble(subject, truth)
            {
                report(format!("n{observer} gives n{subject} the level {level} in a calm cluster"));
            }
        }
        let Some(last) = self.looks.get(&observer) else { return };
        // An absent member may be forgotten, and has no level then.
        for &(subject, before) in last.raised.iter().filter(|it| it.1 < Suspicion::ABSENT) {
            let raised = look.raised.iter().find(|it| it.0 == subject);
            let level = raised.map_or(Suspicion::NONE, |it| it.1);
            let was_silent =
                silent_since(subject, truth).is_some_and(|since| since + LAST_WORDS <= last.at);
            if level < before && was_silent && self.is_only_trouble(subject, truth) {
                report(format!(
                    "n{observer} lowers the level of n{subject} from {before} to {level}, but \
                     n{subject} is still silent"
                ));
            }
        }
    }
}

fn silent_since(host: usize, truth: &Truth) -> Option<Timestamp> {
    let fact = truth.fact(host).filter(|fact| !fact.unaccountable)?;
    match fact.phase {
        Phase::Dead => Some(truth.gone_since(host)),
        Phase::Running if fact.pauses > 0 => Some(fact.calm_since.max(fact.since)),
        _ => None,
    }
}

impl Checker for Levels {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        // A member with an heir is forgotten at its verdict, so no look sees its last level.
        if let Some(Change { observer, subject, .. }) = observation.verdict()
            && let Some(last) = self.looks.get_mut(&observer)
        {
            last.raised.retain(|(raised, _)| *raised != subject);
        }
        let Observation::Levels { observer, raised } = *observation else { return };
        let look = Look { at: truth.now, raised: raised.to_vec() };
        if self.is_in_force(truth) && truth.is_calm(observer, self.calm_for) {
            self.check_look(observer, &look, truth, report);
        }
        self.looks.insert(observer, look);
    }

    fn is_in_force(&self, truth: &Truth) -> bool {
        self.has_good_network && truth.is_unimpaired(self.calm_for)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::{FIRST, Stage};
    use crate::sim::history::State;

    fn violations(dies: &[usize], levels: [Suspicion; 2]) -> usize {
        let mut stage = Stage::new(5, Levels::new(true, Duration::from_secs(10)));
        stage.all_meet().wait(20);
        for host in dies {
            stage.truth.ended(*host, Phase::Dead);
        }
        for level in levels {
            let raised = Vec::from_iter((level > Suspicion::NONE).then_some((1, level)));
            stage.wait(1).show(&Observation::Levels { observer: 0, raised: &raised });
        }
        stage.found.len()
    }

    #[test]
    fn a_level_must_not_fall_during_a_silence_or_rise_without_one() {
        let [none, warned, suspect] = [Suspicion::NONE, Suspicion::WARNED, Suspicion::SUSPECT];
        assert_eq!(violations(&[1], [warned, suspect]), 0);
        assert_eq!(violations(&[1], [warned, none]), 1);
        assert_eq!(violations(&[1, 2], [warned, none]), 0, "the observer may have died");
        assert_eq!(violations(&[], [none, warned]), 1);
    }

    #[test]
    fn a_member_has_no_level_once_it_is_down_and_forgotten() {
        let mut stage = Stage::new(5, Levels::new(true, Duration::from_secs(10)));
        stage.all_meet().wait(20).truth.ended(1, Phase::Dead);
        let raised = [(1, Suspicion::SUSPECT)];
        stage.wait(1).show(&Observation::Levels { observer: 0, raised: &raised });
        stage.says(0, 1, State::Down, FIRST);
        stage.wait(1).show(&Observation::Levels { observer: 0, raised: &[] });
        assert!(stage.found.is_empty());
    }
}
