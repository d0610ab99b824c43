//! Serves `/metrics` and `/v1/targets` over TCP, because Prometheus cannot read a Unix socket.
//!
//! `/healthz` and `/readyz` are for probes. They ignore all other members, so that a dead neighbour
//! neither restarts a pod nor blocks a rollout.

use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::routing::get;
use hyper::server::conn::http1;
use phi_node::internal::driver::Control;
use tokio::net::TcpListener;

use super::connections::{Limits, serve_tcp};
use super::problem::Problem;
use super::server::metrics;
use super::targets;

const LIMITS: Limits = Limits { connections: 64, time: Duration::from_secs(5) };

/// Serves the figures of `agent` at `listener` until the future is dropped.
pub async fn serve(listener: TcpListener, agent: Control) {
    let routes = Router::new()
        .route("/metrics", get(metrics))
        .route("/v1/targets", targets::route(listener.local_addr().ok().map(|it| it.port())))
        .route("/healthz", get(health))
        .route("/readyz", get(readiness))
        .with_state(agent);
    match serve_tcp(listener, routes, http1::Builder::new(), LIMITS).await {}
}

/// Succeeds if the loop that sends heartbeats answers.
async fn health(State(agent): State<Control>) -> Result<&'static str, Problem> {
    agent.is_leaving().await?;
    Ok("ok\n")
}

/// The same, but fails as soon as the agent begins to stop.
async fn readiness(State(agent): State<Control>) -> Result<&'static str, Problem> {
    if agent.is_leaving().await? { Err(Problem::Stopping) } else { Ok("ok\n") }
}

#[cfg(test)]
mod tests {
    use phi_node::internal::driver::{Agent, Options};
    use phi_node::internal::proto::Leave;

    use super::*;

    #[tokio::test]
    async fn readiness_ends_with_the_graceful_leave_and_health_with_the_loop() {
        let options = Options::new("one".parse().unwrap(), "test".parse().unwrap());
        let agent = Agent::start(Options { bind: "127.0.0.1:0".parse().unwrap(), ..options });
        let agent = State(Control::of(&agent.unwrap()));
        assert!(health(agent.clone()).await.is_ok() && readiness(agent.clone()).await.is_ok());
        let (left, ready) =
            tokio::join!(biased; agent.leave(Leave::Permanent), readiness(agent.clone()));
        assert!(left.is_ok() && ready.is_err() && health(agent).await.is_err());
    }
}
