//! The command `traces import`: converts arrivals from other formats.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use clap::ValueEnum;
use phi_core::model::Nanos;
use serde::Serialize;

use super::datasets::{DATA_SETS, DataSet};
use crate::output::{keep_inputs, print_json};
use crate::recording::lines::Lines;
use crate::recording::log::{Kind, Log};
use crate::recording::reader::Reader;
use crate::recording::series::Counts;
use crate::recording::writer::Writer;
use crate::recording::{Header, Options, ping, table};

const EXAMPLES: &str = "Examples:
  # columns by name; without sequence numbers, the lines are numbered
  phi-bench traces import csv log.csv --sequence seq --arrival time --unit ms --out my.txt.gz
  # ping -D -i 0.2 192.0.2.1 > ping.log
  phi-bench traces import ping ping.log --out office.txt.gz
  # a published data set; `phi-bench traces list` shows where it is
  phi-bench traces import cicv5g v2v_info-01.txt --out cicv5g_10ms_n78_r1.txt.gz

`whatif`, `report` and `traces show` can also read CSV files and ping logs directly.";

/// Convert heartbeat arrival times from another format into a recording
#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// The format of the files
    #[arg(value_enum)]
    format: Format,
    /// The files, plain or gzip; several files are joined in this order
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Where to write the recording; compressed if the name ends in `.gz`
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// The name of the recording [default: the name of the new file]
    #[arg(long)]
    name: Option<String>,
    /// A short description of the network or its fault
    #[arg(long, value_name = "WORDS")]
    kind: Option<String>,
    /// The source of the recording, to be stored in its header
    #[arg(long, value_name = "WORDS")]
    origin: Option<String>,
    /// Print one JSON document instead of one line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    options: Options,
}

/// The format of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Format {
    /// A table with one line for each heartbeat
    Csv,
    /// The output of `ping` or `fping`, preferably with -D
    Ping,
    /// A run of the data set CICV5G
    Cicv5g,
    /// A log of the data set mmsys24-starlink-livestreaming-data
    Starlink,
    /// A day of the data set `FjordLink`, converted to CSV
    Fjordlink,
    /// The sensor stream of the data set vnc2024-recordings
    Vnc2024,
}

/// The result of an import.
#[derive(Serialize)]
struct Done<'a> {
    out: &'a Path,
    name: &'a str,
    #[serde(flatten)]
    counts: Counts,
}

pub(super) fn run(args: &Args) -> Result<()> {
    let data_set = args.format.data_set();
    keep_inputs(&args.out, &args.files)?;
    let mut reader = read(args, data_set)?;
    reader.warn_of_doubts();
    reader.warn();
    let counts = reader.counts().unwrap_or_default();
    let header = Header {
        name: args.name.clone().unwrap_or_else(|| stem(&args.out)),
        kind: args.kind.clone().or_else(|| Some(data_set?.kind.to_owned())).unwrap_or_default(),
        origin: args.origin.clone().unwrap_or_else(|| origin(&args.files, data_set)),
        doubts: reader.header().doubts.iter().map(|doubt| for_header(doubt)).collect(),
        ..*reader.header()
    };
    let mut writer = Writer::create(&args.out, &header)?;
    while let Some(line) = reader.next()? {
        writer.push(line.arrival)?;
    }
    writer.finish()?;
    let mut stdout = io::stdout().lock();
    if args.json {
        let done = Done { out: &args.out, name: &header.name, counts };
        return print_json(&mut stdout, &done);
    }
    writeln!(stdout, "{}: {counts}", args.out.display())?;
    if let Some(data_set) = data_set {
        writeln!(
            stdout,
            "Licence: {}. Required credit: {}",
            data_set.licence, data_set.attribution
        )?;
    }
    Ok(())
}

fn read(args: &Args, data_set: Option<&DataSet>) -> Result<Reader<'static>> {
    let mut log = Log::default();
    let options = Options { is_joined: args.files.len() > 1, ..args.options.clone() };
    for file in &args.files {
        ensure!(
            !log.is_numbered,
            "{}: this file has its own sequence numbers, so it is a separate trace. Import it \
             alone",
            file.display()
        );
        let lines = &mut Lines::open(file)?;
        match (args.format, data_set) {
            (Format::Ping, _) => ping::read(lines, &args.options, &mut log)?,
            (_, Some(set)) => table::read(lines, &set.layout(), Kind::Published, &mut log)?,
            (_, None) => table::read(lines, &options, Kind::Table, &mut log)?,
        }
    }
    let period = args.options.period.or_else(|| data_set?.period_ns.map(Nanos::new));
    let shown = args.files.first().map_or_default(|file| file.display().to_string());
    Reader::of_log(log, &shown, &Options { period, ..options })
}

impl Format {
    /// Returns the published data set with this format, if there is one.
    fn data_set(self) -> Option<&'static DataSet> {
        let name = self.to_possible_value()?;
        DATA_SETS.iter().find(|data_set| data_set.format == name.get_name())
    }
}

/// Returns a doubt for the readers of the new recording, who cannot settle it with a flag.
fn for_header(doubt: &str) -> String {
    let what = doubt.lines().next().unwrap_or_default();
    format!("in the imported file, {what} Import it again: the warning names the flags.")
}

/// Returns the name of a file without `.txt` and `.gz`.
fn stem(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.trim_suffix(".gz").trim_suffix(".txt").to_owned()
}

fn origin(files: &[PathBuf], data_set: Option<&DataSet>) -> String {
    let names = files.iter().filter_map(|file| file.file_name());
    let names: Vec<_> = names.map(|name| name.to_string_lossy()).collect();
    let names = names.join(", ");
    data_set.map_or_else(
        || format!("imported from {names}"),
        |set| format!("{}, {names}; {}; {}", set.repository, set.licence, set.made),
    )
}

#[cfg(test)]
mod tests {
    use std::fs;

    use clap::Parser;

    use super::*;
    use crate::recording::Trace;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: Args,
    }

    /// Imports `text` with these arguments, and reads the new recording.
    fn imported(text: &str, arguments: &str) -> Result<Trace> {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let [input, out] = ["input", "made.txt.gz"].map(|name| folder.path().join(name));
        fs::write(&input, text).expect("writable");
        let (format, options) = arguments.split_once(' ').unwrap_or((arguments, ""));
        let paths = [input.display().to_string(), "--out".into(), out.display().to_string()];
        let options = options.split_whitespace().map(str::to_owned);
        let words =
            ["import".to_owned(), format.to_owned()].into_iter().chain(paths).chain(options);
        let line = Line::try_parse_from(words)?;
        let read = read(&line.args, line.args.format.data_set());
        run(&line.args).inspect_err(|_| assert!(!out.exists(), "nothing is left behind"))?;
        assert!(read.is_ok());
        Trace::open(&out)
    }

    fn pairs(trace: &Trace) -> Vec<(u64, u64)> {
        trace.arrivals.iter().map(|a| (a.sequence, a.at.as_nanos())).collect()
    }

    /// Goal: columns are found by name and by number, with quotes and in any unit.
    #[test]
    fn tables_are_read_by_their_columns() {
        let text = "n,\"when, there\",x\n5,10.5,a\n6,30.5,b\n8,70.25,c\n";
        for (arguments, period) in [("", 20_000_000), (" --period 1s", 1_000_000_000)] {
            let arguments = format!("csv --sequence n --arrival 2 --unit ms{arguments}");
            let trace = imported(text, &arguments).expect("legal");
            assert_eq!(pairs(&trace), [(0, 0), (1, 20_000_000), (3, 59_750_000)]);
            assert_eq!(trace.period, Nanos::new(period));
            assert_eq!(trace.name, "made");
        }
        let bare = "1;2\n2;4\n3;6\n";
        let trace = imported(bare, "csv --no-header --delimiter ; --arrival 2").expect("legal");
        assert_eq!(pairs(&trace), [(0, 0), (1, 2_000_000_000), (2, 4_000_000_000)]);
    }

    /// Goal: errors name the line of the table, and the columns that exist.
    #[test]
    fn errors_name_the_line_of_a_table() {
        let error = |text: &str, arguments: &str| {
            format!("{:#}", imported(text, arguments).expect_err("must be refused"))
        };
        let table = "seq,at\n1,5\n2,x\n";
        assert!(error(table, "csv --arrival at").contains("input:3: `x` is not a decimal number"));
        assert!(
            error(table, "csv --arrival time").contains("unknown column `time`. Columns: seq, at")
        );
        assert!(error(table, "csv").contains("--arrival"));
        assert!(error("seq,at\n1,NaN\n", "csv --arrival at").contains("input:2: `NaN`"));
        assert!(error("", "csv --arrival at").contains("too few"));
        assert!(error("a,b\n1\n", "csv --arrival b").contains("input:2: column 2 is missing"));
        assert!(error("1.5,2\n", "csv --no-header --sequence 1 --arrival 2").contains("`1.5`"));
    }

    /// Goal: the formats of all published data sets can be read.
    #[test]
    fn published_formats_are_read() {
        let cicv5g = "pub_time(ms) sub_time(ms) delay(ms) utmX(m)\n\
            1723188920442 1723188920484 42 329059.979\n1723188920496 1723188920513 17 32.1\n\
            1723188920551 1723188920567 16 32.1\n1723188920605 1723188920624 19 32.1\n";
        let trace = imported(cicv5g, "cicv5g").expect("legal");
        assert_eq!(pairs(&trace)[..3], [(0, 0), (1, 29_000_000), (2, 83_000_000)]);
        assert_eq!(
            (trace.period, trace.kind.as_str()),
            (Nanos::new(54_000_000), "5G cellular, driving")
        );
        let starlink = "100.0\t1\t97.4\n100.22\t2\t94.5\n100.44\t3\t-1\n100.66\t4\t122.0\n";
        let trace = imported(starlink, "starlink").expect("legal");
        assert_eq!(pairs(&trace), [(0, 0), (1, 217_100_000), (3, 684_600_000)]);
        let lidar = "0.000000,10320,0.000001\n0.002104,10320,2104.0\n0.003134,10320,1030.0\n\
            0.004210,10320,1076.000000\n";
        let trace = imported(lidar, "vnc2024").expect("legal");
        assert_eq!(pairs(&trace)[..3], [(0, 0), (1, 2_104_000), (2, 3_134_000)]);
        assert_eq!(trace.period, Nanos::new(1_076_000));
        let dish =
            "@timestamp\n2024-12-12T09:06:37.738616+01:00\n2024-12-12T09:06:38.740911+01:00\n";
        let trace = imported(dish, "fjordlink").expect("legal");
        assert_eq!(pairs(&trace), [(0, 0), (1, 1_002_295_000)]);
        assert_eq!(trace.period, Nanos::new(1_000_000_000));
    }

    /// Goal: a log of ping becomes a recording. If it has no time stamps, the period gives the
    /// times, by default 1 s.
    #[test]
    fn ping_is_read() {
        let log = "[10.0] 64 bytes from a: icmp_seq=1 ttl=5 time=3 ms\n\
            [10.2] 64 bytes from a: icmp_seq=2 ttl=5 time=3 ms\n\
            [10.6] 64 bytes from a: icmp_seq=4 ttl=5 time=3 ms\n";
        let trace = imported(log, "ping").expect("legal");
        assert_eq!(pairs(&trace), [(0, 0), (1, 200_000_000), (3, 600_000_000)]);
        let bare =
            "64 bytes from a: seq=0 ttl=5 time=3 ms\n64 bytes from a: seq=1 ttl=5 time=4 ms\n";
        for (arguments, second_ns) in [("ping", 1_001_000_000), ("ping --period 2s", 2_001_000_000)]
        {
            assert_eq!(pairs(&imported(bare, arguments).expect("legal")), [(0, 0), (1, second_ns)]);
        }
    }
}
