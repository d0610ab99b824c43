//! The one reader for recordings: recognises the format of a file, and returns its arrivals.

use std::io::{self, BufRead, Write as _};
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use phi_core::model::Nanos;

use super::arrival::Arrival;
use super::lines::Lines;
use super::log::{Kind, Log};
use super::native::{self, Header, Native};
use super::options::Options;
use super::series::{Counts, series};
use super::transit::Transit;
use super::{BEATS_MAX, ping, table};

/// The arrivals in one file.
pub(crate) struct Reader<'a> {
    source: String,
    header: Header,
    log: Log,
    /// `None` for a file in our format that needed no repair.
    counts: Option<Counts>,
    /// The part of a file in our format that does not fit into memory.
    rest: Option<Native<'a>>,
    /// How many arrivals were returned, their highest number, and the line of the last one.
    taken: usize,
    highest: Option<u64>,
    line: u32,
}

/// One line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Line {
    pub(crate) arrival: Arrival,
    /// Whether its number is higher than all previous ones. If not, the heartbeat was overtaken.
    pub(crate) is_newest: bool,
    /// The delay as the file states it. [`Reader::transit`] knows what it means.
    pub(crate) delay_ns: i64,
}

impl<'a> Reader<'a> {
    /// Opens the file at `path`.
    pub(crate) fn open(path: &Path, options: &Options) -> Result<Reader<'static>> {
        Reader::start(Lines::open(path)?, options)
    }

    /// Reads from `reader`. Errors call it `source`.
    pub(crate) fn of(reader: impl BufRead + 'a, source: &str) -> Result<Self> {
        Self::start(Lines::of(reader, source)?, &Options::default())
    }

    /// Reads `lines` in the format that their start shows.
    pub(crate) fn start(mut lines: Lines<'a>, options: &Options) -> Result<Self> {
        if native::is_recording(&lines) {
            return Self::of_native(Native::new(lines), options.period);
        }
        let mut log = Log::default();
        if !options.names_columns() && ping::is_log(&lines) {
            ping::read(&mut lines, options, &mut log)?;
        } else {
            table::read(&mut lines, options, Kind::Table, &mut log)?;
        }
        Self::of_log(log, lines.source(), options)
    }

    /// Repairs and sorts the heartbeats of `log`.
    pub(crate) fn of_log(mut log: Log, source: &str, options: &Options) -> Result<Self> {
        let counts =
            series(&mut log, options.period, options.pauses).with_context(|| source.to_owned())?;
        let header = Header {
            name: source.to_owned(),
            period: Nanos::new(counts.period_ns),
            losses_unknown: counts.lost.is_none(),
            doubts: std::mem::take(&mut log.doubts),
            ..Header::default()
        };
        Ok(Self { counts: Some(counts), ..Self::new(source, header, log) })
    }

    fn of_native(mut file: Native<'a>, period: Option<Nanos>) -> Result<Self> {
        let read_as = "a phi recording".to_owned();
        let mut log = Log { read_as, is_numbered: true, ..Log::default() };
        let is_full = |log: &Log| log.beats.len() as u64 > BEATS_MAX;
        while !is_full(&log)
            && let Some(beat) = file.next(&mut log)?
        {
            log.beats.push(beat);
        }
        let source = file.lines.source().to_owned();
        ensure!(!log.beats.is_empty(), "{source}: this file has no arrival");
        ensure!(
            log.beats.len() > 1,
            "{source}: there is only one arrival. At least two are needed"
        );
        let header = Header { period: period.unwrap_or(file.header.period), ..file.header.clone() };
        if file.is_regular {
            return Ok(Self { rest: Some(file), ..Self::new(&source, header, log) });
        }
        ensure!(!is_full(&log), too_long_to_repair(&file));
        let mut counts =
            series(&mut log, Some(header.period), None).with_context(|| source.clone())?;
        counts.lost = counts.lost.filter(|_| !header.losses_unknown);
        Ok(Self { counts: Some(counts), ..Self::new(&source, header, log) })
    }

    fn new(source: &str, header: Header, log: Log) -> Self {
        let source = source.to_owned();
        Self { source, header, log, counts: None, rest: None, taken: 0, highest: None, line: 0 }
    }

    pub(crate) const fn header(&self) -> &Header {
        &self.header
    }

    /// Returns what the conversion has counted, if there was one.
    pub(crate) const fn counts(&self) -> Option<Counts> {
        self.counts
    }

    /// Interprets the delays of some lines, if the file has delays.
    pub(crate) fn transit(&self, delays_ns: &[i64]) -> Option<Transit> {
        // A table drops its delays if they do not fit its times.
        if !self.log.has_delays || delays_ns.iter().all(|ns| *ns == 0) {
            None
        } else if self.log.has_round_trips {
            Some(Transit::of_round_trips(delays_ns))
        } else {
            Some(Transit::of_offsets(delays_ns))
        }
    }

    /// Returns for how long heartbeats were sent after the last arrival.
    pub(crate) fn silence_at_end(&self) -> Nanos {
        let lost = self.counts.map_or(0, |counts| counts.lost_at_end);
        let waited_ns = self.log.runs.last().map_or(0, |run| run.waited_ns);
        let unanswered_ns = self.header.period.get().saturating_mul(lost).saturating_add(waited_ns);
        Nanos::new(unanswered_ns.max(self.log.silence_at_end_ns))
    }

    /// Says in one line how the file was read.
    pub(crate) fn read_as(&self) -> String {
        let counts = self.counts.map_or_default(|counts| format!(": {counts}"));
        format!("{}{counts}", self.log.read_as)
    }

    /// Prints to standard error what is in doubt.
    pub(crate) fn warn_of_doubts(&self) {
        for doubt in &self.header.doubts {
            writeln!(io::stderr(), "phi-bench: warning: {}", doubt_in(&self.source, doubt)).ok();
        }
    }

    /// Says what was repaired or left out. Each line starts with the name of the file.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        self.log.warnings.lines().map(|warning| format!("{}: {warning}", self.source))
    }

    /// Prints to standard error what was repaired or left out.
    pub(crate) fn warn(&self) {
        for warning in self.warnings() {
            writeln!(io::stderr(), "phi-bench: warning: {warning}").ok();
        }
    }

    /// Returns the name of the file and the line of the last arrival.
    pub(crate) fn place(&self) -> String {
        format!("{}:{}", self.source, self.line)
    }

    /// Returns the next arrival, or `None` after the last. There are at least two.
    pub(crate) fn next(&mut self) -> Result<Option<Line>> {
        let mut beat = self.log.beats.get(self.taken).copied();
        if let (None, Some(file)) = (beat, &mut self.rest) {
            beat = file.next(&mut self.log)?;
            ensure!(file.is_regular, too_long_to_repair(file));
        }
        let Some(beat) = beat else { return Ok(None) };
        let is_newest = Some(beat.number) > self.highest;
        self.highest = self.highest.max(Some(beat.number));
        (self.taken, self.line) = (self.taken + 1, beat.line);
        Ok(Some(Line { arrival: native::arrival(&beat), is_newest, delay_ns: beat.delay_ns }))
    }
}

/// Returns a doubt about the file `source`, with the flags that settle it indented.
pub(super) fn doubt_in(source: &str, doubt: &str) -> String {
    format!("{source} may be misread: {}", doubt.replace('\n', "\n  "))
}

fn too_long_to_repair(file: &Native<'_>) -> String {
    let place = file.lines.place();
    format!("{place}: the limit for lines out of order is {BEATS_MAX} heartbeats. Split the file")
}
