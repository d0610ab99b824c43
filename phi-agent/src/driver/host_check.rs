//! Finds out whether a silent host still lives: with one TCP connect to the port of its agent.
//!
//! No process listens there, so a living kernel refuses at once, even if the agent hangs. Every
//! other result means nothing, because firewalls and proxies may answer in the name of a host.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::net::TcpSocket;
use tokio::task::JoinSet;

/// The most checks at a time. Services may need five for each of 16 hosts.
const CHECKS_MAX: usize = 112;

/// The checks that are under way.
#[derive(Debug)]
pub(super) struct HostChecks {
    /// The address of the agent. Routes and firewalls may depend on it.
    pub(super) own: IpAddr,
    is_on: bool,
    running: JoinSet<Option<SocketAddr>>,
}

impl HostChecks {
    pub(super) fn new(own: IpAddr, is_on: bool) -> Self {
        Self { own, is_on, running: JoinSet::new() }
    }

    /// Starts to check the host at `addr`, unless there are too many checks. It has `wait` to
    /// answer.
    pub(super) fn start(&mut self, addr: SocketAddr, wait: Duration) {
        if self.is_on && self.running.len() < CHECKS_MAX {
            self.running.spawn(check(self.own, addr, wait));
        }
    }

    /// Waits for the end of the next check. Returns the address of a host that answers, and `None`
    /// if no check is under way. The wait can be cancelled.
    pub(super) async fn next(&mut self) -> Option<Option<SocketAddr>> {
        Some(self.running.join_next().await?.unwrap_or_default())
    }
}

async fn check(own: IpAddr, addr: SocketAddr, wait: Duration) -> Option<SocketAddr> {
    let socket = if addr.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }.ok()?;
    if !own.is_unspecified() {
        socket.bind(SocketAddr::new(own, 0)).ok()?;
    }
    let connected = tokio::time::timeout(wait, socket.connect(addr)).await.ok()?;
    let refused = connected.is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused);
    refused.then_some(addr)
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
        assert_eq!(checks.next().await, Some(Some(addr)));
        let mut off = HostChecks::new(own, false);
        off.start(addr, Duration::from_secs(1));
        assert_eq!(off.next().await, None);
    }
}
