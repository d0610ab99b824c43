//! Standard error behind a buffer, so that a log that blocks delays no check and no report.
//!
//! Unlike the agent's log, this one passes on raw bytes, and has a thread only while it writes.

use std::io::{self, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::api::visible::visible;

/// The most that waits for the log (bytes). More is dropped, and counted.
const BACKLOG_MAX: usize = 1 << 20;
/// The longest wait for the log at the end.
const FLUSH_MAX: Duration = Duration::from_secs(1);

static BACKLOG: Mutex<Backlog> =
    Mutex::new(Backlog { bytes: Vec::new(), dropped: 0, has_writer: false });

struct Backlog {
    bytes: Vec<u8>,
    dropped: usize,
    has_writer: bool,
}

pub(super) fn warn(text: &str) {
    write(format!("phi: {}\n", visible(text)).as_bytes());
}

/// The thread inherits the blocked signals. So do not call this before they are blocked.
pub(super) fn write(bytes: &[u8]) {
    let mut it = backlog();
    if it.dropped == 0 && it.bytes.len() + bytes.len() <= BACKLOG_MAX {
        it.bytes.extend(bytes);
    } else {
        it.dropped = it.dropped.saturating_add(bytes.len());
    }
    if !it.has_writer && !it.bytes.is_empty() {
        it.has_writer = thread::Builder::new().spawn(drain).is_ok();
    }
}

/// Waits a moment for the rest to be written.
pub(super) async fn flush() {
    let written = async {
        while backlog().has_writer {
            sleep(Duration::from_millis(1)).await;
        }
    };
    let _is_blocked = timeout(FLUSH_MAX, written).await;
}

fn drain() {
    while let Some(bytes) = take() {
        let _standard_error_is_closed = io::stderr().write_all(&bytes);
    }
}

fn take() -> Option<Vec<u8>> {
    let mut it = backlog();
    let (mut bytes, dropped) = (std::mem::take(&mut it.bytes), std::mem::take(&mut it.dropped));
    if dropped > 0 {
        bytes.extend(format!("\nphi: {dropped} bytes of the log are missing here\n").bytes());
    }
    it.has_writer = !bytes.is_empty();
    it.has_writer.then_some(bytes)
}

fn backlog() -> MutexGuard<'static, Backlog> {
    BACKLOG.lock().unwrap_or_else(PoisonError::into_inner)
}
