//! A member in the file `members`. All releases read and write this layout, so it never changes,
//! whatever becomes of the datagrams.

use std::net::SocketAddr;

use bincode::{Decode, Encode};

use super::body::{self, DecodeBodyError, EncodeBodyError};
use super::bounded::{Interval, Labels, Span};
use super::presence::Presence;
use super::rumor::{Cause, WireState};
use crate::ident::{Incarnation, Name, NodeId, SessionId};

/// A [`Presence`] without its two flags. A start of 0 in `placed` stands for them.
#[derive(Clone, Debug, Encode, Decode)]
pub(super) struct SavedPresence {
    id: NodeId,
    name: Name,
    addr: SocketAddr,
    session: SessionId,
    incarnation: Incarnation,
    interval: Interval,
    labels: Labels,
    placed: Incarnation,
    wire_state: WireState,
    lasted: Span,
    cause: Option<Cause>,
}

/// Returns the `placed` of a member that has expired. It holds only for this `incarnation`.
const fn expiry_mark(incarnation: Incarnation) -> Incarnation {
    Incarnation { start: 0, refutation: incarnation.refutation.saturating_add(1) }
}

impl From<&Presence> for SavedPresence {
    fn from(member: &Presence) -> Self {
        let placed = if member.has_expired {
            expiry_mark(member.incarnation)
        } else if member.is_single_source {
            Presence::BEFORE_ANY_START
        } else {
            member.placed
        };
        Self {
            id: member.id,
            name: member.name.clone(),
            addr: member.addr,
            session: member.session,
            incarnation: member.incarnation,
            interval: member.interval,
            labels: member.labels.clone(),
            placed,
            wire_state: member.wire_state,
            lasted: member.lasted,
            cause: member.cause.clone(),
        }
    }
}

impl From<SavedPresence> for Presence {
    fn from(saved: SavedPresence) -> Self {
        let has_expired =
            saved.wire_state == WireState::Down && saved.placed == expiry_mark(saved.incarnation);
        let member = Self {
            id: saved.id,
            name: saved.name,
            addr: saved.addr,
            session: saved.session,
            incarnation: saved.incarnation,
            interval: saved.interval,
            labels: saved.labels,
            placed: saved.placed,
            wire_state: saved.wire_state,
            lasted: saved.lasted,
            is_single_source: saved.placed == Self::BEFORE_ANY_START,
            has_expired: false,
            cause: saved.cause,
        };
        if has_expired { member.into_expired() } else { member }
    }
}

impl Presence {
    /// Returns it as bytes, for the file.
    ///
    /// # Errors
    ///
    /// [`EncodeBodyError`] if it is longer than any body may be.
    pub(crate) fn to_bytes(&self) -> Result<Vec<u8>, EncodeBodyError> {
        body::encode(&SavedPresence::from(self))
    }

    /// Reads what [`to_bytes`](Self::to_bytes) returned.
    ///
    /// # Errors
    ///
    /// [`DecodeBodyError`] if the bytes are anything else.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Result<Self, DecodeBodyError> {
        body::decode::<SavedPresence>(bytes).map(Self::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::member;

    #[test]
    fn both_flags_come_back_and_an_expiry_holds_only_for_its_own_absence() {
        let down = Presence { wire_state: WireState::Down, ..member(1, 1) };
        for saved in [down.clone(), down.as_single_source(), down.clone().into_expired()] {
            assert_eq!(Presence::from_bytes(&saved.to_bytes().unwrap()), Ok(saved));
        }
        let mut down_again = SavedPresence::from(&down.into_expired());
        down_again.incarnation.refutation += 1;
        assert!(!Presence::from(down_again).has_expired);
    }
}
