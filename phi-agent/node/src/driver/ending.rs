//! How an agent ends: silently after a panic, and otherwise with a good-bye that others believe.

use std::time::Duration;

use phi_core::Timestamp;
use tokio::task::AbortHandle;

use crate::proto::{Node, Reading};

/// The time in which a restarted agent gets its first table, …
const REJOIN: Duration = Duration::from_millis(250);
/// … and the longest that a good-bye waits for the handshakes, from the start on.
const MEETING_MAX: Duration = Duration::from_secs(1);
/// The longest that it waits for a neighbour to learn of the maintenance.
const NOTICE_MAX: Duration = Duration::from_millis(1_500);

/// Ends the agent without a good-bye if a panic drops this. The others then report it as down.
#[derive(Debug)]
pub(super) struct AbortOnPanic(pub(super) AbortHandle);

impl Drop for AbortOnPanic {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.abort();
        }
    }
}

/// A good-bye that was ordered and has not begun.
#[derive(Clone, Copy, Debug)]
pub(super) struct GoodBye {
    pub(super) back_within: Option<Duration>,
    /// When the node began to tell the members that this is maintenance.
    pub(super) announced: Option<Timestamp>,
}

impl GoodBye {
    /// Returns when it may begin. A node that leaves sends no more records.
    pub(super) fn due_at(self, node: &Node) -> Timestamp {
        let unheard = self.announced.filter(|_| !node.records().is_none_or(Reading::is_delivered));
        good_bye_at(node).max(unheard.map_or(Timestamp::ORIGIN, |at| at.saturating_add(NOTICE_MAX)))
    }
}

/// Returns when `node` may say good-bye. A member that knows only its last process would reject
/// that, and a node that leaves does no more handshakes.
fn good_bye_at(node: &Node) -> Timestamp {
    let is_meeting = node.members().any(|member| member.is_present() && !member.is_met());
    let has_restarted = node.incarnation().start > 1;
    let is_looking =
        has_restarted && node.members().next().is_none() && node.stats().datagrams_sent > 0;
    node.started().saturating_add(match (is_meeting || is_looking, has_restarted) {
        (true, _) => MEETING_MAX,
        (false, true) => REJOIN,
        (false, false) => Duration::ZERO,
    })
}
