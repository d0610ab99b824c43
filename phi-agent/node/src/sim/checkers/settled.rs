//! A stage for tests: it shows a checker a history, sound or broken.

use std::time::Duration;

use phi_core::Timestamp;

use super::Checker;
use crate::ident::{Incarnation, NodeId};
use crate::sim::history::{Answer, Change, Entry, Observation, State};
use crate::sim::truth::Truth;

/// A few members that start at the same time, and one checker.
pub(super) struct Stage<C> {
    pub(super) truth: Truth,
    checker: C,
    pub(super) found: Vec<String>,
    /// The number of the last event of each member.
    pub(super) numbers: Vec<u64>,
}

pub(super) const FIRST: Incarnation = Incarnation::of_start(1);

pub(super) fn refuted(times: u32) -> Incarnation {
    Incarnation { start: 1, refutation: times }
}

impl<C: Checker> Stage<C> {
    pub(super) fn new(hosts: u32, checker: C) -> Self {
        let ids: Vec<NodeId> = (0..hosts).map(|id| NodeId::from_bits(u128::from(id) + 1)).collect();
        let mut truth = Truth::new(&ids, Timestamp::ORIGIN);
        for host in 0..ids.len() {
            truth.started(host, FIRST);
        }
        let numbers = vec![0; ids.len()];
        Self { truth, checker, found: Vec::new(), numbers }
    }

    /// Moves the time forward.
    pub(super) fn wait(&mut self, seconds: u64) -> &mut Self {
        self.truth.now = self.truth.now + Duration::from_secs(seconds);
        self.show(&Observation::Tick)
    }

    pub(super) fn show(&mut self, observation: &Observation<'_>) -> &mut Self {
        let found = &mut self.found;
        self.checker.check(observation, &self.truth, &mut |text| found.push(text));
        if let Observation::Change(change) = observation {
            self.truth.on_change(change);
        }
        self
    }

    /// Lets an observer report a new state of a subject, with the next event number.
    pub(super) fn says(
        &mut self,
        observer: usize,
        subject: usize,
        state: State,
        incarnation: Incarnation,
    ) -> &mut Self {
        self.numbers[observer] += 1;
        let (at, number) = (self.truth.now, self.numbers[observer]);
        self.show(&Observation::Change(Change {
            at,
            observer,
            subject,
            number,
            state,
            incarnation,
        }))
    }

    /// Lets a member answer whether a service has failed.
    pub(super) fn answers(&mut self, answer: Answer) -> &mut Self {
        self.show(&Observation::Failure(answer))
    }

    /// Lets each member report all others alive.
    pub(super) fn all_meet(&mut self) -> &mut Self {
        for observer in 0..self.truth.hosts() {
            for subject in (0..self.truth.hosts()).filter(|subject| *subject != observer) {
                self.says(observer, subject, State::Alive, FIRST);
            }
        }
        self
    }

    /// Shows the table of a member to the checker.
    pub(super) fn table(&mut self, observer: usize, rows: &[(usize, State, Incarnation)]) {
        let rows: Vec<Entry> = rows
            .iter()
            .map(|(subject, state, incarnation)| Entry {
                subject: Some(*subject),
                state: *state,
                incarnation: *incarnation,
            })
            .collect();
        let last_event = self.numbers[observer];
        self.show(&Observation::Table { observer, rows: &rows, last_event });
    }
}
