//! Whole nodes on a network without delay, for the unit tests of records and all layers above them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::Incarnation;
use crate::proto::fixture::NOW;
pub(crate) use crate::proto::fixture::{config, id};
use crate::proto::membership::{Membership, refute};
use crate::proto::records::Records;
use crate::proto::rng::Rng;
use crate::proto::send::Transport;
use crate::proto::{Config, Detection, Event, Input, Memory, Node, Output, SeedState, Setup};
use crate::seal::Ring;
use crate::wire::service::{Service, ServiceReason as Reason};

pub(crate) struct Net {
    pub(crate) now: Timestamp,
    pub(crate) nodes: BTreeMap<u16, Node>,
    /// The pairs (from, to) between which the host check fails.
    pub(crate) blocked: BTreeSet<(u16, u16)>,
    /// The pairs (from, to) between which all datagrams are lost.
    pub(crate) cuts: BTreeSet<(u16, u16)>,
    /// Whether the ports of services take connections.
    pub(crate) is_open: bool,
    /// The sender of each connection that they took.
    pub(crate) connections: Vec<u16>,
    /// The port of an address names a node, and its IP a network that all nodes are part of. These
    /// networks lose all datagrams.
    pub(crate) dead_networks: BTreeSet<IpAddr>,
    /// Addresses that answer with "port unreachable".
    pub(crate) refusing: BTreeSet<SocketAddr>,
    /// The pairs (from, address) for which the network translates the address to another one.
    pub(crate) mapped: BTreeMap<(u16, SocketAddr), SocketAddr>,
    /// The pairs (from, to) for which NAT gives the sender another address.
    pub(crate) seen_at: BTreeMap<(u16, u16), SocketAddr>,
    /// What each node has last said about each of its seeds.
    pub(crate) seeds: BTreeMap<(u16, SocketAddr), SeedState>,
    /// The sender and the address of each host check.
    pub(crate) host_checks: Vec<(u16, SocketAddr)>,
    /// The sender and the address of each datagram.
    pub(crate) sent: Vec<(u16, SocketAddr)>,
    pub(crate) events: Vec<(u16, Event)>,
    pub(crate) disks: BTreeMap<u16, (Memory, Setup)>,
    pub(crate) tells_local_addr: bool,
    pub(crate) loss_percent: usize,
    rng: Rng,
    /// The Ethernet bytes of all offers and records, as if they were encrypted.
    bytes: usize,
    /// For the nodes that start from now on. Roving probes are off, because they count as bytes.
    pub(crate) detection: Detection,
}

pub(crate) fn addr(number: u16) -> SocketAddr {
    ([127, 0, 0, 1], number).into()
}

impl Net {
    pub(crate) fn new(count: u16, is_new: fn(u16) -> bool) -> Self {
        let (nodes, blocked, rng) = (BTreeMap::new(), BTreeSet::new(), Rng::new(1));
        let mut net = Self {
            now: NOW,
            nodes,
            blocked,
            cuts: BTreeSet::new(),
            is_open: false,
            connections: Vec::new(),
            dead_networks: BTreeSet::new(),
            refusing: BTreeSet::new(),
            mapped: BTreeMap::new(),
            seen_at: BTreeMap::new(),
            seeds: BTreeMap::new(),
            host_checks: Vec::new(),
            sent: Vec::new(),
            events: Vec::new(),
            disks: BTreeMap::new(),
            tells_local_addr: false,
            loss_percent: 0,
            rng,
            bytes: 0,
            detection: config(1).detection.with_roving_probes(false),
        };
        (1..=count).for_each(|number| net.start(number, 1, is_new(number)));
        net.run(15_000);
        net
    }

    pub(crate) fn start(&mut self, number: u16, start: u64, is_new: bool) {
        let mut config = config(number);
        config.identity.incarnation = Incarnation::of_start(start);
        self.start_with(config, &Ring::plaintext(), &[addr(2)], is_new);
    }

    /// Starts a node as the driver does, with what its last process has saved.
    pub(crate) fn start_with(
        &mut self,
        mut config: Config,
        keys: &Ring,
        seeds: &[SocketAddr],
        is_new: bool,
    ) {
        let number = u16::try_from(config.identity.id.to_bits()).unwrap();
        config.detection = self.detection;
        let seed = std::array::from_fn(|_| self.rng.next().to_le_bytes()[0]);
        let mut node = Node::new(config, &seed, self.now);
        if is_new {
            node.edit_record(self.now).is_witness = true;
        }
        let (memory, setup) = self.disks.get(&number).cloned().unzip();
        node.set_seed_names(seeds.iter().map(SocketAddr::to_string).collect());
        node.set_earlier_setup(setup);
        self.nodes.insert(number, node);
        self.handle(number, Input::Keys(keys));
        self.handle(number, Input::Remembered(&memory.unwrap_or_default()));
        self.handle(number, Input::Seeds(seeds));
    }

    /// Gives node 1 so many services, with the longest names.
    pub(crate) fn report(&mut self, count: usize, reason: Reason) {
        let name = |number| format!("{number:064}").parse().unwrap();
        let all = (0..count).map(|it| Service::new(name(it), reason));
        self.nodes.get_mut(&1).unwrap().edit_record(self.now).services = all.collect();
    }

    fn outputs(&mut self, at: u16, input: Input<'_>) -> Vec<(u16, Output)> {
        let Some(node) = self.nodes.get_mut(&at) else { return Vec::new() };
        node.handle(input, self.now).unwrap();
        for to in node.take_connects().into_iter().filter(|_| self.is_open) {
            self.connections.push(at);
            node.on_connected(to, self.now);
        }
        let all = std::iter::repeat_with(|| (at, node.poll_output()));
        all.take_while(|(_, output)| !matches!(output, Output::Timeout(_))).collect()
    }

    pub(crate) fn handle(&mut self, at: u16, input: Input<'_>) {
        let mut queue = VecDeque::from(self.outputs(at, input));
        while let Some((at, output)) = queue.pop_front() {
            if self.rng.below(100) < self.loss_percent {
                continue;
            }
            if let Output::Transmit { to, bytes } = &output {
                self.bytes += usize::from(bytes[1] >= 15) * (bytes.len() + 50);
                queue.extend(self.transmit(at, *to, bytes));
            } else if let Output::Remember(memory) = output {
                self.disks.insert(at, (memory, self.nodes[&at].saved_setup()));
            } else if let Output::Event(event) = output {
                self.events.push((at, *event));
            } else if let Output::Seed { addr, state } = output {
                self.seeds.insert((at, addr), state);
            } else if let Output::CheckHost(to) = output {
                queue.extend(self.check_host(at, to));
            }
        }
    }

    fn check_host(&mut self, at: u16, to: SocketAddr) -> Vec<(u16, Output)> {
        self.host_checks.push((at, to));
        let is_blocked = self.blocked.contains(&(at, to.port()));
        if is_blocked { Vec::new() } else { self.outputs(at, Input::HostAnswers(to)) }
    }

    fn transmit(&mut self, at: u16, to: SocketAddr, bytes: &[u8]) -> Vec<(u16, Output)> {
        self.sent.push((at, to));
        if self.refusing.contains(&to) {
            return self.outputs(at, Input::Unreachable { to, quoted: bytes });
        }
        let to = self.mapped.get(&(at, to)).copied().unwrap_or(to);
        if self.cuts.contains(&(at, to.port())) || self.dead_networks.contains(&to.ip()) {
            return Vec::new();
        }
        // Only the tests with a second network need that, and it adds questions to seeds.
        if let Some(node) = self.nodes.get_mut(&to.port()).filter(|_| self.tells_local_addr) {
            node.set_local_addr(to);
        }
        let translated = self.seen_at.get(&(at, to.port())).copied();
        let from = translated.unwrap_or_else(|| SocketAddr::new(to.ip(), at));
        self.outputs(to.port(), Input::Datagram { from, arrived: self.now, bytes })
    }

    /// Returns the bytes that records cost each member in this time.
    pub(crate) fn run(&mut self, millis: u64) -> usize {
        let end = self.now.saturating_add(Duration::from_millis(millis));
        let next = |(number, node): (&u16, &Node)| (node.deadline(), *number);
        while let Some((due, at)) = self.nodes.iter().map(next).min()
            && due <= end
        {
            self.now = self.now.max(due);
            self.handle(at, Input::Timer { read_until: self.now });
        }
        self.now = end;
        std::mem::take(&mut self.bytes) / self.nodes.len().max(1)
    }

    /// Returns the layers of one node, for a test that acts behind its inputs.
    pub(in crate::proto) fn parts(
        &mut self,
        at: u16,
    ) -> (&mut Records, &mut Membership, &mut Transport) {
        let Node { layers, members, net, .. } = self.nodes.get_mut(&at).unwrap();
        (&mut layers.as_mut().unwrap().records, members, net)
    }

    /// Makes a running node take a later start.
    pub(crate) fn step_over(&mut self, at: u16) {
        let (_, members, net) = self.parts(at);
        let claim = Incarnation::of_start(net.cx.me.incarnation().start + 1);
        assert!(refute::refute(claim, None, members, net));
    }

    /// Checks that all nodes have the current record of node 1, with these services.
    #[track_caller]
    pub(crate) fn assert_all_see(&self, count: usize, reason: Reason) {
        for node in self.nodes.values().filter(|node| node.records().is_some()) {
            let record = node.records().unwrap().get(id(1)).unwrap();
            let incarnation =
                node.member(id(1)).map_or_else(|| node.incarnation(), |it| it.state.incarnation);
            assert_eq!(record.version.incarnation, incarnation);
            let seen: Vec<_> = record.body.content.services.iter().map(|it| it.reason).collect();
            assert_eq!(seen, vec![reason; count]);
        }
    }

    pub(crate) fn knowing_version_of(&self, number: u16) -> usize {
        self.nodes.values().filter_map(|node| node.records()?.agent(id(number))).count()
    }
}
