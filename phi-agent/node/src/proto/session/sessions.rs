//! Holds the state of all handshakes, and limits the work that unknown senders can cause.
//!
//! Any host can send Hellos to `db1`, which begin a handshake. `db1` answers each with a
//! *challenge*, which tests the sender's address, and costs a keyed hash and a datagram. So `db1`
//! counts its challenges, and a flood of Hellos leaves it time for its members.

use std::time::Duration;

use phi_core::Timestamp;

use super::advertised::{AddressTests, OwnAddress};
use super::cookie::CookieSecret;
use super::denials::Denials;
use super::paths::Paths;
use super::reroute::Reroutes;
use super::translation::Translations;
use crate::proto::leave_token::keyed;
use crate::wire::Versions;

/// The most challenges in a second, which bounds the work that a flood of Hellos causes. A large
/// cluster that starts at once needs about as many.
const CHALLENGES_PER_SECOND_MAX: u32 = 1_000;

/// The secret behind all cookies, and what this node knows about its own identity and keys.
#[derive(Debug)]
pub(crate) struct Sessions {
    pub(super) secret: CookieSecret,
    pub(super) denials: Denials,
    pub(crate) paths: Paths,
    pub(crate) reroutes: Reroutes,
    pub(crate) translations: Translations,
    pub(crate) own_address: OwnAddress,
    pub(crate) address_tests: AddressTests,
    /// This node begins no new session before that.
    pub(super) renew_from: Timestamp,
    /// Whether a member may use another key than the newest one.
    pub(super) keys_may_differ: bool,
    /// When the current second began, and the challenges that were asked for since.
    challenges: (Timestamp, u32),
}

impl Sessions {
    pub(crate) fn new(seed: &[u8; 32], versions: Versions, now: Timestamp) -> Self {
        Self {
            secret: CookieSecret::new(keyed(seed, &[b"proofs"]), versions),
            denials: Denials::default(),
            paths: Paths::default(),
            reroutes: Reroutes::default(),
            translations: Translations::default(),
            own_address: OwnAddress::default(),
            address_tests: AddressTests::default(),
            renew_from: now,
            keys_may_differ: false,
            challenges: (now, 0),
        }
    }

    /// Returns whether an unauthenticated peer may get one more challenge now, and counts it.
    pub(super) fn take_challenge(&mut self, now: Timestamp) -> bool {
        if now >= self.challenges.0 + Duration::from_secs(1) {
            self.challenges = (now, 0);
        }
        self.challenges.1 += 1;
        self.challenges.1 <= CHALLENGES_PER_SECOND_MAX
    }
}
