//! Which changes of a service become events.

use std::assert_matches;

use super::ServiceReason::*;
use super::*;
use crate::proto::test_network::{Net, id};

impl Board {
    /// Reads the services of `id` as an agent that has caught up.
    pub(in crate::services::cluster) fn update(
        &mut self,
        id: NodeId,
        node: &Node,
        now: Timestamp,
    ) -> Vec<Arc<ServiceEvent>> {
        self.read(id, node, false, now)
    }
}

#[test]
fn the_maintenance_of_an_absent_member_has_a_deadline() {
    let (mut net, mut board) = (Net::agents(3), Board::default());
    let service = Service { maintenance_s: 30, ..Service::new("a".parse().unwrap(), Maintenance) };
    net.nodes.get_mut(&1).unwrap().edit_record(net.now).services = vec![service];
    net.run_ms(5_000);
    net.nodes.remove(&1);
    net.run_ms(20_000);
    board.update(id(1), &net.nodes[&2], net.now);
    assert_eq!(board.due(net.now).next(), None);
    net.run_ms(6_000);
    assert!(board.due(net.now).eq([id(1)]) && board.due_at() <= net.now);
    board.update(id(1), &net.nodes[&2], net.now);
    assert_eq!(board.due_at(), Timestamp::MAX);
}

/// Returns the events of a reader while a service says its `last` word and its agent stops.
fn shutdown(last: ServiceReason, is_busy: bool) -> Vec<(ServiceReason, Suspicion)> {
    let (mut net, mut board) = (Net::agents(3), Board::default());
    let mut events = Vec::new();
    net.report(1, Alive);
    net.run_ms(1_000);
    board.update(id(1), net.node(2), net.now);
    net.report(1, last);
    net.run_ms(10);
    if !is_busy {
        events.extend(board.update(id(1), net.node(2), net.now));
    }
    net.restart(1, Duration::from_secs(60));
    for _ in 0..10 {
        net.run_ms(100);
        events.extend(board.update(id(1), net.node(2), net.now));
    }
    events.iter().map(|event| (event.service.reason, event.service.detail.suspicion)).collect()
}

#[test]
fn an_end_is_reported_once_even_if_it_arrives_with_the_leave_of_its_agent() {
    let events = shutdown(Ended, true);
    assert_matches!(events[..], [(Ended, _), (AgentAbsent, _)], "{events:?}");
    assert_eq!(events, shutdown(Ended, false));
}

#[test]
fn the_leave_of_an_agent_ends_no_service_that_runs_or_is_down() {
    for last in [Alive, Killed] {
        assert_matches!(shutdown(last, true)[..], [(AgentAbsent, _)], "{last:?}");
    }
}

#[test]
fn the_time_of_a_state_is_a_bound_unless_the_reader_has_seen_it_begin() {
    let (mut net, mut board) = (Net::agents(3), Board::default());
    let mut read_after = |net: &mut Net, millis| {
        net.run_ms(millis);
        board.update(id(1), net.node(2), net.now);
        let service = board.listing().iter().next().unwrap();
        (service.state, service.detail.since_is_bound)
    };
    net.report(1, Alive);
    assert_eq!(read_after(&mut net, 2_000), (ServiceState::Up, true), "the first sight");
    net.report(1, Ended);
    assert_eq!(read_after(&mut net, 2_000), (ServiceState::Ended, false));
    net.report(1, Alive);
    assert_eq!(read_after(&mut net, 2_000), (ServiceState::Up, false));
    net.partition(&[2], &[1, 3], true);
    assert_eq!(read_after(&mut net, 20_000).0, ServiceState::Unknown);
    net.report(1, Killed);
    net.heal();
    assert_eq!(read_after(&mut net, 20_000), (ServiceState::Down, true), "it was cut off");
}

#[test]
fn a_reader_that_is_cut_off_keeps_an_open_port_and_adds_no_closed_one() {
    for is_port_closed in [true, false] {
        let (mut net, mut board) = (Net::agents(3), Board::default());
        let service = Service { is_port_closed, ..Service::new("a".parse().unwrap(), Alive) };
        let now = net.now;
        net.node_mut(1).edit_record(now).services = vec![service];
        net.run_ms(2_000);
        net.partition(&[2], &[1, 3], true);
        for _ in 0..20 {
            net.run_ms(1_000);
            board.update(id(1), net.node(2), net.now);
        }
        let service = board.listing().iter().next().unwrap();
        assert_eq!(service.reason, CutOff);
        let expected = is_port_closed.then_some(Exclusion::PortRefuses);
        assert_eq!(service.usability.exclusion(), expected);
    }
}

#[test]
fn only_the_first_failure_of_an_outage_is_new() {
    let (mut net, mut board) = (Net::agents(3), Board::default());
    let mut is_new = |(reason, failed)| {
        let service =
            Service { failed: Some(failed), ..Service::new("a".parse().unwrap(), reason) };
        net.nodes.get_mut(&1).unwrap().edit_record(net.now).services = vec![service];
        net.run_ms(2_000);
        let events = board.update(id(1), &net.nodes[&2], net.now);
        assert_eq!(events.len(), 1);
        events[0].is_newly_failed
    };
    let outage = [
        (CheckFailed, false),
        (CheckFailed, true),
        (Killed, true),
        (Maintenance, false),
        (Killed, true),
    ];
    for end in [Alive, Ended, Alive] {
        assert!(!is_new((end, false)));
        assert_eq!(outage.map(&mut is_new), [false, true, false, false, false]);
    }
}

#[test]
fn an_outage_outlasts_a_restart_of_the_agent_unless_the_service_was_up_in_between() {
    for (changes_after_restart, expected) in [(0, 1), (1, 1), (2, 2)] {
        let (mut net, mut board) = (Net::agents(3), Board::default());
        let mut events = Vec::new();
        for (start, changes) in [(2, 6), (3, changes_after_restart)] {
            net.start_agent(1, start);
            let down = Service::new("a".parse().unwrap(), CheckFailed);
            net.nodes.get_mut(&1).unwrap().edit_record(net.now).services =
                vec![Service { changes, failed: Some(true), ..down }];
            // The handshake is done, and the new record is not written yet.
            events.extend(board.update(id(1), &net.nodes[&2], net.now));
            net.run_ms(5_000);
            events.extend(board.update(id(1), &net.nodes[&2], net.now));
        }
        assert_eq!(events.iter().filter(|event| event.is_newly_failed).count(), expected);
    }
}

#[test]
fn a_late_record_of_a_dead_host_begins_no_second_outage() {
    let mut net = Net::agents(3);
    net.report(1, Alive);
    net.run_ms(1_000);
    let up = observe(id(1), &net.nodes[&2], net.now).remove(0);
    for (before, is_same_outage) in [(HostUnreachable, true), (Killed, false)] {
        let down = ServiceObservation { state: ServiceState::Down, failed: true, ..up.clone() };
        let old = ServiceObservation { reason: before, has_outage_failed: true, ..down.clone() };
        let mut new = ServiceObservation { reason: HostUnreachable, changes: (1, 2), ..down };
        new.follow(Some(&old), net.now);
        assert_eq!(new.has_outage_failed, is_same_outage);
    }
}

#[test]
fn a_count_that_goes_back_in_the_same_start_is_that_of_a_new_process() {
    let mut net = Net::agents(3);
    net.report(1, Killed);
    net.run_ms(1_000);
    let down = observe(id(1), net.node(2), net.now).remove(0);
    for (before, after, is_same_outage) in
        [(2, 0, true), (9, 1, true), (9, 2, false), (2, 4, false), (255, 1, false)]
    {
        let old =
            ServiceObservation { changes: (1, before), has_outage_failed: true, ..down.clone() };
        let mut new = ServiceObservation { changes: (1, after), ..down.clone() };
        new.follow(Some(&old), net.now);
        assert_eq!(new.has_outage_failed, is_same_outage, "{before} to {after}");
    }
}
