//! The command `cost`: instructions and memory of all detectors.
//!
//! `cargo bench -p phi-speed` measures times.

mod instructions;
pub(crate) mod memory;
mod peers;

use std::io::{self, Write as _};

use anyhow::{Context as _, Result};
use phi_speed::accrual::BASELINE;
use phi_speed::cases::cases;
use phi_speed::table::table;

/// Count instructions (if valgrind is installed) and bytes of each detector
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Only do the operation of this row with the detector, and measure nothing
    #[arg(long, requires = "detector", hide = true)]
    row: Option<String>,
    /// Only fill the memory with this detector
    #[arg(long, hide = true)]
    detector: Option<String>,
    /// How often to do it
    #[arg(long, default_value_t = 1, hide = true)]
    count: usize,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    match (&args.row, &args.detector) {
        (Some(row), Some(detector)) => return run_one(row, detector, args.count),
        (None, Some(detector)) => return memory::print_resident(detector, args.count),
        _ => (),
    }
    let mut stdout = io::stdout().lock();
    if instructions::can_count() {
        let header = ["what", "detector", "instructions", "times fewer", "goal"];
        let mut rows = table(header, 2..4);
        for line in instructions::count()? {
            rows.add_row([
                line.what.to_owned(),
                line.detector.to_owned(),
                format!("{:.0}", line.each),
                line.fewer.map_or_else(String::new, |times| format!("{times:.2}")),
                goal(line.goal, line.fewer.zip(line.goal).map(|(times, goal)| times >= goal)),
            ]);
        }
        writeln!(stdout, "Instructions, compared with {BASELINE} if it is built:\n\n{rows}\n")?;
    } else {
        writeln!(stdout, "valgrind is not installed, so instructions are not counted.\n")?;
    }
    let mut rows = table(["detector", "itself", "process grows by", "goal (itself)"], 1..3);
    for line in memory::measure()? {
        rows.add_row([
            line.detector.to_owned(),
            line.itself.to_string(),
            format!("{:.0}", line.resident),
            goal(line.goal, line.goal.map(|goal| line.itself <= goal)),
        ]);
    }
    writeln!(stdout, "Bytes for each peer, with a full window of 1,000 intervals:\n\n{rows}")?;
    Ok(())
}

/// Returns a goal with the word *met* or *missed*, as far as both are known.
fn goal(goal: Option<impl ToString>, is_met: Option<bool>) -> String {
    let verdict = is_met.map_or("", |met| if met { ": met" } else { ": missed" });
    goal.map_or_else(String::new, |goal| format!("{}{verdict}", goal.to_string()))
}

/// Does one operation. [`instructions`] starts this in a new process.
fn run_one(row: &str, detector: &str, count: usize) -> Result<()> {
    if let Some(work) = peers::Work::ALL.into_iter().find(|work| work.key() == row) {
        return peers::run(work, detector, count);
    }
    let mut cases = cases().into_iter();
    let case = cases.find(|case| case.row.key() == row && case.detector == detector);
    let case = case.with_context(|| format!("row `{row}` has no detector `{detector}`"))?;
    let mut operation = (case.start)();
    operation.prepare(count)?;
    operation.run();
    Ok(())
}

#[cfg(test)]
mod tests {
    use phi_speed::cases::Row;

    use super::*;

    /// Goal: a child process finds each case by its names, and rejects unknown ones.
    #[test]
    fn every_case_is_found_by_name() {
        let with_many = [Row::Late, Row::SubjectHeartbeat];
        for case in cases().iter().filter(|case| !with_many.contains(&case.row)) {
            run_one(case.row.key(), case.detector, 3).expect("named");
        }
        for work in peers::Work::ALL {
            run_one(work.key(), peers::NAME, 10_000).expect("named");
        }
        assert!(run_one("pair", "unknown", 1).is_err());
    }

    /// Goal: a goal is met or missed only if something was measured.
    #[test]
    fn goals_need_a_measured_value() {
        assert_eq!(goal(Some(3.0), Some(true)), "3: met");
        assert_eq!(goal(Some(256), Some(false)), "256: missed");
        assert_eq!((goal(Some(3.0), None), goal(None::<f64>, None)), ("3".into(), String::new()));
    }
}
