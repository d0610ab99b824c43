//! Decides when this node repeats its claim that a member does not answer, and who hears it.
//!
//! `web1` accuses `db1` of not answering. Datagrams get lost and accusations expire, so `web1`
//! repeats the accusation to `db1` and its *observers*, the members that watch it, for as long as
//! it stands. It *floods* the accusation, which means telling all its neighbours, only after a
//! short wait or when a second observer agrees. A *vouch*, another member's report that it still
//! hears `db1`, can end a false accusation before then.

use phi_core::Timestamp;

use crate::wire::Grounds;

/// How often one accusation is told to all neighbours. The second time makes up for a lost
/// datagram. The repetitions to the accused member and its observers go on without a limit, and
/// flooding each of them would only add traffic.
const FLOODS_MAX: u8 = 2;

/// An accusation that stands.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Accusing {
    grounds: Grounds,
    /// The number of the claim. Its retraction will have a higher one.
    round: u64,
    since: Timestamp,
    again_at: Timestamp,
    /// How often all neighbours were told.
    floods: u8,
}

impl Accusing {
    pub(crate) const fn new(grounds: Grounds, round: u64, now: Timestamp) -> Self {
        Self { grounds, round, since: now, again_at: now, floods: 0 }
    }

    pub(crate) const fn grounds(&self) -> Grounds {
        self.grounds
    }

    pub(crate) const fn round(&self) -> u64 {
        self.round
    }

    pub(crate) const fn since(&self) -> Timestamp {
        self.since
    }

    /// Returns whether the accusation must be sent now. If so, the next repetition is at
    /// `again_at`.
    pub(crate) fn take_due_send(&mut self, again_at: Timestamp, now: Timestamp) -> bool {
        let is_due = now >= self.again_at;
        if is_due {
            self.again_at = again_at;
        }
        is_due
    }

    /// Returns whether the accusation must be flooded now, and counts that flood. It must if it has
    /// stood until `flood_at`, or if another observer agrees.
    pub(crate) fn take_due_flood(
        &mut self,
        flood_at: Timestamp,
        accusers: usize,
        now: Timestamp,
    ) -> bool {
        let must = self.floods < FLOODS_MAX && (now >= flood_at || accusers >= 2);
        self.floods += u8::from(must);
        must
    }

    pub(crate) const fn was_flooded(&self) -> bool {
        self.floods > 0
    }

    /// Returns when the next repetition or the first flood is due.
    pub(crate) fn next(&self, flood_at: Timestamp, now: Timestamp) -> Timestamp {
        if self.was_flooded() || flood_at <= now {
            return self.again_at;
        }
        self.again_at.min(flood_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an accusation is repeated at its times, and flooded twice at most.
    #[test]
    fn it_is_repeated_and_flooded_within_limits() {
        let at = Timestamp::from_nanos;
        let mut accusing = Accusing::new(Grounds::Silent, 1, at(10));
        assert!(accusing.take_due_send(at(60), at(10)), "at once");
        assert!(!accusing.take_due_send(at(60), at(59)));
        assert_eq!(accusing.next(at(40), at(10)), at(40));
        assert!(!accusing.take_due_flood(at(40), 1, at(10)));
        let floods = (0..9).filter(|_| accusing.take_due_flood(at(40), 2, at(10))).count();
        assert_eq!((floods, accusing.next(at(40), at(10))), (2, at(60)));
    }
}
