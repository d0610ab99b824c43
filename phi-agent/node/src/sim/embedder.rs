//! A program that embeds a member. It uses the same mailbox as a real `Cluster`.

use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;

use super::listing::{Listed, Listing, Turn};
use crate::engine::{AbsentMember, Conditions, Event, Member};
use crate::ident::NodeId;
use crate::mailbox::Mailbox;
use crate::wire::Values;

/// The keys of the values. They are sorted, so the filling lies between the two numbers.
const FIRST: &str = "a";
const FILLING: &str = "m";
const LAST: &str = "z";

#[derive(Debug)]
pub(super) struct Embedder {
    pub(super) mailbox: Arc<Mailbox>,
    reader: u64,
}

impl Embedder {
    pub(super) fn start(forget_after: Option<Duration>) -> Self {
        let mailbox = Mailbox::new(Values::default(), forget_after, Conditions::default());
        Self { reader: mailbox.subscribe(), mailbox }
    }

    /// Sets two values to `number` in one step, with so many bytes between them.
    pub(super) fn publish(&self, number: u64, filling_bytes: usize) {
        let (number, filling) = (number.to_string(), "x".repeat(filling_bytes));
        let changes = [(FIRST, Some(&*number)), (FILLING, Some(&*filling)), (LAST, Some(&*number))];
        let updated = self.mailbox.request(|it| it.update("Cluster::update", &changes));
        debug_assert!(updated.is_ok(), "{updated:?}");
    }

    pub(super) fn look_for_absent(&self) -> Vec<NodeId> {
        self.mailbox.absent().iter().map(AbsentMember::id).collect()
    }

    /// Reads all events, and then the list.
    pub(super) fn look(&self, observer: usize, now: Timestamp) -> Listing {
        let events = std::iter::from_fn(|| self.mailbox.take_event(self.reader));
        let events = events.map(|event| match event {
            Event::Joined(member) => (Turn::Joined, listed(&member)),
            Event::Changed(member) => (Turn::Changed, listed(&member)),
            Event::Left(member) | Event::Down(member) => (Turn::Gone, listed(&member)),
        });
        Listing {
            observer,
            events: events.collect(),
            members: self.mailbox.members().iter().map(listed).collect(),
            absent: self.look_for_absent(),
            majority: self.mailbox.majority(|| now),
            tenure: self.mailbox.tenure(|| now),
            has_joined: self.mailbox.problem().is_none(),
        }
    }
}

fn listed(member: &Member) -> Listed {
    let (id, start) = member.key();
    let number = |key| member.get(key)?.parse().ok();
    Listed { id, start, addr: member.addr(), first: number(FIRST), last: number(LAST) }
}
