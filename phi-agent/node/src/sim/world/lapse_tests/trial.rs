//! Builds a history of faults, and runs it with and without the rule for lapses.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use crate::findings::{Finding, Kind, Subject};
use crate::proto::{Config, Node};
use crate::services::verdict::Who;
use crate::sim::history::{Change, Moment, State};
use crate::sim::place::HostId;
use crate::sim::rng::SimRng;
use crate::sim::world::script::Agents;
use crate::sim::world::{START, World, trials};
use crate::wire::Interval;

pub(super) const USUAL: Duration = Duration::from_millis(3_250);
/// When a cluster has formed, some time before the first fault.
const FORMED_S: f64 = 10.0;
const STEP: Duration = Duration::from_millis(50);

/// Returns so many seeds. `PHI_SEED` chooses another batch of them.
pub(super) fn seeds(count: u64) -> Range<u64> {
    let batch = trials::seed();
    batch * count..(batch + 1) * count
}

pub(super) struct History {
    pub(super) seed: u64,
    pub(super) nodes: usize,
    /// When the next fault begins (s).
    pub(super) now: f64,
    /// Changes the settings of a host.
    pub(super) configure: fn(usize, &mut Config),
    pub(super) rng: SimRng,
    faults: Vec<String>,
}

impl History {
    pub(super) fn new(seed: u64, sizes: Range<usize>) -> Self {
        let mut rng = SimRng::new(seed, 0);
        let nodes = sizes.start + rng.below(sizes.len());
        Self { seed, nodes, now: 15.0, configure: |_, _| {}, rng, faults: Vec::new() }
    }

    pub(super) fn draw(&mut self, seconds: Range<f64>) -> f64 {
        self.rng.within([seconds.start, seconds.end].map(Duration::from_secs_f64)).as_secs_f64()
    }

    /// Adds a fault that lasts to the end.
    pub(super) fn lasting(&mut self, keys: &str) {
        self.faults.push(format!("{{ at = '{:.0}ms', {keys} }}", self.now * 1e3));
    }

    /// Adds a fault of a random length, so many times, each with a calm after it.
    pub(super) fn repeat(&mut self, times: usize, keys: &str, seconds: Range<f64>) {
        for _ in 0..times {
            let length = self.draw(seconds.clone());
            self.lasting(&format!("for = '{:.0}ms', {keys}", length * 1e3));
            self.now += length + self.draw(10.0..14.0);
        }
    }

    pub(super) fn blackouts(&mut self, times: usize, hosts: &[usize], seconds: Range<f64>) {
        self.repeat(times, &format!("fault = 'partition', nodes = {hosts:?}"), seconds);
    }

    /// Lets each of these `hosts` have two lapses, one host after the other.
    pub(super) fn teach(&mut self, hosts: Range<usize>) {
        for host in hosts {
            self.blackouts(2, &[host], 5.0..7.0);
        }
    }

    /// Adds a blackout of each host's own link. They begin within two seconds, and so overlap.
    pub(super) fn overlapping_blackouts(&mut self, hosts: Range<usize>) {
        let began = self.now;
        for host in hosts {
            self.now = began + self.draw(0.0..2.0);
            self.blackouts(1, &[host], 4.0..7.0);
        }
        self.now = began + 25.0;
    }

    /// Returns a run that has reached the time of the next fault.
    pub(super) fn run(&self) -> Run {
        self.start(None, self.now)
    }

    /// Returns a run that is about to have the first fault.
    pub(super) fn begin(&self) -> Run {
        self.start(None, FORMED_S)
    }

    /// Runs the same history with agents that learn nothing from lapses.
    pub(super) fn run_without_rule(&self) -> Run {
        self.start(Some("lapses"), self.now)
    }

    fn start(&self, without: Option<&str>, until_s: f64) -> Run {
        let scenario = trials::scenario_with(self.nodes, &self.faults, without);
        let mut world = World::new(&scenario, self.seed, true).without_checkers();
        world.configure = self.configure;
        world.run_until(START + Duration::from_secs_f64(until_s));
        Run { world }
    }
}

pub(super) const SLOW_HOST: usize = 2;
const SLOW_INTERVAL: Duration = Duration::from_secs(5);

pub(super) fn slow_down(host: usize, config: &mut Config) {
    if host == SLOW_HOST {
        config.identity.interval = Interval::new(SLOW_INTERVAL).unwrap();
    }
}

pub(super) struct Run {
    pub(super) world: World,
}

impl Run {
    pub(super) fn node(&self, host: usize) -> &Node {
        self.world.process(HostId::new(host)).unwrap().node()
    }

    /// Runs until `is_reached`. Returns how long that has taken (s).
    #[track_caller]
    pub(super) fn time_until(&mut self, is_reached: impl Fn(&Self) -> bool) -> f64 {
        let began = self.world.now;
        while !is_reached(self) {
            assert!(self.world.now < began + Duration::from_secs(30), "seed {}", self.world.seed);
            self.world.run_until(self.world.now + STEP);
        }
        (self.world.now - began).as_secs_f64()
    }

    fn others(&self, subject: usize) -> impl Iterator<Item = usize> {
        (0..self.world.hosts.len()).filter(move |host| *host != subject)
    }

    pub(super) fn time_until_down(&mut self, subject: usize) -> f64 {
        let id = self.world.hosts[subject].id;
        self.time_until(|run| {
            run.others(subject).all(|host| !run.node(host).member(id).unwrap().is_present())
        })
    }

    /// Runs until the last host lists none of these `hosts` as present.
    pub(super) fn time_until_all_down(&mut self, hosts: Range<usize>) -> f64 {
        let ids = self.world.ids();
        self.time_until(|run| {
            let node = run.node(ids.len() - 1);
            ids[hosts.clone()].iter().all(|id| !node.member(*id).unwrap().is_present())
        })
    }

    /// Runs until none of these `hosts` has a majority.
    pub(super) fn time_until_outvoted(&mut self, hosts: Range<usize>) -> f64 {
        self.time_until(|run| hosts.clone().all(|host| !run.node(host).majority().is_held()))
    }

    /// Runs until `second`, and calls `check` after each step.
    pub(super) fn follow_until(&mut self, second: f64, mut check: impl FnMut(&mut Self)) {
        while self.world.now < START + Duration::from_secs_f64(second) {
            self.world.run_until(self.world.now + 2 * STEP);
            check(self);
        }
    }

    /// Gives each host some services that stay up.
    pub(super) fn start_services(&mut self) {
        for host in 0..self.world.hosts.len() {
            self.world.with_process(HostId::new(host), |process, now, outputs| {
                process.change_record(1, now, outputs);
            });
        }
    }

    /// Returns whether `observer` says that a service of `host` has failed.
    pub(super) fn has_failed(&mut self, observer: usize, host: usize) -> bool {
        let who = Who {
            host: format!("n{host}").parse().ok(),
            service: format!("{:032}", 0).parse().ok(),
        };
        Agents::of(&mut self.world).has_failed(observer, &who)
    }

    /// Returns the findings of `host` that are not over.
    pub(super) fn findings(&self, host: usize) -> Vec<Finding> {
        let process = self.world.process(HostId::new(host)).unwrap();
        let mut findings = process.engine().all_findings();
        findings.retain(|finding| !finding.is_over);
        findings
    }

    pub(super) fn time_until_level(&mut self, subject: usize, level: f64) -> f64 {
        let id = self.world.hosts[subject].id;
        self.time_until(|run| {
            run.others(subject).all(|host| {
                let now = run.world.hosts[host].clock.shown(run.world.now);
                run.node(host).suspicion(id, now).get() >= level
            })
        })
    }

    /// Returns the hosts for which any member has learnt a longer wait.
    pub(super) fn learnt(&self) -> BTreeSet<usize> {
        self.learnt_by(0..self.world.hosts.len())
    }

    pub(super) fn learnt_by(&self, observers: Range<usize>) -> BTreeSet<usize> {
        let hosts = self.world.hosts[observers].iter().filter_map(|host| host.process.as_ref());
        let members = hosts.flat_map(|process| process.node().members());
        let learnt = members.filter(|member| {
            // A time at which all lapses of a run are recent.
            let now = phi_core::Timestamp::ORIGIN;
            let watch = member.watch.as_ref();
            watch.is_some_and(|watch| watch.lapses.are_repeated(watch.interval, now))
        });
        learnt.map(|member| self.world.truth.home(member.id).unwrap()).collect()
    }

    /// Returns each time that a member has reported this `state`.
    pub(super) fn reports(&self, state: State) -> Vec<Change> {
        let changes = self.world.story.iter().flatten().filter_map(|moment| match moment {
            Moment::Change(change) => Some(*change),
            Moment::Fault { .. } => None,
        });
        changes.filter(|change| change.state == state).collect()
    }

    /// Returns the number of outages for which any member has given a verdict.
    pub(super) fn verdicts(&self) -> usize {
        let reports = self.reports(State::Down).into_iter();
        reports.map(|report| (report.subject, report.incarnation)).collect::<BTreeSet<_>>().len()
    }

    /// Returns when each member has first named each subject, with the kind of its finding. A
    /// subject that is no single host is `None`.
    pub(super) fn named(&self) -> BTreeMap<(usize, Option<usize>), (Duration, Kind)> {
        let mut first = BTreeMap::new();
        for named in &self.world.named {
            let host = if let Subject::Host(who) = &named.finding.subject {
                self.world.truth.home(who.id)
            } else {
                None
            };
            first.entry((named.observer, host)).or_insert((named.at, named.finding.kind));
        }
        first
    }
}
