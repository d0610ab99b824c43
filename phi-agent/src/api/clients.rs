//! Accepts the clients of the local API, and limits how many there are and how long they may wait.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use nix::unistd::geteuid;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{UnixListener, UnixStream};
use tokio::time::Sleep;

use super::connections::Connections;
use super::listener::ApiListener;
use super::peer::Peer;
use super::quota::{ConnectionQuota, ConnectionSlot};

/// How long a client may take to send its request, or to continue reading the response.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(5);

/// Accepts the clients of a socket.
#[derive(Debug)]
pub(crate) struct Clients {
    listener: UnixListener,
    quota: ConnectionQuota,
    /// Whether the last client could not be accepted. A series of failures is logged once.
    failed: bool,
    /// Removes the file of the socket at the end.
    _socket: ApiListener,
}

impl Clients {
    /// Starts to accept clients of `socket` on the current tokio runtime.
    pub(crate) fn of(socket: ApiListener) -> io::Result<Self> {
        let listener = UnixListener::from_std(socket.listener.try_clone()?)?;
        let quota = ConnectionQuota::new(geteuid().as_raw());
        Ok(Self { listener, quota, failed: false, _socket: socket })
    }

    /// Waits for the next client whose user has a place left, or gets that of an idle connection.
    ///
    /// Closes the connections of other clients at once. All users share the queue of the kernel, so
    /// they must not wait there.
    pub(super) async fn accept(&mut self, open: &mut Connections<u32>) -> Client {
        loop {
            let accepted = self.listener.accept().await;
            let failed_before = std::mem::replace(&mut self.failed, accepted.is_err());
            let admitted = match accepted {
                Ok((stream, _)) => self.admit(stream, open).await,
                Err(error) => Err(error),
            };
            match admitted {
                Ok(Some(client)) => return client,
                Ok(None) => {}
                Err(error) if failed_before => {
                    tracing::debug!(%error, "Cannot accept API clients");
                    open.free_files().await;
                }
                Err(error) => tracing::warn!(%error, "Cannot accept API clients, will retry"),
            }
        }
    }

    /// Returns the client, or `None` if it has left or its user has too many connections.
    async fn admit(
        &mut self,
        stream: UnixStream,
        open: &mut Connections<u32>,
    ) -> io::Result<Option<Client>> {
        let uid = match stream.peer_cred() {
            // macOS cannot name a client that has closed its connection. The agent is not at fault.
            Err(error) if error.kind() == io::ErrorKind::NotConnected => return Ok(None),
            peer => peer?.uid(),
        };
        let mut place = self.quota.take(uid);
        if place.is_none() {
            open.close_idle(|holder| self.quota.competes(uid, *holder)).await;
            place = self.quota.take(uid);
        }
        if place.is_none() {
            tracing::debug!(uid, "Closed a connection: this user has too many");
        }
        Ok(place.map(|place| Client::new(stream, uid, place)))
    }
}

/// The connection of one client. It fails if the client does not send a request, or does not read
/// the response, for five seconds.
#[derive(Debug)]
pub(super) struct Client {
    stream: UnixStream,
    uid: u32,
    /// Runs until the response begins, and whenever the client does not read.
    timeout: Option<Pin<Box<Sleep>>>,
    place: ConnectionSlot,
}

impl Client {
    fn new(stream: UnixStream, uid: u32, place: ConnectionSlot) -> Self {
        let timeout = Some(Box::pin(tokio::time::sleep(CLIENT_TIMEOUT)));
        Self { stream, uid, timeout, place }
    }

    /// Returns the user of the client.
    pub(super) fn peer(&self) -> Peer {
        let pid = self.stream.peer_cred().ok().and_then(|it| it.pid()).filter(|pid| *pid > 0);
        Peer { uid: self.uid, pid, streams: self.place.streams.clone() }
    }

    /// Returns `result`, or an error if it is pending and the timeout has expired.
    fn in_time<T>(
        &mut self,
        cx: &mut Context<'_>,
        result: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let expired = self.timeout.as_mut().is_some_and(|sleep| sleep.as_mut().poll(cx).is_ready());
        if result.is_pending() && expired {
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        result
    }

    /// Returns whether the client has closed its connection during the response. Wakes the task
    /// when it does.
    ///
    /// A client that has closed only its own side still reads. Only a write tells the two apart.
    fn has_left(&self, cx: &mut Context<'_>) -> bool {
        let is_broken = |error: io::Error| error.kind() == io::ErrorKind::BrokenPipe;
        self.timeout.is_none()
            && self.stream.poll_read_ready(cx).is_ready()
            && self.stream.try_write(&[]).is_err_and(is_broken)
    }
}

impl AsyncRead for Client {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = Pin::new(&mut self.stream).poll_read(cx, buf);
        self.in_time(cx, read)
    }
}

impl AsyncWrite for Client {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[io::IoSlice::new(buf)])
    }

    /// Without this, the server would copy a shared list into a buffer for each connection.
    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, bufs);
        if written.is_ready() {
            self.timeout = None;
        } else if self.timeout.is_none() {
            self.timeout = Some(Box::pin(tokio::time::sleep(CLIENT_TIMEOUT)));
        }
        self.in_time(cx, written)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        // The server flushes whenever its task wakes, also if a stream has no new line.
        if self.has_left(cx) {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
