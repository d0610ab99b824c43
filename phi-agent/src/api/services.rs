//! The routes for services and verdicts.

use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::extract::rejection::{BytesRejection, PathRejection, QueryRejection};
use axum::extract::{Extension, Path, Query, State};
use axum::response::Response;
use axum::routing::{get, put};
use futures_util::stream;
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast::error::RecvError;

use super::json::{self, Json, line};
use super::line::GapView;
use super::peer::Peer;
use super::problem::Problem;
use crate::driver::{Handle, ServiceEvents, Stopped};
use crate::ident::Name;
use crate::services::{Beat, ServiceError};
use crate::views::services::{BeatRequest, ServiceEventView, ServicesView, VerdictView};

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct ListQuery {
    history: bool,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct VerdictQuery {
    who: Option<String>,
}

#[derive(Debug, Serialize)]
#[serde(tag = "event", rename = "service-snapshot")]
struct Snapshot {
    #[serde(flatten)]
    services: ServicesView,
}

#[derive(Debug, Serialize)]
struct Done {}

pub(super) fn routes() -> Router<Handle> {
    Router::new()
        .route("/v1/services", get(list))
        .route("/v1/services/{name}", put(beat).delete(remove))
        .route("/v1/service-events", get(follow))
        .route("/v1/verdict", get(verdict))
}

async fn list(
    State(agent): State<Handle>,
    query: Result<Query<ListQuery>, QueryRejection>,
) -> Result<Json<ServicesView>, Problem> {
    let with_history = query?.history;
    Ok(Json(ServicesView::new(&agent.service_snapshot().await?, with_history)))
}

async fn beat(
    State(agent): State<Handle>,
    Extension(peer): Extension<Peer>,
    path: Result<Path<String>, PathRejection>,
    body: Result<Bytes, BytesRejection>,
) -> Result<Json<Done>, Problem> {
    let (name, body) = (name(&path?)?, body?);
    let request = serde_json::from_slice(if body.is_empty() { b"{}" } else { &body });
    let BeatRequest { every_s, reason, code } = request.map_err(|error| {
        Problem::BadBody(format!("{error}; send {{\"every_s\": 1}}, or an empty body"))
    })?;
    if !reason.is_reportable() {
        let legal = "alive, starting, ended, failed, exited, killed, check-failed or check-timeout";
        return Err(Problem::BadBody(format!("the reason must be {legal}")));
    }
    let every = every_s.map(Duration::try_from_secs_f64).transpose();
    let every = every.map_err(|_| ServiceError::Interval)?;
    agent.report_service(Beat { name, uid: peer.uid, every, reason, code }).await?;
    Ok(Json(Done {}))
}

async fn remove(
    State(agent): State<Handle>,
    Extension(peer): Extension<Peer>,
    path: Result<Path<String>, PathRejection>,
) -> Result<Json<Done>, Problem> {
    agent.remove_service(name(&path?)?, peer.uid).await?;
    Ok(Json(Done {}))
}

fn name(text: &str) -> Result<Name, Problem> {
    text.parse().map_err(Problem::BadName)
}

async fn verdict(
    State(agent): State<Handle>,
    query: Result<Query<VerdictQuery>, QueryRejection>,
) -> Result<Json<VerdictView>, Problem> {
    let who = query?.who.as_deref().map(str::parse).transpose().map_err(Problem::BadQuery)?;
    let (verdict, now) = agent.verdict(who).await?;
    Ok(Json(VerdictView::new(verdict, now)))
}

async fn follow(
    State(agent): State<Handle>,
    Extension(peer): Extension<Peer>,
) -> Result<Response, Problem> {
    let place = peer.place_for_stream()?;
    let (first, events) = subscribe(&agent).await?;
    let rest = stream::unfold((agent, events), |(agent, mut events)| async move {
        match events.recv().await {
            Ok(event) => Some((line(&ServiceEventView::new(&event)), (agent, events))),
            Err(RecvError::Lagged(missed)) => {
                let (snapshot, events) = subscribe(&agent).await.ok()?;
                Some(([line(&GapView::new(missed)), snapshot].concat(), (agent, events)))
            }
            Err(RecvError::Closed) => None,
        }
    });
    Ok(json::stream(first, rest, place))
}

async fn subscribe(agent: &Handle) -> Result<(Vec<u8>, ServiceEvents), Stopped> {
    let (seen, events) = agent.follow_services().await?;
    Ok((line(&Snapshot { services: ServicesView::new(&seen, false) }), events))
}
