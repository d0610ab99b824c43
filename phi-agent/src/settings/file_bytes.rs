//! Reads a file that may be a pipe, as in `--config <(…)`.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::fs::{FileTypeExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::thread;
use std::time::Duration;

use nix::fcntl::{FcntlArg, OFlag, fcntl};

/// The writer of a named pipe may start together with the agent. It gets three seconds.
const WRITER_ATTEMPTS: u32 = 30;
const WRITER_PAUSE: Duration = Duration::from_millis(100);

/// Returns the first `limit` bytes of the file at `path`.
pub(super) fn read(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    // Without the flag, opening a named pipe blocks until it has a writer.
    let file = File::options().read(true).custom_flags(OFlag::O_NONBLOCK.bits()).open(path)?;
    fcntl(&file, FcntlArg::F_SETFL(OFlag::empty()))?;
    // The pipe of a shell has no real path. If it is empty, its writer has finished.
    let is_named_pipe = file.metadata()?.file_type().is_fifo() && fs::canonicalize(path).is_ok();
    let mut bytes = Vec::new();
    for _ in 0..WRITER_ATTEMPTS {
        (&file).take(limit).read_to_end(&mut bytes)?;
        if !is_named_pipe || !bytes.is_empty() {
            return Ok(bytes);
        }
        thread::sleep(WRITER_PAUSE);
    }
    Err(io::Error::other("it is a named pipe, and no process writes to it"))
}
