//! Reads one heartbeat from the columns of a row that have its number, times and delay.

use std::borrow::Cow;
use std::ops::Range;

use anyhow::{Context as _, Result, anyhow, ensure};

use super::capture::{Capture, Echo};
use super::cells::{
    is_date, is_missing, is_no_delay, number, starts_with_date, values, without_key,
};
use super::clock::{Clock, Stamp, not_a_time};
use super::coarse;
use super::decimal::{self, Mark, Unit, number_ns};
use super::delays::{self, Times};
use super::log::Beat;
use super::names::{self, label, quoted};
use super::options::Options;
use super::roles::Roles;
use super::split_stamp;
use super::trend;
use super::zones::Zones;

/// The columns that are used.
pub(super) struct Columns {
    sequence: Option<Column>,
    sent: Option<Column>,
    arrival: Option<Column>,
    delay: Option<Column>,
    /// The column `Info` of Wireshark, if it has the numbers of ping replies.
    info: Option<usize>,
    capture: Capture,
    is_time_unsure: bool,
    /// Whether the heartbeats keep their delays, so that the times of sending follow.
    pub(super) has_delays: bool,
    /// The most fields in the header or in one of the first rows.
    width: usize,
    mark: Option<Mark>,
    clock: Clock,
    pub(super) zones: Zones,
}

struct Column {
    index: usize,
    name: String,
    unit: Option<Unit>,
    /// Whether it has times of day instead of numbers.
    is_clock: bool,
    /// The cells of its time stamp, if that has a date or other parts in cells of their own.
    stamp: Option<Range<usize>>,
    /// The flag that confirms it as a clock, if only its name speaks for that. Unix times and dates
    /// need no such flag. But `time` is also ping's word for the round trip.
    unconfirmed: Option<&'static str>,
}

impl Columns {
    pub(super) fn new(roles: &Roles, names: &[String], options: &Options) -> Self {
        let column = |index: usize| {
            let unit = names.get(index).and_then(|name| names::unit(name));
            let name = label(names, index);
            Column { index, name, unit, is_clock: false, stamp: None, unconfirmed: None }
        };
        Self {
            sequence: roles.sequence.map(column),
            sent: roles.sent.map(column),
            arrival: roles.arrival.map(column),
            delay: roles.delay.map(column),
            info: roles.info,
            capture: Capture::default(),
            is_time_unsure: roles.is_time_unsure,
            has_delays: roles.delay.is_some() || (roles.sent.is_some() && roles.arrival.is_some()),
            width: names.len(),
            mark: options.decimal,
            clock: Clock::default(),
            zones: Zones::default(),
        }
    }

    /// Notes how many fields a complete row has.
    pub(super) fn learn_width(&mut self, rows: &[Vec<String>]) {
        self.width = rows.iter().map(Vec::len).fold(self.width, usize::max);
    }

    /// Infers the decimal mark and the units from the first rows.
    pub(super) fn learn(&mut self, rows: &[Vec<String>], options: &Options) {
        self.learn_width(rows);
        let mark = self.times().flat_map(|index| values(rows, index)).find_map(Mark::of);
        self.mark = self.mark.or(mark);
        self.info = self
            .info
            .filter(|info| values(rows, *info).any(|it| it.to_lowercase().contains("(ping)")));
        // A date is a whole stamp only if no other cell has its time.
        let has_time_of_day = rows.iter().take(1).flatten().any(|it| Stamp::find(it).is_some());
        let clocks = [
            (&mut self.sent, "--sent", options.sent.is_some()),
            (&mut self.arrival, "--arrival", options.arrival.is_some()),
        ];
        for (column, flag, is_stated) in clocks {
            let Some(column) = column else { continue };
            let first = values(rows, column.index).next().map(|text| plain(text, self.mark));
            let epoch_unit = first.and_then(|first| Unit::of_epoch(&first));
            column.unit = options.unit.or(column.unit).or(epoch_unit);
            let cells = || values(rows, column.index);
            column.is_clock = cells().any(|it| it.contains(':'))
                || (!has_time_of_day && cells().any(|it| coarse::completed(it).is_some()));
            column.stamp = rows.iter().find_map(|row| split_stamp::cells(row, column.index));
            let is_dated = |cell: &str| Stamp::find(cell).is_some_and(|stamp| stamp.has_date());
            let has_dates = column.stamp.is_some() || cells().any(is_dated);
            let is_confirmed = is_stated || has_dates || epoch_unit.is_some();
            column.unconfirmed = (!is_confirmed).then_some(flag);
        }
        if let Some(delay) = &mut self.delay {
            let in_cells = values(rows, delay.index).find_map(|it| number(it)?.1);
            delay.unit = options.delay_unit.or(delay.unit).or(options.unit).or(in_cells);
        }
    }

    /// Refuses numbers that may well mean something else than they would be read as.
    pub(super) fn check(&self, rows: &[Vec<String>], has_commas: bool) -> Result<()> {
        let mut times = self.times().flat_map(|index| values(rows, index));
        if let Some(text) = times.find(|it| it.contains(',') && !it.contains(':')) {
            ensure!(
                self.mark.is_some() || !has_commas,
                "`{text}` has two readings. Choose with --decimal comma or --decimal point"
            );
        }
        let without_unit = |column: Option<&Column>| -> Vec<f64> {
            let column = column.filter(|it| it.unit.is_none()).into_iter();
            let texts = column.flat_map(|it| values(rows, it.index));
            texts.filter_map(|it| it.replace(',', ".").parse().ok()).collect()
        };
        let delays = without_unit(self.delay.as_ref().filter(|_| self.arrival.is_none()));
        ensure!(
            delays.iter().filter(|delay| **delay >= 2.0).count() * 2 <= delays.len(),
            "the delays have no unit, and are long for seconds. If they are milliseconds, add \
             --delay-unit ms"
        );
        let times = without_unit(self.arrival.as_ref().or(self.sent.as_ref()));
        if let [first @ 36_000.0..60_000.0, later @ ..] = times.as_slice() {
            // Most steps decide, because one pause can be longer than all the rest.
            let tiny = times
                .iter()
                .zip(later)
                .filter(|(a, b)| (1e-12..0.000_7).contains(&(*b - *a).abs()));
            ensure!(
                tiny.count() * 2 <= later.len(),
                "{first} looks like a date of a spreadsheet, in days. Format the column as a time \
                 with seconds, or set --unit"
            );
        }
        Ok(())
    }

    /// Returns the heartbeat in a row, if it has one.
    pub(super) fn beat(&mut self, fields: &[&str]) -> Result<Option<Beat>> {
        let field = |index: usize| fields.get(index).copied().with_context(|| missing(index));
        let echo = self.info.map(field).transpose()?.and_then(Echo::parse);
        let number = match (&self.sequence, self.info) {
            (Some(column), _) => without_key(field(column.index)?),
            (None, Some(_)) => echo.as_ref().map_or("", |echo| &echo.number),
            (None, None) => "0",
        };
        if number.is_empty() {
            return Ok(None);
        }
        let number = decimal::sequence(&plain(number, self.mark))?;
        // The row of a lost probe can end early. Its number or time shows that it is a probe.
        let mut keys = [&self.sequence, &self.sent, &self.arrival].into_iter().flatten();
        let is_probe = keys.any(|key| fields.get(key.index).is_some_and(|text| !text.is_empty()));
        let omitted = fields.len()..if is_probe { self.width } else { 0 };
        let mut time =
            |column: &Option<Column>, is_lost: fn(&str) -> bool| -> Result<Option<i64>> {
                let Some(column) = column else { return Ok(None) };
                let text = if omitted.contains(&column.index) { "" } else { field(column.index)? };
                if text.is_empty() || is_lost(text) {
                    Ok(None)
                } else if text.contains(':') || (column.is_clock && is_date(text)) {
                    let cells = column.stamp.clone().and_then(|cells| fields.get(cells));
                    let joined = cells.map(|cells| cells.join(" "));
                    read_stamp(joined.as_deref().unwrap_or(text), &mut self.clock, &mut self.zones)
                        .map(Some)
                } else {
                    let text = without_key(text).trim_start_matches('<');
                    let time = number_ns(&plain(text, self.mark), column.unit.unwrap_or(Unit::S));
                    time.map(Some).map_err(|error| column.explain(error, text))
                }
            };
        let sent = time(&self.sent, |_| false)?;
        let arrival = time(&self.arrival, if sent.is_some() { is_missing } else { |_| false })?;
        let delay = time(&self.delay, is_no_delay)?.filter(|delay| *delay >= 0);
        let is_lost = (self.arrival.is_some() && arrival.is_none())
            || (self.delay.is_some() && delay.is_none());
        let travelled = arrival.zip(sent).map(|(arrival, sent)| arrival.saturating_sub(sent));
        let mut delay_ns = travelled.or(delay).unwrap_or(0);
        let at = arrival.or_else(|| Some(sent?.saturating_add(delay_ns)));
        let (at_ns, has_time) = (at.unwrap_or(0), at.is_some());
        if let Some(echo) = echo {
            let Some(round_trip_ns) = self.capture.add(echo, at_ns) else { return Ok(None) };
            // A column with the delays takes precedence.
            if self.delay.is_none() && self.sent.is_none() {
                delay_ns = round_trip_ns;
                self.has_delays = self.capture.has_delays();
            }
        }
        Ok(Some(Beat { number, at_ns, delay_ns, line: 0, has_time, is_lost }))
    }

    /// Decides whether the times next to the delays say when `beats` were sent, and corrects the
    /// beats. Returns a doubt if the file or the flags do not allow that. `ignore` returns the
    /// flags that ignore columns, if any do so without hiding a loss.
    pub(super) fn settle_times(
        &mut self,
        beats: &mut [Beat],
        ignore: impl Fn(&[usize]) -> Option<String>,
    ) -> Option<String> {
        let (Some(time), Some(delay), None) = (&self.arrival, &self.delay, &self.sent) else {
            return None;
        };
        // Delays without a unit were read as seconds. If most are long, they are milliseconds.
        let long = beats.iter().filter(|beat| beat.delay_ns >= 2_000_000_000).count();
        let all = beats.iter().filter(|beat| !beat.is_lost).count();
        let is_ms = delay.unit.is_none() && long * 2 > all;
        let divisor = if is_ms { 1_000 } else { 1 };
        let times = delays::judge(beats, divisor);
        if times != Times::Arrivals && self.is_time_unsure && delay.unit.is_some() {
            for beat in beats.iter_mut().filter(|beat| !beat.is_lost) {
                beat.at_ns = beat.at_ns.saturating_add(beat.delay_ns);
            }
            self.sent = self.arrival.take();
            return None;
        }
        self.has_delays = times != Times::Sent;
        for beat in beats {
            beat.delay_ns = if times == Times::Arrivals { beat.delay_ns / divisor } else { 0 };
        }
        let unit = match (delay.unit, is_ms) {
            (Some(_), _) => "",
            (None, true) => " --delay-unit ms",
            (None, false) => " --delay-unit s (or ms)",
        };
        (times == Times::Sent).then(|| {
            let if_arrival = match ignore(&[delay.index]) {
                Some(flags) => format!("use {flags}, without --delay"),
                None => "this reading is right".to_owned(),
            };
            format!(
                "the delays in column `{}` are not used, but `{}` looks like the time of sending.\n\
                 If it is, use --sent {}{unit}, without --arrival\n\
                 If it is the time of arrival, {if_arrival}",
                delay.name,
                time.name,
                quoted(&time.name)
            )
        })
    }

    /// Returns an error message if `beats` show that a guessed clock column is not a clock.
    pub(super) fn false_clock(&self, beats: &[Beat]) -> Option<String> {
        let refusal = |column: &Option<Column>, time: fn(&Beat) -> Option<i128>| {
            let column = column.as_ref()?;
            let flag = column.unconfirmed?;
            let times = beats.iter().filter(|beat| !beat.is_lost).filter_map(time);
            trend::is_missing(times).then(|| {
                format!(
                    "column `{}` does not look like a clock: it falls about as often as it \
                     rises.\n{}",
                    column.name,
                    trend::choices(&column.name, flag)
                )
            })
        };
        refusal(&self.arrival, Beat::time_ns).or_else(|| refusal(&self.sent, Beat::sent_ns))
    }

    /// Returns why the time stamps of `beats` are too coarse to be read, if they are.
    pub(super) fn too_coarse(&self, beats: &[Beat], options: &Options) -> Option<String> {
        let has_delay = self.delay.is_some();
        // With delays and a stated period, the probes can be spaced evenly.
        if has_delay && options.period.is_some() {
            return None;
        }
        coarse::refusal(beats, &self.arrival.as_ref().or(self.sent.as_ref())?.name, has_delay)
    }

    /// Returns a doubt if one of the delays of `beats` may stand for no answer.
    pub(super) fn placeholder(&self, beats: &[Beat]) -> Option<String> {
        let delay =
            self.delay.as_ref().filter(|_| self.sent.is_none() || self.arrival.is_none())?;
        delays::placeholder(beats, &delay.name, delay.unit.unwrap_or(Unit::S).ns())
    }

    /// Returns the indices of all columns that are used.
    pub(super) fn used(&self) -> impl Iterator<Item = usize> {
        let clocks = self.sent.iter().chain(&self.arrival);
        let stamps = clocks.filter_map(|column| column.stamp.clone()).flatten();
        let sequence = self.sequence.as_ref().map(|column| column.index);
        self.times().chain(stamps).chain(sequence).chain(self.info)
    }

    pub(super) fn delay(&self) -> Option<usize> {
        self.delay.as_ref().map(|column| column.index)
    }

    /// Returns the indices of the columns with times and delays.
    pub(super) fn times(&self) -> impl Iterator<Item = usize> {
        [&self.sent, &self.arrival, &self.delay].into_iter().flatten().map(|column| column.index)
    }

    pub(super) const fn is_numbered(&self) -> bool {
        self.sequence.is_some() || self.info.is_some()
    }

    /// Returns whether a column has times as numbers, whose unit can be wrong.
    pub(super) fn has_unit(&self) -> bool {
        self.sent.iter().chain(&self.arrival).any(|column| !column.is_clock)
    }

    /// Returns whether the delays are whole. Two columns of times may come from two clocks, and
    /// next to the arrivals, the unit of a delay may be a guess.
    pub(super) fn has_round_trips(&self) -> bool {
        match (&self.sent, &self.arrival, &self.delay) {
            (Some(_), Some(_), _) => false,
            (None, Some(_), Some(delay)) => delay.unit.is_some(),
            _ => true,
        }
    }

    pub(super) const fn has_sent(&self) -> bool {
        self.sent.is_some()
    }

    /// Says what each column is used for.
    pub(super) fn describe(&self) -> String {
        let sequence = self.sequence.as_ref().map(|it| format!("sequence `{}`", it.name));
        let sequence = sequence.or_else(|| self.info.map(|_| "ping replies in `Info`".to_owned()));
        let delay = if self.arrival.is_some() { "losses" } else { "delay" };
        let roles = [("sent", &self.sent), ("arrival", &self.arrival), (delay, &self.delay)];
        let times = roles.into_iter().filter_map(|(role, column)| {
            let Column { name, unit, is_clock, .. } = column.as_ref()?;
            let has_unit = role != "losses" && !is_clock;
            let unit = format!(" in {:?}", unit.unwrap_or(Unit::S)).to_lowercase();
            Some(format!("{role} `{name}`{}", if has_unit { &unit } else { "" }))
        });
        sequence.into_iter().chain(times).collect::<Vec<_>>().join(", ")
    }
}

impl Column {
    /// Extends the `error` about a `cell`. In a column of round trips, a word can be a lost probe.
    fn explain(&self, error: anyhow::Error, cell: &str) -> anyhow::Error {
        // No flag helps with a date.
        if starts_with_date(cell) {
            return anyhow!(
                "`{cell}` in column `{}` is a date in an unknown form. Write the time of day with \
                 colons, like 2024-12-12 09:06:37",
                self.name
            );
        }
        match self.unconfirmed {
            Some(flag) => anyhow!(
                "{error:#}. Column `{}` was taken for a clock.\n{}",
                self.name,
                trend::choices(&self.name, flag)
            ),
            None => error,
        }
    }
}

/// Returns the time in a stamp (ns).
fn read_stamp(text: &str, clock: &mut Clock, zones: &mut Zones) -> Result<i64> {
    let completed = if Stamp::find(text).is_none() { coarse::completed(text) } else { None };
    let stamp = Stamp::find(completed.as_deref().unwrap_or(text));
    let stamp = stamp.with_context(|| not_a_time(text))?;
    let at_ns = clock.read(stamp)?;
    zones.add(text, stamp.zone(), at_ns);
    Ok(at_ns)
}

fn missing(index: usize) -> String {
    format!(
        "column {} is missing. If this is a lost probe, keep the row and add its empty fields. \
         Use grep -v only for lines that are not probes",
        index + 1
    )
}

fn plain(text: &str, mark: Option<Mark>) -> Cow<'_, str> {
    mark.map_or(Cow::Borrowed(text), |mark| mark.without_groups(text))
}
