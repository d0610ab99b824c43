//! The checkers of scripts. Each reads only the ledger and the [agents' answers](Agents).
//!
//! A checker may look away only for an [`Excuse`], which is a condition on the ledger that states
//! one limit of the manual. The outcome says for how long each excuse applied.

mod agents;
pub(super) mod alarms;
pub(super) mod count;
mod excuse;
mod failover;
pub(super) mod jobs;
mod leave;
pub(super) mod list;
mod probes;
pub(super) mod quiet;

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use super::ledger::Ledger;
use super::{SECOND, Site};
use crate::sim::history::Violation;
use crate::sim::host_clock::START;
use crate::sim::outcome::Outcome;
pub(crate) use agents::Agents;
use excuse::Excuse;

/// A wrong answer, in words.
type Checked = Result<(), String>;

#[derive(Debug)]
pub(super) struct Checks {
    pub(super) report: Report,
    pub(super) lists: list::Lists,
    quiet: quiet::Quiet,
    failover: failover::Failover,
    /// The time between two looks at the lists and the jobs. The others look once a second.
    pub(super) look_every: Duration,
    /// It is [`Timestamp::MAX`] if the checkers are off.
    pub(super) next_look: Timestamp,
    next_second: Timestamp,
}

/// What the checkers have found, and for how long they have looked.
#[derive(Debug, Default)]
pub(super) struct Report {
    /// Only the first one of each checker counts.
    pub(super) violations: Vec<Violation>,
    in_force: Stopwatches,
    excused: Stopwatches,
    now: Timestamp,
    /// The time for which the present look stands.
    period: Duration,
}

/// For each name, its total time and the last look that has counted.
type Stopwatches = BTreeMap<&'static str, (Duration, Timestamp)>;

impl Checks {
    pub(super) fn new(now: Timestamp) -> Self {
        Self {
            report: Report::default(),
            lists: list::Lists::default(),
            quiet: quiet::Quiet::default(),
            failover: failover::Failover::default(),
            look_every: SECOND,
            next_look: now,
            next_second: now,
        }
    }

    pub(super) fn look(&mut self, ledger: &Ledger, agents: &mut Agents<'_>) {
        let report = &mut self.report;
        self.next_look = ledger.now + self.look_every;
        (report.now, report.period) = (ledger.now, self.look_every);
        report.run("routing", |report| self.lists.look(ledger, agents, report));
        report.run("jobs", |report| jobs::look(ledger, agents, report));
        if ledger.now < self.next_second {
            return;
        }
        (self.next_second, report.period) = (ledger.now + SECOND, SECOND);
        report.run("alarms", |report| alarms::look(ledger, agents, report));
        report.run("failover", |report| self.failover.look(ledger, agents, report));
        report.run("quiet", |report| self.quiet.look(ledger, agents, report));
        report.run("count", |report| count::look(ledger, agents, report));
        report.run("split-brain", |_| count::look_at_minority(ledger, agents));
        report.run("leave", |report| leave::look(ledger, agents, report));
    }

    /// A false alarm may last for only one turn of the agent on `host`.
    pub(super) fn after_turn(&mut self, host: usize, ledger: &Ledger, agents: &mut Agents<'_>) {
        if self.next_look < Timestamp::MAX {
            self.report.now = agents.now();
            self.report.run("quiet", |_| self.quiet.after_turn(host, ledger, agents));
        }
    }
}

impl Report {
    fn run(&mut self, checker: &'static str, look: impl FnOnce(&mut Self) -> Checked) {
        if let Err(text) = look(self)
            && self.violations.iter().all(|known| known.checker != checker)
        {
            self.violations.push(Violation { at: self.now - START, checker, text });
        }
    }

    /// Records that `checker` has something to check at this look.
    fn in_force(&mut self, checker: &'static str) {
        count(&mut self.in_force, checker, self.period, self.now);
    }

    /// Returns whether there is an `excuse`, and counts this look for it.
    fn accepts(&mut self, excuse: Option<Excuse>) -> bool {
        let Some(excuse) = excuse else { return false };
        count(&mut self.excused, excuse.name(), self.period, self.now);
        true
    }

    pub(super) fn add_to(self, outcome: &mut Outcome) {
        let seconds = |(name, (time, _)): (_, (Duration, _))| (name, time.as_secs_f64());
        outcome.in_force_s.extend(self.in_force.into_iter().map(seconds));
        outcome.excused_s.extend(self.excused.into_iter().map(seconds));
        outcome.findings.extend(self.violations);
    }
}

fn count(stopwatches: &mut Stopwatches, name: &'static str, period: Duration, now: Timestamp) {
    let (total, last) = stopwatches.entry(name).or_default();
    *total += period.min(now - *last);
    *last = now;
}

impl Site {
    /// Reports what a script has found wrong itself, such as work that is stuck.
    pub(super) fn report(&mut self, checker: &'static str, text: String) {
        self.checks.report.now = self.world.now;
        self.checks.report.run(checker, |_| Err(text));
    }
}
