//! Error responses: RFC 9457 problem documents.

use std::net::SocketAddr;

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use phi_node::ident::Name;
use phi_node::internal::proto::ForgetError;
use phi_node::internal::services::{SelectorError, ServiceError};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::json::text;
use super::value::short_id;
use super::visible::quoted;

/// Why a request failed. The text is the `detail` of the document.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(super) enum Problem {
    #[error(
        "unknown path; use /v1/status, /v1/self, /v1/members, /v1/members/{{name-or-id}}, \
         /v1/members/{{name-or-id}}/arrivals, /v1/available, /v1/events, /v1/history, \
         /v1/outages, /v1/services, /v1/services/{{name}}, /v1/service-events, /v1/verdict \
         or /v1/leave"
    )]
    NoSuchPath,
    #[error("the path is not valid UTF-8; check its % escapes")]
    BadPath,
    #[error("invalid name of a service: {0}")]
    BadName(SelectorError),
    #[error(transparent)]
    Service(#[from] ServiceError),
    #[error("this agent serves no metrics over TCP; set `metrics`, or ask for ?service=NAME")]
    NoMetricsPort,
    #[error(
        "this agent has not caught up with a majority of the members since its start, so it does \
         not know their services; see `phi status`, or ask another agent"
    )]
    NotCaughtUp,
    /// With the reason why the agent has no list to route by.
    #[error("{0}")]
    Stale(String),
    #[error("invalid query: {0}")]
    BadQuery(String),
    #[error(
        "this path does not support this method; use POST for /v1/leave, GET or DELETE for \
         /v1/members/{{name-or-id}}, PUT or DELETE for /v1/services/{{name}}, and GET for all \
         others"
    )]
    MethodNotAllowed,
    #[error(
        "no member has the name or id {}; {}list all members with `phi members` or \
         GET /v1/members",
        quoted(name),
        similar.as_ref().map_or_default(|name| format!("try \"{name}\", or "))
    )]
    NoSuchMember { name: String, similar: Option<Name> },
    #[error("this agent has not met \"{name}\" since its start; before, it was at {addr}")]
    NotMet { name: Name, addr: SocketAddr },
    /// The same for a request to forget that member.
    #[error(
        "cannot forget \"{name}\": this agent remembers it at {addr}, but has not met it since its \
         start; run this on another host, or add --without-majority if the member will never return"
    )]
    OnlyRemembered { name: Name, addr: SocketAddr },
    /// With the ids and addresses of all members that have the name.
    #[error("several members are called {name:?}; use an id: {}", several(ids))]
    AmbiguousName { name: String, ids: Vec<(String, SocketAddr)> },
    /// This agent exchanges no heartbeats with the member. The `observers` do.
    #[error(
        "this agent does not watch {name:?}, so it receives no heartbeats from it; {}",
        if observers.is_empty() { "its observers are not known here" } else { "ask an observer" }
    )]
    NotObserved { name: String, observers: Vec<String> },
    #[error("{0}; end one of them first")]
    TooManyStreams(String),
    #[error("invalid request body: {0}")]
    BadBody(String),
    #[error("the request body is too long; the limit is {max} bytes")]
    BodyTooLong { max: usize },
    #[error(
        "user {uid} may not control this agent; only root and user {own}, which runs the agent, \
         may"
    )]
    NotPermitted { uid: u32, own: u32 },
    #[error("cannot forget {name:?}: {error}{}", hint(*error))]
    NotForgotten { name: String, error: ForgetError },
    #[error("this agent is shutting down; start it again, or ask another agent")]
    Stopping,
    #[error(
        "the agent has stopped, but neither its disk nor a neighbour has kept the maintenance, so \
         its services could count as failed after the next start. Do not reboot yet: check the \
         disk, start the agent, and repeat this"
    )]
    MaintenanceLost,
    #[error(
        "cannot read the record of outages: {0}; check the state directory, or ask another agent"
    )]
    Unreadable(String),
    /// With what is missing, and what to do.
    #[error("{0}")]
    WaitingForAddress(String),
}

/// The `code` of [`Problem::WaitingForAddress`].
pub(super) const WAITING_FOR_ADDRESS: &str = "waiting-for-address";

/// Lists some members, each with the start of its id and its address.
fn several(ids: &[(String, SocketAddr)]) -> String {
    let shown = ids.iter().take(8).map(|(id, addr)| format!("{} (at {addr})", short_id(id)));
    shown.collect::<Vec<_>>().join(", ")
}

/// Returns what the operator can do.
const fn hint(error: ForgetError) -> &'static str {
    match error {
        ForgetError::NoMajority => {
            "; run this on another host; if the others never return, add --without-majority"
        }
        ForgetError::Present | ForgetError::Unknown => "",
    }
}

/// The JSON document of a problem.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct ProblemDocument {
    /// Identifies the kind of problem. It never changes, so that programs can rely on it.
    pub(super) code: String,
    title: String,
    status: u16,
    pub(super) detail: String,
    /// The ids of all members with an ambiguous name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) ids: Vec<String>,
    /// The names of members to ask instead.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) observers: Vec<String>,
}

impl Problem {
    /// Returns the status, the `code` and the `title`.
    const fn kind(&self) -> (StatusCode, &'static str, &'static str) {
        match self {
            Self::NoSuchPath => (StatusCode::NOT_FOUND, "no-such-path", "Unknown path"),
            Self::Service(ServiceError::TooMany) => {
                (StatusCode::CONFLICT, "too-many-services", "Too many services")
            }
            Self::Service(ServiceError::Reported) => {
                (StatusCode::CONFLICT, "already-reported", "Service has another reporter")
            }
            Self::Service(ServiceError::Declared) => {
                (StatusCode::CONFLICT, "declared-service", "Service is declared in the settings")
            }
            Self::Service(ServiceError::NoResult) => {
                (StatusCode::CONFLICT, "no-result", "Report has no result of the job")
            }
            Self::NoMetricsPort => (StatusCode::CONFLICT, "no-metrics-port", "No port for metrics"),
            Self::NotCaughtUp => {
                (StatusCode::SERVICE_UNAVAILABLE, "not-caught-up", "Services not known yet")
            }
            Self::Stale(_) => (StatusCode::SERVICE_UNAVAILABLE, "stale", "No current list"),
            Self::Service(ServiceError::Unknown) => {
                (StatusCode::NOT_FOUND, "no-such-service", "Service not found")
            }
            Self::BadPath | Self::BadName(_) => {
                (StatusCode::BAD_REQUEST, "bad-path", "Invalid path")
            }
            Self::Unreadable(_) => {
                (StatusCode::INTERNAL_SERVER_ERROR, "unreadable", "Record of outages not readable")
            }
            Self::BadQuery(_) => (StatusCode::BAD_REQUEST, "bad-query", "Invalid query"),
            Self::MethodNotAllowed => {
                (StatusCode::METHOD_NOT_ALLOWED, "method-not-allowed", "Method not allowed")
            }
            Self::NoSuchMember { .. } => {
                (StatusCode::NOT_FOUND, "no-such-member", "Member not found")
            }
            Self::NotMet { .. } | Self::OnlyRemembered { .. } => {
                (StatusCode::NOT_FOUND, "not-met", "Member not met since the start")
            }
            Self::AmbiguousName { .. } => {
                (StatusCode::CONFLICT, "ambiguous-name", "Ambiguous member name")
            }
            Self::NotObserved { .. } => {
                (StatusCode::CONFLICT, "not-observed", "Member not watched by this agent")
            }
            Self::TooManyStreams(_) => {
                (StatusCode::SERVICE_UNAVAILABLE, "too-many-streams", "Too many streams")
            }
            Self::BadBody(_) | Self::Service(ServiceError::Interval) => {
                (StatusCode::BAD_REQUEST, "bad-body", "Invalid request body")
            }
            Self::BodyTooLong { .. } => {
                (StatusCode::PAYLOAD_TOO_LARGE, "body-too-long", "Request body too long")
            }
            Self::NotPermitted { .. } | Self::Service(ServiceError::NotOwner(_)) => {
                (StatusCode::FORBIDDEN, "not-permitted", "Permission denied")
            }
            Self::NotForgotten { .. } => {
                (StatusCode::CONFLICT, "not-forgotten", "Member not forgotten")
            }
            Self::MaintenanceLost => {
                (StatusCode::INSUFFICIENT_STORAGE, "maintenance-lost", "Maintenance not kept")
            }
            Self::WaitingForAddress(_) => {
                (StatusCode::SERVICE_UNAVAILABLE, WAITING_FOR_ADDRESS, "Agent has no address yet")
            }
            Self::Stopping | Self::Service(ServiceError::Stopped | _) => {
                (StatusCode::SERVICE_UNAVAILABLE, "stopping", "Agent is shutting down")
            }
        }
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let (status, code, title) = self.kind();
        let mut document = ProblemDocument {
            code: code.to_owned(),
            title: title.to_owned(),
            status: status.as_u16(),
            detail: self.to_string(),
            ids: Vec::new(),
            observers: Vec::new(),
        };
        if let Self::AmbiguousName { ids, .. } = self {
            document.ids = ids.into_iter().map(|(id, _)| id).collect();
        } else if let Self::NotObserved { observers, .. } = self {
            document.observers = observers;
        }
        let headers = [(header::CONTENT_TYPE, "application/problem+json")];
        (status, headers, text(&document)).into_response()
    }
}
