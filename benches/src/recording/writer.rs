//! Writes the format of recorded arrivals: compressed with gzip if the file name ends in `.gz`,
//! else plain.
//!
//! Callers must pass arrivals in order of time. Readers check this.

use std::ffi::OsStr;
use std::fs;
use std::io::{BufWriter, IntoInnerError, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use flate2::Compression;
use flate2::write::GzEncoder;
use tempfile::NamedTempFile;

use super::arrival::Arrival;
use super::native::Header;

/// An unfinished file. It gets its name only when it is complete, and disappears if it never is.
pub(crate) struct Writer {
    path: PathBuf,
    file: Sink,
}

enum Sink {
    Plain(BufWriter<NamedTempFile>),
    Gzip(Box<BufWriter<GzEncoder<BufWriter<NamedTempFile>>>>),
}

impl Writer {
    /// Creates the file that will be at `path`.
    pub(crate) fn create(path: &Path, header: &Header) -> Result<Self> {
        let shown = || format!("{}: cannot write this file", path.display());
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
        let folder = folder.unwrap_or_else(|| Path::new("."));
        fs::create_dir_all(folder).with_context(shown)?;
        let file = BufWriter::new(NamedTempFile::new_in(folder).with_context(shown)?);
        let file = if path.extension() == Some(OsStr::new("gz")) {
            // On digits, higher levels take many times as long and save little.
            Sink::Gzip(Box::new(BufWriter::new(GzEncoder::new(file, Compression::new(2)))))
        } else {
            Sink::Plain(file)
        };
        let mut writer = Self { path: path.to_owned(), file };
        let Header { name, kind, origin, period, losses_unknown, doubts } = header;
        let period = period.get().to_string();
        for (key, value) in
            [("name", name), ("period_ns", &period), ("origin", origin), ("kind", kind)]
        {
            writer.line(&format!("# {key}: {}", one_line(value)))?;
        }
        if *losses_unknown {
            writer.line("# losses: unknown")?;
        }
        for doubt in doubts {
            writer.line(&format!("# doubt: {}", one_line(doubt)))?;
        }
        Ok(writer)
    }

    /// Adds an arrival.
    pub(crate) fn push(&mut self, arrival: Arrival) -> Result<()> {
        self.line(&format!("{} {}", arrival.sequence, arrival.at.as_nanos()))
    }

    /// Completes the file and gives it its name.
    pub(crate) fn finish(self) -> Result<()> {
        let path = self.path;
        let shown = || format!("{}: cannot write this file", path.display());
        let file = match self.file {
            Sink::Plain(file) => file,
            Sink::Gzip(encoder) => encoder
                .into_inner()
                .map_err(IntoInnerError::into_error)
                .and_then(GzEncoder::finish)
                .with_context(shown)?,
        };
        let file = file.into_inner().map_err(IntoInnerError::into_error).with_context(shown)?;
        let file = file.persist(&path).map_err(|error| error.error).with_context(shown)?;
        readable_by_all(&file).with_context(shown)
    }

    fn line(&mut self, text: &str) -> Result<()> {
        let written = match &mut self.file {
            Sink::Plain(file) => writeln!(file, "{text}"),
            Sink::Gzip(file) => writeln!(file, "{text}"),
        };
        written.with_context(|| format!("{}: cannot write this file", self.path.display()))
    }
}

/// Temporary files are private. This gives the recording the usual permissions.
fn readable_by_all(file: &fs::File) -> std::io::Result<()> {
    use std::os::unix::fs::PermissionsExt as _;

    file.set_permissions(fs::Permissions::from_mode(0o644))
}

/// Makes `text` fit into a header line: control characters become blanks, and it gets at most 900
/// bytes.
fn one_line(text: &str) -> String {
    let mut line: String =
        text.chars().map(|sign| if sign.is_control() { ' ' } else { sign }).collect();
    while line.len() > 900 {
        line.pop();
    }
    line.trim().to_owned()
}
