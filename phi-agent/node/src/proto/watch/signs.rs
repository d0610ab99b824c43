//! Remembers when one member last gave each kind of sign of life.
//!
//! The link between `web1` and `db1` can fail in one direction, or in both while `web2` still
//! reaches `db1`. To tell these faults from a dead `db1`, `web1` keeps four times:
//!
//! | | seen by `web1` itself | vouched for by another member |
//! |---|---|---|
//! | `db1` has sent something | `life` | `vouch` |
//! | `db1` has received something | `heard` | `heard_by_vouch` |
//!
//! When `web1` *stalls*, or runs late as when its host swaps, it moves its own two times forward by
//! the length of the stall. That *credit* keeps the stall from counting as silence of `db1`.

use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::io::Fault;

/// The last signs of one member, in both directions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Signs {
    /// No sign could be expected before this time.
    since: Timestamp,
    /// When the watch began: `since` without any credit for this node's stalls.
    began: Timestamp,
    /// When the last datagram of the member itself arrived.
    life: Option<Timestamp>,
    /// When others last heard the member, as far as they said.
    vouch: Option<Timestamp>,
    /// When this node sent the newest message that the member confirmed.
    heard: Option<Timestamp>,
    /// The same for messages of other observers, as far as they said.
    heard_by_vouch: Option<Timestamp>,
    /// `life` without any credit for this node's stalls: what others are told.
    true_life: Option<Timestamp>,
    /// `heard` without any credit.
    true_heard: Option<Timestamp>,
}

impl Signs {
    /// Returns no signs. None is expected before `now`.
    pub(super) const fn none_since(now: Timestamp) -> Self {
        Self {
            since: now,
            began: now,
            life: None,
            vouch: None,
            heard: None,
            heard_by_vouch: None,
            true_life: None,
            true_heard: None,
        }
    }

    pub(crate) const fn since(&self) -> Timestamp {
        self.since
    }

    pub(super) const fn began(&self) -> Timestamp {
        self.began
    }

    pub(crate) const fn life(&self) -> Option<Timestamp> {
        self.life
    }

    /// Returns when the member was heard and when it heard this node, as others are told.
    ///
    /// The other members have not stalled, so they get the times without credit. With credit, a
    /// dead member would seem to be alive each time that an observer wakes up.
    pub(crate) const fn to_tell(self) -> (Option<Timestamp>, Option<Timestamp>) {
        (self.true_life, self.true_heard)
    }

    /// Returns the last sign of life of any kind, or else when the watch began.
    pub(crate) fn last(&self) -> Timestamp {
        self.life.max(self.vouch).unwrap_or(self.since)
    }

    /// Returns the last sign of life of any kind, without credit for this node's stalls.
    pub(crate) fn true_last(&self) -> Option<Timestamp> {
        self.true_life.max(self.vouch)
    }

    /// Returns whether there never was a sign of life.
    pub(crate) const fn has_no_sign(&self) -> bool {
        self.life.is_none() && self.vouch.is_none()
    }

    /// Returns when the member last heard this node or another observer, as far as this node knows.
    pub(crate) fn last_heard_us(&self) -> Timestamp {
        self.heard.max(self.heard_by_vouch).unwrap_or(self.since)
    }

    pub(super) fn record_life(&mut self, arrived: Timestamp) {
        self.life = self.life.max(Some(arrived));
        self.true_life = self.true_life.max(Some(arrived));
    }

    /// Records what another observer knows. Returns whether its sign of life is newer than all
    /// others.
    pub(super) fn record_vouch(&mut self, then: Timestamp, heard: Option<Timestamp>) -> bool {
        self.heard_by_vouch = self.heard_by_vouch.max(heard);
        // Several observers answer one accusation, in any order.
        let is_newer = self.life.max(self.vouch) < Some(then);
        self.vouch = self.vouch.max(Some(then));
        is_newer
    }

    /// Records that the member heard what was sent at `sent`. Returns whether that is news. A time
    /// after the answer itself is false, and is ignored.
    pub(super) fn record_heard(&mut self, sent: Timestamp, arrived: Timestamp) -> bool {
        let is_news = self.heard < Some(sent) && sent <= arrived;
        if is_news {
            (self.heard, self.true_heard) = (Some(sent), Some(sent));
        }
        is_news
    }

    /// Returns which direction of the link is broken. `before` stays if that cannot be said now.
    ///
    /// A direction is broken if its signs are older than `patience`, while others still have such
    /// signs, which are younger by `difference`.
    pub(super) fn fault(
        &self,
        before: Option<Fault>,
        (patience, difference): (Duration, Duration),
        now: Timestamp,
    ) -> Option<Fault> {
        let is_missing = |mark: Option<Timestamp>| mark.is_none_or(|mark| now - mark >= patience);
        let is_younger = |one: Option<Timestamp>, other: Option<Timestamp>| {
            one.unwrap_or(self.since) > other.unwrap_or(self.since) + difference
        };
        match (is_missing(self.life), is_missing(self.heard)) {
            (false, false) => None,
            // The watch is too young, or the member may be gone: that does not prove a broken link.
            _ if !is_missing(Some(self.since)) || is_missing(self.vouch) => before,
            (true, _) if is_younger(self.vouch, self.life) => Some(Fault::NotHeard),
            // The member may hear no other member at all. That is no fault of this link.
            (false, true) if is_missing(self.heard_by_vouch) => before,
            (false, true) if is_younger(self.heard_by_vouch, self.heard) => Some(Fault::NotHearing),
            _ => before,
        }
    }

    /// Moves this node's own signs later by a stall that ended at `now`.
    pub(super) fn credit(&mut self, stall: Duration, now: Timestamp) {
        // No sign can be later than now.
        let later = |mark: Timestamp| (mark + stall).min(now);
        self.life = self.life.map(later);
        self.heard = self.heard.map(later);
        self.since = later(self.since);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Timestamp {
        Timestamp::from_nanos(seconds * 1_000_000_000)
    }

    /// Goal: a stall of this node excuses the member here, but others are told the true times.
    #[test]
    fn credit_is_not_told_to_others() {
        let mut signs = Signs::none_since(at(0));
        signs.record_life(at(1));
        assert!(signs.record_heard(at(1), at(2)));
        signs.credit(Duration::from_secs(5), at(9));
        assert_eq!((signs.last(), signs.last_heard_us()), (at(6), at(6)));
        assert_eq!(signs.to_tell(), (Some(at(1)), Some(at(1))));
    }

    /// Goal: the newest sign counts, from any observer, and made-up times are ignored.
    #[test]
    fn the_newest_sign_counts() {
        let mut signs = Signs::none_since(at(3));
        assert!(signs.has_no_sign() && signs.last() == at(3));
        assert!(signs.record_vouch(at(5), None));
        assert!(!signs.record_vouch(at(4), Some(at(4))), "older than what others said before");
        signs.record_life(at(4));
        assert_eq!((signs.last(), signs.last_heard_us()), (at(5), at(4)));
        assert!(!signs.record_heard(at(8), at(7)), "sent after its answer");
    }

    /// Goal: a link is faulty in one direction only while others hear the member.
    #[test]
    fn a_broken_direction_is_found() {
        let lengths = (Duration::from_secs(3), Duration::from_secs(2));
        let mut signs = Signs::none_since(at(0));
        signs.record_life(at(20));
        signs.record_heard(at(1), at(20));
        assert_eq!(signs.fault(None, lengths, at(20)), None, "no other member has heard it");
        signs.record_vouch(at(20), None);
        assert_eq!(signs.fault(None, lengths, at(20)), None, "it may hear no member at all");
        signs.record_vouch(at(20), Some(at(19)));
        assert_eq!(signs.fault(None, lengths, at(20)), Some(Fault::NotHearing));
        signs.record_vouch(at(30), None);
        assert_eq!(signs.fault(None, lengths, at(30)), Some(Fault::NotHeard));
        signs.record_life(at(30));
        signs.record_heard(at(30), at(30));
        assert_eq!(signs.fault(Some(Fault::NotHeard), lengths, at(30)), None);
    }
}
