//! How a member gets its tenure back: it catches up with the others before it acts again.

use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::Node;
use crate::readiness::catch_up::CATCH_UP_MAX;

/// The time between two questions for the digests. An old datagram can end a comparison too early.
const ASK_AGAIN: Duration = Duration::from_millis(250);

#[derive(Debug, Default)]
pub(super) struct Admission {
    phase: Phase,
    has_been_held: bool,
    /// The time that the members beyond its neighbours get to catch up with this member.
    head_start: Duration,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Lost,
    /// The member may have its tenure again, but it or the others may have missed values.
    CatchingUp {
        since: Timestamp,
        ask_at: Timestamp,
    },
    /// Its neighbours have its record, which is on its way to the others.
    Announcing {
        until: Timestamp,
    },
    Held,
}

/// What an admission depends on.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct Facts {
    pub(super) is_eligible: bool,
    /// Whether the member must catch up again.
    pub(super) is_interrupted: bool,
    pub(super) has_list: bool,
}

impl Admission {
    pub(super) const fn set_head_start(&mut self, time: Duration) {
        self.head_start = time;
    }

    pub(super) fn is_held(&self) -> bool {
        self.phase == Phase::Held
    }

    pub(super) const fn has_been_held(&self) -> bool {
        self.has_been_held
    }

    /// Returns when a question is due, or time alone gives the member its tenure.
    pub(super) const fn due_at(&self) -> Timestamp {
        match self.phase {
            Phase::CatchingUp { ask_at, .. } => ask_at,
            Phase::Announcing { until } => until,
            Phase::Lost | Phase::Held => Timestamp::MAX,
        }
    }

    /// Returns whether the node must ask its neighbours for their digests now.
    pub(super) fn take_question(&mut self, now: Timestamp) -> bool {
        let Phase::CatchingUp { ask_at, .. } = &mut self.phase else { return false };
        let is_due = now >= *ask_at;
        if is_due {
            *ask_at = now + ASK_AGAIN;
        }
        is_due
    }

    pub(super) fn update(&mut self, facts: Facts, node: &Node, now: Timestamp) {
        let has_caught_up = |since| {
            node.records().have_all_agreed_since(since)
                || now >= since + node.config().identity.interval.get() * CATCH_UP_MAX
        };
        self.phase = match self.phase {
            _ if !facts.is_eligible => Phase::Lost,
            phase if phase == Phase::Lost || facts.is_interrupted => {
                Phase::CatchingUp { since: now, ask_at: now }
            }
            Phase::CatchingUp { since, .. } if facts.has_list && has_caught_up(since) => {
                Phase::Announcing { until: now + self.head_start }
            }
            Phase::Lost | Phase::CatchingUp { .. } | Phase::Announcing { .. } | Phase::Held => {
                self.phase
            }
        };
        if matches!(self.phase, Phase::Announcing { until } if now >= until) {
            self.phase = Phase::Held;
            self.has_been_held = true;
        }
    }
}
