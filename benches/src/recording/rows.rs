//! Reads the rows of a table, and accounts for each of its columns.
//!
//! A column is used ([`Columns`]), names the host ([`Hosts`]), marks losses ([`Losses`]), or has to
//! show by its values that it hides nothing ([`Unused`]).

use anyhow::{Result, bail, ensure};

use super::cells::{is_no_delay, values};
use super::columns::Columns;
use super::delays::interval_s;
use super::fractions::AfterComma;
use super::hosts::Hosts;
use super::log::{Beat, Log};
use super::losses::Losses;
use super::names::{label, quoted};
use super::options::Options;
use super::unused::Unused;

/// The most columns that are listed when a table is described.
const LISTED_MAX: usize = 8;

/// A table in the middle of being read.
pub(super) struct Rows<'a> {
    names: &'a [String],
    pub(super) columns: Columns,
    hosts: Hosts,
    pub(super) losses: Losses,
    unused: Unused,
    /// The columns that are empty in the first rows.
    empty: Vec<usize>,
    count: u64,
}

impl<'a> Rows<'a> {
    /// Gives the columns that `columns` leaves their roles, by the `first` rows.
    pub(super) fn new(
        names: &'a [String],
        columns: Columns,
        first: &[Vec<String>],
        fractions: &[AfterComma],
        options: &Options,
    ) -> Result<Self> {
        let settled: Vec<_> = columns.used().chain(options.ignored(names)?).collect();
        let width = first.iter().map(Vec::len).fold(names.len(), usize::max);
        let free: Vec<_> = (0..width).filter(|index| !settled.contains(index)).collect();
        Ok(Self {
            hosts: Hosts::find(names, first, &free, options)?,
            losses: Losses::find((names, first), &free, columns.delay().is_some(), options)?,
            unused: Unused::new(settled, fractions, columns.is_numbered()),
            empty: (0..width).filter(|index| values(first, *index).next().is_none()).collect(),
            names,
            columns,
            count: 0,
        })
    }

    /// Returns the heartbeat in a row, if it has one of the wanted host.
    pub(super) fn beat(&mut self, fields: &[&str]) -> Result<Option<Beat>> {
        let Some(mut beat) = self.columns.beat(fields)? else { return Ok(None) };
        if !self.hosts.takes(fields)? {
            return Ok(None);
        }
        self.count += 1;
        if let Some(index) = self.columns.delay().filter(|_| beat.is_lost) {
            let delay = fields.get(index).copied().unwrap_or_default();
            // With a real delay, the row is lost for another reason.
            if is_no_delay(delay) || delay.starts_with(['-', '−']) {
                self.losses.record_mark(index, fields);
            }
        }
        beat.is_lost = beat.is_lost || self.losses.marks(fields);
        if !beat.is_lost {
            let number = if self.columns.is_numbered() { beat.number } else { self.count };
            self.unused.add(fields, &beat, number);
        }
        Ok(Some(beat))
    }

    /// Settles what only the whole table shows. Its heartbeats start at `start` in `log`.
    pub(super) fn finish(mut self, log: &mut Log, start: usize, options: &Options) -> Result<()> {
        ensure!(
            self.count > 0 || options.host.is_empty(),
            "no row fits --host {}. Without it, the error names hosts of this file",
            options.host.join(" --host ")
        );
        let beats = log.beats.get_mut(start..).unwrap_or_default();
        // One of several files may well lie inside an outage.
        if let Some(index) = self.losses.used.first().filter(|_| !options.is_joined)
            && beats.iter().all(|beat| beat.is_lost)
        {
            let column = label(self.names, *index);
            bail!(
                "this file has no reply: column `{column}` marks its probes as failed. If it means \
                 something else, add --ignore {}",
                quoted(&column)
            );
        }
        let false_clock = self.columns.false_clock(beats);
        if let Some(refusal) = false_clock.or_else(|| self.columns.too_coarse(beats, options)) {
            bail!(refusal);
        }
        log.doubts.extend(self.columns.zones.doubt.take());
        let is_stated = self.columns.delay().is_some_and(|index| self.losses.is_stated(index));
        log.doubts.extend(self.columns.placeholder(beats).filter(|_| !is_stated));
        let period_s = options.period.map(|period| period.get() as f64 / 1e9);
        let interval_s = period_s.or_else(|| interval_s(beats)).unwrap_or(1.0);
        let ignore = |columns: &[usize]| self.losses.flags_to_ignore(columns, self.names);
        log.doubts.extend(self.columns.settle_times(beats, ignore));
        log.doubts.extend(self.unused.doubts(self.names, interval_s, ignore));
        // If a column has marked losses, its other word stands for an answer.
        let is_open =
            |index: &&usize| self.losses.used.is_empty() && !self.losses.is_stated(**index);
        let results = self.losses.results.iter().filter(is_open);
        log.doubts
            .extend(results.filter_map(|index| self.unused.unknown_result(*index, self.names)));
        log.has_sent = self.columns.has_sent();
        // Of several files that are joined, each must have them.
        log.has_delays = self.columns.has_delays && (start == 0 || log.has_delays);
        log.has_round_trips = self.columns.has_round_trips();
        log.has_unit = self.columns.has_unit();
        log.read_as = format!("a table ({})", self.describe());
        Ok(())
    }

    fn describe(&self) -> String {
        let is_free = |index: &usize| !self.columns.used().any(|used| used == *index);
        let status = self.losses.used.iter().copied().filter(is_free);
        let rest = (0..self.names.len()).filter(|it| is_free(it) && !self.losses.used.contains(it));
        let rest = rest.filter(|index| !self.empty.contains(index));
        let lists = [(", losses", status.collect::<Vec<_>>()), ("; not used:", rest.collect())];
        let lists = lists.into_iter().filter(|(_, list)| !list.is_empty()).map(|(role, list)| {
            let names =
                list.iter().take(LISTED_MAX).map(|it| format!(" `{}`", label(self.names, *it)));
            let more = if list.len() > LISTED_MAX { " and more" } else { "" };
            [role, &names.collect::<String>(), more].concat()
        });
        [self.columns.describe()].into_iter().chain(lists).collect()
    }
}
