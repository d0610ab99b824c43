//! Describes a change of a member's state, as a value.
//!
//! When `db1` goes from down to up, it may have restarted, or have contradicted a false claim that
//! it is down. The table, the timers, the gossip and the events all depend on such differences.
//! [`Transition`] answers these questions once, so that all of them agree.

use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::state::{Liveness, State};

/// The state of a member before and after a claim took precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Transition {
    pub(crate) old: State,
    pub(crate) new: State,
}

/// When and how this node learned of a claim.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Origin {
    pub(crate) now: Timestamp,
    /// How long the datagram had waited that brought it.
    pub(crate) waited: Duration,
    /// Whether another member said so.
    pub(crate) is_reported: bool,
}

impl Transition {
    pub(crate) const fn has_returned(self) -> bool {
        self.new.liveness.is_present() && !self.old.liveness.is_present()
    }

    pub(crate) const fn has_gone(self) -> bool {
        self.old.liveness.is_present() && !self.new.liveness.is_present()
    }

    /// Returns whether the incarnation is higher. It always is after a return.
    pub(crate) fn is_renewed(self) -> bool {
        self.new.incarnation > self.old.incarnation
    }

    pub(crate) const fn has_restarted(self) -> bool {
        self.new.incarnation.start > self.old.incarnation.start
    }

    /// Returns whether the process that was declared down is there after all.
    pub(crate) fn refutes_verdict(self) -> bool {
        self.old.liveness == Liveness::Down && self.has_returned() && !self.has_restarted()
    }

    /// Returns whether all accusations are void. They are about an incarnation, and no member
    /// accuses one that is gone.
    pub(crate) fn ends_accusations(self) -> bool {
        self.is_renewed() || !self.new.liveness.is_present()
    }

    /// Returns whether unconfirmed claims are answered. Only a suspicion leaves them open.
    pub(crate) fn ends_claims(self) -> bool {
        self.new.liveness != Liveness::Suspect
    }
}
