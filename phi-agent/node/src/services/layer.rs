//! Connects the services of this host and those of all members with a node.

use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use super::cluster::board::{Board, ServiceEvent};
use super::cluster::verdict::{self, Question, Verdict, Who};
use super::local::registry::Registry;
use super::local::reminder::LastRecord;
use super::local::saved::Calendar;
use crate::proto::{Node, Safeguard};
use crate::readiness::{Readiness, Tracker};

/// How long after catching up an agent still believes a reminder of its maintenance.
const REMINDERS_WITHIN: Duration = Duration::from_secs(10);
/// How long after catching up an agent still holds its first alarms back. Any member can confirm
/// the records, but only an observer sends a reminder. And a reporter needs an interval to correct
/// what a bad disk says.
const REMINDER_LAG: Duration = Duration::from_secs(1);

/// All that an agent decides about services.
#[derive(Debug)]
pub(crate) struct Layer {
    pub(crate) registry: Registry,
    pub(crate) board: Board,
    /// When the list of all services was first current.
    first_current_at: Option<Timestamp>,
    /// The start of the node in which the registry counts changes.
    start: u64,
}

impl Layer {
    pub(crate) fn new(mut registry: Registry, node: &Node) -> Self {
        registry.blames_silence = !node.config().safeguards.has(Safeguard::LostReporter);
        let start = node.incarnation().start;
        Self { registry, board: Board::default(), first_current_at: None, start }
    }

    /// Returns whether the list of all services has been current at any time since the start.
    pub(crate) const fn has_been_current(&self) -> bool {
        self.first_current_at.is_some()
    }

    /// Returns when time alone can next change anything about a service, here or on another host.
    pub(crate) fn due_at(&self) -> Timestamp {
        self.registry.due_at().min(self.board.due_at())
    }

    /// Judges the services of this host, and passes changes to the node. Returns whether the disk
    /// may have to change.
    pub(crate) fn judge(&mut self, node: &mut Node, at: Calendar) -> bool {
        let now = at.now;
        self.registry.calendar = at;
        // A process can take a later start, and readers expect each start to count from 0.
        if self.start != node.incarnation().start {
            self.start = node.incarnation().start;
            self.registry.reset_changes();
        }
        let caught_up_for = self.first_current_at.map(|at| now - at);
        if let Some(reminder) = node.take_inherited() {
            // A neighbour that comes late has been cut off, and may have missed the end.
            let age = reminder.age.filter(|_| caught_up_for < Some(REMINDERS_WITHIN));
            self.registry.inherit(&LastRecord::new(reminder.content, reminder.version, age), at);
        }
        let has_members = node.members().next().is_some();
        let lag = if has_members { REMINDER_LAG } else { Duration::ZERO };
        if caught_up_for >= Some(lag) {
            self.registry.on_caught_up(now);
        }
        if has_members {
            self.registry.on_member(now);
        }
        self.registry.judge(now);
        self.registry.date_results(|| node.records().own_version());
        let Some(services) = self.registry.take_news(now) else {
            node.count_down_maintenance(|name| self.registry.maintenance_s(name, now));
            return false;
        };
        // Some news is only for the disk, such as the next deadline of a job.
        let is_changed = node.records().draft().services != services;
        // The time counts from each record, so an extension can look like the last one.
        let has_maintenance = services.iter().any(|service| service.maintenance_s > 0);
        if is_changed || has_maintenance {
            node.edit_record(now).services = services;
        }
        true
    }

    /// Keeps the services of this host in maintenance after an announced absence of the agent.
    pub(crate) fn announce_reboot(
        &mut self,
        back_within: Duration,
        node: &mut Node,
        now: Timestamp,
    ) {
        if node.config().safeguards.has(Safeguard::AwaitedServices) {
            self.registry.announce_reboot(back_within, now);
        }
        if self.registry.has_announced() {
            // Rounded up, so that no neighbour ends it before the disk does.
            let seconds = back_within.as_millis().div_ceil(1_000).try_into().unwrap_or(u32::MAX);
            node.edit_record(now).back_within_s = Some(seconds);
        }
    }

    /// Returns what has changed in the cluster.
    pub(crate) fn take_events(
        &mut self,
        node: &mut Node,
        tracker: &mut Tracker,
        now: Timestamp,
    ) -> Vec<Arc<ServiceEvent>> {
        if !self.has_been_current() && tracker.at(node, now).for_services() {
            self.first_current_at = Some(now);
        }
        let has_majority_changed = tracker.on_reading(node, now);
        let mut hosts = node.take_changed_hosts();
        hosts.extend(self.board.due(now));
        // Nothing counts as failed in a minority, so each verdict may change with the majority.
        if has_majority_changed {
            hosts.extend(self.board.hosts());
        }
        let is_starting = tracker.is_starting();
        hosts.into_iter().flat_map(|id| self.board.read(id, node, is_starting, now)).collect()
    }

    /// Returns the answer about `who`, or about the majority.
    pub(crate) fn verdict(
        &self,
        who: Option<&Who>,
        question: Question,
        readiness: Readiness<'_>,
    ) -> Verdict {
        verdict::of(who, question, &self.board, readiness)
    }

    /// Lets the witnesses check the hosts that `who` names. Without services, they do that only on
    /// demand.
    pub(crate) fn ask_for_checks(who: &Who, node: &mut Node, now: Timestamp) {
        let absent = who.hosts(node).into_iter().filter(|host| host.state.liveness.is_absent());
        for id in absent.map(|member| member.id).collect::<Vec<_>>() {
            node.ask_for_check(id, now);
        }
    }
}

#[cfg(test)]
pub(super) mod tests;
