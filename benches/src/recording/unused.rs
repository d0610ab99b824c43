//! Checks that the columns that the reader does not use hide no losses, delays or hosts.
//!
//! Only the rows that count as arrivals matter. A column is in doubt unless its values in those
//! rows are of a kind that cannot lengthen a silence.

use super::cells::{is_missing, is_success};
use super::decimal::Unit;
use super::fractions::AfterComma;
use super::log::Beat;
use super::names::{self, is_named, label, quoted};
use super::profile::{Profile, Series, Step};

/// The names of columns whose positive numbers say nothing about an answer or its time.
const HARMLESS: &str = "ttl hlim hops bytes size length len no framenumber framelen";

/// The most columns that get a doubt of their own.
const DOUBTS_MAX: usize = 3;

/// The values of the unused columns.
#[derive(Default)]
pub(super) struct Unused {
    /// The columns that are used, or that `--ignore` names.
    settled: Vec<usize>,
    fractions: Vec<AfterComma>,
    profiles: Vec<Profile>,
    arrivals: u64,
    has_times: bool,
    /// The times of the arrivals, or else their numbers.
    own: Series,
    /// The times when they were sent. A second clock may follow either.
    sent: Series,
    /// Their numbers, and whether a column has given them.
    numbers: Series,
    is_numbered: bool,
}

impl Unused {
    pub(super) fn new(settled: Vec<usize>, fractions: &[AfterComma], is_numbered: bool) -> Self {
        Self { settled, fractions: fractions.to_vec(), is_numbered, ..Self::default() }
    }

    /// Adds the row of an arrival. `number` is its sequence number, or else its place in the table.
    pub(super) fn add(&mut self, fields: &[&str], beat: &Beat, number: u64) {
        self.arrivals += 1;
        self.has_times = beat.has_time;
        let step = self.own.add(beat.time_ns().map_or(number as f64, |ns| ns as f64 / 1e9));
        let seconds = step.max(self.sent.add(beat.sent_ns().unwrap_or(0) as f64 / 1e9));
        let step = Step { seconds, beats: self.numbers.add(number as f64) };
        self.profiles.resize_with(self.profiles.len().max(fields.len()), Profile::default);
        for (index, (text, profile)) in fields.iter().zip(&mut self.profiles).enumerate() {
            if !text.is_empty() && !self.settled.contains(&index) {
                profile.add(text, step);
            }
        }
    }

    /// Returns the doubts, each with the flags that settle it. Heartbeats are `interval_s` apart.
    /// `ignore` returns the flags that ignore columns, if any do so without hiding a loss.
    pub(super) fn doubts(
        &self,
        names: &[String],
        interval_s: f64,
        ignore: impl Fn(&[usize]) -> Option<String>,
    ) -> Vec<String> {
        let if_harmless = |columns: &[usize]| match ignore(columns) {
            Some(flags) => format!("add {flags}"),
            None => "this reading is right".to_owned(),
        };
        let columns = self.profiles.iter().enumerate();
        let mut open =
            columns.filter(|(index, it)| !self.is_harmless(it, names, *index, interval_s));
        let first = open.by_ref().take(DOUBTS_MAX);
        let mut doubts: Vec<_> = first
            .map(|(index, profile)| {
                let doubt = self.doubt(profile, index, &label(names, index));
                format!("{doubt}\nIf it does not matter, {}", if_harmless(&[index]))
            })
            .collect();
        let more: Vec<_> = open.map(|(index, _)| index).take(30).collect();
        if !more.is_empty() {
            doubts.push(format!(
                "more columns are not used, but differ between rows.\n\
                 If they do not matter, {}",
                if_harmless(&more)
            ));
        }
        doubts
    }

    /// Returns a doubt if a column of results has the same unknown word for all arrivals. A host
    /// that never answers looks like that.
    pub(super) fn unknown_result(&self, index: usize, names: &[String]) -> Option<String> {
        let [(word, _)] = self.profiles.get(index)?.values(self.arrivals)[..] else { return None };
        if is_success(word) || is_missing(word) || word.contains(char::is_numeric) {
            return None;
        }
        let column = label(names, index);
        Some(format!(
            "all rows count as arrivals, but column `{column}` has `{word}` in each.\n\
             If that means no answer, this host has never answered.\n\
             If it does not matter, add --ignore {}",
            quoted(&column)
        ))
    }

    fn is_harmless(&self, it: &Profile, names: &[String], index: usize, interval_s: f64) -> bool {
        let rows = self.arrivals;
        if it.values(rows).len() < 2 || it.dates == rows {
            return true;
        }
        if it.times == rows {
            // A second clock may tick in whole seconds.
            return self.has_times && it.lead_s <= (interval_s / 4.0).max(1.001);
        }
        let Some((least, most)) = it.series.range.filter(|_| it.numbers == rows) else {
            return false;
        };
        // Without its numbers, random losses would look like blackouts.
        if self.shows_losses(it) && !is_named(HARMLESS, names, index) {
            return false;
        }
        if it.series.is_counter() && it.series.longest_gap() <= self.own.longest_gap() + 0.5 {
            return true;
        }
        // A measurement that would be too steady to matter, even if it were the delay. Whole
        // numbers without a unit can be codes or hosts, and a counter can be a clock in any unit.
        let unit = it.unit.or_else(|| names::unit(names.get(index)?));
        let likely = unit.unwrap_or(if least < 2.0 { Unit::S } else { Unit::Ms });
        let spread_s = (most - least) * likely.ns() as f64 / 1e9;
        let is_measured = (unit.is_some() || it.has_fractions) && !it.series.is_counter();
        let is_steady = is_measured && spread_s < interval_s / 4.0;
        least > 0.0 && (is_steady || is_named(HARMLESS, names, index))
    }

    fn shows_losses(&self, it: &Profile) -> bool {
        !self.is_numbered && it.numbers == self.arrivals && it.counts_missing_rows()
    }

    fn doubt(&self, it: &Profile, index: usize, label: &str) -> String {
        let (rows, column, has_many) = (self.arrivals, quoted(label), it.has_more_values);
        let values = it.values(rows);
        let shown =
            |text: &str| if text.is_empty() { "an empty cell".into() } else { format!("`{text}`") };
        let with = |value: &str| quoted(&format!("{label}={value}"));
        let is_counter = it.numbers == rows && it.series.is_counter();
        let mut lines = Vec::new();
        if self.shows_losses(it) {
            lines.push(format!("column `{label}` is not used, but it skips numbers in the gaps."));
            lines.push(format!("If it numbers the heartbeats, add --sequence {column}"));
        } else if it.times == rows || is_counter {
            lines.push(format!("column `{label}` is not used, but it may show longer silences."));
            if is_counter && !it.has_fractions {
                lines.push(format!("If it numbers the heartbeats, add --sequence {column}"));
            }
            lines.push(format!("If it has the times of arrival, use --arrival {column}"));
        } else {
            let usual = values.iter().map(|it| it.0).find(|it| !(it.is_empty() && has_many));
            let usual = usual.unwrap_or_default();
            let rare = if it.cells < rows && !usual.is_empty() {
                Some("")
            } else if has_many {
                it.odd.as_deref()
            } else {
                values.last().map(|it| it.0)
            };
            let other = rare.filter(|it| *it != usual).or_else(|| Some(values.get(1)?.0));
            lines.push(format!(
                "column `{label}` is not used, but it differs between rows: some have {}, \
                 others {}.",
                shown(usual),
                shown(other.unwrap_or_default())
            ));
            if let Some(rare) = rare {
                lines.push(format!(
                    "If {} means no answer, add --lost {}",
                    shown(rare),
                    with(rare)
                ));
            }
            if it.numbers > 0 {
                lines.push(format!("If it has the delays, add --delay {column}"));
            }
            if it.cells == rows && !it.has_fractions && it.times == 0 && !usual.contains(' ') {
                lines.push(format!("If it names hosts, choose one: add --host {}", with(usual)));
            }
        }
        if self.fractions.contains(&AfterComma::Unclear(index)) {
            lines.insert(1, "If it has the fractions of the seconds, add --decimal comma".into());
        }
        lines.join("\n")
    }
}
