//! Keeps the table that all mock members share, and sends what real members would send unasked.
//!
//! When the real agent on `web1` joins a cluster of 10,000, each member says hello to it, and its
//! neighbours send it heartbeats and gossip. [`Mocks`] does the same for all its members. A test
//! can also kill some mocks, announce that one has gone silent, or change the data that one
//! publishes, to measure what such news costs the agent.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::mock::{INCARNATION, INTERVAL, Mock};
use crate::ident::{Name, NodeId, SessionId};
use crate::proto::config::{CLUSTER_DEFAULT, Observers};
use crate::proto::records::mock::MockRecords;
use crate::proto::rng::Rng;
use crate::proto::send::{BACKOFF_MAX, messages};
use crate::proto::table::digest;
use crate::proto::table::rings::Rings;
use crate::seal::{Key, Receiver, Ring};
use crate::wire::record::{Content, Packet, Version};
use crate::wire::service::{Service, ServiceReason};
use crate::wire::warning::{Note, NoteKind};
use crate::wire::{
    Digest, Gossip, Hello, Identity, Message, Rumor, SharedProof, WireState, fit_rumors,
};

/// The least time from the death of a mock to the verdict of the other mocks. It stands for the
/// time for which real members would wait before they call it down. The verdicts on many mocks are
/// spread over one more interval.
const VERDICT_DELAY_MIN: Duration = Duration::from_millis(2_250);

/// A cluster that has formed, for one real agent to join.
#[derive(Debug)]
pub struct Mocks {
    pub(super) all: Vec<Mock>,
    pub(super) by_id: BTreeMap<NodeId, usize>,
    pub(super) cluster: Name,
    pub(super) digest: Digest,
    pub(super) records: MockRecords,
    pub(super) rng: Rng,
    /// The agent's address and session, from its first datagram.
    pub(super) agent: Option<(SocketAddr, SessionId)>,
    agent_id: Option<NodeId>,
    rings: Rings,
    neighbours: BTreeSet<usize>,
    timers: BTreeSet<(Timestamp, usize)>,
    outbox: Vec<Transmit>,
    met: usize,
}

/// A datagram with its sender and its receiver.
pub type Transmit = (SocketAddr, SocketAddr, Vec<u8>);

impl Mocks {
    /// Returns `count` mocks with so many services each. Each has its own address in 127.1.0.0/16.
    #[must_use]
    pub fn new(count: u16, services: u8, key: Key, port: u16) -> Option<Self> {
        let mut mocks = Self {
            all: Vec::new(),
            by_id: BTreeMap::new(),
            cluster: CLUSTER_DEFAULT.parse().ok()?,
            digest: Digest::default(),
            records: MockRecords::default(),
            rng: Rng::new(count.into()),
            agent: None,
            agent_id: None,
            rings: Rings::new(Observers::default()),
            neighbours: BTreeSet::new(),
            timers: BTreeSet::new(),
            outbox: Vec::new(),
            met: 0,
        };
        let service = |number| format!("service-{number:02}").parse().ok();
        let services = (0..services).filter_map(service);
        let content = Content {
            agent: env!("CARGO_PKG_VERSION").parse().ok(),
            services: services.map(|name| Service::new(name, ServiceReason::Alive)).collect(),
            is_witness: true,
            is_reached: true,
            ..Content::default()
        };
        let ring = Ring::new(vec![key], false).ok()?;
        for index in 0..count {
            let mock = Mock::new(index, port, ring.clone(), &mut mocks.rng)?;
            let id = mock.identity.id;
            mocks.by_id.insert(id, index.into());
            mocks.rings.insert(id);
            digest::add(&mut mocks.digest, id, INCARNATION);
            mocks.records.add((id, Version { incarnation: INCARNATION, counter: 1 }), &content);
            mocks.all.push(mock);
        }
        Some(mocks)
    }

    /// Returns the addresses of the first three mocks.
    #[must_use]
    pub fn seeds(&self) -> Vec<SocketAddr> {
        self.all.iter().take(3).map(|mock| mock.addr).collect()
    }

    /// Returns how many mocks have completed a handshake with the agent.
    #[must_use]
    pub const fn met(&self) -> usize {
        self.met
    }

    /// Returns how many mocks observe the agent.
    #[must_use]
    pub fn neighbours(&self) -> usize {
        self.neighbours.len()
    }

    /// Returns whether the agent has all records.
    #[must_use]
    pub fn share_records(&self) -> bool {
        self.records.agree()
    }

    /// Silences each fourth mock. Returns their names.
    pub fn kill_quarter(&mut self, now: Timestamp) -> Vec<Name> {
        for index in (3..self.all.len()).step_by(4) {
            let later = INTERVAL / 50 * u32::try_from(self.rng.below(50)).unwrap_or(0);
            self.wake(index, now + VERDICT_DELAY_MIN + later);
        }
        let dead = self.all.iter_mut().skip(3).step_by(4);
        let kill = |mock: &mut Mock| {
            mock.is_dead = true;
            mock.identity.name.clone()
        };
        dead.map(kill).collect()
    }

    /// Warns of the `nth` mock that the agent does not observe. The warning then just expires.
    pub fn warn(&mut self, nth: usize) -> Option<()> {
        let index =
            (0..self.all.len()).filter(|index| !self.neighbours.contains(index)).nth(nth)?;
        let note = Note {
            subject: self.all.get(index)?.identity.id,
            start: INCARNATION.start.try_into().ok()?,
            round: 1,
            kind: NoteKind::Warning,
            silence_ms: 1_000,
            age_ms: 0,
        };
        let packet = Packet { notes: vec![note], ..self.records.summary() };
        self.send_records(*self.neighbours.first()?, &packet);
        Some(())
    }

    /// Ends the services of one mock, which changes its record.
    pub fn end_services(&mut self, index: usize, now: Timestamp) -> Option<()> {
        let end = |content: &mut Content| {
            for service in &mut content.services {
                service.reason = ServiceReason::Ended;
            }
        };
        for packet in self.records.edit(self.all.get(index)?.identity.id, end, now) {
            self.send_records(*self.neighbours.first()?, &packet);
        }
        Some(())
    }

    /// Does what is due. Returns the datagrams to send, and when to call again.
    pub fn poll(&mut self, now: Timestamp) -> (Vec<Transmit>, Timestamp) {
        let mut news = Vec::new();
        while let Some((due, index)) = self.timers.first().copied().filter(|timer| timer.0 <= now) {
            self.timers.pop_first();
            news.extend(self.on_due(index, due, now).into_iter().flatten());
        }
        if !news.is_empty() {
            self.review(now);
            self.tell(&news);
        }
        (
            std::mem::take(&mut self.outbox),
            self.timers.first().map_or(Timestamp::MAX, |timer| timer.0),
        )
    }

    /// Returns the news of a verdict, if that was due.
    fn on_due(&mut self, index: usize, due: Timestamp, now: Timestamp) -> Option<[Rumor; 2]> {
        let mock = self.all.get_mut(index)?;
        mock.due = Timestamp::MAX;
        if mock.is_dead {
            let id = mock.identity.id;
            mock.down_at = Some(now);
            self.rings.remove(id);
            self.records.on_down(id);
            digest::add(&mut self.digest, id, INCARNATION);
            let found = Rumor::Found { id, incarnation: INCARNATION, wire_state: WireState::Down };
            return Some([found, Rumor::Cause(Box::new(mock.cause()))]);
        } else if !mock.is_established {
            let wait = (INTERVAL / 5 * (1 << mock.hellos.min(5))).min(BACKOFF_MAX);
            mock.hellos += 1;
            let wait = self.rng.jittered(wait);
            self.wake(index, now + wait);
            let hello = Hello { cluster: self.cluster.clone(), is_joiner: false };
            self.send(index, Message::Hello(hello));
        } else if self.neighbours.contains(&index) {
            let mut heartbeat = mock.heartbeat(digest::whole(&self.digest), now);
            // As in a real cluster, another member collects the proof of the majority.
            let proof = SharedProof { members: self.all.len(), age: INTERVAL, arrived: None };
            heartbeat.proof = Some(proof);
            self.wake(index, due + INTERVAL);
            self.send(index, Message::Heartbeat(heartbeat));
        }
        None
    }

    /// Records a handshake. After the first one, all mocks hear of the agent and contact it.
    pub(super) fn on_met(&mut self, index: usize, agent: &Identity, now: Timestamp) {
        if self.agent_id.replace(agent.id).is_none() {
            self.rings.insert(agent.id);
            digest::add(&mut self.digest, agent.id, agent.incarnation);
            self.review(now);
            for other in 0..self.all.len() {
                let wait = self.rng.part_of(INTERVAL);
                self.wake(other, now + wait);
            }
        }
        if self
            .all
            .get_mut(index)
            .is_some_and(|mock| !std::mem::replace(&mut mock.is_established, true))
        {
            self.met += 1;
            let wait = self.rng.part_of(INTERVAL);
            self.wake(index, now + wait);
        }
    }

    /// Finds the agent's neighbours again.
    fn review(&mut self, now: Timestamp) {
        let ids = self.agent_id.map_or_default(|id| self.rings.observers(id, &|_| false));
        let all: BTreeSet<usize> =
            ids.iter().filter_map(|id| self.by_id.get(id)).copied().collect();
        let before = std::mem::replace(&mut self.neighbours, all.clone());
        for &index in all.difference(&before) {
            if self.all.get(index).is_some_and(|mock| !mock.is_dead) {
                self.wake(index, now);
            }
        }
    }

    /// Lets each neighbour pass news on to the agent.
    fn tell(&mut self, mut news: &[Rumor]) {
        while !news.is_empty() {
            let rumors = fit_rumors(news, messages::LIST_BYTES);
            news = news.get(rumors.as_slice().len().max(1)..).unwrap_or_default();
            let gossip = Message::Gossip(Gossip { incarnation: INCARNATION, rumors });
            for index in self.neighbours.clone() {
                self.send(index, gossip.clone());
            }
        }
    }

    fn wake(&mut self, index: usize, at: Timestamp) {
        if let Some(mock) = self.all.get_mut(index) {
            self.timers.remove(&(std::mem::replace(&mut mock.due, at), index));
            self.timers.insert((at, index));
        }
    }

    pub(super) fn send(&mut self, index: usize, message: Message) {
        self.transmit(index, |mock, to| mock.sealer.seal(message, to).ok());
    }

    pub(super) fn send_records(&mut self, index: usize, packet: &Packet) {
        self.transmit(index, |mock, to| mock.sealer.seal_records(&packet.encode(), to).ok());
    }

    fn transmit(
        &mut self,
        index: usize,
        seal: impl FnOnce(&mut Mock, &Receiver) -> Option<Vec<u8>>,
    ) {
        let mock = self.all.get_mut(index).filter(|mock| !mock.is_dead);
        let Some((mock, (to, session))) = mock.zip(self.agent) else { return };
        let bytes = seal(mock, &Receiver::in_handshake(session, None));
        self.outbox.extend(bytes.map(|bytes| (mock.addr, to, bytes)));
    }
}
