//! Holds the newest warning or all-clear about one member, and decides which of two is newer.
//!
//! A *warning* tells all members that `web3` has gone silent, and an *all-clear* that it is heard
//! again. These notes are flooded, so they arrive twice, late or in the wrong order. If a late copy
//! of the warning about `web3` could follow its all-clear, proxies would drop a healthy `web3`
//! again. So each warning has a number, its `round`. A higher round wins, and an all-clear ends the
//! warning of its own round.

use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::table::Member;
use crate::wire::warning::{Note, NoteKind};

/// How long a warning lasts, in heartbeat intervals of the silent member. Without an end, one lost
/// all-clear would exclude a healthy host permanently.
const INTERVALS_UNTIL_EXPIRY: u32 = 4;
/// Intervals after which a member that watches the silent one renews a warning, so that the renewal
/// arrives before the warning expires.
const INTERVALS_UNTIL_RENEWAL: u32 = 3;
/// Intervals for which a warning or an all-clear is kept. It outlasts the warning, so that late
/// copies are recognised and not flooded again.
const INTERVALS_KEPT: u32 = 8;

/// A [`Note`] with times on this node's clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Notice {
    pub(super) start: u32,
    pub(super) round: u32,
    pub(super) kind: NoteKind,
    pub(super) silent_from: Timestamp,
    pub(super) issued: Timestamp,
    /// The interval of the subject.
    interval: Duration,
}

impl Notice {
    /// Returns what this node has found out about `subject` itself.
    pub(super) fn issue(
        subject: &Member,
        kind: NoteKind,
        round: u32,
        silent_from: Timestamp,
        now: Timestamp,
    ) -> Self {
        let (start, interval) = (start_of(subject), subject.interval.get());
        Self { start, round, kind, silent_from, issued: now, interval }
    }

    /// Reads a note about `subject` that was `sent` then.
    pub(super) fn read(note: &Note, subject: &Member, sent: Timestamp) -> Self {
        let before = |millis: u32| sent - Duration::from_millis(millis.into());
        Self {
            start: note.start,
            round: note.round,
            kind: note.kind,
            silent_from: before(note.silence_ms),
            issued: before(note.age_ms),
            interval: subject.interval.get(),
        }
    }

    pub(super) fn to_note(self, subject: NodeId, cx: &Context) -> Note {
        let millis_since = |then| u32::try_from(cx.since(then).as_millis()).unwrap_or(u32::MAX);
        Note {
            subject,
            start: self.start,
            round: self.round,
            kind: self.kind,
            silence_ms: millis_since(self.silent_from),
            age_ms: millis_since(self.issued),
        }
    }

    /// Returns whether it is about the process that `member` has now.
    pub(super) const fn is_about(&self, member: &Member) -> bool {
        self.start == start_of(member)
    }

    pub(super) fn has_expired(&self, now: Timestamp) -> bool {
        now >= self.expires_at()
    }

    pub(super) fn expires_at(&self) -> Timestamp {
        self.after(INTERVALS_UNTIL_EXPIRY)
    }

    /// Returns whether it is a warning that still stands.
    pub(super) fn warns(&self, now: Timestamp) -> bool {
        self.kind == NoteKind::Warning && !self.has_expired(now)
    }

    /// Returns whether it raises the level of `member`. Observers stop renewing a warning when they
    /// have their verdict, so it also lasts while this node checks that verdict.
    pub(super) fn raises_level(&self, member: &Member, now: Timestamp) -> bool {
        self.warns(now) || self.kind == NoteKind::Warning && member.is_said_to_be_down()
    }

    pub(super) fn is_kept(&self, now: Timestamp) -> bool {
        now < self.after(INTERVALS_KEPT)
    }

    /// Returns from when an observer may issue the next warning.
    pub(super) fn next_warning_at(&self) -> Timestamp {
        self.after(if self.kind == NoteKind::Warning { INTERVALS_UNTIL_RENEWAL } else { 1 })
    }

    pub(super) fn is_same(&self, other: &Self) -> bool {
        (self.round, self.kind) == (other.round, other.kind)
    }

    /// Returns whether it takes precedence over `old`.
    pub(super) fn replaces(&self, old: &Self) -> bool {
        let is_later = (self.round, self.kind) > (old.round, old.kind);
        // Only the end of a warning may follow at once. That limits the floods about one member.
        let ends_warning = old.kind == NoteKind::Warning && self.kind == NoteKind::AllClear;
        let is_spaced = self.issued >= old.issued + old.interval * 3 / 4;
        is_later && (ends_warning || is_spaced)
    }

    fn after(&self, intervals: u32) -> Timestamp {
        self.issued + self.interval * intervals
    }
}

#[expect(clippy::cast_possible_truncation, reason = "it only has to tell two starts apart")]
const fn start_of(member: &Member) -> u32 {
    member.state.incarnation.start as u32
}
