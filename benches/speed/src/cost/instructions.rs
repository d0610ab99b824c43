//! Instructions of each operation, counted by valgrind.
//!
//! One process does the operation a few times, another does it more often. The difference of their
//! counts, divided by the additional operations, is the price of one. Starting and preparing drop
//! out, as far as they do not depend on the number of operations.

use std::env;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use phi_speed::accrual::{AccrualDetector as _, BASELINE, EmptyLoop};
use phi_speed::cases::{Row, cases};

use super::peers;

/// One operation with one detector. The loop around it is subtracted.
pub(super) struct Line {
    pub(super) what: &'static str,
    pub(super) detector: &'static str,
    pub(super) each: f64,
    /// The instructions of the baseline, divided by those of this detector.
    pub(super) fewer: Option<f64>,
    pub(super) goal: Option<f64>,
}

/// Returns whether valgrind is installed.
pub(super) fn can_count() -> bool {
    Command::new("valgrind").arg("--version").output().is_ok_and(|output| output.status.success())
}

/// Counts the instructions of all operations with all detectors.
pub(super) fn count() -> Result<Vec<Line>> {
    let mut lines = Vec::new();
    // The late peers are found only once, so there is no second number to compare with.
    for row in Row::ALL.into_iter().filter(|row| *row != Row::Late) {
        let cases = cases().into_iter().filter(|case| case.row == row);
        let numbers = if row == Row::SubjectHeartbeat { (1_000, 11_000) } else { (1_000, 3_000) };
        let detectors = cases.map(|case| (case.detector, case.goal));
        lines.extend(count_row(row.key(), row.title(), numbers, detectors)?);
    }
    for work in peers::Work::ALL {
        let detectors = peers::contenders(work).into_iter().map(|(name, _)| (name, None));
        lines.extend(count_row(work.key(), work.title(), (20_000, 80_000), detectors)?);
    }
    Ok(lines)
}

/// Counts one operation with these detectors, each with its goal.
fn count_row(
    row: &str,
    what: &'static str,
    (few, more): (usize, usize),
    detectors: impl Iterator<Item = (&'static str, Option<f64>)>,
) -> Result<Vec<Line>> {
    let mut lines = Vec::new();
    for (detector, goal) in detectors {
        let difference = total(row, detector, more)?.saturating_sub(total(row, detector, few)?);
        let each = difference as f64 / (more - few) as f64;
        lines.push(Line { what, detector, each, fewer: None, goal });
    }
    let of = |name: &str| lines.iter().find(|line| line.detector == name).map(|line| line.each);
    let (the_loop, baseline) = (of(EmptyLoop::NAME).unwrap_or(0.0), of(BASELINE));
    lines.retain(|line| line.detector != EmptyLoop::NAME);
    for line in &mut lines {
        line.each -= the_loop;
        line.fewer = baseline.map(|baseline| (baseline - the_loop) / line.each);
    }
    Ok(lines)
}

/// Returns all instructions of a process that does the operation `number` times.
///
/// Preparing takes longer for more operations. The empty loop has the same preparation, so this is
/// subtracted with the loop.
fn total(row: &str, name: &str, number: usize) -> Result<u64> {
    let program = env::current_exe().context("cannot find the path of this program")?;
    let output = Command::new("valgrind")
        .args(["--tool=callgrind", "--callgrind-out-file=/dev/null"])
        .arg(program)
        .args(["cost", "--row", row, "--detector", name])
        .args(["--count", &number.to_string()])
        .output()
        .context("cannot start valgrind")?;
    let text = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "valgrind, {name}: {}", text.trim());
    collected(&text)
        .with_context(|| format!("valgrind, {name}: no count in its output: {}", text.trim()))
}

/// Returns the number in the line `==1234== Collected : 5678`.
fn collected(text: &str) -> Option<u64> {
    let line = text.lines().find(|line| line.contains("Collected"))?;
    line.rsplit(':').next()?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the count is found in the output of valgrind. A missing count gives `None`.
    #[test]
    fn the_count_is_read() {
        let text = "==7== Events    : Ir\n==7== Collected : 1234567\n==7== \n";
        assert_eq!(collected(text), Some(1_234_567));
        assert_eq!(collected("==7== Events : Ir\n"), None);
    }
}
