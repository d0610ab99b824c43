//! Labels, floors, flapping, timeouts and rate limits, each with the opposite situation.

use super::*;
use crate::services::verdict::Question;
use crate::services::{Exclusion, ServiceReason};

const fn with_checks(layout: Layout) -> Layout {
    Layout { monitoring: Monitoring::PortAndCheck, ..layout }
}

const fn with_floor(layout: Layout) -> Layout {
    Layout { floor: Some(50), ..with_checks(layout) }
}

impl Site {
    fn reasons(&mut self) -> Vec<Exclusion> {
        let (client, query) = (self.client(), self.checks.lists.query.clone());
        let route = self.agents().route(client, &query).unwrap();
        route.left_out.into_iter().map(|left_out| left_out.why).collect()
    }

    fn has_first_server_failed(&self) -> bool {
        let (client, who) = (self.client(), "n0/s0".parse().unwrap());
        let services = self.engine(client).services();
        let verdict = services.verdict(Some(&who), Question::Failure, self.readiness(client));
        verdict.failed() == Some(true)
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_too_few_are_counted_among_the_servers_with_the_label() {
    let small_zone = |layout: Layout| Layout { zone: Some(layout.hosts / 3), ..layout };
    on_layouts(6..=12, small_zone, |site| {
        site.take_on(Hang, &site.servers(), SECOND);
        site.pass(10 * SECOND);
        site.assert_stays_without(&[], 10);
        site.repair();
        // Most servers hang, but the zone has enough without its first one.
        let hung: Vec<_> = (site.servers().len()..site.client()).chain([0]).collect();
        site.take_on(Hang, &hung, SECOND);
        site.pass(15 * SECOND);
        site.assert_stays_without(&[0], 10);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_floor_lists_no_server_that_warms_up() {
    // The agents start together. A new one takes a host that still boots for one whose agent has
    // crashed, which is a limit of restarted readers and not of the floor.
    let restart = |site: &mut Site, hosts: &[usize]| site.restart_slowly(WarmUp, hosts);
    let reboot = |site: &mut Site, hosts: &[usize]| {
        site.take_on(PowerOff, hosts, SECOND);
        site.pass(10 * SECOND);
        site.take_all(&[PowerOn, WarmUp], hosts, 3 * SECOND);
        site.take_on(StartAgent, hosts, ZERO);
    };
    for restart in [restart, reboot] {
        on_layouts(5..=8, with_floor, |site| {
            let slow = site.servers().split_off(1);
            restart(site, &slow);
            site.pass(5 * SECOND);
            site.assert_stays_without(&slow, 15);
        });
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_floor_keeps_its_servers_while_their_agents_restart_or_all_fall_silent() {
    let clients = |layout: Layout| Layout { servers: layout.hosts - 2, ..with_floor(layout) };
    on_layouts(4..=8, clients, |site| {
        let all = site.servers();
        site.take_on(FailCheck, &all, SECOND);
        site.pass(10 * SECOND);
        for step in [SIGTERM, StartAgent] {
            site.take(step, 0);
            site.assert_stays_without(&[], 8);
        }
        site.take(Hang, 0);
        site.pass(3 * SECOND);
        site.assert_stays_without(&[0], 10);
        site.take_on(Hang, &all[1..], SECOND);
        site.pass(10 * SECOND);
        site.assert_stays_without(&[], 10);
    });
}

/// Stops the agents of all servers but the first. Returns each one with a look within 5 s.
fn stop_agents_and_draw_looks(site: &mut Site) -> Vec<(usize, usize)> {
    let hit = site.servers().split_off(1);
    site.take_on(SIGTERM, &hit, SECOND);
    site.pass(2 * SECOND);
    hit.into_iter().map(|host| (host, site.rng.below(50))).collect()
}

#[test]
#[ignore = "long: .ci/run"]
fn long_hosts_that_power_off_in_turn_stay_out() {
    on_sites(5..=9, |site| {
        let plan = stop_agents_and_draw_looks(site);
        for look in 0..200 {
            let before = site.kept(site.client());
            for (host, _) in plan.iter().filter(|(_, at)| look == *at) {
                site.take(PowerOff, *host);
            }
            site.pass(MOMENT);
            assert!(site.kept(site.client()).iter().all(|host| before.contains(host)));
        }
        site.assert_without(&site.servers()[1..]);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_staggered_blip_leaves_half_listed() {
    on_sites(5..=9, |site| {
        let plan = stop_agents_and_draw_looks(site);
        for look in 0..200 {
            for &(host, at) in plan.iter().filter(|(_, at)| look == *at || look == at + 60) {
                site.take([site.cut_off(&[]), Heal][usize::from(look != at)].clone(), host);
            }
            site.pass(MOMENT);
            assert!(2 * site.kept(site.client()).len() >= site.servers().len());
        }
        site.assert_without(&[]);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_server_that_flaps_stays_out_unless_all_do() {
    on_layouts(4..=7, with_checks, |site| {
        site.flap(&[0]);
        assert_eq!(site.reasons(), [Exclusion::Flapping]);
        site.assert_stays_without(&[0], 27);
        site.pass(3 * SECOND);
        site.assert_without(&[]);
        site.flap(&site.servers());
        site.assert_stays_without(&[], 10);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_server_that_has_flapped_is_there_when_another_one_fails() {
    for fault in [FailCheck, PowerOff, StopServer] {
        on_layouts(3..=4, with_floor, |site| {
            site.flap(&[0]);
            let is_pair = site.servers().len() == 2;
            site.assert_without(if is_pair { &[] } else { &[0] });
            site.take(fault.clone(), 1);
            site.pass(3 * SECOND);
            site.assert_stays_without(&[1], 15);
        });
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_restarted_server_is_listed_once_its_port_is_open() {
    on_sites(5..=8, |site| {
        let all = site.servers();
        site.restart_slowly(OpenLate, &all);
        site.assert_stays_without(&all, 5);
        site.restart_in_turn(&[0], GAPS);
        site.assert_stays_without(&all, 15);
        site.take_on(StartServer, &all, ZERO);
        site.pass(3 * SECOND);
        site.assert_without(&[]);
    });
}

/// Method: each host has three servers. A floor for each name would trip for the first one.
#[test]
fn the_floor_and_damping_count_all_servers_of_a_pattern() {
    let crowded = |layout: Layout| Layout {
        crowded: layout.servers,
        per_crowded_host: 3,
        ..with_floor(layout)
    };
    on_layouts(2..=4, crowded, |site| {
        site.assert_without(&[]);
        let [first, second] =
            [0, 1].map(|program| site.ledger.targets(|it| it.target.server == Some(program)));
        let first_numbers: Vec<_> = (0..first.len()).collect();
        site.flap(&first);
        site.assert_without(&first_numbers);
        site.take_on(FailCheck, &first, SECOND);
        site.pass(3 * SECOND);
        site.assert_stays_without(&first_numbers, 3);
        site.take_on(FailCheck, &second, SECOND);
        site.pass(3 * SECOND);
        site.assert_stays_without(&[], 3);
    });
}

#[test]
fn stalls_have_a_reason_and_are_no_flapping() {
    on_layouts(4..=7, with_checks, |site| {
        for _ in 0..4 {
            site.take(Hang, 0);
            site.time_until(|site| !site.kept(site.client()).contains(&0));
            assert_eq!(site.reasons(), [Exclusion::Warning]);
            site.take(Resume, 0);
            site.pass(3 * SECOND);
            site.assert_without(&[]);
        }
        site.take(FailCheck, 0);
        site.pass(2 * SECOND);
        assert_eq!(site.reasons(), [Exclusion::Service(ServiceReason::CheckFailed)]);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_under_loss_the_checks_of_a_port_with_a_rate_limit_fail_only_a_server_that_has_ended() {
    let lossy = |layout| Layout { has_rate_limit: true, loss: 0.05, ..layout };
    on_layouts(3..=7, lossy, |site| {
        site.take(SIGTERM, 0);
        for _ in 0..280 {
            site.pass(SECOND);
            assert!(!site.has_first_server_failed());
        }
        let end = if site.rng.chance(0.5) { PowerOff } else { StopServer };
        site.take(end.clone(), 0);
        let delay = site.time_until(|site| site.has_first_server_failed());
        // The agent confirms the loss of a host before it answers.
        let host_limit = Duration::from_millis(7_300);
        assert!(
            delay < if matches!(end, PowerOff) { host_limit } else { 14 * SECOND },
            "{delay:?}"
        );
    });
}
