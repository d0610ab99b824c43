//! The command `report`: compares detectors and shows the results on one HTML page that loads no
//! other files.
//!
//! Without recordings, it draws the committed results.

#[cfg(test)]
mod accrual;
mod age;
mod bars;
mod chart;
mod colours;
mod defaults;
#[cfg(test)]
mod documents;
mod headline;
mod kind_tables;
mod kinds;
mod names;
mod page;
mod restarts;
mod scale;
mod scatter;
mod scheduled;
mod table;
mod tables;
mod tuning;

use std::io::{self, IsTerminal as _, Write};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use phi_bench::results::{Recording, Report, Results};
use serde::{Deserialize, Serialize};

use self::headline::{Headline, PHI, Ratios};
use self::scheduled::Scheduled;
use crate::compare::{Comparison, Judged, compare, promises};
use crate::course::Course;
use crate::detectors::{Entry, all};
use crate::networks::Set;
use crate::outages::{limit, limits_in_words, parse_time};
use crate::output::{keep_inputs, write_file};
use crate::recording::{Input, Options, Trace};
use crate::{exec, whatif};

/// The results in the documents: thresholds chosen on the known recordings, and tried on others.
const COMMITTED: &str = include_str!("../../results/networks.json");

const EXAMPLES: &str = "Examples:
  phi-bench report                           # plot the built-in results
  phi-bench report --trace db-2.txt          # compare detectors on your network
  phi-bench report --exec ./mine.py          # add your own detector";

/// Compare failure detectors in an HTML report, and suggest a threshold for your network
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// Recordings to tune the thresholds on: from `phi trace`, ping or fping, or CSV
    #[arg(long, value_name = "FILE", num_args = 1..)]
    trace: Vec<PathBuf>,
    /// Held-out recordings to evaluate those thresholds on
    #[arg(long, value_name = "FILE", num_args = 1.., requires = "trace")]
    elsewhere: Vec<PathBuf>,
    /// Add your own detector: a program that reads heartbeats and prints timeouts
    #[arg(long, value_name = "PROGRAM", num_args = 1..)]
    exec: Vec<PathBuf>,
    /// Compare only these detectors with the fixed timeout
    #[arg(long, value_name = "NAME", num_args = 1..)]
    detector: Vec<String>,
    /// Treat a longer gap as a real outage, so that reporting it is not a false positive [default:
    /// 10s, and at least three periods]
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    outage: Option<Duration>,
    /// Where to write the report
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
    /// Chen's metrics and the line of each detector.
    #[serde(default)]
    judged: Vec<Judged>,
    /// Which figures of `report` and `judged` are unfair, and the fair ones.
    #[serde(default)]
    scheduled: Scheduled,
    /// The defaults on generated crash loops.
    #[serde(default)]
    restarts: Vec<restarts::Restarts>,
    /// The value of `--outage` (s). Its default can be higher for the slower recordings.
    #[serde(default)]
    outage_s: f64,
    #[serde(skip)]
    outage_max_s: f64,
    /// The headline if outages count as false alarms. Empty if its recordings have none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    without_outage_rule: Vec<Ratios>,
    /// Whether the recordings are the user's own.
    #[serde(skip)]
    is_own: bool,
}

/// What the page says besides its pictures and tables.
#[derive(Default, Serialize)]
struct Words {
    answer: String,
    doubts: Vec<String>,
    /// What was repaired or left out of the recordings. The terminal gets this while they are read.
    warnings: Vec<String>,
    notes: Vec<String>,
    /// For the person whose network was recorded.
    advice: Option<whatif::Summary>,
    /// Whether the advice is missing because the user's recordings are of several networks.
    has_several_networks: bool,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    for out in args.save.iter().chain([&args.out]) {
        keep_inputs(out, args.trace.iter().chain(&args.elsewhere).chain(&args.exec))?;
    }
    let is_measured = args.outage.is_some()
        || !(args.trace.is_empty() && args.exec.is_empty() && args.detector.is_empty());
    let (findings, words) =
        if is_measured { measured(args)? } else { (committed()?, Words::default()) };
    let words =
        Words { answer: Headline::of(&findings).answer(), notes: notes(&findings), ..words };
    if let Some(path) = &args.save {
        write_file(path, json(&findings)?)?;
    }
    write_file(&args.out, page::page(&findings, &words)?)?;
    let mut stdout = io::stdout().lock();
    if stdout.is_terminal() {
        print_summary(&mut stdout, &words)?;
    } else {
        print_all(&mut stdout, &findings, &words)?;
    }
    writeln!(stdout, "page  {}", args.out.display())?;
    Ok(())
}

/// Prints what fits on the screen of a terminal. The page has the tables.
fn print_summary(out: &mut impl Write, words: &Words) -> io::Result<()> {
    let advice = words.advice.iter().map(|advice| &advice.answer);
    for paragraph in words.doubts.iter().chain(advice).chain(&words.notes).chain([&words.answer]) {
        writeln!(out, "{paragraph}\n")?;
    }
    Ok(())
}

fn print_all(out: &mut impl Write, findings: &Findings, words: &Words) -> io::Result<()> {
    let change = words.advice.iter().flat_map(|advice| &advice.change);
    for paragraph in words.doubts.iter().chain(change).chain([&words.answer]).chain(&words.notes) {
        writeln!(out, "{paragraph}\n")?;
    }
    for table in tables::tables(findings, true) {
        writeln!(out, "{}\n{}\n\n{}", table.title, table.about, table.markdown())?;
    }
    if let Some(advice) = &words.advice {
        writeln!(out, "{}", advice.text)?;
    }
    Ok(())
}

/// Says what the figures leave out.
fn notes(findings: &Findings) -> Vec<String> {
    let results = &findings.report.results;
    let count = tables::outages(&results.known) + tables::outages(&results.elsewhere);
    let outages = (count > 0).then(|| {
        format!(
            "Outages: {count}. A blackout of more than {} is a real failure, not a false alarm \
             (see --outage).",
            limits_in_words([findings.outage_s, findings.outage_max_s.max(findings.outage_s)])
        )
    });
    let short =
        results.known.iter().chain(&results.elsewhere).filter(|it| it.rarest_rate.is_none());
    let short: Vec<&str> = short.map(|recording| recording.name.as_str()).collect();
    let short = (!short.is_empty()).then(|| {
        format!(
            "Much shorter than the others, and so not in the answer or in any mean: {}.",
            short.join(", ")
        )
    });
    outages.into_iter().chain(short).collect()
}

fn committed() -> Result<Findings> {
    serde_json::from_str(COMMITTED).context("results/networks.json")
}

/// Compares the detectors on the given recordings, or else on the included ones.
fn measured(args: &Args) -> Result<(Findings, Words)> {
    let mut entries = entries(args)?;
    let outage = args.outage;
    let set = |inputs: &[Input]| -> Result<Vec<Course>> {
        inputs.iter().map(|input| Course::of(input, outage)).collect()
    };
    let inputs = Input::open_all(&args.trace, &args.options)?;
    let is_own = !inputs.is_empty();
    let prepare = |trace: Trace| {
        let limit = limit(outage, &trace);
        Course::new(trace, limit)
    };
    let included = || Trace::included()?.into_iter().map(prepare).collect();
    let known = Set::new(if is_own { set(&inputs) } else { included() }?)?;
    let others = Input::open_all(&args.elsewhere, &args.options)?;
    let elsewhere = Set::new(set(&others)?)?;
    let mut findings = Findings::of(&entries, &known, &elsewhere)?;
    let limits = known.courses.iter().chain(&elsewhere.courses).map(|course| course.outage);
    findings.outage_s = limits.clone().min().unwrap_or_default().as_secs_f64();
    findings.outage_max_s = limits.max().unwrap_or_default().as_secs_f64();
    findings.report.results.whatif = promises([&known, &elsewhere]);
    findings.report.defaults = defaults::measure(&entries, &known, &elsewhere)?;
    findings.restarts = defaults::in_crash_loops(&entries)?;
    let judged = if others.is_empty() { &known } else { &elsewhere };
    if judged.courses.iter().any(|course| course.outages().next().is_some()) {
        // The headline needs only the fixed timeout and its rival.
        let subject = Headline::of(&findings).name().to_owned();
        entries
            .retain(|entry| entry.name == "constant" || entry.known_as.as_ref() == Some(&subject));
        let courses = judged.courses.iter().map(|it| Course::new(it.trace.clone(), Duration::MAX));
        let without =
            Findings::of(&entries, &Set::new(courses.collect::<Result<_>>()?)?, &Set::default())?;
        findings.without_outage_rule = Headline::of(&without).ratios();
    }
    // One threshold for several networks would be too high for each of them.
    let has_several_networks = is_own && known.networks.len() > 1;
    let advice = (is_own && !has_several_networks).then(|| whatif::advice(&inputs, None, outage));
    let advice = advice.and_then(Result::ok);
    let doubts_of =
        |inputs: &[Input]| inputs.iter().flat_map(|input| input.doubts.clone()).collect();
    // The advice has the doubts of its recordings, and adds its own.
    let own_doubts = advice.as_ref().map_or_else(|| doubts_of(&inputs), |it| it.doubts.clone());
    let doubts = [own_doubts, doubts_of(&others)].concat();
    let advice = advice.as_ref().map(whatif::Summary::of);
    let all = || inputs.iter().chain(&others);
    let warnings = all().flat_map(|input| input.warnings.clone()).collect();
    let words = Words { doubts, warnings, advice, has_several_networks, ..Words::default() };
    Ok((Findings { is_own, ..findings }, words))
}

/// Returns the held-out recordings if there are any, or else the known ones.
fn judged_recordings(results: &Results) -> &[Recording] {
    if results.elsewhere.is_empty() { &results.known } else { &results.elsewhere }
}

impl Findings {
    /// Compares the detectors on both sets, and on each kind of network.
    fn of(entries: &[Entry], known: &Set, elsewhere: &Set) -> Result<Self> {
        let Comparison { results, judged } = compare(entries, known, elsewhere)?;
        let kinds = kinds::measure(entries, &results, [known, elsewhere])?;
        let report = Report { results, defaults: Vec::new() };
        Ok(Self {
            report,
            kinds,
            judged,
            scheduled: Scheduled::measure(entries, known, elsewhere)?,
            restarts: Vec::new(),
            outage_s: 0.0,
            outage_max_s: 0.0,
            without_outage_rule: Vec::new(),
            is_own: false,
        })
    }
}

/// Returns the detectors to compare. The user's own ones come after the fixed timeout and phi, so
/// that the pictures show them.
fn entries(args: &Args) -> Result<Vec<Entry>> {
    let mut names = args.detector.clone();
    if !names.is_empty() && !args.exec.is_empty() {
        names.push(PHI.to_owned());
    }
    let mut entries = chosen(&names)?;
    for (place, program) in (2..).zip(&args.exec) {
        let entry = exec::entry(program)?;
        if entries.iter().any(|other| other.name == entry.name) {
            bail!("--exec {}: there is a detector `{}`", program.display(), entry.name);
        }
        entries.insert(place.min(entries.len()), entry);
    }
    Ok(entries)
}

/// Returns the detectors with these names, or all if there are no names. The fixed timeout always
/// comes first, because the others are compared with it.
fn chosen(names: &[String]) -> Result<Vec<Entry>> {
    let all = all();
    let is_named = |entry: &Entry, name: &String| {
        entry.name == *name
            || crate::detectors::family(&entry.name).eq_ignore_ascii_case(name)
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
