//! Goal: a minority never says *failed*, and a program in a majority soon gets its answer.

mod cuts;
mod instances;

use std::ops::Range;
use std::time::Duration;

use super::script::{SECOND, Site};
use super::trials::scenario;
use crate::proto::Profile;
use crate::services::verdict::{Question, Verdict};
use crate::sim::facts::Phase;
use crate::sim::network::delay::Delay;
use crate::sim::network::effect::Effect;
use crate::sim::network::rule::Ways;
use crate::sim::place::{HostId, Hosts};
use crate::sim::scenario::Scenario;
use crate::sim::workload::{Life, Watch};

/// The host of the server.
const PRIMARY: HostId = HostId(0);
const STEP: Duration = Duration::from_millis(50);
/// The promised time until a dead service has failed.
const PROMISED: Duration = Duration::from_secs(15);

fn site(scenario: &Scenario, seed: u64) -> Site {
    let mut site = Site::unchecked(scenario, seed, &[(PRIMARY, Watch::Settings)]);
    site.pass(8 * scenario.interval);
    site
}

impl Site {
    /// Returns what the agent on `host` says about a failure of the server, without holding it.
    fn ask(&mut self, host: usize) -> Verdict {
        self.ask_about("n0/s0", host)
    }

    fn ask_about(&mut self, who: &str, host: usize) -> Verdict {
        let (who, mut verdict) = (who.parse().unwrap(), None);
        self.world.with_process(HostId::new(host), |process, now, outputs| {
            verdict = Some(process.ask_about_failure(&who, now, outputs));
        });
        verdict.unwrap()
    }

    fn lists_as_failed(&self, host: usize) -> bool {
        self.engine(host).services().board.listing().iter().any(|service| service.failed)
    }

    /// Lets a handler on each of these `hosts` ask once, as soon as its agent lists the failure.
    /// Returns when each has got its yes, or `None` if one has not.
    fn handle_failure(&mut self, hosts: &[usize]) -> Option<Vec<Handled>> {
        let began = self.world.now;
        let mut handlers = vec![Handler::Idle; hosts.len()];
        let is_open = |it: &Handler| matches!(it, Handler::Idle | Handler::Asking { .. });
        while handlers.iter().any(is_open) && self.world.now < began + 2 * PROMISED {
            self.pass(STEP);
            for (handler, host) in handlers.iter_mut().zip(hosts) {
                *handler = self.advance(*handler, *host, self.world.now - began);
            }
        }
        let handled = |it| if let Handler::Done(handled) = it { handled } else { None };
        handlers.into_iter().map(handled).collect()
    }

    fn advance(&mut self, handler: Handler, host: usize, after: Duration) -> Handler {
        let listed = match handler {
            Handler::Idle if self.lists_as_failed(host) => after,
            Handler::Asking { listed } => listed,
            Handler::Idle | Handler::Done(_) => return handler,
        };
        let verdict = self.ask(host);
        if verdict.is_pending() && after < listed + Question::Failure.held_for() {
            return Handler::Asking { listed };
        }
        println!(
            "n{host} listed the failure after {listed:.1?}, and has at {after:.1?}: {verdict:?}"
        );
        let is_yes = verdict.failed() == Some(true);
        Handler::Done(is_yes.then_some(Handled { listed, confirmed: after }))
    }

    fn power_off(&mut self, hosts: Range<usize>) {
        hosts.for_each(|host| self.world.kill(HostId::new(host), Phase::Dead, "host-death"));
    }

    fn isolate(&mut self, hosts: Hosts, time: Duration) {
        let ways = Ways::Between(vec![hosts]);
        self.world.switch_cut(0, &ways, true);
        self.pass(time);
        self.world.switch_cut(0, &ways, false);
    }
}

/// The times from a death until an agent lists the failure, and until it confirms it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Handled {
    listed: Duration,
    confirmed: Duration,
}

/// A program that asks once, when its agent lists the failure.
#[derive(Clone, Copy, Debug)]
enum Handler {
    Idle,
    Asking {
        listed: Duration,
    },
    /// It has its answer, which is a yes unless it is `None`.
    Done(Option<Handled>),
}

/// The first `dead` hosts lose their power, and up to four others have a handler.
fn handle_death(mut site: Site, dead: usize) -> Vec<Handled> {
    let hosts: Vec<usize> = (dead..site.world.hosts.len()).rev().take(4).collect();
    site.power_off(0..dead);
    site.handle_failure(&hosts).expect("each handler gets its yes")
}

fn assert_confirmed_soon(sizes: &[usize], seeds: Range<u64>) {
    for (&members, seed) in sizes.iter().flat_map(|it| seeds.clone().map(move |seed| (it, seed))) {
        for dead in [1, members / 3] {
            let handled = handle_death(site(&scenario(members, None), seed), dead);
            let delay = handled.iter().map(|it| it.confirmed.saturating_sub(it.listed)).max();
            assert!(delay <= Some(Duration::from_millis(1_300)), "{members} {seed}: {handled:?}");
        }
    }
}

#[test]
fn a_handler_that_asks_once_gets_its_yes_an_interval_after_the_listing() {
    assert_confirmed_soon(&[3, 5], 0..1);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_handler_that_asks_once_gets_its_yes_among_dozens() {
    assert_confirmed_soon(&[9, 21, 32], 0..4);
}

/// Method: one host dies, or a zone. In half of the runs, the first four have had two lapses.
#[test]
#[ignore = "takes minutes: .ci/full confirmation"]
fn full_a_handler_that_asks_once_gets_its_yes_among_300() {
    for (seed, (dead, lapses)) in (0..).zip([(1, 0), (100, 0), (1, 2), (100, 2)]) {
        let mut site = site(&scenario(300, None), seed);
        for _ in 0..lapses {
            site.isolate(Hosts::of(0..4), 5 * SECOND);
            site.pass(12 * SECOND);
        }
        let handled = handle_death(site, dead);
        println!("{dead} dead, {lapses} lapses: {handled:.1?}");
        assert!(handled.iter().all(|it| it.confirmed <= PROMISED));
    }
}

/// Method: `wan`, with a round trip of 0.6 s. Each handler asks for as long as it is told to.
#[test]
fn on_a_slow_link_the_answer_is_pending_until_it_is_a_yes() {
    let scenario = scenario(3, None).in_profile(Profile::Wan);
    let mut site = site(&scenario, 0);
    let delay = Delay::LogNormal { median: Duration::from_millis(300), sigma: 0.0, spikes: 0.0 };
    let ways = Ways::Both(Hosts::all(3), Hosts::all(3));
    site.world.switch_rule(0, &ways, Effect::Delay(delay), true);
    site.pass(30 * SECOND);
    site.power_off(0..1);
    site.wait_for(4 * PROMISED, STEP, |site| site.lists_as_failed(1)).expect("it is listed");
    let pending = site.wait_for(PROMISED, STEP, |site| !site.ask(1).is_pending());
    let pending = pending.expect("the confirmation ends");
    assert_eq!(site.ask(1).failed(), Some(true));
    assert!(pending > Question::Failure.held_for(), "holding is not enough");
}

#[test]
fn a_lost_host_costs_no_poll_unless_a_program_asks() {
    let bytes = |without, asks| {
        let mut site = site(&scenario(12, without), 0);
        site.power_off(0..1);
        for _ in 0..100 {
            site.pass(2 * STEP);
            if asks {
                site.ask(11);
            }
        }
        site.world.hosts.iter().map(|host| host.sent_bytes).sum::<u64>()
    };
    assert_eq!(bytes(None, false), bytes(Some("fresh-proof"), false));
    assert!(bytes(None, true) < bytes(Some("fresh-proof"), true) + 5_000);
}

/// Returns how long a standby that reaches only one member, which is no neighbour, needs to say
/// that the server has failed.
fn failover_behind_a_hub(without: Option<&str>, fail: fn(&mut Site)) -> Option<Duration> {
    let (members, standby) = (12, 11);
    let mut site = site(&scenario(members, without), 0);
    let ids = site.world.ids();
    let neighbours = site.node(PRIMARY.index()).observers(ids[standby]);
    let hub = (1..standby).find(|host| !neighbours.contains(&ids[*host])).unwrap();
    let others = Hosts::of((0..standby).filter(|host| *host != hub));
    site.world.switch_cut(0, &Ways::Both(Hosts::of([standby]), others), true);
    site.pass(30 * SECOND);
    assert!(site.node(standby).majority().is_held());
    assert_ne!(site.ask(standby).failed(), Some(true));

    fail(&mut site);
    site.wait_for(PROMISED, 2 * STEP, |site| site.ask(standby).failed() == Some(true))
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_standby_whose_neighbours_are_beyond_broken_links_gets_the_verdict() {
    let server_dies = |site: &mut Site| site.set_life(PRIMARY, Life::Dead);
    let host_dies = |site: &mut Site| site.power_off(0..1);
    let agent_dies = |site: &mut Site| site.world.kill(PRIMARY, Phase::Crashed, "crash");
    assert!(failover_behind_a_hub(None, server_dies).is_some());
    assert!(failover_behind_a_hub(None, host_dies).is_some());
    assert_eq!(failover_behind_a_hub(None, agent_dies), None);
    assert_eq!(failover_behind_a_hub(Some("bridge-digest"), server_dies), None);
}
