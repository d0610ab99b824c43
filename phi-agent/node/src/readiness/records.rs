//! When a failure in the record of another member counts.

use std::time::Duration;

use phi_core::Timestamp;

use super::delay::Delay;
use super::freshness::Freshness;
use crate::proto::{Ending, LATE_DATAGRAMS_WINDOW, Member, Node};

/// Returns the rule that keeps the services of `member` from counting as failed, if any does.
pub(crate) fn delay_of_record(member: &Member, node: &Node, now: Timestamp) -> Option<Delay> {
    let is_refused =
        node.records().is_embedded(member.id) && member.ending() == Some(Ending::Refused);
    if now < failures_count_from(node) {
        Some(Delay::NewMajority)
    } else if member.is_present() && may_be_gone(member, node) {
        Some(Delay::UnheardMember)
    } else if is_refused && !unsettled_for(member, now).is_zero() {
        Some(Delay::Refusal)
    } else {
        None
    }
}

/// Returns from when any such failure counts.
pub(crate) fn failures_count_from(node: &Node) -> Timestamp {
    // A new process can hold the majority before it has first counted the members.
    Freshness::records_count_from(node.judges_since().unwrap_or_else(|| node.started()))
}

/// A firewall that rejects datagrams looks like the end of a process. Returns how long the
/// witnesses may still need to hear `member`. They ignore its last words after a verdict.
pub(crate) fn unsettled_for(member: &Member, now: Timestamp) -> Duration {
    (LATE_DATAGRAMS_WINDOW + 2 * member.interval.get()).saturating_sub(member.lasted(now))
}

/// Returns whether a member that is listed as up may have gone while `node` was cut off.
pub(crate) fn may_be_gone(member: &Member, node: &Node) -> bool {
    // If all members were cut off, none has a verdict to tell. Only the long silence shows it.
    let last_sign = member.active_watch().and_then(|watch| watch.signs.true_last());
    let overdue_at = last_sign.map(|last| last + 2 * member.interval.get());
    let is_unheard = overdue_at.is_some() && overdue_at < node.judges_since();
    is_unheard || member.is_said_to_be_down()
}
