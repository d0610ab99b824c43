//! Makes a graceful leave impossible to forge, and provides the keyed hash for all secrets.
//!
//! If a liar could say that `db1` has left, it could hide the crash of `db1`. So each process has a
//! secret *leave token*, and its session id, by which the others know that process, is a hash of
//! that. `db1` reveals the token when it leaves, and each member can check it, even if the news
//! comes through others.

use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest as _, Sha256};

use crate::ident::SessionId;
use crate::wire::{LeaveToken, WireState};

/// Returns the session that ends with `leave_token`.
///
/// ```text
/// left: token        away: hash(token)        session: hash(hash(token))
/// ```
///
/// So a member that is away can still leave, and no other member can say that it has left.
pub(crate) fn session_of(leave_token: LeaveToken) -> SessionId {
    let LeaveToken(bytes) = hashed(hashed(leave_token));
    SessionId::from_bits(u128::from_be_bytes(bytes))
}

/// Returns what a member reveals if it will be back.
pub(crate) fn hashed(LeaveToken(bytes): LeaveToken) -> LeaveToken {
    LeaveToken(first_half(&Sha256::digest(bytes).into()))
}

/// Returns whether `wire_state` has the leave token that it needs, which only the process with this
/// `session` can have revealed. *Alive* and *down* need none, because other members find those out.
pub(crate) fn has_valid_leave_token(wire_state: WireState, session: SessionId) -> bool {
    match wire_state {
        WireState::Alive | WireState::Down => true,
        WireState::Left { leave_token } => session_of(leave_token) == session,
        WireState::Away { leave_token, .. } => {
            let LeaveToken(bytes) = hashed(leave_token);
            SessionId::from_bits(u128::from_be_bytes(bytes)) == session
        }
    }
}

/// Returns the HMAC-SHA256 of `parts`, one after the other.
pub(crate) fn keyed(key: &[u8; 32], parts: &[&[u8]]) -> [u8; 32] {
    let mut block = [0; 64]; // HMAC fills up shorter keys with zeros itself
    for (target, byte) in block.iter_mut().zip(key) {
        *target = *byte;
    }
    let mut mac = Hmac::<Sha256>::new(&block.into());
    for part in parts {
        mac.update(part);
    }
    mac.finalize().into_bytes().into()
}

/// Returns the first 128 of 256 bits.
pub(crate) fn first_half(bytes: &[u8; 32]) -> [u8; 16] {
    bytes.first_chunk().copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::Span;

    /// Goal: who knows that a member is away cannot say that it has left.
    #[test]
    fn each_graceful_leave_has_its_own_leave_token() {
        let (leave_token, left) = (LeaveToken([7; 16]), Span::default());
        let session = session_of(leave_token);
        let away = hashed(leave_token);
        assert!(has_valid_leave_token(WireState::Left { leave_token }, session));
        assert!(has_valid_leave_token(WireState::Away { left, leave_token: away }, session));
        assert!(!has_valid_leave_token(WireState::Left { leave_token: away }, session));
        assert!(!has_valid_leave_token(WireState::Left { leave_token }, SessionId::from_bits(7)));
    }
}
