//! `phi events --exec`: runs a handler for each event, until a signal ends the command.

use std::path::Path;
use std::time::Duration;

use phi_node::internal::driver::clock;
use serde::Deserialize;
use serde_json::{Value, json};

use super::feed::{Feed, member, text};
use crate::api::value::MonoNs;
use crate::cli::exit::Exit;
use crate::cli::handler::{Call, Handler, open, reopen};
use crate::cli::stderr::warn;

/// An event of this age causes a warning. The next warning comes at twice its age.
const LATE: Duration = Duration::from_secs(5);

struct Dispatcher<'a> {
    feed: &'a Feed,
    handler: &'a Handler<'a>,
    late: Duration,
}

/// Handles the events of `feed`.
pub(super) async fn run(feed: &Feed, program: &Path, limit: Duration) -> Result<(), Exit> {
    let handler = Handler::new(program, limit);
    let dispatcher = Dispatcher { feed, handler: &handler, late: LATE };
    handler.until_signal(dispatcher.handle_all()).await
}

impl Dispatcher<'_> {
    async fn handle_all(mut self) -> Result<(), Exit> {
        let feed = self.feed;
        let mut streams = open(|| feed.open()).await?;
        loop {
            while let Some(line) = streams.next().await {
                self.handle(line).await?;
            }
            drop(streams);
            self.handle(json!({ "event": "gap", "missed": null })).await?;
            streams = reopen(|| feed.open()).await;
        }
    }

    /// Runs the handler for one event. Returns [`Exit::Done`] if that was the last one.
    async fn handle(&mut self, line: Value) -> Result<(), Exit> {
        let Some(line) = &self.feed.select(line) else { return Ok(()) };
        let event = text(line, "event");
        if event == "gap" {
            warn("events may be missing here; a snapshot follows when the agent answers");
        }
        self.check_age(line);
        let call = Call { event, variables: variables(line), input: line.to_string() };
        self.handler.call(&call).await?;
        Ok(())
    }

    fn check_age(&mut self, line: &Value) {
        let Some(Ok(MonoNs(at))) = line.get("mono_ns").map(MonoNs::deserialize) else { return };
        let age = clock::now() - at;
        if age < LATE / 2 {
            self.late = LATE;
        } else if age >= self.late {
            self.late = age.saturating_mul(2);
            let (shown, age) = (self.handler.program.display(), age.as_secs());
            warn(&format!("{shown} does not keep up: it gets an event that is {age} s old"));
        }
    }
}

fn variables(line: &Value) -> Vec<(String, String)> {
    let mut all = vec![("MEMBER".to_owned(), member(line).to_owned())];
    for field in ["service", "reason", "addr", "ip"] {
        all.push((field.to_uppercase(), text(line, field).to_owned()));
    }
    for field in ["failed", "newly_failed", "local_only"] {
        let is_set = line.get(field).and_then(Value::as_bool) == Some(true);
        all.push((field.to_uppercase(), u8::from(is_set).to_string()));
    }
    all
}
