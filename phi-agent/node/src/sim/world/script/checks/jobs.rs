//! `jobs`: the alarm of a declared job comes on time, and only a success clears it. A host that is
//! away gives it no new alarm.

use std::time::Duration;

use phi_core::Timestamp;

use super::{Agents, Checked, Excuse, Report};
use crate::proto::Liveness;
use crate::services::ServiceReason::{
    self, Alive, Exited, HostUnreachable, Killed, Maintenance, Overdue, Removed, Starting,
};
use crate::sim::world::script::ledger::{HostFacts, JobFacts, Ledger};
use crate::sim::world::script::{LAG, START_LAG};

/// The job's own agent looks at it four times a second, and clocks drift.
pub(crate) const DECISION_LAG: Duration = Duration::from_millis(300);
/// An agent needs at most so long to act on an input. A new one lists nothing until then.
pub(crate) const TURN: Duration = Duration::from_millis(1);

/// What one member says about a job.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
struct View {
    reason: Option<ServiceReason>,
    is_failed: bool,
    /// Whether the member lists the job's host as away.
    is_host_away: bool,
    /// Whether the job's agent has just decided this. Otherwise it is in a member's list.
    is_decision: bool,
    /// How long the job's agent has run, if it runs.
    agent_age: Option<Duration>,
}

pub(super) fn look(ledger: &Ledger, agents: &Agents<'_>, report: &mut Report) -> Checked {
    let now = ledger.now;
    for host in ledger.hosts.iter().filter(|host| host.is_member() && !host.jobs.is_empty()) {
        let is_restored = host.restored_at.is_some_and(|at| {
            at.max(host.steady_since()) > now - LAG && host.agent.at <= at + 2 * START_LAG
        });
        let excuse = Excuse::CutOff.when(host.cut_off_until() > now - LAG);
        if report.accepts(excuse.or_else(|| Excuse::OldDisk.when(is_restored))) {
            continue;
        }
        let is_informed = |reader: &HostFacts| {
            reader.runs() && reader.steady_since() <= now - START_LAG && ledger.has_majority()
        };
        let readers = ledger.select(|reader| reader.number == host.number || is_informed(reader));
        for job in host.jobs.iter().filter(|job| job.reason(now) != Removed) {
            report.in_force("jobs");
            let decided = decision(job, host, agents, now).map(|view| (host.number, view));
            let listed =
                readers.iter().filter_map(|it| Some((*it, listed(job, host, *it, agents)?)));
            let mut views = decided.into_iter().chain(listed);
            if let Some((reader, view)) = views.find(|(_, view)| !is_right(*view, job, now)) {
                let (name, truth, age) =
                    (&job.declared.name, job.reason(now), now - job.counts_from);
                return Err(format!(
                    "n{reader} has {view:?} of n{}/{name}, which is {truth:?} after {age:.1?}",
                    host.number
                ));
            }
        }
    }
    Ok(())
}

/// Returns what the agent of `host` has decided about its own `job`.
fn decision(job: &JobFacts, host: &HostFacts, agents: &Agents<'_>, now: Timestamp) -> Option<View> {
    let services = &agents.node(host.number).filter(|_| host.runs())?.records().draft().services;
    let own = services.iter().find(|service| service.name == job.declared.name);
    Some(View {
        reason: own.map(|job| job.reason),
        is_failed: own.is_some_and(|job| job.failed == Some(true)),
        is_host_away: false,
        is_decision: true,
        agent_age: Some(now - host.agent.at),
    })
}

fn listed(job: &JobFacts, host: &HostFacts, reader: usize, agents: &Agents<'_>) -> Option<View> {
    let engine = agents.engine(reader)?;
    let listed = super::agents::listed(engine, host.id, &job.declared.name);
    let member = engine.node().member(host.id);
    Some(View {
        reason: listed.map(|job| job.reason),
        is_failed: listed.is_some_and(|job| job.failed),
        is_host_away: member.is_some_and(|member| member.state.liveness == Liveness::Away),
        is_decision: false,
        agent_age: host.runs().then(|| agents.now() - host.agent.at),
    })
}

fn is_right(view: View, job: &JobFacts, now: Timestamp) -> bool {
    // A list needs a record, and those are rationed. Members also take time to miss an agent.
    let lag = if view.is_decision { DECISION_LAG } else { LAG };
    let truth = job.reason(now);
    let is_settled = now >= job.changed_at + lag
        && job.reason(now - lag) == job.reason(now + DECISION_LAG)
        && view.agent_age.is_none_or(|age| age >= TURN);
    let is_agent_known = view.agent_age.is_some_and(|age| age >= lag);
    match view.reason {
        Some(HostUnreachable) if view.is_host_away => false,
        _ if !is_settled => true,
        // A reboot excuses a missing run, but no failed one.
        Some(Maintenance) => {
            now < job.maintenance_ends + lag || truth == Overdue && now < job.reboot_ends + lag
        }
        Some(Exited | Killed) if view.is_decision && !view.is_failed => false,
        // Even a member that has lost sight of the agent must not claim a wrong state.
        Some(reason @ (Starting | Alive | Exited | Killed | Overdue)) => reason == truth,
        // No absence of the agent may take an alarm away.
        Some(_) if job.is_alarm_known => false,
        Some(_) | None => !view.is_decision && !is_agent_known,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::Leave;
    use crate::services::{Beat, DeclaredJob, ProgramEnd};
    use crate::sim::world::script::{SECOND, Step};

    fn at(second: u32) -> Timestamp {
        Timestamp::ORIGIN + second * SECOND
    }

    fn declared(every_s: u32) -> DeclaredJob {
        DeclaredJob {
            name: "a".parse().unwrap(),
            uid: 1,
            every: every_s * SECOND,
            grace: 10 * SECOND,
        }
    }

    #[test]
    fn a_late_alarm_an_early_one_and_one_that_goes_away_by_itself_are_wrong() {
        let mut job = JobFacts::new(declared(50), at(0));
        let is_wrong = |job: &JobFacts, reason, is_decision, second| {
            let view =
                View { reason, is_decision, agent_age: Some(50 * SECOND), ..View::default() };
            !is_right(view, job, at(second))
        };
        assert!(is_wrong(&job, Some(Overdue), true, 59));
        assert!(is_wrong(&job, Some(Starting), true, 61));
        assert!(!is_wrong(&job, Some(Starting), false, 61));
        assert!(is_wrong(&job, Some(Starting), false, 76));
        assert!(is_wrong(&job, None, false, 30));
        job.record(&Step::DeclareJob(declared(450)), at(80));
        assert!(is_wrong(&job, Some(Starting), true, 81));
    }

    #[test]
    fn an_absent_host_neither_raises_nor_clears_an_alarm_and_a_reboot_hides_no_failure() {
        let mut job = JobFacts::new(declared(500), at(0));
        let is_wrong = |job: &JobFacts, reason, second| {
            let view = View { reason: Some(reason), is_host_away: true, ..View::default() };
            !is_right(view, job, at(second))
        };
        assert!(is_wrong(&job, HostUnreachable, 20));
        assert!(!is_wrong(&job, ServiceReason::AgentAbsent, 20));
        let run = Beat::own(job.declared.name.clone(), 1, Exited);
        let failure = Beat { program_end: Some(ProgramEnd::Status(1)), ..run };
        job.record(&Step::ReportRun(Box::new(failure)), at(30));
        job.on_agent_running(50 * SECOND, at(50));
        assert!(is_wrong(&job, ServiceReason::AgentAbsent, 60));
        job.record(&Step::StopAgent(Leave::Maintenance(140 * SECOND)), at(60));
        assert!(is_wrong(&job, Maintenance, 70));
    }
}
