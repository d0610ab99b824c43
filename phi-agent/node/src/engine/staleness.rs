//! Can a program route by what this agent sees? If not, its list may be too short only because of
//! this agent's own trouble, and the program had better keep the list that it has.

use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::{Node, Standing, Suspicion};

/// While members come and go, no neighbour may ever know exactly the same ones. An agent that has
/// been connected for so many intervals has caught up all the same.
const CATCH_UP_MAX: u32 = 10;
/// An agent that has met nobody after so many intervals is not starting any more, but cut off.
const START_MAX: u32 = 5;

/// Why an agent's levels and lists may be wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Stale {
    /// It does not know all members and services yet.
    Starting,
    /// It did not run for a second or more, and may have missed news.
    Stalled,
    /// It reaches no other member, or has not caught up since it does again.
    CutOff,
}

impl Stale {
    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Starting => "starting",
            Self::Stalled => "stalled",
            Self::CutOff => "cut-off",
        }
    }
}

/// Remembers a start or a cut until the agent has caught up.
#[derive(Debug)]
pub(super) struct Staleness {
    cause: Option<Stale>,
    /// When the agent was last cut off, or has started.
    cut_at: Timestamp,
}

impl Staleness {
    pub(super) const fn new(now: Timestamp) -> Self {
        Self { cause: Some(Stale::Starting), cut_at: now }
    }

    /// Returns why the view of `node` is stale, if it is.
    pub(super) fn cause(&self, node: &Node, now: Timestamp) -> Option<Stale> {
        let intervals = |count: u32| node.config().identity.interval.get() * count;
        if is_cut_off(node, now) {
            let age = Duration::from(now.saturating_since(node.started()));
            let is_starting = self.cause == Some(Stale::Starting) && age < intervals(START_MAX);
            return Some(if is_starting { Stale::Starting } else { Stale::CutOff });
        }
        let is_overdue = now >= self.cut_at.saturating_add(intervals(CATCH_UP_MAX));
        self.cause.filter(|_| !is_overdue && !has_caught_up(node))
    }

    pub(super) fn update(&mut self, node: &Node, now: Timestamp) {
        self.cause = self.cause(node, now);
        if self.cause.is_some() && is_cut_off(node, now) {
            self.cut_at = now;
        }
    }
}

fn is_cut_off(node: &Node, now: Timestamp) -> bool {
    if node.standing().0 != Standing::Connected {
        return true;
    }
    // The protocol lets the last two members judge each other, because neither can tell which one
    // is cut off. Only for a pair is that as good as any answer.
    node.present_count() < 2 && node.majority().known > 2 && {
        let mut levels = node.members().map(|member| node.suspicion(member.id, now));
        levels.all(|level| level > Suspicion::NONE)
    }
}

fn has_caught_up(node: &Node) -> bool {
    // A lone agent, and the survivor of a pair, have nobody to ask.
    if node.present_count() == 0 {
        return true;
    }
    // An instance stays usable while its agent is away, so the absent members matter too.
    let has_records = node.records().is_some_and(|it| it.is_synced() && !it.seeks_absent());
    node.is_steady() && node.has_agreed() && has_records
}
