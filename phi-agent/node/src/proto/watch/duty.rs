//! Records why this node watches a member, for how long, and when it sends heartbeats to it.
//!
//! `web1` watches the heartbeats of its neighbour `db1` for as long as the two are neighbours. If a
//! whole rack dies, the members that watch `db7` may die with it, and none would report `db7`. So
//! `web1` may *take over* that duty. Such a watch must end by itself, but not while `web1` is
//! accusing `db7` of not answering.

use std::time::Duration;

use phi_core::Timestamp;

/// This node's duty as an observer of one member.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Duty {
    is_active: bool,
    /// When the duty ends, if this node took it over from suspected observers.
    takeover_until: Timestamp,
    /// When in each beat the member gets its heartbeat, counted from the beginning of the beat.
    pub(crate) turn: Duration,
}

impl Duty {
    /// Returns whether this node is one of the member's observers now.
    pub(crate) const fn is_active(&self) -> bool {
        self.is_active
    }

    pub(super) const fn begin(&mut self) {
        self.is_active = true;
    }

    pub(super) const fn end(&mut self) {
        self.is_active = false;
    }

    /// Makes this node an observer permanently, and not only in place of others.
    pub(crate) const fn keep(&mut self) {
        self.takeover_until = Timestamp::ORIGIN;
    }

    /// Keeps the duty until `until` or longer, in place of other observers.
    pub(crate) fn take_over(&mut self, until: Timestamp) {
        self.takeover_until = self.takeover_until.max(until);
    }

    /// Returns whether this node watches the member only in place of others.
    pub(crate) fn is_takeover(&self) -> bool {
        self.takeover_until > Timestamp::ORIGIN
    }

    /// Returns whether this node watches in place of others and must go on. An accusation that is
    /// still open prolongs the duty.
    pub(crate) fn must_continue(&self, is_accusing: bool, now: Timestamp) -> bool {
        self.takeover_until > now || self.is_takeover() && is_accusing
    }

    /// Returns whether this node watched in place of others and may stop now.
    pub(crate) fn may_end(&self, is_accusing: bool, now: Timestamp) -> bool {
        self.is_takeover() && !self.must_continue(is_accusing, now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a duty that was taken over ends with its time, but not with an open accusation.
    #[test]
    fn a_takeover_ends() {
        let at = Timestamp::from_nanos;
        let mut duty = Duty::default();
        assert!(!duty.may_end(false, at(9)), "it was never one");
        duty.take_over(at(10));
        assert!(duty.must_continue(false, at(9)) && duty.may_end(false, at(10)));
        assert!(duty.must_continue(true, at(10)), "it accuses the member");
        duty.keep();
        assert!(!duty.must_continue(true, at(9)) && !duty.may_end(false, at(99)));
    }
}
