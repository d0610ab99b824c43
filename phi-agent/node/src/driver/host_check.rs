//! Finds out whether a silent host still lives: with one TCP connect to the port of its agent.
//!
//! No process listens there, so a living kernel refuses at once, even if the agent hangs. Every
//! other result means nothing, because firewalls and proxies may answer in the name of a host.
//!
//! Windows repeats a refused connect for a second or two, so its checks usually expire. They get no
//! more time. The node counts a check as lost when the next one is due, so late answers could make
//! it trust the check, and then call a living host failed.
//!
//! For the port of a service, it is the other way round: only a connection counts.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::num::NonZeroU16;
use std::time::Duration;

use tokio::net::TcpSocket;
use tokio::task::JoinSet;

/// The most checks at a time. Services may need five for each of 16 hosts and 64 ports.
const CHECKS_MAX: usize = 432;
/// How long a service on this host may take to accept.
const OWN_WAIT: Duration = Duration::from_secs(1);

/// A check that worked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    Host(SocketAddr),
    Port(SocketAddr),
    OwnPort(NonZeroU16),
}

/// The checks that are under way.
#[derive(Debug)]
pub(super) struct HostChecks {
    /// The address of the agent. Routes and firewalls may depend on it.
    pub(super) own: IpAddr,
    /// The address at which others reach this host.
    pub(super) public: Option<IpAddr>,
    is_on: bool,
    running: JoinSet<Option<Answer>>,
}

impl HostChecks {
    pub(super) fn new(own: IpAddr, is_on: bool) -> Self {
        Self { own, public: None, is_on, running: JoinSet::new() }
    }

    /// Starts to check the host at `addr`, unless there are too many checks. It has `wait` to
    /// answer.
    pub(super) fn start(&mut self, addr: SocketAddr, wait: Duration) {
        let is_refusal = |error: io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
        let own = self.own;
        if self.is_on {
            self.spawn(async move {
                connect(Some(own), addr, wait)
                    .await
                    .is_err_and(is_refusal)
                    .then_some(Answer::Host(addr))
            });
        }
    }

    /// Starts to connect to a service on another host.
    pub(super) fn start_port(&mut self, addr: SocketAddr, wait: Duration) {
        let own = self.own;
        self.spawn(async move {
            connect(Some(own), addr, wait).await.ok().map(|()| Answer::Port(addr))
        });
    }

    /// Starts to connect to a service on this host, at each address where it may listen.
    pub(super) fn start_own_port(&mut self, port: NonZeroU16) {
        let named = self.public.or_else(|| Some(self.own).filter(|ip| !ip.is_unspecified()));
        let ips = named.into_iter().chain([Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()]);
        self.spawn(connect_own(ips.collect(), port));
    }

    /// Waits for the end of the next check. Returns its answer, and `None` if no check is under
    /// way. The wait can be cancelled.
    pub(super) async fn next(&mut self) -> Option<Option<Answer>> {
        Some(self.running.join_next().await?.unwrap_or_default())
    }

    fn spawn(&mut self, check: impl Future<Output = Option<Answer>> + Send + 'static) {
        if self.running.len() < CHECKS_MAX {
            self.running.spawn(check);
        }
    }
}

async fn connect_own(ips: Vec<IpAddr>, port: NonZeroU16) -> Option<Answer> {
    for ip in ips {
        if connect(None, SocketAddr::new(ip, port.get()), OWN_WAIT).await.is_ok() {
            return Some(Answer::OwnPort(port));
        }
    }
    None
}

async fn connect(from: Option<IpAddr>, addr: SocketAddr, wait: Duration) -> io::Result<()> {
    let socket = if addr.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    if let Some(from) = from.filter(|from| !from.is_unspecified()) {
        socket.bind(SocketAddr::new(from, 0))?;
    }
    tokio::time::timeout(wait, socket.connect(addr)).await?.map(drop)
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    /// Goal: only a refusal shows that a host lives. A proxy would accept.
    #[tokio::test]
    async fn only_a_refusal_counts() {
        let own = IpAddr::from([127, 0, 0, 1]);
        let listener = TcpListener::bind((own, 0)).expect("a free port");
        let addr = listener.local_addr().expect("bound");
        let mut checks = HostChecks::new(own, true);
        assert_eq!(checks.next().await, None);
        checks.start(addr, Duration::from_secs(1));
        assert_eq!(checks.next().await, Some(None));
        drop(listener);
        checks.start(addr, Duration::from_secs(1));
        assert_eq!(checks.next().await, Some(Some(Answer::Host(addr))));
        let mut off = HostChecks::new(own, false);
        off.start(addr, Duration::from_secs(1));
        assert_eq!(off.next().await, None);
    }
}
