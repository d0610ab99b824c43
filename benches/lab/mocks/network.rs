//! One socket and one thread for all mocks of a cluster.

use std::io::{IoSlice, IoSliceMut};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::os::fd::AsRawFd as _;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use nix::libc::{in_addr, in_pktinfo};
use nix::sys::socket::{
    ControlMessage, ControlMessageOwned, MsgFlags, SockaddrIn, recvmsg, sendmsg, setsockopt,
    sockopt,
};
use phi_core::Timestamp;
use phi_node::internal::proto::{Mocks, Transmit};
use phi_node::internal::seal::Key;

/// The headers of Ethernet, IP and UDP (bytes).
const HEADERS: usize = 42;

/// The longest sleep. Another thread may change what is due.
const SLEEP_MAX: Duration = Duration::from_millis(100);

/// The mocks, and what the agent has sent to them.
pub(crate) struct Crowd {
    pub(crate) mocks: Mocks,
    pub(crate) received_bytes: usize,
    began: Instant,
}

#[derive(Clone)]
pub(crate) struct Network(Arc<Mutex<Crowd>>);

impl Crowd {
    pub(crate) fn now(&self) -> Timestamp {
        Timestamp::ORIGIN.saturating_add(self.began.elapsed())
    }
}

impl Network {
    /// Starts the mocks. They run until the process ends.
    pub(crate) fn start(count: u16, services: u8, key: Key) -> Result<Self> {
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
        setsockopt(&socket, sockopt::Ipv4PacketInfo, &true)?;
        #[cfg(target_os = "linux")] // other systems have failed before, without a namespace
        setsockopt(&socket, sockopt::RcvBufForce, &(16 << 20))?; // real members have one each
        let mocks = Mocks::new(count, services, key, socket.local_addr()?.port());
        let mocks = mocks.context("cannot make the mocks")?;
        let crowd = Crowd { mocks, received_bytes: 0, began: Instant::now() };
        let network = Self(Arc::new(Mutex::new(crowd)));
        let served = network.clone();
        thread::spawn(move || served.serve(&socket));
        Ok(network)
    }

    pub(crate) fn crowd(&self) -> MutexGuard<'_, Crowd> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn serve(&self, socket: &UdpSocket) {
        let mut buffer = [0; 2_048];
        loop {
            let mut crowd = self.crowd();
            let now = crowd.now();
            let (datagrams, due) = crowd.mocks.poll(now);
            drop(crowd);
            for datagram in &datagrams {
                send(socket, datagram);
            }
            let wait = Duration::from(due.saturating_since(now));
            socket.set_read_timeout(Some(wait.clamp(Duration::from_micros(1), SLEEP_MAX))).ok();
            if let Some((path, bytes)) = receive(socket, &mut buffer) {
                let mut crowd = self.crowd();
                let now = crowd.now();
                crowd.received_bytes += HEADERS + bytes.len();
                crowd.mocks.receive(path, bytes, now);
            }
        }
    }
}

/// Returns a datagram, with its sender and the address that it was sent to.
fn receive<'a>(
    socket: &UdpSocket,
    buffer: &'a mut [u8],
) -> Option<((SocketAddr, Ipv4Addr), &'a [u8])> {
    let (mut parts, mut control) = ([IoSliceMut::new(buffer)], nix::cmsg_space!(in_pktinfo));
    let (fd, flags) = (socket.as_raw_fd(), MsgFlags::empty());
    let message = recvmsg::<SockaddrIn>(fd, &mut parts, Some(&mut control), flags).ok()?;
    let ControlMessageOwned::Ipv4PacketInfo(info) = message.cmsgs().ok()?.next()? else {
        return None;
    };
    let to = Ipv4Addr::from(info.ipi_addr.s_addr.to_ne_bytes());
    let (from, length) = (SocketAddr::V4(message.address?.into()), message.bytes);
    Some(((from, to), buffer.get(..length)?))
}

/// Sends a datagram from the address of its mock. It is lost if that fails.
fn send(socket: &UdpSocket, datagram: &Transmit) {
    let (SocketAddr::V4(from), SocketAddr::V4(to), bytes) = datagram else { return };
    let own = in_addr { s_addr: u32::from_ne_bytes(from.ip().octets()) };
    let info = in_pktinfo { ipi_ifindex: 0, ipi_spec_dst: own, ipi_addr: own };
    let (parts, control) = ([IoSlice::new(bytes)], [ControlMessage::Ipv4PacketInfo(&info)]);
    let to = SockaddrIn::from(*to);
    sendmsg(socket.as_raw_fd(), &parts, &control, MsgFlags::empty(), Some(&to)).ok();
}
