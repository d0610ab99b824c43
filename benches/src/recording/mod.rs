//! Recorded arrivals of heartbeats, and the readers for all supported formats.
//!
//! [`reader`] recognises the format. [`native`], [`ping`], [`table`] and [`keyed`] parse [`lines`]
//! into a [`log`]. [`series`] turns that into arrivals, after [`repair`] has undone restarts, wraps
//! and clock steps, and [`sleep`] and [`pace`] the pauses of the prober. [`rows`] accounts for
//! every column of a table.

mod arrival;
mod binary;
mod capture;
mod cells;
mod clock;
mod coarse;
mod columns;
pub(crate) mod decimal;
mod delays;
pub(crate) mod fields;
mod foreign;
mod fractions;
mod hosts;
mod json;
mod keyed;
pub(crate) mod lines;
pub(crate) mod log;
mod losses;
mod mixed;
mod names;
mod native;
mod numbers;
mod options;
mod pace;
mod pairs;
pub(crate) mod ping;
mod ping_hosts;
mod ping_line;
mod profile;
pub(crate) mod reader;
mod repair;
mod roles;
mod rows;
pub(crate) mod series;
mod sleep;
mod split_stamp;
pub(crate) mod table;
mod transit;
mod trend;
mod unused;
mod windows;
pub(crate) mod writer;
mod zones;

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use phi_core::model::Nanos;

pub(crate) use self::arrival::Arrival;
pub(crate) use self::native::Header;
pub(crate) use self::options::Options;
use self::reader::{Reader, doubt_in};
pub(crate) use self::transit::Transit;

/// The highest number of arrivals in memory, and the limit for sequence numbers. This is enough for
/// 11 hours at 10 ms.
pub(crate) const BEATS_MAX: u64 = 4_000_000;

/// The recordings that are part of the program, so that it needs no files.
const INCLUDED: &[(&str, &[u8])] = &[
    ("veth_cpu_50ms", include_bytes!("../../traces/veth_cpu_50ms.txt.gz")),
    ("veth_loss10_100ms", include_bytes!("../../traces/veth_loss10_100ms.txt.gz")),
    ("veth_lossburst_10ms", include_bytes!("../../traces/veth_lossburst_10ms.txt.gz")),
    ("veth_qtcp_10ms", include_bytes!("../../traces/veth_qtcp_10ms.txt.gz")),
    ("veth_qudp_100ms", include_bytes!("../../traces/veth_qudp_100ms.txt.gz")),
    ("veth_mixed_100ms", include_bytes!("../../traces/veth_mixed_100ms.txt.gz")),
    ("veth_starve_20ms", include_bytes!("../../traces/veth_starve_20ms.txt.gz")),
    ("veth_quota_100ms", include_bytes!("../../traces/veth_quota_100ms.txt.gz")),
    ("veth_pause_10ms", include_bytes!("../../traces/veth_pause_10ms.txt.gz")),
];

/// The arrivals of one sender's heartbeats at one observer.
#[derive(Clone, Debug)]
pub(crate) struct Trace {
    pub(crate) name: String,
    /// What is wrong with the network, in words.
    pub(crate) kind: String,
    /// The nominal time between two heartbeats, 1 ns to 2⁵⁰ ns.
    pub(crate) period: Nanos,
    /// In order of time and of sequence numbers, which start at 0. A heartbeat is omitted if a
    /// newer one arrived before it.
    pub(crate) arrivals: Vec<Arrival>,
}

/// A recording of the user, with what its file says beyond the arrivals.
pub(crate) struct Input {
    pub(crate) trace: Trace,
    /// `None` if the file has no delays.
    pub(crate) transit: Option<Transit>,
    /// For how long heartbeats were sent after the last arrival.
    pub(crate) silence_at_end: Duration,
    /// Why the file may be misread, each with the flags that settle it.
    pub(crate) doubts: Vec<String>,
    /// What was repaired or left out.
    pub(crate) warnings: Vec<String>,
}

impl Input {
    /// Reads `files`, and says on standard error how.
    pub(crate) fn open_all(files: &[PathBuf], options: &Options) -> Result<Vec<Self>> {
        let open = |file: &PathBuf| {
            let mut reader = Reader::open(file, options)?;
            writeln!(io::stderr(), "{}: read as {}", file.display(), reader.read_as()).ok();
            reader.warn();
            let (source, doubts) = (file.display().to_string(), reader.header().doubts.iter());
            // The terminal has these in its line about the format.
            let twice = reader.counts().map(|counts| counts.twice).filter(|twice| *twice > 0);
            let duplicates =
                twice.map(|twice| format!("{source}: {twice} duplicates are left out"));
            let doubts = doubts.map(|doubt| doubt_in(&source, doubt)).collect();
            let warnings = reader.warnings().chain(duplicates).collect();
            let silence_at_end = reader.silence_at_end().into();
            let (trace, transit) = Trace::read_with_transit(&mut reader)?;
            Ok(Self { trace, transit, silence_at_end, doubts, warnings })
        };
        files.iter().map(open).collect()
    }
}

impl Trace {
    /// Returns the included recordings: first the quiet one, then the others by their faults.
    pub(crate) fn included() -> Result<Vec<Self>> {
        INCLUDED.iter().map(|(name, bytes)| Self::read(Reader::of(*bytes, name)?)).collect()
    }

    /// Reads the recording in a file, plain or gzip.
    #[cfg(test)]
    pub(crate) fn open(path: &std::path::Path) -> Result<Self> {
        Self::read(Reader::open(path, &Options::default())?)
    }

    fn read(mut reader: Reader<'_>) -> Result<Self> {
        Ok(Self::read_with_transit(&mut reader)?.0)
    }

    /// Also returns the delay of each arrival, if the file has delays.
    fn read_with_transit(reader: &mut Reader<'_>) -> Result<(Self, Option<Transit>)> {
        let header = reader.header();
        let (name, kind, period) = (header.name.clone(), header.kind.clone(), header.period);
        let mut arrivals: Vec<Arrival> = Vec::new();
        let mut delays_ns: Vec<i64> = Vec::new();
        let mut first = None;
        while let Some(line) = reader.next()? {
            let Arrival { sequence: number, at } = line.arrival;
            // Heartbeats before the first arrival were not lost. The recording had not started.
            let sequence = number.saturating_sub(*first.get_or_insert(number));
            ensure!(
                sequence < BEATS_MAX,
                "{}: sequence {number} is {BEATS_MAX} or more above the first. Split the trace \
                 into shorter ones",
                reader.place()
            );
            if line.is_newest {
                arrivals.push(Arrival { sequence, at });
                delays_ns.push(line.delay_ns);
            }
        }
        Ok((Self { name, kind, period, arrivals }, reader.transit(&delays_ns)))
    }
}

/// Returns a reader for each included recording whose name is wanted.
pub(crate) fn included_readers(
    is_wanted: impl Fn(&str) -> bool,
) -> impl Iterator<Item = Result<Reader<'static>>> {
    INCLUDED.iter().filter(move |it| is_wanted(it.0)).map(|(name, bytes)| Reader::of(*bytes, name))
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::write::GzEncoder;
    use phi_core::Timestamp;

    use super::*;

    const HEADER: &str = "# name: t\n# period_ns: 10\n# kind: test\n";

    fn read(text: &str) -> Result<Trace> {
        Trace::read(Reader::of(text.as_bytes(), "t.txt")?)
    }

    fn error(text: &str) -> String {
        format!("{:#}", read(text).expect_err("must be refused"))
    }

    /// Goal: plain and compressed files give the same recording. Heartbeats that were overtaken are
    /// omitted.
    #[test]
    fn a_trace_is_read_plain_and_compressed() {
        let text = format!("{HEADER}# a remark\n0 0\n2 21\n1 22\n3 30");
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        gzip.write_all(text.as_bytes()).expect("in memory");
        let gzip = gzip.finish().expect("in memory");
        let read_gzip = |bytes| Trace::read(Reader::of(bytes, "t.gz")?);
        for trace in [read(&text), read_gzip(&gzip[..])] {
            let trace = trace.expect("legal");
            let arrivals = trace.arrivals.iter().map(|a| (a.sequence, a.at.as_nanos()));
            assert_eq!(arrivals.collect::<Vec<_>>(), [(0, 0), (2, 21), (3, 30)]);
            assert_eq!((trace.name.as_str(), trace.kind.as_str()), ("t", "test"));
            assert_eq!(trace.period, Nanos::new(10));
        }
        let cut = read_gzip(&gzip[..gzip.len() - 9]).expect_err("cut off");
        assert!(format!("{cut:#}").starts_with("t.gz:"), "{cut:#}");
    }

    /// Goal: errors name the file and the line, and wrong numbers in a file cannot use up memory.
    #[test]
    fn errors_name_file_and_line() {
        let long = "9".repeat(9_000);
        for (line, wrong) in [
            ("0", "expected"),
            ("x 5", "sequence `x`"),
            ("1 -5", "arrival `-5`"),
            ("4000000 5", "above the first"),
            ("1 NaN", "arrival `NaN`"),
            ("# period_ns: 5", "after the first arrival"),
            ("99999999999999999999 5", "sequence"),
            ("1 9999999999999999", "13 days"),
            (long.as_str(), "longer than"),
            ("1 5\u{1b}[2Jx", "arrival `5x`"),
        ] {
            let error = error(&format!("{HEADER}0 4\n{line}\n"));
            assert!(error.starts_with("t.txt:5: ") && error.contains(wrong), "{line}: {error}");
        }
    }

    /// Goal: a file that unpacks to a huge size is rejected at its first wrong line, without
    /// unpacking the rest.
    #[test]
    fn a_zip_bomb_is_rejected_early() {
        let packed = |bytes: &[u8]| {
            let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
            gzip.write_all(bytes).expect("in memory");
            gzip.finish().expect("in memory")
        };
        // A gzip file can have many parts, so one is packed and then repeated.
        let gzip = [packed(HEADER.as_bytes()), packed(&[b'0'; 8_192]).repeat(8_192)].concat();
        let wrong = Reader::of(&gzip[..], "bomb.gz").map(|_| ()).expect_err("must be refused");
        assert!(
            format!("{wrong:#}").starts_with("bomb.gz:4: the line is longer than"),
            "{wrong:#}"
        );
        let blank = Reader::of(io::BufReader::new(io::repeat(b'\n')), "endless").map(|_| ());
        assert!(blank.expect_err("must be refused").to_string().contains("2 million lines"));
    }

    /// Goal: a written recording can be read again, plain and compressed. A name with a line break
    /// cannot break the header.
    #[test]
    fn written_traces_can_be_read() {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let period = Nanos::new(10);
        let header = Header { name: "a\n5 5".into(), period, ..Default::default() };
        for file in ["t.txt", "sub/t.txt.gz"] {
            let path = folder.path().join(file);
            let mut writer = writer::Writer::create(&path, &header).expect("writable");
            let arrivals = [(3, 0), (4, 12), (6, 35)]
                .map(|(sequence, at)| Arrival { sequence, at: Timestamp::from_nanos(at) });
            for arrival in arrivals {
                writer.push(arrival).expect("writable");
            }
            assert!(!path.exists(), "not before it is complete");
            writer.finish().expect("writable");
            let trace = Trace::open(&path).expect("legal");
            assert_eq!((trace.name.as_str(), trace.period), ("a 5 5", period));
            let numbers = trace.arrivals.iter().map(|arrival| arrival.sequence);
            assert_eq!(numbers.collect::<Vec<_>>(), [0, 1, 3], "from the first on");
            assert!(trace.arrivals.iter().map(|a| a.at).eq(arrivals.iter().map(|a| a.at)));
        }
    }

    /// Goal: if a part of the file is missing, the error names it.
    #[test]
    fn errors_name_missing_parts() {
        assert!(error("# name: t\n0 0\n").contains("period_ns"));
        assert!(error("# period_ns: 10\n0 0\n").contains("name"));
        assert!(error(HEADER).contains("no arrival"));
        assert!(error("").contains("empty"));
        assert!(error(&format!("{HEADER}0 0\n")).contains("one arrival"));
        assert!(error("# name: t\n# period_ns: 0\n0 0\n1 1\n").starts_with("t.txt:2: period_ns 0"));
    }

    /// Goal: the included recordings are complete, and have the names of their files.
    #[test]
    fn included_traces_are_valid() {
        for (trace, (name, _)) in Trace::included().expect("legal").iter().zip(INCLUDED) {
            assert_eq!(&trace.name, name);
            assert!(trace.arrivals.len() > 3_000, "{name}");
        }
    }
}
