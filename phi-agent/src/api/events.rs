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
use futures_util::Stream;
use tokio::sync::{OwnedSemaphorePermit, broadcast};

use super::change::EventView;
use super::json::{self, Subscribed, line};
use super::line::SnapshotView;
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
    let (first, events) = subscribe(agent.clone(), filter.clone()).await?;
    Ok(json::stream(first, changes(agent, events, filter), place))
}

/// Returns the `events` that `filter` admits, as lines. They must come from `agent`.
pub(crate) fn changes(
    agent: Handle,
    events: broadcast::Receiver<Arc<Event>>,
    filter: Filter,
) -> impl Stream<Item = Vec<u8>> + Send {
    let again = filter.clone();
    let show = move |event: &Event| {
        // A client that names states wants to know when a member enters one of them.
        let is_other = filter.names_states() && event.change != Change::State;
        let is_wanted = !is_other && filter.admits(event.liveness, &event.labels);
        is_wanted.then(|| line(&EventView::from(event)))
    };
    json::follow(events, move || subscribe(agent.clone(), again.clone()), show)
}

async fn subscribe(agent: Handle, filter: Filter) -> Subscribed<Event> {
    let Subscription { snapshot, events } = agent.subscribe().await?;
    Ok((line(&SnapshotView::new(MembersView::new(&snapshot, &filter))), events))
}
