//! Gives an unknown member a chance to answer before this node lists it as down.
//!
//! `web3` joins, and the table of `web1` lists a `db7` as down. That verdict may be out of date: a
//! partition may have just healed, or `db7` may have started again. `web3` cannot probe `db7`
//! without a handshake, so it offers one with a *hello*, and adopts the verdict if none follows.
//! This wait is an *inquiry*. Until it ends, `db7` counts against the majority.

use std::collections::BTreeMap;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::wire::{Presence, Span};

/// The most inquiries at a time. A node limits how many new addresses it contacts, to protect its
/// host's ARP table. Without this limit, a list with hundreds of dead members would use up those
/// addresses, which the live members need more. Further verdicts are adopted without an inquiry.
const INQUIRIES_MAX: usize = 64;

/// The verdicts that wait for the answer to a hello.
#[derive(Debug, Default)]
pub(crate) struct Inquiries {
    by_subject: BTreeMap<NodeId, Inquiry>,
}

#[derive(Debug)]
pub(crate) struct Inquiry {
    pub(crate) presence: Presence,
    pub(crate) origin: Origin,
    began: Timestamp,
}

/// Where the report of a member comes from.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Origin {
    pub(crate) source: NodeId,
    /// Whether the reported address may work only from the source, like that of a container.
    pub(crate) may_have_private_addr: bool,
}

impl Inquiries {
    pub(crate) fn has_room(&self) -> bool {
        self.by_subject.len() < INQUIRIES_MAX
    }

    pub(crate) fn get_mut(&mut self, id: NodeId) -> Option<&mut Inquiry> {
        self.by_subject.get_mut(&id)
    }

    pub(crate) fn subjects(&self) -> impl Iterator<Item = NodeId> {
        self.by_subject.keys().copied()
    }

    pub(crate) fn begin(&mut self, presence: &Presence, origin: Origin, now: Timestamp) {
        debug_assert!(self.has_room());
        let inquiry = Inquiry { presence: presence.clone(), origin, began: now };
        self.by_subject.insert(presence.id, inquiry);
    }

    /// Ends the inquiry about `id`, and returns its verdict with the age that it has `now`.
    pub(crate) fn end(&mut self, id: NodeId, now: Timestamp) -> Option<Inquiry> {
        let mut inquiry = self.by_subject.remove(&id)?;
        let lasted = &mut inquiry.presence.lasted;
        // Zero means that the source does not know the age.
        if *lasted != Span::default() {
            let waited = now.saturating_since(inquiry.began);
            *lasted = Span::of(lasted.get().saturating_add(waited.into()));
        }
        Some(inquiry)
    }
}
