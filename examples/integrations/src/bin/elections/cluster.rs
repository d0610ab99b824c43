//! Nodes that start and stop on a simulated network, and keep their logs meanwhile.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::{Context as _, Result};
use openraft::async_runtime::WatchReceiver as _;
use openraft::{Config, Raft, RaftMetrics};
use phi_recipes::election;
use tokio::sync::mpsc;

use crate::network::{Link, Network, Node};
use crate::store::{Log, State, Types};

/// One cluster, whose nodes have the ids from 0.
pub struct Cluster {
    size: u64,
    /// Whether φ starts the elections, in place of openraft's timer.
    by_phi: bool,
    config: Arc<Config>,
    network: Arc<Mutex<Network>>,
    logs: BTreeMap<u64, Log>,
}

impl Cluster {
    /// Returns a cluster in which no node runs yet.
    pub fn new(size: u64, by_phi: bool) -> Result<Self> {
        let config = if by_phi { election::config() } else { Config::default() };
        let config = Arc::new(config.validate()?);
        Ok(Self { size, by_phi, config, network: Arc::default(), logs: BTreeMap::new() })
    }

    pub async fn start(&mut self, id: u64) -> Result<()> {
        let link = Link::of(id, Arc::clone(&self.network));
        let log = self.logs.entry(id).or_default().clone();
        let raft = Raft::new(id, Arc::clone(&self.config), link, log, State::default()).await?;
        let (heard, hearing) = mpsc::channel(16);
        if self.by_phi {
            tokio::spawn(election::watch_leader(raft.clone(), hearing));
        }
        self.network().nodes.insert(id, Node { raft, heard });
        Ok(())
    }

    /// Stops a node without a word to the others, as in a crash.
    pub async fn stop(&self, id: u64) -> Result<()> {
        let node = self.network().nodes.remove(&id).context("the node does not run")?;
        Ok(node.raft.shutdown().await?)
    }

    /// Tells one node who the members are. That starts the first election.
    pub async fn initialize(&self, id: u64) -> Result<()> {
        let node = self.network().nodes.get(&id).cloned().context("the node does not run")?;
        Ok(node.raft.initialize((0..self.size).collect::<BTreeSet<_>>()).await?)
    }

    /// Sets the percentage of heartbeats that is lost.
    pub fn set_loss(&self, loss: u8) {
        self.network().loss = loss;
    }

    /// Lets each running node hear this heartbeat.
    #[cfg(test)]
    pub fn repeat_heartbeat(&self, leader: u64, number: u64) {
        for node in self.network().nodes.values() {
            node.heard.try_send((leader, number)).ok();
        }
    }

    /// Returns the highest term, which grows with each election.
    pub fn term(&self) -> u64 {
        self.metrics().iter().map(|node| node.current_term).max().unwrap_or_default()
    }

    /// Returns the running node that leads with the highest term.
    pub fn leader(&self) -> Option<u64> {
        let nodes = self.metrics();
        let leaders = nodes.iter().filter(|node| node.current_leader == Some(node.id));
        leaders.max_by_key(|node| node.current_term).map(|node| node.id)
    }

    /// Returns the view of each running node.
    pub fn metrics(&self) -> Vec<RaftMetrics<Types>> {
        let network = self.network();
        network.nodes.values().map(|node| node.raft.metrics().borrow_watched().clone()).collect()
    }

    fn network(&self) -> MutexGuard<'_, Network> {
        self.network.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Cluster {
    /// Breaks the cycle between the network and the links of its nodes.
    fn drop(&mut self) {
        self.network().nodes.clear();
    }
}

/// Runs in simulated time. The clock stands still while a node computes, and jumps while all wait.
pub fn simulate<T>(run: impl Future<Output = Result<T>>) -> Result<T> {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    runtime.enable_all().start_paused(true).build()?.block_on(run)
}
