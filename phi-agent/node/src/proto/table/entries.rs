//! Stores the members, in the order of their ids and up to a limit, with indexes to find them.
//!
//! A datagram names `db1` by its *session* (the id of its process), an ICMP error by its address,
//! and an operator by its name. Walking through thousands of members for each of those would be too
//! slow. So this keeps an index for each, and updates them all with each change.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use super::member::Member;
use crate::ident::{Name, NodeId, SessionId};
use crate::proto::state::Liveness;

/// The length of the array that counts the members in each state. `Left` is the last state.
const STATE_COUNT: usize = Liveness::Left as usize + 1;

#[cfg(test)]
thread_local!(static LOOKUPS: std::cell::Cell<usize> = const { std::cell::Cell::new(0) });

/// Returns how often this thread has looked a member up. Tests bound costs with it.
#[cfg(test)]
pub(crate) fn lookups() -> usize {
    LOOKUPS.get()
}

/// All members except this node itself.
#[derive(Debug)]
pub(super) struct Entries {
    by_id: BTreeMap<NodeId, Box<Member>>,
    by_session: BTreeMap<SessionId, NodeId>,
    /// Among members with one name, the running ones come first, so finding them skips the dead.
    by_name: BTreeSet<(Name, Liveness, NodeId)>,
    by_source: BTreeSet<(SocketAddr, NodeId)>,
    /// The few members whose address differs from their source.
    by_other_addr: BTreeSet<(SocketAddr, NodeId)>,
    /// The number of members in each state. The majority reads it after each input, so it is
    /// inline: an idle agent wakes with cold caches, and pays for each pointer that it follows.
    counts: [usize; STATE_COUNT],
    len_max: usize,
}

/// There is no room: all members in the table are present.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TableFull;

impl Entries {
    pub(super) fn new(len_max: usize) -> Self {
        let (by_id, by_session, by_name) = (BTreeMap::new(), BTreeMap::new(), BTreeSet::new());
        Self {
            by_id,
            by_session,
            by_name,
            by_source: BTreeSet::new(),
            by_other_addr: BTreeSet::new(),
            counts: [0; STATE_COUNT],
            len_max,
        }
    }

    pub(super) fn get(&self, id: NodeId) -> Option<&Member> {
        #[cfg(test)]
        LOOKUPS.set(LOOKUPS.get() + 1);
        self.by_id.get(&id).map(Box::as_ref)
    }

    pub(super) fn get_mut(&mut self, id: NodeId) -> Option<&mut Member> {
        self.by_id.get_mut(&id).map(Box::as_mut)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Member> {
        self.by_id.values().map(Box::as_ref)
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Member> {
        self.by_id.values_mut().map(Box::as_mut)
    }

    /// Returns the member with this session, at any address.
    pub(super) fn owner(&self, session: SessionId) -> Option<NodeId> {
        self.by_session.get(&session).copied()
    }

    /// Adds a new member. If the table is full, the member that has been gone for longest makes
    /// room and is returned.
    pub(super) fn insert(&mut self, member: Member) -> Result<Option<NodeId>, TableFull> {
        let mut gone = None;
        if self.by_id.len() >= self.len_max {
            // Members that are present are never pushed out, so that no flood can replace them.
            let id = self.longest_gone().ok_or(TableFull)?;
            self.remove(id);
            gone = Some(id);
        }
        self.by_session.insert(member.session, member.id);
        self.by_name.insert((member.name.clone(), member.state.liveness, member.id));
        self.by_source.insert((member.path.source, member.id));
        self.by_other_addr.extend(other_addr(&member));
        self.recount(None, Some(member.state.liveness));
        self.by_id.insert(member.id, Box::new(member));
        Ok(gone)
    }

    /// Removes a member.
    pub(super) fn remove(&mut self, id: NodeId) {
        if let Some(old) = self.by_id.remove(&id) {
            self.by_session.remove(&old.session);
            self.by_source.remove(&(old.path.source, id));
            self.by_other_addr.remove(&(old.addr, id));
            self.recount(Some(old.state.liveness), None);
            self.by_name.remove(&(old.name, old.state.liveness, id));
        }
    }

    /// Gives `id` another session, which must not belong to another member.
    pub(super) fn set_session(&mut self, id: NodeId, session: SessionId) {
        let Some(member) = self.by_id.get_mut(&id) else { return };
        self.by_session.remove(&member.session);
        member.session = session;
        member.seals.restart();
        self.by_session.insert(session, id);
    }

    /// Records that others reach `id` at `addr`, and that its datagrams come from `source`.
    pub(super) fn set_addresses(&mut self, id: NodeId, addr: SocketAddr, source: SocketAddr) {
        let Some(member) = self.by_id.get_mut(&id) else { return };
        self.by_other_addr.remove(&(std::mem::replace(&mut member.addr, addr), id));
        self.by_source.remove(&(std::mem::replace(&mut member.path.source, source), id));
        self.by_other_addr.extend(other_addr(member));
        self.by_source.insert((source, id));
    }

    /// Returns the members that others reach at `addr`.
    pub(super) fn listed_at(&self, addr: SocketAddr) -> impl Iterator<Item = &Member> {
        let there = (addr, NodeId::from_bits(0))..=(addr, NodeId::from_bits(u128::MAX));
        let there = self.by_source.range(there.clone()).chain(self.by_other_addr.range(there));
        there.filter_map(|(_, id)| self.get(*id)).filter(move |member| member.addr == addr)
    }

    /// Returns the members in order of their source addresses, from `first` on.
    pub(super) fn by_source(
        &self,
        first: SocketAddr,
    ) -> impl Iterator<Item = (SocketAddr, NodeId)> {
        self.by_source.range((first, NodeId::from_bits(0))..).copied()
    }

    /// Returns the members with a `wanted` id, without reading the entries of the others.
    pub(super) fn select(&self, wanted: impl Fn(NodeId) -> bool) -> impl Iterator<Item = &Member> {
        self.by_id.iter().filter(move |(id, _)| wanted(**id)).map(|(_, member)| member.as_ref())
    }

    pub(super) fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Returns the number of members in this state.
    pub(super) fn count(&self, liveness: Liveness) -> usize {
        self.counts.get(liveness as usize).copied().unwrap_or(0)
    }

    /// Updates the indexes, after the member `id` has left the state `old`.
    pub(super) fn on_transition(&mut self, id: NodeId, old: Liveness) {
        let Some(member) = self.by_id.get(&id) else { return };
        let new = member.state.liveness;
        if let Some((name, ..)) = self.by_name.take(&(member.name.clone(), old, id)) {
            self.by_name.insert((name, new, id));
        }
        self.recount(Some(old), Some(new));
    }

    /// Counts one member less in the state `old`, and one more in the state `new`.
    pub(super) fn recount(&mut self, old: Option<Liveness>, new: Option<Liveness>) {
        if let Some(count) = old.and_then(|old| self.counts.get_mut(old as usize)) {
            *count = count.saturating_sub(1);
        }
        if let Some(count) = new.and_then(|new| self.counts.get_mut(new as usize)) {
            *count += 1;
        }
    }

    /// Gives `id` another name.
    pub(super) fn rename(&mut self, id: NodeId, name: &Name) {
        let Some(member) = self.by_id.get_mut(&id).filter(|member| member.name != *name) else {
            return;
        };
        let old = std::mem::replace(&mut member.name, name.clone());
        self.by_name.remove(&(old, member.state.liveness, id));
        self.by_name.insert((name.clone(), member.state.liveness, id));
    }

    /// Returns all members with this name, in the order of their states.
    pub(super) fn named(&self, name: &Name) -> impl Iterator<Item = &Member> + use<'_> {
        let first = (name.clone(), Liveness::Up, NodeId::from_bits(0));
        let last = (name.clone(), Liveness::Left, NodeId::from_bits(u128::MAX));
        self.by_name.range(first..=last).filter_map(|(_, _, id)| self.get(*id))
    }

    /// Returns the member that left longest ago. If none has left, it is the one that has been down
    /// for longest, or else one that is away.
    fn longest_gone(&self) -> Option<NodeId> {
        let gone = self.iter().filter(|member| !member.is_present());
        gone.min_by_key(|member| (Reverse(member.state.liveness), member.since))
            .map(|member| member.id)
    }
}

fn other_addr(member: &Member) -> Option<(SocketAddr, NodeId)> {
    (member.addr != member.path.source).then_some((member.addr, member.id))
}
