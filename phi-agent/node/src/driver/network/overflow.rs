//! Sends the datagrams that do not fit into the socket's send buffer.
//!
//! Linux holds a datagram for an absent host of the subnet for three seconds, while it waits for
//! ARP or neighbour discovery. It counts against the send buffer meanwhile, so about 250 of them
//! block all other traffic. With the usual `wmem_max`, an unprivileged process can only double
//! that. Nor can the agent tell in advance which hosts are absent.
//!
//! Such a datagram leaves through a short-lived second socket on the same port, which has a buffer
//! of its own. A filter steers all arriving datagrams to the first socket. The port is open for
//! sharing only while the second socket binds, and only for the same user.
//!
//! Source: `SO_REUSEPORT` and `SO_ATTACH_REUSEPORT_CBPF` in `socket(7)`; `unres_qlen` in `arp(7)`.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use phi_core::Timestamp;

use super::socket::{Socket, unbound};
use crate::driver::system::PortSharing;
use crate::wire::{Header, Kind};

/// The most datagrams in one [`PERIOD`]. This bounds the kernel's memory in place of the buffer.
const DATAGRAMS_MAX: usize = 4_096;
const PERIOD: Duration = Duration::from_secs(1);

/// The way around a full send buffer, with its budget.
#[derive(Debug, Default)]
pub(crate) struct Overflow {
    period_end: Option<Timestamp>,
    sent: usize,
    sharing: PortSharing,
}

impl Overflow {
    /// Sends like [`Socket::send`], also if the send buffer is full.
    pub(crate) fn send(
        &mut self,
        socket: &Socket,
        (to, from): (SocketAddr, Option<IpAddr>),
        bytes: &[u8],
        now: Timestamp,
    ) -> io::Result<()> {
        match socket.send(to, from, bytes) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock && self.admit(bytes, now) => {
                socket.send_through(&self.second_socket(socket)?, to, from, bytes)
            }
            sent => sent,
        }
    }

    /// Handshakes and table sync get half of the budget, so they cannot crowd out detection.
    fn admit(&mut self, bytes: &[u8], now: Timestamp) -> bool {
        if self.period_end.is_none_or(|end| now >= end) {
            self.period_end = Some(now + PERIOD);
            self.sent = 0;
        }
        let is_repair = Header::parse(bytes).is_ok_and(|it| {
            it.kind.is_handshake() || matches!(it.kind, Kind::Pull | Kind::Page | Kind::Records)
        });
        let fits = self.sent < if is_repair { DATAGRAMS_MAX / 2 } else { DATAGRAMS_MAX };
        self.sent += usize::from(fits);
        fits
    }

    fn second_socket(&mut self, first: &Socket) -> io::Result<socket2::Socket> {
        let (second, addr) = unbound(first.reach())?;
        self.sharing.bind(&first.as_sock_ref(), &second, &addr)?;
        Ok(second)
    }
}

#[cfg(all(target_os = "linux", not(phi_portable)))]
#[cfg(test)]
mod tests {
    use std::net::UdpSocket;
    use std::process::Command;
    use std::sync::Arc;

    use super::*;
    use crate::driver::clock;
    use crate::driver::network::socket::Inbox;
    use crate::wire::MAGIC;

    fn datagram(kind: Kind) -> Vec<u8> {
        [&[MAGIC, kind as u8][..], &[0; 60]].concat()
    }

    #[test]
    fn repair_leaves_half_of_the_budget_to_detection() {
        let mut overflow = Overflow::default();
        let mut admitted =
            |kind, now| (0..9_999).filter(|_| overflow.admit(&datagram(kind), now)).count();
        let kinds = [Kind::Hello, Kind::Page, Kind::Heartbeat, Kind::Probe];
        assert_eq!(kinds.map(|kind| admitted(kind, Timestamp::ORIGIN)), [2_048, 0, 2_048, 0]);
        assert_eq!(admitted(Kind::Probe, Timestamp::ORIGIN + PERIOD), 4_096);
    }

    #[tokio::test]
    async fn the_port_and_its_datagrams_stay_with_the_first_socket() {
        let socket = Socket::bind(([127, 0, 0, 1], 0).into()).expect("free");
        let addr = socket.local_addr();
        let mut inbox = Inbox::new(Arc::new(socket), clock::now());
        let mut overflow = Overflow::default();
        let mut arrived = 0;
        for _ in 0..40 {
            let _second = overflow.second_socket(inbox.socket()).expect("the same port");
            UdpSocket::bind("127.0.0.1:0").expect("free").send_to(b"!", addr).expect("sent");
            inbox.drain(Timestamp::MAX, |_, _, _| arrived += 1);
            assert!(Socket::bind(addr).is_err());
        }
        assert_eq!(arrived, 40);
        let (other, _) = unbound(inbox.socket().reach()).expect("a socket");
        other.set_reuse_port(true).expect("Linux");
        assert!(other.bind(&addr.into()).is_err());
    }

    /// Method: the test runs itself again without capabilities, in a new namespace with an empty
    /// subnet. The control shows that the plain socket is blocked.
    #[tokio::test]
    #[ignore = "needs root"]
    async fn as_root_500_absent_hosts_block_no_heartbeat() {
        const SETUP: &str = "
            ip link add v0 type veth peer v1; for link in lo v0 v1; do ip link set $link up; done
            ip address add 10.77.9.1/16 dev v0; ip address add fd77::9:1/64 dev v0 nodad
            IN_NAMESPACE=1 exec setpriv --bounding-set -all \"$0\" --ignored 500_absent_hosts";
        if std::env::var_os("IN_NAMESPACE").is_none() {
            let mut command = Command::new("unshare");
            command
                .args(["--net", "sh", "-ec", SETUP])
                .arg(std::env::current_exe().expect("Linux"));
            let output = command.output().expect("util-linux");
            assert!(String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed"), "{output:?}");
            return;
        }
        check_absent_hosts("0.0.0.0:7000", "10.77.9.1:7001");
        check_absent_hosts("[::]:7000", "[::1]:7001");
    }

    fn check_absent_hosts(bind: &str, live: &str) {
        let socket = Socket::bind(bind.parse().expect("legal")).expect("free");
        // The usual `wmem_max`. Some hosts allow more than this test can fill.
        socket.as_sock_ref().set_send_buffer_size(212_992).expect("legal");
        let peer = UdpSocket::bind(live).expect("free");
        peer.set_read_timeout(Some(Duration::from_secs(30))).expect("legal");
        let live = peer.local_addr().expect("bound");
        let mut overflow = Overflow::default();
        let mut send = |to, kind| overflow.send(&socket, (to, None), &datagram(kind), clock::now());
        for host in (1..=500_u16).cycle().take(2_000) {
            let [high, low] = host.to_be_bytes();
            let ip: IpAddr = if live.is_ipv4() {
                [10, 77, high, low].into()
            } else {
                [0xfd77, 0, 0, 0, 0, 0, 0, host].into()
            };
            send((ip, 7_000).into(), Kind::Hello).expect("sent");
        }
        let control = socket.send(live, None, b"!").expect_err("the buffer is full");
        assert_eq!(control.kind(), io::ErrorKind::WouldBlock);
        for kind in [Kind::Heartbeat, Kind::Probe, Kind::Gossip, Kind::Hello] {
            send(live, kind).expect("sent");
            let mut bytes = [0; 62];
            let (_, from) = peer.recv_from(&mut bytes).expect("it arrives");
            assert_eq!((bytes.to_vec(), from.port()), (datagram(kind), 7_000));
        }
    }
}
