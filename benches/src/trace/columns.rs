//! Decides what the columns of a table mean, and reads one heartbeat from a row.

use std::borrow::Cow;

use anyhow::{Context as _, Result, bail, ensure};

use super::clock::{Clock, Stamp, not_a_time};
use super::decimal::{self, Mark, Unit, number_ns};
use super::log::Beat;
use super::options::Options;

/// The usual names of columns, without case, punctuation and unit.
const SEQUENCE: &str = "seq sequence seqno seqnum sequencenumber icmpseq";
const SENT: &str = "sent sentat senttime sendtime txtime";
const ARRIVAL: &str = "arrival arrivaltime arrived received receivedat recvtime rxtime";
const TIME: &str = "time timestamp datetime ts t epoch frametime frametimeepoch frametimerelative";
const DELAY: &str = "delay rtt latency ping roundtriptime responsetime";
const HOST: &str = "host source src ipsrc peer target";

/// What tools write in place of the delay of a lost heartbeat.
const LOST: [&str; 9] = ["nan", "na", "n/a", "#n/a", "null", "none", "-", "timeout", "lost"];

/// How Wireshark describes a reply to ping.
const ECHO_REPLY: &str = "(ping) reply";

/// The columns that are used.
pub(super) struct Columns {
    sequence: Option<Column>,
    sent: Option<Column>,
    arrival: Option<Column>,
    delay: Option<Column>,
    /// The column `Info` of Wireshark, if it has the numbers of ping replies.
    info: Option<usize>,
    pub(super) hosts: Vec<usize>,
    mark: Option<Mark>,
    clock: Clock,
}

struct Column {
    index: usize,
    name: String,
    unit: Option<Unit>,
}

impl Columns {
    /// Finds the columns that `options` name, or else those with usual names.
    pub(super) fn find(names: &[String], options: &Options) -> Result<Self> {
        let keys: Vec<_> = names.iter().map(|name| key(name)).collect();
        let usual = |list: &str| -> Vec<usize> {
            let is_usual = |key: &str| list.split(' ').any(|it| it == key);
            (0..).zip(&keys).filter(|(_, key)| is_usual(&key.0)).map(|(index, _)| index).collect()
        };
        let column = |named: &Option<String>, list: &str, flag: &str| -> Result<Option<Column>> {
            let index = match (named, usual(list).as_slice()) {
                (Some(name), _) => index_of(name, names)?,
                (None, found) if found.is_empty() || options.names_columns() => return Ok(None),
                (None, [only]) => *only,
                (None, _) => bail!("several columns fit. Choose with {flag}: {}", names.join(", ")),
            };
            let name = names.get(index).cloned().unwrap_or_else(|| (index + 1).to_string());
            Ok(Some(Column { index, unit: key(&name).1, name }))
        };
        let sent = column(&options.sent, SENT, "--sent")?;
        let times = if usual(ARRIVAL).is_empty() { TIME } else { ARRIVAL };
        let arrival = column(&options.arrival, times, "--arrival")?;
        let is_sent = |it: &Column| sent.as_ref().is_some_and(|sent| sent.index == it.index);
        let arrival = arrival.filter(|it| options.arrival.is_some() || !is_sent(it));
        let delay = column(&options.delay, DELAY, "--delay")?;
        ensure!(
            arrival.is_some() || delay.is_some(),
            "this is no recording, no log of ping, and no table with a known column of times. Name \
             it with --arrival or --delay, and add --no-header if this line is data: {:.200}",
            names.join(", ")
        );
        let sequence = column(&options.sequence, SEQUENCE, "--sequence")?;
        let info = usual("info").first().copied().filter(|_| sequence.is_none());
        let hosts = if options.names_columns() { Vec::new() } else { usual(HOST) };
        let hosts = if options.host.is_some() { usual(HOST) } else { hosts };
        let (mark, clock) = (options.decimal, Clock::default());
        Ok(Self { sequence, sent, arrival, delay, info, hosts, mark, clock })
    }

    /// Infers the decimal mark and the units from the first rows.
    pub(super) fn learn(&mut self, rows: &[Vec<String>], options: &Options) {
        let mark = self.times().flat_map(|index| values(rows, index)).find_map(Mark::of);
        self.mark = self.mark.or(mark);
        self.info = self
            .info
            .filter(|info| values(rows, *info).any(|it| it.to_lowercase().contains("(ping)")));
        for column in [&mut self.sent, &mut self.arrival].into_iter().flatten() {
            let first = values(rows, column.index).next().map(|text| plain(text, self.mark));
            column.unit = options.unit.or(column.unit).or_else(|| Unit::of_epoch(&first?));
        }
        if let Some(delay) = &mut self.delay {
            delay.unit = options.delay_unit.or(delay.unit).or(options.unit);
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
            "the delays have no unit, and are long for seconds. Set --delay-unit or --unit"
        );
        let times = without_unit(self.arrival.as_ref().or(self.sent.as_ref()));
        if let [first @ 36_000.0..60_000.0, .., last] = times.as_slice() {
            ensure!(
                (last - first).abs() > 0.000_7 * times.len() as f64,
                "{first} looks like a date of a spreadsheet, in days. Format the column as a time \
                 with seconds, or set --unit"
            );
        }
        Ok(())
    }

    /// Returns the heartbeat in a row, if it has one.
    pub(super) fn beat(&mut self, fields: &[&str]) -> Result<Option<Beat>> {
        let field = |index: usize| {
            fields.get(index).copied().with_context(|| format!("column {} is missing", index + 1))
        };
        let number = match (&self.sequence, self.info) {
            (Some(column), _) => field(column.index)?,
            (None, Some(info)) => echo_number(field(info)?).unwrap_or_default(),
            (None, None) => "0",
        };
        if number.is_empty() {
            return Ok(None);
        }
        let number = decimal::sequence(&plain(number, self.mark))?;
        let mut time = |column: &Option<Column>, lost: &[&str]| -> Result<Option<i64>> {
            let Some(column) = column else { return Ok(None) };
            let text = field(column.index)?;
            if text.is_empty() || lost.iter().any(|word| word.eq_ignore_ascii_case(text)) {
                Ok(None)
            } else if text.contains(':') {
                self.clock.read(Stamp::find(text).with_context(|| not_a_time(text))?).map(Some)
            } else {
                number_ns(&plain(text, self.mark), column.unit.unwrap_or(Unit::S)).map(Some)
            }
        };
        let (sent, arrival) = (time(&self.sent, &[])?, time(&self.arrival, &[])?);
        let delay = time(&self.delay, &LOST)?.filter(|delay| *delay >= 0);
        let is_lost = (self.arrival.is_some() && arrival.is_none())
            || (self.delay.is_some() && delay.is_none());
        // Next to a time of arrival, the delay only marks losses. So its unit does not matter.
        let delay_ns = match arrival {
            Some(arrival) => arrival.saturating_sub(sent.unwrap_or(arrival)),
            None => delay.unwrap_or(0),
        };
        let at = arrival.or_else(|| Some(sent?.saturating_add(delay_ns)));
        let (at_ns, has_time) = (at.unwrap_or(0), at.is_some());
        Ok(Some(Beat { number, at_ns, delay_ns, line: 0, has_time, is_lost }))
    }

    /// Returns the indices of the columns with times and delays.
    pub(super) fn times(&self) -> impl Iterator<Item = usize> {
        [&self.sent, &self.arrival, &self.delay].into_iter().flatten().map(|column| column.index)
    }

    pub(super) const fn is_numbered(&self) -> bool {
        self.sequence.is_some() || self.info.is_some()
    }

    pub(super) const fn has_sent(&self) -> bool {
        self.sent.is_some()
    }

    /// Says what each column is used for.
    pub(super) fn describe(&self, rows: &[Vec<String>]) -> String {
        let sequence = self.sequence.as_ref().map(|it| format!("sequence `{}`", it.name));
        let sequence = sequence.or_else(|| self.info.map(|_| "ping replies in `Info`".to_owned()));
        let delay = if self.arrival.is_some() { "losses" } else { "delay" };
        let roles = [("sent", &self.sent), ("arrival", &self.arrival), (delay, &self.delay)];
        let times = roles.into_iter().filter_map(|(role, column)| {
            let Column { index, name, unit } = column.as_ref()?;
            let has_unit = role != "losses" && !values(rows, *index).any(|it| it.contains(':'));
            let unit = format!(" in {:?}", unit.unwrap_or(Unit::S)).to_lowercase();
            Some(format!("{role} `{name}`{}", if has_unit { &unit } else { "" }))
        });
        sequence.into_iter().chain(times).collect::<Vec<_>>().join(", ")
    }
}

/// Returns the letters and digits of a name in lower case, and the unit at its end.
fn key(name: &str) -> (String, Option<Unit>) {
    let name = name.trim_end_matches(|sign: char| !sign.is_alphanumeric());
    let words = [name.rfind(|sign: char| !sign.is_alphanumeric()), name.rfind(char::is_uppercase)];
    let with_unit = words.into_iter().flatten().find_map(|start| {
        let (stem, word) = name.split_at(start);
        let is_word = !word.starts_with(char::is_uppercase) || stem.ends_with(char::is_lowercase);
        let unit = Unit::named(word.trim_start_matches(|sign: char| !sign.is_alphanumeric()));
        Some((stem, unit.filter(|_| is_word)?))
    });
    let stem = with_unit.map_or(name, |(stem, _)| stem).to_lowercase();
    (stem.replace(|sign: char| !sign.is_alphanumeric(), ""), with_unit.map(|(_, unit)| unit))
}

fn index_of(wanted: &str, names: &[String]) -> Result<usize> {
    let (stem, unit) = key(wanted);
    let is_similar = |(other, its): (String, _)| other == stem && (unit.is_none() || unit == its);
    let exact = names.iter().position(|name| name == wanted);
    let found = exact.or_else(|| wanted.parse::<usize>().ok()?.checked_sub(1));
    found.or_else(|| names.iter().map(|name| key(name)).position(is_similar)).with_context(|| {
        if names.is_empty() {
            format!("`{wanted}` is not the number of a column (from 1), and columns have no names")
        } else {
            format!("unknown column `{wanted}`. Columns: {}", names.join(", "))
        }
    })
}

fn values(rows: &[Vec<String>], index: usize) -> impl Iterator<Item = &str> {
    rows.iter()
        .filter_map(move |row| row.get(index))
        .map(String::as_str)
        .filter(|it| !it.is_empty())
}

fn plain(text: &str, mark: Option<Mark>) -> Cow<'_, str> {
    mark.map_or(Cow::Borrowed(text), |mark| mark.without_groups(text))
}

/// Returns the 7 of `Echo (ping) reply id=0x0001, seq=7/1792`.
fn echo_number(info: &str) -> Option<&str> {
    let lower = info.to_ascii_lowercase();
    let rest = lower.split_once(ECHO_REPLY)?.1.split_once("seq=")?.1;
    info.get(info.len() - rest.len()..)?.split(['/', ',']).next()
}
