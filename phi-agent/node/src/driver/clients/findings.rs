//! What a [`Handle`](crate::driver::Handle) gets of the findings.

use std::sync::Arc;

use phi_core::Timestamp;
use tokio::sync::broadcast;

use crate::engine::Engine;
use crate::findings::{Direction, Finding, FindingEvent, Kind};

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
    pub(crate) fn of(engine: &Engine, as_of: Timestamp) -> Self {
        let history = engine.findings().log.events().iter().cloned().collect();
        Self { as_of, findings: engine.all_findings(), history }
    }
}

/// Logs the beginning or the end of a finding, with enough to understand it the next morning.
pub(crate) fn log(finding: &Finding) {
    let (kind, subject) = (finding.kind.as_str(), finding.subject.to_string());
    let number = f64::from(finding.amount);
    let (bad, of) = finding.share;
    let amount = match finding.kind {
        Kind::Lossy => format!("{:.1} % on {bad} of {of} links", number / 10.0),
        Kind::Slow => format!("{:.1} s on {bad} of {of} links", number / 1e3),
        Kind::Cut => format!("{bad} of {of} links"),
        Kind::Stalling => format!("{:.1} s", number / 1e3),
        Kind::Flapping => format!("{number} failures"),
        Kind::Lost => format!("{bad} of {of} members"),
    };
    let direction = finding.direction.map(Direction::as_str);
    if finding.is_over {
        let lasted_s = finding.lasted.as_secs();
        log!(info, kind, subject, amount, direction, lasted_s, "Finding is over");
    } else {
        log!(warn, kind, subject, amount, direction, "Finding; run `phi` for details");
    }
}
