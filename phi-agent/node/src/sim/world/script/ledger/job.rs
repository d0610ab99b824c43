//! What is true of one declared job.
//!
//! The job is due its interval plus its grace period after its last success, or else after its
//! first declaration. Only a success clears its alarm. No restart changes either.

use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::Name;
use crate::proto::Leave;
use crate::services::ServiceReason::{self, Alive, Exited, Killed, Overdue, Removed, Starting};
use crate::services::{DeclaredJob, ProgramEnd};
use crate::sim::world::script::{LAG, SECOND, Step};

#[derive(Clone, Debug)]
pub(crate) struct JobFacts {
    pub(crate) declared: DeclaredJob,
    pub(crate) added_at: Timestamp,
    /// The last success, or else the first declaration.
    pub(crate) counts_from: Timestamp,
    /// The reason while the job is not due.
    last_result: ServiceReason,
    /// When a result or a declaration last changed anything.
    pub(crate) changed_at: Timestamp,
    pub(crate) maintenance_ends: Timestamp,
    /// When the time of the last announced reboot ends. Until then, a timer may make up for a run.
    pub(crate) reboot_ends: Timestamp,
    /// Whether all members have had the time to learn of the present alarm.
    pub(crate) is_alarm_known: bool,
}

impl JobFacts {
    pub(crate) const fn new(declared: DeclaredJob, now: Timestamp) -> Self {
        Self {
            declared,
            added_at: now,
            counts_from: now,
            last_result: Starting,
            changed_at: now,
            maintenance_ends: Timestamp::ORIGIN,
            reboot_ends: Timestamp::ORIGIN,
            is_alarm_known: false,
        }
    }

    pub(crate) fn record(&mut self, step: &Step, now: Timestamp) {
        match step {
            Step::ReportRun(beat) if self.is(&beat.name) => {
                let Some(end) = beat.program_end else { return };
                (self.changed_at, self.is_alarm_known) = (now, false);
                self.last_result = match end {
                    ProgramEnd::Status(0) => Alive,
                    ProgramEnd::Status(_) => Exited,
                    ProgramEnd::Signal(_) => Killed,
                };
                self.counts_from = if self.last_result == Alive { now } else { self.counts_from };
            }
            Step::DeclareJob(declared) if self.is(&declared.name) => {
                self.last_result = self.reason(now); // a longer time clears no alarm
                (self.declared, self.changed_at) = (declared.clone(), now);
            }
            Step::RemoveJobs => (self.last_result, self.changed_at) = (Removed, now),
            Step::MaintainJob(name, time) if self.is(name) => {
                (self.maintenance_ends, self.is_alarm_known) = (now + *time, false);
            }
            Step::StopAgent(Leave::Maintenance(time)) => {
                (self.reboot_ends, self.is_alarm_known) = (now + *time, false);
            }
            // A new agent asks its neighbours about a maintenance, because its disk may be wrong.
            // They know the end only in whole seconds, and must never be early.
            Step::StartAgent => {
                let ends = [&mut self.maintenance_ends, &mut self.reboot_ends];
                for end in ends.into_iter().filter(|end| now < **end + SECOND) {
                    *end = *end + SECOND;
                }
            }
            _ => {}
        }
    }

    /// Records that the job's agent has run for `agent_age`, and reaches the others.
    pub(crate) fn on_agent_running(&mut self, agent_age: Duration, now: Timestamp) {
        let had_time = agent_age >= LAG && now >= self.calm_since() + LAG;
        self.is_alarm_known |= had_time && self.is_alarm(now - LAG);
    }

    /// Returns whether the settings have this job under that `name`.
    pub(crate) fn is(&self, name: &Name) -> bool {
        self.declared.name == *name && self.last_result != Removed
    }

    pub(crate) fn reason(&self, now: Timestamp) -> ServiceReason {
        let is_overdue = matches!(self.last_result, Starting | Alive) && now >= self.due_at();
        if is_overdue { Overdue } else { self.last_result }
    }

    pub(crate) fn is_alarm(&self, now: Timestamp) -> bool {
        matches!(self.reason(now), Exited | Killed | Overdue)
    }

    pub(crate) fn calm_since(&self) -> Timestamp {
        self.changed_at.max(self.maintenance_ends).max(self.reboot_ends)
    }

    pub(crate) fn due_at(&self) -> Timestamp {
        self.counts_from + self.declared.every + self.declared.grace
    }
}
