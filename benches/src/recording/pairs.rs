//! Turns a line like `10:00:00 INFO heartbeat peer=db1 rtt=9ms` into a row with named columns.
//!
//! Each key is a column. The rest of the line goes into four more, so that it cannot hide a loss.

use super::cells::{is_name, is_time, number};
use super::decimal::Unit;
use super::lines::Lines;
use super::split_stamp;

/// The columns that have no key, in the order of their indices.
const UNNAMED: [&str; 4] = ["stamp", "text", "names", "others"];

/// The time stamp before the first pair.
pub(super) const STAMP: usize = 0;
/// The words outside of pairs, apart from those that name a host or a program.
const TEXT: usize = 1;
const NAMES: usize = 2;
/// The pairs whose keys have no column, because the start of the file does not have them.
const OTHERS: usize = 3;

const COLUMNS_MAX: usize = 100;

/// The columns of one file.
pub(super) struct Layout {
    pub(super) names: Vec<String>,
}

/// One line: its pairs, and its other words.
struct Entry<'a> {
    pairs: Vec<(&'a str, String)>,
    words: Vec<String>,
    /// The number of words before the first pair.
    leading: usize,
}

/// Returns whether most lines at the start have a pair.
pub(super) fn is_log(lines: &Lines<'_>) -> bool {
    let texts = || lines.head().filter(|line| !line.is_comment()).map(|line| &line.text);
    let with_pairs = texts().filter(|text| text.contains('=') && keys(text).next().is_some());
    2 * with_pairs.count() > texts().count()
}

/// Returns the keys of a line.
pub(super) fn keys(line: &str) -> impl Iterator<Item = &str> {
    tokens(line).filter_map(pair).map(|(key, _)| key)
}

impl Layout {
    /// Gives a column to each key at the start of the file.
    pub(super) fn of(lines: &Lines<'_>) -> Self {
        let mut names = Vec::from(UNNAMED.map(str::to_owned));
        for key in lines.head().filter(|line| !line.is_comment()).flat_map(|it| keys(&it.text)) {
            if names.len() < COLUMNS_MAX && !names.iter().any(|name| name == key) {
                names.push(key.to_owned());
            }
        }
        Self { names }
    }

    /// Returns the cells of a line. A cell is `None` if the line lacks it, unlike that of `rtt=`.
    pub(super) fn row(&self, line: &str) -> Vec<Option<String>> {
        let mut row: Vec<Option<String>> = vec![None; self.names.len()];
        let mut append = |index: usize, text: &str| match row.get_mut(index) {
            Some(Some(cell)) => cell.extend([" ", text]),
            Some(cell) => *cell = Some(text.to_owned()),
            None => {}
        };
        let entry = Entry::of(line);
        let stamp = entry.stamp();
        for (place, word) in entry.words.iter().enumerate() {
            if stamp.contains(&place) {
                append(STAMP, word);
            } else if is_name(word) {
                append(NAMES, word);
            } else if word.contains(char::is_alphanumeric) {
                append(TEXT, word);
            }
        }
        for (key, value) in &entry.pairs {
            match self.names.iter().position(|name| name == key) {
                Some(index) => append(index, value),
                None => append(OTHERS, &format!("{key}={value}")),
            }
        }
        row
    }
}

impl<'a> Entry<'a> {
    fn of(line: &'a str) -> Self {
        let mut entry = Self { pairs: Vec::new(), words: Vec::new(), leading: 0 };
        let mut tokens = tokens(line).peekable();
        while let Some(token) = tokens.next() {
            let Some((key, value)) = pair(token) else {
                entry.words.push(token.to_owned());
                entry.leading += usize::from(entry.pairs.is_empty());
                continue;
            };
            // A blank can come before the unit, as in `rtt=9 ms`.
            let unit =
                tokens.next_if(|next| Unit::named(next).is_some() && number(value).is_some());
            entry.pairs.push((key, [value, unit.unwrap_or_default()].concat()));
        }
        entry
    }

    /// Returns the places of the words that make up the time stamp.
    fn stamp(&self) -> std::ops::Range<usize> {
        let leading = self.words.get(..self.leading).unwrap_or_default();
        let Some(time) = leading.iter().position(|word| is_time(word)) else { return 0..0 };
        let stamp = split_stamp::cells(leading, time).unwrap_or(time..time + 1);
        let is_offset = |word: &String| word.starts_with(['+', '-']) && word.len() > 2;
        let has_offset = leading.get(stamp.end).is_some_and(is_offset);
        stamp.start..stamp.end + usize::from(has_offset)
    }
}

/// Splits a line at blanks outside of quotes, and removes the punctuation around each part.
fn tokens(line: &str) -> impl Iterator<Item = &str> {
    let (mut is_quoted, mut previous) = (false, ' ');
    let is_end = move |sign: char| {
        if sign == '"' && previous != '\\' {
            // Only a value opens a quote, so that a stray one in a message hides no pair.
            is_quoted = !is_quoted && previous == '=';
        }
        previous = sign;
        // `tracing` writes the pairs of a span in braces.
        !is_quoted && (sign.is_whitespace() || "{}".contains(sign))
    };
    let parts = line.split(is_end).map(|part| part.trim_start_matches(['[', '(', '|']));
    let parts = parts.map(|part| part.trim_end_matches([']', ')', '|', ',', ';', ':']));
    parts.filter(|part| !part.is_empty())
}

/// Returns the key and the value of `rtt=9ms` or `msg="no reply"`.
fn pair(token: &str) -> Option<(&str, &str)> {
    let (key, value) = token.split_once('=')?;
    let is_key = key.starts_with(char::is_alphabetic)
        && key.chars().all(|sign| sign.is_alphanumeric() || "_.-".contains(sign));
    is_key.then(|| (key, value.trim_matches(['"', '\''])))
}
