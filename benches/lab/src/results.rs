//! The results of one run of the command `agents`, as written to files.
//!
//! ```text
//!   Results ─ Cell (agent, nodes, scenario) ─ Trial ─ figures, times, blames, stalls
//! ```
//!
//! [`metric`](super::metric) has the names of the figures, [`goals`](super::goals) their goals.

use std::collections::BTreeMap;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use statrs::statistics::{Data, OrderStatistics as _};

/// The version of this document. Readers reject other versions.
pub(crate) const VERSION: u32 = 1;

/// The results of one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Results {
    /// [`VERSION`].
    pub(crate) version: u32,
    /// The start of the run (UTC, to the second).
    pub(crate) date: String,
    /// Processor, cores and operating system.
    pub(crate) machine: String,
    /// The release of the kernel.
    pub(crate) kernel: String,
    /// The agents that were compared.
    #[serde(rename = "peers")]
    pub(crate) agents: Vec<AgentVersion>,
    pub(crate) cells: Vec<Cell>,
}

/// An agent with its version and settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AgentVersion {
    #[serde(rename = "peer")]
    pub(crate) agent: AgentName,
    pub(crate) version: String,
    /// The settings that affect the results.
    pub(crate) configuration: String,
}

/// All trials of one agent, with one number of nodes, in one scenario.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Cell {
    #[serde(rename = "peer")]
    pub(crate) agent: AgentName,
    /// The number of nodes, with one agent each.
    pub(crate) nodes: u8,
    pub(crate) scenario: ScenarioName,
    pub(crate) trials: Vec<Trial>,
}

/// One trial. Every trial starts new agents.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Trial {
    /// Its number in the cell, from 1.
    pub(crate) rep: u32,
    /// When the agents were started (s after the start of the run).
    pub(crate) started_s: f64,
    /// The number of trials that ran at the same time, including this one.
    #[serde(default = "one")]
    pub(crate) at_once: u8,
    /// The load average of the host over one minute when the fault began. It includes other work.
    pub(crate) load_average: f64,
    /// The results. A time is null if it exceeded the limit of the scenario.
    pub(crate) figures: BTreeMap<Metric, Option<f64>>,
    /// When each observer first reported the fault (s after it began), in ascending order.
    pub(crate) reported_s: Vec<f64>,
    /// The false alarms: reports that a living and reachable member is down.
    pub(crate) blames: Vec<Blame>,
    /// How late processes were woken, if the scenario measures that.
    pub(crate) stalls: Vec<Stalls>,
    /// Violated requirements that hold on any machine. Empty if all is well.
    pub(crate) failures: Vec<String>,
}

/// A false `down` report.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Blame {
    pub(crate) observer: u8,
    pub(crate) subject: u8,
    /// When it was reported (s after the fault began). Negative if it was earlier.
    pub(crate) at_s: f64,
}

/// How late processes were woken after a sleep.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Stalls {
    /// Which processes: `canary` (they only sleep, for 20 ms each time), or `agents` (their
    /// timers).
    pub(crate) of: String,
    /// The upper bounds of the buckets (ms), in ascending order. The last bucket has none.
    pub(crate) bounds_ms: Vec<u64>,
    /// The number of delays in each bucket. There is one bucket more than there are bounds.
    pub(crate) counts: Vec<u64>,
    /// The longest delay (ms).
    pub(crate) longest_ms: f64,
}

/// An agent that can be measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum AgentName {
    /// the phi agent from this workspace
    Phi,
    /// Serf: SWIM with Lifeguard (Debian package serf)
    Serf,
    /// an agent built on the foca crate: SWIM (feature `rivals`)
    Foca,
    /// an agent built on the chitchat crate: φ over gossip (feature `rivals`)
    Chitchat,
    /// an agent built on the memberlist crate: SWIM with Lifeguard (feature `rivals`)
    Memberlist,
}

/// The fault in a trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ScenarioName {
    /// one agent is killed, but its host keeps running (SIGKILL)
    Kill,
    /// the link of one host is cut
    HostDeath,
    /// the link of one host fails ten times for 4 to 7 s, and is then cut
    Blackouts,
    /// the links of three hosts each fail 11 times for 4 to 7 s, and one of them is then cut
    BadLinks,
    /// 1 % of all datagrams are lost, for 120 s
    #[value(name = "loss-1")]
    #[serde(rename = "loss-1")]
    Loss1,
    /// 10 % of all datagrams are lost, for 120 s
    #[value(name = "loss-10")]
    #[serde(rename = "loss-10")]
    Loss10,
    /// 30 % of all datagrams are lost, for 120 s
    #[value(name = "loss-30")]
    #[serde(rename = "loss-30")]
    Loss30,
    /// one agent is killed while 30 % of all datagrams are lost
    #[value(name = "kill-loss-30")]
    #[serde(rename = "kill-loss-30")]
    KillLoss30,
    /// one agent is stopped for 1 s (SIGSTOP)
    #[value(name = "pause-1")]
    #[serde(rename = "pause-1")]
    Pause1,
    /// one agent is stopped for 2 s (SIGSTOP)
    #[value(name = "pause-2")]
    #[serde(rename = "pause-2")]
    Pause2,
    /// one agent is stopped for 5 s (SIGSTOP)
    #[value(name = "pause-5")]
    #[serde(rename = "pause-5")]
    Pause5,
    /// one agent is stopped for 15 s (SIGSTOP)
    #[value(name = "pause-15")]
    #[serde(rename = "pause-15")]
    Pause15,
    /// 16 processes at nice −20 saturate all CPUs, for 60 s
    Burners,
    /// one half of the nodes cannot reach the other, for 30 s
    Partition,
    /// one agent can send but not receive, for 30 s
    Deaf,
    /// one agent can receive but not send, for 30 s
    Mute,
    /// datagrams from one agent to another are lost, but not in the other direction, for 30 s
    OneWay,
    /// bulk traffic fills the queue of one agent, whose link has 4 Mbit/s, for 30 s
    Bulk,
    /// no fault, for 60 s: measures traffic, CPU time and memory
    Steady,
    /// all agents except 3 seeds start at the same time
    Join,
}

/// A quantity that is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Metric {
    /// The time from the fault until the first observer reported it (s).
    First,
    /// The time from the fault until half of the observers had reported it (s).
    Half,
    /// The time from the fault until the last observer reported it (s).
    Last,
    /// The number of observers that reported it.
    Reporters,
    /// The share of pairs across a cut that were reported before the cut was repaired (%).
    PairsReported,
    /// The number of observers that suspected it. If no agent is faulty, the number of pairs of
    /// observer and subject.
    Doubters,
    /// The number of `down` reports about living and reachable members.
    FalseDowns,
    /// The number of blackouts in which any agent reported the living host as down.
    BlackoutsReported,
    /// The number of living members that the faulty agent reported as down.
    BlamedByFaulty,
    /// The time from the end of the fault until all agents saw each other alive (s).
    FullViewAfter,
    /// The time from the start of the first joining agent until all agents saw each other alive
    /// (s).
    FullView,
    /// The time from the start of the first joining agent until all of them were started (s).
    StartSpan,
    /// The number of `down` reports after the end of the fault.
    DownsAfter,
    /// The number of agents that reported which link is broken.
    LinkShown,
    /// The share of the bulk traffic that was dropped because the queue was full (%).
    BulkDropped,
    /// Ethernet bytes that a node sends per second, without the checksum: the median over the
    /// nodes.
    SentBytes,
    /// The same for phi once its counters have grown to their lasting length.
    SentBytesLasting,
    /// Ethernet bytes per second of the node that sends most.
    SentBytesMax,
    /// Packets that a node sends per second: the median over the nodes.
    SentPackets,
    /// Processor time of an agent per minute: the mean (s).
    Cpu,
    /// Resident memory of an agent: the median (MiB).
    Resident,
    /// Resident memory that no other process shares: the median (MiB).
    Private,
    /// Resident memory with shared pages divided among their users: the median (MiB).
    Proportional,
    /// The time that an agent waits for a processor per minute: the mean (s).
    RunDelay,
    /// The number of datagrams that were dropped because a receive buffer was full.
    ReceiveDrops,
}

/// Median and range of a metric over the trials of a cell.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Summary {
    pub(crate) median: f64,
    pub(crate) min: f64,
    pub(crate) max: f64,
    /// The number of trials with a value.
    pub(crate) trials: usize,
    /// The number of trials in which the time exceeded the limit.
    pub(crate) missing: usize,
}

impl Cell {
    /// Returns the metrics that at least one trial has.
    pub(crate) fn metrics(&self) -> Vec<Metric> {
        let mut metrics: Vec<_> =
            self.trials.iter().flat_map(|trial| trial.figures.keys().copied()).collect();
        metrics.sort_unstable();
        metrics.dedup();
        metrics
    }

    /// Summarises `metric` over all trials. Returns `None` if no trial has a value. A missing value
    /// counts as longer than all others.
    pub(crate) fn summary(&self, metric: Metric) -> Option<Summary> {
        let figures = self.trials.iter().filter_map(|trial| trial.figures.get(&metric));
        let values: Vec<f64> = figures.clone().flatten().copied().collect();
        let missing = figures.count() - values.len();
        let (min, max) =
            (values.iter().copied().reduce(f64::min)?, values.iter().copied().reduce(f64::max)?);
        let late = std::iter::repeat_n(f64::INFINITY, missing);
        let all: Vec<f64> = values.iter().copied().chain(late).collect();
        let median = Data::new(all).median();
        Some(Summary { median, min, max, trials: values.len(), missing })
    }
}

/// The value for documents that were written before trials could run at the same time.
const fn one() -> u8 {
    1
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trial(value: Option<f64>) -> Trial {
        Trial { figures: BTreeMap::from([(Metric::Last, value)]), ..Trial::default() }
    }

    fn cell(values: &[Option<f64>]) -> Cell {
        let trials = values.iter().copied().map(trial).collect();
        Cell { agent: AgentName::Phi, nodes: 3, scenario: ScenarioName::Loss30, trials }
    }

    /// Goal: missing values make the median worse, and they are counted.
    #[test]
    fn a_missing_value_is_later_than_all_others() {
        let all = cell(&[Some(3.0), Some(1.0), Some(2.0)]).summary(Metric::Last);
        let expected = Summary { median: 2.0, min: 1.0, max: 3.0, trials: 3, missing: 0 };
        assert_eq!(all, Some(expected));
        let some = cell(&[None, Some(1.0), Some(2.0)]).summary(Metric::Last).expect("values");
        assert_eq!((some.median, some.max, some.missing), (2.0, 2.0, 1));
        assert_eq!(cell(&[None]).summary(Metric::Last), None);
        assert_eq!(cell(&[None]).summary(Metric::First), None);
    }

    /// Goal: results can be read as they were written, and names are the same as on the command
    /// line.
    #[test]
    fn results_are_read_as_they_were_written() {
        let results = Results {
            version: VERSION,
            date: "2026-11-25T10:00:00Z".into(),
            machine: "two cores".into(),
            kernel: "6.18".into(),
            agents: Vec::new(),
            cells: vec![cell(&[Some(0.25), None])],
        };
        let text = serde_json::to_string(&results).expect("plain data");
        assert!(text.contains(r#""scenario":"loss-30""#), "{text}");
        assert!(text.contains(r#""figures":{"last":0.25}"#), "{text}");
        assert_eq!(serde_json::from_str::<Results>(&text).expect("as written"), results);
        let old = r#"{"rep":2,"started_s":0.0,"load_average":1.0,"figures":{},"reported_s":[],
            "blames":[],"stalls":[],"failures":[]}"#;
        assert_eq!(serde_json::from_str::<Trial>(old).expect("legal").at_once, 1);
        for name in ScenarioName::value_variants() {
            let said = name.to_possible_value().expect("none is hidden");
            let written = serde_json::to_value(name).expect("a word");
            assert_eq!(written.as_str(), Some(said.get_name()));
        }
    }
}
