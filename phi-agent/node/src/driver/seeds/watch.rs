//! Which seeds do not answer, and why. The log says it once for each change.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::SocketAddr;

use phi_core::Timestamp;

use super::resolver::{LookupProblem, Resolved};
use super::sample::{SAMPLE_MAX, Sample};
use super::seed::Seed;
use crate::proto::SeedState;

/// A seed, as the settings name it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SeedObservation {
    /// The address or host name, with the port.
    pub seed: String,
    /// Why it does not answer. `None` if it does, or if it may still answer.
    pub problem: Option<SeedProblem>,
    /// Since when that is so.
    pub since: Timestamp,
}

/// Why a seed does not answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum SeedProblem {
    /// Its name cannot be resolved.
    NameNotFound,
    /// The agent cannot reach it from the address that it is bound to.
    OutOfReach,
    /// Its host answers that no agent listens on the port.
    Refused,
    /// This host cannot send to it: it has no address, or no route.
    NoRoute,
    /// Nothing comes back.
    Silent,
}

impl SeedProblem {
    /// Returns its name, as in all output for programs.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::NameNotFound => "name-not-found",
            Self::OutOfReach => "out-of-reach",
            Self::Refused => "refused",
            Self::NoRoute => "no-route",
            Self::Silent => "silent",
        }
    }
}

impl fmt::Display for SeedProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NameNotFound => "its name cannot be resolved",
            Self::OutOfReach => "the address in `bind` cannot reach it",
            Self::Refused => "its host has refused the port, so no agent ran there",
            Self::NoRoute => "this host has no route to it",
            Self::Silent => {
                "its host or agent is down, a firewall blocks it, or it has another key"
            }
        })
    }
}

/// All seeds of an agent.
#[derive(Debug, Default)]
pub(crate) struct SeedWatch {
    seeds: Vec<(Resolved, SeedObservation)>,
    sample: Sample,
    states: BTreeMap<SocketAddr, SeedState>,
    /// Where the last datagram could not be sent.
    no_route: BTreeSet<SocketAddr>,
}

impl SeedWatch {
    /// Records all seeds and their addresses. Returns the addresses to ask.
    pub(crate) fn resolve(&mut self, seeds: Vec<Resolved>, now: Timestamp) -> Vec<SocketAddr> {
        let seeds: Vec<Resolved> = seeds.into_iter().map(|seed| self.complete(seed)).collect();
        let all: BTreeSet<SocketAddr> = seeds.iter().flat_map(|seed| seed.addrs.clone()).collect();
        self.states.retain(|addr, _| all.contains(addr));
        self.no_route.retain(|addr| all.contains(addr));
        let has_failed =
            |addr: &_| self.states.get(addr).is_some_and(|it| *it != SeedState::Answers);
        let addrs = self.sample.choose(seeds.iter().map(|seed| &*seed.addrs), has_failed);
        let before = std::mem::take(&mut self.seeds);
        self.seeds = seeds
            .into_iter()
            .map(|resolved| {
                let seed = resolved.seed.to_string();
                let known = before.iter().find(|(_, known)| known.seed == seed);
                let new = || SeedObservation { seed: seed.clone(), problem: None, since: now };
                (resolved, known.map_or_else(new, |(_, known)| known.clone()))
            })
            .collect();
        self.update(now);
        addrs
    }

    /// Adds what is known about `seed` from before. After a reload, the look-ups begin again, and
    /// the seed must stay as it was until one succeeds.
    fn complete(&self, seed: Resolved) -> Resolved {
        let known = self.seeds.iter().map(|(known, _)| known).find(|it| it.seed == seed.seed);
        match (seed.problem, known) {
            (Some(LookupProblem::Pending), Some(known)) => known.clone(),
            (Some(LookupProblem::NotFound), Some(known)) if seed.addrs.is_empty() => {
                Resolved { addrs: known.addrs.clone(), ..seed }
            }
            _ => seed,
        }
    }

    /// Records what the seed at `addr` does.
    pub(crate) fn record(&mut self, addr: SocketAddr, state: SeedState, now: Timestamp) {
        self.states.insert(addr, state);
        self.update(now);
    }

    /// Records that the seed at `addr` is a member that is absent. It has no problem of its own
    /// then, although it does not answer.
    pub(crate) fn record_absent(&mut self, addr: SocketAddr, now: Timestamp) {
        self.states.insert(addr, SeedState::Answers);
        self.update_with("The seed is a member that is absent", now);
    }

    /// Records whether a datagram to `to` could be sent.
    pub(crate) fn record_sending(&mut self, to: SocketAddr, is_sent: bool, now: Timestamp) {
        // Nearly always, all can be sent.
        if is_sent && self.no_route.is_empty() {
            return;
        }
        let is_news = if is_sent {
            self.no_route.remove(&to)
        } else {
            let is_seed = self.seeds.iter().any(|(resolved, _)| resolved.addrs.contains(&to));
            is_seed && self.no_route.insert(to)
        };
        if is_news {
            self.update(now);
        }
    }

    /// Returns all seeds, in the order of the settings.
    pub(crate) fn all(&self) -> Vec<SeedObservation> {
        self.seeds.iter().map(|(_, seed)| seed.clone()).collect()
    }

    /// Returns the seeds as the settings name them.
    pub(crate) fn named(&self) -> Vec<Seed> {
        self.seeds.iter().map(|(resolved, _)| resolved.seed.clone()).collect()
    }

    fn update(&mut self, now: Timestamp) {
        self.update_with("The seed answers now", now);
    }

    /// `solved` is the line for a seed whose problem has ended.
    fn update_with(&mut self, solved: &str, now: Timestamp) {
        for (resolved, shown) in &mut self.seeds {
            let problem = problem(resolved, &self.states, &self.no_route);
            if problem == shown.problem {
                continue;
            }
            (shown.problem, shown.since) = (problem, now);
            let seed = &shown.seed;
            let answers = |addr| self.states.get(addr) == Some(&SeedState::Answers);
            if let Some(problem) = problem {
                log!(warn, %seed, "A seed does not answer: {problem}");
            } else if resolved.addrs.iter().any(answers) {
                log!(info, %seed, "{solved}");
            } else {
                log!(info, %seed, "The seed has a new address");
            }
        }
    }
}

/// Returns why `seed` does not answer. One address that answers is enough.
fn problem(
    seed: &Resolved,
    states: &BTreeMap<SocketAddr, SeedState>,
    no_route: &BTreeSet<SocketAddr>,
) -> Option<SeedProblem> {
    match seed.problem {
        Some(LookupProblem::OutOfReach) => return Some(SeedProblem::OutOfReach),
        Some(LookupProblem::NotFound) if seed.addrs.is_empty() => {
            return Some(SeedProblem::NameNotFound);
        }
        Some(LookupProblem::NotFound | LookupProblem::Pending) | None => {}
    }
    let problem = |addr| match states.get(addr)? {
        SeedState::Answers => None,
        SeedState::Refuses => Some(SeedProblem::Refused),
        SeedState::Silent if no_route.contains(addr) => Some(SeedProblem::NoRoute),
        SeedState::Silent => Some(SeedProblem::Silent),
    };
    let asked = seed.addrs.iter().filter(|addr| states.contains_key(addr));
    let problems: Vec<SeedProblem> = asked.map(problem).collect::<Option<_>>()?;
    let is_complete = problems.len() >= seed.addrs.len().min(SAMPLE_MAX);
    problems.into_iter().min().filter(|_| is_complete)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: each seed that does not answer is shown with the reason and the time of the last
    /// change.
    #[test]
    fn each_silent_seed_has_a_reason() {
        let [one, two] = [1, 2].map(|port| SocketAddr::from(([10, 0, 0, 1], port)));
        let resolved = |seed: &str, addrs: &[SocketAddr], problem| Resolved {
            seed: seed.parse().expect("legal"),
            addrs: addrs.to_vec(),
            problem,
        };
        let at = Timestamp::from_nanos;
        let mut watch = SeedWatch::default();
        let seeds = vec![
            resolved("both", &[one, two], None),
            resolved("one", &[one], None),
            resolved("nowhere", &[], Some(LookupProblem::NotFound)),
            resolved("itself", &[], None),
        ];
        assert_eq!(watch.resolve(seeds.clone(), at(1)), [one, two]);
        let shown = |watch: &SeedWatch| {
            watch.all().into_iter().map(|seed| (seed.problem, seed.since)).collect::<Vec<_>>()
        };
        let lost = (Some(SeedProblem::NameNotFound), at(1));
        assert_eq!(shown(&watch), [(None, at(1)), (None, at(1)), lost, (None, at(1))]);
        watch.record(one, SeedState::Refuses, at(2));
        assert_eq!(shown(&watch)[..2], [(None, at(1)), (Some(SeedProblem::Refused), at(2))]);
        watch.record(two, SeedState::Silent, at(3));
        assert_eq!(shown(&watch)[0], (Some(SeedProblem::Refused), at(3)));
        watch.record(one, SeedState::Silent, at(3));
        for (is_sent, problem) in [(false, SeedProblem::NoRoute), (true, SeedProblem::Silent)] {
            watch.record_sending(one, is_sent, at(3));
            assert_eq!(shown(&watch)[1], (Some(problem), at(3)));
        }
        watch.record(one, SeedState::Answers, at(4));
        assert_eq!(shown(&watch)[..2], [(None, at(4)), (None, at(4))]);
        watch.resolve(seeds, at(5));
        assert_eq!(shown(&watch)[2], lost, "the look-up failed before, too");
    }

    #[test]
    fn the_log_does_not_say_that_an_absent_member_answers() {
        let (addr, now) = (SocketAddr::from(([10, 0, 0, 1], 1)), Timestamp::ORIGIN);
        let seed =
            Resolved { seed: "db1".parse().expect("legal"), addrs: vec![addr], problem: None };
        let mut watch = SeedWatch::default();
        watch.resolve(vec![seed], now);
        watch.record(addr, SeedState::Silent, now);
        let log = crate::log::capture::Capture::start();
        watch.record_absent(addr, now);
        assert_eq!(log.take(), ["The seed is a member that is absent seed=db1:16180"]);
        assert_eq!(watch.all()[0].problem, None);
    }

    #[test]
    fn a_new_look_up_changes_nothing_until_it_succeeds() {
        let (addr, at) = (SocketAddr::from(([10, 0, 0, 1], 1)), Timestamp::from_nanos);
        let seed = |name: &str, addrs: &[SocketAddr], problem| Resolved {
            seed: name.parse().expect("legal"),
            addrs: addrs.to_vec(),
            problem,
        };
        let nowhere = seed("nowhere", &[], Some(LookupProblem::NotFound));
        let mut watch = SeedWatch::default();
        watch.resolve(vec![seed("dead", &[addr], None), nowhere], at(1));
        watch.record(addr, SeedState::Silent, at(2));
        let before = watch.all();
        assert!(before.iter().all(|seed| seed.problem.is_some()));
        for problem in [LookupProblem::Pending, LookupProblem::NotFound] {
            let seeds = ["dead", "nowhere"].map(|name| seed(name, &[], Some(problem)));
            assert_eq!(watch.resolve(seeds.into(), at(3)), [addr]);
            assert_eq!(watch.all(), before);
        }
    }
}
