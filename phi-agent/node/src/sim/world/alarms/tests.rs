//! Each way in which an alarm could end without a reason, and each false alarm next to it.

use std::collections::BTreeSet;

use super::checker::{ServiceView, Shown};
use super::ledger::{Job, Server};
use super::*;
use crate::proto::Node;
use crate::services::verdict::Who;
use crate::services::{Query, ServiceReason};
use crate::sim::network::rule::Ways;
use crate::sim::place::Hosts;
use crate::sim::workload::Watch;
use crate::wire::Labels;

fn scenario() -> Scenario {
    Scenario::named("alarms").unwrap()
}

/// Runs `test` on a site in which the server of host 0 is a unit under `phi beat`.
fn on_site(hosts: usize, test: impl Fn(&mut Site)) {
    on_scenario(&scenario(), hosts, test);
}

fn on_scenario(scenario: &Scenario, hosts: usize, test: impl Fn(&mut Site)) {
    let mut sites = (0..50).map(|seed| Site::new(scenario, hosts, seed, false));
    let mut site =
        sites.find(|site| site.world.hosts[0].programs[0].watch == Watch::Parent).unwrap();
    test(&mut site);
    assert_eq!(site.violation, None);
}

impl Site {
    fn node(&self, host: usize) -> &Node {
        self.world.process(HostId::new(host)).unwrap().node()
    }

    fn view(&self, reader: usize, host: usize) -> View {
        self.view_of(reader, host).unwrap()
    }

    /// Asserts what all running agents say about the server of `host`.
    #[track_caller]
    fn assert_server(&self, host: usize, reason: ServiceReason, is_failed: bool) {
        for reader in self.ledger.running() {
            let server = self.view(reader, host).server.unwrap();
            assert_eq!((server.reason, server.is_failed), (reason, is_failed), "n{reader}");
        }
    }

    /// Returns the hosts in the list of `reader`, unless it gives none.
    fn list(&mut self, reader: usize) -> Option<Vec<usize>> {
        let query = Query { service: "s0".parse().ok(), ..Query::default() };
        let host = &mut self.world.hosts[reader];
        let (addr, now) = (host.place.addr(), host.clock.shown(self.world.now));
        let route = host.process.as_mut()?.engine_mut().route(&query, addr, now);
        self.world.wake(HostId::new(reader));
        let homes = route.ok()?.targets.into_iter().map(|target| self.world.truth.home(target.id));
        let mut hosts: Vec<_> = homes.flatten().collect();
        hosts.sort_unstable();
        Some(hosts)
    }

    /// Returns the answer of `phi wait WHO failed --timeout 10s`.
    fn has_failed(&mut self, reader: usize, who: &str) -> bool {
        let who: Who = who.parse().unwrap();
        (0..10).any(|_| {
            self.pass(SECOND);
            let mut has_failed = false;
            self.world.with_process(HostId::new(reader), |process, now, outputs| {
                has_failed = process.has_failed(&who, now, outputs);
            });
            has_failed
        })
    }

    /// Ends all agents together, and starts only those of `hosts` again.
    fn restart_only(&mut self, hosts: &[usize], is_graceful: bool) {
        let running = self.ledger.running();
        if is_graceful {
            self.stop_agents(&running);
        } else {
            for host in &running {
                self.kill_agent(*host);
            }
        }
        self.on_all_ended(&running);
        for host in hosts {
            self.start_agent(*host);
        }
    }

    fn cut_power_and_boot(&mut self, hosts: &[usize]) {
        let running = self.ledger.running();
        for host in self.ledger.powered() {
            self.power_off(host);
        }
        self.on_all_ended(&running);
        for host in hosts {
            self.boot(*host);
        }
    }

    /// Makes clients of all hosts but the first `servers`.
    fn keep_servers(&mut self, servers: usize) {
        for host in self.ledger.running().into_iter().skip(servers) {
            self.uninstall(host, true);
        }
        self.pass(5 * SECOND);
    }

    /// Asserts that the list of `reader` is never anything but `expected`, and is there in the end.
    #[track_caller]
    fn assert_only_list(&mut self, reader: usize, expected: &[usize], seconds: u32) {
        for _ in 0..4 * seconds {
            self.pass(SECOND / 4);
            let list = self.list(reader);
            assert!(list.as_ref().is_none_or(|list| list == expected), "{list:?}");
        }
        assert!(self.list(reader).is_some());
    }
}

#[test]
fn the_checker_rejects_a_lost_a_missing_and_a_false_alarm_and_a_verdict_from_a_disk() {
    let mut site = Site::new(&scenario(), 3, 0, false);
    site.power_off(0);
    let now = site.world.now + START_LAG;
    let service = |is_alarm, is_failed| {
        Some(ServiceView { reason: ServiceReason::HostUnreachable, is_alarm, is_failed })
    };
    let (alarm, quiet) = (service(true, false), service(false, false));
    let down = View { host: Shown::Alarm, has_expired: false, server: alarm, job: alarm };
    let failed = View { server: service(true, true), ..down };
    let fault = |site: &Site, view: View, host: usize| {
        checker::check(view, &site.ledger.hosts[host], &site.ledger, now).err().unwrap_or_default()
    };
    assert_eq!([fault(&site, down, 0), fault(&site, failed, 0)], ["", ""]);
    assert_eq!(fault(&site, View { host: Shown::NotListed, ..down }, 0), "has lost the agent");
    assert_eq!(fault(&site, View { job: None, ..down }, 0), "has lost the job");
    assert_eq!(fault(&site, View { server: quiet, ..down }, 0), "has no alarm for the server");
    assert_eq!(fault(&site, down, 1), "has a false alarm for the agent");
    assert_eq!(fault(&site, down, 3), "still lists the agent");
    assert!(fault(&site, View { has_expired: true, ..failed }, 0).contains("wrong verdict"));
    site.ledger.on_all_ended(&[1, 2], now);
    assert!(fault(&site, failed, 0).contains("wrong verdict"));
}

#[test]
fn a_unit_that_does_not_start_after_a_clean_reboot_is_overdue_and_never_failed() {
    on_site(3, |site| {
        site.shut_down(0);
        site.boot_without_server(0);
        site.pass(AWAY_ON_STOP.saturating_sub(SECOND));
        site.assert_server(0, ServiceReason::Ended, false);
        site.pass(3 * SECOND);
        site.assert_server(0, ServiceReason::Overdue, false);
        site.start_server(0);
        site.pass(3 * SECOND);
        site.assert_server(0, ServiceReason::Alive, false);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_services_of_a_dead_host_stay_down_when_all_agents_restart_but_have_not_failed() {
    for is_graceful in [true, false] {
        on_site(4, |site| {
            site.power_off(0);
            site.pass(LAG);
            assert!(site.has_failed(1, "n0/s0") && site.has_failed(1, "n0"));
            for _ in 0..2 {
                site.restart_only(&[1, 2, 3], is_graceful);
                site.pass(START_LAG);
                site.assert_server(0, ServiceReason::HostUnreachable, false);
                assert!(site.view(1, 0).job.unwrap().is_alarm);
                assert!(!site.has_failed(1, "n0/s0") && !site.has_failed(1, "n0"));
            }
        });
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_that_is_lost_in_a_power_cut_keeps_its_failed_job_and_its_server_goes_down_later() {
    on_site(3, |site| {
        site.run_job(0, Job::Failed);
        site.pass(5 * SECOND);
        site.cut_power_and_boot(&[1, 2]);
        site.pass(SLOWEST_BOOT.saturating_sub(SECOND));
        site.assert_server(0, ServiceReason::AgentAbsent, false);
        assert_eq!(site.view(1, 0).job.unwrap().reason, ServiceReason::Exited);
        site.pass(START_LAG);
        site.assert_server(0, ServiceReason::HostUnreachable, false);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_alarms_of_a_dead_host_outlast_a_restart_of_a_witness_but_not_a_sign_of_life() {
    on_site(5, |site| {
        site.power_off(0);
        site.pass(LAG);
        let mut seen = Vec::new();
        for (witness, looks) in [(1, 3), (3, 3), (4, 100)] {
            site.stop_agents(&[witness]);
            site.start_agent(witness);
            for _ in 0..looks {
                site.pass(SECOND / 10);
                seen.push(site.view(2, 0).server.unwrap());
            }
        }
        assert!(seen.iter().all(|server| server.is_alarm), "{seen:?}");
        assert!(seen.iter().any(|server| !server.is_failed), "the evidence was never gone");
        site.settle();
        site.world.hosts[0].powered = true;
        site.ledger.hosts[0].is_powered = true;
        site.start_server(0);
        site.pass(5 * SECOND);
        site.assert_server(0, ServiceReason::AgentAbsent, false);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_servers_whose_agents_stay_stopped_are_listed_after_a_restart_of_all() {
    // With five hosts, those that restart are a minority, and must wait for longer.
    for (hosts, is_graceful) in [(7, true), (7, false), (5, true)] {
        on_site(hosts, |site| {
            site.keep_servers(3);
            let clients: Vec<_> = (3..hosts).collect();
            site.restart_only(&clients, is_graceful);
            site.assert_only_list(3, &[0, 1, 2], 40);
        });
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_minority_that_restarts_gives_no_list_and_not_a_short_one() {
    on_site(5, |site| {
        site.restart_only(&[0, 1], true);
        for _ in 0..25 {
            site.pass(SECOND);
            assert_eq!(site.list(0), None);
        }
        (2..5).for_each(|host| site.start_agent(host));
        site.assert_only_list(0, &[0, 1, 2, 3, 4], 10);
    });
}

/// Method: the spare host runs the same server at that address, but no agent.
#[test]
#[ignore = "long: .ci/run"]
fn long_after_a_power_cut_no_agent_routes_to_a_stranger_at_the_address_of_a_dead_host() {
    on_site(4, |site| {
        site.keep_servers(1);
        site.cut_power_and_boot(&[1, 2, 3]);
        site.world.swap_addresses_of(0, HostId::new(4));
        site.install(4);
        site.world.hosts[4].powered = true;
        site.assert_only_list(1, &[], 40);
        site.restart_only(&[1, 2, 3], true);
        site.assert_only_list(1, &[], 40);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_removed_service_and_a_retired_host_do_not_come_back_from_an_old_disk() {
    for has_restarted in [false, true] {
        on_site(5, |site| {
            site.power_off(4);
            site.uninstall(0, true);
            if has_restarted {
                site.restart_in_turn(&[0]);
            }
            site.pass(LAG);
            site.power_off(0);
            site.pass(LAG);
            site.cut_power_and_boot(&[4, 1, 2, 3]);
            site.settle();
            assert!(site.view(4, 0).server.is_none());
            site.power_off(4);
            site.retire(0);
            site.cut_power_and_boot(&[4, 1, 2, 3]);
            site.settle();
            assert_eq!(site.view(4, 0).host, Shown::NotListed);
        });
    }
}

/// Cuts the power, and boots the hosts in this `order`. Host 0 stays off, and host 1 has a disk
/// from before that one restarted or died.
fn boot_with_old_disk(site: &mut Site, (has_restarted, was_down): (bool, bool), order: [usize; 2]) {
    let old = site.world.hosts[1].disk.clone();
    if has_restarted {
        site.restart_in_turn(&[0]);
        site.settle();
    }
    if was_down {
        site.power_off(0);
        site.settle();
    }
    site.cut_power_and_boot(&[]);
    site.world.hosts[1].disk = old;
    for host in order {
        site.boot(host);
        site.pass(SECOND / 2);
    }
    site.settle();
}

#[test]
#[ignore = "long: .ci/run"]
fn long_one_old_disk_ends_no_alarm_on_any_host() {
    let alarms = |view: View| (view.host, view.server.unwrap().is_alarm);
    for (has_restarted, was_down) in [(false, false), (false, true), (true, false), (true, true)] {
        for order in [[1, 2], [2, 1]] {
            on_site(3, |site| {
                boot_with_old_disk(site, (has_restarted, was_down), order);
                let seen = [site.view(1, 0), site.view(2, 0)].map(alarms);
                assert_eq!(seen, [(Shown::Alarm, was_down); 2]);
            });
        }
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_an_expired_host_keeps_its_alarms_but_neither_counts_nor_has_failed_until_it_is_back() {
    on_site(5, |site| {
        site.power_off(0);
        site.power_off(4);
        site.wait_for_expiry();
        site.boot(4); // a standby that has missed everything
        for restarts_all in [false, true] {
            if restarts_all {
                site.cut_power_and_boot(&[1, 2, 3, 4]);
            }
            assert!(!site.has_failed(4, "n0/s0") && !site.has_failed(4, "n0"));
            site.settle();
            site.assert_server(0, ServiceReason::HostUnreachable, false);
            assert!((1..5).all(|host| site.node(host).majority().known == 4));
        }
        site.boot(0);
        site.pass(LAG);
        assert!((0..5).all(|host| site.node(host).majority().known == 5));
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_an_expired_host_does_not_hold_up_the_verdict_about_its_successor() {
    on_site(5, |site| {
        site.keep_servers(2);
        site.power_off(0);
        site.wait_for_expiry();
        assert!(!site.has_failed(2, "/s0"));
        site.end_server(1, Server::Dead);
        site.pass(LAG);
        site.restart_in_turn(&[2]); // It has seen neither of them up.
        site.settle();
        assert!(site.has_failed(2, "/s0") && site.has_failed(3, "/s0"));
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_server_of_an_expired_agent_stays_listed_until_it_is_lost_once() {
    on_site(4, |site| {
        site.stop_agents(&[0]);
        site.wait_for_expiry();
        site.assert_only_list(1, &[0, 1, 2, 3], 20);
        assert!(site.view(1, 0).has_expired);
        site.restart_in_turn(&[2]);
        site.assert_only_list(2, &[1, 2, 3], 15);
        site.end_server(0, Server::Dead);
        site.pass(20 * SECOND);
        site.start_server(0); // It may be a stranger.
        site.assert_only_list(1, &[1, 2, 3], 20);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_services_of_a_dead_host_stay_down_when_a_new_member_gets_its_address() {
    on_site(3, |site| {
        site.power_off(0);
        site.pass(LAG);
        site.reuse_address();
        site.settle();
        assert_eq!(site.ledger.running(), [1, 2, 3]);
        site.assert_server(0, ServiceReason::HostUnreachable, false);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_job_that_failed_after_a_snapshot_stays_down_but_a_later_success_counts() {
    on_site(3, |site| {
        site.run_job(0, Job::OnTime);
        site.pass(SECOND);
        let snapshot = site.world.hosts[0].disk.clone();
        site.run_job(0, Job::Failed);
        site.pass(LAG);
        for _ in 0..4 {
            site.roll_back(0, snapshot.clone());
            assert_eq!(site.view(1, 0).job.unwrap().reason, ServiceReason::Exited);
        }
        // Only the disk learns of this success.
        let ways = Ways::Both(Hosts::of([0]), Hosts::all(4));
        site.world.switch_cut(0, &ways, true);
        site.run_job(0, Job::OnTime);
        site.pass(SECOND);
        site.power_off(0);
        site.world.switch_cut(0, &ways, false);
        site.boot(0);
        site.settle();
        assert_eq!(site.view(1, 0).job.unwrap().reason, ServiceReason::Alive);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_an_ephemeral_host_is_neither_saved_nor_kept() {
    let mut scenario = scenario();
    scenario.labels = vec![Labels::default().ephemeral().unwrap()];
    on_scenario(&scenario, 3, |site| {
        let id = site.ledger.hosts[0].id;
        let saved = &site.world.hosts[1].disk.setup.as_ref().unwrap().inventories.of_hosts;
        assert_eq!(Vec::from_iter(saved.keys()), [&site.ledger.hosts[2].id]);
        site.power_off(0);
        site.wait_for_expiry();
        assert!(site.node(1).member(id).is_none());
        assert!(site.violation.take().unwrap().text.contains("has lost the agent"));
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_neither_calm_nor_a_server_that_flaps_makes_other_hosts_write() {
    on_site(4, |site| {
        site.run_job(0, Job::OnTime);
        site.settle();
        site.world.hosts[1].disk.setup = None;
        for _ in 0..5 {
            site.end_server(0, Server::Dead);
            site.pass(5 * SECOND);
            site.start_server(0);
            site.run_job(0, Job::OnTime);
            site.pass(AWAY_ON_STOP);
        }
        assert_eq!(site.world.hosts[1].disk.setup, None);
        site.run_job(0, Job::Failed);
        site.pass(2 * SECOND);
        assert!(site.world.hosts[1].disk.setup.is_some());
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_scenario_draws_each_routine_event() {
    let mut missing = BTreeSet::from([
        "restart-of-all",
        "power-cut",
        "lost-in-power-cut",
        "unit-does-not-return",
        "expiry",
        "address-reused",
        "snapshot",
        "old-disk",
    ]);
    for seed in 0..60 {
        let (outcome, _) = run(&scenario(), seed, false);
        assert_eq!(outcome.findings, [], "seed {seed}");
        missing.retain(|kind| !outcome.occurred.contains_key(kind));
        if missing.is_empty() {
            return;
        }
    }
    panic!("{missing:?} never occur");
}
