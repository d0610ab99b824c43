//! Chooses the key that encrypts (*seals*) the datagrams to one member, and rejects replays.
//!
//! During a key rotation, `web1` may already have a new key that `db1` lacks. Heartbeats under that
//! key would be lost, and `web1` would look dead. So `web1` remembers which key `db1` has used, and
//! keeps to a key that both have. It also remembers the sequence numbers that have arrived from
//! `db1`, so that a recorded datagram is not accepted twice.

use phi_core::Timestamp;

use crate::ident::KeyId;
use crate::seal::{Sealer, Window};
use crate::wire::{Header, SessionToken, Version};

/// The keys that a member and this node use, and what has arrived from its process.
#[derive(Clone, Debug, Default)]
pub(crate) struct Seals {
    /// The key that the member used last, and when.
    used: Option<(KeyId, Timestamp)>,
    /// The key that this node uses for the member, if the member lacks the newest one.
    wanted: Option<KeyId>,
    /// The key that was this node's newest one when the member last showed that it has it too.
    shared: Option<KeyId>,
    /// The sequence numbers that have arrived from the member's process.
    window: Window,
    /// This node's own sequence number when the member's last datagram arrived.
    sent_before: u64,
}

/// What two members show each other on every datagram in plaintext, and how they encode it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SessionTokens {
    /// What this node shows the member.
    pub(crate) shown: SessionToken,
    /// What the member shows this node.
    pub(crate) expected: SessionToken,
    /// The version of the format that their handshake has agreed on.
    pub(crate) version: Version,
}

impl Seals {
    /// Returns the key that the member used last, and when.
    #[must_use]
    pub(crate) const fn used(&self) -> Option<(KeyId, Timestamp)> {
        self.used
    }

    /// Returns the key that this node uses for the member, if the member lacks the newest one.
    #[must_use]
    pub(crate) const fn wanted(&self) -> Option<KeyId> {
        self.wanted
    }

    /// Returns the key for the member, or `None` for the newest one. A key that this node has just
    /// got is first tried with a probe, so that it costs no heartbeat and no leave message.
    pub(crate) fn key(&self) -> Option<KeyId> {
        self.wanted.or(self.shared)
    }

    /// Returns whether a sealed datagram with this sequence is new.
    pub(crate) fn allows(&self, sequence: u64) -> bool {
        self.window.allows(sequence)
    }

    /// Returns whether this node sent `sequence` after it last heard the member.
    pub(crate) const fn is_unanswered(&self, sequence: u64) -> bool {
        sequence > self.sent_before
    }

    /// Records a datagram that the member itself sent. `own` seals for this node.
    pub(crate) fn record(&mut self, header: Header, own: &Sealer, now: Timestamp) {
        self.used = Some((header.key, now));
        if header.key.is_key() {
            // Plaintext proves no sequence. A forged one would silence the member.
            self.window.mark(header.sequence);
        }
        self.sent_before = own.sequence();
        if header.key == own.ring().sealing() {
            self.wanted = None;
            self.shared = Some(header.key);
        }
    }

    /// Records the datagram that completed the member's handshake. Its earlier datagrams were not
    /// accepted, so a replay of those must not be accepted either.
    pub(crate) fn record_handshake(&mut self, header: Header, own: &Sealer, now: Timestamp) {
        self.want(header.key, own); // the member has at least this one
        self.record(header, own, now);
        if header.key.is_key() {
            self.window.close(header.sequence);
        }
    }

    /// Returns whether the last message of the member came under another key than `newest`.
    pub(crate) fn lacks(&self, newest: KeyId) -> bool {
        self.used.is_some_and(|(used, _)| used != newest)
    }

    /// Uses the newest key for this member from now on, unless it answers that it lacks the key.
    pub(crate) const fn try_newest(&mut self) {
        self.wanted = None;
        self.shared = None;
    }

    /// Seals with `key` for this member, until it uses the one that seals for all others.
    pub(crate) fn want(&mut self, key: KeyId, own: &Sealer) {
        self.wanted = Some(key).filter(|key| *key != own.ring().sealing());
        self.shared = self.wanted.is_none().then_some(key);
    }

    /// Begins a new session of the member.
    pub(super) fn restart(&mut self) {
        self.window = Window::default();
    }
}
