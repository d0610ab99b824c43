//! When an agent leaves gracefully: not before the others will believe it, and not for long.
//!
//! ```text
//! order ── last record, ≤ 1.5 s ── leave, ≤ 0.6 s ── if unconfirmed: until 6 s after the order
//! ```

use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::{Deadlines, Node};

/// The time in which a restarted agent gets its first table, …
const REJOIN: Duration = Duration::from_millis(250);
/// … and the longest that a graceful leave waits for the handshakes, from the start on.
const MEETING_MAX: Duration = Duration::from_secs(1);
/// The longest that it waits for a neighbour to learn of its maintenance, services or values.
const NOTICE_MAX: Duration = Duration::from_millis(1_500);
/// The longest time that the leave itself may take. At the default interval, the node repeats its
/// leave message for half a second. With longer intervals it would take longer than users want to
/// wait.
const LEAVE_MAX: Duration = Duration::from_millis(600);
/// The longest that an agent waits for a confirmation. That outlasts a cut of 5 s, and ends well
/// before the 10 s after which `docker stop` kills it.
const CONFIRMATION_MAX: Duration = Duration::from_secs(6);

#[derive(Debug, Default)]
pub(super) struct GracefulLeave {
    /// Only the `phi` program sets this. Other programs rely on the shorter time limits.
    waits_for_confirmation: bool,
    phase: Phase,
}

#[derive(Clone, Copy, Debug, Default)]
enum Phase {
    #[default]
    NotOrdered,
    /// It was ordered, and waits for its last record to go out.
    Waiting { back_within: Option<Duration>, notice_until: Timestamp },
    /// The node is saying it.
    Begun { at: Timestamp },
}

/// What the engine must do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Announce { back_within: Option<Duration> },
    Stop,
}

impl GracefulLeave {
    pub(super) const fn is_ordered(&self) -> bool {
        !matches!(self.phase, Phase::NotOrdered)
    }

    /// Returns whether the last record is written, so that no member learns of any further change.
    pub(super) const fn has_begun(&self) -> bool {
        matches!(self.phase, Phase::Begun { .. })
    }

    /// Returns whether the agent would have ended by now, if any member had answered.
    pub(super) fn is_overdue(&self, now: Timestamp) -> bool {
        matches!(self.phase, Phase::Begun { at } if now > at + LEAVE_MAX)
    }

    pub(super) const fn waits_for_confirmation(&self) -> bool {
        self.waits_for_confirmation
    }

    /// Lets a later order wait until a member has confirmed it.
    pub(super) const fn require_confirmation(&mut self) {
        self.waits_for_confirmation = true;
    }

    /// Begins a graceful leave. Only the first order counts.
    pub(super) fn order(
        &mut self,
        back_within: Option<Duration>,
        is_maintenance: bool,
        node: &mut Node,
        now: Timestamp,
    ) {
        if self.is_ordered() {
            return;
        }
        if is_maintenance {
            node.edit_record(now).in_maintenance = true;
        }
        // The graceful leave spreads faster than values. With this mark, others know whether to
        // wait.
        let has_values = node.records().draft().values.is_some();
        if has_values {
            node.edit_record(now).is_last = true;
        }
        // Without its last record, the others would take a planned end for a crash.
        let has_services = !node.records().draft().services.is_empty();
        // A record without any of these can still be news: it may withdraw the last service.
        let needs_notice =
            is_maintenance || has_values || has_services || self.waits_for_confirmation;
        let notice_until = if needs_notice { now + NOTICE_MAX } else { now };
        self.phase = Phase::Waiting { back_within, notice_until };

        if self.waits_for_confirmation {
            node.await_confirmation(Deadlines {
                with_members: now + CONFIRMATION_MAX,
                with_remembered: node.started() + CONFIRMATION_MAX,
            });
            // The margins of a failover allow for a usual stop, and not for this wait.
            node.resign(now + LEAVE_MAX);
        } else {
            node.await_confirmation(no_wait(now));
        }
    }

    /// Ends the waits for the other members. The node still announces its leave.
    pub(super) fn stop_waiting(&mut self, node: &mut Node, now: Timestamp) {
        if let Phase::Waiting { notice_until, .. } = &mut self.phase {
            *notice_until = now;
        }
        if self.is_ordered() {
            node.await_confirmation(no_wait(now));
        }
    }

    /// Returns when the next step is due.
    pub(super) fn due_at(&self, node: &Node) -> Timestamp {
        match self.phase {
            Phase::NotOrdered => Timestamp::MAX,
            // A node that leaves writes no more records, and its neighbours should read the last
            // one before they see it go.
            Phase::Waiting { notice_until, .. } if !node.records().is_delivered() => {
                believed_from(node).max(notice_until)
            }
            Phase::Waiting { .. } => believed_from(node),
            Phase::Begun { at } => node.confirmation_deadline().max(at + LEAVE_MAX),
        }
    }

    /// Returns the next step, if it is due.
    pub(super) fn take_step(&mut self, node: &Node, now: Timestamp) -> Option<Step> {
        if now < self.due_at(node) {
            return None;
        }
        match self.phase {
            Phase::NotOrdered => None,
            Phase::Waiting { back_within, .. } => {
                self.phase = Phase::Begun { at: now };
                Some(Step::Announce { back_within })
            }
            Phase::Begun { .. } => Some(Step::Stop),
        }
    }
}

const fn no_wait(now: Timestamp) -> Deadlines {
    Deadlines { with_members: now, with_remembered: now }
}

/// Returns when `node` may announce its leave. A member that knows only its last process would
/// reject that, and a node that leaves does no more handshakes once a member has confirmed.
fn believed_from(node: &Node) -> Timestamp {
    let is_meeting = node.members().any(|member| member.is_present() && !member.is_met());
    let has_restarted = node.incarnation().start > 1;
    // It knows no member yet, but has sent hellos: an answer may be on its way.
    let is_looking =
        has_restarted && node.members().next().is_none() && node.stats().datagrams_sent > 0;
    node.started().saturating_add(match (is_meeting || is_looking, has_restarted) {
        (true, _) => MEETING_MAX,
        (false, true) => REJOIN,
        (false, false) => Duration::ZERO,
    })
}
