//! The eight rumors of version 1, and the three newer messages that travel disguised as them.

use bincode::{Decode, Encode};

use crate::ident::{Incarnation, NodeId};
use crate::wire::saved_presence::SavedPresence;
use crate::wire::{
    Accusation, Cause, List, Lookup, RUMORS_MAX, RelayedVouch, Rumor, Rumors, SharedProof, Span,
    WireState,
};

/// No member has this id.
const NOBODY: NodeId = NodeId::from_bits(0);

/// The start of a proof has the members in so many low bits, and the time of arrival above them.
const MEMBERS_BITS: u32 = 16;
/// The refutation of a relayed vouch has the hops in so many low bits, and the start above them.
const HOPS_BITS: u32 = 4;

#[derive(Debug, Encode, Decode)]
pub(super) struct OldRumors(List<OldRumor, RUMORS_MAX>);

#[derive(Clone, Debug, Encode, Decode)]
enum OldRumor {
    Presence(Box<SavedPresence>),
    Found { id: NodeId, incarnation: Incarnation, wire_state: WireState },
    Accusation(Accusation),
    Retraction { subject: NodeId, round: u64 },
    Vouch { subject: NodeId, incarnation: Incarnation, age: Span, heard: Option<Span> },
    Notice { id: NodeId, incarnation: Incarnation },
    Cause(Box<Cause>),
    Forget { id: NodeId, incarnation: Incarnation },
}

impl OldRumors {
    /// The `proof` comes first, because the list has a limit.
    pub(super) fn new(proof: Option<SharedProof>, rumors: &Rumors) -> Self {
        let proof = proof.and_then(disguise_proof);
        Self(List::first_of(proof.into_iter().chain(rumors.as_slice().iter().map(to_old))))
    }

    pub(super) fn proof(&self) -> Option<SharedProof> {
        let OldRumor::Notice { id: NOBODY, incarnation } = *self.0.as_slice().first()? else {
            return None;
        };
        let members = usize::try_from(incarnation.start % (1 << MEMBERS_BITS)).ok()?;
        let arrived_ms = incarnation.start >> MEMBERS_BITS;
        Some(SharedProof::from_millis(members, incarnation.refutation.into(), arrived_ms))
    }

    pub(super) fn into_rumors(self) -> Rumors {
        Rumors::first_of(self.0.as_slice().iter().cloned().filter_map(from_old))
    }
}

/// Returns `None` if a number is too large for this form.
fn disguise_proof(proof: SharedProof) -> Option<OldRumor> {
    let members = u16::try_from(proof.members).ok()?;
    let start = proof.arrived_ms().checked_mul(1 << MEMBERS_BITS)? | u64::from(members);
    let refutation = u32::try_from(proof.age_ms()).ok()?;
    Some(OldRumor::Notice { id: NOBODY, incarnation: Incarnation { start, refutation } })
}

fn to_old(rumor: &Rumor) -> OldRumor {
    let in_start_0 = |refutation| Incarnation { start: 0, refutation };
    match *rumor {
        Rumor::Presence(ref member) => OldRumor::Presence(Box::new((&**member).into())),
        Rumor::Found { id, incarnation, wire_state } => {
            OldRumor::Found { id, incarnation, wire_state }
        }
        Rumor::Accusation(accusation) => OldRumor::Accusation(accusation),
        Rumor::Retraction { subject, round } => OldRumor::Retraction { subject, round },
        Rumor::Vouch { subject, incarnation, age, heard } => {
            OldRumor::Vouch { subject, incarnation, age, heard }
        }
        Rumor::Notice { id, incarnation } => OldRumor::Notice { id, incarnation },
        Rumor::Cause(ref cause) => OldRumor::Cause(cause.clone()),
        Rumor::Forget { id, incarnation } => OldRumor::Forget { id, incarnation },
        Rumor::RelayedVouch(RelayedVouch { subject, start, age, heard, hops }) => {
            let start = u32::try_from(start % (1 << (u32::BITS - HOPS_BITS))).unwrap_or_default();
            let hops = u32::from(hops) % (1 << HOPS_BITS);
            let incarnation = in_start_0(start << HOPS_BITS | hops);
            OldRumor::Vouch { subject, incarnation, age, heard: Some(heard) }
        }
        Rumor::Lookup(Lookup::Member(id)) => OldRumor::Forget { id, incarnation: in_start_0(0) },
        Rumor::Lookup(Lookup::Tombstones(count)) => {
            OldRumor::Forget { id: NOBODY, incarnation: in_start_0(count) }
        }
    }
}

/// Returns `None` for a proof, which is no rumor.
fn from_old(rumor: OldRumor) -> Option<Rumor> {
    Some(match rumor {
        OldRumor::Notice { id: NOBODY, .. } => return None,
        OldRumor::Vouch { subject, incarnation, age, heard: Some(heard) }
            if incarnation.start == 0 =>
        {
            let start = u64::from(incarnation.refutation >> HOPS_BITS);
            let hops = u8::try_from(incarnation.refutation % (1 << HOPS_BITS)).ok()?;
            Rumor::RelayedVouch(RelayedVouch { subject, start, age, heard, hops })
        }
        OldRumor::Forget { id, incarnation: Incarnation { start: 0, refutation } } => {
            let is_about_member = refutation == 0;
            Rumor::Lookup(if is_about_member {
                Lookup::Member(id)
            } else {
                Lookup::Tombstones(refutation)
            })
        }
        OldRumor::Presence(member) => Rumor::Presence(Box::new((*member).into())),
        OldRumor::Found { id, incarnation, wire_state } => {
            Rumor::Found { id, incarnation, wire_state }
        }
        OldRumor::Accusation(accusation) => Rumor::Accusation(accusation),
        OldRumor::Retraction { subject, round } => Rumor::Retraction { subject, round },
        OldRumor::Vouch { subject, incarnation, age, heard } => {
            Rumor::Vouch { subject, incarnation, age, heard }
        }
        OldRumor::Notice { id, incarnation } => Rumor::Notice { id, incarnation },
        OldRumor::Cause(cause) => Rumor::Cause(cause),
        OldRumor::Forget { id, incarnation } => Rumor::Forget { id, incarnation },
    })
}
