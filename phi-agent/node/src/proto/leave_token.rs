//! The hash chain that ties a graceful leave to its session, and the keyed hash for all secrets.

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
/// So a member that is away can still leave, and no other one can say that it has left.
pub(crate) fn session_of(leave_token: LeaveToken) -> SessionId {
    let LeaveToken(bytes) = hashed(hashed(leave_token));
    SessionId::from_bits(u128::from_be_bytes(bytes))
}

/// Returns what a member reveals if it will be back.
pub(crate) fn hashed(LeaveToken(bytes): LeaveToken) -> LeaveToken {
    LeaveToken(first_half(&Sha256::digest(bytes).into()))
}

/// Returns whether only the process with this session can have said `wire_state` about itself. What
/// others may find out is not checked.
pub(crate) fn is_own_word(wire_state: WireState, session: SessionId) -> bool {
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
    for (place, byte) in block.iter_mut().zip(key) {
        *place = *byte;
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
        assert!(is_own_word(WireState::Left { leave_token }, session));
        assert!(is_own_word(WireState::Away { left, leave_token: away }, session));
        assert!(!is_own_word(WireState::Left { leave_token: away }, session));
        assert!(!is_own_word(WireState::Left { leave_token }, SessionId::from_bits(7)));
    }
}
