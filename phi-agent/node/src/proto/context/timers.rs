//! Keeps all deadlines of a node, so that its *driver*, the program around it, needs only one
//! timer.
//!
//! `web1` must send its next heartbeat, judge `db1` if nothing arrives, and try again to join
//! through a configured address, each at another time. Each such task is a [`Timer`] with at most
//! one deadline, so setting it again replaces the old one. The driver wakes the node for the
//! earliest.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::wait::Step;

/// What is due when a deadline has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// The next beat begins.
    Beat,
    /// This neighbour gets the heartbeat of this beat.
    Heartbeat(NodeId),
    /// This member must be judged again, even if nothing arrives.
    Judge(NodeId),
    /// The accusations against this member must be counted again.
    Count(NodeId),
    /// The time is over in which this member can answer what others say about it.
    Answer(NodeId),
    /// The time is over in which a member that is not in the table yet can answer what others say
    /// about it.
    Inquiry(NodeId),
    /// This member is not back in time, or has been gone for so long that it is forgotten.
    Gone(NodeId),
    /// All datagrams that had arrived are read, so their news can be sent together.
    Tell,
    /// The new members that were collected are told to the neighbours.
    Collect,
    /// Look for members whose observers are suspected themselves.
    Takeover,
    /// Ask one of the members that are down whether it is back.
    Dead,
    /// Say hello at this address again.
    Contact(SocketAddr),
    /// The handshake at this address should have finished.
    Handshake(SocketAddr),
    /// The budget allows the next pull or handshake.
    Repair,
    /// Records or host checks are due.
    Records,
    /// The next warning that a member is silent is due, or the note to its other observers that
    /// precedes one.
    Warnings,
    /// Repeat the leave message, or end its announcement.
    Leave,
    /// The proof of the majority must be renewed, or has expired.
    Majority,
    /// Ask further members to confirm the graceful leave.
    Confirmation,
}

impl Timer {
    /// Returns the timer that drives this step of the verdict about `id`.
    pub(crate) const fn of_step(id: NodeId, step: Step) -> Self {
        match step {
            Step::Accusation => Self::Judge(id),
            Step::Vote => Self::Count(id),
            Step::Check => Self::Answer(id),
        }
    }
}

/// When a timer fires, and when it was due at first.
#[derive(Clone, Copy, Debug)]
struct Deadline {
    at: Timestamp,
    due: Timestamp,
}

/// A table of deadlines. Its size is bounded by the members and contacts.
#[derive(Debug, Default)]
pub(crate) struct Timers {
    deadlines: BTreeMap<Timer, Deadline>,
    order: BTreeSet<(Timestamp, Timer)>,
}

impl Timers {
    /// Sets the deadline of `timer`, and replaces the one that it had.
    pub(crate) fn set(&mut self, timer: Timer, deadline: Timestamp) {
        self.postpone(timer, deadline, deadline);
    }

    /// Lets `timer` fire again at `at`. It stays known that it was due at `due`.
    pub(crate) fn postpone(&mut self, timer: Timer, due: Timestamp, at: Timestamp) {
        self.cancel(timer);
        self.deadlines.insert(timer, Deadline { at, due });
        self.order.insert((at, timer));
    }

    /// Moves the deadline of `timer`, if it has one.
    pub(crate) fn reset(&mut self, timer: Timer, deadline: Timestamp) {
        if self.contains(timer) {
            self.set(timer, deadline);
        }
    }

    /// Moves the deadline of `timer`, if it has an earlier one.
    pub(crate) fn extend(&mut self, timer: Timer, deadline: Timestamp) {
        if self.deadlines.get(&timer).is_some_and(|known| known.at < deadline) {
            self.set(timer, deadline);
        }
    }

    /// Removes the deadline of `timer`, if it has one.
    pub(crate) fn cancel(&mut self, timer: Timer) {
        if let Some(deadline) = self.deadlines.remove(&timer) {
            self.order.remove(&(deadline.at, timer));
        }
    }

    /// Returns whether `timer` has a deadline.
    pub(crate) fn contains(&self, timer: Timer) -> bool {
        self.deadlines.contains_key(&timer)
    }

    #[cfg(feature = "sim")]
    pub(crate) fn deadline(&self, timer: Timer) -> Option<Timestamp> {
        self.deadlines.get(&timer).map(|deadline| deadline.at)
    }

    /// Returns whether the deadline of `timer` has come.
    pub(crate) fn is_due(&self, timer: Timer, now: Timestamp) -> bool {
        self.deadlines.get(&timer).is_some_and(|deadline| deadline.at <= now)
    }

    /// Removes all deadlines.
    pub(crate) fn clear(&mut self) {
        self.deadlines.clear();
        self.order.clear();
    }

    /// Returns the earliest deadline.
    pub(crate) fn next(&self) -> Option<Timestamp> {
        self.order.first().map(|(deadline, _)| *deadline)
    }

    /// Removes and returns the earliest timer, if its deadline has come, and when it was due.
    pub(crate) fn pop_due(&mut self, now: Timestamp) -> Option<(Timer, Timestamp)> {
        let (_, timer) = *self.order.first().filter(|(deadline, _)| *deadline <= now)?;
        let due = self.deadlines.get(&timer)?.due;
        self.cancel(timer);
        Some((timer, due))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a timer has one deadline, the earliest comes first, and none fires early.
    #[test]
    fn timers_are_due_once_and_in_order() {
        let at = Timestamp::from_nanos;
        let (a, b) = (Timer::Beat, Timer::Judge(NodeId::from_bits(1)));
        let mut timers = Timers::default();
        timers.set(a, at(30));
        timers.set(b, at(20));
        timers.set(a, at(10));
        assert_eq!(timers.pop_due(at(9)), None);
        assert_eq!(timers.pop_due(at(30)), Some((a, at(10))));
        timers.set(a, at(40));
        timers.cancel(a);
        assert_eq!(timers.next(), Some(at(20)));
        assert_eq!(timers.pop_due(at(30)), Some((b, at(20))));
        timers.postpone(b, at(20), at(50));
        assert_eq!(timers.pop_due(at(49)), None);
        assert_eq!(timers.pop_due(at(50)), Some((b, at(20))), "it was due before");
        assert_eq!(timers.next(), None);
    }
}
