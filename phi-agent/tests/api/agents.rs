//! Starts agents inside a test process, for the tests of the local API.
#![expect(clippy::expect_used, reason = "the values in these tests are legal")]

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use phi_agent::api::ask_error::AskError;
use phi_agent::api::listener::ApiListener;
use phi_agent::api::server;
use phi_node::internal::driver::{Agent, Control, Options};
use phi_node::internal::proto::{Change, Liveness};
use tokio::sync::oneshot;

/// The time limit of every wait. No test comes near it.
pub(crate) const LIMIT: Duration = Duration::from_mins(1);

pub(crate) fn options(name: &str, seed: Option<SocketAddr>) -> Options {
    let legal = |name: &str| name.parse().expect("a name");
    Options {
        bind: "127.0.0.1:0".parse().expect("an address"),
        seeds: seed.map(|seed| seed.to_string().parse().expect("a seed")).into_iter().collect(),
        interval: Duration::from_millis(100),
        ..Options::new(legal(name), legal("test"))
    }
}

pub(crate) fn start(name: &str, seed: Option<SocketAddr>) -> Agent {
    Agent::start(options(name, seed)).expect("it starts")
}

/// Waits until `agent` sees `count` members up.
pub(crate) async fn until_up(agent: &Control, count: usize) {
    let mut subscription = agent.subscribe().await.expect("it runs");
    let members = subscription.snapshot.members.iter();
    let mut up: BTreeSet<_> =
        members.filter(|it| it.liveness == Liveness::Up).map(|it| it.id).collect();
    let all_up = async {
        while up.len() < count {
            let event = subscription.events.recv().await.expect("an event");
            // Other events, such as that of the agent's own majority, also say "up".
            let is_up = event.change == Change::State && event.liveness == Liveness::Up;
            up.extend(is_up.then_some(event.id));
        }
    };
    tokio::time::timeout(LIMIT, all_up).await.expect("in time");
}

/// Returns the first answer of `attempt`.
pub(crate) async fn first<T>(attempt: impl AsyncFn() -> Option<T>) -> T {
    let attempts = async {
        loop {
            if let Some(answer) = attempt().await {
                return answer;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(LIMIT, attempts).await.expect("in time")
}

/// Returns the response to `request`. A client gives up after seconds, but a test waits for
/// [`LIMIT`].
pub(crate) async fn patiently<T>(
    request: impl AsyncFn() -> Result<T, AskError>,
) -> Result<T, AskError> {
    let is_response = |result: &_| !matches!(result, Err(AskError::TimedOut { .. }));
    first(async || Some(request().await).filter(is_response)).await
}

/// Serves the API of `agent` at a socket in `dir`, until the returned sender is dropped.
pub(crate) fn serve(agent: &Agent, dir: &Path) -> (PathBuf, oneshot::Sender<()>) {
    let path = dir.join("phi.sock");
    let listener = ApiListener::bind(&path).expect("a free path");
    let (stop, stopped) = oneshot::channel::<()>();
    tokio::spawn(server::serve(listener, Control::of(agent), async {
        let _dropped = stopped.await;
    }));
    (path, stop)
}
