//! Keeps this node's identity, and answers claims about it.
//!
//! After a partition, `db1` hears that the others have declared it down. It must be able to
//! overrule that everywhere, so it *refutes* the claim with a higher incarnation. That is the
//! version number of its state, and the highest one wins.
//!
//! If `db1` was restored from an old disk, the others even know a later start of it than it does.
//! It then *steps over* that start: it continues with the next one. So no lie and no damaged
//! counter can keep it out.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::announcement::{Announcement, Phase};
use crate::ident::{Incarnation, NodeId, SessionId};
use crate::proto::config::{Config, Safeguard};
use crate::proto::state::is_far_ahead;
use crate::proto::timing;
use crate::wire::{Labels, Presence};

/// This node's identity and phase.
#[derive(Debug)]
pub(crate) struct Myself {
    /// The identity in here is always the current one.
    config: Config,
    pub(super) phase: Phase,
    /// Where other members see this node.
    seen_at: Option<SocketAddr>,
    /// The address of this host at which the last report of `seen_at` arrived, if the driver has
    /// said so.
    local: Option<SocketAddr>,
    /// The next refutation waits until then, so that no liar makes this node talk all the time.
    refute_from: Timestamp,
    /// The number of this node's last claim about another member.
    round: u64,
    /// The number of beats so far.
    beats: u64,
}

/// What a claim about this node leads to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// Nothing: the claim is too old, or it comes too soon after the last answer.
    Silence,
    /// This node refuted that before. Only the sender does not know it yet.
    Known,
    /// This node took a higher incarnation.
    Refuted,
    /// This node took a later start number, which must be written to disk.
    SteppedOver(u64),
}

impl Myself {
    pub(super) const fn new(config: Config, now: Timestamp) -> Self {
        let phase = Phase::Running;
        Self { config, phase, seen_at: None, local: None, refute_from: now, round: 0, beats: 0 }
    }

    pub(crate) const fn config(&self) -> &Config {
        &self.config
    }

    pub(crate) const fn id(&self) -> NodeId {
        self.config.identity.id
    }

    pub(crate) fn set_labels(&mut self, labels: Labels) {
        self.config.identity.labels = labels;
    }

    /// Gives this node another id.
    pub(crate) const fn rename(&mut self, id: NodeId) {
        self.config.identity.id = id;
    }

    pub(crate) const fn incarnation(&self) -> Incarnation {
        self.config.identity.incarnation
    }

    pub(crate) const fn interval(&self) -> Duration {
        self.config.identity.interval.get()
    }

    /// Returns the number for a new claim about another member. It is higher than all before, those
    /// of earlier starts included.
    pub(crate) fn next_round(&mut self) -> u64 {
        // The start number fills the upper half, so a restart never reuses a number.
        let first = self.incarnation().start.min(u32::MAX.into()) << 32;
        self.round = self.round.max(first).saturating_add(1);
        self.round
    }

    /// Begins the next beat. All heartbeats of one beat have the same number, so that a copy that
    /// was sent to another member tells nothing new.
    pub(crate) const fn next_beat(&mut self) {
        self.beats += 1;
    }

    pub(crate) const fn beat(&self) -> u64 {
        self.beats
    }

    /// Returns where others reach this node, once that is known.
    pub(crate) fn addr(&self) -> Option<SocketAddr> {
        self.config.identity.advertise.or(self.seen_at)
    }

    /// Returns the address of this host, if NAT makes others see it at another one.
    pub(crate) fn local_addr(&self) -> Option<SocketAddr> {
        self.local.filter(|local| Some(*local) != self.addr())
    }

    pub(crate) const fn set_local_addr(&mut self, local: Option<SocketAddr>) {
        self.local = local;
    }

    /// Returns what this node tells about itself, once it knows its address.
    pub(crate) fn presence(&self, session: SessionId) -> Option<Presence> {
        Some(self.config.identity.presence(self.addr()?, session))
    }

    /// Answers the claim that this node is gone in incarnation `claim`, or is in a later one.
    pub(crate) fn answer(&mut self, claim: Incarnation, now: Timestamp) -> Answer {
        let own = self.incarnation();
        let may = self.config.safeguards.has(Safeguard::Refutation) && self.is_running();
        if claim.start < own.start || !may {
            return Answer::Silence;
        }
        // A newer incarnation is the answer already.
        if claim < own {
            return Answer::Known;
        }
        match claim.next_refutation() {
            Some(higher) if claim.start == own.start => {
                if self.rise_to(higher, now) {
                    Answer::Refuted
                } else {
                    Answer::Silence
                }
            }
            // A later start, or the counter of refutations is used up.
            _ => self.step_over(claim, now).map_or(Answer::Silence, Answer::SteppedOver),
        }
    }

    /// Continues after a later start that `known` names, because a process of this member was there
    /// before, or is said to have been. Returns the new start number.
    pub(crate) fn step_over(&mut self, known: Incarnation, now: Timestamp) -> Option<u64> {
        let own = self.incarnation();
        // A huge number would use up the counter in a few lies.
        let is_legal = known.start >= own.start && !is_far_ahead(known, own);
        let start = known.start.checked_add(1).filter(|_| is_legal)?;
        let later = Incarnation::of_start(start);
        if !self.rise_to(later, now) {
            return None;
        }
        log!(
            warn,
            %own, %later,
            "The cluster knows a later start of this member: continuing after it"
        );
        self.config.identity.placed = later;
        Some(start)
    }

    fn rise_to(&mut self, higher: Incarnation, now: Timestamp) -> bool {
        if now < self.refute_from {
            return false;
        }
        self.refute_from = now + timing::REFUTE_SPACING.of(self.interval());
        log!(
            info,
            incarnation = %higher,
            "Another member believes that this one is gone: refuting"
        );
        // From now on, all claims about lower incarnations are outdated.
        self.config.identity.incarnation = higher;
        true
    }

    /// Records where another member sees this node. Returns whether others must be told.
    ///
    /// Only a higher incarnation orders two addresses, so a move needs one.
    pub(crate) fn see_at(&mut self, addr: SocketAddr, now: Timestamp) -> bool {
        let has_moved = self.seen_at.is_some_and(|before| before != addr);
        if has_moved && now < self.refute_from {
            return false; // if it is true, the next member will say so again
        }
        self.seen_at = Some(addr);
        if !has_moved || self.config.identity.advertise.is_some() {
            return false;
        }
        log!(info, %addr, "Other members see this agent at a new address");
        let Some(higher) = self.incarnation().next_refutation() else { return false };
        self.refute_from = now + timing::REFUTE_SPACING.of(self.interval());
        let identity = &mut self.config.identity;
        (identity.incarnation, identity.placed) = (higher, higher);
        true
    }

    /// Replaces the address `wrong`, at which others seemed to see this node, with `own`. The node
    /// has not moved, so no member needs to be told.
    pub(crate) fn correct_addr(&mut self, wrong: SocketAddr, own: SocketAddr) {
        if self.seen_at == Some(wrong) {
            self.seen_at = Some(own);
        }
    }

    /// Whether this node takes part, and is not about to leave.
    pub(crate) const fn is_running(&self) -> bool {
        matches!(self.phase, Phase::Running)
    }

    pub(crate) const fn has_stopped(&self) -> bool {
        matches!(self.phase, Phase::Stopped)
    }

    /// Returns the graceful leave that is under way.
    pub(crate) const fn leaving(&mut self) -> Option<&mut Announcement> {
        match &mut self.phase {
            Phase::Leaving(leaving) => Some(leaving),
            Phase::Running | Phase::Stopped => None,
        }
    }

    /// Takes the next incarnation, which outranks any verdict that this node has not heard of.
    pub(crate) fn renew(&mut self) {
        let own = self.incarnation();
        self.config.identity.incarnation = own.next_refutation().unwrap_or(own);
    }

    pub(crate) fn start_leaving(&mut self, leaving: Announcement) {
        self.phase = Phase::Leaving(leaving);
    }

    pub(super) fn stop(&mut self) {
        self.phase = Phase::Stopped;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::state::STARTS_MAX;

    fn at(milliseconds: u64) -> Timestamp {
        Timestamp::from_nanos(milliseconds * 1_000_000)
    }

    fn myself(start: u64) -> Myself {
        let name = "me".parse().expect("a name");
        let life = Incarnation::of_start(start);
        let config = Config::new(NodeId::from_bits(1), name, life, Duration::from_secs(1));
        Myself::new(config.expect("legal"), at(0))
    }

    /// Goal: a claim about the current incarnation is refuted once, and not again at network speed.
    #[test]
    fn a_claim_is_refuted_with_a_higher_incarnation() {
        let mut me = myself(4);
        let claim = me.incarnation();
        assert_eq!(me.answer(claim, at(0)), Answer::Refuted);
        assert!(me.incarnation() > claim);
        assert_eq!(me.answer(claim, at(1)), Answer::Known);
        assert_eq!(me.answer(me.incarnation(), at(1)), Answer::Silence, "too soon");
        assert_eq!(me.answer(Incarnation::of_start(3), at(500)), Answer::Silence, "an old start");
    }

    /// Goal: this node continues after a start that it does not remember, unless the number is
    /// absurd.
    #[test]
    fn a_later_start_is_stepped_over() {
        let mut me = myself(4);
        let far = Incarnation::of_start(5 + STARTS_MAX);
        assert_eq!(me.answer(far, at(0)), Answer::Silence);
        let refuted_often = Incarnation { start: 9, refutation: 7 };
        assert_eq!(me.answer(refuted_often, at(0)), Answer::SteppedOver(10));
        assert_eq!(me.incarnation(), Incarnation::of_start(10));
    }

    /// Goal: claims of a later start have higher numbers than all of an earlier one.
    #[test]
    fn rounds_grow_with_starts() {
        let mut me = myself(4);
        let before = [me.next_round(), me.next_round()];
        assert!(before[0] < before[1]);
        assert!(me.step_over(Incarnation::of_start(4), at(0)).is_some());
        assert!(me.next_round() > before[1] + 1_000_000);
    }
}
