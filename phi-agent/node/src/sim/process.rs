//! A simulated process: a [`Node`] and its driver.
//!
//! Only this file and `liar.rs` use the types of the protocol. All times are those of the host's
//! own clock.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;
use zeroize::Zeroizing;

use super::history::{NodeEvent, State, TableRow};
use crate::findings::{Board, Finding};
use crate::ident::{Incarnation, Name, NodeId};
use crate::proto::{
    Change, Config, Detection, Input, Liveness, MembersMax, Node, Output, Profile, Safeguard,
};
pub(super) use crate::proto::{Memory, Safeguards};
use crate::seal::{Key, Ring};
use crate::services::verdict::{Question, Who};
use crate::services::{Beat, Calendar, Layer, Registry, Saved, services_of};
use crate::wire::service::{Service, ServiceReason};
use crate::wire::{HEADER_LEN, Header, Labels};

/// The bytes that a seal adds to a datagram in plaintext: the AEAD tag, in place of a pass.
const SEAL_BYTES: usize = crate::wire::SEAL_BYTES - crate::wire::Pass::LEN;

/// The longest datagram.
pub(super) const DATAGRAM_BYTES_MAX: usize = crate::wire::DATAGRAM_BYTES_MAX;

/// The most members in a table.
pub(super) const TABLE_MAX: usize = MembersMax::MAX;

/// Returns the length of a datagram on the wire. Plaintext counts as if it were sealed, so that all
/// runs have the same traffic.
pub(super) fn wire_len(bytes: &[u8]) -> usize {
    bytes.len() + if is_sealed(bytes) { 0 } else { SEAL_BYTES }
}

/// Returns the byte that damage hits. In plaintext, damage hits only the header, but not its kind:
/// a node would believe a damaged body.
pub(super) fn damaged_place(roll: usize, bytes: &[u8]) -> usize {
    if is_sealed(bytes) {
        return roll % bytes.len();
    }
    let place = roll % HEADER_LEN.min(bytes.len().max(1));
    if place == 1 { 0 } else { place }
}

fn is_sealed(bytes: &[u8]) -> bool {
    Header::parse_any(bytes).is_ok_and(|header| header.key.is_key())
}

/// Returns the ring with the keys that have these numbers. 0 is plaintext.
fn ring(numbers: &BTreeSet<u8>) -> Option<Ring> {
    let keys = numbers.iter().filter(|number| **number > 0);
    let keys = keys.filter_map(|number| Key::from_bytes(Zeroizing::new([*number; 32])));
    Ring::new(keys.collect(), numbers.contains(&0)).ok()
}

/// Returns the names of all safeguards.
pub fn safeguard_names() -> impl Iterator<Item = &'static str> {
    safeguards_by_name().map(|(name, _)| name)
}

fn safeguards_by_name() -> impl Iterator<Item = (&'static str, Safeguard)> {
    Safeguard::ALL.into_iter().chain(Safeguard::OF_SERVICES)
}

/// Switches one safeguard off. Returns `None` if no safeguard has this name.
pub(super) fn without(safeguards: Safeguards, name: &str) -> Option<Safeguards> {
    let (_, safeguard) = safeguards_by_name().find(|(known, _)| *known == name)?;
    Some(safeguards.without(safeguard))
}

/// What a process needs to start.
#[derive(Clone, Debug)]
pub(super) struct StartConfig {
    pub(super) id: NodeId,
    pub(super) name: String,
    /// The start counter, with this start included.
    pub(super) start: u64,
    pub(super) interval: Duration,
    pub(super) safeguards: Safeguards,
    /// The profile, which sets the tolerated pause.
    pub(super) profile: Profile,
    pub(super) tolerate_pause: Option<Duration>,
    pub(super) forget_after: Duration,
    pub(super) seed: [u8; 32],
    /// The services on the disk, if the host runs programs.
    pub(super) services: Option<Vec<Saved>>,
    /// If it has labels, it also looks for findings.
    pub(super) labels: Option<[(&'static str, usize); 2]>,
}

/// What a process finds in its socket.
#[derive(Clone, Debug)]
pub(super) enum Packet {
    Datagram(Vec<u8>),
    /// "Port unreachable", with the first bytes of the refused datagram.
    Unreachable(Vec<u8>),
    /// A TCP connect, which the kernel of the receiver refuses.
    Connect,
    /// The refusal of a TCP connect.
    ConnectRefused,
    /// A TCP connect to the port of a service.
    Dial(u16),
    /// The answer of that service.
    Accepted(u16),
}

impl Packet {
    pub(super) fn bytes(&self) -> &[u8] {
        match self {
            Self::Datagram(bytes) | Self::Unreachable(bytes) => bytes,
            Self::Connect | Self::ConnectRefused | Self::Dial(_) | Self::Accepted(_) => &[],
        }
    }
}

/// What a process did in one turn.
#[derive(Debug, Default)]
pub(super) struct Outputs {
    pub(super) datagrams: Vec<(SocketAddr, Vec<u8>)>,
    /// The hosts to connect to.
    pub(super) checks: Vec<SocketAddr>,
    /// The services of other hosts to connect to.
    pub(super) dials: Vec<SocketAddr>,
    /// New services for the disk.
    pub(super) saved: Option<Vec<Saved>>,
    pub(super) has_service_events: bool,
    pub(super) events: Vec<NodeEvent>,
    /// The findings that began or ended.
    pub(super) findings: Vec<Finding>,
    pub(super) stopped: bool,
    /// A new id and start counter for the disk.
    pub(super) persisted: Option<(NodeId, u64)>,
    /// A new list of members for the disk.
    pub(super) remembered: Option<Memory>,
    /// The most outputs for one input.
    pub(super) most: usize,
}

impl Outputs {
    pub(super) fn clear(&mut self) {
        self.datagrams.clear();
        self.checks.clear();
        self.dials.clear();
        (self.saved, self.has_service_events) = (None, false);
        self.events.clear();
        self.findings.clear();
        self.remembered = None;
        (self.stopped, self.persisted, self.most) = (false, None, 0);
    }
}

/// A running node and its next deadline.
#[derive(Debug)]
pub(super) struct Process {
    node: Node,
    services: Option<Layer>,
    findings: Option<Board>,
    deadline: Timestamp,
}

impl Process {
    /// Starts a process at `now`. Returns `None` if `member` is not legal.
    pub(super) fn start(member: &StartConfig, now: Timestamp) -> Option<Self> {
        let name = member.name.parse().ok()?;
        let incarnation = Incarnation::of_start(member.start);
        let tolerated = member.profile.tolerated_intervals();
        let detection = Detection::default().with_tolerated_intervals(tolerated);
        let pause = member.tolerate_pause;
        let detection = pause.map_or(detection, |pause| detection.with_tolerated_pause(pause));
        let config = Config::new(member.id, name, incarnation, member.interval).ok()?;
        let labels = member.labels.iter().flatten();
        let labels = labels.filter_map(|(key, value)| Some((key.parse().ok()?, value.to_string())));
        let config = config.with_labels(Labels::new(labels.collect()).ok()?);
        let config = Config {
            detection,
            safeguards: member.safeguards,
            forget_after: member.forget_after,
            ..config
        };
        let mut node = Node::new(config, &member.seed, now);
        node.edit_record(now).is_witness = true;
        let registry = member.services.clone().map(|saved| Registry::restore(saved, calendar(now)));
        let services = registry.map(|registry| Layer::new(registry, &node));
        Some(Self {
            node,
            services,
            findings: member.labels.map(|_| Board::default()),
            deadline: now,
        })
    }

    /// Notes that the process runs now, perhaps too late.
    pub(super) fn on_wake(&mut self, now: Timestamp) {
        self.services.iter_mut().for_each(|layer| layer.trust.on_wake(self.deadline, now));
    }

    /// Reads a report about a service. Its last reporter has always ended.
    pub(super) fn beat(&mut self, beat: &Beat, now: Timestamp) {
        let _has_room = self.services.as_mut().map(|it| it.registry.beat(beat, |_| false, now));
    }

    /// Judges the services of this host, and connects to their ports.
    pub(super) fn judge(
        &mut self,
        is_open: impl Fn(NonZeroU16) -> bool,
        now: Timestamp,
        outputs: &mut Outputs,
    ) {
        let Some(layer) = &mut self.services else { return };
        if layer.judge(&mut self.node, now) {
            outputs.saved = Some(layer.registry.save(calendar(now)));
        }
        for port in layer.registry.take_connects().into_iter().filter(|port| is_open(*port)) {
            layer.registry.on_connected(port);
        }
    }

    /// Returns the answer of `phi wait … failed`.
    pub(super) fn has_failed(
        &mut self,
        host: &Name,
        service: Option<&Name>,
        now: Timestamp,
    ) -> Option<bool> {
        let who = Who { host: Some(host.clone()), service: service.cloned() };
        Layer::ask_for_checks(&who, &mut self.node, now);
        self.services.as_ref()?.verdict((Some(&who), Question::Failure), &self.node, now).failed()
    }

    /// Gives the member the services or labels that `roll` stands for. Some fill several datagrams.
    pub(super) fn change_record(&mut self, roll: usize, now: Timestamp) {
        let count = if roll < 16 { 4 * roll } else { roll % 4 };
        let names = (0..count).filter_map(|number| format!("{number:032}").parse().ok());
        if roll < 192 {
            let reason = if roll % 8 < 4 { ServiceReason::Alive } else { ServiceReason::Failed };
            let services = names.map(|name| Service::new(name, reason));
            self.node.edit_record(now).services = services.collect();
        } else {
            let labels = Labels::new(names.map(|name| (name, roll.to_string())).collect());
            self.node.set_labels(labels.unwrap_or_default(), now);
        }
        self.deadline = self.deadline.min(now);
    }

    /// Returns whether this member sees the record of `owner` as that does, if it is up here.
    pub(super) fn knows_record(&self, owner: &Self) -> bool {
        let own = &owner.node.config().identity;
        let services = |it: &Self| {
            let all = services_of(own.id, &it.node, Timestamp::ORIGIN).into_iter();
            all.map(|it| Service { failed: None, ..it }).collect::<Vec<_>>()
        };
        let [seen, written] =
            [self, owner].map(|it| it.node.records().map(|all| (all.agent(own.id), services(it))));
        let member = self.node.member(own.id).filter(|it| it.state.liveness == Liveness::Up);
        member.is_none_or(|member| member.labels == own.labels && seen == written)
    }

    /// Handles one packet from the socket.
    pub(super) fn read(
        &mut self,
        from: SocketAddr,
        packet: &Packet,
        (arrived, now): (Timestamp, Timestamp),
        outputs: &mut Outputs,
    ) {
        let input = match packet {
            Packet::Datagram(bytes) => Input::Datagram { from, arrived, bytes },
            Packet::Unreachable(quoted) => Input::Unreachable { to: from, quoted },
            Packet::ConnectRefused => Input::HostAnswers(from),
            Packet::Accepted(port) => {
                return self.node.on_connected(SocketAddr::new(from.ip(), *port), now);
            }
            Packet::Connect | Packet::Dial(_) => return, // the kernel has answered it
        };
        self.handle(input, now, outputs);
    }

    /// Fires the timers that are due. All that arrived before `read_until` was read.
    pub(super) fn fire(&mut self, read_until: Timestamp, now: Timestamp, outputs: &mut Outputs) {
        self.handle(Input::Timer { read_until }, now, outputs);
        let events = self.findings.iter_mut().flat_map(|board| board.update(&self.node, now));
        outputs.findings.extend(events.map(|event| event.finding.clone()));
        outputs.dials.extend(self.node.take_connects());
        if let Some(layer) = &mut self.services {
            outputs.has_service_events |= !layer.take_events(&mut self.node, now).is_empty();
        }
    }

    /// Reads the key folder again. Like the real agent, it keeps its keys if the new ones are
    /// wrong.
    pub(super) fn keys(&mut self, keys: &BTreeSet<u8>, now: Timestamp, outputs: &mut Outputs) {
        if let Some(ring) = ring(keys) {
            self.handle(Input::Keys(&ring), now, outputs);
        }
    }

    pub(super) fn seeds(&mut self, seeds: &[SocketAddr], now: Timestamp, outputs: &mut Outputs) {
        self.handle(Input::Seeds(seeds), now, outputs);
    }

    /// Hands in what the last process has saved.
    pub(super) fn restore(&mut self, memory: &Memory, now: Timestamp, outputs: &mut Outputs) {
        self.handle(Input::Remembered(memory), now, outputs);
    }

    /// Returns whether the command `forget` would work here, without force.
    pub(super) fn may_forget(&self, id: NodeId) -> bool {
        self.node.may_forget(id, false).is_ok()
    }

    pub(super) fn forget(&mut self, id: NodeId, now: Timestamp, outputs: &mut Outputs) {
        self.handle(Input::Forget(id), now, outputs);
    }

    pub(super) fn leave(
        &mut self,
        back_within: Option<Duration>,
        now: Timestamp,
        outputs: &mut Outputs,
    ) {
        self.handle(Input::Leave { back_within }, now, outputs);
    }

    /// Returns when the process must run next.
    pub(super) fn deadline(&self) -> Timestamp {
        self.services.as_ref().map_or(self.deadline, |it| it.due_at().min(self.deadline))
    }

    pub(super) const fn incarnation(&self) -> Incarnation {
        self.node.incarnation()
    }

    pub(super) const fn last_event(&self) -> u64 {
        self.node.last_event()
    }

    pub(super) fn holds_majority(&self) -> bool {
        self.node.majority().is_held()
    }

    /// Returns all other members in the node's table.
    pub(super) fn rows(&self) -> impl Iterator<Item = TableRow> {
        self.node.members().map(|member| TableRow {
            id: member.id,
            state: State::from(member.state.liveness),
            incarnation: member.state.incarnation,
        })
    }

    /// Returns the members that watch this one, according to its own table.
    pub(super) fn observers(&self) -> Vec<NodeId> {
        self.node.observers(self.node.config().identity.id).into_iter().collect()
    }

    fn handle(&mut self, input: Input<'_>, now: Timestamp, outputs: &mut Outputs) {
        if self.node.handle(input, now).is_err() {
            return; // outputs are always drained below
        }
        let before = outputs.datagrams.len() + outputs.events.len();
        loop {
            match self.node.poll_output() {
                Output::Transmit { to, mut bytes } => {
                    bytes.shrink_to_fit(); // millions are on their way when halves meet again
                    outputs.datagrams.push((to, bytes));
                }
                Output::Event(event) => {
                    self.findings.iter_mut().for_each(|board| board.on_event(&event, &self.node));
                    outputs.events.push(NodeEvent {
                        number: event.number,
                        of_state: event.change == Change::State,
                        id: event.id,
                        state: event.liveness.into(),
                        incarnation: event.incarnation,
                    });
                }
                Output::Remember(memory) => outputs.remembered = Some(memory),
                Output::Heard(_)
                | Output::Refused { .. }
                | Output::Report { .. }
                | Output::Seed { .. } => {}
                Output::CheckHost(addr) => outputs.checks.push(addr),
                Output::Persist { id, start } => outputs.persisted = Some((id, start)),
                Output::Stopped => outputs.stopped = true,
                Output::Timeout(deadline) => {
                    self.deadline = deadline;
                    break;
                }
            }
        }
        let after = outputs.datagrams.len() + outputs.events.len();
        outputs.most = outputs.most.max(after - before);
    }
}

/// Nothing sets the clock of a host, so it serves as its wall clock too.
const fn calendar(now: Timestamp) -> Calendar {
    Calendar { now, unix: Duration::from_nanos(now.as_nanos()) }
}

impl From<Liveness> for State {
    fn from(liveness: Liveness) -> Self {
        match liveness {
            Liveness::Up => Self::Alive,
            Liveness::Suspect => Self::Suspect,
            Liveness::Away => Self::Away,
            Liveness::Down => Self::Down,
            Liveness::Left => Self::Left,
        }
    }
}
