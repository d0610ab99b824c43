//! `phi-lab tradeoff`: measures and draws the time to find a dead host against traffic.

mod answer;
mod picture;
mod points;

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::SystemTime;

use anyhow::{Context as _, Result};
use clap::value_parser;

use self::points::{NODES, Point};
use crate::programs::{Program, settings};
use crate::queue::{self, Job};
use crate::results::{AgentName, ScenarioName};
use crate::{machine, requirements};

/// With 32 agents each, these clusters do not disturb each other.
const AT_ONCE: u8 = 5;

/// Measure and plot the time to detect a dead host against traffic (needs root, except to redraw)
///
/// Each agent runs at three settings in a cluster of 32, which takes about five minutes. The new
/// results replace the stored ones for that agent only. The command then updates the chart and the
/// table.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// The agents to measure
    #[arg(long = "peer", value_name = "AGENT", value_enum, num_args = 1..)]
    #[arg(default_values = ["phi", "serf", "foca", "chitchat", "memberlist"])]
    agents: Vec<AgentName>,
    /// Plot the stored results without measuring
    #[arg(long, conflicts_with_all = ["agents", "reps", "phi_agent"])]
    redraw: bool,
    /// The number of host failures per data point, each in a new cluster
    #[arg(long, value_name = "N", default_value_t = 3)]
    #[arg(value_parser = value_parser!(u32).range(1..))]
    reps: u32,
    /// Path to the phi binary [default: in the same directory as phi-lab]
    #[arg(long = "agent", value_name = "PATH")]
    phi_agent: Option<PathBuf>,
    /// File that stores the results
    #[arg(long, value_name = "FILE", default_value = "benches/results/traffic.jsonl")]
    points: PathBuf,
    /// Where to write the chart
    #[arg(long, value_name = "FILE", default_value = "benches/docs/traffic.svg")]
    picture: PathBuf,
    /// The page with the table, between the lines `<!-- traffic -->` and `<!-- /traffic -->`
    #[arg(long, value_name = "FILE", default_value = "benches/docs/agent.md")]
    page: PathBuf,
}

pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let mut points = match fs::read_to_string(&args.points) {
        Err(error) if error.kind() == io::ErrorKind::NotFound && !args.redraw => Ok(Vec::new()),
        read => read.map_err(Into::into).and_then(|text| points::parse(&text)),
    }
    .with_context(|| args.points.display().to_string())?;
    if !args.redraw {
        requirements::check()?;
        let find = |agent: &AgentName| Program::find(*agent, args.phi_agent.as_deref());
        let programs = args.agents.iter().map(find).collect::<Result<Vec<_>>>()?;
        // A wrong path must show before the measurement.
        write(&args.points, &points::lines(&points)?)?;
        for program in programs {
            points::replace(&mut points, measure(&program, args.reps)?);
            write(&args.points, &points::lines(&points)?)?;
        }
    }
    write(&args.picture, &picture::draw(&points)?)?;
    let table = points::table(&points);
    write!(io::stdout(), "{table}")?;
    let page = fs::read_to_string(&args.page).map_err(Into::into);
    let page = page.and_then(|page| with_table(&page, &table));
    write(&args.page, &page.with_context(|| args.page.display().to_string())?)?;
    Ok(ExitCode::SUCCESS)
}

fn with_table(page: &str, table: &str) -> Result<String> {
    let (start, end) = ("<!-- traffic -->\n", "<!-- /traffic -->");
    let parts = page.split_once(start).and_then(|(head, rest)| Some((head, rest.split_once(end)?)));
    let (head, (_, tail)) = parts.context("the markers of the table are missing")?;
    Ok([head, start, table, end, tail].concat())
}

fn write(path: &Path, text: &str) -> Result<()> {
    fs::write(path, text).with_context(|| format!("{}: cannot write this file", path.display()))
}

/// Measures one agent at its three settings.
fn measure(program: &Program, reps: u32) -> Result<Vec<Point>> {
    use ScenarioName::{HostDeath, Loss30, Steady};
    let programs = settings(program.name).map(|setting| program.with(setting));
    // The longest trials come first, so that all networks finish at about the same time.
    let jobs =
        [(Loss30, 1), (Steady, 1), (HostDeath, reps)].into_iter().flat_map(|(scenario, reps)| {
            programs.iter().rev().map(move |program| Job { program, scenario, reps })
        });
    let jobs: Vec<_> = jobs.collect();
    let cells = queue::run(&jobs, NODES, AT_ONCE)?;
    let date = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    let point = |program: &Program| {
        let own = jobs.iter().zip(&cells).filter(|(job, _)| job.program.setting == program.setting);
        let own: Vec<_> = own.map(|(_, cell)| cell).collect();
        let (setting, version) = (program.setting.name, program.version().version);
        let origin = points::Origin { version, date: date.clone(), machine: machine::describe() };
        Point::new(program.name, setting, &own, origin)
            .with_context(|| format!("{}, {setting}", program.version().version))
    };
    programs.iter().map(point).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_table_of_a_page_changes() {
        let page = |table| format!("a\n<!-- traffic -->\n{table}<!-- /traffic -->\nb\n");
        assert_eq!(with_table(&page("old\n"), "new\n").expect("markers"), page("new\n"));
        assert!(with_table("a\n<!-- traffic -->\nb\n", "new\n").is_err());
    }

    /// Goal: the repository shows its stored points, and names each agent. If not, run
    /// `.ci/full tradeoff --redraw`.
    #[test]
    fn the_picture_and_the_page_show_the_stored_points() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let read = |path| fs::read_to_string(root.join(path)).expect(path);
        let points = points::parse(&read("benches/results/traffic.jsonl")).expect("points");
        let (svg, page) = (read("benches/docs/traffic.svg"), read("benches/docs/agent.md"));
        assert!(picture::draw(&points).expect("points") == svg, "the picture is out of date");
        assert!(page.contains(&points::table(&points)), "the table is out of date");
        for point in points.iter().filter(|point| point.seconds().is_finite()) {
            let name = crate::table::word(&point.agent);
            assert!(svg.contains(&format!(">{name}</text>")), "{name} has found no place");
        }
    }
}
