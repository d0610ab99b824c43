//! A map whose entries keep a small number, their slot.
//!
//! Up to half of a hash table is empty, so the large values are stored outside of it.

#![expect(clippy::disallowed_types, reason = "the hash table is never iterated")]

use alloc::vec::Vec;
use core::borrow::Borrow;
use core::hash::Hash;
use std::collections::HashMap;

#[derive(Debug)]
pub(super) struct Slots<K, V> {
    /// Keys come from the network, so this keeps the hasher that resists flooding.
    by_key: HashMap<K, usize>,
    entries: Vec<Option<(K, V)>>,
    free: Vec<usize>,
}

impl<K: Clone + Eq + Hash, V> Slots<K, V> {
    pub(super) fn new() -> Self {
        Self { by_key: HashMap::new(), entries: Vec::new(), free: Vec::new() }
    }

    #[inline]
    pub(super) fn find<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> Option<usize>
    where
        K: Borrow<Q>,
    {
        self.by_key.get(key).copied()
    }

    #[inline]
    pub(super) fn value_of<Q: Eq + Hash + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.get(self.find(key)?).map(|(_, value)| value)
    }

    /// Returns the slots whose values meet a condition.
    pub(super) fn slots_where(&self, condition: impl Fn(&V) -> bool) -> Vec<usize> {
        let is_met = |slot: &usize| self.get(*slot).is_some_and(|(_, value)| condition(value));
        (0..self.entries.len()).filter(is_met).collect()
    }

    pub(super) fn get(&self, slot: usize) -> Option<&(K, V)> {
        self.entries.get(slot)?.as_ref()
    }

    #[inline]
    pub(super) fn value_mut(&mut self, slot: usize) -> Option<&mut V> {
        self.entries.get_mut(slot)?.as_mut().map(|(_, value)| value)
    }

    /// Adds a key that is not in the map. Returns its slot.
    pub(super) fn insert(&mut self, key: K, value: V) -> usize {
        let slot = self.free.pop().unwrap_or(self.entries.len());
        self.by_key.insert(key.clone(), slot);
        match self.entries.get_mut(slot) {
            Some(entry) => *entry = Some((key, value)),
            None => push_tightly(&mut self.entries, Some((key, value))),
        }
        slot
    }

    pub(super) fn remove(&mut self, slot: usize) -> Option<V> {
        let (key, value) = self.entries.get_mut(slot)?.take()?;
        self.by_key.remove(&key);
        self.free.push(slot);
        Some(value)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &(K, V)> {
        self.entries.iter().flatten()
    }

    pub(super) fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.entries.iter_mut().flatten().map(|(_, value)| value)
    }

    pub(super) fn len(&self) -> usize {
        self.by_key.len()
    }
}

/// Appends an item. A full list grows by a sixteenth, because doubling would waste up to half.
pub(super) fn push_tightly<T>(list: &mut Vec<T>, item: T) {
    if list.len() == list.capacity() {
        list.reserve_exact(list.len() / 16 + 1);
    }
    list.push(item);
}
