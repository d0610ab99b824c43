//! The agents of one trial, from start to end, with functions to wait for their reports.
//!
//! The scenarios cause the faults.

use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use nix::sys::signal::Signal;

use crate::agent::{Agent, Setup};
use crate::events::{EventLog, Report};
use crate::judge::full_view;
use crate::names::node_name;
use crate::net::Network;
use crate::programs::Program;
use crate::requirements::Interrupt;

/// How often a waiting scenario checks the reports. This does not affect measured times, because
/// reports have their own.
const CHECK_EVERY: Duration = Duration::from_millis(20);

/// The longest time for agents to find each other.
const MEET_MAX: Duration = Duration::from_mins(2);

/// The longest time for agents to end after a request.
const STOP_MAX: Duration = Duration::from_secs(5);

/// Agents and their reports. The agents end when this is dropped.
pub(crate) struct Stand<'a> {
    pub(crate) agents: Vec<Agent>,
    pub(crate) log: Arc<EventLog>,
    pub(crate) nodes: u8,
    pub(crate) network: &'a Network,
    pub(crate) program: &'a Program,
    /// The time between the full view and the fault.
    pub(crate) settle: Duration,
    /// Whether long faults are shortened.
    pub(crate) short: bool,
    folder: &'a Path,
    interrupt: Interrupt,
}

/// The surroundings of a trial.
pub(crate) struct Ground<'a> {
    pub(crate) network: &'a Network,
    pub(crate) program: &'a Program,
    /// An empty folder.
    pub(crate) folder: &'a Path,
    pub(crate) interrupt: &'a Interrupt,
    pub(crate) settle: Duration,
    pub(crate) short: bool,
}

impl<'a> Stand<'a> {
    /// Creates a stand for `nodes` agents. None of them has started.
    pub(crate) fn new(ground: &Ground<'a>, nodes: u8) -> Self {
        let log = Arc::new(EventLog::default());
        let &Ground { network, program, folder, interrupt, settle, short } = ground;
        let interrupt = interrupt.clone();
        Self { agents: Vec::new(), log, nodes, network, program, settle, short, folder, interrupt }
    }

    /// Starts the agents of `nodes`.
    pub(crate) fn start(&mut self, nodes: impl IntoIterator<Item = u8>) -> Result<()> {
        let setup = Setup {
            program: self.program,
            network: self.network,
            folder: self.folder,
            nodes: self.nodes,
            log: &self.log,
        };
        for node in nodes {
            self.interrupt.check()?;
            self.agents.push(Agent::start(&setup, node)?);
        }
        Ok(())
    }

    /// Starts all agents, waits until they see each other, and lets them run for a while. Returns
    /// false if they do not find each other.
    pub(crate) fn meet(&mut self) -> Result<bool> {
        self.start(1..=self.nodes)?;
        let met = self.wait_for_view(MEET_MAX)?;
        self.watch(self.settle)?;
        Ok(met)
    }

    /// Waits until all living agents see each other. Returns false if that takes longer than
    /// `limit`.
    pub(crate) fn wait_for_view(&mut self, limit: Duration) -> Result<bool> {
        let living = self.living();
        self.wait(limit, |reports| full_view(reports, &living).is_some())
    }

    /// Waits until `done` returns true for the reports. Returns false if that takes longer than
    /// `limit`.
    ///
    /// # Errors
    ///
    /// When an agent ends by itself, or a signal asks this program to stop.
    pub(crate) fn wait(
        &mut self,
        limit: Duration,
        done: impl Fn(&[Report]) -> bool,
    ) -> Result<bool> {
        let start = Instant::now();
        loop {
            self.interrupt.check()?;
            self.agents.iter_mut().try_for_each(Agent::check)?;
            if self.log.ask(&done) {
                return Ok(true);
            }
            if start.elapsed() >= limit {
                return Ok(false);
            }
            thread::sleep(CHECK_EVERY);
        }
    }

    /// Waits for `time`, and checks that the agents keep running.
    pub(crate) fn watch(&mut self, time: Duration) -> Result<()> {
        self.wait(time, |_| false).map(|_| ())
    }

    /// Returns the agent of `node`.
    pub(crate) fn agent(&mut self, node: u8) -> Result<&mut Agent> {
        let agent = self.agents.iter_mut().find(|agent| agent.node() == node);
        agent.with_context(|| format!("no agent on node {node}"))
    }

    /// Returns the nodes of all agents that were not killed.
    pub(crate) fn living(&self) -> Vec<u8> {
        self.agents.iter().filter(|agent| !agent.is_killed()).map(Agent::node).collect()
    }

    /// Asks all agents to end. Lists those that end too late or with an error.
    pub(crate) fn stop(&mut self) -> Result<Vec<String>> {
        let start = Instant::now();
        let mut failures = Vec::new();
        self.agents.retain(|agent| !agent.is_killed());
        for agent in &mut self.agents {
            agent.signal(Signal::SIGTERM)?;
        }
        while !self.agents.is_empty() && start.elapsed() < STOP_MAX {
            self.interrupt.check()?;
            thread::sleep(CHECK_EVERY);
            let look = |agent: &mut Agent| Ok((agent.node(), agent.status()?));
            let seen = self.agents.iter_mut().map(look).collect::<Result<Vec<_>>>()?;
            let mut runs = seen.iter().map(|(_, status)| status.is_none());
            self.agents.retain(|_| runs.next().unwrap_or(true));
            let ended = seen.into_iter().filter_map(|(node, status)| Some((node, status?)));
            let failed = ended.filter(|(_, status)| !status.success());
            failures.extend(
                failed.map(|(node, status)| format!("{} ended with {status}", node_name(node))),
            );
        }
        failures.extend(self.agents.iter().map(|agent| {
            let name = node_name(agent.node());
            format!("{name} still runs {} s after SIGTERM", STOP_MAX.as_secs())
        }));
        Ok(failures)
    }
}
