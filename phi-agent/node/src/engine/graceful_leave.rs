//! When an agent leaves gracefully: not before the others will believe it, and not for long.

use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::Node;

/// The time in which a restarted agent gets its first table, …
const REJOIN: Duration = Duration::from_millis(250);
/// … and the longest that a graceful leave waits for the handshakes, from the start on.
const MEETING_MAX: Duration = Duration::from_secs(1);
/// The longest that it waits for a neighbour to learn of its maintenance, services or values.
const NOTICE_MAX: Duration = Duration::from_millis(1_500);
/// The longest time that a graceful leave may take. At the default interval, the node repeats its
/// leave message for half a second. With longer intervals it would take longer than users want to
/// wait.
const LEAVE_MAX: Duration = Duration::from_millis(600);

#[derive(Clone, Copy, Debug)]
pub(super) enum GracefulLeave {
    NotOrdered,
    /// It was ordered. If it is maintenance, or if the node has services or values, it has
    /// `announced` them in its record.
    Waiting {
        back_within: Option<Duration>,
        announced: Option<Timestamp>,
    },
    /// The node is saying it. The agent ends in time even if no member confirms it.
    Begun {
        at: Timestamp,
    },
}

impl GracefulLeave {
    pub(super) fn order(
        &mut self,
        back_within: Option<Duration>,
        is_maintenance: bool,
        node: &mut Node,
        now: Timestamp,
    ) {
        if matches!(self, Self::NotOrdered) {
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
            let announced = (is_maintenance || has_values || has_services).then_some(now);
            *self = Self::Waiting { back_within, announced };
        }
    }

    /// Returns when the next step is due.
    pub(super) fn due_at(self, node: &Node) -> Timestamp {
        match self {
            Self::NotOrdered => Timestamp::MAX,
            // A node that leaves sends no more records, so the announcement must be out before.
            Self::Waiting { announced: Some(at), .. } if !node.records().is_delivered() => {
                believed_from(node).max(at + NOTICE_MAX)
            }
            Self::Waiting { .. } => believed_from(node),
            Self::Begun { at } => at + LEAVE_MAX,
        }
    }
}

/// Returns when `node` may announce its leave. A member that knows only its last process would
/// reject that, and a node that leaves does no more handshakes.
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
