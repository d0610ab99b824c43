//! Counts the accusations against one member, and decides whether they make a verdict.
//!
//! `web1` accuses `db1`, but perhaps only their link is bad. So `db1` is down only when more than
//! half of its *voters* accuse it: the members that watch it, and are neither accused nor away
//! themselves. Accusations and retractions can arrive in any order, so each accuser numbers them in
//! *rounds*. Only its newest one counts, and only for a limited time.
//!
//! Each accuser has one vote, however sure it is. Their evidence is not summed up, because one
//! fault of the network silences several of them together.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::{Incarnation, NodeId};
use crate::proto::wait::{Wait, WaitReason};
use crate::wire::{Accusation, Grounds};

/// The most accusers that are remembered for one member, so that a flood of invented accusers uses
/// bounded memory. All voters of the member always fit.
const ACCUSERS_MAX: usize = 32;

/// What one accuser said last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Claim {
    round: u64,
    /// `None` after a retraction.
    charge: Option<Charge>,
}

/// An accusation that stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Charge {
    incarnation: Incarnation,
    pub(crate) grounds: Grounds,
    since: Timestamp,
    until: Timestamp,
}

/// All claims about one member, by accuser.
#[derive(Clone, Debug, Default)]
pub(crate) struct Votes {
    claims: BTreeMap<NodeId, Claim>,
}

/// The rules for a verdict.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Procedure {
    /// Whether more than half of the voters must accuse.
    pub(crate) needs_majority: bool,
    /// How long an accusation of silence must stand if there is only one voter.
    pub(crate) sole_voter_wait: Duration,
}

/// What the voters say.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VoteResult {
    /// The member is down.
    Down,
    /// There is no majority yet. If the wait has an end, the member will be down then.
    Open(Wait),
}

impl Votes {
    /// Records an accusation that counts until `until`. Returns whether it is new. The same round
    /// again only counts for longer.
    pub(crate) fn accuse(
        &mut self,
        accuser: NodeId,
        accusation: &Accusation,
        until: Timestamp,
        now: Timestamp,
    ) -> bool {
        let Accusation { incarnation, round, grounds, .. } = *accusation;
        let known = self.claims.get(&accuser).copied();
        if known.is_none() && self.claims.len() >= ACCUSERS_MAX {
            // An accusation that does not count any more makes room.
            let counts = |claim: &Claim| claim.charge.is_some_and(|charge| charge.until > now);
            let idle = self.claims.iter().find(|(_, claim)| !counts(claim)).map(|(id, _)| *id);
            let Some(idle) = idle else { return false };
            self.claims.remove(&idle);
        }
        // The same round again is a repetition. Only a higher round is a new accusation.
        let repeated = known.filter(|claim| claim.round == round).and_then(|claim| claim.charge);
        if known.is_some_and(|claim| claim.round >= round) && repeated.is_none() {
            return false;
        }
        let since = repeated.map_or(now, |charge| charge.since);
        let until = repeated.map_or(until, |charge| charge.until.max(until));
        let charge = Some(Charge { incarnation, grounds, since, until });
        self.claims.insert(accuser, Claim { round, charge });
        repeated.is_none()
    }

    /// Records that `accuser` withdraws what it said up to `round`. Returns whether that is new.
    pub(crate) fn retract(&mut self, accuser: NodeId, round: u64) -> bool {
        let known = self.claims.get(&accuser).copied();
        // A retraction without a known accusation is kept as well: it may have overtaken it.
        let is_full = known.is_none() && self.claims.len() >= ACCUSERS_MAX;
        if known.is_some_and(|known| known.round >= round) || is_full {
            return false;
        }
        self.claims.insert(accuser, Claim { round, charge: None });
        true
    }

    /// Forgets what `accuser` said, because this node does not know it any more.
    pub(crate) fn forget(&mut self, accuser: NodeId) {
        self.claims.remove(&accuser);
    }

    /// Forgets the accusations against `incarnation`, which have all lapsed. Returns whether there
    /// were any that their accusers had not withdrawn.
    pub(crate) fn take_lapsed(&mut self, incarnation: Incarnation) -> bool {
        let before = self.claims.len();
        self.claims
            .retain(|_, claim| claim.charge.is_none_or(|charge| charge.incarnation != incarnation));
        self.claims.len() < before
    }

    /// Forgets all claims, because the member has refuted them.
    pub(crate) fn clear(&mut self) {
        self.claims.clear();
    }

    /// Returns the accusations against `incarnation` that count at `now`.
    pub(crate) fn against(
        &self,
        incarnation: Incarnation,
        now: Timestamp,
    ) -> impl Iterator<Item = (NodeId, Charge)> + '_ {
        self.claims.iter().filter_map(move |(accuser, claim)| {
            let charge = claim.charge?;
            (charge.incarnation == incarnation && charge.until > now).then_some((*accuser, charge))
        })
    }

    /// Returns when the next accusation ceases to count.
    pub(crate) fn next_end(&self, now: Timestamp) -> Option<Timestamp> {
        let charges = self.claims.values().filter_map(|claim| claim.charge);
        charges.map(|charge| charge.until).filter(|until| *until > now).min()
    }

    /// Returns the verdict of `voters` about `incarnation`.
    pub(crate) fn verdict(
        &self,
        incarnation: Incarnation,
        voters: &BTreeSet<NodeId>,
        procedure: Procedure,
        now: Timestamp,
    ) -> VoteResult {
        let charges = self.against(incarnation, now);
        let counted: Vec<Charge> = charges
            .filter(|(accuser, _)| voters.contains(accuser))
            .map(|(_, charge)| charge)
            .collect();
        let undecided = VoteResult::Open(Wait::open(WaitReason::Votes));
        // The accusers need not agree on their grounds: each has checked its own.
        if voters.len() > 1 {
            let is_majority = 2 * counted.len() > voters.len();
            let is_enough = is_majority || !procedure.needs_majority && !counted.is_empty();
            return if is_enough { VoteResult::Down } else { undecided };
        }
        let Some(charge) = counted.first() else { return undecided };
        match charge.grounds {
            Grounds::Refused => VoteResult::Down,
            // With two members, it may as well be the voter that cannot be heard.
            Grounds::Deaf => VoteResult::Open(Wait::open(WaitReason::SoleVoterDeaf)),
            Grounds::Silent | Grounds::Frozen => {
                let wait =
                    Wait::lasting(procedure.sole_voter_wait, charge.since, WaitReason::SoleVoter);
                if wait.is_over(now) { VoteResult::Down } else { VoteResult::Open(wait) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INCARNATION: Incarnation = Incarnation::of_start(3);

    fn at(nanos: u64) -> Timestamp {
        Timestamp::from_nanos(nanos)
    }

    fn id(number: u128) -> NodeId {
        NodeId::from_bits(number)
    }

    fn accusation(round: u64, grounds: Grounds) -> Accusation {
        Accusation { subject: id(1), incarnation: INCARNATION, round, grounds }
    }

    fn counting(votes: &Votes, now: u64) -> usize {
        votes.against(INCARNATION, at(now)).count()
    }

    /// Goal: the newest claim of an accuser counts, in any order of arrival, for its time.
    #[test]
    fn the_newest_claim_wins() {
        let mut votes = Votes::default();
        let silent = |round| accusation(round, Grounds::Silent);
        assert!(votes.accuse(id(2), &silent(5), at(100), at(0)));
        assert!(!votes.accuse(id(2), &silent(5), at(200), at(50)), "a repetition is not new");
        assert_eq!((counting(&votes, 150), counting(&votes, 200)), (1, 0), "but it lasts longer");
        assert!(!votes.retract(id(2), 4));
        assert_eq!(counting(&votes, 150), 1);
        assert!(votes.retract(id(2), 6));
        assert!(!votes.accuse(id(2), &silent(5), at(300), at(60)), "withdrawn before");
        assert_eq!(counting(&votes, 70), 0);
        assert!(votes.accuse(id(2), &silent(7), at(300), at(70)));
        assert_eq!(counting(&votes, 80), 1);
        assert_eq!(votes.against(Incarnation::of_start(4), at(80)).count(), 0);
    }

    /// Goal: a flood of invented accusers is bounded.
    #[test]
    fn accusers_are_bounded() {
        let mut votes = Votes::default();
        for accuser in 0..10_000 {
            votes.accuse(id(accuser), &accusation(1, Grounds::Silent), at(100), at(0));
            votes.retract(id(accuser + 9_999), 1);
        }
        assert_eq!(votes.claims.len(), ACCUSERS_MAX);
    }

    /// Goal: more than half of the voters decide, and a single voter only after a wait.
    #[test]
    fn a_majority_decides() {
        let procedure =
            Procedure { needs_majority: true, sole_voter_wait: Duration::from_nanos(50) };
        let mut votes = Votes::default();
        let verdict = |votes: &Votes, voters: u128, now| {
            votes.verdict(INCARNATION, &(1..=voters).map(id).collect(), procedure, at(now))
        };
        for (accuser, grounds) in [(1, Grounds::Silent), (2, Grounds::Deaf), (9, Grounds::Refused)]
        {
            votes.accuse(id(accuser), &accusation(1, grounds), at(900), at(10));
        }
        assert_eq!(
            verdict(&votes, 4, 10),
            VoteResult::Open(Wait::open(WaitReason::Votes)),
            "two of four are no majority"
        );
        assert_eq!(verdict(&votes, 3, 10), VoteResult::Down);
        assert_eq!(
            verdict(&votes, 1, 10),
            VoteResult::Open(Wait { until: at(60), reason: WaitReason::SoleVoter })
        );
        assert_eq!(verdict(&votes, 1, 60), VoteResult::Down);
    }
}
