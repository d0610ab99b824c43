//! Fallbacks for what only Linux has. The directory `linux` describes each item.
#![expect(
    clippy::unnecessary_wraps,
    clippy::unused_self,
    reason = "the signatures are those for Linux"
)]

use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;
use quinn_udp::RecvMeta;
use socket2::{SockAddr, Socket};
use tokio::io::Interest;
use tokio::net::TcpSocket;

use super::family::monotonic;

/// macOS and Windows return one datagram for each call.
pub(in crate::driver) const SLOTS: usize = 1;

pub(in crate::driver) const INTEREST: Interest = Interest::READABLE;

pub(in crate::driver) const fn stamp(_: &RecvMeta) -> Option<Duration> {
    None
}

pub(in crate::driver) const fn force_receive_buffer(_: &UdpSocket, _bytes: usize) -> bool {
    false
}

/// The server accepts this connection, and sees it end without a word.
pub(in crate::driver) async fn connect_and_close(
    socket: Socket,
    addr: SocketAddr,
) -> io::Result<SocketAddr> {
    TcpSocket::from_std_stream(socket.into()).connect(addr).await?.local_addr()
}

pub(in crate::driver) const fn boot_id() -> Option<crate::services::BootId> {
    None
}

pub(in crate::driver) fn tcp_listeners(_port: NonZeroU16) -> io::Result<Vec<IpAddr>> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(in crate::driver) fn has_udp_socket(_port: NonZeroU16) -> io::Result<bool> {
    Err(io::ErrorKind::Unsupported.into())
}

/// macOS reports no refusals to an unconnected socket. Windows does not say which datagram was
/// refused, so anyone could forge a refusal.
pub(in crate::driver) const fn ask_for_refusals(_: &UdpSocket, _is_ipv6: bool) -> io::Result<()> {
    Ok(())
}

pub(in crate::driver) fn read_refusals(
    _: &tokio::net::UdpSocket,
    _: impl FnMut(SocketAddr, &[u8]),
) {
}

#[derive(Clone, Copy, Debug)]
pub(in crate::driver) struct DropCounter;

impl DropCounter {
    pub(in crate::driver) const fn of(_: &UdpSocket) -> io::Result<Self> {
        Ok(Self)
    }

    pub(in crate::driver) fn count(self) -> io::Result<u64> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

#[derive(Debug, Default)]
pub(in crate::driver) struct PortSharing(());

impl PortSharing {
    /// A second socket would take datagrams from the first. So a full buffer stays full.
    pub(in crate::driver) fn bind(
        &mut self,
        _: &Socket,
        _: &Socket,
        _: &SockAddr,
    ) -> io::Result<()> {
        Err(io::ErrorKind::WouldBlock.into())
    }
}

/// Tokio's own timer.
#[derive(Debug)]
pub(in crate::driver) struct Timer(Timestamp);

impl Timer {
    pub(in crate::driver) const fn new() -> io::Result<Self> {
        Ok(Self(Timestamp::ORIGIN))
    }

    pub(in crate::driver) const fn set(&mut self, deadline: Timestamp) -> io::Result<()> {
        self.0 = deadline;
        Ok(())
    }

    pub(in crate::driver) async fn expired(&self) -> io::Result<()> {
        let deadline = Duration::from_nanos(self.0.as_nanos());
        tokio::time::sleep(deadline.saturating_sub(monotonic())).await;
        Ok(())
    }
}
