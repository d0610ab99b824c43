//! Records why a member is not declared down yet. This only explains: no decision reads it.
//!
//! If `web1` takes nine seconds to call `db1` down, a maintainer wants to know which rule has
//! delayed that. So each rule notes its [`Wait`] here, and the debug log and the simulator show the
//! reasons.

use std::collections::BTreeMap;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::table::Member;
use crate::proto::wait::{Step, Wait, WaitReason};

/// The current waits. There are none while all members are heard.
#[derive(Debug, Default)]
pub(crate) struct Waits {
    current: BTreeMap<(NodeId, Step), Wait>,
    /// Only the simulator asks for the changes.
    changes: Option<Vec<WaitChange>>,
}

/// A step of the verdict about `subject` waits for another reason, or no longer waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct WaitChange {
    pub(crate) subject: NodeId,
    pub(crate) step: Step,
    pub(crate) reason: Option<WaitReason>,
}

impl Waits {
    /// Records what the verdict about `member` waits for, and logs it if that has changed.
    pub(crate) fn set(&mut self, member: &Member, wait: Wait, now: Timestamp) {
        let step = wait.reason.step();
        let before = self.current.insert((member.id, step), wait);
        if before == Some(wait) {
            return;
        }
        let left = wait.until - now;
        let left_ms = (wait.until < Timestamp::MAX).then_some(left.as_millis());
        log!(debug, name = %member.name, reason = %wait.reason.as_str(), left_ms, "Verdict waits");
        if before.is_none_or(|before| before.reason != wait.reason) {
            self.record(WaitChange { subject: member.id, step, reason: Some(wait.reason) });
        }
    }

    /// Records that this step of the verdict about `subject` was taken, or is no longer needed.
    pub(crate) fn end(&mut self, subject: NodeId, step: Step) {
        if self.current.remove(&(subject, step)).is_some() {
            self.record(WaitChange { subject, step, reason: None });
        }
    }

    fn record(&mut self, change: WaitChange) {
        if let Some(changes) = &mut self.changes {
            changes.push(change);
        }
    }
}

#[cfg(feature = "sim")]
impl Waits {
    /// Returns the changes since the last call. They are kept from the first call on.
    pub(crate) fn take_changes(&mut self) -> Vec<WaitChange> {
        self.changes.replace(Vec::new()).unwrap_or_default()
    }

    pub(crate) fn steps(&self) -> impl Iterator<Item = (NodeId, Step)> {
        self.current.keys().copied()
    }
}
