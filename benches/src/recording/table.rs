//! Reads tables such as CSV files: finds the header and the separator, and goes through the rows.

use std::cmp::Reverse;

use anyhow::{Context as _, Result, anyhow, bail, ensure};

use super::cells::{has_figures, is_time, is_units, number};
use super::clock::Stamp;
use super::coarse;
use super::columns::Columns;
use super::decimal::{Unit, is_digits};
use super::fields::{Delimiter, Splitter};
use super::fractions::{self, AfterComma};
use super::keyed;
use super::lines::{Line, Lines};
use super::log::{Kind, Log};
use super::mixed;
use super::names::{ARRIVAL, DELAY, SENT, SEQUENCE, TIME, is_in, is_named};
use super::options::Options;
use super::roles::Roles;
use super::rows::Rows;

/// The header is among this many lines at the start.
const TITLE_LINES_MAX: usize = 100;

/// How many rows below a possible header have to fit its names.
const SAMPLE_ROWS: usize = 20;

/// One way to read a table.
struct Table<'a> {
    options: &'a Options,
    delimiter: Delimiter,
    names: Vec<String>,
    columns: Columns,
    /// The number of the first line after the header.
    start: u64,
}

/// How well a line works as the header. Earlier fields weigh more.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::struct_excessive_bools, reason = "the criteria of a ranking")]
struct Fit {
    is_readable: bool,
    has_columns: bool,
    /// Whether a real separator gives the next row as many fields, and occurs in most rows.
    is_regular: bool,
    /// A comment is only the header if nothing else speaks against it.
    is_no_comment: bool,
}

/// Adds the heartbeats of a table to `log`.
pub(crate) fn read(
    lines: &mut Lines<'_>,
    options: &Options,
    kind: Kind,
    log: &mut Log,
) -> Result<()> {
    let table = Table::find(lines, options, kind);
    // The cells of a real table can have pairs too, as Wireshark's `Info` does.
    let is_real = table.as_ref().is_ok_and(Table::has_header_and_separator);
    if kind == Kind::Table && !is_real && keyed::is_log(lines, options) {
        return keyed::read(lines, options, log);
    }
    let Table { delimiter, names, mut columns, start, .. } = table?;
    let mut splitter = Splitter::new(delimiter);
    let mut first: Vec<_> = rows(lines, start, &mut splitter).filter(|row| *row != names).collect();
    // With a header, the number of fields shows a split time.
    let may_be_split = delimiter == Delimiter::COMMA && names.is_empty();
    let fractions = if may_be_split { fractions::find(&first, options) } else { Vec::new() };
    for row in &mut first {
        *row = fractions::join(&row.iter().map(String::as_str).collect::<Vec<_>>(), &fractions);
    }
    columns.learn(&first, options);
    let place = || format!("{}:{start}", lines.source());
    columns.check(&first, delimiter == Delimiter::COMMA).with_context(place)?;
    (log.kind, log.is_numbered, log.has_sent) = (kind, columns.is_numbered(), columns.has_sent());
    let mut rows = Rows::new(&names, columns, &first, &fractions, options).with_context(place)?;
    let before = log.beats.len();
    let hint = coarse::hint(lines);
    let mut open_quote = None;
    let outcome = log.read(lines, |_, line| {
        if line.number < start || (line.is_comment() && !splitter.is_inside_quotes()) {
            return Ok(None);
        }
        let Some(fields) = splitter.split(&line.text)? else {
            ensure!(!line.may_be_cut, "a quote is never closed");
            open_quote.get_or_insert(line.number);
            return Ok(None);
        };
        open_quote = None;
        // A last row that is short may still be being written, so it is not a lost probe.
        let is_whole = || {
            fields.len() >= names.len() && rows.columns.times().all(|index| index < fields.len())
        };
        ensure!(!line.may_be_cut || is_whole(), "fields are missing");
        let is_header = fields == names && !fields.iter().all(|it| is_digits(it));
        if is_header || is_units(&fields) || fields.iter().all(|field| field.is_empty()) {
            return Ok(None);
        }
        let is_split = delimiter == Delimiter::COMMA && (1..fields.len()).contains(&names.len());
        let rejoined = is_split.then(|| rejoin(&fields, names.len(), &rows.columns, options));
        let joined = (!fractions.is_empty()).then(|| fractions::join(&fields, &fractions));
        let row = rejoined.transpose()?.flatten().or(joined);
        let fields = row.as_ref().map_or(fields, |row| row.iter().map(String::as_str).collect());
        // The recipe of a published data set accounts for its columns.
        if kind == Kind::Published { rows.columns.beat(&fields) } else { rows.beat(&fields) }
    });
    outcome.map_err(|error| with_hint(error, hint))?;
    if let Some(line) = open_quote {
        bail!("{}:{line}: a quote is never closed", lines.source());
    }
    if kind != Kind::Published {
        rows.finish(log, before, options).with_context(|| lines.source().to_owned())?;
    }
    Ok(())
}

impl<'a> Table<'a> {
    /// Finds the first line that has the wanted columns, and a readable row below it.
    fn find(lines: &Lines<'_>, options: &'a Options, kind: Kind) -> Result<Self> {
        let delimiters =
            options.delimiter.as_ref().map_or(&Delimiter::USUAL[..], std::slice::from_ref);
        let mut splitters: Vec<_> = delimiters.iter().copied().map(Splitter::new).collect();
        // If no header works, the most likely one gives the error.
        let mut best: Option<(Fit, Result<Self>)> = None;
        for line in lines.head().take(TITLE_LINES_MAX) {
            let tried = splitters
                .iter_mut()
                .filter_map(|it| Self::with_header(lines, line, it, options, kind));
            best = best.into_iter().chain(tried).min_by_key(|(fit, _)| Reverse(*fit));
            let fit = best.as_ref().map_or_default(|(fit, _)| *fit);
            // A bad first row is an error, not a title.
            if fit.is_readable || (fit.has_columns && line.text.starts_with(char::is_numeric)) {
                break;
            }
        }
        let (_, table) =
            best.with_context(|| format!("{}: the file is empty: too few lines", lines.source()))?;
        table.map_err(|error| with_hint(error, coarse::hint(lines).or_else(|| mixed::hint(lines))))
    }

    /// Tries `line` as the header. Returns `None` if the separator does not occur in it.
    fn with_header(
        lines: &Lines<'_>,
        line: &Line,
        splitter: &mut Splitter,
        options: &'a Options,
        kind: Kind,
    ) -> Option<(Fit, Result<Self>)> {
        let delimiter = splitter.delimiter;
        // NumPy writes the header as a comment.
        let names = splitter.split_alone(line.text.trim_start_matches(['#', ' ']));
        if names.len() < 2 && delimiter != Delimiter::NONE && options.delimiter.is_none() {
            return None;
        }
        let mut sample: Vec<_> = rows(lines, line.number + 1, splitter).take(SAMPLE_ROWS).collect();
        let is_data = options.no_header
            || (!line.is_comment() && is_data(&names, sample.first().map(Vec::as_slice), options));
        if is_data {
            sample.insert(0, names.clone());
        }
        // The words of a log entry are no header, even if one of them is `ping` or `time`.
        let has_words = delimiter == Delimiter::Blanks && options.delimiter.is_none();
        if has_words && !is_data && names.iter().any(|name| is_time(name)) {
            return None;
        }
        if is_data
            && options.delimiter.is_none()
            && is_punctuation(lines, delimiter, &sample, options)
        {
            return None;
        }
        let starts_with_time =
            is_data && (is_plain_log(lines, &sample, splitter) || is_time_series(&sample, options));
        let table = || -> Result<Self> {
            let header = if is_data { Vec::new() } else { names.clone() };
            let mut roles = Roles::named(&header, options)?;
            if kind != Kind::Published {
                roles.complete(&header, &sample, options)?;
            }
            if starts_with_time {
                roles.arrival = roles.arrival.or(Some(0));
            }
            ensure!(
                roles.arrival.is_some() || roles.delay.is_some(),
                "this is no recording, no log of ping, and no table with a known column of times. \
                 {}",
                hint(&names, is_data)
            );
            let mut columns = Columns::new(&roles, &header, options);
            columns.learn_width(&sample);
            let start = line.number + u64::from(!is_data);
            Ok(Self { options, delimiter, names: header, columns, start })
        };
        let row = sample.first().cloned().unwrap_or_default();
        let readable = table().map(|table| table.can_read(&row));
        let can_be_header = if is_data {
            !line.is_comment()
        } else {
            line.number == 1 || !names.first().is_some_and(|it| it.starts_with(char::is_numeric))
        };
        let fit = Fit {
            is_readable: can_be_header && matches!(readable, Ok(true)),
            has_columns: readable.is_ok() && !line.is_comment(),
            is_regular: row.len() == names.len()
                && delimiter != Delimiter::NONE
                && is_in_most_lines(lines, delimiter),
            is_no_comment: !line.is_comment(),
        };
        Some((fit, table().with_context(|| format!("{}:{}", lines.source(), line.number))))
    }

    fn has_header_and_separator(&self) -> bool {
        let is_header = self.names.len() > 1 && !self.names.iter().any(|name| name.contains('='));
        is_header && self.delimiter != Delimiter::Blanks
    }

    fn can_read(mut self, row: &[String]) -> bool {
        self.columns.learn(&[row.to_vec()], self.options);
        let fields: Vec<&str> = row.iter().map(String::as_str).collect();
        let is_whole = self.delimiter != Delimiter::Blanks || row.len() >= self.names.len();
        is_whole && self.columns.beat(&fields).is_ok()
    }
}

/// Returns whether the `delimiter` that has split `sample` is only a sign in the text of a log.
fn is_punctuation(
    lines: &Lines<'_>,
    delimiter: Delimiter,
    sample: &[Vec<String>],
    options: &Options,
) -> bool {
    if [Delimiter::NONE, Delimiter::Blanks].contains(&delimiter) {
        return false;
    }
    let splits_time = delimiter == Delimiter::COMMA
        && fractions::find(sample, options).contains(&AfterComma::Message);
    let mut stamps = sample.iter().take(1).flatten().filter_map(|cell| Stamp::find(cell));
    let splits_message = stamps.any(|stamp| stamp.message().contains(char::is_alphabetic));
    splits_time || (splits_message && !is_in_most_lines(lines, delimiter))
}

/// Returns false for a sign that only some messages of a log contain, such as its errors.
fn is_in_most_lines(lines: &Lines<'_>, delimiter: Delimiter) -> bool {
    let Delimiter::Byte(byte) = delimiter else { return false };
    // Each row has a number or a time. Most titles have neither.
    let rows =
        || lines.head().filter(|line| !line.is_comment() && line.text.contains(char::is_numeric));
    2 * rows().filter(|line| line.text.as_bytes().contains(&byte)).count() >= rows().count()
}

fn with_hint(error: anyhow::Error, hint: Option<String>) -> anyhow::Error {
    match hint {
        Some(hint) => anyhow!("{error:#}\n{hint}"),
        None => error,
    }
}

/// Returns whether `row` has a time, and a message without figures. So it has no delay or number.
fn is_plain_entry(row: &[String]) -> bool {
    matches!(row, [time, message] if is_time(time) && !has_figures(message))
}

/// Returns whether the rows in `sample` are those of a log with one plain entry on each line.
fn is_plain_log(lines: &Lines<'_>, sample: &[Vec<String>], splitter: &mut Splitter) -> bool {
    // Earlier lines count too. Otherwise, those with figures would be skipped as a title.
    splitter.delimiter == Delimiter::NONE
        && sample.iter().all(|row| is_plain_entry(row))
        && rows(lines, 1, splitter)
            .all(|row| is_plain_entry(&row) || !row.iter().any(|cell| is_time(cell)))
}

/// Returns whether each row has a Unix time, and then only other numbers.
fn is_time_series(sample: &[Vec<String>], options: &Options) -> bool {
    let is_plain = |cell: &String| number(cell).is_some() && !is_time(cell);
    let is_entry = |row: &Vec<String>| match row.as_slice() {
        [time, rest @ ..] => Unit::of_epoch(time).is_some() && rest.iter().all(is_plain),
        [] => false,
    };
    // A flag can give the first column another role.
    !options.names_columns() && options.sent.is_none() && sample.iter().all(is_entry)
}

/// Says which flags read a table that starts with these `fields`.
fn hint(fields: &[String], is_data: bool) -> String {
    let numbered = (1..).zip(fields).map(|(number, field)| format!("{number} `{field}`"));
    let columns = numbered.collect::<Vec<_>>().join(", ");
    let is_sequence = |field: &String| {
        field.split_once('=').is_some_and(|(key, value)| is_in(SEQUENCE, key) && is_digits(value))
    };
    let sequence = fields.iter().position(is_sequence);
    let sequence = sequence.map_or_default(|index| format!(" --sequence {}", index + 1));
    match fields.iter().position(|field| is_time(field)) {
        Some(index) if is_data => format!(
            "Its columns are: {columns:.200}. Name any delays with --delay, and the times like \
             this: --no-header --arrival {}{sequence}",
            index + 1
        ),
        _ => format!(
            "Name it with --arrival or --delay, and add --no-header if this line is data: \
             {columns:.200}"
        ),
    }
}

/// Returns whether a line with these `fields` is a row like the one `below` it, and not a header.
fn is_data(fields: &[String], below: Option<&[String]>, options: &Options) -> bool {
    let pairs = || fields.iter().zip(below.unwrap_or(fields));
    if pairs().any(|(a, b)| is_time(a) && is_time(b)) {
        return true;
    }
    // Some columns of a header can be called by numbers. Pandas numbers all of them, from 0.
    let flags = [&options.sequence, &options.sent, &options.arrival, &options.delay];
    let is_name = |(index, (field, below)): (usize, (&String, &String))| {
        let is_usual = [SEQUENCE, SENT, ARRIVAL, TIME, DELAY].map(|it| is_named(it, fields, index));
        let is_flagged = flags.into_iter().flatten().any(|flag| flag.eq_ignore_ascii_case(field));
        field != below && number(field).is_none() && (is_flagged || is_usual.contains(&true))
    };
    let is_numbered =
        fields.len() > 1 && (0_usize..).zip(fields).all(|(n, it)| *it == n.to_string());
    pairs().any(|(a, b)| number(a).is_some() && number(b).is_some())
        && !is_numbered
        && !pairs().enumerate().any(is_name)
}

/// Repairs a row with more than the `wanted` fields, in which a decimal comma has split a time.
/// Python's logging writes such rows.
fn rejoin(
    fields: &[&str],
    wanted: usize,
    columns: &Columns,
    options: &Options,
) -> Result<Option<Vec<String>>> {
    let found = fields.len();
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
        options.decimal.is_some() || !columns.times().any(may_be_split),
        "{found} fields, but {wanted} columns. Quote numbers with a decimal comma, or set \
             --decimal point to ignore the extra fields"
    );
    Ok(None)
}

/// Returns the first rows from line `start` on.
fn rows(
    lines: &Lines<'_>,
    start: u64,
    splitter: &mut Splitter,
) -> impl Iterator<Item = Vec<String>> {
    let lines = lines.head().filter(move |line| line.number >= start && !line.is_comment());
    let rows = lines.map(|line| splitter.split_alone(&line.text));
    rows.filter(|row| row.iter().any(|field| !field.is_empty()))
}
