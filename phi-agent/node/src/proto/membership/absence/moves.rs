//! Decides whether this host has moved to another cluster, so that it may drop the old members.
//!
//! You give `web3` the name or the key of another cluster. It still remembers its old members,
//! which would count against its majority there. But the change may be a typing error, and dropping
//! them would then make `web3` a majority of one. So `web3` keeps counting them until it has really
//! joined another cluster.

use std::collections::BTreeMap;

use super::setup::Setup;
use crate::ident::NodeId;
use crate::proto::send::Transport;
use crate::proto::send::greeting::hello;
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::wire::Presence;

/// This node remembers members that had another cluster name or key. Either the host has moved, or
/// the cluster has changed its setup while the host was off.
#[derive(Debug)]
pub(crate) struct PossibleMove {
    pub(crate) earlier: Setup,
    /// The last known start of each remembered member.
    starts: BTreeMap<NodeId, u64>,
}

impl PossibleMove {
    pub(crate) fn new<'a>(earlier: Setup, remembered: impl Iterator<Item = &'a Presence>) -> Self {
        Self {
            earlier,
            starts: remembered.map(|member| (member.id, member.incarnation.start)).collect(),
        }
    }

    pub(crate) fn remembers(&self, id: NodeId) -> bool {
        self.starts.contains_key(&id)
    }

    /// Returns whether the table has a process that this node remembers. A remembered member in a
    /// later start proves nothing, because it may have moved too.
    pub(crate) fn is_disproved(&self, table: &Table) -> bool {
        let is_remembered = |member: &Member| {
            let start = member.state.incarnation.start;
            self.starts.get(&member.id).is_some_and(|remembered| start <= *remembered)
        };
        table.iter().any(is_remembered)
    }

    /// Returns whether the table has no remembered member yet, or mostly members that are new here.
    pub(crate) fn is_likely(&self, table: &Table) -> bool {
        let remembered = table.iter().filter(|member| self.remembers(member.id)).count();
        remembered == 0 || 2 * remembered < table.len()
    }

    /// Returns whether this host has joined another cluster.
    pub(crate) fn is_confirmed(&self, current: &CurrentCluster<'_>, net: &Transport) -> bool {
        // New hosts may also come to a host that only has a wrong key. So a seed must accept this
        // node, unless the operator has set it up as the first member of another cluster.
        let is_founder = net.contacts().seeds().next().is_none()
            && !current.has_unresolved_seeds
            && self.earlier.differs_beyond_keys(&current.setup);
        // A table that is half read may lack the old members.
        net.join.is_steady()
            && !self.is_disproved(current.table)
            && self.has_new_majority(current.table, current.inquired)
            && (is_founder || hello::has_joined_at_seed(current.table, net))
    }

    /// Returns whether members that are new to this node hold a majority of the table. This node
    /// does not count itself, so forgetting the others gives no majority that was not there before.
    fn has_new_majority(&self, table: &Table, inquired: usize) -> bool {
        let is_new_and_up =
            |member: &&Member| member.state.liveness == Liveness::Up && !self.remembers(member.id);
        let known = table.counted() + inquired;
        2 * table.iter().filter(is_new_and_up).count() > known
    }
}

/// What this node knows about the cluster that it is in now.
pub(crate) struct CurrentCluster<'a> {
    pub(crate) table: &'a Table,
    /// How many members are down according to this cluster, and not in the table yet.
    pub(crate) inquired: usize,
    pub(crate) setup: Setup,
    pub(crate) has_unresolved_seeds: bool,
}
