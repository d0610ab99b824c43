//! The HTTP server of the page. Its routes are private: programs use the local socket.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Query, Request};
use axum::http::{HeaderValue, Method, StatusCode, Uri};
use axum::response::Response;
use futures_util::stream;
use hyper::server::conn::http1;
use hyper_util::rt::TokioTimer;
use phi_node::internal::driver::clock;
use tokio::net::TcpListener;
use tokio::sync::{Notify, watch};

use super::access::Token;
use super::controls::Controls;
use super::documents::json;
use super::model::{Model, Part};
use super::{feed, outages};
use crate::api::client::ApiClient;
use crate::api::connections::{Limits, serve_tcp};

/// A stream lasts as long as its page is open.
const LIMITS: Limits = Limits { connections: 256, time: Duration::MAX };

/// The limits for the head of a request. Browsers send the cookies of all loopback ports.
const HEAD_TIME_MAX: Duration = Duration::from_secs(5);
const HEAD_BYTES_MAX: usize = 64 << 10;

const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
    connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
    require-trusted-types-for 'script'; trusted-types 'none'";

const TEXT: &str = "text/plain; charset=utf-8";

macro_rules! files {
    ($($kind:literal: $($name:literal)+,)+) => {
        &[$($(($name, $kind, include_str!(concat!("../../../web/page/", $name))),)+)+]
    };
}

/// The name, the media type and the content of each file.
const FILES: &[(&str, &str, &str)] = files! {
    "text/html": "index.html",
    "text/css": "style.css",
    "image/svg+xml": "icon.svg",
    "text/javascript": "answer.js" "chart.js" "demo.js" "dom.js" "links.js" "main.js" "member.js"
        "outages.js" "route.js" "services.js" "stream.js" "tiles.js" "timeline.js",
};

pub(super) struct Site {
    pub(super) token: Token,
    pub(super) client: ApiClient,
    pub(super) model: watch::Sender<Model>,
    /// Asks the feed for a new snapshot.
    pub(super) news: Arc<Notify>,
    pub(super) controls: Option<Controls>,
}

pub(super) async fn serve(listener: TcpListener, site: Site) -> ! {
    let site = Arc::new(site);
    let routes =
        Router::new().fallback(move |request: Request| std::future::ready(site.respond(&request)));
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(HEAD_TIME_MAX).max_buf_size(HEAD_BYTES_MAX);
    serve_tcp(listener, routes, http, LIMITS).await
}

impl Site {
    fn respond(&self, request: &Request) -> Response {
        let found = match self.token.admit(request.uri().path(), request.headers()) {
            Err(why) => Some(response(StatusCode::FORBIDDEN, TEXT, why.into())),
            Ok(path) if matches!(*request.method(), Method::GET | Method::HEAD) => {
                self.get(path, request.uri())
            }
            Ok(path) if request.method() == Method::POST => self.post(path),
            Ok(_) => None,
        };
        found.unwrap_or_else(|| response(StatusCode::NOT_FOUND, TEXT, "No such page.".into()))
    }

    fn get(&self, path: &str, uri: &Uri) -> Option<Response> {
        let (kind, body) = if path == "stream" {
            ("text/event-stream", self.stream())
        } else if let Some(id) = path.strip_prefix("members/") {
            feed::inquire(&self.client, &self.model, id);
            // A member can be forgotten while a tab shows it. That is no error.
            let detail = self.model.borrow().detail(id, clock::now());
            ("application/json", detail.unwrap_or_else(|| "null".to_owned()).into())
        } else if path == "outages" {
            let (client, Query(wish)) = (self.client.clone(), Query::try_from_uri(uri).ok()?);
            let document = async move { Ok::<_, !>(outages::document(&client, wish).await) };
            ("application/json", Body::from_stream(stream::once(document)))
        } else {
            let path = if path.is_empty() { "index.html" } else { path };
            let &(_, kind, content) = FILES.iter().find(|(name, ..)| *name == path)?;
            (kind, content.into())
        };
        Some(response(StatusCode::OK, kind, body))
    }

    fn post(&self, path: &str) -> Option<Response> {
        let controls = self.controls.as_ref()?;
        let status = match controls.orders.try_send(controls.parse(path.strip_prefix("demo/")?)?) {
            Ok(()) => StatusCode::ACCEPTED,
            Err(_full) => StatusCode::TOO_MANY_REQUESTS,
        };
        Some(response(status, TEXT, Body::empty()))
    }

    /// Returns server-sent events with the parts that have changed. A slow reader skips versions.
    fn stream(&self) -> Body {
        let visited = clock::now();
        self.model.send_if_modified(|model| {
            model.on_visit(visited);
            false // no news for the other streams
        });
        let model = self.model.subscribe();
        self.news.notify_one();
        let demo = self.controls.as_ref().map(|controls| controls.processes.clone());
        let start = (model, demo, Vec::<Part>::new());
        Body::from_stream(stream::unfold(start, move |(mut model, demo, sent)| async move {
            let mut parts = Vec::new();
            while parts.is_empty() {
                model.changed().await.ok()?;
                parts = model.borrow_and_update().parts(visited);
            }
            parts.extend(demo.as_ref().map(|demo| ("demo", json(&*demo.borrow()).into())));
            let new = parts.iter().filter(|part| !sent.contains(part));
            let new: Vec<String> = new.map(|(name, json)| format!("\"{name}\":{json}")).collect();
            let event = format!("data: {{{}}}\n\n", new.join(","));
            Some((Ok::<_, !>(event), (model, demo, parts)))
        }))
    }
}

fn response(status: StatusCode, kind: &'static str, body: Body) -> Response {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    for (name, value) in [
        ("content-type", kind),
        ("content-security-policy", POLICY),
        ("cache-control", "no-store"),
        ("cross-origin-resource-policy", "same-origin"),
        ("referrer-policy", "same-origin"),
        ("x-content-type-options", "nosniff"),
    ] {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}
