//! What the other members conclude when the agent of host 1 is gone.

use std::time::Duration;

use std::net::SocketAddr;
use std::num::NonZeroU16;

use super::ServiceReason::*;
use super::*;
use crate::proto::test_network::{Net, Ports, addr, id};
use crate::proto::{Input, is_uncheckable};

impl Net {
    fn with_service(count: u16, change: impl FnOnce(&mut Service)) -> Self {
        let mut net = Self::agents(count);
        let mut service = Service::new("a".parse().unwrap(), Alive);
        change(&mut service);
        net.ports = Ports::Open;
        net.nodes.get_mut(&1).unwrap().edit_record(net.now).services = vec![service];
        net.run_ms(5_000);
        net
    }

    fn lose_host(&mut self, host: u16) {
        self.nodes.remove(&host);
        self.blocked.extend((1..99).map(|from| (from, host)));
    }

    fn neighbours(&self) -> Vec<u16> {
        let all = self.nodes[&2].observers(id(1));
        (2..99).filter(|number| all.contains(&id(*number))).collect()
    }

    #[track_caller]
    fn assert_verdict(&self, reason: ServiceReason, has_failed: bool) {
        for node in self.nodes.values() {
            let it = &services_of(id(1), node, self.now)[0];
            assert_eq!((it.reason, it.failed == Some(true)), (reason, has_failed));
        }
    }
}

#[test]
fn a_host_that_only_its_neighbours_cannot_reach_is_never_down() {
    let mut net = Net::with_service(11, |_| {});
    net.blocked.extend(net.neighbours().into_iter().map(|from| (from, 1)));
    net.nodes.remove(&1);
    for _ in 0..400 {
        net.run_ms(50);
        let mut seen = net.nodes.values().flat_map(|it| services_of(id(1), it, net.now));
        assert!(seen.all(|it| it.reason != HostUnreachable));
    }
    net.assert_verdict(AgentAbsent, false);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_has_failed_also_if_all_its_neighbours_are_lost_or_restart() {
    let mut net = Net::with_service(14, |_| {});
    for host in net.neighbours().into_iter().chain([1]) {
        net.lose_host(host);
    }
    net.run_ms(20_000);
    net.assert_verdict(HostUnreachable, true);
    let mut net = Net::with_service(4, |_| {});
    net.lose_host(1);
    for host in [3, 4] {
        net.run_ms(10_000);
        net.start_agent(host, 2);
    }
    net.run_ms(15_000);
    net.assert_verdict(HostUnreachable, true);
}

#[test]
fn the_port_decides_when_the_agent_is_lost() {
    let mut net = Net::with_service(8, |it| it.port = NonZeroU16::new(80));
    net.lose_host(1);
    net.run_ms(20_000);
    net.assert_verdict(AgentAbsent, false);
    net.ports = Ports::Silent;
    net.run_ms(15_000);
    net.assert_verdict(HostUnreachable, true);
    net.blocked.clear();
    net.run_ms(3_000);
    net.assert_verdict(PortClosed, true);
}

#[test]
fn a_planned_end_is_no_failure_and_maintenance_ends_without_the_agent() {
    let mut net = Net::with_service(3, |it| it.reason = Ended);
    net.lose_host(1);
    net.run_ms(20_000);
    net.assert_verdict(Ended, false);
    let mut net = Net::with_service(3, |it| (it.reason, it.maintenance_s) = (Maintenance, 30));
    net.lose_host(1);
    net.run_ms(20_000);
    net.assert_verdict(Maintenance, false);
    net.run_ms(6_000);
    net.assert_verdict(HostUnreachable, true);
}

#[test]
fn a_service_that_ended_in_its_maintenance_does_not_fail_with_its_host() {
    for (planned, after) in [(Ended, Ended), (Overdue, HostUnreachable)] {
        let mut net = Net::with_service(3, |it| {
            (it.reason, it.maintenance_s, it.planned) = (Maintenance, 30, Some(planned));
        });
        net.assert_verdict(Maintenance, false);
        net.lose_host(1);
        net.run_ms(20_000);
        net.assert_verdict(Maintenance, false);
        net.run_ms(10_000);
        net.assert_verdict(after, false);
    }
}

#[test]
fn a_host_in_maintenance_has_failed_only_when_it_is_overdue() {
    let mut net = Net::with_service(5, |_| {});
    net.nodes.get_mut(&1).unwrap().edit_record(net.now).in_maintenance = true;
    net.run_ms(0);
    assert!(net.nodes[&1].records().is_delivered());
    net.handle(1, Input::Leave { back_within: Some(Duration::from_secs(30)) });
    net.lose_host(1);
    net.run_ms(20_000);
    net.assert_verdict(HostUnreachable, false);
    net.run_ms(15_000);
    net.assert_verdict(HostUnreachable, true);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_without_services_costs_nothing_until_someone_asks() {
    for is_host_lost in [false, true] {
        let mut net = Net::agents(9);
        if is_host_lost {
            net.lose_host(1);
        } else {
            net.nodes.remove(&1);
        }
        net.run_ms(20_000);
        assert_eq!(net.run_ms(20_000), 0);
        net.nodes.get_mut(&2).unwrap().ask_for_check(id(1), net.now);
        net.run_ms(4_000);
        let node = &net.nodes[&2];
        let failed = failure::of_host(node.member(id(1)).unwrap(), node.records());
        assert_eq!(failed, Some(is_host_lost));
    }
}

#[test]
fn neighbours_remind_an_agent_of_the_services_that_its_disk_has_lost() {
    for kept in [0, 1] {
        let mut net = Net::with_service(8, |_| {});
        net.start_agent(1, 2);
        net.report(kept, AgentRestarted);
        net.run_ms(10_000);
        let reminder = net.nodes.get_mut(&1).unwrap().take_inherited().unwrap();
        assert_eq!(reminder.content.services[0].name.as_str(), "a");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_neighbours_promise_to_keep_an_announced_maintenance_and_count_its_time() {
    let mut net = Net::with_service(8, |_| {});
    assert!(!net.nodes[&1].records().is_remembered());
    net.nodes.get_mut(&1).unwrap().edit_record(net.now).back_within_s = Some(600);
    net.run_ms(300_000);
    assert!(net.nodes[&1].records().is_remembered());
    net.start_agent(1, 2);
    net.report(1, AgentRestarted);
    net.run_ms(10_000);
    let reminder = net.nodes.get_mut(&1).unwrap().take_inherited().unwrap();
    assert_eq!(reminder.content.back_within_s, Some(600));
    assert!((299..=310).contains(&reminder.age.unwrap().as_secs()), "{reminder:?}");
}

#[test]
fn services_are_down_only_when_no_neighbour_reaches_the_host() {
    let mut net = Net::agents(5);
    net.report(1, Alive);
    net.run_ms(1_000);
    net.nodes.remove(&1);
    for (witness, reason) in (2..).zip([AgentAbsent; 3].into_iter().chain([HostUnreachable])) {
        net.blocked.insert((witness, 1));
        net.run_ms(10_000);
        net.assert_verdict(reason, reason == HostUnreachable);
    }
    net.start_agent(5, 2);
    net.run_ms(10_000);
    net.assert_verdict(HostUnreachable, true);
    net.blocked.clear();
    net.run_ms(2_000);
    net.assert_verdict(AgentAbsent, false);
}

#[test]
fn a_check_that_a_firewall_blocks_proves_nothing() {
    for worked_for in [None, Some(5_000)] {
        let mut net = Net::agents(3);
        net.report(1, Alive);
        let _bytes = worked_for.map(|millis| net.run_ms(millis));
        net.blocked.extend([(2, 1), (3, 1)]);
        net.run_ms(75_000);
        assert!(is_uncheckable(net.nodes[&1].records(), id(1)));
        net.nodes.remove(&1);
        net.run_ms(20_000);
        net.assert_verdict(AgentAbsent, false);
    }
}

#[test]
fn a_new_process_catches_up_before_it_says_failed() {
    let mut net = Net::with_service(5, |it| (it.reason, it.failed) = (CheckFailed, Some(true)));
    for start in 2..8 {
        net.start_agent(5, start);
        for _ in 0..99 {
            net.run_ms(10);
            assert!(
                services_of(id(1), &net.nodes[&5], net.now).iter().all(|it| it.failed.is_none())
            );
        }
        net.run_ms(3_000);
        net.assert_verdict(CheckFailed, true);
    }
}

#[test]
fn a_member_that_regains_the_majority_catches_up_before_it_says_failed() {
    let mut net = Net::with_service(5, |it| (it.reason, it.failed) = (CheckFailed, Some(true)));
    net.cuts.extend((1..5).flat_map(|other| [(5, other), (other, 5)]));
    net.run_ms(10_000);
    net.cuts.clear();
    let regains_majority = (0..3_000).any(|_| {
        net.run_ms(10);
        net.nodes[&5].majority().is_held()
    });
    assert!(regains_majority, "not within 30 s");
    let node = &net.nodes[&5];
    let caught_up = changes_at(id(1), node, net.now).expect("it catches up");
    let failed = |now| services_of(id(1), node, now)[0].failed;
    assert_eq!([net.now, caught_up].map(failed), [None, Some(true)]);
}

#[test]
fn after_all_were_cut_off_an_old_failure_counts_only_if_its_agent_is_heard() {
    for (count, has_crashed) in [(3, true), (3, false), (5, true), (5, false)] {
        let mut net = Net::with_service(count, |it| (it.reason, it.failed) = (Killed, Some(true)));
        let all: Vec<u16> = (1..=count).collect();
        net.partition(&all, &all, true);
        net.nodes.retain(|host, _| *host != 1 || !has_crashed);
        net.run_ms(20_000);
        net.heal();
        let says_failed = (0..100).any(|_| {
            net.run_ms(100);
            services_of(id(1), net.node(2), net.now)[0].failed == Some(true)
        });
        assert!(net.node(2).majority().is_held());
        assert_eq!(says_failed, !has_crashed, "{count} members");
    }
}

#[test]
fn a_service_stays_failed_while_its_host_gets_new_neighbours() {
    let mut net = Net::with_service(12, |it| (it.reason, it.failed) = (Killed, Some(true)));
    for neighbour in net.neighbours().into_iter().take(3) {
        net.lose_host(neighbour);
        for _ in 0..500 {
            net.run_ms(10);
            net.assert_verdict(Killed, true);
        }
    }
}

#[test]
fn a_service_stays_failed_while_its_host_moves() {
    let mut net = Net::with_service(5, |it| (it.reason, it.failed) = (Killed, Some(true)));
    net.assert_verdict(Killed, true);
    let moved = SocketAddr::from(([192, 0, 2, 1], 1));
    net.mapped.extend((2..=5).map(|other| ((other, addr(1)), addr(99))));
    (2..=5).for_each(|other| net.translate(other, moved, 1));
    // Some records are late with this loss, so the new incarnation is known before them.
    net.loss_percent = 10;
    for _ in 0..500 {
        net.run_ms(10);
        net.assert_verdict(Killed, true);
    }
    let member = net.nodes[&2].member(id(1)).unwrap();
    assert_eq!((member.addr, member.state.incarnation.refutation), (moved, 1));
}

fn with_job(reason: ServiceReason) -> Net {
    Net::with_service(4, |job| {
        (job.is_declared, job.reason, job.failed) = (true, reason, Some(reason == Exited));
    })
}

#[test]
fn a_job_keeps_its_alarm_and_gets_no_new_one_until_its_host_is_overdue() {
    for (reason, away, overdue) in [(Alive, AgentAbsent, HostUnreachable), (Exited, Exited, Exited)]
    {
        let mut net = with_job(reason);
        net.handle(1, Input::Leave { back_within: Some(Duration::from_secs(20)) });
        net.lose_host(1);
        for _ in 0..18 {
            net.run_ms(1_000);
            net.assert_verdict(away, reason == Exited);
        }
        net.run_ms(15_000);
        net.assert_verdict(overdue, true);
    }
}

#[test]
fn a_job_goes_down_with_a_host_that_dies_and_has_no_alarm_in_maintenance() {
    let mut net = with_job(Alive);
    net.lose_host(1);
    net.run_ms(20_000);
    net.assert_verdict(HostUnreachable, true);

    let mut net = with_job(Exited);
    net.nodes.get_mut(&1).unwrap().edit_record(net.now).in_maintenance = true;
    net.run_ms(0);
    net.handle(1, Input::Leave { back_within: Some(Duration::from_secs(30)) });
    net.lose_host(1);
    net.run_ms(20_000);
    net.assert_verdict(AgentAbsent, false);
}

#[test]
fn neighbours_remind_a_new_agent_of_an_alarm_that_its_job_lacks() {
    for (before, after, is_reminded) in
        [(Exited, Starting, true), (Exited, Exited, false), (Alive, Starting, false)]
    {
        let mut net = with_job(before);
        let mut services = net.node(1).records().draft().services.clone();
        services[0].reason = after;
        net.start_agent(1, 2);
        net.nodes.get_mut(&1).unwrap().edit_record(net.now).services = services;
        net.run_ms(10_000);
        assert_eq!(net.node_mut(1).take_inherited().is_some(), is_reminded);
    }
}

fn embedded() -> Net {
    let mut net = Net::with_service(7, |_| {});
    net.node_mut(1).edit_record(Timestamp::ORIGIN).values = Some(crate::wire::Values::default());
    net.run_ms(1_000);
    net
}

#[test]
fn the_service_of_an_embedded_member_fails_with_its_process_and_ends_with_its_leave() {
    let mut net = embedded();
    net.kill(1);
    net.run_ms(2_000);
    net.assert_verdict(PortClosed, false);
    net.run_ms(3_000);
    net.assert_verdict(PortClosed, true);

    // Its last record announces a leave, whose own message may get lost.
    for is_heard in [true, false] {
        let mut net = embedded();
        net.node_mut(1).edit_record(Timestamp::ORIGIN).is_last = !is_heard;
        net.run_ms(1_000);
        if is_heard {
            net.leave(1);
            net.run_ms(1_000);
        }
        net.nodes.remove(&1);
        net.run_ms(6_000);
        net.assert_verdict(Ended, false);
    }
}

#[test]
fn an_embedded_member_that_may_still_run_has_not_failed() {
    let freeze = |net: &mut Net| net.pause(1, Duration::from_secs(60));
    let reject = |net: &mut Net| (net.refusing, net.rejecting) = ([1].into(), [1].into());
    for fault in [freeze, reject] {
        let mut net = embedded();
        fault(&mut net);
        for _ in 0..200 {
            net.run_ms(100);
            let mut seen = (2..=7).flat_map(|it| services_of(id(1), net.node(it), net.now));
            assert!(seen.all(|it| it.failed != Some(true)));
        }
        assert_eq!(net.holds(2, 1), Some(Liveness::Down));
    }
}
