//! Follows the levels of suspicion for the users of a `Cluster`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::{Member, Node, Suspicion};

/// While a level rises, it is reported so many times in an interval.
const REPORTS_PER_INTERVAL: u32 = 10;

/// Returns the time between two reports of a level that rises.
pub(crate) fn level_step(node: &Node) -> Duration {
    node.config().identity.interval.get() / REPORTS_PER_INTERVAL
}

/// The levels at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Levels {
    /// The members whose level is above 0, without those that are absent.
    pub(crate) raised: BTreeMap<NodeId, Suspicion>,
    /// The present members that rest on one source. No list has them, whatever their level is.
    pub(crate) single_source: BTreeSet<NodeId>,
    /// Whether a program can route by them.
    pub(crate) is_current: bool,
}

#[derive(Debug)]
pub(crate) struct LevelWatch {
    reported: Levels,
    /// The generation of the node that `reported` shows.
    generation: Option<u64>,
    due_at: Timestamp,
}

impl LevelWatch {
    pub(crate) fn new() -> Self {
        Self { reported: Levels::default(), generation: None, due_at: Timestamp::MAX }
    }

    /// Returns when time alone can next change a level.
    pub(crate) const fn due_at(&self) -> Timestamp {
        self.due_at
    }

    /// Returns the levels, if they differ. `changed` has the members with events since last time.
    pub(crate) fn update(
        &mut self,
        node: &Node,
        changed: &BTreeSet<NodeId>,
        is_current: bool,
        now: Timestamp,
    ) -> Option<Levels> {
        let generation = Some(node.generation());
        let is_same = self.generation == generation && self.reported.is_current == is_current;
        if is_same && now < self.due_at {
            return None;
        }
        self.generation = generation;
        let pause = level_step(node);
        let is_rising = node.warned(now).next().is_some();
        self.due_at = if is_rising { now + pause } else { Timestamp::MAX };
        // Only a warning or an event raises a level.
        let ids = self.reported.raised.keys().chain(changed).copied().chain(node.warned(now));
        let raised = raised_among(ids.filter_map(|id| node.member(id)), node, now);
        debug_assert_eq!(raised, raised_among(node.members(), node, now));
        let members = self.reported.single_source.union(changed).filter_map(|id| node.member(*id));
        let members = members.filter(|member| member.is_present() && member.is_unroutable());
        let single_source = members.map(|member| member.id).collect();
        let levels = Levels { raised, single_source, is_current };
        if levels == self.reported {
            return None;
        }
        self.reported = levels.clone();
        Some(levels)
    }
}

fn raised_among<'a>(
    members: impl Iterator<Item = &'a Member>,
    node: &Node,
    now: Timestamp,
) -> BTreeMap<NodeId, Suspicion> {
    let present = members.filter(|member| member.state.liveness.is_present());
    let levels = present.map(|member| (member.id, node.suspicion(member.id, now)));
    levels.filter(|(_, level)| *level > Suspicion::NONE).collect()
}
