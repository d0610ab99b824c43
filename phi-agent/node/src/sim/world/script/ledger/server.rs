//! What is true of one server.

use std::time::Duration;

use phi_core::Timestamp;

use super::{Agent, Dated, Power};
use crate::ident::Name;
use crate::proto::Leave;
use crate::sim::workload::{Program, Watch};
use crate::sim::world::script::{AWAY_ON_STOP, LAG, Step};

/// The longest time for which a script announces the work on a server.
const WORK_MAX: Duration = Duration::from_secs(66);

#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(crate) struct ServerFacts {
    pub(crate) name: Name,
    pub(crate) watch: Watch,
    pub(crate) has_port: bool,
    pub(crate) grace: Option<Duration>,
    /// How much later than usual its settings let its agent notice a change.
    pub(crate) delay: Duration,
    pub(crate) added_at: Timestamp,
    pub(crate) life: Dated<Life>,
    /// Whether its agent ran when its life last changed.
    pub(crate) is_seen: bool,
    /// Whether it should run again after a boot.
    pub(crate) starts_at_boot: bool,
    /// When a step last changed it or its machine.
    pub(crate) changed_at: Timestamp,
    /// Since when it cannot serve, if that is so.
    pub(crate) broken_since: Option<Timestamp>,
    /// When it last began to serve again.
    pub(crate) repaired_at: Option<Timestamp>,
    /// When there was last a reason to call it *failed*.
    pub(crate) failing_at: Option<Timestamp>,
    /// How long its agent has run since the server was last broken or sick, or the agent silent.
    pub(crate) reported_for: Duration,
    /// If it fails its check although it serves: how long its agent has run since.
    pub(crate) sick_for: Option<Duration>,
    /// When it has stopped or failed its check since its last calm minute.
    pub(crate) outages: Vec<Timestamp>,
    pub(super) maintenance_ends: Timestamp,
    /// The same for an announced reboot, which is over once the server and its agent are back.
    reboot_ends: Timestamp,
    /// When its agent stops waiting for a unit that has not started.
    pub(crate) unit_due: Timestamp,
    /// Until when its agent may have lost a deadline, because of a bad disk or a wrong clock, …
    pub(crate) deadline_lost_until: Timestamp,
    /// … and until when a maintenance that was over may have begun again.
    pub(crate) unsettled_until: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Life {
    Works,
    /// It runs, but does not serve yet.
    Starts,
    /// It has crashed or lost power. Or it has stopped, and has no way to tell its agent.
    Dead,
    Ended,
    /// The shutdown of its host has stopped its unit, …
    ShutDown,
    /// … which has not started since the boot.
    NotStarted,
    Removed,
}

impl ServerFacts {
    pub(super) fn new(program: &Program, now: Timestamp) -> Self {
        Self {
            name: program.name.clone(),
            watch: program.watch,
            has_port: program.port.is_some(),
            grace: program.grace,
            delay: program.delay(),
            added_at: now,
            life: Dated { state: Life::Works, at: now },
            is_seen: true,
            starts_at_boot: true,
            changed_at: now,
            broken_since: None,
            repaired_at: None,
            failing_at: None,
            reported_for: Duration::ZERO,
            sick_for: None,
            outages: Vec::new(),
            maintenance_ends: Timestamp::ORIGIN,
            reboot_ends: Timestamp::ORIGIN,
            unit_due: Timestamp::MAX,
            deadline_lost_until: Timestamp::ORIGIN,
            unsettled_until: Timestamp::ORIGIN,
        }
    }

    /// Lets time pass, in which its agent `ran_for` so long. If the host `is_out`, no list needs
    /// it.
    pub(super) fn advance(&mut self, ran_for: Duration, is_out: bool, now: Timestamp) {
        self.sick_for = self.sick_for.map(|time| time + ran_for);
        if self.reported_for > Duration::from_mins(1) {
            self.outages.clear();
        }
        if self.works() && !ran_for.is_zero() {
            self.reboot_ends = self.reboot_ends.min(now);
        }
        let is_unfit = self.broken_since.is_some() || self.sick_for.is_some();
        if is_unfit || is_out || now < self.planned_until().max(self.unsettled_until) {
            self.reported_for = Duration::ZERO;
        } else {
            self.reported_for += ran_for;
        }
        let is_failing = match self.life.state {
            Life::Dead | Life::Starts => true,
            // Only witnesses see such an end, and they cannot tell it from a crash.
            Life::Ended | Life::ShutDown => !self.is_seen,
            Life::Works | Life::NotStarted | Life::Removed => self.sick_for.is_some(),
        };
        self.failing_at = if is_failing { Some(now) } else { self.failing_at };
    }

    /// Records a step. `agent` is from before it, and `power` from after it.
    pub(super) fn record(
        &mut self,
        step: &Step,
        agent: Dated<Agent>,
        power: Dated<Power>,
        now: Timestamp,
    ) {
        let life = match (step, self.life.state) {
            (_, Life::Removed) | (Step::RemoveServer, _) => Life::Removed,
            (Step::StartServer, _) => Life::Works,
            (Step::Load | Step::WarmUp | Step::OpenLate, _) => Life::Starts,
            (Step::StopServer, _) if self.is_declared() => Life::Dead,
            (Step::StopServer, _) => Life::Ended,
            (Step::StopInShutdown, _) => Life::ShutDown,
            (Step::CrashServer, _)
            | (Step::KillServer | Step::PowerOff, Life::Works | Life::Starts) => Life::Dead,
            (Step::StartAgent, Life::ShutDown) if power.at > self.life.at => Life::NotStarted,
            (_, unchanged) => unchanged,
        };
        if life != self.life.state {
            self.life = Dated { state: life, at: now };
            let is_shutdown = matches!(step, Step::KillServer | Step::PowerOff);
            self.is_seen = agent.state == Agent::Runs && !is_shutdown;
            self.starts_at_boot = is_shutdown || matches!(life, Life::Works | Life::ShutDown);
            (self.changed_at, self.unit_due) = (now, Timestamp::MAX);
        }
        match step {
            // A new agent waits again, unless the last one has found the unit overdue.
            Step::StartAgent if agent.at < self.unit_due.saturating_add(LAG) => {
                self.unit_due = now + AWAY_ON_STOP;
            }
            Step::StopServer | Step::CrashServer => self.outages.push(now),
            Step::FailCheck => {
                self.outages.push(now);
                (self.sick_for, self.changed_at) = (Some(Duration::ZERO), now);
            }
            Step::PassCheck | Step::StartServer => (self.sick_for, self.changed_at) = (None, now),
            Step::StopAgent(Leave::Maintenance(time)) => self.reboot_ends = now + *time,
            Step::Maintain(time) => self.maintenance_ends = now + *time,
            _ => self.changed_at = self.changed_at.max(power.at),
        }
        let serves = life == Life::Works && power.state == Power::On;
        if !serves {
            self.broken_since.get_or_insert(now);
        } else if self.broken_since.take().is_some() {
            self.repaired_at = Some(now);
        }
    }

    /// The neighbours remember a maintenance unless the member `has_left`, but only the disk knows
    /// when a server is due back from a deploy.
    pub(super) fn on_deadlines_lost(&mut self, has_left: bool, now: Timestamp) {
        self.unsettled_until = now + WORK_MAX;
        let is_deployed = !self.works() || now - self.life.at < LAG;
        let is_lost = if now < self.planned_until() { has_left } else { is_deployed };
        if is_lost {
            self.deadline_lost_until = now + WORK_MAX;
        }
    }

    /// Returns when the announced work on it ends.
    pub(crate) fn planned_until(&self) -> Timestamp {
        self.maintenance_ends.max(self.reboot_ends)
    }

    pub(crate) fn works(&self) -> bool {
        self.life.state == Life::Works
    }

    /// Returns whether the agent's settings have its check.
    pub(crate) fn is_declared(&self) -> bool {
        self.watch == Watch::Settings
    }

    /// Returns whether it runs under `phi beat`.
    pub(crate) const fn is_unit(&self) -> bool {
        matches!(self.watch, Watch::Parent | Watch::Check)
    }
}
