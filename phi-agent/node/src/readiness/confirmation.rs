//! Confirms the loss of a host. The promise that a minority starts no failover rests on this file.
//!
//! The smaller side of a partition keeps its majority for up to a lease, and loses hosts meanwhile.
//! Bad news cannot tell it so in time, because the members beyond the cut may have no observer on
//! this side. So a verdict needs good news instead:
//!
//! 1. **A proof of the majority that is newer than the verdict.** A cut precedes each verdict that
//!    it causes, and no answer crosses it. So a minority never has such a proof.
//! 2. **For *failed*, one more round of checks after that proof has arrived.** When a cut heals,
//!    the proof comes at once, but the witnesses take their results back only at their next check.
//!
//! No earlier date will do. The agent may have been absent before the cut, and two witnesses may
//! have had broken links. An answer about several instances needs this for each lost host.

use std::time::Duration;

use phi_core::Timestamp;

use super::delay::Delay;
use crate::ident::NodeId;
use crate::proto::{Node, Safeguard, recheck_spacing};

/// The time for the answer to a check, and for the witness's record to arrive here.
const NEWS: Duration = Duration::from_millis(100);

/// A verdict about a lost host.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Loss {
    pub(crate) subject: NodeId,
    pub(crate) since: Timestamp,
}

/// Returns whether a program may act on an answer that rests on the verdict `found`.
pub(super) fn confirm(
    found: Loss,
    is_failed: bool,
    node: &Node,
    now: Timestamp,
) -> Result<(), Delay> {
    let safeguards = node.config().safeguards;
    if !safeguards.has(Safeguard::FreshProof) {
        return Ok(());
    }
    let arrived = node.proved_since_at(found.since).ok_or(Delay::FreshProof)?;
    if !is_failed || !safeguards.has(Safeguard::Recheck) {
        return Ok(());
    }
    // Witnesses check a host at its own interval.
    let subject = node.member(found.subject);
    let own_interval = node.config().identity.interval;
    let interval = subject.map_or(own_interval, |subject| subject.interval);
    if now >= arrived + recheck_spacing(interval) + NEWS { Ok(()) } else { Err(Delay::Recheck) }
}
