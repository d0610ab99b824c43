//! Starts nodes of the test network as complete agents, with a disk and with services.
//!
//! A test of "`lb1` learns that a service of `web1` has failed" needs nodes that publish *records*,
//! the data about themselves and their services. These helpers use private items, so they cannot be
//! in `test_network`, which the fuzz targets compile too.

use std::net::SocketAddr;
use std::time::Duration;

use super::test_network::{Net, Process, addr, config, id};
use crate::ident::Incarnation;
use crate::proto::NodeControl as _;
use crate::proto::io::InternalInput;
use crate::proto::membership::Membership;
use crate::proto::membership::claims::refute;
use crate::proto::records::Records;
use crate::proto::send::Transport;
use crate::proto::{Config, Detection, Input, Node};
use crate::seal::Ring;
use crate::wire::service::{Service, ServiceReason};

impl Net {
    /// Starts `count` agents on a network without latency, and runs them for 15 s.
    pub(crate) fn agents(count: u16) -> Self {
        let mut net = Self::new();
        // Roving probes would count as bytes of records.
        net.detection = Detection::default().with_roving_probes(false);
        net.latency = Duration::ZERO;
        (1..=count).for_each(|number| net.start_agent(number, 1));
        net.run_ms(15_000);
        net
    }

    /// Starts the `start`th agent of a host, in plaintext and with host 2 as its seed.
    pub(crate) fn start_agent(&mut self, number: u16, start: u64) {
        self.start_from_disk(config(number, start), &Ring::plaintext(), &[addr(2)]);
    }

    /// Starts an agent on the host that its id stands for, with what its last process has saved.
    pub(crate) fn start_from_disk(&mut self, config: Config, keys: &Ring, seeds: &[SocketAddr]) {
        let number = (0..=u16::MAX).find(|it| id(*it) == config.identity.id).expect("a host");
        let config = Config { detection: self.detection, ..config };
        let seed = std::array::from_fn(|_| self.rng.u8(..));
        let mut node = Node::new(config, &seed, self.now);
        node.become_witness(self.now);
        let (memory, setup) = self.disks.get(&number).cloned().unzip();
        node.set_seed_names(seeds.iter().map(SocketAddr::to_string).collect());
        node.set_earlier_setup(setup);
        node.set_boot(self.boot);
        self.spawn(number, node, Process::default());
        self.handle(number, Input::Keys(keys));
        self.handle(
            number,
            Input::Internal(InternalInput::Remembered(&memory.unwrap_or_default())),
        );
        self.handle(number, Input::Seeds(seeds));
    }

    /// Lets time pass. Returns the bytes that records have cost each member since the last call.
    pub(crate) fn run_ms(&mut self, millis: u64) -> usize {
        self.run(Duration::from_millis(millis));
        std::mem::take(&mut self.record_bytes) / self.nodes.len().max(1)
    }

    /// Gives node 1 so many services, with the longest names.
    pub(crate) fn report(&mut self, count: usize, reason: ServiceReason) {
        let name = |number| format!("{number:064}").parse().unwrap();
        let all = (0..count).map(|it| Service::new(name(it), reason));
        let now = self.now;
        self.node_mut(1).edit_record(now).services = all.collect();
    }

    /// Returns the layers of one node, for a test that acts behind its inputs.
    pub(in crate::proto) fn parts(
        &mut self,
        number: u16,
    ) -> (&mut Records, &mut Membership, &mut Transport) {
        let Node { layers, members, net, .. } = self.node_mut(number);
        (&mut layers.records, members, net)
    }

    /// Makes a node refute a claim that no member has made.
    pub(crate) fn refute(&mut self, number: u16) {
        let (_, members, net) = self.parts(number);
        assert!(refute::refute(net.cx.me.incarnation(), None, members, net));
    }

    /// Makes a running node take a later start.
    pub(crate) fn step_over(&mut self, number: u16) {
        let (_, members, net) = self.parts(number);
        let claim = Incarnation::of_start(net.cx.me.incarnation().start + 1);
        assert!(refute::refute(claim, None, members, net));
    }

    /// Checks that all nodes have the current record of node 1, with these services.
    #[track_caller]
    pub(crate) fn assert_all_see(&self, count: usize, reason: ServiceReason) {
        for node in self.nodes.values() {
            let record = node.records().get(id(1)).unwrap();
            let incarnation =
                node.member(id(1)).map_or_else(|| node.incarnation(), |it| it.state.incarnation);
            assert_eq!(record.version.incarnation, incarnation);
            let seen: Vec<_> = record.body.content.services.iter().map(|it| it.reason).collect();
            assert_eq!(seen, vec![reason; count]);
        }
    }

    pub(crate) fn knowing_version_of(&self, number: u16) -> usize {
        self.nodes.values().filter_map(|node| node.records().agent(id(number))).count()
    }
}
