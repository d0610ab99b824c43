//! An axum service that embeds an agent, and routes each request to a live instance of itself.
//!
//! Run `cargo run -p phi-examples --bin router a`. It prints its URL and its seed. Start more
//! instances with other names and that seed, as in `router b 127.0.0.1:40123`. Then repeat
//! `curl -L URL` while you kill some of them.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::Context;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Redirect;
use axum::{Router, routing::get};
use phi_node::driver::{Agent, LiveMember, Options};
use phi_node::wire::Labels;
use tokio::{net::TcpListener, sync::watch};

struct Instances {
    live: watch::Receiver<Vec<LiveMember>>,
    turn: AtomicUsize,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let name = std::env::args().nth(1).context("usage: router NAME [SEED…]")?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let http = listener.local_addr()?;

    // A label tells the other members where this one serves HTTP. Beyond loopback, add a key.
    let agent = Agent::start(Options {
        bind: "127.0.0.1:0".parse()?,
        seeds: std::env::args().skip(2).map(|seed| seed.parse()).collect::<Result<_, _>>()?,
        labels: Labels::new([("http".parse()?, http.to_string())].into())?,
        ..Options::new(name.parse()?, "router".parse()?)
    })?;
    let instances = Instances { live: agent.handle().watch().await?, turn: AtomicUsize::new(0) };
    println!("URL http://{http} seed {}", agent.handle().local_addr());

    let routes = Router::new()
        .route("/", get(route))
        .route("/work", get(async move || format!("done by {name}\n")));
    Ok(axum::serve(listener, routes.with_state(Arc::new(instances))).await?)
}

/// Sends the client to each live instance in turn. The agent keeps the list current.
async fn route(State(instances): State<Arc<Instances>>) -> Result<Redirect, StatusCode> {
    let addrs: Vec<SocketAddr> = instances.live.borrow().iter().filter_map(http_of).collect();
    let turn = instances.turn.fetch_add(1, Ordering::Relaxed) % addrs.len().max(1);
    let addr = addrs.get(turn).ok_or(StatusCode::SERVICE_UNAVAILABLE)?;
    Ok(Redirect::temporary(&format!("http://{addr}/work")))
}

fn http_of(member: &LiveMember) -> Option<SocketAddr> {
    member.labels.get("http")?.parse().ok()
}
