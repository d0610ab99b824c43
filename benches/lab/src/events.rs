//! The log of events: what agents report about each other, with the time of each report.
//!
//! [`programs`](super::programs) parses the lines, and [`judge`](super::judge) evaluates the
//! reports.

use std::io::{self, BufRead, Read as _, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::Result;
use serde_json::json;

use crate::clock::{monotonic_ns, seconds};
use crate::names::node_name;

/// The longest line that is read (bytes).
const LINE_BYTES_MAX: u64 = 64 << 10;

/// The highest number of reports that are kept. When 254 agents see each other, they make a quarter
/// of it.
const REPORTS_MAX: usize = 1 << 18;

/// What one agent reported about another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Report {
    pub(crate) observer: u8,
    pub(crate) subject: u8,
    pub(crate) verdict: Verdict,
    /// When this process read it (ns, see [`monotonic_ns`]).
    pub(crate) at_ns: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Up,
    Suspect,
    Down,
    Left,
    /// The subject is alive, but the link to it or from it is broken.
    LinkFault,
}

/// A parsed line of an agent's output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Line {
    Report {
        subject: u16,
        verdict: Verdict,
    },
    /// An event that does not matter here.
    Other,
    Unreadable,
}

/// The parser for the lines of an agent.
pub(crate) type Parse = fn(&[u8]) -> Line;

/// The reports of all agents, in the order in which they were read.
#[derive(Debug, Default)]
pub(crate) struct EventLog(Mutex<Contents>);

#[derive(Debug, Default)]
struct Contents {
    reports: Vec<Report>,
    unreadable: usize,
    dropped: usize,
}

impl EventLog {
    /// Appends the lines of one agent until they end. This should run in a separate thread.
    pub(crate) fn follow(&self, observer: u8, parse: Parse, mut lines: impl BufRead) -> Result<()> {
        let mut line = Vec::new();
        loop {
            line.clear();
            if lines.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)? == 0 {
                return Ok(());
            }
            self.append(observer, monotonic_ns()?, parse(&line));
        }
    }

    fn append(&self, observer: u8, at_ns: u64, line: Line) {
        let mut contents = self.contents();
        match line {
            Line::Report { .. } if contents.reports.len() == REPORTS_MAX => contents.dropped += 1,
            Line::Report { subject, verdict } => {
                if let Some(subject) = u8::try_from(subject).ok().filter(|it| *it != observer) {
                    contents.reports.push(Report { observer, subject, verdict, at_ns });
                }
            }
            Line::Other => {}
            Line::Unreadable => contents.unreadable += 1,
        }
    }

    /// Calls `question` with the reports so far, and returns its result.
    pub(crate) fn ask<T>(&self, question: impl FnOnce(&[Report]) -> T) -> T {
        question(&self.contents().reports)
    }

    /// Describes what is missing in the log. `None` if it is complete.
    pub(crate) fn gaps(&self) -> Option<String> {
        let Contents { unreadable, dropped, .. } = *self.contents();
        (unreadable + dropped > 0).then(|| {
            format!("{unreadable} lines of agents were unreadable, {dropped} exceeded the limit")
        })
    }

    /// Writes the reports as JSON, one per line, with times since `origin_ns`.
    pub(crate) fn write(&self, origin_ns: u64, out: &mut impl Write) -> io::Result<()> {
        self.contents().reports.iter().try_for_each(|report| {
            let document = json!({
                "at_s": seconds(origin_ns, report.at_ns),
                "observer": node_name(report.observer),
                "subject": node_name(report.subject),
                "verdict": report.verdict.as_str(),
            });
            writeln!(out, "{document}")
        })
    }

    fn contents(&self) -> MutexGuard<'_, Contents> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Verdict {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Up => "up",
            Self::Suspect => "suspect",
            Self::Down => "down",
            Self::Left => "left",
            Self::LinkFault => "link-fault",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &[u8]) -> Line {
        match line.trim_ascii_end() {
            b"other" => Line::Other,
            b"down n7" => Line::Report { subject: 7, verdict: Verdict::Down },
            _ => Line::Unreadable,
        }
    }

    /// Goal: reports have times. What an agent reports about itself is ignored.
    #[test]
    fn reports_have_times_and_concern_other_agents() {
        let log = EventLog::default();
        let before = monotonic_ns().expect("Linux");
        log.follow(1, parse, &b"other\ndown n7\n"[..]).expect("in memory");
        log.follow(7, parse, &b"down n7"[..]).expect("in memory");
        let reports = log.ask(<[Report]>::to_vec);
        assert_eq!(reports.len(), 1);
        assert_eq!((reports[0].observer, reports[0].subject), (1, 7));
        assert!((before..=monotonic_ns().expect("Linux")).contains(&reports[0].at_ns));
        let mut written = Vec::new();
        log.write(reports[0].at_ns, &mut written).expect("in memory");
        let written = String::from_utf8(written).expect("JSON");
        let (at, who) = (r#"{"at_s":0.0,"#, r#""observer":"n1","subject":"n7","verdict":"down"}"#);
        assert_eq!(written, format!("{at}{who}\n"));
        assert_eq!(log.gaps(), None);
    }

    /// Goal: endless lines and too many reports do not use up memory, and they are counted.
    #[test]
    fn the_log_is_bounded_and_counts_what_is_missing() {
        let log = EventLog::default();
        log.follow(1, parse, &vec![b'x'; 3 * LINE_BYTES_MAX as usize][..]).expect("in memory");
        assert_eq!(log.contents().unreadable, 3);
        let lines = "down n7\n".repeat(REPORTS_MAX + 2);
        log.follow(1, parse, lines.as_bytes()).expect("in memory");
        assert_eq!(log.ask(<[Report]>::len), REPORTS_MAX);
        let gaps = log.gaps().expect("there are gaps");
        assert!(gaps.contains('3') && gaps.contains('2'), "{gaps}");
    }
}
