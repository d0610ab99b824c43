//! Traffic: what each member sends is bounded, and returns to normal after the faults end.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use super::{Checker, Report};
use crate::sim::history::{Observation, ProgramFact};
use crate::sim::truth::Truth;

/// The length of a window, in intervals. It is at least as many seconds.
const WINDOW: u32 = 10;

/// The most bytes in one interval without faults. Heartbeats to eight neighbours take 1,000.
const QUIET_MAX: u64 = 2_000;

/// Returns the most bytes in one interval during faults. A member may have to probe all of its
/// neighbours, and to pass on news about every other member.
const fn bytes_max(hosts: usize) -> u64 {
    50_000 + 1_000 * hosts as u64
}

#[derive(Debug)]
pub(super) struct Traffic {
    interval: Duration,
    /// How long after the last fault the traffic must be normal. `None` if the network is bad even
    /// without faults.
    normal_within: Option<Duration>,
    /// The start of the current window.
    since: Option<Timestamp>,
    /// What each member has sent in it.
    sent: Vec<u64>,
    programs: BTreeMap<(usize, usize), ProgramFact>,
    /// When a program last failed or returned. That is a fault, too.
    changed: Option<Timestamp>,
}

impl Traffic {
    pub(super) fn new(hosts: usize, interval: Duration, normal_within: Option<Duration>) -> Self {
        let (sent, programs) = (vec![0; hosts], BTreeMap::new());
        Self { interval, normal_within, since: None, sent, programs, changed: None }
    }

    fn end_window(&mut self, truth: &Truth, report: Report<'_>) {
        let since = *self.since.get_or_insert(truth.now);
        let length = Duration::from(truth.now.saturating_since(since));
        if length < self.interval.max(Duration::from_secs(1)) * WINDOW {
            return;
        }
        // Handshakes keep their pace when heartbeats are rare.
        let unit = self.interval.min(Duration::from_secs(1));
        let units = u64::try_from(length.as_nanos() / unit.as_nanos().max(1)).unwrap_or(u64::MAX);
        let is_quiet = self.normal_within.map(|within| within + length).is_some_and(|calm| {
            truth.is_quiet(calm) && self.changed.is_none_or(|at| truth.has_lasted(at, calm))
        });
        let most = if is_quiet { QUIET_MAX } else { bytes_max(self.sent.len()) };
        let most = most.saturating_mul(units);
        let busiest = self.sent.iter().enumerate().max_by_key(|(_, sent)| **sent);
        if let Some((host, sent)) = busiest.filter(|(_, sent)| **sent > most) {
            let when = if is_quiet { " without faults" } else { "" };
            report(format!("n{host} sent {sent} bytes in {length:?}{when}; the limit is {most}"));
        }
        self.sent.fill(0);
        self.since = Some(truth.now);
    }
}

impl Checker for Traffic {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        if let Observation::Turn { host, sent_bytes, .. } = *observation
            && let Some(sent) = self.sent.get_mut(host)
        {
            *sent += sent_bytes;
        }
        if let Observation::Program(fact) = *observation {
            // That field follows `works` a second later, which is not another change.
            let fact = ProgramFact { has_worked: false, ..fact };
            if self.programs.insert((fact.host, fact.number), fact) != Some(fact) {
                self.changed = Some(truth.now);
            }
        }
        if matches!(observation, Observation::Tick) {
            self.end_window(truth, report);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::Stage;

    /// Goal: a storm is always a finding, and raised traffic is one after the faults have ended.
    #[test]
    fn storms_and_lasting_traffic_are_found() {
        let second = Duration::from_secs(1);
        let mut stage = Stage::new(3, Traffic::new(3, second, Some(20 * second)));
        stage.wait(0);
        let found = [530_000, 530_001, 20_000, 20_001].map(|sent_bytes| {
            let turn = Observation::Turn { host: 1, outputs: 1, datagram_bytes: 1, sent_bytes };
            stage.show(&turn).wait(10).found.len()
        });
        assert_eq!(found, [0, 1, 1, 2], "{:?}", stage.found);
    }

    #[test]
    fn a_program_that_fails_is_a_fault_for_some_time() {
        let second = Duration::from_secs(1);
        let mut stage = Stage::new(3, Traffic::new(3, second, Some(20 * second)));
        stage.wait(0);
        let turn = Observation::Turn { host: 1, outputs: 1, datagram_bytes: 1, sent_bytes: 20_001 };
        let found = [true, true, true, false].map(|works| {
            stage.show(&Observation::Program(ProgramFact { works, ..ProgramFact::default() }));
            stage.show(&turn).wait(10).found.len()
        });
        assert_eq!(found, [0, 0, 1, 1], "{:?}", stage.found);
    }
}
