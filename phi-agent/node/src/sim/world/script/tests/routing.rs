//! The list to route by. The checkers run as well.

use std::ops::RangeInclusive;

use super::super::Step::*;
use super::super::checks::list::List;
use super::super::scenarios::routing::Layout;
use super::super::{SIGTERM, Target};
use super::*;
use crate::proto::Suspicion;
use crate::sim::place::Hosts;

mod firewalls;
mod policy;
mod restarts;

/// The time for which each agent runs in a rolling restart.
const GAPS: [Duration; 2] = [Duration::from_secs(3); 2];

/// Runs `test` on the smallest site, the largest, and others. The last host is only a client.
fn on_sites(hosts: RangeInclusive<usize>, test: impl Fn(&mut Site)) {
    on_layouts(hosts, |layout| layout, test);
}

fn on_layouts(
    hosts: RangeInclusive<usize>,
    change: fn(Layout) -> Layout,
    test: impl Fn(&mut Site),
) {
    let seeds = if std::env::var_os("PHI_ALL_SEEDS").is_some() { 30 } else { 3 };
    for seed in 0..seeds {
        let drawn = fastrand::Rng::with_seed(seed).usize(hosts.clone());
        let hosts = match seed {
            0 => *hosts.start(),
            1 => *hosts.end(),
            _ => drawn,
        };
        let layout = change(Layout::plain(hosts));
        println!("seed {seed}: {layout:?}");
        let mut site = layout.build(&Scenario::named("routing").unwrap(), seed, false);
        test(&mut site);
        assert_eq!(site.checks.report.violations, []);
    }
}

impl Layout {
    const fn plain(hosts: usize) -> Self {
        Self {
            hosts,
            servers: hosts - 1,
            crowded: 0,
            per_crowded_host: 1,
            monitoring: Monitoring::Port,
            drops_icmp: false,
            has_rate_limit: false,
            loss: 0.0,
            zone: None,
            floor: None,
        }
    }
}

impl Site {
    const fn client(&self) -> usize {
        self.ledger.hosts.len() - 1
    }

    /// Returns the hosts whose servers the clients ask for.
    fn servers(&self) -> Vec<usize> {
        let has_zone = self.checks.lists.query.label.is_some();
        self.ledger.select(|host| {
            !host.servers.is_empty() && has_zone == host.labels.get("zone").is_some()
        })
    }

    /// Returns the hosts that the clients of `reader` use.
    fn kept(&self, reader: usize) -> Vec<usize> {
        self.checks.lists.kept[&reader].iter().map(|target| target.host).collect()
    }

    fn list_of(&mut self, reader: usize) -> Option<List> {
        self.checks.lists.list_of(reader, &self.ledger, &mut Agents::of(&mut self.world))
    }

    fn break_link(&mut self, [one, other]: [usize; 2], time: Duration) {
        self.while_cut(Cut(Hosts::of([other])), &[one], |site| site.pass(time));
    }

    /// Asserts that the clients of all running agents use all servers but the first one on `out`.
    #[track_caller]
    fn assert_without(&self, out: &[usize]) {
        let (hosts, all) = (self.servers(), self.ledger.targets(|_| true).into_iter());
        let is_out = |it: &Target| out.contains(&it.host) && it.server == Some(0);
        let expected: List = all.filter(|it| hosts.contains(&it.host) && !is_out(it)).collect();
        for reader in self.ledger.running() {
            let kept = &self.checks.lists.kept[&reader];
            assert_eq!(*kept, expected, "n{reader} at {:?}", self.world.elapsed());
        }
    }

    #[track_caller]
    fn assert_stays_without(&mut self, out: &[usize], seconds: u32) {
        for _ in 0..seconds * 10 {
            self.assert_without(out);
            self.pass(MOMENT);
        }
    }

    fn pause(&mut self, host: usize, length: Duration) {
        self.take(Hang, host);
        self.pass(length);
        self.take(Resume, host);
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_hung_host_stays_out_even_if_a_watchdog_kills_its_agent() {
    on_sites(3..=10, |site| {
        site.take(Hang, 0);
        site.pass(2 * SECOND);
        site.pass_up_to(10 * SECOND);
        site.take(KillAgent, 0);
        site.assert_stays_without(&[0], 30);
        site.repair();
        site.assert_without(&[]);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_server_that_stops_just_after_its_agent_is_out_within_four_seconds() {
    on_sites(6..=16, |site| {
        site.take(SIGTERM, 0);
        site.take_on(StopServer, &[0], 3 * SECOND);
        let deadline = site.world.elapsed() + 4 * SECOND;
        site.take_on(PowerOff, &[0], 4 * SECOND);
        site.pass(deadline.saturating_sub(site.world.elapsed()));
        site.assert_stays_without(&[0], 10);
        site.repair();
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_hosts_that_shut_down_leave_the_list_without_a_majority_and_have_not_failed() {
    on_sites(2..=12, |site| {
        let half: Vec<_> = (0..site.ledger.hosts.len().div_ceil(2)).collect();
        site.take_all(&[SIGTERM, StopServer, PowerOff], &half, SECOND);
        site.pass(19 * SECOND);
        site.assert_stays_without(&half, 20);
        // The verdicts come only from the trials and the checks.
        let node = site.node(site.client());
        for member in node.members() {
            let results = crate::proto::CheckResults::of(member, node.records());
            assert!(!results.is_lost(None) && !results.is_unreachable());
        }
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_dead_hosts_do_not_return_while_they_boot_however_few_servers_remain() {
    on_sites(4..=10, |site| {
        let dead = site.servers().split_off(1);
        site.take_on(PowerOff, &dead, SECOND);
        site.pass(15 * SECOND);
        site.take_on(PowerOn, &dead, SECOND);
        site.assert_stays_without(&dead, 15);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_evidence_outlasts_a_restart_of_each_witness() {
    on_sites(3..=9, |site| {
        site.take_all(&[SIGTERM, StopServer], &[0], SECOND);
        site.pass(12 * SECOND);
        site.restart_in_turn(&site.ledger.running(), GAPS);
        site.assert_stays_without(&[0], 10);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_server_that_no_member_can_check_stays_listed() {
    on_layouts(
        2..=6,
        |layout| Layout { monitoring: Monitoring::NoPort, ..layout },
        |site| {
            site.take(SIGTERM, 0);
            site.assert_stays_without(&[], 320);
        },
    );
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_dead_host_stays_out_if_its_address_is_reused_and_the_reader_restarts() {
    on_sites(4..=8, |site| {
        let last_words = if site.rng.chance(0.5) { SIGTERM } else { KillAgent };
        site.take_all(&[last_words, PowerOff], &[0], SECOND);
        site.pass(10 * SECOND);
        site.hand_over_address(0, 1);
        site.pass(10 * SECOND);
        site.restart_in_turn(&[site.client(), 1], GAPS);
        site.assert_stays_without(&[0], 20);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_reader_that_pauses_as_a_verdict_arrives_has_it_a_second_later() {
    on_sites(24..=32, |site| {
        let dead = site.world.hosts[0].id;
        let reader = site.client();
        site.take(PowerOff, 0);
        site.pass(2 * SECOND + SECOND / 2);
        let length = site.rng.between(SECOND * 12 / 10, SECOND * 19 / 10);
        site.pause(reader, length);
        let delay = site.time_until(|site| {
            let node = site.node(reader);
            assert!(
                node.suspicion(dead, site.world.hosts[reader].clock.shown(site.world.now))
                    > Suspicion::NONE
            );
            !node.member(dead).unwrap().is_present()
        });
        assert!(delay <= SECOND, "{delay:?}");
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_stall_delays_the_next_warning_to_three_intervals_at_most() {
    on_sites(3..=10, |site| {
        let length = site.rng.between(2 * SECOND, 8 * SECOND);
        site.pause(0, length);
        site.pass(10 * SECOND);
        site.take(PowerOff, 0);
        site.pass(3 * SECOND + 2 * MOMENT);
        site.assert_stays_without(&[0], 15);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_no_list_gets_shorter_while_agents_restart() {
    on_sites(4..=12, |site| {
        let all = site.ledger.running();
        let (prompt, late) = all.split_at(2);
        site.restart_in_turn(&all, GAPS);
        for (prompt, late) in [(&all[..], &[][..]), (prompt, late)] {
            site.restart_all(prompt, late);
            site.assert_stays_without(&[], 8);
            assert!(all.iter().all(|reader| site.list_of(*reader).is_some()));
        }
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_wait_for_missing_members_ends_sooner_with_a_majority() {
    on_sites(5..=9, |site| {
        let all = site.ledger.running();
        for (back, expected) in [(all.len() - 1, 5..7), (2, 30..32)] {
            site.take_on(SIGTERM, &all, ZERO);
            site.pass(2 * SECOND);
            site.take_on(StartAgent, &all[..back], ZERO);
            let wait = site.time_until(|site| site.list_of(0).is_some());
            assert!(expected.contains(&wait.as_secs()), "{wait:?}");
            site.repair();
        }
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_restarted_reader_does_not_wait_for_a_host_that_is_known_to_be_dead() {
    on_sites(3..=10, |site| {
        site.take(PowerOff, 0);
        site.pass(15 * SECOND);
        site.take_all(&[SIGTERM, StartAgent], &[site.client()], SECOND);
        let wait = site.time_until(|site| site.list_of(site.client()).is_some());
        assert!(wait < 2 * SECOND, "{wait:?}");
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_last_agent_answers_and_keeps_all_servers_if_the_others_have_ended() {
    on_sites(2..=16, |site| {
        let end = if site.rng.chance(0.7) { KillAgent } else { SIGTERM };
        let within = if site.rng.chance(0.5) { ZERO } else { 10 * SECOND };
        site.take_on(end, &site.servers(), within);
        site.assert_stays_without(&[], 30);
        assert!(site.list_of(site.client()).is_some());
        site.take(StopServer, 0);
        site.pass(12 * SECOND);
        site.assert_without(&[0]);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_last_agent_is_stale_if_it_may_be_cut_off() {
    on_sites(3..=6, |site| {
        site.take_on(SIGTERM, &site.servers()[1..], SECOND);
        site.pass(10 * SECOND);
        site.take(PowerOff, 0);
        site.pass(320 * SECOND);
        assert_eq!(site.list_of(site.client()), None);
    });
}

#[test]
#[ignore = "long: .ci/run"]
fn long_without_icmp_the_servers_of_crashed_agents_are_back_within_ten_seconds() {
    let one_client = |layout| Layout { drops_icmp: true, ..layout };
    let many_clients =
        |layout: Layout| Layout { servers: layout.hosts / 2, drops_icmp: true, ..layout };
    for change in [one_client, many_clients] {
        on_layouts(2..=12, change, |site| {
            let within = site.rng.between(ZERO, 8 * SECOND);
            site.take_on(KillAgent, &site.servers(), within);
            site.pass(10 * SECOND);
            site.assert_stays_without(&[], 20);
        });
    }
}

#[test]
fn a_blip_empties_no_list_with_or_without_agents() {
    on_sites(3..=10, |site| {
        let length = site.rng.between(SECOND, 3 * SECOND);
        site.blip(&site.servers(), length);
        site.take_on(KillAgent, &site.servers(), SECOND);
        site.pass(10 * SECOND);
        site.blip(&site.servers(), 2 * length);
        site.assert_without(&[]);
    });
}

#[test]
fn the_only_server_stays_listed_after_a_hang_of_its_agent_and_a_bad_link() {
    on_layouts(
        3..=6,
        |layout| Layout { servers: 1, ..layout },
        |site| {
            site.take(Hang, 0);
            site.pass(10 * SECOND);
            site.take_all(&[KillAgent, Resume], &[0], SECOND);
            site.pass(10 * SECOND);
            site.break_link([0, 1], 20 * SECOND);
            site.assert_without(&[]);
        },
    );
}

#[test]
#[ignore = "long: .ci/run"]
fn long_one_witness_with_a_bad_link_takes_out_no_server() {
    on_sites(3..=8, |site| {
        site.take(KillAgent, 0);
        site.pass_up_to(20 * SECOND);
        site.break_link([0, 1], 40 * SECOND);
        site.assert_without(&[]);
    });
}
