//! What a file says about heartbeats, before anything is repaired. All formats produce this.

use std::io::{self, Write as _};

use anyhow::{Context as _, Result, ensure};
use phi_core::model::Nanos;

use super::BEATS_MAX;
use super::lines::{Line, Lines};

/// The most text that is loaded (bytes).
const BYTES_MAX: usize = 1 << 30;

/// Progress is shown after each so many bytes. A line counts as at least [`LINE_COST`] bytes.
const PROGRESS_BYTES: usize = 32 << 20;
const LINE_COST: usize = 128;

/// The most runs in a file.
const RUNS_MAX: usize = 500_000;

/// A file with this many runs was written by a loop.
const LOOP_RUNS_MIN: usize = 10;

/// The most warnings that are shown for one file.
const WARNINGS_MAX: usize = 10;

/// The heartbeats of a file, in the order of its lines.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about a file")]
pub(crate) struct Log {
    /// How the file was read, in words.
    pub(super) read_as: String,
    pub(super) kind: Kind,
    pub(super) beats: Vec<Beat>,
    /// The runs that the file marks. Heartbeats before the first mark are a run, too.
    pub(super) runs: Vec<Run>,
    /// Whether the file numbers its heartbeats.
    pub(crate) is_numbered: bool,
    /// Whether the file says when heartbeats were sent.
    pub(super) has_sent: bool,
    /// Whether each arrival has its delay, so that the time of sending follows.
    pub(super) has_delays: bool,
    /// Whether those delays are whole: from one clock, and in a known unit.
    pub(super) has_round_trips: bool,
    /// Whether its times are numbers, which `--unit` applies to.
    pub(super) has_unit: bool,
    /// Whether the sender sends nothing while it waits for a reply, like the ping of Windows.
    pub(super) waits: bool,
    /// The period that the file states or implies.
    pub(super) period: Option<Nanos>,
    /// How long the recording went on after its last arrival, if the file says so.
    pub(super) silence_at_end_ns: u64,
    pub(super) warnings: Warnings,
    /// Why the file may be misread. The lines after the first name the flags that settle it.
    pub(super) doubts: Vec<String>,
}

/// What can be assumed about the lines of a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Rows can have any order.
    #[default]
    Table,
    /// Lines are in order of arrival, and the sender is also the receiver.
    Ping,
    /// A published data set. It has a fixed recipe, so that its results can be reproduced.
    Published,
}

/// One heartbeat. Flags take the place of options, because millions of these are in memory.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Beat {
    pub(super) number: u64,
    /// When it arrived, or when a lost one was sent. Only valid with `has_time`.
    pub(super) at_ns: i64,
    /// How long it travelled, or 0.
    pub(super) delay_ns: i64,
    pub(super) line: u32,
    pub(super) has_time: bool,
    pub(super) is_lost: bool,
}

/// One run of the program that wrote the file.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Run {
    /// The index of its first heartbeat.
    pub(super) start: usize,
    /// The number that the program gives to its first heartbeat.
    pub(super) first: Option<u64>,
    /// How many heartbeats were reported lost after the last arrival.
    pub(super) unanswered: u64,
    /// How long the program waited between those, beyond its period.
    pub(super) waited_ns: u64,
    pub(super) summary: Option<Summary>,
}

/// The counts that ping prints at its end.
#[derive(Clone, Copy, Debug)]
pub(super) struct Summary {
    pub(super) sent: u64,
    pub(super) received: u64,
    pub(super) line: u64,
}

/// What was repaired or left out.
#[derive(Debug, Default)]
pub(super) struct Warnings {
    shown: Vec<String>,
    more: u64,
}

impl Log {
    /// Adds the heartbeats that `parse` finds in `lines`.
    pub(super) fn read(
        &mut self,
        lines: &mut Lines<'_>,
        mut parse: impl FnMut(&mut Self, &Line) -> Result<Option<Beat>>,
    ) -> Result<()> {
        let (mut bytes, mut work) = (0, 0);
        while let Some(line) = lines.next()? {
            bytes += line.text.len();
            work += line.text.len().max(LINE_COST);
            let parsed = parse(self, line);
            if is_cut(line, &parsed, self.beats.last()) {
                self.warnings.cut(line);
                break;
            }
            let line = line.number as u32;
            match parsed.with_context(|| lines.place())? {
                Some(beat) => self.beats.push(Beat { line, ..beat }),
                None => lines.skip()?,
            }
            ensure!(
                self.beats.len() as u64 <= BEATS_MAX
                    && self.runs.len() <= RUNS_MAX
                    && bytes <= BYTES_MAX,
                "{}: the limit is {BEATS_MAX} heartbeats, {RUNS_MAX} runs or 1 GiB. Split the file",
                lines.place()
            );
            if work >= PROGRESS_BYTES {
                work = 0;
                self.show_progress(lines.source(), bytes);
            }
        }
        Ok(())
    }

    /// Shows how close a large file is to the limits. A compressed one does not show that itself.
    fn show_progress(&self, source: &str, bytes: usize) {
        let (beats, mib, mib_max) = (self.beats.len(), bytes >> 20, BYTES_MAX >> 20);
        let progress = format!("{beats} of at most {BEATS_MAX} heartbeats, {mib} of {mib_max} MiB");
        // This is only for people who wait. Standard error may be closed.
        writeln!(io::stderr(), "{source}: still reading: {progress}").ok();
    }

    pub(super) const fn is_loop(&self) -> bool {
        self.runs.len() >= LOOP_RUNS_MIN
    }

    /// Starts a run with the next heartbeat.
    pub(super) fn start_run(&mut self, first: Option<u64>) {
        self.runs.push(Run { start: self.beats.len(), first, ..Run::default() });
    }

    /// Adds a run that failed before its first probe. That counts as one lost probe.
    pub(super) fn add_lost_run(&mut self) {
        self.runs.push(Run { start: self.beats.len(), unanswered: 1, ..Run::default() });
    }
}

/// Returns whether `line` lacks its end, and is malformed or has lost digits.
pub(super) fn is_cut(line: &Line, parsed: &Result<Option<Beat>>, last: Option<&Beat>) -> bool {
    let Some(last) = last.filter(|_| line.may_be_cut) else { return false };
    match parsed {
        Ok(Some(beat)) => {
            (beat.has_time && beat.at_ns < last.at_ns && beat.number >= last.number)
                || (line.text.ends_with(&beat.number.to_string()) && beat.number < last.number / 5)
        }
        Ok(None) => false,
        Err(_) => true,
    }
}

impl Beat {
    pub(super) fn time_ns(&self) -> Option<i128> {
        self.has_time.then_some(self.at_ns.into())
    }

    pub(super) fn sent_ns(&self) -> Option<i128> {
        Some(self.time_ns()? - i128::from(self.delay_ns))
    }
}

impl Warnings {
    pub(super) fn add(&mut self, text: std::fmt::Arguments<'_>) {
        if self.shown.len() < WARNINGS_MAX {
            self.shown.push(text.to_string());
        } else {
            self.more += 1;
        }
    }

    pub(super) fn cut(&mut self, line: &Line) {
        self.add(format_args!("line {} is cut off, and was left out", line.number));
    }

    pub(super) fn lines(&self) -> impl Iterator<Item = String> {
        let more = (self.more > 0).then(|| format!("{} more warnings", self.more));
        self.shown.iter().cloned().chain(more)
    }
}
