//! The command `whatif`: says what the defaults would have done on a recorded network, and what to
//! set instead.

mod agent;
mod library;
mod link;
mod outages;
mod presets;
mod words;

use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use serde::Serialize;

pub(crate) use self::library::false_alarms_after_a_quarter;
use self::library::{length_s, longest_silence, two_digits};
use self::link::Link;
use self::outages::Outage;
pub(crate) use self::words::in_words;
use crate::measure::Course;
use crate::output::{print_json, six_digits};
use crate::recording::{Input, Options};

/// The default of `--outage`.
const OUTAGE: Duration = Duration::from_secs(10);

const EXAMPLES: &str = "Examples:
  ping -D -w 3600 db-2 > ping.log                   # record for an hour
  phi-bench whatif ping.log
  phi-bench whatif *.txt.gz --alarms-per 1h --json";

/// Say whether the defaults suit my network, and what to set if not
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// Recordings of your network: from `phi trace`, ping or fping, or CSV
    #[arg(value_name = "FILE", required_unless_present = "trace")]
    files: Vec<PathBuf>,
    /// The same as FILE
    #[arg(long, value_name = "FILE", num_args = 1..)]
    trace: Vec<PathBuf>,
    /// For the library: allow one false alarm about a peer in this time [default: the longest
    /// time that can be promised]
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    alarms_per: Option<Duration>,
    /// A longer blackout is a real failure, which should be reported [default: 10s]
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    outage: Option<Duration>,
    /// Print one JSON document
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    options: Options,
}

/// The advice for a network.
#[derive(Serialize)]
pub(crate) struct Advice {
    /// Why a file may be misread. All the rest depends on that.
    doubts: Vec<String>,
    /// The total length of the recordings, and their longest period (s).
    length_s: f64,
    period_s: f64,
    /// The longest silence, and the longest one that is not an outage (s).
    longest_silence_s: f64,
    ordinary_silence_s: f64,
    outages: Vec<Outage>,
    /// Lines for the agent's settings file.
    settings: String,
    agent: agent::Advice,
    peers: presets::Advice,
    #[serde(flatten)]
    library: library::Advice,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let inputs = Input::open_all(&[&args.files[..], &args.trace].concat(), &args.options)?;
    let advice = advice(&inputs, args.alarms_per, args.outage)?;
    let mut stdout = io::stdout().lock();
    if args.json {
        return print_json(&mut stdout, &advice);
    }
    Ok(writeln!(stdout, "{}", in_words(&advice))?)
}

pub(crate) fn advice(
    inputs: &[Input],
    alarms_per: Option<Duration>,
    outage: Option<Duration>,
) -> Result<Advice> {
    let outage = outage.unwrap_or(OUTAGE);
    let (mut courses, mut outages) = (Vec::new(), Vec::new());
    for Input { trace, silence_at_end, .. } in inputs {
        courses.push(Course::new(outages::without(trace, outage, &mut outages))?);
        if *silence_at_end > outage {
            let (start_s, length_s) = (length_s(trace), silence_at_end.as_secs_f64());
            outages.push(Outage { recording: trace.name.clone(), start_s, length_s });
        }
    }
    let link = Link::worst(courses.iter().zip(inputs.iter().map(|input| input.shortest_delay)));
    let seconds = |time: Option<Duration>| six_digits(time.unwrap_or_default().as_secs_f64());
    let ordinary_silence_s = seconds(courses.iter().map(|it| longest_silence(&it.trace)).max());
    for course in &mut courses {
        course.trace.period = two_digits(course.trace.period);
    }
    let peers = presets::Advice::find(&courses)?;
    let library = library::Advice::find(&courses, alarms_per)?;
    let agent = agent::Advice::find(&link)?;
    let traces = || inputs.iter().map(|input| &input.trace);
    Ok(Advice {
        doubts: inputs.iter().flat_map(|input| input.doubts.clone()).collect(),
        length_s: six_digits(traces().map(length_s).sum()),
        period_s: seconds(traces().map(|trace| trace.period.into()).max()),
        longest_silence_s: seconds(traces().map(longest_silence).max()),
        ordinary_silence_s,
        outages,
        settings: agent.settings(),
        agent,
        peers,
        library,
    })
}

fn parse_time(text: &str) -> Result<Duration, String> {
    let time = humantime::parse_duration(text).map_err(|error| error.to_string())?;
    if time.is_zero() { Err("the time must be longer than 0".to_owned()) } else { Ok(time) }
}
