//! Connects to several addresses of this host side by side, until their answers choose one.

use std::fmt::Display;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::time::Duration;

use socket2::SockRef;
use tokio::net::{TcpSocket, TcpStream};
use tokio::task::JoinSet;

use super::deadline::Deadline;
use crate::driver::checks::bare_connect;
use crate::services::{
    CANNOT_CHECK, CheckResult, Choice, ConnectProbe, LISTENS_AT, Plan, Sighting,
};

/// How long a choice waits for the answers of the other addresses. The own host answers at once,
/// unless a firewall drops the connect.
const LATE_ANSWERS: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The server must not notice the connect.
    Bare,
    /// A request follows.
    Request,
}

#[derive(Debug)]
pub(super) struct Reached {
    pub(super) sighting: Sighting,
    /// A connection to the chosen address, if the search has made one.
    pub(super) stream: Option<TcpStream>,
}

/// The connects of one plan.
struct Round {
    probes: Vec<ConnectProbe>,
    /// The connection to the first address.
    stream: Option<TcpStream>,
    open: JoinSet<(usize, io::Result<Option<TcpStream>>)>,
}

/// Returns the best address of `plan` that accepts within `limit`, or what the failures mean.
pub(super) async fn reach(
    plan: &Plan,
    port: NonZeroU16,
    purpose: Purpose,
    limit: Duration,
) -> Result<Reached, CheckResult> {
    // A firewall may drop what goes to one address. The others get the rest of the time then.
    let patience = Deadline::after(plan.patience(limit));
    let end = Deadline::after(limit);
    let addresses: Vec<_> = plan.addresses().map(|ip| SocketAddr::new(ip, port.get())).collect();
    let mut round = Round::start(&addresses, purpose);
    let mut has_retried = false;
    let mut is_patient = true;
    let at = loop {
        let wait = if is_patient { patience } else { end };
        match plan.choose(&round.probes, is_patient) {
            // The server may have begun to listen on all addresses just after the best one refused.
            Choice::At(_)
                if !has_retried && round.probes.first() == Some(&ConnectProbe::Refused) =>
            {
                has_retried = true;
                round.retry_first(&addresses, purpose);
                round.collect_late_answers().await;
            }
            Choice::At(ip) => break ip,
            Choice::AllRefuse => return Err(refused(plan, port)),
            Choice::OwnError(why) => return Err(own_error(&why)),
            Choice::Wait if round.next_answer(wait).await => {}
            Choice::Wait if is_patient => {
                is_patient = false;
                // If this process has stalled, the answers are there, but not read yet.
                round.collect_late_answers().await;
            }
            Choice::Wait => return Err(CheckResult::TimedOut),
        }
    };
    round.collect_late_answers().await;
    let is_first = plan.addresses().next() == Some(at);
    Ok(Reached {
        sighting: plan.sighting(at, &round.probes),
        stream: round.stream.filter(|_| is_first),
    })
}

impl Round {
    fn start(addresses: &[SocketAddr], purpose: Purpose) -> Self {
        let probes = vec![ConnectProbe::Pending; addresses.len()];
        let mut round = Self { probes, stream: None, open: JoinSet::new() };
        for (index, addr) in addresses.iter().enumerate() {
            // Only the best address is likely to get the request. No other server may see a client.
            round.connect(index, *addr, if index == 0 { purpose } else { Purpose::Bare });
        }
        round
    }

    fn retry_first(&mut self, addresses: &[SocketAddr], purpose: Purpose) {
        if let (Some(probe), Some(addr)) = (self.probes.first_mut(), addresses.first()) {
            *probe = ConnectProbe::Pending;
            self.connect(0, *addr, purpose);
        }
    }

    fn connect(&mut self, index: usize, addr: SocketAddr, purpose: Purpose) {
        self.open.spawn(async move {
            let result = match purpose {
                Purpose::Bare => bare_connect::connect(None, addr).await.map(|()| None),
                Purpose::Request => open(addr).await.map(Some),
            };
            (index, result)
        });
    }

    async fn collect_late_answers(&mut self) {
        let until = Deadline::after(LATE_ANSWERS);
        while !self.open.is_empty() && self.next_answer(until).await {}
    }

    /// Records the next answer. Returns whether one has come before `deadline`.
    async fn next_answer(&mut self, deadline: Deadline) -> bool {
        let next = async {
            match self.open.join_next().await {
                Some(Ok(answer)) => answer,
                // Only a runtime that shuts down ends a connect without an answer.
                Some(Err(_)) | None => std::future::pending().await,
            }
        };
        let Some((index, result)) = deadline.limit(next).await else { return false };
        let probe = match result {
            Ok(stream) => {
                self.stream = self.stream.take().or(stream);
                ConnectProbe::Accepted
            }
            Err(error) if is_prohibited(&error) => ConnectProbe::Prohibited,
            Err(error) if is_closed(&error) => ConnectProbe::Refused,
            Err(error) => ConnectProbe::OwnError(error.to_string()),
        };
        if let Some(place) = self.probes.get_mut(index) {
            *place = probe;
        }
        true
    }
}

/// Makes a connection that the server accepts.
pub(super) async fn open(addr: SocketAddr) -> io::Result<TcpStream> {
    let socket = if addr.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    open_from(socket, addr).await
}

async fn open_from(socket: TcpSocket, addr: SocketAddr) -> io::Result<TcpStream> {
    // If the socket connects to itself, an ordinary close keeps the server from binding its port
    // for a minute. A reset leaves nothing behind. It is set first, as this task may be cancelled.
    let _may_be_missing = SockRef::from(&socket).set_linger(Some(Duration::ZERO));
    let stream = socket.connect(addr).await?;
    bare_connect::refuse_loop(stream.local_addr()?, addr)?;
    // A real server gets an ordinary close, because it would log a reset.
    let _may_be_missing = SockRef::from(&stream).set_linger(None);
    // The handshake of TLS has small writes in a row, which must not wait for each other.
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// An address that is not ready yet, or that a firewall rejects, has no service for clients either.
pub(super) fn is_closed(error: &io::Error) -> bool {
    is_prohibited(error)
        || matches!(error.kind(), ErrorKind::ConnectionRefused | ErrorKind::ConnectionReset)
}

/// With IPv6, "prohibited" arrives as a lack of permission. That stays an error of the agent,
/// because a security policy for its process looks the same.
fn is_prohibited(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::HostUnreachable | ErrorKind::NetworkUnreachable)
}

pub(super) fn own_error(why: &dyn Display) -> CheckResult {
    CheckResult::OwnError(format!("{CANNOT_CHECK}: {why}"))
}

/// The address matters if the server now listens at another one, which the check does not follow.
pub(super) fn refused(plan: &Plan, port: NonZeroU16) -> CheckResult {
    let at = plan.expected().map_or_default(|ip| format!(" at {ip}"));
    let but = plan.alternative.map_or_default(|ip| format!("{LISTENS_AT}{ip}"));
    CheckResult::Failed(format!("port {port} refuses connections{at}{but}"))
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::io::Read;
    use std::net::{Ipv4Addr, TcpListener};

    use super::*;

    /// Method: connect to the socket's own address, as if the kernel had picked the server's port.
    #[tokio::test]
    async fn a_connection_to_itself_leaves_the_port_free() {
        let socket = TcpSocket::new_v4().unwrap();
        // No other test binds this address, so none can take the port in between.
        socket.bind((Ipv4Addr::new(127, 0, 0, 77), 0).into()).unwrap();
        let addr = socket.local_addr().unwrap();
        let error = open_from(socket, addr).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::ConnectionRefused);
        TcpListener::bind(addr).unwrap();
    }

    #[tokio::test]
    async fn a_real_server_gets_no_reset() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        drop(open(listener.local_addr().unwrap()).await.unwrap());
        let (mut client, _) = listener.accept().unwrap();
        assert_eq!(client.read(&mut [0]).unwrap(), 0);
    }
}
