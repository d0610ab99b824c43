//! The members that can pass a proof on to this node if its neighbours cannot.
//!
//! A node takes over a proof only if it has seen the sender's clock since before that proof. The
//! heartbeats show it the clocks of four neighbours, and a partition can cut it off from them all.
//! In a large cluster, it would then be too late to read other clocks or to collect a proof. So
//! each node reads a few more clocks in advance.

use std::collections::BTreeMap;

use phi_core::Timestamp;

use super::poll::needs_turn;
use super::proof::Terms;
use crate::ident::NodeId;
use crate::proto::send::{Transport, messages};
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::proto::timing::Permille;

/// If half of the members are cut off, one node in 65,536 loses all its spares.
const SPARES: usize = 16;

/// Between two probes of a spare. Its clock drifts, and starts again when its agent restarts.
const SPACING: Permille = Permille::new(600_000);

/// Some members that are drawn at random, and kept while they are up.
#[derive(Debug, Default)]
pub(crate) struct Spares {
    /// When each one gets its next probe, whose answer shows its clock.
    due_at: BTreeMap<NodeId, Timestamp>,
}

impl Spares {
    /// Replaces the spares that are gone, and sends the probes that are due.
    pub(crate) fn on_beat(&mut self, terms: Terms, table: &Table, net: &mut Transport) {
        // If this node is far behind, the answers would only add to the backlog.
        if !needs_turn(terms, &net.cx) || net.is_far_behind() {
            return;
        }
        self.due_at.retain(|id, _| table.get(*id).is_some_and(can_be_spare));
        while self.due_at.len() < SPARES {
            let is_new = |it: &Member| can_be_spare(it) && !self.due_at.contains_key(&it.id);
            // Early in an upgrade, only a few members pass proofs on.
            let Some(id) = table.draw(1, &mut net.cx.rng, is_new).pop() else { break };
            self.due_at.insert(id, terms.now);
        }
        for (id, due_at) in &mut self.due_at {
            if terms.now >= *due_at {
                *due_at = terms.now + SPACING.of(terms.interval);
                messages::send_probe(*id, table, net);
            }
        }
    }
}

fn can_be_spare(member: &Member) -> bool {
    member.state.liveness == Liveness::Up && member.passes_proofs()
}

#[cfg(test)]
mod tests {
    //! Goal: a member of a large cluster has its spares, and they cost almost no traffic.
    //!
    //! Method: one node has met all others, and none of them answers.

    use std::collections::BTreeSet;
    use std::time::Duration;

    use super::*;
    use crate::proto::fixture::{drain, layers};
    use crate::proto::io::Change;
    use crate::proto::membership::{Membership, majority};
    use crate::wire::Message;

    /// Returns a member of `size`. So many others are `upgraded`, and pass proofs on.
    fn member(size: u16, upgraded: usize) -> (Membership, Transport) {
        let (mut members, mut net) = layers(size);
        let ids: Vec<NodeId> = members.iter().map(|member| member.id).take(upgraded).collect();
        for id in ids {
            *members.get_mut(id).unwrap().offers_proofs_mut() = true;
        }
        drain(&mut net);
        (members, net)
    }

    /// Returns the members that are probed in the next beat.
    fn beat((members, net): &mut (Membership, Transport)) -> BTreeSet<NodeId> {
        net.cx.now = net.cx.now + Duration::from_secs(1);
        majority::probe_spares(members, net);
        let subject = |message| {
            let Message::Probe(probe) = message else { panic!("{message:?}") };
            probe.subject
        };
        drain(net).0.into_iter().map(subject).collect()
    }

    #[test]
    fn the_same_spares_are_probed_every_ten_minutes() {
        let mut node = member(400, 400);
        let spares = beat(&mut node);
        assert_eq!(spares.len(), SPARES);
        assert!((1..600).all(|_| beat(&mut node).is_empty()));
        assert_eq!(beat(&mut node), spares);
    }

    #[test]
    fn spares_that_are_gone_are_replaced() {
        for gone in [1, SPARES] {
            let mut node = member(400, 400);
            let spares = beat(&mut node);
            for id in spares.iter().take(gone) {
                node.0.release(*id, Change::Forgotten, &mut node.1.cx);
            }
            let replacements = beat(&mut node);
            assert_eq!(replacements.len(), gone);
            assert!(replacements.is_disjoint(&spares));
        }
    }

    #[test]
    fn none_are_probed_in_a_small_cluster_or_among_older_agents() {
        for (size, upgraded, probes) in [(200, 200, 0), (400, 0, 0), (400, 3, 3)] {
            let mut node = member(size, upgraded);
            assert_eq!((0..500).map(|_| beat(&mut node).len()).sum::<usize>(), probes);
        }
    }
}
