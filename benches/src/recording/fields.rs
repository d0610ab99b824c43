//! Splits the lines of a table into fields.

use anyhow::{Result, bail};
use csv_core::{ReadRecordResult, Reader, ReaderBuilder};

use super::cells::number;
use super::clock::Stamp;
use super::decimal::Unit;
use super::lines::LINE_BYTES_MAX;

/// The separator between two fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Delimiter {
    Byte(u8),
    /// One or more blanks.
    Blanks,
}

/// A CSV parser that is fed line by line.
pub(super) struct Splitter {
    pub(super) delimiter: Delimiter,
    parser: Reader,
    bytes: Vec<u8>,
    ends: Vec<usize>,
    /// How much of `bytes` and `ends` an unfinished record takes.
    used: (usize, usize),
}

impl Delimiter {
    pub(crate) const COMMA: Self = Self::Byte(b',');

    /// For a table with one column, or a log with a time and a message. No line contains this
    /// byte.
    pub(super) const NONE: Self = Self::Byte(0);

    /// The separators to try. Commas and blanks come late, because they also occur inside fields.
    pub(super) const USUAL: [Self; 6] = [
        Self::Byte(b'\t'),
        Self::Byte(b';'),
        Self::Byte(b'|'),
        Self::COMMA,
        Self::Blanks,
        Self::NONE,
    ];
}

impl Splitter {
    pub(super) fn new(delimiter: Delimiter) -> Self {
        let byte = if let Delimiter::Byte(byte) = delimiter { byte } else { b' ' };
        let parser = ReaderBuilder::new().delimiter(byte).build();
        let (bytes, ends) = (vec![0; 4 * LINE_BYTES_MAX], vec![0; LINE_BYTES_MAX + 1]);
        Self { delimiter, parser, bytes, ends, used: (0, 0) }
    }

    /// Returns the fields of the record that ends with `line`, or `None` inside quotes.
    pub(super) fn split<'a>(&'a mut self, line: &'a str) -> Result<Option<Vec<&'a str>>> {
        if self.delimiter == Delimiter::Blanks {
            return Ok(Some(line.split_whitespace().map(bare).collect()));
        }
        // The message is a column, so that it cannot hide a loss.
        if self.delimiter == Delimiter::NONE
            && let Some(message) = Stamp::find(line).map(Stamp::message)
            && message.contains(char::is_alphanumeric)
            && let Some(time) = line.strip_suffix(message)
        {
            let message = message.trim_start_matches(|sign: char| " \t]),;|:-".contains(sign));
            return Ok(Some(vec![bare(time), bare(message)]));
        }
        let line =
            if self.delimiter == Delimiter::Byte(b' ') { line } else { line.trim_matches(' ') };
        // The parser takes empty input for the end of the file.
        for input in [line, "\n"].into_iter().filter(|input| !input.is_empty()) {
            let bytes = self.bytes.split_at_mut(self.used.0).1;
            let ends = self.ends.split_at_mut(self.used.1).1;
            let (result, _, bytes, ends) = self.parser.read_record(input.as_bytes(), bytes, ends);
            self.used = (self.used.0 + bytes, self.used.1 + ends);
            match result {
                ReadRecordResult::InputEmpty => {}
                ReadRecordResult::Record => return self.take().map(Some),
                _ => bail!("a quote before this line is never closed"),
            }
        }
        Ok(None)
    }

    /// Returns the fields of `line` alone, or none if a quote stays open.
    pub(super) fn split_alone(&mut self, line: &str) -> Vec<String> {
        let fields = self.split(line).ok().flatten().unwrap_or_default();
        let fields = fields.into_iter().map(str::to_owned).collect();
        self.parser.reset();
        self.used = (0, 0);
        fields
    }

    pub(super) fn is_inside_quotes(&self) -> bool {
        self.used != (0, 0)
    }

    fn take(&mut self) -> Result<Vec<&str>> {
        let (length, count) = std::mem::take(&mut self.used);
        let text = str::from_utf8(self.bytes.split_at(length).0)?;
        let mut start = 0;
        let field =
            |end: &usize| text.get(std::mem::replace(&mut start, *end)..*end).map_or("", bare);
        Ok(self.ends.iter().take(count).map(field).collect())
    }
}

/// Removes blanks, the quotes that the parser keeps after a blank, and brackets around a number.
/// candump writes its times in parentheses.
fn bare(field: &str) -> &str {
    let field = field.trim().trim_matches(['"', '\'']);
    let inner = field.strip_prefix(['(', '[']).and_then(|rest| rest.strip_suffix([')', ']']));
    // A spreadsheet writes the delay −1 of a lost probe as `(1)`, or as `(1.00)`.
    let has_fraction = |it: &&str| it.split_once('.').is_some_and(|(_, part)| part.len() > 2);
    let is_stamp = |it: &&str| Unit::of_epoch(it).is_some() || has_fraction(it);
    inner.filter(|it| number(it).is_some()).filter(is_stamp).unwrap_or(field)
}
