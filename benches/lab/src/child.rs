//! A process that the laboratory has started, and the lines that it writes to a file.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use anyhow::{Context as _, Result, bail};

/// A process that is killed when this is dropped. No other process gets its id before that.
pub(crate) struct Running {
    pub(crate) child: Child,
    log: PathBuf,
}

impl Running {
    /// Starts `command`. Its standard error is added to the file `log`.
    pub(crate) fn start(command: &mut Command, log: PathBuf) -> Result<Self> {
        command.stderr(File::options().create(true).append(true).open(&log)?);
        Ok(Self { child: command.spawn().context("cannot start a process")?, log })
    }

    /// Returns an error if it has ended, with the last line of its log.
    pub(crate) fn check(&mut self, name: &str) -> Result<()> {
        const TAIL_BYTES_MAX: u64 = 1_000;
        let Some(status) = self.child.try_wait()? else { return Ok(()) };
        let (mut log, mut tail) = (File::open(&self.log)?, Vec::new());
        log.seek(SeekFrom::Start(log.metadata()?.len().saturating_sub(TAIL_BYTES_MAX)))?;
        log.read_to_end(&mut tail)?;
        let line =
            String::from_utf8_lossy(&tail).trim_end().lines().last().map(|it| format!(": {it}"));
        bail!("{name} ended: {status}{}", line.unwrap_or_default())
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // Neither call fails for a child process, even if it has already ended.
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

/// Standard output in a file, because a full pipe would make the process wait for the laboratory.
pub(crate) struct OutputFile(BufReader<File>, Vec<u8>);

impl OutputFile {
    pub(crate) fn of(command: &mut Command, path: &Path) -> Result<Self> {
        command.stdout(File::create(path)?);
        Ok(Self(BufReader::new(File::open(path)?), Vec::new()))
    }

    /// Returns the next line, if it is complete.
    pub(crate) fn next_line(&mut self) -> Result<Option<Vec<u8>>> {
        self.0.read_until(b'\n', &mut self.1)?;
        Ok(self.1.ends_with(b"\n").then(|| std::mem::take(&mut self.1)))
    }
}
