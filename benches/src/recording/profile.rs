//! Sums up the values of one column that the reader does not use, with constant memory.

use std::cmp::Reverse;

use super::cells::{is_date, number};
use super::clock::{Clock, Stamp};
use super::decimal::{Unit, is_digits, number_ns};

/// How many different values are counted, and how long each can be (bytes).
const VALUES_MAX: usize = 16;
const VALUE_BYTES_MAX: usize = 100;

/// The cells of a column that are not empty.
#[derive(Default)]
pub(super) struct Profile {
    /// The first different values, each with its number of rows.
    values: Vec<(String, u64)>,
    pub(super) has_more_values: bool,
    /// The first value without digits, or else the first number that is not positive.
    pub(super) odd: Option<String>,
    /// How many cells there are, and how many of them are numbers, times and dates.
    pub(super) cells: u64,
    pub(super) numbers: u64,
    pub(super) times: u64,
    pub(super) dates: u64,
    pub(super) has_fractions: bool,
    /// The unit after the numbers.
    pub(super) unit: Option<Unit>,
    pub(super) series: Series,
    /// The most by which a time has moved further between two rows than the table's own time (s).
    pub(super) lead_s: f64,
    /// The steps of the numbers that match the rows, and those that skip numbers.
    even: Rate,
    skipping: Rate,
    clock: Clock,
}

/// How far a table has moved from one arrival to the next.
#[derive(Clone, Copy)]
pub(super) struct Step {
    pub(super) seconds: f64,
    /// The heartbeats, including those that the table shows to be lost.
    pub(super) beats: f64,
}

/// How far some steps have moved a number, and how long they took.
#[derive(Default)]
struct Rate {
    count: f64,
    seconds: f64,
}

/// The range of some numbers, and the steps from each to the next.
#[derive(Default)]
pub(super) struct Series {
    pub(super) range: Option<(f64, f64)>,
    last: Option<f64>,
    steps: u64,
    rises: u64,
    falls: u64,
    last_rose: bool,
    longest_step: f64,
}

impl Profile {
    /// Adds a cell. The table has moved by `step` since the row before.
    pub(super) fn add(&mut self, text: &str, step: Step) {
        self.cells += 1;
        self.count(text);
        let number = number(text);
        let is_word = |text: &str| !text.contains(char::is_numeric);
        let is_better = self.odd.as_deref().is_none_or(|odd| is_word(text) && !is_word(odd));
        if is_better && number.map_or_else(|| is_word(text), |(value, _)| value <= 0.0) {
            self.odd = Some(shortened(text).to_owned());
        }
        let time_ns = match number {
            Some((1e9.., _)) => Unit::of_epoch(text).and_then(|unit| number_ns(text, unit).ok()),
            Some(_) => None,
            None => Stamp::find(text).and_then(|stamp| self.clock.read(stamp).ok()),
        };
        if let Some(ns) = time_ns {
            self.times += 1;
            self.lead_s = self.lead_s.max(self.series.add(ns as f64 / 1e9) - step.seconds);
        } else if let Some((value, unit)) = number {
            self.numbers += 1;
            self.has_fractions |= value.fract() != 0.0;
            self.unit = self.unit.or(unit);
            let count = self.series.add(value);
            let rate = if count > step.beats { &mut self.skipping } else { &mut self.even };
            // A counter that wraps or restarts has lost nothing.
            if self.series.last_rose {
                (rate.count, rate.seconds) = (rate.count + count, rate.seconds + step.seconds);
            }
        } else {
            self.dates += u64::from(is_date(text));
        }
    }

    /// Returns whether this column counts heartbeats that have no row: it skips numbers, and each
    /// of them takes as long as a heartbeat.
    pub(super) fn counts_missing_rows(&self) -> bool {
        let [even, skipping] = [&self.even, &self.skipping].map(|it| it.seconds / it.count);
        // Without steps of both kinds, the ratio is NaN.
        !self.has_fractions
            && self.series.mostly_rises()
            && (0.75..1.33).contains(&(skipping / even))
    }

    /// Returns the values of a column with this many `rows`, the most frequent first.
    pub(super) fn values(&self, rows: u64) -> Vec<(&str, u64)> {
        let empty = (self.cells < rows).then(|| ("", rows - self.cells));
        let values = self.values.iter().map(|(text, count)| (text.as_str(), *count));
        let mut values: Vec<_> = values.chain(empty).collect();
        values.sort_by_key(|(_, count)| Reverse(*count));
        values
    }

    fn count(&mut self, text: &str) {
        let text = shortened(text);
        let is_full = self.values.len() == VALUES_MAX;
        let parts = around_process_id(text);
        let is_same = |known: &str| {
            known.eq_ignore_ascii_case(text)
                || (parts.is_some() && around_process_id(known) == parts)
        };
        match self.values.iter_mut().find(|(known, _)| is_same(known)) {
            Some((_, count)) => *count += 1,
            None if is_full => self.has_more_values = true,
            None => self.values.push((text.to_owned(), 1)),
        }
    }
}

impl Series {
    /// Adds a number, and returns its distance from the one before.
    pub(super) fn add(&mut self, value: f64) -> f64 {
        let (least, most) = self.range.unwrap_or((value, value));
        self.range = Some((least.min(value), most.max(value)));
        let Some(last) = self.last.replace(value) else { return 0.0 };
        self.steps += 1;
        self.last_rose = value > last;
        self.rises += u64::from(self.last_rose);
        self.falls += u64::from(value < last);
        self.longest_step = self.longest_step.max((value - last).abs());
        (value - last).abs()
    }

    /// Returns whether the numbers rise in each step, or fall in each step.
    pub(super) fn is_counter(&self) -> bool {
        self.rises.max(self.falls) == self.steps
    }

    /// Returns whether the numbers rise, apart from a few wraps, restarts and duplicates.
    pub(super) const fn mostly_rises(&self) -> bool {
        self.rises * 10 >= self.steps * 9
    }

    /// Returns the longest step, divided by the mean one.
    pub(super) fn longest_gap(&self) -> f64 {
        let (least, most) = self.range.unwrap_or_default();
        self.longest_step * self.steps as f64 / (most - least)
    }
}

/// Splits a message of syslog at the ID in `beat[812]:`, which differs for each run of a script.
fn around_process_id(text: &str) -> Option<(&str, &str)> {
    let (tag, message) = text.split_once("]: ")?;
    let (program, id) = tag.rsplit_once('[')?;
    is_digits(id).then_some((program, message))
}

fn shortened(text: &str) -> &str {
    (0..=VALUE_BYTES_MAX).rev().find_map(|end| text.get(..end.min(text.len()))).unwrap_or_default()
}
