//! The newest record of each member, and a digest of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::ident::NodeId;
use crate::proto::rng::Rng;
use crate::wire::DecodeBodyError;
use crate::wire::record::{CHUNK_BYTES, Check, Content, Filter, Version};

/// All records, with the own one.
#[derive(Debug, Default)]
pub(super) struct Store {
    records: BTreeMap<NodeId, Record>,
    digest: u64,
    /// All results of host checks, by subject and witness.
    checks: BTreeMap<(NodeId, NodeId), Check>,
    /// The last bare body. Most members share it.
    usual: Option<Arc<Body>>,
    /// The members whose services may be in another state now.
    changed: BTreeSet<NodeId>,
}

#[derive(Debug)]
pub(super) struct Record {
    pub(super) version: Version,
    pub(super) body: Arc<Body>,
    /// A hash of owner, version and body.
    mark: u64,
    /// Whether it is in the digest. Each node forgets absent members in its own time.
    is_counted: bool,
}

/// A record's bytes, and what this version understands of them.
#[derive(Debug)]
pub(super) struct Body {
    pub(super) bytes: Vec<u8>,
    pub(super) content: Content,
}

impl Store {
    pub(super) fn get(&self, id: NodeId) -> Option<&Record> {
        self.records.get(&id)
    }

    pub(super) const fn digest(&self) -> u64 {
        self.digest
    }

    /// Returns whether this record takes precedence. The bytes decide between equal versions.
    pub(super) fn is_newer(&self, id: NodeId, version: Version, bytes: &[u8]) -> bool {
        self.get(id).is_none_or(|held| (version, bytes) > (held.version, &held.body.bytes[..]))
    }

    /// Replaces the record of `id`. Call [`touch`](Self::touch) next.
    pub(super) fn put(
        &mut self,
        id: NodeId,
        version: Version,
        bytes: &[u8],
    ) -> Result<(), DecodeBodyError> {
        let body = match self.usual.as_ref().filter(|usual| usual.bytes == bytes) {
            Some(usual) => Arc::clone(usual),
            None => Arc::new(Body { content: Content::decode(bytes)?, bytes: bytes.to_vec() }),
        };
        if body.content.is_bare() {
            self.usual = Some(Arc::clone(&body));
        }
        self.remove(id);
        let checks = body.content.checks.iter();
        self.checks.extend(checks.map(|(subject, check)| ((*subject, id), *check)));
        let mark = mark(id, version, bytes);
        self.records.insert(id, Record { version, body, mark, is_counted: false });
        Ok(())
    }

    /// Records that the member `id` or its record has changed.
    pub(super) fn touch(&mut self, id: NodeId, is_present: bool) {
        let Some(record) = self.records.get_mut(&id) else { return };
        if std::mem::replace(&mut record.is_counted, is_present) != is_present {
            self.digest ^= record.mark;
        }
        let content = &record.body.content;
        self.changed.extend((!content.services.is_empty()).then_some(id));
        self.changed.extend(content.checks.iter().map(|(subject, _)| *subject));
    }

    /// Records that the state of any service may have changed.
    pub(super) fn touch_all(&mut self) {
        let hosts = self.records.iter().filter(|(_, it)| !it.body.content.services.is_empty());
        self.changed.extend(hosts.map(|(id, _)| *id));
    }

    pub(super) fn remove(&mut self, id: NodeId) {
        self.touch(id, false);
        let Some(record) = self.records.remove(&id) else { return };
        for (subject, _) in &record.body.content.checks {
            self.checks.remove(&(*subject, id));
        }
    }

    /// Removes the traces of all members that are not known any more.
    pub(super) fn retain(&mut self, is_known: impl Fn(NodeId) -> bool) {
        self.changed.retain(|id| is_known(*id));
        let gone: Vec<NodeId> = self.records.keys().copied().filter(|id| !is_known(*id)).collect();
        for id in gone {
            self.remove(id);
        }
    }

    pub(super) fn take_changed(&mut self) -> BTreeSet<NodeId> {
        std::mem::take(&mut self.changed)
    }

    /// Returns what each witness says about the host of `subject`.
    pub(super) fn checks(&self, subject: NodeId) -> impl Iterator<Item = (NodeId, Check)> {
        let all = (subject, NodeId::from_bits(0))..=(subject, NodeId::from_bits(u128::MAX));
        self.checks.range(all).map(|((_, witness), check)| (*witness, *check))
    }

    /// Returns a filter of all records. With a byte for each, it hides 3 % of the missing ones.
    /// Another salt hides others.
    pub(super) fn filter(&self, salt: u64) -> Filter {
        let len = (self.records.len() + 16).min(CHUNK_BYTES);
        let mut bits = vec![0; len];
        for (place, bit) in self.records.values().flat_map(|it| places(it.mark ^ salt, len)) {
            bits.get_mut(place).into_iter().for_each(|byte| *byte |= bit);
        }
        Filter { salt, bits }
    }

    /// Returns the members whose records are not in `filter`.
    pub(super) fn missing(&self, filter: &Filter) -> Vec<NodeId> {
        let is_set =
            |(place, bit): (usize, u8)| filter.bits.get(place).is_some_and(|it| it & bit > 0);
        let has = |it: &Record| places(it.mark ^ filter.salt, filter.bits.len()).all(is_set);
        self.records.iter().filter(|(_, it)| !has(it)).map(|(id, _)| *id).collect()
    }
}

/// Returns three bits in a filter of `len` bytes.
fn places(seed: u64, len: usize) -> impl Iterator<Item = (usize, u8)> {
    let mut rng = Rng::new(seed);
    std::iter::repeat_with(move || rng.below(8 * len)).take(3).map(|bit| (bit / 8, 1 << (bit % 8)))
}

fn mark(id: NodeId, Version { incarnation, counter }: Version, bytes: &[u8]) -> u64 {
    let numbers = [incarnation.start, incarnation.refutation.into(), counter.into()];
    let bytes = id.to_bits().to_be_bytes().into_iter().chain(bytes.iter().copied());
    bytes.map(u64::from).chain(numbers).fold(0, |hash, next| Rng::new(hash ^ next).next())
}
