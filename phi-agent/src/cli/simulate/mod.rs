//! `phi simulate`: runs many members in a simulated world, while checkers watch them.

mod findings;
mod progress;
mod report;
mod sweep;
mod table;
mod worlds;

use std::io::Write;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use phi_node::internal::proto::Profile;
use phi_node::internal::sim::{NAMED, Outcome, Scenario};

use super::exit::{self, Exit};
use crate::settings::{HumanDuration, ProfileName, read_text};

/// The default number of members in random scenarios.
const NODES: usize = 5;

/// The default length of random scenarios.
const DURATION: Duration = Duration::from_mins(10);

#[derive(Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command line")]
pub(super) struct SimulateArgs {
    /// Random seed of the run [default: 0]
    #[arg(long, value_name = "N", conflicts_with = "seeds")]
    seed: Option<u64>,

    /// Run the seeds from A up to but excluding B; N alone means 0..N
    #[arg(long, value_name = "A..B", value_parser = seeds)]
    seeds: Option<Range<u64>>,

    /// Number of members [default: from the scenario, or 5]
    #[arg(long, value_name = "N")]
    nodes: Option<usize>,

    /// Simulated time [default: from the scenario, or 10m]
    #[arg(long, value_name = "TIME")]
    duration: Option<HumanDuration>,

    /// Timing profile: local, lan or wan; sets the interval and the tolerated pause [default: lan]
    #[arg(long, value_enum, hide_possible_values = true)]
    profile: Option<ProfileName>,

    /// Scenario file, or name of a built-in scenario [default: random faults]
    #[arg(long, value_name = "FILE|NAME")]
    scenario: Option<String>,

    /// Disable a safeguard to see what breaks without it; can be repeated
    #[arg(long, value_name = "SAFEGUARD")]
    without: Vec<String>,

    /// Encrypt all datagrams with a shared key
    #[arg(long)]
    sealed: bool,

    /// Number of parallel runs [default: one per CPU]
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,

    /// Print one line of JSON for each run
    #[arg(long)]
    json: bool,

    /// Print a timeline of all faults, and of the states and majorities that members report
    #[arg(long, conflicts_with_all = ["json", "seeds"])]
    story: bool,

    /// With --story: also print the decisions of this member, such as n3; can be repeated
    #[arg(long, value_name = "MEMBER", requires = "story", value_parser = member)]
    member: Vec<usize>,

    /// Measure the protocol against its targets, and print a Markdown table
    #[arg(long, conflicts_with_all = ["scenario", "seed", "nodes", "duration", "json", "story"],
          conflicts_with = "profile", group = "tables")]
    table: bool,

    /// Measure how reliably and quickly a faulty host or zone is identified; prints a table
    #[arg(long, group = "tables", conflicts_with_all = ["scenario", "seed", "duration", "json"],
          conflicts_with_all = ["story", "profile", "sealed", "without", "coverage"])]
    findings: bool,

    /// With --table or --findings: use fewer seeds, and skip clusters of 1,000 members
    #[arg(long, requires = "tables")]
    quick: bool,

    /// With --table or --findings: measure only this row; can be repeated
    #[arg(long, value_name = "NAME", requires = "tables")]
    row: Vec<String>,

    /// Also fail if any type of random fault or network effect was never exercised
    #[arg(long, conflicts_with_all = ["scenario", "table"])]
    coverage: bool,

    /// List the built-in scenarios, the faults for scenario files, and the safeguards
    #[arg(long)]
    list: bool,
}

/// Parses `A..B` without B, or `N` for `0..N`.
fn seeds(text: &str) -> Result<Range<u64>, String> {
    let wrong = || format!("{text:?} is not a range like 0..1000");
    let (from, to) = text.split_once("..").unwrap_or(("0", text));
    let range = from.parse().map_err(|_| wrong())?..to.parse().map_err(|_| wrong())?;
    if range.is_empty() { Err(format!("the range {text:?} is empty")) } else { Ok(range) }
}

/// Parses `n3`, or `3`.
fn member(text: &str) -> Result<usize, String> {
    let number = text.trim_prefix('n');
    number.parse().map_err(|_| format!("{text:?} is not a member like n3"))
}

pub(super) fn run(args: &SimulateArgs) -> Exit {
    let mut out = std::io::stdout().lock();
    match try_run(args, &mut out) {
        Ok(exit) => exit,
        Err(error) => Exit::Failed(format!("cannot write: {error}")),
    }
}

fn try_run(args: &SimulateArgs, out: &mut impl Write) -> std::io::Result<Exit> {
    if args.list {
        out.write_all(report::list().as_bytes())?;
        return Ok(Exit::Done);
    }
    let jobs = args.jobs.or_else(|| std::thread::available_parallelism().ok());
    let jobs = jobs.unwrap_or(NonZeroUsize::MIN);
    if args.table {
        return table::run(args, jobs, out);
    }
    if args.findings {
        return findings::run(args, jobs, out);
    }
    let scenario = match scenario(args) {
        Ok(scenario) => scenario,
        Err(exit) => return Ok(exit),
    };
    if let Some(at) = scenario.first_late_fault() {
        let (at, end) = (HumanDuration(at), HumanDuration(scenario.duration));
        exit::warn(&format!("the fault at {at} never happens: it is after the duration of {end}"));
    }
    if args.story {
        let scenario = scenario.narrated(&args.member);
        let bar = progress::of_scenario(&scenario, 1);
        let (outcome, story) =
            phi_node::internal::sim::run_with_story(&scenario, args.seed.unwrap_or(0));
        bar.finish_and_clear();
        let story = report::story(&story);
        out.write_all(story.as_bytes())?;
        // Some scenarios add members as they go, so only the run shows which ones exist.
        for member in args.member.iter().filter(|member| !story.contains(&format!(" n{member}: ")))
        {
            exit::warn(&format!("n{member} made no decision, or is not a member in this run"));
        }
        return finish(args, &[outcome], Duration::ZERO, out);
    }
    let seed = args.seed.unwrap_or(0);
    let seeds = args.seeds.clone().unwrap_or_else(|| seed..seed.saturating_add(1));
    let swept = sweep::run(&scenario, seeds, jobs, |outcome| {
        if args.json { writeln!(out, "{}", report::json(outcome)) } else { Ok(()) }
    })?;
    finish(args, &swept.outcomes, swept.took, out)
}

/// Prints the summary and the findings.
fn finish(
    args: &SimulateArgs,
    outcomes: &[Outcome],
    took: Duration,
    out: &mut impl Write,
) -> std::io::Result<Exit> {
    if !args.json {
        out.write_all(report::summary(outcomes, took).as_bytes())?;
    }
    let failed: Vec<&Outcome> =
        outcomes.iter().filter(|outcome| !outcome.findings.is_empty()).collect();
    let mut problems = Vec::new();
    if !failed.is_empty() {
        problems.push(format!("{} of {} runs have findings", failed.len(), outcomes.len()));
    }
    if !failed.is_empty() && !args.json {
        let replay = |outcome: &Outcome| replay(args, outcome.seed);
        out.write_all(report::findings(&failed, replay).as_bytes())?;
    }
    let missing = if args.coverage { report::missing(outcomes) } else { Vec::new() };
    if !missing.is_empty() {
        problems.push(format!("never occurred: {}", missing.join(", ")));
    }
    Ok(if problems.is_empty() { Exit::Done } else { Exit::Failed(problems.join("; ")) })
}

/// Returns the command that repeats a run.
fn replay(args: &SimulateArgs, seed: u64) -> String {
    let is_random = args.scenario.is_none();
    let scenario = args.scenario.as_ref().map(|scenario| format!("--scenario {scenario}"));
    // This is not the size of the run: some scenarios draw that, with `--nodes` as the maximum.
    let nodes = args.nodes.or_else(|| is_random.then_some(NODES));
    let nodes = nodes.map(|nodes| format!("--nodes {nodes}"));
    let duration = args.duration.or_else(|| is_random.then_some(HumanDuration(DURATION)));
    let duration = duration.map(|duration| format!("--duration \"{duration}\""));
    let profile = args.profile.map(|name| format!("--profile {}", Profile::from(name).as_str()));
    let first = format!("phi simulate --seed {seed}");
    let without = args.without.iter().map(|name| format!("--without {name}"));
    let sealed = args.sealed.then(|| "--sealed".to_owned());
    let words = [Some(first), sealed, profile, scenario, nodes, duration]
        .into_iter()
        .flatten()
        .chain(without);
    words.chain(["--story".to_owned()]).collect::<Vec<_>>().join(" ")
}

fn scenario(args: &SimulateArgs) -> Result<Scenario, Exit> {
    let duration = args.duration.map(|duration| duration.0);
    let scenario = match &args.scenario {
        None => Scenario::mixed(args.nodes.unwrap_or(NODES), duration.unwrap_or(DURATION)),
        Some(name) if is_path(name) => read(Path::new(name))?,
        Some(name) => {
            Scenario::named(name).map_err(|error| Exit::BadSettings(error.to_string()))?
        }
    };
    let scenario = match args.profile {
        Some(profile) => scenario.in_profile(profile.into()),
        None => scenario,
    };
    let resized = scenario.resized(args.nodes, duration);
    let resized = resized.map_err(|error| Exit::BadSettings(error.to_string()))?;
    let resized = if args.sealed { resized.sealed() } else { resized };
    args.without.iter().try_fold(resized, |scenario, name| {
        scenario.without(name).map_err(|error| Exit::BadSettings(error.to_string()))
    })
}

/// Returns true for a file, and false for the name of a shipped scenario.
fn is_path(name: &str) -> bool {
    let shipped = NAMED.iter().any(|named| named.name == name);
    !shipped && (name.contains(['/', '.']) || Path::new(name).exists())
}

fn read(path: &Path) -> Result<Scenario, Exit> {
    let name = path.display().to_string();
    let (text, _is_lossy) = read_text(path)?;
    Scenario::parse(&name, &text).map_err(|error| Exit::BadSettings(error.to_string()))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Command {
        #[command(flatten)]
        args: SimulateArgs,
    }

    #[test]
    fn a_replay_repeats_the_size_that_was_asked_for() {
        for flags in ["--scenario partitions --nodes 16", "--scenario partitions"] {
            let Command { args } = Command::parse_from(format!("simulate {flags}").split(' '));
            assert_eq!(replay(&args, 7), format!("phi simulate --seed 7 {flags} --story"));
        }
    }
}
