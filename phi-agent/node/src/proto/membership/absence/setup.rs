//! A host may move to another cluster, and take its state directory along. So a node saves its
//! setup together with the members, and the next process compares it with its own.

use std::collections::{BTreeMap, BTreeSet};

use crate::ident::{KeyId, Name, NodeId};
use crate::proto::context::Context;
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::wire::Presence;

/// The settings that decide which cluster a node joins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Setup {
    pub(crate) cluster: Name,
    pub(crate) keys: BTreeSet<KeyId>,
    /// The seeds as the operator wrote them. The addresses of a name change without a move.
    pub(crate) seeds: BTreeSet<String>,
}

impl Setup {
    pub(crate) fn new(seeds: BTreeSet<String>, cx: &Context) -> Self {
        let keys = cx.outbox.sealer().ring().ids().collect();
        Self { cluster: cx.me.config().cluster.clone(), keys, seeds }
    }

    pub(crate) fn differs_beyond_keys(&self, other: &Self) -> bool {
        self.cluster != other.cluster || self.seeds != other.seeds
    }

    /// Returns whether nodes with these two setups can become members of one cluster.
    pub(crate) fn fits(&self, other: &Self) -> bool {
        self.cluster == other.cluster && !self.keys.is_disjoint(&other.keys)
    }
}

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
        Self { earlier, starts: remembered.map(|it| (it.id, it.incarnation.start)).collect() }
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

    /// Returns whether this node has found no member yet, or mostly members that are new to it.
    pub(crate) fn is_likely(&self, table: &Table) -> bool {
        let remembered = table.iter().filter(|member| self.remembers(member.id)).count();
        remembered == 0 || 2 * remembered < table.len()
    }

    /// Returns whether members that are new to this node hold a majority of the table. This node
    /// does not count itself, so forgetting the others gives no majority that was not there before.
    ///
    /// The `inquired` members are down according to the new cluster, and not in the table yet.
    pub(crate) fn has_new_majority(&self, table: &Table, inquired: usize) -> bool {
        let is_new_and_up =
            |it: &&Member| it.state.liveness == Liveness::Up && !self.remembers(it.id);
        let known = table.len() - table.count(Liveness::Left) + inquired;
        2 * table.iter().filter(is_new_and_up).count() > known
    }
}
