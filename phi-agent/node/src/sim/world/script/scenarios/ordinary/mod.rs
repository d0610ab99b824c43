//! `ordinary-days`: operators follow the guides, and their tasks overlap. Only at the end does
//! something die, to show that all this work has not made the members blind.
//!
//! [`work`] draws each task as a list of actions, and this file carries them out.

mod work;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::Name;
use crate::proto::{Liveness, Node};
use crate::sim::scenario::{SEEDS, Scenario};
use crate::sim::workload::{Life, Program};
use crate::sim::world::script::checks::Agents;
use crate::sim::world::script::checks::quiet::knows_all;
use crate::sim::world::script::ledger::Power;
use crate::sim::world::script::{MOMENT, SECOND, Setting, Site, Step, Target};
use crate::wire::Labels;
use work::Work;

/// Each cluster is a pair while it is being installed.
const MEMBERS_MIN: usize = 2;
/// Half of the runs have at most so many members, because each one matters more there.
const SMALL: usize = 7;
/// The hosts that can join during a run, each with an address of its own.
const SPARE_HOSTS: usize = 32;
const PROGRAMS_MAX: usize = 3;
/// The shortest and the longest mean time between two tasks.
const PACE: [Duration; 2] = [Duration::from_secs(2), Duration::from_secs(20)];
/// No action has a reason to wait longer than the longest absence of a host.
const WAIT_MAX: Duration = Duration::from_mins(10);

/// A site, and what its operators know about it.
#[derive(Debug)]
struct Days {
    site: Site,
    tasks: Vec<Task>,
    /// The hosts that belong to the cluster, whether their agents run or not.
    members: BTreeMap<usize, Member>,
    members_max: usize,
    seeds: Vec<usize>,
    /// The keys that a new host gets.
    keys: BTreeSet<u8>,
    /// The share of new hosts that are ephemeral.
    ephemeral_share: f64,
    zones: usize,
    hosts_used: usize,
}

#[derive(Clone, Copy, Debug)]
struct Member {
    is_ephemeral: bool,
    zone: usize,
}

/// A piece of work in progress.
#[derive(Debug)]
struct Task {
    work: Work,
    target: Target,
    actions: VecDeque<Action>,
    /// When to try the next action.
    due: Timestamp,
    /// When the last action was done.
    progressed: Timestamp,
}

/// What an operator does next. It is about the target of the task, unless it names a host.
#[derive(Clone, Debug)]
enum Action {
    Take(Step),
    Wait(Duration),
    AwaitExit,
    AwaitAgent,
    AwaitJoined,
    /// Runs `phi key` on each host, until no member uses the old key.
    AwaitOldKeyUnused,
    /// Sets up a host with an empty disk. It gets a new name, unless it takes this one.
    Install(Option<Name>),
    Rename,
    Relabel,
    /// Switches the host on, and lets each of its services start in its own time.
    Boot,
    RemoveDeclared,
    Discard,
    /// Discards the host, and goes on with a new one.
    Succeed {
        keeps_name: bool,
        keeps_address: bool,
    },
    GiveUpOldKey,
    /// Each of these changes a file on that host, and reloads its agent.
    CopySeeds(usize),
    CopyKey(usize),
    DeleteOldKeys(usize),
}

pub(super) fn run(scenario: &Scenario, seed: u64, with_story: bool) -> Site {
    let mut days = Days::new(scenario, seed, with_story);
    let (end, pace) = (scenario.duration, days.site.rng.within(PACE));
    while days.site.goes_on(end) {
        // Half of the tasks follow another one as quickly as the lines of a script.
        let mean = if days.site.rng.chance(0.5) { pace } else { MOMENT };
        let pause = mean.mul_f64(days.site.rng.exponential());
        days.pass(pause);
        days.begin_work();
    }
    while !days.tasks.is_empty() && days.site.is_sound() {
        days.pass(SECOND);
    }
    let mut site = days.site;
    if site.is_sound() {
        site.expect_all_up();
        site.pass_up_to(10 * SECOND);
        kill_something(&mut site);
    }
    site
}

/// Kills a program, an agent or a host, and gives each member the time to report that.
fn kill_something(site: &mut Site) {
    let Some(host) = site.pick(&site.ledger.running()) else { return };
    let server = site.pick(&site.ledger.targets(|server| server.target.host == host));
    let (step, target) = match (site.rng.below(3), server) {
        (0, Some(server)) => (Step::CrashServer, server),
        (1, _) => (Step::KillAgent, host.into()),
        _ => (Step::PowerOff, host.into()),
    };
    site.take(step, target);
    let delays = site.ledger[host].servers.iter().map(|server| server.delay);
    let delay = delays.max().filter(|_| target.server.is_some()).unwrap_or_default();
    site.pass(site.ledger.bounds.down_within + delay + SECOND);
}

impl Days {
    /// Begins to install a cluster. Its first hosts are durable, and some of them are seeds.
    fn new(scenario: &Scenario, seed: u64, with_story: bool) -> Self {
        let mut rng = crate::sim::rng::SimRng::new(seed, 6);
        let members_max = scenario.nodes.max(MEMBERS_MIN);
        let most = if rng.chance(0.5) { members_max.min(SMALL) } else { members_max };
        let members = rng.up_to(MEMBERS_MIN, most);
        let mut days = Self {
            site: Site::new(scenario, members + SPARE_HOSTS, seed, with_story),
            tasks: Vec::new(),
            members: BTreeMap::new(),
            members_max,
            seeds: (0..=rng.below(SEEDS.min(members))).collect(),
            keys: BTreeSet::from([1]),
            ephemeral_share: if rng.chance(0.5) { rng.unit() } else { 0.0 },
            zones: 1 + rng.below(3),
            hosts_used: 0,
        };
        days.site.world.has_bad_boots = true;
        for _ in 0..members {
            let host = days.add_member();
            let actions = [days.pause(1)].into_iter().chain(work::join(None));
            days.add_task(Work::Join, host.into(), actions.collect());
        }
        days
    }

    fn add_member(&mut self) -> usize {
        let (host, rng) = (self.hosts_used, &mut self.site.rng);
        let is_ephemeral = rng.chance(self.ephemeral_share) && !self.seeds.contains(&host);
        self.members.insert(host, Member { is_ephemeral, zone: rng.below(self.zones) });
        self.hosts_used += 1;
        host
    }

    fn add_task(&mut self, work: Work, target: Target, actions: Vec<Action>) {
        let now = self.site.world.now;
        self.tasks.push(Task { work, target, actions: actions.into(), due: now, progressed: now });
    }

    /// Lets time pass for the site and the tasks.
    fn pass(&mut self, time: Duration) {
        let end = self.site.world.now + time;
        while let Some(due) = self.tasks.iter().map(|it| it.due).min().filter(|due| *due <= end) {
            self.site.pass_until(due);
            let Some(place) = self.tasks.iter().position(|task| task.due == due) else { continue };
            let mut task = self.tasks.remove(place);
            let Some(action) = task.actions.pop_front() else { continue };
            if self.is_ready(&action, task.target.host) {
                self.act(action, &mut task);
                task.progressed = task.due;
            } else if due > task.progressed + WAIT_MAX {
                self.site.report("progress", format!("{:?} is stuck at {action:?}", task.target));
            } else {
                task.actions.push_front(action);
                task.due = due + MOMENT;
            }
            self.tasks.push(task);
        }
        self.site.pass_until(end);
    }

    fn is_ready(&mut self, action: &Action, host: usize) -> bool {
        match action {
            Action::AwaitExit => !self.site.has_process(host),
            Action::AwaitAgent | Action::Take(Step::Maintain(_)) => self.site.ledger[host].runs(),
            Action::AwaitJoined => {
                Agents::of(&mut self.site.world).node(host).is_some_and(knows_all)
            }
            Action::AwaitOldKeyUnused => self.is_old_key_unused(),
            _ => true,
        }
    }

    fn act(&mut self, action: Action, task: &mut Task) {
        let host = task.target.host;
        match action {
            Action::Take(step) => {
                if matches!(step, Step::KillServer) {
                    self.tasks.retain(|it| it.target.host != host || it.work != Work::SlowStart);
                }
                self.site.take(step, task.target);
            }
            Action::Wait(time) => task.due = task.due + time,
            Action::Install(name) => self.install(host, name),
            Action::Rename => self.give_name(host, None),
            Action::Relabel => self.give_labels(host),
            Action::Boot => {
                self.site.take(Step::PowerOn, host);
                // "After that, it needs the new file first."
                let own = &self.site.ledger[host].keys;
                if own.is_disjoint(&self.keys) {
                    self.set(host, Setting::Keys(own | &self.keys));
                }
                self.start_services(host);
            }
            Action::RemoveDeclared => {
                let declared =
                    self.site.ledger.targets(|it| it.target.host == host && it.own.is_declared());
                self.site.take_on(Step::RemoveServer, &declared, Duration::ZERO);
            }
            Action::Discard => _ = self.members.remove(&host),
            Action::Succeed { keeps_name, keeps_address } => {
                let name = self.site.ledger[host].name.clone().filter(|_| keeps_name);
                if !keeps_address && self.has_unused_host() {
                    (task.target, self.hosts_used) = (self.hosts_used.into(), self.hosts_used + 1);
                }
                let member = self.members.remove(&host);
                self.members.extend(member.map(|member| (task.target.host, member)));
                task.work = Work::Join;
                task.actions.extend(work::join(name));
            }
            Action::GiveUpOldKey => {
                self.keys.pop_first();
                task.actions.extend(self.on_each_host(Action::DeleteOldKeys));
            }
            Action::CopySeeds(host) => self.edit(host, Setting::Seeds(self.seeds.clone())),
            Action::CopyKey(host) => self.copy_key(host),
            Action::DeleteOldKeys(host) => {
                self.edit(host, Setting::Keys(&self.site.ledger[host].keys & &self.keys));
            }
            _ => {} // it has only waited
        }
    }

    fn set(&mut self, host: usize, setting: Setting) {
        self.site.take(Step::Set(setting), host);
    }

    /// Changes a setting, and reloads the agent. A host that is switched off misses a key.
    fn edit(&mut self, host: usize, setting: Setting) {
        if self.site.ledger[host].power.state == Power::On || matches!(setting, Setting::Seeds(_)) {
            self.set(host, setting);
            self.site.take(Step::Reload, host);
        }
    }

    fn copy_key(&mut self, host: usize) {
        let keys = self.site.ledger[host].keys.iter().chain(self.keys.last()).copied().collect();
        self.edit(host, Setting::Keys(keys));
    }

    fn install(&mut self, host: usize, name: Option<Name>) {
        let (now, site) = (self.site.world.now, &mut self.site);
        site.take(Step::Install, host);
        site.take(Step::PowerOn, host);
        for number in (0..).take(site.rng.below(PROGRAMS_MAX + 1)) {
            let Some(mut program) = Program::draw(number, &mut site.rng, now) else { continue };
            program.life = Life::Works; // a service is watched only once it has been set up
            program.report(false, now); // the agent reads this when it starts
            site.take(Step::AddServer(Box::new(program)), host);
        }
        self.set(host, Setting::Keys(self.keys.clone()));
        self.set(host, Setting::Seeds(self.seeds.clone()));
        self.give_name(host, name);
        self.give_labels(host);
    }

    /// Gives a host this name, or a new one that begins with its number.
    fn give_name(&mut self, host: usize, name: Option<Name>) {
        let new = format!("n{host}-{}", self.site.world.elapsed().as_millis());
        if let Some(name) = name.or_else(|| new.parse().ok()) {
            self.set(host, Setting::Name(name));
        }
    }

    fn give_labels(&mut self, host: usize) {
        let Some(&Member { is_ephemeral, zone }) = self.members.get(&host) else { return };
        let all = [("zone", zone), ("release", self.site.rng.below(3))];
        let all =
            all.iter().filter_map(|(key, value)| Some((key.parse().ok()?, value.to_string())));
        let labels = Labels::new(all.collect());
        let labels = if is_ephemeral { labels.and_then(Labels::ephemeral) } else { labels };
        self.set(host, Setting::Labels(labels.unwrap_or_default()));
    }

    /// Returns whether `phi key` shows on each host that no member uses the old key. A host that
    /// has returned without the new key gets it now.
    fn is_old_key_unused(&mut self) -> bool {
        let newest = self.keys.last().copied().unwrap_or_default();
        for host in self.hosts() {
            if !self.site.ledger[host].keys.contains(&newest) {
                self.copy_key(host);
            }
        }
        let agents = Agents::of(&mut self.site.world);
        self.members.keys().filter_map(|host| agents.node(*host)).all(|node: &Node| {
            let mut members = node.members().filter(|it| it.state.liveness != Liveness::Left);
            members.all(|member| !member.seals.lacks(node.keys().sealing()))
        })
    }

    fn hosts(&self) -> Vec<usize> {
        self.members.keys().copied().collect()
    }

    /// Returns whether there is an address that no host has had yet.
    const fn has_unused_host(&self) -> bool {
        self.hosts_used < self.site.ledger.hosts.len()
    }
}
