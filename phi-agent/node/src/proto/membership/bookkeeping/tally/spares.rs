//! Keeps this node from losing its majority when a partition cuts it off from all its neighbours.
//!
//! `web1` holds a majority only while it has a recent *proof* that more than half of the members
//! have answered. Without one, it must assume that it is on the smaller side of a partition. In a
//! large cluster, one member collects the proof, and the others pass it on.
//!
//! `db1` passes a proof to `web1`, and says how old it is. If `db1` was suspended meanwhile, that
//! age is too low. So `web1` takes the proof only if it has seen the clock of `db1` running since
//! before that proof. The heartbeats show it the clocks of four neighbours, and a partition can cut
//! it off from them all. In a large cluster, it would then be too late to read other clocks or to
//! collect a proof. So each node reads the clocks of a few more members, its *spares*, in advance.

use std::collections::BTreeMap;

use phi_core::Timestamp;

use super::line;
use super::proof::Terms;
use crate::ident::NodeId;
use crate::proto::send::{Transport, messages};
use crate::proto::table::{Table, rings};
use crate::proto::timing::Permille;

/// The spares of each node. Each one costs probes, but a node that loses all of them can lose its
/// majority. If half of the members are cut off, that happens to one node in 65,536.
const SPARES: usize = 16;

/// The time between two probes of a spare: 600 heartbeat intervals. Clocks drift, and after a long
/// time without a reading, the drift can hide a suspend. A shorter time would add traffic.
const CLOCK_PROBE_SPACING: Permille = Permille::new(600_000);

/// The time before the first probe of a spare: five intervals. A member that keeps going down and
/// up would otherwise draw probes in each interval, just when the cluster is busy with its news.
const FIRST_PROBE_DELAY: Permille = Permille::new(5_000);

/// The members that can pass a proof on and come first in this node's [`preference`], whatever the
/// order of their handshakes.
#[derive(Debug, Default)]
pub(crate) struct Spares {
    /// When each one gets its next probe, whose answer shows its clock.
    due_at: BTreeMap<NodeId, Timestamp>,
    /// Whether no member has changed since the choice, which takes a walk through the table.
    is_current: bool,
}

impl Spares {
    /// Records that `id` has come or gone, or has a new process with a new clock.
    pub(crate) fn on_change(&mut self, id: NodeId) {
        self.due_at.remove(&id);
        self.is_current = false;
    }

    /// Sends the probes that are due, but no more than `most`.
    pub(crate) fn probe(&mut self, most: usize, terms: Terms, table: &Table, net: &mut Transport) {
        // If this node is far behind, the answers would only add to the backlog.
        if terms.known <= net.cx.limit(line::MEMBERS_IN_LINE) || net.is_far_behind() {
            return;
        }
        if !self.is_current {
            let sources = table.iter().filter(|member| line::is_source(member, &net.cx));
            let mut ids: Vec<NodeId> = sources.map(|member| member.id).collect();
            ids.sort_by_cached_key(|id| preference(net.cx.me.id(), *id));
            let settled_at = terms.now + FIRST_PROBE_DELAY.of(terms.interval);
            let with_time = |id| (id, self.due_at.get(&id).copied().unwrap_or(settled_at));
            self.due_at = ids.into_iter().take(SPARES).map(with_time).collect();
            self.is_current = true;
        }
        let due = self.due_at.iter_mut().filter(|(_, due_at)| terms.now >= **due_at);
        for (id, due_at) in due.take(most) {
            *due_at = terms.now + CLOCK_PROBE_SPACING.of(terms.interval);
            messages::send_probe(*id, table, net);
        }
    }
}

/// Returns the rank of `other` in an order that is random, and different for each node `own`.
pub(super) fn preference(own: NodeId, other: NodeId) -> u64 {
    rings::hash(rings::hash(0, own), other)
}

#[cfg(test)]
mod tests {
    //! Goal: a member of a large cluster has its spares, and they cost almost no traffic.
    //!
    //! Method: one node has met all others, and none of them answers.

    use std::collections::BTreeSet;
    use std::time::Duration;

    use super::*;
    use crate::proto::fixture::{drain, layers_with_met, meet};
    use crate::proto::io::Change;
    use crate::proto::membership::{Membership, majority};
    use crate::wire::Message;

    /// Returns the members that are probed in the next beat.
    fn beat((members, net): &mut (Membership, Transport)) -> BTreeSet<NodeId> {
        net.cx.now = net.cx.now + Duration::from_secs(1);
        majority::on_beat(net.cx.me.config().identity.interval, members, net);
        majority::probe_spares(members, net);
        let subject = |message| {
            let Message::Probe(probe) = message else { panic!("{message:?}") };
            probe.subject
        };
        drain(net).0.into_iter().map(subject).collect()
    }

    /// Returns the members that are probed once the last change has settled.
    fn settle(node: &mut (Membership, Transport)) -> BTreeSet<NodeId> {
        assert!((0..5).all(|_| beat(node).is_empty()));
        beat(node)
    }

    #[test]
    fn a_spare_that_keeps_restarting_is_probed_only_once_it_has_settled() {
        let mut node = layers_with_met(400, 400);
        let restless = settle(&mut node).pop_first().unwrap();
        for _ in 0..20 {
            majority::on_met(restless, &mut node.0);
            assert!((0..4).all(|_| beat(&mut node).is_empty()));
        }
        majority::on_met(restless, &mut node.0);
        assert_eq!(settle(&mut node), BTreeSet::from([restless]));
    }

    #[test]
    fn the_same_spares_are_probed_every_ten_minutes() {
        let mut node = layers_with_met(400, 400);
        let spares = settle(&mut node);
        assert_eq!(spares.len(), SPARES);
        assert!((1..600).all(|_| beat(&mut node).is_empty()));
        assert_eq!(beat(&mut node), spares);
    }

    #[test]
    fn spares_that_are_gone_are_replaced() {
        for gone in [1, SPARES] {
            let mut node = layers_with_met(400, 400);
            let spares = settle(&mut node);
            for id in spares.iter().take(gone) {
                node.0.release(*id, Change::Forgotten, &mut node.1.cx);
            }
            let replacements = settle(&mut node);
            assert_eq!(replacements.len(), gone);
            assert!(replacements.is_disjoint(&spares));
        }
    }

    #[test]
    fn spares_do_not_depend_on_which_members_were_met_first() {
        let mut node = layers_with_met(400, 20);
        let mut probed = settle(&mut node);
        for id in node.0.iter().map(|member| member.id).skip(20).collect::<Vec<_>>() {
            meet(id, &mut node.0);
            majority::on_met(id, &mut node.0);
        }
        probed.extend(settle(&mut node));
        assert!(probed.is_superset(&settle(&mut layers_with_met(400, 400))));
    }

    #[test]
    fn none_are_probed_in_a_small_cluster_or_before_a_handshake() {
        for (size, met, probes) in [(15, 15, 0), (16, 16, 16), (400, 0, 0), (400, 3, 3)] {
            let mut node = layers_with_met(size, met);
            assert_eq!((0..500).map(|_| beat(&mut node).len()).sum::<usize>(), probes);
        }
    }
}
