//! The truth about one job, and what the members may say about it.
//!
//! The job is due its interval plus its grace period after its last success, or else after its
//! first declaration. Only a success clears its alarm. No restart changes either, and a host that
//! is away gives it no new alarm.

use std::time::Duration;

use phi_core::Timestamp;

use crate::services::ServiceReason::{
    self, Alive, Exited, HostUnreachable, Killed, Maintenance, Overdue, Starting,
};
use crate::services::{DeclaredJob, ProgramEnd};

/// The job's own agent looks at it four times a second, and clocks drift.
const DECISION_LAG: Duration = Duration::from_millis(300);
/// An agent needs at most so long to act on an input. A new one lists nothing until then.
pub(super) const TURN: Duration = Duration::from_millis(1);
/// A list needs a record, and those are rationed. Members also take time to miss an agent.
const LIST_LAG: Duration = Duration::from_secs(15);
/// By how much a record can overstate the rest of a maintenance.
const ROUNDING: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Ledger {
    job: DeclaredJob,
    /// The last success, or else the first declaration.
    counts_from: Timestamp,
    /// The reason while the job is not due.
    last_result: ServiceReason,
    /// When a result, a declaration or a maintenance last changed anything.
    changed_at: Timestamp,
    maintenance_ends: Timestamp,
    /// When the time of the last announced reboot ends. Until then, a timer may make up for a run.
    reboot_ends: Timestamp,
    /// Whether all members have had the time to learn of the present alarm.
    is_alarm_known: bool,
}

/// What one member says about the job.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct View {
    pub(super) reason: Option<ServiceReason>,
    /// Whether it says that the job has failed.
    pub(super) is_failed: bool,
    /// Whether the member lists the job's host as away.
    pub(super) is_host_away: bool,
    /// Whether the job's agent has just decided this. Otherwise it is in a member's list.
    pub(super) is_decision: bool,
    /// How long the job's agent has run, if it runs.
    pub(super) agent_age: Option<Duration>,
}

impl Ledger {
    pub(super) const fn new(job: DeclaredJob, now: Timestamp) -> Self {
        Self {
            job,
            counts_from: now,
            last_result: Starting,
            changed_at: now,
            maintenance_ends: Timestamp::ORIGIN,
            reboot_ends: Timestamp::ORIGIN,
            is_alarm_known: false,
        }
    }

    pub(super) const fn job(&self) -> &DeclaredJob {
        &self.job
    }

    /// Records a result that an agent has taken.
    pub(super) const fn on_result(&mut self, end: ProgramEnd, now: Timestamp) {
        self.changed_at = now;
        self.is_alarm_known = false;
        self.last_result = match end {
            ProgramEnd::Status(0) => {
                self.counts_from = now;
                Alive
            }
            ProgramEnd::Status(_) => Exited,
            ProgramEnd::Signal(_) => Killed,
        };
    }

    pub(super) fn on_new_times(&mut self, every: Duration, grace: Duration, now: Timestamp) {
        self.last_result = self.reason(now); // a longer time clears no alarm
        self.job.every = every;
        self.job.grace = grace;
        self.changed_at = now;
    }

    pub(super) const fn on_maintenance(&mut self, ends: Timestamp) {
        self.maintenance_ends = ends;
        self.is_alarm_known = false;
    }

    pub(super) const fn on_announced_reboot(&mut self, ends: Timestamp) {
        self.reboot_ends = ends;
        self.is_alarm_known = false;
    }

    /// Records that the job's agent has run for `agent_age`, and is not leaving.
    pub(super) fn on_agent_running(&mut self, agent_age: Duration, now: Timestamp) {
        let calm_since = self.changed_at.max(self.maintenance_ends).max(self.reboot_ends);
        let had_time = agent_age >= LIST_LAG && now >= calm_since + LIST_LAG;
        self.is_alarm_known |= had_time && !matches!(self.reason(now - LIST_LAG), Starting | Alive);
    }

    /// Records a start of the agent. It asks its neighbours about a maintenance, because its disk
    /// may be wrong. They know the end only in whole seconds, and must never be early.
    pub(super) fn on_start(&mut self, now: Timestamp) {
        for ends in [&mut self.maintenance_ends, &mut self.reboot_ends] {
            if now < *ends + ROUNDING {
                *ends = *ends + ROUNDING;
            }
        }
    }

    /// Returns whether the deadline is so close that the agent's clock may be on its other side.
    pub(super) fn is_close(&self, now: Timestamp) -> bool {
        (now - DECISION_LAG..=now + DECISION_LAG).contains(&self.due_at())
    }

    /// Returns the truth in words, if it contradicts the `view`.
    pub(super) fn contradicts(&self, view: View, now: Timestamp) -> Option<String> {
        let lag = if view.is_decision { DECISION_LAG } else { LIST_LAG };
        let truth = self.reason(now);
        let is_settled = now >= self.changed_at + lag
            && self.reason(now - lag) == self.reason(now + DECISION_LAG)
            && view.agent_age.is_none_or(|age| age >= TURN);
        let is_agent_known = view.agent_age.is_some_and(|age| age >= lag);
        let is_right = match view.reason {
            Some(HostUnreachable) if view.is_host_away => false,
            _ if !is_settled => true,
            // A reboot excuses a missing run, but no failed one.
            Some(Maintenance) => {
                now < self.maintenance_ends + lag
                    || truth == Overdue && now < self.reboot_ends + lag
            }
            Some(Exited | Killed) if view.is_decision && !view.is_failed => false,
            // Even a member that has lost sight of the agent must not claim a wrong state.
            Some(reason @ (Starting | Alive | Exited | Killed | Overdue)) => reason == truth,
            // No absence of the agent may take an alarm away.
            Some(_) if self.is_alarm_known => false,
            Some(_) | None => !view.is_decision && !is_agent_known,
        };
        let (limit, age) = (self.limit(), now - self.counts_from);
        (!is_right).then(|| format!("is {truth:?}, {age:.1?} into its period of {limit:.1?}"))
    }

    fn reason(&self, now: Timestamp) -> ServiceReason {
        let is_overdue = matches!(self.last_result, Starting | Alive) && now >= self.due_at();
        if is_overdue { Overdue } else { self.last_result }
    }

    fn due_at(&self) -> Timestamp {
        self.counts_from + self.limit()
    }

    fn limit(&self) -> Duration {
        self.job.every + self.job.grace
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the checker fires on a late alarm, an early one, and one that goes away by itself.
    #[test]
    fn a_wrong_state_is_a_violation() {
        let at = |seconds| Timestamp::ORIGIN + Duration::from_secs(seconds);
        let [every, grace] = [50, 10].map(Duration::from_secs);
        let job = DeclaredJob { name: "a".parse().unwrap(), uid: 1, every, grace };
        let mut ledger = Ledger::new(job, at(0));
        let is_wrong = |ledger: &Ledger, reason, is_decision, second| {
            let (is_failed, is_host_away, agent_age) = (false, false, Some(every));
            let view = View { reason, is_failed, is_host_away, is_decision, agent_age };
            ledger.contradicts(view, at(second)).is_some()
        };
        assert!(is_wrong(&ledger, Some(Overdue), true, 59));
        assert!(is_wrong(&ledger, Some(Starting), true, 61));
        assert!(!is_wrong(&ledger, Some(Starting), false, 61));
        assert!(is_wrong(&ledger, Some(Starting), false, 76));
        assert!(is_wrong(&ledger, None, false, 30));
        ledger.on_new_times(9 * every, grace, at(80));
        assert!(is_wrong(&ledger, Some(Starting), true, 81));
    }

    #[test]
    fn an_absent_host_neither_raises_nor_clears_an_alarm_and_a_reboot_hides_no_failure() {
        let at = |seconds| Timestamp::ORIGIN + Duration::from_secs(seconds);
        let [every, grace] = [500, 10].map(Duration::from_secs);
        let job = DeclaredJob { name: "a".parse().unwrap(), uid: 1, every, grace };
        let mut ledger = Ledger::new(job, at(0));
        let is_wrong = |ledger: &Ledger, reason, second| {
            let (reason, agent_age) = (Some(reason), None);
            let view = View {
                reason,
                is_failed: false,
                is_host_away: true,
                is_decision: false,
                agent_age,
            };
            ledger.contradicts(view, at(second)).is_some()
        };
        assert!(is_wrong(&ledger, HostUnreachable, 20));
        assert!(!is_wrong(&ledger, ServiceReason::AgentAbsent, 20));
        ledger.on_result(ProgramEnd::Status(1), at(30));
        ledger.on_agent_running(every, at(50));
        assert!(is_wrong(&ledger, ServiceReason::AgentAbsent, 60));
        ledger.on_announced_reboot(at(200));
        assert!(is_wrong(&ledger, Maintenance, 70));
    }
}
