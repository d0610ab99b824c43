//! Answers for the records of [mock members](crate::proto::mocks).
//!
//! To test one real agent in a large cluster, mocks play all other members. The agent expects each
//! of them to acknowledge the new *records* that it sends, the data that members publish about
//! themselves. It also expects answers to its *pulls*, or requests for records. All mocks share one
//! store for that.

use std::time::Duration;

use phi_core::Timestamp;

use super::chunks::{self, Incomplete};
use super::exchange::{long_summary, summary};
use super::news::carrying;
use super::store::Store;
use crate::ident::NodeId;
use crate::proto::rng::Rng;
use crate::proto::table::digest::Parts;
use crate::wire::record::{Content, Packet, Version};

/// The least time between two pulls of the agent's record. Without it, each packet of the agent
/// would cause a pull while its hash of all records differs from that of the mocks.
const PULL_SPACING: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct MockRecords {
    store: Store,
    incomplete: Incomplete,
    pull_at: Timestamp,
    /// The last digest of the agent.
    theirs: Option<u64>,
}

impl MockRecords {
    pub(crate) fn add(&mut self, (id, version): (NodeId, Version), content: &Content) {
        self.put((id, version), &content.encode(), Timestamp::ORIGIN);
    }

    /// Writes the next record of `id`. Returns the news of it.
    pub(crate) fn edit(
        &mut self,
        id: NodeId,
        change: impl FnOnce(&mut Content),
        now: Timestamp,
    ) -> Vec<Packet> {
        let Some(old) = self.store.get(id) else { return Vec::new() };
        let version = Version { counter: old.version.counter + 1, ..old.version };
        let mut content = old.body.content.clone();
        change(&mut content);
        self.put((id, version), &content.encode(), now);
        let news = |chunks| Packet { is_news: true, ..carrying(chunks, &self.store, now) };
        chunks::pack([id], &self.store).into_iter().map(news).collect()
    }

    pub(crate) fn on_down(&mut self, id: NodeId) {
        self.store.touch(id, false);
    }

    /// Returns whether the agent had all records when it last sent its digest.
    pub(crate) fn agree(&self) -> bool {
        self.theirs == Some(self.store.digest())
    }

    pub(crate) fn summary(&self) -> Packet {
        long_summary(&self.store)
    }

    /// Returns the answers to a packet of the agent.
    pub(crate) fn answer(&mut self, packet: &Packet, rng: &mut Rng, now: Timestamp) -> Vec<Packet> {
        let mut acks = Vec::new();
        for (owner, chunk) in
            packet.chunks.iter().filter_map(|chunk| Some((*chunk.owners.first()?, chunk)))
        {
            if let Some(bytes) = self.incomplete.add(owner, chunk) {
                self.put(owner, &bytes, now);
                acks.extend(packet.is_news.then_some(owner));
            }
        }
        self.theirs = Some(packet.digest);
        let datagrams = chunks::pack(self.store.pulled(packet, rng), &self.store).into_iter();
        let mut answers: Vec<Packet> =
            datagrams.map(|chunks| carrying(chunks, &self.store, now)).collect();
        let is_asked = packet.asks || packet.is_survey || packet.pull.is_some();
        let digests = self.store.digests().filter(|_| acks.is_empty());
        if is_asked && (answers.is_empty() || digests.is_some()) || !acks.is_empty() {
            let round_trips = packet.is_survey.then(Vec::new);
            answers.push(Packet { digests, acks, round_trips, ..summary(&self.store) });
        }
        if !self.agree() && !packet.is_survey && now >= self.pull_at {
            self.pull_at = now + PULL_SPACING;
            let pull = Some(self.store.filter(Parts::MAX, rng.next()));
            answers.push(Packet { pull, ..summary(&self.store) });
        }
        answers
    }

    fn put(&mut self, (id, version): (NodeId, Version), bytes: &[u8], now: Timestamp) {
        if self.store.is_newer(id, version, bytes)
            && self.store.put(id, version, bytes, now).is_ok()
        {
            self.store.touch(id, true);
        }
    }
}
