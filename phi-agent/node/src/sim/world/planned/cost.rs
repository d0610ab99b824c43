//! Goal: the wait for a confirmation costs nothing when it is not needed, and ends in time.

use std::assert_matches;
use std::time::Duration;

use super::site::{MAINTENANCE, ms, with_servers};
use super::view::View;
use crate::engine::Input;
use crate::proto::{Confirmation, Liveness};
use crate::sim::facts::Phase;
use crate::sim::network::rule::Ways;
use crate::sim::place::{HostId, Hosts};
use crate::sim::rng::SimRng;
use crate::sim::workload::USER;
use crate::sim::world::script::{SIGTERM, Site};
use crate::wire::Labels;

const HOST: HostId = HostId(0);

fn site(members: usize, seed: u64) -> Site {
    with_servers(members, seed, None)
}

impl Site {
    /// Returns how long the stop takes, and how it ends.
    fn timed_stop(&mut self, host: HostId) -> (Duration, Confirmation) {
        let ordered = self.world.now;
        self.stop(host, MAINTENANCE);
        (self.world.now - ordered, self.world.hosts[host.index()].confirmation)
    }

    fn cut_off_from(&mut self, others: Hosts, begins: bool) {
        self.world.switch_cut(0, &Ways::Both(Hosts::of([HOST.index()]), others), begins);
    }

    fn assert_all_know_of_maintenance(&self, seed: u64) {
        let id = self.world.hosts[HOST.index()].id;
        for observer in 1..self.world.hosts.len() {
            let node = self.node(observer);
            let liveness = node.member(id).unwrap().state.liveness;
            assert_eq!(liveness, Liveness::Away, "seed {seed}: n{observer}");
            assert!(node.records().is_in_maintenance(id), "seed {seed}: n{observer}");
        }
    }

    fn holds_majority(&mut self) -> bool {
        self.world.with_process(HOST, |_, _, _| {});
        self.world.process(HOST).is_some_and(|process| process.node().majority().is_held())
    }
}

#[test]
fn one_host_after_the_other_stops_at_once_and_the_last_one_is_alone() {
    for members in [1, 2, 5] {
        let mut site = site(members, 1);
        for host in 0..members {
            let (time, confirmation) = site.timed_stop(HostId::new(host));
            assert!(time <= ms(300), "{time:?}");
            assert_eq!(confirmation == Confirmation::Alone, host + 1 == members);
            assert_ne!(confirmation, Confirmation::Missing);
        }
    }
}

#[test]
fn a_host_that_is_cut_off_gives_up_its_majority_long_before_its_wait_ends() {
    for members in [2, 3, 8] {
        let mut site = site(members, 2);
        site.cut_off_from(Hosts::all(members), true);
        site.take(MAINTENANCE, HOST.index());
        site.pass(ms(550));
        assert!(site.holds_majority());
        site.pass(ms(60));
        assert!(!site.holds_majority());
        let (time, confirmation) = site.timed_stop(HOST);
        assert!((ms(5_300)..ms(5_500)).contains(&time), "{time:?}");
        assert_eq!(confirmation, Confirmation::Missing);
    }
}

/// Method: the only other host has just died. The survivor of a pair otherwise keeps giving lists.
#[test]
fn an_agent_that_waits_for_a_confirmation_gives_no_list() {
    let mut site = site(2, 11);
    let gives_list = |site: &mut Site| View::of(HOST, HOST, &mut site.world).is_listed.is_some();
    site.world.kill(HostId::new(1), Phase::Dead, "host-death");
    site.take(SIGTERM, HOST.index());
    assert!(gives_list(&mut site));
    site.pass(ms(1_000));
    assert!(!gives_list(&mut site));
}

#[test]
fn the_operator_can_end_the_wait() {
    for waited in [ms(100), ms(3_000)] {
        let mut site = site(3, 3);
        site.cut_off_from(Hosts::all(3), true);
        site.take(SIGTERM, HOST.index());
        site.pass(waited);
        site.world.tell(HOST, Input::StopWaiting);
        site.pass(ms(610));
        assert!(site.world.process(HOST).is_none());
    }
}

#[test]
fn a_new_process_does_not_wait_for_a_dead_member_once_another_one_has_confirmed() {
    let mut site = site(4, 4);
    site.stop(HOST, SIGTERM);
    site.world.kill(HostId::new(3), Phase::Dead, "host-death");
    site.world.start(HOST);
    let (time, confirmation) = site.timed_stop(HOST);
    assert!(matches!(confirmation, Confirmation::By(_)) && time <= ms(1_600), "{time:?}");
}

#[test]
fn the_first_host_back_after_a_shutdown_is_alone() {
    for (runs_for, longest) in [(ms(0), ms(6_100)), (ms(6_000), ms(600))] {
        let mut site = site(3, 5);
        (0..3).for_each(|host| site.stop(HostId::new(host), SIGTERM));
        site.world.start(HOST);
        site.pass(runs_for);
        let (time, confirmation) = site.timed_stop(HOST);
        assert!(confirmation == Confirmation::Alone && time <= longest, "{time:?}");
    }
}

/// Method: the other agents crash. That looks like a firewall which rejects the port.
#[test]
fn refusals_alone_do_not_end_the_wait() {
    let mut site = site(3, 7);
    (1..3).for_each(|other| site.world.kill(HostId::new(other), Phase::Crashed, "crash"));
    assert_eq!(site.timed_stop(HOST).1, Confirmation::Missing);
}

/// Method: one member leaves at the same moment, and the other one is cut off.
#[test]
fn a_silent_member_counts_even_while_others_stop() {
    let mut site = site(3, 8);
    site.cut_off_from(Hosts::of([2]), true);
    site.take(SIGTERM, 1);
    assert_eq!(site.timed_stop(HOST).1, Confirmation::Missing);
}

/// Method: the only other member crashes, and its next process knows nothing of the leave.
#[test]
fn a_member_that_restarts_during_the_wait_confirms() {
    let (mut site, other) = (site(2, 6), HostId::new(1));
    site.world.kill(other, Phase::Crashed, "crash");
    site.take(MAINTENANCE, HOST.index());
    site.pass(ms(4_000));
    site.world.start(other);
    let (time, confirmation) = site.timed_stop(HOST);
    assert!(matches!(confirmation, Confirmation::By(_)) && time <= ms(1_000), "{time:?}");
    let id = site.world.hosts[HOST.index()].id;
    assert!(site.node(other.index()).records().is_in_maintenance(id));
}

/// Method: the new process is cut off until it has begun to leave, so it learns only then that the
/// others know a later start.
#[test]
fn a_process_that_has_lost_its_start_counter_gets_a_confirmation() {
    let mut site = site(3, 9);
    for _ in 0..2 {
        site.stop(HOST, SIGTERM);
        site.world.start(HOST);
        site.pass(ms(2_000));
    }
    site.world.kill(HOST, Phase::Crashed, "crash");
    site.world.forget_start(HOST);
    site.cut_off_from(Hosts::all(3), true);
    site.world.start(HOST);
    site.take(MAINTENANCE, HOST.index());
    site.pass(ms(3_000));
    site.cut_off_from(Hosts::all(3), false);
    assert_matches!(site.timed_stop(HOST).1, Confirmation::By(_));
    site.pass(ms(3_000));
    site.assert_all_know_of_maintenance(9);
}

#[test]
fn an_agent_that_has_written_its_last_record_refuses_a_maintenance() {
    let (mut site, name) = (site(3, 10), "s0".parse().unwrap());
    site.cut_off_from(Hosts::all(3), true);
    site.take(SIGTERM, HOST.index());
    site.pass(ms(2_000));
    let mut is_accepted = None;
    site.world.with_process(HOST, |process, now, outputs| {
        let order = Input::Maintain { name: &name, uid: USER, time: ms(60_000) };
        is_accepted = Some(process.handle(order, now, outputs));
    });
    assert_eq!(is_accepted, Some(false));
}

/// Method: the host writes a record because of a new label, and then restarts.
#[test]
fn a_later_record_does_not_prolong_a_maintenance() {
    let (mut site, name) = (site(3, 12), "s0".parse().unwrap());
    let ends = site.world.now + ms(60_000);
    site.world.tell(HOST, Input::Maintain { name: &name, uid: USER, time: ms(60_000) });
    site.pass(ms(20_000));
    let labels = Labels::new([(name, "new".to_owned())].into()).unwrap();
    site.world.tell(HOST, Input::Labels(&labels));
    site.pass(ms(1_000));
    site.world.kill(HOST, Phase::Crashed, "crash");
    site.world.start(HOST);
    let is_in_maintenance = |site: &mut Site| {
        let view = View::of(HostId::new(1), HOST, &mut site.world);
        view.service.unwrap().is_in_maintenance
    };
    site.pass(ends - ms(500) - site.world.now);
    assert!(is_in_maintenance(&mut site));
    site.pass(ms(2_000));
    assert!(!is_in_maintenance(&mut site));
}

/// Method: the host reaches only one member, which is mostly no neighbour. A new process has not
/// even met any other one, so those hear of it from a single source.
#[test]
#[ignore = "long: .ci/run"]
fn long_one_link_is_enough_for_all_to_learn_of_a_maintenance() {
    for seed in 0..20 {
        let mut site = site(24, seed);
        let (reached, restarts) = (1 + SimRng::new(seed, 0).below(23), seed % 2 == 1);
        if restarts {
            site.stop(HOST, SIGTERM);
        }
        site.cut_off_from(Hosts::of((1..24).filter(|other| *other != reached)), true);
        site.world.start(HOST);
        let (_, confirmation) = site.timed_stop(HOST);
        assert_eq!(confirmation, Confirmation::By(site.world.hosts[reached].id), "seed {seed}");
        site.world.kill(HOST, Phase::Dead, "host-death");
        site.pass(ms(13_000));
        site.assert_all_know_of_maintenance(seed);
    }
}

/// Method: a partition begins with the order or long before, and lasts up to a minute. On the
/// host's side, a single member is cut off, whereas several give verdicts of their own.
#[test]
#[ignore = "long: .ci/run"]
fn long_the_other_side_learns_of_a_maintenance_as_soon_as_a_partition_heals() {
    for seed in 0..60 {
        let mut rng = SimRng::new(seed, 0);
        let members = [5, 8, 24][rng.below(3)];
        let side = 2 + rng.below(members / 2 - 1);
        let ways = Ways::Both(Hosts::of(0..side), Hosts::of(side..members));
        let mut site = site(members, seed);
        site.world.switch_cut(0, &ways, true);
        site.pass(ms([0, 0, 6_000][rng.below(3)]));
        assert_matches!(site.timed_stop(HOST).1, Confirmation::By(_), "seed {seed}");
        site.world.kill(HOST, Phase::Dead, "host-death");
        let longest = ms([3_000, 60_000][rng.below(2)]);
        site.pass(rng.between(ms(1_000), longest));
        site.world.switch_cut(0, &ways, false);
        site.pass(ms(5_000));
        site.assert_all_know_of_maintenance(seed);
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_24_agents_that_leave_at_once_end_soon_and_none_is_unconfirmed() {
    for seed in 0..100 {
        let (mut site, mut rng) = (site(24, seed), SimRng::new(seed, 0));
        let spacing = Duration::from_micros([0, 100, 1_000, 10_000][rng.below(4)]);
        for host in 0..24 {
            site.take(MAINTENANCE, host);
            site.pass(rng.between(Duration::ZERO, spacing));
        }
        site.pass(ms(2_700));
        for host in &site.world.hosts {
            assert!(host.process.is_none(), "seed {seed}");
            assert_ne!(host.confirmation, Confirmation::Missing, "seed {seed}");
        }
    }
}
