//! Makes the cookies that let a sender prove its address, and that cost no memory until it does.
//!
//! `db1` gets a Hello, the first message of a handshake, from the address of `web3`, which may be
//! forged. If `db1` stored anything for it, a flood of Hellos would use up its memory. So it
//! answers with a cookie that it can compute again when the cookie comes back:
//!
//! ```text
//! cookie = own versions ‖ 80 bits of HMAC-SHA256(secret, address ‖ session ‖ time slot)
//! ```
//!
//! A sender that returns the cookie receives datagrams at that address, and did so within the last
//! two slots. The idea comes from TCP's SYN cookies.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::{NodeId, SessionId};
use crate::proto::leave_token::{first_half, keyed};
use crate::wire::{Cookie, LeaveToken, SessionToken, Versions};

/// The length of a time slot. A cookie is valid for one to two slots. So it outlasts a slow
/// handshake, but does not prove forever that its holder is at that address.
const SLOT_LENGTH: Duration = Duration::from_mins(1);

/// A secret that only this process knows.
#[derive(Clone)]
pub(crate) struct CookieSecret {
    bytes: [u8; 32],
    /// What each cookie of this process names.
    versions: Versions,
}

impl std::fmt::Debug for CookieSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("CookieSecret(***)")
    }
}

impl CookieSecret {
    pub(crate) const fn new(bytes: [u8; 32], versions: Versions) -> Self {
        Self { bytes, versions }
    }

    /// Returns the challenge for `session` at `addr`.
    pub(crate) fn challenge(&self, addr: SocketAddr, session: SessionId, now: Timestamp) -> Cookie {
        self.of_slot(addr, session, slot(now))
    }

    /// Returns whether this node gave `cookie` to `session` at `addr` recently.
    pub(crate) fn accepts(
        &self,
        cookie: Cookie,
        addr: SocketAddr,
        session: SessionId,
        now: Timestamp,
    ) -> bool {
        let slot = slot(now);
        [slot, slot.wrapping_sub(1)]
            .into_iter()
            .any(|slot| cookie == self.of_slot(addr, session, slot))
    }

    /// Returns the leave token of a session that follows the one of this process at `now`.
    pub(crate) fn next_session(&self, now: Timestamp) -> LeaveToken {
        let hash = keyed(&self.bytes, &[b"next session", &now.as_nanos().to_be_bytes()]);
        LeaveToken(first_half(&hash))
    }

    /// Returns what `session` at `addr` shows this node, once both have proved themselves.
    pub(crate) fn session_token(&self, addr: SocketAddr, session: SessionId) -> SessionToken {
        // No time slot has this number, so a session token tells nothing about any cookie.
        let bytes = self.hash(addr, session, u64::MAX);
        SessionToken(bytes.first_chunk().copied().unwrap_or_default())
    }

    /// Returns a new id, and the leave token of a new session, for a node that had the id `old`.
    pub(crate) fn identity_after(&self, old: NodeId) -> (NodeId, LeaveToken) {
        let old = old.to_bits().to_be_bytes();
        let bits = |label: &[u8]| first_half(&keyed(&self.bytes, &[label, &old]));
        (NodeId::from_bits(u128::from_be_bytes(bits(b"id"))), LeaveToken(bits(b"farewell")))
    }

    fn of_slot(&self, addr: SocketAddr, session: SessionId, slot: u64) -> Cookie {
        Cookie::new(self.versions, self.hash(addr, session, slot))
    }

    fn hash(&self, addr: SocketAddr, session: SessionId, slot: u64) -> [u8; 16] {
        // One socket may see an IPv4 address in both forms.
        let ip = match addr {
            SocketAddr::V4(addr) => addr.ip().to_ipv6_mapped(),
            SocketAddr::V6(addr) => *addr.ip(),
        };
        let parts = [
            &ip.octets()[..],
            &addr.port().to_be_bytes(),
            &session.to_bits().to_be_bytes(),
            &slot.to_be_bytes(),
        ];
        first_half(&keyed(&self.bytes, &parts))
    }
}

const fn slot(now: Timestamp) -> u64 {
    now.as_nanos() / (SLOT_LENGTH.as_secs() * 1_000_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::SPOKEN;

    /// Goal: a cookie holds for its address, session and time, and for no other.
    #[test]
    fn cookies_hold_for_what_they_were_given_for() {
        let secret = CookieSecret::new([3; 32], SPOKEN);
        let (addr, session) = (SocketAddr::from(([10, 0, 0, 1], 7)), SessionId::from_bits(9));
        let now = Timestamp::from_nanos(90_000_000_000);
        let cookie = secret.challenge(addr, session, now);
        let later = |s| now + Duration::from_secs(s);
        assert!(secret.accepts(cookie, addr, session, now));
        assert!(secret.accepts(cookie, addr, session, later(60)));
        assert!(!secret.accepts(cookie, addr, session, later(120)), "too old");
        assert!(!secret.accepts(cookie, SocketAddr::from(([10, 0, 0, 1], 8)), session, now));
        assert!(!secret.accepts(cookie, addr, SessionId::from_bits(8), now));
        assert!(!CookieSecret::new([4; 32], SPOKEN).accepts(cookie, addr, session, now));
        let downgraded = Cookie::new(Versions::only(crate::wire::Version::UNNAMED), cookie.0);
        assert!(!secret.accepts(downgraded, addr, session, now));
        assert!(!format!("{secret:?}").contains('3'));
    }
}
