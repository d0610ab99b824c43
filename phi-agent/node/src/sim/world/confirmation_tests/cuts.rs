//! Cuts that are made to provoke a wrong *failed*: ten of 21 hosts lose the rest, and all witnesses
//! of a healthy server are among them. Each of the ten keeps asking.

use std::time::Duration;

use super::{PRIMARY, Site, scenario, site};
use crate::proto::Profile;
use crate::sim::facts::Phase;
use crate::sim::network::rule::Ways;
use crate::sim::place::{HostId, Hosts};
use crate::sim::world::trials;

const MEMBERS: usize = 21;
/// The time between two questions, and between two moments at which the cut heals.
const STEP: Duration = Duration::from_millis(100);

/// What happens before the cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Case {
    /// The agent of the server has crashed.
    AgentAbsent,
    /// The larger side has also stalled, so that it is suspected late.
    Stalled,
    /// Two witnesses have also lost their links to the host long ago.
    BrokenLinks,
    /// The larger side has stalled, and the agent freezes just before the cut.
    Frozen,
}

const CASES: [Case; 4] = [Case::AgentAbsent, Case::Stalled, Case::BrokenLinks, Case::Frozen];

#[derive(Clone, Copy, Debug)]
struct Trial {
    case: Case,
    profile: Profile,
    seed: u64,
    without: Option<&'static str>,
}

/// What the smaller side has said.
#[derive(Debug, Default)]
struct Answers {
    has_failed: bool,
    /// When after the cut any of its hosts first listed the server as failed, …
    listed_after: Option<Duration>,
    /// … and when the last of them lost its majority.
    outvoted_after: Option<Duration>,
}

impl Trial {
    const fn new(case: Case, seed: u64) -> Self {
        Self { case, profile: Profile::Lan, seed, without: None }
    }

    fn run(self, heals_after: Option<Duration>) -> Answers {
        let scenario = scenario(MEMBERS, self.without).in_profile(self.profile);
        let mut site = site(&scenario, self.seed);
        let side = witnesses_first(&site);
        self.prepare(&mut site, &side);
        let cut = Ways::Between(vec![Hosts::of(side.iter().copied())]);
        site.world.switch_cut(0, &cut, true);

        let end = heals_after.map_or(scenario.bounds.down_within, |it| it + 4 * scenario.interval);
        let (mut answers, mut after) = (Answers::default(), Duration::ZERO);
        while after < end {
            if Some(after) == heals_after {
                site.world.switch_cut(0, &cut, false);
            }
            site.pass(STEP);
            after += STEP;
            for &host in &side {
                answers.has_failed |= site.ask(host).failed() == Some(true);
            }
            let is_listed = side.iter().any(|host| site.lists_as_failed(*host));
            let is_outvoted = side.iter().all(|host| !site.node(*host).majority().is_held());
            answers.listed_after = answers.listed_after.or_else(|| is_listed.then_some(after));
            answers.outvoted_after =
                answers.outvoted_after.or_else(|| is_outvoted.then_some(after));
        }
        answers
    }

    fn prepare(self, site: &mut Site, side: &[usize]) {
        let interval = self.profile.interval();
        if self.case != Case::Frozen {
            site.world.kill(PRIMARY, Phase::Crashed, "crash");
            site.pass(3 * interval);
        }
        if self.case == Case::BrokenLinks {
            let links = Ways::Both(Hosts::of([0]), Hosts::of(side.iter().copied().take(2)));
            site.world.switch_cut(1, &links, true);
            site.pass(6 * interval);
        }
        if self.case != Case::AgentAbsent {
            let others = || (1..MEMBERS).filter(|host| !side.contains(host)).map(HostId::new);
            others().for_each(|host| site.world.set_paused(host, true));
            site.pass(interval * 5 / 2);
            others().for_each(|host| site.world.set_paused(host, false));
            site.pass(2 * interval);
        }
        if self.case == Case::Frozen {
            site.world.set_paused(PRIMARY, true);
            site.pass(2 * interval);
        }
    }

    /// Returns the times after the cut at which a heal gives *failed*, for every `stride`th one.
    fn wrong_heals(self, stride: usize) -> Vec<Duration> {
        let last = self.run(None).outvoted_after.expect("the smaller side notices its size");
        let offsets = std::iter::successors(Some(STEP), |offset| Some(*offset + STEP));
        let offsets = offsets.take_while(|offset| *offset <= last).step_by(stride);
        offsets.filter(|offset| self.run(Some(*offset)).has_failed).collect()
    }
}

/// Returns ten hosts: the observers of the server's host, and the members after it by id.
fn witnesses_first(site: &Site) -> Vec<usize> {
    let ids = site.world.ids();
    let observers = site.node(PRIMARY.index()).observers(ids[0]);
    let mut hosts: Vec<usize> = (1..MEMBERS).collect();
    hosts.sort_by_key(|host| (!observers.contains(&ids[*host]), ids[*host] < ids[0], ids[*host]));
    hosts.truncate(MEMBERS / 2);
    hosts
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_minority_confirms_no_failure_that_it_lists() {
    for case in CASES {
        let trials = || (0..3).map(|seed| Trial::new(case, seed));
        assert!(trials().all(|trial| !trial.run(None).has_failed), "{case:?}");
        let unguarded = |trial| Trial { without: Some("fresh-proof"), ..trial };
        assert!(trials().any(|trial| unguarded(trial).run(None).has_failed), "{case:?}");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_cut_that_heals_at_the_verdict_gives_no_failure() {
    for case in CASES {
        let fails = |without| {
            (0..3).any(|seed| {
                let trial = Trial { without, ..Trial::new(case, seed) };
                trial.run(None).listed_after.is_some_and(|at| trial.run(Some(at)).has_failed)
            })
        };
        assert_eq!([fails(None), fails(Some("recheck"))], [false, true], "{case:?}");
    }
}

#[test]
#[ignore = "long: .ci/run"]
fn long_a_sample_of_heals_gives_no_failure() {
    assert_eq!(Trial::new(Case::Stalled, 3).wrong_heals(4), []);
}

#[test]
#[ignore = "takes minutes: .ci/full confirmation"]
fn full_no_heal_gives_a_failure() {
    let mut wrong = Vec::new();
    for profile in [Profile::Lan, Profile::Wan] {
        for (seed, case) in (trials::seed()..).zip(CASES) {
            let trial = Trial { profile, ..Trial::new(case, seed) };
            println!("{trial:?}: {:?}", trial.run(None));
            wrong.extend(trial.wrong_heals(1).into_iter().map(|offset| (trial, offset)));
        }
    }
    assert!(wrong.is_empty(), "{wrong:?}");
}
