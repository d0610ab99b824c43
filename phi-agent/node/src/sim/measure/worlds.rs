//! Faults in random clusters: findings must name the fault, and never what is healthy.

use std::collections::BTreeSet;
use std::time::Duration;

use super::grade::{Expected, Grade, words};
use super::gray::Plan;
use super::layout::{Form, Layout, Target};
use crate::findings::{Direction, Finding, Kind, Subject};
use crate::sim::rng::SimRng;
use crate::sim::scenario::{ParseScenarioError, Scenario};
use crate::sim::world::World;

/// The time in which two faults must both be named (s).
const BOTH_WITHIN_S: u64 = 180;
/// The time after a fault in which findings can still appear, or fail to end (s).
const AFTER_S: u64 = 90;

/// What happens in a random cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "only the program `phi` matches it")]
pub enum Trouble {
    /// One fault of any kind.
    One,
    /// A host that loses 20 %, and another fault of any kind.
    Two,
    /// A loss of 1 % or more, for an hour.
    Steady,
}

/// The result of one run in a random cluster.
#[derive(Clone, Debug)]
pub struct WorldGrade {
    /// The size of the cluster and its faults, in words.
    pub story: String,
    /// Whether the watched links tell the faults from all others that are as small.
    pub can_tell: bool,
    /// Whether all connected hosts named the faults in time, and nothing else. If the faults cannot
    /// be told, it is enough to blame nothing healthy.
    pub is_right: bool,
    /// The findings that blame a healthy host, or a group whose members are mostly healthy.
    pub blamed_hosts: BTreeSet<String>,
    /// The same for groups, pairs and the network.
    pub blamed_groups: BTreeSet<String>,
    /// What the hosts have named.
    pub grade: Grade,
}

/// A kind of fault: the name and keys for a scenario, the finding, and the time to name it (s).
#[derive(Clone, Copy, Debug)]
struct Fault {
    name: &'static str,
    share: f64,
    kind: Kind,
    form: Form,
    goal_s: u64,
}

const fn fault(name: &'static str, kind: Kind, form: Form, goal_s: u64) -> Fault {
    Fault { name, share: 0.0, kind, form, goal_s }
}

const fn loss(share: f64, form: Form, goal_s: u64) -> Fault {
    Fault { share, ..fault("loss", Kind::Lossy, form, goal_s) }
}

/// The goals are those of the same faults in [`GRAY_CASES`](super::GRAY_CASES).
const FAULTS: [Fault; 14] = [
    loss(0.2, Form::Host, 75),
    loss(0.8, Form::Host, 75),
    loss(0.05, Form::Host, 180),
    loss(0.3, Form::Group, 75),
    loss(0.3, Form::Uplink, 75),
    loss(0.3, Form::Network, 75),
    fault("host-death", Kind::Lost, Form::Group, 10),
    fault("cut", Kind::Cut, Form::Pair, 30),
    fault("cut", Kind::Cut, Form::Within, 30),
    fault("cut-from-the-others", Kind::Cut, Form::Host, 90),
    fault("cable", Kind::Flapping, Form::Host, 30),
    fault("restart-storm", Kind::Flapping, Form::Host, 15),
    fault("pause", Kind::Stalling, Form::Host, 30),
    fault("delay", Kind::Slow, Form::Host, 30),
];

impl Trouble {
    /// Draws a cluster of 3 to 40 members and its faults from `seed`, and runs it.
    ///
    /// # Errors
    ///
    /// [`ParseScenarioError`] if the simulator cannot have so many `nodes`.
    pub fn run(self, nodes: Option<usize>, seed: u64) -> Result<WorldGrade, ParseScenarioError> {
        let mut rng = SimRng::new(seed, 5);
        // Small clusters have the least evidence, so they get more than their share of the runs.
        let most = if rng.chance(0.5) { 12 } else { 40 };
        let nodes = nodes.unwrap_or_else(|| 3 + rng.below(most - 2));
        let quiet = Scenario::quiet("", 3, Duration::from_secs(1));
        let layout =
            Layout::draw(&World::new(&Scenario { nodes, ..quiet }, seed, false).ids(), &mut rng);
        let faults = self.draw(&layout, &mut rng);
        let goal_s = match self {
            Self::One => faults.iter().map(|it| it.0.goal_s).sum(),
            Self::Two => BOTH_WITHIN_S,
            Self::Steady => 3_600,
        };
        let begin_ms = 20_000 + rng.below(20_000) as u64;
        let mut plan = Plan::new(nodes, (begin_ms, goal_s + 15), rng);
        for (fault, target) in &faults {
            fault.plan(target, &mut plan);
        }
        plan.truth.has_ended = self == Self::One && faults.iter().all(|it| it.0.goal_s < 180);
        let (named, grade) = plan.run((AFTER_S, 0.001), layout.labels.clone(), seed)?;
        let blamed =
            named.iter().map(|it| &it.finding).filter(|it| is_healthy(it, &faults, &layout));
        let (hosts, groups): (Vec<_>, _) =
            blamed.partition(|it| matches!(it.subject, Subject::Host(_)));
        let can_tell = can_tell(&faults, &layout);
        let is_named = grade.wrong.is_empty()
            && grade.named_after.is_some_and(|it| it <= Duration::from_secs(goal_s));
        let story = faults.iter().map(|(it, Target { subject, form, way, these, .. })| {
            format!(
                "{} {} of {subject} ({form:?} {}, {} hosts)",
                it.name,
                it.share,
                way.as_str(),
                these.len()
            )
        });
        Ok(WorldGrade {
            story: format!("{nodes} members; {}", story.collect::<Vec<_>>().join("; ")),
            can_tell,
            is_right: if can_tell { is_named } else { hosts.is_empty() && groups.is_empty() }
                && (self != Self::Steady || grade.beginnings == 1),
            blamed_hosts: hosts.into_iter().map(words).collect(),
            blamed_groups: groups.into_iter().map(words).collect(),
            grade,
        })
    }

    fn draw<'a>(self, layout: &'a Layout, rng: &mut SimRng) -> Vec<(Fault, &'a Target)> {
        let mut faults: Vec<(Fault, &Target)> = Vec::new();
        // A lossy host is always possible, so this ends.
        while faults.len() < if self == Self::Two { 2 } else { 1 } {
            let fault = match self {
                Self::Two if faults.is_empty() => Some(loss(0.2, Form::Host, 0)),
                Self::One | Self::Two => FAULTS.get(rng.below(FAULTS.len())).copied(),
                Self::Steady => {
                    let share = [0.01, 0.01, 0.01, 0.02, 0.05, 0.2].get(rng.below(6)).copied();
                    let form =
                        [Form::Host, Form::Host, Form::Group, Form::Network].get(rng.below(4));
                    share.zip(form).map(|(share, form)| loss(share, *form, 0))
                }
            };
            let Some(fault) = fault else { continue };
            let is_free = |it: &&Target| {
                let is_first = |host| faults.iter().any(|first| first.1.these.contains(&host));
                it.form == Form::Pair || !it.culprits().any(is_first)
            };
            let all = layout.targets.iter().filter(|it| fault.fits(it, layout)).filter(is_free);
            let all: Vec<&Target> = all.collect();
            faults.extend(all.get(rng.below(all.len().max(1))).map(|it| (fault, *it)));
        }
        faults
    }
}

impl Fault {
    /// Returns whether this fault of `target` is one that findings are meant for.
    fn fits(&self, target: &Target, layout: &Layout) -> bool {
        let nodes = layout.labels.len();
        let rest = nodes - target.culprits().collect::<BTreeSet<_>>().len();
        let is_possible = match (self.kind, self.form) {
            // Without a majority, a host cannot tell who is lost.
            (Kind::Lost, _) => 2 * rest > nodes && !target.is_abstract,
            // The host must have three members that are not its neighbours.
            (Kind::Cut, Form::Host) => nodes >= 3 + 1 + layout.hit(target).len() / 2,
            // Without a host that reaches both sides, it is a partition.
            (Kind::Cut, _) => rest > 0,
            (_, Form::Uplink) => !target.is_abstract && rest > 1,
            _ => true,
        };
        let has_way =
            self.kind == Kind::Lossy || ![Direction::Out, Direction::In].contains(&target.way);
        target.form == self.form && has_way && is_possible
    }

    fn plan(&self, target: &Target, plan: &mut Plan) {
        let Target { these, those, way, .. } = target;
        let (host, nodes) = (these.first().copied().unwrap_or(0), format!("nodes = {these:?}"));
        let share = if self.kind == Kind::Lossy {
            format!("share = {}", self.share)
        } else {
            String::new()
        };
        match self.name {
            "cable" | "pause" | "restart-storm" | "delay" => plan.hit_host(self.name, host),
            // One rule, because two would both hit the links inside a group.
            name if those.len() == plan.nodes && *way == Direction::Both => {
                plan.fault(name, &format!("{nodes}\n{share}"));
            }
            name => {
                let ways = [(these, those, Direction::In), (those, these, Direction::Out)];
                for (from, to, _) in ways.into_iter().filter(|it| it.2 != *way) {
                    plan.fault(name, &format!("from = {from:?}\nto = {to:?}\n{share}"));
                }
            }
        }
        if matches!(self.kind, Kind::Lost | Kind::Flapping) {
            plan.truth.excused.extend(these);
        }
        // A fault in both directions may show in one of them first.
        let direction = Some(*way).filter(|it| *it != Direction::Both);
        plan.truth.expected.push(Expected {
            kind: self.kind,
            subject: target.subject.clone(),
            direction,
        });
    }
}

/// Decides from the cluster alone whether the faults can be told from others that are as small.
fn can_tell(faults: &[(Fault, &Target)], layout: &Layout) -> bool {
    let is_apart = if let [(first, host), (second, other)] = faults {
        let (own, shared) = (layout.hit(host), layout.hit(other));
        let peers: BTreeSet<_> =
            own.difference(&shared).map(|(a, b)| (a.min(b), a.max(b))).collect();
        let both = &own | &shared;
        // Two faults of one kind may look like one of a group.
        peers.len() >= 2
            && (first.kind != second.kind || layout.targets.iter().all(|it| layout.hit(it) != both))
    } else {
        true
    };
    is_apart && faults.iter().all(|it| layout.can_tell(it.1))
}

/// Returns whether a finding blames what the faults have mostly spared.
fn is_healthy(finding: &Finding, faults: &[(Fault, &Target)], layout: &Layout) -> bool {
    // These say what is affected, and blame none.
    if matches!(finding.subject, Subject::Link(_) | Subject::Among(_)) {
        return false;
    }
    let subject = finding.subject.to_string();
    let Some(named) = layout.targets.iter().find(|it| it.subject == subject) else { return true };
    let (bad, all) = if matches!(named.form, Form::Pair | Form::Network) {
        let links = named.these.iter().flat_map(|a| named.those.iter().map(move |b| (*a, *b)));
        let is_hit = |&(a, b): &_| faults.iter().any(|it| it.1.hits((a, b)) || it.1.hits((b, a)));
        let links = links.filter(|(a, b)| a != b);
        (links.clone().filter(is_hit).count(), links.count())
    } else {
        let is_culprit =
            |host: &&usize| faults.iter().any(|it| it.1.culprits().any(|it| it == **host));
        (named.these.iter().filter(is_culprit).count(), named.these.len())
    };
    2 * bad <= all
}
