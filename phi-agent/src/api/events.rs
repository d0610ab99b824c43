//! `GET /v1/events`: a snapshot of all members, then every change.
//!
//! ```text
//! {"event":"snapshot","seq":7,"members":[…]}
//! {"event":"suspect","seq":8,…}
//! {"event":"gap","missed":120}                  the client read too slowly and missed changes,
//! {"event":"snapshot","seq":130,"members":[…]}  so the stream starts again with a snapshot
//! ```

mod relabelling;

use std::sync::Arc;

use axum::extract::rejection::QueryRejection;
use axum::extract::{Extension, Query, State};
use axum::response::Response;
use futures_util::Stream;
use phi_node::internal::driver::{Control, News};
use phi_node::internal::proto::{Change, Event};
use serde::Deserialize;
use tokio::sync::broadcast;

use super::change::EventView;
use super::json::{self, Subscribed, line};
use super::line::SnapshotView;
use super::peer::Peer;
use super::problem::Problem;
use super::view::MembersView;
use crate::views::filter::{Filter, Label, States};

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct EventsQuery {
    state: Option<States>,
    label: Option<Label>,
    /// Adds the lines about new labels, and about members that enter or leave the filter.
    labels: bool,
}

pub(super) async fn get(
    State(agent): State<Control>,
    Extension(peer): Extension<Peer>,
    query: Result<Query<EventsQuery>, QueryRejection>,
) -> Result<Response, Problem> {
    let Query(EventsQuery { state, label, labels }) = query?;
    let filter = Filter { state, label };
    let place = peer.place_for_stream()?;
    if labels {
        let (first, rest) = relabelling::follow(agent, filter).await?;
        return Ok(json::stream(first, rest, place));
    }
    let (first, news) = subscribe(agent.clone(), filter.clone()).await?;
    Ok(json::stream(first, changes(agent, news, filter), place))
}

/// Returns the events in `news` that `filter` admits, as lines. They must come from `agent`.
pub(crate) fn changes(
    agent: Control,
    news: broadcast::Receiver<Arc<News>>,
    filter: Filter,
) -> impl Stream<Item = Vec<u8>> + Send {
    let again = filter.clone();
    let show = move |news: &News| {
        let News::Member(event) = news else { return None };
        event_line(event, &filter)
    };
    json::follow(news, move || subscribe(agent.clone(), again.clone()), show)
}

fn event_line(event: &Event, filter: &Filter) -> Option<Vec<u8>> {
    // A client that names states wants to know when a member enters one of them.
    let is_other = filter.names_states() && event.change != Change::State;
    let is_wanted = !is_other && filter.admits(event.liveness, &event.labels);
    is_wanted.then(|| line(&EventView::from(event)))
}

async fn subscribe(agent: Control, filter: Filter) -> Subscribed<News> {
    let (snapshot, news) = agent.follow_member_news(false).await?;
    Ok((line(&SnapshotView::new(MembersView::new(&snapshot, &filter))), news))
}
