//! No false failure: a service that works, and that a majority can reach, has never failed.
//! Neither has one that ended as planned, or that is in maintenance.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use super::confirmed_plans::ConfirmedPlans;
use super::{Checker, Report};
use crate::sim::history::{Answer, Observation, Plan, ProgramFact};
use crate::sim::truth::Truth;

#[derive(Debug, Default)]
pub(super) struct FalseFailure {
    calm_for: Duration,
    /// Since when each program works, and has no excuse.
    works_since: BTreeMap<(usize, usize), Timestamp>,
    /// The plan of each program, since when it holds, and whether all members must know it, because
    /// its agent has kept running.
    plans: BTreeMap<(usize, usize), (Plan, Timestamp, bool)>,
    /// The end of the last maintenance that all members must know, while any plan holds.
    known_until: BTreeMap<(usize, usize), Timestamp>,
    /// The plans of agents that have stopped.
    confirmed: ConfirmedPlans,
    /// The address of each host that its agent has had time to announce, and since when it has
    /// another one.
    addresses: BTreeMap<usize, (u8, Timestamp)>,
}

impl FalseFailure {
    pub(super) fn new(calm_for: Duration) -> Self {
        Self { calm_for, ..Self::default() }
    }

    fn on_program(&mut self, it: ProgramFact, truth: &Truth) {
        let (known, since) = self.addresses.entry(it.host).or_insert((it.moves, truth.now));
        // A handshake announces the address, so the agent must also be able to receive.
        let has_announced = || {
            truth.has_lasted(*since, self.calm_for) && truth.is_in_majority(it.host, self.calm_for)
        };
        if *known == it.moves || has_announced() {
            (*known, *since) = (it.moves, truth.now);
        }
        // Behind a new firewall or at a new address, a host whose agent is silent looks dead.
        let is_hidden =
            (it.is_firewalled && !it.has_port || *known != it.moves) && !truth.runs(it.host);
        if it.works && !is_hidden {
            self.works_since.entry((it.host, it.number)).or_insert(truth.now);
        } else {
            self.works_since.remove(&(it.host, it.number));
        }
        let (new, calm_for) = ((it.plan, truth.now, false), self.calm_for);
        let plan = self.plans.entry((it.host, it.number)).or_insert(new);
        // A host that is cut off cannot tell the others that it has extended a maintenance.
        if let (Plan::Maintenance(until), _, true) = *plan {
            self.known_until.insert((it.host, it.number), until);
        }
        if it.plan == Plan::None {
            self.known_until.remove(&(it.host, it.number));
        }
        if plan.0 != it.plan {
            *plan = new;
        }
        let has_spoken = matches!(it.plan, Plan::Ended | Plan::Maintenance(_))
            && truth.is_calm(it.host, calm_for)
            && truth.has_lasted(plan.1, calm_for);
        let has_heard =
            |other| truth.is_calm(other, calm_for) && truth.is_connected(it.host, other, calm_for);
        plan.2 |= has_spoken && (0..truth.hosts()).filter(|other| *other != it.host).all(has_heard);
    }

    fn on_answer(&self, answer: Answer, truth: &Truth, report: Report<'_>) {
        let Answer { observer, host, number, failed, .. } = answer;
        let state = match (self.is_wrong(answer, truth), self.is_against_plan(answer, truth)) {
            (true, _) => "works",
            (false, true) => "is off as planned",
            (false, false) => return,
        };
        let what = match (failed, answer.host_failed) {
            (true, _) => "it",
            (false, true) => "its host",
            (false, false) => "the whole service",
        };
        report(format!("n{host}/s{number} {state}, but n{observer} says that {what} has failed"));
    }

    fn is_against_plan(&self, answer: Answer, truth: &Truth) -> bool {
        let program = (answer.host, answer.number);
        let is_known_to_all = matches!(self.plans.get(&program), Some((_, _, true)))
            || self.known_until.get(&program).is_some_and(|until| truth.now < *until);
        match self.confirmed.binding(answer.observer, program, truth) {
            Plan::OfHost => answer.failed || answer.host_failed,
            Plan::Ended | Plan::Maintenance(_) => answer.failed,
            Plan::None => answer.failed && is_known_to_all,
        }
    }

    fn is_wrong(&self, answer: Answer, truth: &Truth) -> bool {
        let since = self.works_since.get(&(answer.host, answer.number));
        (answer.failed || answer.host_failed || answer.is_overlooked)
            && since.is_some_and(|since| truth.has_lasted(*since, self.calm_for))
            && self.is_reached_by_majority(answer, truth)
            && !self.may_lack_witnesses(answer.host, truth)
    }

    /// The host itself is part of that majority only while its agent is in touch with all of
    /// theirs.
    /// The observer may then be behind a bridge, and needs as long to get the news of a recovery.
    fn is_reached_by_majority(&self, answer: Answer, truth: &Truth) -> bool {
        let Answer { host, observer, .. } = answer;
        let others = (0..truth.hosts()).filter(|other| *other != host);
        let reaching = others.filter(|other| truth.is_connected(host, *other, self.calm_for));
        let is_in_touch = |other| {
            truth.is_calm(other, self.calm_for) && truth.can_meet(host, other, self.calm_for)
        };
        let counts_itself = truth.is_calm(host, self.calm_for)
            && truth.is_calm(observer, self.calm_for)
            && reaching.clone().all(is_in_touch);
        2 * (reaching.count() + usize::from(counts_itself)) > truth.hosts()
    }

    /// Returns whether the agent of `host` is silent, and all its witnesses may be cut off from it.
    /// That takes two members that are cut off, and the loss of some that were not.
    fn may_lack_witnesses(&self, host: usize, truth: &Truth) -> bool {
        if truth.runs(host) {
            return false;
        }
        let others = (0..truth.hosts()).filter(|other| *other != host && truth.runs(*other));
        let (reaching, cut_off): (Vec<usize>, Vec<usize>) =
            others.partition(|other| truth.is_connected(host, *other, self.calm_for));
        cut_off.len() >= 2 && 2 * reaching.len() <= truth.hosts()
    }
}

impl Checker for FalseFailure {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        match *observation {
            Observation::Program(fact) => {
                self.on_program(fact, truth);
                self.confirmed.on_program(fact);
            }
            Observation::Stop(stop) => self.confirmed.on_stop(stop, truth),
            Observation::Tick => self.confirmed.on_tick(self.calm_for, truth),
            Observation::Failure(answer) => self.on_answer(answer, truth, report),
            _ => {}
        }
    }

    fn is_in_force(&self, truth: &Truth) -> bool {
        self.plans.keys().any(|&(host, number)| {
            let claim = Answer { host, number, failed: true, ..Answer::default() };
            self.is_wrong(claim, truth) || self.is_against_plan(claim, truth)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ident::Incarnation;
    use crate::sim::checkers::settled::Stage;
    use crate::sim::facts::Phase;
    use crate::sim::history::Stop;

    const FAILED: Answer = Answer {
        observer: 1,
        has_majority: true,
        host: 0,
        number: 0,
        failed: true,
        host_failed: false,
        is_overlooked: false,
    };

    fn with_working_service(hosts: u32) -> Stage<FalseFailure> {
        let mut stage = Stage::new(hosts, FalseFailure::new(Duration::from_secs(10)));
        stage.show(&Observation::Program(ProgramFact { works: true, ..ProgramFact::default() }));
        stage
    }

    /// Host 0 of four has just stopped for maintenance, and host 1 is cut off from all others.
    fn after_a_stop(confirmed_by: Option<usize>) -> Stage<FalseFailure> {
        let mut stage = Stage::new(4, FalseFailure::new(Duration::from_secs(10)));
        stage.wait(20);
        cut_off_observer(&mut stage, true);
        let stop = Stop { confirmed_by, plans: &[Plan::OfHost], ..Stop::default() };
        stage.show(&Observation::Stop(stop)).truth.ended(0, Phase::Left);
        stage
    }

    fn cut_off_observer(stage: &mut Stage<FalseFailure>, begins: bool) {
        for other in [0, 2, 3] {
            stage.truth.close(FAILED.observer, other, begins);
        }
    }

    fn is_bound(stage: &mut Stage<FalseFailure>, observer: usize) -> bool {
        stage.found.clear();
        !stage.answers(Answer { observer, ..FAILED }).found.is_empty()
    }

    #[test]
    fn a_confirmed_plan_binds_the_confirmer_at_once_and_those_that_it_reaches_soon() {
        let mut stage = after_a_stop(Some(2));
        assert_eq!([1, 2, 3].map(|observer| is_bound(&mut stage, observer)), [false, true, false]);
        stage.wait(3);
        assert_eq!([1, 2, 3].map(|observer| is_bound(&mut stage, observer)), [false, true, true]);
        assert!(!is_bound(after_a_stop(None).wait(3), 2));
    }

    #[test]
    fn a_confirmed_plan_binds_a_member_that_returns_within_30_s_while_the_confirmer_runs() {
        for (cut_s, confirmer_restarts, binds) in
            [(29, false, true), (31, false, false), (5, true, false)]
        {
            let mut stage = after_a_stop(Some(2));
            if confirmer_restarts {
                stage.truth.started(2, Incarnation::of_start(2));
            }
            cut_off_observer(stage.wait(cut_s), false);
            assert_eq!(is_bound(stage.wait(10), 1), binds, "after {cut_s} s");
        }
    }

    #[test]
    fn a_confirmed_plan_ends_with_its_time_or_with_the_return_of_the_agent() {
        let mut overdue = after_a_stop(Some(2));
        assert!(!is_bound(overdue.show(&Observation::Program(ProgramFact::default())), 2));
        let mut returned = after_a_stop(Some(2));
        returned.truth.started(0, Incarnation::of_start(2));
        assert!(!is_bound(&mut returned, 2));
    }

    #[test]
    fn a_failure_of_a_working_service_is_found() {
        let mut stage = with_working_service(5);
        stage.wait(9).answers(FAILED).wait(2).answers(FAILED);
        assert_eq!(stage.found, ["n0/s0 works, but n1 says that it has failed"]);
        let planned =
            Observation::Program(ProgramFact { plan: Plan::Ended, ..ProgramFact::default() });
        stage.show(&planned).wait(9).show(&planned).answers(FAILED);
        stage.wait(2).show(&planned).answers(FAILED);
        assert_eq!(stage.found[1..], ["n0/s0 is off as planned, but n1 says that it has failed"]);
    }

    #[test]
    fn a_failure_of_a_whole_service_with_a_working_instance_is_found() {
        let mut stage = with_working_service(5);
        let answer = Answer { failed: false, is_overlooked: true, ..FAILED };
        stage.wait(11).answers(answer);
        assert_eq!(stage.found, ["n0/s0 works, but n1 says that the whole service has failed"]);
    }

    #[test]
    fn an_extension_that_others_cannot_know_yet_binds_them_only_to_the_first_end() {
        let mut stage = Stage::new(5, FalseFailure::new(Duration::from_secs(10)));
        let until = |seconds: u64| {
            let plan = Plan::Maintenance(Timestamp::from_nanos(seconds * 1_000_000_000));
            Observation::Program(ProgramFact { plan, ..ProgramFact::default() })
        };
        stage.show(&until(15)).wait(11).show(&until(15)).wait(1).show(&until(40));
        assert_eq!(stage.wait(1).answers(FAILED).found.len(), 1);
        assert_eq!(stage.wait(3).answers(FAILED).found.len(), 1);
        assert_eq!(stage.wait(7).show(&until(40)).answers(FAILED).found.len(), 2);
    }

    #[test]
    fn a_silent_host_is_excused_only_if_the_witnesses_that_reach_it_are_lost() {
        for (crashes, violations) in [(0, 1), (1, 0)] {
            let mut stage = with_working_service(7);
            for witness in [1, 2] {
                stage.truth.close(witness, 0, true);
            }
            for host in [0, 6].into_iter().take(1 + crashes) {
                stage.truth.ended(host, Phase::Crashed);
            }
            assert_eq!(stage.wait(20).answers(FAILED).found.len(), violations);
        }
    }

    #[test]
    fn a_host_that_cannot_receive_has_not_announced_its_new_address() {
        for (is_deaf, violations) in [(false, 1), (true, 0)] {
            let mut stage = Stage::new(5, FalseFailure::new(Duration::from_secs(10)));
            let at = |moves| {
                Observation::Program(ProgramFact { works: true, moves, ..ProgramFact::default() })
            };
            let deaf = |truth: &mut Truth, begins| {
                (1..5).filter(|_| is_deaf).for_each(|other| truth.close(other, 0, begins));
            };
            deaf(&mut stage.show(&at(0)).truth, true);
            deaf(&mut stage.show(&at(1)).wait(20).show(&at(1)).truth, false);
            stage.truth.pause(0, true);
            stage.wait(20).show(&at(1)).answers(FAILED);
            assert_eq!(stage.found.len(), violations);
        }
    }
}
