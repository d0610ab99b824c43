//! Sends the request of a check, and reads the reply to its end.
//!
//! A close with unread bytes resets the connection, and many servers log that with a traceback.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::connect_probe;
use super::deadline::Deadline;
use super::reply::Reply;
use crate::services::{CheckResult, HttpCheck};

/// The most bytes of a body that are read.
const BODY_MAX: u64 = 4 << 20;
/// How long the server gets to close after its last byte. The side that closes first keeps its port
/// in `TIME_WAIT`, and a port of the agent may be one that a server wants to bind.
const CLOSE_WAIT: Duration = Duration::from_millis(100);

/// Reads what follows the status, until the limit of the check.
pub(in crate::driver) type Rest = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Returns the status of the reply, and its rest. Without a `stream`, it connects to `addr`.
pub(super) async fn ask(
    stream: Option<TcpStream>,
    addr: SocketAddr,
    http: &HttpCheck,
    deadline: Deadline,
) -> Result<(u16, Rest), CheckResult> {
    let stream = match stream {
        Some(stream) => stream,
        None => connect_probe::open(addr).await.map_err(|error| {
            if connect_probe::is_closed(&error) {
                CheckResult::Failed(http.message(&error.to_string()))
            } else {
                connect_probe::own_error(&error)
            }
        })?,
    };
    let misfit = |error: io::Error| broken_off(&error, http.message(&error.to_string()));
    match http.server.as_ref().filter(|it| it.is_tls) {
        None => exchange(stream, addr, http, deadline).await.map_err(misfit),
        #[cfg(feature = "tls")]
        Some(server) => {
            let refused = |error| broken_off(&error, http.message(&super::tls::explain(&error)));
            let client = super::tls::client().map_err(|error| connect_probe::own_error(error))?;
            let name = super::tls::server_name(&server.host, addr.ip());
            let stream = client.connect(name, stream).await.map_err(refused)?;
            exchange(stream, addr, http, deadline).await.map_err(misfit)
        }
        #[cfg(not(feature = "tls"))]
        Some(_) => Err(connect_probe::own_error(&"it was built without TLS")),
    }
}

/// Returns what it means that an accepted connection has brought no status.
fn broken_off(error: &io::Error, message: String) -> CheckResult {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    if matches!(error.kind(), BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof) {
        CheckResult::NoReply(message)
    } else {
        CheckResult::Misfit(message)
    }
}

async fn exchange(
    mut stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    addr: SocketAddr,
    http: &HttpCheck,
    deadline: Deadline,
) -> io::Result<(u16, Rest)> {
    stream.write_all(http.request(addr).as_bytes()).await?;
    stream.flush().await?;
    let mut reply = Reply::default();
    let status = reply.read_status(&mut stream).await?;
    let rest = async move {
        let _the_verdict_is_out = deadline.limit(finish(reply, stream)).await;
    };
    Ok((status, Box::pin(rest)))
}

async fn finish(
    mut reply: Reply,
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
) -> io::Result<()> {
    reply.skip_body(&mut (&mut stream).take(BODY_MAX)).await?;
    let _may_stay_open = timeout(CLOSE_WAIT, stream.read_u8()).await;
    // With TLS, this tells the server that the end is on purpose.
    stream.shutdown().await
}
