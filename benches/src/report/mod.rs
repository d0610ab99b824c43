//! The command `report`: compares detectors and shows the results on one HTML page that loads no
//! other files.
//!
//! Without recordings, it draws the committed results.

mod age;
mod bars;
mod chart;
mod defaults;
#[cfg(test)]
mod documents;
mod kind_tables;
mod kinds;
mod names;
mod page;
mod scale;
mod scatter;
mod table;
mod tables;
#[cfg(test)]
mod wave;

use std::io::{self, Write as _};
use std::path::PathBuf;

use anyhow::{Context as _, Result, bail};
use phi_bench::results::Report;
use serde::{Deserialize, Serialize};

use crate::compare::compare;
use crate::detectors::{Entry, all};
use crate::networks::Set;
use crate::output::{keep_inputs, write_file};
use crate::recording::{Input, Options, Trace};
use crate::{exec, whatif};

/// The results in the documents: thresholds chosen on the known recordings, and tried on others.
const COMMITTED: &str = include_str!("../../results/networks.json");

const EXAMPLES: &str = "Examples:
  phi-bench report                           # draws the committed results
  phi-bench report --trace db-2.txt          # compares detectors on my network
  phi-bench report --exec ./mine.py          # adds a detector of my own";

/// Compare failure detectors, with pictures, tables and a threshold for my network
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// Recordings to choose thresholds on: from `phi trace`, ping or fping, or CSV
    #[arg(long, value_name = "FILE", num_args = 1..)]
    trace: Vec<PathBuf>,
    /// Other recordings, to try these thresholds on
    #[arg(long, value_name = "FILE", num_args = 1.., requires = "trace")]
    elsewhere: Vec<PathBuf>,
    /// Add a detector of your own: a program that reads heartbeats and prints timeouts
    #[arg(long, value_name = "PROGRAM", num_args = 1..)]
    exec: Vec<PathBuf>,
    /// Compare only these detectors with the fixed timeout
    #[arg(long, value_name = "NAME", num_args = 1..)]
    detector: Vec<String>,
    /// Where to write the page
    #[arg(long, value_name = "FILE.html", default_value = "target/phi-bench/report.html")]
    out: PathBuf,
    /// Also write the results to this file
    #[arg(long, value_name = "FILE.json")]
    save: Option<PathBuf>,
    #[command(flatten)]
    options: Options,
}

/// All that this command measures and saves.
#[derive(Serialize, Deserialize)]
struct Findings {
    #[serde(flatten)]
    report: Report,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    kinds: Vec<kinds::Kind>,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    for out in args.save.iter().chain([&args.out]) {
        keep_inputs(out, args.trace.iter().chain(&args.elsewhere).chain(&args.exec))?;
    }
    let is_measured = !(args.trace.is_empty() && args.exec.is_empty() && args.detector.is_empty());
    let (results, advice) = if is_measured { measured(args)? } else { (committed()?, None) };
    if let Some(path) = &args.save {
        write_file(path, json(&results)?)?;
    }
    write_file(&args.out, page::page(&results, advice.as_deref())?)?;
    let mut stdout = io::stdout().lock();
    for table in tables::tables(&results, true) {
        writeln!(stdout, "{}\n{}\n\n{}", table.title, table.about, table.markdown())?;
    }
    if let Some(advice) = advice {
        writeln!(stdout, "{advice}")?;
    }
    writeln!(stdout, "page  {}", args.out.display())?;
    Ok(())
}

fn committed() -> Result<Findings> {
    serde_json::from_str(COMMITTED).context("results/networks.json")
}

/// Compares the detectors on the given recordings, or else on the included ones. Returns advice for
/// the network that was given.
fn measured(args: &Args) -> Result<(Findings, Option<String>)> {
    let mut entries = chosen(&args.detector)?;
    for program in &args.exec {
        let entry = exec::entry(program)?;
        if entries.iter().any(|other| other.name == entry.name) {
            bail!("--exec {}: there is a detector `{}`", program.display(), entry.name);
        }
        entries.insert(entries.len().min(2), entry); // next to phi in the pictures
    }
    let set = |inputs: &[Input]| Set::of(inputs.iter().map(|it| it.trace.clone()).collect());
    let inputs = Input::open_all(&args.trace, &args.options)?;
    let known = if inputs.is_empty() { Set::of(Trace::included()?)? } else { set(&inputs)? };
    let others = Input::open_all(&args.elsewhere, &args.options)?;
    let elsewhere = set(&others)?;
    for doubt in inputs.iter().chain(&others).flat_map(|input| &input.doubts) {
        writeln!(io::stdout(), "{doubt}\n")?;
    }
    let results = compare(&entries, &known, &elsewhere)?;
    // One threshold for several networks would be too high for each of them.
    let advice = if args.trace.is_empty() || known.networks.len() > 1 {
        None
    } else {
        whatif::advice(&inputs, None, None).ok().map(|advice| whatif::in_words(&advice))
    };
    let defaults = defaults::measure(&entries, &known, &elsewhere)?;
    let kinds = kinds::measure(&entries, &results, [&known, &elsewhere])?;
    Ok((Findings { report: Report { results, defaults }, kinds }, advice))
}

/// Returns the detectors with these names, or all if there are no names. The fixed timeout always
/// comes first, because the others are compared with it.
fn chosen(names: &[String]) -> Result<Vec<Entry>> {
    let all = all();
    let is_named = |entry: &Entry, name: &String| {
        entry.name == *name
            || entry.known_as.as_ref().is_some_and(|it| it.eq_ignore_ascii_case(name))
    };
    if let Some(name) = names.iter().find(|name| !all.iter().any(|entry| is_named(entry, name))) {
        let known: Vec<&str> = all.iter().map(|entry| entry.name.as_str()).collect();
        bail!("unknown detector `{name}`. Choose from: {}", known.join(", "));
    }
    let is_chosen = |(place, entry): &(usize, Entry)| {
        *place == 0 || names.is_empty() || names.iter().any(|name| is_named(entry, name))
    };
    Ok(all.into_iter().enumerate().filter(is_chosen).map(|(_, entry)| entry).collect())
}

/// Returns the results as JSON, with one line for each detector and recording.
fn json(results: &Findings) -> Result<String> {
    let text = serde_json::to_string(results)?;
    Ok(text.replace("},{\"name\"", "},\n{\"name\"").replace("[{\"name\"", "[\n{\"name\"") + "\n")
}
