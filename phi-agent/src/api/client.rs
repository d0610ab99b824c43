//! A client of the local API. It opens a new connection for each request.

use std::fmt::Display;
use std::io;
use std::marker::PhantomData;
use std::path::{Path, PathBuf};
use std::time::Duration;

use axum::body::Bytes;
use axum::http::header::HOST;
use axum::http::request::Builder;
use http_body_util::{BodyExt, Full, Limited};
use hyper::Request;
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use phi_core::Timestamp;
use phi_node::internal::driver::clock;
use phi_node::internal::proto::{Liveness, MembersMax};
use serde::de::DeserializeOwned;
use tokio::net::UnixStream;

use super::arrivals::ArrivalView;
use super::ask_error::{AskError, RESPONSE_MAX};
use super::leave::{LeaveRequest, LeaveResponse};
use super::line::LineView;
use super::own::SelfView;
use super::past::PastView;
use super::problem::{ProblemDocument, WAITING_FOR_ADDRESS};
use super::view::{MemberView, MembersView};

/// The longest response, and the longest line of a stream (bytes). A member takes 700, and a
/// service 500.
const RESPONSE_BYTES_MAX: usize = MembersMax::MAX * (8 << 10);

/// The seconds without a line after which an agent counts as frozen: two keep-alives, and more.
const SILENT_SECONDS_MAX: u8 = 12;

/// A client of the agent that serves one socket.
#[derive(Clone, Debug)]
pub struct ApiClient {
    path: PathBuf,
}

impl ApiClient {
    /// Returns a client of the agent at the socket `path`.
    #[must_use]
    pub const fn new(path: PathBuf) -> Self {
        Self { path }
    }

    /// Sends `GET /v1/self`.
    ///
    /// # Errors
    ///
    /// [`AskError`] when the request fails.
    pub async fn own(&self) -> Result<SelfView, AskError> {
        self.get("/v1/self").await
    }

    /// Sends `GET /v1/members`.
    ///
    /// # Errors
    ///
    /// [`AskError`] when the request fails.
    pub async fn members(&self) -> Result<MembersView, AskError> {
        self.get("/v1/members").await
    }

    /// Sends `GET /v1/members` for the members in one of `states`, or in any if it is empty, and
    /// with `label`, if that is given as `KEY=VALUE`.
    ///
    /// # Errors
    ///
    /// [`AskError`] when the request fails.
    pub async fn members_with(
        &self,
        states: &[Liveness],
        label: Option<&str>,
    ) -> Result<MembersView, AskError> {
        let states: Vec<&str> = states.iter().map(|state| state.as_str()).collect();
        let states = (!states.is_empty()).then(|| format!("state={}", states.join(",")));
        let label = label.map(|label| format!("label={}", escape(label)));
        let query: Vec<String> = states.into_iter().chain(label).collect();
        self.get(&format!("/v1/members?{}", query.join("&"))).await
    }

    /// Sends `GET /metrics`, and returns the text for Prometheus.
    ///
    /// # Errors
    ///
    /// [`AskError`] when the request fails.
    pub async fn metrics(&self) -> Result<String, AskError> {
        let body =
            async { self.read(self.send(Request::get("/metrics"), Vec::new()).await?).await };
        let text = String::from_utf8(self.in_time(RESPONSE_MAX, body).await?.to_vec());
        text.map_err(|error| self.garbled(&error))
    }

    /// Sends `GET /v1/history`: the newest events, or those that are younger than `since`.
    ///
    /// # Errors
    ///
    /// [`AskError`] when the request fails.
    pub async fn history(&self, since: Option<Duration>) -> Result<PastView, AskError> {
        let query = since.map(|since| format!("?since={}ms", since.as_millis()));
        self.get(&format!("/v1/history{}", query.unwrap_or_default())).await
    }

    /// Sends `GET /v1/events`.
    ///
    /// # Errors
    ///
    /// [`AskError`] when the request fails.
    pub async fn events(&self) -> Result<Lines<LineView>, AskError> {
        self.lines(Request::get("/v1/events")).await
    }

    /// Sends `GET /v1/members/{name_or_id}`.
    ///
    /// # Errors
    ///
    /// [`AskError`] when the request fails. It is `Refused` when no member or several members have
    /// this name.
    pub async fn member(&self, name_or_id: &str) -> Result<MemberView, AskError> {
        self.get(&member_path(name_or_id)).await
    }

    /// Like [`Self::member`], but even an agent that observes the member asks the other observers.
    pub(crate) async fn member_with_observers(
        &self,
        name_or_id: &str,
    ) -> Result<MemberView, AskError> {
        self.get(&(member_path(name_or_id) + "?ask-observers=true")).await
    }

    /// Sends `GET /v1/members/{name_or_id}/arrivals`.
    ///
    /// # Errors
    ///
    /// [`AskError`] when the request fails. It is `Refused` when no member or several members have
    /// this name, and when the agent does not watch the member.
    pub async fn arrivals(&self, name_or_id: &str) -> Result<Lines<ArrivalView>, AskError> {
        self.lines(Request::get(member_path(name_or_id) + "/arrivals")).await
    }

    /// Sends `POST /v1/leave`: the agent leaves gracefully, or announces a restart, and ends.
    /// Returns when the agent has left.
    ///
    /// # Errors
    ///
    /// [`AskError`] when the request fails. It is `Refused` with status 403 when this user may not
    /// control the agent, and with status 400 when the time is longer than ten minutes.
    pub async fn leave(&self, back_within: Option<Duration>) -> Result<LeaveResponse, AskError> {
        let body = serde_json::to_vec(&LeaveRequest::new(back_within));
        let body = body.map_err(|error| self.garbled(&error))?;
        // The agent responds at its end, for which it may wait for its neighbours and its disk.
        self.fetch_within(3 * RESPONSE_MAX, Request::post("/v1/leave"), body).await
    }

    /// Sends `DELETE /v1/members/{name_or_id}`: all hosts forget a member that is gone.
    ///
    /// # Errors
    ///
    /// [`AskError`] when the request fails. It is `Refused` when the member is there, when this
    /// host sees no majority, and when this user may not control the agent.
    pub async fn forget(
        &self,
        name_or_id: &str,
        without_majority: bool,
    ) -> Result<Option<MemberView>, AskError> {
        let query = if without_majority { "?without-majority=true" } else { "" };
        let request = Request::delete(member_path(name_or_id) + query);
        self.fetch(request, Vec::new()).await
    }

    pub(crate) async fn lines<T>(&self, request: Builder) -> Result<Lines<T>, AskError> {
        let body = self.in_time(RESPONSE_MAX, self.send(request, Vec::new())).await?;
        Ok(Lines { client: self.clone(), body, bytes: Vec::new(), of: PhantomData, silence: None })
    }

    pub(crate) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, AskError> {
        self.fetch(Request::get(path), Vec::new()).await
    }

    /// Sends a request and parses the response.
    pub(crate) async fn fetch<T: DeserializeOwned>(
        &self,
        request: Builder,
        body: Vec<u8>,
    ) -> Result<T, AskError> {
        self.fetch_within(RESPONSE_MAX, request, body).await
    }

    async fn fetch_within<T: DeserializeOwned>(
        &self,
        limit: Duration,
        request: Builder,
        body: Vec<u8>,
    ) -> Result<T, AskError> {
        let response = async { self.read(self.send(request, body).await?).await };
        let response = self.in_time(limit, response).await?;
        serde_json::from_slice(&response).map_err(|error| self.garbled(&error))
    }

    async fn in_time<T>(
        &self,
        limit: Duration,
        response: impl Future<Output = Result<T, AskError>>,
    ) -> Result<T, AskError> {
        let response = tokio::time::timeout(limit, response).await;
        response.unwrap_or_else(|_elapsed| Err(AskError::TimedOut { path: self.path.clone() }))
    }

    /// Sends a request. Returns the response body as soon as the response begins.
    async fn send(&self, request: Builder, body: Vec<u8>) -> Result<Incoming, AskError> {
        let request = request.header(HOST, "localhost").body(Full::<Bytes>::from(body));
        let request = request.map_err(|error| self.garbled(&error))?;
        let stream = connect(&self.path).await?;
        let (mut sender, connection) =
            http1::handshake(TokioIo::new(stream)).await.map_err(|error| self.garbled(&error))?;
        tokio::spawn(async {
            let _seen_in_the_response = connection.await;
        });
        let response = sender.send_request(request).await.map_err(|error| {
            let path = self.path.clone();
            if error.is_parse() { self.garbled(&error) } else { AskError::Closed { path } }
        })?;
        let status = response.status();
        if status.is_success() {
            return Ok(response.into_body());
        }
        let problem = self.read(response.into_body()).await?;
        let problem: ProblemDocument =
            serde_json::from_slice(&problem).map_err(|_no_document| self.garbled(&status))?;
        if problem.code == WAITING_FOR_ADDRESS {
            return Err(AskError::WaitingForAddress { detail: problem.detail });
        }
        let members = problem.observers;
        Err(AskError::Refused { status: status.as_u16(), detail: problem.detail, members })
    }

    async fn read(&self, body: Incoming) -> Result<Bytes, AskError> {
        let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await;
        Ok(body.map_err(|error| self.garbled(&error))?.to_bytes())
    }

    fn garbled(&self, error: &dyn Display) -> AskError {
        AskError::Garbled { path: self.path.clone(), what: error.to_string() }
    }
}

/// A stream with one document in each line.
#[derive(Debug)]
pub struct Lines<T> {
    client: ApiClient,
    body: Incoming,
    /// Received bytes that [`next`](Self::next) has not returned yet.
    bytes: Vec<u8>,
    of: PhantomData<T>,
    /// The seconds of silence so far, and the end of the next. A pause of the reader counts as one.
    silence: Option<(u8, Timestamp)>,
}

impl<T: DeserializeOwned> Lines<T> {
    /// Returns the next line, or `None` at the end of the stream. The stream ends when the agent
    /// ends, and when this client reads too slowly. A stream of heartbeats also ends when the agent
    /// stops watching the member.
    ///
    /// No line is lost if the future is dropped before it completes.
    ///
    /// # Errors
    ///
    /// [`AskError::Garbled`] when the connection breaks or the line is invalid.
    /// [`AskError::TimedOut`] when the agent has sent nothing for 12 s, not even a keep-alive.
    pub async fn next(&mut self) -> Result<Option<T>, AskError> {
        let mut searched = 0; // a snapshot comes in many frames
        loop {
            if let Some(end) = self.bytes.iter().skip(searched).position(|byte| *byte == b'\n') {
                let line: Vec<u8> = self.bytes.drain(..=searched + end).collect();
                let view = serde_json::from_slice(&line);
                return view.map(Some).map_err(|error| self.client.garbled(&error));
            }
            searched = self.bytes.len();
            if searched > RESPONSE_BYTES_MAX {
                return Err(self.client.garbled(&"a line is too long"));
            }
            let second = || clock::now() + Duration::from_secs(1);
            let (seconds, until) = *self.silence.get_or_insert_with(|| (0, second()));
            if seconds >= SILENT_SECONDS_MAX {
                self.silence = None;
                return Err(AskError::TimedOut { path: self.client.path.clone() });
            }
            let left = until - clock::now();
            let Ok(frame) = tokio::time::timeout(left, self.body.frame()).await else {
                self.silence = Some((seconds + 1, second()));
                continue;
            };
            self.silence = None;
            let Some(frame) = frame else { return Ok(None) };
            let frame = frame.map_err(|error| self.client.garbled(&error))?;
            if let Ok(data) = frame.into_data() {
                self.bytes.extend_from_slice(&data);
            }
        }
    }
}

async fn connect(path: &Path) -> Result<UnixStream, AskError> {
    let connected = UnixStream::connect(path).await;
    let path = path.to_owned();
    connected.map_err(|source| {
        if source.kind() == io::ErrorKind::PermissionDenied {
            AskError::not_permitted(path, source)
        } else {
            AskError::NoAgent { path, source }
        }
    })
}

/// Returns the path of a member.
fn member_path(name_or_id: &str) -> String {
    format!("/v1/members/{}", escape(name_or_id))
}

/// Returns `text` as one segment of a path, or one value of a query.
pub(crate) fn escape(text: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'_').remove(b'-');
    utf8_percent_encode(text, ESCAPED).to_string()
}
