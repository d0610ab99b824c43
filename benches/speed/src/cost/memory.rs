//! Bytes for each subject: the size of the detector itself, and how much a process grows for each
//! of many detectors with full windows.
//!
//! The growth includes what the allocator adds. It does not include data of the caller.

use std::hint::black_box;
use std::io::{self, Write as _};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};
use phi_core::{Detector, Peers, Responsive};
use phi_speed::accrual::{AccrualDetector, Measure, Visitor, visit_linked};
use phi_speed::models;
use phi_speed::replay::{SETUP, full};

/// How many detectors a process creates, to see how much memory one takes.
const DETECTORS: usize = 5_000;

/// The memory of one detector.
pub(super) struct Line {
    pub(super) detector: &'static str,
    /// The size of the detector itself (bytes).
    pub(super) itself: usize,
    /// How much the process grows (bytes).
    pub(super) resident: f64,
    /// The most that the detector itself may take (bytes).
    pub(super) goal: Option<usize>,
}

struct Entry {
    detector: &'static str,
    itself: usize,
    goal: Option<usize>,
    resident: fn(usize) -> Result<f64>,
}

/// The detectors whose memory is measured.
struct Entries(Vec<Entry>);

impl Visitor for Entries {
    fn visit<D: AccrualDetector>(&mut self) {
        let goal = match D::PLAN.memory {
            Measure::Skip => return,
            Measure::Report => None,
            Measure::Goal(bytes) => Some(bytes),
        };
        let (detector, itself, resident) = (D::NAME, size_of::<D>(), resident::<D>);
        self.0.push(Entry { detector, itself, goal, resident });
    }
}

fn entries() -> Vec<Entry> {
    let mut entries = Entries(Vec::new());
    models::visit(&mut entries);
    let (detector, itself) = (super::peers::NAME, size_of::<Detector<Responsive>>());
    entries.0.push(Entry { detector, itself, goal: None, resident: resident_in_peers });
    visit_linked(&mut entries);
    entries.0
}

/// Measures each detector in a new process, because memory that was used before distorts the
/// result.
pub(super) fn measure() -> Result<Vec<Line>> {
    entries().iter().map(measure_one).collect()
}

fn measure_one(entry: &Entry) -> Result<Line> {
    let program = env::current_exe().context("cannot find the path of this program")?;
    let output = Command::new(program)
        .args(["cost", "--detector", entry.detector])
        .args(["--count", &DETECTORS.to_string()])
        .output()
        .context("cannot start a process to measure memory")?;
    let text = String::from_utf8_lossy(&output.stdout);
    let error = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "memory of {}: {}", entry.detector, error.trim());
    let resident = text.trim().parse().with_context(|| format!("memory: `{}`", text.trim()))?;
    let Entry { detector, itself, goal, .. } = *entry;
    Ok(Line { detector, itself, resident, goal })
}

/// Prints how much this process grows for each of `count` detectors. [`measure`] reads it.
pub(super) fn print_resident(detector: &str, count: usize) -> Result<()> {
    let entry = entries().into_iter().find(|entry| entry.detector == detector);
    let entry = entry.with_context(|| format!("unknown detector `{detector}`"))?;
    writeln!(io::stdout(), "{}", (entry.resident)(count)?)?;
    Ok(())
}

fn resident<D: AccrualDetector>(count: usize) -> Result<f64> {
    let mut detectors: Vec<D> = Vec::with_capacity(count);
    let before = resident_bytes()?;
    for _ in 0..count {
        detectors.push(full(D::start(SETUP)?, 0));
    }
    let grown = resident_bytes()?.saturating_sub(before);
    black_box(&detectors);
    Ok(grown as f64 / count as f64)
}

/// Measures a table with `u64` keys. It gets more peers, so that loading its code does not count.
fn resident_in_peers(count: usize) -> Result<f64> {
    let (mut peers, before) = (Peers::responsive(SETUP.interval), resident_bytes()?);
    (0..20 * count as u64).for_each(|key| peers.heartbeat(key));
    Ok(resident_bytes()?.saturating_sub(before) as f64 / black_box(&peers).len() as f64)
}

/// Returns the resident memory of this process.
pub(crate) fn resident_bytes() -> Result<u64> {
    let status = fs::read_to_string("/proc/self/status")
        .context("cannot read /proc/self/status: memory is measured on Linux only")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kib = line.and_then(|line| line.split_whitespace().next()).context("VmRSS is missing")?;
    Ok(kib.parse::<u64>().context("VmRSS")? * 1_024)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a model of phi-core takes little memory besides its intervals.
    #[test]
    fn models_take_little_besides_their_intervals() {
        for entry in entries().iter().filter(|entry| entry.goal.is_some()) {
            let intervals = entry.goal.unwrap_or_default() / 1_000 * 1_000;
            assert!(entry.itself <= intervals + 256, "{}", entry.detector);
        }
    }
}
