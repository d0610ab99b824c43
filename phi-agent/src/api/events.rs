//! `GET /v1/events`: a snapshot of all members, then every change.
//!
//! ```text
//! {"event":"snapshot","seq":7,"members":[…]}
//! {"event":"suspect","seq":8,…}
//! {"event":"gap","missed":120}                  the client read too slowly and missed changes,
//! {"event":"snapshot","seq":130,"members":[…]}  so the stream starts again with a snapshot
//! ```

use std::sync::Arc;

use axum::response::Response;
use futures_util::stream;
use tokio::sync::OwnedSemaphorePermit;
use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;

use super::change::EventView;
use super::json::{self, line};
use super::line::{GapView, SnapshotView};
use super::view::MembersView;
use crate::driver::{Handle, Stopped, Subscription};
use crate::proto::{Change, Event};
use crate::views::filter::Filter;

/// Returns a response with the events of `agent` that `filter` admits, for the client with `place`.
pub(super) async fn stream(
    agent: Handle,
    filter: Filter,
    place: OwnedSemaphorePermit,
) -> Result<Response, Stopped> {
    let Subscription { snapshot, events } = agent.subscribe().await?;
    let first = SnapshotView::new(MembersView::new(&snapshot, &filter));
    let changes = Changes { agent, events, filter };
    let changes = stream::unfold(changes, |mut changes| async {
        let lines = changes.next().await?;
        Some((lines, changes))
    });
    Ok(json::stream(line(&first), changes, place))
}

/// The events of an agent as lines of JSON.
pub(crate) struct Changes {
    agent: Handle,
    events: broadcast::Receiver<Arc<Event>>,
    filter: Filter,
}

impl Changes {
    /// Returns `events` as lines. They must come from `agent`.
    pub(crate) fn new(agent: Handle, events: broadcast::Receiver<Arc<Event>>) -> Self {
        Self { agent, events, filter: Filter::default() }
    }

    /// Returns the next line, or `None` when the agent has ended.
    ///
    /// If the reader was too slow and missed events, returns the size of the gap and a new snapshot
    /// instead.
    pub(crate) async fn next(&mut self) -> Option<Vec<u8>> {
        let missed = loop {
            match self.events.recv().await {
                Ok(event) if self.admits(&event) => return Some(line(&EventView::from(&*event))),
                Ok(_other) => {}
                Err(RecvError::Lagged(missed)) => break missed,
                Err(RecvError::Closed) => return None,
            }
        };
        let gap = line(&GapView::new(missed));
        let Ok(Subscription { snapshot, events }) = self.agent.subscribe().await else {
            return Some(gap);
        };
        self.events = events;
        let snapshot = SnapshotView::new(MembersView::new(&snapshot, &self.filter));
        Some([gap, line(&snapshot)].concat())
    }

    /// Returns whether more events are waiting.
    pub(crate) fn has_more(&self) -> bool {
        !self.events.is_empty()
    }

    /// Returns whether the client wants this event. If it names states, it wants to know when a
    /// member enters one of them.
    fn admits(&self, event: &Event) -> bool {
        let is_other = self.filter.names_states() && event.change != Change::State;
        !is_other && self.filter.admits(event.liveness, &event.labels)
    }
}
