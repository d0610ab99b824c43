//! The two files of the record. Each has a version in its first line, and then one row per line.
//!
//! ```text
//! {"version":1}
//! {"host":"db1","from":"2027-01-08T02:00:03.120Z","until":"…","count":1,"length_s":715.2,…}
//! ```
//!
//! Final rows are appended to [`FINAL`]. [`OPEN`] has the checkpoint of the recorder, and is
//! replaced as a whole. Each function here blocks its thread.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use phi_node::ident::Name;
use phi_node::internal::driver::private;
use serde::Deserialize;

use super::unseen::Unseen;
use crate::views::outages::{Row, WallTime};

pub(super) const FINAL: &str = "outages.jsonl";
pub(super) const OPEN: &str = "outages-open.jsonl";

const VERSION: u32 = 1;
pub(super) const BYTES_MAX: u64 = 8 << 20;
/// A full file loses this much at once, so that it is seldom copied.
const TRIMMED_BYTES: u64 = 1 << 20;
/// A longer line is damage. The row of a host with 64 services takes up to 5 KiB.
const LINE_BYTES_MAX: u64 = 64 << 10;

#[derive(Deserialize)]
struct Header {
    version: u32,
}

/// Tells a row from all others, however it has grown.
pub(super) fn key(row: &Row) -> (WallTime, Option<&Name>, Option<&Name>, &str) {
    (row.from, row.host.as_ref(), row.service.as_ref(), &row.reason)
}

/// The record in one state directory.
#[derive(Clone, Debug)]
pub(super) struct Files {
    pub(super) dir: PathBuf,
}

impl Files {
    /// Returns the checkpoint of the last process, without the rows that have become final since.
    pub(super) fn load(&self) -> io::Result<Vec<Row>> {
        let mut open = Vec::new();
        self.read(OPEN, |_| true, |row| open.push(row))?;
        let mut last_end = WallTime::EPOCH;
        let keys: BTreeSet<_> = open.iter().map(key).collect();
        let mut repeated = Vec::new();
        self.read(
            FINAL,
            |_| true,
            |row| {
                last_end = row.until;
                if keys.contains(&key(&row)) {
                    repeated.push(row);
                }
            },
        )?;
        let is_part = |piece: &Row, row: &Row| {
            (&piece.host, &piece.service) == (&row.host, &row.service)
                && (piece.from == row.from || (row.from..row.until).contains(&piece.from))
        };
        open.retain(|piece| !repeated.iter().any(|row| is_part(piece, row)));
        if !open.iter().any(|row| row.host.is_none() && row.ongoing) {
            open.push(Row { ongoing: true, ..Unseen::NotRecorded.row(last_end, last_end) });
        }
        Ok(open)
    }

    /// Visits the rows of the file `name`. Only lines that are `wanted` are parsed.
    pub(super) fn read(
        &self,
        name: &str,
        wanted: impl Fn(&[u8]) -> bool,
        mut visit: impl FnMut(Row),
    ) -> io::Result<()> {
        let mut reader = match private::open(File::options().read(true), &self.dir.join(name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            file => BufReader::new(file?),
        };
        let mut line = Vec::new();
        read_line(&mut reader, &mut line)?;
        match serde_json::from_slice(&line) {
            Ok(Header { version }) if version != VERSION => {
                return Err(io::Error::other(format!("{name} has the unknown version {version}")));
            }
            _this_version_or_damage => {}
        }
        while !line.is_empty() {
            // A line that a crash has torn is no row, and neither is the header.
            if wanted(&line)
                && let Ok(row) = serde_json::from_slice(&line)
            {
                visit(row);
            }
            read_line(&mut reader, &mut line)?;
        }
        Ok(())
    }

    /// Adds final rows. After an error, the file has none of them.
    pub(super) fn append(&self, rows: &[Row]) -> io::Result<()> {
        if rows.is_empty() {
            return Ok(());
        }
        let path = self.dir.join(FINAL);
        let mut file = private::open(File::options().read(true).append(true).create(true), &path)?;
        let (length, lines) = (file.metadata()?.len(), lines(rows)?);
        let start = match length.checked_sub(1) {
            None => header(),
            Some(last) if byte_at(&file, last)? != b'\n' => b"\n".to_vec(),
            Some(_) => Vec::new(),
        };
        let written = [start, lines].concat();
        let excess = (length + written.len() as u64).saturating_sub(BYTES_MAX);
        if excess > 0 {
            return trim(&path, file.chain(&*written), excess + TRIMMED_BYTES);
        }
        file.write_all(&written).and_then(|()| file.sync_data()).inspect_err(|_| {
            let _a_torn_line_is_skipped = file.set_len(length);
        })
    }

    pub(super) fn save_checkpoint(&self, rows: &[Row]) -> io::Result<()> {
        replace(&self.dir.join(OPEN), &*lines(rows)?)
    }
}

/// Replaces the file at `path` with `content`, without its oldest rows.
fn trim(path: &Path, content: impl Read, bytes: u64) -> io::Result<()> {
    let mut content = BufReader::new(content);
    let (mut dropped, mut last_end, mut line) = (0, WallTime::EPOCH, Vec::new());
    while dropped < bytes && read_line(&mut content, &mut line)? > 0 {
        dropped += line.len() as u64;
        last_end = serde_json::from_slice(&line).map_or(last_end, |row: Row| row.until);
    }
    // The time of those rows must not look like a time without outages.
    let lost = lines(&[Unseen::NotRecorded.row(WallTime::EPOCH, last_end)])?;
    replace(path, lost.as_slice().chain(content))
}

/// Writes the header and `rows`. After a crash, the file has the old or the new content.
fn replace(path: &Path, rows: impl Read) -> io::Result<()> {
    let new = path.with_extension("new");
    let mut file = private::open(File::options().write(true).create(true).truncate(false), &new)?;
    file.set_len(0)?;
    let written = io::copy(&mut header().as_slice().chain(rows), &mut file);
    written.and_then(|_| file.sync_all()).and_then(|()| fs::rename(&new, path)).inspect_err(|_| {
        // On a full disk, the state of the agent needs the room more.
        let _may_fail_too = fs::remove_file(&new);
    })
}

fn header() -> Vec<u8> {
    format!("{{\"version\":{VERSION}}}\n").into_bytes()
}

fn lines(rows: &[Row]) -> io::Result<Vec<u8>> {
    let mut text = Vec::new();
    for row in rows {
        serde_json::to_writer(&mut text, row)?;
        text.push(b'\n');
    }
    Ok(text)
}

fn read_line(reader: &mut impl BufRead, line: &mut Vec<u8>) -> io::Result<usize> {
    line.clear();
    reader.take(LINE_BYTES_MAX).read_until(b'\n', line)
}

fn byte_at(file: &File, offset: u64) -> io::Result<u8> {
    let mut byte = [0];
    file.read_exact_at(&mut byte, offset)?;
    Ok(u8::from_le_bytes(byte))
}
