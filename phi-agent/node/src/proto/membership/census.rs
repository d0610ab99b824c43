//! Members from before this start that this node has not met again, and since when it sees a
//! majority.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::{Incarnation, NodeId};
use crate::proto::io::Standing;
use crate::wire::{Finding, Presence};

/// What a node knows about the size of its cluster, next to its table.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(crate) struct Census {
    /// Members from before this start that are not in the table yet.
    missing: BTreeMap<NodeId, Presence>,
    /// A seed counts as one member until any is known.
    has_seeds: bool,
    /// So does one without an address, until it turns out to be this node itself.
    pub(super) has_unresolved_seeds: bool,
    /// When the first member came into the table, …
    known: Option<Timestamp>,
    /// … and when the first living one did.
    met: Option<Timestamp>,
    /// Whether a member was there all the time. Its table is better than old notes.
    has_survivor: bool,
    /// Whether this node saw a majority at its last beat, and since when that is so.
    held: Option<(bool, Timestamp)>,
    /// How this node stood when it counted last, how many members were present, and how many had
    /// answered its roll call.
    seen: Option<(Standing, usize, usize)>,
}

/// A node that is not connected accuses no member, so its table still shows them all as up. When it
/// is connected again, it counts only those that answer it, until they are a majority or the table
/// is up to date.
#[derive(Debug, Default)]
pub(super) struct RollCall {
    pub(super) heard: BTreeSet<NodeId>,
    /// When a neighbour was last suspect. More verdicts may follow.
    pub(super) suspected_at: Timestamp,
}

impl Census {
    /// Returns how many members are missing in the table.
    pub(crate) fn unseen(&self) -> usize {
        let has_seeds = self.has_seeds || self.has_unresolved_seeds;
        self.missing.len().max(usize::from(has_seeds && self.known.is_none()))
    }

    /// Returns the members that are missing in the table, as far as this node knows them.
    pub(crate) fn missing(&self) -> impl Iterator<Item = &Presence> {
        self.missing.values()
    }

    /// Returns whether `id` is one of those.
    pub(super) fn misses(&self, id: NodeId) -> bool {
        self.missing.contains_key(&id)
    }

    /// Returns whether an earlier process of this node knew `member` at the same address.
    pub(crate) fn remembers(&self, member: &Presence) -> bool {
        self.missing.get(&member.id).is_some_and(|it| it.addr == member.addr)
    }

    /// Records that there is at least one other member.
    pub(crate) const fn expect_any(&mut self) {
        self.has_seeds = true;
    }

    /// Records that no seed leads to another member any more.
    pub(crate) const fn expect_no_seed(&mut self) {
        self.has_seeds = false;
    }

    /// Records the members that an earlier process of this node knew.
    pub(crate) fn expect(&mut self, members: impl IntoIterator<Item = Presence>) {
        self.missing.extend(members.into_iter().map(|member| (member.id, member)));
    }

    /// Records that `member` came into the table.
    pub(crate) fn on_admitted(&mut self, member: &Presence, now: Timestamp) {
        self.known.get_or_insert(now);
        let before = self.missing.remove(&member.id);
        if member.finding == Finding::Alive {
            self.met.get_or_insert(now);
            // A host that was installed again is a new member. It may have a new name.
            self.missing.retain(|_, it| it.addr != member.addr);
            self.has_survivor |=
                before.is_some_and(|it| it.incarnation.start >= member.incarnation.start);
        }
    }

    /// Records that a member has known this node before its start.
    pub(crate) const fn on_survivor(&mut self) {
        self.has_survivor = true;
    }

    /// Forgets the missing members called `name`. Without any of them, the seeds do not count
    /// either: the operator knows what became of them.
    pub(crate) fn forget(&mut self, name: &str) {
        let before = self.missing.len();
        self.missing.retain(|_, member| !member.name.is(name));
        if before > 0 && self.missing.is_empty() {
            self.trust_table();
        }
    }

    /// Records that the others have forgotten `id` in this incarnation. Returns whether it was one
    /// of the missing members.
    pub(crate) fn on_forgotten(&mut self, id: NodeId, incarnation: Incarnation) -> bool {
        let is_it = self.missing.get(&id).is_some_and(|it| it.incarnation <= incarnation);
        is_it && self.missing.remove(&id).is_some()
    }

    /// Counts only the members in the table from now on.
    pub(crate) fn trust_table(&mut self) {
        self.missing.clear();
        (self.has_seeds, self.has_unresolved_seeds) = (false, false);
    }

    /// Returns the members that did not come back within `wait` although others did. If any other
    /// member was there all the time, there are none: its table says what became of them.
    ///
    /// A node that has met none may be cut off, so it misses none.
    pub(crate) fn take_missing(&mut self, wait: Duration, now: Timestamp) -> Vec<Presence> {
        let is_due = self.met.is_some_and(|met| now >= met.saturating_add(wait));
        if !is_due || self.has_survivor {
            return Vec::new();
        }
        std::mem::take(&mut self.missing).into_values().collect()
    }

    /// Returns whether this node expects others, and has met none.
    pub(crate) fn is_alone(&self) -> bool {
        self.met.is_none() && self.unseen() > 0
    }

    /// Returns whether this is news, after the first beat. Before that, members are still joining.
    pub(crate) fn is_news(&mut self, seen: (Standing, usize, usize)) -> bool {
        let before = self.seen.replace(seen);
        self.held.is_some() && before.is_some_and(|before| before != seen)
    }

    /// Returns since when this node sees a majority, if it did when it counted last.
    pub(crate) fn held_since(&self) -> Option<Timestamp> {
        self.held.and_then(|(held, since)| held.then_some(since))
    }

    /// Records whether this node sees a majority. Returns whether that has changed. After the time
    /// `settled` with a majority, the table is complete.
    pub(crate) fn record(&mut self, held: bool, settled: Duration, now: Timestamp) -> bool {
        match self.held {
            Some((before, since)) if before == held => {
                if held && now >= since.saturating_add(settled) {
                    self.trust_table();
                }
                false
            }
            before => {
                self.held = Some((held, now));
                before.is_some()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::member;

    const SETTLED: Duration = Duration::from_nanos(10);

    fn at(nanos: u64) -> Timestamp {
        Timestamp::from_nanos(nanos)
    }

    fn census() -> Census {
        let mut census = Census::default();
        census.expect((1..=4).map(|number| member(number, 7)));
        census
    }

    /// Goal: members from before count until they are met, or until a majority knows better.
    #[test]
    fn members_from_before_are_not_forgotten_too_early() {
        let mut census = census();
        census.expect_any();
        assert_eq!(census.unseen(), 4);
        assert!(!census.record(false, SETTLED, at(1)), "the first state is no change");
        assert!(!census.record(false, SETTLED, at(50)) && census.unseen() == 4);
        census.on_admitted(&member(1, 8), at(50));
        assert_eq!(census.unseen(), 3);
        assert!(census.record(true, SETTLED, at(51)));
        assert!(!census.record(true, SETTLED, at(60)) && census.unseen() == 3);
        assert!(!census.record(true, SETTLED, at(61)) && census.unseen() == 0);
    }

    /// Goal: a host that was installed again is not missed as its old self.
    #[test]
    fn a_replaced_host_is_not_missed() {
        let mut census = census();
        let replaced = Presence { id: NodeId::from_bits(9), ..member(2, 1) };
        census.on_admitted(&replaced, at(1));
        assert_eq!(census.unseen(), 3);
    }

    /// Goal: who did not come back is missed, but only if no other member knows more.
    #[test]
    fn those_that_did_not_return_are_missed() {
        for (start, missed) in [(8, 3), (7, 0)] {
            let mut census = census();
            let mut missing = |now| census.take_missing(SETTLED, at(now));
            assert_eq!(missing(99), [], "none has come back yet");
            census.on_admitted(&member(1, start), at(100));
            let mut missing = |now| census.take_missing(SETTLED, at(now));
            assert_eq!(missing(109), []);
            assert_eq!(missing(110).len(), missed);
            assert_eq!(census.unseen(), 3 - missed);
        }
    }
}
