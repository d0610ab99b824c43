//! What each kind of answer needs.
//!
//! A wrong verdict starts a failover, so verdicts need a majority. A list needs none, because the
//! clients in a minority must still route. But it must not be too short.

use phi_core::Timestamp;

use super::catch_up::{CatchUp, Stale, awaits_disk};
use super::confirmation::{Loss, confirm};
use super::delay::Delay;
use super::freshness::Freshness;
use super::unheard::Unheard;
use crate::ident::NodeId;
use crate::proto::Node;

/// The intervals in which a node finds all members again after a partition.
const PARTITION: u32 = 5;

/// An agent at one moment. Some facts take a walk through the table, so each is computed on demand.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Readiness<'a> {
    pub(crate) node: &'a Node,
    pub(super) freshness: &'a Freshness,
    pub(super) catch_up: &'a CatchUp,
    pub(super) unheard: &'a Unheard,
    pub(crate) now: Timestamp,
}

/// The questions.
impl Readiness<'_> {
    /// Returns whether programs can route by the levels and lists.
    pub(crate) fn for_lists(self) -> Result<(), Stale> {
        match self.is_behind() {
            Some(start_or_cut) => Err(start_or_cut),
            None if self.has_stalled() || self.has_slept() => Err(Stale::Stalled),
            None => Ok(()),
        }
    }

    /// Returns whether they can also route to the member `id`, if a list has it.
    pub(crate) fn for_target(self, id: NodeId) -> bool {
        !self.unheard.contains(id, self.node, self.now)
    }

    /// Returns whether the agent can give a verdict, which perhaps `needs_records`.
    pub(crate) fn for_verdicts(self, needs_records: bool) -> Result<(), Delay> {
        if !self.had_majority_at_last_reading() {
            Err(Delay::Minority)
        } else if self.has_stalled() {
            Err(Delay::Stall)
        } else if self.has_slept() {
            Err(Delay::Suspend)
        } else if needs_records && !self.has_records() {
            Err(Delay::Records)
        } else {
            Ok(())
        }
    }

    /// Returns whether the agent can say that it holds the majority. Neither a stall nor a short
    /// cut-off makes a proof wrong, but a suspend may have hidden its age.
    pub(crate) fn for_majority(self) -> bool {
        self.node.majority().is_held() && !self.has_slept()
    }

    /// Returns whether the agent knows the services of the members that run. The records arrive a
    /// moment after the majority, so that alone would let an empty list pass.
    pub(crate) fn for_services(self) -> bool {
        // A node that is alone has nothing to wait for, not even its first look for neighbours.
        self.may_judge() && (self.is_alone() || self.has_records())
    }

    /// Returns `current` of the API, which must not contradict a list that is still starting.
    pub(crate) fn for_clients(self) -> bool {
        self.for_services()
            && self.is_behind() != Some(Stale::Starting)
            && !awaits_disk(self.node, self.now)
    }

    /// Returns whether a `Cluster` knows the members for which `joined` must wait.
    pub(crate) fn for_joining(self) -> bool {
        self.node.knows_members()
    }

    /// Returns the rule that holds back an answer which rests on these `losses`, and since when.
    pub(crate) fn for_losses(
        self,
        losses: &[Loss],
        is_failed: bool,
    ) -> Result<(), (Delay, Timestamp)> {
        let Self { node, freshness, now, .. } = self;
        let to_settle = node.config().identity.interval.get() * PARTITION;
        if losses.iter().any(|loss| !freshness.is_loss_current(loss.since, to_settle, now)) {
            return Err((Delay::HealingPartition, now));
        }
        let delay_of =
            |loss: &Loss| Some((confirm(*loss, is_failed, node, now).err()?, loss.since));
        // The engine asks for a proof from that time on, which covers the older losses too.
        losses.iter().filter_map(delay_of).max_by_key(|(_, since)| *since).map_or(Ok(()), Err)
    }

    /// Returns since when the agent's view of the cluster can be trusted.
    pub(crate) const fn view_since(self) -> Timestamp {
        self.freshness.view_since()
    }
}

/// The facts.
impl Readiness<'_> {
    /// Returns the start or the cut after which the agent has not caught up.
    fn is_behind(self) -> Option<Stale> {
        self.catch_up.cause(self.node, self.now)
    }

    /// Returns whether it holds the majority, and is not even briefly cut off.
    fn may_judge(self) -> bool {
        self.node.may_judge()
    }

    /// Verdicts come from the board, which reads all services again when the majority changes.
    const fn had_majority_at_last_reading(self) -> bool {
        self.freshness.has_majority()
    }

    fn has_records(self) -> bool {
        self.node.records().is_synced() && self.freshness.are_records_current(self.now)
    }

    /// Returns whether it has just come out of a stall, or out of a long suspend.
    fn has_stalled(self) -> bool {
        self.now < self.freshness.view_since()
    }

    /// Returns whether it has just come out of a suspend, or its wall clock has stepped.
    fn has_slept(self) -> bool {
        self.freshness.is_paused(self.now)
    }

    fn is_alone(self) -> bool {
        self.node.members().next().is_none()
    }
}
