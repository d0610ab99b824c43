//! The one answer to "is this agent up to date?".
//!
//! A wrong verdict starts a failover, so verdicts need a majority. A list needs none, because the
//! clients in a minority must still route. But it must not be too short.

use phi_core::Timestamp;

use super::catch_up::{CatchUp, Stale, awaits_disk};
use super::freshness::{Basis, Freshness};
use super::ground::Ground;
use super::unheard::Unheard;
use crate::ident::NodeId;
use crate::proto::Node;

/// An agent at one moment. Some facts take a walk through the table, so each is computed on demand.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Readiness<'a> {
    pub(super) node: &'a Node,
    pub(super) freshness: &'a Freshness,
    pub(super) catch_up: &'a CatchUp,
    pub(super) unheard: &'a Unheard,
    pub(super) now: Timestamp,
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
    pub(super) fn for_verdicts(self, needs_records: bool) -> Result<(), Ground> {
        if !self.had_majority_at_last_reading() {
            Err(Ground::Minority)
        } else if self.has_stalled() {
            Err(Ground::CatchingUp)
        } else if self.has_slept() {
            Err(Ground::Paused)
        } else if needs_records && !self.has_records() {
            Err(Ground::CatchingUp)
        } else {
            Ok(())
        }
    }

    /// Returns whether the agent can say that it holds the majority. Neither a stall nor a short
    /// cut-off makes a proof wrong, but a suspend may have hidden its age.
    pub(super) fn for_majority(self) -> bool {
        self.node.majority().is_held() && !self.has_slept()
    }

    /// Returns whether the agent knows the services of the members that run. The records arrive a
    /// moment after the majority, so that alone would let an empty list pass.
    pub(super) fn for_services(self) -> bool {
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

    /// Returns from when a failure in the record of another member counts.
    pub(super) fn for_failures_from(node: &Node) -> Timestamp {
        // A new process can hold the majority before it has first counted the members.
        Freshness::records_count_from(node.judges_since().unwrap_or_else(|| node.started()))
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
        self.node.records().is_synced() && self.freshness.is_current(Basis::Records, self.now)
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
