//! Finds out whether a silent host still lives: with one TCP connect to the port of its agent.
//!
//! No process listens there, so a living kernel refuses at once, even if the agent hangs. Every
//! other result means nothing, because firewalls and proxies may answer in the name of a host.
//!
//! Windows repeats a refused connect for a second or two, so its checks usually expire. They get no
//! more time. The node counts a check as lost when the next one is due, so late answers could make
//! it trust the check, and then call a living host failed.
//!
//! For the port of a service, it is the other way round: only a connection shows life.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::{bare_connect, health};
use crate::engine::{Answer, Connect};
use crate::ident::Name;
use crate::services::{HostAddresses, OwnCheck};

/// The most checks at a time. Services may need five for each of 16 hosts and 64 ports.
const CHECKS_MAX: usize = 432;

/// The connects that are under way.
#[derive(Debug, Default)]
pub(crate) struct Connects {
    tasks: JoinSet<Option<Answer>>,
    /// For each service with an HTTP check: a lock that is held until the reply has been read. So
    /// a slow page never occupies more than one worker of its server.
    requests: BTreeMap<Name, Arc<Mutex<()>>>,
}

impl Connects {
    /// Starts a connect to another host, unless there are too many. `bound` is the address of the
    /// agent: routes and firewalls may depend on it.
    pub(crate) fn start(&mut self, to: Connect, wait: Duration, bound: IpAddr) {
        if self.tasks.len() >= CHECKS_MAX {
            return;
        }
        self.tasks.spawn(async move {
            let (Connect::Host(addr) | Connect::Port(addr)) = to;
            match (to, connect(bound, addr, wait).await.map_err(|error| error.kind())) {
                (Connect::Host(_), Err(io::ErrorKind::ConnectionRefused))
                | (Connect::Port(_), Ok(())) => Some(Answer::Lives(to)),
                (Connect::Port(_), Err(io::ErrorKind::ConnectionRefused)) => {
                    Some(Answer::Closed(addr))
                }
                _ => None,
            }
        });
    }

    /// Starts to check a service on this host. The core waits for each result, so none may be
    /// dropped. It has only a few of them open for each service.
    pub(crate) fn start_own(&mut self, check: OwnCheck, host: Arc<HostAddresses>) {
        let lock = check.http.is_some().then(|| self.lock_of(&check.id.service));
        self.tasks.spawn(async move { Some(check_own(&check, &host, lock).await) });
    }

    /// Waits for the end of the next connect, and returns its answer. Returns `None` if no connect
    /// is under way. The wait can be cancelled.
    pub(crate) async fn next(&mut self) -> Option<Option<Answer>> {
        Some(self.tasks.join_next().await?.unwrap_or_default())
    }

    fn lock_of(&mut self, service: &Name) -> Arc<Mutex<()>> {
        self.requests.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(self.requests.entry(service.clone()).or_default())
    }
}

/// Makes a check when `lock` is free. Its answer does not wait for the rest of the reply.
async fn check_own(check: &OwnCheck, host: &HostAddresses, lock: Option<Arc<Mutex<()>>>) -> Answer {
    let turn = match lock {
        // The last reply ends within its limit, but that may be one of older settings.
        Some(lock) => timeout(check.limit, lock.lock_owned()).await.ok(),
        None => None,
    };
    let (checked, rest) = health::check(check, host).await;
    if let Some(rest) = rest {
        tokio::spawn(async move {
            rest.await;
            drop(turn);
        });
    }
    Answer::Own(Box::new(checked))
}

async fn connect(from: IpAddr, addr: SocketAddr, wait: Duration) -> io::Result<()> {
    let from = Some(from).filter(|ip| !ip.is_unspecified());
    timeout(wait, bare_connect::connect(from, addr)).await?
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
        let (mut connects, check) = (Connects::default(), Connect::Host(addr));
        let wait = Duration::from_secs(30); // Windows refuses after 2 s, even on loopback
        assert_eq!(connects.next().await, None);
        connects.start(check, wait, own);
        assert_eq!(connects.next().await, Some(None));
        drop(listener);
        connects.start(check, wait, own);
        assert_eq!(connects.next().await, Some(Some(Answer::Lives(check))));
    }
}
