//! An axum service that joins a cluster, and routes each request to a live instance of itself.
//!
//! Run `cargo run -p phi-examples --bin router a`. It prints its URL and its seed. Start more
//! instances with other names and that seed, as in `router b 127.0.0.1:40123`. Then repeat
//! `curl -L URL` while you stop some of them with `kill`, or with `kill -9`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::Context;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Redirect;
use axum::{Router, routing::get};
use phi_node::{Cluster, Member};
use tokio::net::TcpListener;
use tokio::sync::watch;

/// An instance gets no requests from the first warning on, about a second after it falls silent.
const SUSPICION_MAX: f64 = 2.0;
const BEAT: Duration = Duration::from_secs(1);

struct Instances {
    available: watch::Receiver<Vec<Member>>,
    turn: AtomicUsize,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let name = std::env::args().nth(1).context("usage: router NAME [SEED…]")?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let http = listener.local_addr()?;

    // From here on, SIGTERM waits for the graceful leave below.
    #[cfg(unix)]
    let mut sigterm = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
    #[cfg(windows)]
    let mut sigterm = tokio::signal::windows::ctrl_shutdown()?;

    // A value tells the other members where this one serves HTTP. For other hosts, add `bind` and
    // `key`.
    let builder = Cluster::builder("router", &name).set("http", http.to_string());
    let cluster = builder.seeds(std::env::args().skip(2)).start()?;
    if tokio::time::timeout(Duration::from_secs(10), cluster.joined()).await.is_err() {
        let problem = cluster.why_not_joined().map_or_default(|it| it.to_string());
        anyhow::bail!("cannot join the other instances: {problem}");
    }
    println!("URL http://{http} seed {}", cluster.local_addr());

    let (list, available) = watch::channel(cluster.members());
    tokio::spawn(follow(cluster.clone(), list));
    let instances = Instances { available, turn: AtomicUsize::new(0) };
    let routes = Router::new()
        .route("/", get(route))
        .route("/work", get(async move || format!("done by {name}\n")));
    tokio::spawn(axum::serve(listener, routes.with_state(Arc::new(instances))).into_future());

    while cluster.beat("http", BEAT).is_ok() {
        // This loop shares its thread with the server, so the beats stop if the server hangs.
        if tokio::time::timeout(BEAT, sigterm.recv()).await.is_ok() {
            break;
        }
    }
    // The server runs during the leave, because the others still send clients here.
    Ok(cluster.leave().await?)
}

/// Keeps the list current. While this instance is cut off, the list stays as it was.
async fn follow(cluster: Cluster, list: watch::Sender<Vec<Member>>) {
    let mut seen = Vec::new();
    while let Ok(available) = cluster.available_changed(SUSPICION_MAX, &seen).await {
        list.send_replace(available.clone());
        seen = available;
    }
}

/// Sends the client to each live instance in turn.
async fn route(State(instances): State<Arc<Instances>>) -> Result<Redirect, StatusCode> {
    let members = instances.available.borrow();
    // A member whose application hangs is still available, but no longer serving.
    let serving = members.iter().filter(|member| member.is_serving("http"));
    let addrs: Vec<SocketAddr> =
        serving.filter_map(|member| member.get("http")?.parse().ok()).collect();
    let turn = instances.turn.fetch_add(1, Ordering::Relaxed) % addrs.len().max(1);
    let addr = addrs.get(turn).ok_or(StatusCode::SERVICE_UNAVAILABLE)?;
    Ok(Redirect::temporary(&format!("http://{addr}/work")))
}
