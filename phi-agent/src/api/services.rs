//! The routes for services and verdicts.

use std::num::{NonZeroU8, NonZeroU16};
use std::time::Duration;

use anstream::adapter::strip_str;
use axum::Router;
use axum::body::Bytes;
use axum::extract::rejection::{BytesRejection, PathRejection, QueryRejection};
use axum::extract::{Extension, Path, Query, State};
use axum::routing::{get, put};
use phi_node::ident::Name;
use phi_node::internal::driver::Control;
use phi_node::internal::services::OneService;
use phi_node::internal::services::verdict::Question;
use phi_node::internal::services::{
    Beat, ProgramEnd, Reporter, ServiceError, ServiceReason, Source, TIME_MAX, TakenAs,
};
use serde::{Deserialize, Serialize};

use super::json::Json;
use super::peer::Peer;
use super::problem::Problem;
use super::service_events;
use crate::views::services::{BeatAnswer, BeatRequest, ServicesView, VerdictView};

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct ListQuery {
    pub(super) history: bool,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct VerdictQuery {
    who: Option<String>,
    #[serde(default)]
    failed: bool,
}

#[derive(Debug, Deserialize)]
struct BeatQuery {
    running_s: Option<u64>,
}

#[derive(Debug, Serialize)]
struct Done {}

pub(super) fn routes() -> Router<Control> {
    Router::new()
        .route("/v1/services", get(list))
        .route("/v1/services/{name}", put(beat).delete(remove))
        .route("/v1/service-events", get(service_events::get))
        .route("/v1/verdict", get(verdict))
}

async fn list(
    State(agent): State<Control>,
    query: Result<Query<ListQuery>, QueryRejection>,
) -> Result<Json<ServicesView>, Problem> {
    let with_history = query?.history;
    Ok(Json(ServicesView::new(&agent.service_snapshot().await?, with_history)))
}

async fn beat(
    State(agent): State<Control>,
    Extension(peer): Extension<Peer>,
    path: Result<Path<String>, PathRejection>,
    query: Result<Query<BeatQuery>, QueryRejection>,
    body: Result<Bytes, BytesRejection>,
) -> Result<Json<BeatAnswer>, Problem> {
    let (name, body) = (name(&path?)?, body?);
    let request = serde_json::from_slice(if body.is_empty() { b"{}" } else { &body });
    let request: BeatRequest = request.map_err(|error| {
        Problem::BadBody(format!("{error}; send {{\"every_s\": 1}}, or an empty body"))
    })?;
    match time("back_within_s", request.back_within_s)? {
        Some(_)
            if (BeatRequest { back_within_s: None, ..request.clone() })
                != BeatRequest::default() =>
        {
            Err(Problem::BadBody("back_within_s must be the only field".to_owned()))
        }
        Some(time) => {
            agent.maintain_service((name, peer.uid), time).await?;
            Ok(Json(BeatAnswer::default()))
        }
        None => {
            let running_for = query?.running_s.map(Duration::from_secs);
            let request = BeatRequest { running_for, ..request };
            let taken_as = agent.report_service(report(name, request, &peer)?).await?;
            Ok(Json(BeatAnswer { job: taken_as == TakenAs::Job }))
        }
    }
}

fn report(name: Name, request: BeatRequest, peer: &Peer) -> Result<Beat, Problem> {
    let BeatRequest { every_s, reason, code, grace_s, port, reporter, evidence, .. } = request;
    let is_hung = reason == ServiceReason::Silent && reporter.is_some();
    if !reason.is_reportable() && !is_hung {
        let legal = "alive, starting, ended, failed, exited, killed, check-failed or check-timeout";
        return Err(Problem::BadBody(format!("the reason must be {legal}")));
    }
    let source = match reporter {
        Some(token) => Source::Reporter(Reporter { token, pid: peer.pid }),
        None => Source::Own,
    };
    let is_in_shutdown = request.is_in_shutdown();
    let every = every_s.map(Duration::try_from_secs_f64).transpose();
    let no_port = || Problem::BadBody("the port must be 1 to 65535".to_owned());
    Ok(Beat {
        source,
        every: every.map_err(|_| ServiceError::Interval)?,
        grace: time("grace_s", grace_s)?,
        port: port.map(|port| NonZeroU16::new(port).ok_or_else(no_port)).transpose()?,
        code: code.unwrap_or(0),
        program_end: program_end(&request)?,
        message: strip_str(&request.message.unwrap_or_default()).to_string(),
        is_evidence: evidence.unwrap_or(source == Source::Own) && !is_in_shutdown,
        is_in_shutdown,
        running_for: request.running_for.unwrap_or_default(),
        check_age: time("check_age_s", request.check_age_s)?.unwrap_or_default(),
        is_last: request.last,
        ..Beat::own(name, peer.uid, reason)
    })
}

fn program_end(request: &BeatRequest) -> Result<Option<ProgramEnd>, Problem> {
    let wrong = |text: &str| Err(Problem::BadBody(text.to_owned()));
    match (request.exit_status, request.signal.map(NonZeroU8::new)) {
        (None, None) => Ok(None),
        // Any other service ignores both, and would take the report of a failure for a heartbeat.
        _ if request.reporter.is_none() => {
            wrong("exit_status and signal need a reporter; send {\"reason\": \"failed\"}")
        }
        (Some(status), None) => Ok(Some(ProgramEnd::Status(status))),
        (None, Some(Some(signal))) => Ok(Some(ProgramEnd::Signal(signal))),
        (_, Some(_)) => wrong("give either exit_status, or a signal above 0"),
    }
}

fn time(field: &str, seconds: Option<f64>) -> Result<Option<Duration>, Problem> {
    let legal = |seconds| Duration::try_from_secs_f64(seconds).ok().filter(|it| *it <= TIME_MAX);
    let wrong = || Problem::BadBody(format!("{field} must be 0 to 32 days, in seconds"));
    seconds.map(|seconds| legal(seconds).ok_or_else(wrong)).transpose()
}

async fn remove(
    State(agent): State<Control>,
    Extension(peer): Extension<Peer>,
    path: Result<Path<String>, PathRejection>,
) -> Result<Json<Done>, Problem> {
    agent.remove_service(name(&path?)?, peer.uid).await?;
    Ok(Json(Done {}))
}

fn name(text: &str) -> Result<Name, Problem> {
    let OneService(name) = text.parse().map_err(Problem::BadName)?;
    Ok(name)
}

async fn verdict(
    State(agent): State<Control>,
    Extension(peer): Extension<Peer>,
    query: Result<Query<VerdictQuery>, QueryRejection>,
) -> Result<Json<VerdictView>, Problem> {
    let Query(VerdictQuery { who, failed }) = query?;
    let who = who.as_deref().map(str::parse).transpose().map_err(Problem::BadQuery)?;
    if failed && who.is_none() {
        return Err(Problem::BadQuery("`failed` needs `who`".to_owned()));
    }
    let question = if failed { Question::Failure } else { Question::State };
    // A held answer counts as a stream, so that connections remain for the heartbeats of services.
    let (verdict, now) = agent.verdict(who, question, || peer.place_for_stream().ok()).await?;
    Ok(Json(VerdictView::new(verdict, question, now)))
}
