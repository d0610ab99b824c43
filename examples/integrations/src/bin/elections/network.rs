//! A simulated network between openraft's nodes, which can lose heartbeats.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use openraft::Raft;
use openraft::alias::{SnapshotOf, VoteOf};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, VoteRequest, VoteResponse,
};
use tokio::sync::mpsc;
use tokio::time::sleep;

use crate::store::{self, State, Types};

const LATENCY: Duration = Duration::from_millis(1);

/// One node, as the others reach it.
#[derive(Clone)]
pub struct Node {
    pub raft: Raft<Types, State>,
    pub heard: mpsc::Sender<(u64, u64)>,
}

/// The network between the nodes of one cluster.
#[derive(Default)]
pub struct Network {
    /// The nodes that run.
    pub nodes: BTreeMap<u64, Node>,
    /// The percentage of heartbeats that is lost.
    pub loss: u8,
}

/// The connection of one node to another.
#[derive(Clone)]
pub struct Link {
    network: Arc<Mutex<Network>>,
    from: u64,
    to: u64,
    /// Whether it carries heartbeats. Log entries and votes have connections of their own.
    is_for_heartbeats: bool,
    sent: u64,
}

impl Link {
    /// Returns the factory of a node's connections.
    pub const fn of(node: u64, network: Arc<Mutex<Network>>) -> Self {
        Self { network, from: node, to: node, is_for_heartbeats: false, sent: 0 }
    }

    fn network(&self) -> MutexGuard<'_, Network> {
        self.network.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the receiver of a message, unless the message is lost.
    async fn receiver(&self) -> Result<Node, RPCError<Types>> {
        sleep(LATENCY).await;
        let network = self.network();
        let is_cut = !network.nodes.contains_key(&self.from);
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
