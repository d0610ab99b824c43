//! Reads the lines of a text file: plain or gzip, with any line ends.
//!
//! A BOM decides the encoding. Any other file is UTF-8, in which invalid bytes are replaced.
//!
//! Only a few lines are in memory, even if a file has gigabytes or unpacks to gigabytes.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{BufRead, BufReader, Cursor, Read as _};
use std::path::Path;

use anstream::adapter::strip_str;
use anyhow::{Context as _, Result, bail, ensure};
use encoding_rs::UTF_8;
use encoding_rs_io::DecodeReaderBytesBuilder;
use flate2::bufread::MultiGzDecoder;

use super::binary;
use super::foreign::refusal;

/// The longest line (bytes).
pub(super) const LINE_BYTES_MAX: usize = 8_192;

/// How much of a file may hold no heartbeat (bytes). A line counts as at least 32 bytes.
const SKIPPED_BYTES_MAX: usize = 64 << 20;

/// The number of lines that decide the format.
const HEAD_LINES: usize = 1_024;

/// The lines of one file that are not blank.
pub(crate) struct Lines<'a> {
    reader: Box<dyn BufRead + 'a>,
    source: String,
    /// Lines that were read ahead.
    head: VecDeque<Line>,
    current: Line,
    count: u64,
    after_cr: bool,
    skipped_bytes: usize,
}

/// One line, without its end.
#[derive(Default)]
pub(super) struct Line {
    pub(super) text: String,
    pub(super) number: u64,
    /// Whether the line end is missing, as in a file that is still being written.
    pub(super) may_be_cut: bool,
}

impl<'a> Lines<'a> {
    /// Opens the file at `path`.
    pub(crate) fn open(path: &Path) -> Result<Lines<'static>> {
        let source = path.display().to_string();
        let file = File::open(path).with_context(|| source.clone())?;
        Lines::of(BufReader::new(file), &source)
    }

    /// Reads from `reader`. Errors call it `source`.
    pub(crate) fn of(reader: impl BufRead + 'a, source: &str) -> Result<Self> {
        let reader = decode(Box::new(reader), source).with_context(|| source.to_owned())?;
        let mut lines = Self {
            reader,
            source: source.to_owned(),
            head: VecDeque::new(),
            current: Line::default(),
            count: 0,
            after_cr: false,
            skipped_bytes: 0,
        };
        while lines.head.len() < HEAD_LINES && lines.read()? {
            lines.head.push_back(std::mem::take(&mut lines.current));
        }
        Ok(lines)
    }

    /// Returns the first lines, without consuming them.
    pub(super) fn head(&self) -> impl Iterator<Item = &Line> {
        self.head.iter()
    }

    /// Returns the next line, or `None` after the last.
    pub(super) fn next(&mut self) -> Result<Option<&Line>> {
        if let Some(line) = self.head.pop_front() {
            self.current = line;
        } else if !self.read()? {
            return Ok(None);
        }
        Ok(Some(&self.current))
    }

    /// Counts the current line as one without a heartbeat, so that endless input ends.
    pub(super) fn skip(&mut self) -> Result<()> {
        self.skipped_bytes += self.current.text.len().max(32);
        ensure!(
            self.skipped_bytes <= SKIPPED_BYTES_MAX,
            "{}: too many lines have no heartbeat. The limit is 2 million lines or 64 MiB",
            self.place()
        );
        Ok(())
    }

    /// Returns the name of the file and the number of the current line, for errors.
    pub(super) fn place(&self) -> String {
        format!("{}:{}", self.source, self.current.number)
    }

    /// Returns the name of the file, for errors.
    pub(super) fn source(&self) -> &str {
        &self.source
    }

    /// Reads the next line that is not blank. Returns false at the end of the file.
    fn read(&mut self) -> Result<bool> {
        loop {
            self.count += 1;
            self.current.number = self.count;
            let mut bytes = std::mem::take(&mut self.current.text).into_bytes();
            bytes.clear();
            self.current.may_be_cut = !self.read_bytes(&mut bytes).with_context(|| self.place())?;
            self.current.text = printable(String::from_utf8(bytes)?);
            if !self.current.text.trim().is_empty() {
                return Ok(true);
            }
            if self.current.may_be_cut {
                return Ok(false);
            }
            self.skip()?;
        }
    }

    /// Reads up to LF, CR or CRLF. Returns false if the file ends first.
    fn read_bytes(&mut self, bytes: &mut Vec<u8>) -> Result<bool> {
        if std::mem::take(&mut self.after_cr) && self.reader.fill_buf()?.starts_with(b"\n") {
            self.reader.consume(1);
        }
        loop {
            let buffer = self.reader.fill_buf()?;
            let length = memchr::memchr2(b'\n', b'\r', buffer).unwrap_or(buffer.len());
            let (text, rest) = buffer.split_at(length);
            let end = rest.first().copied();
            bytes.extend_from_slice(text);
            ensure!(
                bytes.len() <= LINE_BYTES_MAX,
                "the line is longer than {LINE_BYTES_MAX} bytes, so this is not a recording"
            );
            self.reader.consume(length + usize::from(end.is_some()));
            if end.is_some() || length == 0 {
                self.after_cr = end == Some(b'\r');
                return Ok(end.is_some());
            }
        }
    }
}

impl Line {
    /// Returns whether the file had bytes here that are not UTF-8.
    pub(super) fn has_replaced_bytes(&self) -> bool {
        self.text.contains(char::REPLACEMENT_CHARACTER)
    }

    pub(super) fn is_comment(&self) -> bool {
        self.text.trim_start().starts_with('#')
    }
}

/// Unpacks and decodes the text. Refuses other formats that people may take for recordings.
fn decode<'a>(mut reader: Box<dyn BufRead + 'a>, source: &str) -> Result<Box<dyn BufRead + 'a>> {
    if reader.fill_buf()?.starts_with(&[0x1f, 0x8b]) {
        reader = Box::new(BufReader::new(MultiGzDecoder::new(reader)));
    }
    if let Some(refusal) = binary::known_format(reader.fill_buf()?, source) {
        bail!(refusal);
    }
    let mut text =
        DecodeReaderBytesBuilder::new().encoding(Some(UTF_8)).bom_override(true).build(reader);
    let mut start = Vec::new();
    text.by_ref().take(LINE_BYTES_MAX as u64).read_to_end(&mut start)?;
    ensure!(!binary::is_binary(&start), binary::unknown_format(source));
    if let Some(refusal) = refusal(&String::from_utf8_lossy(&start), source) {
        bail!(refusal);
    }
    Ok(Box::new(Cursor::new(start).chain(BufReader::new(text))))
}

/// Returns `text` so that it is safe to quote in a message. Colour codes are removed. BOMs,
/// controls and unusual spaces become blanks.
fn printable(text: String) -> String {
    let is_plain = text.bytes().fold(true, |all, byte| all & matches!(byte, b' '..=b'~' | b'\t'));
    if is_plain {
        return text;
    }
    let is_odd = |sign: char| sign == '\u{feff}' || sign.is_control() || sign.is_whitespace();
    let spaced = text.replace(|sign| is_odd(sign) && !matches!(sign, '\t' | '\x1b'), " ");
    strip_str(&spaced).to_string()
}
