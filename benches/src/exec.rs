//! A detector in any language: a program that reads heartbeats and prints how long it would wait.
//!
//! `docs/own-data.md` explains it to users.
//!
//! # Protocol
//!
//! ```text
//! the program reads a recording: lines with `#`, then `seq arrival_ns` for each heartbeat
//! it prints first: its thresholds, in ascending order
//! after each heartbeat: the longest silence that it tolerates at each threshold (ns)
//! ```
//!
//! Between two thresholds, the silence is interpolated.

use std::collections::HashMap;
use std::io::{BufRead as _, BufReader, BufWriter, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;

use anyhow::{Context as _, Result, ensure};
use phi_core::model::Nanos;

use crate::detector::Running;
use crate::detectors::Entry;
use crate::recording::{Arrival, Trace};

/// The most thresholds of a program.
const THRESHOLDS_MAX: usize = 1_000;

/// The source of each detector that is such a program.
pub(crate) const SOURCE: &str = "--exec";

/// What a program printed for a recording.
struct Printed {
    thresholds: Vec<f64>,
    /// The tolerated silences (ns): one for each threshold, after each heartbeat.
    silences: Vec<f64>,
}

/// Returns the detector that `program` computes.
pub(crate) fn entry(program: &Path) -> Result<Entry> {
    let program = program.to_owned();
    let name = program.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let thresholds = run(&program, "# period_ns: 1000000000", &[])?.thresholds;
    // The program reads each recording only once. Its results are needed several times.
    let printed: Mutex<HashMap<String, Arc<Printed>>> = Mutex::default();
    Ok(Entry {
        name: name.clone(),
        title: format!("the program {}", program.display()),
        source: SOURCE.to_owned(),
        known_as: Some(name),
        shipped: None,
        learns_from_verdicts: false,
        needs_schedule: false,
        thresholds,
        start: Box::new(move |trace| {
            let known = || printed.lock().unwrap_or_else(PoisonError::into_inner);
            let before = known().get(&trace.name).cloned();
            let printed = before.map_or_else(|| read(&program, trace).map(Arc::new), Ok)?;
            known().insert(trace.name.clone(), Arc::clone(&printed));
            Ok(Box::new(Replayed { printed, heartbeats: 0 }))
        }),
    })
}

/// Lets the program read a recording.
fn read(program: &Path, trace: &Trace) -> Result<Printed> {
    let header = format!("# name: {}\n# period_ns: {}", trace.name, trace.period.get());
    run(program, &header, &trace.arrivals)
}

fn run(program: &Path, header: &str, arrivals: &[Arrival]) -> Result<Printed> {
    let shown = || program.display().to_string();
    // Like a shell, the system looks for a name without a directory only in PATH.
    let is_bare_name = program.components().count() == 1 && program.is_file();
    let hint = if is_bare_name {
        format!(": `./` is missing, write ./{}", shown())
    } else {
        String::new()
    };
    let mut child = Command::new(program)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .with_context(|| format!("cannot start {}{hint}", shown()))?;
    let (stdin, stdout) = (child.stdin.take(), child.stdout.take());
    let (stdin, stdout) = stdin.zip(stdout).context("the program has no input or output")?;
    let printed = thread::scope(|scope| {
        // If the program stops reading, its output says more than an error here.
        scope.spawn(move || write(BufWriter::new(stdin), header, arrivals).ok());
        parse(BufReader::new(stdout).lines(), arrivals.len())
    });
    let status = child.wait().with_context(shown)?;
    let printed = printed.with_context(shown)?;
    ensure!(status.success(), "{} ended with {status}", shown());
    Ok(printed)
}

fn write(mut input: impl Write, header: &str, arrivals: &[Arrival]) -> std::io::Result<()> {
    writeln!(input, "{header}")?;
    for arrival in arrivals {
        writeln!(input, "{} {}", arrival.sequence, arrival.at.as_nanos())?;
    }
    input.flush()
}

fn parse(
    lines: impl Iterator<Item = std::io::Result<String>>,
    heartbeats: usize,
) -> Result<Printed> {
    let mut printed = Printed { thresholds: Vec::new(), silences: Vec::new() };
    let mut count = 0;
    for (number, line) in (1..).zip(lines) {
        let line = line?;
        let numbers = line.split_whitespace().map(str::parse).collect::<Result<Vec<f64>, _>>();
        let numbers = numbers.with_context(|| format!("output, line {number}: `{line}`"))?;
        let is_ascending = numbers.is_sorted() && numbers.iter().all(|number| *number >= 0.0);
        ensure!(is_ascending, "output, line {number}: the numbers must ascend from 0: `{line}`");
        if number == 1 {
            let is_legal = numbers.is_sorted_by(|a, b| a < b) && numbers.iter().all(|n| *n > 0.0);
            ensure!(is_legal, "output, line 1: thresholds must be above 0, and each only once");
            ensure!((2..=THRESHOLDS_MAX).contains(&numbers.len()), "print 2 to 1,000 thresholds");
            printed.thresholds = numbers;
            continue;
        }
        let (found, wanted) = (numbers.len(), printed.thresholds.len());
        ensure!(
            found == wanted,
            "output, line {number}: {found} silences, but there are {wanted} thresholds"
        );
        count += 1;
        ensure!(
            count <= heartbeats,
            "output, line {number}: there are only {heartbeats} heartbeats"
        );
        printed.silences.extend(numbers);
    }
    ensure!(
        !printed.thresholds.is_empty(),
        "it printed nothing. The first line must be thresholds"
    );
    ensure!(
        count == heartbeats,
        "it printed silences for {count} of {heartbeats} heartbeats. Print a line for each"
    );
    Ok(printed)
}

/// The output of a program, up to the last heartbeat.
struct Replayed {
    printed: Arc<Printed>,
    heartbeats: usize,
}

impl Running for Replayed {
    fn on_heartbeat(&mut self, _: Arrival, _: bool) {
        self.heartbeats += 1;
    }

    fn timeout_at(&mut self, threshold: f64) -> Nanos {
        let Printed { thresholds, silences } = &*self.printed;
        let Some(row) = self.heartbeats.checked_sub(1).map(|row| row * thresholds.len()) else {
            return Nanos::MAX;
        };
        let at = |place: usize| Some((*thresholds.get(place)?, *silences.get(row + place)?));
        let above = thresholds.partition_point(|other| *other < threshold);
        let silence = match (above.checked_sub(1).and_then(at), at(above)) {
            (Some((low, shorter)), Some((high, longer))) if longer.is_finite() => {
                shorter + (longer - shorter) * (threshold - low) / (high - low)
            }
            (Some(_), Some(_)) => f64::INFINITY,
            (end, other) => end.or(other).map_or(f64::INFINITY, |(_, silence)| silence),
        };
        Nanos::new(silence as u64) // saturates
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str, heartbeats: usize) -> Result<Printed> {
        parse(text.lines().map(|line| Ok(line.to_owned())), heartbeats)
    }

    /// Goal: silences are those that were printed, and interpolated between thresholds.
    #[test]
    fn silences_are_read_and_interpolated() {
        let printed = Arc::new(parsed("1 3\n10 30\n20 inf\n", 2).expect("legal"));
        let mut replayed = Replayed { printed, heartbeats: 0 };
        let at = |replayed: &mut Replayed| {
            [0.5, 1.0, 2.0, 3.0, 9.0].map(|threshold| replayed.timeout_at(threshold).get())
        };
        let arrival = Arrival { sequence: 0, at: phi_core::Timestamp::ORIGIN };
        replayed.on_heartbeat(arrival, false);
        assert_eq!(at(&mut replayed), [10, 10, 20, 30, 30]);
        replayed.on_heartbeat(arrival, false);
        assert_eq!(at(&mut replayed), [20, 20, u64::MAX, u64::MAX, u64::MAX]);
    }

    /// Goal: the error for wrong output names the line, or says what is missing.
    #[test]
    fn wrong_output_is_explained() {
        for (text, wrong) in [
            ("", "it printed nothing"),
            ("1 x\n", "line 1: `1 x`"),
            ("1 1\n", "each only once"),
            ("1\n", "2 to 1,000"),
            ("1 2\n5 6\n", "1 of 2 heartbeats"),
            ("1 2\n5 4\n", "line 2: the numbers must ascend"),
            ("1 2\n5 6 7\n", "line 2: 3 silences"),
            ("1 2\n5 6\n5 6\n5 6\n", "only 2 heartbeats"),
        ] {
            let error = parsed(text, 2).err().expect("must be refused");
            assert!(format!("{error:#}").contains(wrong), "{text}: {error:#}");
        }
    }
}
