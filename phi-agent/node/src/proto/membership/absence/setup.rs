//! A host may move to another cluster, and take its state directory along. So a node saves its
//! setup together with the members, and the next process compares it with its own.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use crate::ident::{KeyId, Name, NodeId};
use crate::proto::context::Context;

/// Which cluster a node joins, and where it finds that.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setup {
    pub(crate) cluster: Name,
    pub(crate) keys: BTreeSet<KeyId>,
    /// The seeds as the operator wrote them. The addresses of a name change without a move.
    pub(crate) seeds: BTreeSet<String>,
    /// Where a handshake has shown each member to be. Only a setup on the disk has these.
    pub(crate) verified: BTreeMap<NodeId, SocketAddr>,
}

impl Setup {
    pub(crate) fn new(seeds: BTreeSet<String>, cx: &Context) -> Self {
        let keys = cx.outbox.sealer().ring().ids().collect();
        Self { cluster: cx.me.config().cluster.clone(), keys, seeds, verified: BTreeMap::new() }
    }

    pub(crate) fn differs_beyond_keys(&self, other: &Self) -> bool {
        self.cluster != other.cluster || self.seeds != other.seeds
    }

    /// Returns whether nodes with these two setups can become members of one cluster.
    pub(crate) fn fits(&self, other: &Self) -> bool {
        self.cluster == other.cluster && !self.keys.is_disjoint(&other.keys)
    }
}
