//! `GET /v1/history`: the newest events, for people who ask later what happened.

use std::time::Duration;

use phi_node::internal::driver::Recent;
use serde::{Deserialize, Serialize};

use super::change::EventView;
use super::value::{MonoNs, seconds, wall};

/// The query of the request: `?since=1h`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct PastQuery {
    since: Option<String>,
}

/// The newest events of an agent.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PastView {
    /// When the agent wrote this.
    pub as_of_ns: MonoNs,
    /// The number of the last event that the agent knows.
    pub seq: u64,
    /// No event since this wall-clock time is missing. Older ones made room for newer ones, or come
    /// from before the start of the agent.
    pub complete_since: String,
    /// How long ago that was (s).
    pub complete_since_age_s: f64,
    /// The events, the oldest first.
    pub events: Vec<EventView>,
}

impl PastQuery {
    /// Returns how far back the events shall reach. The error says what is wrong.
    pub(crate) fn since(&self) -> Result<Option<Duration>, String> {
        let parse = |text: &String| {
            humantime::parse_duration(text)
                .map_err(|error| format!("since={text}: {error}; write a time such as 90s or 1h"))
        };
        self.since.as_ref().map(parse).transpose()
    }
}

impl PastView {
    /// Returns the events of `recent` that are not older than `since`.
    pub(crate) fn new(recent: &Recent, since: Option<Duration>) -> Self {
        let from = since.map_or(recent.complete_since, |since| recent.as_of - since);
        let events = recent.events.iter().filter(|event| event.at >= from || since.is_none());
        let complete_since = recent.complete_since.max(from);
        Self {
            as_of_ns: MonoNs(recent.as_of),
            seq: recent.events.last().map_or(0, |event| event.number),
            complete_since: wall(complete_since),
            complete_since_age_s: seconds(recent.as_of - complete_since),
            events: events.map(|event| EventView::from(&**event)).collect(),
        }
    }
}
