//! Tolerated pause: on a healthy network, a pause that is shorter than `tolerate-pause` never leads
//! to `down`. Other hosts may die or pause meanwhile.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use super::{Checker, Report};
use crate::sim::facts::Phase;
use crate::sim::history::{Change, Observation};
use crate::sim::truth::Truth;

#[derive(Debug)]
pub(super) struct ToleratedPause {
    /// `None` on a network that is always bad.
    tolerated: Option<Duration>,
    /// How long before a pause the member must have been undisturbed. The pause is then watched for
    /// as long, until the checker of accuracy takes over.
    calm_for: Duration,
    pauses: BTreeMap<usize, Pause>,
}

/// The last pause of a member that was undisturbed before.
#[derive(Clone, Copy, Debug)]
struct Pause {
    began: Timestamp,
    ended: Option<Timestamp>,
}

impl ToleratedPause {
    pub(super) const fn new(tolerated: Option<Duration>, calm_for: Duration) -> Self {
        Self { tolerated, calm_for, pauses: BTreeMap::new() }
    }

    fn on_pause(&mut self, host: usize, begins: bool, truth: &Truth) {
        if !begins {
            self.pauses.entry(host).and_modify(|pause| pause.ended = Some(truth.now));
        } else if truth.is_calm(host, self.calm_for) {
            self.pauses.insert(host, Pause { began: truth.now, ended: None });
        } else {
            self.pauses.remove(&host); // two pauses in a row can look like a long one
        }
    }

    /// Returns how long `host` has paused, if that is all that has happened to it, and is
    /// tolerated.
    fn tolerated_length(&self, host: usize, truth: &Truth) -> Option<Duration> {
        let (pause, fact) = (self.pauses.get(&host)?, truth.fact(host)?);
        let end = pause.ended.unwrap_or(truth.now);
        let length = end - pause.began;
        let is_same_process = fact.phase == Phase::Running && fact.since < pause.began;
        let is_tolerated = length < self.tolerated?
            && is_same_process
            && !truth.has_lasted(end, self.calm_for)
            && truth.is_unimpaired(self.calm_for);
        is_tolerated.then_some(length)
    }
}

impl Checker for ToleratedPause {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        if let Observation::Pause { host, begins } = *observation {
            self.on_pause(host, begins, truth);
        }
        let Some(verdict) = observation.verdict() else { return };
        let Change { observer, subject, incarnation, .. } = verdict;
        let is_current = truth.fact(subject).is_some_and(|fact| !fact.has_succeeded(incarnation));
        if let Some(length) = self.tolerated_length(subject, truth).filter(|_| is_current) {
            report(format!(
                "n{observer} reports n{subject} down, but n{subject} has only paused for \
                 {length:.1?}"
            ));
        }
    }

    fn is_in_force(&self, truth: &Truth) -> bool {
        self.pauses.keys().any(|host| self.tolerated_length(*host, truth).is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::{FIRST, Stage};
    use crate::sim::history::State;

    #[test]
    fn only_a_long_pause_or_a_bad_network_justifies_a_verdict() {
        for (seconds, is_impaired, violations) in [(1, false, 2), (2, false, 0), (1, true, 0)] {
            let [tolerated, calm_for] = [2, 10].map(Duration::from_secs);
            let mut stage = Stage::new(5, ToleratedPause::new(Some(tolerated), calm_for));
            stage.all_meet().wait(20).truth.ended(4, Phase::Dead);
            if is_impaired {
                stage.truth.impair(true);
            }
            stage.show(&Observation::Pause { host: 1, begins: true }).truth.pause(1, true);
            stage.wait(seconds).says(0, 1, State::Down, FIRST);
            stage.show(&Observation::Pause { host: 1, begins: false }).truth.pause(1, false);
            stage.wait(3).says(2, 1, State::Down, FIRST);
            assert_eq!(stage.found.len(), violations, "{:?}", stage.found);
        }
    }
}
