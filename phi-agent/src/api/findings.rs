//! The routes for findings and links.

use axum::Router;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Extension, Query, State};
use axum::response::Response;
use axum::routing::get;
use phi_node::internal::driver::Control;
use phi_node::internal::findings::FindingEvent;
use serde::Serialize;
use tokio::task::spawn_blocking;

use super::json::{self, Json, Subscribed, line};
use super::peer::Peer;
use super::problem::Problem;
use super::services::ListQuery;
use crate::views::findings::{FindingEventView, FindingsView, LinksView, is_own_inbound_loss};

#[derive(Debug, Serialize)]
#[serde(tag = "event", rename = "finding-snapshot")]
struct Snapshot {
    #[serde(flatten)]
    findings: FindingsView,
}

pub(super) fn routes() -> Router<Control> {
    Router::new()
        .route("/v1/findings", get(list))
        .route("/v1/finding-events", get(follow))
        .route("/v1/links", get(links))
}

async fn list(
    State(agent): State<Control>,
    query: Result<Query<ListQuery>, QueryRejection>,
) -> Result<Json<FindingsView>, Problem> {
    let with_history = query?.history;
    Ok(Json(view(&agent, with_history).await?))
}

pub(super) async fn view(agent: &Control, with_history: bool) -> Result<FindingsView, Problem> {
    let seen = agent.findings().await?;
    // Reading the drops takes long, and the page asks several times a second.
    let may_matter = seen.findings.iter().any(|it| !it.is_over && is_own_inbound_loss(it));
    let drops = if may_matter { receive_drops(agent.clone()).await } else { None };
    Ok(FindingsView::new(&seen, with_history, drops))
}

/// Reads a table of all sockets on the host, which may take long.
pub(super) async fn receive_drops(agent: Control) -> Option<u64> {
    spawn_blocking(move || agent.receive_drops()).await.unwrap_or_default()
}

async fn links(State(agent): State<Control>) -> Result<Json<LinksView>, Problem> {
    Ok(Json(LinksView::new(agent.link_matrices().await?)))
}

async fn follow(
    State(agent): State<Control>,
    Extension(peer): Extension<Peer>,
) -> Result<Response, Problem> {
    let (place, (first, events)) = (peer.place_for_stream()?, subscribe(agent.clone()).await?);
    let show = |event: &_| Some(line(&FindingEventView::new(event)));
    Ok(json::stream(first, json::follow(events, move || subscribe(agent.clone()), show), place))
}

async fn subscribe(agent: Control) -> Subscribed<FindingEvent> {
    let (seen, events) = agent.follow_findings().await?;
    Ok((line(&Snapshot { findings: FindingsView::new(&seen, false, None) }), events))
}
