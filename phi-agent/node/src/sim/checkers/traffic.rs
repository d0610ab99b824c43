//! Traffic: what each member sends is bounded, and returns to normal after the faults end.
//!
//! All limits are fixed numbers. If they followed the agent's budgets, they would grow with those.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::{Checker, Report};
use crate::sim::history::{Observation, ProgramFact};
use crate::sim::truth::Truth;

/// The length of a window, in intervals. It is at least as many seconds.
const WINDOW: u32 = 10;

/// The most bytes in one interval without faults. Heartbeats to eight neighbours take 1,000.
const QUIET_MAX: u64 = 2_000;

/// So many members may also collect proofs of the majority, …
const COLLECTORS_MAX: usize = 3;
/// … with so many bytes in one interval for each member. A probe takes 110 bytes, and goes to 55 %
/// of the members every three intervals. Ten intervals can have four such rounds.
const COLLECTING_MAX: u64 = 30;

/// Returns the most bytes in one interval during faults. A member may have to probe all of its
/// neighbours, and to pass on news about every other member. This includes repair at the rate at
/// which its budget refills.
const fn bytes_max(hosts: usize) -> u64 {
    50_000 + 1_000 * hosts as u64
}

/// The bytes of tables and records in one second that [`bytes_max`] includes.
const REPAIR_STEADY: u64 = 39_744;
/// The bytes that a node may save up for a crowd that joins, and spend on top of that.
const REPAIR_BURST: u64 = 476_928;

/// Returns how many of the `repair_bytes` of a window come from that burst.
fn burst_bytes(repair_bytes: u64, window: Duration) -> u64 {
    let above_steady = repair_bytes.saturating_sub(REPAIR_STEADY.saturating_mul(window.as_secs()));
    above_steady.min(REPAIR_BURST)
}

#[derive(Debug, Default)]
pub(super) struct Traffic {
    interval: Duration,
    /// How long after the last fault the traffic must be normal. `None` if the network is bad even
    /// without faults.
    normal_within: Option<Duration>,
    /// The start of the current window.
    since: Option<Timestamp>,
    /// What each member has sent in it.
    sent: Vec<u64>,
    /// How much of that was tables and records.
    repair_bytes: BTreeMap<usize, u64>,
    /// The members whose turn it has been in it to collect proofs.
    collectors: BTreeSet<usize>,
    programs: BTreeMap<(usize, usize), ProgramFact>,
    /// When a program last failed or returned. That is a fault, too.
    changed: Option<Timestamp>,
}

impl Traffic {
    pub(super) fn new(hosts: usize, interval: Duration, normal_within: Option<Duration>) -> Self {
        Self { interval, normal_within, sent: vec![0; hosts], ..Self::default() }
    }

    fn end_window(&mut self, truth: &Truth, report: Report<'_>) {
        let since = *self.since.get_or_insert(truth.now);
        let length = truth.now - since;
        if length < self.interval.max(Duration::from_secs(1)) * WINDOW {
            return;
        }
        // Handshakes keep their pace when heartbeats are rare.
        let unit = self.interval.min(Duration::from_secs(1));
        let units = u64::try_from(length.as_nanos() / unit.as_nanos().max(1)).unwrap_or(u64::MAX);
        let is_quiet = self.normal_within.map(|within| within + length).is_some_and(|calm| {
            truth.is_quiet(calm) && self.changed.is_none_or(|at| truth.has_lasted(at, calm))
        });
        let hosts = self.sent.len();
        let usual = if is_quiet { QUIET_MAX } else { bytes_max(hosts) };
        let mut collectors = Vec::from_iter(std::mem::take(&mut self.collectors));
        collectors.sort_by_key(|host| Reverse(self.sent.get(*host)));
        collectors.truncate(COLLECTORS_MAX);
        let limit = |host: usize| {
            let is_extra = is_quiet && collectors.contains(&host);
            let extra = if is_extra { COLLECTING_MAX * hosts as u64 } else { 0 };
            let repair_bytes = self.repair_bytes.get(&host).filter(|_| !is_quiet);
            let burst = repair_bytes.map_or(0, |bytes| burst_bytes(*bytes, length));
            (usual + extra).saturating_mul(units).saturating_add(burst)
        };
        let over = self.sent.iter().enumerate().filter(|(host, sent)| **sent > limit(*host));
        if let Some((host, sent)) = over.max_by_key(|(_, sent)| **sent) {
            let (when, most) = (if is_quiet { " without faults" } else { "" }, limit(host));
            report(format!("n{host} sent {sent} bytes in {length:?}{when}; the limit is {most}"));
        }
        self.sent.fill(0);
        self.repair_bytes.clear();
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
        if let Observation::Repairs { host, sent_bytes } = *observation {
            *self.repair_bytes.entry(host).or_default() += sent_bytes;
        }
        if let Observation::Collects { host } = *observation {
            self.collectors.insert(host);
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
    fn only_repair_may_use_the_burst_of_its_budget() {
        for (repair_bytes, other_bytes, findings) in [
            (536_000, 64_000, 0),
            (64_000, 536_000, 1),
            (870_000, 130_000, 0),
            (870_000, 140_000, 1),
            (1_010_000, 0, 1),
        ] {
            let mut stage = Stage::new(3, Traffic::new(3, Duration::from_secs(1), None));
            let sent_bytes = repair_bytes + other_bytes;
            stage.wait(0);
            stage.show(&Observation::Turn { host: 1, outputs: 1, datagram_bytes: 1, sent_bytes });
            stage.show(&Observation::Repairs { host: 1, sent_bytes: repair_bytes });
            assert_eq!(stage.wait(10).found.len(), findings, "{repair_bytes} and {other_bytes}");
        }
    }

    #[test]
    fn only_three_members_may_send_more_to_collect_proofs() {
        let second = Duration::from_secs(1);
        for (collectors, sent_bytes, findings) in [(3, 23_000, 0), (3, 23_001, 1), (4, 20_001, 1)] {
            let mut stage = Stage::new(10, Traffic::new(10, second, Some(20 * second)));
            stage.wait(30);
            for host in 0..collectors {
                stage.show(&Observation::Collects { host });
                stage.show(&Observation::Turn { host, outputs: 1, datagram_bytes: 1, sent_bytes });
            }
            assert_eq!(stage.wait(10).found.len(), findings, "{collectors} send {sent_bytes}");
        }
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
