//! The command `traces show`: prints the figures and a histogram of a recording.
//!
//! [`facts`](super::facts) counts the figures.

use std::io::{self, Write};
use std::path::Path;

use anyhow::{Context as _, Result};
use serde::Serialize;

use super::facts::Facts;
use super::histogram::Row;
use crate::output::{print_json, three_digits};
use crate::recording::reader::Reader;
use crate::recording::{Options, included_readers};

/// The number of rows in the histogram.
const ROWS: usize = 24;

/// The length of the longest bar (characters).
const BAR: f64 = 40.0;

/// Show statistics and a histogram for each recording
#[derive(clap::Args)]
pub(super) struct Args {
    /// Names of included recordings, or files: from `phi trace`, ping or fping, or CSV
    #[arg(required = true, value_name = "NAME|FILE")]
    traces: Vec<String>,
    /// Print one JSON document instead of text
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    options: Options,
}

#[derive(Serialize)]
struct Shown<'a> {
    #[serde(flatten)]
    facts: &'a Facts,
    /// Silences by length (periods).
    histogram: Vec<Row>,
}

pub(super) fn run(args: &Args) -> Result<()> {
    let facts = args.traces.iter().map(|trace| Facts::count(open(trace, &args.options)?));
    let facts = facts.collect::<Result<Vec<_>>>()?;
    let mut stdout = io::stdout().lock();
    if args.json {
        let shown: Vec<_> = facts.iter().map(shown).collect();
        return print_json(&mut stdout, &shown);
    }
    for (number, facts) in facts.iter().enumerate() {
        if number > 0 {
            writeln!(stdout)?;
        }
        print(&mut stdout, facts)?;
    }
    Ok(())
}

/// Opens the included recording with this name, or else the file.
fn open(trace: &str, options: &Options) -> Result<Reader<'static>> {
    if let Some(reader) = included_readers(|name| name == trace).next() {
        return reader;
    }
    let path = Path::new(trace);
    let reader = Reader::open(path, options);
    if path.exists() {
        return reader;
    }
    reader.context("no included trace (`phi-bench traces list`) and no file has this name")
}

fn shown(facts: &Facts) -> Shown<'_> {
    Shown { facts, histogram: facts.histogram.rows(ROWS) }
}

fn print(out: &mut impl Write, facts: &Facts) -> Result<()> {
    writeln!(out, "{}", format!("{}: {}", facts.name, facts.kind).trim_end())?;
    writeln!(out, "  read as {}", facts.read_as)?;
    if !facts.origin.is_empty() {
        writeln!(out, "  {}", facts.origin)?;
    }
    let lost = facts.lost.zip(facts.lost_percent());
    let lost = lost.map(|(lost, percent)| format!("{lost} lost ({percent:.2} %)"));
    let ms = |seconds: f64| format!("{} ms", three_digits(seconds * 1e3));
    writeln!(
        out,
        "\nheartbeats      {} in {}, {}, {} overtaken",
        facts.sent,
        span(facts.length_s),
        lost.as_deref().unwrap_or("losses unknown"),
        facts.overtaken
    )?;
    writeln!(
        out,
        "period          {} promised, {} measured (median)",
        ms(facts.period_s),
        ms(facts.interval_median_s)
    )?;
    let q = facts.silence;
    writeln!(
        out,
        "silences        50 % up to {}, 90 % {}, 99 % {}, 99.9 % {} periods",
        three_digits(q.p50),
        three_digits(q.p90),
        three_digits(q.p99),
        three_digits(q.p999)
    )?;
    let longest = facts.longest_silence_periods;
    writeln!(
        out,
        "longest         {} periods ({}), at {}",
        three_digits(longest),
        ms(longest * facts.period_s),
        facts.longest_silence_place
    )?;
    writeln!(out, "\nsilence, periods      count, with a logarithmic bar")?;
    for row in facts.histogram.rows(ROWS) {
        let Row { low, high, count } = row;
        let bar = bar(count, facts.histogram.total());
        writeln!(out, "{:>8} to {:<8} {count:>8}  {bar}", three_digits(low), three_digits(high))?;
    }
    Ok(())
}

/// Returns a bar with logarithmic length. It is visible even for one value, and longest for all
/// values.
fn bar(count: u64, total: u64) -> String {
    const PARTS: [&str; 8] = ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"];
    if count == 0 {
        return String::new();
    }
    let length = (1.0 + count as f64).ln() / (1.0 + total as f64).ln() * BAR;
    let eighths = (length * 8.0).round().max(1.0) as usize;
    let part = PARTS.get(eighths % 8).copied().unwrap_or_default();
    format!("{}{part}", "█".repeat(eighths / 8))
}

/// Formats a length of time with a unit.
pub(super) fn span(seconds: f64) -> String {
    match seconds {
        s if s < 120.0 => format!("{} s", three_digits(s)),
        s if s < 7_200.0 => format!("{} min", three_digits(s / 60.0)),
        s if s < 172_800.0 => format!("{} h", three_digits(s / 3_600.0)),
        s => format!("{} days", three_digits(s / 86_400.0)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: one value in a million is visible, and no values give no bar.
    #[test]
    fn rare_values_have_a_visible_bar() {
        assert_eq!(bar(0, 10), "");
        assert!(!bar(1, 1_000_000).is_empty());
        assert_eq!(bar(1_000_000, 1_000_000).chars().count(), 40);
    }

    /// Goal: times have three digits and a common unit.
    #[test]
    fn times_have_three_digits_and_a_unit() {
        for (seconds, text) in [(7.0, "7.00 s"), (440.0, "7.33 min"), (50_400.0, "14.0 h")] {
            assert_eq!(span(seconds), text);
        }
    }
}
