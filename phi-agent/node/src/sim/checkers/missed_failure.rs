//! No missed failure: all members learn in time that a dead service has failed.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use super::{Checker, Report};
use crate::sim::facts::Phase;
use crate::sim::history::{Answer, Observation, Plan, ProgramFact};
use crate::sim::scenario::Bounds;
use crate::sim::truth::Truth;

/// A host check that has failed for long is repeated only after a minute.
const CHECK_RECOVERS: Duration = Duration::from_secs(75);

#[derive(Debug)]
pub(super) struct MissedFailure {
    bounds: Bounds,
    began: Option<Timestamp>,
    programs: BTreeMap<(usize, usize), Story>,
}

/// What decides whether there can be evidence about a program.
#[derive(Clone, Copy, Debug)]
struct Story {
    fact: ProgramFact,
    /// When it or its reporter last began or ended.
    since: Timestamp,
    /// Since when it works with a reporter.
    whole_since: Option<Timestamp>,
    /// The process of the agent in which the checks of its host and its port have worked.
    checked_in: Option<u32>,
    /// Whether the agent and the reporter were there for its death, and have been since.
    is_witnessed: bool,
}

impl MissedFailure {
    pub(super) const fn new(bounds: Bounds) -> Self {
        Self { bounds, began: None, programs: BTreeMap::new() }
    }

    fn on_program(&mut self, fact: ProgramFact, truth: &Truth) {
        let (now, calm_for) = (truth.now, self.bounds.calm_for);
        let new =
            Story { fact, since: now, whole_since: None, checked_in: None, is_witnessed: false };
        let age = now - *self.began.get_or_insert(now);
        let it = self.programs.entry((fact.host, fact.number)).or_insert(new);
        let before = std::mem::replace(&mut it.fact, fact);
        if (before.works, before.is_dead) != (fact.works, fact.is_dead) {
            (it.since, it.is_witnessed) = (now, before.works && before.is_reported);
        }
        it.is_witnessed &=
            truth.runs(fact.host) && (fact.is_reported || !before.is_reported || it.since == now);
        if before.is_reported != fact.is_reported {
            it.since = now; // the port takes over from the reporter
        }
        if fact.plan != Plan::None {
            it.since = now; // the time counts from the end of a maintenance
        }
        let is_whole = fact.works && fact.is_reported;
        it.whole_since = is_whole.then(|| it.whole_since.unwrap_or(now));
        let is_reached =
            |length| (0..truth.hosts()).all(|it| truth.is_connected(fact.host, it, length));
        let is_settled = it.whole_since.is_some_and(|since| truth.has_lasted(since, calm_for));
        let is_new = is_whole && !is_settled || !fact.works && !fact.is_dead;
        if is_new || fact.is_firewalled || !is_reached(Duration::ZERO) {
            it.checked_in = None;
        } else if is_settled
            && is_reached(CHECK_RECOVERS.min(age))
            && truth
                .is_calm(fact.host, CHECK_RECOVERS.min(age.saturating_sub(Duration::from_secs(2))))
            && is_settled_cluster(truth, calm_for)
        {
            it.checked_in = truth.fact(fact.host).map(|host| host.sessions);
        }
    }

    fn is_missed(&self, answer: Answer, truth: &Truth) -> Option<bool> {
        let (it, host) =
            (self.programs.get(&(answer.host, answer.number))?, truth.fact(answer.host)?);
        let within = self.bounds.down_within + it.fact.delay;
        let has_evidence = match host.phase {
            Phase::Dead => true,
            Phase::Running => it.is_witnessed || it.fact.has_port,
            // Only those who reached the port before can tell.
            Phase::Crashed => it.fact.has_port && is_settled_cluster(truth, CHECK_RECOVERS),
            Phase::Absent | Phase::Leaving | Phase::Left => false,
        };
        Some(
            !answer.failed
                && it.fact.is_dead
                && has_evidence
                && it.checked_in == Some(host.sessions)
                && answer.has_majority
                && truth.has_lasted(it.since.max(truth.gone_since(answer.host)), within)
                && is_settled_cluster(truth, within),
        )
    }
}

/// Returns whether all members that run have been undisturbed and connected for so long, and all
/// others gone.
fn is_settled_cluster(truth: &Truth, length: Duration) -> bool {
    let running = || truth.facts().filter(|(_, it)| it.phase == Phase::Running).map(|it| it.0);
    truth.facts().all(|(host, _)| truth.has_lasted(truth.gone_since(host), length))
        && running().count() > 2
        && running().all(|a| {
            truth.is_calm(a, length) && running().all(|b| truth.is_connected(a, b, length))
        })
}

impl Checker for MissedFailure {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        if let Observation::Program(fact) = *observation {
            self.on_program(fact, truth);
        } else if let Observation::Failure(answer) = *observation
            && self.is_missed(answer, truth) == Some(true)
        {
            let Answer { observer, host, number, .. } = answer;
            report(format!(
                "n{host}/s{number} is dead, but n{observer} does not say that it has failed"
            ));
        }
    }

    fn is_in_force(&self, truth: &Truth) -> bool {
        self.programs.keys().any(|&(host, number)| {
            let denial = Answer { host, number, has_majority: true, ..Answer::default() };
            self.is_missed(denial, truth) == Some(true)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::Stage;

    #[test]
    fn a_death_without_a_failure_is_found() {
        let mut stage = Stage::new(5, MissedFailure::new(Bounds::default()));
        let alive = ProgramFact { works: true, is_reported: true, ..ProgramFact::default() };
        stage.show(&Observation::Program(alive)).wait(20).show(&Observation::Program(alive));
        stage.show(&Observation::Program(ProgramFact { works: false, is_dead: true, ..alive }));
        let answer = Answer { observer: 1, has_majority: true, ..Answer::default() };
        stage.wait(14).answers(answer).wait(2).answers(answer);
        assert_eq!(stage.found, ["n0/s0 is dead, but n1 does not say that it has failed"]);
    }
}
