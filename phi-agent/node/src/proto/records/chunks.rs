//! Packs records into full datagrams, and joins the chunks of long records again.
//!
//! A *record* is the data that a member publishes about itself. That of `web1` with dozens of
//! services does not fit into one datagram, so it is split into *chunks*. Most other records are
//! tiny and equal, and a joining member needs all of them. So many chunks share a datagram, and
//! equal records share one chunk that lists their owners.

use std::collections::{BTreeMap, VecDeque};

use super::store::Store;
use crate::ident::NodeId;
use crate::wire::record::{self, CHUNK_BYTES, Chunk, Version};

/// The room for chunks in one datagram. The rest is needed for the header and the other fields of
/// the packet.
const DATAGRAM_ROOM_BYTES: usize = 1_120;
/// The bytes that a chunk and its age take in a datagram, apart from its owners and its content. If
/// they were not counted, a datagram with many chunks would get too long.
const CHUNK_OVERHEAD_BYTES: usize = 7;
/// The most datagrams of one answer, or for one neighbour at a time. It limits the burst that the
/// receiver must read. The receiver asks for the rest later, when it notices that it lacks records.
const DATAGRAMS_MAX: usize = 12;
/// The most records that wait for further chunks. Those may never come, so this bounds the memory.
/// A further record replaces the oldest.
const INCOMPLETE_MAX: usize = 16;

/// Returns the records of `ids` as the chunks of a few datagrams.
pub(super) fn pack(ids: impl IntoIterator<Item = NodeId>, store: &Store) -> Vec<Vec<Chunk>> {
    let (mut full, mut open, mut used) = (Vec::new(), Vec::<Chunk>::new(), 0);
    for (id, held) in ids.into_iter().filter_map(|id| Some((id, store.get(id)?))) {
        let owner = (id, held.version);
        let owner_len = record::bytes(&owner).len();
        let equal =
            open.iter_mut().find(|chunk| chunk.count == 1 && chunk.bytes == held.body.bytes);
        if let Some(equal) = equal.filter(|_| used + owner_len <= DATAGRAM_ROOM_BYTES) {
            equal.owners.push(owner);
            used += owner_len;
            continue;
        }
        for chunk in split(owner, &held.body.bytes) {
            let len = CHUNK_OVERHEAD_BYTES + owner_len + chunk.bytes.len();
            if used + len > DATAGRAM_ROOM_BYTES {
                full.push(std::mem::take(&mut open));
                used = 0;
            }
            open.push(chunk);
            used += len;
        }
        if full.len() + 1 >= DATAGRAMS_MAX {
            break;
        }
    }
    full.extend((!open.is_empty()).then_some(open));
    full
}

/// Returns the chunks of one record.
pub(super) fn split(owner: (NodeId, Version), bytes: &[u8]) -> impl Iterator<Item = Chunk> {
    let parts = bytes.chunks(CHUNK_BYTES);
    let count = u8::try_from(parts.len()).unwrap_or(u8::MAX);
    let chunk = move |(index, part): (u8, &[u8])| Chunk {
        owners: vec![owner],
        index,
        count,
        bytes: part.to_vec(),
    };
    (0..).zip(parts).map(chunk)
}

/// Long records of which some chunks have arrived.
#[derive(Debug, Default)]
pub(super) struct Incomplete(VecDeque<((NodeId, Version), Parts)>);

type Parts = BTreeMap<u8, Vec<u8>>;

impl Incomplete {
    /// Adds a chunk. Returns the record if it is complete now.
    pub(super) fn add(&mut self, owner: (NodeId, Version), chunk: &Chunk) -> Option<Vec<u8>> {
        if chunk.count == 1 {
            return Some(chunk.bytes.clone());
        }
        let index = self.0.iter().position(|(other, _)| *other == owner);
        let mut parts =
            index.and_then(|index| self.0.remove(index)).map_or_default(|entry| entry.1);
        parts.insert(chunk.index, chunk.bytes.clone());
        if parts.keys().copied().eq(0..chunk.count) {
            return Some(parts.into_values().flatten().collect());
        }
        self.0.push_front((owner, parts));
        self.0.truncate(INCOMPLETE_MAX);
        None
    }
}
