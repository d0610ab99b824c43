//! `phi-lab form`: starts a large cluster on loopback, and measures how it forms.

mod cluster;
mod heal;
mod kinds;
mod process;
mod restart;
mod stalls;
mod views;

use std::fmt;
use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use clap::value_parser;
use humantime::parse_duration;
use serde::Serialize;

use self::cluster::{Cluster, READ_EVERY, Sample};
use self::heal::{Healing, Plan};
use self::restart::Restart;
use crate::names::{RunName, SEEDS};
use crate::programs::Program;
use crate::requirements::{self, Interrupt};
use crate::results::{AgentName, AgentVersion};
use crate::table::word;
use crate::{leftovers, machine};

const PROGRESS_EVERY: Duration = Duration::from_secs(5);

/// Start a large cluster on loopback, and measure how fast it converges (needs root)
///
/// The agents share a new network namespace, and use the first three as seeds. phi runs with
/// encryption. The exit code is 1 if phi does not converge, or reports an agent as down that has
/// not stalled for longer than the timeout. With --cut, it is also 1 if one member of the majority
/// reports another as down, or if recovery takes more than 10 s. With --restart, it is also 1 if a
/// member or a service stays missing.
#[derive(clap::Args)]
#[command(args_override_self = true)]
pub(crate) struct Args {
    /// The agents to compare, in consecutive runs
    #[arg(long = "peer", value_name = "AGENT", value_enum, num_args = 1.., default_value = "phi")]
    agents: Vec<AgentName>,
    /// The number of agents
    #[arg(long, default_value_t = 320)]
    #[arg(value_parser = value_parser!(u16).range(i64::from(SEEDS)..=2_048))]
    nodes: u16,
    /// Agents to start per second [default: all at once]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..))]
    rate: Option<u16>,
    /// Timing profile for phi and serf; the other agents always use their LAN settings
    #[arg(long, default_value = "lan", value_parser = ["local", "lan", "wan"])]
    profile: String,
    /// How long to wait for convergence after the last start, a partition or a batch of restarts
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    limit: Duration,
    /// How long to keep watching after convergence
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_duration)]
    settle: Duration,
    /// After convergence, partition off a third of the agents for this long
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    cut: Option<Duration>,
    /// After convergence, do a rolling restart in this many batches
    #[arg(long, value_name = "BATCHES", value_parser = value_parser!(u16).range(1..))]
    restart: Option<u16>,
    /// The number of services to register with each phi agent before the restart
    #[arg(long, value_name = "N", default_value_t = 0, requires = "restart")]
    #[arg(value_parser = value_parser!(u8).range(..=64))]
    services: u8,
    /// Path to the phi binary [default: in the same directory as phi-lab]
    #[arg(long = "agent", value_name = "PATH")]
    phi_agent: Option<PathBuf>,
    /// Print one line of JSON for each kind of agent
    #[arg(long)]
    json: bool,
    /// Keep the events and logs of all agents in this directory
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

/// The figures for one kind of agent.
#[derive(Serialize)]
struct Outcome<'a> {
    #[serde(flatten)]
    agent: AgentVersion,
    machine: String,
    nodes: u16,
    rate: Option<u16>,
    profile: &'a str,
    /// Counted from the last start.
    full_view_s: Option<f64>,
    at_full_view: Option<Sample>,
    /// Counted from the first start.
    end_s: f64,
    at_end: Sample,
    resident_mib: f64,
    private_mib: f64,
    /// What followed, with `--cut`.
    #[serde(skip_serializing_if = "Option::is_none")]
    healing: Option<Healing>,
    /// What followed, with `--restart`.
    #[serde(skip_serializing_if = "Option::is_none")]
    restart: Option<Restart>,
}

pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    requirements::check()?;
    let interrupt = Interrupt::install()?;
    let programs = args.agents.iter().map(|name| Program::find(*name, args.phi_agent.as_deref()));
    let programs = programs.collect::<Result<Vec<_>>>()?;
    leftovers::remove()?;
    let mut code = ExitCode::SUCCESS;
    for program in &programs {
        let folder = leftovers::run_folder(RunName::own())?;
        let outcome = measure(args, program, folder.path(), &interrupt)?;
        let text = if args.json { serde_json::to_string(&outcome)? } else { outcome.to_string() };
        writeln!(io::stdout(), "{text}")?;
        if let Some(out) = &args.out {
            let out = out.join(word(&program.name));
            copy_files(folder.path(), &out).with_context(|| out.display().to_string())?;
        }
        if program.is_phi && !outcome.meets_goals() {
            code = ExitCode::FAILURE;
        }
    }
    Ok(code)
}

fn measure<'a>(
    args: &'a Args,
    program: &Program,
    folder: &Path,
    interrupt: &Interrupt,
) -> Result<Outcome<'a>> {
    let mut cluster = Cluster::prepare(program, args.nodes, &args.profile, folder)?;
    let began = Instant::now();
    let (mut last_start, mut full_view) = (None, None);
    let (mut end, mut next_progress) = (Duration::MAX, PROGRESS_EVERY);
    while began.elapsed() < end {
        interrupt.check()?;
        let now = began.elapsed();
        let due = args.rate.map_or(usize::MAX, |rate| (now * rate.into()).as_secs() as usize + 1);
        if last_start.is_none() && cluster.start(due) {
            (last_start, end) = (Some(now), now.saturating_add(args.limit));
        }
        thread::sleep(READ_EVERY);
        let is_full = cluster.read()?;
        let now = began.elapsed();
        if let Some(last_start) = last_start.filter(|_| is_full && full_view.is_none()) {
            full_view = Some((now.saturating_sub(last_start).as_secs_f64(), cluster.sample()?));
            end = now.saturating_add(args.settle);
        }
        if now >= next_progress {
            next_progress += PROGRESS_EVERY;
            let Sample { view_min, view_median, sent_kb, cpu_s, false_downs, .. } =
                cluster.sample()?;
            let view = format!("median view {view_median}, smallest {view_min}");
            let cost = format!("{sent_kb:.0} kB and {cpu_s:.3} s of CPU per agent");
            writeln!(io::stderr(), "{now:>5.0?}: {view}; {cost}; {false_downs} false downs").ok();
        }
    }
    let (full_view_s, at_full_view) = full_view.unzip();
    let has_profiles = matches!(program.name, AgentName::Phi | AgentName::Serf);
    let mut outcome = Outcome {
        agent: program.version(),
        machine: machine::describe(),
        nodes: args.nodes,
        rate: args.rate,
        profile: if has_profiles { &args.profile } else { "lan" },
        full_view_s,
        at_full_view,
        end_s: began.elapsed().as_secs_f64(),
        at_end: cluster.sample()?,
        resident_mib: cluster.memory_mib(|memory| memory.resident)?,
        private_mib: cluster.memory_mib(|memory| memory.private)?,
        healing: None,
        restart: None,
    };
    if let Some(cut) = args.cut.filter(|_| full_view_s.is_some()) {
        let plan = Plan { nodes: args.nodes, cut, limit: args.limit, settle: args.settle };
        outcome.healing = Some(heal::measure(&plan, &mut cluster, interrupt)?);
    }
    if let Some(batches) = args.restart.filter(|_| full_view_s.is_some()) {
        let Args { nodes, limit, settle, .. } = *args;
        let services = if program.is_phi { args.services } else { 0 };
        let plan = restart::Plan { nodes, batches, services, limit, settle };
        outcome.restart = Some(restart::measure(&plan, &mut cluster, interrupt)?);
    }
    Ok(outcome)
}

impl Outcome<'_> {
    fn meets_goals(&self) -> bool {
        self.full_view_s.is_some()
            && self.at_end.false_down_incidents == self.at_end.stall_incidents
            && self.at_end.unreadable_lines == 0
            && self.healing.as_ref().is_none_or(Healing::meets_goals)
            && self.restart.as_ref().is_none_or(Restart::meets_goals)
    }
}

fn copy_files(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            fs::copy(entry.path(), to.join(entry.file_name()))?;
        }
    }
    Ok(())
}

impl fmt::Display for Outcome<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { nodes, profile, at_end, .. } = self;
        let AgentVersion { version, configuration, .. } = &self.agent;
        let rate = self.rate.map_or_else(|| "once".into(), |rate| format!("{rate} a second"));
        writeln!(f, "{version} ({configuration}), profile {profile}: {nodes} agents at {rate}")?;
        let mut row = |name: &str, value: String| writeln!(f, "  {name:<32}{value}");
        let cost = |Sample { sent_kb, sent_packets, cpu_s, .. }: &Sample| {
            format!("{sent_kb:.1} kB sent in {sent_packets:.0} packets, {cpu_s:.3} s of CPU")
        };
        if let Some((seconds, sample)) = self.full_view_s.zip(self.at_full_view.as_ref()) {
            row("full view", format!("{seconds:.1} s after the last start"))?;
            row("per agent, until then", cost(sample))?;
        } else {
            let Sample { view_min, view_median, .. } = at_end;
            row("full view", format!("not reached: median {view_median}, smallest {view_min}"))?;
        }
        row(&format!("per agent, in all {:.0} s", self.end_s), cost(at_end))?;
        row("resident memory per agent", format!("{:.1} MiB", self.resident_mib))?;
        row("private memory per agent", format!("{:.2} MiB", self.private_mib))?;
        row("false downs", at_end.false_downs.to_string())?;
        row("… as incidents", at_end.false_down_incidents.to_string())?;
        if self.agent.agent == AgentName::Phi {
            row("… about agents that had stalled", at_end.stall_incidents.to_string())?;
            row("probes and acks per agent", format!("{:.0}", at_end.probes_and_acks))?;
            row("suspicions", at_end.suspicions.to_string())?;
        }
        row("drops at full receive buffers", at_end.receive_drops.to_string())?;
        if at_end.unreadable_lines > 0 {
            row("gaps in the events", at_end.unreadable_lines.to_string())?;
        }
        row("CPU of the laboratory", format!("{:.2} s", at_end.laboratory_cpu_s))?;
        self.healing.iter().try_for_each(|healing| write!(f, "{healing}"))?;
        self.restart.iter().try_for_each(|restart| write!(f, "{restart}"))
    }
}
