//! The program `phi-lab`: its arguments, its messages and its exit codes.

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Error, Result};
use clap::{ValueEnum as _, value_parser};
use nix::sys::utsname::uname;

use crate::campaign::{APART, Campaign, networks};
use crate::form;
use crate::idle;
use crate::leftovers;
use crate::machine;
use crate::names::{NODES_MAX, RunName, SEEDS};
use crate::programs::Program;
use crate::requirements::{self, Interrupt, Refusal};
use crate::results::{AgentName, Results, ScenarioName, VERSION};
use crate::scenarios;
use crate::table::{render, word};
use crate::tradeoff;

/// Run real agents in network namespaces, inject faults, and measure what they report (needs root)
///
/// Each agent runs in its own network namespace, and a bridge in another namespace connects them.
/// The faults are real: signals, cut links, packet loss from nftables, a congested queue, and CPU
/// starvation. The host's own network is not changed. The testbed is removed on exit, even after an
/// error or Ctrl-C. If a run is killed, the next run cleans up after it.
///
/// Prints medians with ranges, or every trial with --json.
///
/// Exit codes: 0 success; 1 error or, with --check, phi had a false positive or missed a failure; 2
/// usage error; 69 a tool, an agent or a kernel feature is missing; 77 not root; 129, 130, 143
/// stopped by a signal.
#[derive(clap::Parser)]
#[command(version, args_conflicts_with_subcommands = true)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
    /// The agents to compare
    #[arg(
        long = "peer",
        value_name = "AGENT",
        value_enum,
        num_args = 1..,
        default_value = "phi",
    )]
    agents: Vec<AgentName>,
    /// The number of nodes, with one agent each
    #[arg(
        long,
        num_args = 1..,
        default_value = "32",
        value_parser = value_parser!(u8).range(i64::from(SEEDS)..=i64::from(NODES_MAX)),
    )]
    nodes: Vec<u8>,
    /// The faults to test [default: all]
    #[arg(long, value_enum, num_args = 1..)]
    scenario: Vec<ScenarioName>,
    /// The number of trials of each scenario; every trial starts new agents
    #[arg(
        long,
        value_name = "N",
        default_value_t = 1,
        value_parser = value_parser!(u32).range(1..=10_000),
    )]
    reps: u32,
    /// The number of trials to run in parallel, each in its own network. Not allowed for scenarios
    /// in which trials would interfere with each other
    #[arg(
        long,
        value_name = "N",
        default_value_t = 1,
        value_parser = value_parser!(u8).range(1..),
    )]
    at_once: u8,
    /// How long to wait between convergence and the fault
    #[arg(
        long,
        value_name = "TIME",
        default_value = "15s",
        value_parser = humantime::parse_duration,
    )]
    settle: Duration,
    /// Run a short test for continuous integration: 8 agents, with --check, and shorter versions of
    /// kill, pause-1, loss-30 and partition
    #[arg(long, conflicts_with_all = ["nodes", "scenario", "settle"])]
    short: bool,
    /// Fail if phi had a false positive or missed a failure
    #[arg(long)]
    check: bool,
    /// Path to the phi binary [default: in the same directory as phi-lab]
    #[arg(long = "agent", value_name = "PATH")]
    phi_agent: Option<PathBuf>,
    #[command(flatten)]
    output: Output,
}

#[derive(clap::Subcommand)]
enum Command {
    Form(form::Args),
    Idle(idle::Args),
    Tradeoff(tradeoff::Args),
}

/// Where the results go.
#[derive(clap::Args)]
struct Output {
    /// Print one JSON document instead of a table
    #[arg(long)]
    json: bool,
    /// Directory for agents.json, which is updated after each trial, and for each trial's reports
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    match &args.command {
        Some(Command::Form(args)) => form::run(args),
        Some(Command::Idle(args)) => idle::run(args),
        Some(Command::Tradeoff(args)) => tradeoff::run(args),
        None => run_scenarios(args),
    }
}

fn run_scenarios(args: &Args) -> Result<ExitCode> {
    refuse_crowds(args)?;
    requirements::check()?;
    let interrupt = Interrupt::install()?;
    let mut campaign = plan(args, interrupt)?;
    for (run, count) in leftovers::remove()? {
        let what = format!("{count} namespaces and folders of the killed process {run}");
        writeln!(io::stderr(), "phi-lab: removed {what}").ok();
    }
    for other in leftovers::other_runs()? {
        let warning = "also runs agents: the results of both will be worse";
        writeln!(io::stderr(), "phi-lab: process {other} {warning}").ok();
    }
    let mut networks = networks(campaign.at_once)?;
    announce(&campaign);
    let outcome = campaign.run_all(&mut networks);
    drop(networks);
    outcome?;
    let results = campaign.results;
    let mut stdout = io::stdout().lock();
    if args.output.json {
        writeln!(stdout, "{}", serde_json::to_string(&results)?)?;
    } else {
        writeln!(stdout, "{}", render(&results))?;
    }
    let of_phi = results.cells.iter().filter(|cell| cell.agent == AgentName::Phi);
    let failed = of_phi.flat_map(|cell| &cell.trials).filter(|trial| !trial.failures.is_empty());
    let failed = failed.count();
    if failed > 0 {
        let trials = if failed == 1 { "trial" } else { "trials" };
        writeln!(io::stderr(), "phi-lab: {failed} {trials} of phi-agent failed")?;
    }
    let fails = (args.check || args.short) && failed > 0;
    Ok(if fails { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

/// Returns the exit code for an error: a special one if the agents are not to blame, else 1.
pub(crate) fn exit_code(error: &Error) -> ExitCode {
    error.downcast_ref::<Refusal>().map_or(ExitCode::FAILURE, Refusal::exit_code)
}

/// The most agents that may run at the same time in several clusters. 160 of phi-agent take a tenth
/// of a processor, and 160 of serf take half of one.
const CROWD_MAX: u32 = 160;

/// Refuses simultaneous trials that would disturb each other.
fn refuse_crowds(args: &Args) -> Result<()> {
    let at_once = at_once(args);
    if at_once == 1 {
        return Ok(());
    }
    let crowd = |why: String| Err(Refusal::Crowd { at_once, why }.into());
    for scenario in chosen(args) {
        if let Some(why) = scenarios::alone_because(scenario) {
            return crowd(format!("--scenario {}: {why}", word(&scenario)));
        }
    }
    let nodes = args.nodes.iter().copied().max().map_or(0, u32::from);
    let agents = nodes * u32::from(at_once);
    if agents > CROWD_MAX && !args.short {
        return crowd(format!("--nodes {nodes}: {agents} agents, but at most {CROWD_MAX} may run"));
    }
    Ok(())
}

/// Returns how many trials run at the same time.
fn at_once(args: &Args) -> u8 {
    u8::try_from(args.reps).map_or(args.at_once, |reps| reps.min(args.at_once))
}

/// Returns the scenarios to run.
fn chosen(args: &Args) -> Vec<ScenarioName> {
    use ScenarioName::{Kill, Loss30, Partition, Pause1};
    if args.short {
        vec![Kill, Pause1, Loss30, Partition]
    } else if args.scenario.is_empty() {
        ScenarioName::value_variants().to_vec()
    } else {
        args.scenario.clone()
    }
}

/// Plans the trials.
///
/// # Errors
///
/// When an agent is not installed.
fn plan(args: &Args, interrupt: Interrupt) -> Result<Campaign> {
    let programs = args.agents.iter().map(|name| Program::find(*name, args.phi_agent.as_deref()));
    let programs = programs.collect::<Result<Vec<_>>>()?;
    let results = Results {
        version: VERSION,
        date: humantime::format_rfc3339_seconds(SystemTime::now()).to_string(),
        machine: machine::describe(),
        kernel: uname()?.release().to_string_lossy().into_owned(),
        agents: programs.iter().map(Program::version).collect(),
        cells: Vec::new(),
    };
    let mut campaign = Campaign {
        sizes: args.nodes.clone(),
        scenarios: chosen(args),
        reps: args.reps,
        at_once: at_once(args),
        settle: args.settle,
        short: args.short,
        out: args.output.out.clone(),
        programs,
        interrupt,
        began: Instant::now(),
        results,
    };
    if args.short {
        campaign.sizes = vec![8];
        campaign.settle = Duration::from_secs(5);
    }
    Ok(campaign)
}

/// Prints what will happen and how long it takes.
fn announce(campaign: &Campaign) {
    let each: u64 = campaign.scenarios.iter().map(|name| scenarios::typical_s(*name)).sum();
    let apart = APART * u32::from(campaign.at_once - 1);
    let around = (campaign.settle + apart).as_secs() + 2;
    let each = each + campaign.scenarios.len() as u64 * around;
    let batches = u64::from(campaign.reps.div_ceil(campaign.at_once.into()));
    let all = each * (campaign.sizes.len() * campaign.programs.len()) as u64 * batches;
    let about = if campaign.short { "2 min".into() } else { format!("{} min", all.div_ceil(60)) };
    let burns = campaign.scenarios.contains(&ScenarioName::Burners);
    let burns = if burns { "; burners take all processors for a minute in each trial" } else { "" };
    let names = RunName::own().of("…");
    let trials = match (campaign.trials(), campaign.at_once) {
        (1, _) => "1 trial".to_owned(),
        (trials, 1) => format!("{trials} trials"),
        (trials, some) => format!("{trials} trials, {some} at once"),
    };
    writeln!(
        io::stderr(),
        "phi-lab: {trials}, about {about}, in network namespaces {names}{burns}"
    )
    .ok();
}
