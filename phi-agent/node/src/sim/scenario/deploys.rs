//! Random scenarios in which an orchestrator replaces all members, again and again.
//!
//! Each pod is a host of its own, without a disk. It starts once. In some deploys, it gets the name
//! or the address of an old pod.

use std::time::Duration;

use crate::sim::fault::{Action, Fault, FaultKind};
use crate::sim::network::effect::Effect;
use crate::sim::network::rule::Ways;
use crate::sim::place::{HOSTS_MAX, HostId, Hosts};
use crate::sim::rng::SimRng;

/// When the first deploy begins.
const FIRST_AT: Duration = Duration::from_secs(15);
/// The time from the end of a deploy and its partition until the dead are forgotten, …
const FORGET_AT: Duration = Duration::from_secs(25);
/// … and until all must count right.
const SETTLED_AT: Duration = Duration::from_secs(45);
/// What the documentation of `Builder::forget_after` adds to that time for the pace of a deploy.
const PACE_MARGIN: Duration = Duration::from_secs(10);
/// The shortest pause between two steps of a deploy. The longest is 2⁸ times as long.
const PAUSE_MIN: Duration = Duration::from_millis(50);
/// The pods of a run, unless its cluster is large. Checkers look at larger worlds less often.
const PODS_MAX: usize = 64;
/// The chance that a deploy reuses names, and the same for addresses.
const REUSE: f64 = 0.4;
/// How often a deploy that does not fit into the run is drawn again.
const DRAWS_MAX: usize = 8;

/// All deploys of one run.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct Deploys {
    /// The number of pods after the first ones.
    pub(in crate::sim) later_pods: usize,
    /// The argument of `Builder::forget_after`. If there is one, all pods embed their member.
    pub(in crate::sim) forget_after: Option<Duration>,
    pub(in crate::sim) steps: Vec<(Duration, Step)>,
    pub(super) partitions: Vec<Fault>,
}

/// What the orchestrator does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sim) enum Step {
    /// A deploy begins. If it `keeps_majority`, no member may lose that until all is settled.
    Begin {
        style: Style,
        keeps_majority: bool,
    },
    Start(HostId, Legacy),
    Stop(HostId, Stop),
    /// The last pod was started or stopped.
    End,
    /// Each member forgets the absent ones that the orchestrator knows to be gone.
    ForgetDead,
    /// Each member must count all running pods now, and no others.
    Settled,
}

/// The old pods whose name and address a new one gets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::sim) struct Legacy {
    pub(in crate::sim) name: Option<HostId>,
    pub(in crate::sim) address: Option<HostId>,
}

/// How a deploy stops its pods.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sim) enum Style {
    /// All leave gracefully.
    Leave,
    /// None does.
    Kill,
    /// Some do.
    Mixed,
    /// None does, but at the pace that `Builder::forget_after` documents.
    Paced,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sim) enum Stop {
    Leave,
    /// The process ends, and its host refuses datagrams.
    Kill,
    /// The address vanishes with the process.
    Vanish,
}

/// The deploys so far, and the state that they leave.
#[derive(Clone, Debug)]
struct Draft {
    deploys: Deploys,
    replicas: usize,
    at: Duration,
    running: Vec<HostId>,
    /// Whether dead pods may still count.
    has_dead: bool,
    /// The old pods of this deploy whose names are still to be given away, …
    free_names: Vec<HostId>,
    /// … and those that have stopped, if it reuses their addresses.
    free_addresses: Option<Vec<HostId>>,
}

impl Deploys {
    /// Draws as many deploys of about `replicas` pods as fit into the run.
    pub(super) fn draw(replicas: usize, duration: Duration, rng: &mut SimRng) -> Self {
        let is_short = rng.chance(0.4);
        let forget_after = is_short.then(|| Duration::from_secs(14 + rng.bits() % 17));
        let mut draft = Draft {
            deploys: Self { forget_after, ..Self::default() },
            replicas,
            at: FIRST_AT,
            running: (0..replicas).map(HostId::new).collect(),
            has_dead: false,
            free_names: Vec::new(),
            free_addresses: None,
        };
        let pods_max = PODS_MAX.max(4 * replicas).min(HOSTS_MAX);
        let fits = |it: &Draft| it.at <= duration && it.pods() <= pods_max;
        while let Some(next) = (0..DRAWS_MAX).map(|_| draft.clone().with_deploy(rng)).find(fits) {
            draft = next;
        }
        draft.deploys
    }
}

impl Draft {
    const fn pods(&self) -> usize {
        self.replicas + self.deploys.later_pods
    }

    fn with_deploy(mut self, rng: &mut SimRng) -> Self {
        let may_pace = self.running.len() >= 3 && !self.has_dead;
        let paced = self.deploys.forget_after.filter(|_| may_pace && rng.chance(0.4));
        let style = match rng.below(4) {
            _ if paced.is_some() => Style::Paced,
            0 => Style::Kill,
            1 => Style::Mixed,
            _ => Style::Leave,
        };
        let has_partition = paced.is_none() && rng.chance(0.35);
        let is_harmless = matches!(style, Style::Leave | Style::Paced);
        let keeps_majority = is_harmless && !has_partition && !self.has_dead;
        let began = self.at;
        self.free_names = if rng.chance(REUSE) { self.running.clone() } else { Vec::new() };
        self.free_addresses = rng.chance(REUSE).then(Vec::new);
        self.add(Step::Begin { style, keeps_majority });
        match paced {
            Some(forget_after) => self.kill_at_pace(forget_after + PACE_MARGIN, rng),
            None => self.roll(style, rng),
        }
        self.add(Step::End);
        if has_partition {
            self.partition(began, rng);
        }
        // Sometimes the next deploy inherits the dead.
        self.has_dead = !keeps_majority && rng.chance(0.2);
        let calm_from = self.at;
        if !keeps_majority && !self.has_dead {
            self.at += FORGET_AT;
            self.add(Step::ForgetDead);
        }
        self.at = calm_from + SETTLED_AT;
        if !self.has_dead {
            self.add(Step::Settled);
        }
        self
    }

    /// Replaces the pods in batches, perhaps by more or fewer. Sometimes it only stops some.
    fn roll(&mut self, style: Style, rng: &mut SimRng) {
        let mut old = self.running.len();
        let (mut stops, mut starts) = match rng.below(10) {
            0 if old > 1 => (1 + rng.below(old - 1), 0),
            1 | 2 => (old, 1 + rng.below(self.replicas + 2)),
            _ => (old, self.replicas),
        };
        let batch = if rng.chance(0.6) { 1 } else { 1 + rng.below(old) };
        let pause = PAUSE_MIN * (1 << rng.below(9));
        let mut is_start = rng.chance(0.5);
        while stops + starts > 0 {
            let left = if is_start { &mut starts } else { &mut stops };
            let count = batch.min(*left);
            *left -= count;
            for _ in 0..count {
                self.at += rng.between(Duration::ZERO, pause / 10);
                self.act(is_start, style, &mut old, rng);
            }
            self.at += rng.between(pause / 2, pause);
            is_start = !is_start;
        }
    }

    /// Kills as many pods at once as the documentation allows in each `window`, and replaces them.
    fn kill_at_pace(&mut self, window: Duration, rng: &mut SimRng) {
        let mut old = self.running.len();
        let batch = (old - 1) / 2;
        let starts_first = rng.chance(0.5);
        let mut next_at = self.at;
        while old > 0 {
            self.at = next_at;
            next_at += window;
            let count = batch.min(old);
            for _ in 0..count {
                self.act(starts_first, Style::Paced, &mut old, rng);
            }
            self.at += Duration::from_secs(2);
            for _ in 0..count {
                self.act(!starts_first, Style::Paced, &mut old, rng);
            }
        }
    }

    /// Starts a pod, or stops one of the `old` ones, which are the first that run.
    fn act(&mut self, is_start: bool, style: Style, old: &mut usize, rng: &mut SimRng) {
        if is_start {
            let pod = HostId::new(self.pods());
            self.deploys.later_pods += 1;
            self.running.push(pod);
            let legacy = self.take_legacy();
            return self.add(Step::Start(pod, legacy));
        }
        let pod = self.running.remove(rng.below(*old));
        *old -= 1;
        if let Some(free) = &mut self.free_addresses {
            free.push(pod);
        }
        let stop = match style {
            Style::Leave => Stop::Leave,
            Style::Mixed if rng.chance(0.5) => Stop::Leave,
            Style::Kill | Style::Mixed | Style::Paced if rng.chance(0.5) => Stop::Kill,
            Style::Kill | Style::Mixed | Style::Paced => Stop::Vanish,
        };
        self.add(Step::Stop(pod, stop));
    }

    /// Takes a name and an address for a new pod. It prefers the name of a pod that has stopped.
    fn take_legacy(&mut self) -> Legacy {
        self.free_names.sort_by_key(|pod| !self.running.contains(pod));
        let address = self.free_addresses.as_mut().and_then(Vec::pop);
        Legacy { name: self.free_names.pop(), address }
    }

    /// Splits old and new pods at random, at some time of the deploy that `began` then.
    fn partition(&mut self, began: Duration, rng: &mut SimRng) {
        let at = rng.between(began, self.at);
        let lasts = rng.between(Duration::from_secs(1), Duration::from_secs(40));
        let share = 0.2 + 0.3 * rng.unit();
        let side = Hosts::of((0..self.pods()).filter(|_| rng.chance(share)));
        let action = Action::Network(Ways::Between(vec![side]), Effect::Cut);
        let fault = |kind| Fault { kind, at, lasts: Some(lasts), action };
        self.deploys.partitions.extend(FaultKind::named("partition").map(fault));
        self.at = self.at.max(at + lasts);
    }

    fn add(&mut self, step: Step) {
        self.deploys.steps.push((self.at, step));
    }
}

impl Style {
    /// Returns its name in the story and in the summary.
    pub(in crate::sim) const fn name(self) -> &'static str {
        match self {
            Self::Leave => "deploy-with-leave",
            Self::Kill => "deploy-by-kill",
            Self::Mixed => "deploy-with-some-leaves",
            Self::Paced => "deploy-by-kill-at-the-documented-pace",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_pod_starts_and_stops_once_and_every_kind_of_deploy_occurs() {
        let (mut kinds, duration) = (BTreeSet::new(), Duration::from_mins(5));
        let mut legacies = BTreeSet::new();
        let mut start = |running: &mut BTreeSet<HostId>, pod, legacy: Legacy| {
            legacies.insert((legacy.name.is_some(), legacy.address.is_some()));
            legacy.address.is_none_or(|old| !running.contains(&old)) && running.insert(pod)
        };
        for (seed, replicas) in (0..60).zip([1, 2, 3, 6, 40].into_iter().cycle()) {
            let deploys = Deploys::draw(replicas, duration, &mut SimRng::new(seed, 1));
            assert!(deploys.steps.is_sorted_by_key(|(at, _)| *at) && !deploys.steps.is_empty());
            let mut running: BTreeSet<_> = (0..replicas).map(HostId::new).collect();
            for (at, step) in deploys.steps {
                assert!(at <= duration);
                match step {
                    Step::Begin { style, keeps_majority: k } => _ = kinds.insert((style.name(), k)),
                    Step::Start(pod, legacy) => assert!(start(&mut running, pod, legacy)),
                    Step::Stop(pod, _) => assert!(running.remove(&pod)),
                    Step::End | Step::ForgetDead | Step::Settled => assert!(!running.is_empty()),
                }
            }
        }
        assert_eq!((kinds.len(), legacies.len()), (5, 4), "{kinds:?}");
    }
}
