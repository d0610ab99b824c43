//! Reads an application's log whose lines have `key=value` [`pairs`], as a table.
//!
//! Unlike a table, such a log also has lines about other things than probes.

use anyhow::{Context as _, Result, ensure};

use super::cells::{number, values};
use super::columns::Columns;
use super::hosts::HOST;
use super::lines::{Line, Lines};
use super::log::{Beat, Kind, Log};
use super::names::{is_named, label, quoted};
use super::options::Options;
use super::pairs::{self, Layout, STAMP};
use super::roles::Roles;
use super::rows::Rows;

/// A log in the middle of being read.
struct Keyed<'a> {
    layout: &'a Layout,
    rows: Rows<'a>,
    /// The columns that the line of an answered probe has.
    needed: Vec<usize>,
    /// The one among them that names the host. A lost probe has it too.
    host: Option<usize>,
    /// The cells of the last such line.
    last_probe: Option<Vec<String>>,
    left_out: Option<LeftOut>,
}

/// The lines among the probes that are neither an answer nor a known failure of a probe.
struct LeftOut {
    count: u64,
    /// The number of the first one, and the column that it lacks.
    line: u64,
    lacks: usize,
    /// A column that tells that line from a probe, and its value.
    mark: Option<(usize, String)>,
}

/// Returns whether a file can be read by its keys. Flags that count columns mean a plain table.
pub(super) fn is_log(lines: &Lines<'_>, options: &Options) -> bool {
    !options.counts_columns() && pairs::is_log(lines)
}

/// Adds the heartbeats in `lines` to `log`.
pub(super) fn read(lines: &mut Lines<'_>, options: &Options, log: &mut Log) -> Result<()> {
    let (layout, source) = (Layout::of(lines), lines.source().to_owned());
    let head = lines.head().filter(|line| !line.is_comment() && !line.may_be_cut);
    let first: Vec<Vec<String>> = head.map(|line| filled(layout.row(&line.text))).collect();
    let roles = roles(&layout.names, &first, options).with_context(|| source.clone())?;
    let mut columns = Columns::new(&roles, &layout.names, options);
    columns.learn(&first, options);
    columns.check(&first, false).with_context(|| source.clone())?;
    (log.kind, log.is_numbered) = (Kind::Table, columns.is_numbered());
    let is_usual = |index: usize| 2 * values(&first, index).count() > first.len();
    let host =
        (0..layout.names.len()).find(|it| is_named(HOST, &layout.names, *it) && is_usual(*it));
    let needed = host.into_iter().chain(columns.times()).chain(roles.sequence).collect();
    let rows = Rows::new(&layout.names, columns, &first, &[], options);
    let rows = rows.with_context(|| source.clone())?;
    let mut keyed = Keyed { layout: &layout, rows, needed, host, last_probe: None, left_out: None };
    let before = log.beats.len();
    log.read(lines, |_, line| keyed.line(line))?;
    log.doubts.extend(keyed.left_out.map(|left_out| left_out.doubt(&layout.names, &source)));
    keyed.rows.finish(log, before, options).context(source)
}

/// Finds the columns with the number, the times and the delay.
fn roles(names: &[String], rows: &[Vec<String>], options: &Options) -> Result<Roles> {
    let mut roles = Roles::named(names, options)?;
    // A program writes its line when the reply has arrived.
    if roles.sent != Some(STAMP) && values(rows, STAMP).next().is_some() {
        roles.arrival = roles.arrival.or(Some(STAMP));
    }
    // `time=9ms` is a round trip, and no time of arrival.
    let has_unit = |cell: &str| number(cell).is_some_and(|(_, unit)| unit.is_some());
    let round_trip = (0..names.len()).find(|index| {
        let is_free = ![roles.arrival, roles.sent].contains(&Some(*index));
        is_free && is_named("time", names, *index) && values(rows, *index).any(has_unit)
    });
    roles.delay = roles.delay.or(round_trip);
    roles.complete(names, rows, options)?;
    let filled = (0..names.len()).filter(|index| values(rows, *index).next().is_some());
    ensure!(
        roles.arrival.is_some() || roles.delay.is_some(),
        "the lines have `key=value` pairs, but no known key for times. Name it with --arrival or \
         --delay: {:.200}",
        filled.map(|index| label(names, index)).collect::<Vec<_>>().join(", ")
    );
    Ok(roles)
}

impl Keyed<'_> {
    fn line(&mut self, line: &Line) -> Result<Option<Beat>> {
        if line.is_comment() {
            return Ok(None);
        }
        let row = self.layout.row(&line.text);
        let is_lacking = |index: &usize| row.get(*index).is_none_or(Option::is_none);
        let lacks = self.needed.iter().copied().find(is_lacking);
        let cells = filled(row);
        let fields: Vec<&str> = cells.iter().map(String::as_str).collect();
        let Some(lacks) = lacks else {
            let beat = self.rows.beat(&fields);
            self.last_probe = Some(cells);
            return beat;
        };
        ensure!(!line.may_be_cut, "fields are missing");
        // An error without the host is about something else, such as a full disk.
        let is_failure = self.host != Some(lacks) && self.rows.losses.marks(&fields);
        if is_failure || self.rows.losses.stated_in(&fields).is_some() {
            return self.rows.beat(&fields);
        }
        // The lines before the first probe are a title, or the start of the program.
        if let Some(probe) = &self.last_probe {
            let first =
                || LeftOut { count: 0, line: line.number, lacks, mark: mark(&cells, probe) };
            self.left_out.get_or_insert_with(first).count += 1;
        }
        Ok(None)
    }
}

impl LeftOut {
    fn doubt(&self, names: &[String], source: &str) -> String {
        let Self { count, line, .. } = self;
        let (lacks, source) = (label(names, self.lacks), quoted(source));
        let mut lines =
            vec![format!("line {line} has no `{lacks}`, so it is left out ({count} such lines).")];
        if let Some((index, value)) = &self.mark {
            let flag = quoted(&format!("{}={value}", label(names, *index)));
            lines.push(format!("If it is a lost probe, add --lost {flag}"));
        }
        lines.push(format!("If it is no probe, remove such lines from {source} with grep -v"));
        lines.join("\n")
    }
}

/// Returns the first cell of a line that is no figure or time, and that a `probe` does not have.
fn mark(cells: &[String], probe: &[String]) -> Option<(usize, String)> {
    let is_mark = |(_, (cell, usual)): &(usize, (&String, &String))| {
        cell != usual && cell.starts_with(char::is_alphabetic)
    };
    let mut columns = cells.iter().zip(probe).enumerate().skip(STAMP + 1);
    columns.find(is_mark).map(|(index, (cell, _))| (index, cell.clone()))
}

fn filled(row: Vec<Option<String>>) -> Vec<String> {
    row.into_iter().map(Option::unwrap_or_default).collect()
}
