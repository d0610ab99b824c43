//! Connects the services of this host and those of all members with a node.

use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use super::board::{Board, ServiceEvent};
use super::catch_up::CatchUp;
use super::last_record::LastRecord;
use super::readiness::Readiness;
use super::registry::Registry;
use super::saved::Calendar;
use super::unheard::Unheard;
use super::verdict::{self, Question, Verdict, Who};
use crate::proto::{Node, Safeguard};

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
    pub(crate) catch_up: CatchUp,
    pub(crate) unheard: Unheard,
    /// When the list of all services was first current.
    first_current_at: Option<Timestamp>,
    /// The start of the node in which the registry counts changes.
    start: u64,
}

impl Layer {
    pub(crate) fn new(mut registry: Registry, node: &Node) -> Self {
        registry.blames_silence = !node.config().safeguards.has(Safeguard::LostReporter);
        let start = node.incarnation().start;
        let catch_up = CatchUp::new(node.started());
        Self {
            registry,
            board: Board::default(),
            catch_up,
            unheard: Unheard::default(),
            first_current_at: None,
            start,
        }
    }

    pub(crate) const fn readiness<'a>(&'a self, node: &'a Node, now: Timestamp) -> Readiness<'a> {
        Readiness {
            node,
            freshness: &self.registry.freshness,
            catch_up: &self.catch_up,
            unheard: &self.unheard,
            now,
        }
    }

    /// Returns whether the list of all services has been current at any time since the start.
    pub(crate) const fn has_been_current(&self) -> bool {
        self.first_current_at.is_some()
    }

    /// Returns when time alone can next change anything about a service, here or on another host.
    pub(crate) fn due_at(&self) -> Timestamp {
        self.registry.due_at().min(self.board.due_at()).min(self.unheard.due_at())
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

    /// Records that the host has slept. Its own services slept too, but all others went on.
    pub(crate) fn on_resume(&mut self, slept: Duration, node: &mut Node, now: Timestamp) {
        self.registry.freshness.on_resume(slept, now);
        // The network may need any time to come back, so waiting is not enough.
        node.doubt_records(now);
    }

    /// Returns what has changed in the cluster.
    pub(crate) fn take_events(
        &mut self,
        node: &mut Node,
        now: Timestamp,
    ) -> Vec<Arc<ServiceEvent>> {
        if !self.has_been_current() && self.readiness(node, now).for_services() {
            self.first_current_at = Some(now);
        }
        if node.records().is_cut_from_news() {
            self.registry.freshness.on_cut_from_news(now);
        }
        let mut hosts = node.take_changed_hosts();
        hosts.extend(self.board.due(now));
        // Nothing counts as failed in a minority, so each verdict may change with the majority.
        if self.registry.freshness.on_majority(node.may_judge(), now) {
            hosts.extend(self.board.hosts());
        }
        let is_starting = self.catch_up.is_starting();
        hosts.into_iter().flat_map(|id| self.board.read(id, node, is_starting, now)).collect()
    }

    /// Returns the answer about `who`, or about the majority.
    pub(crate) fn verdict(
        &self,
        who: Option<&Who>,
        question: Question,
        node: &Node,
        now: Timestamp,
    ) -> Verdict {
        verdict::of(who, question, &self.board, self.readiness(node, now))
    }

    /// Lets the witnesses check the hosts that `who` names. Without services, they do that only on
    /// demand.
    pub(crate) fn ask_for_checks(who: &Who, node: &mut Node, now: Timestamp) {
        let absent =
            node.members().filter(|it| it.state.liveness.is_absent() && who.covers(&it.name, None));
        for id in absent.map(|member| member.id).collect::<Vec<_>>() {
            node.ask_for_check(id, now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::test_network::{Net, config, id};
    use crate::services::Beat;
    use crate::wire::service::{Service, ServiceReason};

    const fn calendar(now: Timestamp) -> Calendar {
        Calendar { now, unix: Duration::ZERO }
    }

    #[test]
    fn the_list_is_current_again_a_second_after_a_cut_from_all_neighbours() {
        let net = Net::agents(3);
        let mut layer = Layer::new(Registry::default(), &net.nodes[&1]);
        assert!(layer.readiness(&net.nodes[&1], net.now).for_services());
        layer.registry.freshness.on_cut_from_news(net.now);
        let after = |millis| net.now + Duration::from_millis(millis);
        let is_current =
            [999, 1_000].map(|it| layer.readiness(&net.nodes[&1], after(it)).for_services());
        assert_eq!(is_current, [false, true]);
    }

    #[test]
    fn after_a_suspend_there_is_no_verdict_until_a_neighbour_has_confirmed_the_records() {
        let mut net = Net::agents(3);
        let killed = Service::new("pg".parse().unwrap(), ServiceReason::Killed);
        net.nodes.get_mut(&2).unwrap().edit_record(net.now).services =
            vec![Service { failed: Some(true), ..killed }];
        let mut layer = Layer::new(Registry::default(), &net.nodes[&1]);
        let has_failed_after = |millis, layer: &mut Layer, net: &mut Net| {
            net.run_ms(millis);
            let node = net.nodes.get_mut(&1).unwrap();
            layer.take_events(node, net.now);
            layer.verdict(Some(&"/pg".parse().unwrap()), Question::Failure, node, net.now).failed()
        };
        assert_eq!(has_failed_after(5_000, &mut layer, &mut net), Some(true));
        // A step of the wall clock looks the same, and must cost no more than a moment.
        layer.on_resume(Duration::from_secs(2), net.nodes.get_mut(&1).unwrap(), net.now);
        assert_eq!(has_failed_after(0, &mut layer, &mut net), None);
        assert_eq!(has_failed_after(1_000, &mut layer, &mut net), Some(true));

        net.cuts.extend([(1, 2), (1, 3), (2, 1), (3, 1)]);
        layer.on_resume(Duration::from_secs(2), net.nodes.get_mut(&1).unwrap(), net.now);
        for _ in 0..100 {
            assert_eq!(has_failed_after(100, &mut layer, &mut net), None);
        }
    }

    #[test]
    fn a_valid_proof_answers_at_once_after_a_stall_but_not_after_a_suspend() {
        use crate::services::ServiceState::{Down, Unknown, Up};

        for (stall_ms, slept_s, state) in
            [(2_000, 0, Up), (13_000, 0, Down), (0, 2, Unknown), (2_000, 9, Unknown)]
        {
            let mut net = Net::agents(3);
            let (before, now) = (net.now, net.now + Duration::from_millis(stall_ms));
            let node = net.node_mut(1);
            let mut layer = Layer::new(Registry::default(), node);
            layer.take_events(node, before);
            layer.registry.freshness.on_wake(before, now);
            node.wake(now);
            if slept_s > 0 {
                layer.on_resume(Duration::from_secs(slept_s), node, now);
            }
            layer.take_events(node, now);
            let verdict = layer.verdict(None, Question::State, node, now);
            assert_eq!((verdict.state, verdict.since), (state, now), "{stall_ms} {slept_s}");
        }
    }

    #[test]
    fn a_host_that_is_cut_off_judges_no_other_one_although_its_majority_lasts_a_moment() {
        use crate::proto::{ForgetError, Standing};
        use crate::services::ServiceState::{Down, Unknown, Up};

        let mut net = Net::agents(5);
        net.power_off(5);
        net.run_ms(20_000);
        let mut layer = Layer::new(Registry::default(), net.node(1));
        net.partition(&[1], &[2, 3, 4], true);
        net.blocked.extend([(1, 2), (1, 3), (1, 4)]);
        while net.node(1).standing().0 == Standing::Connected {
            layer.take_events(net.nodes.get_mut(&1).unwrap(), net.now);
            net.run_ms(10);
        }
        for (millis, majority) in [(0, Up), (1_200, Up), (100, Down)] {
            net.run_ms(millis);
            let node = net.nodes.get_mut(&1).unwrap();
            layer.take_events(node, net.now);
            let state = |who| layer.verdict(who, Question::State, node, net.now).state;
            assert_eq!([None, Some(&"n5".parse().unwrap())].map(state), [majority, Unknown]);
            assert!(layer.readiness(node, net.now).for_lists().is_err());
            assert_eq!(node.may_forget(id(5), false), Err(ForgetError::NoMajority));
        }
    }

    #[test]
    fn a_restarted_agent_awaits_reminders_for_a_second_after_catching_up_unless_it_is_alone() {
        for (count, expected) in [(3, [true, true, false]), (1, [false; 3])] {
            let mut net = Net::agents(count);
            let start = net.now;
            let node = net.node_mut(1);
            if count == 1 {
                *node = Node::new(config(1, 2), &[0; 32], start);
            }
            let mut layer = Layer::new(Registry::rejoin(Vec::new(), calendar(start)), node);
            layer.take_events(node, start);
            let awaits = [5, 999, 1_000].map(|millis| {
                let now = start + Duration::from_millis(millis);
                layer.judge(node, calendar(now));
                layer.registry.freshness.awaits_reminder(now)
            });
            assert_eq!(awaits, expected);
        }
    }

    #[test]
    fn a_short_suspend_restarts_the_time_of_a_failure_only_if_it_has_hidden_a_recovery() {
        for (slept_s, changes, is_restarted) in [(2, 0, false), (2, 2, true), (5, 0, true)] {
            let mut net = Net::agents(3);
            let mut layer = Layer::new(Registry::default(), net.node(1));
            let failed_since = |changes, layer: &mut Layer, net: &mut Net| {
                let killed = Service::new("pg".parse().unwrap(), ServiceReason::Killed);
                net.nodes.get_mut(&2).unwrap().edit_record(net.now).services =
                    vec![Service { failed: Some(true), changes, ..killed }];
                net.run_ms(1_000);
                let node = net.nodes.get_mut(&1).unwrap();
                layer.take_events(node, net.now);
                let who = "/pg".parse().unwrap();
                let verdict = layer.verdict(Some(&who), Question::Failure, node, net.now);
                assert_eq!(verdict.failed(), Some(true));
                verdict.since
            };
            let before = failed_since(0, &mut layer, &mut net);
            layer.on_resume(Duration::from_secs(slept_s), net.nodes.get_mut(&1).unwrap(), net.now);
            assert_eq!(failed_since(changes, &mut layer, &mut net) > before, is_restarted);
        }
    }

    #[test]
    fn a_failure_ends_behind_a_single_hub_even_if_the_recovery_cannot_be_read() {
        let mut net = Net::agents(4);
        let mut layer = Layer::new(Registry::default(), net.node(3));
        net.partition(&[1], &[3, 4], true);
        for (reason, has_failed) in [(ServiceReason::Killed, true), (ServiceReason::Alive, false)] {
            let service = Service::new("pg".parse().unwrap(), reason);
            net.nodes.get_mut(&1).unwrap().edit_record(net.now).services =
                vec![Service { failed: Some(has_failed), ..service }];
            net.run_ms(5_000);
            layer.take_events(net.nodes.get_mut(&3).unwrap(), net.now);
            assert_eq!(layer.board.listing().iter().next().unwrap().failed, has_failed);
            net.refute(1);
        }
    }

    #[test]
    #[ignore = "long: .ci/run"]
    fn long_a_new_minority_gives_no_verdict_about_a_host_whose_agent_was_absent_before() {
        for phase in (0..1_000).step_by(100) {
            let mut net = Net::agents(5);
            net.report(1, ServiceReason::Alive);
            net.run_ms(5_000);
            let mut layer = Layer::new(Registry::default(), &net.nodes[&2]);
            layer.take_events(net.nodes.get_mut(&2).unwrap(), net.now);
            net.nodes.remove(&1);
            net.run_ms(20_000 + phase);
            net.blocked.extend([(2, 1), (3, 1)]);
            net.cuts.extend([(2, 4), (2, 5), (3, 4), (3, 5), (4, 2), (5, 2), (4, 3), (5, 3)]);
            for _ in 0..500 {
                net.run_ms(20);
                let node = net.nodes.get_mut(&2).unwrap();
                layer.take_events(node, net.now);
                let who = Who { host: Some(config(1, 1).identity.name), service: None };
                let verdict = layer.verdict(Some(&who), Question::Failure, node, net.now);
                assert_ne!(verdict.failed(), Some(true));
            }
        }
    }

    #[test]
    fn other_members_learn_of_a_maintenance_that_is_extended_by_the_same_time() {
        let mut net = Net::agents(3);
        let mut layer = Layer::new(Registry::default(), &net.nodes[&1]);
        let beat = Beat::own("pg".parse().unwrap(), 1, ServiceReason::Alive);
        layer.registry.beat(&beat, |_| true, net.now).unwrap();
        let time = Duration::from_secs(30);
        for _ in 0..3 {
            let promised = net.now + time;
            layer.registry.maintain(&beat.name, 1, time, net.now).unwrap();
            layer.judge(net.nodes.get_mut(&1).unwrap(), calendar(net.now));
            net.run_ms(20_000);
            let record = net.nodes[&2].records().get(id(1)).unwrap();
            assert!(record.maintenance_ends(&record.body.content.services[0]) >= Some(promised));
        }
    }

    #[test]
    fn an_outage_outlasts_a_later_start_of_the_same_process() {
        use ServiceReason::{Alive, Exited, Killed};
        let mut net = Net::agents(3);
        let mut own = Layer::new(Registry::default(), &net.nodes[&1]);
        let mut other = Layer::new(Registry::default(), &net.nodes[&2]);
        let mut new_failures = |report: Option<ServiceReason>| {
            if let Some(reason) = report {
                let beat = Beat::own("pg".parse().unwrap(), 1, reason);
                own.registry.beat(&beat, |_| true, net.now).unwrap();
                own.judge(net.nodes.get_mut(&1).unwrap(), calendar(net.now));
            } else {
                net.step_over(1);
            }
            net.run_ms(3_000);
            let events = other.take_events(net.nodes.get_mut(&2).unwrap(), net.now);
            events.iter().filter(|event| event.is_newly_failed).count()
        };
        let steps = [Some(Alive), Some(Killed), None, Some(Exited), Some(Alive), Some(Killed)];
        assert_eq!(steps.map(&mut new_failures), [0, 1, 0, 0, 0, 1]);
    }

    #[test]
    #[ignore = "long: .ci/run"]
    fn long_a_node_that_was_deaf_takes_no_old_failure_from_a_member_that_others_have_lost() {
        for phase in (0..1_000).step_by(200) {
            let mut net = Net::agents(5);
            let killed = Service::new("pg".parse().unwrap(), ServiceReason::Killed);
            net.nodes.get_mut(&1).unwrap().edit_record(net.now).services =
                vec![Service { failed: Some(true), ..killed }];
            net.run_ms(5_000);
            let mut layer = Layer::new(Registry::default(), &net.nodes[&2]);
            net.cuts.extend((1..=5).map(|from| (from, 2)));
            net.nodes.remove(&1);
            net.run_ms(20_000 + phase);
            layer.take_events(net.nodes.get_mut(&2).unwrap(), net.now);
            net.cuts.clear();
            for _ in 0..200 {
                net.run_ms(50);
                let events = layer.take_events(net.nodes.get_mut(&2).unwrap(), net.now);
                assert!(events.iter().all(|event| !event.service.failed));
            }
            assert!(net.nodes[&2].majority().is_held());
        }
    }
}
