//! The open HTTP connections of one listener. If there is no room, an idle one yields its place.
//!
//! A connection is idle until its client has sent the head of a request.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::Router;
use axum::response::Response;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::TokioIo;
use hyper_util::service::{TowerToHyperService, TowerToHyperServiceFuture};
use phi_core::Timestamp;
use phi_node::internal::driver::clock;
use tokio::net::TcpListener;
use tokio::task::{JoinHandle, yield_now};
use tokio::time::{sleep, timeout};

/// How long a TCP connection keeps its place in any case: while it is idle, and after its request.
/// So a burst of real requests waits, and loses nothing.
const KEPT_IDLE: Duration = Duration::from_millis(100);
const KEPT_BUSY: Duration = Duration::from_secs(1);

/// The time between two looks for a free place.
const LOOK_AGAIN: Duration = Duration::from_millis(2);

/// The wait after a connection could not be accepted, mostly for lack of file descriptors.
const ACCEPT_AGAIN: Duration = Duration::from_millis(100);

/// The connections, the oldest first. `T` says whose each one is.
#[derive(Debug)]
pub(super) struct Connections<T> {
    routes: Router,
    open: Vec<Connection<T>>,
}

#[derive(Debug)]
struct Connection<T> {
    owner: T,
    since: Timestamp,
    is_busy: Arc<AtomicBool>,
    task: JoinHandle<()>,
}

/// The routes for one connection. They record that a request has come.
#[derive(Debug)]
pub(super) struct Routes {
    routes: TowerToHyperService<Router>,
    is_busy: Arc<AtomicBool>,
}

impl<T> Connections<T> {
    pub(super) const fn new(routes: Router) -> Self {
        Self { routes, open: Vec::new() }
    }

    /// Runs a connection in a task of its own.
    pub(super) fn spawn<F>(&mut self, owner: T, serve: impl FnOnce(Routes) -> F)
    where
        F: Future + Send + 'static,
    {
        let is_busy = Arc::new(AtomicBool::new(false));
        let routes = TowerToHyperService::new(self.routes.clone());
        let connection = serve(Routes { routes, is_busy: Arc::clone(&is_busy) });
        let task = tokio::spawn(async {
            let _client_left = connection.await;
        });
        self.prune();
        self.open.push(Connection { owner, since: clock::now(), is_busy, task });
    }

    /// Closes the oldest idle connection of an owner that `may_yield`. Returns whether there was
    /// one.
    pub(super) async fn close_idle(&mut self, may_yield: impl Fn(&T) -> bool) -> bool {
        yield_now().await; // requests that have arrived must be read first
        self.prune();
        let found = self.open.iter().position(|it| !it.is_busy() && may_yield(&it.owner));
        let Some(place) = found else { return false };
        self.close(place).await;
        true
    }

    /// Waits a moment after a client could not be accepted, and closes all that are still idle.
    pub(super) async fn free_files(&mut self) {
        sleep(ACCEPT_AGAIN).await;
        while self.close_idle(|_| true).await {}
    }

    /// Waits until fewer than `most` connections are open. Closes the oldest idle one for that, or
    /// else the oldest one: its client may never read the response.
    async fn make_room(&mut self, most: usize) {
        loop {
            yield_now().await; // requests that have arrived must be read first
            self.prune();
            if self.open.len() < most {
                return;
            }
            let place = self.open.iter().position(|it| !it.is_busy()).unwrap_or(0);
            if self.open.get(place).is_some_and(Connection::has_had_its_time) {
                self.close(place).await;
            } else {
                sleep(LOOK_AGAIN).await;
            }
        }
    }

    /// Returns when the connection has released its file descriptor and its place.
    async fn close(&mut self, place: usize) {
        let Connection { task, .. } = self.open.remove(place);
        task.abort();
        let _cancelled = task.await;
    }

    fn prune(&mut self) {
        self.open.retain(|connection| !connection.task.is_finished());
    }
}

impl<T> Connection<T> {
    fn is_busy(&self) -> bool {
        self.is_busy.load(Ordering::Relaxed)
    }

    fn has_had_its_time(&self) -> bool {
        let kept = if self.is_busy() { KEPT_BUSY } else { KEPT_IDLE };
        clock::now() >= self.since + kept
    }
}

impl Service<Request<Incoming>> for Routes {
    type Response = Response;
    type Error = !;
    type Future = TowerToHyperServiceFuture<Router, Request<Incoming>>;

    fn call(&self, request: Request<Incoming>) -> Self::Future {
        self.is_busy.store(true, Ordering::Relaxed);
        self.routes.call(request)
    }
}

/// The limits of a TCP listener.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// The most connections at a time.
    pub(crate) connections: usize,
    /// How long one may take.
    pub(crate) time: Duration,
}

/// An extension of each request over TCP: the address of this host that the client has reached.
#[derive(Clone, Copy, Debug)]
pub(super) struct AskedAt(pub(super) IpAddr);

/// Serves `routes` at `listener`, with one request for each connection.
pub(crate) async fn serve_tcp(
    listener: TcpListener,
    routes: Router,
    mut http: http1::Builder,
    limits: Limits,
) -> ! {
    http.keep_alive(false);
    let mut connections = Connections::new(routes);
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            connections.free_files().await;
            continue;
        };
        // Only a connection that has broken has no address.
        let Ok(local) = stream.local_addr() else { continue };
        let asked_at = AskedAt(local.ip().to_canonical());
        let _only_slower = stream.set_nodelay(true);
        connections.make_room(limits.connections).await;
        let stream = TokioIo::new(stream);
        connections.spawn((), |routes| {
            let handle = service_fn(move |mut request: Request<Incoming>| {
                request.extensions_mut().insert(asked_at);
                routes.call(request)
            });
            timeout(limits.time, http.serve_connection(stream, handle))
        });
    }
}
