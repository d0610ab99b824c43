//! Remembers which members wait for the result of this node's probes.
//!
//! If `web1` cannot reach `db1`, it asks this node to probe `db1`. When the ack of `db1` arrives,
//! this node must know that `web1` wants a *vouch*: a report that this node still hears `db1`. One
//! ack serves all members that have asked.

use std::collections::BTreeMap;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::stats::DropReason;

/// Members that this node probes for others at one time. It bounds the memory that a flood of
/// requests can use. A request about a further member is dropped as `Busy`.
const SUBJECTS_MAX: usize = 64;

/// Members that can wait for the answer of one probed member. It bounds memory, and the number of
/// vouches that one ack causes. A further request is dropped as `Busy`.
const ASKERS_MAX: usize = 16;

/// Members that wait for an answer, by subject.
#[derive(Clone, Debug, Default)]
pub(crate) struct Relays {
    by_subject: BTreeMap<NodeId, Vec<Request>>,
}

#[derive(Clone, Copy, Debug)]
struct Request {
    asker: NodeId,
    until: Timestamp,
    has_got_relayed_vouch: bool,
}

impl Relays {
    /// Records that `asker` waits until `until` for an answer of `subject`. Returns whether no
    /// request about `subject` was open.
    ///
    /// # Errors
    ///
    /// [`DropReason::Busy`] when there are too many requests already.
    pub(crate) fn add(
        &mut self,
        subject: NodeId,
        asker: NodeId,
        until: Timestamp,
        now: Timestamp,
    ) -> Result<bool, DropReason> {
        self.by_subject.retain(|_, askers| {
            askers.retain(|request| request.until > now);
            !askers.is_empty()
        });
        if self.by_subject.len() >= SUBJECTS_MAX && !self.by_subject.contains_key(&subject) {
            return Err(DropReason::Busy);
        }
        let askers = self.by_subject.entry(subject).or_default();
        let is_first = askers.is_empty();
        askers.retain(|request| request.asker != asker);
        if askers.len() >= ASKERS_MAX {
            return Err(DropReason::Busy);
        }
        askers.push(Request { asker, until, has_got_relayed_vouch: false });
        Ok(is_first)
    }

    /// Returns the members that wait for `subject`, and have got no relayed vouch yet. Their
    /// requests stay open, because a vouch of this node would also count for their majority.
    pub(crate) fn take_unanswered(&mut self, subject: NodeId, now: Timestamp) -> Vec<NodeId> {
        let mut untold = Vec::new();
        for request in self.by_subject.get_mut(&subject).into_iter().flatten() {
            if request.until > now && !request.has_got_relayed_vouch {
                request.has_got_relayed_vouch = true;
                untold.push(request.asker);
            }
        }
        untold
    }

    /// Removes and returns the members that wait for `subject`, which has answered or is forgotten.
    pub(crate) fn take(&mut self, subject: NodeId) -> Vec<NodeId> {
        let askers = self.by_subject.remove(&subject).unwrap_or_default();
        askers.into_iter().map(|request| request.asker).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: askers are told once, and a flood of requests is bounded.
    #[test]
    fn requests_are_bounded() {
        let (id, at) = (|number| NodeId::from_bits(number), Timestamp::from_nanos);
        let mut relays = Relays::default();
        let mut ask =
            |subject, asker, now| relays.add(id(subject), id(asker), at(now + 9), at(now));
        let taken = (0..100).filter(|asker| ask(1, *asker, 0).is_ok()).count();
        assert_eq!(taken, ASKERS_MAX);
        let subjects = (2..200).filter(|subject| ask(*subject, 1, 0).is_ok()).count();
        assert_eq!(subjects, SUBJECTS_MAX - 1);
        assert_eq!(ask(300, 1, 9), Ok(true), "the old ones have expired");
        assert_eq!((relays.take(id(300)), relays.take(id(300))), (vec![id(1)], vec![]));
    }
}
