//! `phi simulate --table`: measures all goals, and prints them as a markdown table.

use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::ops::Range;
use std::time::Duration;

use phi_node::internal::driver::clock;
use phi_node::internal::sim::{Goal, Row, Summary, rows};

use super::{SimulateArgs, report, sweep};
use crate::cli::exit::Exit;

pub(super) fn run(
    args: &SimulateArgs,
    jobs: NonZeroUsize,
    out: &mut impl Write,
) -> io::Result<Exit> {
    let rows = match chosen(args) {
        Ok(rows) => rows,
        Err(exit) => return Ok(exit),
    };
    writeln!(out, "| row | figure | goal | median [95 %] max | runs | met |")?;
    writeln!(out, "|---|---|---|---|---|---|")?;
    let started = clock::now();
    let runs: Vec<(&Row, u64)> =
        rows.iter().flat_map(|(row, seeds)| seeds.clone().map(move |seed| (row, seed))).collect();
    let (mut missed, mut simulated) = (0, Duration::ZERO);
    let (mut left, mut measured) = (rows.iter(), Vec::new());
    let measure = |run: u64| {
        let run = usize::try_from(run).ok().and_then(|run| runs.get(run));
        run.map_or_default(|(row, seed)| row.measure(*seed))
    };
    let bar = super::progress::of_runs(runs.len() as u64);
    sweep::in_order(&bar, 0..runs.len() as u64, jobs, measure, |values| {
        // Results arrive in the order of the runs, so a row is complete when all its seeds are.
        measured.push(values);
        let Some((row, seeds)) = left.as_slice().first() else { return Ok(()) };
        simulated += row.member_time();
        if measured.len() as u64 == seeds.end - seeds.start {
            for (column, goal) in row.goals.iter().enumerate() {
                let values: Vec<Option<f64>> =
                    measured.iter().map(|run| run.get(column).copied().flatten()).collect();
                missed += usize::from(!goal.is_met(&values));
                writeln!(out, "{}", line(row, goal, &values))?;
            }
            measured.clear();
            left.next();
            out.flush()?;
        }
        Ok(())
    })?;
    let took = clock::now() - started;
    let hours = simulated.as_secs_f64() / 3_600.0;
    writeln!(out, "\n{hours:.0} simulated member-hours in {:.0} s.", took.as_secs_f64())?;
    Ok(if missed == 0 { Exit::Done } else { Exit::Failed(format!("missed goals: {missed}")) })
}

/// Returns the rows that the command line asks for, with their seeds.
fn chosen(args: &SimulateArgs) -> Result<Vec<(Row, Range<u64>)>, Exit> {
    let rows = rows().map_err(|error| Exit::Failed(error.to_string()))?;
    if let Some(unknown) = args.row.iter().find(|name| rows.iter().all(|row| row.name != **name)) {
        let all: Vec<&str> = rows.iter().map(|row| row.name.as_str()).collect();
        let all = all.join(", ");
        return Err(Exit::BadSettings(format!("unknown row {unknown:?}; the rows are {all}")));
    }
    let mut chosen = Vec::new();
    for mut row in rows {
        let is_named = args.row.contains(&row.name);
        let own = if args.quick { row.seeds_quick } else { row.seeds };
        // A row that --quick leaves out runs once if it is named.
        let count = own.max(u64::from(is_named));
        if count == 0 || !(is_named || args.row.is_empty()) {
            continue;
        }
        if args.sealed {
            row = row.sealed();
        }
        for safeguard in &args.without {
            let without = row.without(safeguard);
            row = without.map_err(|error| Exit::BadSettings(error.to_string()))?;
        }
        chosen.push((row, args.seeds.clone().unwrap_or(0..count)));
    }
    Ok(chosen)
}

fn line(row: &Row, goal: &Goal, values: &[Option<f64>]) -> String {
    let mut found: Vec<f64> = values.iter().flatten().copied().collect();
    found.sort_by(f64::total_cmp);
    let (runs, most, summary) = (values.len(), goal.most, goal.figure.summary);
    let value = summary.of(&found).unwrap_or_default();
    let (goal_text, reached) = match summary {
        Summary::Median => {
            let range = report::range(&found).map(|range| range.map(short));
            let [median, high, max] = range.unwrap_or_else(|| ["–"; 3].map(str::to_owned));
            (format!("≤ {most} s"), format!("{median} [{high}] {max} s"))
        }
        Summary::Sum => (format!("{most}"), format!("{value}")),
        Summary::Mean => (format!("≤ {most}"), format!("{value:.0}")),
        Summary::Share => {
            let hits = found.iter().filter(|value| **value > 0.0).count();
            (format!("≤ {} %", most * 100.0), format!("{hits} of {runs}"))
        }
    };
    let never = match runs - found.len() {
        0 => String::new(),
        never => format!(", never in {never}"),
    };
    let mark = if goal.is_met(values) { "✓" } else { "✗" };
    let (row, figure) = (&row.name, goal.figure.name);
    format!("| {row} | {figure} | {goal_text} | {reached}{never} | {runs} | {mark} |")
}

/// Formats seconds with three significant digits or fewer.
fn short(seconds: f64) -> String {
    if seconds < 1.0 { format!("{seconds:.3}") } else { format!("{seconds:.2}") }
}
