//! Names the states of a member that is not present, and how the wire and the disk encode them.
//!
//! `web1` lists `db1`, which may have announced a restart, be missing after a power cut, or have
//! been down for days. `web1` must treat each case differently, as when it counts its majority. But
//! the wire and the disk have only *away*, *down* and *left*, and the other states are special
//! values of those.
//!
//! So this file converts them in one place. Rules ask for an [`Absent`], and `membership::absence`
//! decides what comes next. A member is *present* while it is up or only suspected.

use std::time::Duration;

use super::leave_token::has_valid_leave_token;
use super::state::Liveness;
use crate::wire::{Cause, LeaveToken, Presence, Span, WireState};

/// In which way a member is not present.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Absent {
    /// An earlier process of this node has saved it. It is not in the table yet.
    Remembered,
    /// It was remembered, and is not back. No member knows what became of it, as after a power cut.
    Missing,
    /// It has announced a restart, and still has time to return.
    Away,
    /// There is a verdict against it, or it was not back in time.
    Down { was_missing: bool },
    /// It has been down for so long that it no longer counts. It stays listed for its alarms.
    Expired,
    /// It has left permanently.
    Left,
    /// This node has permanently left the member's cluster. The member is only an address on the
    /// disk, where the next process looks for members because the seeds may have died.
    Parted,
}

impl Absent {
    /// Decodes an entry of the table. Returns `None` if the member is present.
    pub(crate) fn in_table(liveness: Liveness, cause: Option<&Cause>) -> Option<Self> {
        let is_missing = cause.is_some_and(Cause::is_missing);
        match liveness {
            Liveness::Up | Liveness::Suspect => None,
            Liveness::Away if is_missing => Some(Self::Missing),
            Liveness::Away => Some(Self::Away),
            Liveness::Down => Some(Self::Down { was_missing: is_missing }),
            Liveness::Left => Some(Self::Left),
        }
    }

    /// Decodes an entry that an earlier process has saved. The result is `Remembered`, `Expired`,
    /// `Left` or `Parted`.
    pub(crate) fn on_disk(saved: &Presence) -> Self {
        match saved.wire_state {
            WireState::Left { .. } if has_valid_leave_token(saved.wire_state, saved.session) => {
                Self::Left
            }
            WireState::Left { .. } => Self::Parted,
            WireState::Down if saved.has_expired => Self::Expired,
            WireState::Alive | WireState::Away { .. } | WireState::Down => Self::Remembered,
        }
    }

    pub(crate) const fn is_down(self) -> bool {
        matches!(self, Self::Down { .. })
    }
}

/// Encodes [`Absent::Parted`]: the member has left, but without its leave token.
pub(crate) fn encode_parted(member: Presence) -> Presence {
    Presence { wire_state: WireState::Left { leave_token: LeaveToken::default() }, ..member }
}

/// Encodes [`Absent::Missing`]: the member is away, and its cause has a time of silence. It must be
/// `back_within` some time.
pub(crate) fn encode_missing(
    member: Presence,
    silent_for: Duration,
    back_within: Duration,
) -> Presence {
    let cause = Cause::did_not_return(member.id, member.incarnation);
    Presence {
        wire_state: WireState::Away {
            left: Span::of(back_within),
            leave_token: LeaveToken::default(),
        },
        lasted: Span::default(),
        cause: Some(Cause { silent: Some(Span::of(silent_for)), ..cause }),
        ..member
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::leave_token::session_of;
    use crate::wire::member;

    #[test]
    fn only_its_leave_token_shows_that_a_saved_member_has_left() {
        let leave_token = LeaveToken([7; 16]);
        let up = Presence { session: session_of(leave_token), ..member(1, 1) };
        let left = Presence { wire_state: WireState::Left { leave_token }, ..up.clone() };
        assert_eq!(Absent::on_disk(&left), Absent::Left);
        assert_eq!(Absent::on_disk(&up), Absent::Remembered);
        assert_eq!(Absent::on_disk(&encode_parted(up)), Absent::Parted);
    }

    #[test]
    fn a_saved_member_that_has_expired_is_not_just_remembered() {
        let down = Presence { wire_state: WireState::Down, ..member(1, 1) };
        assert_eq!(Absent::on_disk(&down), Absent::Remembered);
        assert_eq!(Absent::on_disk(&down.into_expired()), Absent::Expired);
    }

    #[test]
    fn only_its_cause_tells_a_missing_member_from_one_that_is_away() {
        let time = Duration::from_secs(5);
        let missing = encode_missing(member(1, 1), time, time);
        let late = Cause::did_not_return(missing.id, missing.incarnation);
        for (liveness, cause, expected) in [
            (Liveness::Away, missing.cause.as_ref(), Some(Absent::Missing)),
            (Liveness::Away, Some(&late), Some(Absent::Away)),
            (Liveness::Down, missing.cause.as_ref(), Some(Absent::Down { was_missing: true })),
            (Liveness::Down, Some(&late), Some(Absent::Down { was_missing: false })),
            (Liveness::Suspect, missing.cause.as_ref(), None),
        ] {
            assert_eq!(Absent::in_table(liveness, cause), expected);
        }
    }
}
