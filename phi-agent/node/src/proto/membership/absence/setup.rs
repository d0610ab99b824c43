//! The settings that say which cluster a node belongs to, as they are saved with the members.
//!
//! `web3` may move to another cluster, and take its state directory along. The saved members then
//! belong to the old cluster. To notice that, a node saves the cluster name, the key ids and the
//! *seeds*, the addresses through which it joins, and the next process compares them with its own.
//!
//! The addresses that a handshake has verified and the services of other hosts are saved in the
//! same value.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use crate::ident::{KeyId, Name, NodeId};
use crate::proto::context::Context;
use crate::wire::record::Version;

/// Which cluster a node joins, and through which seeds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setup {
    pub(crate) cluster: Name,
    pub(crate) keys: BTreeSet<KeyId>,
    /// The seeds as the operator wrote them. The addresses of a name change without a move.
    pub(crate) seeds: BTreeSet<String>,
    /// Where a handshake has shown each member to be. Only a setup on the disk has these.
    pub(crate) verified: BTreeMap<NodeId, SocketAddr>,
    /// The services of the other hosts. Only a setup on the disk has these.
    pub(crate) inventories: Inventories,
}

/// The services of the other hosts, as an agent saves them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Inventories {
    /// The boot of this host in which they were saved, if the operating system identifies boots.
    pub(crate) boot: Option<u32>,
    pub(crate) of_hosts: BTreeMap<NodeId, Inventory>,
}

/// The part of a member's record that says which services it has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Inventory {
    pub(crate) version: Version,
    /// It is encoded like a record.
    pub(crate) bytes: Vec<u8>,
}

impl Setup {
    pub(crate) fn new(seeds: BTreeSet<String>, cx: &Context) -> Self {
        let keys = cx.outbox.sealer().ring().ids().collect();
        Self {
            cluster: cx.me.config().cluster.clone(),
            keys,
            seeds,
            verified: BTreeMap::new(),
            inventories: Inventories::default(),
        }
    }

    pub(crate) fn differs_beyond_keys(&self, other: &Self) -> bool {
        self.cluster != other.cluster || self.seeds != other.seeds
    }

    /// Returns whether nodes with these two setups can become members of one cluster.
    pub(crate) fn fits(&self, other: &Self) -> bool {
        self.cluster == other.cluster && !self.keys.is_disjoint(&other.keys)
    }
}
