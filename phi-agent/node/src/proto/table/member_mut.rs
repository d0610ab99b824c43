//! Limits what the other layers may change in a member.
//!
//! If a rule set the state or the address of `db1` directly, what the table of members derives from
//! those would no longer match: its indexes, its choice of who watches whom, and its hash. So the
//! table hands out a [`MemberMut`] instead of a `&mut Member`, which can write only the fields that
//! no cache depends on.

use std::ops::Deref;

use phi_core::Timestamp;

use super::claim::UnconfirmedClaim;
use super::contest::Holder;
use super::member::{Evidence, Member};
use super::seals::Seals;
use super::votes::Votes;
use crate::ident::{Incarnation, NodeId};
use crate::proto::state::State;
use crate::proto::watch::Watch;
use crate::wire::{Cause, Labels, Presence};

/// A member in the table. All its fields can be read, but only those below can be written.
///
/// The indexes, the rings and the digest depend on the others, such as its state, name, session and
/// addresses. They change only through the table.
#[derive(Debug)]
pub(crate) struct MemberMut<'a>(pub(super) &'a mut Member);

impl Deref for MemberMut<'_> {
    type Target = Member;

    fn deref(&self) -> &Member {
        self.0
    }
}

macro_rules! writable {
    ($($method:ident => $($field:ident).+: $kind:ty,)+) => {
        $(pub(crate) const fn $method(&mut self) -> &mut $kind { &mut self.0.$($field).+ })+
    };
}

impl MemberMut<'_> {
    writable! {
        advertises_mut => path.advertises: bool,
        answered_mut => path.answered: Option<Timestamp>,
        cause_mut => cause: Option<Cause>,
        heard_again_mut => since_verdict.heard_again: Option<Timestamp>,
        unconfirmed_claim_mut => claims.unconfirmed_claim: Option<Box<UnconfirmedClaim>>,
        is_translated_mut => path.is_translated: bool,
        votes_mut => claims.votes: Votes,
        labels_mut => labels: Labels,
        may_have_moved_mut => path.may_have_moved: bool,
        addr_incarnation_mut => path.addr_incarnation: Incarnation,
        refusable_from_mut => since_verdict.refusable_from: Timestamp,
        seals_mut => seals: Seals,
        shared_at_mut => claims.shared_at: Option<Timestamp>,
        unrefused_mut => since_verdict.unrefused: u8,
    }

    pub(crate) const fn record_evidence(&mut self, evidence: Evidence) {
        self.0.trust.record(evidence);
    }

    pub(crate) fn active_watch_mut(&mut self) -> Option<&mut Watch> {
        self.0.active_watch_mut()
    }

    pub(crate) fn forget_fault(&mut self) -> bool {
        self.0.forget_fault()
    }

    pub(crate) fn contest(&mut self, now: Timestamp) -> Holder {
        self.0.contest(now)
    }

    pub(crate) fn on_answer(&mut self, asked: Timestamp, now: Timestamp) {
        self.0.on_answer(asked, now);
    }

    pub(crate) fn record_claim(&mut self, claim: State, source: NodeId) -> Option<State> {
        self.0.record_claim(claim, source)
    }

    pub(crate) fn hold_claim(&mut self, unconfirmed_claim: UnconfirmedClaim, arrived: Timestamp) {
        self.0.hold_claim(unconfirmed_claim, arrived);
    }

    pub(crate) fn drop_claim(&mut self) {
        self.0.drop_claim();
    }

    pub(crate) fn learn_details(
        &mut self,
        reported: &Presence,
        source: Option<NodeId>,
        now: Timestamp,
    ) {
        self.0.learn_details(reported, source, now);
    }

    /// Records that its host has refused the question that checks a verdict.
    pub(crate) const fn note_refused_question(&mut self) {
        self.0.since_verdict.refused_in = Some(self.0.state.incarnation.start);
    }
}
