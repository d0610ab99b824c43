//! The UDP socket: receives datagrams in batches with the kernel's time stamps, and sends them.
//!
//! No receive error is fatal, because the next datagram may be fine.

use std::io::{self, IoSliceMut};
use std::net::{IpAddr, Ipv6Addr, SocketAddr, UdpSocket as StdUdpSocket};
use std::sync::Arc;

use phi_core::Timestamp;
use quinn_udp::{RecvMeta, Transmit, UdpSockRef, UdpSocketState};
use socket2::{Domain, Protocol, SockAddr, SockRef, Type};
use thiserror::Error;
use tokio::io::Interest;
use tokio::net::UdpSocket;

use super::interfaces::{Reach, unmapped};
use crate::driver::clock::StampConverter;
use crate::driver::system::{self, DropCounter, SLOTS};

/// The receive buffer to request (bytes). It holds 10,000 small datagrams, so that none is lost
/// while this process is paused. The kernel's default holds 250.
const RECEIVE_BUFFER_BYTES: usize = 4 << 20;

/// The send buffer to request (bytes). Datagrams to dead hosts on the same link wait in it until
/// ARP gives up. With its default limits, Linux grants twice the usual size.
const SEND_BUFFER_BYTES: usize = 1 << 20;

// A batch that is not full must mean that the socket is empty.
const _: () = assert!(SLOTS <= quinn_udp::BATCH_SIZE);

/// The size of one slot (bytes). The kernel may join up to 64 datagrams of one sender in a slot.
const SLOT_BYTES: usize = 1 << 16;

/// The most datagrams to read at once. Reading them takes about a millisecond. Then the node may
/// act, and other tasks may run, even during a flood.
const DATAGRAMS_MAX: usize = 512;

/// A bound socket.
#[derive(Debug)]
pub(crate) struct Socket {
    io: UdpSocket,
    state: UdpSocketState,
    local_addr: SocketAddr,
    is_dual_stack: bool,
    receive_buffer_bytes: usize,
    drops: DropCounter,
}

/// The receiving side of a socket.
#[derive(Debug)]
pub(crate) struct Inbox {
    socket: Arc<Socket>,
    slots: Vec<u8>,
    last_drain: Timestamp,
}

/// The address cannot be bound. No socket is left open.
#[derive(Debug, Error)]
#[error("cannot bind {addr}: {}", explain(source))]
pub struct BindError {
    /// The address.
    pub addr: SocketAddr,
    /// The error of the kernel.
    pub source: io::Error,
}

fn explain(error: &io::Error) -> String {
    let kind = error.kind();
    if system::is_port_taken(error) {
        "another process has this port; end that process, or choose another port with --bind".into()
    } else if kind == io::ErrorKind::AddrNotAvailable {
        "no network interface of this host has this address; choose another with --bind".into()
    } else {
        error.to_string()
    }
}

/// Returns a non-blocking socket for `reach`, and the address to bind it to.
pub(crate) fn unbound(reach: Reach) -> io::Result<(socket2::Socket, SockAddr)> {
    let Reach { local: mut addr, is_dual_stack } = reach;
    if is_dual_stack {
        addr.set_ip(Ipv6Addr::UNSPECIFIED.into());
    }
    let socket = socket2::Socket::new(Domain::for_address(addr), Type::DGRAM, Some(Protocol::UDP))?;
    socket.set_nonblocking(true)?;
    system::forbid_port_sharing(&socket)?;
    if addr.is_ipv6() {
        socket.set_only_v6(!is_dual_stack)?;
    }
    Ok((socket, addr.into()))
}

/// Asks for a buffer of `bytes`, or else for half as much. Above its limit, Linux grants less, but
/// macOS refuses.
fn set_buffer(bytes: usize, set: impl Fn(usize) -> io::Result<()>) -> io::Result<()> {
    match set(bytes) {
        Err(_) if bytes > SLOT_BYTES => set_buffer(bytes / 2, set),
        result => result,
    }
}

impl Socket {
    /// Binds `addr`. Must be called inside a tokio runtime.
    pub(crate) fn bind(addr: SocketAddr) -> Result<Self, BindError> {
        let reach = Reach { local: addr, is_dual_stack: false };
        Self::try_bind(reach).map_err(|source| BindError { addr, source })
    }

    /// Binds `addr`, which is `0.0.0.0`, and all IPv6 addresses if the kernel allows it.
    pub(crate) fn bind_dual_stack(addr: SocketAddr) -> Result<Self, BindError> {
        Self::try_bind(Reach { local: addr, is_dual_stack: true }).or_else(|error| {
            Self::bind(addr).inspect(|_| log!(info, %error, "IPv6 is not available"))
        })
    }

    fn try_bind(reach: Reach) -> io::Result<Self> {
        let (socket, addr) = unbound(reach)?;
        socket.bind(&addr)?;
        let socket = StdUdpSocket::from(socket);
        system::ask_for_refusals(&socket, addr.is_ipv6())?;
        let state = UdpSocketState::new(UdpSockRef::from(&socket))?;
        let options = SockRef::from(&socket);
        if !system::force_receive_buffer(&socket, RECEIVE_BUFFER_BYTES) {
            set_buffer(RECEIVE_BUFFER_BYTES, |bytes| options.set_recv_buffer_size(bytes))?;
        }
        set_buffer(SEND_BUFFER_BYTES, |bytes| options.set_send_buffer_size(bytes))?;
        let receive_buffer_bytes = options.recv_buffer_size()?;
        let drops = DropCounter::of(&socket)?;
        let io = UdpSocket::from_std(socket)?;
        let Reach { local: mut local_addr, is_dual_stack } = reach;
        local_addr.set_port(io.local_addr()?.port());
        Ok(Self { io, state, local_addr, is_dual_stack, receive_buffer_bytes, drops })
    }

    pub(crate) fn as_sock_ref(&self) -> SockRef<'_> {
        SockRef::from(&self.io)
    }

    pub(crate) const fn reach(&self) -> Reach {
        Reach { local: self.local_addr, is_dual_stack: self.is_dual_stack }
    }

    /// Returns the bound address. It has the port that the kernel chose, if port 0 was requested.
    pub(crate) const fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// Returns the size of the receive buffer that the kernel granted (bytes).
    pub(crate) const fn receive_buffer_bytes(&self) -> usize {
        self.receive_buffer_bytes
    }

    /// Returns the counter of datagrams that did not fit into the receive buffer.
    pub(crate) const fn drops(&self) -> DropCounter {
        self.drops
    }

    /// Sends one datagram. It is never queued outside the kernel. `from` is the address of this
    /// host to send from, if the kernel must not choose it.
    ///
    /// # Errors
    ///
    /// When the kernel does not accept the datagram, which is then lost.
    pub(crate) fn send(
        &self,
        to: SocketAddr,
        from: Option<IpAddr>,
        bytes: &[u8],
    ) -> io::Result<()> {
        self.send_through(&self.as_sock_ref(), to, from, bytes)
    }

    /// Does the same as [`Self::send`] through `io`, which has the same address.
    pub(crate) fn send_through(
        &self,
        io: &socket2::Socket,
        mut to: SocketAddr,
        from: Option<IpAddr>,
        bytes: &[u8],
    ) -> io::Result<()> {
        // Only Linux takes a plain IPv4 address on an IPv6 socket.
        if let (IpAddr::V4(ip), true) = (to.ip(), self.is_dual_stack) {
            to.set_ip(ip.to_ipv6_mapped().into());
        }
        let send = |src_ip| {
            let (ecn, segment_size) = (None, None);
            let transmit = Transmit { destination: to, ecn, contents: bytes, segment_size, src_ip };
            self.state.try_send(UdpSockRef::from(io), &transmit)
        };
        let has_failed = |sent: &io::Result<()>| {
            sent.as_ref().is_err_and(|error| error.kind() != io::ErrorKind::WouldBlock)
        };
        let mut sent = send(from);
        if has_failed(&sent) {
            sent = send(from); // an error of an earlier datagram makes the next call fail once
        }
        if has_failed(&sent) && from.is_some() {
            sent = send(None); // this host may have lost the address `from`
        }
        sent
    }
}

impl Inbox {
    /// Returns an inbox for datagrams that arrive at `socket` after `now`.
    pub(crate) fn new(socket: Arc<Socket>, now: Timestamp) -> Self {
        Self { socket, slots: vec![0; SLOTS * SLOT_BYTES], last_drain: now }
    }

    /// Returns the socket that this inbox reads.
    pub(crate) fn socket(&self) -> &Socket {
        &self.socket
    }

    /// Waits until there is a datagram or an error to read.
    pub(crate) async fn readable(&self) {
        if let Err(error) = self.socket.io.ready(system::INTEREST).await {
            log!(debug, %error, "Cannot wait for the socket");
            tokio::task::yield_now().await;
        }
    }

    /// Reads all refusals that have arrived. Calls `refused` for each one with the destination of
    /// the refused datagram and its first bytes.
    pub(crate) fn read_refusals(&self, mut refused: impl FnMut(SocketAddr, &[u8])) {
        system::read_refusals(&self.socket.io, |to, quoted| refused(unmapped(to), quoted));
    }

    /// Reads all datagrams that have arrived. Calls `datagram` for each one with its arrival, its
    /// bytes and the current time.
    ///
    /// Stops early after [`DATAGRAMS_MAX`] datagrams or at the time `until`, and then returns when
    /// the last one arrived that was read.
    pub(crate) fn drain(
        &mut self,
        until: Timestamp,
        mut datagram: impl FnMut(Arrival, &[u8], Timestamp),
    ) -> Option<Timestamp> {
        let mut last_arrival = None;
        let mut metas = [RecvMeta::default(); SLOTS];
        let mut left = DATAGRAMS_MAX;
        while left > 0 {
            let received = self.receive(&mut metas);
            let stamps = StampConverter::new(self.last_drain);
            let Batch { count, is_last } = match received {
                Ok(batch) => batch,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    self.last_drain = stamps.now();
                    return None;
                }
                Err(error) => {
                    log!(debug, %error, "Cannot receive a datagram");
                    left -= 1; // errors count too, so that this loop always ends
                    continue;
                }
            };
            let batch = metas.iter().zip(self.slots.chunks(SLOT_BYTES)).take(count);
            for (meta, bytes) in batch.flat_map(|(meta, slot)| segments(meta, slot)) {
                let arrived = stamps.arrived(system::stamp(meta));
                last_arrival = last_arrival.max(Some(arrived));
                // With one address, there is nothing to remember.
                let to = meta.dst_ip.filter(|_| self.socket.local_addr.ip().is_unspecified());
                let (from, to) = (unmapped(meta.addr), to.map(|ip| ip.to_canonical()));
                datagram(Arrival { from, to, at: arrived }, bytes, stamps.now());
                left = left.saturating_sub(1);
            }
            if is_last {
                self.last_drain = stamps.now();
                return None;
            }
            if stamps.now() >= until {
                break;
            }
        }
        last_arrival
    }

    /// Receives one batch.
    ///
    /// This asks the kernel even if tokio believes that the socket is empty. After a pause of this
    /// process, tokio does not know yet what has arrived. Tokio must still learn when the socket
    /// is empty. A batch that is not full shows this, so most wake-ups need one system call.
    fn receive(&mut self, metas: &mut [RecvMeta; SLOTS]) -> io::Result<Batch> {
        let Socket { io, state, .. } = &*self.socket;
        let mut slots = self.slots.chunks_mut(SLOT_BYTES).map(IoSliceMut::new);
        let mut slots: [IoSliceMut<'_>; SLOTS] =
            std::array::from_fn(|_| slots.next().unwrap_or_else(|| IoSliceMut::new(&mut [])));
        let mut receive = || state.recv(UdpSockRef::from(io), &mut slots, metas);
        let mut result = None;
        let _tokio_knows = io.try_io(Interest::READABLE, || {
            let received = receive();
            let is_full = received.as_ref().is_ok_and(|count| *count == SLOTS);
            result = Some(received);
            if is_full { Ok(()) } else { Err(io::ErrorKind::WouldBlock.into()) }
        });
        let count = result.unwrap_or_else(receive)?;
        Ok(Batch { count, is_last: count < SLOTS })
    }
}

/// Where a datagram came from, and when.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Arrival {
    pub(crate) from: SocketAddr,
    /// The address of this host that it was sent to, if the socket has several.
    pub(crate) to: Option<IpAddr>,
    pub(crate) at: Timestamp,
}

/// The result of one system call.
struct Batch {
    /// The number of slots that were filled.
    count: usize,
    /// Whether the socket was empty afterwards.
    is_last: bool,
}

/// Returns the datagrams in one slot, where the kernel may have joined several. An empty slot is
/// one empty datagram.
fn segments<'a>(
    meta: &'a RecvMeta,
    slot: &'a [u8],
) -> impl Iterator<Item = (&'a RecvMeta, &'a [u8])> {
    let bytes = slot.get(..meta.len).unwrap_or_default();
    let empty = bytes.is_empty().then_some(bytes);
    empty.into_iter().chain(bytes.chunks(meta.stride.max(1))).map(move |bytes| (meta, bytes))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::driver::clock;

    /// Waits until the kernel stamps datagrams when they arrive. It starts to do so some time after
    /// the first socket on the host has asked for it.
    #[cfg(all(target_os = "linux", not(phi_portable)))]
    fn wait_for_stamps(inbox: &mut Inbox, sender: &StdUdpSocket) -> bool {
        (0..1_000).any(|_| {
            sender.send_to(&[0], inbox.socket().local_addr()).expect("sent");
            let sent = clock::now();
            std::thread::sleep(Duration::from_millis(5));
            let mut stamped = false;
            inbox.drain(Timestamp::MAX, |arrival, _, _| stamped = arrival.at <= sent);
            stamped
        })
    }

    /// Goal: datagrams that arrive while this process is paused are not lost, and keep their real
    /// arrival times.
    ///
    /// Method: send datagrams, then sleep before reading them. On loopback, a datagram has arrived
    /// when `send_to` returns.
    #[cfg(all(target_os = "linux", not(phi_portable)))]
    #[tokio::test]
    async fn a_pause_does_not_change_arrival_times() {
        let socket = Socket::bind(SocketAddr::from(([127, 0, 0, 1], 0))).expect("free");
        let mut inbox = Inbox::new(Arc::new(socket), clock::now());
        assert_eq!(inbox.drain(Timestamp::MAX, |_, _, _| {}), None, "nothing has arrived yet");
        let sender = StdUdpSocket::bind("127.0.0.1:0").expect("free");
        assert!(wait_for_stamps(&mut inbox, &sender), "the kernel stamps no datagrams");
        let count = 500_u16;
        for number in 0..count {
            sender.send_to(&number.to_be_bytes(), inbox.socket().local_addr()).expect("sent");
        }
        let sent = clock::now();
        std::thread::sleep(Duration::from_millis(50));
        let mut numbers = Vec::new();
        let unread = inbox.drain(Timestamp::MAX, |Arrival { at: arrived, .. }, bytes, now| {
            assert!(arrived <= sent, "late by {:?}", arrived.saturating_since(sent));
            assert!(now > sent);
            numbers.push(u16::from_be_bytes(bytes.try_into().expect("two bytes")));
        });
        assert_eq!(unread, None);
        assert_eq!(numbers, (0..count).collect::<Vec<_>>());
        assert_eq!(inbox.socket().drops().count().ok(), Some(0));
    }

    #[test]
    fn a_refused_buffer_is_halved() {
        let granted = std::cell::Cell::new(0);
        let grant = |bytes, limit| {
            granted.set(bytes);
            (bytes <= limit).then_some(()).ok_or_else(|| io::ErrorKind::OutOfMemory.into())
        };
        let up_to = |limit| set_buffer(RECEIVE_BUFFER_BYTES, |bytes| grant(bytes, limit));
        assert_eq!((up_to(1_500_000).ok(), granted.get()), (Some(()), 1 << 20));
        assert!(up_to(0).is_err());
    }

    #[tokio::test]
    async fn a_due_timer_interrupts_a_backlog() {
        let socket = Socket::bind(SocketAddr::from(([127, 0, 0, 1], 0))).expect("free");
        for _ in 0..100 {
            socket.send(socket.local_addr(), None, b"!").expect("sent");
        }
        // macOS delivers after `send` has returned, but in order. So wait for one more datagram.
        let witness = StdUdpSocket::bind("127.0.0.1:0").expect("free");
        witness.set_read_timeout(Some(Duration::from_secs(30))).expect("legal");
        socket.send(witness.local_addr().expect("bound"), None, b"!").expect("sent");
        witness.recv(&mut [0; 9]).expect("it arrives");
        let mut inbox = Inbox::new(Arc::new(socket), clock::now());
        let mut read = 0;
        assert!(inbox.drain(clock::now(), |_, _, _| read += 1).is_some());
        assert_eq!(read, SLOTS);
        assert_eq!(inbox.drain(Timestamp::MAX, |_, _, _| read += 1), None);
        assert_eq!(read, 100);
    }

    #[tokio::test]
    async fn a_second_socket_cannot_take_one_address_from_the_first() {
        let first = Socket::bind(SocketAddr::from(([0, 0, 0, 0], 0))).expect("free");
        let second = Socket::bind(SocketAddr::from(([127, 0, 0, 1], first.local_addr().port())));
        let error = second.expect_err("taken").to_string();
        assert!(error.contains("another process has this port"), "{error}");
    }

    /// Goal: a host that gets a new address can still reach the others.
    #[tokio::test]
    async fn a_lost_address_does_not_silence_the_socket() {
        let socket = Socket::bind(SocketAddr::from(([0, 0, 0, 0], 0))).expect("free");
        let peer = StdUdpSocket::bind("127.0.0.1:0").expect("free");
        peer.set_read_timeout(Some(Duration::from_secs(30))).expect("legal");
        let lost = [203, 0, 113, 9].into(); // an address for documents, which no host has
        socket.send(peer.local_addr().expect("bound"), Some(lost), b"!").expect("sent");
        assert_eq!(peer.recv(&mut [0; 9]).expect("it arrives"), 1);
    }

    /// Goal: an answer leaves from the address that was asked, not from the one that the kernel
    /// prefers.
    #[cfg(target_os = "linux")] // others have no 127.9.8.7
    #[tokio::test]
    async fn answers_leave_from_the_address_that_was_asked() {
        let socket = Socket::bind(SocketAddr::from(([0, 0, 0, 0], 0))).expect("free");
        let port = socket.local_addr().port();
        let mut inbox = Inbox::new(Arc::new(socket), clock::now());
        let asked = SocketAddr::from(([127, 9, 8, 7], port));
        let client = StdUdpSocket::bind("127.0.0.1:0").expect("free");
        client.send_to(b"?", asked).expect("sent");
        let mut arrival = None;
        inbox.drain(Timestamp::MAX, |datagram, _, _| arrival = Some(datagram));
        let arrival = arrival.expect("on loopback, it has arrived");
        assert_eq!(arrival.to, Some(asked.ip()));
        inbox.socket().send(arrival.from, arrival.to, b"!").expect("sent");
        assert_eq!(client.recv_from(&mut [0; 8]).expect("an answer"), (1, asked));
    }
}
