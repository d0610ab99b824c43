//! `routing`: a fault, some trouble while it lasts, and then the repair.

use std::time::Duration;

use crate::sim::place::Hosts;
use crate::sim::rng::SimRng;
use crate::sim::scenario::{Prelude, Scenario};
use crate::sim::workload::Monitoring;
use crate::sim::world::script::Step::{
    self, FailCheck, Hang, KillAgent, OpenLate, PassCheck, PowerOff, PowerOn, Resume, StartAgent,
    StartServer, StopServer, WarmUp,
};
use crate::sim::world::script::ledger::Power;
use crate::sim::world::script::{MOMENT, SECOND, SIGTERM, Setting, Site, Target};
use crate::wire::Labels;

/// Long enough for each limit of the checker to run out.
const LONG: Duration = Duration::from_secs(25);
/// A trouble so soon after a fault races with the warning and the verdict.
const SOON: Duration = Duration::from_secs(3);

/// What stays the same during a run. The first hosts run the service, and the rest are clients.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Layout {
    pub(crate) hosts: usize,
    pub(crate) servers: usize,
    /// So many of the first hosts run several servers, …
    pub(crate) crowded: usize,
    /// … namely this many each.
    pub(crate) per_crowded_host: usize,
    pub(crate) monitoring: Monitoring,
    pub(crate) drops_icmp: bool,
    pub(crate) has_rate_limit: bool,
    /// The share of all packets that are lost.
    pub(crate) loss: f64,
    /// If clients ask for a label: how many of the first hosts have it.
    pub(crate) zone: Option<usize>,
    pub(crate) floor: Option<usize>,
}

pub(super) fn run(scenario: &Scenario, seed: u64, with_story: bool) -> Site {
    let layout = Layout::draw(scenario.nodes, &mut SimRng::new(seed, 6));
    let mut site = layout.build(scenario, seed, with_story);
    let began = site.world.elapsed();
    for blackout in Prelude::draw(layout.hosts, seed).blackouts {
        site.blip(&[blackout.host], blackout.length);
    }
    let end = scenario.duration + site.world.elapsed().saturating_sub(began);
    while site.goes_on(end) {
        fault(&mut site, layout);
        for _ in 0..site.rng.below(3) {
            let within = if site.rng.chance(0.5) { SOON } else { LONG };
            site.pass_up_to(within);
            trouble(&mut site, layout);
        }
        site.pass_up_to(2 * LONG);
        site.repair();
    }
    site
}

impl Layout {
    fn draw(hosts_max: usize, rng: &mut SimRng) -> Self {
        let hosts = 2 + rng.below(hosts_max.max(2) - 1);
        let clients_max = if rng.chance(0.7) { 1 } else { hosts - 1 };
        let servers = hosts - rng.below(clients_max + 1);
        let monitoring = match rng.below(20) {
            0..3 => Monitoring::NoPort,
            3..10 => Monitoring::Port,
            _ => Monitoring::PortAndCheck,
        };
        Self {
            hosts,
            servers,
            monitoring,
            drops_icmp: rng.chance(0.2),
            has_rate_limit: rng.chance(0.2),
            loss: if rng.chance(0.25) { rng.unit() * 0.05 } else { 0.0 },
            zone: rng.chance(0.3).then(|| 1 + rng.below(servers)),
            floor: rng.chance(0.4).then(|| 25 * (1 + rng.below(4))),
            crowded: if rng.chance(0.3) { 1 + rng.below(servers) } else { 0 },
            per_crowded_host: 2 + rng.below(3),
        }
    }

    /// Starts all hosts, and lets the cluster settle.
    pub(crate) fn build(self, scenario: &Scenario, seed: u64, with_story: bool) -> Site {
        let mut site = Site::new(scenario, self.hosts, seed, with_story);
        site.world.note_fault(|| format!("{self:?}"));
        site.checks.look_every = MOMENT;
        let query = &mut site.checks.lists.query;
        query.service = if self.crowded > 0 { "s*" } else { "s0" }.parse().ok();
        query.label = self.zone.and_then(|_| Some(("zone".parse().ok()?, "a".to_owned())));
        query.floor = self.floor;
        let labels = Labels::new(query.label.clone().into_iter().collect()).unwrap_or_default();
        for host in 0..self.hosts {
            let steps = [
                (true, PowerOn),
                (self.drops_icmp, Step::DropIcmp),
                (self.has_rate_limit, Step::LimitRate),
                (self.loss > 0.0 && host == 0, Step::Lose(self.loss)),
                (Some(host) < self.zone, Step::Set(Setting::Labels(labels.clone()))),
            ];
            for (_, step) in steps.into_iter().filter(|(applies, _)| *applies) {
                site.take(step, host);
            }
            let count = if host < self.crowded { self.per_crowded_host } else { 1 };
            for number in (0..).take(count).filter(|_| host < self.servers) {
                site.add_server(host, number, self.monitoring);
            }
        }
        site.take_on(StartAgent, &Vec::from_iter(0..self.hosts), 3 * SECOND);
        site.repair();
        site
    }
}

/// Hits one host, or any number of them. A fault of servers may spare some on each host.
fn fault(site: &mut Site, layout: Layout) {
    let count = if site.rng.chance(0.5) { 1 } else { 1 + site.rng.below(layout.servers) };
    let hosts = site.rng.choose(count, layout.servers);
    let mut some = site.ledger.targets(|server| hosts.contains(&server.target.host));
    some.retain(|target| target.server == Some(0) || site.rng.chance(0.5));
    match site.rng.below(if layout.monitoring == Monitoring::PortAndCheck { 18 } else { 11 }) {
        0 => site.take_on(Hang, &hosts, SECOND),
        1 => {
            site.take_on(Hang, &hosts, SECOND);
            site.pass(10 * SECOND);
            site.take_on(KillAgent, &hosts, 10 * SECOND);
        }
        2 => site.take_all(&[SIGTERM, StopServer, PowerOff], &hosts, 5 * SECOND),
        3 => site.take_all(&[StopServer, SIGTERM, PowerOff], &hosts, 5 * SECOND),
        4 => site.take_on(PowerOff, &hosts, SECOND),
        5 => site.take_on(SIGTERM, &hosts, 3 * SECOND),
        6 => site.take_on(KillAgent, &hosts, 3 * SECOND),
        7 => site.take_all(&[SIGTERM, StopServer], &hosts, LONG),
        8 => site.take_on(StopServer, &some, SECOND),
        9 => {} // the trouble hits a healthy site
        // Without a port, phi cannot know when a program that runs begins to serve.
        10 if layout.monitoring == Monitoring::NoPort => site.take_on(StopServer, &some, SECOND),
        10 => site.restart_slowly(OpenLate, &some),
        11 | 12 => site.take_on(FailCheck, &some, 3 * SECOND),
        13 => {
            site.take_on(FailCheck, &some, 3 * SECOND);
            site.pass(10 * SECOND);
            site.take_on(KillAgent, &hosts, 3 * SECOND);
        }
        14 => site.restart_slowly(WarmUp, &some),
        15 => {
            // No agent sees a closed port.
            site.take_on(PowerOff, &hosts, SECOND);
            site.pass(10 * SECOND);
            site.take_all(&[PowerOn, WarmUp, StartAgent], &hosts, 3 * SECOND);
        }
        16 => site.flap(&some),
        _ => {
            site.flap(&some);
            // The second fault comes while they are still damped.
            site.pass_up_to(10 * SECOND);
            let second = site.rng.below(layout.servers);
            let step = if site.rng.chance(0.5) { FailCheck } else { PowerOff };
            site.take(step, second);
        }
    }
}

fn trouble(site: &mut Site, layout: Layout) {
    let running = site.shuffled(site.ledger.running());
    let Some(&first) = running.first() else { return };
    match site.rng.below(7) {
        0 => site.restart_in_turn(&[first], [SOON; 2]),
        1 => site.restart_in_turn(&running, [SOON; 2]),
        2 => site.restart_all(&running, &[]),
        3 => {
            let (prompt, late) = running.split_at(site.rng.below(running.len().div_ceil(2)));
            site.restart_all(prompt, late);
        }
        4 => {
            let length = site.rng.between(SECOND / 2, 3 * SECOND);
            let hosts = if site.rng.chance(0.5) { vec![first] } else { running };
            site.blip(&hosts, length);
        }
        5 => {
            let server = site.rng.below(layout.servers);
            // Without a third host, no other member would reach the server.
            if running.iter().any(|other| ![first, server].contains(other)) && first != server {
                lose_link(site, first, server);
            }
        }
        _ => {
            if let Some(&dead) = site.ledger.select(|host| host.power.state == Power::Off).first() {
                site.hand_over_address(dead, first);
            }
        }
    }
}

/// Breaks one link. In half of the cases, the agent at one end restarts meanwhile.
fn lose_link(site: &mut Site, reader: usize, server: usize) {
    let end = if site.rng.chance(0.5) && site.ledger[server].runs() { server } else { reader };
    site.while_cut(Step::Cut(Hosts::of([server])), &[reader], |site| {
        if site.rng.chance(0.5) {
            site.pass_up_to(10 * SECOND);
            site.restart_in_turn(&[end], [SOON; 2]);
        }
        site.pass(LONG);
    });
}

impl Site {
    /// Restarts servers with this `start`, after which they do not serve until the repair. Their
    /// ports are closed for a check or two.
    pub(crate) fn restart_slowly(&mut self, start: Step, servers: &[impl Into<Target> + Copy]) {
        self.take_on(StopServer, servers, SECOND);
        self.pass(2 * SECOND);
        self.take_on(start, servers, 3 * SECOND);
    }

    pub(crate) fn flap(&mut self, servers: &[impl Into<Target> + Copy]) {
        for _ in 0..4 + self.rng.below(6) {
            for step in [FailCheck, PassCheck] {
                self.take_on(step, servers, SECOND / 2);
                self.pass(2 * SECOND);
            }
        }
    }

    /// Reboots `heir` with the address of `dead`, which gets the other address when it returns.
    pub(crate) fn hand_over_address(&mut self, dead: usize, heir: usize) {
        self.take_all(&[StopServer, SIGTERM, PowerOff], &[heir], 2 * SECOND);
        self.pass(10 * SECOND);
        self.take(Step::TakeAddress(dead), heir);
        self.take_all(&[PowerOn, StartAgent, StartServer], &[heir], 2 * SECOND);
    }

    /// Brings all hosts back. After a boot, either the agent or the server starts first.
    pub(crate) fn repair(&mut self) {
        self.take_on(Resume, &self.ledger.select(|host| host.power.state == Power::Hung), SECOND);
        let off = self.ledger.select(|host| host.power.state == Power::Off);
        self.take_on(PowerOn, &off, 3 * SECOND);
        let without_agent = self.ledger.absent();
        let broken = self.ledger.targets(|server| server.own.broken_since.is_some());
        if self.rng.chance(0.5) {
            self.take_on(StartAgent, &without_agent, 3 * SECOND);
            self.take_on(StartServer, &broken, 3 * SECOND);
        } else {
            self.take_on(StartServer, &broken, 3 * SECOND);
            self.take_on(StartAgent, &without_agent, 3 * SECOND);
        }
        // Only its own agent can tell that a check passes again.
        let sick = self.ledger.targets(|server| server.own.sick_for.is_some());
        self.take_on(PassCheck, &sick, SECOND);
        self.pass(15 * SECOND);
        self.pass_up_to(10 * SECOND);
    }
}
