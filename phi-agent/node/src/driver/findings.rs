//! What a [`Handle`](super::Handle) gets of the findings.

use std::sync::Arc;

use phi_core::Timestamp;
use tokio::sync::broadcast;

use crate::findings::{Board, Finding, FindingEvent};

/// The findings that begin or end from now on.
pub type FindingEvents = broadcast::Receiver<Arc<FindingEvent>>;

/// All findings at one instant.
#[derive(Debug)]
pub struct FindingSnapshot {
    /// The instant.
    pub as_of: Timestamp,
    /// The current ones first.
    pub findings: Vec<Finding>,
    /// The newest events, the oldest first.
    pub history: Vec<Arc<FindingEvent>>,
}

impl FindingSnapshot {
    pub(super) fn of(board: &Board, as_of: Timestamp) -> Self {
        let history = board.log.events().iter().cloned().collect();
        Self { as_of, findings: board.findings().to_vec(), history }
    }
}

pub(super) fn log(finding: &Finding) {
    let (kind, subject) = (finding.kind.as_str(), finding.subject.to_string());
    if finding.is_over {
        log!(info, kind, subject, "Finding is over");
    } else {
        log!(warn, kind, subject, "Finding; run `phi` for details");
    }
}
