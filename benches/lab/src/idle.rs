//! `phi-lab idle`: what each agent costs while nothing happens, all in the same minute.

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context as _, Result};
use comfy_table::{Table, presets};

use crate::programs::{LEAN, Program};
use crate::queue::{self, Job};
use crate::requirements;
use crate::results::{AgentName, Cell, Metric, ScenarioName};
use crate::table::{number, word};

const NODES: u8 = 32;

/// Measure the traffic, CPU time and memory of idle agents side by side (needs root)
///
/// Each kind of agent forms its own cluster of 32. phi runs with its default and its lean setting.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// The agents to compare
    #[arg(long = "peer", value_name = "AGENT", value_enum, num_args = 1..)]
    #[arg(default_values = ["phi", "serf", "foca", "chitchat", "memberlist"])]
    agents: Vec<AgentName>,
    /// One or more phi binaries to compare [default: in the same directory as phi-lab]
    #[arg(long = "agent", value_name = "PATH", num_args = 1..)]
    phi_agents: Vec<PathBuf>,
}

pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    requirements::check()?;
    let mut named = Vec::new();
    for agent in &args.agents {
        if *agent != AgentName::Phi || args.phi_agents.is_empty() {
            named.push((word(agent), Program::find(*agent, None)?));
            continue;
        }
        for path in &args.phi_agents {
            named.push((path.display().to_string(), Program::find(*agent, Some(path))?));
        }
    }
    let with_lean = |(name, program): (String, Program)| {
        let lean = program.is_phi.then(|| (format!("{name}, lean"), program.with(LEAN)));
        [(name, program)].into_iter().chain(lean)
    };
    let (names, programs): (Vec<_>, Vec<_>) = named.into_iter().flat_map(with_lean).unzip();
    let job = |program| Job { program, scenario: ScenarioName::Steady, reps: 1 };
    let jobs: Vec<_> = programs.iter().map(job).collect();
    let at_once = u8::try_from(jobs.len()).context("too many agents")?;
    let cells = queue::run(&jobs, NODES, at_once)?;
    writeln!(io::stdout(), "{}", render(&names, &cells))?;
    let failed = cells.iter().flat_map(|cell| &cell.trials).any(|it| !it.failures.is_empty());
    Ok(if failed { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

fn render(names: &[String], cells: &[Cell]) -> String {
    let of = |cell: &Cell, metric| cell.summary(metric).map(|summary| summary.median);
    let foca = cells.iter().find(|cell| cell.agent == AgentName::Foca);
    let foca = foca.and_then(|cell| of(cell, Metric::Cpu));
    let mut table = Table::new();
    table.load_style(presets::ASCII_MARKDOWN).set_header([
        "agent",
        "sent (B/s)",
        "lasting (B/s)",
        "processor (ms/min)",
        "× foca",
        "resident (MiB)",
        "private (MiB)",
    ]);
    for (name, cell) in names.iter().zip(cells) {
        let cpu = of(cell, Metric::Cpu);
        let figures = [
            of(cell, Metric::SentBytes),
            of(cell, Metric::SentBytesLasting),
            cpu.map(|seconds| seconds * 1e3),
            cpu.zip(foca).map(|(own, foca)| own / foca),
            of(cell, Metric::Resident),
            of(cell, Metric::Private),
        ];
        let figures = figures.map(|figure| figure.map_or_else(|| "–".to_owned(), number));
        table.add_row([name.clone()].into_iter().chain(figures));
    }
    table.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::results::Trial;

    #[test]
    fn processor_time_is_compared_with_foca_and_missing_figures_stay_empty() {
        let cell = |agent, cpu| {
            let figures = [(Metric::Cpu, Some(cpu)), (Metric::Private, Some(0.5))].into();
            let trials = vec![Trial { figures, ..Trial::default() }];
            Cell { agent, nodes: NODES, scenario: ScenarioName::Steady, trials }
        };
        let cells = [cell(AgentName::Phi, 0.375), cell(AgentName::Foca, 0.25)];
        let shown = render(&["a".into(), "b".into()], &cells).replace(' ', "");
        assert!(shown.ends_with("|a|–|–|375|1.50|–|0.500|\n|b|–|–|250|1|–|0.500|"), "{shown}");
    }
}
