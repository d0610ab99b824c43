//! The outcome of a run: figures and findings.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;
use serde::Serialize;

use super::facts::Phase;
use super::history::{Change, State, Violation};
use super::host_clock::START;
use super::network::Counts;
use super::scenario::Scenario;
use super::truth::Truth;
use super::warning_log::{Warned, WarningLog};
use crate::ident::Incarnation;
use crate::proto::{Majority, WaitReason};

/// The outcome of one run.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Outcome {
    /// The name of the scenario.
    pub scenario: String,
    /// The seed.
    pub seed: u64,
    /// The number of members.
    pub nodes: usize,
    /// The simulated time (s).
    pub simulated_s: f64,
    /// A hash of everything that happened. Equal runs have equal traces.
    pub trace: String,
    /// The broken promises.
    pub findings: Vec<Violation>,
    /// For how long each checker was in force (s). At other times it could not have fired, because
    /// there was nothing to check, or a fault excused the members.
    pub in_force_s: BTreeMap<&'static str, f64>,
    /// For how long a checker looked away because of each limit of the manual (s).
    pub excused_s: BTreeMap<&'static str, f64>,
    /// The deaths, and when others noticed them.
    pub deaths: Vec<Death>,
    /// Reports that a member is down, although it ran undisturbed and could be reached.
    pub false_downs: u64,
    /// The wrong verdicts behind those reports. Each counts once, however many members adopt it.
    pub false_down_incidents: u64,
    /// Suspicions of members that ran undisturbed and could be reached.
    pub false_suspects: u64,
    /// The bytes that each member sent a second, with headers and seal.
    pub bytes_per_node_s: f64,
    /// How often each fault occurred.
    pub occurred: BTreeMap<&'static str, u64>,
    /// How often each rule became the one that a verdict was waiting for, at any member. Most of
    /// these waits end with a sign of life.
    pub waits: BTreeMap<&'static str, u64>,
    /// What the network did to datagrams.
    pub network: Counts,
    /// Datagrams that found a full socket.
    pub socket_drops: u64,
    /// Refusals sent ("port unreachable").
    pub refusals: u64,
    /// The time from each restart to the first majority of the new process (s).
    #[serde(skip)]
    pub(super) majority_after_s: Vec<f64>,
    /// The warnings, if the run has a story.
    #[serde(skip)]
    pub(super) warnings: Vec<Warned>,
}

/// A death, and when others noticed it.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Death {
    /// The member that died.
    pub subject: usize,
    /// The fault that killed it.
    pub fault: &'static str,
    /// The time since the start (s).
    pub at_s: f64,
    /// The number of other members that ran at that time.
    pub observers: usize,
    /// When each observer reported the member down, in rising order (s after the death).
    pub noticed_s: Vec<f64>,
}

impl Death {
    /// Returns the time until all others had noticed (s), or `None` if one never did.
    #[must_use]
    pub fn last_s(&self) -> Option<f64> {
        (self.noticed_s.len() >= self.observers).then(|| self.noticed_s.last().copied())?
    }
}

/// The figures of a run in progress.
#[derive(Debug, Default)]
pub(super) struct Tally {
    /// The outcome, as far as it is known before the end.
    pub(super) outcome: Outcome,
    pub(super) warnings: WarningLog,
    /// The subjects of the false downs, with their incarnations.
    incidents: BTreeSet<(usize, Incarnation)>,
    open: BTreeMap<usize, OpenDeath>,
    /// The members that have held no majority since their restart, and when that was.
    restarted: BTreeMap<usize, Timestamp>,
}

/// A death that some members have not noticed yet.
#[derive(Debug)]
struct OpenDeath {
    at: Timestamp,
    place: usize,
    noticed: BTreeSet<usize>,
}

impl Tally {
    /// Counts one more fault, step or episode with this `name`.
    pub(super) fn count(&mut self, name: &'static str) {
        *self.outcome.occurred.entry(name).or_default() += 1;
    }

    pub(super) fn died(
        &mut self,
        subject: usize,
        fault: &'static str,
        at: Timestamp,
        observers: usize,
    ) {
        for open in self.open.values().filter(|open| !open.noticed.contains(&subject)) {
            if let Some(death) = self.outcome.deaths.get_mut(open.place) {
                death.observers = death.observers.saturating_sub(1); // it notices no more
            }
        }
        let deaths = &mut self.outcome.deaths;
        let place = deaths.len();
        let at_s = (at - START).as_secs_f64();
        deaths.push(Death { subject, fault, at_s, observers, noticed_s: Vec::new() });
        self.open.insert(subject, OpenDeath { at, place, noticed: BTreeSet::new() });
    }

    /// Records that `subject` runs again.
    pub(super) fn ended(&mut self, subject: usize) {
        self.open.remove(&subject);
    }

    pub(super) fn restarted(&mut self, host: usize, at: Timestamp) {
        self.restarted.insert(host, at);
    }

    pub(super) fn on_count(&mut self, host: usize, majority: Majority, now: Timestamp) {
        // Until it has read its disk, a new process is a majority of one.
        let is_held = majority.is_held() && majority.known > 1;
        if is_held && let Some(at) = self.restarted.remove(&host) {
            self.outcome.majority_after_s.push((now - at).as_secs_f64());
        }
    }

    pub(super) fn on_change(&mut self, change: &Change, truth: &Truth) {
        if !matches!(change.state, State::Down | State::Suspect) {
            return;
        }
        let is_down = change.state == State::Down;
        if let Some(open) = self.open.get_mut(&change.subject) {
            let first = is_down && open.noticed.insert(change.observer);
            if let Some(death) = self.outcome.deaths.get_mut(open.place).filter(|_| first) {
                let after = (change.at - open.at).as_secs_f64();
                death.noticed_s.push(after);
            }
            return;
        }
        let Some(fact) = truth.fact(change.subject) else { return };
        let reached = truth.is_open(change.subject, change.observer)
            && truth.is_open(change.observer, change.subject);
        let calm = truth.is_calm(change.subject, Duration::ZERO);
        // A verdict about the process before this one is true, however late it comes.
        let is_current = fact.phase == Phase::Running && !fact.has_succeeded(change.incarnation);
        if is_current && calm && reached && !fact.unaccountable {
            self.outcome.false_downs += u64::from(is_down);
            self.incidents.extend(is_down.then_some((change.subject, change.incarnation)));
            self.outcome.false_suspects += u64::from(!is_down);
        }
    }

    /// Ends a run of `scenario`, in which all members together have sent `sent_bytes`.
    pub(super) fn finish(mut self, scenario: &Scenario, sent_bytes: u64) -> Outcome {
        #[expect(clippy::cast_precision_loss, reason = "bytes of a run stay far below 2⁵³")]
        let bytes_per_node_s = sent_bytes as f64
            / (scenario.nodes as f64
                * scenario.duration.saturating_sub(scenario.measure_from).as_secs_f64());
        for reason in WaitReason::ALL {
            self.outcome.waits.entry(reason.as_str()).or_default();
        }
        Outcome {
            scenario: scenario.name.clone(),
            nodes: scenario.nodes,
            simulated_s: scenario.duration.as_secs_f64(),
            false_down_incidents: self.incidents.len() as u64,
            bytes_per_node_s,
            warnings: self.warnings.all,
            ..self.outcome
        }
    }
}
