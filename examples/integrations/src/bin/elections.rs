//! Compares elections by φ with openraft's own timer, on the same simulated network.
//!
//! Time is simulated, so the comparison takes seconds.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, Result};
use openraft::error::{InstallSnapshotError, NetworkError, RPCError, RaftError, RemoteError};
use openraft::network::{RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::storage::Adaptor;
use openraft::{Config, Raft};
use openraft_memstore::{MemStore, TypeConfig};
use phi_recipes::election;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

const NODES: u64 = 5;
const RUNS: usize = 20;
const LATENCY: Duration = Duration::from_millis(1);

type Failure<E> = RPCError<u64, (), RaftError<u64, E>>;

/// One node, as the others reach it.
#[derive(Clone)]
struct Node {
    raft: Raft<TypeConfig>,
    heard: mpsc::Sender<(u64, u64)>,
}

/// The network between the nodes of one cluster.
#[derive(Default)]
struct Network {
    nodes: BTreeMap<u64, Node>,
    /// Whether a third of all heartbeats is lost.
    is_bad: bool,
    crashed: Option<u64>,
}

/// The connection of one node to another.
#[derive(Clone)]
struct Link {
    network: Arc<Mutex<Network>>,
    from: u64,
    to: u64,
    sent: u64,
}

impl Link {
    fn network(&self) -> MutexGuard<'_, Network> {
        self.network.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the receiver of a message, unless the message is lost.
    async fn receiver<E: std::error::Error>(&self, is_heartbeat: bool) -> Result<Node, Failure<E>> {
        sleep(LATENCY).await;
        let network = self.network();
        let is_cut = network.crashed.is_some_and(|node| node == self.from || node == self.to);
        let is_lost = is_heartbeat && network.is_bad && fastrand::u8(..3) == 0;
        let node = network.nodes.get(&self.to).filter(|_| !is_cut && !is_lost);
        let lost =
            || RPCError::Network(NetworkError::new(&io::Error::from(io::ErrorKind::TimedOut)));
        node.cloned().ok_or_else(lost)
    }

    fn remote<E: std::error::Error>(&self, error: RaftError<u64, E>) -> Failure<E> {
        RPCError::RemoteError(RemoteError::new(self.to, error))
    }
}

impl RaftNetworkFactory<TypeConfig> for Link {
    type Network = Self;

    async fn new_client(&mut self, to: u64, (): &()) -> Self {
        Self { to, sent: 0, ..self.clone() }
    }
}

impl RaftNetwork<TypeConfig> for Link {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, RPCError<u64, (), RaftError<u64>>> {
        self.sent += 1;
        let node = self.receiver(true).await?;
        node.heard.try_send((self.from, self.sent)).ok();
        node.raft.append_entries(request).await.map_err(|error| self.remote(error))
    }

    async fn vote(
        &mut self,
        request: VoteRequest<u64>,
        _: RPCOption,
    ) -> Result<VoteResponse<u64>, RPCError<u64, (), RaftError<u64>>> {
        let node = self.receiver(false).await?;
        node.raft.vote(request).await.map_err(|error| self.remote(error))
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<InstallSnapshotResponse<u64>, Failure<InstallSnapshotError>> {
        let node = self.receiver(false).await?;
        node.raft.install_snapshot(request).await.map_err(|error| self.remote(error))
    }
}

/// What happened in one run.
struct Outcome {
    /// The elections while the leader was alive.
    needless: u64,
    /// The time from the crash until there was a new leader.
    without_leader: Duration,
}

/// Runs a cluster through ten seconds on a bad network, and then through a crash of its leader.
async fn run(by_phi: bool) -> Result<Outcome> {
    let config = if by_phi { election::config() } else { Config::default() };
    let config = Arc::new(config.validate()?);
    let network = Arc::new(Mutex::new(Network::default()));
    let lock = || network.lock().unwrap_or_else(PoisonError::into_inner);
    for id in 0..NODES {
        let link = Link { network: Arc::clone(&network), from: id, to: id, sent: 0 };
        let (log, state) = Adaptor::new(MemStore::new_async().await);
        let raft = Raft::new(id, Arc::clone(&config), link, log, state).await?;
        let (heard, hearing) = mpsc::channel(16);
        if by_phi {
            tokio::spawn(election::watch_leader(raft.clone(), hearing));
        }
        lock().nodes.insert(id, Node { raft, heard });
    }
    let nodes: Vec<Node> = lock().nodes.values().cloned().collect();
    let first = nodes.first().context("there are five nodes")?;
    first.raft.initialize((0..NODES).collect::<BTreeSet<_>>()).await?;
    sleep(Duration::from_secs(10)).await;

    let before = term(&nodes);
    lock().is_bad = true;
    sleep(Duration::from_secs(10)).await;
    lock().is_bad = false;
    sleep(Duration::from_secs(5)).await;
    let needless = term(&nodes) - before;

    // Not always just after a heartbeat.
    sleep(Duration::from_millis(fastrand::u64(..50))).await;
    let crashed = leader(&nodes, None).context("the cluster has no leader")?;
    lock().crashed = Some(crashed);
    let crash = Instant::now();
    while leader(&nodes, Some(crashed)).is_none() {
        sleep(Duration::from_millis(1)).await;
    }
    let outcome = Outcome { needless, without_leader: crash.elapsed() };
    for node in nodes {
        node.raft.shutdown().await?;
    }
    lock().nodes.clear();
    Ok(outcome)
}

/// Returns the highest term, which grows with each election.
fn term(nodes: &[Node]) -> u64 {
    nodes.iter().map(|node| node.raft.metrics().borrow().current_term).max().unwrap_or_default()
}

/// Returns the node that leads with the highest term, except for a crashed one.
fn leader(nodes: &[Node], crashed: Option<u64>) -> Option<u64> {
    let leads = |node: &Node| {
        let metrics = node.raft.metrics();
        let metrics = metrics.borrow();
        let is_leader = metrics.current_leader == Some(metrics.id) && crashed != Some(metrics.id);
        is_leader.then_some((metrics.current_term, metrics.id))
    };
    nodes.iter().filter_map(leads).max().map(|(_, id)| id)
}

/// The outcomes of all runs.
struct Summary {
    needless: u64,
    /// The time without a leader (s).
    median: f64,
    longest: f64,
}

fn summary(by_phi: bool) -> Result<Summary> {
    let (mut needless, mut times) = (0, Vec::with_capacity(RUNS));
    for _ in 0..RUNS {
        // The clock stands still while a node computes, and jumps while all nodes wait.
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let outcome = runtime.enable_all().start_paused(true).build()?.block_on(run(by_phi))?;
        needless += outcome.needless;
        times.push(outcome.without_leader.as_secs_f64());
    }
    times.sort_by(f64::total_cmp);
    let at = |place: usize| times.get(place).copied().unwrap_or_default();
    Ok(Summary { needless, median: at(RUNS / 2), longest: at(RUNS - 1) })
}

fn main() -> Result<()> {
    println!("{RUNS} runs each: elections without need | time without a leader: median, longest");
    for (name, by_phi) in [("openraft's timer", false), ("φ = 4", true)] {
        let Summary { needless, median, longest } = summary(by_phi)?;
        println!("{name:17} {needless:3} | {median:.2} s, {longest:.2} s");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: φ causes hardly any needless elections, where the timer causes many. It finds a crash
    /// about 0.3 s later at most. Runs are random, so there is some room.
    #[test]
    fn phi_avoids_needless_elections() {
        let [timer, phi] = [false, true].map(|by_phi| summary(by_phi).expect("it has a leader"));
        assert!(phi.needless <= 2 && phi.needless < timer.needless, "{}", phi.needless);
        assert!(phi.median < timer.median + 0.35, "{} {}", phi.median, timer.median);
    }
}
