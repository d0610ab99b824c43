//! Agents that restart just as a server falls silent, and those that restart among healthy ones.

use super::*;

impl Site {
    /// Restarts the client. Returns how much longer its list waits than the agent as a whole.
    fn extra_wait(&mut self) -> Duration {
        let client = self.client();
        self.take_all(&[SIGTERM, StartAgent], &[client], SECOND);
        self.time_until(|site| site.readiness(client).for_lists().is_ok());
        self.time_until(|site| site.list_of(client).is_some())
    }

    fn assert_prompt_with_and_without_a_hub(&mut self) {
        assert!(self.extra_wait() <= 2 * SECOND);
        self.pass(10 * SECOND);
        // The hub is a seed. Its layout may be anything from one broken link to a lone spoke.
        let client = self.client();
        let near = 2 + self.rng.below(client - 1);
        self.while_cut(Cut(Hosts::of(near..=client)), &Vec::from_iter(1..near), |site| {
            site.pass(20 * SECOND);
            let wait = site.extra_wait();
            assert!(wait <= 2 * SECOND, "{wait:?}");
            site.pass(5 * SECOND);
            site.assert_without(&[]);
        });
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_that_hangs_just_before_all_other_agents_restart_stays_out() {
    on_sites(3..=5, |site| {
        for _ in 0..4 {
            site.take(Hang, 0);
            site.take_all(&[SIGTERM, StartAgent], &site.ledger.running(), 2 * SECOND);
            site.pass(16 * SECOND);
            site.assert_stays_without(&[0], 10);
            site.repair();
        }
    });
}

/// Method: host 3 pauses while the other agents restart, and then brings them the last record of
/// the member that they miss.
#[test]
#[ignore = "long: .ci/run"]
fn long_the_server_of_a_missing_member_is_listed_only_if_it_is_needed_and_its_host_answers() {
    for (servers, fault, expected) in [(2, Hang, false), (1, PowerOff, false), (1, Hang, true)] {
        let layout = Layout { servers, ..Layout::plain(4) };
        let is_listed_if_missing = |seed| {
            let mut site = layout.build(&Scenario::named("routing").unwrap(), seed, false);
            site.take(fault.clone(), 0);
            site.take(Hang, 3);
            site.take_on(KillAgent, &[1, 2], ZERO);
            site.take_on(StartAgent, &[1, 2], MOMENT);
            site.pass(15 * SECOND);
            site.take(Resume, 3);
            site.pass(25 * SECOND);
            let id = site.world.hosts[0].id;
            let node = site.node(2);
            let is_missing = node.member(id)?.is_missing() && node.records().get(id).is_some();
            is_missing.then(|| site.kept(2).contains(&0))
        };
        let listed: Vec<_> = (0..50).filter_map(is_listed_if_missing).take(4).collect();
        assert_eq!(listed, [expected; 4], "{servers} servers, {fault:?}");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_reader_that_restarts_after_a_warning_does_not_list_the_silent_host_again() {
    on_sites(3..=10, |site| {
        site.take(PowerOff, 0);
        site.time_until(|site| !site.kept(site.client()).contains(&0));
        site.take_all(&[KillAgent, StartAgent], &[site.client()], SECOND / 4);
        let wait = site.time_until(|site| site.list_of(site.client()).is_some());
        assert!(wait < 15 * SECOND, "{wait:?}");
        site.pass(SECOND);
        site.assert_stays_without(&[0], 10);
    });
}

#[test]
fn a_list_without_the_silent_host_does_not_wait_for_it() {
    let first_only = |layout| Layout { zone: Some(1), ..layout };
    on_layouts(4..=10, first_only, |site| {
        site.take(PowerOff, 1);
        assert_eq!(site.extra_wait(), ZERO);
    });
}

#[test]
fn an_agent_that_waits_for_missing_members_never_calls_its_services_current() {
    let mut site = Layout::plain(5).build(&Scenario::named("routing").unwrap(), 0, false);
    site.take_on(KillAgent, &[0, 1, 2, 3, 4], ZERO);
    site.take_on(StartAgent, &[0, 1, 2], SECOND);
    let wait = site.time_until(|site| {
        let readiness = site.readiness(0);
        assert!(!readiness.for_clients() || readiness.for_lists().is_ok());
        readiness.for_clients()
    });
    assert!(wait > 3 * SECOND, "{wait:?}");
}

#[test]
#[ignore = "long: .ci/run"]
fn long_among_healthy_members_a_list_hardly_waits() {
    on_sites(3..=16, Site::assert_prompt_with_and_without_a_hub);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_among_a_hundred_healthy_members_a_list_hardly_waits() {
    let mut site = Layout::plain(100).build(&Scenario::named("routing").unwrap(), 0, false);
    site.assert_prompt_with_and_without_a_hub();
}
