//! Collects the log lines of one thread as text, for the simulator's story.

use std::fmt::{Debug, Write as _};
use std::sync::{Arc, Mutex, PoisonError};

use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::{DefaultGuard, NoSubscriber};
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};

/// Gets all that this thread logs at `debug` or above, until it is dropped.
#[derive(Debug)]
pub(crate) struct Capture {
    lines: Lines,
    _guard: DefaultGuard,
    /// With only one subscriber, `tracing` lets the first thread that logs a line decide for all.
    _second: Dispatch,
}

impl Capture {
    pub(crate) fn start() -> Self {
        let lines = Lines::default();
        let second = Dispatch::new(NoSubscriber::new());
        Self { _guard: tracing::subscriber::set_default(lines.clone()), lines, _second: second }
    }

    /// Returns the lines since the last call: each message, followed by its fields.
    pub(crate) fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.lines.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// `tracing-subscriber` could do this, but programs that embed the library should not need it.
#[derive(Clone, Debug, Default)]
struct Lines(Arc<Mutex<Vec<String>>>);

impl Subscriber for Lines {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        *metadata.level() <= Level::DEBUG
    }

    fn event(&self, event: &Event<'_>) {
        let (mut message, mut fields) = (String::new(), String::new());
        event.record(&mut |field: &Field, value: &dyn Debug| {
            let _infallible = match field.name() {
                "message" => write!(message, "{value:?}"),
                name => write!(fields, " {name}={value:?}"),
            };
        });
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(message + &fields);
    }

    // This crate has no spans.
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
