//! Compares elections by φ with openraft's own timer, on the same simulated network.
//!
//! Time is simulated, so the comparison takes seconds.
#![expect(
    clippy::unused_async_trait_impl,
    reason = "real networks and disks have to be waited for"
)]

mod store;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, Result};
use openraft::alias::{SnapshotOf, VoteOf};
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{Config, Raft};
use phi_recipes::election;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use crate::store::{Log, State, Types};

const NODES: u64 = 5;
const RUNS: usize = 20;
/// How many percent of the heartbeats a bad network loses.
const LOSSES: [u8; 3] = [33, 50, 67];
const LATENCY: Duration = Duration::from_millis(1);

/// One node, as the others reach it.
#[derive(Clone)]
struct Node {
    raft: Raft<Types, State>,
    heard: mpsc::Sender<(u64, u64)>,
}

/// The network between the nodes of one cluster.
#[derive(Default)]
struct Network {
    nodes: BTreeMap<u64, Node>,
    /// The percentage of heartbeats that is lost.
    loss: u8,
    crashed: Option<u64>,
}

/// The connection of one node to another.
#[derive(Clone)]
struct Link {
    network: Arc<Mutex<Network>>,
    from: u64,
    to: u64,
    /// Whether it carries heartbeats. Log entries and votes have connections of their own.
    is_for_heartbeats: bool,
    sent: u64,
}

impl Link {
    fn network(&self) -> MutexGuard<'_, Network> {
        self.network.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the receiver of a message, unless the message is lost.
    async fn receiver(&self) -> Result<Node, RPCError<Types>> {
        sleep(LATENCY).await;
        let network = self.network();
        let is_cut = network.crashed.is_some_and(|node| node == self.from || node == self.to);
        let is_lost = self.is_for_heartbeats && fastrand::u8(..100) < network.loss;
        let node = network.nodes.get(&self.to).filter(|_| !is_cut && !is_lost);
        node.cloned().ok_or_else(|| failure(&io::Error::from(io::ErrorKind::TimedOut)))
    }
}

fn failure(error: &(impl std::error::Error + 'static)) -> RPCError<Types> {
    RPCError::Network(NetworkError::new(error))
}

impl RaftNetworkFactory<Types> for Link {
    type Network = Self;

    async fn new_client(&mut self, to: u64, (): &()) -> Self {
        Self { to, ..self.clone() }
    }

    async fn new_heartbeat_client(&mut self, to: u64, (): &()) -> Self {
        Self { to, is_for_heartbeats: true, ..self.clone() }
    }
}

impl RaftNetworkV2<Types> for Link {
    type SnapshotData = ();

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        self.sent += 1;
        let node = self.receiver().await?;
        if self.is_for_heartbeats {
            node.heard.try_send((self.from, self.sent)).ok();
        }
        node.raft.append_entries(request).await.map_err(|error| failure(&error))
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let node = self.receiver().await?;
        node.raft.vote(request).await.map_err(|error| failure(&error))
    }

    async fn full_snapshot(
        &mut self,
        _: VoteOf<Types>,
        _: SnapshotOf<Types, ()>,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        Err(StreamingError::Network(NetworkError::new(&store::no_snapshots())))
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
async fn run(by_phi: bool, loss: u8) -> Result<Outcome> {
    let config = if by_phi { election::config() } else { Config::default() };
    let config = Arc::new(config.validate()?);
    let network = Arc::new(Mutex::new(Network::default()));
    let lock = || network.lock().unwrap_or_else(PoisonError::into_inner);
    for id in 0..NODES {
        let link = Link {
            network: Arc::clone(&network),
            from: id,
            to: id,
            is_for_heartbeats: false,
            sent: 0,
        };
        let raft =
            Raft::new(id, Arc::clone(&config), link, Log::default(), State::default()).await?;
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
    lock().loss = loss;
    sleep(Duration::from_secs(10)).await;
    lock().loss = 0;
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
    nodes
        .iter()
        .map(|node| node.raft.metrics().borrow_watched().current_term)
        .max()
        .unwrap_or_default()
}

/// Returns the node that leads with the highest term, except for a crashed one.
fn leader(nodes: &[Node], crashed: Option<u64>) -> Option<u64> {
    let leads = |node: &Node| {
        let metrics = node.raft.metrics();
        let metrics = metrics.borrow_watched();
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

fn summary(by_phi: bool, loss: u8) -> Result<Summary> {
    let (mut needless, mut times) = (0, Vec::with_capacity(RUNS));
    for _ in 0..RUNS {
        // The clock stands still while a node computes, and jumps while all nodes wait.
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let outcome =
            runtime.enable_all().start_paused(true).build()?.block_on(run(by_phi, loss))?;
        needless += outcome.needless;
        times.push(outcome.without_leader.as_secs_f64());
    }
    times.sort_by(f64::total_cmp);
    let at = |place: usize| times.get(place).copied().unwrap_or_default();
    Ok(Summary { needless, median: at(RUNS / 2), longest: at(RUNS - 1) })
}

fn main() -> Result<()> {
    println!("{RUNS} runs each: elections without need | time without a leader: median, longest");
    for loss in LOSSES {
        for (name, by_phi) in [("openraft's timer", false), ("φ = 4", true)] {
            let Summary { needless, median, longest } = summary(by_phi, loss)?;
            println!("{loss} % loss, {name:17} {needless:3} | {median:.2} s, {longest:.2} s");
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timer_and_phi(loss: u8) -> [Summary; 2] {
        [false, true].map(|by_phi| summary(by_phi, loss).expect("it has a leader"))
    }

    /// Runs are random, so there is some room. At this loss, needless elections are too rare to
    /// compare.
    #[test]
    fn phi_costs_little_time_on_a_network_that_the_timer_can_bear() {
        let [timer, phi] = timer_and_phi(33);
        assert!(phi.median < timer.median + 0.35, "{} {}", phi.median, timer.median);
    }

    #[test]
    fn phi_avoids_most_needless_elections_on_a_worse_one() {
        let [timer, phi] = timer_and_phi(67);
        assert!(phi.needless * 3 < timer.needless, "{} {}", phi.needless, timer.needless);
    }
}
