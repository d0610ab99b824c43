//! Reads tables such as CSV files: finds the header and the separator, and goes through the rows.

use std::cmp::Reverse;

use anyhow::{Context as _, Result, bail, ensure};

use super::columns::Columns;
use super::decimal::is_digits;
use super::fields::{Delimiter, Splitter};
use super::lines::{Line, Lines};
use super::log::{Beat, Kind, Log};
use super::options::Options;

/// The header is among this many lines at the start.
const TITLE_LINES_MAX: usize = 100;

/// One way to read a table.
struct Table<'a> {
    options: &'a Options,
    delimiter: Delimiter,
    names: Vec<String>,
    columns: Columns,
    /// The number of the first line after the header.
    start: u64,
    /// The first value of each column with hosts.
    hosts: Vec<Option<String>>,
}

/// How well a line works as the header. Earlier fields weigh more.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::struct_excessive_bools, reason = "the criteria of a ranking")]
struct Fit {
    is_readable: bool,
    has_columns: bool,
    /// Whether a real separator gives the next row as many fields.
    is_regular: bool,
}

/// Adds the heartbeats of a table to `log`.
pub(crate) fn read(
    lines: &mut Lines<'_>,
    options: &Options,
    kind: Kind,
    log: &mut Log,
) -> Result<()> {
    ensure!(
        options.arrival.is_none() || options.delay.is_none(),
        "--arrival and --delay cannot be combined: use one of them"
    );
    let mut table = Table::find(lines, options)?;
    let mut splitter = Splitter::new(table.delimiter);
    let rows: Vec<_> = rows(lines, table.start, &mut splitter).collect();
    table.columns.learn(&rows, options);
    let checked = table.columns.check(&rows, table.delimiter == Delimiter::COMMA);
    checked.with_context(|| format!("{}:{}", lines.source(), table.start))?;
    log.read_as = format!("a table ({})", table.columns.describe(&rows));
    log.kind = kind;
    log.is_numbered = table.columns.is_numbered();
    log.has_sent = table.columns.has_sent();
    let mut open_quote = None;
    log.read(lines, |_, line| {
        if line.number < table.start || (line.is_comment() && !splitter.is_inside_quotes()) {
            return Ok(None);
        }
        let Some(fields) = splitter.split(&line.text)? else {
            ensure!(!line.may_be_cut, "a quote is never closed");
            open_quote.get_or_insert(line.number);
            return Ok(None);
        };
        open_quote = None;
        ensure!(!line.may_be_cut || fields.len() >= table.names.len(), "fields are missing");
        table.beat(&fields)
    })?;
    if let Some(line) = open_quote {
        bail!("{}:{line}: a quote is never closed", lines.source());
    }
    Ok(())
}

impl<'a> Table<'a> {
    /// Finds the first line that has the wanted columns, and a readable row below it.
    fn find(lines: &Lines<'_>, options: &'a Options) -> Result<Self> {
        let delimiters =
            options.delimiter.as_ref().map_or(&Delimiter::USUAL[..], std::slice::from_ref);
        let mut splitters: Vec<_> = delimiters.iter().copied().map(Splitter::new).collect();
        // If no header works, the most likely one gives the error.
        let mut best: Option<(Fit, Result<Self>)> = None;
        for line in lines.head().take(TITLE_LINES_MAX) {
            let tried =
                splitters.iter_mut().filter_map(|it| Self::with_header(lines, line, it, options));
            best = best.into_iter().chain(tried).min_by_key(|(fit, _)| Reverse(*fit));
            let fit = best.as_ref().map(|(fit, _)| *fit).unwrap_or_default();
            // A bad first row is an error, not a title.
            if fit.is_readable || (fit.has_columns && line.text.starts_with(char::is_numeric)) {
                break;
            }
        }
        best.with_context(|| format!("{}: the file is empty: too few lines", lines.source()))?.1
    }

    /// Tries `line` as the header. Returns `None` if the separator does not occur in it.
    fn with_header(
        lines: &Lines<'_>,
        line: &Line,
        splitter: &mut Splitter,
        options: &'a Options,
    ) -> Option<(Fit, Result<Self>)> {
        let delimiter = splitter.delimiter;
        // NumPy writes the header as a comment.
        let names = splitter.split_alone(line.text.trim_start_matches(['#', ' ']));
        if names.len() < 2 && delimiter != Delimiter::NONE && options.delimiter.is_none() {
            return None;
        }
        let table = || Self::new(line, &names, delimiter, options);
        let start = line.number + u64::from(!options.no_header);
        let row = rows(lines, start, splitter).next().unwrap_or_default();
        let readable = table().map(|table| table.can_read(&row));
        let is_data = |name: &String| name.starts_with(char::is_numeric);
        let can_be_header = if options.no_header {
            !line.is_comment()
        } else {
            line.number == 1 || !names.first().is_some_and(is_data)
        };
        let fit = Fit {
            is_readable: can_be_header && matches!(readable, Ok(true)),
            has_columns: readable.is_ok() && !line.is_comment(),
            is_regular: row.len() == names.len()
                && ![Delimiter::NONE, Delimiter::Blanks].contains(&delimiter),
        };
        Some((fit, table().with_context(|| format!("{}:{}", lines.source(), line.number))))
    }

    fn new(
        line: &Line,
        names: &[String],
        delimiter: Delimiter,
        options: &'a Options,
    ) -> Result<Self> {
        let names = if options.no_header { Vec::new() } else { names.to_vec() };
        let columns = Columns::find(&names, options)?;
        let (start, hosts) = (line.number + u64::from(!options.no_header), columns.hosts.len());
        Ok(Self { options, delimiter, names, columns, start, hosts: vec![None; hosts] })
    }

    fn can_read(mut self, row: &[String]) -> bool {
        self.columns.learn(&[row.to_vec()], self.options);
        let fields: Vec<&str> = row.iter().map(String::as_str).collect();
        let is_whole = self.delimiter != Delimiter::Blanks || row.len() >= self.names.len();
        is_whole && self.columns.beat(&fields).is_ok()
    }

    fn beat(&mut self, fields: &[&str]) -> Result<Option<Beat>> {
        let is_header = fields == self.names && !fields.iter().all(|it| is_digits(it));
        if is_header || fields.iter().all(|field| field.is_empty()) {
            return Ok(None);
        }
        let beat = match self.rejoin(fields)? {
            Some(row) => self.columns.beat(&row.iter().map(String::as_str).collect::<Vec<_>>())?,
            None => self.columns.beat(fields)?,
        };
        let Some(beat) = beat else { return Ok(None) };
        // Without a known column of hosts, any field can have the wanted one.
        let is_wanted = |host: &String| fields.contains(&host.as_str());
        let mut is_taken =
            self.hosts.is_empty() && self.options.host.as_ref().is_none_or(is_wanted);
        for (index, first) in self.columns.hosts.iter().zip(&mut self.hosts) {
            let host = fields.get(*index).filter(|host| !host.is_empty());
            is_taken |= host.map_or(Ok(true), |host| self.options.takes_host(host, first))?;
        }
        Ok(is_taken.then_some(beat))
    }

    /// Repairs a row in which a decimal comma has split a time, as Python's logging writes it.
    fn rejoin(&self, fields: &[&str]) -> Result<Option<Vec<String>>> {
        let (found, wanted) = (fields.len(), self.names.len());
        if self.delimiter != Delimiter::COMMA || wanted == 0 || found <= wanted {
            return Ok(None);
        }
        let mut row: Vec<String> = Vec::new();
        for field in fields {
            match row.last_mut() {
                Some(time) if time.contains(':') && !time.contains('.') && is_digits(field) => {
                    time.extend([".", field]);
                }
                _ => row.push((*field).to_owned()),
            }
        }
        if row.len() == wanted {
            return Ok(Some(row));
        }
        let may_be_split = |index: usize| match fields.get(index..) {
            Some([whole, part, ..]) => !whole.contains('.') && is_digits(part),
            _ => false,
        };
        ensure!(
            self.options.decimal.is_some() || !self.columns.times().any(may_be_split),
            "{found} fields, but {wanted} columns. Quote numbers with a decimal comma, or set \
             --decimal point to ignore the extra fields"
        );
        Ok(None)
    }
}

/// Returns the first rows from line `start` on.
fn rows(
    lines: &Lines<'_>,
    start: u64,
    splitter: &mut Splitter,
) -> impl Iterator<Item = Vec<String>> {
    let lines = lines.head().filter(move |line| line.number >= start && !line.is_comment());
    let rows = lines.take(TITLE_LINES_MAX).map(|line| splitter.split_alone(&line.text));
    rows.filter(|row| row.iter().any(|field| !field.is_empty()))
}
