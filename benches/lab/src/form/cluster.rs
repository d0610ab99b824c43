//! Many agents on the loopback device of a new network namespace, and what they have cost so far.

use std::fs;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::id;
use std::time::Duration;

use anyhow::{Context as _, Result};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde::Serialize;

use super::kinds;
use super::process::Process;
use super::stalls::Stalls;
use super::views::Views;
use crate::events::{Line, Parse};
use crate::measure::processes::{Memory, memory, receive_drops};
use crate::names::{SEEDS, loopback_address, node_name};
use crate::programs::{Place, Program, phi_socket};
use crate::system::{cpu_time, enter_new_network};
use crate::tool;

/// How often events are read. This is the resolution of all times.
pub(super) const READ_EVERY: Duration = Duration::from_millis(100);

/// The agents. They are killed when this is dropped.
pub(super) struct Cluster {
    agents: Vec<Process>,
    started: usize,
    parse: Parse,
    views: Views,
    stalls: Stalls,
    own_cpu_before_s: f64,
    /// The priority that this program was started with.
    nice: String,
    folder: PathBuf,
}

/// The totals since the start. Traffic and processor time are means per agent.
#[derive(Serialize)]
pub(super) struct Sample {
    pub(super) view_min: usize,
    pub(super) view_median: usize,
    pub(super) sent_kb: f64,
    pub(super) sent_packets: f64,
    pub(super) probes_and_acks: f64,
    pub(super) record_packets: f64,
    pub(super) cpu_s: f64,
    pub(super) false_downs: u64,
    pub(super) false_down_incidents: u64,
    /// How many of those were about an agent that had not run for longer than the timeout.
    pub(super) stall_incidents: u64,
    pub(super) suspicions: u64,
    pub(super) unreadable_lines: u64,
    pub(super) receive_drops: u64,
    pub(super) laboratory_cpu_s: f64,
}

impl Cluster {
    /// Moves this process into a new network namespace, and prepares `nodes` agents there.
    pub(super) fn prepare(
        program: &Program,
        nodes: u16,
        profile: &str,
        folder: &Path,
    ) -> Result<Self> {
        enter_new_network().context("cannot create a network namespace")?;
        tool::run("ip", &["link", "set", "lo", "up"], "")?;
        kinds::start()?;
        let (_, files_max) = getrlimit(Resource::RLIMIT_NOFILE)?;
        setrlimit(Resource::RLIMIT_NOFILE, files_max, files_max)?;
        let seeds: Vec<_> = (1..=SEEDS.into()).map(loopback_address).collect();
        let prepare = |node| {
            let (bind, folder) = (loopback_address(node), &folder.join(node_name(node)));
            Process::prepare(program, &Place { node, bind, seeds: &seeds, profile, nodes, folder })
        };
        // The laboratory must keep time on an overloaded host. The agents keep its first priority.
        let nice = tool::run("nice", &[], "")?.trim().to_owned();
        let agents = (1..=nodes).map(prepare).collect::<Result<_>>()?;
        set_own_nice("-20");
        let (views, own_cpu_before_s) = (Views::new(nodes), cpu_s(id())?);
        let (parse, folder) = (program.parse, folder.to_owned());
        let stalls = Stalls::new(profile)?;
        Ok(Self { agents, started: 0, parse, views, stalls, own_cpu_before_s, nice, folder })
    }

    /// Starts agents until `count` run. Returns whether all run.
    pub(super) fn start(&mut self, count: usize) -> bool {
        self.agents.iter_mut().take(count).for_each(Process::start);
        self.started = count;
        count >= self.agents.len()
    }

    /// Asks these agents to end. Until [`Self::expect_all`], reports that they are down are true.
    pub(super) fn stop(&mut self, nodes: &RangeInclusive<u16>) -> Result<()> {
        self.views.stopped = Some(nodes.clone());
        self.some(nodes).try_for_each(Process::stop)
    }

    pub(super) fn have_ended(&mut self, nodes: &RangeInclusive<u16>) -> Result<bool> {
        self.some(nodes).try_fold(true, |all, agent| Ok(agent.has_ended()? && all))
    }

    /// Starts agents that have ended, all at once.
    pub(super) fn start_again(&mut self, nodes: &RangeInclusive<u16>) -> Result<()> {
        self.read()?;
        for node in nodes.clone() {
            self.views.clear(node);
        }
        set_own_nice(&self.nice);
        self.some(nodes).try_for_each(Process::prepare_again)?;
        set_own_nice("-20");
        self.some(nodes).for_each(Process::start);
        Ok(())
    }

    /// From now on, each report that an agent is down is false.
    pub(super) fn expect_all(&mut self) {
        self.views.stopped = None;
    }

    fn some(&mut self, nodes: &RangeInclusive<u16>) -> impl Iterator<Item = &mut Process> {
        let all = (1..).zip(&mut self.agents);
        all.filter(|(node, _)| nodes.contains(node)).map(|(_, agent)| agent)
    }

    /// Returns the local socket of an agent of phi.
    pub(super) fn socket(&self, node: u16) -> PathBuf {
        phi_socket(&self.folder.join(node_name(node)))
    }

    /// Reads the new events. Returns whether all agents see each other.
    pub(super) fn read(&mut self) -> Result<bool> {
        for (node, agent) in (1..).zip(&mut self.agents).take(self.started) {
            let (views, stalls) = (&mut self.views, &mut self.stalls);
            agent.read(|bytes| record(node, (self.parse)(bytes), bytes, views, stalls))?;
        }
        Ok(self.views.is_full())
    }

    pub(super) const fn views(&self) -> &Views {
        &self.views
    }

    /// Returns the totals, or an error if an agent has ended.
    pub(super) fn sample(&mut self) -> Result<Sample> {
        self.agents.iter_mut().try_for_each(Process::check)?;
        let devices = fs::read_to_string("/proc/self/net/dev")?;
        let line = devices.lines().find_map(|line| line.trim_start().strip_prefix("lo:"));
        let mut counters = line.unwrap_or_default().split_whitespace();
        let mut next = || -> Result<f64> {
            let total: f64 = counters.next().context("loopback has no counters")?.parse()?;
            Ok(total / self.agents.len() as f64)
        };
        let [view_min, view_median] = self.views.sizes();
        Ok(Sample {
            view_min,
            view_median,
            sent_kb: next()? / 1e3,
            sent_packets: next()?,
            probes_and_acks: kinds::sent("probes")? / self.agents.len() as f64,
            record_packets: kinds::sent("records")? / self.agents.len() as f64,
            cpu_s: self.mean(cpu_s)?,
            false_downs: self.views.false_downs,
            false_down_incidents: self.views.false_down_incidents,
            stall_incidents: self.stalls.explained(),
            suspicions: self.views.suspicions,
            unreadable_lines: self.views.unreadable,
            receive_drops: receive_drops(id())?,
            laboratory_cpu_s: cpu_s(id())? - self.own_cpu_before_s,
        })
    }

    /// Returns the mean of one kind of memory of an agent.
    pub(super) fn memory_mib(&self, kib: fn(Memory) -> u64) -> Result<f64> {
        self.mean(|pid| Ok(kib(memory(pid)?) as f64 / 1024.0))
    }

    fn mean(&self, of: impl Fn(u32) -> Result<f64>) -> Result<f64> {
        let sum: Result<f64> = self.agents.iter().map(|agent| of(agent.pid())).sum();
        Ok(sum? / self.agents.len() as f64)
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // All at once, or the survivors would be busy with each death.
        self.agents.iter_mut().for_each(Process::kill);
        set_own_nice(&self.nice);
    }
}

fn cpu_s(pid: u32) -> Result<f64> {
    Ok(cpu_time(pid)?.as_secs_f64())
}

/// A container may forbid this. Times can then only come out longer.
fn set_own_nice(nice: &str) {
    tool::run("renice", &["--priority", nice, "-p", &id().to_string()], "").ok();
}

/// Records a `line` of `node`, which was parsed from `bytes`.
fn record(node: u16, line: Line, bytes: &[u8], views: &mut Views, stalls: &mut Stalls) {
    let incidents_before = views.false_down_incidents;
    views.record(node, line);
    match line {
        Line::Report { subject, .. } if views.false_down_incidents > incidents_before => {
            stalls.on_incident(subject, bytes);
        }
        Line::Other => stalls.on_event(node, bytes),
        Line::Report { .. } | Line::Unreadable => {}
    }
}
