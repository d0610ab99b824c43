//! `phi trace`: records when one member's heartbeats arrive at the local agent.
//!
//! `phi-bench` can replay the file.
//!
//! The format is described in `benches/traces/README.md`.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use phi_core::Timestamp;
use phi_node::ident::Incarnation;
use phi_node::internal::driver::clock;

use super::exit::Exit;
use super::signal::Signals;
use super::{SocketArg, connect};
use crate::api::arrivals::ArrivalView;
use crate::api::client::ApiClient;
use crate::settings::HumanDuration;

#[derive(Debug, clap::Args)]
pub(super) struct TraceArgs {
    /// Name or id of the member
    name: String,

    /// File to create; an existing file is not overwritten
    #[arg(long, value_name = "FILE")]
    out: PathBuf,

    /// Stop after this time [default: on Ctrl-C, or when the member restarts]
    #[arg(long = "for", value_name = "TIME")]
    length: Option<HumanDuration>,

    /// Stop after this number of heartbeats
    #[arg(long, value_name = "N")]
    count: Option<u64>,

    #[command(flatten)]
    socket: SocketArg,
}

pub(super) async fn run(args: &TraceArgs) -> Exit {
    match try_run(args).await {
        Ok(()) => Exit::Done,
        Err(exit) => exit,
    }
}

async fn try_run(args: &TraceArgs) -> Result<(), Exit> {
    if args.out.extension().is_some_and(|ending| ending == "gz") {
        let reason = "--out: the trace is plain text; remove `.gz`, and run gzip afterwards";
        return Err(Exit::Failed(reason.to_owned()));
    }
    let client = connect::client(&args.socket)?;
    let mut arrivals = client.arrivals(&args.name).await?;
    let mut signals = Signals::catch()?;
    let time_limit = tokio::time::sleep(args.length.map_or(Duration::MAX, |length| length.0));
    tokio::pin!(time_limit);
    let mut recording = Recording::create(args)?;
    let end = loop {
        if args.count.is_some_and(|count| recording.kept >= count) {
            break End::Ordered("all that were requested");
        }
        let view = tokio::select! {
            view = arrivals.next() => view?,
            signal = signals.next() => break End::Ordered(signal.as_str()),
            () = &mut time_limit => break End::Ordered("the time is up"),
        };
        match view {
            None => break End::Early(end_of_stream(&client, &args.name).await),
            Some(view) if !recording.record(&view)? => break End::Early("the member restarted"),
            Some(_) => {}
        }
    };
    recording.finish(end)
}

/// Why a recording has ended.
#[derive(Clone, Copy)]
enum End {
    /// The user wanted that. The agent has listened until now.
    Ordered(&'static str),
    /// No more heartbeats can be recorded.
    Early(&'static str),
}

/// Returns why the agent has stopped to report arrivals.
async fn end_of_stream(client: &ApiClient, name: &str) -> &'static str {
    match client.member(name).await {
        Err(_) => "the agent ended",
        Ok(member) if member.observed => "the file could not be written fast enough",
        Ok(_) => "the agent no longer watches this member",
    }
}

/// The file that is being written.
struct Recording<'a> {
    args: &'a TraceArgs,
    file: BufWriter<File>,
    first: Option<First>,
    last_written: Timestamp,
    kept: u64,
}

/// The first heartbeat, from which the numbers and times in the file are counted.
#[derive(Clone, Copy)]
struct First {
    number: u64,
    start: u64,
    interval: Duration,
    arrived: Timestamp,
}

impl<'a> Recording<'a> {
    /// Creates the file, so that a bad path is an error before the recording starts.
    fn create(args: &'a TraceArgs) -> Result<Self, Exit> {
        let file = File::create_new(&args.out).map_err(|error| failed(&args.out, &error))?;
        Ok(Self {
            args,
            file: BufWriter::new(file),
            first: None,
            last_written: clock::now(),
            kept: 0,
        })
    }

    /// Prints the result. Fewer heartbeats or less time than requested are an error. Without any
    /// heartbeat, the file is removed.
    fn finish(mut self, end: End) -> Result<(), Exit> {
        let Self { args: TraceArgs { name, out, count, length, .. }, kept, .. } = self;
        let (End::Ordered(why) | End::Early(why)) = end;
        if kept == 0 {
            let _file_is_empty = fs::remove_file(out);
            return Err(Exit::Failed(format!("no heartbeat of {name} arrived ({why})")));
        }
        let silence = clock::now() - self.last_written;
        let is_overdue = self.first.is_some_and(|first| silence > 2 * first.interval);
        if is_overdue && matches!(end, End::Ordered(_)) {
            self.write(&format!("# silence_at_end_ns: {}\n", silence.as_nanos()))?;
        }
        let out = out.display();
        if length.is_some() && matches!(end, End::Early(_)) {
            let reason = format!("{out}: {kept} heartbeats, but less time than requested ({why})");
            return Err(Exit::Failed(reason));
        }
        if let Some(count) = count.filter(|count| kept < *count) {
            let reason = format!("{out}: {kept} heartbeats instead of {count} ({why})");
            return Err(Exit::Failed(reason));
        }
        let _standard_error_is_closed = writeln!(io::stderr(), "{out}: {kept} heartbeats ({why})");
        Ok(())
    }

    /// Writes one arrival. Returns false if the member has restarted, because the numbers of its
    /// heartbeats begin again.
    fn record(&mut self, view: &ArrivalView) -> Result<bool, Exit> {
        let ArrivalView::Heartbeat { number, incarnation, interval_ns, mono_ns } = view else {
            return Ok(true);
        };
        let Incarnation { start, .. } = *incarnation;
        let arrived = mono_ns.0;
        if self.first.is_none() {
            self.write_header(*interval_ns)?;
        }
        let interval = Duration::from_nanos(*interval_ns);
        let first = *self.first.get_or_insert(First { number: *number, start, interval, arrived });
        if first.start != start {
            return Ok(false);
        }
        // The first heartbeat has overtaken this one, which would get a negative number.
        let Some(sequence) = number.checked_sub(first.number) else { return Ok(true) };
        let since = arrived.saturating_since(first.arrived).get();
        self.write(&format!("{sequence} {since}\n"))?;
        self.kept += 1;
        self.last_written = clock::now();
        Ok(true)
    }

    fn write_header(&mut self, interval_ns: u64) -> Result<(), Exit> {
        let name = &self.args.name;
        self.write(&format!(
            "# name: {name}\n# period_ns: {interval_ns}\n# origin: phi-agent {}, heartbeats of \
             {name} as the kernel received them\n# kind: own recording\n",
            env!("CARGO_PKG_VERSION")
        ))
    }

    /// Writes each line at once, so that a crash loses little.
    fn write(&mut self, text: &str) -> Result<(), Exit> {
        let written = self.file.write_all(text.as_bytes()).and_then(|()| self.file.flush());
        written.map_err(|error| failed(&self.args.out, &error))
    }
}

fn failed(out: &Path, error: &io::Error) -> Exit {
    Exit::Failed(format!("cannot write {}: {error}", out.display()))
}
