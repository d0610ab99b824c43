//! `GET /v1/available`: the list to route by, once or whenever it changes.

mod feeds;
mod query;

use axum::extract::rejection::QueryRejection;
use axum::extract::{Extension, Query, State};
use axum::response::{IntoResponse, Response};
use axum::routing::{self, MethodRouter};
use feeds::Feeds;
use futures_util::stream;
use phi_node::internal::driver::Control;
use query::AvailableQuery;

use super::json::{self, Json};
use super::peer::Peer;
use super::problem::Problem;
use crate::views::available::StaleView;

pub(super) fn route() -> MethodRouter<Control> {
    routing::get(get).layer(Extension(Feeds::default()))
}

async fn get(
    State(agent): State<Control>,
    Extension(peer): Extension<Peer>,
    Extension(feeds): Extension<Feeds>,
    query: Result<Query<AvailableQuery>, QueryRejection>,
) -> Result<Response, Problem> {
    let Query(query) = query?;
    query.check().map_err(|why| Problem::BadQuery(why.to_owned()))?;
    if !query.follow {
        let (answer, _changes) = query.look(&agent).await?;
        let list = answer.map_err(|stale| Problem::Stale(StaleView::from(stale).why))?;
        return Ok(Json(list.view()).into_response());
    }
    let place = peer.place_for_stream()?;
    let mut follower = feeds.follow(query, agent).await.ok_or(Problem::Stopping)?;
    let first = follower.newest_line();
    let rest = stream::unfold(follower, |mut follower| async {
        Some((follower.next_line().await?, follower))
    });
    Ok(json::stream(first, rest, place))
}
