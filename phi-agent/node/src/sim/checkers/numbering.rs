//! Events: their numbers start at 1 and have no gaps, and they add up to the lists of members and
//! services, with each state, address, port and label.

use std::collections::BTreeMap;

use super::{Checker, Report};
use crate::sim::history::{Entry, Observation};
use crate::sim::truth::Truth;

#[derive(Debug, Default)]
pub(super) struct Events {
    /// The number of the last event of each process, by its host and the number of its session.
    last: BTreeMap<(usize, u32), u64>,
}

impl Events {
    /// Returns the number of the last event of the present session.
    fn last(&mut self, host: usize, truth: &Truth) -> Option<&mut u64> {
        Some(self.last.entry((host, truth.fact(host)?.sessions)).or_default())
    }

    fn expect_next(&mut self, observer: usize, number: u64, truth: &Truth, report: Report<'_>) {
        let Some(last) = self.last(observer, truth) else { return };
        let before = std::mem::replace(last, number);
        if number != before + 1 {
            report(format!("n{observer}: event {number} follows event {before}"));
        }
    }
}

impl Checker for Events {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        match observation {
            Observation::Change(change) => {
                self.expect_next(change.observer, change.number, truth, report);
            }
            Observation::OtherEvent { observer, number } => {
                self.expect_next(*observer, *number, truth, report);
            }
            Observation::UnknownMember { observer, .. } => {
                if let Some(last) = self.last(*observer, truth) {
                    *last += 1; // another checker reports the event itself
                }
            }
            Observation::WrongReplica { observer, text } => {
                report(format!("n{observer} lists {text}"));
            }
            Observation::Table { observer, rows, last_event } => {
                let Some(last) = self.last(*observer, truth) else { return };
                if last != last_event {
                    report(format!("n{observer} counts {last_event} events, but sent {last}"));
                }
                compare(*observer, rows, truth, report);
            }
            _ => {}
        }
    }
}

/// Compares a table with the events about it. A member that is gone may disappear without an event.
fn compare(observer: usize, rows: &[Entry], truth: &Truth, report: Report<'_>) {
    let mut is_known = vec![false; truth.hosts()];
    for row in rows {
        let Some(subject) = row.subject else { continue };
        if let Some(is_known) = is_known.get_mut(subject) {
            *is_known = true;
        }
        let last = truth.view(observer, subject).map(|view| view.state);
        if last != Some(row.state) {
            let last = last.map_or("missing", |state| state.as_str());
            let now = row.state.as_str();
            report(format!("n{observer} has n{subject} as {now}, but its last event says {last}"));
        }
    }
    let lost = truth.views(observer).filter(|(subject, view)| {
        view.state.is_present() && is_known.get(*subject) == Some(&false)
    });
    for (subject, _) in lost {
        report(format!("n{observer} forgot n{subject} without an event"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::{FIRST, Stage};
    use crate::sim::history::State;

    /// Goal: a gap, a lost event, and a silent change or loss in the table are violations.
    #[test]
    fn each_change_needs_an_event() {
        let mut stage = Stage::new(3, Events::default());
        stage.all_meet();
        let sound = [(1, State::Alive, FIRST), (2, State::Alive, FIRST)];
        stage.table(0, &sound);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.table(0, &[(1, State::Down, FIRST)]);
        assert_eq!(stage.found.len(), 2, "changed and forgotten: {:?}", stage.found);
        stage.show(&Observation::Table { observer: 1, rows: &[], last_event: 3 });
        stage.numbers[2] += 1; // an event is lost
        stage.says(2, 0, State::Down, FIRST);
        let found = stage.found.join("\n");
        assert!(found.contains("counts 3 events, but sent 2"), "{found}");
        assert!(found.contains("event 4 follows event 2"), "{found}");
    }

    /// Goal: a new process starts its events at 1 again.
    #[test]
    fn a_restart_counts_from_one() {
        let mut stage = Stage::new(2, Events::default());
        stage.all_meet();
        stage.truth.started(0, FIRST);
        stage.numbers[0] = 0;
        stage.says(0, 1, State::Alive, FIRST);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
    }
}
