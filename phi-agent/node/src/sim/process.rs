//! A simulated process: the core of an agent, and what a driver does for it.
//!
//! All times are those of the host's own clock.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;
use zeroize::Zeroizing;

use super::boot::Boot;
use super::history::State;
use super::replica::Replica;
use crate::engine::{Answer, Connect, Disk, Engine, Input, Launch, Output, Update};
use crate::findings::Finding;
use crate::ident::{Name, NodeId};
pub(super) use crate::proto::Safeguards;
use crate::proto::{
    self, CONFIRMATION_WAIT, Config, InternalOutput, Liveness, Memory, Node, Safeguard,
};
use crate::seal::{Key, Ring};
use crate::services::verdict::{Question, Verdict, Who};
use crate::services::{Beat, BootId, Calendar, OwnCheck, Saved, ServiceEvent, services_of};
use crate::wire::service::{Service, ServiceReason};
use crate::wire::{HEADER_LEN, Header, Kind, Labels, codec};

/// The bytes that a seal adds to a datagram in plaintext: the AEAD tag, in place of a session
/// token.
const SEAL_BYTES: usize = crate::wire::SEAL_BYTES - crate::wire::SessionToken::LEN;

/// The headers of a datagram: Ethernet, IPv4 and UDP.
pub(super) const AROUND_BYTES: usize = 14 + 20 + 8;

/// The version in the records of simulated nodes. It is fixed, so that a release changes no run.
const VERSION: &str = "0.8.0";

/// Returns the length of a datagram on the wire. Plaintext counts as if it were sealed, so that all
/// runs have the same traffic.
pub(super) fn wire_len(bytes: &[u8]) -> usize {
    bytes.len() + if is_sealed(bytes) { 0 } else { SEAL_BYTES }
}

/// Returns the byte that damage hits. In plaintext, damage hits only the header, but not its kind:
/// a node would believe a damaged body.
pub(super) fn damaged_place(roll: u64, bytes: &[u8]) -> usize {
    if is_sealed(bytes) {
        return below(roll, bytes.len());
    }
    let place = below(roll, HEADER_LEN.min(bytes.len()));
    if place == 1 { 0 } else { place }
}

/// Turns a random number into one below `end`, or 0. The width of `usize` does not matter.
pub(super) fn below(roll: u64, end: usize) -> usize {
    usize::try_from(roll % end.max(1) as u64).unwrap_or(0)
}

/// Returns whether a datagram has a page of a table, or records.
pub(super) fn is_repair(bytes: &[u8]) -> bool {
    Header::parse(bytes).is_ok_and(|header| matches!(header.kind, Kind::Page | Kind::Records))
}

fn is_sealed(bytes: &[u8]) -> bool {
    Header::parse(bytes).is_ok_and(|header| header.key.is_key())
}

/// Returns the ring with the keys that have these numbers. 0 is plaintext.
pub(super) fn ring(numbers: &BTreeSet<u8>) -> Option<Ring> {
    let keys = numbers.iter().filter(|number| **number > 0);
    let keys = keys.filter_map(|number| Key::from_bytes(Zeroizing::new([*number; 32])));
    Ring::new(keys.collect(), numbers.contains(&0)).ok()
}

/// Returns the names of all safeguards.
pub fn safeguard_names() -> impl Iterator<Item = &'static str> {
    Safeguard::ALL.into_iter().map(|(name, _)| name)
}

/// Switches one safeguard off. Returns `None` if no safeguard has this name.
pub(super) fn without(safeguards: Safeguards, name: &str) -> Option<Safeguards> {
    let (_, safeguard) = Safeguard::ALL.into_iter().find(|(known, _)| *known == name)?;
    Some(safeguards.without(safeguard))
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
    /// The answer of the kernel, if no service has that port.
    Closed(u16),
}

impl Packet {
    pub(super) fn bytes(&self) -> &[u8] {
        match self {
            Self::Datagram(bytes) | Self::Unreachable(bytes) => bytes,
            Self::Connect
            | Self::ConnectRefused
            | Self::Dial(_)
            | Self::Accepted(_)
            | Self::Closed(_) => &[],
        }
    }
}

/// What a process did in one turn.
#[derive(Debug, Default)]
pub(super) struct Outputs {
    pub(super) datagrams: Vec<(SocketAddr, Vec<u8>)>,
    pub(super) connects: Vec<Connect>,
    pub(super) own_checks: Vec<OwnCheck>,
    /// New services for the disk.
    pub(super) saved: Option<Vec<Saved>>,
    pub(super) service_events: Vec<Arc<ServiceEvent>>,
    pub(super) events: Vec<proto::Event>,
    /// The findings that began or ended.
    pub(super) findings: Vec<Finding>,
    /// News for the program of an embedded member.
    pub(super) updates: Vec<Update>,
    pub(super) stopped: bool,
    /// A new id and start counter for the disk.
    pub(super) persisted: Option<(NodeId, u64)>,
    /// A new list of members for the disk.
    pub(super) remembered: Option<Memory>,
    /// The most outputs for one input.
    pub(super) most: usize,
}

/// A running agent.
#[derive(Debug)]
pub(super) struct Process {
    engine: Engine,
    /// Only small worlds have one, because it copies the whole table.
    replica: Option<Replica>,
    boot: Boot,
    /// Whether it knows that its disk is full.
    is_unsaved: bool,
    unchecked_turns: usize,
}

impl Process {
    /// Starts a process at `now`, with what it finds on the disk.
    pub(super) fn start(
        (config, seed): (Config, &[u8; 32]),
        is_agent: bool,
        disk: Disk,
        (boot_id, boot): (BootId, Boot),
        now: Timestamp,
    ) -> Self {
        // An agent stops as that of the `phi` program does, and an embedded member does not wait.
        let waits = is_agent && config.safeguards.has(Safeguard::ConfirmedLeave);
        let confirmation_wait = if waits { CONFIRMATION_WAIT } else { Duration::ZERO };
        // The world is the name server, so seeds are addresses from the start.
        let launch = Launch {
            config,
            entropy: *seed,
            seed_names: BTreeSet::new(),
            has_unresolved_seeds: false,
            checks_hosts: true,
            confirmation_wait,
            boot: Some(boot_id),
        };
        let mut engine = Engine::start(launch, disk, Calendar { now, unix: boot.unix(now) });
        engine.node_mut().edit_record(now).agent = VERSION.parse().ok();
        Self { engine, replica: None, boot, is_unsaved: false, unchecked_turns: 0 }
    }

    /// Lets a client follow the streams of this new process.
    pub(super) fn keep_replica(&mut self) {
        self.engine.report_labels();
        self.replica = Some(Replica::default());
    }

    /// Describes how the lists of that client are wrong, if they are.
    pub(super) fn replica_difference(&self) -> Option<String> {
        // Some events wait for the end of the turn.
        let is_turn_open = self.deadline() == Timestamp::ORIGIN;
        self.replica.as_ref().filter(|_| !is_turn_open)?.difference(&self.engine)
    }

    pub(super) const fn node(&self) -> &Node {
        self.engine.node()
    }

    pub(super) const fn node_mut(&mut self) -> &mut Node {
        self.engine.node_mut()
    }

    /// Counts a turn, and returns whether the invariants are due. With n members, that is after
    /// each n-th turn, so that their share of the time does not grow with the cluster.
    pub(super) fn take_invariants_due(&mut self) -> bool {
        self.unchecked_turns += 1;
        let is_due = self.unchecked_turns > self.node().present_count();
        if is_due {
            self.unchecked_turns = 0;
        }
        is_due
    }

    pub(super) const fn engine_mut(&mut self) -> &mut Engine {
        &mut self.engine
    }

    pub(super) const fn engine(&self) -> &Engine {
        &self.engine
    }

    /// Returns when the process must run next.
    pub(super) fn deadline(&self) -> Timestamp {
        self.engine.deadline()
    }

    /// Hands in one input, and collects all that follows. Returns whether it was accepted.
    pub(super) fn handle(
        &mut self,
        input: Input<'_>,
        now: Timestamp,
        outputs: &mut Outputs,
    ) -> bool {
        let before = outputs.datagrams.len() + outputs.events.len();
        let is_accepted = self.engine.handle(input, now).is_ok();
        while let Some(output) = self.engine.poll_output() {
            self.replica.iter_mut().for_each(|replica| replica.apply(&output));
            outputs.add(output);
        }
        outputs.most = outputs.most.max(outputs.datagrams.len() + outputs.events.len() - before);
        is_accepted
    }

    /// Handles one packet from the socket.
    pub(super) fn read(
        &mut self,
        from: SocketAddr,
        packet: &Packet,
        (arrived, now): (Timestamp, Timestamp),
        outputs: &mut Outputs,
    ) {
        let versions = self.node().config().versions;
        let input = match packet {
            // This code reads all versions, but the older release that it plays does not.
            Packet::Datagram(bytes) if !codec::is_known_in(versions, bytes) => return,
            Packet::Datagram(bytes) => Input::Node(proto::Input::Datagram { from, arrived, bytes }),
            Packet::Unreachable(quoted) => {
                Input::Node(proto::Input::Unreachable { to: from, quoted })
            }
            Packet::ConnectRefused => Input::Answered(&Answer::Lives(Connect::Host(from))),
            Packet::Accepted(port) => {
                Input::Answered(&Answer::Lives(Connect::Port((from.ip(), *port).into())))
            }
            Packet::Closed(port) => Input::Answered(&Answer::Closed((from.ip(), *port).into())),
            Packet::Connect | Packet::Dial(_) => return, // the kernel has answered it
        };
        self.handle(input, now, outputs);
    }

    /// Reads a report about a service. Its last reporter has always ended.
    pub(super) fn beat(&mut self, beat: &Beat, now: Timestamp, outputs: &mut Outputs) {
        self.handle(Input::Beat { beat, runs: |_| false }, now, outputs);
    }

    /// Ends a turn. All that arrived before `read_until` was read.
    pub(super) fn proceed(&mut self, read_until: Timestamp, now: Timestamp, outputs: &mut Outputs) {
        self.handle(Input::Proceed { read_until, unix: self.boot.unix(now) }, now, outputs);
        let lost = outputs.saved.take_if(|_| self.boot.loses_write(self.engine.is_leaving(), now));
        if lost.is_some() && self.boot.is_disk_full(now) && !self.is_unsaved {
            self.is_unsaved = true;
            self.handle(Input::Unsaved(true), now, outputs);
        }
    }

    /// Returns whether its disk is bad, or its clock wrong.
    pub(super) fn has_trouble(&self) -> bool {
        self.boot != Boot::default()
    }

    /// Returns the answer of `phi wait … failed`.
    pub(super) fn has_failed(&mut self, who: &Who, now: Timestamp, outputs: &mut Outputs) -> bool {
        self.ask_about_failure(who, now, outputs).failed() == Some(true)
    }

    pub(super) fn ask_about_failure(
        &mut self,
        who: &Who,
        now: Timestamp,
        outputs: &mut Outputs,
    ) -> Verdict {
        self.handle(Input::Look { has_failed: Some(who) }, now, outputs);
        self.engine.verdict(Some(who), Question::Failure, now)
    }

    /// Gives the member the services or labels that `roll` stands for. Some fill several datagrams.
    pub(super) fn change_record(&mut self, roll: usize, now: Timestamp, outputs: &mut Outputs) {
        let count = if roll < 16 { 4 * roll } else { roll % 4 };
        let names = (0..count).filter_map(|number| format!("{number:032}").parse::<Name>().ok());
        if roll >= 192 {
            let labels = Labels::new(names.map(|name| (name, roll.to_string())).collect());
            self.handle(Input::Labels(&labels.unwrap_or_default()), now, outputs);
            return;
        }
        for old in services_of(self.node().config().identity.id, self.node(), now) {
            self.handle(Input::Remove { name: &old.name, uid: 0 }, now, outputs);
        }
        // They are daily jobs, so that they need no further reports to keep their state.
        let reason = if roll % 8 < 4 { ServiceReason::Alive } else { ServiceReason::Failed };
        let every = Some(Duration::from_hours(24));
        for name in names {
            self.beat(&Beat { every, ..Beat::own(name, 0, reason) }, now, outputs);
        }
    }

    /// Returns whether this member sees the record of `owner` as that does, if it is up here.
    pub(super) fn knows_record(&self, owner: &Self) -> bool {
        let own = &owner.node().config().identity;
        let [seen, written] = [self, owner].map(|it| {
            // A member without a majority says of no service that it has failed.
            let services = services_of(own.id, it.node(), Timestamp::ORIGIN).into_iter();
            let services: Vec<_> = services.map(|it| Service { failed: None, ..it }).collect();
            (it.node().records().agent(own.id), services)
        });
        let member = self.node().member(own.id).filter(|it| it.state.liveness == Liveness::Up);
        member.is_none_or(|member| member.labels == own.labels && seen == written)
    }
}

impl Outputs {
    fn add(&mut self, output: Output) {
        match output {
            Output::Node(proto::Output::Transmit { to, mut bytes }) => {
                bytes.shrink_to_fit(); // millions are on their way when halves meet again
                self.datagrams.push((to, bytes));
            }
            Output::Node(proto::Output::Event(event)) => self.events.push(*event),
            Output::Node(proto::Output::Internal(InternalOutput::Remember(memory))) => {
                self.remembered = Some(memory);
            }
            Output::Node(proto::Output::Persist { id, start }) => {
                self.persisted = Some((id, start));
            }
            Output::Node(proto::Output::Stopped) => self.stopped = true,
            Output::Connect(to, _) => self.connects.push(to),
            Output::CheckOwn(check) => self.own_checks.push(check),
            Output::Service(event) => self.service_events.push(event),
            Output::Finding(event) => self.findings.push(event.finding.clone()),
            Output::SaveServices(services) => self.saved = Some(services),
            Output::Roster(update) => self.updates.push(update),
            // These are for users.
            Output::Node(_) | Output::Relabelled(_) | Output::SaveLeft => {}
        }
    }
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
