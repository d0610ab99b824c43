//! The world: hosts, the network and the faults. It handles one event after the other.

mod deploys;
mod embedded;
mod event_queue;
mod faults;
mod inner;
mod inspect;

mod checks;
#[cfg(test)]
mod confirmation_tests;
#[cfg(test)]
mod lapse_tests;
pub(super) mod levels;
#[cfg(test)]
mod majority_tests;
#[cfg(test)]
mod planned;
mod records;
pub(super) mod script;
mod services;
mod sessions;
#[cfg(test)]
mod trials;
mod turn;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::checkers::Checkers;
use super::fault::{Fault, HostFault};
use super::history::{Moment, Named, Violation};
use super::host::Host;
use super::host_clock::{Clock, START};
use super::liar::Liar;
use super::network::Network;
use super::network::rule::Ways;
use super::outcome::{Outcome, Tally};
use super::place::{HostId, Hosts};
use super::process::{Outputs, Process};
use super::rng::SimRng;
use super::run_hash::Trace;
use super::scenario::Scenario;
use super::truth::Truth;
use crate::ident::NodeId;
use crate::log::capture::Capture;
use embedded::Embedded;
use event_queue::{Event, EventQueue, Flight};

/// All members start within this time.
const STARTS_WITHIN: Duration = Duration::from_secs(1);

/// Worlds with more hosts look at all tables less often.
const PAIRS_OFTEN_MAX: usize = 64;

/// A world in progress.
#[derive(Debug)]
pub(super) struct World {
    now: Timestamp,
    end: Timestamp,
    seed: u64,
    scenario: Scenario,
    event_queue: EventQueue,
    hosts: Vec<Host>,
    /// The hosts that have got the address of another one, by the number of that address.
    swapped: BTreeMap<u16, HostId>,
    network: Network,
    faults: Vec<Fault>,
    /// What clogged ways hold, by the number of the fault.
    held: BTreeMap<usize, Vec<Flight>>,
    /// The ways between hosts and their observers that faults have cut.
    rings: BTreeMap<usize, Ways>,
    /// The ways on which a firewall blocks only the port of the agents.
    blocked: BTreeSet<(HostId, HostId)>,
    liars: BTreeMap<HostId, Liar>,
    embedded: Embedded,
    /// Whether hosts with programs may start with a wrong clock or a bad disk.
    has_bad_boots: bool,
    rng: SimRng,
    outputs: Outputs,
    truth: Truth,
    checkers: Checkers,
    tally: Tally,
    trace: Trace,
    story: Option<Vec<Moment>>,
    /// The log, if the story shows that of any member.
    log: Option<Capture>,
    /// The first invariant that a node has broken. Worlds without checkers report it too.
    broken: Option<Violation>,
    named: Vec<Named>,
    /// Changes the settings of each new process, given its host.
    #[cfg(test)]
    configure: fn(usize, &mut crate::proto::Config),
}

impl World {
    /// Creates the world of `scenario` and `seed`. A story takes memory, so it is optional.
    pub(super) fn new(scenario: &Scenario, seed: u64, with_story: bool) -> Self {
        let faults = scenario.faults(seed);
        let copied = |fault| Fault::hosts_of(fault, HostFault::CopyIdentity);
        let copies = faults.iter().filter_map(copied).map(Hosts::len).sum::<usize>();
        let deploys = scenario.deploys(seed);
        let later = copies + deploys.later_pods + scenario.inner.all.len();
        let mut rng = SimRng::new(seed, 2);
        let mut hosts: Vec<Host> = (0..scenario.nodes + later)
            .map(|index| host(index, scenario.drift_ppm_max, &mut rng))
            .collect();
        let originals: Vec<NodeId> = faults
            .iter()
            .filter_map(copied)
            .flat_map(Hosts::iter)
            .filter_map(|index| hosts.get(index).map(|host| host.id))
            .collect();
        for (copy, id) in hosts.iter_mut().skip(scenario.nodes).zip(originals) {
            copy.id = id;
        }
        for host in &mut hosts {
            host.keys.clone_from(&scenario.keys);
        }
        let ids: Vec<NodeId> = hosts.iter().map(|host| host.id).collect();
        let mut world = Self {
            now: START,
            end: START + scenario.duration,
            seed,
            event_queue: EventQueue::default(),
            network: Network::new(scenario.delay, scenario.loss, SimRng::new(seed, 3)),
            swapped: BTreeMap::new(),
            held: BTreeMap::new(),
            rings: BTreeMap::new(),
            blocked: BTreeSet::new(),
            liars: BTreeMap::new(),
            embedded: Embedded::default(),
            has_bad_boots: scenario.has_programs(),
            rng,
            outputs: Outputs::default(),
            truth: Truth::new(&ids, START),
            checkers: Checkers::new(scenario, hosts.len()),
            tally: Tally::default(),
            trace: Trace::new(),
            story: with_story.then(Vec::new),
            log: scenario.narrated.iter().flatten().next().map(|_| Capture::start()),
            broken: None,
            named: Vec::new(),
            #[cfg(test)]
            configure: |_, _| {},
            scenario: scenario.clone(),
            hosts,
            faults,
        };
        world.network.recorded = scenario.recorded.clone();
        world.schedule_start();
        world.schedule_deploys(deploys);
        world.schedule_inner_members();
        world
    }

    /// Switches all checkers off, which makes the run faster and changes nothing else.
    pub(super) fn without_checkers(self) -> Self {
        Self { checkers: Checkers::default(), ..self }
    }

    /// Returns the ids of the members, which depend only on the seed and on their number.
    pub(super) fn ids(&self) -> Vec<NodeId> {
        self.hosts.iter().map(|host| host.id).collect()
    }

    /// Schedules the first starts and all faults.
    fn schedule_start(&mut self) {
        let joins = self.faults.iter().filter_map(|fault| fault.hosts_of(HostFault::Join));
        let later: Vec<Hosts> = joins.cloned().collect();
        for index in 0..self.scenario.nodes {
            let host = HostId::new(index);
            let wait = self.rng.between(Duration::ZERO, STARTS_WITHIN);
            if !later.iter().any(|hosts| hosts.contains(host)) {
                self.event_queue.schedule(self.now + wait, Event::Start(host));
            }
        }
        for (number, fault) in self.faults.iter().enumerate() {
            let at = self.now + fault.at;
            self.event_queue.schedule(at, Event::BeginFault(number));
            if let Some(lasts) = fault.lasts {
                self.event_queue.schedule(at + lasts, Event::EndFault(number));
            }
        }
        self.start_programs();
        self.event_queue.schedule(self.now, Event::Tick);
        let measured = self.now + self.scenario.measure_from;
        self.event_queue.schedule(measured, Event::CountTraffic);
    }

    /// Handles all events. Returns the outcome and the story.
    pub(super) fn run(mut self) -> (Outcome, Vec<Moment>) {
        self.handle_all();
        self.finish()
    }

    /// Handles all events. Returns what the members have named.
    pub(super) fn run_for_findings(mut self) -> Vec<Named> {
        self.handle_all();
        self.named
    }

    fn handle_all(&mut self) {
        self.run_until(self.end);
        self.look_at_all();
    }

    fn run_until(&mut self, end: Timestamp) {
        while let Some((at, what)) = self.event_queue.next(end) {
            (self.now, self.truth.now) = (at, at);
            self.handle(what);
        }
        self.set_time(end);
    }

    const fn set_time(&mut self, now: Timestamp) {
        self.now = now;
        self.truth.now = now;
    }

    fn process(&self, host: HostId) -> Option<&Process> {
        self.hosts.get(host.index())?.process.as_ref()
    }

    fn handle(&mut self, what: Event) {
        match what {
            Event::Arrive(flight) => self.arrive(flight),
            Event::Run(host, token) => self.run_process(host, token),
            Event::Start(host) => self.start(host),
            Event::BeginFault(fault) => self.switch_fault(fault, true),
            Event::RepeatFault(fault) => self.repeat_fault(fault),
            Event::EndFault(fault) => self.switch_fault(fault, false),
            Event::LookUpSeeds => self.resolve_seeds(),
            Event::ChangeKey(host, change) => self.change_key(host, change),
            Event::Work(host) => self.work(host),
            Event::RunEmbedders => self.run_embedders(),
            Event::Deploy(step) => self.deploy(step),
            Event::LookUpPods => self.look_up_pods(),
            Event::SettleInnerMembers => self.settle_inner_members(),
            Event::Tick => self.tick(),
            Event::CountTraffic => self.hosts.iter_mut().for_each(|host| host.sent_bytes = 0),
        }
    }

    fn finish(self) -> (Outcome, Vec<Moment>) {
        let sent_bytes = self.hosts.iter().map(|host| host.sent_bytes).sum();
        let outcome = Outcome {
            seed: self.seed,
            trace: format!("{:016x}", self.trace.value()),
            network: self.network.counts,
            in_force_s: self.checkers.seconds_in_force(),
            findings: self.broken.into_iter().chain(self.checkers.into_violations()).collect(),
            ..self.tally.finish(&self.scenario, sent_bytes)
        };
        (outcome, self.story.unwrap_or_default())
    }

    /// Returns the time since the start.
    fn elapsed(&self) -> Duration {
        self.now - START
    }

    fn note_fault(&mut self, text: impl FnOnce() -> String) {
        let at = self.now;
        if let Some(story) = &mut self.story {
            story.push(Moment::Fault { at: since_start(at), text: text() });
        }
    }
}

/// Converts a time to the time since the start.
fn since_start(at: Timestamp) -> Timestamp {
    Timestamp::from_nanos(at.saturating_since(START).get())
}

fn draw_id(rng: &mut SimRng) -> NodeId {
    NodeId::from_bits(u128::from(rng.bits()) << 64 | u128::from(rng.bits()))
}

/// Creates a host. Its clock shows any time below a year, and drifts a little.
fn host(index: usize, drift_ppm_max: u32, rng: &mut SimRng) -> Host {
    let id = draw_id(rng);
    let width = usize::try_from(drift_ppm_max).unwrap_or(0) * 2 + 1;
    let roll = i32::try_from(rng.below(width)).unwrap_or(0);
    let drift_ppm = roll - i32::try_from(drift_ppm_max).unwrap_or(0);
    let uptime = rng.between(Duration::from_secs(10), Duration::from_hours(365 * 24));
    let shown = Timestamp::ORIGIN + uptime;
    Host::new(HostId::new(index), id, Clock::new(START, shown, drift_ppm), drift_ppm)
}
