//! The log on standard error, as text or JSON, with filters.
//!
//! Logging never stops the heartbeats, even if the reader of standard error stops reading. A thread
//! writes the lines. If its queue is full, new lines are dropped and counted.
//!
//! `tracing-appender` 0.2.5 works the same way, but not at the end of the program. If the queue is
//! full then, it prints a message to standard output. That message would stand among the events of
//! `--events`. And if both outputs go to the same stopped reader, the agent would never end.

use std::fmt;
use std::io::{self, IsTerminal, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::thread;
use std::time::Duration;

use nix::sys::stat::fstat;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::format::{Format, Full, Writer};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields, format, layer};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer as _, Registry, reload};

use crate::api::visible::visible;
use crate::settings::{LogFormat, LogLevels};

/// The maximum number of lines in the queue.
const LINES_MAX: usize = 1_024;

/// The maximum wait for the last lines at the end.
const FLUSH_MAX: Duration = Duration::from_millis(100);

/// Keeps logging active. The last lines are written when this is dropped.
#[derive(Debug)]
pub(super) struct Logging {
    _queue: Queue,
    levels: reload::Handle<Targets, Registry>,
}

/// Standard error behind a queue. The last lines are written when this is dropped.
#[derive(Debug)]
pub(super) struct Queue(LogWriter);

/// Starts to log.
pub(super) fn start(kind: LogFormat, levels: &LogLevels) -> Logging {
    let queue = Queue::start();
    let shared = queue.0.clone();
    let lines = layer()
        .with_writer(move || shared.clone())
        .with_ansi(io::stderr().is_terminal())
        .with_target(false);
    let lines = match kind {
        LogFormat::Text if is_journal() => {
            let line = format().without_time().with_target(false).with_level(false);
            lines.event_format(ForJournal(line)).boxed()
        }
        LogFormat::Text => lines.boxed(),
        LogFormat::Json => lines.json().boxed(),
    };
    let (targets, levels) = reload::Layer::new(levels.targets());
    let started = tracing_subscriber::registry().with(targets).with(lines).try_init();
    if let Err(error) = started {
        tracing::debug!(%error, "Logging was already started");
    }
    Logging { _queue: queue, levels }
}

/// Returns whether systemd reads standard error. Then `JOURNAL_STREAM` has its device and inode.
fn is_journal() -> bool {
    let named = std::env::var("JOURNAL_STREAM").ok();
    let here = fstat(io::stderr()).map(|it| format!("{}:{}", it.st_dev, it.st_ino));
    named.is_some() && named == here.ok()
}

/// Lines for the journal. It has the time already, and reads the priority from `<4>`.
struct ForJournal(Format<Full, ()>);

impl<S, N> FormatEvent<S, N> for ForJournal
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let priority = match *event.metadata().level() {
            Level::ERROR => 3,
            Level::WARN => 4,
            Level::INFO => 6,
            Level::DEBUG | Level::TRACE => 7,
        };
        write!(writer, "<{priority}>")?;
        self.0.format_event(context, writer, event)
    }
}

impl Logging {
    /// Logs other levels from now on.
    pub(super) fn set_levels(&self, levels: &LogLevels) {
        if let Err(error) = self.levels.reload(levels.targets()) {
            tracing::warn!(%error, "Cannot change the log level");
        }
    }
}

impl Queue {
    pub(super) fn start() -> Self {
        let (sender, receiver) = mpsc::sync_channel(LINES_MAX);
        let dropped = Arc::new(AtomicU64::new(0));
        let writer = LogWriter { queue: sender, dropped: Arc::clone(&dropped) };
        thread::spawn(move || write_all(&receiver, &dropped));
        Self(writer)
    }

    /// Prints a warning of a command, and never blocks.
    pub(super) fn warn(&self, text: &str) {
        let _never_fails = self.0.clone().write_all(format!("phi: {text}\n").as_bytes());
    }
}

impl Drop for Queue {
    fn drop(&mut self) {
        let (done, written) = mpsc::channel();
        if self.0.queue.try_send(Entry::Flush(done)).is_ok() {
            let _in_time = written.recv_timeout(FLUSH_MAX);
        }
    }
}

/// Passes lines to the thread that writes them.
#[derive(Clone, Debug)]
struct LogWriter {
    queue: SyncSender<Entry>,
    /// The number of lines that were dropped since the last one was written.
    dropped: Arc<AtomicU64>,
}

#[derive(Debug)]
enum Entry {
    Line(String),
    /// Asks for an answer when everything before it is written.
    Flush(mpsc::Sender<()>),
}

impl Write for LogWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let text = visible(&String::from_utf8_lossy(line)).into_owned();
        if self.queue.try_send(Entry::Line(text)).is_err() {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes the entries of `queue` to standard error until all writers are gone.
fn write_all(queue: &Receiver<Entry>, dropped: &AtomicU64) {
    for entry in queue {
        match entry {
            Entry::Line(text) => {
                let mut out = io::stderr().lock();
                let _reader_is_gone = out.write_all(text.as_bytes());
                let count = dropped.swap(0, Ordering::Relaxed);
                if count > 0 {
                    let _reader_is_gone =
                        writeln!(out, "phi: {count} lines of the log are missing here");
                }
            }
            Entry::Flush(done) => {
                let _waited_too_long = done.send(());
            }
        }
    }
}
