//! On a network that has stopped changing, no member reports one down that it is connected to.

use std::time::Duration;

use super::{Checker, Report};
use crate::ident::Incarnation;
use crate::sim::history::{Change, Observation, State};
use crate::sim::truth::Truth;

#[derive(Debug)]
pub(super) struct Connected {
    /// How long links and hosts must have been unchanged.
    steady_for: Duration,
}

impl Connected {
    pub(super) const fn new(steady_for: Duration) -> Self {
        Self { steady_for }
    }

    fn is_healthy(&self, host: usize, truth: &Truth) -> bool {
        truth.is_accountable(host) && truth.is_calm(host, self.steady_for)
    }

    fn judge(
        &self,
        observer: usize,
        (subject, incarnation): (usize, Incarnation),
        truth: &Truth,
        report: Report<'_>,
    ) {
        // A verdict about an earlier start says nothing about the present process.
        let is_current = truth.fact(subject).is_some_and(|it| incarnation.start >= it.own.start);
        if is_current
            && self.is_healthy(subject, truth)
            && let Some(links) = self.distance(observer, subject, truth)
        {
            let steady_for = self.steady_for;
            report(format!(
                "n{observer} reports n{subject} down, but a path of {links} links has worked for \
                 {steady_for:?}"
            ));
        }
    }

    /// Returns the number of working two-way links on the shortest path through healthy members.
    fn distance(&self, from: usize, to: usize, truth: &Truth) -> Option<usize> {
        let is_healthy = |host: &usize| self.is_healthy(*host, truth);
        let (mut reached, mut rest): (Vec<usize>, Vec<usize>) =
            (0..truth.hosts()).filter(is_healthy).partition(|host| *host == from);
        let mut links = 0;
        while !reached.contains(&to) {
            if reached.is_empty() {
                return None;
            }
            let is_next = |host: &usize| {
                reached.iter().any(|near| truth.is_connected(*near, *host, self.steady_for))
            };
            (reached, rest) = rest.into_iter().partition(is_next);
            links += 1;
        }
        Some(links)
    }
}

impl Checker for Connected {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        if !self.is_in_force(truth) {
            return;
        }
        if let Some(Change { observer, subject, incarnation, .. }) = observation.verdict() {
            self.judge(observer, (subject, incarnation), truth, report);
        }
        // An earlier verdict that still stands is as wrong as a new one.
        let Observation::Table { observer, rows, .. } = *observation else { return };
        let down = rows.iter().filter(|row| row.state == State::Down);
        for subject in down.filter_map(|row| Some((row.subject?, row.incarnation))) {
            self.judge(observer, subject, truth, report);
        }
    }

    fn is_in_force(&self, truth: &Truth) -> bool {
        truth.is_unchanged(self.steady_for)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::{FIRST, Stage};

    fn chain_of_four() -> Stage<Connected> {
        let mut stage = Stage::new(4, Connected::new(Duration::from_secs(30)));
        stage.all_meet().truth.fault(true);
        for (one, other) in [(0, 2), (0, 3), (1, 3)] {
            stage.truth.close(one, other, true);
            stage.truth.close(other, one, true);
        }
        stage
    }

    #[test]
    fn a_member_at_the_end_of_a_chain_must_not_be_reported_down() {
        let mut stage = chain_of_four();
        stage.wait(29).says(0, 3, State::Down, FIRST);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.wait(1).says(0, 3, State::Down, FIRST);
        assert_eq!(stage.found, ["n0 reports n3 down, but a path of 3 links has worked for 30s"]);
    }

    #[test]
    fn a_verdict_that_still_stands_counts() {
        let mut stage = chain_of_four();
        stage.wait(30).table(0, &[(3, State::Down, FIRST)]);
        assert_eq!(stage.found.len(), 1, "{:?}", stage.found);
    }

    #[test]
    fn a_one_way_link_or_a_paused_member_is_no_path() {
        let mut one_way = chain_of_four();
        one_way.truth.close(1, 2, true);
        let mut paused = chain_of_four();
        paused.truth.pause(1, true);
        for mut stage in [one_way, paused] {
            stage.wait(60).says(0, 3, State::Down, FIRST);
            assert!(stage.found.is_empty(), "{:?}", stage.found);
        }
    }
}
